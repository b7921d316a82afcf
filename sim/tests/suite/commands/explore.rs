//! Tests `trial explore`, which generates and runs random scenarios with faults. The generated scenarios must be
//! identical on every machine, be valid in every Kafka release, and stay within their limit on faults. Replaying a
//! failed run must give the same run hash. A general-purpose profile (a preset for the generator) must find a known
//! Kafka bug.

use crate::size;
use crate::support::hints;
use kafka::era::Era;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::file::{Phases, Scenario};
use simulator::language::grammar::step::{Fault, Step};
use simulator::language::grammar::write::write;
use simulator::language::syntax::source::Source;
use simulator::runner::run;
use simulator::runner::validation::validate;
use simulator::trials::budget::damaged;
use simulator::trials::bursts::ends;
use simulator::trials::heal::LIVENESS;
use simulator::trials::plan;
use simulator::trials::profile::Profile;
use simulator::trials::random_faults::table::Family;
use simulator::trials::search::Summary;
use simulator::trials::search::twice;
use simulator::trials::trial::Question;
use std::collections::BTreeSet;
use std::ops::Range;
use trial::internal::found;
use trial::internal::line_reading;
use trial::internal::parse::parse;
use trial::internal::parts::SplitSearch;

/// A sample of Kafka releases that covers most changes in release-dependent behaviour.
const ERAS: [&str; 16] = [
    "0.10.2", "0.11.0", "1.0", "1.1", "2.0.0", "2.0.1", "2.1", "2.2", "2.4", "2.6.0", "2.7", "2.8.0",
    "2.8.1", "3.0.0", "3.5", "3.9",
];

fn question(era: &str, profile: Profile) -> Question {
    Question::new(Era::parse(era).expect("a Kafka release"), profile)
}

/// Returns the general profiles that work with ZooKeeper.
fn with_zookeeper() -> impl Iterator<Item = Profile> {
    use Profile::*;
    [Elections, Durability, Network, Everything, Groups, Clients, Transactions].into_iter()
}

fn profiles() -> impl Strategy<Value = Profile> {
    prop::sample::select(with_zookeeper().collect::<Vec<_>>())
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, cases: 400, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn plans_are_valid_in_every_era_and_survive_writing_and_parsing(
        seed in any::<u64>(), era in prop::sample::select(ERAS.to_vec()),
        profile in prop::sample::select(Vec::from_iter(Profile::ALL.into_iter().filter(|profile| *profile != Profile::Quorum))),
    ) {
        // Skip the test case if it asks for random scenarios with transactions in a Kafka release that has no
        // transactions. Every other combination of release and generator profile is valid.
        let Ok(question) = Question::read(era, &[], profile.name(), &[]) else { return Ok(()) };
        let drawn = question.plan(seed).0.scenario;
        let text = write(&drawn);
        let parsed = parse(Source::of("plan.json", &text)).map_err(|problem| TestCaseError::fail(problem.to_string()))?;
        prop_assert_eq!(&*parsed.scenario, &drawn, "{}", text);
        let ready = validate(parsed, None, &[]);
        prop_assert!(ready.is_ok(), "{}\n{}", ready.unwrap_err(), text);
        prop_assert!(ready.unwrap().unused.is_empty(), "the plan has a setting without effect: {}", text);
    }

    #[test]
    fn no_plan_damages_more_machines_than_kafka_promises_to_survive(seed in any::<u64>(), profile in profiles()) {
        let drawn = question("3.9", profile).plan(seed).0.scenario;
        let minimum = |settings: &simulator::language::grammar::words::Table<simulator::language::grammar::words::Setting>| {
            settings.get("min.insync.replicas").map_or(1, |value| value.0.parse().expect("a number"))
        };
        let of_workload = drawn.cluster.topics.0.iter().filter(|(name, _)| name == "t" || name == "u");
        let smallest: usize =
            of_workload.map(|(_, spec)| minimum(&spec.settings)).min().expect("there is a topic");
        let may = profile.beyond_the_contract().is_some();
        prop_assert!(may || damaged(&drawn.steps).len() < smallest, "{:?}", damaged(&drawn.steps));
        prop_assert!(drawn.steps.iter().all(|step| !matches!(step, Step::PowerOff(off) if off.node.to_string().contains(" of "))));
    }
}

/// In the first plan of the profile `quorum`, two episodes delete the same topic before either creates it again.
#[test]
fn the_plans_of_the_newest_release_are_valid_files() {
    let count = if crate::size::is_full() { 1000 } else { 2 };
    for profile in Profile::ALL.into_iter() {
        let question = Question::read("4.4", &[], profile.name(), &[]).unwrap();
        for seed in (2_000_014..).take(count) {
            let text = write(&question.plan(seed).0.scenario);
            let ready = parse(Source::of("plan.json", &text)).and_then(|parsed| validate(parsed, None, &[]));
            assert!(ready.is_ok(), "{}, seed {seed}: {}", profile.name(), ready.unwrap_err());
        }
    }
}

/// Returns the start time of each scenario step, and the time at which the last step ends.
fn moments(steps: &[Step]) -> (Vec<u64>, u64) {
    let mut now = 0;
    let mut moments = Vec::new();
    for step in steps {
        moments.push(now);
        if let Step::RunFor(span) = step {
            now += span.0.0;
        }
    }
    (moments, now)
}

/// Whether any scenario step satisfies the predicate `is`, including the steps nested inside a `when` step.
fn has_step(steps: &[Step], is: &dyn Fn(&Step) -> bool) -> bool {
    steps.iter().any(|step| is(step) || matches!(step, Step::When(when) if has_step(&when.steps, is)))
}

#[test]
fn faults_stop_before_the_recovery_phase() {
    let (mut triggers, mut late) = (0, 0);
    for seed in 0..300 {
        for profile in with_zookeeper() {
            let drawn = question("2.8.1", profile).plan(seed).0;
            let (faults, end) = drawn.scenario.steps.split_at(drawn.heals_at);
            let calms = |step: &Step| match step {
                Step::SlowCpu(slow) => slow.factor == 1,
                Step::Disk(disk) => matches!(disk.fault, Fault::Repaired | Fault::Slow(1)),
                Step::SlowLink(_) | Step::RunFor(_) | Step::Produce(_) | Step::Consume(_) => true,
                Step::Process(_) | Step::PollAgain(_) | Step::Subscribe(_) | Step::Abort(_) => true,
                Step::Init(_) | Step::Begin(_) | Step::Commit(_) => true,
                step => ends(step),
            };
            // The faults on these topics are meant to last.
            if ["nearby", "idle"].iter().any(|topic| drawn.scenario.cluster.topics.get(topic).is_some()) {
                continue;
            }
            assert!(end.iter().all(calms), "{profile} {seed}: {end:?}");
            let is_held = |step: &Step| matches!(step, Step::Hold(_) | Step::Delay(_) | Step::Drop(_));
            if has_step(faults, &is_held) {
                assert!(end.contains(&Step::Release("all".to_owned())), "{profile} {seed}: {faults:?}");
            }
            if has_step(faults, &|step| matches!(step, Step::Cut(_))) {
                assert!(end.iter().any(|step| matches!(step, Step::Heal(_))), "{profile} {seed}: {faults:?}");
            }
            let (moments, over) = moments(faults);
            for (step, at) in faults.iter().zip(moments) {
                let Step::When(when) = step else { continue };
                triggers += 1;
                let within = when.within.expect("a trigger has a time limit").0.0;
                let after = when.after.map_or(0, |after| after.0.0);
                late += u64::from(after > 0);
                if when.steps.iter().any(|step| !ends(step)) {
                    assert!(at + within + after <= over, "{profile} {seed}: {when:?}");
                }
                for step in when.steps.iter().filter(|step| !ends(step)) {
                    let Step::When(inner) = step else { continue };
                    let within = within + inner.within.expect("a nested trigger has a time limit").0.0;
                    assert!(at + within + after <= over, "{profile} {seed}: {when:?}");
                }
            }
        }
    }
    assert!(triggers > 2_000 && late > 1_000, "{triggers} triggers, {late} of them with a delay");
}

#[test]
fn most_election_plans_have_leader_changes_and_delayed_messages() {
    let has = |seed: u64, family: Family| {
        let drawn = question("2.8.1", Profile::Elections).plan(seed).0;
        drawn.kinds.iter().any(|kind| kind.family() == family)
    };
    let both = (0..300).filter(|seed| has(*seed, Family::Change) && has(*seed, Family::Late)).count();
    assert!((150..300).contains(&both), "{both} of 300");
}

#[test]
fn the_durability_profile_has_plans_with_and_without_damaged_machines() {
    let of = |seed| damaged(&question("3.9", Profile::Durability).plan(seed).0.scenario.steps).len();
    let counts: Vec<usize> = (0..300).map(of).collect();
    assert!(counts.iter().filter(|count| **count == 0).count() > 50, "{counts:?}");
    assert!(counts.iter().filter(|count| **count > 1).count() > 10, "{counts:?}");
}

#[test]
fn generated_plans_have_their_recorded_hashes() {
    // A change of the generator makes users' replay lines and corpora, and the seeds stored in tests, useless. If that
    // is intended, record the new hashes. They are those of plans with `Phases::Fixed`.
    let hash = |profile, seed| {
        let question = Question { is_simplified: true, ..question("2.8.1", profile) };
        let drawn = plan::generate(&question, seed).0.scenario;
        plan::hash(&Scenario { phases: Phases::Fixed, ..drawn })
    };
    let hashes = with_zookeeper()
        .map(|profile| (0..8).fold(0u64, |all, seed| all.rotate_left(7) ^ hash(profile, seed)));
    assert_eq!(hashes.map(|hash| format!("{hash:016x}")).collect::<Vec<_>>(), KNOWN);
}

const KNOWN: [&str; 7] = [
    "20e67376dedb4273",
    "7b4342509019ccf0",
    "4dba1a788c0e0d16",
    "0509a4f957d70ed3",
    "018133939ed1cf60",
    "b61ba1bac5524cb3",
    "ff27bb0805a98073",
];

#[test]
fn a_replay_line_whose_plan_is_no_longer_generated_is_rejected() {
    for words in [
        "era=2.8.1 profile=transactions seed=4 version=0.1.0 plan=9d25b281be151209",
        "era=4.4.0 profile=clients seed=10 version=0.1.0 plan=83531c6bf0cb425d",
    ] {
        let asked = line_reading::read(&[words.to_owned()]).expect("a valid replay line");
        let generated = asked.generate().0.scenario;
        assert_eq!(generated, asked.question.plan(asked.seed).0.scenario);
        let said = asked.check_plan(plan::hash(&generated)).expect_err(words).to_string();
        assert!(
            said.contains("printed by Trial 0.1.0") && said.contains("trial replay found/FILE"),
            "{said}"
        );
    }
}

#[test]
fn the_replay_line_in_the_manual_still_fails() {
    let page = include_str!("../../../../docs/topics/searching.md");
    let printed =
        page.lines().find(|line| line.starts_with("trial replay ")).expect("the manual has a replay line");
    let asked = line_reading::read(&[printed.to_owned()]).expect("a line");
    assert_eq!(asked.plan, Some(plan::hash(&asked.generate().0.scenario)));
    assert!(
        asked.question.trial(asked.seed).fails(),
        "the trial passes; update the manual's example: {printed}"
    );
}

#[test]
fn a_broker_can_lead_outside_the_isr_after_the_quorum_loses_committed_records() {
    let plan = "tests/simulator/checkers/found_plans/leader-outside-isr.json";
    let arguments = format!("replay {plan} --seed 40000246 --until 5000 --last 400");
    let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_trial"));
    command.current_dir(env!("CARGO_MANIFEST_DIR"));
    let output = command.args(arguments.split(' ')).env("NO_COLOR", "1").output().expect("the run starts");
    assert_eq!(output.status.code(), Some(1), "{}", String::from_utf8_lossy(&output.stderr));
    let story = String::from_utf8_lossy(&output.stdout);
    assert!(story.contains("VIOLATED committed-metadata"), "{story}");
    assert!(
        story.lines().any(|line| line.contains("broker-1") && line.contains("proposes ISR {0} →")),
        "{story}"
    );
}

#[test]
fn a_failing_trial_replays_to_the_same_hash() {
    let mut failing = 0;
    for (era, profile) in [("2.8.0", Profile::Elections), ("0.10.2", Profile::Everything)] {
        let question = question(era, profile);
        for seed in 0..60 {
            let outcome = question.trial(seed);
            let Some(failure) = &outcome.failure else { continue };
            failing += 1;
            let text = write(&failure.scenario);
            let parsed = parse(Source::of("found.json", &text)).unwrap_or_else(|problem| panic!("{problem}"));
            let ready: ValidScenario =
                validate(parsed, None, &[]).unwrap_or_else(|problem| panic!("{problem}\n{text}"));
            let again = run(&ready, &ready.eras[0], seed, false).expect("every step was carried out");
            assert_eq!((again.hash, again.events), (outcome.hash, outcome.events), "{text}");
            assert_eq!(again.violations, failure.violations);
            assert_eq!(ready.verdict(&ready.eras[0]), Some(&again.verdict));
        }
    }
    assert!(failing > 5, "{failing} trials failed");
}

#[test]
fn a_known_bug_is_found_and_the_release_with_its_fix_holds() {
    // KAFKA-13141: in 2.8.0, the leader updates a follower's fetch offset even if the fetch response reports a
    // diverging epoch.
    let about =
        |era| Question { properties: vec!["weak-isr".to_owned()], ..question(era, Profile::Elections) };
    let (flawed, fixed) = (about("2.8.0"), about("2.8.1"));
    let found = hints::find("explore only weak-isr", 0..300, 2, |seed| flawed.trial(*seed).fails());
    assert!(!found.is_empty(), "300 trials of 2.8.0 find nothing");
    let fails: Vec<u64> =
        size::sample(0..50, 3).chain(found).filter(|seed| fixed.trial(*seed).fails()).collect();
    assert!(fails.is_empty(), "2.8.1 fails, too: {fails:?}");
}

#[test]
fn a_trial_gives_the_same_result_twice() {
    for seed in size::sample(0..40, 4) {
        twice(&question("3.0.0", Profile::Everything), seed).unwrap_or_else(|mismatch| panic!("{mismatch}"));
    }
}

#[test]
fn a_search_covers_the_main_events_of_its_profile() {
    let mut summary = Summary::default();
    let question = question("2.8.1", Profile::Everything);
    for seed in 0..80 {
        summary.take(&question.trial(seed));
    }
    assert_eq!(summary.trials, 80);
    let seen: BTreeSet<&str> = summary.coverage.notes.keys().copied().collect();
    for note in ["Truncated", "IsrShrunk", "IsrExpanded", "Elected", "SessionExpired", "Recovered"] {
        assert!(seen.contains(note), "{note} was never noted");
    }
    assert!(!summary.coverage.decided.is_empty() && summary.coverage.moves.len() > 8);
}

#[test]
fn every_fault_kind_of_a_profile_is_generated() {
    let without = [("4.4", Profile::Quorum), ("3.9", Profile::Quorum), ("4.4", Profile::Everything)];
    for (era, profile) in with_zookeeper().map(|profile| ("2.8.1", profile)).chain(without) {
        let question = question(era, profile);
        let wanted: BTreeSet<_> = question.kinds().into_iter().collect();
        let mut drawn = BTreeSet::new();
        // Generate random scenarios until every kind of fault has appeared. Some kinds are rare, so try up to 1,500
        // seeds.
        for seed in 0..1_500 {
            drawn.extend(question.plan(seed).0.kinds);
            if seed > 100 && drawn == wanted {
                break;
            }
        }
        assert_eq!(drawn, wanted, "{profile}");
    }
}

#[test]
fn the_quorum_profile_disrupts_the_quorum_and_the_cluster_recovers() {
    let question = question("4.4", Profile::Quorum);
    let mut summary = Summary::default();
    for seed in 1..13 {
        summary.take(&question.trial(seed));
    }
    assert!(summary.quorum.0 > 10 && summary.quorum.1 > 20, "{:?}", summary.quorum);
    assert_eq!(summary.failing, 0, "{:?}", summary.kinds);
    assert!(Question::read("2.8", &[], "quorum", &[]).is_err(), "there is no quorum before 3.3");
}

#[test]
fn every_liveness_property_exists() {
    for name in LIVENESS {
        assert!(simulator::checkers::PROPERTIES.iter().any(|info| info.name == name), "{name}");
    }
}

/// Returns `count` seeds whose trials violate `property`.
fn failing(property: &'static str, question: &Question, seeds: Range<u64>, count: usize) -> Vec<u64> {
    let search = format!("explore {count} of {property} in {}", question.era);
    hints::find(&search, seeds, count, |seed| question.trial(*seed).fails_by.contains(&property))
}

/// Returns the seed of each random run that fails, and the cause of the failure: a known Kafka bug, or a behaviour that
/// differs between Kafka releases.
fn attributed(question: &Question, seeds: Range<u64>) -> Vec<(u64, String)> {
    let outcomes = seeds.map(|seed| question.attributed_trial(seed));
    let failing = outcomes.filter_map(|outcome| Some((outcome.seed, outcome.failure?)));
    failing
        .map(|(seed, failure)| (seed, failure.attribution.expect("an attribution was requested").to_string()))
        .collect()
}

#[test]
fn a_failure_is_attributed_to_the_rule_that_fixes_it() {
    // Some random runs of Kafka 2.8.0 violate the correctness property `weak-isr`. Trial must report the Kafka bug
    // KAFKA-13141 as the cause.
    let question = question("2.8.0", Profile::Elections);
    let seeds = failing("weak-isr", &question, 0..600, 3).into_iter();
    let all: Vec<(u64, String)> = seeds.flat_map(|seed| attributed(&question, seed..seed + 1)).collect();
    assert!(
        all.len() == 3 && all.iter().all(|(_, text)| text.contains("KAFKA-13141 (diverging-fetch)")),
        "{all:?}"
    );
    // The cause that is reported for a failing random run does not depend on which other seeds ran before.
    for (seed, text) in all.iter().rev() {
        assert_eq!(attributed(&question, *seed..seed + 1), [(*seed, text.clone())]);
    }
}

#[test]
fn a_search_has_the_same_output_with_any_number_of_jobs() {
    let found = tempfile::tempdir().expect("a directory");
    let search = |jobs: &str| {
        let output = std::process::Command::new(env!("CARGO_BIN_EXE_trial"))
            .args([
                "explore", "--era", "2.8.0", "--trials", "40", "--format", "json", "--jobs", jobs, "--found",
            ])
            .arg(found.path())
            .output()
            .expect("the run starts");
        assert_eq!(output.status.code(), Some(1));
        let text = String::from_utf8(output.stdout).expect("the bytes are UTF-8");
        let (failing, summary) = text.trim_end().rsplit_once('\n').expect("some trials fail");
        let mut summary: serde_json::Value = serde_json::from_str(summary).expect("the text is JSON");
        summary["millis"] = 0.into();
        (failing.to_owned(), summary)
    };
    let (one, three) = (search("1"), search("3"));
    assert_eq!(one, three);
    assert_eq!(one.1["unattributed"], 0);
    assert!(one.1["causes"].as_array().is_some_and(|causes| !causes.is_empty()), "{}", one.1);
}

#[test]
fn a_bug_that_no_release_fixes_is_attributed_by_its_counterfactual() {
    let question = question("3.9", Profile::Durability);
    let seeds = failing("acked-durable", &question, 0..300, 2).into_iter();
    let all: Vec<(u64, String)> = seeds.flat_map(|seed| attributed(&question, seed..seed + 1)).collect();
    assert!(all.len() == 2 && all.iter().all(|(_, text)| text.ends_with("KIP-966 (page-cache)")), "{all:?}");
    // By default, `trial::explore` passes if a run fails only because of a known Kafka bug. With `fail_on_known_flaws`,
    // it reports that run as a failure.
    let (seed, _) = all[0];
    assert!(question.judged_trial(seed).is_only_known());
    let check = trial::explore("durability").era("3.9").from_seed(seed).trials(1).shrink(0);
    let passed = check.try_check().unwrap_or_else(|failed| panic!("{failed}"));
    assert_eq!(passed.failing, 1);
    let found = tempfile::tempdir().expect("a directory");
    let failed =
        check.fail_on_known_flaws().found(found.path()).try_check().expect_err("a known bug fails the check");
    assert!(failed.to_string().contains("acked-durable"), "{failed}");
}

#[test]
fn a_bug_that_a_later_release_fixes_does_not_count_as_known() {
    let question = question("2.8.0", Profile::Elections);
    let seed = failing("weak-isr", &question, 0..600, 1).pop().expect("a trial hits KAFKA-13141");
    assert!(!question.judged_trial(seed).is_only_known());
}

#[test]
fn an_overridden_rule_is_reported_as_the_cause() {
    let mut question = question("3.9", Profile::Elections);
    question.rules = vec![("diverging-fetch".to_owned(), "counts-offset".to_owned())];
    simulator::language::check::eras::override_rules(&mut question.era, &question.rules)
        .expect("there is such a rule");
    let causes = |seed: u64| attributed(&question, seed..seed + 1);
    let is_named = |seed: &u64| causes(*seed).iter().any(|(_, text)| text.contains("diverging-fetch"));
    assert!(hints::find_one("explore overridden rule", 0..400, is_named).is_some());
}

fn explore(arguments: &[&str], found: &std::path::Path) -> (Option<i32>, String, String) {
    let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_trial"));
    command.arg("explore").args(arguments).arg("--found").arg(found).env("NO_COLOR", "1");
    let output = command.output().expect("the run starts");
    let text = |bytes| String::from_utf8(bytes).expect("the bytes are UTF-8");
    (output.status.code(), text(output.stdout), text(output.stderr))
}

/// Returns a seed whose random run in Kafka 2.8.0 violates one property and later another. Also returns the two
/// properties.
fn two_in_turn() -> (u64, [&'static str; 2]) {
    let question = question("2.8.0", Profile::Elections);
    let in_turn = |seed: u64| {
        let violations = question.trial(seed).failure?.violations;
        let first = violations.first()?;
        let is_later = |property: &str| {
            let own = violations.iter().find(|violation| violation.property == property);
            own.is_some_and(|own| own.event.0 > first.event.0)
        };
        let other = violations.iter().find(|violation| is_later(violation.property))?;
        Some((seed, [first.property, other.property]))
    };
    let seed = hints::find_one("explore two properties", 1..2_000, |seed| in_turn(*seed).is_some());
    seed.and_then(in_turn).expect("KAFKA-13141 has more than one effect")
}

#[test]
fn no_failing_trial_is_lost_and_no_file_is_overwritten() {
    let directory = tempfile::tempdir().expect("a directory");
    let (seed, [first, asked]) = two_in_turn();
    let seed_text = seed.to_string();
    let one = ["--era", "2.8.0", "--profile", "elections", "--seed", &seed_text, "--trials", "1"];
    let there = |found: &str| {
        let mut names: Vec<String> = std::fs::read_dir(directory.path().join(found))
            .expect("the file exists")
            .map(|entry| entry.expect("the input can be read").file_name().to_string_lossy().into_owned())
            .collect();
        names.sort();
        names
    };
    // `trial explore` saves the scenario of a failing run to a file. It must not save the same scenario twice, and must
    // not overwrite an existing file.
    let found = directory.path().join("found");
    let (code, said, errors) = explore(&one, &found);
    assert_eq!(code, Some(1), "{said}{errors}");
    assert!(said.contains(&format!("seed {seed}\n")) && !said.contains("trial 1\n"), "{said}");
    let name = format!("2.8.0-elections-{seed}.json");
    assert_eq!(there("found"), std::slice::from_ref(&name));
    assert_eq!(explore(&one, &found).0, Some(1));
    assert_eq!(there("found"), std::slice::from_ref(&name));
    std::fs::write(found.join(&name), "mine").expect("the file is written");
    assert_eq!(explore(&one, &found).0, Some(1));
    assert_eq!(std::fs::read_to_string(found.join(&name)).expect("the file exists"), "mine");
    let second = format!("2.8.0-elections-{seed}-2.json");
    assert_eq!(there("found"), [second.clone(), name.clone()]);

    // If a file cannot be written, `trial explore` continues, and still prints the `trial replay` command for the
    // failure.
    let clash = directory.path().join("clash");
    std::fs::create_dir_all(clash.join(&name)).expect("a directory blocks the file name");
    let (code, said, errors) = explore(&[&one[..6], &["--trials", "3"]].concat(), &clash);
    assert_eq!(code, Some(2), "{said}{errors}");
    assert!(said.contains(&format!("trial replay era=2.8.0 profile=elections seed={seed} ")), "{said}");
    assert!(said.contains("\n3 trials, "), "{said}");
    assert!(
        errors.contains("cannot be written") && errors.contains("still reproduce the failing runs"),
        "{errors}"
    );
    let (code, said, errors) = explore(&[&one[..], &["--format", "json"]].concat(), &clash);
    assert!(code == Some(2) && errors.contains("cannot be written"), "{errors}");
    let lines: Vec<serde_json::Value> =
        said.lines().map(|line| serde_json::from_str(line).expect("the text is JSON")).collect();
    assert_eq!(lines[0]["seed"], seed);
    assert_eq!(lines[1]["kinds"][0]["first_seed"], seed);

    // This run violates two correctness properties. If `--property` selects the one that is violated later, the failure
    // report must be about that property.
    let (_, said, _) = explore(&[&one[..], &["--property", asked]].concat(), &found);
    let line = said.lines().find(|line| line.starts_with("trial replay")).expect("a line");
    assert!(line.contains(&format!(" property={asked} ")), "{line}");
    let file = there("found").into_iter().find(|name| name.ends_with("-3.json")).expect("a third file");
    let file = found.join(file);
    let text = std::fs::read_to_string(&file).expect("the file exists");
    let about = &text[..text.find("\"cluster\"").expect("a cluster")];
    assert!(
        about.contains(&format!("Found: {asked} in 2.8.0")) && about.contains(&format!(": {asked}.")),
        "{about}"
    );
    let replay = |arguments: &[&str]| {
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_trial"));
        let output =
            command.arg("replay").args(arguments).env("NO_COLOR", "1").output().expect("the run starts");
        String::from_utf8(output.stdout).expect("the bytes are UTF-8")
    };
    // Whether the timeline in the output of `trial replay` shows a violation of `property`. The timeline stops when the
    // selected property is violated. The summary below it lists all violations, so the summary is not searched.
    let tells = |said: &str, property: &str| {
        let lists = [first, asked].map(|property| said.find(&format!("\n{property} at ")));
        let story = &said[..lists.into_iter().flatten().min().unwrap_or(said.len())];
        story.contains(&format!("VIOLATED {property}"))
    };
    let of_line = replay(&[line, "--last", "100000"]);
    assert!(tells(&of_line, asked), "{of_line}");
    let file = file.display().to_string();
    let of_file = replay(&[&file, "--property", asked, "--last", "100000"]);
    assert!(tells(&of_file, asked), "{of_file}");
    let unasked = replay(&[&file, "--last", "100000"]);
    assert!(tells(&unasked, first) && !tells(&unasked, asked), "{unasked}");
    assert!(unasked.contains(&format!("\n{asked} was violated at ")), "{unasked}");
    let cut = replay(&[&file, "--until", "10"]);
    assert!(!cut.contains(&format!("\n{asked} was violated at ")), "{cut}");
}

#[test]
fn the_largest_seed_can_be_explored() {
    let directory = tempfile::tempdir().expect("a directory");
    let (code, said, errors) =
        explore(&["--seed", "18446744073709551615", "--trials", "1"], directory.path());
    assert!(matches!(code, Some(0 | 1)) && said.contains("1 trial, "), "{said}{errors}");
}

#[cfg(unix)]
#[test]
fn an_interrupted_search_reports_the_interruption() {
    use std::io::{BufRead, Read};
    use std::process::{Command, Stdio};
    // `--twice` makes `trial explore` check only that runs are deterministic. A run that violates a correctness
    // property then does not count as a failure.
    let mut search = Command::new(env!("CARGO_BIN_EXE_trial"))
        .args(["explore", "--twice", "--trials", "1000000", "--for", "100s", "--jobs", "1"])
        .stdout(Stdio::piped())
        .spawn()
        .expect("the command starts");
    let mut stdout = std::io::BufReader::new(search.stdout.take().expect("the output is piped"));
    let mut said = String::new();
    stdout.read_line(&mut said).expect("the search prints its first line");
    // Some tools signal both the process and its group. `trial explore` must count the two signals as one interruption.
    for _ in 0..2 {
        let kill = Command::new("kill")
            .args(["-INT", &search.id().to_string()])
            .status()
            .expect("the signal is sent");
        assert!(kill.success());
    }
    stdout.read_to_string(&mut said).expect("the output can be read to its end");
    let code = search.wait().expect("the process exits").code();
    assert_eq!(code, Some(130), "{said}");
    assert!(said.contains("stopped by Ctrl-C after ") && said.contains(" of 1000000 random runs"), "{said}");
    assert!(said.contains("no mismatch"), "{said}");
}

fn of_log(era: &str) -> Question {
    Question::read(era, &[], "log", &[]).expect("every release has the profile")
}

#[test]
fn the_log_profile_is_kept_in_replay_lines_and_parts() {
    let rules = [("truncation".to_owned(), "to-epoch-end".to_owned())];
    let question = Question::read("2.8", &rules, "log", &[]).expect("the rule exists");
    let drawn = question.plan(7).0;
    assert_eq!(drawn.scenario.rules.0, rules);
    let printed = question.line(7, &drawn).to_string();
    let start = "trial replay era=2.8.2 profile=log seed=7 rule=truncation=to-epoch-end";
    assert!(printed.starts_with(&format!("{start} version=")), "{printed}");
    assert_eq!(question.line_in_short(7), start);
    let asked = line_reading::read(&[printed]).expect("a printed line is valid");
    assert_eq!(asked.generate().0.scenario, drawn.scenario);
    let of_part = SplitSearch::new(&question, 1, None, None, 2).to_question().expect("the search is valid");
    assert_eq!(of_part.plan(7).0.scenario, drawn.scenario);
    assert!(Question::read("2.8", &[("profile".to_owned(), "log".to_owned())], "everything", &[]).is_err());
}

#[test]
fn log_plans_damage_fewer_machines_than_min_insync_replicas_and_use_every_fault_kind() {
    let (question, mut kinds) = (of_log("4.4"), BTreeSet::new());
    // Fewer than half of the plans have the general faults.
    for seed in 0..1_000 {
        let drawn = question.plan(seed).0;
        let brokers =
            damaged(&drawn.scenario.steps).iter().filter(|name| name.starts_with("broker-")).count();
        for (_, spec) in drawn.scenario.cluster.topics.0.iter().filter(|(name, _)| !name.starts_with("__")) {
            let minimum =
                spec.settings.get("min.insync.replicas").map_or(1, |set| set.0.parse().expect("a number"));
            assert!(brokers < minimum, "seed {seed}");
        }
        kinds.extend(drawn.kinds);
    }
    assert_eq!(kinds, question.kinds().into_iter().collect());
}

#[test]
fn some_plans_of_everything_have_retention_unless_they_are_for_the_bug_catalogue() {
    let count = |is_simplified| {
        let question = Question { is_simplified, ..question("2.8", Profile::Everything) };
        let plans = (0..160).map(|seed| question.plan(seed).0.scenario);
        plans.filter(|plan| plan.cluster.settings.get("log.retention.check.interval.ms").is_some()).count()
    };
    assert!((10..=30).contains(&count(false)));
    assert_eq!(count(true), 0);
}

#[test]
fn the_log_profile_compacts_the_topic_of_a_cluster_file() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let file = directory.path().join("table.json");
    let text = r#"{ "title": "A table", "steps": [], "verdicts": { "3.9": "holds" }, "cluster": {
        "brokers": 3, "topics": { "table": { "replication-factor": 3, "cleanup.policy": "compact" } } } }"#;
    std::fs::write(&file, text).expect("the directory is writable");
    let read = |profile: &str| {
        line_reading::read(&[format!("era=3.9 profile={profile} seed=1 cluster={}", file.display())])
    };
    assert!(read("everything").unwrap_err().to_string().contains("only the profile `log`"));
    let outcome = read("log").expect("the profile accepts compacted topics").question.trial(1);
    assert!(outcome.records.1 > 0 && outcome.coverage.notes.contains_key("Compacted"));
}

#[test]
fn a_segment_size_from_the_user_replaces_the_generated_one() {
    let asked = line_reading::read(&["era=3.9 profile=log seed=1 set=segment.bytes=5000".to_owned()])
        .expect("a line");
    for (name, spec) in &asked.question.plan(1).0.scenario.cluster.topics.0 {
        assert!(spec.settings.get("internal.segment.bytes").is_none(), "{name}");
    }
}

#[test]
fn the_log_profile_finds_replicas_that_differ_and_names_the_flaw() {
    for era in size::sample(["2.8", "4.4"], 2) {
        let question = Question { properties: vec!["compacted-replicas-agree".to_owned()], ..of_log(era) };
        let fails = |seed: &u64| question.trial(*seed).fails();
        let seed = hints::find_one(&format!("explore log in {era}"), 1..=300, fails).expect("a trial fails");
        let failure = question.attributed_trial(seed).failure.expect("the trial fails again");
        assert!(found::name(&failure).ends_with(&format!("-log-{seed}")));
        let causes = failure.attribution.expect("an attribution was requested").to_string();
        assert!(causes.contains("missed-tombstone"), "{era}, seed {seed}: {causes}");
    }
}
