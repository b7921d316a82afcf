//! What applications did with their transactions: which send belongs to which, and what they were told of the end.
//!
//! An application calls one thing after the other, and its producer keeps to that order. So a send belongs to the transaction that was
//! begun last before it; and what a call returns is about the oldest call of its kind that has not returned. A `beginTransaction()`
//! that throws begins nothing: what follows belongs to the transaction before, if to any.
//!
//! What a log says of a transaction is another matter ([`decided`]): the two are compared by `whole-transaction`.

use super::Handed;
use super::history::History;
use crate::record_name::RecordName;
use crate::world::spec::{NodeKind, WorldSpec};
use kafka::command::{ClientError, SendId, TransactionCall, TransactionCommand};
use kafka::coordinator::is_internal;
use kafka::ids::{NodeId, Offset, Topic, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::records::{CONTROL, ControlRecord, TRANSACTIONAL};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::AddAssign;
use std::sync::Arc;

/// How a transaction ended, as far as its application knows.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum End {
    /// It has not: nobody has asked for it to be committed.
    Open,
    /// Its application wants to commit it, and has not been told.
    Committing,
    /// It is committed.
    Committed,
    /// It is aborted.
    Aborted,
    /// `commitTransaction()` threw: it may be committed, or not.
    Unknown,
}

/// Whether `beginTransaction()` has returned.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Begun {
    NotYet,
    Yes,
    /// It threw.
    Never,
}

/// A count of what applications asked and were told: whatever has the lower number was over before the other began.
type Moment = u64;

/// One transaction.
#[derive(Clone, Debug)]
pub struct Transaction {
    /// Whose.
    pub producer: NodeId,
    /// How it ended.
    pub end: End,
    /// Offsets that were sent with it: of which group, where, and the last of each.
    pub offsets: BTreeMap<(Arc<str>, TopicPartition), Offset>,
    /// Whether it was open when something failed.
    pub was_struck: bool,
    begun: Moment,
    ended: Option<Moment>,
    /// The one before it of the same producer. If this one never began, what was sent belongs there.
    before: Option<usize>,
    state: Begun,
    /// Whether its application is gone, or could not even abort it.
    is_left: bool,
}

impl Transaction {
    /// Whether its records may be read as committed ones.
    pub fn may_count(&self) -> bool {
        matches!(self.end, End::Committing | End::Committed | End::Unknown)
    }

    /// Whether it was over before the other one began.
    pub fn is_before(&self, other: &Transaction) -> bool {
        self.ended.is_some_and(|ended| ended < other.begun)
    }

    /// What its application knows of its end; a sentence goes on.
    pub fn told(&self) -> &'static str {
        match self.end {
            End::Open => "nobody has asked for its transaction to be committed",
            End::Committing => "its transaction is about to be committed",
            End::Committed => "its transaction is committed",
            End::Aborted => "its transaction is aborted",
            End::Unknown => "nobody knows whether its transaction is committed",
        }
    }
}

/// The application of a transactional producer.
#[derive(Clone, Debug)]
struct Application {
    transactional_id: Arc<str>,
    current: Option<usize>,
    /// Calls that have not returned, and which transaction they are about.
    calls: VecDeque<(TransactionCall, Moment, Option<usize>)>,
    /// Since when it has its id.
    since: Option<Moment>,
    /// Who has it by now.
    successor: Option<NodeId>,
}

/// A record that an application was given to transform.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Input {
    /// The group of the application.
    pub group: Arc<str>,
    /// Where it was read.
    pub partition: TopicPartition,
    /// Its offset.
    pub offset: Offset,
}

/// The topic and the value of a result.
type ResultKey = (Topic, String);

/// Inputs, by the topic and the value of their result.
pub(in crate::checkers) type Inputs = BTreeMap<ResultKey, BTreeSet<Input>>;

/// All transactions of a run.
#[derive(Clone, Default, Debug)]
pub struct Transactions {
    applications: Arc<BTreeMap<NodeId, Application>>,
    all: Arc<Vec<Transaction>>,
    of_send: Arc<BTreeMap<SendId, usize>>,
    /// The last send to a topic whose first record has this name.
    named: Arc<BTreeMap<(Topic, RecordName), SendId>>,
    /// What an application sent when another one had its id, and who.
    too_late: Arc<BTreeMap<SendId, NodeId>>,
    pub(in crate::checkers) inputs: Arc<Inputs>,
    /// Inputs that may have a result and need not have one, because their topic or the topic of their result was deleted. Each
    /// has the number of deletions so far, since a new topic can have the same record at the same offset.
    pub(in crate::checkers) deleted_inputs: Arc<BTreeMap<ResultKey, BTreeSet<(u64, Input)>>>,
    /// How many partitions were deleted.
    deletions: u64,
    /// Deleted partitions, and when a partition with the same name was created; `Moment::MAX` if none was.
    recreated: Arc<BTreeMap<TopicPartition, Moment>>,
    /// The partitions whose most recently polled records came from a deleted topic.
    polled_from_deleted: Arc<BTreeSet<TopicPartition>>,
    now: Moment,
}

/// How many transactions a run had.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct Count {
    /// Those that began.
    pub begun: u64,
    /// Those whose application was told that they are committed.
    pub committed: u64,
    /// The same of aborted ones.
    pub aborted: u64,
    /// Those that were open when something failed.
    pub struck: u64,
}

impl AddAssign for Count {
    fn add_assign(&mut self, other: Count) {
        let Count { begun, committed, aborted, struck } = other;
        self.begun += begun;
        self.committed += committed;
        self.aborted += aborted;
        self.struck += struck;
    }
}

impl Transactions {
    pub(in crate::checkers) fn new(spec: &WorldSpec) -> Transactions {
        let applications = spec.nodes.iter().enumerate().filter_map(|(index, node)| match &node.kind {
            NodeKind::Producer(config) => {
                let application = Application {
                    transactional_id: config.transactional_id.clone()?,
                    current: None,
                    calls: VecDeque::new(),
                    since: None,
                    successor: None,
                };
                Some((NodeId(index as u16), application))
            }
            _ => None,
        });
        Transactions { applications: Arc::new(applications.collect()), ..Transactions::default() }
    }

    /// Of producers with these ids.
    #[cfg(test)]
    pub(in crate::checkers) fn of_producers(ids: &[(NodeId, &str)]) -> Transactions {
        let application = |id: &str| Application {
            transactional_id: id.into(),
            current: None,
            calls: VecDeque::new(),
            since: None,
            successor: None,
        };
        let applications = ids.iter().map(|(node, id)| (*node, application(id)));
        Transactions { applications: Arc::new(applications.collect()), ..Transactions::default() }
    }

    /// An application asks its producer for something.
    pub(in crate::checkers) fn on_handed(&mut self, producer: NodeId, handed: &Handed) {
        if !self.applications.contains_key(&producer) {
            return;
        }
        match handed {
            Handed::Records { send, partition, record, .. } => {
                let application = &self.applications[&producer];
                if let Some(successor) = application.successor {
                    Arc::make_mut(&mut self.too_late).insert(*send, successor);
                }
                let Some(current) = application.current else { return };
                Arc::make_mut(&mut self.of_send).insert(*send, current);
                if record.is_named() {
                    Arc::make_mut(&mut self.named).insert((partition.topic, record.clone()), *send);
                }
            }
            Handed::Transaction(command) => self.on_call(producer, command),
            _ => {}
        }
    }

    fn on_call(&mut self, producer: NodeId, command: &TransactionCommand) {
        self.now += 1;
        let now = self.now;
        let application = Arc::make_mut(&mut self.applications).get_mut(&producer).expect("it was looked up");
        let all = Arc::make_mut(&mut self.all);
        match command {
            TransactionCommand::Begin => {
                all.push(Transaction {
                    producer,
                    end: End::Open,
                    offsets: BTreeMap::new(),
                    was_struck: false,
                    begun: now,
                    ended: None,
                    before: application.current,
                    state: Begun::NotYet,
                    is_left: false,
                });
                application.current = Some(all.len() - 1);
            }
            TransactionCommand::SendOffsets(group, offsets) => {
                let current = application.current.map(|current| real(all, current));
                let transaction = current.map(|current| &mut all[current]);
                if let Some(transaction) = transaction.filter(|transaction| transaction.end == End::Open) {
                    let sent = offsets.iter().map(|one| ((group.group.clone(), one.partition), one.offset));
                    transaction.offsets.extend(sent);
                }
            }
            TransactionCommand::Commit => {
                if let Some(current) = application.current.map(|current| real(all, current))
                    && all[current].end == End::Open
                {
                    all[current].end = End::Committing;
                }
            }
            TransactionCommand::Init | TransactionCommand::Abort => {}
        }
        application.calls.push_back((command.call(), now, application.current));
    }

    /// A call has returned, or thrown.
    pub(in crate::checkers) fn on_told(
        &mut self,
        producer: NodeId,
        call: TransactionCall,
        result: Result<(), ClientError>,
    ) {
        self.now += 1;
        let now = self.now;
        let Some(application) = Arc::make_mut(&mut self.applications).get_mut(&producer) else { return };
        let Some(place) = application.calls.iter().position(|(known, ..)| *known == call) else { return };
        let (_, asked, about) = application.calls.remove(place).expect("it was just found");
        if call == TransactionCall::Init && result.is_ok() {
            return self.takes_id(producer, asked);
        }
        let Some(about) = about else { return };
        let all = Arc::make_mut(&mut self.all);
        if call == TransactionCall::Begin {
            all[about].state = if result.is_ok() { Begun::Yes } else { Begun::Never };
            let before = real(all, about);
            if before != about {
                let (end, offsets) = (all[about].end, std::mem::take(&mut all[about].offsets));
                // What was asked since is about the one before, if that was not to end by then.
                if all[before].end == End::Open {
                    all[before].offsets.extend(offsets);
                    if end == End::Committing {
                        all[before].end = End::Committing;
                    }
                }
            }
            return;
        }
        let about = real(all, about);
        let transaction = &mut all[about];
        transaction.is_left |= call == TransactionCall::Abort && result.is_err();
        transaction.end = match (call, result) {
            (TransactionCall::Commit, Ok(())) => End::Committed,
            (TransactionCall::Commit, Err(_)) if transaction.end == End::Committing => End::Unknown,
            (TransactionCall::Abort, Ok(())) if transaction.end != End::Committed => End::Aborted,
            _ => return,
        };
        transaction.ended = matches!(transaction.end, End::Committed | End::Aborted).then_some(now);
    }

    /// A producer has its id since now. Whoever had it before it asked has lost it.
    fn takes_id(&mut self, producer: NodeId, asked: Moment) {
        let now = self.now;
        let applications = Arc::make_mut(&mut self.applications);
        let id = applications[&producer].transactional_id.clone();
        for (node, application) in applications.iter_mut().filter(|(_, of)| of.transactional_id == id) {
            if *node == producer {
                (application.since, application.successor) = (Some(now), None);
            } else if application.since.is_some_and(|since| since < asked) {
                application.successor = Some(producer);
            }
        }
    }

    /// A process is gone, and what it had begun has no application any more.
    pub(in crate::checkers) fn on_end(&mut self, producer: NodeId) {
        if self.applications.contains_key(&producer) {
            let application = Arc::make_mut(&mut self.applications).get_mut(&producer);
            let application = application.expect("it was just found");
            application.calls.clear();
            let all = Arc::make_mut(&mut self.all).iter_mut();
            all.filter(|of| of.producer == producer).for_each(|of| of.is_left = true);
            (application.current, application.since, application.successor) = (None, None, None);
        }
    }

    /// An application was given a record, and owes this result.
    pub(crate) fn on_input(&mut self, input: Input, to: Topic, result: &str) {
        let inputs = Arc::make_mut(&mut self.inputs).entry((to, result.to_owned())).or_default();
        if self.polled_from_deleted.contains(&input.partition) {
            let deleted = Arc::make_mut(&mut self.deleted_inputs).entry((to, result.to_owned())).or_default();
            deleted.insert((self.deletions, input));
        } else {
            inputs.insert(input);
        }
    }

    /// A partition is deleted, with its records and with the offsets that groups have committed for it.
    pub(in crate::checkers) fn topic_is_deleted(&mut self, partition: TopicPartition) {
        if self.are_possible() {
            self.deletions += 1;
            Arc::make_mut(&mut self.recreated).insert(partition, Moment::MAX);
            self.on_poll(partition, true);
            self.delete_inputs(|to, input| to == partition.topic || input.partition == partition);
        }
    }

    /// A result was written to a deleted topic with this name.
    pub(in crate::checkers) fn results_are_deleted(&mut self, topic: Topic) {
        self.delete_inputs(|to, _| to == topic);
    }

    fn delete_inputs(&mut self, is_affected: impl Fn(Topic, &Input) -> bool) {
        for (key, inputs) in Arc::make_mut(&mut self.inputs) {
            let (affected, others): (BTreeSet<Input>, _) =
                std::mem::take(inputs).into_iter().partition(|input| is_affected(key.0, input));
            *inputs = others;
            if !affected.is_empty() {
                let deleted = Arc::make_mut(&mut self.deleted_inputs).entry(key.clone()).or_default();
                deleted.extend(affected.into_iter().map(|input| (self.deletions, input)));
            }
        }
    }

    /// A consumer has polled a partition whose name a deleted topic had. The records came from that topic or from the new one.
    pub(in crate::checkers) fn on_poll(&mut self, partition: TopicPartition, is_deleted: bool) {
        if self.polled_from_deleted.contains(&partition) != is_deleted {
            let partitions = Arc::make_mut(&mut self.polled_from_deleted);
            _ = if is_deleted { partitions.insert(partition) } else { partitions.remove(&partition) };
        }
    }

    /// The control plane has a state for this partition. If the partition was deleted, it has been created again.
    pub(in crate::checkers) fn partition_exists(&mut self, partition: TopicPartition) {
        if self.recreated.get(&partition) == Some(&Moment::MAX) {
            self.now += 1;
            Arc::make_mut(&mut self.recreated).insert(partition, self.now);
        }
    }

    /// Whether a transaction began before the current partition with this name replaced a deleted one.
    pub(in crate::checkers) fn began_before_recreation(
        &self,
        transaction: &Transaction,
        partition: TopicPartition,
    ) -> bool {
        self.recreated.get(&partition).is_some_and(|recreated| transaction.begun < *recreated)
    }

    /// Something fails.
    pub(crate) fn on_fault(&mut self) {
        let open: Vec<usize> = self.open().collect();
        if !open.is_empty() {
            let all = Arc::make_mut(&mut self.all);
            open.into_iter().for_each(|index| all[index].was_struck = true);
        }
    }

    /// The transactions that applications have begun, and of whose end they have not been told.
    fn open(&self) -> impl Iterator<Item = usize> {
        let all = self.all.iter().enumerate().filter(|(_, transaction)| {
            let is_open = matches!(transaction.end, End::Open | End::Committing);
            transaction.state == Begun::Yes && is_open && !transaction.is_left
        });
        all.map(|(index, _)| index)
    }

    /// The producers of these.
    pub fn with_open(&self) -> impl Iterator<Item = NodeId> {
        self.open().map(|index| self.all[index].producer)
    }

    /// Whether anybody can have transactions.
    pub fn are_possible(&self) -> bool {
        !self.applications.is_empty()
    }

    /// The transaction of a send, if it has one.
    #[inline]
    pub fn of(&self, send: SendId) -> Option<&Transaction> {
        let index = *self.of_send.get(&send)?;
        self.all.get(real(&self.all, index))
    }

    /// The last send to a topic whose first record has this name, among those of transactions.
    pub fn named(&self, topic: Topic, record: &RecordName) -> Option<SendId> {
        self.named.get(&(topic, record.clone())).copied()
    }

    /// Who had the sender's `transactional.id` when this was sent, if it was somebody else.
    pub fn successor_at(&self, send: SendId) -> Option<NodeId> {
        self.too_late.get(&send).copied()
    }

    /// All of them that began.
    pub fn all(&self) -> impl Iterator<Item = &Transaction> {
        self.all.iter().filter(|transaction| transaction.state == Begun::Yes)
    }

    /// How many there were.
    pub fn count(&self) -> Count {
        self.all().fold(Count::default(), |count, transaction| Count {
            begun: count.begun + 1,
            committed: count.committed + u64::from(transaction.end == End::Committed),
            aborted: count.aborted + u64::from(transaction.end == End::Aborted),
            struck: count.struck + u64::from(transaction.was_struck),
        })
    }
}

/// The transaction that this one is, or that what was sent belongs to since this one never began.
fn real(all: &[Transaction], mut index: usize) -> usize {
    while all[index].state == Begun::Never
        && let Some(before) = all[index].before
    {
        index = before;
    }
    index
}

/// What a log says of records of transactions.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Decided {
    /// They count since this marker.
    Committed(Offset),
    /// They do not, by this marker.
    Aborted(Offset),
    /// No marker has come yet.
    Open,
}

/// What a log says of each of its transactional batches, by base offset.
pub fn decided(log: &[RecordBatch]) -> BTreeMap<Offset, Decided> {
    let mut all = BTreeMap::new();
    let mut open: BTreeMap<i64, Vec<Offset>> = BTreeMap::new();
    for batch in log.iter().filter(|batch| batch.header.attributes & (TRANSACTIONAL | CONTROL) != 0) {
        let (offset, producer) = (batch.header.base_offset, batch.header.producer_id);
        let decided = match ControlRecord::of(batch) {
            None => {
                all.insert(offset, Decided::Open);
                open.entry(producer).or_default().push(offset);
                continue;
            }
            Some(ControlRecord::Commit { .. }) => Decided::Committed(offset),
            Some(ControlRecord::Abort { .. }) => Decided::Aborted(offset),
            Some(ControlRecord::Other(_)) => continue,
        };
        all.extend(open.remove(&producer).unwrap_or_default().into_iter().map(|of| (of, decided)));
    }
    all
}

/// The transactional batches that leaders have, and what their logs say of them.
pub(in crate::checkers) type Written = BTreeMap<TopicPartition, Vec<(RecordBatch, Decided)>>;

/// Reads them, but for Kafka's own topics. A marker counts once it is below the high watermark.
pub(in crate::checkers) fn written(
    history: &History,
    on_disk: &dyn Fn(NodeId, TopicPartition) -> Vec<RecordBatch>,
) -> Written {
    let own = history.ghosts().filter(|ghost| !is_internal(ghost.partition.topic.name()));
    own.filter_map(|ghost| {
        let leader = &ghost.replicas[ghost.current_leader()?];
        let mut log = on_disk(leader.node, ghost.partition);
        log.retain(|batch| {
            batch.header.attributes & CONTROL == 0 || batch.header.base_offset < leader.high_watermark
        });
        let decided = decided(&log);
        let with_end = |batch: RecordBatch| decided.get(&batch.header.base_offset).map(|end| (batch, *end));
        Some((ghost.partition, log.into_iter().filter_map(with_end).collect()))
    })
    .collect()
}
