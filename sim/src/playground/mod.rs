//! The playground: what a page in a browser asks of Trial, and what it is told.
//!
//! 1. A question is a JSON object: what to `do`, mostly with a [`Subject`], which is a scenario and the reader's choices.
//!    [`answer`] gives `{"answer": …}`, or `{"problems": […]}` with the place of each.
//! 2. What takes long tells how far it has come, and asks each time whether to go on.
//! 3. Runs are those of the command line: the same calls, the same hashes. Nothing here knows a browser: the package in
//!    `sim/browser/` does.

mod search;
mod subject;

pub use subject::Subject;

use crate::builtin;
use crate::explore::profile::Profile;
use crate::scenario::course::{demanded, matrix_json};
use crate::scenario::eras::can_run;
use crate::scenario::file::schema;
use crate::scenario::find::Story;
use crate::scenario::parse::read_text;
use crate::scenario::problem::Problem;
use crate::scenario::report;
use crate::scenario::run::{RunResult, first_era, run, run_kept};
use crate::scenario::source::Source;
use crate::scenario::validate::Ready;
use crate::trace::Zoom;
use crate::view::{Picture, page, trace};
use kafka::config::{ConfigKind, Definition, has_an_effect};
use kafka::era::Era;
use kafka::rules::Rules;
use serde::Deserialize;
use serde_json::{Value, json};

/// Is told something on the way, and says whether to go on.
pub type Tell<'a> = &'a mut (dyn FnMut(&Value) -> bool + Send + Sync);

/// What can be asked.
#[derive(Deserialize, Debug)]
#[serde(tag = "do", rename_all = "lowercase", deny_unknown_fields)]
enum Question {
    /// What there is to choose from: releases, rules, profiles, stories. And the schema of scenario files.
    About {},
    /// What breaks where.
    Matrix {},
    /// The text of a story.
    Story { name: String },
    /// The page of a run, without a run.
    Page {},
    /// Whether it can run, and as what.
    Check { subject: Subject },
    /// One run, to be looked at, or two side by side.
    Run { subject: Subject },
    /// The same in every release that the file speaks of.
    Releases { subject: Subject },
    /// The same from other seeds.
    Seeds { subject: Subject, from: u64, count: u64 },
    /// Random plans on its cluster.
    Explore { subject: Subject, profile: String, from: u64, count: u64 },
    /// The smallest scenario that fails so.
    Shrink { subject: Subject },
}

/// Answers a question.
pub fn answer(question: &str, tell: Tell<'_>) -> Value {
    let asked = serde_json::from_str(question)
        .map_err(|error| Problem::new(format!("the page asks for something that there is not: {error}")));
    match asked.and_then(|asked| answered(asked, tell)) {
        Ok(answer) => json!({ "answer": answer }),
        Err(problem) => {
            let all = std::iter::once(&problem).chain(&problem.more);
            json!({ "problems": all.map(in_json).collect::<Vec<_>>(), "text": problem.render(false) })
        }
    }
}

fn answered(question: Question, tell: Tell<'_>) -> Result<Value, Problem> {
    match question {
        Question::About {} => Ok(about()),
        Question::Matrix {} => matrix(),
        Question::Page {} => Ok(page::page(&Value::Null).into()),
        Question::Story { name } => {
            let found = builtin::scenarios().find(|(known, _)| *known == name);
            let near = || builtin::scenarios().map(|(known, _)| known);
            let (_, text) = found.ok_or_else(|| {
                Problem::new(format!("there is no story `{name}`")).near_or_list(&name, near())
            })?;
            Ok(text.into())
        }
        Question::Check { subject } => {
            let ready = subject.read()?;
            Ok(json!({
                "title": ready.scenario().title,
                "era": first_era(&ready).to_string(),
                "seed": subject.seed_of(&ready)?.to_string(),
                "unused": ready.unused,
                "warnings": ready.warnings(),
            }))
        }
        Question::Run { subject } => {
            let (ready, beside) = subject.side_by_side()?;
            let seed = subject.seed_of(&ready)?;
            let mut first = pictured(&ready, seed)?;
            if let Some(ready) = beside {
                // Whoever waits knows by this that the first run has ended: the second has its own time.
                tell(&first["came"]);
                let mut second = pictured(&ready, seed)?;
                first["beside"] = second["came"].take();
                first["trace"]["beside"] = second["trace"].take();
            }
            Ok(first)
        }
        Question::Releases { subject } => {
            let ready = Subject { era: String::new(), ..subject.clone() }.read()?;
            let seed = subject.seed_of(&ready)?;
            let mut eras: Vec<&Era> = ready.eras.iter().collect();
            eras.sort_by_key(|era| era.release);
            for era in eras {
                let result = run(&ready, era, seed, false)?;
                if !tell(&came(&ready, &result)) {
                    break;
                }
            }
            Ok(Value::Null)
        }
        Question::Seeds { subject, from, count } => {
            let ready = subject.read()?;
            for seed in from..from.saturating_add(count) {
                let result = run(&ready, first_era(&ready), seed, false)?;
                if !tell(&came(&ready, &result)) {
                    break;
                }
            }
            Ok(Value::Null)
        }
        Question::Explore { subject, profile, from, count } => {
            search::explore(&subject, &profile, from..from.saturating_add(count), tell)
        }
        Question::Shrink { subject } => search::shrunk(&subject, tell),
    }
}

/// A run, to be looked at. Its world does not outlive it: a browser has little memory.
fn pictured(ready: &Ready, seed: u64) -> Result<Value, Problem> {
    let result = run_kept(ready, first_era(ready), seed, None)?;
    Ok(json!({
        "came": came(ready, &result),
        "story": report::story(ready, &result, Zoom::Story, false),
        "trace": trace::trace(&Picture::of_run(ready, &result)),
    }))
}

/// What there is to choose from.
fn about() -> Value {
    let mut profiles = Profile::ALL;
    profiles.sort_by_key(|profile| *profile != Profile::default());
    let rules = Rules::list().into_iter().map(|rule| {
        let values: Vec<&str> = rule.values.iter().map(|value| value.name).collect();
        json!({ "name": rule.name, "about": rule.about, "values": values })
    });
    let settings = |kind: ConfigKind| {
        let known = Definition::all(kind).iter().map(|known| known.name);
        known.filter(|name| has_an_effect(kind, name)).collect::<Vec<_>>()
    };
    json!({
        "version": env!("CARGO_PKG_VERSION"),
        "releases": can_run().rev().map(|release| release.to_string()).collect::<Vec<_>>(),
        "rules": rules.collect::<Vec<_>>(),
        "settings": {
            "broker": settings(ConfigKind::Broker),
            "topic": settings(ConfigKind::Topic),
            "producer": settings(ConfigKind::Producer),
            "consumer": settings(ConfigKind::Consumer),
        },
        "profiles": profiles.map(|profile| json!({ "name": profile.name(), "about": profile.about() })),
        "stories": Story::all().iter().map(Story::json).collect::<Vec<_>>(),
        "schema": serde_json::from_str::<Value>(&schema()).expect("a schema is JSON"),
    })
}

fn matrix() -> Result<Value, Problem> {
    let read = |(name, text): (&str, &str)| read_text(Source::of(name, text), None, &[], &[]);
    let all: Vec<Ready> = builtin::scenarios().map(read).collect::<Result<_, _>>()?;
    Ok(matrix_json(&demanded(&all, "")))
}

/// What a run came to: what `trial run --format json` says of it, and the same in words.
fn came(ready: &Ready, result: &RunResult) -> Value {
    let wanted = ready.verdict(&result.era).filter(|_| !ready.is_changed);
    let mut came = report::json(ready, result, wanted);
    came["in_words"] = report::in_full(result).into();
    came["is_broken"] = report::is_broken(result).into();
    came
}

/// A problem for an editor. Places are counted in units of UTF-16, as JavaScript does.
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
mod tests;
