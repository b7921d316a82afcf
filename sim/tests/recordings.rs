//! Replays recordings of real Kafka clusters in the simulator. After each step, the simulated cluster must match the
//! recorded one.
//!
//! Each recording is one test, named by release and scenario: `2.8.2/leader-killed`. The recordings are read from
//! `sim/vectors/clusters`, or from the directory in `TRIAL_CLUSTERS`.
//!
//! If a race has two possible outcomes, the replay forces the outcome that the real cluster had. A snapshot lists these
//! races, so that a new race is noticed. `cargo insta review` or `TRIAL_BLESS=1` accepts a change.
//!
//! Other tests change one value in a recording, and check that the replay reports a difference in the changed step.

mod json_files;
mod snapshot;
mod timed;

use libtest_mimic::Failed;
use serde_json::{Value, json};
use simulator::language::syntax::source::Source;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use trial::internal::recording::Recording;
use trial::internal::recording::report;
use trial::internal::recording::{Comparison, compare, compare_within};

// The allocator of the `trial` command, which is faster than the system's for a simulation.
#[cfg(feature = "cli")]
use allocator as _;

/// The directory of the test snapshots that list forced races.
///
/// These tests repeat the recorded steps of a real Kafka cluster in the simulator. If a race ends differently in the
/// simulator, the test *forces* it to end as in the real cluster.
const FORCED: &str = "sim/tests/snapshots/recordings";

fn main() -> std::process::ExitCode {
    snapshot::set_up();
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the package is inside the workspace");
    std::env::set_current_dir(root).expect("the repository exists");
    let given = std::env::var_os("TRIAL_CLUSTERS").map(PathBuf::from);
    let directory = given.clone().unwrap_or_else(|| PathBuf::from("sim/vectors/clusters"));
    let files = json_files::below(&directory);
    assert!(!files.is_empty(), "there are no recordings in {}", directory.display());
    let is_ours = given.is_none();
    let mut tests = Vec::new();
    for file in files {
        let name = file
            .strip_prefix(&directory)
            .expect("the path is under the searched directory")
            .with_extension("");
        let name = name.display().to_string();
        let (again, shown) = (file.clone(), name.clone());
        tests.push(timed::test(name.clone(), move || equal(&file, is_ours.then_some(&shown))));
        if is_ours {
            tests.push(timed::test(format!("{name}::changed"), move || changed(&again)));
        }
    }
    if is_ours {
        tests.push(timed::test("bad input", bad_input));
        tests.push(timed::test("voters that change", voters_that_change));
        tests.push(timed::test("fields that are compared", fields_that_are_compared));
        tests.push(timed::test("late checkpoint", late_checkpoint));
    }
    timed::run(tests)
}

/// Checks that the simulated cluster matches the recording of a real cluster. If a race can end either way, the test
/// forces the outcome that the real cluster had. The list of forced races must equal the saved snapshot.
fn equal(file: &Path, name: Option<&String>) -> Result<(), Failed> {
    let recording = Recording::read(file).map_err(|problem| problem.render(false))?;
    let comparison = compare(&recording);
    let told = report::told(&recording, &comparison);
    if comparison.difference.is_some() {
        return Err(Failed::from(told));
    }
    if let Some(name) = name {
        let path = PathBuf::from(format!("{FORCED}/{name}.snap"));
        snapshot::at(&path, file, |name| insta::assert_snapshot!(name, told));
    }
    Ok(())
}

/// Checks that a mismatch between the simulator and the recording of a real cluster is detected. The test changes one
/// recorded value at a time. The comparison must report a difference in the changed step.
fn changed(file: &Path) -> Result<(), Failed> {
    let text = std::fs::read_to_string(file).map_err(|error| error.to_string())?;
    let whole: Value = serde_json::from_str(&text).map_err(|error| error.to_string())?;
    let looked = |step: &Value| step["then"].is_object();
    let steps = whole["steps"].as_array().expect("the recording has steps");
    let first = steps.iter().position(looked).expect("some step has an observed state");
    let of_quorum = whole.get("controllers").is_some();
    let changes = if whole.pointer("/start/transactionCoordinator").is_some() {
        transaction_changes(&whole, first)?
    } else if of_quorum {
        of_quorum_changes(&whole, first)?
    } else {
        zookeeper_changes(&whole, first)?
    };
    for (what, step, path, value) in changes {
        let mut other = whole.clone();
        let place = format!("/steps/{step}{path}");
        *other.pointer_mut(&place).ok_or(format!("the recording has no {place}"))? = value;
        let source = Source::of("changed.json", &other.to_string());
        let recording = Recording::parse(source).map_err(|problem| problem.render(false))?;
        let comparison = compare_within(&recording, 12);
        let found = comparison.difference.map(|difference| difference.step);
        if found != Some(step + 1) {
            return Err(Failed::from(format!("{what} of step {} was changed; found {found:?}", step + 1)));
        }
    }
    Ok(())
}

/// A deliberate change to the recording of a real cluster: its description, the step index, the JSON pointer within the
/// step, and the new value.
type Change = (&'static str, usize, String, Value);

fn transaction_changes(whole: &Value, first: usize) -> Result<Vec<Change>, Failed> {
    let partitions = whole["steps"][first]["then"]["partitions"].as_object();
    let of = partitions.and_then(|all| all.keys().next()).ok_or("the step has no partition")?;
    Ok(vec![
        ("a producer epoch", first, "/then/transactionState/0/epoch".to_owned(), json!(7)),
        ("a last stable offset", first, format!("/then/readers/read_committed/{of}/endOffset"), json!(77)),
    ])
}

fn zookeeper_changes(whole: &Value, first: usize) -> Result<Vec<Change>, Failed> {
    let steps = whole["steps"].as_array().expect("the recording has steps");
    // Find the first recorded step in which a partition log contains a batch. The test puts wrong log contents there,
    // because no race occurs before that step.
    let written = steps.iter().position(|step| step.pointer("/then/replicas/0/1/batches/0").is_some());
    let written = written.ok_or("no step has a batch in a log")?;
    let produced = steps.iter().position(|step| step.pointer("/do/0/produce/told").is_some());
    let produced = produced.ok_or("no step has a produce result")?;
    Ok(vec![
        ("the live brokers", first, "/then/alive".to_owned(), json!([1])),
        ("the controller epoch", first, "/then/zookeeper/controllerEpoch".to_owned(), json!(7)),
        ("the leader epoch", first, "/then/zookeeper/state/0/value/leader_epoch".to_owned(), json!(1)),
        ("the znode's version", first, "/then/zookeeper/state/0/version".to_owned(), json!(1)),
        ("the order of the ISR", first, "/then/zookeeper/state/0/value/isr".to_owned(), json!([2, 1])),
        ("the metadata", first, "/then/partitions/0/leader".to_owned(), json!(2)),
        ("an epoch in a log", written, "/then/replicas/0/1/batches/0/epoch".to_owned(), json!(4)),
        ("a value in a log", written, "/then/replicas/0/1/batches/0/values".to_owned(), json!(["x"])),
        ("a log end", written, "/then/replicas/0/1/logEndOffset".to_owned(), json!(77)),
        (
            "a produce result",
            produced,
            "/do/0/produce/told/0".to_owned(),
            json!({"error": "TimeoutException"}),
        ),
        ("a checkpoint", written, "/then/replicas/0/1/leaderEpochCheckpoint".to_owned(), json!(["3 0"])),
        ("a missing replica", written, "/then/replicas/0/1".to_owned(), Value::Null),
    ])
}

/// Returns wrong values to put into the recording of a real KRaft cluster, to test that the replay detects each of
/// them. Broker and quorum states are changed in the recorded step with index `first`. Partition states are changed in
/// the first step that has a partition.
fn of_quorum_changes(whole: &Value, first: usize) -> Result<Vec<Change>, Failed> {
    let controllers = whole["steps"][first]["then"]["quorum"]["controllers"].as_object();
    let controller = controllers.and_then(|all| all.keys().next()).ok_or("the step has no controller")?;
    let leader = format!("/then/quorum/controllers/{controller}/leaderId");
    let mut all = vec![
        ("the live brokers", first, "/then/alive".to_owned(), json!([1])),
        ("the active controller", first, "/then/quorum/activeController".to_owned(), json!(null)),
        ("a controller's leader", first, leader, json!(-1)),
        ("a registration", first, "/then/registrations/1/fenced".to_owned(), json!(true)),
        ("the metadata log", first, "/then/metadataLog".to_owned(), json!([])),
    ];
    let steps = whole["steps"].as_array().expect("the recording has steps");
    let has_states =
        |step: &Value| step["then"]["states"].as_object().is_some_and(|states| !states.is_empty());
    let Some(step) = steps.iter().position(has_states) else { return Ok(all) };
    let states = steps[step]["then"]["states"].as_object().expect("the step has partition states");
    let of = states.keys().next().ok_or("the step has no partition")?;
    let state = |field: &str| format!("/then/states/{of}/{field}");
    all.extend([
        ("the partition epoch", step, state("partitionEpoch"), json!(7)),
        ("the order of the ISR", step, state("isr"), json!([3, 1, 2])),
        ("the metadata", step, format!("/then/partitions/{of}/leaderEpoch"), json!(7)),
        ("a log end", step, format!("/then/replicas/{of}/1/logEndOffset"), json!(77)),
        (
            "an operation's result",
            step,
            "/do/0/told".to_owned(),
            json!({"error": "TimeoutException", "message": ""}),
        ),
    ]);
    Ok(all)
}

/// Tests a change of the KRaft voters. Controller 104 is added and node 3 is removed, so the voters are 1, 2 and 104.
/// After node 2 is killed, nodes 1 and 104 are still a majority and can fence broker 2.
fn voters_that_change() -> Result<(), Failed> {
    let text = r#"{"kafka": "4.0.2", "mode": "KRaft", "brokers": [1, 2, 3], "controllers": [1, 2, 3, 104], "settings": {},
      "features": "{kraft.version=FinalizedVersionRange[min_version_level:1, max_version_level:1]}",
      "steps": [
      {"words": "a fourth voter", "do": [{"add_voter": "controller-104", "told": "ok"},
        {"add_voter": "controller-104", "told": {"error": "DuplicateVoterException"}}]},
      {"words": "node 3 votes no longer", "do": [{"remove_voter": "controller-3", "told": "ok"},
        {"remove_voter": "broker-3", "told": {"error": "VoterNotFoundException"}}]},
      {"words": "kill 3", "do": [{"kill": "broker-3"}], "then": {"alive": [1, 2], "registrations": {"3": {"fenced": true}}}},
      {"words": "kill 2", "do": [{"kill": "broker-2"}], "then": {"alive": [1], "registrations": {"2": {"fenced": true}}}}]}"#;
    let compared = |text: &str| -> Result<_, Failed> {
        let read = Recording::parse(Source::of("voters.json", text));
        let recording = read.map_err(|problem| problem.render(false))?;
        let comparison = compare_within(&recording, 40);
        Ok((report::told(&recording, &comparison), comparison))
    };
    let (told, comparison) = compared(text)?;
    if comparison.difference.is_some() || comparison.needs.is_some() {
        return Err(Failed::from(told));
    }
    // Repeat the comparison without removing node 3 from the KRaft voters. After nodes 2 and 3 are killed, only two of
    // four voters run. That is not a majority, so no controller is active to fence broker 2.
    let keeps = text.replace("{\"remove_voter\": \"controller-3\", \"told\": \"ok\"},", "");
    let keeps = keeps.replace("\"remove_voter\": \"broker-3\", \"told\"", "\"wait_ms\": 0, \"note\"");
    let keeps = keeps.replace("{\"error\": \"VoterNotFoundException\"}", "\"nothing\"");
    let (told, comparison) = compared(&keeps)?;
    match comparison.difference.map(|difference| difference.step) {
        Some(4) => Ok(()),
        _ => Err(Failed::from(told)),
    }
}

/// Compares the simulator with the recording of a real cluster, after changing the recorded value at the JSON pointer
/// `pointer`. Returns an error message if the change makes the recording invalid.
fn compare_with(name: &str, pointer: &str, value: Value) -> Result<Comparison, String> {
    let text =
        std::fs::read_to_string(format!("sim/vectors/clusters/{name}.json")).expect("the recording exists");
    let mut whole: Value = serde_json::from_str(&text).expect("the recording is JSON");
    *whole.pointer_mut(pointer).unwrap_or_else(|| panic!("{name} has no {pointer}")) = value;
    let read = Recording::parse(Source::of("changed.json", &whole.to_string()));
    Ok(compare_within(&read.map_err(|problem| problem.render(false))?, 16))
}

/// Writes a wrong value into several fields of a real cluster's recording, one field at a time. The comparison with the
/// simulator must either report a difference in the changed step, or reject the recording with the expected message.
fn fields_that_are_compared() -> Result<(), Failed> {
    const NAME: &str = "kraft-4.4.0/last-replica-killed";
    for (pointer, value, expected) in [
        ("/steps/4/then/partitions/k-0/error", json!(6), Ok(Some(5))),
        ("/steps/0/then/replicas/k-0/1/batches/0/pepoch", json!(1), Ok(Some(1))),
        ("/steps/0/then/states/k-0/leaderRecoveryState", json!("RECOVER"), Err("is not a recovery state")),
        ("/start/registrations/1/inControlledShutdown", json!(true), Err("controlled shutdown")),
    ] {
        let found =
            compare_with(NAME, pointer, value).map(|compared| compared.difference.map(|one| one.step));
        match (&found, expected) {
            (Ok(step), Ok(expected)) if *step == expected => {}
            (Err(said), Err(words)) if said.contains(words) => {}
            _ => return Err(Failed::from(format!("{pointer}: expected {expected:?}, found {found:?}"))),
        }
    }
    Ok(())
}

/// Tests how the replay compares high watermark checkpoints with the recording of a real cluster. A real follower's
/// checkpoint can lag by one update, so the replay accepts that lag. The replay must report a difference if a follower
/// lags by more, or if the leader's checkpoint lags at all.
fn late_checkpoint() -> Result<(), Failed> {
    // In the recording of the real cluster, step 5 appends the record at offset 6, so the high watermark becomes 7.
    // Broker 1 is the leader, and broker 2 is a follower.
    for (broker, offset, differs_in) in [(2, 6, None), (2, 5, Some(5)), (1, 6, Some(5))] {
        let pointer = format!("/steps/4/then/replicas/t-0/{broker}/highWatermarkCheckpoint");
        let compared = compare_with("kraft-4.0.2/leader-killed", &pointer, json!(offset))?;
        let found = compared.difference.map(|difference| difference.step);
        let is_named = compared.forced.iter().any(|(_, race)| race.contains("follower broker-2"));
        if found != differs_in || found.is_none() && !is_named {
            return Err(Failed::from(format!(
                "{offset} at broker {broker}: {found:?}, {:?}",
                compared.forced
            )));
        }
    }
    Ok(())
}

/// Checks that each malformed recording of a real cluster is rejected with a specific error.
fn bad_input() -> Result<(), Failed> {
    let good = r#"{"kafka": "2.8.2", "mode": "ZooKeeper", "brokers": [1, 2], "settings": {}, "steps": [
      {"words": "w", "do": [{"create_topic": {"name": "t", "assignment": [[1, 2]]}}],
       "then": {"alive": [1, 2], "replicas": {"0": {"1": {"batches": [], "logEndOffset": 0}}}}},
      {"words": "w", "do": [{"kill": "broker-1"}], "then": null}]}"#;
    let read = |text: &str| Recording::parse(Arc::clone(&Source::of("a.json", text)));
    read(good).map_err(|problem| problem.render(false))?;
    for (from, to, expected) in [
        (good, "", "is empty"),
        ("{\"kafka\"", "[\"kafka\"", "invalid JSON"),
        ("\"mode\": \"ZooKeeper\"", "\"mode\": \"KRaft\"", "requires ZooKeeper"),
        ("\"mode\": \"ZooKeeper\"", "\"mode\": \"Raft\"", "expected `ZooKeeper` or `KRaft`"),
        ("\"kafka\": \"2.8.2\"", "\"kafka\": \"4.0.2\"", "does not support ZooKeeper"),
        ("2.8.2", "2.8.77", "2.8.77"),
        ("\"kafka\": \"2.8.2\", ", "", "`kafka` is missing"),
        ("\"settings\": {}", "\"settings\": {\"no.such.setting\": 1}", "no.such.setting"),
        ("\"settings\": {}", "\"settings\": {\"replica.lag.time.max.ms\": \"soon\"}", "soon"),
        ("\"settings\"", "\"setings\"", "no key `setings`"),
        ("\"kill\"", "\"kil\"", "no operation `kil`"),
        ("broker-1", "broker-9", "no broker 9"),
        ("broker-1", "broker one", "`broker one` is not a broker"),
        ("\"alive\"", "\"alife\"", "no key `alife`"),
        ("\"logEndOffset\": 0", "\"logEndOffset\": \"0\"", "expected a whole number"),
        ("[[1, 2]]", "[1, 2]", "expected a list"),
        ("\"brokers\": [1, 2]", "\"brokers\": [1, 1]", "without duplicates"),
        ("\"name\": \"t\", ", "", "`name` is missing"),
    ] {
        let text = good.replacen(from, to, 1);
        assert_ne!(text, good, "the valid recording does not contain {from}");
        let Err(problem) = read(&text) else { return Err(Failed::from(format!("{to} was accepted"))) };
        let said = problem.render(false);
        if !said.contains(expected) {
            return Err(Failed::from(format!("{to}: {said}")));
        }
    }
    Ok(())
}
