//! The types that the simulation kernel uses to report what happens in a run. The correctness checkers, the event
//! recorder and the metrics use these types, so that they depend neither on the kernel nor on each other.
//!
//! 1. Each simulation event has a number, [`EventId`].
//! 2. During an event, the kernel reports each thing that happens at a node ([`Fact`]) to the recorder and the metrics.
//! 3. After the event, the kernel tells the checkers what the event changed ([`Observed`]).
//! 4. Message and disk faults are described by [`MessageMatch`], [`MessageFate`], [`DiskFault`] and [`Survives`].

use super::nodes::Process;
use crate::base::record_name::RecordName;
use kafka::command::{Delivery, NodeCommand, SendId, TransactionCommand};
use kafka::common::calls::ConsumerCall;
use kafka::ids::{NodeId, Offset, Topic, TopicPartition};
use kafka::messages::{ApiKey, Request, Response};
use kafka::node::{Channel, ChannelEvent, ExitReason};
use kafka::note::Note;
use kafka::time::{Micros, Time};

/// The id of a simulation event, such as the arrival of a message or the expiry of a timer. The id is the number of
/// events that were handled before this one. Each event also stores the id of the event that caused it.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct EventId(pub u64);

/// A lifecycle event of a process or its machine.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum LifeEvent {
    /// The process started.
    Started,
    /// The process ended. Its memory is lost, but the page cache is kept.
    Ended,
    /// The machine lost power. The process's memory is lost, and unflushed data may be lost too.
    LostPower,
    /// The machine's disk was corrupted or wiped, or lost a file.
    DiskDamaged,
}

/// Something that happened at a node during one simulation event, such as receiving a command or sending a message. The
/// simulation kernel reports it to the recorder that builds the run's timeline.
#[derive(Clone, Debug)]
pub enum Fact<'a> {
    /// A node logged a description of something that it did (a [`Note`]).
    Note(&'a Note),
    /// A node received a command from outside the cluster, for example an application's call to its producer.
    Command(&'a NodeCommand),
    /// A client delivered this result to its application.
    Delivery(&'a Delivery),
    /// A lifecycle event of a process, with the exit reason if the process exited by itself.
    Life(LifeEvent, Option<ExitReason>),
    /// A request was sent, delivered, held or lost.
    Request {
        /// The node to which the request is sent. The sending node is not stored here, because it is reported together
        /// with each [`Fact`].
        to: NodeId,
        /// The request body.
        request: &'a Request,
        /// Whether the request was sent, delivered, held back or released by an injected fault, or lost.
        event: MessageEvent,
    },
    /// A response was sent, delivered, held back by an injected fault, or lost. This is always reported for the node
    /// that sent the response, even on delivery.
    Response {
        /// The receiver of the response.
        to: NodeId,
        /// The response body.
        response: &'a Response,
        /// Whether the response was sent, delivered, held back or released by an injected fault, or lost.
        event: MessageEvent,
    },
    /// The state of a connection changed, as seen by the node that opened it.
    Channel {
        /// The node to which the connection was opened.
        to: NodeId,
        /// The connection ([`Channel`]) whose state changed.
        channel: Channel,
        /// What happened to the network connection, for example that it was established or closed.
        event: &'a ChannelEvent,
    },
    /// A client has been waiting for a long time and is still waiting.
    Waits(&'a Wait),
}

/// What a client is waiting for, and the reason for the delay.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Wait {
    /// What the client is waiting for, such as a response from a broker.
    pub what: String,
    /// If the client is waiting for something that concerns one partition, that partition.
    pub partition: Option<TopicPartition>,
    /// The reason why the client is still waiting, for example that the broker's machine is off.
    pub why: String,
}

/// A stage in the delivery of a network message, such as being sent or being lost. It is recorded for the run's
/// timeline.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum MessageEvent {
    /// The message was sent.
    Sent,
    /// The message was delivered to the receiving process.
    Arrived,
    /// An injected network fault keeps the message from being delivered, until that fault is removed.
    Held,
    /// The injected fault that held the message back was removed.
    Released,
    /// The message was dropped by an injected fault, or lost because its connection is closed.
    Lost,
}

/// A summary of what changed during one simulation event. After the event, the correctness checkers receive this
/// summary together with the cluster state.
#[derive(Clone, Copy)]
pub struct Observed<'a> {
    /// The id of the simulation event that has just been handled.
    pub event: EventId,
    /// The virtual time of the event.
    pub at: Time,
    /// The partition replicas whose state changed during this simulation event, as (node, partition) pairs.
    pub marks: &'a [(NodeId, TopicPartition)],
    /// The commands that applications gave to their clients.
    pub handed: &'a [(NodeId, Handed)],
    /// The results that clients delivered to their applications.
    pub deliveries: &'a [(NodeId, Delivery)],
    /// The process starts, process exits and losses of disk data during this simulation event, each with its node.
    pub lives: &'a [(NodeId, LifeEvent)],
    /// The node whose process was in a busy loop during this simulation event, and the number of loop iterations.
    /// `None` if no process was in a busy loop.
    pub spun: Option<(NodeId, u64)>,
    /// The node whose process exited or was killed during this simulation event, and the last in-memory state of that
    /// process. `None` if no process ended.
    pub ended: Option<(NodeId, &'a Process)>,
    /// The KRaft controller that ran during this simulation event, for example to handle a request. `None` if no
    /// controller ran.
    pub controller: Option<NodeId>,
}

/// A summary of a call that an application made to its Kafka client, with only what the correctness checkers need.
#[derive(Clone, Debug)]
pub enum Handed {
    /// The application passed records to its producer's `send()`.
    Records {
        /// The id of the `send()` call. The producer reports the acknowledgement or the error for these records with
        /// the same id.
        send: SendId,
        /// The partition to which the producer is to send the records.
        partition: TopicPartition,
        /// The identifier of the first record in this call to the producer. The correctness checks and the reports
        /// refer to a record by such an identifier.
        record: RecordName,
        /// The number of records that the application gave to the producer.
        count: usize,
    },
    /// A consumer was assigned partitions.
    Assignment,
    /// A consumer was asked to seek in this partition.
    Position(TopicPartition),
    /// The operator requested the deletion of this partition's records below this offset.
    Deletion(TopicPartition, Offset),
    /// The operator requested the deletion of this topic.
    TopicDeletion(Topic),
    /// The application called a transaction method of its producer, such as `commitTransaction()`.
    Transaction(TransactionCommand),
}

impl Handed {
    /// Reduces a client command to the information that the correctness checkers need. Returns `None` if the checkers
    /// do not need the command at all.
    pub(crate) fn of(command: &NodeCommand) -> Option<Handed> {
        match command {
            NodeCommand::Produce { send, partition, records, .. } => {
                let record = RecordName::of(records.first().and_then(|record| record.value.as_deref()));
                Some(Handed::Records { send: *send, partition: *partition, record, count: records.len() })
            }
            NodeCommand::Assign(_) | NodeCommand::Call(_, ConsumerCall::Assign(_)) => {
                Some(Handed::Assignment)
            }
            NodeCommand::Seek(partition, _) | NodeCommand::Call(_, ConsumerCall::Seek(partition, _)) => {
                Some(Handed::Position(*partition))
            }
            NodeCommand::DeleteTopic(topic) => Some(Handed::TopicDeletion(*topic)),
            NodeCommand::Transaction(call) => Some(Handed::Transaction(call.clone())),
            NodeCommand::CommitPrepared(_) => Some(Handed::Transaction(TransactionCommand::Commit)),
            NodeCommand::DeleteRecords { partition, before } => Some(Handed::deletion(*partition, *before)),
            _ => None,
        }
    }

    /// Describes a DeleteRecords request. Offset -1 means "up to the high watermark". Any record may then be deleted,
    /// because the high watermark can change before the deletion.
    pub(crate) fn deletion(partition: TopicPartition, before: Offset) -> Handed {
        Handed::Deletion(partition, if before == Offset(-1) { Offset(i64::MAX) } else { before })
    }
}

/// Selects the messages that an injected `hold`, `delay` or `drop` fault applies to.
#[derive(Clone, PartialEq, Debug)]
pub struct MessageMatch {
    /// The API whose messages the fault applies to. `None` matches any API.
    pub api: Option<ApiKey>,
    /// Whether the fault applies to requests or to their responses.
    pub side: Side,
    /// The node that sends the *request*, even if the fault applies to the response. `None` matches any node.
    pub from: Option<NodeId>,
    /// The node that receives the *request*, even if the fault applies to the response. `None` matches any node.
    pub to: Option<NodeId>,
    /// The maximum number of messages that the fault applies to. `None` means no limit.
    pub count: Option<u32>,
}

/// Whether an injected fault applies to a request or to its response.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Side {
    /// The injected fault applies to the request, not to its response.
    Request,
    /// The injected fault applies to the response, not to the request.
    Response,
}

/// What an injected fault does to a matching message: hold, delay or drop it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum MessageFate {
    /// The message, and everything after it on its connection, is held until the fault is removed.
    Hold,
    /// The message is delayed by this duration, which also holds up later messages on its connection.
    Delay(Micros),
    /// The message is lost and, as in TCP, its connection breaks. Both ends are notified at once.
    Drop,
}

/// The id of an injected fault that holds, delays or drops messages. It is used to remove the fault.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct MessageRuleId(pub u32);

/// A fault that can be injected into a node's simulated disk.
#[derive(Clone, PartialEq, Debug)]
pub enum DiskFault {
    /// If `true`, every disk operation fails with EIO. `false` ends the fault.
    Broken(bool),
    /// If `true`, writes fail with ENOSPC. `false` ends the fault.
    Full(bool),
    /// Every disk operation takes this many times as long. 1 is normal speed.
    Slow(u32),
    /// The operating system writes back all unflushed data, which makes it durable.
    WrittenBack,
    /// One bit of a file is flipped.
    Rot {
        /// The file's path below the log directory, such as `orders-0/00000000000000000000.log`.
        file: String,
        /// The position of the corrupted byte in the file. A negative position counts from the end.
        position: i64,
    },
    /// Makes reads of one file fail with EIO, as with a bad sector, or ends that fault.
    Unreadable {
        /// The file's path below the log directory.
        file: String,
        /// Whether reads of the file fail.
        fails: bool,
    },
    /// A file disappears from the disk.
    Lose {
        /// The file's path below the log directory, such as `replication-offset-checkpoint`.
        file: String,
    },
    /// All data is lost, as if the disk were replaced.
    Wipe,
}

/// Which unflushed writes in the page cache survive a power failure.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Survives {
    /// No unflushed write survives.
    Nothing,
    /// A random prefix of each file's unflushed writes survives.
    SomePrefix,
    /// A random subset of the unflushed writes survives. The last surviving write may be torn.
    AnySubset,
    /// All unflushed writes survive, except that the last write to each file loses its second half.
    TornTail,
}
