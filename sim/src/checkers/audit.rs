//! The auditor: at the end of a run, what became of every record that an application sent.
//!
//! For each: whether it was acknowledged and how, where copies are now (running replicas, and the disks of brokers that
//! are down or damaged), and for one that is lost who threw away the last copy, when, by which rule, and whether the operator's
//! settings allowed it.
//!
//! A record that an operator has deleted is not lost: it is below the log start offset. A batch of which some records are
//! below it and some are not is still there.
//!
//! What was promised is the record, not its place. A producer that tries again may write it twice, and be told of the one
//! or the other; if the batch it was told of is gone and the current leader still has the other (the same bytes: the CRC
//! covers all but offset and leader epoch), the record is not lost. That the offset was given away is broken all the same,
//! and told by `leader-completeness` and `consistent-read`. With `LogAppendTime` the two differ, and the record counts as lost.
//!
//! Where a record went that was never acknowledged, nobody was told: then the logs are searched for its first value.
//!
//! A run may have sent a million records. Of each the ledger has the send, and the auditor keeps a word on what became of it, the
//! same one for all that share their fate; an [`Audited`] is put together from both when somebody looks ([`Records`]).

use super::history::{Deletion, Ghost, History, Seen, duplicate, find};
use super::ledger::{Ledger, Names, Outcome, Send, acks_name};
use super::shared_list::SharedList;
use super::transactions::{Decided, End, Written, decided, written};
use crate::record_name::RecordName;
use crate::world::nodes::Nodes;
use kafka::command::ClientError;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::partition_log::BatchInfo;
use kafka::messages::produce::Acks;
use kafka::partition_map::PartitionMap;
use std::collections::BTreeMap;
use std::fmt;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

/// Everything that was sent.
#[derive(Clone, Default, Debug)]
pub struct Audit {
    /// A record (or batch) each, oldest first.
    pub records: Records,
    /// Those that are lost.
    lost: Vec<Audited>,
    /// What was to be sent and never was: its producer was down, or the run was over.
    pub never_sent: Vec<NeverSent>,
    /// What transactions have left in the logs.
    pub(super) written: Written,
}

/// A list of [`Audited`] that is written out once somebody wants it as such. Whoever needs one after the other takes
/// [`Records::each`].
#[derive(Clone, Default, Debug)]
pub struct Records {
    sends: SharedList<Send>,
    /// Of each send.
    accounts: Vec<Arc<Account>>,
    written_out: OnceLock<Vec<Audited>>,
}

/// What became of a send, besides what the ledger says.
#[derive(PartialEq, Debug)]
struct Account {
    name: Arc<str>,
    /// The error's name in the producer's era, if it failed.
    error: &'static str,
    /// The batch it was found in, if nobody was told.
    found: Option<BatchInfo>,
    copies: Arc<[Arc<str>]>,
    fate: Fate,
}

impl Records {
    /// One after the other; none is kept.
    pub fn each(&self) -> impl Iterator<Item = Audited> {
        self.sends.iter().zip(&self.accounts).map(|(send, account)| Audited::of(send, account))
    }
}

impl Deref for Records {
    type Target = [Audited];

    fn deref(&self) -> &[Audited] {
        self.written_out.get_or_init(|| self.each().collect())
    }
}

impl<'a> IntoIterator for &'a Records {
    type Item = &'a Audited;
    type IntoIter = std::slice::Iter<'a, Audited>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

/// Records that an application wanted to send and never has.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NeverSent {
    /// The name of a record; none of a workload's.
    pub name: Option<String>,
    /// How many they are.
    pub records: u64,
    /// Whose.
    pub producer: NodeId,
}

/// One send, accounted for.
#[derive(Clone, Debug)]
pub struct Audited {
    /// What it is called.
    pub name: Arc<str>,
    /// Whether that is a name; else it is its size.
    pub is_named: bool,
    /// How many records were sent with it, itself among them.
    pub count: u64,
    /// For how many sends of its application it stands.
    pub sends: u64,
    /// Where it was sent.
    pub partition: TopicPartition,
    /// By whom.
    pub producer: NodeId,
    /// With which acknowledgement.
    pub acks: Acks,
    /// What the application was told.
    pub told: Told,
    /// The batch it became, if that is known.
    pub batch: Option<BatchInfo>,
    /// Names of the nodes that hold it: one list for all records that the same nodes hold.
    pub copies: Arc<[Arc<str>]>,
    /// What became of it.
    pub fate: Fate,
}

impl Audited {
    fn of(send: &Send, account: &Account) -> Audited {
        Audited {
            name: Arc::clone(&account.name),
            is_named: send.is_named(),
            count: send.count as u64,
            sends: send.sends(),
            partition: send.partition,
            producer: send.producer,
            acks: send.acks,
            told: Told { outcome: send.outcome.clone(), acks: send.acks, error: account.error },
            batch: send.batch.or(account.found),
            copies: Arc::clone(&account.copies),
            fate: account.fate.clone(),
        }
    }
}

/// What an application was told of a record: put into words only for those who read them, as most records are kept.
#[derive(Clone, Debug)]
pub struct Told {
    outcome: Outcome,
    acks: Acks,
    /// The error's name in the producer's era, if it failed.
    error: &'static str,
}

/// The name of the error with which a send has failed, in the producer's era; the empty text if it has not.
fn error_of(send: &Send, nodes: &Nodes) -> &'static str {
    match send.outcome {
        Outcome::Open | Outcome::Acked(..) => "",
        Outcome::Failed(_, ClientError::Disconnected, _) => "NetworkException",
        Outcome::Failed(_, error, _) => error.name(&nodes.slot(send.producer).era),
    }
}

impl Told {
    /// What it was told.
    pub fn outcome(&self) -> &Outcome {
        &self.outcome
    }

    /// Kafka's name of the error in the producer's era, if it failed.
    pub fn error(&self) -> &'static str {
        self.error
    }
}

impl fmt::Display for Told {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let acks = acks_name(self.acks);
        match self.outcome {
            Outcome::Open => write!(f, "nothing yet, acks={acks}"),
            // Nobody answers such a request: it counts as done once it is sent.
            Outcome::Acked(at, _) if self.acks == Acks::None => {
                write!(f, "sent at {} ms, acks={acks}", at.millis())
            }
            Outcome::Acked(at, _) => write!(f, "acked at {} ms, acks={acks}", at.millis()),
            Outcome::Failed(at, _, open) => {
                let open = if open { "may be written" } else { "not written" };
                write!(f, "{} at {} ms ({open})", self.error, at.millis())
            }
        }
    }
}

/// What became of a record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Fate {
    /// The current leader has it.
    Kept,
    /// The batch that was acknowledged is gone, and the current leader has the producer's other attempt, at this offset.
    Duplicate(Offset),
    /// It was never promised, and is not there (or nobody can say).
    NotPromised,
    /// The current leader has the batch, but what is below this offset was deleted by an operator.
    KeptFrom(Offset),
    /// An operator had it deleted: the log starts here.
    Deleted(Offset),
    /// An operator had its topic deleted.
    TopicDeleted,
    /// It belongs to a transaction that was aborted.
    Aborted,
    /// It belongs to a transaction without an end.
    Open,
    /// It belongs to a transaction that is committed, as its application was told, and this marker has aborted it.
    Torn(Offset),
    /// Nobody leads, or who leads cannot read it; these copies wait for another leader.
    Waiting,
    /// It was acknowledged, and the partition goes on without it.
    Lost {
        /// `acks=1`, `unclean-election`, `power-loss`; `None` if nothing allowed it.
        declared: Option<&'static str>,
        /// Who threw it away, when and why.
        how: String,
    },
}

impl Fate {
    /// Whether the current leader has it, or a duplicate of it.
    pub fn is_kept(&self) -> bool {
        matches!(self, Fate::Kept | Fate::KeptFrom(_) | Fate::Duplicate(_))
    }
}

impl Audit {
    /// Accounts for every send. `on_disk` reads what a node's disk holds of a partition, whether it runs or not.
    pub fn new(
        history: &History,
        ledger: &Ledger,
        nodes: &Nodes,
        on_disk: &dyn Fn(NodeId, TopicPartition) -> Vec<RecordBatch>,
    ) -> Audit {
        let mut disks =
            Disks { read: on_disk, logs: BTreeMap::new(), named: BTreeMap::new(), decided: BTreeMap::new() };
        let mut names = Names::default();
        let mut copies = Vec::new();
        let mut named: (Vec<NodeId>, Arc<[Arc<str>]>) = Default::default();
        let mut places = PartitionMap::default();
        let mut strangers = PartitionMap::default();
        let mut last: BTreeMap<TopicPartition, Arc<Account>> = BTreeMap::new();
        let accounts = ledger.sends().map(|send| {
            let ghost = history.get(send.partition);
            let found = ghost.and_then(|ghost| disks.find(ghost, send, ledger));
            copies.clear();
            if let (Some(ghost), Some(last)) = (ghost, send.last_batch().or(found)) {
                // Sends are gone through in about the order of the logs, and all logs hold nearly the same.
                let place = places.get_or_insert_with(send.partition, || 0);
                copies.extend(holders(ghost, last, nodes, place, &mut disks));
            }
            let account = Account {
                name: names.of(send),
                error: error_of(send, nodes),
                found,
                fate: match ghost {
                    Some(ghost) if found.is_none() && ledger.went_nowhere(send) => {
                        let strangers =
                            strangers.get_or_insert_with(send.partition, || strangers_of(ghost, ledger));
                        nowhere(send, strangers)
                    }
                    // Only who is told nothing (`acks=0`) is looked for by the name of his record.
                    Some(ghost) => {
                        let found = found.filter(|_| send.acks == Acks::None);
                        let fate = fate(ghost, send, send.last_batch().or(found), nodes, &copies);
                        disks.in_transaction(ghost, send, fate, ledger)
                    }
                    None => Fate::NotPromised,
                },
                copies: {
                    if named.0 != copies {
                        let names = copies.iter().map(|node| Arc::clone(&nodes.slot(*node).name)).collect();
                        named = (copies.clone(), names);
                    }
                    Arc::clone(&named.1)
                },
            };
            // Nearly always it is that of the send before it in its partition.
            match last.get(&send.partition) {
                Some(last) if **last == account => Arc::clone(last),
                _ => {
                    let account = Arc::new(account);
                    last.insert(send.partition, Arc::clone(&account));
                    account
                }
            }
        });
        let accounts = accounts.collect();
        let records = Records { sends: ledger.all_sends(), accounts, written_out: OnceLock::new() };
        let lost = records
            .sends
            .iter()
            .zip(&records.accounts)
            .filter(|(_, account)| matches!(account.fate, Fate::Lost { .. }));
        let lost = lost.map(|(send, account)| Audited::of(send, account)).collect();
        let written =
            if ledger.transactions.are_possible() { written(history, on_disk) } else { Written::new() };
        Audit { records, lost, never_sent: Vec::new(), written }
    }

    /// What the batch at this offset is called, if it belongs to a transaction.
    pub(crate) fn in_transaction_at(&self, partition: TopicPartition, offset: Offset) -> Option<String> {
        let covers =
            |batch: &RecordBatch| (batch.header.base_offset..batch.header.next_offset()).contains(&offset);
        let (batch, _) = self.written.get(&partition)?.iter().find(|(batch, _)| covers(batch))?;
        names_in(batch).first().map(RecordName::to_string)
    }

    /// Names of the records that are lost, with the declaration that allowed it.
    pub fn lost(&self) -> impl Iterator<Item = (&Audited, Option<&'static str>)> {
        self.lost.iter().filter_map(|record| match record.fate {
            Fate::Lost { declared, .. } => Some((record, declared)),
            _ => None,
        })
    }
}

/// What disks hold: each log is read once, and only if somebody asks.
struct Disks<'a> {
    read: &'a dyn Fn(NodeId, TopicPartition) -> Vec<RecordBatch>,
    /// The batches of a log, by offset.
    logs: BTreeMap<(NodeId, TopicPartition), Vec<BatchInfo>>,
    /// The batches in which a record of this name stands, and on whose disk.
    named: BTreeMap<TopicPartition, BTreeMap<RecordName, Vec<(NodeId, BatchInfo)>>>,
    /// What the leader's log says of transactions, and the names of their records.
    decided: BTreeMap<TopicPartition, BTreeMap<Offset, (Decided, Vec<RecordName>)>>,
}

impl Disks<'_> {
    /// Whether a batch can be read there.
    fn hold(&mut self, node: NodeId, partition: TopicPartition, batch: &BatchInfo) -> bool {
        let read = self.read;
        let log = self.logs.entry((node, partition)).or_insert_with(|| {
            let mut log: Vec<BatchInfo> =
                read(node, partition).iter().map(|batch| BatchInfo::of(&batch.header)).collect();
            log.sort_by_key(|held| held.base_offset);
            log
        });
        let from = log.partition_point(|held| held.base_offset < batch.base_offset);
        log[from..].iter().take_while(|held| held.base_offset == batch.base_offset).any(|held| held == batch)
    }

    /// What became of a record that the leader has, if it belongs to a transaction: that depends on its end.
    fn in_transaction(&mut self, ghost: &Ghost, send: &Send, fate: Fate, ledger: &Ledger) -> Fate {
        let (Some(transaction), Some(batch)) = (ledger.transactions.of(send.id), send.batch) else {
            return fate;
        };
        let Some(leader) = ghost.current_leader().filter(|_| fate == Fate::Kept) else { return fate };
        let read = self.read;
        let decided = self.decided.entry(send.partition).or_insert_with(|| {
            let log = read(ghost.replicas[leader].node, send.partition);
            let mut decided = decided(&log);
            let named = |batch: &RecordBatch| {
                let offset = batch.header.base_offset;
                Some((offset, (decided.remove(&offset)?, names_in(batch))))
            };
            log.iter().filter_map(named).collect()
        });
        match decided.get(&batch.base_offset) {
            // It was taken for one that had come late.
            Some((_, names)) if send.is_named() && !names.contains(&send.record) => {
                Fate::Lost { declared: None, how: "another record stands where it is said to be".to_owned() }
            }
            Some((Decided::Aborted(marker), _)) if transaction.end == End::Committed => Fate::Torn(*marker),
            Some((Decided::Aborted(_), _)) => Fate::Aborted,
            Some((Decided::Open, _)) => Fate::Open,
            Some((Decided::Committed(_), _)) | None => fate,
        }
    }

    /// The batch of a send whose producer was not told where it is: the current leader's, or anybody's.
    fn find(&mut self, ghost: &Ghost, send: &Send, ledger: &Ledger) -> Option<BatchInfo> {
        // What has no name may be many, and is counted only.
        if send.batch.is_some() || !send.is_named() {
            return None;
        }
        let read = self.read;
        let named = self.named.entry(send.partition).or_insert_with(|| {
            let mut named: BTreeMap<RecordName, Vec<(NodeId, BatchInfo)>> = BTreeMap::new();
            for node in ghost.replicas.iter().map(|seen| seen.node) {
                for batch in read(node, ghost.partition) {
                    let held = (node, BatchInfo::of(&batch.header));
                    names_in(&batch).into_iter().for_each(|name| named.entry(name).or_default().push(held));
                }
            }
            named
        });
        let leader = ghost.current_leader().map(|index| ghost.replicas[index].node);
        let is_free = |(_, batch): &&(NodeId, BatchInfo)| {
            ledger.send_of(send.partition, batch).is_none_or(|other| other.id == send.id)
        };
        let mut found = named.get(&send.record)?.iter().filter(is_free);
        let any = found.next()?;
        let of_leader = [any].into_iter().chain(found).find(|(node, _)| Some(*node) == leader);
        Some(of_leader.unwrap_or(any).1)
    }
}

/// What the records of a batch are called, but for those that have no name.
fn names_in(batch: &RecordBatch) -> Vec<RecordName> {
    let records = batch.records().map_while(Result::ok);
    records.map(|record| RecordName::of(record.value.as_deref())).filter(RecordName::is_named).collect()
}

/// Who has a copy of a batch. `place`: about where it is in a log.
fn holders<'a>(
    ghost: &'a Ghost,
    batch: BatchInfo,
    nodes: &'a Nodes,
    place: &'a mut usize,
    disks: &'a mut Disks<'_>,
) -> impl Iterator<Item = NodeId> + 'a {
    let holds = move |seen: &&Seen| {
        let knows = seen.alive || nodes.broker(seen.node).is_some();
        let mut listed = || {
            let is_at = |place: usize| seen.batches.get(place) == Some(&batch);
            let near = [*place, *place + 1].into_iter().find(|near| is_at(*near));
            *place = near
                .unwrap_or_else(|| seen.batches.partition_point(|held| held.base_offset < batch.base_offset));
            is_at(*place)
        };
        match (knows, ghost.damaged.contains(&seen.node)) {
            (true, false) => listed(),
            (true, true) => listed() && disks.hold(seen.node, ghost.partition, &batch),
            (false, _) => disks.hold(seen.node, ghost.partition, &batch),
        }
    };
    ghost.replicas.iter().filter(holds).map(|seen| seen.node)
}

fn has_damaged_copy(ghost: &Ghost, seen: &Seen, batch: &BatchInfo) -> bool {
    ghost.damaged.contains(&seen.node) && find(&seen.batches, batch.base_offset) == Some(batch)
}

/// How many records a partition has of which nobody knows who sent them, and whether the current leader has them: without one, the
/// most of any log. Where batches are appended as they are sent, whoever sent one with `acks=0` is known.
fn strangers_of(ghost: &Ghost, ledger: &Ledger) -> (u64, bool) {
    if ledger.keeps_bytes(ghost.partition) {
        return (0, false);
    }
    let of_log = |seen: &Seen| {
        let strangers = seen.batches.iter().filter(|batch| ledger.send_of(ghost.partition, batch).is_none());
        strangers.map(|batch| (batch.last_offset - batch.base_offset + 1) as u64).sum()
    };
    match ghost.current_leader() {
        Some(leader) => (of_log(&ghost.replicas[leader]), true),
        None => (ghost.replicas.iter().map(of_log).max().unwrap_or(0), false),
    }
}

/// A record of a producer that waits for no answer, and that no leader is known to have appended. `strangers`: how many records
/// in the log may be such, since its leader has written them with other bytes.
fn nowhere(send: &Send, (strangers, are_kept): &mut (u64, bool)) -> Fate {
    if !send.is_named()
        && let Some(left) = strangers.checked_sub(send.count as u64)
    {
        *strangers = left;
        return if *are_kept { Fate::Kept } else { Fate::NotPromised };
    }
    Fate::Lost { declared: Some("acks=0"), how: "no leader has ever had it".to_owned() }
}

fn fate(ghost: &Ghost, send: &Send, batch: Option<BatchInfo>, nodes: &Nodes, copies: &[NodeId]) -> Fate {
    if send.is_deleted {
        return Fate::TopicDeleted;
    }
    let (Outcome::Acked(..), Some(batch)) = (&send.outcome, batch) else {
        return Fate::NotPromised;
    };
    let leader = ghost.current_leader().map(|index| &ghost.replicas[index]);
    if ghost.deletion == Deletion::Begun && leader.is_none_or(|leader| !copies.contains(&leader.node)) {
        return Fate::TopicDeleted;
    }
    // Its bytes may be on disk all the same. What a crash has brought back is there again.
    let start = leader.map_or(ghost.deleted, |leader| leader.start.min(ghost.ordered));
    if start > batch.last_offset {
        return Fate::Deleted(start);
    }
    match leader {
        Some(leader) if copies.contains(&leader.node) && start > batch.base_offset => {
            return Fate::KeptFrom(start);
        }
        Some(leader) if copies.contains(&leader.node) => return Fate::Kept,
        Some(leader) => {
            if let Some(other) = duplicate(&leader.batches, &batch) {
                return Fate::Duplicate(other.base_offset);
            }
            // The leader cannot read its copy; whoever has a good one may lead some day.
            if has_damaged_copy(ghost, leader, &batch) && !copies.is_empty() {
                return Fate::Waiting;
            }
        }
        None if !copies.is_empty() => return Fate::Waiting,
        None => {}
    }
    if ghost.deleted > batch.last_offset {
        return Fate::Deleted(ghost.deleted);
    }
    let declared = match send.acks {
        Acks::None => Some("acks=0"),
        Acks::Leader if !ghost.lost.iter().any(|(old, _)| old.batch == batch) => Some("acks=1"),
        _ => ghost
            .lost
            .iter()
            .rev()
            .find(|(old, _)| old.batch == batch)
            .and_then(|(_, declared)| *declared)
            // Nobody has led without it yet.
            .or_else(|| ghost.excuse(&batch))
            .map(|d| d.name()),
    };
    let damaged = ghost.replicas.iter().find(|seen| seen.alive && has_damaged_copy(ghost, seen, &batch));
    let how = match ghost.last_drop(&batch) {
        _ if damaged.is_some() && copies.is_empty() => {
            let node = damaged.map_or("nobody", |seen| nodes.name(seen.node));
            format!("the only copy left, on {node}, fails its CRC")
        }
        Some(drop) => {
            format!("{} dropped it at {} ms by {}", nodes.name(drop.node), drop.at.millis(), drop.why)
        }
        None if copies.is_empty() => "no copy is left".to_owned(),
        None => "the current leader never had it".to_owned(),
    };
    Fate::Lost { declared, how }
}
