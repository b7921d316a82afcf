//! Each damage of a built-in story, and each violation that a search finds, must lead back to a step, a setting, a rule
//! or a known flaw.
//!
//! `cargo test` runs a sample of the stories, and `TRIAL_FULL=1` all of them.

use simulator::base::damage::Damage;
use simulator::causes::case::Case;
use simulator::causes::executor::Alone;
use simulator::causes::failing_run::FailingRun;
use simulator::causes::failure::Failure;
use simulator::causes::limit::Limit;
use simulator::causes::trail::Trail;
use simulator::language::builtin;
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::source::Source;
use simulator::runner::{first_era, seed_of};
use simulator::trials::guided::search::GuidedSearch;
use simulator::trials::guided::triage::analyse;
use simulator::trials::part::Part;
use simulator::trials::trial::Question;
use trial::internal::Variants;
use trial::internal::parse::parse;

const SAMPLE_STEP: usize = 23;

/// About as many trials as a guided search has in 30 s.
const TRIALS: u64 = 2_000;

/// Returns each damage of a story in its first release, and whether a walk from it has a root.
fn damages(name: &str, text: &str) -> Vec<(String, bool)> {
    let scenario = parse(Source::of(name, text)).unwrap().scenario;
    let ready = ValidScenario::of((*scenario).clone(), name).unwrap();
    let case = Case::of(ready.scenario(), first_era(&ready), seed_of(&ready, None));
    let run = FailingRun::record(&case).unwrap();
    let has_root = |damage| Trail::of(run.result(), &Failure::Damage(damage)).has_root(run.result());
    run.result().damage().into_iter().map(|it| (format!("{name}: {}", it.name()), has_root(it))).collect()
}

#[test]
fn each_damage_of_a_story_has_a_root() {
    let step = if std::env::var_os("TRIAL_FULL").is_some() { 1 } else { SAMPLE_STEP };
    let stories = Vec::from_iter(builtin::scenarios().step_by(step));
    let all = Variants::new(&stories, None).map(|(name, text)| damages(name, text)).concat();
    let rootless = Vec::from_iter(all.iter().filter(|(_, has_root)| !has_root).map(|(name, _)| &**name));
    println!("{} damages in {} stories", all.len(), stories.len());
    assert!(all.len() > 2 && rootless.is_empty(), "{}", rootless.join("\n"));
}

#[test]
fn a_member_that_polls_too_late_leads_back_to_the_step_that_has_slowed_it() {
    let text = r#"{
      "title": "A slow consumer",
      "cluster": {
        "brokers": 1,
        "topics": { "orders": { "partitions": 2, "replication-factor": 1 } },
        "consumers": {
          "subscribe": "orders", "group.id": "billing", "commits": "after-work", "enable.auto.commit": false,
          "auto.offset.reset": "earliest", "max.poll.interval.ms": 5000
        },
        "clients": { "producer-1": {}, "consumer-1": {}, "consumer-2": {} }
      },
      "steps": [
        { "records": { "by": "producer-1", "keys": { "count": 100 } } },
        { "workload": { "by": "producer-1", "to": "orders", "every": "100ms", "for": "20s" } },
        { "run_for": "10s" },
        { "process": { "by": "consumer-1", "each": "1s" } },
        { "run_for": "10s" },
        { "process": { "by": "consumer-1", "each": "900ms" } },
        { "run_for": "30s" }
      ],
      "verdicts": { "3.9": "holds" }
    }"#;
    let scenario = parse(Source::of("slow", text)).unwrap().scenario;
    let ready = ValidScenario::of((*scenario).clone(), "slow").unwrap();
    let case = Case::of(ready.scenario(), first_era(&ready), 0);
    let run = FailingRun::record(&case).unwrap();
    let trail = Trail::of(run.result(), &Failure::Damage(Damage::ProcessedAgain));
    assert_eq!(Vec::from_iter(trail.steps().into_iter().map(|(place, _)| place[0])), [3]);
}

/// Returns each violation of a guided search in a release, and whether a walk from it has a root, or else
/// reruns confirm a rule or a flaw.
fn violations(release: &str) -> Vec<(String, bool)> {
    let question = Question::read(release, &[], "everything", &[]).unwrap();
    let mut search = GuidedSearch::new(&question, 1, Part::WHOLE);
    let mut all = Vec::new();
    while search.next_trial() <= TRIALS {
        for trial in search.run_batches(TRIALS, &Alone, &|| false) {
            let Some(candidate) = trial.failure else { continue };
            let scenario = &candidate.generated.scenario;
            let case = Case::of(scenario, &question.era, scenario.seed.unwrap());
            let run = FailingRun::record(&case).unwrap();
            let has_confirmed_cause = || {
                let (outcome, _) = analyse(&question, &candidate, u64::MAX, Limit::NONE);
                outcome.failure.and_then(|it| it.attribution).is_some_and(|it| it.is_complete())
            };
            for failure in Failure::in_verdict(run.result()) {
                let name = format!("{release}, trial {}: {}", trial.outcome.seed, failure.name());
                all.push((
                    name,
                    Trail::of(run.result(), &failure).has_root(run.result()) || has_confirmed_cause(),
                ));
            }
        }
    }
    all
}

#[test]
#[ignore = "it takes minutes"]
fn each_violation_of_a_guided_search_has_a_root() {
    let all = Variants::new(&["0.10.2", "1.1", "2.3", "2.8", "3.9"], None).map(|it| violations(it)).concat();
    let rootless = Vec::from_iter(all.iter().filter(|(_, has_root)| !has_root).map(|(name, _)| &**name));
    println!("{} violations and losses", all.len());
    assert!(all.len() > 100 && rootless.is_empty(), "{}", rootless.join("\n"));
}
