//! Formats the table of results by scenario and Kafka release. `trial eras DIR` prints the table, and the manual
//! contains it as Markdown.
//!
//! A scenario has one row for each range of adjacent releases with the same result. The ranges are built only from
//! releases that were run or that have an expected result in the scenario file. A range can therefore span releases
//! that were not run.

use crate::output::course::{about, chapter_of, link, path_of, place};
use kafka::collections::SharedSort;
use kafka::era::Release;
use simulator::base::layout::table;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::file::Verdict;

/// The outcome of a scenario in one Kafka release.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Cell {
    /// The run followed its scenario file to the end. The value lists the run's property violations and lost records,
    /// if any.
    Came(Verdict),
    /// The run did not follow its scenario file: a required condition was not met, or a step had no effect.
    NotReached,
}

impl Cell {
    /// Returns the outcome of a scenario in one Kafka release as the text of a table cell.
    pub(super) fn text(&self) -> String {
        match self {
            Cell::Came(verdict) => verdict.to_string(),
            Cell::NotReached => "not reached".to_owned(),
        }
    }
}

/// One row of the table of results by scenario and Kafka release: the scenario's path relative to the scenario
/// directory, and its outcome in each release.
pub type Row = (String, Vec<(Release, Cell)>);

/// Returns the rows of the table that shows each scenario's expected result in each Kafka release. The results are
/// taken from the scenario files. The scenarios are in the recommended reading order.
pub fn demanded(all: &[ValidScenario], directory: &str) -> Vec<Row> {
    let cells = all.iter().map(|ready| {
        let cells = ready.eras.iter().zip(&ready.scenario().verdicts.0);
        cells.map(|(era, (_, verdict))| (era.release, Cell::Came(verdict.clone()))).collect()
    });
    rows(all, directory, cells)
}

/// The suffix that marks a scenario's name in the table of results if the scenario overrides a Kafka behaviour. The
/// simulated Kafka then differs from the real release.
pub(super) const OVERRIDDEN: &str = "*";
const OVERRIDES: &str = "* the scenario overrides a Kafka behaviour, so it differs from the real release";

/// Builds the table of results by scenario and Kafka release, with the rows in the recommended reading order. For each
/// scenario in `all`, `cells` gives the outcome in each release.
pub fn rows(
    all: &[ValidScenario],
    directory: &str,
    cells: impl IntoIterator<Item = Vec<(Release, Cell)>>,
) -> Vec<Row> {
    let mut rows: Vec<(&ValidScenario, Row)> =
        all.iter().zip(cells).map(|(ready, cells)| (ready, (path_of(ready, directory), cells))).collect();
    rows.shared_sort_by_key(|(_, (path, _))| place(path));
    let marked = |(ready, (path, cells)): (&ValidScenario, Row)| {
        let mark = if ready.scenario().rules.0.is_empty() { "" } else { OVERRIDDEN };
        (format!("{path}{mark}"), cells)
    };
    rows.into_iter().map(marked).collect()
}

/// Groups adjacent releases with the same outcome, oldest first. Returns each range (`2.0 – 2.7`) and its outcome.
fn ranges(cells: &[(Release, Cell)]) -> Vec<(String, String)> {
    let mut cells: Vec<&(Release, Cell)> = cells.iter().collect();
    cells.shared_sort_by_key(|(release, _)| *release);
    // If the table lists only one patch release of a Kafka minor version, omit the patch number: print `2.8` for
    // `2.8.2`.
    let name = |release: Release| {
        let alike = cells.iter().filter(|(other, _)| other.line() == release.line());
        if alike.count() == 1 { release.line() } else { release.to_string() }
    };
    let alike = cells.chunk_by(|(_, one), (_, other)| one == other);
    alike
        .map(|alike| {
            let ((first, cell), (last, _)) = (alike[0], alike[alike.len() - 1]);
            let releases =
                if first == last { name(*first) } else { format!("{} – {}", name(*first), name(*last)) };
            (releases, cell.text())
        })
        .collect()
}

/// Formats the results by scenario and release as a text table.
pub fn matrix(rows: &[Row]) -> String {
    let mut lines = vec![["scenario", "releases", "verdict"].map(str::to_owned).to_vec()];
    let mut chapter = "";
    for (path, cells) in rows {
        let (own, name) = path.rsplit_once('/').unwrap_or(("", path));
        if own != chapter {
            lines.push(vec![own.to_owned()]);
            chapter = own;
        }
        let mut head = if own.is_empty() { name.to_owned() } else { format!("  {name}") };
        for (releases, verdict) in ranges(cells) {
            lines.push(vec![std::mem::take(&mut head), releases, verdict]);
        }
    }
    let mut text = table(&lines, &[2]);
    if rows.iter().any(|(path, _)| path.ends_with(OVERRIDDEN)) {
        text += &format!("\n{OVERRIDES}\n");
    }
    text
}

/// Returns the Markdown page that lists each scenario's outcome in each Kafka release. The page has an introduction, a
/// table of contents, and a table for each chapter (a directory of scenarios).
pub fn matrix_page(all: &[ValidScenario], directory: &str) -> String {
    let mut contents = String::new();
    let mut text = String::new();
    let mut chapter = None;
    for (path, cells) in demanded(all, directory) {
        let own = chapter_of(&path);
        if chapter.as_deref() != Some(own) {
            let heading = if own.is_empty() { "benchmarks" } else { own };
            contents += &match about(own) {
                "" => format!("- [{heading}](#{heading})\n"),
                description => format!("- [{heading}](#{heading}): {description}\n"),
            };
            text += &format!("\n## {heading}\n\n| scenario | releases | verdict |\n|---|---|---|\n");
            chapter = Some(own.to_owned());
        }
        let (file, mark) = match path.strip_suffix(OVERRIDDEN) {
            Some(file) => (file, " \\*"),
            None => (&*path, ""),
        };
        let name = file.strip_prefix(own).unwrap_or(file).trim_start_matches('/');
        let mut head = link(name, file, directory) + mark;
        for (releases, verdict) in ranges(&cells) {
            let scenario_link = std::mem::take(&mut head);
            text += &format!("| {scenario_link} | {releases} | {verdict} |\n").replace("|  |", "| |");
        }
    }
    format!("{INTRODUCTION}\n{contents}{text}")
}

const INTRODUCTION: &str = "\
# What breaks where

This page lists every built-in scenario: the lessons of [the course](course.md), and the tests of single bug fixes.
Each row shows a scenario's verdict in some Kafka releases. A verdict says which correctness
[properties](properties.md) were violated, and which records were lost.
A range such as `2.0 – 2.7` means that the verdict is the same in 2.0, in 2.7, and in each release between them that the
scenario's file lists.
A scenario marked with \\* overrides a Kafka behaviour, so it differs from the real release.

`trial eras scenarios` runs the scenarios and prints this table.
";

#[cfg(test)]
mod tests {
    use super::*;

    fn release(text: &str) -> Release {
        kafka::era::Era::parse(text).expect("a release").release
    }

    fn came(violates: &[&str], loses: &[&str]) -> Cell {
        let names = |all: &[&str]| all.iter().map(|name| (*name).to_owned()).collect();
        Cell::Came(Verdict { violates: names(violates), loses: names(loses), by: None })
    }

    #[test]
    fn neighbours_with_the_same_verdict_share_a_line() {
        let rows: Vec<Row> = vec![
            (
                "a/one".to_owned(),
                vec![
                    (release("0.10.2"), came(&["leader-completeness"], &["m1"])),
                    (release("2.8.0"), came(&["bounds"], &[])),
                    (release("2.8.1"), came(&[], &[])),
                    (release("3.9"), came(&[], &[])),
                ],
            ),
            (
                "a/two".to_owned(),
                vec![(release("3.9"), came(&[], &[])), (release("2.8.0"), Cell::NotReached)],
            ),
        ];
        let text = matrix(&rows);
        let lines: Vec<Vec<&str>> = text
            .lines()
            .map(|line| line.split("  ").map(str::trim).filter(|cell| !cell.is_empty()).collect())
            .collect();
        assert_eq!(
            lines,
            [
                vec!["scenario", "releases", "verdict"],
                vec!["a"],
                vec!["one", "0.10.2", "loses m1; VIOLATES leader-completeness"],
                vec!["2.8.0", "VIOLATES bounds"],
                vec!["2.8.1 – 3.9", "no promise was broken"],
                vec!["two", "2.8", "not reached"],
                vec!["3.9", "no promise was broken"],
            ],
            "{text}"
        );
    }
}
