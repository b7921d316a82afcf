//! The sentences about reruns with one change. "The run passes" is said only of a rerun that violates no property and
//! loses no record.

use crate::search::why::analysis::Why;
use crate::search::why::variations::{Ruled, Spared, WithoutField};
use simulator::observers::trace::duration::brief;
use simulator::observers::trace::layout::{counted, enumerated};
use simulator::search::causes::failure::Failure;
use simulator::search::causes::finding::{Finding, Fix};
use simulator::search::causes::rerun::RerunOutcome;
use simulator::search::causes::scenario_causes::Remedy;
use simulator::search::causes::scenario_causes::adjustment::Adjustment;
use simulator::search::causes::step_words::in_words;

/// The maximum number of steps that are listed as not needed for the failure.
const NEEDLESS: usize = 6;
/// The maximum number of steps that are listed as needed for the failure.
const NEEDED: usize = 14;
/// The maximum length of a list of changes of later releases.
const OTHER_FIXES: usize = 6;

/// Returns what a run with these failures does, as in "violates a and b, and loses records as acks=1 allows".
pub(super) fn failures_in_words(failures: &[Failure]) -> String {
    let (violations, losses): (Vec<&Failure>, Vec<&Failure>) =
        failures.iter().partition(|failure| matches!(failure, Failure::Violates(_)));
    let names = |failures: &[&Failure]| enumerated(&Vec::from_iter(failures.iter().map(|it| it.name())));
    let mut parts = Vec::new();
    if !violations.is_empty() {
        parts.push(format!("violates {}", names(&violations)));
    }
    if !losses.is_empty() {
        parts.push(format!("loses records by {}", names(&losses)));
    }
    parts.join(", and ")
}

/// Says that a rerun does not have `failure`, and which failures it has. `condition` names the change, as in "without
/// the step `kill broker-0`". `remaining` is `None` if the other failures are not known.
fn prevented(failure: &Failure, condition: &str, remaining: Option<&[Failure]>) -> String {
    let is_gone = match failure {
        Failure::Violates(property) => format!("{property} is not violated"),
        Failure::Loses(loss) => format!("no record is lost by {}", loss.name()),
    };
    match remaining {
        None => format!("{is_gone} {condition}"),
        Some([]) => format!("the run passes {condition}"),
        // A fix is tested up to a time shortly after the failure.
        Some(remaining) if remaining.contains(failure) => {
            format!("this failure is gone {condition}, but the run later {}", failures_in_words(remaining))
        }
        Some(remaining) => format!("{is_gone} {condition}; but the run {}", failures_in_words(remaining)),
    }
}

/// Describes the reruns with the fixes and the settings that were found.
pub(super) fn with_fixes(why: &Why) -> Vec<String> {
    let mut sentences = Vec::new();
    for finding in &why.findings {
        if let Some(fix) = &finding.fix {
            sentences.push(prevented(
                &finding.failure,
                &fix_in_words(why, finding, fix),
                fix.remaining.as_deref(),
            ));
        }
        for remedy in finding.scenario_causes.iter().chain(&finding.dependency).flat_map(|it| &it.remedies) {
            let condition = adjustments_in_words(&remedy.adjustments);
            sentences.push(prevented(&finding.failure, &condition, Some(&remedy.remaining)) + &price(remedy));
        }
    }
    match why.with_all_changes.as_deref() {
        None => {}
        Some([]) => sentences.push("the run passes with the changes for all causes together".to_owned()),
        Some(remaining) => {
            sentences.push(format!(
                "with the changes for all causes together, the run {}",
                failures_in_words(remaining)
            ));
        }
    }
    sentences
}

fn fix_in_words(why: &Why, finding: &Finding, fix: &Fix) -> String {
    let changes = &fix.changes;
    match (changes.release, &changes.rules[..]) {
        (Some(release), _) if finding.is_fixed_by_default() => {
            format!("in Kafka {release}")
        }
        (None, [change]) if change.since == why.case.release && changes.known.is_empty() => {
            format!("without the override of the rule {}", change.rule)
        }
        _ => format!("with this fix: {changes}"),
    }
}

/// Names a change of the scenario, as in "with `--set acks=all`".
pub(crate) fn adjustments_in_words(adjustments: &[Adjustment]) -> String {
    let mut options = Vec::new();
    let mut final_steps = Vec::new();
    let mut parts = Vec::new();
    for adjustment in adjustments {
        match adjustment {
            Adjustment::Set((name, value)) => options.push(format!("--set {name}={value}")),
            Adjustment::FinalStep(step) => final_steps.push(in_words(step)),
            Adjustment::WithoutStep(step) => parts.push(format!("without the step {}", in_words(step))),
            Adjustment::WithoutOwnAssignor => parts.push("without `assignor`".to_owned()),
            Adjustment::AfterException(handling) => {
                parts.push(format!("with `\"after_exception\": {}`", serde_json::json!(handling)));
            }
            Adjustment::AnotherReplica(topic) => parts.push(format!("with one more replica of {topic}")),
            Adjustment::OneRelease => parts.push("without `cluster.eras`".to_owned()),
        }
    }
    if !options.is_empty() {
        parts.push(format!("with `{}`", options.join(" ")));
    }
    if !final_steps.is_empty() {
        parts.push(format!("with {} after the last step", enumerated(&final_steps)));
    }
    enumerated(&parts)
}

/// Returns what a change costs in availability, as an addition to a sentence.
fn price(remedy: &Remedy) -> String {
    let mut costs = Vec::new();
    if remedy.more_unacknowledged > 0 {
        let records = counted(remedy.more_unacknowledged, "more record is", "more records are");
        costs.push(format!("{records} not acknowledged"));
    }
    costs.extend(remedy.longer_wait.map(|wait| format!("a send() waits for {}", brief(wait))));
    if remedy.leaves_partition_offline {
        costs.push("a partition ends without a leader".to_owned());
    }
    if costs.is_empty() { String::new() } else { format!(" (then {})", enumerated(&costs)) }
}

/// Describes the reruns with one change of a later release, and those without one step or field.
pub(super) fn with_variations(why: &Why) -> Vec<String> {
    let mut sentences = with_other_rules(why);
    for WithoutField { field, outcome } in &why.fields {
        let condition = format!("without `cluster.{field}`");
        sentences.push(match outcome {
            RerunOutcome::Prevented { remaining } => prevented(&why.failure, &condition, Some(remaining)),
            RerunOutcome::Fails => format!("{} {condition}", still_fails(why)),
            RerunOutcome::Impossible => format!("the scenario cannot be run {condition}"),
        });
    }
    sentences.extend(without_steps(why));
    sentences
}

fn still_fails(why: &Why) -> String {
    if why.other_failures.is_empty() {
        return "the run still fails".to_owned();
    }
    format!("the run still {}", failures_in_words(std::slice::from_ref(&why.failure)))
}

/// Joins the first few items of a list, and counts the others after `conjunction`.
fn first_few(items: &[String], conjunction: &str) -> String {
    let (named, others) = items.split_at(items.len().min(OTHER_FIXES));
    if others.is_empty() {
        return named.join(", ");
    }
    format!("{} {conjunction} {} more", named.join(", "), others.len())
}

fn with_other_rules(why: &Why) -> Vec<String> {
    let mut sentences = Vec::new();
    let finding = &why.findings[0];
    let fixes = finding.fix.iter().flat_map(|fix| &fix.changes.rules).chain(&finding.released_fix);
    let fixed_rules = Vec::from_iter(fixes.map(|change| change.rule));
    // Later values of a fixed rule have the fix too.
    let is_the_fix = |ruled: &Ruled| fixed_rules.contains(&ruled.change.rule);
    let preventing: Vec<&Ruled> = why.rules.iter().filter(|ruled| ruled.breaks == Some(false)).collect();
    let others = preventing.iter().filter(|ruled| !is_the_fix(ruled));
    let others: Vec<String> =
        others.map(|ruled| format!("{}: {}", ruled.change.rule, ruled.change.to)).collect();
    if !others.is_empty() {
        let condition = format!(
            "in this particular run with any one of these changes to Kafka's behaviour: {changes}. This does not \
             show a cause of the failure: a change may avoid the failure merely by shifting the timing of the run",
            changes = first_few(&others, "or")
        );
        sentences.push(prevented(&why.failure, &condition, None));
    }
    let failing = why.rules.iter().filter(|ruled| ruled.breaks == Some(true));
    let mut sources: Vec<String> = Vec::new();
    for source in failing.filter_map(|ruled| ruled.change.value().brought_by()) {
        let is_listed = sources.iter().any(|known| known == source);
        if !is_listed && !preventing.iter().any(|ruled| ruled.change.source == source) {
            sources.push(source.to_owned());
        }
    }
    if !sources.is_empty() {
        sentences.push(format!(
            "{fails} with any one of these changes from later Kafka releases: {sources}",
            fails = still_fails(why),
            sources = first_few(&sources, "and")
        ));
    }
    sentences
}

fn without_steps(why: &Why) -> Vec<String> {
    // Identical steps of a scenario are distinguished by their numbers.
    let name = |spared: &Spared| {
        let is_repeated =
            why.steps.iter().any(|other| other.step == spared.step && other.index != spared.index);
        let step = in_words(&spared.step);
        if is_repeated { format!("{step} (step {})", spared.index + 1) } else { step }
    };
    let with_result =
        |breaks: Option<bool>| Vec::from_iter(why.steps.iter().filter(|it| it.breaks == breaks));
    let mut sentences = Vec::new();
    let needed = with_result(Some(false));
    if needed.len() > NEEDED {
        let condition = format!(
            "if any one of {count} scenario steps is removed. Many of these steps may only affect the timing of the \
             run. Use `trial shrink` to remove such steps",
            count = needed.len()
        );
        sentences.push(prevented(&why.failure, &condition, None));
    } else {
        let remedies = why.findings[0].scenario_causes.iter().flat_map(|cause| &cause.remedies);
        let remedies = Vec::from_iter(remedies.map(|remedy| &remedy.adjustments));
        for spared in needed {
            if !remedies.contains(&&vec![Adjustment::WithoutStep(spared.step.clone())]) {
                let condition = format!("without the step {}", name(spared));
                sentences.push(prevented(&why.failure, &condition, spared.remaining.as_deref()));
            }
        }
    }
    for spared in with_result(None) {
        sentences.push(format!("the scenario cannot be run without the step {}", name(spared)));
    }
    let fails = still_fails(why);
    let needless = Vec::from_iter(with_result(Some(true)).into_iter().map(name));
    match &needless[..] {
        [] => {}
        [step] => sentences.push(format!("{fails} without the step {step}")),
        [others @ .., last] if needless.len() <= NEEDLESS => sentences.push(format!(
            "{fails} if any one of these scenario steps is removed: {others} or {last}",
            others = others.join(", ")
        )),
        _ => sentences.push(format!(
            "{fails} if any one of {count} other scenario steps is removed. Some of these steps may have the same \
             effect, so removing several at once may prevent the failure. Use `trial shrink` to reduce the scenario \
             to the steps that the failure needs",
            count = needless.len()
        )),
    }
    sentences
}
