//! `trial course`: lists the built-in scenarios by chapter, or finds those that answer a question.

use super::Outcome;
use super::args::Format;
use super::out::Out;
use crate::observers::trace::layout::{PAGE, table, wrapped};
use crate::scenarios::builtin;
use crate::scenarios::course::{FIRST, about, is_lesson};
use crate::scenarios::find::{Story, find};
use crate::scenarios::problem::Problem;
use clap::Args;
use std::path::Path;

/// List or search the built-in scenarios.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial course                              list the main scenarios by chapter, and five to start with
  trial course groups                       list all scenarios of one chapter
  trial course \"rolling restart\"            find the scenarios that answer a question
  trial course acks=1
  trial course my consumers do nothing
  trial course KIP-101 --format json

`trial run NAME` runs a scenario. Every command that takes a FILE also takes the name of a built-in scenario.
Exit codes: 0 at least one scenario matches, 2 no scenario matches.")]
pub struct Course {
    /// What to search for: a question in plain words, a Kafka setting, a KIP, or the name of a chapter of scenarios.
    #[arg(value_name = "QUESTION")]
    pub question: Vec<String>,
    /// The output format: text, or one JSON object per scenario.
    #[arg(long, default_value = "text")]
    pub format: Format,
}

/// Runs `trial course`.
pub fn course(arguments: &Course, out: &mut Out) -> Result<Outcome, Problem> {
    let all = Story::all();
    let question = arguments.question.join(" ");
    let question = builtin::current_name(question.trim());
    let chapter: Vec<&Story> = match question.trim_end_matches('/') {
        "" => all.iter().filter(|story| arguments.format == Format::Json || is_lesson(story.name)).collect(),
        name => {
            let files = builtin::below(&Path::new(builtin::SCENARIOS).join(name));
            all.iter().filter(|story| files.contains(&builtin::path_of(story.name))).collect()
        }
    };
    let found = if chapter.is_empty() { find(&all, question) } else { Vec::new() };
    if chapter.is_empty() && found.is_empty() {
        return Err(Problem::new(format!("no built-in scenario is about `{question}`")).help(
            "try other words, such as a setting, an exception or a fault; `trial course` lists the main scenarios",
        ));
    }
    if arguments.format == Format::Json {
        chapter.iter().chain(&found).for_each(|story| out.line(&story.json().to_string()));
        return Ok(Outcome::AsExpected);
    }
    if question.is_empty() {
        let first = FIRST.iter().filter_map(|name| all.iter().find(|story| story.name == *name));
        out.text(&format!(
            "Start with these:\n{introductory_scenarios}\n",
            introductory_scenarios = rows(first)
        ));
    }
    out.text(&chapters(&chapter));
    out.text(&answers(&found));
    out.line(&match found.first() {
        None => "`trial run NAME` runs a built-in scenario and prints its events. `trial course QUESTION` \
             searches these scenarios."
            .to_owned(),
        Some(best) => {
            let scenario_name = best.name;
            format!("`trial run {scenario_name}` runs the first scenario in this list and prints its events.")
        }
    });
    Ok(Outcome::AsExpected)
}

/// Formats a table with the name and title of each built-in scenario.
fn rows<'a>(stories: impl Iterator<Item = &'a Story>) -> String {
    let rows: Vec<Vec<String>> =
        stories.map(|story| vec![format!("  {}", story.name), story.title.clone()]).collect();
    table(&rows, &[1])
}

/// Formats the list of built-in scenarios, grouped by chapter.
fn chapters(stories: &[&Story]) -> String {
    let mut text = String::new();
    for chapter in stories.chunk_by(|one, next| one.chapter() == next.chapter()) {
        let head = match chapter[0].chapter() {
            "" => "benchmark".to_owned(),
            name => format!("{name}: {}", about(name)),
        };
        text += &format!("{head}\n{}\n", rows(chapter.iter().copied()));
    }
    text
}

/// Formats search results: the name, title and one-sentence lesson of each built-in scenario.
fn answers(stories: &[&Story]) -> String {
    let mut text = String::new();
    for story in stories {
        text += &format!("{}\n", story.name);
        for line in [&story.title, &story.lesson].into_iter().filter(|line| !line.is_empty()) {
            wrapped(&format!("  {line}"), PAGE).iter().for_each(|line| text += &format!("{line}\n"));
        }
        text += "\n";
    }
    text
}
