//! Runs every scenario in every Kafka release for which its file has an expected result (`verdicts`). Each pair of
//! scenario and release is one test, and can be selected by name.
//!
//! - `truncation/high-watermark::eras` runs the scenario in all its releases with seed 0, which has no jitter. These
//!   runs produce the snapshots (timeline, outcome per release), and are checked against the bug catalogue.
//! - `truncation/high-watermark::0.10.2.2` runs the scenario in one release with another seed, which must give the
//!   same outcome. In the scenario's oldest and newest release, every checker is compared with a full recomputation of
//!   its state.
//!
//! - `TRIAL_SEED=7`, `TRIAL_SEEDS=0..100`, or madsim's `MADSIM_TEST_SEED` and `MADSIM_TEST_NUM` select other seeds.
//! - `TRIAL_FULL=1` recomputes the checkers in every release, and checks every table against the bug catalogue.
//! - The snapshots are insta's. Accept a change with `cargo insta review`, `INSTA_UPDATE=always` or `TRIAL_BLESS=1`,
//!   and commit only changes that you can explain.

mod json_files;
mod pages;
mod size;
mod snapshot;
mod timed;

use kafka::era::RELEASES;
use libtest_mimic::Failed;
use simulator::language::check::eras;
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use simulator::runner::compare::differences;
use simulator::runner::{Budget, RunResult, run, run_prepared, seed_of};
use simulator::simulation::World;
use simulator::story::Zoom;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use trial::internal::deciding_rule;
use trial::internal::deciding_rule::Deciding;
use trial::internal::era_table;
use trial::internal::museum::{FLAWS, FixedBy};
use trial::internal::parse;
use trial::internal::run_report::story;
use trial::internal::what_if;

// The allocator of the `trial` command, which is faster than the system's for a simulation.
#[cfg(feature = "cli")]
use allocator as _;

/// The seeds that are run in addition to seed 0, unless an environment variable such as `TRIAL_SEEDS` selects others.
const SEEDS: RangeInclusive<u64> = 1..=1;

fn main() -> std::process::ExitCode {
    snapshot::set_up();
    if let Ok(filter) = std::env::var("RUST_LOG") {
        trial::internal::log::set_up(&filter).expect("RUST_LOG is a valid filter");
    }
    // Change to the repository root, so that messages show paths relative to it wherever the test is started.
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the package is inside the workspace");
    std::env::set_current_dir(root).expect("the repository exists");
    let seeds = seeds().expect("the environment names valid seeds");
    let files = json_files::below(Path::new("scenarios"));
    assert!(!files.is_empty(), "no scenario files were found");
    let filter = timed::arguments().filter;
    let mut tests = Vec::new();
    for file in files {
        let name = file
            .strip_prefix("scenarios")
            .expect("the path is under the searched directory")
            .with_extension("");
        let name = name.display().to_string();
        if filter.as_ref().is_some_and(|filter| !may_select(filter, &name)) {
            continue;
        }
        match parse::read(&file, None, &[]) {
            Err(problem) => {
                let said = problem.render(false);
                tests.push(timed::test(name, move || Err(Failed::from(said))));
            }
            Ok(ready) => {
                let ready = Arc::new(ready);
                for index in 0..ready.eras.len() {
                    let (ready, seeds) = (ready.clone(), seeds.clone());
                    let test = format!("{name}::{}", ready.eras[index].release);
                    tests.push(timed::test(test, move || one_era(&ready, index, seeds)));
                }
                tests.push(timed::test(format!("{name}::eras"), move || table(&ready, &name)));
            }
        }
    }
    timed::run(tests)
}

/// Returns whether a filter can select a test of the scenario `name`. If not, the scenario need not be read.
fn may_select(filter: &str, name: &str) -> bool {
    let mut endings = RELEASES.iter().map(ToString::to_string).chain(["eras".to_owned()]);
    endings.any(|ending| format!("{name}::{ending}").contains(filter))
}

/// Returns the seeds that an environment variable such as `TRIAL_SEEDS` selects, or else the default seeds.
fn seeds() -> Result<RangeInclusive<u64>, String> {
    Ok(trial::internal::asked_seeds().map_err(|problem| problem.to_string())?.unwrap_or(SEEDS))
}

fn one_era(ready: &ValidScenario, index: usize, seeds: RangeInclusive<u64>) -> Result<(), Failed> {
    let era = &ready.eras[index];
    let is_recomputed = can_be_recomputed(ready, index);
    let prepare = |world: &mut World| {
        if is_recomputed {
            world.checks.compare_with_full();
        }
    };
    // If the scenario file specifies a seed, run only that seed. Scenarios found by random testing (`trial explore`)
    // specify one, because they may depend on exact timing.
    let own = ready.scenario().seed;
    for seed in own.map_or(seeds, |seed| seed..=seed) {
        let result = run_prepared(ready, era, seed, false, Budget::default(), &prepare);
        let mut result = result.map_err(rendered)?;
        if !differences(ready.verdict(era), &result).is_empty() {
            // A step that has no effect counts as an unexpected result, unless the step has an effect in another Kafka
            // release. `run_prepared` does not check the other releases, so repeat the run with `run`, which does.
            result = run(ready, era, seed, false).map_err(rendered)?;
        }
        as_written(ready, &result)?;
        // The scenarios of the repository are examples, so they must have no warnings.
        if let Some(warning) = ready.warnings().into_iter().chain(result.warnings()).next() {
            return Err(warning.into());
        }
    }
    Ok(())
}

/// Returns whether this run should verify the property checkers by recomputing their state from scratch. Recomputing is
/// slow, so the longest scenarios do it only in their first Kafka release (`index` 0).
fn can_be_recomputed(ready: &ValidScenario, index: usize) -> bool {
    if json_files::is_long(Path::new(&ready.parsed.source.name)) {
        return index == 0;
    }
    let releases = || ready.eras.iter().map(|era| era.release);
    size::is_full() || [releases().min(), releases().max()].contains(&Some(ready.eras[index].release))
}

/// Fails unless the run has the result that its scenario file expects (`verdicts`).
fn as_written(ready: &ValidScenario, result: &RunResult) -> Result<(), Failed> {
    let lines = differences(ready.verdict(&result.era), result);
    if lines.is_empty() {
        return Ok(());
    }
    let (file, era, seed) = (&ready.parsed.source.name, &result.era, result.seed);
    let again = format!("trial run {file} --era {era} --seed {seed}");
    Err(Failed::from(format!("not as written; reproduce with: {again}\n{}", lines.join("\n"))))
}

/// Returns the path of the snapshot that holds a run's printed timeline. A scenario may print timelines for several
/// Kafka releases. The first of these releases uses `x.snap`, and the others use names such as `x.2.8.2.snap`.
fn story_snapshot(ready: &ValidScenario, index: usize, name: &str) -> Option<PathBuf> {
    let release = ready.eras[index].release;
    let traced: Vec<_> = match &ready.scenario().trace {
        Some(names) => names
            .iter()
            .map(|name| eras::read(name).expect("the release name was validated").release)
            .collect(),
        None => vec![ready.eras[0].release],
    };
    match traced.iter().position(|traced| *traced == release)? {
        0 => Some(PathBuf::from(format!("snapshots/{name}.snap"))),
        _ => Some(PathBuf::from(format!("snapshots/{name}.{release}.snap"))),
    }
}

/// The scenarios whose outcome differs between adjacent Kafka releases, although no modelled behaviour change explains
/// it. Any other unexplained difference fails the test. Each entry has the scenario, the later release, and the reason.
const MORE_THAN_RULES: &[(&str, &str, &str)] = &[
    ("consumer/slow-link", "2.0.1", CONSUMERS_TIME_OUT),
    ("consumer/slow-link-threshold", "2.0.1", CONSUMERS_TIME_OUT),
    (
        "election/unclean",
        "0.11.0.3",
        "unclean.leader.election.enable is false by default from 0.11 on (KIP-106)",
    ),
    ("election/last-replica-standing", "4.4.0", ELIGIBLE_REPLICAS),
    ("isr/maximal-isr", "4.4.0", NO_ZOOKEEPER),
    ("quorum/empty-eligible-replica-elected", "4.1.2", ELIGIBLE_REPLICAS),
    ("quorum/eligible-leader-replica", "4.1.2", ELIGIBLE_REPLICAS),
    ("truncation/stale-epoch-end-response", "2.1.0", "weak-isr is in force from 2.1 on (KIP-320)"),
    (
        "truncation/same-leader-again",
        "0.11.0.3",
        "records of 0.10.2 carry no leader epoch, which prefix-per-epoch needs",
    ),
    ("transactions/late-end-txn", "4.0.2", OWN_EPOCHS),
    ("truncation/fetch-session-stale-epoch", "2.1.1", "weak-isr is in force from 2.1 on (KIP-320)"),
    ("truncation/stale-epoch-fetch", "2.1.0", "Fetch carries the leader epoch from version 9 on (KIP-320)"),
];

const OWN_EPOCHS: &str =
    "new clusters have transaction.version 2 from 4.0 on: each transaction has an epoch of its own (KIP-890)";
const ELIGIBLE_REPLICAS: &str = "new clusters have eligible leader replicas from 4.1 on (KIP-966)";
const NO_ZOOKEEPER: &str = "without ZooKeeper every broker reads each change in the metadata log, in order";
const CONSUMERS_TIME_OUT: &str = "consumers wait 30 s for a response from 2.0 on, and 305 s before (KIP-266)";

fn table(ready: &ValidScenario, name: &str) -> Result<(), Failed> {
    let mut results = Vec::new();
    for (index, era) in ready.eras.iter().enumerate() {
        let result = run(ready, era, seed_of(ready, None), true).map_err(rendered)?;
        as_written(ready, &result)?;
        if let Some(snapshot) = story_snapshot(ready, index, name) {
            compare(ready, &snapshot, &story(ready, &result, Zoom::Story, false));
        }
        results.push(result);
    }
    let mut text = era_table(ready, &results);
    let what_if = what_if::text(ready, seed_of(ready, None), &results[0], Some(1));
    if !what_if.is_empty() {
        text += &format!("\n{what_if}");
    }
    // The table names the deciding rules, and finding them again takes many runs. They are therefore checked when the
    // snapshot is written, and in the full tests.
    let path = PathBuf::from(format!("snapshots/{name}.eras.snap"));
    let is_stored =
        std::fs::read_to_string(&path).is_ok_and(|stored| stored.ends_with(&format!("---\n{text}")));
    if size::is_full() || !is_stored {
        differences_are_explained(ready, name, &results)?;
    }
    compare(ready, &path, &text);
    Ok(())
}

/// If the scenario's outcome differs between two consecutive Kafka releases, checks that a modelled change in Kafka's
/// behaviour explains the difference. `MORE_THAN_RULES` lists the exceptions.
fn differences_are_explained(ready: &ValidScenario, name: &str, results: &[RunResult]) -> Result<(), Failed> {
    for (earlier, later, deciding) in deciding_rule::differences(ready, results) {
        in_the_museum(ready, [&results[earlier], &results[later]], &deciding)?;
        let later = results[later].era.release.to_string();
        let is_known = MORE_THAN_RULES.iter().any(|(known, era, _)| *known == name && *era == later);
        if deciding.rules.is_empty() != is_known {
            let said = if is_known {
                "there is a deciding rule, so remove the entry from MORE_THAN_RULES"
            } else {
                "the verdicts differ, but there is no deciding rule"
            };
            return Err(Failed::from(format!("{later} and the era before it: {said}")));
        }
    }
    Ok(())
}

/// Checks that a Kafka bug that the `later` release fixed is listed in `FLAWS`, the catalogue of known bugs.
///
/// The check applies only if the scenario violates a property in the `earlier` release and none in the `later` one. A
/// modelled change in Kafka's behaviour must also explain that difference.
fn in_the_museum(
    ready: &ValidScenario,
    [earlier, later]: [&RunResult; 2],
    deciding: &Deciding,
) -> Result<(), Failed> {
    let is_fixed = !earlier.verdict.violates.is_empty() && later.verdict.violates.is_empty();
    if !is_fixed || deciding.rules.is_empty() || !ready.scenario().rules.0.is_empty() {
        return Ok(());
    }
    let values = later.era.rules.values();
    let is_listed = |rule: &&str| {
        let mut own = values.iter().filter(|(name, _)| name == rule);
        own.any(|(name, value)| FLAWS.iter().any(|flaw| flaw.mended_by == FixedBy::Rule(name, value)))
    };
    match deciding.rules.iter().any(is_listed) {
        true => Ok(()),
        false => {
            Err(Failed::from(format!("{}: FLAWS has no bug that {:?} fixes", later.era, deciding.rules)))
        }
    }
}

/// Compares a text about a scenario with its snapshot.
fn compare(ready: &ValidScenario, path: &Path, text: &str) {
    snapshot::at(path, Path::new(&ready.parsed.source.name), |name| insta::assert_snapshot!(name, text));
}

/// Returns the error of an aborted run, with the line of its scenario.
fn rendered(aborted: impl Into<Problem>) -> String {
    aborted.into().render(false)
}
