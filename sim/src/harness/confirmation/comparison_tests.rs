//! Tests which differences between two runs the comparison reports, and which it leaves to timing.

use super::ConfirmedCase;
use super::comparison::compare;
use crate::harness::run_history::facts::{Facts, Read, Tally};
use crate::harness::run_history::processing::Reader;
use crate::input::parse;
use kafka::time::Micros;
use simulator::language::builtin::locate;
use simulator::runner::run;

type Change = fn(&mut Facts);

/// Compares Trial's run of a story with changed copies, each of which must differ in the given rows.
fn check(story: &str, changes: &[(Change, &[&str])]) {
    let ready = parse::read(&locate(story.as_ref()), None, &[]).unwrap();
    let era = ready.eras[0].clone();
    let case = ConfirmedCase::new(ready, era, 0).unwrap();
    for (change, expected) in changes {
        let mut real = case.simulated().clone();
        change(&mut real);
        let rows = compare(&case.ready, case.simulated(), &real);
        let differing = rows.iter().filter(|row| row.agrees == Some(false)).map(|row| row.subject.as_str());
        assert_eq!(Vec::from_iter(differing), *expected, "{rows:#?}");
    }
}

#[test]
fn named_records_must_agree_exactly() {
    fn write_again(facts: &mut Facts) {
        for log in facts.partitions.values_mut().flat_map(|logs| logs.replicas.values_mut()) {
            log.push(log[0].clone());
        }
    }
    check(
        "election/unclean",
        &[
            (|facts| facts.longest_wait = None, &[]),
            (|facts| facts.acknowledged.named.reverse(), &[]),
            (|facts| facts.lost.named.retain(|name| name != "m3"), &["lost"]),
            (|facts| facts.failed.add(Some("m4")), &["failed"]),
            (|facts| facts.consumers.clear(), &["read by consumer-1"]),
            (write_again, &["duplicated", "log of orders-0"]),
        ],
    );
}

#[test]
fn a_workload_must_have_the_same_kinds_of_damage() {
    fn swap_at_leader(facts: &mut Facts) {
        let logs = facts.partitions.values_mut().next().unwrap();
        let [first, second, ..] = &mut logs.replicas.get_mut(logs.leader.as_ref().unwrap()).unwrap()[..]
        else {
            panic!("the log has records")
        };
        std::mem::swap(&mut first.value, &mut second.value);
    }
    fn settle(facts: &mut Facts) {
        for consumer in facts.consumers.values_mut() {
            consumer.assigned_at = None;
        }
    }
    check(
        "groups/cooperative-livelock",
        &[
            (|facts| facts.acknowledged.generated -= 3, &[]),
            (|facts| facts.lost.generated += 1, &["lost"]),
            (swap_at_leader, &["diverged", "out of order", "skipped by billing"]),
            (settle, &["assignment of billing"]),
        ],
    );
}

#[test]
fn failed_sends_and_failovers_must_agree_roughly() {
    let ready = parse::read(&locate("groups/cooperative-livelock".as_ref()), None, &[]).unwrap();
    let agree = |[trial, kafka]: [Facts; 2]| {
        compare(&ready, &trial, &kafka).iter().all(|row| row.agrees != Some(false))
    };
    for (counts, expected) in
        [([1, 2], true), ([29, 20], true), ([29, 1], false), ([1, 7], false), ([0, 1], false)]
    {
        let failed = |generated| Facts { failed: Tally { named: Vec::new(), generated }, ..Facts::default() };
        assert_eq!(agree(counts.map(failed)), expected, "{counts:?}");
    }
    for (millis, expected) in
        [([2500, 5500], true), ([60_000, 50_000], true), ([14_000, 4000], false), ([0, 5000], false)]
    {
        let without = |span| Facts { without_controller: Micros::from_millis(span), ..Facts::default() };
        assert_eq!(agree(millis.map(without)), expected, "{millis:?}");
    }
}

#[test]
fn a_login_must_be_refused_on_both_sides() {
    check(
        "security/rotated-password",
        &[
            (|facts| *facts.refused_logins.get_mut("shop").unwrap() += 5, &[]),
            (|facts| facts.refused_logins.clear(), &["refused for shop"]),
        ],
    );
}

#[test]
fn the_exception_that_ends_an_application_must_agree() {
    fn deny(facts: &mut Facts) {
        let first = facts.uncaught.insert("consumer-1".to_owned(), "TopicAuthorizationException".to_owned());
        assert_eq!(first.as_deref(), Some("SaslAuthenticationException"));
    }
    check(
        "security/password-ends-poll-loop",
        &[
            (deny, &["consumer-1 ended by"]),
            (|facts| facts.uncaught.clear(), &["consumer-1 ended by", "consumer-2 ended by"]),
        ],
    );
}

/// The values are those of Kafka 4.4.0 in `sim/vectors/confirmed/results.jsonl`.
#[test]
fn trial_has_the_recorded_results_of_real_kafka() {
    let file = |name: &str| format!("{}/vectors/confirmed/{name}.json", env!("CARGO_MANIFEST_DIR"));
    check(&file("blocked-send"), &[(|facts| facts.failed.generated = 1, &[])]);
    fn refuse_login(facts: &mut Facts) {
        facts.uncaught = [("consumer-1".to_owned(), "SaslAuthenticationException".to_owned())].into();
    }
    check(&file("failed-login"), &[(refuse_login, &[])]);
    check(
        &file("combined-controller"),
        &[
            (|facts| facts.without_controller = Micros::from_millis(2888), &[]),
            (|facts| assert!(facts.without_controller > Micros::ZERO), &[]),
        ],
    );
}

/// The summary of a run counts skipped and repeated records with code of its own, and must agree.
#[test]
fn skipped_and_repeated_records_are_those_of_the_summary() {
    let mut totals = [0, 0];
    for story in [
        "consumer/auto-commit",
        "consumer/commit-before-work",
        "consumer/worker-threads",
        "patterns/poll-after-exception",
        "tour/09-consumer-groups",
        "groups/slow-record-rebalance-loop",
    ] {
        let ready = parse::read(&locate(story.as_ref()), None, &[]).unwrap();
        let case = ConfirmedCase::new(ready.clone(), ready.eras[0].clone(), 0).unwrap();
        let summary = run(&case.ready, &case.era, 0, false).unwrap().experience();
        let groups = Reader::all_of(case.simulated(), &ready.names);
        let groups = Vec::from_iter(groups.iter().filter(|reader| reader.is_group));
        let skipped: u64 = groups.iter().map(|group| group.skipped().count()).sum();
        let repeated: u64 = groups.iter().map(|group| group.repeated().count()).sum();
        assert_eq!(skipped, summary.readers.iter().map(|it| it.skipped).sum::<u64>(), "{story}");
        assert_eq!(repeated, summary.readers.iter().map(|it| it.processed_again).sum::<u64>(), "{story}");
        totals[0] += skipped;
        totals[1] += repeated;
    }
    assert!(totals[0] > 0 && totals[1] > 0, "{totals:?}");
}

#[test]
fn a_record_that_only_one_side_has_skipped_or_repeated_is_a_difference() {
    fn with_processed(facts: &mut Facts, change: fn(&mut Vec<Read>)) {
        let mut members = facts.consumers.values_mut();
        let member = members.find(|member| !member.processed.is_empty()).unwrap();
        member.reads_of_ended_processes = member.reads.len();
        change(&mut member.processed);
    }
    check(
        "tour/09-consumer-groups",
        &[
            (|facts| with_processed(facts, |all| _ = all.remove(0)), &["skipped by billing"]),
            (|facts| with_processed(facts, |all| all.push(all[0].clone())), &["processed twice by billing"]),
        ],
    );
}
