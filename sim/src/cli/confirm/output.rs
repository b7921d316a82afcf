//! What the output of `trial confirm` has for both a scenario and a service.

use crate::harness::confirmation::Row;
use kafka::era::Release;
use simulator::base::layout::{PAGE, abbreviated, table, wrapped};
use simulator::language::syntax::problem::Problem;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// The directory in which `--keep` saves each run.
const KEPT: &str = "found";

/// The most characters of a cell in the table. JSON has all.
const LONGEST_CELL: usize = 400;

/// The width of the word DIFFERS, and of the gaps between four columns.
const MARK_AND_GAPS: usize = 13;

pub(super) const NOT_REPEATABLE: &str =
    "NOT REPEATABLE: the results agree, but a second run of real Kafka had another hash";

/// `kafka` is the name of the installation.
pub(super) fn table_of(rows: &[Row], kafka: &str) -> String {
    let mut cells = vec![vec![String::new(), "Trial".to_owned(), format!("Kafka {kafka}")]];
    let widest = |text: fn(&Row) -> &str| rows.iter().map(|row| text(row).chars().count()).max().unwrap_or(0);
    // Each side gets half of the room, and more if the other needs less.
    let room = PAGE.saturating_sub(widest(|row| &row.subject) + MARK_AND_GAPS).max(PAGE / 2);
    let of_trial = room - widest(|row| &row.kafka).min(room / 2);
    let of_kafka = room - widest(|row| &row.trial).min(room / 2);
    for row in rows {
        let mark = if row.agrees == Some(false) { "DIFFERS" } else { "" };
        let lines = |text: &str, width| wrapped(&abbreviated(text, LONGEST_CELL), width);
        let columns = [
            lines(&row.subject, PAGE),
            lines(&row.trial, of_trial),
            lines(&row.kafka, of_kafka),
            lines(mark, PAGE),
        ];
        for number in 0..columns.iter().map(Vec::len).max().unwrap_or(0) {
            cells.push(columns.iter().map(|lines| lines.get(number).cloned().unwrap_or_default()).collect());
        }
    }
    table(&cells, &[])
}

/// Says whether a real run repeats. `repeats` is the result of `--twice`.
pub(super) fn repetition(repeats: Option<bool>, doubts: &[String], seed: u64) -> String {
    match (repeats, doubts.first()) {
        (Some(false), _) => "the real run does not repeat".to_owned(),
        (Some(true), _) => format!("repeats exactly with --seed {seed}, as a second run has shown"),
        (None, Some(doubt)) => format!("may not repeat: {doubt}"),
        (None, None) => format!("repeats exactly with --seed {seed}"),
    }
}

/// Creates the directory in which `--keep` saves a run of `file`, and never uses an existing one.
pub(super) fn new_directory(file: &str, release: Release) -> Result<PathBuf, Problem> {
    let failed = |error| Problem::new(format!("`{KEPT}` cannot be written: {error}"));
    std::fs::create_dir_all(KEPT).map_err(failed)?;
    let stem = Path::new(file).file_stem().unwrap_or_default().to_string_lossy();
    // The name of a control has a space and parentheses, which a shell would need quoted.
    let stem = stem.replace(['(', ')'], "").replace(' ', "-");
    let mut number = 1;
    loop {
        let directory = Path::new(KEPT).join(format!("{stem}-kafka-{release}-{number}"));
        match std::fs::create_dir(&directory) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => number += 1,
            result => return result.map(|()| directory).map_err(failed),
        }
    }
}

/// Adds to the error of a real run where its logs are.
pub(super) fn with_logs(problem: Problem, file: &str, kept: Option<&Path>) -> Problem {
    match kept {
        Some(kept) => problem.help(format!("the logs of {file} are in {}", kept.display())),
        None => problem.help(format!("--keep saves the logs of {file}")),
    }
}
