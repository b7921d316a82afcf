//! Checks the steps for transactional producers.

use super::Verb;
use crate::language::check::effects::{ALLOW, EffectContext};
use crate::language::check::members::member;
use crate::language::check::mentions::{destination, is_transactional, partition_at, topic, transactional};
use crate::language::check::names::{ClientKind, Names};
use crate::language::grammar::step::transactions::{SendOffsets, Transform};
use crate::language::grammar::step::{Step, verb};
use crate::language::grammar::words::{Many, Partition, Setting};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::{Path, Segment};

fn all_transactional(names: &Names, by: &Many<String>, path: &Path) -> Result<(), Found> {
    by.0.iter().enumerate().try_for_each(|(index, name)| transactional(names, name, &path.index(index)))
}

/// The transactional producer method that a scenario step calls: `initTransactions`, `beginTransaction`,
/// `commitTransaction` or `abortTransaction`.
#[derive(Copy, Clone, PartialEq, Eq)]
enum CallKind {
    Inits,
    Begins,
    Commits,
    Aborts,
}

fn call_kind(step: &Step, name: &str) -> Option<CallKind> {
    let (call_kind, by) = match step.bare() {
        Step::Init(by) => (CallKind::Inits, by),
        Step::Begin(by) => (CallKind::Begins, by),
        Step::Commit(by) => (CallKind::Commits, by),
        Step::Abort(by) => (CallKind::Aborts, by),
        _ => return None,
    };
    by.0.iter().any(|one| one == name).then_some(call_kind)
}

/// Returns whether a producer's transactional call can be in effect when the scenario step at `path` runs. For example,
/// `beginTransaction` is in effect until the transaction ends. `name` is the producer, and `wanted` is the call.
///
/// Assumes that steps nested in a `when` step can run at any time.
fn can_have_called(whole: &EffectContext<'_>, name: &str, wanted: CallKind, path: &Path) -> bool {
    /// The length of the JSON path of a top-level scenario step. For example, `steps[3]` has two segments.
    const AT_THE_TOP: usize = 2;
    let in_trigger = |path: &Path| path.segments().len() > AT_THE_TOP;
    let number = |path: &Path| match path.segments().get(AT_THE_TOP - 1) {
        Some(Segment::Index(number)) => *number,
        _ => 0,
    };
    // Find the scenario step that is being validated: the innermost step that contains the JSON path `path`.
    // `whole.steps` lists all steps, including nested ones, in file order. Binary-search that list for the end of the
    // top-level step that contains `path`, and then search backward.
    let end = whole.steps.partition_point(|(_, of)| number(of) <= number(path));
    let is_here = |of: &Path| path.segments().starts_with(of.segments());
    let here =
        whole.steps[..end].iter().rposition(|(_, of)| is_here(of)).expect("the path belongs to a step");
    let (step, of) = &whole.steps[here];
    let is_wanted = |(step, _): &(&Step, Path)| call_kind(step, name) == Some(wanted);
    if in_trigger(of) {
        return whole.steps.iter().any(is_wanted);
    }
    let before = &whole.steps[..here];
    if wanted != CallKind::Begins {
        return before.iter().any(is_wanted);
    }
    // Decide whether a transaction can still be open at this scenario step. `commitTransaction` may throw an exception,
    // after which the application retries or aborts. So when validating a `commit` or `abort` step, do not assume that
    // an earlier `commit` step ended the transaction.
    let ends = matches!(call_kind(step, name), Some(CallKind::Commits | CallKind::Aborts));
    let decides = |(step, of): &&(&Step, Path)| match call_kind(step, name) {
        Some(CallKind::Begins) => true,
        Some(CallKind::Commits) => !ends && !in_trigger(of),
        Some(CallKind::Aborts) => !in_trigger(of),
        Some(CallKind::Inits) | None => false,
    };
    before.iter().rfind(decides).is_some_and(is_wanted)
        || before.iter().any(|earlier| is_wanted(earlier) && in_trigger(&earlier.1))
}

/// Validates a scenario step, at the JSON path `path`, that needs an open transaction. Returns an error if the producer
/// `name` is transactional and the scenario's other steps cannot have left it with an open transaction.
pub(crate) fn in_transaction(whole: &EffectContext<'_>, name: &str, path: &Path) -> Result<(), Found> {
    if !is_transactional(whole.names, name) || can_have_called(whole, name, CallKind::Begins, path) {
        return Ok(());
    }
    let problem =
        Problem::new(format!("{name} has a `transactional.id`, but is not in a transaction at this step"));
    let help = format!("add a `begin` step before this one: {{\"begin\": \"{name}\"}}");
    Err((path.clone(), problem.help(help).help(ALLOW)))
}

fn all_in_transaction(whole: &EffectContext<'_>, by: &Many<String>, path: &Path) -> Result<(), Found> {
    by.0.iter().try_for_each(|name| in_transaction(whole, name, path))
}

/// Validates a scenario's `begin` step (`beginTransaction`). Returns an error if one of its producers has no `init`
/// step (`initTransactions`) that can run before it.
fn all_initialized(whole: &EffectContext<'_>, by: &Many<String>, path: &Path) -> Result<(), Found> {
    let Some(name) = by.0.iter().find(|name| !can_have_called(whole, name, CallKind::Inits, path)) else {
        return Ok(());
    };
    let problem = Problem::new(format!("{name} cannot begin a transaction before its `init` step"));
    let help = format!(
        "add {{\"init\": \"{name}\"}} first, and wait for the result of `init` with the `call_result` condition"
    );
    Err((path.clone(), problem.help(help).help(ALLOW)))
}

/// Implements the trait `Verb` for the scenario steps `init`, `begin`, `commit` and `abort`. Each row of the macro's
/// input has the form `Step after check;`. `check` is the function that validates the step's precondition.
macro_rules! calls {
    ($($call:ident after $before:ident;)*) => {$(
        impl Verb<Many<String>> for verb::$call {
            fn check(by: &Many<String>, names: &Names, path: &Path) -> Result<(), Found> {
                all_transactional(names, by, path)
            }

            fn effect(by: &Many<String>, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
                $before(whole, by, path)
            }
        }
    )*};
}

/// Accepts every `init` step of a scenario. The step has no precondition, because `initTransactions` is the first
/// transactional call that a producer makes.
fn no_precondition(_: &EffectContext<'_>, _: &Many<String>, _: &Path) -> Result<(), Found> {
    Ok(())
}

calls! {
    Init after no_precondition;
    Begin after all_initialized;
    Commit after all_in_transaction;
    Abort after all_in_transaction;
}

impl Verb<SendOffsets> for verb::SendOffsets {
    fn names(sent: &SendOffsets, names: &mut Names, _: &Path) -> Result<(), Found> {
        names.groups.extend(sent.group.clone());
        Ok(())
    }

    fn check(sent: &SendOffsets, names: &Names, path: &Path) -> Result<(), Found> {
        transactional(names, &sent.by, &path.key("by"))?;
        match (&sent.of, &sent.group, &sent.offsets) {
            (Some(consumer), None, None) => member(names, consumer, &path.key("of")),
            (None, Some(group), Some(offsets)) if !group.is_empty() && !offsets.is_empty() => {
                for (name, offset) in &offsets.0 {
                    let path = path.key("offsets");
                    let of = Partition::parse(name).map_err(|what| (path.name(name), Problem::new(what)))?;
                    partition_at(names, of.0, &path.name(name))?;
                    if *offset < 0 {
                        return Err((path.key(name), Problem::new("an offset must be 0 or more")));
                    }
                }
                Ok(())
            }
            _ => {
                let problem = Problem::new(
                    "the step must say which offsets to commit: give either `of` (a consumer), or \
                         both `group` and `offsets`",
                );
                let help = "for example, `\"of\": \"consumer-1\"` commits the current positions of consumer-1 \
                     in the transaction";
                Err((path.clone(), problem.help(help)))
            }
        }
    }

    fn effect(sent: &SendOffsets, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        in_transaction(whole, &sent.by, path)
    }
}

fn has_auto_commit(names: &Names, consumer: &str) -> bool {
    let setting = names.client(consumer).and_then(|client| client.spec.settings.get("enable.auto.commit"));
    setting.is_none_or(|Setting(value)| !value.trim().eq_ignore_ascii_case("false"))
}

/// Returns how an instance of a `transform` relates its commits to its output records.
pub(crate) fn guarantee(names: &Names, consumer: &str, producer: &str) -> Guarantee {
    let has_commits = names.client(consumer).is_some_and(|client| client.spec.commits.is_some());
    match is_transactional(names, producer) {
        true => Guarantee::Transactions,
        false if has_commits || has_auto_commit(names, consumer) => Guarantee::Nothing,
        false => Guarantee::Flushes,
    }
}

impl Verb<Transform> for verb::Transform {
    fn names(_: &Transform, names: &mut Names, _: &Path) -> Result<(), Found> {
        names.has_results = true;
        Ok(())
    }

    fn check(transform: &Transform, names: &Names, path: &Path) -> Result<(), Found> {
        let by = path.key("by");
        if transform.by.is_empty() {
            return Err((
                by,
                Problem::new(
                    "`by` is empty; expected a map from consumer to producer: {\"consumer-1\": \"producer-1\"}",
                ),
            ));
        }
        for (consumer, producer) in &transform.by.0 {
            member(names, consumer, &by.name(consumer))?;
            names.declared(producer, ClientKind::Producer, &by.key(consumer))?;
            if transform.by.0.iter().any(|(other, same)| other != consumer && same == producer) {
                let problem =
                    Problem::new(format!("{producer} is paired with two consumers in this `transform` step"));
                return Err((
                    by.key(consumer),
                    problem.help(
                        "a producer can have only one open transaction: give each consumer its own producer",
                    ),
                ));
            }
            let has_threads = names.client(consumer).is_some_and(|client| client.spec.threads > Some(0));
            if has_threads && guarantee(names, consumer, producer) == Guarantee::Flushes {
                let problem = Problem::new(format!(
                    "{consumer} processes records in worker `threads`, so its application cannot flush {producer} before each \
                     offset commit"
                ));
                return Err((by.name(consumer), problem.help("give it `commits`, or remove `threads`")));
            }
            if is_transactional(names, producer) && has_auto_commit(names, consumer) {
                let problem =
                    Problem::new(format!("{consumer} would auto-commit offsets outside the transaction"));
                return Err((
                    by.name(consumer),
                    problem.help("set `\"enable.auto.commit\": false` for this consumer"),
                ));
            }
        }
        topic(names, &transform.from, &path.key("from"))?;
        if transform.to.0.topic.name() == transform.from {
            let problem =
                Problem::new("this `transform` step would consume its own output in an endless loop");
            return Err((path.key("to"), problem.help("`to` must be a different topic than `from`")));
        }
        destination(names, transform.to, &path.key("to"))
    }
}

/// How an instance relates its offset commits to its output records, from the weakest way to the strongest.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Guarantee {
    /// The consumer commits as its settings say, whether or not the output records are acknowledged.
    Nothing,
    /// The instance commits after the output records of a `poll` are acknowledged.
    Flushes,
    /// One transaction has both.
    Transactions,
}
