//! The scenario steps for transactional producers. A step only starts a call such as `commitTransaction`. The result
//! arrives later, and a scenario can wait for it with the `call_result` condition.

use super::{Verb, verb};
use crate::scenarios::check::effects::{ALLOW, EffectContext};
use crate::scenarios::check::members::member;
use crate::scenarios::check::mentions::{destination, partition_at, topic};
use crate::scenarios::names::{ClientKind, Names};
use crate::scenarios::problem::Problem;
use crate::scenarios::run::transforms::Guarantee;
use crate::scenarios::run::{At, Needs, Runner, Stop, transforms};
use crate::scenarios::source::{Found, Path, Segment};
use crate::scenarios::step::Step;
use crate::scenarios::strict::objects;
use crate::scenarios::words::{Destination, Many, Partition, Setting, Table};
use kafka::command::{NodeCommand, TransactionCommand};
use kafka::ids::{Offset, TopicPartition};
use kafka::messages::offset_commit::OffsetCommitPartition;
use kafka::messages::txn_offset_commit::ConsumerGroupMetadata;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The group offsets to commit in a transaction: the positions of a consumer, or explicit offsets.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct SendOffsets {
    /// The name of the transactional producer.
    pub by: String,
    /// The consumer whose current positions are committed. Its member id and generation are sent to the group
    /// coordinator.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub of: Option<String>,
    /// The consumer group whose offsets are committed, if the step names no consumer in `of`. The request then has no
    /// member id or generation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// The offsets to commit for `group`: the next offset to read, per partition.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub offsets: Option<Table<i64>>,
}

/// An exactly-once application that reads one topic and writes another.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Transform {
    /// The instances of the application: a map from each consumer to its transactional producer.
    pub by: Table<String>,
    /// The topic to consume.
    pub from: String,
    /// The partition or topic to produce to.
    pub to: Destination,
}

objects!(SendOffsets, Transform);

/// Returns whether the client with this name has a `transactional.id`.
fn is_transactional(names: &Names, name: &str) -> bool {
    let mut clients = names.clients.iter();
    clients.any(|client| client.name == name && client.spec.settings.get("transactional.id").is_some())
}

/// Checks that the producer exists and has a `transactional.id`.
pub(in crate::scenarios) fn transactional(names: &Names, name: &str, path: &Path) -> Result<(), Found> {
    names.declared(name, ClientKind::Producer, path)?;
    if is_transactional(names, name) {
        return Ok(());
    }
    let problem = Problem::new(format!("{name} has no `transactional.id`, so it cannot use transactions"));
    let help = format!(
        "set a transactional id in `cluster`: {{\"clients\": {{\"{name}\": {{\"transactional.id\": \"a\"}}}}}}"
    );
    Err((path.clone(), problem.help(help)))
}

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
pub(in crate::scenarios) fn in_transaction(
    whole: &EffectContext<'_>,
    name: &str,
    path: &Path,
) -> Result<(), Found> {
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

/// Makes each producer in `by` start the transactional call `command`, such as `commitTransaction`.
fn call(
    command: &TransactionCommand,
    by: &Many<String>,
    (one, several): (&str, &str),
    run: &mut Runner<'_>,
    at: &At<'_>,
) -> Result<(), Stop> {
    let nodes = run.running(&by.0, &at.argument)?;
    if *command == TransactionCommand::Begin
        && nodes.iter().any(|node| run.applications.resumed.contains(node))
    {
        let problem = Problem::new("after `commit_prepared`, a producer does not know its sequence numbers");
        return Err(Stop::Bad((at.argument.clone(), problem.help("`kill`, `restart` and `init` it first"))));
    }
    run.heading(&format!("{} {}", by.0.join(", "), if nodes.len() == 1 { one } else { several }));
    for node in nodes {
        run.sends.calls.made(node, command.call());
        run.calls(node, command.call(), at);
        run.world.submit(node, NodeCommand::Transaction(command.clone()));
    }
    Ok(())
}

/// Implements the trait `Verb` for the scenario steps `init`, `begin`, `commit` and `abort`. Each row of the macro's
/// input has the form `Step after check: "singular", "plural";`. `check` is the function that validates the step's
/// precondition. The two strings describe the step in the output of a run, for one producer and for several.
macro_rules! calls {
    ($($call:ident after $before:ident: $one:literal, $several:literal;)*) => {$(
        impl Verb<Many<String>> for verb::$call {
            fn check(by: &Many<String>, names: &Names, path: &Path) -> Result<(), Found> {
                all_transactional(names, by, path)
            }

            fn effect(by: &Many<String>, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
                $before(whole, by, path)
            }

            fn act(by: &Many<String>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
                call(&TransactionCommand::$call, by, ($one, $several), run, at)
            }

            fn needs(by: &Many<String>, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
                run.world.nodes.find(by.0.first()?).map(Needs::Process)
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
    Init after no_precondition: "initializes transactions", "initialize transactions";
    Begin after all_initialized: "begins a transaction", "each begin a transaction";
    Commit after all_in_transaction: "calls commitTransaction", "call commitTransaction";
    Abort after all_in_transaction: "calls abortTransaction", "call abortTransaction";
}

/// Builds one partition's entry in an offset commit request. `offset` is the next offset that the consumer will read.
/// The entry has no leader epoch and no metadata.
pub(in crate::scenarios) fn next_to_read(
    (partition, offset): (TopicPartition, Offset),
) -> OffsetCommitPartition {
    OffsetCommitPartition { partition, offset, leader_epoch: None, metadata: "".into() }
}

impl SendOffsets {
    /// Returns the arguments for `sendOffsetsToTransaction`: the consumer group metadata and the offsets to commit.
    /// Returns `None` if the consumer named in `of` has not subscribed yet.
    fn offsets(&self, run: &Runner<'_>) -> Option<(ConsumerGroupMetadata, Vec<OffsetCommitPartition>)> {
        let (group, offsets) = match (&self.of, &self.group) {
            (Some(consumer), _) => {
                let node = run.world.nodes.find(consumer).expect("every client is a node");
                run.to_commit(node)?
            }
            (None, group) => {
                let group = group.clone().unwrap_or_default().into();
                let offsets = self.offsets.iter().flat_map(|table| &table.0);
                let offset =
                    |(name, offset): &(String, i64)| Some((TopicPartition::parse(name)?, Offset(*offset)));
                (ConsumerGroupMetadata::of(&group), offsets.filter_map(offset).collect())
            }
        };
        Some((group, offsets.into_iter().map(next_to_read).collect()))
    }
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

    fn act(sent: &SendOffsets, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let clients: Vec<String> = std::iter::once(&sent.by).chain(&sent.of).cloned().collect();
        run.running(&clients, &at.argument)?;
        let Some((group, offsets)) = sent.offsets(run) else {
            let consumer = sent.of.as_deref().unwrap_or_default();
            return Err(run.unmet(
                format!("{consumer} has no offsets to send: it has not subscribed yet"),
                &[],
                at.step,
            ));
        };
        let offset_list: Vec<String> = offsets
            .iter()
            .map(|OffsetCommitPartition { partition, offset, .. }| format!("{partition} at {offset}"))
            .collect();
        let offset_list = if offset_list.is_empty() { "nothing".to_owned() } else { offset_list.join(", ") };
        let for_consumer = sent.of.as_ref().map_or(String::new(), |consumer| format!(" for {consumer}"));
        let does =
            format!("sends offsets{for_consumer} (group {group_id}): {offset_list}", group_id = group.group);
        let by = Many(vec![sent.by.clone()]);
        call(&TransactionCommand::SendOffsets(group, offsets), &by, (&does, &does), run, at)
    }

    fn needs(sent: &SendOffsets, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        run.world.nodes.find(&sent.by).map(Needs::Process)
    }
}

fn has_auto_commit(names: &Names, consumer: &str) -> bool {
    let setting = names.client(consumer).and_then(|client| client.spec.settings.get("enable.auto.commit"));
    setting.is_none_or(|Setting(value)| !value.trim().eq_ignore_ascii_case("false"))
}

/// Returns how an instance of a `transform` relates its commits to its output records.
fn guarantee(names: &Names, consumer: &str, producer: &str) -> Guarantee {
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

    fn act(transform: &Transform, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let clients: Vec<String> =
            transform.by.0.iter().flat_map(|(consumer, producer)| [consumer, producer]).cloned().collect();
        let nodes = run.running(&clients, &at.argument)?;
        let instances: Vec<String> = transform
            .by
            .0
            .iter()
            .map(|(consumer_name, producer_name)| format!("{consumer_name} with {producer_name}"))
            .collect();
        let (input_topic, output_topic, consumer_producer_pairs) =
            (&transform.from, transform.to, instances.join(", "));
        let guarantees: Vec<Guarantee> = transform
            .by
            .0
            .iter()
            .map(|(consumer, producer)| guarantee(&run.ready.names, consumer, producer))
            .collect();
        let how = match guarantees.iter().min() {
            Some(Guarantee::Transactions) => "exactly once",
            Some(Guarantee::Flushes) => "at least once",
            _ => "without a flush before commits",
        };
        run.heading(&format!(
            "transform {input_topic} into {output_topic}, {how}: {consumer_producer_pairs}"
        ));
        for (pair, guarantee) in nodes.chunks_exact(2).zip(guarantees) {
            let options = run.applications.behaviour(pair[0]);
            if guarantee == Guarantee::Transactions
                && (!options.throws_on.is_empty() || options.throws_every.is_some())
            {
                let problem = Problem::new(
                    "Trial cannot inject processing exceptions into a transactional `transform`",
                );
                return Err(Stop::Bad((at.argument.clone(), problem)));
            }
            let one = transforms::Transform::new(pair[0], pair[1], input_topic, output_topic.0, guarantee);
            run.applications
                .transforms
                .retain(|other| other.consumer != one.consumer && other.producer != one.producer);
            run.applications.transforms.push(one);
            run.begin_transforms(pair[0]);
        }
        Ok(())
    }

    fn needs(transform: &Transform, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        let consumers = transform.by.0.iter().filter_map(|(consumer, _)| run.world.nodes.find(consumer));
        Some(Needs::Input(consumers.collect()))
    }
}
