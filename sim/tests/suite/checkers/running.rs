//! Tests the checkers of the correctness properties in running clusters, in three ways:
//!
//! - A checker updates its state incrementally. That state must equal the state recomputed from scratch. The
//!   `scenarios` test also makes this comparison in every scenario.
//! - In clusters where no property may be violated, the checkers must report nothing.
//! - In clusters with a specific fault, the checkers must report or allow the fault as expected.
//!
//! proptest generates the random clusters from fixed seeds, and shrinks a failing case before it is shown.
//! `TRIAL_WORLDS=200` generates more clusters.

use crate::checkers::checker_worlds::planted::{self, Outcome, one_page_cache_is_lost};
use crate::checkers::checker_worlds::random::{Faults, check_worlds};

#[test]
fn checkers_agree_with_a_full_recomputation_in_random_worlds_before_2_8() {
    for era in ["0.10.2", "1.1", "2.0.0", "2.0.1"] {
        check_worlds(era, Faults::Any, 5);
    }
}

#[test]
fn checkers_agree_with_a_full_recomputation_in_random_worlds_from_2_8_on() {
    for era in ["2.8.0", "2.8.1", "3.0"] {
        check_worlds(era, Faults::Any, 5);
    }
}

#[test]
fn nothing_breaks_in_random_worlds_of_2_8_and_3_0() {
    for era in ["2.8.2", "3.0"] {
        check_worlds(era, Faults::Harmless, 8);
    }
}

#[test]
fn nothing_breaks_in_random_worlds_of_3_4_and_3_9() {
    for era in ["3.4", "3.9"] {
        check_worlds(era, Faults::Harmless, 8);
    }
}

#[test]
fn a_power_loss_is_judged_by_the_min_isr_at_commit_time() {
    let raised = one_page_cache_is_lost(1, 2);
    let allowed = |name: &str| (name.to_owned(), Some("power-loss"));
    assert_eq!(raised, Outcome { violates: Vec::new(), loses: vec![allowed("m1"), allowed("m2")] });
    let lowered = one_page_cache_is_lost(2, 1);
    assert_eq!(lowered.loses, [("m1".to_owned(), None)]);
    assert!(lowered.violates.contains(&"acked-durable".to_owned()), "{lowered:?}");
}

#[test]
fn a_stopping_broker_rejoins_the_isr_where_fetches_have_no_epoch_check() {
    // Up to Kafka 2.4, a leader checks the leader epoch in a fetch request only when a fetch session starts
    // (KAFKA-9338). In those releases, a follower that is shutting down can therefore rejoin the ISR.
    for (era, broken) in [("0.10.2", true), ("1.1", true), ("2.4", true), ("2.5", false), ("3.3", false)] {
        let outcome = planted::run(era, "", r#""eligible-isr""#, planted::A_LEAVING_BROKER_FETCHES_ON);
        assert_eq!(outcome.violates.contains(&"eligible-isr".to_owned()), broken, "{era}: {outcome:?}");
        assert!(outcome.violates.len() <= 1, "{era}: {outcome:?}");
    }
}

#[test]
fn a_consumer_skips_records_after_an_unclean_election_up_to_2_2() {
    let unclean = r#", "unclean.leader.election.enable": true"#;
    for (era, broken) in [("1.1", true), ("2.2.2", true), ("2.3.0", false), ("3.9", false)] {
        let outcome = planted::run(era, unclean, "", planted::A_CONSUMER_SLEEPS_THROUGH_AN_UNCLEAN_ELECTION);
        let expected = if broken { vec!["no-silent-gap".to_owned()] } else { Vec::new() };
        assert_eq!(outcome.violates, expected, "{era}");
        assert_eq!(outcome.loses, [("m3".to_owned(), Some("unclean-election"))], "{era}");
    }
}

#[test]
fn a_broker_cut_off_from_the_controllers_violates_metadata_arrives() {
    let cut = r#"{ "cut": { "from": "broker-1", "to": "zookeeper" } },"#;
    let change =
        r#"{ "set": { "topic": "orders", "settings": { "flush.messages": 7 } } }, { "run_for": "5s" }"#;
    let heal = r#", { "heal": { "from": "broker-1", "to": "zookeeper" } }, { "run_for": "15s" }"#;
    for (steps, broken) in [(format!("{cut}{change}"), true), (format!("{cut}{change}{heal}"), false)] {
        let outcome = planted::run("4.4", "", r#""metadata-arrives""#, &steps);
        let expected = if broken { vec!["metadata-arrives".to_owned()] } else { Vec::new() };
        assert_eq!(outcome.violates, expected, "{steps}");
    }
}
