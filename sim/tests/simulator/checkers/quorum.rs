//! Tests of the checkers of the metadata quorum.

use super::*;
use simulator::history::observation::quorum_seen::{Leading, QuorumSeen};

/// A test fixture: the checkers' view of a KRaft metadata quorum whose controllers are on nodes 1, 2 and 3.
struct Quorum {
    small: Small,
    seen: QuorumSeen,
}

impl Quorum {
    /// Creates a test model of a KRaft metadata quorum in which no leader has been elected yet.
    fn new() -> Quorum {
        Quorum { small: Small::new(["", "", ""], 0, 0), seen: QuorumSeen::default() }
    }

    /// Runs the metadata quorum's checkers on a simulated leader with the given epoch, log (`text`) and high watermark
    /// (`committed`). Returns the names of the violated properties.
    fn leads(
        &mut self,
        node: u16,
        epoch: i32,
        begins: bool,
        text: &str,
        committed: Option<i64>,
    ) -> Vec<&'static str> {
        let batches = log(text);
        let leading = Leading {
            node: NodeId(node),
            epoch: LeaderEpoch(epoch),
            begins,
            is_newest: true,
            high_watermark: committed.map(Offset),
            start: Offset::ZERO,
            batches: &batches,
        };
        let Small { nodes, history: _, ledger, force, findings, .. } = &mut self.small;
        findings.violations.clear();
        let mut context = Context::new(Time(5), EventId(1), nodes, ledger, force, findings);
        one_quorum_leader::on_leading(&leading, &self.seen, &mut context);
        committed_metadata::on_leading(&leading, &self.seen, &mut context);
        quorum_high_watermark::on_leading(&leading, &self.seen, &mut context);
        self.seen.record(&leading);
        self.small.found()
    }
}

#[test]
fn one_quorum_leader() {
    let mut quorum = Quorum::new();
    assert_eq!(quorum.leads(1, 1, true, "a1", None), [""; 0]);
    assert_eq!(quorum.leads(2, 2, true, "a1 b2", None), [""; 0]);
    assert_eq!(quorum.leads(2, 2, false, "a1 b2", Some(2)), [""; 0]);
    assert_eq!(quorum.leads(3, 2, true, "a1 b2", None), ["one-quorum-leader"]);
}

#[test]
fn committed_metadata() {
    let mut quorum = Quorum::new();
    assert_eq!(quorum.leads(1, 1, true, "a1 b1 c1", Some(2)), [""; 0]);
    // The third metadata record, `c`, was never committed, so the new quorum leader is allowed to lack it.
    assert_eq!(quorum.leads(2, 2, true, "a1 b1 d2", None), [""; 0]);
    assert_eq!(quorum.leads(3, 3, true, "a1 e3", None), ["committed-metadata"]);
    // A loss of committed metadata records is reported only once. After reporting it, the checkers replace their list
    // of committed records with the new quorum leader's log.
    assert_eq!(quorum.leads(1, 4, true, "a1 e3 f4", None), [""; 0]);
    // Committed metadata also counts as lost if a new quorum leader has a different record at the same offset.
    assert_eq!(quorum.leads(1, 4, false, "a1 e3 f4", Some(3)), [""; 0]);
    assert_eq!(quorum.leads(2, 5, true, "a1 g3 f4 h5", None), ["committed-metadata"]);
}

#[test]
fn quorum_high_watermark() {
    let mut quorum = Quorum::new();
    assert_eq!(quorum.leads(1, 1, true, "a1 b1 c1", Some(3)), [""; 0]);
    // A new leader of the metadata quorum has no high watermark at first. Later its high watermark exceeds that of the
    // previous leader. Neither is a violation.
    assert_eq!(quorum.leads(2, 2, true, "a1 b1 c1 d2", None), [""; 0]);
    assert_eq!(quorum.leads(2, 2, false, "a1 b1 c1 d2", Some(4)), [""; 0]);
    assert_eq!(quorum.leads(2, 2, false, "a1 b1 c1 d2", Some(3)), ["quorum-high-watermark"]);
}

#[test]
fn unfenced_isr() {
    let ids = |ids: &[i32]| -> Vec<BrokerId> { ids.iter().copied().map(BrokerId).collect() };
    for (situation, leader, isr, expected) in [
        ("no broker is fenced", 1, vec![1, 2], vec![]),
        ("a follower is fenced", 1, vec![1, 3], vec![3]),
        ("the leader is fenced and is the only member", 3, vec![3], vec![3]),
        ("the last member is fenced and there is no leader", -1, vec![3], vec![]),
        ("one of two members is fenced and there is no leader", -1, vec![1, 3], vec![3]),
    ] {
        let found =
            unfenced_isr::fenced_members(BrokerId(leader), &ids(&isr), |member| member == BrokerId(3));
        assert_eq!(found, ids(&expected), "{situation}");
    }
}
