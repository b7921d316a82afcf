//! The account of the user's application: compares the record ids that a test has reported as acknowledged or
//! processed with the logs, and with the offsets that consumer groups have committed.

use super::record_id::{Ids, RecordId};
use crate::observers::checkers::audit::{Audit, RecordFate};
use crate::observers::checkers::ledger::Outcome;
use crate::observers::checkers::memory::cleanup::CleanupHistory;
use crate::observers::checkers::memory::committed_log::CommittedLog;
use crate::observers::checkers::memory::transactions::{Decided, decided};
use crate::observers::checkers::properties::at_least_once;
use crate::observers::checkers::{Checks, Context};
use kafka::command::SendId;
use kafka::coordinator::is_internal;
use kafka::ids::{NodeId, Offset, Topic, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::records::CONTROL;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

/// The most memory for the ids of deleted records, in bytes. The oldest ids are forgotten first.
const MOST_DELETED_BYTES: usize = 64 << 20;

/// The most memory for the ids of deleted records while the server has reached its memory limit.
const MOST_DELETED_BYTES_IF_FULL: usize = 1 << 20;

/// The most memory for reported ids, in bytes. A report that needs more is refused.
const MOST_REPORTED_BYTES: usize = 256 << 20;

/// The memory that an id takes in addition to its text, in bytes.
const BYTES_PER_ID: usize = 48;

/// A partition and an offset in it.
type Place = (TopicPartition, Offset);

/// Reads the batches of a partition from a node's disk.
type OnDisk<'a> = &'a dyn Fn(NodeId, TopicPartition) -> Vec<RecordBatch>;

/// The ids of the records that external clients have written, and the ids that tests have reported.
#[derive(Clone, Default, Debug)]
pub(super) struct Application {
    pub record_id: Option<RecordId>,
    /// The ids in each acknowledged batch of the ledger.
    ids: Arc<BTreeMap<SendId, Ids>>,
    /// The record ids of each acknowledged batch that was deleted on purpose, oldest first. If consumers had to process
    /// the batch, its entry also has the partition and offset of its first record.
    deleted: Arc<VecDeque<(Option<Place>, Ids)>>,
    deleted_bytes: usize,
    /// Whether the server has reached its memory limit.
    is_memory_full: bool,
    /// Whether the ids of some deleted records have been forgotten.
    has_forgotten: bool,
    /// The reports so far. `None` before the first one.
    reports: Option<Arc<Reports>>,
}

#[derive(Clone, Default, Debug)]
struct Reports {
    acknowledged: BTreeSet<Box<str>>,
    /// How often each id was reported as processed. `None` until a report has the list `processed`.
    processed: Option<BTreeMap<Box<str>, u64>>,
    /// The consumer groups that reports have named. If there is none, every group may be the application's.
    groups: BTreeSet<Box<str>>,
    bytes: usize,
}

/// The body of `POST /report`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Report {
    #[serde(default)]
    acknowledged: Vec<Box<str>>,
    processed: Option<Vec<Box<str>>>,
    /// The application's consumer group.
    group: Option<Box<str>>,
}

/// What has become of the records of the user's application. All lists have ids.
#[derive(Clone, Default, Debug)]
pub(crate) struct ApplicationAccount {
    /// The number of different ids that were reported as acknowledged.
    pub acknowledged: u64,
    /// The number of different ids that were reported as processed, or `None` if no report has that list.
    pub processed: Option<u64>,
    pub lost: Vec<ApplicationLoss>,
    /// The records that were reported as processed more than once.
    pub repeated: Vec<Box<str>>,
    /// The records that are in one topic more than once.
    pub duplicated: Vec<Box<str>>,
    /// The records that are not processed, and that a consumer can still receive.
    pub pending: Vec<Box<str>>,
    /// The records that are not processed, and that retention or DeleteRecords has deleted.
    pub expired: Vec<Box<str>>,
    /// The records that are not processed although some groups, but not all, have committed past them. They are lost
    /// if one of those groups is the application's.
    pub undecided: Vec<Box<str>>,
    /// The reported ids that match no known record, and that are not known to be lost.
    pub unknown: Vec<Box<str>>,
    /// The number of records whose offset the application's groups have committed, and that were compared with the
    /// processed ids.
    pub passed: u64,
}

/// A record that the user's application has lost.
#[derive(Clone, Debug)]
pub(crate) struct ApplicationLoss {
    pub id: Box<str>,
    /// The partition and the offset that the record has or had, if known.
    pub place: Option<Place>,
    /// The group that has committed past the record. `None` if the record is missing from the committed log.
    pub group: Option<Arc<str>>,
    pub cause: String,
}

fn size(ids: &Ids) -> usize {
    BYTES_PER_ID + ids.iter().map(|id| BYTES_PER_ID + id.as_ref().map_or(0, |id| id.len())).sum::<usize>()
}

impl Application {
    /// Stores the ids of an acknowledged batch.
    pub fn keep_ids(&mut self, send: SendId, ids: Option<Ids>) {
        if let Some(ids) = ids {
            Arc::make_mut(&mut self.ids).insert(send, ids);
        }
    }

    /// Keeps the record ids of a batch that was deleted on purpose and is being removed from the ledger. `place` is the
    /// partition and offset of the batch, or `None` if no consumer had to process it.
    pub fn on_deleted(&mut self, send: SendId, place: Option<Place>) {
        let ids = Arc::make_mut(&mut self.ids).remove(&send);
        self.keep_deleted(place, ids);
    }

    /// Stores the ids of an acknowledged batch that was deleted on purpose.
    pub fn keep_deleted(&mut self, place: Option<Place>, ids: Option<Ids>) {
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

    /// Stores that no consumer has to process the records of a deleted partition.
    pub fn topic_is_deleted(&mut self, partition: TopicPartition) {
        for (place, _) in Arc::make_mut(&mut self.deleted) {
            place.take_if(|(of, _)| *of == partition);
        }
    }
}

/// Where the records with each id are.
#[derive(Default)]
struct Whereabouts {
    /// The records that consumers have to process, or had to before retention deleted them.
    readable: BTreeMap<Topic, BTreeMap<Box<str>, Vec<Place>>>,
    /// The records that are not committed yet, unavailable, or deleted on purpose. Each id has its topics, where they
    /// are known.
    elsewhere: BTreeMap<Box<str>, BTreeSet<Option<Topic>>>,
    /// The acknowledged records that Kafka has lost, with the cause.
    lost: BTreeMap<Box<str>, Vec<(Place, String)>>,
    /// The records whose transaction was aborted.
    aborted: BTreeMap<Box<str>, Place>,
}

impl Whereabouts {
    fn add_readable(&mut self, id: Box<str>, place: Place) {
        let places = self.readable.entry(place.0.topic).or_default().entry(id).or_default();
        if !places.contains(&place) {
            places.push(place);
        }
    }

    fn add_elsewhere(&mut self, id: Box<str>, topic: Option<Topic>) {
        self.elsewhere.entry(id).or_default().insert(topic);
    }

    /// Returns whether any topic has a record with this id that is neither lost nor aborted.
    fn has(&self, id: &str) -> bool {
        self.elsewhere.contains_key(id) || self.readable.values().any(|ids| ids.contains_key(id))
    }

    fn has_in(&self, id: &str, topic: Topic) -> bool {
        self.elsewhere.get(id).is_some_and(|topics| topics.contains(&Some(topic)) || topics.contains(&None))
            || self.readable.get(&topic).is_some_and(|ids| ids.contains_key(id))
    }

    /// Returns the place and the cause if the record with this id is lost or aborted. A record in another topic does
    /// not replace a lost one, because an application may give its output the id of its input. An aborted output is
    /// normally written again, so it counts only if no topic has the id.
    fn loss(&self, id: &str) -> Option<(Place, &str)> {
        let lost = self.lost.get(id).into_iter().flatten().find(|((of, _), _)| !self.has_in(id, of.topic));
        let aborted =
            || Some((*self.aborted.get(id).filter(|_| !self.has(id))?, "its transaction was aborted"));
        lost.map(|(place, cause)| (*place, cause.as_str())).or_else(aborted)
    }

    fn knows(&self, id: &str) -> bool {
        self.has(id) || self.lost.contains_key(id) || self.aborted.contains_key(id)
    }

    /// Adds the records in the log of the partition's leader, or in all logs if there is no leader.
    fn add_log(&mut self, committed_log: &CommittedLog, record_id: &RecordId, on_disk: OnDisk<'_>) {
        let (leader, partition) = (committed_log.current_leader(), committed_log.partition);
        let replicas = committed_log.replicas.iter().enumerate();
        for (_, seen) in replicas.filter(|(index, _)| leader.is_none_or(|leader| leader == *index)) {
            let log = on_disk(seen.node, partition);
            let decided = decided(&log);
            for batch in log.iter().filter(|batch| batch.header.attributes & CONTROL == 0) {
                let base = batch.header.base_offset;
                let end = if leader.is_some() {
                    seen.high_watermark.max(committed_log.committed_end())
                } else {
                    seen.high_watermark
                };
                for record in batch.records().map_while(Result::ok) {
                    let Some(id) = record_id.read(&record) else { continue };
                    let place = (partition, record.offset);
                    match decided.get(&base) {
                        Some(Decided::Aborted(_)) => _ = self.aborted.insert(id, place),
                        None | Some(Decided::Committed(_)) if record.offset < end => {
                            self.add_readable(id, place)
                        }
                        _ => self.add_elsewhere(id, Some(partition.topic)),
                    }
                }
            }
        }
    }
}

/// Returns the ids of consecutive records with their offsets.
fn with_offsets(ids: &Ids, first: Offset) -> impl Iterator<Item = (Box<str>, Offset)> {
    ids.iter().zip(first.0..).filter_map(|(id, offset)| Some((id.clone()?, Offset(offset))))
}

impl Checks {
    /// Sets the part of a record that holds its id.
    pub(crate) fn set_record_id(&mut self, record_id: RecordId) {
        self.external.application.record_id = Some(record_id);
    }

    /// Stores whether the server has reached its memory limit. If so, the ids of most deleted records are forgotten.
    pub(crate) fn set_memory_full(&mut self, is_full: bool) {
        self.external.application.is_memory_full = is_full;
        self.external.application.forget_oldest_deleted();
    }

    /// Returns the id of a record in an acknowledged batch. `index` is the position of the record in the batch.
    pub(crate) fn record_id_in(&self, send: SendId, index: usize) -> Option<&str> {
        self.external.application.ids.get(&send)?.get(index)?.as_deref()
    }

    /// Adds a report of the application to the earlier ones. An invalid report changes nothing.
    pub(crate) fn report_application(&mut self, json: &str) -> Result<(), String> {
        const EXPECTED: &str =
            r#"expected {"acknowledged": ["id", …], "processed": ["id", …], "group": "name"}"#;
        let application = &mut self.external.application;
        if application.record_id.is_none() {
            return Err(
                "records have no ids: start the server with --record-id key, value or header:NAME".to_owned()
            );
        }
        if !json.trim_start().starts_with('{') {
            return Err(format!("the report is not a JSON object; {EXPECTED}"));
        }
        let report: Report = serde_json::from_str(json)
            .map_err(|error| format!("the report is invalid: {error}; {EXPECTED}"))?;
        let ids = report.acknowledged.iter().chain(report.processed.iter().flatten()).chain(&report.group);
        let before = application.reports.as_ref().map_or(0, |reports| reports.bytes);
        let bytes = before + ids.map(|id| BYTES_PER_ID + id.len()).sum::<usize>();
        if bytes > MOST_REPORTED_BYTES {
            let most = MOST_REPORTED_BYTES >> 20;
            return Err(format!(
                "the reported ids need more than {most} MiB; use shorter ids, or reset the cluster"
            ));
        }
        let reports = Arc::make_mut(application.reports.get_or_insert_default());
        reports.bytes = bytes;
        reports.acknowledged.extend(report.acknowledged);
        reports.groups.extend(report.group);
        if let Some(ids) = report.processed {
            let processed = reports.processed.get_or_insert_default();
            ids.into_iter().for_each(|id| *processed.entry(id).or_default() += 1);
        }
        Ok(())
    }

    /// Returns the account of the user's application, or `None` if no test has reported anything.
    pub(crate) fn application_account(
        &self,
        audit: &Audit,
        on_disk: OnDisk<'_>,
    ) -> Option<ApplicationAccount> {
        let application = &self.external.application;
        let reports = application.reports.as_deref()?;
        let records = self.whereabouts(application.record_id.as_ref()?, audit, on_disk);
        let copied = records.readable.values().flatten().filter(|(_, places)| places.len() > 1);
        let mut account = ApplicationAccount {
            acknowledged: reports.acknowledged.len() as u64,
            duplicated: copied.map(|(id, _)| id.clone()).collect::<BTreeSet<_>>().into_iter().collect(),
            ..ApplicationAccount::default()
        };
        // The id of a record that was sent with `acks=0` is known only while the record is in a log.
        let has_deleted = |committed_log: &CommittedLog| {
            !is_internal(committed_log.partition.topic.name())
                && (committed_log.deleted > Offset::ZERO
                    || committed_log.is_made_anew
                    || self
                        .history
                        .cleanups
                        .get(committed_log.partition)
                        .is_some_and(CleanupHistory::is_compacted))
        };
        let knows_all_ids = !application.has_forgotten
            && (self.external.counts.unacknowledged == 0 || !self.history.committed_logs().any(has_deleted));
        let mut unknown = BTreeSet::new();
        for id in &reports.acknowledged {
            let (place, cause) = match records.loss(id) {
                Some((place, cause)) => (Some(place), cause),
                None if records.has(id) => continue,
                None if knows_all_ids => (None, "no log has a record with this id"),
                None => {
                    unknown.insert(id.clone());
                    continue;
                }
            };
            let cause = format!("reported as acknowledged, but {cause}");
            account.lost.push(ApplicationLoss { id: id.clone(), place, group: None, cause });
        }
        if let Some(processed) = &reports.processed {
            account.processed = Some(processed.len() as u64);
            account.repeated =
                processed.iter().filter(|(_, times)| **times > 1).map(|(id, _)| id.clone()).collect();
            unknown.extend(processed.keys().filter(|id| !records.knows(id)).cloned());
            self.add_unprocessed(&records, processed, &reports.groups, &mut account);
        }
        account.unknown = unknown.into_iter().collect();
        account.lost.sort_by_key(|loss| loss.place);
        Some(account)
    }

    fn whereabouts(&self, record_id: &RecordId, audit: &Audit, on_disk: OnDisk<'_>) -> Whereabouts {
        let (application, mut records) = (&self.external.application, Whereabouts::default());
        for committed_log in self
            .history
            .committed_logs()
            .filter(|committed_log| !is_internal(committed_log.partition.topic.name()))
        {
            records.add_log(committed_log, record_id, on_disk);
        }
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
            let is_compacted =
                self.history.cleanups.get(send.partition).is_some_and(CleanupHistory::is_compacted);
            let is_committed = self.ledger.transactions.of(send.id).is_none_or(|of| of.is_committed());
            for (id, offset) in with_offsets(ids, *first) {
                let (place, topic) = ((send.partition, offset), send.partition.topic);
                match &record.fate {
                    RecordFate::Lost { how, .. } => {
                        records.lost.entry(id).or_default().push((place, how.clone()))
                    }
                    RecordFate::Aborted | RecordFate::Torn(_) => _ = records.aborted.insert(id, place),
                    RecordFate::Deleted(_) | RecordFate::Expired(_) | RecordFate::Compacted(_)
                        if is_committed && !is_compacted =>
                    {
                        records.add_readable(id, place)
                    }
                    _ if records.has_in(&id, topic) || records.aborted.get(&id) == Some(&place) => {}
                    _ => records.add_elsewhere(id, Some(topic)),
                }
            }
        }
        records
    }

    /// Adds each record that the application has not reported as processed to the list of `account` that fits it.
    ///
    /// If the reports have `named` groups, only these count. A record is lost if every group that counts and has an
    /// offset for the record's partition has committed past it.
    fn add_unprocessed(
        &self,
        records: &Whereabouts,
        processed: &BTreeMap<Box<str>, u64>,
        named: &BTreeSet<Box<str>>,
        account: &mut ApplicationAccount,
    ) {
        let mut committed: BTreeMap<TopicPartition, BTreeSet<(Offset, &Arc<str>)>> = BTreeMap::new();
        let mut topics_of: BTreeMap<&str, BTreeSet<Topic>> = BTreeMap::new();
        for group in self.external.groups.iter().filter(|group| named.is_empty() || named.contains(&***group))
        {
            for &partition in self.groups.get(group).into_iter().flat_map(|seen| seen.committed.keys()) {
                let Some(offset) = self.committed_offset(group, partition) else { continue };
                committed.entry(partition).or_default().insert((offset, group));
                topics_of.entry(&**group).or_default().insert(partition.topic);
            }
        }
        // The application's input topics are assumed to be those with a record that it has processed, and all other
        // topics of the groups that consume them. Named groups have only input topics.
        let with_processed =
            records.readable.iter().filter(|(_, ids)| ids.keys().any(|id| processed.contains_key(id)));
        let mut inputs: BTreeSet<Topic> = with_processed.map(|(topic, _)| *topic).collect();
        if !named.is_empty() && !topics_of.is_empty() {
            inputs = topics_of.values().flatten().copied().collect();
        }
        let is_input = |topic: &Topic| {
            inputs.is_empty()
                || inputs.contains(topic)
                || topics_of.values().any(|topics| topics.contains(topic) && !topics.is_disjoint(&inputs))
        };
        let passed_by_all = |(partition, offset): &Place| {
            committed.get(partition)?.first().filter(|(lowest, _)| lowest > offset)
        };
        let is_passed_by_any = |(partition, offset): &Place| {
            committed.get(partition).and_then(BTreeSet::last).is_some_and(|(highest, _)| highest > offset)
        };
        let is_deleted = |(partition, offset): &Place| {
            self.history.get(*partition).is_some_and(|committed_log| *offset < committed_log.deleted)
        };
        let late_starts =
            self.skipped_by_external_groups().into_iter().filter(|skipped| skipped.started_at_end);
        let late_starts: BTreeMap<_, _> =
            late_starts.map(|one| ((one.group, one.partition), one.offsets)).collect();
        let [mut lost, mut undecided, mut expired, mut pending] = [(); 4].map(|()| BTreeSet::new());
        for (id, places) in
            records.readable.iter().filter(|(topic, _)| is_input(topic)).flat_map(|(_, ids)| ids)
        {
            let passed = passed_by_all(&places[0])
                .filter(|_| places.iter().all(|place| passed_by_all(place).is_some()));
            account.passed += u64::from(passed.is_some());
            if processed.contains_key(id) {
                continue;
            }
            let is_deleted = places.iter().all(is_deleted);
            match passed {
                Some((committed, group)) if lost.insert(id) => {
                    let (partition, offset) = places[0];
                    let reason = match late_starts.get(&(Arc::clone(group), partition)) {
                        _ if is_deleted => DELETED,
                        Some(skipped) if skipped.contains(&offset.0) => STARTED_AT_END,
                        _ => "",
                    };
                    account.lost.push(ApplicationLoss {
                        id: id.clone(),
                        place: Some(places[0]),
                        group: Some(Arc::clone(group)),
                        cause: format!(
                            "never reported as processed, but group {group} has committed offset {committed}{reason}"
                        ),
                    });
                }
                Some(_) => {}
                None if named.is_empty() && places.iter().all(is_passed_by_any) => _ = undecided.insert(id),
                None if is_deleted => _ = expired.insert(id),
                None => _ = pending.insert(id),
            }
        }
        let unless_lost = |ids: BTreeSet<&Box<str>>| ids.difference(&lost).map(|id| (*id).clone()).collect();
        (account.undecided, account.expired, account.pending) =
            (unless_lost(undecided), unless_lost(expired), unless_lost(pending));
    }
}

const STARTED_AT_END: &str = ". The group started at the end of the partition, after this record";

const DELETED: &str =
    ". Retention or DeleteRecords has deleted the record, possibly before the group read it";

impl ApplicationAccount {
    /// Reports a violation of `at-least-once` for each partition in which a group has committed past a record that was
    /// never processed.
    pub(in crate::observers::checkers) fn check(&self, context: &mut Context<'_>) {
        let skipped: Vec<_> =
            self.lost.iter().filter_map(|loss| Some((loss.place?, loss.group.as_ref()?))).collect();
        for losses in skipped.chunk_by(|(one, _), (other, _)| one.0 == other.0) {
            let (((partition, offset), group), count) = (losses[0], losses.len());
            let records = if count == 1 { "1 record".to_owned() } else { format!("{count} records") };
            context.find_in(&at_least_once::INFO, partition, offset, || {
                vec![format!(
                    "group {group} has committed past {records} of {partition} that the application never reported as \
                     processed, from offset {offset} on."
                )]
            });
        }
    }
}
