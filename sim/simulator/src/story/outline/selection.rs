//! Decides which of the story's facts an outline shows: those that an application or an operator can notice.

use crate::base::facts::Fact;
use crate::story::fact::is_noticeable;
use kafka::command::{Delivery, TransactionCall};
use kafka::consumer::membership::RebalanceEvent;
use kafka::coordinator::is_internal;
use kafka::note::{
    BrokerNote, ClientNote, ControllerNote, GroupNote, Note, QuorumNote, ReplicaNote, TransactionNote,
};

/// When an outline shows the sentence that the story has for a fact.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Shown {
    Always,
    /// The fact is a routine step of a protocol. It is shown if the scenario lists it in `expect_notes`.
    IfExpected,
    /// Another event of the outline says the same.
    Never,
}

fn always_if(matters: bool) -> Shown {
    if matters { Shown::Always } else { Shown::IfExpected }
}

/// Returns when an outline shows a fact that has no event of its own.
pub(super) fn shown(fact: &Fact<'_>) -> Shown {
    match fact {
        Fact::Note(Note::Replica(partition, note)) => match of_replica(note) {
            Shown::Always if is_internal(partition.topic.name()) => Shown::IfExpected,
            shown => shown,
        },
        Fact::Note(Note::Broker(note)) => of_broker(note),
        Fact::Note(Note::Controller(note)) => of_controller(note),
        Fact::Note(Note::Quorum(note)) => of_quorum(note),
        Fact::Note(Note::Group(_, note)) => of_group(note),
        Fact::Note(Note::Transaction(_, note)) => of_transaction(note),
        Fact::Note(Note::Client(note)) => of_client(note),
        Fact::Note(Note::ZooKeeper(_)) => Shown::IfExpected,
        Fact::Delivery(delivery) => of_delivery(delivery),
        Fact::Life(..) | Fact::Waits(_) => Shown::Always,
        Fact::Note(Note::Ruled(_))
        | Fact::Command(_)
        | Fact::Request { .. }
        | Fact::Response { .. }
        | Fact::Channel { .. } => Shown::Never,
    }
}

fn of_replica(note: &ReplicaNote) -> Shown {
    match note {
        ReplicaNote::BecameLeader { .. }
        | ReplicaNote::IsrShrunk { .. }
        | ReplicaNote::IsrExpanded { .. } => Shown::Never,
        ReplicaNote::AppendedAsLeader { .. }
        | ReplicaNote::AppendedAsFollower { .. }
        | ReplicaNote::HighWatermarkAdvanced { .. }
        | ReplicaNote::FetchRefused { .. }
        | ReplicaNote::DuplicateProduced { .. }
        | ReplicaNote::Truncated { .. } => Shown::IfExpected,
        _ => always_if(is_noticeable(note)),
    }
}

fn of_broker(note: &BrokerNote) -> Shown {
    match note {
        BrokerNote::Started { clean, partitions } => always_if(!clean || *partitions == 0),
        BrokerNote::Registered { .. }
        | BrokerNote::SessionExpired
        | BrokerNote::ZooKeeperLost
        | BrokerNote::ZooKeeperBack
        | BrokerNote::ShutdownStarted
        | BrokerNote::ShutdownAnswered { remaining: 0 }
        | BrokerNote::ControlRequestRefused { .. } => Shown::IfExpected,
        _ => Shown::Always,
    }
}

fn of_controller(note: &ControllerNote) -> Shown {
    match note {
        ControllerNote::LeaderAndIsrWritten { .. } => Shown::Never,
        ControllerNote::Elected { .. }
        | ControllerNote::Resigned { .. }
        | ControllerNote::ShutdownRefused { .. } => Shown::Always,
        _ => Shown::IfExpected,
    }
}

fn of_quorum(note: &QuorumNote) -> Shown {
    match note {
        QuorumNote::PartitionChanged { .. } | QuorumNote::BrokerFenced { .. } => Shown::Never,
        QuorumNote::BecameMember { .. }
        | QuorumNote::SnapshotMade { .. }
        | QuorumNote::SnapshotNeeded { .. }
        | QuorumNote::LogCut { .. }
        | QuorumNote::BrokerRegistered { .. }
        | QuorumNote::BrokerLeaves { .. }
        | QuorumNote::ReplicasPlaced { .. }
        | QuorumNote::TopicCreated { .. }
        | QuorumNote::TopicDeleted { .. }
        | QuorumNote::HeartbeatRejected { .. } => Shown::IfExpected,
        _ => Shown::Always,
    }
}

fn of_group(note: &GroupNote) -> Shown {
    match note {
        GroupNote::OffsetsForgotten { .. }
        | GroupNote::Forgotten
        | GroupNote::DeletionReverted
        | GroupNote::WriteReverted
        | GroupNote::LoadFailed { .. }
        | GroupNote::MemberAway { .. }
        | GroupNote::MemberReplaced { .. }
        | GroupNote::Converted { .. }
        | GroupNote::ShareAssigned { .. }
        | GroupNote::ShareLoadFailed { .. }
        | GroupNote::ShareWriteFailed { .. }
        | GroupNote::AcknowledgementRefused { .. } => Shown::Always,
        GroupNote::PatternMatched { topics, .. } => always_if(topics.is_empty()),
        _ => Shown::IfExpected,
    }
}

fn of_transaction(note: &TransactionNote) -> Shown {
    match note {
        TransactionNote::StateChanged { .. }
        | TransactionNote::Unloaded
        | TransactionNote::StatePartitionRead { .. } => Shown::IfExpected,
        _ => Shown::Always,
    }
}

fn of_client(note: &ClientNote) -> Shown {
    match note {
        ClientNote::MetadataRefreshed { .. }
        | ClientNote::Retries { .. }
        | ClientNote::BatchSplit { .. }
        | ClientNote::FetchedInVain { .. }
        | ClientNote::ProducerIdGiven { .. }
        | ClientNote::ProducerIdGivenUp { .. }
        | ClientNote::NumbersFromZero { .. }
        | ClientNote::AsksForEpoch { .. }
        | ClientNote::TransactionCoordinatorFound { .. }
        | ClientNote::TransactionsReady { .. }
        | ClientNote::AddsToTransaction { .. }
        | ClientNote::CoordinatorBusy
        | ClientNote::Rebootstraps
        | ClientNote::AddressReused { .. }
        | ClientNote::AdvertisedHostFailed { .. }
        | ClientNote::TopicForgotten { .. }
        | ClientNote::IdleConnectionClosed { .. }
        | ClientNote::ConnectionLost { .. }
        | ClientNote::PositionChecked { .. }
        | ClientNote::PositionReset { .. }
        | ClientNote::CoordinatorFound { .. }
        | ClientNote::Joins { .. }
        | ClientNote::DealsOut { .. }
        | ClientNote::Polls
        | ClientNote::PollReturned { .. }
        | ClientNote::EpochRefused { .. }
        | ClientNote::FetchRefused { .. }
        | ClientNote::ShareConsumerFailed { .. }
        | ClientNote::LocksRenewed { .. } => Shown::IfExpected,
        _ => Shown::Always,
    }
}

fn of_delivery(delivery: &Delivery) -> Shown {
    match delivery {
        Delivery::Rebalanced(RebalanceEvent::Revoked(_) | RebalanceEvent::Assigned(_))
        | Delivery::Transaction {
            call: TransactionCall::Init | TransactionCall::Begin | TransactionCall::SendOffsets,
            result: Ok(()),
        }
        | Delivery::EndOffset { .. }
        | Delivery::Taken { .. } => Shown::Never,
        _ => Shown::Always,
    }
}
