//! Tests of the checkers of the controller's partition states.

use super::*;
use kafka::ids::ControllerEpoch;
use simulator::history::observation::committed_log::StateChange;

fn ids(ids: &[i32]) -> Vec<BrokerId> {
    ids.iter().copied().map(BrokerId).collect()
}

impl Small {
    fn state(&mut self, change: &StateChange) -> Vec<&'static str> {
        let Small { nodes, history, ledger, force, findings, .. } = self;
        findings.violations.clear();
        let mut context = Context::new(Time(5), EventId(1), nodes, ledger, force, findings);
        let committed_log = history.committed_log_mut(partition());
        one_active_controller::on_state(change, committed_log, &mut context);
        isr_subset::on_state(committed_log, &[], &mut context);
        self.found()
    }
}

/// Returns test input for the checkers: a change of the partition state that the active controller made in controller
/// epoch 4.
fn change() -> StateChange {
    StateChange {
        partition: partition(),
        by_controller: true,
        controller_epoch: ControllerEpoch(4),
        newest_controller: ControllerEpoch(4),
        entered: Vec::new(),
    }
}

#[test]
fn one_active_controller() {
    let mut small = Small::new(["a0", "a0", "a0"], 0, 1).commit("a0");
    assert_eq!(small.state(&change()), [""; 0]);
    let deposed = StateChange { controller_epoch: ControllerEpoch(3), ..change() };
    assert_eq!(small.state(&deposed), ["one-active-controller"]);
    // The partition state has an old controller epoch, but was written by the partition leader. That is not a
    // violation: a leader that changes the ISR keeps the epoch of the controller that elected it.
    assert_eq!(small.state(&StateChange { by_controller: false, ..deposed }), [""; 0]);
}

#[test]
fn isr_subset() {
    for (leader, isr, assigned, broken) in [
        (1, vec![1, 2, 3], vec![1, 2, 3], false),
        (1, vec![1, 2, 9], vec![1, 2, 3], true),
        // In this test case, broker 9 may be in the ISR because it is in the replica assignment. That happens while a
        // reassignment adds or removes the broker.
        (1, vec![1, 2, 9], vec![1, 2, 3, 9], false),
        (2, vec![1, 3], vec![1, 2, 3], true),
        // In the next two test cases the partition has no leader (leader id -1). Neither is a violation, even with an
        // empty ISR.
        (-1, vec![1, 3], vec![1, 2, 3], false),
        (-1, vec![], vec![1, 2, 3], false),
        // The partition has no assigned replicas because its topic is being deleted. A non-empty ISR is then not a
        // violation.
        (1, vec![1, 2], vec![], false),
    ] {
        let mut small = Small::new(["a0", "a0", "a0"], 0, 1).commit("a0");
        let state = small.committed_log().state.as_mut().expect("a state");
        (state.leader, state.isr, state.assigned) = (BrokerId(leader), ids(&isr), ids(&assigned));
        let found = small.state(&change());
        assert_eq!(!found.is_empty(), broken, "leader {leader}, ISR {isr:?} of {assigned:?}: {found:?}");
        assert!(found.iter().all(|name| *name == "isr-subset"));
    }
}

#[test]
fn isr_subset_excuses_only_the_replicas_of_a_cancelled_reassignment() {
    let mut small = Small::new(["a0", "a0", "a0"], 0, 1).commit("a0");
    let state = small.committed_log().state.as_mut().expect("a state");
    (state.leader, state.isr, state.assigned) = (BrokerId(1), ids(&[1, 9]), ids(&[1, 2, 3]));
    assert!(isr_subset::problem(state, &ids(&[9])).is_none());
    assert!(isr_subset::problem(state, &ids(&[8])).is_some());
}

#[test]
fn eligible_isr() {
    let known = |member: BrokerId| member != BrokerId(3);
    assert_eq!(eligible_isr::ineligible(&ids(&[2, 3]), known), Some(BrokerId(3)));
    assert_eq!(eligible_isr::ineligible(&ids(&[1, 2]), known), None);
}
