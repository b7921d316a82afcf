//! Facts about producers, consumers and operators' tools.

use super::{Decided, notes};
use crate::command::{ClientError, SendId};
use crate::ids::{BrokerId, LeaderEpoch, NodeId, Offset, TopicPartition};
use crate::time::Micros;
use std::sync::Arc;

notes! {
    /// A fact about a client.
    ClientNote {
        /// It asked for metadata and was answered.
        MetadataRefreshed {
            /// By whom.
            broker: NodeId,
            /// Leaders that are other than before: partition, leader, epoch.
            changes: Vec<(TopicPartition, Option<BrokerId>, Option<LeaderEpoch>)>,
        },
        /// A producer will send a batch again.
        Retries {
            /// Which send.
            send: SendId,
            /// Where.
            partition: TopicPartition,
            /// Why.
            error: ClientError,
            /// Whom it had asked.
            broker: BrokerId,
        },
        /// A producer splits a batch that was refused as too large.
        BatchSplit {
            /// Which partition.
            partition: TopicPartition,
            /// Into how many.
            parts: u32,
        },
        /// The sender thread of a producer ends, since a batch was split too often.
        SenderDies,
        /// A producer cannot send a batch again, since it has lost track of it.
        BatchForgotten {
            /// Which partition.
            partition: TopicPartition,
        },
        /// A consumer throws away records that it has fetched and not returned.
        FetchedInVain {
            /// Which partition.
            partition: TopicPartition,
            /// Whether the partition is paused; else its position is in doubt.
            is_paused: bool,
        },
        /// An idempotent producer was given an id.
        ProducerIdGiven {
            /// The id.
            id: i64,
            /// The epoch that it begins with.
            epoch: i16,
        },
        /// An idempotent producer gives up its id, to begin as another.
        ProducerIdGivenUp {
            /// The rule.
            decided: Decided,
        },
        /// An idempotent producer numbers the records of a partition from 0 again.
        NumbersFromZero {
            /// Which partition.
            partition: TopicPartition,
            /// In which of its epochs.
            epoch: i16,
            /// The rule.
            decided: Decided,
        },
        /// A producer asks its coordinator for its id, or for its next epoch.
        AsksForEpoch {
            /// `transactional.id`.
            transactional_id: Arc<str>,
        },
        /// A producer knows the coordinator of its transactions.
        TransactionCoordinatorFound {
            /// `transactional.id`.
            transactional_id: Arc<str>,
            /// The broker.
            broker: BrokerId,
        },
        /// A coordinator has given a producer its id and epoch for the next transactions.
        TransactionsReady {
            /// The id.
            id: i64,
            /// The epoch.
            epoch: i16,
        },
        /// A producer tells its coordinator of partitions that it will send to.
        AddsToTransaction {
            /// Which.
            partitions: Vec<TopicPartition>,
        },
        /// A producer has to wait: its coordinator is busy with its last transaction.
        CoordinatorBusy,
        /// A producer has lost its `transactional.id` to another, or to the coordinator's clock.
        Fenced {
            /// The rule, if it mattered.
            decided: Option<Decided>,
        },
        /// A transaction can only be aborted.
        CanOnlyAbort {
            /// Why.
            error: crate::error::KafkaError,
            /// The rule, if it mattered.
            decided: Option<Decided>,
        },
        /// A producer can have no transactions any more.
        TransactionsEnd {
            /// Why.
            error: crate::error::KafkaError,
            /// The rule, if it mattered.
            decided: Option<Decided>,
        },
        /// An application waits in `send()`: `buffer.memory` is used up.
        BufferFull {
            /// Which send.
            send: SendId,
        },
        /// An application calls `send()`, which never returns (rule `empty-batch-size`).
        SendHangs {
            /// Which send.
            send: SendId,
        },
        /// The client cannot get metadata from any known broker. It discards its metadata and uses `bootstrap.servers`
        /// again.
        Rebootstraps,
        /// A producer has forgotten the metadata of a topic that it has not sent to for a while.
        TopicForgotten {
            /// The topic.
            topic: crate::ids::Topic,
        },
        /// The client has closed a connection after `connections.max.idle.ms`.
        IdleConnectionClosed {
            /// The broker at the other end.
            node: NodeId,
        },
        /// A connection to a broker was lost.
        ConnectionLost {
            /// Which broker's.
            node: NodeId,
            /// Whether it closed it itself, after `request.timeout.ms`.
            timed_out: bool,
        },
        /// A consumer checks its position with a new leader (KIP-320).
        PositionChecked {
            /// Which partition.
            partition: TopicPartition,
            /// The epoch of its last record.
            epoch: LeaderEpoch,
            /// Where that epoch ended.
            end_offset: Offset,
            /// Its position.
            position: Offset,
        },
        /// A consumer has a position now.
        PositionReset {
            /// Which partition.
            partition: TopicPartition,
            /// Where.
            offset: Offset,
        },
        /// A consumer knows the coordinator of its group.
        CoordinatorFound {
            /// The group.
            group: Arc<str>,
            /// The broker.
            broker: BrokerId,
        },
        /// A consumer asks to be in the next generation of its group.
        Joins {
            /// The group.
            group: Arc<str>,
            /// What it keeps reading meanwhile.
            keeps: Vec<TopicPartition>,
        },
        /// A consumer leads its group, and has dealt out the partitions.
        DealsOut {
            /// The assignor.
            assignor: Option<Arc<str>>,
            /// Member by member.
            assignment: Vec<(Arc<str>, Vec<TopicPartition>)>,
        },
        /// The application of a consumer in a group calls `poll`.
        Polls,
        /// `poll` has returned.
        PollReturned {
            /// With so many records.
            records: u32,
        },
        /// The application of a consumer has not polled for too long: it leaves its group.
        PollTimedOut {
            /// `max.poll.interval.ms`.
            interval: Micros,
        },
        /// A fetch was refused; a refusal that is only repeated is noted once.
        FetchRefused {
            /// Which partition.
            partition: TopicPartition,
            /// Its position.
            offset: Offset,
            /// Why.
            error: crate::error::KafkaError,
        },
    }
}

impl ClientNote {
    /// The rule that decided, if one did.
    pub fn decided(&self) -> Option<Decided> {
        match self {
            ClientNote::ProducerIdGivenUp { decided } | ClientNote::NumbersFromZero { decided, .. } => {
                Some(*decided)
            }
            ClientNote::Fenced { decided }
            | ClientNote::CanOnlyAbort { decided, .. }
            | ClientNote::TransactionsEnd { decided, .. } => *decided,
            _ => None,
        }
    }
}
