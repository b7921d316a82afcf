//! Tests which differences between two runs the comparison reports, and which it leaves to timing.

use super::ConfirmedCase;
use super::comparison::compare;
use crate::harness::history::facts::Facts;
use crate::scenarios::text::parse;
use simulator::scenarios::builtin::locate;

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
            (swap_at_leader, &["diverged", "out of order"]),
            (settle, &["assignment of billing"]),
        ],
    );
}
