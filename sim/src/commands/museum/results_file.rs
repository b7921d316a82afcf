//! The results file (`museum.json`) of the catalogue of Kafka bugs. The file stores how many trials were run, and which
//! bugs they found. Each `trial museum --trials N` command adds to these counts.
//!
//! The file is written under a temporary name and then renamed, so it is never left half written. A file with another
//! format version is rejected. Counts from a different version of the simulator or of the scenario generator are still
//! read, but are shown as outdated.

use super::category::BugCategory;
use crate::commands::search::found::write_whole;
use kafka::era::{RELEASES, Release};
use serde::{Deserialize, Serialize};
use simulator::language::builtin;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::strict::is_default;
use std::io::ErrorKind;
use std::path::Path;

/// The current format version of the bug catalogue's results file.
pub const GRAMMAR: u32 = 1;

/// The contents of the bug catalogue's results file: how many trials were run, and what they found.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ResultsFile {
    /// The format version in which the bug catalogue's results file was written.
    pub grammar: u32,
    /// The version of Trial that last wrote the bug catalogue's results file.
    pub version: String,
    /// The counts of trials, sorted by bug category and then by Kafka release.
    pub rungs: Vec<ReleaseResults>,
    /// The results of the trials that look for deliberately added bugs. These bugs are added to the simulated Kafka to
    /// test the checkers.
    pub planted: Vec<Mutation>,
}

/// The counts of trials for one Kafka release and one category of bugs.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReleaseResults {
    /// The Kafka release in which the counted trials were run.
    pub era: String,
    /// The category of bugs that the trials look for, such as replication or transactions.
    #[serde(default, skip_serializing_if = "is_default")]
    pub wing: BugCategory,
    /// A hash of everything that the counts of trials depend on, such as the scenario generator. If the hash changes,
    /// the stored counts are outdated.
    pub fingerprint: String,
    /// The number of trials that were run.
    pub trials: u64,
    /// The number of trials that failed, for one Kafka release and one category of bugs.
    pub failing: u64,
    /// The number of trials that failed without a known cause.
    pub unattributed: u64,
    /// The first few trials that failed without a known cause, with the `trial replay` commands that reproduce them.
    pub named: Vec<Unattributed>,
    /// The processor time of the trials for each profile, in microseconds.
    pub micros: Vec<u64>,
    /// The Kafka bugs that were identified as the causes of failing trials.
    pub found: Vec<Found>,
}

/// A trial that failed without a known cause.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Unattributed {
    /// The replay line that reproduces the trial.
    pub line: String,
    /// A description of what went wrong in a trial that failed without a known cause.
    pub fails_by: String,
}

/// One cause for which trials failed in a Kafka release.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Found {
    /// The Kafka bug that made the trials fail, in one of three forms:
    ///
    /// - The rule change that fixes the bug, such as `truncation=to-epoch-end`.
    /// - The bug's name in Trial's list of known Kafka bugs.
    /// - The version of a later Kafka release without the failure, if no single change is known to explain it.
    pub cause: String,
    /// The number of trials that failed because of one particular Kafka bug, which the field `cause` names.
    pub trials: u64,
    /// The names of properties that this bug violated in trials. The list may be incomplete. For each profile and seed
    /// range, only the first run that found the bug counts. That run adds only its most severe violation.
    pub properties: Vec<String>,
    /// How many trials were needed to find this bug, as `first[profile][seed range]`. An entry is `None` if those runs
    /// have not found the bug.
    pub first: Vec<[Option<u64>; BASES]>,
    /// The result of shrinking one of the trials that failed for this cause.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shrunk: Option<Shrunk>,
}

/// The result of shrinking the scenario of a failing trial.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Shrunk {
    /// The replay line that reproduces the trial.
    pub line: String,
    /// The number of steps in the failing scenario before shrinking.
    pub before: u64,
    /// The number of steps in the failing scenario after shrinking.
    pub steps: u64,
}

/// The outcome of the trials that look for one deliberately added bug. Such bugs are added to the simulated Kafka to
/// test the checkers.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Mutation {
    /// The name of the deliberately added bug. Setting the simulator switch `planted` or `planted-in-quorum` to this
    /// name turns the bug on.
    pub mutation: String,
    /// The Kafka release to which the bug was deliberately added.
    pub era: String,
    /// A hash of everything that the counts of trials depend on, such as the scenario generator. If the hash changes,
    /// the stored counts are outdated.
    pub fingerprint: String,
    /// The number of trials that were run to search for one deliberately added bug.
    pub trials: u64,
    /// The trial that detected the deliberately added bug, if any.
    pub found: Option<Catch>,
}

/// A trial that detected a bug which was deliberately added to the simulated Kafka.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Catch {
    /// The replay line that reproduces the trial.
    pub line: String,
    /// The failures caused by a bug that was deliberately added to the simulated Kafka. They occur in a trial with the
    /// bug, but not in the same run without it.
    pub fails_by: Vec<String>,
}

impl Default for ResultsFile {
    fn default() -> ResultsFile {
        let version = env!("CARGO_PKG_VERSION").to_owned();
        ResultsFile { grammar: GRAMMAR, version, rungs: Vec::new(), planted: Vec::new() }
    }
}

impl ReleaseResults {
    /// Creates the counts of trials for a Kafka release, with every count at zero.
    pub fn new(category: BugCategory, release: Release, fingerprint: &str) -> ReleaseResults {
        ReleaseResults {
            era: release.to_string(),
            wing: category,
            fingerprint: fingerprint.to_owned(),
            trials: 0,
            failing: 0,
            unattributed: 0,
            named: Vec::new(),
            micros: vec![0; category.fault_profiles().len()],
            found: Vec::new(),
        }
    }

    /// Returns the stored statistics of the trials that failed because of the bug `cause`. Returns `None` if no run
    /// failed because of that bug.
    pub fn find(&self, cause: &str) -> Option<&Found> {
        self.found.iter().find(|found| found.cause == cause)
    }

    /// Returns a mutable reference to the counts of trials that failed for this cause. Creates the counts if they are
    /// missing.
    pub fn find_mut(&mut self, cause: &str) -> &mut Found {
        let place = self.found.iter().position(|found| found.cause.as_str() >= cause);
        let place = place.unwrap_or(self.found.len());
        if self.found.get(place).is_none_or(|found| found.cause != cause) {
            let first = vec![[None; BASES]; self.micros.len()];
            let (cause, properties) = (cause.to_owned(), Vec::new());
            self.found.insert(place, Found { cause, trials: 0, properties, first, shrunk: None });
        }
        &mut self.found[place]
    }
}

impl ResultsFile {
    /// Returns the counts of trials for one Kafka release and one category of bugs.
    pub fn results(&self, category: BugCategory, release: Release) -> Option<&ReleaseResults> {
        let name = release.to_string();
        self.rungs.iter().find(|results| results.wing == category && results.era == name)
    }

    /// Returns the counts of trials in all Kafka releases for one category of bugs.
    pub(crate) fn of_category(&self, category: BugCategory) -> impl Iterator<Item = &ReleaseResults> {
        self.rungs.iter().filter(move |results| results.wing == category)
    }

    /// Returns the counts of trials for a Kafka release, for updating. Creates the counts if they are missing.
    ///
    /// Counts from another version of the simulator are reset. The returned flag is `true` in that case.
    pub fn continued(
        &mut self,
        category: BugCategory,
        release: Release,
        fingerprint: &str,
    ) -> (&mut ReleaseResults, bool) {
        let name = release.to_string();
        let place =
            match self.rungs.iter().position(|results| results.wing == category && results.era == name) {
                Some(place) => place,
                None => {
                    let after = |name: &str| RELEASES.iter().position(|release| release.to_string() == name);
                    let is_later = |results: &ReleaseResults| {
                        (results.wing, after(&results.era)) > (category, after(&name))
                    };
                    let place = self.rungs.iter().position(is_later).unwrap_or(self.rungs.len());
                    self.rungs.insert(place, ReleaseResults::new(category, release, fingerprint));
                    place
                }
            };
        let results = &mut self.rungs[place];
        let was_stale = results.fingerprint != fingerprint;
        if was_stale {
            *results = ReleaseResults::new(category, release, fingerprint);
        }
        (results, was_stale)
    }

    /// Returns the bug catalogue's results file that is built into the binary.
    ///
    /// # Panics
    /// If the built-in file is invalid. A test checks that it is valid.
    pub fn carried() -> ResultsFile {
        let text = builtin::text(Path::new(builtin::MUSEUM)).expect("the results file is built in");
        ResultsFile::parse(text).unwrap_or_else(|what| panic!("{}: {what}", builtin::MUSEUM))
    }

    /// Reads the bug catalogue's results file.
    ///
    /// # Errors
    /// If the file cannot be read, or is not a results file of this format version.
    pub fn read(path: &Path) -> Result<ResultsFile, Problem> {
        let place = path.display();
        let text = std::fs::read_to_string(path).map_err(|error| match error.kind() {
            ErrorKind::NotFound => Problem::new(format!("{place} cannot be read: there is no such file"))
                .help(
                    "`trial museum --trials N` runs trials and saves the results in this file; \
                     `--file FILE` selects another results file",
                ),
            ErrorKind::IsADirectory => {
                Problem::new(format!("{place} is a directory; expected a results file of `trial museum`"))
                    .help("`--file FILE` selects the results file")
            }
            ErrorKind::InvalidData => {
                Problem::new(format!("{place} is not a results file of `trial museum`: it is not text"))
                    .help("`--file FILE` selects another results file")
            }
            _ => Problem::new(format!("{place} cannot be read: {error}"))
                .help("`--file FILE` selects another results file"),
        })?;
        ResultsFile::parse(&text).map_err(|reason| {
            Problem::new(format!("{place} is not a results file of `trial museum`: {reason}")).help(
                "move or rename the file; `trial museum --trials N` then runs trials and \
                     creates a new results file",
            )
        })
    }

    /// Parses the text of the bug catalogue's results file.
    ///
    /// # Errors
    /// A description of why the text is not a valid results file.
    pub fn parse(text: &str) -> Result<ResultsFile, String> {
        #[derive(Deserialize)]
        struct Head {
            grammar: u32,
        }
        let head: Head = serde_json::from_str(text).map_err(|error| not_read(&error))?;
        if head.grammar != GRAMMAR {
            return Err(format!(
                "the file's format version (`grammar`) is {file_version}, but this version of Trial reads \
                 only format version {GRAMMAR}",
                file_version = head.grammar
            ));
        }
        let stored: ResultsFile = serde_json::from_str(text).map_err(|error| not_read(&error))?;
        for results in &stored.rungs {
            kafka::era::Era::parse(&results.era).map_err(|unknown| unknown.to_string())?;
            let profiles = results.wing.fault_profiles().len();
            if results.micros.len() != profiles
                || results.found.iter().any(|found| found.first.len() != profiles)
            {
                return Err(format!(
                    "the bug category `{category}` has {profiles} fault profiles, but the stored results \
                     for release {kafka_release} list a different number of profiles",
                    category = results.wing,
                    kafka_release = results.era
                ));
            }
        }
        Ok(stored)
    }

    /// Serializes the stored results of trials as JSON, with one line for each cause of failure.
    pub fn text(&self) -> String {
        let mut text = format!(
            "{{\n  \"grammar\": {format_version},\n  \"version\": {program_version:?},\n  \"rungs\": [",
            format_version = self.grammar,
            program_version = self.version
        );
        for (index, results) in self.rungs.iter().enumerate() {
            let ReleaseResults {
                era,
                wing,
                fingerprint,
                trials,
                failing,
                unattributed,
                named,
                micros,
                found,
            } = results;
            let bug_category_field =
                if is_default(wing) { String::new() } else { format!(" \"wing\": {},", json(wing)) };
            if index > 0 {
                text.push(',');
            }
            text += &format!(
                "\n    {{\n      \"era\": {era:?},{bug_category_field} \
                 \"fingerprint\": {fingerprint:?},\n      \"trials\": {trials}, \
                 \"failing\": {failing}, \"unattributed\": {unattributed}, \
                 \"micros\": {processor_microseconds},\n      \
                 \"named\": {unexplained_runs},\n      \"found\": {bugs_found}\n    }}",
                processor_microseconds = json(micros),
                unexplained_runs = lines(named, 8),
                bugs_found = lines(found, 8),
            );
        }
        let injected_bug_results = lines(&self.planted, 4);
        text + &format!("\n  ],\n  \"planted\": {injected_bug_results}\n}}\n")
    }

    /// Writes the bug catalogue's results file atomically.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn write(&self, path: &Path) -> Result<(), Problem> {
        write_whole(path, &self.text())
            .map_err(|problem| problem.help("`--file FILE` selects another results file"))
    }
}

/// Describes why a text could not be parsed as the bug catalogue's results file.
fn not_read(error: &serde_json::Error) -> String {
    match (error.is_eof(), error.line()) {
        (true, 0 | 1) => "the file ends too early: its JSON is incomplete".to_owned(),
        (true, line) => format!("the file ends too early, in line {line}: is it truncated?"),
        (false, _) => error.to_string(),
    }
}

fn json<T: Serialize>(value: &T) -> String {
    serde_json::to_string(value).expect("the results serialize to JSON")
}

/// Serializes a list as a JSON array, with each element on its own line.
fn lines<T: Serialize>(all: &[T], indent: usize) -> String {
    if all.is_empty() {
        return "[]".to_owned();
    }
    let all: Vec<String> = all.iter().map(|one| format!("{:indent$}{}", "", json(one))).collect();
    format!("[\n{}\n{:2$}]", all.join(",\n"), "", indent - 2)
}

/// The number of independent searches for each bug. Each search runs trials with its own range of seeds.
pub const BASES: usize = 9;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_results_file_round_trips() {
        let mut stored = ResultsFile::default();
        for release in [RELEASES[9], RELEASES[3]] {
            let (results, was_stale) = stored.continued(BugCategory::Replication, release, "0123");
            assert!(!was_stale);
            results.trials = 7;
            results.find_mut("truncation=to-epoch-end").first[1][3] = Some(12);
            results.find_mut("a=b").shrunk = Some(Shrunk { line: "l".to_owned(), before: 9, steps: 3 });
            results.named.push(Unattributed { line: "l".to_owned(), fails_by: "\"quoted\"".to_owned() });
        }
        stored.planted.push(Mutation {
            mutation: "m".to_owned(),
            era: "3.9.2".to_owned(),
            fingerprint: "f".to_owned(),
            trials: 3,
            found: Some(Catch { line: "l".to_owned(), fails_by: vec!["p".to_owned()] }),
        });
        assert_eq!(ResultsFile::parse(&stored.text()), Ok(stored.clone()), "{}", stored.text());
        assert!(stored.rungs[0].era < stored.rungs[1].era);
        assert_eq!(stored.rungs[0].found[0].cause, "a=b");
        let (results, was_stale) = stored.continued(BugCategory::Replication, RELEASES[3], "4567");
        assert!(was_stale && results.trials == 0);
        stored.continued(BugCategory::Clients, RELEASES[3], "4567").0.trials = 5;
        assert_eq!(ResultsFile::parse(&stored.text()), Ok(stored.clone()), "{}", stored.text());
        assert_eq!(stored.results(BugCategory::Clients, RELEASES[3]).map(|results| results.trials), Some(5));
        assert_eq!(stored.of_category(BugCategory::Replication).count(), 2);
    }

    #[test]
    fn an_invalid_results_file_is_rejected() {
        let good = ResultsFile::default().text();
        for (bad, said) in [
            (String::new(), "the file ends too early"),
            (good[..good.len() / 2].to_owned(), "the file ends too early, in line "),
            (good.replace("\"grammar\": 1", "\"grammar\": 2"), "(`grammar`) is 2"),
            (good.replace("planted", "plated"), "unknown field `plated`"),
        ] {
            let problem = ResultsFile::parse(&bad).unwrap_err();
            assert!(problem.contains(said), "{problem}");
        }
    }
}
