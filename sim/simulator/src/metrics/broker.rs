//! The metrics that every broker has, whether or not the scenario limits its hardware with `machines`.

use super::Value;
use super::meter::Meter;
use crate::base::groups::GroupView;
use kafka::broker::Broker;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::era::Release;
use kafka::group::metadata::GroupState;
use kafka::log::batch::RecordBatch;
use kafka::messages::ApiKey;
use kafka::note::ReplicaNote;
use kafka::time::Time;

/// Whether `BytesOutPerSec` includes the bytes for followers (KIP-153).
const INCLUDES_FOLLOWERS: &[(Release, bool)] = &[(Release::FIRST, true), (Release::new_0(11, 0, 0), false)];
/// Whether a leader counts its ISR change even if the write to ZooKeeper fails.
const COUNTS_ATTEMPTS: &[(Release, bool)] = &[(Release::FIRST, true), (Release::new(2, 4, 0), false)];
/// Whether `UnderReplicatedPartitions` expects the replicas that a reassignment is adding to be in the ISR (KIP-352).
const EXPECTS_ADDING: &[(Release, bool)] = &[(Release::FIRST, true), (Release::new(2, 5, 0), false)];

/// The meters of a broker process.
#[derive(Clone, Default, Debug)]
pub(super) struct Meters {
    /// The ISR changes that the broker has made as leader. Those of the controller do not count.
    pub shrinks: Meter,
    pub expansions: Meter,
    /// The records that the broker has accepted as leader, including retries that were already in the log.
    pub messages_in: Meter,
    /// The bytes of the records in `messages_in`.
    pub bytes_in: Meter,
    /// The bytes that the broker has sent to consumers, including bytes that never arrived.
    pub bytes_out: Meter,
    /// The bytes that the broker has appended as follower.
    pub replication_in: Meter,
    /// The bytes that the broker has sent to followers, including bytes that never arrived.
    pub replication_out: Meter,
}

impl Meters {
    /// Counts the bytes of the records in a Fetch response, for a broker that started at `started`.
    pub fn on_fetched(
        &mut self,
        bytes: u64,
        is_for_follower: bool,
        release: Release,
        (started, now): (Time, Time),
    ) {
        if is_for_follower {
            self.replication_out.mark(bytes, started, now);
        }
        if !is_for_follower || release.look_up(INCLUDES_FOLLOWERS) == Some(&true) {
            self.bytes_out.mark(bytes, started, now);
        }
    }

    /// Counts what a replica has done, for a broker that started at `started`.
    pub fn on_note(&mut self, note: &ReplicaNote, release: Release, (started, now): (Time, Time)) {
        let counts_attempts = || release.look_up(COUNTS_ATTEMPTS) == Some(&true);
        match note {
            ReplicaNote::AppendedAsLeader { records, .. } => {
                self.messages_in.mark(records.count(), started, now);
                self.bytes_in.mark(records.size(), started, now);
            }
            ReplicaNote::DuplicateProduced { records, bytes, .. } => {
                self.messages_in.mark(*records, started, now);
                self.bytes_in.mark(*bytes, started, now);
            }
            ReplicaNote::AppendedAsFollower { batches, .. } => {
                self.replication_in.mark(batches.iter().map(RecordBatch::size).sum(), started, now);
            }
            ReplicaNote::IsrProposed { from, to, .. } if counts_attempts() => {
                let meter = if to.len() > from.len() { &mut self.expansions } else { &mut self.shrinks };
                meter.mark(1, started, now);
            }
            ReplicaNote::IsrShrunk { is_own: true, .. } if !counts_attempts() => {
                self.shrinks.mark(1, started, now)
            }
            ReplicaNote::IsrExpanded { is_own: true, .. } if !counts_attempts() => {
                self.expansions.mark(1, started, now)
            }
            _ => {}
        }
    }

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

/// Returns whether the ISR of a leader is smaller than its partition's replication factor.
fn is_under_replicated(view: &ReplicaView<'_>, release: Release) -> bool {
    let expects_adding = release.look_up(EXPECTS_ADDING) == Some(&true);
    let expected = view.replicas.iter().filter(|replica| expects_adding || !view.adding.contains(replica));
    view.isr.len() < expected.count()
}

/// Returns one of the metrics in [`super::OF_BROKERS`], for a broker that started at `started`.
pub(super) fn value(
    broker: &Broker,
    release: Release,
    meters: &Meters,
    (started, now): (Time, Time),
    name: &str,
) -> Value {
    let (what, attribute) = name.split_once('.').unwrap_or((name, "Value"));
    if let Some(meter) = meters.named(what) {
        return Value(Some(meter.attribute(attribute, now.since(started))));
    }
    let led = || {
        let all = broker.partitions().into_iter().filter_map(|partition| broker.replica(partition));
        all.filter(|view| view.role == Role::Leader)
    };
    // Kafka counts consumer groups and share groups in other metrics.
    let classic_groups = || {
        let is_share_group = |group: &GroupView<'_>| broker.groups().share_group(group.name()).is_some();
        GroupView::all(broker.groups())
            .filter(move |group| group.consumer.is_none() && !is_share_group(group))
    };
    let purgatory = if attribute == "Produce" { ApiKey::Produce } else { ApiKey::Fetch };
    let whole = |count: Option<u64>| Value(count.map(|count| count * 1000));
    let count = match what {
        "ActiveControllerCount" => usize::from(broker.controller_epoch().is_some()),
        "UnderReplicatedPartitions" => led().filter(|view| is_under_replicated(view, release)).count(),
        "UnderMinIsrPartitionCount" => led().filter(|view| view.isr.len() < view.min_insync_replicas).count(),
        "LastStableOffsetLag" => {
            let lags =
                led().map(|view| view.high_watermark - view.log.last_stable_offset(view.high_watermark));
            return whole(Some(lags.max().unwrap_or(0) as u64));
        }
        "OpenTransactions" => led().map(|view| view.log.open_transactions().count()).sum(),
        "PurgatorySize" => return whole(broker.purgatory_size(purgatory).map(|size| size as u64)),
        "NumDelayedOperations" => return whole(broker.delayed_operations(purgatory).map(|size| size as u64)),
        "NumGroups" => classic_groups().count(),
        "NumGroupsStable" => classic_groups().filter(|group| group.state() == GroupState::Stable).count(),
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
