//! The events that producers, consumers and admin clients report to the simulator.

use super::{Decided, notes};
use crate::command::{ClientError, SendId};
use crate::endpoint::Host;
use crate::ids::{BrokerId, LeaderEpoch, NodeId, Offset, TopicPartition};
use crate::time::Micros;
use std::sync::Arc;

notes! {
    /// An event that a client reports to the simulator.
    ClientNote {
        /// The client received a Metadata response.
        MetadataRefreshed {
            /// The broker that responded.
            broker: NodeId,
            /// The leader changes that the client learned from the Metadata response, as (partition, new leader, leader
            /// epoch).
            changes: Vec<(TopicPartition, Option<BrokerId>, Option<LeaderEpoch>)>,
        },
        /// A producer will retry a batch.
        Retries {
            /// The id of an application's `send()` call whose records are in the retried batch.
            send: SendId,
            /// The partition of the batch.
            partition: TopicPartition,
            /// The error that caused the retry.
            error: ClientError,
            /// The broker that the producer sent the batch to in the failed attempt.
            broker: BrokerId,
        },
        /// A producer splits a batch that the broker rejected as too large.
        BatchSplit {
            /// The partition of the batch.
            partition: TopicPartition,
            /// The number of smaller batches that the producer split the oversized batch into.
            parts: u32,
        },
        /// A producer's sender thread dies after it has repeatedly split a batch that the broker keeps rejecting as too
        /// large.
        SenderDies,
        /// Because of a Kafka bug, a producer has removed a batch from its list of in-flight batches too early. The
        /// producer therefore cannot retry that batch.
        BatchForgotten {
            /// The partition of the batch.
            partition: TopicPartition,
        },
        /// A consumer discards records that it has fetched but not returned to the application.
        FetchedInVain {
            /// The partition of the discarded records.
            partition: TopicPartition,
            /// Why the consumer discarded the fetched records: `true` if the partition is paused, `false` if the
            /// consumer has no valid position in the partition.
            is_paused: bool,
        },
        /// An idempotent producer received a producer id.
        ProducerIdGiven {
            /// The producer id.
            id: i64,
            /// The initial producer epoch.
            epoch: i16,
        },
        /// An idempotent producer resets its producer id, and will request a new one.
        ProducerIdGivenUp {
            /// Names the way in which this producer recovers when its sequence numbers no longer match those that the
            /// leader expects. The recovery differs between Kafka releases.
            decided: Decided,
        },
        /// An idempotent producer restarts the sequence numbers of a partition at 0.
        NumbersFromZero {
            /// The partition whose sequence restarts.
            partition: TopicPartition,
            /// The producer epoch in which the sequence numbers restart at 0.
            epoch: i16,
            /// Names the way in which this producer recovers when its sequence numbers no longer match those that the
            /// leader expects. The recovery differs between Kafka releases.
            decided: Decided,
        },
        /// A producer sends InitProducerId to its transaction coordinator, for a producer id or an epoch bump.
        AsksForEpoch {
            /// The producer's `transactional.id`.
            transactional_id: Arc<str>,
        },
        /// A producer discovered its transaction coordinator.
        TransactionCoordinatorFound {
            /// The producer's `transactional.id`.
            transactional_id: Arc<str>,
            /// The broker that is the transaction coordinator.
            broker: BrokerId,
        },
        /// A producer received the producer id and epoch for its next transactions from the coordinator.
        TransactionsReady {
            /// The producer id.
            id: i64,
            /// The producer epoch.
            epoch: i16,
        },
        /// A producer sends AddPartitionsToTxn for partitions that it will write to.
        AddsToTransaction {
            /// The partitions to add to the transaction.
            partitions: Vec<TopicPartition>,
        },
        /// A producer got CONCURRENT_TRANSACTIONS and will retry: the coordinator is still completing the previous
        /// transaction.
        CoordinatorBusy,
        /// A producer is fenced: another producer took its `transactional.id`, or its transaction timed out.
        Fenced {
            /// How this producer handled the fencing error. Set only if that depends on the Kafka release.
            decided: Option<Decided>,
        },
        /// A transactional producer got an abortable error, so it can no longer commit its transaction and must abort
        /// it.
        CanOnlyAbort {
            /// The error that forces the producer to abort its transaction.
            error: crate::error::ErrorCode,
            /// How this producer handled the abortable error. Set only if that depends on the Kafka release.
            decided: Option<Decided>,
        },
        /// A producer has a fatal error, and cannot run any more transactions.
        TransactionsEnd {
            /// The error that put the transactional producer into its fatal error state.
            error: crate::error::ErrorCode,
            /// How this producer handled the fatal error. Set only if that depends on the Kafka release.
            decided: Option<Decided>,
        },
        /// An application blocks in `send()` because `buffer.memory` is exhausted.
        BufferFull {
            /// The id of the `send()` call that is waiting for space in the producer's buffer.
            send: SendId,
        },
        /// A `send()` call returns after it has blocked the application's thread for at least a second.
        SendReturns {
            /// How long the call has blocked.
            lasted: Micros,
            /// The number of calls that have become due meanwhile, and that the thread has not made yet.
            queued: usize,
        },
        /// The producer's `send()` loops forever. Some Kafka releases have this bug when `batch.size=0`. The
        /// simulator's name for the bug is `empty-batch-size`.
        SendHangs {
            /// The id of the `send()` call that never returns.
            send: SendId,
        },
        /// The client cannot get metadata from any known broker. It discards its metadata and uses `bootstrap.servers`
        /// again.
        Rebootstraps,
        /// A client or a server cannot resolve a host name.
        LookupFailed {
            /// The host.
            host: Host,
        },
        /// After a failed attempt, a client connects to the address of an earlier lookup again, and never repeats that
        /// lookup.
        AddressReused {
            /// The node that the client wants to reach.
            node: NodeId,
            /// The rule that keeps the address.
            decided: Decided,
        },
        /// A client or a server cannot connect to a node that advertises another host than its name.
        AdvertisedHostFailed {
            /// The node that has advertised the host.
            node: NodeId,
            /// The host.
            host: Host,
        },
        /// A connection leads to another node than the client or the server believes.
        WrongBroker {
            /// The node that the connection is meant for.
            wanted: NodeId,
            /// The node that has the address.
            reached: NodeId,
        },
        /// A broker has refused a connection that is meant for another one, and the client uses `bootstrap.servers`
        /// again (KIP-1242).
        WrongBrokerRefused {
            /// The broker that the connection is meant for.
            wanted: NodeId,
            /// The broker that has the address.
            reached: NodeId,
        },
        /// A producer expired the metadata of a topic that it has not sent to for a while.
        TopicForgotten {
            /// The topic whose metadata expired.
            topic: crate::ids::Topic,
        },
        /// The client has closed a connection after `connections.max.idle.ms`.
        IdleConnectionClosed {
            /// The broker whose idle connection the client closed.
            node: NodeId,
        },
        /// The application threw an exception while it was processing a record.
        RecordThrew {
            /// The partition of the record.
            partition: TopicPartition,
            /// The offset of the record.
            offset: Offset,
            /// What the application does next.
            then: crate::common::AfterException,
        },
        /// The client lost its connection to a broker.
        ConnectionLost {
            /// The broker that the client lost its connection to.
            node: NodeId,
            /// Whether the client closed the connection itself, after `request.timeout.ms`.
            timed_out: bool,
        },
        /// A consumer validates its position with a new leader (KIP-320).
        PositionChecked {
            /// The partition whose position is validated.
            partition: TopicPartition,
            /// The leader epoch of the last consumed record.
            epoch: LeaderEpoch,
            /// The offset at which, according to the leader, the leader epoch of the last consumed record ends.
            end_offset: Offset,
            /// The consumer's position.
            position: Offset,
        },
        /// A consumer reset its position in a partition.
        PositionReset {
            /// The partition whose position is reset.
            partition: TopicPartition,
            /// The offset that the consumer reset its position to.
            offset: Offset,
        },
        /// A consumer discovered its group coordinator.
        CoordinatorFound {
            /// The group id.
            group: Arc<str>,
            /// The broker that is the group coordinator.
            broker: BrokerId,
        },
        /// A consumer sends JoinGroup to join the next generation of its group.
        Joins {
            /// The group id.
            group: Arc<str>,
            /// The partitions that the consumer keeps reading during the rebalance.
            keeps: Vec<TopicPartition>,
        },
        /// A consumer, as the group leader, assigned the partitions to the members.
        DealsOut {
            /// The name of the partition assignor that the group leader used.
            assignor: Option<Arc<str>>,
            /// The partitions assigned to each member.
            assignment: Vec<(Arc<str>, Vec<TopicPartition>)>,
        },
        /// The application calls `poll` on a consumer that belongs to a group.
        Polls,
        /// A consumer's `poll` returned.
        PollReturned {
            /// The number of records that `poll` returned.
            records: u32,
        },
        /// A consumer leaves its group because its application has not polled within `max.poll.interval.ms`.
        PollTimedOut {
            /// The consumer's `max.poll.interval.ms`.
            interval: Micros,
        },
        /// The coordinator has rejected a static member's heartbeat with FENCED_INSTANCE_ID, which ends its heartbeat
        /// thread.
        InstanceFenced {
            /// Whether the member keeps its generation. This depends on the Kafka release.
            decided: Decided,
        },
        /// The coordinator has refused a request of a member with `group.protocol=consumer`. An error that only
        /// asks for a retry is not reported.
        EpochRefused {
            /// The name of the request's API.
            api: &'static str,
            /// The member epoch in the request.
            epoch: i32,
            /// Kafka's name of the error.
            error: &'static str,
        },
        /// The application's thread enters an `onPartitionsRevoked` that takes time.
        RevokesSlowly {
            /// The partitions that are being revoked.
            partitions: Vec<TopicPartition>,
            /// How long the listener takes.
            takes: Micros,
        },
        /// A consumer's fetch failed, because the broker returned an error or the consumer cannot read a fetched batch.
        /// If the broker repeats the same error, this event is reported only the first time.
        FetchRefused {
            /// The partition that the consumer fetched.
            partition: TopicPartition,
            /// The offset at which the consumer's fetch failed.
            offset: Offset,
            /// The error in the fetch response, or the reason why the consumer cannot read a fetched batch.
            error: crate::error::ErrorCode,
        },
        /// A record has killed the process of a share consumer.
        KilledByRecord {
            /// The partition.
            partition: TopicPartition,
            /// The offset of the record.
            offset: i64,
        },
        /// The application of a share consumer renews its locks.
        LocksRenewed {
            /// The number of records.
            records: usize,
        },
        /// Acknowledgements of a share consumer have failed.
        AcknowledgementFailed {
            /// The partition.
            partition: TopicPartition,
            /// The number of records.
            records: usize,
            /// The error.
            error: crate::error::ErrorCode,
        },
        /// An exception from `poll` ends the application of a share consumer.
        ShareConsumerFailed {
            /// The error.
            error: crate::error::ErrorCode,
        },
        /// A Metadata response says that the client may not describe a topic, and the previous one did not.
        TopicDenied {
            /// The topic.
            topic: crate::ids::Topic,
        },
        /// An idempotent producer without transactions gets an authorization error that concerns all its topics.
        ProducerDenied {
            /// The error.
            error: crate::error::ErrorCode,
            /// Whether the producer can never send again.
            is_fatal: bool,
            /// The rule that has decided this, if the request was InitProducerId.
            decided: Option<Decided>,
        },
    }
}

impl ClientNote {
    /// Returns the release-specific Kafka behaviour that caused this client event, if any.
    pub fn decided(&self) -> Option<Decided> {
        match self {
            ClientNote::ProducerIdGivenUp { decided }
            | ClientNote::NumbersFromZero { decided, .. }
            | ClientNote::AddressReused { decided, .. }
            | ClientNote::InstanceFenced { decided } => Some(*decided),
            ClientNote::Fenced { decided }
            | ClientNote::ProducerDenied { decided, .. }
            | ClientNote::CanOnlyAbort { decided, .. }
            | ClientNote::TransactionsEnd { decided, .. } => *decided,
            _ => None,
        }
    }
}
