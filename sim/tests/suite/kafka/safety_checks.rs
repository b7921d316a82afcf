//! Tests the probes of Kafka's safety checks, and generates their reference page.
//!
//! `safety_cases/rare.tsv` has a row for each check that a search of five minutes may not reach. The row names a
//! built-in `story` or a `case` of that folder in which the check decides, or the check that always comes `first`. A
//! check that only the requests of real clients can reach is `external`, with the request.

use crate::{json_files, pages};
use kafka::era::Era;
use kafka::safety::{CheckSet, SafetyCheck};
use simulator::language::syntax::source::Source;
use simulator::runner::run;
use simulator::runner::validation::validate;
use simulator::trials::coverage::Coverage;
use simulator::trials::profile::Profile;
use simulator::trials::trial::Question;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use trial::internal::parse::parse;

const NEWEST: &str = "4.4";
const CASES: &str = "sim/tests/suite/kafka/safety_cases";

/// A row of `rare.tsv`.
struct Rare {
    check: SafetyCheck,
    kind: String,
    name: String,
}

fn check_named(name: &str) -> SafetyCheck {
    SafetyCheck::all()
        .find(|check| check.to_string() == name)
        .unwrap_or_else(|| panic!("no check is called {name}"))
}

fn rare_checks() -> Vec<Rare> {
    let table = pages::read(&format!("{CASES}/rare.tsv"));
    let row = |line: &str| match line.split('\t').collect::<Vec<_>>()[..] {
        [check, kind, name] => {
            Rare { check: check_named(check), kind: kind.to_owned(), name: name.to_owned() }
        }
        _ => panic!("a row has three columns: {line}"),
    };
    table.lines().filter(|line| !line.starts_with('#')).map(row).collect()
}

impl Rare {
    fn file(&self) -> Option<PathBuf> {
        let folder = match self.kind.as_str() {
            "story" => "scenarios",
            "case" => CASES,
            "first" | "external" => return None,
            other => panic!("{}: `{other}` is no kind of row", self.check),
        };
        Some(pages::root().join(folder).join(format!("{}.json", self.name)))
    }

    fn in_words(&self) -> String {
        let name = &self.name;
        match self.kind.as_str() {
            "story" => format!("in the story `{name}`"),
            "case" => format!("in [a test case](../../{CASES}/{name}.json)"),
            "first" => format!("never, because `{}` comes first", check_named(name)),
            _ => format!("only for a real client: {name}"),
        }
    }
}

/// Returns the checks that decide when a scenario runs in the newest release, or why it cannot run there.
fn decided_in(file: &Path) -> Result<CheckSet, String> {
    let parsed = Source::read(file).and_then(parse).map_err(|problem| problem.to_string())?;
    let era = Era::parse(NEWEST).unwrap();
    let valid = validate(parsed, Some(&era), &[]).map_err(|problem| problem.to_string())?;
    let era = valid.eras.iter().find(|own| own.release == era.release).unwrap_or(&era);
    let result = run(&valid, era, 0, false).map_err(|aborted| aborted.problem.to_string())?;
    // A story may be written for other releases, and then stop early in the newest.
    if result.unmet.is_some() && file.starts_with(pages::root().join(CASES)) {
        return Err("it does not reach its end".to_owned());
    }
    Ok(result.world.kernel.decided_checks)
}

#[test]
fn each_rare_check_decides_in_its_scenario() {
    let mut runs = BTreeMap::new();
    let mut wrong = Vec::new();
    for rare in rare_checks() {
        let Some(file) = rare.file() else { continue };
        match runs.entry(file).or_insert_with_key(|file| decided_in(file)) {
            Ok(decided) if decided.contains(rare.check) => {}
            Ok(_) => wrong.push(format!("{} does not decide in {}", rare.check, rare.name)),
            Err(problem) => wrong.push(format!("{} does not run: {problem}", rare.name)),
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    for file in json_files::below(&pages::root().join(CASES)) {
        assert!(runs.contains_key(&file), "no row names {}", file.display());
    }
}

#[test]
#[ignore = "prints the checks that decide in each story, or in the files below the folder TRIAL_CASES"]
fn list_the_checks_of_scenarios() {
    let folder = std::env::var_os("TRIAL_CASES").map(PathBuf::from);
    for file in folder.map_or_else(json_files::scenarios, |folder| json_files::below(&folder)) {
        match decided_in(&file) {
            Ok(decided) => decided.iter().for_each(|check| println!("{check}\t{}", file.display())),
            Err(problem) => eprintln!("{}: {problem}", file.display()),
        }
    }
}

#[test]
fn a_check_does_not_decide_without_its_cause() {
    let decided = decided_in(&pages::root().join("scenarios/reference.json")).unwrap();
    assert!(decided.contains(check_named("replica/produce-waits-for-high-watermark")));
    assert!(!decided.contains(check_named("transaction/end-of-old-epoch")));
    assert!(!decided.contains(check_named("group/commit-of-old-generation")));
}

#[test]
fn the_names_of_checks_differ() {
    let names: BTreeSet<String> = SafetyCheck::all().map(|check| check.to_string()).collect();
    assert_eq!(names.len(), SafetyCheck::all().count());
}

#[test]
fn episodes_make_more_checks_decide() {
    let decided_with = |is_simplified| {
        let question =
            Question { is_simplified, ..Question::new(Era::parse(NEWEST).unwrap(), Profile::Transactions) };
        let mut coverage = Coverage::default();
        for seed in 1..=24 {
            coverage.add(&question.searched_trial(seed).coverage);
        }
        coverage.checks.len()
    };
    let without = decided_with(true);
    let with = decided_with(false);
    assert!(with > without + without / 10, "{with} checks decide with episodes, and {without} without");
}

const INTRODUCTION: &str = "\
# Safety checks

A safety check is a place where Kafka's newest release refuses, fences, deduplicates, truncates, waits or keeps
something in order to prevent harm. It *decides* when a node would act differently without it. `trial explore` counts
the checks that have decided, and with `--coverage` names the others.

The list is model-labelled, from the KIPs, Kafka's source and Trial's code. It has only the checks that Trial models, and
neither authorization nor the validation of a request's form. The last column is filled for the checks that a search
of five minutes may not reach.
";

#[test]
fn the_page_of_safety_checks_lists_every_check() {
    let rare: BTreeMap<SafetyCheck, String> =
        rare_checks().iter().map(|it| (it.check, it.in_words())).collect();
    let mut body = String::new();
    let mut heading = String::new();
    for check in SafetyCheck::all() {
        let name = check.to_string();
        let (area, _) = name.split_once('/').unwrap();
        if area != heading {
            heading = area.to_owned();
            body += &format!("\n## {area}\n\n| check | what Kafka does | decides |\n|---|---|---|\n");
        }
        let decides = rare.get(&check).map_or("", String::as_str);
        body += &format!("| `{name}` | {} | {decides} |\n", check.description());
    }
    let text = format!("{INTRODUCTION}\n{}", pages::with_contents(&body));
    pages::whole("sim/lab/safety-checks.md", &text, "suite page").unwrap_or_else(|why| panic!("{why}"));
}
