//! Finds the times in which a partition needed a new leader, but the cluster could not elect one.

use super::Context;
use crate::base::nodes::Process;
use kafka::collections::{Collect, SortedSet};
use kafka::ids::NodeId;
use kafka::time::{Micros, Time};
use std::fmt;

/// How long elections must have been impossible, for the reason to be reported.
const SHORTEST: Micros = Micros(1_000_000);

/// The reason why a cluster cannot elect partition leaders.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum NoElection {
    BrokersDown,
    ZooKeeperDown,
    /// No voter of the KRaft quorum can reach more than `connected` running voters, including itself.
    NoMajority {
        connected: usize,
        voters: usize,
    },
}

impl NoElection {
    /// Returns the reason why the cluster cannot elect a leader now, if there is one.
    pub(super) fn of(context: Context<'_>) -> Option<NoElection> {
        let nodes = context.nodes;
        if !nodes.broker_nodes().any(|(_, node)| context.runs(node)) {
            return Some(NoElection::BrokersDown);
        }
        if nodes.has_zookeeper() {
            let index = nodes.slots.iter().position(|slot| matches!(*slot.process, Process::ZooKeeper(_)))?;
            return (!context.runs(NodeId(index as u16))).then_some(NoElection::ZooKeeperDown);
        }
        // Controllers can disagree about the voters. The quorum works if it has a majority in the view of any of them.
        let views = nodes.controllers().filter_map(|(node, _)| {
            let voters = nodes.slot(node).process.as_controller()?.1.voters();
            let is_connected = |voter: NodeId| {
                context.runs(node)
                    && context.runs(voter)
                    && (voter == node || context.can_communicate(node, voter))
            };
            let connected = voters.iter().filter(|voter| is_connected(voter.node)).count();
            voters.iter().any(|voter| voter.node == node).then_some((
                connected * 2 > voters.len(),
                connected,
                voters.len(),
            ))
        });
        let (has_majority, connected, voters) = views.max()?;
        (!has_majority).then_some(NoElection::NoMajority { connected, voters })
    }
}

impl fmt::Display for NoElection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            NoElection::BrokersDown => f.write_str("every broker is down or frozen"),
            NoElection::ZooKeeperDown => f.write_str("ZooKeeper is not running, so no leader can be elected"),
            NoElection::NoMajority { connected, voters } => write!(
                f,
                "the KRaft quorum has no majority ({connected} of {voters} voters, and it needs {}), so no leader can \
                 be elected",
                voters / 2 + 1
            ),
        }
    }
}

/// The reasons why elections were impossible while a partition had no leader.
#[derive(Clone, Default, Debug)]
pub(super) struct BlockedElections {
    current: Option<(NoElection, Time)>,
    past: SortedSet<NoElection>,
}

impl BlockedElections {
    pub fn set(&mut self, reason: Option<NoElection>, now: Time) {
        if self.current.map(|(current, _)| current) != reason {
            self.past.extend(self.lasting(now));
            self.current = reason.map(|reason| (reason, now));
        }
    }

    fn lasting(&self, now: Time) -> Option<NoElection> {
        self.current.filter(|(_, since)| now.since(*since) >= SHORTEST).map(|(reason, _)| reason)
    }

    pub fn all(&self, now: Time) -> SortedSet<NoElection> {
        self.past.iter().copied().chain(self.lasting(now)).collect_set()
    }
}
