//! Tests of `simulator::trials::trial`.

use kafka::era::Era;
use simulator::causes::failure::BUDGET;
use simulator::runner::{Budget, realise};
use simulator::trials::base_cluster::BaseCluster;
use simulator::trials::plan;
use simulator::trials::profile::Profile;
use simulator::trials::trial::{Question, WHOLE_TRIALS, run_with_retry};
use std::collections::BTreeSet;

#[test]
fn a_busy_trial_is_rerun_with_a_larger_budget() {
    let question = Question::read("3.9", &[], "elections", &[]).unwrap();
    let (_, validated) = question.plan(1);
    let run = |events: [u64; 2]| {
        let budgets = events.map(|events| Budget { events, ..BUDGET });
        let mut runs = 0;
        let (result, _) = run_with_retry(budgets, &mut |budget| {
            runs += 1;
            realise(&validated, &validated.eras[0], 1, false, budget, None)
        });
        (result.hash, result.unmet.is_some(), runs)
    };
    let whole = run([BUDGET.events; 2]);
    assert!(!whole.1 && whole.2 == 1);
    assert_eq!(
        run([1000, BUDGET.events]),
        (whole.0, false, 2),
        "the rerun has the same result as an uninterrupted run"
    );
    let (_, is_endless, runs) = run([1000, 2000]);
    assert!(is_endless && runs == 2);
}

#[test]
fn a_long_timeout_makes_no_trial_endless() {
    for (lag, judges_liveness) in [("480000", true), ("86400000", false)] {
        let set = vec![("replica.lag.time.max.ms".to_owned(), lag.to_owned())];
        let question = Question::read("2.8", &[], "elections", &[]).unwrap();
        let question = question.on(BaseCluster { cluster: None, set }).unwrap();
        assert_eq!(question.trial(1).fails_by, [""; 0], "{lag}");
        let checked = question.plan(1).0.scenario.also_check;
        assert_eq!(checked.iter().any(|name| name == "leader-arrives"), judges_liveness, "{lag}");
        assert_eq!(question.notes().is_empty(), judges_liveness, "{lag}");
    }
}

#[test]
fn a_search_shortens_trials_that_pass_and_no_others() {
    let question = Question::read("2.8.0", &[], "everything", &[]).unwrap();
    let (mut failing, mut whole_events, mut searched_events) = (0, 0, 0);
    for seed in 1..=32 {
        let (whole, searched) = (question.trial(seed), question.searched_trial(seed));
        assert_eq!(searched.fails_by, whole.fails_by, "seed {seed}");
        if whole.fails() || seed.is_multiple_of(WHOLE_TRIALS) {
            assert_eq!(searched.hash, whole.hash, "seed {seed}");
        }
        failing += u64::from(whole.fails());
        (whole_events, searched_events) = (whole_events + whole.events, searched_events + searched.events);
    }
    assert!(
        failing > 0 && 4 * searched_events < 3 * whole_events,
        "{failing}, {searched_events} of {whole_events}"
    );
}

#[test]
#[ignore = "it takes minutes"]
fn the_early_end_changes_no_verdict() {
    let mut different = Vec::new();
    for (release, profile) in
        [("1.1.1", "elections"), ("2.8", "transactions"), ("3.9", "everything"), ("4.4", "everything")]
    {
        let question = Question::read(release, &[], profile, &[]).unwrap();
        for seed in 1..=500 {
            let (whole, searched) = (question.trial(seed).fails_by, question.searched_trial(seed).fails_by);
            if searched != whole {
                different
                    .push(format!("{}: {searched:?} instead of {whole:?}", question.line_in_short(seed)));
            }
        }
    }
    assert!(different.is_empty(), "{different:#?}");
}

#[test]
fn a_profile_generates_exactly_the_kinds_of_fault_that_it_lists() {
    for profile in [Profile::Log, Profile::Load] {
        let question = Question::new(Era::parse("4.4").unwrap(), profile);
        let kinds: BTreeSet<_> = (0..1500).flat_map(|seed| plan::generate(&question, seed).0.kinds).collect();
        assert_eq!(kinds, question.kinds().into_iter().collect(), "{profile}");
    }
}

#[test]
fn a_search_in_which_nothing_is_written_says_so() {
    let question = Question::read("3.9", &[], "elections", &[]).unwrap();
    let set = vec![("max.message.bytes".to_owned(), "5".to_owned())];
    let question = question.on(BaseCluster { cluster: None, set }).unwrap();
    let mut summary = simulator::trials::search::Summary::default();
    for seed in 1..4 {
        summary.take(&question.trial(seed));
    }
    assert!(summary.records.0 > 0, "there was something to write");
    assert_eq!((summary.records.1, summary.silent), (0, 3));
    let text = trial::internal::search_report::summary(&summary, 1);
    assert!(text.contains("NOTHING WAS WRITTEN in any trial"), "{text}");
}
