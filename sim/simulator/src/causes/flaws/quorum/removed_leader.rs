//! The known flaw `removed-leader`: the metadata quorum never elects a leader.

use crate::causes::flaws::prelude::*;
use crate::language::grammar::step::Step;
use kafka::raft::client::RaftClient;

pub const FLAW: Known = Known {
    name: "removed-leader",
    source: "KIP-853",
    about: "A quorum leader that has removed itself from the voters never becomes a candidate again, even if no other \
        voter has the change. A voter that still needs its vote does not get it, because its own log is shorter.",
    end: End::Never,
    subject: Subject::Electing,
    violates: &["metadata-arrives", "leader-arrives", "isr-refills", "operations-finish"],
    evidence: Evidence::marked(
        &[],
        "At {millis} ms {node} removed itself from the voters. No remaining voter has copied that change.",
    )
    .only_if(blocks_the_election)
    .explaining(&["metadata-arrives", "leader-arrives", "isr-refills", "operations-finish"]),
    without: |case| without_steps(case, |step| matches!(step, Step::RemoveVoter(_))),
};

pub const DETAILS: Details = Details {
    consequence: "the metadata quorum never elects a leader",
    needs: "the removal of the leader of two voters",
    clusters: "KRaft, dynamic voters",
    description: "The leader of a quorum of two voters appends the record that removes it, and loses its leadership \
        before the other voter has fetched that record. The former leader is an observer according to its log, so it \
        does not become a candidate. The other voter needs both votes, and is refused because its log is shorter.",
    source: "`KafkaRaftClient.pollUnattached` starts an election only if the node is in the last voter set of its \
        log, whether or not that set is committed (4.3.0).",
    scenarios: &["quorum/removed-leader-blocks-election"],
    prevention: "to go from two voters to one, remove the follower.",
    test: "the plan without its removals of voters. At the end of the failing run, no controller may be active, and \
        each remaining voter must still count the former leader as one of two voters.",
    real_remark: None,
};

/// Returns whether the marking controller is an observer according to its own log, while the voter that it has left
/// cannot be elected without it.
fn blocks_the_election(mark: &Mark, _: &Finding, world: &World) -> bool {
    let raft_of = |node| world.nodes.quorum_controller(node).map(|(_, raft)| raft);
    let needs_its_vote = |raft: &RaftClient| {
        raft.voters().len() == 2 && raft.voters().iter().any(|voter| voter.node == mark.node)
    };
    let Some(removed) = raft_of(mark.node) else { return false };
    world.nodes.active_controller().is_none()
        && !removed.is_voter()
        && removed.voters().iter().all(|voter| raft_of(voter.node).is_some_and(needs_its_vote))
}
