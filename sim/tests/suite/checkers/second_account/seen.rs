//! Lists what the applications of a run saw: each record with the result of its send, and each result of a consumer.

use bytes::Bytes;
use kafka::command::{
    ClientError, Delivery, MemberCommand, NodeCommand, ProducerRecord, SendId, TransactionCall,
    TransactionCommand,
};
use kafka::consumer::membership::RebalanceEvent;
use kafka::ids::{NodeId, Offset, Topic, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::records::{CONTROL, Record as Stored};
use simulator::base::nodes::{Process, Status};
use simulator::history::accounts::audit::RecordFate;
use simulator::runner::RunResult;
use simulator::simulation::application_log::{Entry, What};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

/// An index into [`Seen::records`].
pub type RecordId = usize;
pub type Place = (TopicPartition, i64);
type Content = (Topic, Option<Bytes>, Option<Bytes>);

/// A record that an application sent or received.
pub struct Record {
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    pub topic: Topic,
    /// `None` if a consumer received the record, and it cannot be attributed to one send.
    pub send: Option<Send>,
}

pub struct Send {
    pub producer: NodeId,
    pub at: u64,
    /// The partition, if the call or its result names one.
    pub partition: Option<TopicPartition>,
    /// Whether the application has sent further records with the same call.
    pub is_one_of_several: bool,
    pub result: SendResult,
    /// When the result arrived, or else when the producer's process or the run ended.
    pub waited_until: u64,
    /// The record's transaction, as an index into [`Seen::transactions`].
    pub transaction: Option<usize>,
    /// The audit's word on whether the log still has the record.
    pub fate: RecordFate,
    pub is_removed_by_cleanup: bool,
}

#[derive(Clone, PartialEq)]
pub enum SendResult {
    None,
    Acknowledged { partition: TopicPartition, offset: Option<i64>, event: u64 },
    Failed(&'static str),
}

/// What `poll` returned from one partition, with the consumer's position before and after.
pub struct Poll<'a> {
    pub entry: &'a Entry,
    pub partition: TopicPartition,
    pub positions: Range<i64>,
    pub records: Vec<(i64, RecordId)>,
    /// Whether a seek, an assignment or a restart precedes this poll.
    pub starts_anew: bool,
}

/// A group, or a consumer without a group.
#[derive(Default)]
pub struct Reader {
    pub consumers: BTreeSet<NodeId>,
    /// How often `poll` returned each record.
    pub returned: BTreeMap<RecordId, u64>,
    /// The times at which each record was processed.
    pub processed: BTreeMap<RecordId, Vec<u64>>,
    /// The lowest position in each partition, and when the reader first had a position there.
    pub start: BTreeMap<TopicPartition, (i64, u64)>,
    pub failed_commits: u64,
    pub assignments: u64,
}

pub struct Seen<'a> {
    pub result: &'a RunResult,
    pub log: &'a [Entry],
    pub records: Vec<Record>,
    /// For each transaction, the call that ended it successfully.
    pub transactions: Vec<Option<TransactionCall>>,
    pub polls: Vec<Poll<'a>>,
    pub readers: BTreeMap<String, Reader>,
    /// The number of received records that match several sends.
    pub ambiguous: u64,
    pub deleted_topics: BTreeSet<Topic>,
    /// When each consumer first subscribed or assigned partitions.
    pub subscribed_at: BTreeMap<NodeId, u64>,
    /// The consumers whose applications seek, or assign partitions again.
    pub seekers: BTreeSet<NodeId>,
    /// The consumers whose applications may seek back after an exception, which is not in the log.
    pub retriers: BTreeSet<NodeId>,
    /// The readers for which it is harmless to process a record again: they use transactions, or a table of keys.
    pub idempotent_readers: BTreeSet<String>,
    /// When each client last gave its application a result.
    pub last_results: BTreeMap<NodeId, u64>,
    /// Whether all processes run, all partitions have always had a leader, and no send has waited for a second.
    pub is_calm: bool,
}

impl Record {
    /// Returns the place that the producer was told.
    pub fn acknowledged_at(&self) -> Option<Place> {
        match self.send.as_ref()?.result {
            SendResult::Acknowledged { partition, offset, .. } => Some((partition, offset?)),
            _ => None,
        }
    }

    /// Returns the value, if it is a name such as `m1`.
    pub fn name(&self) -> Option<&str> {
        let text = str::from_utf8(self.value.as_ref()?).ok()?;
        let is_name = (1..=24).contains(&text.chars().count()) && !text.contains(char::is_control);
        is_name.then_some(text)
    }
}

/// Returns the records of batches that are within a range of offsets.
pub fn records_within(batches: &[RecordBatch], offsets: &Range<i64>) -> Vec<Stored> {
    let data = batches.iter().filter(|batch| batch.header.attributes & CONTROL == 0);
    let records = data.flat_map(|batch| batch.records().map_while(Result::ok));
    records.filter(|record| offsets.contains(&record.offset.0)).collect()
}

impl<'a> Seen<'a> {
    pub fn of(result: &'a RunResult) -> Seen<'a> {
        let mut seen = Seen {
            result,
            log: result.world.application_log().expect("the run has kept the log"),
            records: Vec::new(),
            transactions: Vec::new(),
            polls: Vec::new(),
            readers: BTreeMap::new(),
            ambiguous: 0,
            deleted_topics: BTreeSet::new(),
            subscribed_at: BTreeMap::new(),
            seekers: BTreeSet::new(),
            retriers: BTreeSet::new(),
            idempotent_readers: BTreeSet::new(),
            last_results: BTreeMap::new(),
            is_calm: false,
        };
        seen.list_sends();
        for entry in seen.log {
            if matches!(entry.what, What::Result(Delivery::Acked { .. } | Delivery::Failed { .. })) {
                seen.last_results.insert(entry.node, entry.at.0);
            }
        }
        let mut started = result.world.nodes.slots.iter().filter(|slot| slot.life > 0);
        seen.is_calm = started.all(|slot| slot.status == Status::Up)
            && result.figures.outages.is_empty()
            && seen.sends().all(|(.., send)| send.waited_until - send.at < 1_000_000);
        seen.list_polls();
        seen.list_readers();
        seen.list_calls_of_consumers();
        seen
    }

    pub fn sends(&self) -> impl Iterator<Item = (RecordId, &Record, &Send)> {
        let records = self.records.iter().enumerate();
        records.filter_map(|(id, record)| Some((id, record, record.send.as_ref()?)))
    }

    /// Returns whether a send is outside any transaction, or its `commitTransaction()` has returned.
    pub fn is_committed(&self, send: &Send) -> bool {
        send.transaction.is_none_or(|index| self.transactions[index] == Some(TransactionCall::Commit))
    }

    /// Returns what `position()` gives when the run ends, for each of a reader's consumers that has one.
    pub fn final_positions(&self, reader: &Reader, partition: TopicPartition) -> Vec<i64> {
        let slots = reader.consumers.iter().map(|node| self.result.world.nodes.slot(*node));
        let positions = slots.filter(|slot| slot.status != Status::Down).map(|slot| match &*slot.process {
            Process::Consumer(consumer) if !consumer.member().is_some_and(|member| member.is_closed()) => {
                consumer.position(partition)
            }
            _ => None,
        });
        positions.flatten().map(|offset| offset.0).collect()
    }

    fn add_sends(
        &mut self,
        entry: &Entry,
        topic: Topic,
        records: &[ProducerRecord],
        transaction: Option<usize>,
    ) -> Range<RecordId> {
        let first = self.records.len();
        for ProducerRecord { key, value, .. } in records.iter().cloned() {
            let send = Send {
                producer: entry.node,
                at: entry.at.0,
                partition: None,
                is_one_of_several: records.len() > 1,
                result: SendResult::None,
                waited_until: self.result.ended.0,
                transaction,
                fate: RecordFate::NotPromised,
                is_removed_by_cleanup: false,
            };
            self.records.push(Record { key, value, topic, send: Some(send) });
        }
        first..self.records.len()
    }

    fn sends_mut(&mut self, records: Range<RecordId>) -> impl Iterator<Item = &mut Send> {
        self.records[records].iter_mut().filter_map(|record| record.send.as_mut())
    }

    fn list_sends(&mut self) {
        let mut calls = BTreeMap::<SendId, Range<RecordId>>::new();
        // The latest transaction of each producer, and the same as long as no call has ended it.
        let mut transaction_of = BTreeMap::<NodeId, usize>::new();
        let mut unended = BTreeMap::<NodeId, usize>::new();
        // A call takes effect when the earlier ones have returned. So a send belongs to the transaction of the last
        // `beginTransaction()` that was called before it. This has the first such record for each pending call.
        let mut beginning = BTreeMap::<NodeId, VecDeque<RecordId>>::new();
        for entry in self.log {
            let transaction = transaction_of.get(&entry.node).copied();
            match &entry.what {
                What::Call(NodeCommand::Produce { send, partition, records, .. }) => {
                    let added = self.add_sends(entry, partition.topic, records, transaction);
                    for send in self.sends_mut(added.clone()) {
                        send.partition = partition.is_known().then_some(*partition);
                    }
                    calls.insert(*send, added);
                }
                What::Call(NodeCommand::ProduceEach { first, topic, records, .. }) => {
                    for (id, record) in (first.0..).zip(self.add_sends(entry, *topic, records, transaction)) {
                        calls.insert(SendId(id), record..record + 1);
                    }
                }
                // The producer will report one result for several consecutive sends.
                What::Result(Delivery::Taken { send, count, .. }) => {
                    let first = calls[send].start;
                    calls.insert(*send, first..first + count);
                }
                What::Result(Delivery::Acked { send, partition, base_offset, .. }) => {
                    for (index, send) in (0..).zip(self.sends_mut(calls[send].clone())) {
                        let offset = base_offset.map(|first| first.0 + index);
                        send.result =
                            SendResult::Acknowledged { partition: *partition, offset, event: entry.event.0 };
                        send.partition = Some(*partition);
                        send.waited_until = entry.at.0;
                    }
                }
                What::Result(Delivery::Failed { send, partition, error, .. }) => {
                    let name = match error {
                        ClientError::Disconnected => "NetworkException",
                        error => error.name(&self.result.world.nodes.slot(entry.node).era),
                    };
                    for send in self.sends_mut(calls[send].clone()) {
                        send.result = SendResult::Failed(name);
                        send.partition = partition.is_known().then_some(*partition);
                        send.waited_until = entry.at.0;
                    }
                }
                What::Call(NodeCommand::Transaction(TransactionCommand::Begin)) => {
                    beginning.entry(entry.node).or_default().push_back(self.records.len());
                }
                What::Result(Delivery::Transaction { call: TransactionCall::Begin, result }) => {
                    let first = beginning.get_mut(&entry.node).and_then(VecDeque::pop_front);
                    let first = first.expect("a result follows its call");
                    if result.is_err() {
                        continue;
                    }
                    let index = self.transactions.len();
                    self.transactions.push(None);
                    transaction_of.insert(entry.node, index);
                    unended.insert(entry.node, index);
                    for send in
                        self.sends_mut(first..self.records.len()).filter(|send| send.producer == entry.node)
                    {
                        send.transaction = Some(index);
                    }
                }
                What::Result(Delivery::Transaction {
                    call: call @ (TransactionCall::Commit | TransactionCall::Abort),
                    result: Ok(()),
                }) => {
                    if let Some(index) = unended.remove(&entry.node) {
                        self.transactions[index] = Some(*call);
                    }
                }
                What::End => {
                    beginning.remove(&entry.node);
                    for send in self.sends_mut(0..self.records.len()) {
                        if send.producer == entry.node && send.result == SendResult::None {
                            send.waited_until = send.waited_until.min(entry.at.0);
                        }
                    }
                }
                What::Call(NodeCommand::DeleteTopic(topic)) => _ = self.deleted_topics.insert(*topic),
                _ => {}
            }
        }
        let result = self.result;
        for (call, audited) in result.world.checks.ledger.sends().zip(result.audit.records.all()) {
            for send in self.sends_mut(calls[&call.id].clone()) {
                send.fate = audited.fate.clone();
                send.is_removed_by_cleanup = audited.removed.is_some();
            }
        }
        self.forget_offsets_after_splits(calls.into_values().collect());
    }

    /// A call with several records is told only its first offset. If the producer has split the call, a record of
    /// another call can lie between its records, and the offsets from there on are unknown.
    fn forget_offsets_after_splits(&mut self, calls: Vec<Range<RecordId>>) {
        let place_in_log = |record: &Record| {
            let is_replaceable = |send: &Send| {
                matches!(
                    send.fate,
                    RecordFate::Lost { .. } | RecordFate::Duplicate(_) | RecordFate::TopicDeleted
                )
            };
            record.acknowledged_at().filter(|_| !record.send.as_ref().is_some_and(is_replaceable))
        };
        let firsts: BTreeMap<Place, RecordId> = calls
            .iter()
            .filter_map(|call| Some((place_in_log(self.records.get(call.start)?)?, call.start)))
            .collect();
        for call in calls {
            let is_taken = |id: &RecordId| {
                place_in_log(&self.records[*id])
                    .and_then(|place| firsts.get(&place))
                    .is_some_and(|first| first != id)
            };
            let Some(split) = call.clone().skip(1).find(is_taken) else { continue };
            for send in self.sends_mut(split..call.end) {
                if let SendResult::Acknowledged { offset, .. } = &mut send.result {
                    *offset = None;
                }
            }
        }
    }

    fn list_polls(&mut self) {
        let mut sent = BTreeMap::<Content, Vec<RecordId>>::new();
        let mut acknowledged = BTreeMap::<(Content, Place), Vec<RecordId>>::new();
        for (id, record, _) in self.sends() {
            let content = (record.topic, record.key.clone(), record.value.clone());
            if let Some(place) = record.acknowledged_at() {
                acknowledged.entry((content.clone(), place)).or_default().push(id);
            }
            sent.entry(content).or_default().push(id);
        }
        let mut unattributed = BTreeMap::<(Content, Place), RecordId>::new();
        let mut continuing = BTreeSet::<(NodeId, TopicPartition)>::new();
        for entry in self.log {
            let node = entry.node;
            match &entry.what {
                What::Result(Delivery::Polled { partition, from, position, batches, .. }) => {
                    let positions = from.0..position.0;
                    let mut records = Vec::new();
                    for Stored { offset, key, value, .. } in records_within(batches, &positions) {
                        let found = ((partition.topic, key, value), (*partition, offset.0));
                        let id = match (sent.get(&found.0), acknowledged.get(&found)) {
                            (Some(only), _) | (_, Some(only)) if only.len() == 1 => only[0],
                            (candidates, _) => *unattributed.entry(found.clone()).or_insert_with(|| {
                                let (topic, key, value) = found.0;
                                self.ambiguous += u64::from(candidates.is_some());
                                self.records.push(Record { key, value, topic, send: None });
                                self.records.len() - 1
                            }),
                        };
                        records.push((offset.0, id));
                    }
                    let starts_anew = continuing.insert((node, *partition));
                    self.polls.push(Poll { entry, partition: *partition, positions, records, starts_anew });
                }
                What::Result(Delivery::Rebalanced(event)) => {
                    continuing.retain(|(by, of)| *by != node || !event.partitions().contains(of));
                }
                What::Call(NodeCommand::Seek(partition, _)) => _ = continuing.remove(&(node, *partition)),
                What::Call(NodeCommand::Assign(_)) | What::End => continuing.retain(|(by, _)| *by != node),
                _ => {}
            }
        }
    }

    pub fn reader_name(&self, entry: &Entry) -> String {
        match &entry.group {
            Some(group) => format!("group {group}"),
            None => self.result.world.nodes.name(entry.node).to_owned(),
        }
    }

    fn list_readers(&mut self) {
        let mut readers = BTreeMap::<String, Reader>::new();
        let mut polls = self.polls.iter();
        // The records that each application has received and not processed yet.
        let mut in_hand = BTreeMap::<(NodeId, Place), VecDeque<RecordId>>::new();
        for entry in self.log {
            let node = entry.node;
            let now = entry.at.0;
            let delivery = match &entry.what {
                What::Result(delivery) => delivery,
                What::End => {
                    in_hand.retain(|(by, _), _| *by != node);
                    continue;
                }
                _ => continue,
            };
            if !matches!(*self.result.world.nodes.slot(node).process, Process::Consumer(_)) {
                continue;
            }
            let reader = readers.entry(self.reader_name(entry)).or_default();
            reader.consumers.insert(node);
            let mut has_position = |partition: &TopicPartition, position: Offset| {
                let (lowest, _) = reader.start.entry(*partition).or_insert((position.0, now));
                *lowest = position.0.min(*lowest);
            };
            match delivery {
                Delivery::PositionReset { partition, from, to } => {
                    has_position(partition, from.map_or(*to, |from| from.min(*to)));
                }
                Delivery::OffsetOutOfRange { partition, position }
                | Delivery::LogTruncated { partition, position, .. }
                    if *position != Offset::NONE =>
                {
                    has_position(partition, *position);
                }
                Delivery::Polled { partition, from, .. } => {
                    has_position(partition, *from);
                    for (offset, id) in &polls.next().expect("every poll is listed").records {
                        *reader.returned.entry(*id).or_default() += 1;
                        if entry.group.is_none() {
                            reader.processed.entry(*id).or_default().push(now);
                        } else {
                            in_hand.entry((node, (*partition, *offset))).or_default().push_back(*id);
                        }
                    }
                }
                Delivery::Worked(range) => {
                    for offset in range.from.0..range.to.0 {
                        let held = in_hand.get_mut(&(node, (range.partition, offset)));
                        let id = held.and_then(VecDeque::pop_front).expect("a processed record was polled");
                        reader.processed.entry(id).or_default().push(now);
                    }
                }
                Delivery::Committed { result: Err(_), .. } => reader.failed_commits += 1,
                Delivery::Rebalanced(RebalanceEvent::Assigned(_)) => reader.assignments += 1,
                _ => {}
            }
        }
        self.readers = readers;
    }

    fn list_calls_of_consumers(&mut self) {
        for entry in self.log {
            match &entry.what {
                What::Call(NodeCommand::Transaction(TransactionCommand::SendOffsets(member, _))) => {
                    self.idempotent_readers.insert(format!("group {}", member.group));
                }
                What::Call(NodeCommand::Member(MemberCommand::Process(processing)))
                    if processing.once_per_key =>
                {
                    self.idempotent_readers.insert(self.reader_name(entry));
                }
                What::Call(NodeCommand::Seek(..)) => _ = self.seekers.insert(entry.node),
                What::Call(NodeCommand::SetApplication(_)) => _ = self.retriers.insert(entry.node),
                What::Call(NodeCommand::Assign(_)) if self.subscribed_at.contains_key(&entry.node) => {
                    self.seekers.insert(entry.node);
                }
                What::Call(
                    NodeCommand::Assign(_)
                    | NodeCommand::Member(MemberCommand::Subscribe(_) | MemberCommand::SubscribeToPattern(_)),
                ) => {
                    self.subscribed_at.entry(entry.node).or_insert(entry.at.0);
                    self.readers.entry(self.reader_name(entry)).or_default().consumers.insert(entry.node);
                }
                _ => {}
            }
        }
    }
}
