//! The sentences about runs with one change. "The run passes" is said only if the changed file is valid, meets each of
//! its steps, and has no failure.

use crate::commands::subject::Subject;
use crate::commands::why::analysis::Why;
use crate::commands::why::variations::{Ruled, Spared};
use crate::commands::why::what_if::{Ending, WhatIf};
use kafka::time::Micros;
use serde_json::{Value, json};
use simulator::base::layout::enumerated;
use simulator::causes::failure::Failure;
use simulator::history::unmet_steps::StepProblem;
use simulator::history::waits::WaitKind;
use simulator::story::duration::brief;

/// A change costs availability if a write waits at least this much longer with it.
const LONGER_WAIT: Micros = Micros::from_millis(1_000);

/// The maximum length of a list of steps, or of changes of later releases.
const LONGEST_LIST: usize = 8;

/// Returns a clause for the violations, one for the losses, and one for each other failure.
pub(super) fn clauses(failures: &[Failure], subject: Option<&Subject>) -> Vec<String> {
    let names = |is_wanted: fn(&&Failure) -> bool| {
        let names = Vec::from_iter(failures.iter().filter(is_wanted).map(Failure::name));
        (!names.is_empty()).then(|| enumerated(&names))
    };
    let mut clauses = Vec::new();
    clauses.extend(
        names(|it| matches!(it, Failure::Violates(_))).map(|names| format!("the run violates {names}")),
    );
    clauses.extend(
        names(|it| matches!(it, Failure::Loses(_))).map(|names| format!("the run loses records by {names}")),
    );
    let others = failures.iter().filter(|failure| !failure.is_of_verdict());
    clauses
        .extend(others.map(|failure| subject.map_or_else(|| failure.to_string(), |it| it.describe(failure))));
    clauses
}

/// Says what is wrong with a run that does not pass.
pub(super) fn remaining_in_words(ending: &Ending, subject: &Subject) -> String {
    let mut all = clauses(&ending.failures, None);
    match &ending.unmet {
        Some(unmet) => {
            let problem = match unmet.problem {
                StepProblem::FalseExpectation => "is false",
                StepProblem::NotReached => "is not met",
                StepProblem::NoEffect => "has no effect",
                StepProblem::Impossible => "cannot be executed",
            };
            all.push(format!("{} {problem}", subject.name_of_unmet(unmet)));
        }
        None if ending.has_stopped => all.push("the run does not reach its end".to_owned()),
        None => {}
    }
    all.join(", and ")
}

fn absence(failure: &Failure) -> String {
    match failure {
        Failure::Violates(property) => format!("{property} is not violated"),
        Failure::Loses(loss) => format!("no record is lost by {}", loss.name()),
        Failure::Expects(_) => "the expectation holds".to_owned(),
        Failure::NotReached(_) => "the step is met".to_owned(),
        Failure::Damage(damage) => damage.absence_in_words().to_owned(),
    }
}

/// Describes the runs with each change that prevents a failure. Changes with the same result share a sentence.
pub(super) fn with_changes(why: &Why) -> Vec<String> {
    let overview = &why.overview;
    let mut groups: Vec<((String, String), Vec<&str>)> = Vec::new();
    let mut stopping: Vec<usize> = Vec::new();
    for WhatIf { change, prevented, ending } in &why.what_if {
        let failure = prevented.as_ref().expect("the change is for a failure");
        // Most steps only prepare a later one. A run that stops at the later one is no remedy.
        if ending.has_stopped && !change.removed.is_empty() {
            stopping.push(change.removed[0]);
            continue;
        }
        let mut price = Vec::new();
        if !ending.passes() {
            price.push(remaining_in_words(ending, &overview.subject));
        }
        let wait = ending.length_of_longest(WaitKind::Write);
        if wait >= overview.longest_write + LONGER_WAIT {
            price.push(format!("a send() waits for {}", brief(wait)));
        }
        let result = if ending.passes() {
            "the run passes".to_owned()
        } else if ending.failures.contains(failure) {
            // A fix is tested only up to a time shortly after the failure.
            "this occurrence of the failure is gone".to_owned()
        } else {
            absence(failure)
        };
        let price = if price.is_empty() { String::new() } else { format!("; but {}", price.join(", and ")) };
        let key = (result, price);
        match groups.iter_mut().find(|(known, _)| *known == key && !change.removed.is_empty()) {
            Some((_, changes)) if changes.contains(&change.words.as_str()) => {}
            Some((_, changes)) => changes.push(&change.words),
            None => groups.push((key, vec![&change.words])),
        }
    }
    let sentence = |((result, price), changes): &((String, String), Vec<&str>)| {
        format!("{result} {}{price}", changes.join(", or "))
    };
    let mut sentences = Vec::from_iter(groups.iter().map(sentence));
    if why.is_full && !stopping.is_empty() {
        stopping.sort();
        stopping.dedup();
        let places = Vec::from_iter(stopping.iter().map(|index| overview.subject.name(*index)));
        sentences.push(format!("the run does not reach its end without {}", places.join(", or without ")));
    }
    if why.what_if.iter().all(|it| it.change.removed.is_empty()) {
        sentences.extend(many_needed_steps(why));
    }
    sentences
}

fn many_needed_steps(why: &Why) -> Option<String> {
    let count = why.steps.iter().filter(|it| it.breaks == Some(false)).count();
    (count > LONGEST_LIST).then(|| {
        format!(
            "{} if any one of {count} steps is removed. Many of them may only affect the timing; `trial shrink` removes \
             those",
            absence(&why.failure)
        )
    })
}

/// Describes what the slow analyses add: other changes of later releases, and the steps that do not matter.
pub(super) fn with_variations(why: &Why) -> Vec<String> {
    let mut sentences = Vec::from_iter(with_other_rules(why));
    let subject = &why.overview.subject;
    let name = |spared: &Spared| subject.name(subject.index_in_file(spared.index));
    let needless = Vec::from_iter(why.steps.iter().filter(|it| it.breaks == Some(true)).map(name));
    if needless.len() > LONGEST_LIST {
        sentences.push(format!(
            "the failure remains if any one of {} other steps is removed; `trial shrink` removes them together",
            needless.len()
        ));
    } else if !needless.is_empty() {
        sentences.push(format!("the failure remains without {}", needless.join(", or without ")));
    }
    sentences
}

fn with_other_rules(why: &Why) -> Option<String> {
    let finding = &why.findings[0];
    let fixes = finding.fix.iter().flat_map(|fix| &fix.changes.rules).chain(&finding.released_fix);
    // Later values of a fixed rule have the fix too.
    let fixed_rules = Vec::from_iter(fixes.map(|change| change.rule));
    let is_other = |ruled: &&Ruled| ruled.breaks == Some(false) && !fixed_rules.contains(&ruled.change.rule);
    let others = why.rules.iter().filter(is_other).map(|it| format!("{}: {}", it.change.rule, it.change.to));
    let others = Vec::from_iter(others);
    // If many unrelated changes prevent a failure, it depends on the timing, and their names say nothing.
    (1..=LONGEST_LIST).contains(&others.len()).then(|| {
        format!(
            "{} in this particular run with any one of these changes to Kafka's behaviour: {}. This does not show a \
             cause: a change may merely shift the timing of the run",
            absence(&why.failure),
            others.join(", ")
        )
    })
}

pub(super) fn data(WhatIf { change, prevented, ending }: &WhatIf, subject: &Subject) -> Value {
    let unmet = ending.unmet.as_ref();
    json!({
        "change": change.words,
        "options": change.options,
        "without_steps": change.removed,
        "cost": change.cost,
        "prevents": prevented.as_ref().map(Failure::name),
        "passes": ending.passes(),
        "remaining": Value::from_iter(ending.failures.iter().map(Failure::name)),
        "unmet_step": unmet.map(|it| json!({ "index": subject.find(it), "what": it.what })),
        "reaches_end": !ending.has_stopped,
    })
}
