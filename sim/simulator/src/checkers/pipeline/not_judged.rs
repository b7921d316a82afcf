//! Finds the partitions in which a property of retention or compaction had nothing to check, or could not be checked.
//! The absence of a violation says nothing about such a partition, so the summary of the run lists it.
//!
//! Only the partitions of non-internal topics are listed, and only if the topic is compacted or its retention limits
//! differ from Kafka's defaults.
//!
//! The property `isr-refills` is listed for a partition in which a replication throttle keeps a replica out of the ISR.
//! After an upgrade or a downgrade, the invariants that only one of the releases has are listed for every partition.
//! `whole-transaction` is listed for an internal partition whose missing records prevent the check of offsets.

use super::state::Checks;
use crate::base::nodes::Nodes;
use crate::checkers::properties::{
    committed_metadata, compacted_replicas_agree, compaction_keeps_latest, isr_refills, one_quorum_leader,
    protocols, quorum_high_watermark, retention_allows, unfenced_isr, whole_transaction,
};
use crate::history::accounts::transactions::CoordinatorLogs;
use crate::history::observation::cleanup::CleanupHistory;
use crate::history::observation::committed_log::CommittedLog;
use kafka::collections::Collect;
use kafka::config::TopicConfig;
use kafka::coordinator::is_internal;
use kafka::ids::TopicPartition;
use kafka::time::{Micros, Time};

/// Kafka's default for `retention.ms`, which is 7 days in every release.
const DEFAULT_RETENTION: Micros = Micros::from_millis(7 * 24 * 3_600_000);

/// The properties that say nothing about a cluster with ZooKeeper.
const OF_KRAFT: [&str; 4] = [
    one_quorum_leader::INFO.name,
    committed_metadata::INFO.name,
    quorum_high_watermark::INFO.name,
    unfenced_isr::INFO.name,
];

const NOTHING_COMPACTED: &str = "compaction removed no records";

/// A property that a run did not check in one partition.
pub struct NotJudged {
    /// The name of the property.
    pub property: &'static str,
    /// The partition in which the property was not checked.
    pub partition: TopicPartition,
    /// Why the property was not checked.
    pub reason: &'static str,
}

impl Checks {
    /// Returns the properties that a run which ended at the time `now` did not check, by partition.
    pub fn not_judged(&self, nodes: &Nodes, now: Time) -> Vec<NotJudged> {
        let (mut all, untouched) = (Vec::new(), CleanupHistory::default());
        for committed_log in self
            .history
            .committed_logs()
            .filter(|committed_log| !is_internal(committed_log.partition.topic.name()))
        {
            let partition = committed_log.partition;
            let cleanup = self.history.cleanups.get(partition).unwrap_or(&untouched);
            let replicas = nodes.brokers().filter_map(|(_, broker)| nodes.replica(broker, partition));
            let configs: Vec<&TopicConfig> = replicas.map(|view| view.log.config()).collect();
            // If no replica is running, only the topic's own settings in the cluster metadata are known.
            let settings = configs.is_empty().then(|| nodes.control_plane().topic_settings(partition.topic));
            let settings = settings.unwrap_or_default();
            let has_retention = configs.iter().any(|config| has_own_retention(config))
                || settings.iter().any(|(name, value)| name.starts_with("retention.") && value != "-1");
            let is_compacted = configs.iter().any(|config| config.cleanup.compact)
                || settings.get("cleanup.policy").is_some_and(|policy| policy.contains("compact"));
            let mut add = |property, reason: Option<&'static str>| {
                let is_violated = self
                    .violations()
                    .iter()
                    .any(|one| (one.property, one.partition) == (property, partition));
                all.extend(reason.filter(|_| !is_violated).map(|reason| NotJudged {
                    property,
                    partition,
                    reason,
                }));
            };
            for property in self
                .judge
                .release_dependent
                .iter()
                .filter(|name| !(nodes.has_zookeeper() && OF_KRAFT.contains(name)))
                .filter(|name| {
                    !name.starts_with("share-") || self.shared_partitions().any(|(of, _)| of == partition)
                })
            {
                add(property, Some("not guaranteed in every release of this run"));
            }
            for info in protocols::checked(&self.judge.force) {
                add(info.name, protocols::why_not_checked(info, nodes));
            }
            add(isr_refills::INFO.name, why_isr_is_throttled(partition, nodes, now));
            if has_retention {
                add(
                    retention_allows::INFO.name,
                    cleanup.expired.is_empty().then_some("retention deleted no records"),
                );
            }
            if cleanup.is_compacted() || is_compacted {
                add(compaction_keeps_latest::INFO.name, why_compaction_is_unchecked(cleanup));
                add(
                    compacted_replicas_agree::INFO.name,
                    why_replicas_are_not_compared(committed_log, cleanup),
                );
            }
        }
        let transactions = &self.ledger.transactions;
        let keys = transactions.with_offsets().flat_map(|transaction| transaction.offsets.keys());
        let groups = keys.map(|(group, _)| &**group).collect_set();
        let loss = groups.iter().find_map(|group| {
            CoordinatorLogs::of(group, transactions, &self.history, nodes).loss_behind_offsets()
        });
        all.extend(loss.map(|partition| NotJudged {
            property: whole_transaction::INFO.name,
            partition,
            reason: "records were lost or deleted, so the offsets of transactions were not checked",
        }));
        all
    }
}

/// Returns why `isr-refills` was not checked for a replica of a partition, if a replication throttle is the reason.
fn why_isr_is_throttled(partition: TopicPartition, nodes: &Nodes, now: Time) -> Option<&'static str> {
    let metadata = nodes.control_plane();
    let (state, _) = metadata.partition_state(partition)?;
    let mut outside = metadata.assignment(partition).iter().filter(|broker| !state.isr.contains(broker));
    outside.any(|broker| nodes.is_throttled(partition, *broker, now)).then(|| {
        match metadata.adding(partition) {
            Some(_) => "the reassignment has NOT FINISHED: a throttle holds back a replica",
            None => "a throttle keeps a replica out of the ISR",
        }
    })
}

/// Returns whether a topic has a retention limit other than Kafka's default.
fn has_own_retention(config: &TopicConfig) -> bool {
    config.cleanup.delete
        && (config.retention_bytes.is_some()
            || config.retention_ms.is_some_and(|limit| limit != DEFAULT_RETENTION))
}

fn has_compaction_removed_records(cleanup: &CleanupHistory) -> bool {
    !cleanup.cleaned.is_empty() || !cleanup.compacted.is_empty()
}

/// Returns why `compaction-keeps-latest` was not checked in a partition, or `None` if it was.
fn why_compaction_is_unchecked(cleanup: &CleanupHistory) -> Option<&'static str> {
    if cleanup.was_compaction_checked {
        None
    } else if has_compaction_removed_records(cleanup) {
        Some("the compacted batches could not be read")
    } else {
        Some(NOTHING_COMPACTED)
    }
}

/// Returns why `compacted-replicas-agree` was not checked in a partition at the end of the run, or `None` if it was.
fn why_replicas_are_not_compared(
    committed_log: &CommittedLog,
    cleanup: &CleanupHistory,
) -> Option<&'static str> {
    if !has_compaction_removed_records(cleanup) {
        Some(NOTHING_COMPACTED)
    } else if let Some(exception) = compacted_replicas_agree::exception(committed_log) {
        Some(exception)
    } else if cleanup.cleaned.is_empty() {
        Some("the compacted batches were deleted")
    } else if committed_log.current_leader().is_none() {
        Some("there is no leader")
    } else {
        (!cleanup.were_replicas_compared).then_some("no in-sync follower could be compared with the leader")
    }
}
