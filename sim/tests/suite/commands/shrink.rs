//! Tests the shrinking of failing scenarios. Shrinking removes unrelated parts and preserves the failure and its cause.
//! The result does not depend on how many candidates run in parallel, and is an ordinary scenario.

use crate::commands::noise::noisy;
use crate::size;
use simulator::causes::case::Case;
use simulator::causes::executor::Alone;
use simulator::causes::failure::Failure;
use simulator::causes::fixing_changes::{Cause, FixingChanges};
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::write::write;
use simulator::language::syntax::source::Source;
use simulator::runner::compare::differences;
use simulator::runner::validation::validate;
use simulator::runner::{Going, Keep, go, run};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use trial::internal::museum::key_of;
use trial::internal::parse;
use trial::internal::parse::parse;
use trial::internal::shrink::{Order, Shrunk};
use trial::internal::shrink::{diagnose, shrink};

fn file(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../scenarios").join(name)
}

fn ready(name: &str, release: &str) -> ValidScenario {
    let era = kafka::era::Era::parse(release).expect("a release");
    parse::read(&file(name), Some(&era), &[]).expect("the scenario is valid")
}

fn read(text: &str) -> ValidScenario {
    let ready = parse(Source::of("scenario.json", text)).and_then(|parsed| validate(parsed, None, &[]));
    ready.unwrap_or_else(|problem| panic!("{problem}"))
}

fn case(name: &str, release: &str) -> Case {
    let ready = ready(name, release);
    Case::of(ready.scenario(), ready.asked.as_ref().expect("a release was requested"), 0)
}

fn order(case: &Case, most_tries: u64) -> Shrunk {
    let mut go_on = |_: &_| true;
    let order = Order { case: case.clone(), failure: None, most_tries, go_on: &mut go_on };
    shrink(order, &Alone).expect("the run fails")
}

/// The Kafka bugs on which the shrinking of failing scenarios is tested. Each entry has a scenario file, a Kafka
/// release with the bug, and the expected diagnosis. The diagnosis is either the behaviour change that fixes the bug
/// (`name=value`) or the name of a known bug.
const FLAWS: &[(&str, &str, &str)] = &[
    ("truncation/high-watermark.json", "0.10.2", "truncation=to-epoch-end"),
    ("truncation/two-quick-elections.json", "1.1", "truncation=to-common-epoch"),
    ("truncation/stale-epoch-fetch.json", "2.0.1", "fencing=leader-epoch"),
    ("isr/admitted-below-epoch-start.json", "2.0.0", "isr-admission=at-epoch-start"),
    ("isr/reelected-leader-stale-offsets.json", "3.9", "reelected-leader"),
    ("truncation/diverging-fetch.json", "2.8.0", "diverging-fetch=ignored"),
    ("election/last-replica-standing.json", "2.8", "page-cache"),
];

#[test]
fn a_failure_is_attributed_to_the_rule_that_fixes_it() {
    for (name, release, fix) in FLAWS {
        let (_, reason, _) = diagnose(&case(name, release), None).expect("the run fails");
        let causes = reason.fix().map(FixingChanges::causes).unwrap_or_default();
        assert_eq!(causes.iter().map(key_of).collect::<Vec<_>>(), [*fix], "{name}: {reason}");
    }
    // The next scenario fails in Kafka 0.10.2 because of an unclean leader election, which 0.11.0.0 disabled by
    // default. A diagnosis usually names the behaviour change that fixes a failure. The simulator does not count a new
    // default as a behaviour change, so this diagnosis must name the release 0.11.0.0 instead.
    let unclean = case("election/unclean.json", "0.10.2");
    let (failure, reason, _) = diagnose(&unclean, None).expect("the run fails");
    assert_eq!(failure.name(), "unclean-election");
    let causes = reason.fix().map(FixingChanges::causes).unwrap_or_default();
    assert!(
        matches!(&causes[..], [Cause::Release(release)] if release.to_string() == "0.11.0.0"),
        "{reason}"
    );
}

#[test]
fn a_shrunk_scenario_gets_no_default_that_conflicts_with_its_settings() {
    let text = r#"{ "title": "t", "verdicts": { "2.8": "holds" },
        "cluster": { "brokers": 1, "topics": { "t": { "assignment": [[0]] } },
            "clients": { "producer-1": { "enable.idempotence": true } } },
        "steps": [{ "produce": { "to": "t-0", "value": "m1" } }, { "run_for": "1s" }, { "power_off": "broker-0" }] }"#;
    let ready = read(text);
    let case = Case::of(ready.scenario(), &ready.eras[0], 0);
    let shrunk = shrink(Order { case, failure: None, most_tries: 1, go_on: &mut |_| true }, &Alone)
        .expect("the run fails");
    assert_eq!(shrunk.seeds, shrunk.of_seeds);
    assert_eq!(read(&write(&shrunk.scenario)).eras[0], ready.eras[0]);
}

#[test]
fn records_keep_their_names_if_the_failure_needs_their_sizes() {
    // The batch of `a` has 69 bytes, and that of `m1` would be refused.
    let text = r#"{ "title": "t", "verdicts": { "2.8": "holds" },
        "cluster": { "brokers": 1, "topics": { "t": { "assignment": [[0]], "max.message.bytes": 69 } } },
        "steps": [{ "produce": { "to": "t-0", "value": "a" } }, { "run_for": "1s" }, { "power_off": "broker-0" }] }"#;
    let ready = read(text);
    let case = Case::of(ready.scenario(), &ready.eras[0], 0);
    let order = Order { case, failure: None, most_tries: 1, go_on: &mut |_| true };
    let written = write(&shrink(order, &Alone).expect("the run fails").scenario);
    assert!(written.contains(r#""loses": ["a"]"#), "{written}");
}

#[test]
fn a_shrunk_scenario_keeps_the_evidence_of_its_cause() {
    let text = r#"{ "title": "t", "verdicts": { "2.8": "holds" },
        "cluster": { "brokers": 3, "controller_at": "broker-2", "topics": { "t": { "assignment": [[0, 1]] } } },
        "steps": [{ "produce": { "to": "t-0", "value": "m1", "acks": "all" } }, { "run_for": "1s" },
            { "shutdown": "broker-1" }, { "run_for": "2s" }, { "power_off": "broker-0" }, { "run_for": "20s" },
            { "restart": "broker-0" }, { "run_for": "2s" }] }"#;
    let ready = read(text);
    let case = Case::of(ready.scenario(), &ready.eras[0], 0);
    let order = Order { case, failure: None, most_tries: 10, go_on: &mut |_| true };
    let shrunk = shrink(order, &Alone).expect("the run fails");
    assert!(shrunk.reason.to_string().contains("page-cache"), "{}", shrunk.reason);
    assert_eq!(diagnose(&shrunk.case, None).expect("the run fails").1, shrunk.reason);
}

#[test]
fn a_fork_continues_to_the_same_hash() {
    for (name, release, _) in FLAWS {
        let ready = ready(name, release);
        let era = ready.asked.as_ref().expect("a release was requested");
        for seed in [0, 7] {
            let kept =
                go(&ready, era, seed, Going { keep: Keep::Steps, forgiving: true, ..Going::default() });
            assert_eq!(kept.forks.len(), ready.scenario().steps.len() + 1, "{name}");
            assert_eq!(kept.story_lengths.len(), kept.forks.len(), "{name}");
            for (keep, step) in [(Keep::BeforeStep(0), 0), (Keep::LastStep, ready.scenario().steps.len())] {
                let one = go(&ready, era, seed, Going { keep, forgiving: true, ..Going::default() });
                assert_eq!(Vec::from_iter(one.forks.iter().map(|fork| fork.step)), [step], "{name}");
            }
            let moments =
                go(&ready, era, seed, Going { keep: Keep::Events(17), forgiving: true, ..Going::default() });
            assert!(moments.forks.len() > 5);
            for fork in kept.forks.iter().chain(&moments.forks).step_by(3) {
                assert!(fork.is_valid_for(&ready, &ready));
                let again =
                    go(&ready, era, seed, Going { from: Some(fork), forgiving: true, ..Going::default() });
                let own = (again.result.hash, again.result.events, &again.result.verdict);
                assert_eq!(
                    own,
                    (kept.result.hash, kept.result.events, &kept.result.verdict),
                    "{name}, step {}",
                    fork.step
                );
            }
        }
    }
}

/// Adds unrelated steps and settings to a hand-written scenario, and then shrinks it. The result may have at most 1.5
/// times as many steps as the original.
fn shrinks(name: &str, release: &str) {
    let quiet = case(name, release);
    let failure = Failure::all(&quiet.first(false).expect("the run starts").result)[0].clone();
    let loud = noisy(&quiet, &failure);
    assert!(loud.plan.steps.len() > quiet.plan.steps.len() + 8, "{name}: too little noise was added");
    let shrunk = order(&loud, u64::MAX);
    let text = write(&shrunk.scenario);
    let by_hand = ready(name, release).scenario().steps.len();
    assert!(2 * shrunk.scenario.steps.len() <= 3 * by_hand, "{name}: {by_hand} steps by hand\n{text}");
    assert!(!text.contains("noise") && !text.contains("-9"), "{text}");
    assert_eq!(shrunk.failure, failure);
    assert_eq!(shrunk.reason, diagnose(&loud, None).expect("the run fails").1);
    // Check that the shrinker's output is a valid scenario file. In every Kafka release that the file lists, a run must
    // have the result that the file expects (its `verdicts`).
    let parsed = parse(Source::of("shrunk.json", &text)).expect("the input can be read");
    let ready = validate(parsed, None, &[]).expect("the scenario is valid");
    assert!(ready.eras.len() > 1, "{text}");
    for era in &ready.eras {
        let seed = ready.scenario().seed.unwrap_or(0);
        let result = run(&ready, era, seed, false).expect("the steps can be executed");
        assert_eq!(differences(ready.verdict(era), &result), [""; 0], "{name} in {era}\n{text}");
    }
    // Shrinking an already shrunk scenario must not add steps.
    if size::is_full() {
        let again = order(&Case { plan: shrunk.case.plan.clone(), ..loud }, u64::MAX);
        assert!(again.scenario.steps.len() <= shrunk.scenario.steps.len());
    }
}

#[test]
fn a_shrinker_that_is_stopped_early_writes_a_file_that_runs_to_its_end() {
    let ready = read(
        r#"{ "title": "A wait that times out", "verdicts": { "3.9": { "loses": ["m1"], "by": "power-loss" } },
        "cluster": { "brokers": 1, "topics": { "t": {} } },
        "steps": [{ "run_until": { "not": { "alive": "broker-0" }, "within": "1s" }, "allow_no_effect": true },
        { "produce": { "to": "t-0", "value": "m1" } }, { "run_until": { "acked": "m1" } },
        { "power_off": "broker-0" }, { "run_for": "20s" }, { "restart": "broker-0" }, { "run_for": "5s" }] }"#,
    );
    let shrunk = order(&Case::of(ready.scenario(), &ready.eras[0], 0), 0);
    assert!(write(&shrunk.scenario).contains("run_until"), "nothing is removed without tries");
    assert!(!shrunk.scenario.verdicts.0.is_empty());
}

#[test]
fn a_truncation_shrinks() {
    shrinks("truncation/high-watermark.json", "0.10.2");
}

#[test]
#[ignore = "long: a second scenario for the check of `a_truncation_shrinks`"]
fn a_diverging_fetch_shrinks() {
    shrinks("truncation/diverging-fetch.json", "2.8.0");
}

#[test]
fn a_shrunk_scenario_expects_the_loss_of_generated_records() {
    let text = r#"{ "title": "Generated records",
        "cluster": { "brokers": 2, "controllers": 1, "topics": { "t": { "assignment": [[0, 1]] } } },
        "steps": [{ "hold": { "api": "Fetch", "from": "broker-1" } }, { "run_for": "1s" },
            { "produce": { "to": "t-0", "count": 2, "size": 20, "acks": 1 } }, { "run_for": "1s" },
            { "fence": "broker-0" }, { "run_for": "1s" }, { "release": "all" }, { "run_for": "3s" }],
        "verdicts": { "4.4": "holds" } }"#;
    let ready = read(text);
    let case = Case::of(ready.scenario(), &ready.eras[0], 0);
    let order = Order { case, failure: None, most_tries: 0, go_on: &mut |_: &_| true };
    let shrunk = read(&write(&shrink(order, &Alone).expect("the run loses records").scenario));
    assert_eq!(shrunk.verdict(&ready.eras[0]).expect("4.4 has an expected result").loses, ["1 batch"]);
}

fn trial(arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial"));
    command.env("NO_COLOR", "1").args(arguments).output().expect("the command runs")
}

#[test]
fn the_command_and_the_library_shrink_to_the_same_file() {
    let path = file("isr/admitted-below-epoch-start.json").display().to_string();
    let directory = tempfile::tempdir().expect("a directory");
    let place = directory.path().join("small.json").display().to_string();
    let tries: u64 = if size::is_full() { 1_000_000 } else { 25 };
    let most = tries.to_string();
    let output =
        trial(&["shrink", &path, "--era", "2.0.0", "--budget", "10m", "--tries", &most, "-o", &place]);
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(
        output.status.success() && said.contains("isr-admission: at-epoch-start (KAFKA-7128, 2.0.1)"),
        "{said}"
    );
    let written = std::fs::read_to_string(&place).expect("the file is written");
    let library = order(&case("isr/admitted-below-epoch-start.json", "2.0.0"), tries);
    let parsed = trial::internal::parse::parse(simulator::language::syntax::source::Source::of(
        "small.json",
        &written,
    ));
    assert_eq!(write(&parsed.expect("the file is a scenario").scenario), write(&library.scenario));
    assert!(written.contains("allow_no_effect") && !written.contains("may_miss"), "{written}");
    let run = trial(&["run", &place]);
    assert_eq!(run.status.code(), Some(0), "{}", String::from_utf8_lossy(&run.stdout));
}

#[test]
fn bad_input_is_one_error_and_nothing_is_lost() {
    let directory = tempfile::tempdir().expect("a directory");
    let at = |name: &str| directory.path().join(name).display().to_string();
    let whole = std::fs::read_to_string(file("truncation/high-watermark.json")).expect("the file exists");
    std::fs::write(at("cut.json"), &whole[..whole.len() / 2]).expect("the file can be written");
    std::fs::write(at("taken.json"), "mine").expect("the file can be written");
    let path = file("truncation/high-watermark.json").display().to_string();
    let (cut, taken, nowhere, new) =
        (at("cut.json"), at("taken.json"), at("no/such/place.json"), at("new.json"));
    for command in ["shrink", "why"] {
        for (arguments, expected) in [
            (vec![cut.as_str()], "the file ends too early"),
            (vec![path.as_str(), "--set", "acks=two"], "acks"),
            (vec![path.as_str(), "--era", "7.7"], "Trial knows no Kafka release called"),
            (vec![path.as_str(), "--property", "acked-durabel"], "did you mean `acked-durable`?"),
            (vec![path.as_str(), "--property", "bounds"], "this run does not have the failure bounds"),
        ] {
            let output = trial(&[&[command][..], &arguments].concat());
            let said = String::from_utf8_lossy(&output.stderr).into_owned();
            assert_eq!(output.status.code(), Some(2), "{command} {arguments:?}: {said}");
            assert!(said.contains(expected) && output.stdout.is_empty(), "{command} {arguments:?}: {said}");
        }
    }
    let passing = trial(&["shrink", &path, "--era", "2.8"]);
    assert!(
        String::from_utf8_lossy(&passing.stderr).contains("this run does not fail: it violates no property")
    );
    for (place, expected) in [(&taken, "already exists"), (&nowhere, "cannot be written")] {
        let output = trial(&["shrink", &path, "-o", place]);
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(2), "{said}");
        assert!(said.contains(expected), "{said}");
    }
    assert_eq!(std::fs::read_to_string(&taken).expect("the file still exists"), "mine");
    // A failed `trial shrink` must not leave its output file behind, although it creates the file early to test for
    // write access.
    assert_eq!(trial(&["shrink", &path, "--era", "2.8", "-o", &new]).status.code(), Some(2));
    assert!(!Path::new(&new).exists());
}
