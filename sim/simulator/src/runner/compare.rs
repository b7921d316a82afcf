//! Compares the result of a run with the result that its scenario file expects. Missing and unexpected violations and
//! losses both count as differences.

use crate::language::check::validate::ValidScenario;
use crate::language::grammar::file::{Batches, DeclaredLoss, Verdict};
use crate::runner::RunResult;
use kafka::collections::SharedSort;

/// Stands in for the verdict of a run that has a line which Trial does not model.
pub const NOT_JUDGED: &str = "not judged";

/// Compares the result of a run with the result that its scenario file expects. Returns one line of text for each
/// difference, and no lines if the results match.
pub fn differences(expected: Option<&Verdict>, result: &RunResult) -> Vec<String> {
    if let Some(reason) = &result.unmodelled {
        return vec![format!("{NOT_JUDGED}: {reason}")];
    }
    let mut lines = Vec::new();
    for unmet in &result.not_reached {
        lines.extend(unmet.to_string().lines().map(str::to_owned));
    }
    if let Some(expected) = expected {
        verdicts(expected, result, &mut lines);
    }
    for event_name in &result.unseen {
        lines.push(format!(
            "the event {event_name} did not occur, but the scenario file expects it (key `expect_notes`)"
        ));
    }
    lines
}

/// Returns the possible cause that the reader of a file has named, if the run differs from the file's verdict.
pub fn possible_cause<'a>(ready: &'a ValidScenario, result: &RunResult) -> Option<&'a str> {
    let cause = ready.parsed.remarks.if_different.as_deref().filter(|_| !ready.is_changed)?;
    let expected = ready.verdict(&result.era)?;
    (!differences(Some(expected), result).is_empty()).then_some(cause)
}

/// Returns the [`differences`], followed by their [`possible_cause`].
pub fn differences_with_cause(
    ready: &ValidScenario,
    expected: Option<&Verdict>,
    result: &RunResult,
) -> Vec<String> {
    let mut lines = differences(expected, result);
    if expected.is_some() {
        lines.extend(possible_cause(ready, result).map(str::to_owned));
    }
    lines
}

/// Returns whether the result of a run (`is`) matches the result that the scenario file expects. The order of lost
/// records is ignored.
///
/// For records whose values the simulator generated, the file gives a number of lost batches, such as `"19 batches"`.
/// The entry `"batches"` without a number matches one or more lost batches.
pub fn fits(expected: &Verdict, is: &Verdict) -> bool {
    is.violates == expected.violates && is.by == expected.by && same_losses(expected, is)
}

fn same_losses(expected: &Verdict, is: &Verdict) -> bool {
    expected.loses.len() == is.loses.len()
        && expected.loses.iter().all(|wanted| match Batches::parse(wanted) {
            Some(wanted) => lost_batches(is) > 0 && wanted.fits(lost_batches(is)),
            None => is.loses.contains(wanted),
        })
}

/// Returns the number of batches that a run lost, counting only records whose values the simulator generated. The run's
/// result (`is`) lists all other lost records individually, by value.
fn lost_batches(is: &Verdict) -> u64 {
    let counted = is.loses.iter().find_map(|entry| Batches::parse(entry));
    counted.map_or(0, |batches| match batches {
        Batches::Count(count) => count,
        Batches::Some => unreachable!("the result of a run has an exact count of lost batches"),
    })
}

fn verdicts(expected: &Verdict, result: &RunResult, lines: &mut Vec<String>) {
    let is = &result.verdict;
    if fits(expected, is) {
        return;
    }
    let unforeseen: Vec<&String> =
        is.violates.iter().filter(|property| !expected.violates.contains(property)).collect();
    if result.unmet.is_some() && unforeseen.is_empty() {
        // The run did not follow the scenario file: it ended early, or a step had no effect. That can explain why an
        // expected property violation did not occur, so do not report the violation as missing.
        return;
    }
    lines.push(format!("expected  {expected}"));
    lines.push(format!("actual    {is}"));
    for property in unforeseen {
        let first = result.violations.iter().find(|violation| violation.property == property);
        let first = first.expect("every property that the result lists as violated has a recorded violation");
        lines.push(format!("  {property} is violated at {time} ms:", time = first.at.millis()));
        lines.extend(first.report.iter().map(|line| format!("    {line}")));
    }
    if result.unmet.is_some() {
        return;
    }
    for property in expected.violates.iter().filter(|property| !is.violates.contains(property)) {
        lines.push(format!("  {property} was expected to be violated, but holds"));
    }
    let mut sorted = (expected.violates.clone(), is.violates.clone());
    sorted.0.shared_sort();
    sorted.1.shared_sort();
    if sorted.0 == sorted.1 && expected.violates != is.violates {
        lines.push(
            "  the expected properties were violated, but the scenario file must list them in the order of \
             their first violation"
                .to_owned(),
        );
    }
    losses(expected, result, lines);
    if expected.by != is.by && same_losses(expected, is) {
        let name = |by: Option<DeclaredLoss>| by.map_or("nothing", |by| by.name());
        let actual = name(is.by);
        lines.push(if expected.by.is_none() {
            format!("  Kafka allows this data loss, but the scenario file must name its cause: add \
                 `\"by\": \"{actual}\"` to the verdict")
        } else {
            format!(
                "  the scenario file expects the data loss to be caused by {expected} (key `by`), but the actual \
                 cause is {actual}",
                expected = name(expected.by)
            )
        });
    }
}

fn losses(expected: &Verdict, result: &RunResult, lines: &mut Vec<String>) {
    let is = &result.verdict;
    let named = |entry: &&String| Batches::parse(entry).is_none();
    for record in expected.loses.iter().filter(named).filter(|record| !is.loses.contains(record)) {
        lines.push(format!("  {record} was expected to be lost, but was not lost"));
    }
    // Lost records whose values the simulator generated are reported as counts, not individually. Keep one count for
    // each cause of loss, such as `acks=1`.
    let mut nameless: Vec<(Option<&str>, u64)> = Vec::new();
    for (record, declared) in result.audit.losses() {
        // Report a lost record by name only if `is.loses` lists its value. Count all other lost records. These are
        // records with generated values, and tombstones, which can have a name but no value.
        if !record.is_named || !is.loses.iter().any(|name| **name == *record.name) {
            match nameless.iter_mut().find(|(by, _)| *by == declared) {
                Some((_, count)) => *count += record.sends,
                None => nameless.push((declared, record.sends)),
            }
        } else if !expected.loses.iter().any(|name| **name == *record.name) {
            let name = &record.name;
            lines.push(match declared {
                Some(cause) => format!("  record {name} is lost, which Kafka allows with {cause}"),
                None => format!("  record {name} is lost"),
            });
        }
    }
    let demanded = expected.loses.iter().find_map(|entry| Batches::parse(entry));
    if demanded.map_or(lost_batches(is) == 0, |demanded| demanded.fits(lost_batches(is))) {
        return;
    }
    for (declared, count) in &nameless {
        let n_batches = Batches::entry(*count);
        let is_or_are = if *count == 1 { "is" } else { "are" };
        lines.push(match declared {
            Some(cause) => format!(
                "  {n_batches} of generated records {is_or_are} lost, which Kafka allows with {cause}"
            ),
            None => format!("  {n_batches} of generated records {is_or_are} lost"),
        });
    }
    if nameless.is_empty() {
        lines.push(
            "  the scenario file expects records with generated values to be lost, but none was lost"
                .to_owned(),
        );
    }
}
