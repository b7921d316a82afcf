//! Tests this crate as a library in a user's tests: what a check (such as `trial::explore`) reports, which files it
//! writes, and which input it rejects.

use simulator::runner::{first_era, run, seed_of};
use std::path::{Path, PathBuf};
use std::process::Command;
use trial::internal::parse;
use trial::library::{ExploreCheck, Failed};

fn scenario(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../scenarios").join(name)
}

/// Returns a random test (`trial::explore`) that is known to fail: in Kafka 0.10.2, some of its runs violate the
/// property `candidate-completeness`. At most 30 attempts are made to simplify a failing scenario.
fn old() -> ExploreCheck {
    trial::explore("elections").era("0.10.2").property("candidate-completeness").shrink(30)
}

#[test]
fn a_failing_check_reports_its_replay_line_story_and_files() {
    let found = tempfile::tempdir().expect("a directory");
    let failed = old().found(found.path()).try_check().expect_err("a hundred trials find it");
    let message = failed.to_string();
    let Failed::Run(finding) = failed else { panic!("{message}") };
    assert!(finding.line.starts_with("trial replay era=0.10.2.2 profile=elections seed="), "{message}");
    let seed = format!("TRIAL_SEED={}", finding.seed);
    for part in
        [&finding.line, "the last events of the shrunk scenario's run:", &seed, "written to", "VIOLATED"]
    {
        assert!(message.contains(part), "{part} is missing in:\n{message}");
    }
    assert!(message.lines().count() < 70, "the message is too long:\n{message}");
    assert_eq!(finding.files.len(), 2, "the original and the shrunk scenario: {:?}", finding.files);
    let ready = parse::read(&finding.files[0], None, &[]).expect("a scenario");
    let again = run(&ready, first_era(&ready), seed_of(&ready, None), false).expect("the run starts");
    assert_eq!(again.hash, finding.hash, "the file must reproduce the trial");
    let shrunk = parse::read(&finding.files[1], None, &[]).expect("the shrunk file is a scenario");
    assert!(shrunk.scenario().steps.len() < ready.scenario().steps.len());
    let text = std::fs::read_to_string(&finding.files[0]).expect("the file can be read");
    assert_eq!(finding.scenario, serde_json::from_str(&text).expect("serde reads a scenario"));
}

#[test]
fn run_counts_failing_trials_and_writes_nothing() {
    let report = old().trials(40).run().expect("the check is valid");
    assert_eq!(report.summary.trials, 40);
    assert!(!report.failing.is_empty() && report.failing.len() as u64 == report.summary.failing);
    let first = report.failing[0].seed;
    let from_there = old().from_seed(first).trials(1).run().expect("the check is valid");
    assert_eq!(from_there.failing[0].hash, report.failing[0].hash);
    // By default, the first random run uses seed 1, as in `trial explore`.
    let from_one = old().from_seed(1).trials(40).run().expect("the check is valid");
    assert_eq!(from_one.summary.hash, report.summary.hash);
}

#[test]
fn a_scenario_is_checked_against_its_verdicts_or_the_callers_expectation() {
    let file = scenario("truncation/high-watermark.json");
    let found = tempfile::tempdir().expect("a directory");
    trial::scenario(&file).seeds(0..2).check();
    trial::scenario(&file).era("2.8").check();
    let broken = trial::scenario(&file).era("0.10.2").seeds(3..9).holds().shrink(10).found(found.path());
    let failed = broken.try_check().expect_err("KIP-101 is missing");
    let message = failed.to_string();
    assert!(message.contains("--era 0.10.2.2 --seed 3") && message.contains("acked-durable"), "{message}");
    trial::scenario(&file).era("0.10.2").holds().rule("truncation", "to-epoch-end").check();
}

#[test]
fn bad_input_is_one_error_with_the_callers_location() {
    let check = |asked: ExploreCheck, expected: &str| {
        let failed = asked.trials(1).try_check().expect_err("the input is invalid");
        assert!(matches!(failed, Failed::BadInput(_)));
        let said = failed.to_string();
        assert!(said.contains(expected) && said.contains("tests/suite/library/checks.rs:"), "{said}");
    };
    check(trial::explore("everythin"), "did you mean `everything`?");
    check(trial::explore("network").era("7.7"), "7.7");
    check(trial::explore("network").rule("truncatoin", "on-fetch"), "there is no rule `truncatoin`");
    check(trial::explore("network").property("acked-durably"), "did you mean `acked-durable`?");
    let twice = trial::explore("network").rule("truncation", "on-fetch").rule("truncation", "to-epoch-end");
    check(twice, "rule `truncation` is set twice: `on-fetch` and `to-epoch-end`");
    let none = trial::explore("network").trials(0).try_check().expect_err("nothing would be checked");
    assert!(none.to_string().contains("0 runs starting at seed 1 is not a valid range"), "{none}");
    for (asked, expected) in [
        (trial::scenario("no/such.json"), "no/such.json"),
        (trial::scenario(scenario("truncation/high-watermark.json")).era("9.9"), "9.9"),
        (trial::scenario(scenario("truncation/high-watermark.json")).set("acsk", "1"), "acsk"),
    ] {
        let said = asked.try_check().expect_err("the input is invalid").to_string();
        assert!(said.contains(expected) && said.contains("tests/suite/library/checks.rs:"), "{said}");
    }
}

/// Not a test on its own. The test `environment_variables_select_the_seeds` runs this function in a child process, with
/// environment variables such as `TRIAL_SEEDS` set, and checks what it prints.
#[test]
#[ignore = "run by another test"]
fn in_an_environment() {
    let report = old().trials(7).run();
    match report {
        Ok(report) => println!("trials: {}", report.summary.trials),
        Err(problem) => println!("refused: {problem}"),
    }
}

#[test]
fn environment_variables_select_the_seeds() {
    let said = |variable: &str, value: &str| {
        let itself = std::env::current_exe().expect("the path of the test executable");
        let mut child = Command::new(itself);
        child.args(["--exact", "library::checks::in_an_environment", "--ignored", "--nocapture"]);
        let output = child.env_remove("TRIAL_SEED").env_remove("TRIAL_SEEDS").env(variable, value).output();
        String::from_utf8(output.expect("the run starts").stdout).expect("text")
    };
    assert!(said("NOTHING", "").contains("trials: 7"));
    assert!(said("TRIAL_SEED", "3").contains("trials: 1"));
    assert!(said("TRIAL_SEED", "18446744073709551615").contains("trials: 1"));
    assert!(said("TRIAL_SEEDS", "3..5").contains("trials: 2"));
    assert!(said("MADSIM_TEST_SEED", "3").contains("trials: 1"));
    assert!(said("MADSIM_TEST_NUM", "2").contains("trials: 2"));
    assert!(
        said("MADSIM_TEST_NUM", "0").contains("refused: MADSIM_TEST_NUM=0 is not a valid number of seeds")
    );
    assert!(said("TRIAL_SEED", "three").contains("refused: TRIAL_SEED=three is not a seed"));
    assert!(said("TRIAL_SEEDS", "5..3").contains("refused: TRIAL_SEEDS=5..3 is not a range"));
}

#[test]
fn a_check_with_other_settings_still_fails_on_an_unmet_condition() {
    let directory = tempfile::tempdir().expect("a directory");
    let file = directory.path().join("waits.json");
    let text = r#"{
      "title": "A broker is down, and a producer writes",
      "cluster": { "brokers": 3, "controller_at": "broker-2", "topics": { "t": { "assignment": [[0, 1, 2]] } } },
      "steps": [
        { "kill": "broker-1" },
        { "run_until": { "isr": { "of": "t-0", "is": ["broker-0", "broker-2"] }, "within": "1m" } },
        { "produce": { "to": "t-0", "value": "m1", "acks": "all" } },
        { "run_until": { "acked": "m1", "within": "20s" } }
      ],
      "verdicts": { "3.9": "holds" }
    }"#;
    std::fs::write(&file, text).expect("the file is written");
    let check = || trial::scenario(&file).found(directory.path()).shrink(0);
    check().check();
    check().set("min.insync.replicas", "2").check();
    let failed = check().set("min.insync.replicas", "3").try_check().expect_err("m1 cannot be written");
    assert!(failed.to_string().contains("m1"), "{failed}");
}

#[test]
fn results_have_the_types_that_the_documentation_names() {
    use trial::checkers::Violation;
    use trial::kafka::{broker::Broker, era::Era, ids::NodeId, time::Time};
    use trial::scenario::file::Verdict;
    use trial::scenario::problem::Problem;
    use trial::scenario::run::{RunResult, Unmet};
    use trial::world::{World, nodes::Nodes};

    let check = trial::scenario(scenario("truncation/high-watermark.json")).era("0.10.2");
    let result: RunResult = check.run().expect("the file is valid").remove(0).result;
    let (verdict, violation): (&Verdict, &Violation) = (&result.verdict, &result.violations[0]);
    assert_eq!(result.era, Era::parse("0.10.2").expect("a release"));
    assert_eq!(verdict.violates[0], violation.property);
    assert!(Time(0) < violation.at && violation.at <= result.ended);
    assert_eq!(result.unmet, None::<Unmet>);

    let world: &World = &result.world;
    let nodes: &Nodes = &world.nodes;
    assert_eq!((world.now(), world.events()), (result.ended, result.events));
    let is_controller = |(_, broker): &(NodeId, &Broker)| broker.controller_epoch().is_some();
    let controllers: Vec<&str> =
        nodes.brokers().filter(is_controller).map(|(node, _)| nodes.name(node)).collect();
    assert!(matches!(controllers[..], [name] if name.starts_with("broker-")), "{controllers:?}");

    let problem: Problem = trial::explore("everythin").run().expect_err("there is no such profile");
    assert!(problem.render(false).contains(&problem.what) && problem.render(false).contains("did you mean"));
}
