//! The tour: the numbered scenarios of the folder `tour`, as one sequence of slides. The scenario with the same file
//! name in the folder `challenges` ends each lesson.

use super::model::{ViewModel, run_for_page};
use super::page::page;
use super::trace::trace;
use crate::input::parse::read_text;
use serde_json::{Value, json};
use simulator::language::builtin;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::runner::seed_of;

/// The name under which `trial view` writes the whole tour.
pub const NAME: &str = "tour";

/// A lesson of the tour.
pub struct Lesson {
    /// The name of its built-in scenario, such as `tour/04-failover`.
    pub name: &'static str,
    pub title: String,
    text: &'static str,
}

impl Lesson {
    fn file_name(&self) -> &'static str {
        self.name.rsplit_once('/').expect("a lesson is in a folder").1
    }

    /// Returns the name of the built-in scenario that has the lesson's challenge.
    pub fn challenge_name(&self) -> String {
        format!("challenges/{}", self.file_name())
    }

    fn challenge(&self) -> Value {
        let name = self.challenge_name();
        let text = builtin::text(&builtin::path_of(&name)).expect("each lesson has a challenge");
        json!({ "name": name, "title": title_of(text) })
    }

    /// Returns the lesson's entry in the table of contents.
    pub fn json(&self) -> Value {
        json!({ "name": self.name, "title": self.title, "challenge": self.challenge() })
    }
}

fn title_of(text: &str) -> String {
    let file: Value = text.parse().expect("a built-in scenario is JSON");
    file["title"].as_str().expect("a built-in scenario has a title").to_owned()
}

/// Returns the lessons in their order.
pub fn lessons() -> Vec<Lesson> {
    let is_lesson =
        |name: &str| name.strip_prefix("tour/").is_some_and(|name| name.starts_with(char::is_numeric));
    let files = builtin::scenarios().filter(|(name, _)| is_lesson(name));
    files.map(|(name, text)| Lesson { name, title: title_of(text), text }).collect()
}

/// Runs a lesson, and returns its trace with the table of contents. `is_served` says whether the playground is beside
/// the page.
fn lesson_trace(all: &[Lesson], index: usize, is_served: bool) -> Result<Value, Problem> {
    let ready = read_text(Source::of(all[index].name, all[index].text), None, &[], &[])?;
    let result = run_for_page(&ready, seed_of(&ready, None))?;
    let mut data = trace(&ViewModel::from_run(&ready, &result));
    let lessons = Value::from_iter(all.iter().map(Lesson::json));
    data["tour"] = json!({ "index": index, "lessons": lessons, "is_served": is_served });
    Ok(data)
}

/// Returns the page of one lesson, for `trial play` and the site.
pub fn lesson_page(index: usize) -> Result<String, Problem> {
    Ok(page(&lesson_trace(&lessons(), index, true)?))
}

/// Returns one page with all lessons.
pub fn handout() -> Result<String, Problem> {
    let all = lessons();
    let traces = (0..all.len()).map(|index| lesson_trace(&all, index, false));
    let traces: Vec<Value> = traces.collect::<Result<_, _>>()?;
    Ok(page(&json!({ "head": { "title": "A tour of Kafka" }, "lessons": traces })))
}
