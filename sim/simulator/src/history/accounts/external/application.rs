//! The ids of the records that the user's application has written, and what its tests have reported about them.

use super::application_account::Place;
use super::fail_on::FailOn;
use super::record_id::{Ids, RecordId};
use super::reports::{ApplicationReport, BYTES_PER_ID, Reports};
use kafka::collections::SortedMap;
use kafka::command::SendId;
use kafka::consumer::protocol;
use kafka::ids::{Topic, TopicPartition};
use kafka::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use kafka::messages::join_group::JoinGroupRequest;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

/// The most memory for the ids of deleted records, in bytes. The oldest ids are forgotten first.
const MOST_DELETED_BYTES: usize = 64 << 20;

/// The most memory for the ids of deleted records while the server has reached its memory limit.
const MOST_DELETED_BYTES_IF_FULL: usize = 1 << 20;

/// The ids of the records that external clients have written, and the ids that tests have reported.
#[derive(Clone, Default, Debug)]
pub struct Application {
    /// The part of a record that holds its id.
    pub record_id: Option<RecordId>,
    /// The ids in each acknowledged batch of the ledger.
    pub(crate) ids: Arc<SortedMap<SendId, Ids>>,
    /// The record ids of each acknowledged batch that was deleted on purpose, oldest first. If consumers had to process
    /// the batch, its entry also has the partition and offset of its first record.
    pub(crate) deleted: Arc<VecDeque<(Option<Place>, Ids)>>,
    deleted_bytes: usize,
    /// Whether the server has reached its memory limit.
    is_memory_full: bool,
    /// Whether the ids of some deleted records have been forgotten.
    pub(crate) has_forgotten: bool,
    /// The reports so far. `None` before the first one.
    pub(crate) reports: Option<Arc<Reports>>,
    /// The findings that fail the verdict in addition to losses.
    pub fail_on: BTreeSet<FailOn>,
    /// The topics that each group has ever subscribed to.
    pub(crate) subscriptions: SortedMap<Arc<str>, BTreeSet<Topic>>,
    /// Whether a worker of Kafka Connect has joined a group.
    pub(crate) has_connect: bool,
}

fn size(ids: &Ids) -> usize {
    BYTES_PER_ID + ids.iter().map(|id| BYTES_PER_ID + id.as_ref().map_or(0, |id| id.len())).sum::<usize>()
}

impl Application {
    /// Stores the ids of an acknowledged batch.
    pub(crate) fn keep_ids(&mut self, send: SendId, ids: Option<Ids>) {
        if let Some(ids) = ids {
            Arc::make_mut(&mut self.ids).insert(send, ids);
        }
    }

    /// Keeps the record ids of a batch that was deleted on purpose and is being removed from the ledger. `place` is the
    /// partition and offset of the batch, or `None` if no consumer had to process it.
    pub(crate) fn on_deleted(&mut self, send: SendId, place: Option<Place>) {
        let ids = Arc::make_mut(&mut self.ids).remove(&send);
        self.keep_deleted(place, ids);
    }

    /// Stores the ids of an acknowledged batch that was deleted on purpose.
    pub(crate) fn keep_deleted(&mut self, place: Option<Place>, ids: Option<Ids>) {
        let Some(ids) = ids else { return };
        self.deleted_bytes += size(&ids);
        Arc::make_mut(&mut self.deleted).push_back((place, ids));
        self.forget_oldest_deleted();
    }

    fn forget_oldest_deleted(&mut self) {
        let most = if self.is_memory_full { MOST_DELETED_BYTES_IF_FULL } else { MOST_DELETED_BYTES };
        while self.deleted_bytes > most
            && let Some((_, oldest)) = Arc::make_mut(&mut self.deleted).pop_front()
        {
            self.deleted_bytes -= size(&oldest);
            self.has_forgotten = true;
        }
    }

    /// Stores what a new member of a group subscribes to.
    pub(crate) fn on_join(&mut self, join: &JoinGroupRequest) {
        self.has_connect |= &*join.protocol_type == "connect";
        let topics = self.subscriptions.entry(Arc::clone(&join.group)).or_default();
        if let ("consumer", Some((_, subscription))) = (&*join.protocol_type, join.protocols.first()) {
            topics.extend(protocol::read_topics(subscription, Topic::existing).unwrap_or_default());
        }
    }

    /// Stores the topics that a member of a consumer group names.
    pub(crate) fn on_heartbeat(&mut self, heartbeat: &ConsumerGroupHeartbeatRequest) {
        if let Some(names) = &heartbeat.topics {
            let topics = self.subscriptions.entry(Arc::clone(&heartbeat.group)).or_default();
            topics.extend(names.iter().filter_map(|name| Topic::existing(name)));
        }
    }

    /// Stores that no consumer has to process the records of a deleted partition.
    pub(crate) fn topic_is_deleted(&mut self, partition: TopicPartition) {
        for (place, _) in Arc::make_mut(&mut self.deleted) {
            place.take_if(|(of, _)| *of == partition);
        }
    }

    /// Stores whether the server has reached its memory limit. If so, the ids of most deleted records are forgotten.
    pub fn set_memory_full(&mut self, is_full: bool) {
        self.is_memory_full = is_full;
        self.forget_oldest_deleted();
    }

    /// Returns the id of a record in an acknowledged batch. `index` is the position of the record in the batch.
    pub fn record_id_in(&self, send: SendId, index: usize) -> Option<&str> {
        self.ids.get(&send)?.get(index)?.as_deref()
    }

    /// Adds a report of the application to the earlier ones. An invalid report changes nothing.
    pub fn add_report(&mut self, json: &str) -> Result<(), String> {
        if self.record_id.is_none() {
            return Err(
                "records have no ids: start the server with --record-id key, value, header:NAME or json:FIELD".to_owned()
            );
        }
        let report = ApplicationReport::parse(json)?;
        Arc::make_mut(self.reports.get_or_insert_default()).add(report)
    }
}
