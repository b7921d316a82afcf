//! Finds the built-in stories and the commands that answer a user's question.
//!
//! 1. The question is compared with the common questions of [`Question::all`], and with the text of each story.
//! 2. Rare words count more. The score of a match is the share of the question that it covers, so a word that the match
//!    lacks counts against it, and a weak match is no answer. A long question needs to be covered only in part.
//! 3. A question that names one of the [`OTHER_SUBJECTS`] needs a better match.
//! 4. A KIP or KAFKA number in the question must match exactly.

use super::questions::Question;
use crate::output::course::{FIRST, chapter_of, is_lesson, place};
use kafka::collections::{Collect, SharedSort, SortedMap, SortedSet};
use kafka::rules::original_name;
use serde_json::{Value, json};
use simulator::language::builtin;
use simulator::language::builtin::search_words::{Index, add_to_index, issue_numbers, words};
use std::cell::LazyCell;
use std::sync::{LazyLock, OnceLock};

/// How much a word counts in a story's name, title or further reading. In a common question, it counts 1.
const TITLE: f64 = 0.75;
/// How much a word counts in a story's `lesson`.
const LESSON: f64 = 0.6;
/// How much a word counts in a question that the story asks its reader.
const ASKED: f64 = 0.5;
/// How much a word counts in a story's settings.
const SETTING: f64 = 0.35;
/// How much a word counts in any other text of a story.
const OTHER_TEXT: f64 = 0.25;
/// The share of its score that a story keeps if it tests a single fix, and is not a lesson of the course.
const NOT_A_LESSON: f64 = 0.8;
/// The share of the score that each further story of a common question keeps.
const NEXT_STORY: f64 = 0.85;
/// The weight of a word that occurs nowhere, relative to a word that occurs once. It is lower, because such a word is
/// often only the user's way to speak.
const UNKNOWN_WORD: f64 = 0.7;
/// The weight of about three rare words. A match need not cover more of a question than this.
const FULL_MATCH: f64 = 15.0;
/// The lowest score of an answer.
const MIN_SCORE: f64 = 0.42;
/// The lowest score of an answer, as a share of the best score.
const MIN_RELATIVE_SCORE: f64 = 0.7;
/// The maximum number of answers.
const MAX_RESULTS: usize = 5;
/// A shorter word is never taken for a typing error, because too many other words are close to it.
const SHORTEST_TYPO: usize = 6;
/// Subjects that people ask about together with Kafka, and that no story has.
const OTHER_SUBJECTS: &str = "connector sink Debezium JDBC schema registry Avro Protobuf ksql ksqldb streams kstream \
    ktable rocksdb mirror mirrormaker Spark UI install Windows Docker Helm log4j tiered S3 Kerberos serializer advertised";

/// The common questions, each with the words by which it is found.
static COMMON_QUESTIONS: LazyLock<Vec<(Question, SortedSet<String>)>> = LazyLock::new(|| {
    let words_of = |common: Question| words(&[common.text, common.further_words].join(" "));
    Question::all().map(|common| (common, words_of(common).into_iter().collect_set())).collect()
});

/// A built-in scenario, with the text that is indexed so that users can find it by keyword.
#[derive(Clone, Debug)]
pub struct Story {
    /// The name of the scenario, such as `truncation/high-watermark`.
    pub name: &'static str,
    /// The title of the scenario.
    pub title: String,
    /// The sentence that says what the scenario teaches, or an empty string if it has none.
    pub lesson: String,
    /// The KIPs, issues and files that the scenario lists as further reading.
    pub read: Vec<String>,
    /// The scenario's file.
    text: &'static str,
    /// Filled by the first question, so that a list of stories needs no index.
    words: OnceLock<Index>,
}

impl Story {
    /// Returns all built-in scenarios, in reading order.
    ///
    /// # Panics
    /// If a built-in scenario is not valid JSON. A test reads them all.
    pub fn all() -> Vec<Story> {
        let mut all: Vec<Story> = builtin::scenarios().map(Story::of).collect();
        all.sort_by_cached_key(|story| place(story.name));
        all
    }

    /// Returns the chapter of the course that the scenario belongs to, or an empty string if it has none.
    pub fn chapter(&self) -> &'static str {
        chapter_of(self.name)
    }

    /// Returns a built-in scenario's name, file, title and other descriptive fields as JSON.
    pub fn json(&self) -> Value {
        let Story { name, title, lesson, read, .. } = self;
        let file = format!("{}/{name}.json", builtin::SCENARIOS);
        let first = FIRST.contains(name);
        let chapter = self.chapter();
        json!({
            "story": name, "file": file, "chapter": chapter, "title": title, "lesson": lesson, "read": read, "first": first
        })
    }

    fn of((name, text): (&'static str, &'static str)) -> Story {
        let value = json_of(name, text);
        let string = |key: &str| value[key].as_str().unwrap_or_default().to_owned();
        let read = value["read"].as_array().into_iter().flatten().filter_map(Value::as_str);
        Story {
            name,
            title: string("title"),
            lesson: string("lesson"),
            read: read.map(str::to_owned).collect(),
            text,
            words: OnceLock::new(),
        }
    }

    fn words(&self) -> &Index {
        self.words.get_or_init(|| {
            let mut index = Index::new();
            add_to_index(&mut index, &[self.name, &self.title, &self.read.join(" ")].join(" "), TITLE);
            add_to_index(&mut index, &self.lesson, LESSON);
            index_value(&mut index, "", &json_of(self.name, self.text));
            index
        })
    }
}

fn json_of(name: &str, text: &str) -> Value {
    // `parse` runs the optimized code of serde_json. `from_str` is generic, and would be compiled in this package.
    text.parse().unwrap_or_else(|error| panic!("{name}: {error}"))
}

/// Adds the contents of a JSON value to the index of a story: all text, and every setting with its value.
fn index_value(index: &mut Index, key: &str, value: &Value) {
    match value {
        Value::Object(entries) => {
            for (key, value) in entries {
                index_value(index, key, value);
            }
        }
        Value::Array(all) => {
            for value in all {
                index_value(index, key, value);
            }
        }
        Value::String(text) if key == "ask" => add_to_index(index, text, ASKED),
        Value::String(text) if text.contains(' ') => add_to_index(index, text, OTHER_TEXT),
        value => {
            let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            add_to_index(index, &format!("{key}={value}"), SETTING);
        }
    }
}

/// Normalises an entry in a scenario's `read` key, which lists further reading.
///
/// An entry can refer to a Kafka behaviour that differs between releases. The behaviour's alias or source file, such as
/// `src/rules/replica/truncation.rs`, is converted to the behaviour's name. Other entries, such as KIP numbers, are
/// returned unchanged.
pub fn what_is_read(read: &str) -> String {
    let file = read.strip_prefix("src/rules/").and_then(|path| path.strip_suffix(".rs"));
    file.map_or(original_name(read).to_owned(), |path| {
        path.rsplit('/').next().unwrap_or(path).replace('_', "-")
    })
}

/// A story or a command that answers a user's question.
#[derive(Copy, Clone, Debug)]
pub enum Answer<'a> {
    Story(&'a Story),
    /// A common task, with the command line for it and the path of its page in the manual.
    Task {
        question: &'static str,
        command: &'static str,
        guide: &'static str,
    },
}

impl Answer<'_> {
    /// Returns the name of the story, or the command line.
    pub fn name(self) -> &'static str {
        match self {
            Answer::Story(story) => story.name,
            Answer::Task { command, .. } => command,
        }
    }
}

/// Returns the stories and commands that answer a user's question, the best first. If the question has KIP or KAFKA
/// numbers, only stories that mention one of those numbers match.
pub fn answers<'a>(all: &'a [Story], question: &str) -> Vec<Answer<'a>> {
    // The stories name a rule by its original name.
    let question = &question.split_whitespace().map(original_name).collect::<Vec<_>>().join(" ");
    let numbers = issue_numbers(question);
    let common = COMMON_QUESTIONS.as_slice();
    let asked = weighted_words(question, all, common);
    let whole = asked.values().sum::<f64>().clamp(f64::MIN_POSITIVE, FULL_MATCH);
    let covered = |worth: &dyn Fn(&String) -> f64| {
        asked.iter().map(|(word, weight)| weight * worth(word)).sum::<f64>() / whole
    };
    let in_story = |story: &Story, word: &String| story.words().get(word).copied().unwrap_or(0.0);
    let has_number = |has: &dyn Fn(&String) -> bool| numbers.is_empty() || numbers.iter().any(has);
    let mut found: Vec<(f64, Answer<'a>)> = Vec::new();
    for (known, own) in common.iter().filter(|(_, own)| has_number(&|number| own.contains(number))) {
        let in_question = |word: &String| f64::from(u8::from(own.contains(word)));
        // Of two common questions with the same words of the user, prefer the one that asks about little else.
        let text = words(known.text);
        let fit = 0.85
            + 0.15 * text.iter().filter(|word| asked.contains_key(*word)).count() as f64 / text.len() as f64;
        if let Some((command, guide)) = known.command().zip(known.guide) {
            found.push((fit * covered(&in_question), Answer::Task { question: known.text, command, guide }));
        }
        let stories = known.stories().filter_map(|name| all.iter().find(|story| story.name == name));
        for (place, story) in (0..).zip(stories).filter(|_| covered(&in_question) > 0.0) {
            let score = covered(&|word| in_question(word).max(in_story(story, word) / 2.0));
            found.push((fit * score * NEXT_STORY.powi(place), Answer::Story(story)));
        }
    }
    for story in all.iter().filter(|story| has_number(&|number| story.words().contains_key(number))) {
        let share = if is_lesson(story.name) { 1.0 } else { NOT_A_LESSON };
        found.push((share * covered(&|word| in_story(story, word)), Answer::Story(story)));
    }
    found.shared_sort_by(|(one, _), (other, _)| other.total_cmp(one));
    let best = found.first().map_or(0.0, |(best, _)| *best);
    let other_subjects = words(OTHER_SUBJECTS);
    let on_other_subjects = covered(&|word| f64::from(u8::from(other_subjects.contains(word))));
    let lowest =
        if numbers.is_empty() { MIN_SCORE + on_other_subjects } else { 0.0 }.max(best * MIN_RELATIVE_SCORE);
    let mut seen = SortedSet::new();
    let good = found.into_iter().take_while(|(score, _)| *score >= lowest).map(|(_, answer)| answer);
    // Two tasks may have the same command.
    let identity = |answer: &Answer<'_>| match answer {
        Answer::Story(story) => story.name,
        Answer::Task { question, .. } => question,
    };
    good.filter(|answer| seen.insert(identity(answer))).take(MAX_RESULTS).collect()
}

/// Returns the words of a question with their typing errors corrected, each with a weight that grows with its rarity.
fn weighted_words(
    question: &str,
    all: &[Story],
    common: &[(Question, SortedSet<String>)],
) -> SortedMap<String, f64> {
    let is_prominent = |worth: &f64| *worth > OTHER_TEXT;
    let count = |word: &str| {
        let stories = all.iter().filter(|story| story.words().get(word).is_some_and(is_prominent));
        stories.count() + common.iter().filter(|(_, own)| own.contains(word)).count()
    };
    // Collected at the first unknown word, because most questions have none.
    let candidates = LazyCell::new(|| {
        let prominent = all.iter().flat_map(|story| story.words()).filter(|(_, worth)| is_prominent(worth));
        let known = prominent.map(|(known, _)| known).chain(common.iter().flat_map(|(_, own)| own));
        known.map(String::as_str).collect_set()
    });
    let correction = |word: &str| {
        if word.len() < SHORTEST_TYPO
            || count(word) > 0
            || all.iter().any(|story| story.words().contains_key(word))
        {
            return None;
        }
        let mut of_similar_length = candidates.iter().filter(|known| word.len().abs_diff(known.len()) <= 1);
        of_similar_length.find(|known| strsim::damerau_levenshtein(word, known) == 1).map(|&it| it.to_owned())
    };
    let rarity = |count: usize| ((all.len() + common.len()) as f64 / count as f64).ln();
    let weighted = |typed: String| {
        let word = correction(&typed).unwrap_or(typed);
        match count(&word) {
            // The parts of an unknown compound word already count.
            0 if !word.chars().all(char::is_alphanumeric) => None,
            0 => Some((word, UNKNOWN_WORD * rarity(1))),
            count => Some((word, rarity(count))),
        }
    };
    words(question).into_iter().chain(issue_numbers(question)).filter_map(weighted).collect_map()
}

#[cfg(test)]
mod tests;
