//! The output of `trial why`, as text and as JSON: the events that led to the failure, the results of reruns with one
//! change, and the probability of the failure over time.

use super::case::Case;
use super::chances::{Chance, jump};
use super::change::Change;
use super::confirm::Support;
use super::explain::sentences;
use super::failure::Failure;
use super::fixing_changes::{FixingChanges, Reason};
use super::slice::{Slice, SliceEvent};
use super::variations::{Ruled, Spared, WithoutField};
use crate::observers::trace::layout::{PAGE, harmless, wrapped};
use crate::scenarios::step::Step;
use serde_json::{Value, json};

/// All results of the analysis of one failure.
pub struct Why {
    /// The failing test case.
    pub case: Case,
    /// The failure that is explained.
    pub failure: Failure,
    /// The cause of the failure, if one was found.
    pub reason: Reason,
    /// The events that led to the failure.
    pub slice: Slice,
    /// The results of rerunning the test case with each behaviour change of a later Kafka release, one change at a
    /// time.
    pub rules: Vec<Ruled>,
    /// Shows which scenario steps the failure needs. Each element is the result of rerunning the test case with one
    /// step removed.
    pub steps: Vec<Spared>,
    /// The results of rerunning the test case without the cluster's `machines` or `application`.
    pub fields: Vec<WithoutField>,
    /// Estimates of how likely the failure was at several points in time during the failing run.
    pub chances: Vec<Chance>,
}

/// The maximum number of columns in the probability plot.
const COLUMNS: usize = 72;
/// The characters for the bars of the probability plot, from empty to full height.
const BLOCKS: [char; 9] = [' ', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
/// The height of the probability plot, in lines.
const ROWS: usize = 4;
/// The maximum number of scenario steps that the `trial why` report lists as not needed for the failure.
const NEEDLESS: usize = 6;
/// The maximum number of scenario steps that the `trial why` report lists as needed for the failure.
const NEEDED: usize = 14;
/// The `trial why` report lists the changes of later Kafka releases that were tried as fixes, apart from the confirmed
/// fix. Each of these lists shows at most this many changes.
const OTHER_FIXES: usize = 6;

/// Formats the `trial why` report, which explains a failure, as text.
pub fn text(why: &Why) -> String {
    supported_text(why, None)
}

/// Formats the `trial why` report as text. Includes the results of the reruns that confirmed the failure's cause
/// (`support`), if given.
pub fn supported_text(why: &Why, support: Option<&Support>) -> String {
    let mut lines = vec![
        format!(
            "Failure in Kafka {release} with seed {seed}: {failure}",
            release = why.case.release,
            seed = why.case.seed,
            failure = harmless(&why.failure.to_string())
        ),
        String::new(),
        "What led to the failure".to_owned(),
    ];
    lines.extend(event_lines(&why.slice.told));
    lines.push(String::new());
    lines.push("Cause".to_owned());
    let mut cause = sentences(&why.failure, &why.reason, &why.case.release.to_string());
    cause.extend(support.into_iter().flat_map(test_in_words));
    lines.extend(cause.iter().flat_map(|paragraph| indented(paragraph)));
    lines.push(String::new());
    lines.push("What if".to_owned());
    variations(why, &mut lines);
    if !why.chances.is_empty() {
        lines.push(String::new());
        lines.extend(plot(why));
    }
    lines.join("\n") + "\n"
}

/// Formats the events that led to a failure as lines of the report.
pub fn event_lines(selected: &[SliceEvent]) -> Vec<String> {
    let width = selected.iter().map(|one| one.who.chars().count()).max().unwrap_or(0);
    selected.iter().map(|one| harmless(&line(one, width)).into_owned()).collect()
}

/// Formats one of the events that led to a failure as JSON.
pub fn event_data(selected: &SliceEvent) -> Value {
    json!({
        "ms": selected.at.millis(), "event": selected.event.map(|event| event.0), "who": selected.who, "text": selected.text,
        "rule": selected.decided.map(|rule| json!({ "name": rule.rule, "value": rule.value })),
    })
}

/// Formats one of the events that led to the failure as a line of the report.
fn line(selected: &SliceEvent, width: usize) -> String {
    let deciding_behaviour = selected.decided.map_or(String::new(), |rule| {
        let (kafka_behaviour_name, value_in_this_run) = (rule.rule, rule.value);
        format!("   rule {kafka_behaviour_name}: {value_in_this_run}")
    });
    let (time_ms, node_name, event_text) = (selected.at.millis(), &selected.who, &selected.text);
    let is_violation = selected.text.starts_with("VIOLATED");
    let text = match selected.who.is_empty() {
        true => {
            let dashes = if selected.event.is_none() && !is_violation { "── " } else { "" };
            format!("{time_ms:>6}  {dashes}{event_text}{deciding_behaviour}")
        }
        false => format!("{time_ms:>6}  {node_name:<width$}  {event_text}{deciding_behaviour}"),
    };
    match !is_violation && text.chars().count() > 2 * PAGE {
        true => text.chars().take(2 * PAGE).chain(['…']).collect(),
        false => text,
    }
}

/// Describes the evidence for the cause in the failing run, and how the fix was tested.
fn test_in_words(support: &Support) -> Vec<String> {
    let Support { same_until, pairs, without_fix, with_fix, evidence } = support;
    let result_with_fix = match with_fix {
        0 => "With the fix, none of the reruns failed.".to_owned(),
        count => format!("With the fix, {count} of the reruns still failed, possibly from another cause."),
    };
    let test = format!(
        "Test of the fix: the runs with and without the fix are identical up to {millis} ms. Each was \
         rerun {rerun_count} times with different seeds and network delays. Without the fix, {failure_count} \
         of the reruns failed. {result_with_fix}",
        rerun_count = pairs,
        failure_count = without_fix,
        millis = same_until.millis()
    );
    let evidence = evidence.iter().map(|evidence_of_the_bug| format!("In this run: {evidence_of_the_bug}"));
    evidence.chain([test]).collect()
}

fn variations(why: &Why, lines: &mut Vec<String>) {
    let preventing: Vec<&Ruled> = why.rules.iter().filter(|ruled| ruled.breaks == Some(false)).collect();
    if let Some(fix) = why.reason.fix() {
        lines.extend(indented(&format!("the run passes with this fix: {fix}")));
    }
    let others =
        preventing.iter().map(|ruled| &ruled.change).filter(|change| !why.reason.changes().contains(change));
    let mut others: Vec<String> = others.map(|change| format!("{}: {}", change.rule, change.to)).collect();
    if !others.is_empty() {
        let unlisted_changes = others.split_off(others.len().min(OTHER_FIXES)).len();
        let mut changes = others.join(", ");
        if unlisted_changes > 0 {
            changes += &format!(" or {unlisted_changes} more");
        }
        lines.extend(indented(&format!(
            "this particular run also passes with any one of these changes to Kafka's behaviour: \
             {changes}. This does not show a cause of the failure: a change may avoid the failure merely \
             by shifting the timing of the run"
        )));
    }
    let breaks = why.rules.iter().filter(|ruled| ruled.breaks == Some(true));
    let mut unique: Vec<&str> = Vec::new();
    for source in breaks.filter_map(|ruled| ruled.change.value().brought_by()) {
        if !unique.contains(&source) && !preventing.iter().any(|ruled| ruled.change.source == source) {
            unique.push(source);
        }
    }
    if !unique.is_empty() {
        let unlisted_changes = unique.split_off(unique.len().min(OTHER_FIXES)).len();
        let mut kafka_issues = unique.join(", ");
        if unlisted_changes > 0 {
            kafka_issues += &format!(" and {unlisted_changes} more");
        }
        lines.extend(indented(&format!(
            "the run still fails with any one of these changes from later Kafka releases: {kafka_issues}"
        )));
    }
    for WithoutField { field, breaks } in &why.fields {
        let outcome = match breaks {
            Some(false) => "the run passes",
            Some(true) => "the run still fails",
            None => "the scenario cannot be run",
        };
        lines.extend(indented(&format!("{outcome} without `cluster.{field}`")));
    }
    // Identical steps of a scenario are distinguished by their numbers.
    let describe = |spared: &Spared| {
        let is_repeated =
            why.steps.iter().any(|other| other.step == spared.step && other.index != spared.index);
        let step = in_words(&spared.step);
        if is_repeated { format!("{step} (step {})", spared.index + 1) } else { step }
    };
    let all = |breaks: Option<bool>| -> Vec<String> {
        why.steps.iter().filter(|spared| spared.breaks == breaks).map(describe).collect()
    };
    let needed = all(Some(false));
    if needed.len() > NEEDED {
        lines.extend(indented(&format!(
            "the run passes if any one of {count} scenario steps is removed. Many of these steps may only \
             affect the timing of the run. Use `trial shrink` to remove such steps",
            count = needed.len()
        )));
    } else {
        lines.extend(
            needed.iter().flat_map(|step| indented(&format!("the run passes without the step {step}"))),
        );
    }
    for step in all(None) {
        lines.extend(indented(&format!("the scenario cannot be run without the step {step}")));
    }
    let needless = all(Some(true));
    match &needless[..] {
        [] => {}
        [step] => lines.extend(indented(&format!("the run still fails without the step {step}"))),
        [.., last] if needless.len() <= NEEDLESS => {
            let others = needless[..needless.len() - 1].join(", ");
            lines.extend(indented(&format!(
                "the run still fails if any one of these scenario steps is removed: {others} or {last}"
            )));
        }
        _ => {
            let count = needless.len();
            lines.extend(indented(&format!(
                "the run still fails if any one of {count} other scenario steps is removed. Some of these \
                 steps may have the same effect, so removing several at once may prevent the failure. Use \
                 `trial shrink` to reduce the scenario to the steps that the failure needs"
            )));
        }
    }
}

fn indented(text: &str) -> Vec<String> {
    let text = text.trim_start();
    let lines = wrapped(text, PAGE - 6).into_iter().enumerate();
    lines.map(|(index, line)| format!("{}{line}", if index == 0 { "  " } else { "      " })).collect()
}

/// Formats a scenario step briefly: its kind and its arguments, as named in the scenario file.
pub fn in_words(step: &Step) -> String {
    let value = serde_json::to_value(step).expect("a step serializes to JSON");
    let entry = value.as_object().and_then(|entries| entries.iter().next());
    match entry {
        Some((verb, Value::String(of))) => format!("`{verb} {of}`"),
        Some((verb, argument)) => format!(
            "`{verb} {}`",
            argument.to_string().replace('"', "").replace(',', ", ").replace(':', ": ")
        ),
        None => "a step".to_owned(),
    }
}

/// Returns the height of each column of the chart, in percent: the mean probability of the points that share it.
fn columns(chances: &[Chance]) -> Vec<u32> {
    let mean = |points: &[Chance]| points.iter().map(Chance::percent).sum::<u32>() / points.len() as u32;
    chances.chunks(chances.len().div_ceil(COLUMNS).max(1)).map(mean).collect()
}

/// Plots the probability of the failure as a bar chart, with one column per point in time.
fn plot(why: &Why) -> Vec<String> {
    let chances = &why.chances;
    let seed_count = chances[0].futures;
    let mut lines = vec![format!(
        "Probability of the failure (resumed from {point_count} points, spaced by events and not by time, with \
         {seed_count} seeds each)",
        point_count = chances.len()
    )];
    let columns = columns(chances);
    // If the failure probability is 100 % at every point, the chart needs only one row.
    let is_flat = columns.iter().all(|percent| *percent == 100);
    let rows = if is_flat { 1 } else { ROWS };
    for row in (0..rows).rev() {
        let label = match row {
            row if row == rows - 1 => "100 %".to_owned(),
            0 => "  0 %".to_owned(),
            _ => "     ".to_owned(),
        };
        let block = |percent: &u32| {
            let eighths = (percent * (rows * 8) as u32).div_ceil(100) as usize;
            BLOCKS[eighths.saturating_sub(row * 8).min(8)]
        };
        let blocks: String = columns.iter().map(block).collect();
        lines.push(format!("  {label} │{}", blocks.trim_end()));
    }
    let (first, last) = (chances[0].at.millis(), chances[chances.len() - 1].at.millis());
    lines.push(format!("        └{}", "─".repeat(columns.len())));
    let (first, last) = (format!("{first} ms"), format!("{last} ms"));
    let gap = columns.len().saturating_sub(first.len() + last.len()).max(1);
    lines.push(format!("         {first}{}{last}", " ".repeat(gap)));
    lines.push(match jump(chances) {
        Some((place, from, to)) => {
            let when = interval(&chances[place - 1], &chances[place], &why.case.plan.steps);
            format!(
                "  The failure became much more likely {when}. Its probability rose from {from} % to {to} %."
            )
        }
        None if chances.iter().all(|chance| chance.failed == chance.futures) => {
            "  The failure occurred in every rerun, regardless of the starting point and the random seed."
                .to_owned()
        }
        None => {
            "  The probability of the failure never rises sharply (by 25 percentage points or more at once)."
                .to_owned()
        }
    });
    lines
        .into_iter()
        .flat_map(|line| if line.chars().count() > PAGE { wrapped(&line, PAGE) } else { vec![line] })
        .collect()
}

/// Describes the time and the scenario steps between two estimates of a failure's probability.
fn interval(before: &Chance, after: &Chance, steps: &[Step]) -> String {
    let (start, end) = (before.at.millis(), after.at.millis());
    let time = if start == end { format!("at {end} ms") } else { format!("between {start} and {end} ms") };
    let (first, last) = (before.step + 1, after.step + 1);
    match steps.get(after.step) {
        Some(step) if first == last => format!("{time}, in step {last} {}", in_words(step)),
        Some(_) => format!("{time}, in steps {first} to {last}"),
        None => time,
    }
}

/// Formats the `trial why` report, which explains a failure, as JSON.
pub fn data(why: &Why) -> Value {
    supported_data(why, None)
}

/// Formats the `trial why` report as JSON. Includes the results of the reruns that confirmed the failure's cause
/// (`support`), if given.
pub fn supported_data(why: &Why, support: Option<&Support>) -> Value {
    let support = support.map(|support| {
        json!({
            "same_until_ms": support.same_until.millis(), "pairs": support.pairs, "evidence": support.evidence,
            "failures_without_fix": support.without_fix, "failures_with_fix": support.with_fix,
        })
    });
    let ruled = |ruled: &Ruled| {
        let change = &ruled.change;
        json!({
            "rule": change.rule, "value": change.to, "instead_of": change.from, "source": change.source,
            "since": change.since.to_string(), "breaks": ruled.breaks,
        })
    };
    let spared =
        |spared: &Spared| json!({ "index": spared.index, "step": spared.step, "breaks": spared.breaks });
    let chance = |chance: &Chance| {
        json!({
            "ms": chance.at.millis(), "events": chance.events, "step": chance.step, "failed": chance.failed,
            "futures": chance.futures,
        })
    };
    let rules = |changes: &[Change]| {
        let rules = changes.iter().map(|change| {
            let (rule, to, since) = (change.rule, change.to, change.since.to_string());
            json!({ "rule": rule, "value": to, "source": change.source, "since": since })
        });
        rules.collect::<Vec<_>>()
    };
    let reason = match &why.reason {
        Reason::MendedBy(FixingChanges { rules: changes, known, release }) => {
            let known: Vec<&str> = known.iter().map(|known| known.name).collect();
            let mut reason = json!({ "rules": rules(changes) });
            if !known.is_empty() {
                reason["known"] = json!(known);
            }
            if let Some(release) = release {
                reason["release"] = json!(release.to_string());
            }
            reason
        }
        Reason::Unattributed(why) => json!({ "unattributed": why.as_deref() }),
    };
    json!({
        "failure": why.failure.name(), "era": why.case.release.to_string(), "seed": why.case.seed, "reason": reason,
        "record": why.slice.record, "support": support,
        "slice": why.slice.told.iter().map(event_data).collect::<Vec<_>>(),
        "rules": why.rules.iter().map(ruled).collect::<Vec<_>>(),
        "steps": why.steps.iter().map(spared).collect::<Vec<_>>(),
        "fields": why.fields.iter().map(|it| json!({ "field": it.field, "breaks": it.breaks })).collect::<Vec<_>>(),
        "chances": why.chances.iter().map(chance).collect::<Vec<_>>(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka::time::Time;

    #[test]
    fn the_chart_shows_a_rise_within_its_first_column() {
        let chance =
            |index| Chance { at: Time(0), events: 0, step: 0, failed: u32::from(index > 0), futures: 1 };
        assert_eq!(columns(&Vec::from_iter((0..2 * COLUMNS).map(chance)))[..2], [50, 100]);
    }

    #[test]
    fn a_rise_is_attributed_to_one_step_only_if_it_lies_within_that_step() {
        let steps = vec![Step::Release("all".to_owned()); 3];
        let chance = |at, step| Chance { at: Time(at), events: 0, step, failed: 0, futures: 1 };
        let from_step_1 = |at, step| interval(&chance(5_000, 0), &chance(at, step), &steps);
        assert_eq!(from_step_1(9_000, 2), "between 5 and 9 ms, in steps 1 to 3");
        assert_eq!(from_step_1(5_400, 0), "at 5 ms, in step 1 `release all`");
    }
}
