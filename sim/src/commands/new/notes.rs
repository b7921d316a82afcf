//! The notes in which `trial new` says what it has assumed, and which parts of the user's files it has not used.
//!
//! Refused settings are collected here too, so that one error names all of them.

use crate::formats::properties::{Place, Property};
use kafka::collections::{SortedMap, SortedSet};
use simulator::language::syntax::problem::Problem;
use std::fmt::Display;
use std::sync::Arc;

/// The notes for the user. A note that several nodes cause is printed once.
#[derive(Default)]
pub(super) struct Notes {
    sentences: Vec<String>,
    /// For each remark about a list of names: the files that the names are from, and the names.
    lists: SortedMap<String, (SortedSet<Arc<str>>, SortedSet<String>)>,
    /// The numbers of the lines that were not understood, by file. Their text may be part of a password.
    skipped: SortedMap<Arc<str>, SortedSet<usize>>,
    /// Each risk that a scenario cannot hold, with the lines that have it.
    risks: SortedMap<&'static str, SortedSet<String>>,
    refusals: Vec<Problem>,
}

impl Notes {
    pub fn add(&mut self, sentence: impl Into<String>) {
        self.sentences.push(sentence.into());
    }

    /// Adds a note about one line.
    pub fn at(&mut self, place: &Place, sentence: impl Display) {
        self.add(format!("{place}: {sentence}"));
    }

    /// Adds a name to the list of all names with this remark.
    pub fn list(&mut self, place: &Place, remark: &str, name: &str) {
        let (files, names) = self.lists.entry(remark.to_owned()).or_default();
        files.insert(Arc::clone(&place.file));
        names.insert(name.to_owned());
    }

    /// Adds a setting to the list of those that are left out because no scenario depends on them.
    pub fn harmless(&mut self, setting: &Property) {
        self.list(
            &setting.place,
            "not copied, because they do not change the outcome",
            setting.written_name(),
        );
    }

    /// Records that a line allows a loss or an outage that the scenario does not simulate.
    pub fn risk(&mut self, place: &Place, risk: &'static str) {
        self.risks.entry(risk).or_default().insert(place.to_string());
    }

    /// Returns a sentence for each risk.
    pub fn risks(&self) -> Vec<String> {
        let sentence = |(risk, places)| format!("{risk}. This is NOT SIMULATED ({})", joined(places));
        self.risks.iter().map(sentence).collect()
    }

    /// Records a line that was not understood.
    pub fn skip(&mut self, place: &Place) {
        self.skipped.entry(Arc::clone(&place.file)).or_default().insert(place.line);
    }

    /// Records a setting that the draft cannot have. The caller goes on without it, until [`Notes::unless_refused`].
    pub fn refuse(&mut self, problem: Problem) {
        self.refusals.push(problem);
    }

    /// Returns `result` if nothing was refused, and otherwise all refusals with its own error.
    pub fn unless_refused<T>(&mut self, result: Result<T, Problem>) -> Result<T, Problem> {
        if self.refusals.is_empty() {
            return result;
        }
        let mut seen = SortedSet::new();
        let all = std::mem::take(&mut self.refusals).into_iter().chain(result.err());
        Err(Problem::first_of(all.filter(|problem| seen.insert(problem.what.clone()))))
    }

    pub fn append(&mut self, other: Notes) {
        self.refusals.extend(other.refusals);
        self.sentences.extend(other.sentences);
        for (remark, (files, names)) in other.lists {
            let own = self.lists.entry(remark).or_default();
            own.0.extend(files);
            own.1.extend(names);
        }
        for (file, lines) in other.skipped {
            self.skipped.entry(file).or_default().extend(lines);
        }
        for (risk, places) in other.risks {
            self.risks.entry(risk).or_default().extend(places);
        }
    }

    /// Returns the notes other than risks as sentences. The lists come first, so that the notes about the cluster
    /// end the output.
    pub fn into_sentences(mut self) -> Vec<String> {
        let lists = self.lists.iter();
        let lists =
            lists.map(|(remark, (files, names))| format!("{}: {remark}: {}", joined(files), joined(names)));
        let skipped =
            self.skipped.iter().map(|(file, lines)| match &Vec::from_iter(lines.iter().copied())[..] {
                [line] => format!("{file}:{line}: this line is not understood, and is skipped"),
                lines => format!("{file}: lines {} are not understood, and are skipped", ranges(lines)),
            });
        let mut seen = SortedSet::new();
        self.sentences.retain(|sentence| seen.insert(sentence.clone()));
        lists.chain(skipped).chain(self.sentences).collect()
    }
}

/// Joins items with commas.
pub(super) fn joined<T: Display>(all: impl IntoIterator<Item = T>) -> String {
    all.into_iter().map(|one| one.to_string()).collect::<Vec<_>>().join(", ")
}

/// Formats ascending numbers, such as `1, 3 to 6`.
fn ranges(numbers: &[usize]) -> String {
    joined(numbers.chunk_by(|one, next| one + 1 == *next).map(|run| match run {
        [first, _, .., last] => format!("{first} to {last}"),
        short => joined(short),
    }))
}
