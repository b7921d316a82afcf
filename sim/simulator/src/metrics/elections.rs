//! The meter `UncleanLeaderElectionsPerSec`.
//!
//! With ZooKeeper, every broker has the meter, and counts the elections that it holds as the controller. With KRaft,
//! the controllers have it from 3.9 on. Each of them counts the elections that are committed after it has caught up.

use super::Value;
use super::meter::Meter;
use crate::base::nodes::{NodeSlot, Process};
use kafka::era::Release;
use kafka::quorum::QuorumController;
use kafka::raft::client::RaftClient;
use kafka::time::Time;

/// The names of the meter's attributes.
pub(crate) const NAMES: &[&str] = &[
    "UncleanLeaderElectionsPerSec.Count",
    "UncleanLeaderElectionsPerSec.MeanRate",
    "UncleanLeaderElectionsPerSec.OneMinuteRate",
];

/// Returns whether the KRaft controllers of a release have the meter.
pub(crate) fn is_in_kraft(release: Release) -> bool {
    const HAS_METER: &[(Release, bool)] = &[(Release::FIRST, false), (Release::new(3, 9, 0), true)];
    release.look_up(HAS_METER) == Some(&true)
}

/// Returns whether a node has the meter.
pub(super) fn is_reported_by(slot: &NodeSlot) -> bool {
    match &*slot.process {
        Process::Broker(broker) if broker.metadata_log().is_none() => true,
        process => process.as_controller().is_some() && is_in_kraft(slot.era.release),
    }
}

/// The unclean leader elections that one process has counted.
#[derive(Clone, Default, Debug)]
pub(super) struct UncleanElections {
    meter: Meter,
    /// The number of elections that a KRaft controller had replayed at the last update. `None` until it has caught up.
    replayed: Option<u64>,
}

impl UncleanElections {
    /// Counts an election of a ZooKeeper controller, whose process started at `started`.
    pub fn count(&mut self, started: Time, now: Time) {
        self.meter.mark(1, started, now);
    }

    /// Counts the elections that a KRaft controller has replayed since the previous call.
    pub fn update(&mut self, controller: &QuorumController, raft: &RaftClient, started: Time, now: Time) {
        let total = controller.unclean_elections();
        match self.replayed {
            Some(before) if total > before => self.meter.mark(total - before, started, now),
            Some(_) => {}
            None if raft.high_watermark().is_some_and(|end| controller.committed_to() + 1 >= end) => {}
            None => return,
        }
        self.replayed = Some(total);
    }

    /// Returns the value of one of the metrics in [`NAMES`].
    pub fn value(&self, name: &str, started: Time, now: Time) -> Value {
        let (_, attribute) = name.split_once('.').expect("the name of a meter has an attribute");
        Value(Some(self.meter.attribute(attribute, now.since(started))))
    }
}
