//! Tests of the guided search: its runs can be repeated, its memory is bounded, and it finds planted bugs.

use kafka::collections::SortedMap;
use kafka::ids::NodeId;
use kafka::time::{Micros, Time};
use simulator::causes::executor::Alone;
use simulator::causes::limit::Limit;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::write::write;
use simulator::language::syntax::source::Source;
use simulator::runner::realise;
use simulator::runner::validation::validate;
use simulator::trials::draw::Draws;
use simulator::trials::guided::batch::{Batch, Candidate};
use simulator::trials::guided::corpus::{Corpus, MOST_PLANS, MOST_STARTS};
use simulator::trials::guided::root::Root;
use simulator::trials::guided::run::{GuidedPlan, Run};
use simulator::trials::guided::search::GuidedSearch;
use simulator::trials::guided::states::{Area, Moment};
use simulator::trials::guided::triage::analyse;
use simulator::trials::part::Part;
use simulator::trials::plan::GeneratedPlan;
use simulator::trials::profile::Profile;
use simulator::trials::trial::{BUDGET, Question};
use std::sync::Arc;
use trial::internal::parse::parse;

/// Returns a question for each profile in an old, a middle and the newest release, where the profile exists.
fn questions() -> impl Iterator<Item = Question> {
    let of_profile = |profile: Profile| {
        ["0.10.2", "2.8", "4.4"]
            .into_iter()
            .filter_map(move |era| Question::read(era, &[], profile.name(), &[]).ok())
    };
    Profile::ALL.into_iter().flat_map(of_profile)
}

#[test]
fn the_file_of_a_continued_run_repeats_that_run_exactly() {
    for (seed, question) in (1..).zip(questions()) {
        let case = format!("{} {} {seed}", question.era, question.profile);
        let root = Root::of(&question, seed);
        let start = Run::boot(&root, &question).expect("the cluster starts");
        let mut first = start.clone();
        first.observer.start();
        (0..8).for_each(|ordinal| first.act(&Draws::new(seed), ordinal));
        let (states, plan) = (first.observer.stop(), first.plan());

        // Repeating the run up to the moment of its latest state reaches that state again.
        let latest =
            states.iter().filter(|(_, moment)| moment.message.is_none()).max_by_key(|(_, moment)| moment.at);
        let (state, moment) = latest.unwrap_or_else(|| panic!("{case}: the run reaches no state"));
        let mut second = start;
        second.observer.start();
        second.repeat(&plan, moment);
        // A step can cause the state, and the steps of that moment run only when time advances.
        let mut after_steps = second.clone();
        after_steps.advance(moment.at + Micros(1), usize::MAX);
        assert!(after_steps.observer.stop().contains_key(state), "{case}");

        let mut third = second.clone();
        third.branch(moment.at, &Draws::new(seed).stream("trial"));
        (0..4).for_each(|ordinal| third.act(&Draws::new(seed + 1_000), ordinal));
        third.end_faults();
        let text = write(&Scenario { steps: third.scenario_steps(), ..root.validated.scenario().clone() });
        let validated = parse(Source::of(&case, &text)).and_then(|parsed| validate(parsed, None, &[]));
        let validated = validated.unwrap_or_else(|problem| panic!("{problem}"));
        assert_eq!(validated.unused, Vec::<String>::new(), "{case}");
        let (result, _) = realise(&validated, &validated.eras[0], seed, false, BUDGET, None);
        assert_eq!((result.events, result.hash), (third.world().events(), third.world().hash()), "{case}");
    }
}

#[test]
fn the_corpus_keeps_a_limited_number_of_runs_and_prefers_rare_states() {
    let moment = Moment { area: Area::Replica, at: Time(1), node: NodeId(1), message: None };
    let corpus_of = |trials: usize, new_states: u64| {
        let (mut corpus, common) = (Corpus::default(), u64::MAX);
        for trial in 0..trials as u64 {
            let plan = Arc::new(GuidedPlan { seed: trial, steps: Vec::new(), names: 0 });
            let states = (new_states * trial..new_states * (trial + 1)).chain([common]);
            corpus.add(trial, Some(&plan), &states.map(|state| (state, moment)).collect::<SortedMap<_, _>>());
        }
        assert!(corpus.has_start(common));
        corpus.evict();
        assert!(!corpus.has_start(common));
        assert_eq!(corpus.len(), trials * new_states as usize + 1, "all states are still counted");
        corpus
    };
    assert_eq!(corpus_of(2 * MOST_STARTS / 100, 100).rarest(usize::MAX).len(), MOST_STARTS * 3 / 4);
    assert_eq!(corpus_of(2 * MOST_PLANS, 1).plans(), MOST_PLANS * 3 / 4);
}

/// Returns the number of the first trial that violates `property` in Kafka 3.9 with a planted bug.
fn first_violation(planted: &str, profile: &str, property: &str, most: u64) -> Option<u64> {
    let rules = [("planted".to_owned(), planted.to_owned())];
    let question = Question::read("3.9", &rules, profile, &[property.to_owned()]).expect("the names exist");
    let (mut search, mut trials) = (GuidedSearch::new(&question, 1, Part::WHOLE), 0);
    while trials < most {
        for trial in search.run_batches(most - trials, &Alone, &|| false) {
            trials += 1;
            if trial.outcome.fails() {
                return Some(trial.outcome.seed);
            }
        }
    }
    None
}

#[test]
fn a_consumer_that_starts_one_offset_late_is_found() {
    let first =
        first_violation("lists-late-start", "elections", "start-is-told", 300).expect("a trial fails");
    assert_eq!(first_violation("none", "elections", "start-is-told", first), None);
}

#[test]
fn an_aged_group_loses_its_offsets_only_in_an_old_release() {
    let failures = |era| {
        let question =
            Question::read(era, &[], "groups", &["at-least-once".to_owned()]).expect("the names exist");
        let aged = (1..).filter(|seed| !Root::of(&question, *seed).warm_up.is_empty());
        let batches = aged.take(40).map(|seed| Batch { start: None, numbers: vec![seed] });
        batches
            .flat_map(|batch| batch.run(&question, &|| false))
            .filter(|trial| trial.outcome.fails())
            .count()
    };
    assert!(failures("2.0") > 0);
    assert_eq!(failures("3.9"), 0);
}

#[test]
fn a_cause_is_found_although_skipped_steps_keep_the_failure_from_recurring() {
    let plan = include_str!("../checkers/found_plans/skipped-steps-hide-cause.json");
    let scenario = Scenario::clone(&parse(Source::of("found.json", plan)).unwrap().scenario);
    let generated = GeneratedPlan { heals_at: scenario.steps.len(), scenario, kinds: Default::default() };
    let candidate = Candidate { generated, signature: 0, events: 0 };
    let question = Question::read("4.4", &[], "everything", &[]).unwrap();
    let (outcome, _) = analyse(&question, &candidate, u64::MAX, Limit::NONE);
    let attribution = outcome.failure.expect("the run fails").attribution.expect("the analysis has no limit");
    assert_eq!(attribution.to_string(), "at-least-once: KIP-966 (last-leader)");
}
