//! Tests the bug catalogue (`trial museum`). Every listed bug is reproduced by its scenario, and disappears when the
//! scenario is run with the fixed behaviour. (The `scenarios` test checks that no bug is missing from the list.)
//!
//! Also tests the catalogue's results file. New random runs are added to the counts in the file, and an invalid file
//! causes one clear error.

use crate::pages;
use kafka::era::{Era, RELEASES, Release};
use simulator::causes::change::value_of;
use simulator::language::check::validate::ValidScenario;
use simulator::runner::run;
use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Command, Output};
use trial::internal::museum::BugCategory;
use trial::internal::museum::Museum;
use trial::internal::museum::found_by;
use trial::internal::museum::mutations;
use trial::internal::museum::{FLAWS, FixedBy, Flaw};
use trial::internal::museum::{Mutation, ResultsFile};
use trial::internal::parse;

fn scenarios() -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../scenarios")
}

fn ready(scenario: &str) -> ValidScenario {
    let path = scenarios().join(format!("{scenario}.json"));
    parse::read(&path, None, &[]).unwrap_or_else(|problem| panic!("{problem}"))
}

#[test]
fn every_listed_bug_is_shown_by_its_scenario() {
    for flaw in FLAWS {
        let (with, without) = flaw.fix_boundaries()[0];
        let ready = ready(flaw.scenario);
        let breaks = |release| {
            let era = Era::of(release);
            let result = run(&ready, &era, ready.scenario().seed.unwrap_or(0), false);
            result.is_ok_and(|result| !result.verdict.violates.is_empty())
        };
        assert!(breaks(with), "{} holds in {with}", flaw.scenario);
        assert!(without.is_none_or(|without| !breaks(without)), "{} breaks in {without:?}", flaw.scenario);
        let FixedBy::Rule(rule, value) = flaw.mended_by else { continue };
        assert!(!value_of(rule, value).ranges.is_empty(), "{rule}={value} was never released");
    }
}

#[test]
fn a_planted_bug_is_found_by_a_trial_that_passes_without_it() {
    let newest = *BugCategory::Replication.tested_releases().last().expect("there are releases");
    assert!(mutations().len() > 10);
    let catches = (0..150).filter_map(|trial| found_by(newest, "acked-at-once", trial));
    let (line, fails_by) =
        catches.into_iter().next().expect("records that are acknowledged too early are lost");
    assert!(line.to_string().contains("rule=planted=acked-at-once") && !fails_by.is_empty());
    // As a control, check that the first 40 random runs pass when no deliberate bug is added to the simulated Kafka.
    assert!((0..40).all(|trial| found_by(newest, "none", trial).is_none()));
}

fn book() -> ResultsFile {
    ResultsFile::read(&pages::root().join("sim/lab/museum.json"))
        .unwrap_or_else(|problem| panic!("{problem}"))
}

/// Reads a table of tab-separated values in `tools/`, without its header.
fn rows_of(file: &str) -> Vec<Vec<String>> {
    let text = std::fs::read_to_string(pages::root().join("tools").join(file)).expect("the file exists");
    text.lines().skip(1).map(|line| line.split('\t').map(str::to_owned).collect()).collect()
}

/// Returns the first release after `searched` without the bug, or else which clusters are free of it.
fn fixed_in(flaw: &Flaw, searched: Release) -> String {
    let FixedBy::Rule(rule, value) = flaw.mended_by else { return flaw.end().to_string() };
    let has_fix = |release: &&Release| release.is_in(value_of(rule, value).ranges);
    assert!(!has_fix(&&searched), "{} is fixed in {searched}", flaw.scenario);
    let mut later = RELEASES.iter().skip_while(|release| **release != searched);
    later.find(has_fix).expect("a later release has the fix").to_string()
}

/// Returns a Markdown table of the seconds until each known bug was found.
fn times_to_find() -> String {
    let (bugs, results) = (rows_of("known-bugs.tsv"), rows_of("time-to-find.tsv"));
    assert_eq!(bugs.len(), FLAWS.len(), "tools/known-bugs.tsv must list each bug of the catalogue");
    let mut table = "| bug | issue | searched | fixed in | profile | blind | guided |\n".to_owned();
    table += "|---|---|---|---|---|---:|---:|\n";
    for (flaw, bug) in FLAWS.iter().zip(&bugs) {
        let [scenario, issue, cause, release, profile] = &bug[..] else { panic!("{bug:?}") };
        assert_eq!((flaw.scenario, flaw.source(), &flaw.key()), (&**scenario, &**issue, cause));
        let seconds = |search: &str| {
            let own = results.iter().filter(|result| result[0] == *scenario && result[1] == search);
            let cell = |result: &Vec<String>| match &*result[3] {
                "True" => format!("{:.1}", result[4].parse::<f64>().expect("a number")),
                _ => "-".to_owned(),
            };
            let cells: Vec<String> = own.map(cell).collect();
            if cells.is_empty() { "not measured".to_owned() } else { cells.join(", ") }
        };
        let fixed = fixed_in(flaw, Era::parse(release).expect("a release").release);
        let (title, blind, guided) = (flaw.sentence(), seconds("blind"), seconds("guided"));
        table += &format!(
            "| [{title}](../../scenarios/{scenario}.json) | {issue} | {release} | {fixed} | {profile} | {blind} | {guided} |\n"
        );
    }
    table
}

/// Returns a row of a Markdown table that sums up all searches of one kind, `blind` or `guided`.
fn totals(search: &str) -> String {
    let mut results = rows_of("time-to-find.tsv");
    results.retain(|result| result[1] == search);
    let named = Vec::from_iter(results.iter().filter(|result| result[3] == "True").map(|result| &result[0]));
    let seconds =
        |result: &Vec<String>| if result[3] == "True" { result[4].parse().expect("a number") } else { 30.0 };
    let mean = (results.iter().map(seconds).map(f64::ln).sum::<f64>() / results.len() as f64).exp();
    let bugs = BTreeSet::from_iter(&named).len();
    format!("| {search} | {bugs} of {} | {} of {} | {mean:.1} s |\n", FLAWS.len(), named.len(), results.len())
}

#[test]
#[ignore = "long: the command runs trials in every release, to see which counts are stale"]
fn the_command_prints_the_summary_of_the_built_in_counts() {
    let empty = tempfile::tempdir().expect("a directory");
    let (code, printed, errors) = crate::migration::file_formats::trial_in(empty.path(), &["museum"]);
    assert_eq!(code, 0, "{errors}");
    assert!(printed.lines().count() <= 24, "{printed}");
    // A change to the simulator makes the counts stale, but need not repeat their trials.
    let current = printed.lines().filter(|line| !line.starts_with("STALE: "));
    let summary = Museum { book: &book(), stale: Default::default() }.summary();
    assert_eq!(Vec::from_iter(current), Vec::from_iter(summary.lines()));
}

#[test]
fn the_page_of_the_catalogue_shows_the_results_and_a_summary_of_one_screen() {
    let catalogue = Museum { book: &book(), stale: Default::default() };
    let summary = catalogue.summary();
    let summary = summary.trim_end();
    assert!(
        summary.lines().count() < 24,
        "one line must be left for stale counts:
{summary}"
    );
    let markdown = catalogue.markdown();
    let planted =
        markdown.split("\n\n").find(|part| part.starts_with("| planted bug")).expect("the table exists");
    let (blind, guided, times) = (totals("blind"), totals("guided"), times_to_find());
    let body = format!(
        "
## Counts of blind trials

`trial museum` prints this summary of `museum.json`. `--all` adds how many trials each bug takes, and `--trials N` runs
more. `--wing NAME` selects one category.

```
{summary}
```

## Known bugs

| search | bugs named | searches that named their bug | geometric mean, with a miss as 30 s |
|---|---:|---:|---:|
{blind}{guided}
The last two columns have the seconds of each search, or `-` for a miss. \"Fixed in\" is the first simulated release
after the searched one without the bug. `KRaft` means that only clusters with ZooKeeper have it.

{times}
## Planted bugs

The table has the number of blind trials until the first failure, from `trial museum --planted --trials 2000`.

{}
",
        planted.trim_end()
    );
    let introduction = "Trial's searches find known bugs of Kafka without being directed to them. This page shows how \
        soon, by [these methods](search-quality.md).";
    let text = format!("# The bug catalogue\n\n{introduction}\n\n{}", pages::with_contents(&body));
    pages::whole("sim/lab/bug-catalogue.md", &text, "suite page").unwrap_or_else(|why| panic!("{why}"));
}

fn museum(arguments: &[&str], file: &Path) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial"));
    command.args(["museum", "--file"]).arg(file).args(arguments).env("NO_COLOR", "1");
    command.output().expect("the run starts")
}

/// Reads the file in which `trial museum` saves the results of its random runs. Returns its text with all CPU times set
/// to zero, so that two such files can be compared.
fn timeless(file: &Path) -> String {
    let text = std::fs::read_to_string(file).expect("the file was written");
    let mut book = ResultsFile::parse(&text).unwrap_or_else(|what| panic!("{what}\n{text}"));
    book.rungs.iter_mut().flat_map(|rung| &mut rung.micros).for_each(|micros| *micros = 0);
    book.text()
}

#[test]
#[ignore = "long: each call of `trial museum` takes seconds"]
fn a_continued_run_gives_the_same_results_as_a_single_run() {
    let directory = tempfile::tempdir().expect("a directory");
    let (once, twice) = (directory.path().join("once.json"), directory.path().join("twice.json"));
    let run = |trials: &str, jobs: &str, file: &Path| {
        let arguments =
            ["--trials", trials, "--era", "2.8.0", "--wing", "replication", "--jobs", jobs, "--all"];
        let output = museum(&arguments, file);
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        assert_eq!(output.status.code(), Some(0), "{text}{}", String::from_utf8_lossy(&output.stderr));
        text
    };
    run("60", "2", &once);
    run("25", "3", &twice);
    let text = run("35", "1", &twice);
    assert_eq!(timeless(&once), timeless(&twice));
    for part in [
        "KAFKA-13141",
        "diverging-fetch",
        "60 runs in one release: 0 failures without a known cause",
        "no random runs of ",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    // Check that `trial museum --format markdown`, which prints the table of Kafka bugs, does not modify the file of
    // saved results.
    let before = std::fs::read_to_string(&once).expect("the file exists");
    let output = museum(&["--format", "markdown"], &once);
    assert!(output.status.success() && output.stdout.starts_with(b"| bug |"));
    assert_eq!(std::fs::read_to_string(&once).expect("the file exists"), before);
    // Make the results file of `trial museum` look as if another simulator version wrote it, by overwriting the
    // fingerprint in the file. The command must then report the results as stale.
    let book = ResultsFile::parse(&before).expect("the text is a results file");
    let stale = before.replace(&book.rungs[0].fingerprint, "0123456789abcdef");
    std::fs::write(&once, stale).expect("the file can be written");
    assert!(String::from_utf8_lossy(&museum(&["--all"], &once).stdout).contains("* stale"));
    assert!(String::from_utf8_lossy(&museum(&[], &once).stdout).contains("STALE: 1 of 1 counts"));
    // The test has made the saved results of 60 random runs look as if they came from another simulator version. Unless
    // `--anew` is given, `trial museum` must refuse to replace them with the results of only 10 runs.
    let before = std::fs::read_to_string(&once).expect("the file exists");
    let one = ["--trials", "10", "--era", "2.8.0", "--wing", "replication"];
    let output = museum(&one, &once);
    let said = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{said}");
    for part in [
        "60 random runs for 2.8.0 from another simulator version",
        "replace them with only 10",
        "`--trials 60`",
        "`--anew`",
    ] {
        assert!(said.contains(part), "{part}: {said}");
    }
    assert_eq!(std::fs::read_to_string(&once).expect("the file exists"), before);
    let output = museum(&[&one[..], &["--anew", "--all"]].concat(), &once);
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(
        text.contains("counting restarts from zero")
            && text.contains("10 runs in one release: 0 failures without a known cause"),
        "{text}"
    );
    // Add a saved result in which 100 random runs missed a bug that was deliberately added to the simulated Kafka.
    // `trial museum` must still exit with code 0. It must complain about that result only when run with `--planted`.
    let mut book = ResultsFile::parse(&timeless(&once)).expect("the text is a results file");
    book.planted.push(Mutation {
        mutation: "found-by-nothing".to_owned(),
        era: "3.9.2".to_owned(),
        fingerprint: "0123456789abcdef".to_owned(),
        trials: 100,
        found: None,
    });
    std::fs::write(&once, book.text()).expect("the file can be written");
    assert_eq!(museum(&[], &once).status.code(), Some(0));
    let output = museum(&["--planted", "--trials", "1"], &once);
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(said.contains("100 random runs for found-by-nothing from another simulator"), "{said}");
}

#[test]
fn an_invalid_results_file_gets_one_error_and_is_not_changed() {
    let directory = tempfile::tempdir().expect("a directory");
    let file = directory.path().join("museum.json");
    let refused = |arguments: &[&str], file: &Path, said: &str| {
        let output = museum(arguments, file);
        // Joins the lines of an error message that was wrapped for the terminal.
        let error = String::from_utf8_lossy(&output.stderr).replace('│', " ");
        let error = error.split_whitespace().collect::<Vec<_>>().join(" ");
        assert_eq!(output.status.code(), Some(2), "{error}");
        assert!(error.contains(said) && !error.contains("panicked"), "{error}");
    };
    refused(&[], &file, "cannot be read");
    for (text, said) in [
        ("", "is not a results file"),
        ("{\"grammar\": 7}", "the file's format version (`grammar`) is 7"),
        ("{\"grammar\": 1, ", "is not a results file"),
    ] {
        std::fs::write(&file, text).expect("the file can be written");
        refused(&[], &file, said);
        refused(&["--trials", "10"], &file, said);
        assert_eq!(std::fs::read_to_string(&file).expect("the file exists"), text);
    }
    refused(&["--trials", "10"], &directory.path().join("nowhere/museum.json"), "cannot be written");
    refused(&["--trials", "10", "--era", "2.8.9"], &file, "2.8.9");
    refused(&["--planted"], &file, "--trials N");
}
