//! `trial course`: lists the built-in scenarios by chapter, or finds what answers a question.

use super::options::Format;
use super::out::Out;
use super::outcome::CommandOutcome;
use crate::output::course::{FIRST, about, chapter_names, introductions, is_lesson};
use crate::output::find::{Answer, Story, answers};
use clap::Args;
use serde_json::json;
use simulator::base::layout::{PAGE, table, wrapped};
use simulator::language::builtin;
use simulator::language::syntax::problem::Problem;
use std::path::Path;

/// List or search the built-in scenarios.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial course                       list five stories to start with, and the chapters
  trial course groups                list all stories of one chapter
  trial course --all                 list the lessons of all chapters
  trial course \"rolling restart\"     find the stories or the command that answer a question
  trial course acks=1
  trial course replay a failing seed
  trial course my consumers do nothing
  trial course KIP-101 --format json

`trial run NAME` runs a scenario. Every command that takes a FILE also takes the name of a built-in scenario.
In JSON, the first object also has the matching `commands` and their `guides`. If no story matches, it has nothing else.
Exit codes: 0 a story or a command matches, 2 nothing matches.")]
pub struct CourseArguments {
    /// What to search for: a question in plain words, a Kafka setting, a KIP, or the name of a chapter of scenarios.
    #[arg(value_name = "QUESTION")]
    pub question: Vec<String>,
    /// List the lessons of all chapters.
    #[arg(long, conflicts_with = "question")]
    pub all: bool,
    /// The output format: text, or one JSON object per scenario.
    #[arg(long, default_value = "text")]
    pub format: Format,
}

/// Runs `trial course`.
pub fn course(arguments: &CourseArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let all = Story::all();
    let question = arguments.question.join(" ");
    let question = question.trim();
    let chapter: Vec<&Story> = match question.trim_end_matches('/') {
        "" if arguments.format == Format::Json => all.iter().collect(),
        "" if arguments.all => all.iter().filter(|story| is_lesson(story.name)).collect(),
        "" => {
            out.text(&overview(&all));
            return Ok(CommandOutcome::AsExpected);
        }
        name => {
            let files = builtin::below(&Path::new(builtin::SCENARIOS).join(name));
            all.iter().filter(|story| files.contains(&builtin::path_of(story.name))).collect()
        }
    };
    let found = match chapter.is_empty() {
        true => answers(&all, question),
        false => chapter.iter().map(|story| Answer::Story(story)).collect(),
    };
    let Some(best) = found.first() else {
        return Err(Problem::new(format!("no built-in story or command fits `{question}`")).help(
            "try fewer words, such as a setting, an exception or a fault; `trial course` lists the chapters",
        ));
    };
    if arguments.format == Format::Json {
        print_json(&found, out);
        return Ok(CommandOutcome::AsExpected);
    }
    let first_lessons = introductions(question.trim_end_matches('/'));
    if !first_lessons.is_empty() {
        out.line(&format!("Start with these, from other chapters:\n{}", rows(named(&all, first_lessons))));
    }
    out.text(&if chapter.is_empty() { described(&found) } else { chapters(&chapter) });
    if let Answer::Story(best) = best {
        let first = first_lessons.first().unwrap_or(&best.name);
        out.line(&format!("`trial run {first}` prints the first story in this list."));
    }
    Ok(CommandOutcome::AsExpected)
}

/// Returns the stories with these names, in the same order.
fn named<'a>(all: &'a [Story], names: &'a [&str]) -> impl Iterator<Item = &'a Story> {
    names.iter().map(|name| all.iter().find(|story| story.name == *name).expect("the story is built in"))
}

/// Formats one screen with the first stories and the names of the chapters.
fn overview(all: &[Story]) -> String {
    let first = rows(named(all, FIRST));
    let names = wrapped(&Vec::from_iter(chapter_names()).join(", "), PAGE - 2).join("\n  ");
    let next = [
        ["trial run NAME", "print a story"],
        ["trial view tour/01-replicas", "write the first of 15 lessons for beginners as a web page"],
        ["trial course CHAPTER", "list the stories of a chapter"],
        ["trial course QUESTION", "find the stories that answer a question, or the guide for a task"],
    ];
    let next = table(&next.map(|[command, effect]| vec![format!("  {command}"), effect.to_owned()]), &[1]);
    format!(
        "Start with these:\n{first}\nAll {} stories are in these chapters:\n  {names}\n\nNext:\n{next}",
        all.len()
    )
}

/// Prints one object for each story. The first object also lists the commands and their guides.
fn print_json(found: &[Answer<'_>], out: &mut Out) {
    let mut objects = Vec::new();
    let mut commands = Vec::new();
    let mut guides = Vec::new();
    for answer in found {
        match answer {
            Answer::Story(story) => objects.push(story.json()),
            Answer::Task { command, guide, .. } => {
                commands.push(*command);
                guides.push(*guide);
            }
        }
    }
    if !commands.is_empty() {
        objects.resize(objects.len().max(1), json!({}));
        objects[0]["commands"] = commands.into();
        objects[0]["guides"] = guides.into();
    }
    objects.iter().for_each(|object| out.line(&object.to_string()));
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

/// Formats answers: the name, title and lesson of each story, and the command, question and guide of each task.
fn described(found: &[Answer<'_>]) -> String {
    let mut text = String::new();
    for answer in found {
        text += &format!("{}\n", answer.name());
        let lines = match answer {
            Answer::Story(story) => [story.title.clone(), story.lesson.clone()],
            Answer::Task { question, guide, .. } => [(*question).to_owned(), format!("Read {guide}")],
        };
        for line in lines.iter().filter(|line| !line.is_empty()) {
            wrapped(line, PAGE - 2).iter().for_each(|line| text += &format!("  {line}\n"));
        }
        text += "\n";
    }
    text
}
