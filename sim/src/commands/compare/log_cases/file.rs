//! Reads files of test cases that were recorded from Kafka's own classes. Each line of a file is one test case in JSON.
//! The file name starts with the subject of the cases, and ends in the Kafka release that they were recorded from.

use super::case::RecordedLogCase;
use super::play::{Player, Stopped};
use super::quota::QuotaCase;
use super::wheel::WheelCase;
use kafka::era::Era;
use simulator::language::check::eras;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use std::path::Path;
use std::sync::Arc;

/// The maximum size of a file of recorded test cases, in bytes.
const LARGEST: u64 = 100_000_000;

/// A file of test cases that were recorded from one Kafka release.
pub(crate) struct CaseFile {
    source: Arc<Source>,
    era: Era,
    subject: Subject,
    /// The recorded test cases, each with the number of its line in the file.
    cases: Vec<(usize, AnyCase)>,
}

/// The subject of a file's test cases: the Kafka classes that the cases were recorded from.
#[derive(Copy, Clone)]
enum Subject {
    Log,
    Quota,
    Wheel,
}

/// A test case that was recorded from any of the supported Kafka classes.
enum AnyCase {
    Log(RecordedLogCase),
    Quota(QuotaCase),
    Wheel(WheelCase),
}

impl Subject {
    /// Returns the subject of a file's test cases, from the first word of the file's name.
    fn of(file_stem: &str) -> Subject {
        match file_stem.split('-').next() {
            Some("quota") => Subject::Quota,
            Some("wheel") => Subject::Wheel,
            _ => Subject::Log,
        }
    }

    fn parse(self, text: &str) -> serde_json::Result<AnyCase> {
        match self {
            Subject::Log => serde_json::from_str(text).map(AnyCase::Log),
            Subject::Quota => serde_json::from_str(text).map(AnyCase::Quota),
            Subject::Wheel => serde_json::from_str(text).map(AnyCase::Wheel),
        }
    }

    /// Returns what messages call the test cases of this subject: one name for a single case, and one for a whole file.
    fn names(self) -> (&'static str, &'static str) {
        match self {
            Subject::Log => ("retention or compaction", "retention and compaction"),
            Subject::Quota => ("quota", "quota"),
            Subject::Wheel => ("timing wheel", "timing wheel"),
        }
    }
}

impl CaseFile {
    /// Returns whether a path ends in `.jsonl`, the extension of files of recorded test cases.
    pub fn has_extension(path: &Path) -> bool {
        path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("jsonl"))
    }

    /// Reads a file whose name ends in a Kafka release, such as `compaction-4.4.0.jsonl`.
    pub fn read(path: &Path) -> Result<CaseFile, Problem> {
        let source = Source::read_as(path, "log case", LARGEST)?;
        let stem = path.file_stem().unwrap_or_default().to_string_lossy();
        let era = eras::read(stem.rsplit('-').next().unwrap_or_default()).map_err(|_| {
            let file = &source.name;
            Problem::new(format!(
                "the file name of {file} does not end in a Kafka release that the simulator knows"
            ))
            .help("name the file after the release that it was recorded from, as in compaction-4.4.0.jsonl")
        })?;
        let subject = Subject::of(&stem);
        let mut cases = Vec::new();
        for (line, text) in (1..).zip(source.text.lines()).filter(|(_, text)| !text.trim().is_empty()) {
            let case = subject.parse(text).map_err(|error| {
                let message = error.to_string();
                let what = message.rsplit_once(" at line ").map_or(&*message, |(what, _)| what);
                not_a_case(&source, subject, line, what)
            })?;
            cases.push((line, case));
        }
        if cases.is_empty() {
            return Err(not_a_case(&source, subject, 1, "the file is empty"));
        }
        Ok(CaseFile { source, era, subject, cases })
    }

    /// Returns the name of the file.
    pub fn name(&self) -> &str {
        &self.source.name
    }

    /// Returns what the file's test cases are about, such as "retention and compaction".
    pub fn subject(&self) -> &'static str {
        self.subject.names().1
    }

    /// Returns the number of recorded test cases in the file.
    pub fn count(&self) -> usize {
        self.cases.len()
    }

    /// Replays every recorded test case in the file. Returns one line of text for each case in which Trial's results
    /// differ from Kafka's.
    ///
    /// # Errors
    /// If a test case has an invalid setting or argument, or no result to compare.
    pub fn differences(&self) -> Result<Vec<String>, Problem> {
        let mut lines = Vec::new();
        for (line, case) in &self.cases {
            let (test_case_name, result) = match case {
                AnyCase::Log(case) => (&case.name, Player::play(case, &self.era)),
                AnyCase::Quota(case) => (&case.name, case.play(&self.era)),
                AnyCase::Wheel(case) => (&case.name, case.play()),
            };
            match result {
                Ok(()) => {}
                Err(Stopped::Differs(difference)) => {
                    lines.push(format!("{test_case_name} (line {line}) differs: {difference}"))
                }
                Err(Stopped::Invalid(what)) => {
                    return Err(not_a_case(&self.source, self.subject, *line, &what));
                }
            }
        }
        Ok(lines)
    }
}

fn not_a_case(source: &Source, subject: Subject, line: usize, reason: &str) -> Problem {
    let (file, subject) = (&source.name, subject.names().0);
    Problem::new(format!("{file}:{line}: not a valid {subject} test case: {reason}")).help(format!(
        "each line must be a JSON object with one recorded {subject} test; \
         sim/lab/recordings.md describes the format"
    ))
}
