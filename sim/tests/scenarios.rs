//! Every scenario in every era of its verdicts: a test each, picked by name like any other.
//!
//! - `truncation/high-watermark::eras` runs it in all of them with seed 0, which is calm. From these runs come the story that the
//!   snapshot keeps, the table of eras, and what the museum has to know.
//! - `truncation/high-watermark::0.10.2.2` runs it in one era from a few more seeds, which must come to the same verdict. There every
//!   checker is compared with its own recomputation from scratch.
//!
//! - `TRIAL_SEED=7`, `TRIAL_SEEDS=0..100`, or madsim's `MADSIM_TEST_SEED` and `MADSIM_TEST_NUM`: other seeds.
//! - `TRIAL_BLESS=1`: snapshots are written. Read their diff, commit only what can be explained.

mod json_files;
mod pages;

use libtest_mimic::{Arguments, Failed, Trial};
use similar::TextDiff;
use std::fmt::Write;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use trial::museum::flaws::{FLAWS, Mender};
use trial::scenario::compare::differences;
use trial::scenario::course;
use trial::scenario::decisive::{self, Deciding};
use trial::scenario::eras;
use trial::scenario::parse;
use trial::scenario::report::{era_table, story};
use trial::scenario::run::{Budget, RunResult, run, run_prepared, seed_of};
use trial::scenario::validate::Ready;
use trial::scenario::what_if;
use trial::trace::Zoom;
use trial::world::World;

/// Seeds that are tried beside the calm one if nobody asks for others.
const SEEDS: RangeInclusive<u64> = 1..=3;

fn main() -> std::process::ExitCode {
    trial::tracing_log::set_up_from_environment();
    // Names of files in messages are those of the repository, wherever the test is started.
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the package lies in its workspace");
    std::env::set_current_dir(root).expect("the repository is there");
    let seeds = seeds().expect("the seeds asked for");
    let files = json_files::below(Path::new("scenarios"));
    assert!(!files.is_empty(), "there are scenarios");
    let mut tests = Vec::new();
    for file in files {
        let name = file.strip_prefix("scenarios").expect("it was found there").with_extension("");
        let name = name.display().to_string();
        match parse::read(&file, None, &[]) {
            Err(problem) => {
                let said = problem.render(false);
                tests.push(Trial::test(name, move || Err(Failed::from(said))));
            }
            Ok(ready) => {
                let ready = Arc::new(ready);
                for index in 0..ready.eras.len() {
                    let (ready, seeds) = (ready.clone(), seeds.clone());
                    let test = format!("{name}::{}", ready.eras[index].release);
                    tests.push(Trial::test(test, move || one_era(&ready, index, seeds)));
                }
                tests.push(Trial::test(format!("{name}::eras"), move || table(&ready, &name)));
            }
        }
    }
    tests.push(Trial::test("course", course));
    libtest_mimic::run(&Arguments::from_args(), tests).exit_code()
}

/// The seeds asked for by the environment.
fn seeds() -> Result<RangeInclusive<u64>, String> {
    Ok(trial::library::seeds::asked().map_err(|problem| problem.to_string())?.unwrap_or(SEEDS))
}

fn one_era(ready: &Ready, index: usize, seeds: RangeInclusive<u64>) -> Result<(), Failed> {
    let era = &ready.eras[index];
    let is_recomputed = can_be_recomputed(ready, index);
    let prepare = |world: &mut World| {
        if is_recomputed {
            world.checks.compare_with_full();
        }
    };
    // What was found may hang on moments: its file names the one seed it is about.
    let own = ready.scenario().seed;
    for seed in own.map_or(seeds, |seed| seed..=seed) {
        let result = run_prepared(ready, era, seed, false, Budget::default(), &prepare);
        let mut result = result.map_err(|problem| problem.render(false))?;
        if !differences(ready.verdict(era), &result).is_empty() {
            // A step may have its effect in another era alone: this looks there, too.
            result = run(ready, era, seed, false).map_err(|problem| problem.render(false))?;
        }
        as_written(ready, &result)?;
        // The scenarios of the repository are examples, so they must have no warnings.
        if let Some(warning) = ready.warnings().into_iter().chain(result.warnings()).next() {
            return Err(warning.into());
        }
    }
    Ok(())
}

/// Whether checkers are compared with their recomputation there. It takes long in the longest scenarios: one era of them is enough.
fn can_be_recomputed(ready: &Ready, index: usize) -> bool {
    index == 0 || !json_files::is_long(Path::new(&ready.parsed.source.name))
}

/// Whether a run came to the verdict of its file.
fn as_written(ready: &Ready, result: &RunResult) -> Result<(), Failed> {
    let lines = differences(ready.verdict(&result.era), result);
    if lines.is_empty() {
        return Ok(());
    }
    let (file, era, seed) = (&ready.parsed.source.name, &result.era, result.seed);
    let again = format!("trial run {file} --era {era} --seed {seed}");
    Err(Failed::from(format!("not as written; again with: {again}\n{}", lines.join("\n"))))
}

/// Where the story of an era is kept: `x.snap` for the first that is traced, `x.2.8.2.snap` for others.
fn story_snapshot(ready: &Ready, index: usize, name: &str) -> Option<PathBuf> {
    let release = ready.eras[index].release;
    let traced: Vec<_> = match &ready.scenario().trace {
        Some(names) => names.iter().map(|name| eras::read(name).expect("it was checked").release).collect(),
        None => vec![ready.eras[0].release],
    };
    match traced.iter().position(|traced| *traced == release)? {
        0 => Some(PathBuf::from(format!("snapshots/{name}.snap"))),
        _ => Some(PathBuf::from(format!("snapshots/{name}.{release}.snap"))),
    }
}

/// Neighbouring eras whose verdicts differ though no rule makes the difference: scenario, the later of the two, and why.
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
    (
        "quorum/empty-disk-in-the-isr",
        "3.5.2",
        "Fetch and AlterPartition name the life of a follower from 3.5 on (KIP-903)",
    ),
    ("quorum/eligible-leader-replica", "4.1.2", ELIGIBLE_REPLICAS),
    ("truncation/stale-epoch-end-response", "2.1.0", "weak-isr is in force from 2.1 on (KIP-320)"),
    (
        "truncation/same-leader-again",
        "0.11.0.3",
        "records of 0.10.2 carry no epoch, of which prefix-per-epoch speaks",
    ),
    ("transactions/late-end-txn", "4.0.2", OWN_EPOCHS),
    ("truncation/fetch-session-stale-epoch", "2.1.1", "weak-isr is in force from 2.1 on (KIP-320)"),
    ("truncation/stale-epoch-fetch", "2.1.0", "Fetch carries the leader epoch from version 9 on (KIP-320)"),
];

const OWN_EPOCHS: &str =
    "new clusters have transaction.version 2 from 4.0 on: each transaction has an epoch of its own (KIP-890)";
const ELIGIBLE_REPLICAS: &str = "new clusters have eligible leader replicas from 4.1 on (KIP-966)";
const NO_ZOOKEEPER: &str = "without ZooKeeper every broker reads each change in the metadata log, in order";
const CONSUMERS_TIME_OUT: &str = "consumers wait 30 s for an answer from 2.0 on, and 305 s before (KIP-266)";

fn table(ready: &Ready, name: &str) -> Result<(), Failed> {
    let mut results = Vec::new();
    for (index, era) in ready.eras.iter().enumerate() {
        let result = run(ready, era, seed_of(ready, None), true).map_err(|problem| problem.render(false))?;
        as_written(ready, &result)?;
        if let Some(snapshot) = story_snapshot(ready, index, name) {
            compare(ready, &snapshot, &story(ready, &result, Zoom::Story, false))?;
        }
        results.push(result);
    }
    // The same rules, the same verdict: where verdicts differ, a rule is named, or it is known why there is none.
    for (earlier, later, deciding) in decisive::differences(ready, &results) {
        in_the_museum(ready, [&results[earlier], &results[later]], &deciding)?;
        let later = results[later].era.release.to_string();
        let is_known = MORE_THAN_RULES.iter().any(|(known, era, _)| *known == name && *era == later);
        if deciding.rules.is_empty() != is_known {
            let said = if is_known {
                "a rule makes the difference after all"
            } else {
                "no rule makes the difference"
            };
            return Err(Failed::from(format!("{later} and the era before it: {said}")));
        }
    }
    let mut text = era_table(ready, &results);
    let what_if = what_if::text(ready, seed_of(ready, None), &results[0]);
    if !what_if.is_empty() {
        text += &format!("\n{what_if}");
    }
    compare(ready, &PathBuf::from(format!("snapshots/{name}.eras.snap")), &text)
}

/// A rule that makes the difference between an era that breaks a property and a later one that does not mends a flaw: the museum must
/// list it.
fn in_the_museum(
    ready: &Ready,
    [earlier, later]: [&RunResult; 2],
    deciding: &Deciding,
) -> Result<(), Failed> {
    let is_mended = !earlier.verdict.violates.is_empty() && later.verdict.violates.is_empty();
    if !is_mended || deciding.rules.is_empty() || !ready.scenario().rules.0.is_empty() {
        return Ok(());
    }
    let values = later.era.rules.values();
    let is_listed = |rule: &&str| {
        let mut own = values.iter().filter(|(name, _)| name == rule);
        own.any(|(name, value)| FLAWS.iter().any(|flaw| flaw.mended_by == Mender::Rule(name, value)))
    };
    match deciding.rules.iter().any(is_listed) {
        true => Ok(()),
        false => Err(Failed::from(format!("{}: FLAWS lacks what {:?} mends", later.era, deciding.rules))),
    }
}

/// The pages of the course and of the matrix are what the files say.
fn course() -> Result<(), Failed> {
    let files = json_files::below(Path::new("scenarios"));
    let all: Result<Vec<Ready>, _> = files.iter().map(|file| parse::read(file, None, &[])).collect();
    let all = all.map_err(|problem| problem.render(false))?;
    const TEST: &str = "scenarios course";
    pages::whole("docs/course.md", &course::page(&all, "scenarios"), TEST)?;
    pages::whole("docs/matrix.md", &course::matrix_page(&all, "scenarios"), TEST)?;
    Ok(())
}

/// Holds a text against its snapshot, which has the form of insta's, so that its tools can be used.
fn compare(ready: &Ready, path: &Path, text: &str) -> Result<(), Failed> {
    let head =
        format!("---\nsource: sim/tests/scenarios.rs\ninput_file: {}\n---\n", ready.parsed.source.name);
    let new = format!("{head}{text}");
    let old = std::fs::read_to_string(path).ok();
    if old.as_deref() == Some(&new) {
        return Ok(());
    }
    if pages::are_written() {
        if let Some(directory) = path.parent() {
            std::fs::create_dir_all(directory).map_err(|error| error.to_string())?;
        }
        std::fs::write(path, new).map_err(|error| error.to_string())?;
        return Ok(());
    }
    let Some(old) = old else {
        return Err(Failed::from(format!(
            "{} is not there; TRIAL_BLESS=1 writes it\n{text}",
            path.display()
        )));
    };
    let mut said = format!("{} differs; TRIAL_BLESS=1 accepts it\n", path.display());
    let diff = TextDiff::from_lines(&old, &new);
    write!(said, "{}", diff.unified_diff().context_radius(3).header("snapshot", "now"))
        .expect("a string takes all");
    Err(Failed::from(said))
}
