//! The metrics that every broker has, whether or not the scenario limits its hardware with `machines`.

use super::Value;
use super::meter::Meter;
use crate::base::groups::GroupView;
use kafka::broker::Broker;
use kafka::broker::replica::view::Role;
use kafka::group::metadata::GroupState;
use kafka::messages::ApiKey;
use kafka::time::Time;

/// The meters of a broker process.
#[derive(Clone, Default, Debug)]
pub(super) struct Meters {
    pub shrinks: Meter,
    pub expansions: Meter,
    /// The records that the broker has appended as leader.
    pub messages_in: Meter,
    /// The bytes that the broker has appended as leader.
    pub bytes_in: Meter,
    /// The bytes that the broker has sent to consumers, including bytes that never arrived.
    pub bytes_out: Meter,
    /// The bytes that the broker has appended as follower.
    pub replication_in: Meter,
    /// The bytes that the broker has sent to followers, including bytes that never arrived.
    pub replication_out: Meter,
}

impl Meters {
    /// Returns the meter that has this name in Kafka.
    pub fn named(&self, name: &str) -> Option<Meter> {
        Some(match name {
            "IsrShrinksPerSec" => self.shrinks,
            "IsrExpandsPerSec" => self.expansions,
            "MessagesInPerSec" => self.messages_in,
            "BytesInPerSec" => self.bytes_in,
            "BytesOutPerSec" => self.bytes_out,
            "ReplicationBytesInPerSec" => self.replication_in,
            "ReplicationBytesOutPerSec" => self.replication_out,
            _ => return None,
        })
    }
}

/// Returns one of the metrics in [`super::OF_BROKERS`], for a broker that started at `started`.
pub(super) fn value(broker: &Broker, meters: &Meters, started: Time, now: Time, name: &str) -> Value {
    let (what, attribute) = name.split_once('.').unwrap_or((name, "Value"));
    if let Some(meter) = meters.named(what) {
        return Value(Some(meter.attribute(attribute, now.since(started))));
    }
    let led = || {
        let all = broker.partitions().into_iter().filter_map(|partition| broker.replica(partition));
        all.filter(|view| view.role == Role::Leader)
    };
    let purgatory = if attribute == "Produce" { ApiKey::Produce } else { ApiKey::Fetch };
    let whole = |count: Option<u64>| Value(count.map(|count| count * 1000));
    let count = match what {
        "ActiveControllerCount" => usize::from(broker.controller_epoch().is_some()),
        "UnderReplicatedPartitions" => led().filter(|view| view.isr.len() <= view.followers.len()).count(),
        "UnderMinIsrPartitionCount" => led().filter(|view| view.isr.len() < view.min_insync_replicas).count(),
        "LastStableOffsetLag" => {
            let lags =
                led().map(|view| view.high_watermark - view.log.last_stable_offset(view.high_watermark));
            return whole(Some(lags.max().unwrap_or(0) as u64));
        }
        "OpenTransactions" => led().map(|view| view.log.open_transactions().count()).sum(),
        "PurgatorySize" => return whole(broker.purgatory_size(purgatory).map(|size| size as u64)),
        "NumDelayedOperations" => return whole(broker.delayed_operations(purgatory).map(|size| size as u64)),
        "NumGroups" => broker.groups().groups().count(),
        "NumGroupsStable" => {
            GroupView::all(broker.groups()).filter(|group| group.state() == GroupState::Stable).count()
        }
        "NumOffsets" => broker.groups().groups().map(|group| group.offsets.len()).sum(),
        "OfflineLogDirectoryCount" => broker.offline_directories().count(),
        "uncleanable-partitions-count" => {
            broker.partitions().into_iter().filter(|partition| broker.is_uncleanable(*partition)).count()
        }
        "DeadThreadCount" => broker.dead_cleaner_threads() as usize,
        "max-dirty-percent" => return whole(broker.max_dirty_percent()),
        "time-since-last-run-ms" => {
            return whole(broker.last_cleaner_run(now).map(|at| now.since(at).millis()));
        }
        other => unreachable!("metric {other} is listed but not implemented"),
    };
    whole(Some(count as u64))
}
