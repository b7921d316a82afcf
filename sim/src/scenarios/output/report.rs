//! Formats the result of a run in three ways: as a readable timeline of its events, as a row in the table that compares
//! Kafka releases, and as JSON.

mod damage;
#[cfg(test)]
mod log_tests;
mod removed;

use super::report::removed::MOST_NAMED;
use super::setup;
use crate::scenarios::output::deciding_rule::{differences as differences_of_eras, neighbours};
use kafka::collections::SharedSort;
use kafka::era::Era;
use kafka::rules::Rules;
use removed::missed_by_readers;
use serde_json::{Value, json};
use simulator::observers::checkers::accounts::anomalies;
use simulator::observers::trace::Zoom;
use simulator::observers::trace::layout::{PAGE, page, table, wrapped};
use simulator::observers::trace::story::{Ending, StoryInput, render};
use simulator::scenarios::file::{NOTHING_BROKEN, Verdict};
use simulator::scenarios::run::compare::{differences, differences_with_cause, fits};
use simulator::scenarios::run::{Aborted, RunResult, Unmet, numbers};
use simulator::scenarios::validate::ValidScenario;
use simulator::simulation::World;
use simulator::simulation::figures::Experience;

/// The label for a run that did not meet an expectation in the scenario file. Such a run normally stops, but it
/// continues if the user has overridden the file's settings.
pub const ELSEWHERE: &str = "expectation not met";

/// The maximum total width, in characters, of the behaviour columns in the table that compares Kafka releases. Each
/// such column shows one behaviour that differs between the releases. The remaining page width is used for the outcome
/// of each run.
const ROOM_FOR_RULES: usize = 72;

/// Formats the recorded events of a run as a readable timeline, followed by the run's property violations and lost
/// records.
pub fn story(ready: &ValidScenario, result: &RunResult, zoom: Zoom, color: bool) -> String {
    let verdict = summary(result);
    // The scenario's `lesson` sentence says what the scenario teaches. Print it only if the run went as the file
    // describes. It may be wrong for a run with overridden settings, or for a run that ended early.
    let is_as_written = result.unmet.is_none() && ready.set.is_empty();
    let lesson = ready.scenario().lesson.as_deref().filter(|_| is_as_written);
    let ending = Some(Ending { audit: &result.audit, longest_wait: None, verdict: &verdict, lesson });
    render_story(
        ready,
        &result.era,
        &result.world,
        ending,
        why_other_releases_differ(ready, result),
        zoom,
        color,
    )
}

/// Returns a sentence for each neighbouring release of the file that has another verdict, with the rule that decides.
pub fn why_other_releases_differ(ready: &ValidScenario, result: &RunResult) -> Vec<String> {
    neighbours(ready, result)
        .into_iter()
        .map(|(era, deciding)| deciding.explain_neighbour(ready, &era))
        .collect()
}

/// Returns the last line of the story, with the hash of the run.
pub fn hash_line(ready: &ValidScenario, result: &RunResult) -> String {
    format!(
        "trial {version}  {file_hash:016x}  Kafka {kafka_release}  seed {seed}  hash {run_hash:016x}  \
         {event_count} events  {millis} ms of virtual time",
        version = env!("CARGO_PKG_VERSION"),
        file_hash = ready.parsed.source.hash(),
        kafka_release = result.era,
        seed = result.seed,
        run_hash = result.hash,
        event_count = result.events,
        millis = result.virtual_millis(),
    )
}

/// Returns the lines that end the story of a run: first the effect on clients, and then the verdict.
pub fn summary(result: &RunResult) -> Vec<String> {
    let experience = result.experience();
    let mut lines = damage_lines(result, &experience);
    lines.push(format!("clients: {}", result.figures.in_words_with(Vec::new())));
    lines.extend(experience.lines());
    lines.extend(noticed_by_clients(result));
    lines.extend(verdict_lines(result, damage_despite(result, &experience).as_deref()));
    lines
}

/// Returns the lines that end a summary: what was not judged, the verdict with the clause `damage`, and why the run has
/// not reached its end.
pub(super) fn verdict_lines(result: &RunResult, damage: Option<&str>) -> Vec<String> {
    let mut lines =
        removed::not_judged_lines(&result.world.checks.not_judged(&result.world.nodes, result.ended));
    let mut judged = format!("verdict: {}", judged(result));
    if let Some(damage) = damage {
        judged += &format!(", {damage}");
    }
    let mut reasons = result
        .not_reached
        .iter()
        .flat_map(|unmet| unmet.to_string().lines().map(str::to_owned).collect::<Vec<_>>());
    if let Some(first) = reasons.next() {
        judged += &format!(": {first}");
    }
    lines.push(judged);
    lines.extend(reasons);
    lines
}

/// The words that follow the verdict of a run that has damage, although it has violated and lost nothing.
pub const BUT_DAMAGE: &str = "but there was damage";

/// Returns a clause with the damage of a run whose verdict is `holds`, or `None` for any other run.
pub fn damage_despite_verdict(result: &RunResult) -> Option<String> {
    damage_despite(result, &result.experience())
}

pub(super) fn damage_despite(result: &RunResult, experience: &Experience) -> Option<String> {
    if !result.verdict.holds() || result.unmet.is_some() {
        return None;
    }
    let mut phrases = missed_by_readers(&result.audit);
    phrases.extend(damage::phrases(result, experience));
    (!phrases.is_empty()).then(|| format!("{BUT_DAMAGE}: {}", phrases.join("; ")))
}

/// Returns the lines `damage:` of a summary.
pub fn damage_lines(result: &RunResult, experience: &Experience) -> Vec<String> {
    damage::lines(result, experience).iter().map(|damage| format!("damage: {damage}")).collect()
}

/// Returns the figures of a run's producers and consumers as lines of text, starting with the damage.
pub fn of_clients(result: &RunResult) -> Vec<String> {
    let experience = result.experience();
    let counts = result.figures.in_words_with(Vec::new());
    [damage_lines(result, &experience), vec![counts], experience.lines()].concat()
}

/// Describes the anomalies that clients could observe in a run, such as duplicate records. If no violated correctness
/// property accounts for an anomaly, the text explains how the anomaly can occur although Kafka behaves correctly.
fn noticed_by_clients(result: &RunResult) -> Option<String> {
    let anomalies = anomalies::all(result.world.checks.accounts());
    let entries = anomalies.iter().map(|anomaly| {
        let named: Vec<String> = anomaly.labels().take(MOST_NAMED).collect();
        let mut text = format!("{} {}", anomaly.kind.name(), named.join(", "));
        if anomaly.count() > MOST_NAMED {
            text += &format!(" and {} more", anomaly.count() - MOST_NAMED);
        }
        text + &anomaly.because(&result.violations).map_or(String::new(), |why| format!(" ({why})"))
    });
    let anomaly_list = entries.collect::<Vec<String>>().join("; ");
    (!anomaly_list.is_empty()).then(|| format!("clients noticed: {anomaly_list}"))
}

/// Formats the recorded events of an aborted run as a readable timeline, up to the point of the abort.
pub fn story_so_far(ready: &ValidScenario, aborted: &Aborted, zoom: Zoom, color: bool) -> String {
    render_story(ready, &aborted.era, &aborted.world, None, Vec::new(), zoom, color)
}

/// Formats the recorded events of a run as a readable timeline, for a run that an observer callback stopped early. No
/// final result is printed.
pub fn story_until(ready: &ValidScenario, result: &RunResult, zoom: Zoom, color: bool) -> String {
    render_story(ready, &result.era, &result.world, None, Vec::new(), zoom, color)
}

fn render_story(
    ready: &ValidScenario,
    era: &Era,
    world: &World,
    ending: Option<Ending<'_>>,
    explanations: Vec<String>,
    zoom: Zoom,
    color: bool,
) -> String {
    let scenario = ready.scenario();
    let own = Rules::of(era.release).values();
    // A run can override individual Kafka behaviours, so that they differ from the real release. List only those
    // behaviours in the heading of the run's output.
    let rules = era.rules.values().into_iter().filter(|value| !own.contains(value));
    // Describe the cluster set-up in the heading of the run's output. The reader needs it before the first `ask` step,
    // which asks the reader what will happen next.
    let explanations: Vec<String> =
        std::iter::once(format!("set-up: {}", setup::describe(ready, era))).chain(explanations).collect();
    render(&StoryInput {
        title: &scenario.title,
        about: &scenario.about,
        era: era.to_string(),
        set: &ready.set,
        otherwise: explanations,
        rules: rules.map(|(name, value)| (name.to_owned(), format!("{value} (override)"))).collect(),
        recorder: &world.recorder,
        nodes: &world.nodes,
        ending,
        zoom,
        color,
    })
}

/// Summarises a run: the losses, the effect on clients, the violations, and whether it reached its end.
pub fn in_full(result: &RunResult) -> String {
    let mut parts = missed_by_readers(&result.audit);
    parts.push(summarise(result, damage::phrases(result, &result.experience())));
    parts.join("; ")
}

/// Describes the violations and losses of a run, and whether the run reached its end.
pub fn judged(result: &RunResult) -> String {
    summarise(result, Vec::new())
}

/// Describes the result of a run without saying which records were lost, or how many. Runs with different seeds are
/// grouped by this description.
pub fn judged_alike(result: &RunResult) -> String {
    let lost = (!result.verdict.loses.is_empty()).then(|| match causes(result) {
        Some(settings_or_faults) => format!("loses records because of {settings_or_faults}"),
        None => "loses records".to_owned(),
    });
    with_violations(result, lost.into_iter().collect())
}

/// Summarises a run in one line: the lost records, then the phrases in `damage`, then the violated correctness
/// properties. `damage` describes other problems, such as failed `send()` calls.
fn summarise(result: &RunResult, damage: Vec<String>) -> String {
    with_violations(result, losses(result).into_iter().chain(damage).collect())
}

fn with_violations(result: &RunResult, mut parts: Vec<String>) -> String {
    parts.extend(result.verdict.violations());
    match &result.unmet {
        Some(_) => parts.push("not reached".to_owned()),
        None if result.verdict.violates.is_empty() => parts.push(NOTHING_BROKEN.to_owned()),
        None => {}
    }
    parts.join("; ")
}

/// Describes the records that a run lost, and the settings or faults that explain the loss, such as `acks=1`. The text
/// can name several causes, because records may have been lost for different reasons.
fn losses(result: &RunResult) -> Option<String> {
    let lost_records = result.verdict.losses()?;
    match causes(result) {
        Some(cause_of_loss) if result.verdict.by.is_none() => {
            Some(format!("{lost_records} by {cause_of_loss}"))
        }
        _ => Some(lost_records),
    }
}

/// Returns the settings or faults, such as `acks=1`, that allowed Kafka to lose the records that a run lost. Returns
/// `None` if any lost record has no such cause.
fn causes(result: &RunResult) -> Option<String> {
    let mut causes: Vec<Option<&str>> = result.audit.losses().map(|(_, declared)| declared).collect();
    causes.sort_unstable();
    causes.dedup();
    causes.into_iter().collect::<Option<Vec<&str>>>().map(|causes| causes.join(" and "))
}

/// Returns the statistics of a run as `(label, number)` pairs, for comparing runs with different seeds. Examples are
/// the numbers of lost, failed and duplicate records.
pub fn compared_by(result: &RunResult) -> Vec<(&'static str, u64)> {
    numbers(result, &result.experience())
}

/// Returns the scenario file's expectations that a run did not meet, such as failed `expect` steps. This includes
/// failures that did not end the run. If there are any, the run has not tested the situation that the file describes.
pub fn left_the_file(result: &RunResult) -> impl Iterator<Item = &Unmet> {
    result.missed.iter().chain(&result.not_reached)
}

/// Returns lines of text that describe the expectations of the scenario file that a run did not meet. [`left_the_file`]
/// finds those expectations.
pub fn left_the_file_in_words(result: &RunResult) -> Vec<String> {
    let entries: Vec<String> = left_the_file(result).map(Unmet::to_string).collect();
    entries.iter().flat_map(|unmet| unmet.lines()).map(str::to_owned).collect()
}

/// Returns whether a run did any of the following:
///
/// - violated a correctness property;
/// - lost a record that Kafka should have kept under the run's settings;
/// - did not follow its scenario file, for example because an `expect` step failed.
pub fn is_broken(result: &RunResult) -> bool {
    let undeclared = result.audit.losses().any(|(_, declared)| declared.is_none());
    !result.verdict.violates.is_empty() || undeclared || result.unmet.is_some()
}

/// Lists the values of the records that were written and not lost, in the order in which they were sent. Records whose
/// values the simulator generated are counted instead of listed.
fn kept(result: &RunResult) -> String {
    let mut kept = Vec::new();
    let mut others = 0;
    for record in result.audit.records.all().filter(|record| record.fate.is_kept()) {
        match record.is_named {
            true => kept.push(record.name.to_string()),
            false => others += record.sends,
        }
    }
    if others > 0 {
        kept.push(format!("{others} batches"));
    }
    kept.join(" ")
}

/// Formats the table that compares a scenario's runs in different Kafka releases. Adjacent releases with the same
/// outcome share a row. A row shows how those releases behave, the records that were not lost, and the result.
///
/// Each Kafka behaviour that differs between releases, such as how a follower truncates its log, has its own column.
/// Behaviours that change the result come first, followed by the other behaviours that applied during the runs.
/// Footnotes list the behaviours that did not fit on the page, and say which behaviour causes each difference in the
/// results.
pub fn era_table(ready: &ValidScenario, results: &[RunResult]) -> String {
    let deciding = if ready.set.is_empty() { differences_of_eras(ready, results) } else { Vec::new() };
    let decided = |rule: &str| {
        results
            .iter()
            .any(|result| result.world.recorder.decided().iter().any(|decided| decided.rule == rule))
    };
    let value = |result: &RunResult, index: usize| result.era.rules.values()[index].1;
    let differs = |index: usize| {
        let mut values = results.iter().map(|result| value(result, index));
        let first = values.next();
        values.any(|value| Some(value) != first)
    };
    let rules = Rules::list();
    let is_deciding =
        |index: &usize| deciding.iter().any(|(_, _, deciding)| deciding.rules.contains(&rules[*index].name));
    let mut columns: Vec<usize> = (0..rules.len()).filter(is_deciding).collect();
    let mut noted: Vec<usize> =
        (0..rules.len()).filter(|index| !is_deciding(index) && decided(rules[*index].name)).collect();
    if !columns.is_empty() || noted.iter().any(|index| differs(*index)) {
        noted.retain(|index| differs(*index));
    }
    columns.extend(noted);
    let width = |index: &usize| {
        let values = results.iter().map(|result| value(result, *index).len());
        values.chain([rules[*index].name.len()]).max().unwrap_or(0) + 2
    };
    let mut more = Vec::new();
    while columns.iter().map(width).sum::<usize>() > ROOM_FOR_RULES {
        more.extend(columns.pop().map(|index| rules[index].name));
    }
    let is_too_wide = |text: &str| text.lines().any(|line| line.chars().count() > page());
    let mut text = rows_of_eras(ready, results, &columns);
    while !columns.is_empty() && is_too_wide(&text) {
        more.extend(columns.pop().map(|index| rules[index].name));
        text = rows_of_eras(ready, results, &columns);
    }
    let mut below = Vec::new();
    if !more.is_empty() {
        more.reverse();
        let behaviour_names = more.join(", ");
        below.push(format!(
            "The table has no room for these release-dependent behaviours, which also applied: {behaviour_names}."
        ));
    }
    below.extend(deciding.iter().map(|(earlier, later, deciding)| {
        deciding.explain_between(ready, &results[*earlier].era, &results[*later].era)
    }));
    for line in below {
        text += &wrapped(&line, PAGE).iter().map(|line| format!("{line}\n")).collect::<String>();
    }
    text
}

/// Formats the rows of the table that compares a scenario's runs in different Kafka releases. `columns` selects the
/// release-dependent behaviours that get a column.
fn rows_of_eras(ready: &ValidScenario, results: &[RunResult], columns: &[usize]) -> String {
    let rules = Rules::list();
    let head = ["release".to_owned()].into_iter();
    let head = head.chain(columns.iter().map(|index| rules[*index].name.to_owned()));
    let mut rows = vec![head.chain(["keeps".to_owned(), "verdict".to_owned()]).collect::<Vec<_>>()];
    let written = |result: &RunResult| match ready.verdict(&result.era) {
        Some(_) if left_the_file(result).next().is_some() => ELSEWHERE.to_owned(),
        Some(written) if !fits(written, &result.verdict) => written.to_string(),
        Some(_) => "the same".to_owned(),
        None => String::new(),
    };
    if !ready.set.is_empty() {
        rows[0].push("written".to_owned());
    }
    let noticed: Vec<(u64, u64)> =
        results.iter().map(|result| result.world.checks.accounts().duplicates_and_disorder()).collect();
    let (any_duplicates, any_disorder) = (
        noticed.iter().any(|(duplicates, _)| *duplicates > 0),
        noticed.iter().any(|(_, disorder)| *disorder > 0),
    );
    let heads = [any_duplicates.then_some("duplicates"), any_disorder.then_some("out of order")];
    let place = columns.len() + 2;
    for head in heads.into_iter().flatten().rev() {
        rows[0].insert(place, head.to_owned());
    }
    let mut runs = Vec::new();
    for (result, (duplicates, disorder)) in results.iter().zip(&noticed) {
        let mut row = vec![result.era.to_string()];
        row.extend(columns.iter().map(|index| result.era.rules.values()[*index].1.to_owned()));
        row.push(kept(result));
        row.extend(any_duplicates.then(|| duplicates.to_string()));
        row.extend(any_disorder.then(|| disorder.to_string()));
        row.push(in_full(result));
        if !ready.set.is_empty() {
            row.push(written(result));
        }
        runs.push((&result.era, row));
    }
    rows.extend(merge_adjacent_rows(runs));
    let (keeps, verdict) =
        (columns.len() + 1, place + usize::from(any_duplicates) + usize::from(any_disorder));
    table(&rows, &[verdict, keeps, verdict + 1])
}

/// In the table that compares Kafka releases, merges the rows of adjacent releases whose cells are equal. A merged row
/// is labelled with its range of releases, such as `2.0.1 – 2.4.1`.
fn merge_adjacent_rows(mut runs: Vec<(&Era, Vec<String>)>) -> Vec<Vec<String>> {
    runs.shared_sort_by_key(|(era, _)| era.release);
    // Adjacent releases with the same outcome share one table row. The exception is a run whose clients use a different
    // Kafka release than its brokers: that run keeps its own row.
    let is_whole = |era: &Era| era.to_string() == era.release.to_string();
    let alike =
        runs.chunk_by(|(era, row), (next, other)| row[1..] == other[1..] && is_whole(era) && is_whole(next));
    let together = |alike: &[(&Era, Vec<String>)]| {
        let mut row = alike[0].1.clone();
        if alike.len() > 1 {
            row[0] += &format!(" – {}", alike[alike.len() - 1].0);
        }
        row
    };
    alike.map(together).collect()
}

/// Groups releases with the same outcome into rows of three cells: the releases, the result, and whether the scenario
/// file expects that result.
pub fn by_verdict(runs: &[(String, String, String)]) -> Vec<Vec<String>> {
    let mut rows: Vec<Vec<String>> = Vec::new();
    for (era, verdict, last) in runs {
        match rows.iter_mut().find(|row| row[1] == *verdict && row[2] == *last) {
            Some(row) => row[0] += &format!(" {era}"),
            None => rows.push(vec![format!("  {era}"), verdict.clone(), last.clone()]),
        }
    }
    rows
}

fn in_json(unmet: &Unmet) -> Value {
    json!({ "what": unmet.what, "instead": unmet.instead, "place": unmet.place })
}

/// Returns the result of a run and the timeline of its events as JSON.
pub fn json_with_story(
    ready: &ValidScenario,
    result: &RunResult,
    expected: Option<&Verdict>,
    zoom: Zoom,
) -> Value {
    let mut object = json(ready, result, expected);
    let entries = result.world.recorder.entries();
    object["story"] = simulator::observers::trace::json::story(entries, &result.world.nodes, zoom).into();
    object
}

/// Returns the result of one run of a scenario as JSON, including its violated properties and lost records.
pub fn json(ready: &ValidScenario, result: &RunResult, expected: Option<&Verdict>) -> Value {
    let source = &ready.parsed.source;
    let verdict = |verdict: &Verdict| {
        json!({
            "holds": verdict.holds(),
            "violates": verdict.violates,
            "loses": verdict.loses,
            "by": verdict.by.map(|by| by.name()),
        })
    };
    let violations: Vec<Value> = result
        .violations
        .iter()
        .map(|violation| {
            json!({
                "property": violation.property,
                "partition": violation.partition.to_string(),
                "offset": violation.offset.0,
                "at_ms": violation.at.millis(),
                "report": violation.report,
            })
        })
        .collect();
    let mut object = json!({
        "version": env!("CARGO_PKG_VERSION"),
        "scenario": source.name,
        "scenario_hash": format!("{:016x}", source.hash()),
        "era": result.era.to_string(),
        "seed": result.seed,
        "hash": format!("{:016x}", result.hash),
        "events": result.events,
        "virtual_ms": result.virtual_millis(),
        "verdict": verdict(&result.verdict),
        "nameless_losses": result.nameless_losses,
        "expected": expected.map(verdict),
        "differences": differences_with_cause(ready, expected, result),
        // Whether the run has the result that the file expects. Null if the file gives no expected result for this run.
        "as_expected": expected.map(|expected| differences(Some(expected), result).is_empty()),
        "as_the_file_expects": left_the_file(result).next().is_none(),
        "missed": left_the_file(result).map(Unmet::to_string).collect::<Vec<_>>(),
        "violations": violations,
        "clients": result.figures.json(),
        "clients_see": result.world.checks.accounts().anomalies()
            .into_iter()
            .map(|anomaly| (anomaly.kind.name().to_owned(), json!(anomaly.about)))
            .collect::<serde_json::Map<_, _>>(),
        "unmet": result.unmet.as_ref().map(in_json),
        "not_reached": result.not_reached.iter().map(in_json).collect::<Vec<_>>(),
        "only_elsewhere": result.only_elsewhere.iter().map(in_json).collect::<Vec<_>>(),
    });
    let experience = result.experience();
    experience.add_json(&mut object["clients"]);
    damage::add_json(result, &experience, &mut object);
    removed::add_json(&result.audit, &mut object);
    object["notes"] = ready.notes().into();
    object["simplifications"] = super::simplifications::json(ready, result);
    let not_judged = result.world.checks.not_judged(&result.world.nodes, result.ended).into_iter();
    object["not_judged"] = not_judged
        .map(|one| json!({ "property": one.property, "partition": one.partition.to_string(), "reason": one.reason }))
        .collect();
    if let Some(metrics) = simulator::simulation::metrics_report::json(&result.world) {
        object["metrics"] = metrics;
    }
    if let Some(charts) = simulator::simulation::metrics_report::charts_json(&result.world) {
        object["charts"] = charts;
    }
    object
}
