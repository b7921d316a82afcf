//! Finds where the records with each id are: in which logs, or whether they are deleted, lost or aborted.

use crate::history::accounts::audit::{Audit, RecordFate};
use crate::history::accounts::external::application_account::Place;
use crate::history::accounts::external::frameworks;
use crate::history::accounts::external::log_records::{RecordState, log_records};
use crate::history::accounts::external::record_id::{Ids, RecordId};
use crate::history::accounts::ledger::Outcome;
use crate::history::accounts::view::Accounts;
use crate::history::observation::committed_log::CommittedLog;
use kafka::collections::{SortedMap, SortedSet};
use kafka::coordinator::is_internal;
use kafka::ids::{NodeId, Offset, Topic, TopicPartition};
use kafka::log::batch::RecordBatch;
use std::collections::BTreeSet;

/// Reads the batches of a partition from a node's disk.
pub(super) type OnDisk<'a> = &'a dyn Fn(NodeId, TopicPartition) -> Vec<RecordBatch>;

/// Where the records with each id are.
#[derive(Default)]
pub(super) struct Whereabouts {
    /// The records that consumers have to process, or had to before retention deleted them.
    pub readable: SortedMap<Topic, SortedMap<Box<str>, SortedSet<Place>>>,
    /// The records that are not committed yet, unavailable, or deleted on purpose. Each id has its topics, where they
    /// are known.
    elsewhere: SortedMap<Box<str>, SortedSet<Option<Topic>>>,
    /// The acknowledged records that Kafka has lost, with the cause.
    lost: SortedMap<Box<str>, Vec<(Place, String)>>,
    /// The records whose transaction was aborted.
    aborted: SortedMap<Box<str>, SortedSet<Place>>,
    /// The topics that Kafka Streams or Kafka Connect keeps for itself.
    pub of_frameworks: BTreeSet<Topic>,
}

impl Whereabouts {
    fn add_readable(&mut self, id: Box<str>, place: Place) {
        self.readable.entry(place.0.topic).or_default().entry(id).or_default().insert(place);
    }

    fn add_elsewhere(&mut self, id: Box<str>, topic: Option<Topic>) {
        self.elsewhere.entry(id).or_default().insert(topic);
    }

    fn add_aborted(&mut self, id: Box<str>, place: Place) {
        self.aborted.entry(id).or_default().insert(place);
    }

    /// Returns whether a topic that `counts` has a record with this id that is neither lost nor aborted.
    pub fn has(&self, id: &str, counts: impl Fn(Topic) -> bool) -> bool {
        self.elsewhere.get(id).is_some_and(|topics| topics.iter().any(|topic| topic.is_none_or(&counts)))
            || self.readable.iter().any(|(topic, ids)| counts(*topic) && ids.contains_key(id))
    }

    /// Returns the first place of the readable record with this id in `topic`.
    pub fn place(&self, id: &str, topic: Topic) -> Option<Place> {
        self.readable.get(&topic)?.get(id)?.first().copied()
    }

    /// Returns the place of the aborted record with this id, if the topics that `counts` have no other record with it.
    /// An aborted record is normally written again.
    pub fn only_aborted(&self, id: &str, counts: impl Fn(Topic) -> bool) -> Option<Place> {
        let aborted = self.aborted.get(id)?.iter().find(|(of, _)| counts(of.topic))?;
        let is_lost = self.lost.get(id).into_iter().flatten().any(|((of, _), _)| counts(of.topic));
        (!is_lost && !self.has(id, counts)).then_some(*aborted)
    }

    /// Returns the place and the cause if the record with this id is lost or aborted in a topic that `counts`. A record
    /// in another topic does not replace a lost one, because an application may give its output the id of its input.
    pub fn loss(&self, id: &str, counts: impl Fn(Topic) -> bool) -> Option<(Place, &str)> {
        let mut lost = self.lost.get(id).into_iter().flatten();
        let lost = lost.find(|((of, _), _)| counts(of.topic) && !self.has(id, |topic| topic == of.topic));
        lost.map(|(place, cause)| (*place, cause.as_str()))
            .or_else(|| Some((self.only_aborted(id, counts)?, "its transaction was aborted")))
    }

    /// Returns whether any topic has or had a record with this id.
    pub fn knows(&self, id: &str) -> bool {
        self.has(id, |_| true) || self.lost.contains_key(id) || self.aborted.contains_key(id)
    }

    /// Adds the records in the log of the partition's leader, or in all logs if there is no leader.
    fn add_log(
        &mut self,
        committed_log: &CommittedLog,
        record_id: &RecordId,
        has_connect: bool,
        on_disk: OnDisk<'_>,
    ) {
        let (leader, partition) = (committed_log.current_leader(), committed_log.partition);
        let replicas = committed_log.replicas.iter().enumerate();
        let mut keys = Vec::new();
        for (_, seen) in replicas.filter(|(index, _)| leader.is_none_or(|leader| leader == *index)) {
            let end = match leader {
                Some(_) => seen.high_watermark.max(committed_log.committed_end()),
                None => seen.high_watermark,
            };
            for (record, state) in log_records(&on_disk(seen.node, partition), end) {
                keys.extend(has_connect.then(|| record.key.clone()));
                let Some(id) = record_id.read(partition.topic, &record) else { continue };
                match state {
                    RecordState::Committed => self.add_readable(id, (partition, record.offset)),
                    RecordState::Aborted => self.add_aborted(id, (partition, record.offset)),
                    RecordState::Open => self.add_elsewhere(id, Some(partition.topic)),
                }
            }
        }
        if frameworks::are_keys_of_connect(&keys) {
            self.of_frameworks.insert(partition.topic);
        }
    }
}

/// Returns the ids of consecutive records with their offsets.
fn with_offsets(ids: &Ids, first: Offset) -> impl Iterator<Item = (Box<str>, Offset)> {
    ids.iter().zip(first.0..).filter_map(|(id, offset)| Some((id.clone()?, Offset(offset))))
}

impl Accounts<'_> {
    /// Finds the records of all topics but Kafka's internal ones.
    pub(super) fn whereabouts(
        &self,
        record_id: &RecordId,
        audit: &Audit,
        on_disk: OnDisk<'_>,
    ) -> Whereabouts {
        let (application, mut records) = (&self.external.application, Whereabouts::default());
        let mut topics = SortedSet::new();
        for committed_log in self.history.committed_logs() {
            if !is_internal(committed_log.partition.topic.name()) {
                topics.insert(committed_log.partition.topic);
                records.add_log(committed_log, record_id, application.has_connect, on_disk);
            }
        }
        let groups = self.known_groups();
        records.of_frameworks.extend(topics.into_iter().filter(|topic| {
            let name = topic.name();
            let mut application_ids = name.match_indices('-').map(|(end, _)| &name[..end]);
            application_ids.any(|id| groups.contains(id) && frameworks::is_of_streams(name, id))
                || (application.has_connect && frameworks::is_of_mirror_maker(name))
        }));
        for (place, ids) in application.deleted.iter() {
            match *place {
                Some((partition, first)) => {
                    with_offsets(ids, first)
                        .for_each(|(id, offset)| records.add_readable(id, (partition, offset)));
                }
                None => ids.iter().flatten().for_each(|id| records.add_elsewhere(id.clone(), None)),
            }
        }
        for (record, send) in audit.records.all().zip(self.ledger.sends()) {
            let (Some(ids), Outcome::Acked(_, Some(first))) = (application.ids.get(&send.id), &send.outcome)
            else {
                continue;
            };
            let is_compacted = self.history.cleanups.is_compacted(send.partition);
            let is_committed = self.ledger.is_committed(send);
            for (id, offset) in with_offsets(ids, *first) {
                let (place, topic) = ((send.partition, offset), send.partition.topic);
                match &record.fate {
                    RecordFate::Lost { how, .. } => {
                        records.lost.entry(id).or_default().push((place, how.clone()))
                    }
                    RecordFate::Aborted | RecordFate::Torn(_) => records.add_aborted(id, place),
                    RecordFate::Deleted(_) | RecordFate::Expired(_) | RecordFate::Compacted(_)
                        if is_committed && !is_compacted =>
                    {
                        records.add_readable(id, place)
                    }
                    _ if records.place(&id, topic).is_some()
                        || records.aborted.get(&id).is_some_and(|places| places.contains(&place)) => {}
                    _ => records.add_elsewhere(id, Some(topic)),
                }
            }
        }
        records
    }
}
