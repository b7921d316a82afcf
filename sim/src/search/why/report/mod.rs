//! The output of `trial why`. The text has one part for each [`Section`] of the analysis, so that it can be printed
//! while the later ones are still being computed.

mod chart;
mod events;
mod json;
mod what_if;

#[cfg(feature = "cli")]
pub use events::event_data;
pub use events::event_lines;
pub use json::data;

use super::analysis::{Section, Why};
use simulator::observers::trace::layout::{PAGE, enumerated, wrapped};
use simulator::search::causes::explain::sentences;
use simulator::search::causes::failure::Failure;
use simulator::search::causes::finding::Finding;
use simulator::search::causes::slice::SliceEvent;
use simulator::search::causes::support::Support;

/// Formats the whole report as text.
pub fn text(why: &Why) -> String {
    Section::ALL.iter().map(|section| section_text(why, *section)).collect()
}

/// Formats one section of the report as text.
pub fn section_text(why: &Why, section: Section) -> String {
    let mut lines = Vec::new();
    match section {
        Section::Failures => lines.extend(failures(why)),
        Section::Events => {
            lines.push("\nWhat led to the failure".to_owned());
            lines.extend(event_lines(&why.slice.told));
        }
        Section::Causes => {
            for finding in &why.findings {
                lines.extend(cause(why, finding));
            }
            lines.push("\nWhat if".to_owned());
            lines.extend(indented(&what_if::with_fixes(why)));
        }
        Section::Variations => lines.extend(indented(&what_if::with_variations(why))),
        Section::Chances => {
            if !why.chances.is_empty() {
                lines.push(String::new());
                lines.extend(chart::plot(why));
            }
            lines.extend(cut_short(why));
        }
    }
    lines.iter().map(|line| format!("{line}\n")).collect()
}

/// Names the failures of the run, and shows the events that decided them.
fn failures(why: &Why) -> Vec<String> {
    let mut lines =
        vec![format!("Failure in Kafka {} with seed {}: {}", why.case.release, why.case.seed, why.failure)];
    if !why.other_failures.is_empty() {
        lines.extend(wrapped(
            &format!("The run also {}.", what_if::failures_in_words(&why.other_failures)),
            PAGE,
        ));
    }
    let mut events: Vec<(&SliceEvent, Vec<&Failure>)> = Vec::new();
    for (failure, event) in &why.deciding_events {
        match events.iter_mut().find(|(known, _)| known.entry == event.entry) {
            Some((_, failures)) => failures.push(failure),
            None => events.push((event, vec![failure])),
        }
    }
    for (event, failures) in events {
        if failures.len() > why.other_failures.len() {
            lines.push("\nThe deciding event".to_owned());
        } else {
            lines.push(format!("\nThe deciding event for {}", names(failures)));
        }
        lines.extend(event_lines(std::slice::from_ref(event)));
    }
    lines
}

fn names<'a>(failures: impl IntoIterator<Item = &'a Failure>) -> String {
    enumerated(&Vec::from_iter(failures.into_iter().map(Failure::to_string)))
}

fn cause(why: &Why, finding: &Finding) -> Vec<String> {
    let mut lines = Vec::new();
    if why.other_failures.is_empty() {
        lines.push("\nCause".to_owned());
    } else {
        lines.push(String::new());
        let explained = names([&finding.failure].into_iter().chain(&finding.consequences));
        lines.extend(wrapped(&format!("Cause of {explained}"), PAGE));
    }
    lines.extend(indented(&sentences(finding, why.case.release)));
    let Some(fix) = finding.fix.as_ref().filter(|_| !finding.is_fixed_by_default()) else { return lines };
    let deciding = why.deciding_event(&finding.failure);
    let events = match &fix.performed {
        Some(event) if deciding.is_some_and(|deciding| deciding.event == event.event) => Vec::new(),
        Some(_) => vec![("The event in which this happens", &fix.performed)],
        None if deciding.is_some() => Vec::new(),
        None => vec![
            ("The first event that occurs only without the fix", &fix.only_without),
            ("The first event that occurs only with the fix", &fix.only_with),
        ],
    };
    for (heading, event) in events {
        if let Some(event) = event {
            lines.push(format!("  {heading}:"));
            lines.extend(event_lines(std::slice::from_ref(event)).iter().map(|line| format!("    {line}")));
        }
    }
    lines.extend(fix.support.iter().flat_map(|support| indented(&test_in_words(support))));
    lines
}

/// Describes the evidence for the cause in the failing run, and how the fix was tested.
fn test_in_words(support: &Support) -> Vec<String> {
    let Support { same_until, pairs, without_fix, jittered_pairs, jittered_without_fix, with_fix, evidence } =
        support;
    let mut paragraphs = Vec::from_iter(evidence.iter().map(|evidence| format!("In this run: {evidence}")));
    let result_with_fix = match with_fix {
        0 => format!("With the fix, none of the {pairs} failed."),
        _ => format!("With the fix, {with_fix} of the {pairs} still failed, possibly from another cause."),
    };
    paragraphs.push(format!(
        "Test of the fix: the runs with and without the fix are identical up to {millis} ms. Each was rerun {pairs} \
         times. Without the fix, {without_fix} of the {pairs} failed: {plain_failures} of {plain_pairs} with other \
         seeds, and {jittered_without_fix} of {jittered_pairs} with up to 100 ms more jitter. {result_with_fix}",
        millis = same_until.millis(),
        plain_failures = without_fix - jittered_without_fix,
        plain_pairs = pairs - jittered_pairs,
    ));
    paragraphs
}

/// Says which reruns were left out for lack of time.
fn cut_short(why: &Why) -> Vec<String> {
    if why.cut_short.is_empty() {
        return Vec::new();
    }
    let left_out = why.cut_short.iter().map(|section| match section {
        Section::Failures | Section::Events => "the reruns without single steps",
        Section::Causes => "the search for the cause",
        Section::Variations => "the reruns with single changes of later releases",
        Section::Chances => "the chart of the probability",
    });
    let sentence = format!(
        "The time ran out during {parts}. Allow more with `--budget`, or reduce the scenario with `trial shrink`.",
        parts = enumerated(&Vec::from_iter(left_out))
    );
    [vec![String::new()], wrapped(&sentence, PAGE)].concat()
}

/// Wraps paragraphs, and indents them below a heading.
fn indented(paragraphs: &[String]) -> Vec<String> {
    let mut lines = Vec::new();
    for paragraph in paragraphs {
        for (index, line) in wrapped(paragraph.trim_start(), PAGE - 6).into_iter().enumerate() {
            lines.push(format!("{}{line}", if index == 0 { "  " } else { "      " }));
        }
    }
    lines
}
