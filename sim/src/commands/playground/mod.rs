//! The playground's API: the requests that a page in a browser sends to Trial, and the responses.
//!
//! 1. A request is a JSON object with an action (`do`) and usually a [`Subject`]: a scenario and the user's options.
//!    [`answer`] returns `{"answer": …}`, or `{"problems": […]}` with the source location of each problem.
//! 2. A long request reports its progress through a callback, which can also cancel it.
//! 3. Runs use the same code as the command line, and have the same hashes. The package `sim/browser/` passes the
//!    requests of the site to this module, and `trial play` those of its own pages.
//! 4. The page for learners sends a [`Session`], and the editor a [`Subject`].

mod about;
mod comparison;
mod costs;
pub mod files;
mod judgement;
mod needs;
mod opening;
mod picture;
mod record_costs;
mod save;
pub mod search;
mod session;
mod subject;
mod switches;

pub use subject::Subject;

use super::playground::search::Tell;
use super::view::model::{ViewModel, run_for_page};
use super::view::{page, trace};
use crate::input::parse::read_text;
use crate::output::matrix::{demanded, matrix_page};
use crate::output::matrix_data::matrix_json;
use crate::output::{course, run_report};
use kafka::era::Era;
use kafka::time::Time;
use serde::Deserialize;
use serde_json::{Value, json};
use session::Session;
use simulator::language::builtin;
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::runner::{RunResult, first_era, run};
use simulator::story::Zoom;

/// A request that the playground page in the browser sends to the simulator.
#[derive(Deserialize, Debug)]
#[serde(tag = "do", rename_all = "lowercase", deny_unknown_fields)]
enum Question {
    /// Lists the Kafka releases, the behaviours that differ between them, the fault profiles and the built-in
    /// scenarios. Also returns the schema of scenario files.
    About {},
    /// Returns a table of the results that each built-in scenario expects in each Kafka release.
    Matrix {},
    /// Returns the Markdown of the two pages of the site that list the built-in scenarios.
    Lists {},
    /// Returns the file text of a built-in scenario.
    Story { name: String },
    /// Returns the HTML page of `trial view`, without trace data.
    Page {},
    /// Lists the paths of the playground's files.
    Files {},
    /// Returns the text of one of those files.
    File { path: String },
    /// Returns the title of a scenario, its challenge, and what a learner may do with it.
    Open { subject: Subject },
    /// Reports the picture of a session with the messages from `from_us` on, and returns what the session has cost.
    Play { session: Session, from_us: u64 },
    /// Reports for each fault of a session which costs need it.
    Needs { session: Session },
    /// Returns the costs of a session, and those of its faults with the switches of `before`.
    Compare { session: Session, before: Subject },
    /// Returns the verdict on an attempt at a challenge. `outlook` is from an earlier answer about the same attempt.
    Judge { session: Session, outlook: Option<judgement::Outlook> },
    /// Returns a session as a scenario file.
    Save { session: Session },
    /// Validates a scenario, and returns its title, release, seed and warnings.
    Check { subject: Subject },
    /// Runs a scenario and returns its trace, optionally with a second run for comparison.
    Run { subject: Subject },
    /// Runs a scenario once in each Kafka release for which the scenario file gives an expected result.
    Releases { subject: Subject },
    /// Runs a scenario several times, once for each random seed in a range.
    Seeds { subject: Subject, from: u64, count: u64 },
    /// Runs randomly generated workloads and faults on the cluster that the given scenario defines.
    Explore { subject: Subject, profile: String, from: u64, count: u64 },
    /// Reduces a failing scenario to the smallest scenario that fails in the same way.
    Shrink { subject: Subject },
}

/// Handles one JSON request from the playground page in the browser, and returns the JSON response.
pub fn answer(question: &str, report: Tell<'_>) -> Value {
    let asked = serde_json::from_str(question)
        .map_err(|error| Problem::new(format!("the playground web page sent an invalid request: {error}")));
    match asked.and_then(|asked| dispatch(asked, report)) {
        Ok(answer) => json!({ "answer": answer }),
        Err(problem) => {
            let all = std::iter::once(&problem).chain(&problem.more);
            json!({ "problems": all.map(in_json).collect::<Vec<_>>(), "text": problem.render(false) })
        }
    }
}

fn dispatch(question: Question, report: Tell<'_>) -> Result<Value, Problem> {
    match question {
        Question::About {} => Ok(about::about()),
        Question::Matrix {} => Ok(matrix_json(&demanded(&built_in()?, builtin::SCENARIOS))),
        Question::Lists {} => {
            let all = built_in()?;
            let course = course::page(&all, builtin::SCENARIOS);
            Ok(json!({ "course": course, "matrix": matrix_page(&all, builtin::SCENARIOS) }))
        }
        Question::Page {} => Ok(page::page(&Value::Null).into()),
        Question::Files {} => Ok(files::paths().into()),
        Question::File { path } => Ok(files::file(&path)?.into()),
        Question::Open { subject } => opening::open(&subject),
        Question::Play { session, from_us } => picture::play(&session, Time(from_us), report),
        Question::Needs { session } => needs::needs(&session, report),
        Question::Compare { session, before } => comparison::compare(&session, &before),
        Question::Judge { session, outlook } => judgement::judge(&session, outlook),
        Question::Save { session } => save::save(&session),
        Question::Story { name } => {
            let found = builtin::scenarios().find(|(known, _)| *known == name);
            let near = || builtin::scenarios().map(|(known, _)| known);
            let (_, text) = found.ok_or_else(|| {
                Problem::new(format!("there is no built-in scenario named `{name}`"))
                    .near_or_list(&name, near())
            })?;
            Ok(text.into())
        }
        Question::Check { subject } => {
            let ready = subject.validated_for_playing()?;
            Ok(json!({
                "title": ready.scenario().title,
                "era": first_era(&ready).to_string(),
                "seed": subject.seed_for(&ready)?.to_string(),
                "unused": ready.unused,
                "warnings": ready.warnings(),
            }))
        }
        Question::Run { subject } => {
            let (ready, beside) = subject.both_sides()?;
            let seed = subject.seed_for(&ready)?;
            let mut first = run_with_trace(&ready, seed)?;
            if let Some(ready) = beside {
                // The user asked to compare two runs of the scenario. Report the first run's result before starting the
                // second run, so that each run can have its own time limit.
                report(&first["came"]);
                let mut second = run_with_trace(&ready, seed)?;
                first["beside"] = second["came"].take();
                first["trace"]["beside"] = second["trace"].take();
            }
            Ok(first)
        }
        Question::Releases { subject } => {
            let ready = Subject { era: String::new(), ..subject.clone() }.validated()?;
            let seed = subject.seed_for(&ready)?;
            let mut eras: Vec<&Era> = ready.eras.iter().collect();
            eras.sort_by_key(|era| era.release);
            for era in eras {
                let result = run(&ready, era, seed, false)?;
                if !report(&came(&ready, &result)) {
                    break;
                }
            }
            Ok(Value::Null)
        }
        Question::Seeds { subject, from, count } => {
            let ready = subject.validated()?;
            for seed in from..from.saturating_add(count) {
                let result = run(&ready, first_era(&ready), seed, false)?;
                if !report(&came(&ready, &result)) {
                    break;
                }
            }
            Ok(Value::Null)
        }
        Question::Explore { subject, profile, from, count } => {
            search::explore(&subject, &profile, from..from.saturating_add(count), report)
        }
        Question::Shrink { subject } => search::shrunk(&subject, report),
    }
}

/// Runs a scenario, and returns its result, the printed text that narrates the run, and its JSON trace. The simulated
/// cluster is dropped on return to save the browser's memory.
fn run_with_trace(ready: &ValidScenario, seed: u64) -> Result<Value, Problem> {
    let result = run_for_page(ready, seed)?;
    Ok(json!({
        "came": came(ready, &result),
        "story": run_report::story(ready, &result, Zoom::Story, false),
        "trace": trace::trace(&ViewModel::from_run(ready, &result)),
    }))
}

fn built_in() -> Result<Vec<ValidScenario>, Problem> {
    let mut all = Vec::new();
    for (name, text) in builtin::scenarios() {
        let source = Source::of(&format!("{}/{name}.json", builtin::SCENARIOS), text);
        all.push(read_text(source, None, &[], &[])?);
    }
    Ok(all)
}

/// Returns the result of a run as in `trial run --format json`, with a text summary added.
fn came(ready: &ValidScenario, result: &RunResult) -> Value {
    let wanted = ready.verdict(&result.era).filter(|_| !ready.is_changed);
    let mut came = run_report::json(ready, result, wanted);
    came["in_words"] = run_report::in_full(result).into();
    came["is_broken"] = run_report::is_broken(result).into();
    came
}

/// Converts an error to JSON for the page's editor. Positions are in UTF-16 code units, as in JavaScript.
fn in_json(problem: &Problem) -> Value {
    let mut object = json!({ "what": problem.what, "help": problem.help });
    if let Some(place) = &problem.place {
        let (line, column) = place.source.line_and_column(place.bytes.start);
        let text = &place.source.text;
        let units = |byte: usize| {
            let until = text.char_indices().take_while(|(at, _)| *at < byte);
            until.map(|(_, char)| char.len_utf16()).sum::<usize>()
        };
        object["line"] = line.into();
        object["column"] = column.into();
        object["from"] = units(place.bytes.start).into();
        object["to"] = units(place.bytes.end).into();
    }
    object
}

#[cfg(test)]
mod card_tests;
#[cfg(test)]
mod challenge_tests;
#[cfg(test)]
mod session_tests;
#[cfg(test)]
mod tests;
