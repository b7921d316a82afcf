//! `offset-retention`: a group coordinator deletes offsets and groups only when they are no longer in use.
//!
//! Each tombstone in `__consumer_offsets` is judged by the records before it.

use super::broker_step::Append;
use super::report::Report;
use crate::checkers::findings::{Part, Property, PropertyIndex, breach, exceptions};
use kafka::broker::replica::view::ReplicaView;
use kafka::collections::SortedMap;
use kafka::consumer::protocol::read_topics;
use kafka::era::Release;
use kafka::group::consumer_group::Subscription;
use kafka::group::consumer_group::records::Record as ConsumerRecord;
use kafka::group::records::{GroupMetadataValue, Key, OffsetAndMetadata};
use kafka::ids::{Offset, Topic, TopicId, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::records::{ControlRecord, TRANSACTIONAL};
use kafka::messages::Request;
use std::sync::Arc;

pub(crate) const INFO: Property = Property {
    name: "offset-retention",
    claim: "in a readable log, an offset expires only after offsets.retention.minutes, counted from its commit or \
         from when its classic group became empty, and not while a member subscribes to its topic or a transaction \
         has a newer one. A group expires only without members and offsets",
    broken: "a group coordinator deletes an offset or a group that is in use",
    source: "KIP-211, KIP-496",
    scope: "Brokers before 4.0 are not checked. In 4.0.0, a group's offsets in an open transaction do not count \
         (KAFKA-19163).",
    exceptions: Exception::ALL,
    ..Property::protocol(PropertyIndex::offset_retention, Part::Coordinators)
};

exceptions! {
    /// An offset may be deleted at any time if this broker has received a request to delete its group or offsets of
    /// that group, or if an operator has deleted a topic of its name.
    Deletion,
    /// A topic that a static member adds counts as subscribed only from the next generation of its classic group on.
    TopicOfStaticMember,
}

/// An offset commit in the log.
#[derive(Clone)]
pub(super) struct Commit {
    appended_at: Offset,
    pub value: OffsetAndMetadata,
    /// The id that the topic had when this coordinator appended the commit.
    pub topic_id: Option<TopicId>,
}

/// What the log says about one group.
#[derive(Clone, Default)]
pub(super) struct LoggedGroup {
    pub offsets: SortedMap<TopicPartition, Commit>,
    /// The commits of open transactions, by partition and producer id.
    pending: SortedMap<(TopicPartition, i64), Commit>,
    /// The latest record of a classic group, and the offset of the first record of its generation.
    pub classic: Option<(GroupMetadataValue, Offset)>,
    /// The topics that have a subscriber in the first record of the classic group's generation. A static member can
    /// rejoin with other topics in the same generation, and a coordinator does not update the group's topics then.
    classic_topics: Vec<Topic>,
    /// The members of a consumer group.
    members: SortedMap<Arc<str>, Arc<Subscription>>,
}

/// The contents of a partition of `__consumer_offsets`.
#[derive(Clone, Default)]
pub(super) struct OffsetsLog {
    pub groups: SortedMap<Arc<str>, LoggedGroup>,
    /// Whether [`may_refuse_appends`] has held for the partition.
    pub may_have_failed: bool,
}

/// The default of `max.message.bytes`. All batches of a coordinator are smaller.
const DEFAULT_MAX_MESSAGE_BYTES: u64 = 1_048_588;

/// Returns whether a leader may refuse the appends of its coordinator.
pub(super) fn may_refuse_appends(view: &ReplicaView<'_>) -> bool {
    view.isr.len() < view.min_insync_replicas
        || view.log.config().max_message_bytes < DEFAULT_MAX_MESSAGE_BYTES
}

impl OffsetsLog {
    pub fn on_batch(
        &mut self,
        batch: &RecordBatch,
        append: &mut Append<'_>,
        report: &mut Report<'_>,
    ) -> Option<()> {
        if let Some(marker) = ControlRecord::of(batch) {
            for group in self.groups.values_mut() {
                group.end_transaction(
                    batch.header.producer_id,
                    matches!(marker, ControlRecord::Commit { .. }),
                );
            }
            return Some(());
        }
        let producer_id = (batch.header.attributes & TRANSACTIONAL != 0).then_some(batch.header.producer_id);
        let records = batch.records().collect::<Result<Vec<_>, _>>().ok()?;
        // A change of a group's type, and the removal of a member, also write records that are no tombstones.
        let is_deletion = append.is_new && records.iter().all(|record| record.value.is_none());
        for record in records {
            let key = record.key?;
            match (Key::read(&key).ok()?, &record.value) {
                (Key::Offset { group, partition }, Some(value)) => {
                    let image = append.step.broker.metadata_image().filter(|_| append.is_new);
                    let topic_id = image.and_then(|image| image.topic_ids.get(&partition.topic)).copied();
                    let commit = Commit {
                        appended_at: record.offset,
                        value: OffsetAndMetadata::read(value).ok()?,
                        topic_id,
                    };
                    note_stored(&group, partition, producer_id, &commit, append);
                    let group = self.groups.entry(group).or_default();
                    match producer_id {
                        Some(producer_id) => group.pending.insert((partition, producer_id), commit),
                        None => group.offsets.insert(partition, commit),
                    };
                }
                (Key::Offset { group: name, partition }, None) => {
                    let Some(group) = self.groups.get_mut(&name) else { continue };
                    let is_deleted = || {
                        append.step.deleted_groups.contains(&name) || append.step.may_be_deleted(partition)
                    };
                    if append.is_new
                        && let Some(objection) = group.objection_to_expiry(&name, partition, append, report)
                        && !report.excuses(Exception::Deletion, is_deleted())
                    {
                        let deed = breach!({ partition, group: &name },
                            "deletes the offset of group {group} for {partition}, although {objection}");
                        report.add_under(append.partition, &INFO, deed);
                    }
                    group.offsets.remove(&partition);
                    group.pending.retain(|(of, _), _| *of != partition);
                }
                (Key::Group { group }, Some(value)) => {
                    let value = GroupMetadataValue::read(value).ok()?;
                    self.groups.entry(group).or_default().on_classic_record(value, record.offset);
                }
                (Key::Group { group: name }, None) => {
                    let Some(group) = self.groups.get_mut(&name) else { continue };
                    if is_deletion {
                        group.check_deletion(&name, append, report);
                    }
                    group.classic = None;
                }
                (Key::Unknown { .. }, value) => {
                    let Some((name, record)) = ConsumerRecord::read(&key, value.as_ref()).ok()? else {
                        continue;
                    };
                    let group = self.groups.entry(name.clone()).or_default();
                    if is_deletion
                        && matches!(record, ConsumerRecord::Subscription(..) | ConsumerRecord::Epoch(_))
                    {
                        group.check_deletion(&name, append, report);
                    }
                    if let ConsumerRecord::Subscription(member, subscription) = record {
                        match subscription {
                            Some(subscription) => group.members.insert(member, subscription),
                            None => group.members.remove(&member),
                        };
                    }
                }
            }
        }
        Some(())
    }
}

/// Notes the position of a commit's record in the waiting requests that ask for that commit.
fn note_stored(
    group: &Arc<str>,
    partition: TopicPartition,
    producer_id: Option<i64>,
    commit: &Commit,
    append: &mut Append<'_>,
) {
    for waiting in append.waiting.iter_mut() {
        let asked = match &waiting.request {
            Request::OffsetCommit(it) if it.group == *group && producer_id.is_none() => &it.partitions,
            Request::TxnOffsetCommit(it)
                if it.group.group == *group && producer_id == Some(it.producer.0) =>
            {
                &it.partitions
            }
            _ => continue,
        };
        if asked.iter().any(|it| it.partition == partition && it.offset == commit.value.offset) {
            waiting.stored_at.get_or_insert(commit.appended_at);
        }
    }
}

impl LoggedGroup {
    pub fn is_pending(&self, partition: TopicPartition) -> bool {
        self.pending.keys().any(|(of, _)| *of == partition)
    }

    fn on_classic_record(&mut self, value: GroupMetadataValue, offset: Offset) {
        let same_generation = self.classic.take().filter(|(before, _)| before.generation == value.generation);
        if let Some((_, since)) = same_generation {
            self.classic = Some((value, since));
            return;
        }
        self.classic_topics.clear();
        for member in &value.members {
            self.classic_topics
                .extend(read_topics(&member.subscription, Topic::existing).unwrap_or_default());
        }
        self.classic = Some((value, offset));
    }

    fn end_transaction(&mut self, producer_id: i64, is_commit: bool) {
        self.pending.retain(|(partition, of), commit| {
            let is_newest = self.offsets.get(partition).is_none_or(|it| it.appended_at < commit.appended_at);
            if *of == producer_id && is_commit && is_newest {
                self.offsets.insert(*partition, commit.clone());
            }
            *of != producer_id
        });
    }

    /// Returns whether a member subscribes to a topic. A classic group changes before its record is written, and even
    /// if that fails, so a member counts only if the coordinator also has it in the logged generation.
    fn has_subscriber(&self, name: &str, topic: Topic, append: &Append<'_>, report: &mut Report<'_>) -> bool {
        let groups = append.step.broker.groups();
        if groups.consumer_group(name).is_some() {
            return self.members.values().any(|it| it.topics.contains(topic.name()));
        }
        let (Some((logged, _)), Some(group)) = (&self.classic, groups.group(name)) else { return false };
        let mut members = logged.members.iter().filter(|it| group.has(&it.member));
        logged.generation == group.generation
            && members.any(|it| {
                read_topics(&it.subscription, Topic::existing).is_ok_and(|all| all.contains(&topic))
            })
            && !report.excuses(Exception::TopicOfStaticMember, !self.classic_topics.contains(&topic))
    }

    fn objection_to_expiry(
        &self,
        name: &str,
        partition: TopicPartition,
        append: &Append<'_>,
        report: &mut Report<'_>,
    ) -> Option<&'static str> {
        let step = append.step;
        if self.is_pending(partition) {
            return Some("an open transaction has a commit for it");
        }
        if self.has_subscriber(name, partition.topic, append, report) {
            return Some("a member subscribes to that topic");
        }
        let commit = &self.offsets.get(&partition)?.value;
        let retention = step.broker.groups().offsets_retention().millis() as i64;
        let classic =
            self.classic.as_ref().map(|(logged, _)| logged).filter(|it| !it.protocol_type.is_empty());
        let since = match classic.map(|it| (it.members.is_empty(), it.state_timestamp)) {
            Some((true, Some(emptied_at))) => emptied_at,
            // The record that the group is empty may have failed, and a commit from outside may have followed it.
            Some((false, Some(changed_at))) => changed_at.min(commit.commit_timestamp),
            _ => commit.commit_timestamp,
        };
        let expires_at = commit.expire_timestamp.map_or(since.0 + retention, |at| at.0);
        (step.latest_millis < expires_at).then_some("its retention time is not over")
    }

    fn check_deletion(&self, name: &str, append: &Append<'_>, report: &mut Report<'_>) {
        let step = append.step;
        let awaits_transactions = step.finished.era.release.is_in(&[(Release::new(4, 0, 1), Release::NEXT)]);
        let has_classic_members =
            step.broker.groups().group(name).is_some_and(|group| !group.members.is_empty());
        let objection = if !self.members.is_empty() || has_classic_members {
            "members"
        } else if !self.offsets.is_empty() {
            "committed offsets"
        } else if !self.pending.is_empty() && awaits_transactions {
            "offsets in an open transaction"
        } else {
            return;
        };
        let deed = breach!({ group: name }, "deletes group {group}, although it has {objection}");
        report.add_under(append.partition, &INFO, deed);
    }
}
