//! Encodes messages, commands and events for the run hash: every relevant field, little-endian, in a fixed order. A
//! record batch is represented by its header and CRC. All encodings are in this module, so that a new field is added in
//! one place.
//!
//! Lists are prefixed with their length and options with a tag, so that no two messages have the same encoding. Small
//! fields share a 64-bit word. The numbers of enum variants are assigned here, not by the compiler.

mod commands;
mod groups;
mod quorum;
mod transactions;
mod zookeeper;

pub use commands::command;

use crate::engine::kernel::hash::{RunningHash, two};
use kafka::endpoint::{Address, Endpoint, Endpoints, Host};
use kafka::error::ErrorCode;
use kafka::ids::{BrokerId, LeaderEpoch, NodeId, Topic, TopicPartition};
use kafka::log::batch::{RecordBatch, RecordSet};
use kafka::messages::fetch::{FetchMetadata, FetchRequest, IsolationLevel};
use kafka::messages::leader_and_isr::LeaderAndIsrPartition;
use kafka::messages::list_offsets::OffsetQuery;
use kafka::messages::produce::Acks;
use kafka::messages::zookeeper::{WatchEvent, WatchKind};
use kafka::messages::{ApiKey, Request, Response};
use kafka::node::Channel;
use kafka::time::Time;

/// The kind of a simulation event. It is added to the run hash, which is used to check that a run is deterministic.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum EventKind {
    /// A process started.
    Start = 1,
    /// A timer of a process expired. The simulator may skip repeated wake-ups that change nothing, so the run hash also
    /// includes the number of wake-ups.
    Wake = 2,
    /// A process received a command.
    Command = 3,
    /// A process received a request.
    Request = 4,
    /// A process received a response.
    Response = 5,
    /// A process was told that one of its requests failed without a response, for example because the connection was
    /// lost.
    NoAnswer = 6,
    /// A connection that the process was opening was established.
    Connected = 7,
    /// A connection attempt of the process failed.
    ConnectFailed = 8,
    /// A connection that the process had opened was lost.
    ChannelLost = 9,
    /// A process received a ZooKeeper watch event.
    Pushed = 10,
    /// A connection that a peer had opened was closed.
    PeerGone = 11,
    /// A machine's TCP stack handled a control packet, such as a SYN. The machine's process does not see the packet.
    Handshake = 12,
    /// A fault was injected. The run hash also includes the kind of fault and its parameters.
    Fault = 13,
}

/// Adds the header of a simulation event to the run hash. The header has the event's kind, node and time, and one more
/// number (`detail`) whose meaning depends on the kind.
#[inline]
pub fn event(hash: &mut RunningHash, kind: EventKind, node: NodeId, at: Time, detail: u32) {
    if hash.is_mute() {
        return;
    }
    hash.put_all([at.0, kind as u64 | u64::from(node.0) << 8 | u64::from(detail) << 32]);
}

/// Hashes the identity of one of a node's connections: its [`Channel`] and the peer at the other end.
#[inline]
pub fn channel(hash: &mut RunningHash, peer: NodeId, channel: Channel) {
    let (kind, number) = match channel {
        Channel::Data => (1, 0),
        Channel::Coordinator => (2, 0),
        Channel::Fetcher(number) => (3, number),
        Channel::Controller => (4, 0),
        Channel::ToController => (5, 0),
        Channel::ZooKeeper => (6, 0),
        Channel::Raft => (7, 0),
        Channel::Heartbeat => (8, 0),
        Channel::Forwarding => (9, 0),
        Channel::TxnMarkers => (10, 0),
        Channel::AddPartitionsToTxn => (11, 0),
        Channel::SharePersister => (12, 0),
    };
    hash.put(kind | u64::from(number) << 8 | u64::from(peer.0) << 16);
}

/// Hashes a request.
pub fn request(hash: &mut RunningHash, request: &Request) {
    if hash.is_mute() {
        return;
    }
    match request {
        Request::Produce(produce) => {
            let acks = match produce.acks {
                Acks::None => 0,
                Acks::Leader => 1,
                Acks::All => 2,
            };
            let in_transaction = u8::from(produce.transactional_id.is_some()) << 2;
            api_header(hash, ApiKey::Produce, acks | in_transaction, produce.partitions.len());
            hash.put(produce.timeout.0);
            produce.transactional_id.iter().for_each(|id| hash.put_bytes(id.as_bytes()));
            for (partition, records) in &produce.partitions {
                topic_partition(hash, *partition);
                if let RecordSet::Messages(entries) = records {
                    hash.put(entries.len() as u64);
                }
                records.entries().iter().for_each(|batch| record_batch(hash, batch));
            }
        }
        Request::Fetch(fetch) => fetch_request(hash, fetch),
        Request::ListOffsets(list) => {
            let committed = u8::from(list.isolation == IsolationLevel::ReadCommitted);
            api_header(hash, ApiKey::ListOffsets, committed, list.partitions.len());
            hash.put(list.replica.0 as u64);
            for (partition, query, current) in &list.partitions {
                topic_partition(hash, *partition);
                hash.put(match query {
                    OffsetQuery::Earliest => -2i64 as u64,
                    OffsetQuery::Latest => -1i64 as u64,
                    OffsetQuery::AtOrAfter(timestamp) => timestamp.0 as u64,
                    OffsetQuery::MaxTimestamp => -3i64 as u64,
                    OffsetQuery::LatestTiered => -5i64 as u64,
                });
                hash.put_two(epoch(*current), 0);
            }
        }
        Request::Metadata(metadata) => {
            let topics = metadata.topics.as_deref();
            api_header(hash, ApiKey::Metadata, u8::from(topics.is_some()), topics.map_or(0, <[_]>::len));
            topics.into_iter().flatten().for_each(|name| topic(hash, *name));
            if metadata.wants_details {
                let flags =
                    u8::from(metadata.allow_auto_topic_creation) | u8::from(metadata.wants_operations) << 1;
                api_header(hash, ApiKey::Metadata, flags, metadata.by_id.len());
                metadata.by_id.iter().for_each(|id| put_u128(hash, id.0));
            }
        }
        Request::LeaderAndIsr(control) => {
            api_header(hash, ApiKey::LeaderAndIsr, 0, control.partitions.len());
            hash.put_two(control.controller.0, control.controller_epoch.0);
            option(hash, control.broker_epoch.map(|epoch| epoch.0));
            control.partitions.iter().for_each(|partition| leadership(hash, partition));
            addresses(hash, &control.live_leaders);
        }
        Request::StopReplica(control) => {
            api_header(hash, ApiKey::StopReplica, 0, control.partitions.len());
            hash.put_two(control.controller.0, control.controller_epoch.0);
            option(hash, control.broker_epoch.map(|epoch| epoch.0));
            for partition in &control.partitions {
                topic_partition(hash, partition.partition);
                hash.put_two(epoch(partition.leader_epoch), i32::from(partition.delete));
            }
        }
        Request::UpdateMetadata(control) => {
            api_header(hash, ApiKey::UpdateMetadata, 0, control.partitions.len());
            hash.put_two(control.controller.0, control.controller_epoch.0);
            option(hash, control.broker_epoch.map(|epoch| epoch.0));
            control.partitions.iter().for_each(|partition| leadership(hash, partition));
            hash.put(control.live_brokers.len() as u64);
            for (broker, registered) in &control.live_brokers {
                hash.put_two(broker.0, i32::from(registered.node.0));
                hosts(hash, *registered);
            }
            hash.put(control.racks.len() as u64);
            for (broker, rack) in &control.racks {
                hash.put_named(rack.as_bytes(), broker.0);
            }
        }
        Request::ControlledShutdown(shutdown) => {
            api_header(hash, ApiKey::ControlledShutdown, 0, 0);
            hash.put(shutdown.broker.0 as u64);
            option(hash, shutdown.broker_epoch.map(|epoch| epoch.0));
        }
        Request::OffsetCommit(request) => groups::offset_commit(hash, request),
        Request::OffsetFetch(request) => groups::offset_fetch(hash, request),
        Request::FindCoordinator(request) => groups::find_coordinator(hash, request),
        Request::JoinGroup(request) => groups::join_group(hash, request),
        Request::Heartbeat(request) => groups::heartbeat(hash, request),
        Request::LeaveGroup(request) => groups::leave_group(hash, request),
        Request::SyncGroup(request) => groups::sync_group(hash, request),
        Request::InitProducerId(request) => transactions::init(hash, request),
        Request::AddPartitionsToTxn(request) => transactions::add_partitions(hash, request),
        Request::AddOffsetsToTxn(request) => transactions::add_offsets(hash, request),
        Request::EndTxn(request) => transactions::end(hash, request),
        Request::WriteTxnMarkers(request) => transactions::markers(hash, request),
        Request::TxnOffsetCommit(request) => transactions::commit_offsets(hash, request),
        Request::DescribeProducers(request) => transactions::describe(hash, request),
        Request::ListTransactions(filters) if *filters == Default::default() => {
            api_header(hash, ApiKey::ListTransactions, 0, 0)
        }
        Request::DescribeTransactions(request) => transactions::describe_id(hash, &request.transactional_id),
        Request::OffsetsForLeaderEpoch(asked) => {
            api_header(hash, ApiKey::OffsetsForLeaderEpoch, 0, asked.partitions.len());
            hash.put(asked.replica.0 as u64);
            for question in &asked.partitions {
                topic_partition(hash, question.partition);
                hash.put_two(question.leader_epoch.0, epoch(question.current_leader_epoch));
            }
        }
        Request::DeleteRecords(delete) => {
            api_header(hash, ApiKey::DeleteRecords, 0, delete.partitions.len());
            hash.put(delete.timeout.0);
            for (partition, before) in &delete.partitions {
                topic_partition(hash, *partition);
                hash.put(before.0 as u64);
            }
        }
        Request::BrokerRegistration(request) => quorum::registration(hash, request),
        Request::ControllerRegistration(request) => quorum::controller(hash, request),
        Request::BrokerHeartbeat(request) => quorum::heartbeat(hash, request),
        Request::AllocateProducerIds(request) => quorum::producer_ids(hash, request),
        Request::AssignReplicasToDirs(request) => quorum::directories(hash, request),

        Request::AddRaftVoter(request) => quorum::add_voter(hash, request),
        Request::RemoveRaftVoter(request) => quorum::remove_voter(hash, request),
        Request::Vote(request) => quorum::vote(hash, request),
        Request::BeginQuorumEpoch(request) => quorum::begin(hash, request),
        Request::EndQuorumEpoch(request) => quorum::end(hash, request),
        Request::FetchSnapshot(request) => quorum::fetch_snapshot(hash, request),
        Request::AlterPartition(alter) => {
            api_header(hash, ApiKey::AlterPartition, 0, alter.partitions.len());
            hash.put(alter.broker.0 as u64);
            hash.put(alter.broker_epoch.0 as u64);
            for change in &alter.partitions {
                topic_partition(hash, change.partition);
                hash.put_two(change.leader_epoch.0, change.zk_version.0);
                brokers(hash, &change.new_isr);
                change
                    .lives
                    .iter()
                    .for_each(|epoch| hash.put(epoch.map_or(u64::MAX, |epoch| epoch.0 as u64)));
            }
        }
        Request::ZooKeeper(request) => zookeeper::request(hash, request),
        other => by_debug_text(hash, other),
    }
}

/// Hashes a Fetch request.
#[inline]
fn fetch_request(hash: &mut RunningHash, fetch: &FetchRequest) {
    let committed = u8::from(fetch.isolation == IsolationLevel::ReadCommitted) << 2;
    let flags = u8::from(fetch.rack.is_some()) | u8::from(fetch.session.is_some()) << 1 | committed;
    api_header(hash, ApiKey::Fetch, flags, fetch.partitions.len());
    let bounds = u64::from(fetch.min_bytes) | u64::from(fetch.max_bytes) << 32;
    hash.put_all([fetch.max_wait.0, bounds, fetch.replica.0 as u64]);
    fetch.rack.iter().for_each(|rack| hash.put_bytes(rack.as_bytes()));
    if fetch.cluster_id.is_some() {
        // Announces the cluster id at the end. No broker epoch has this value.
        hash.put(-2i64 as u64);
    }
    fetch.replica_epoch.iter().for_each(|epoch| hash.put(epoch.0 as u64));
    // Hash the fetch request's directory id only if it is not zero. It is non-zero only in a KRaft quorum with
    // dynamic voters.
    if let Some(directory) = fetch.directory.filter(|directory| directory.0 != 0) {
        put_u128(hash, directory.0);
    }
    if let Some(session) = fetch.session {
        hash.put_two(session.session, session.epoch);
        hash.put(fetch.forgotten.len() as u64);
        fetch.forgotten.iter().for_each(|partition| topic_partition(hash, *partition));
    }
    for asked in &fetch.partitions {
        topic_partition(hash, asked.partition);
        hash.put_all([
            asked.fetch_offset.0 as u64,
            asked.log_start_offset.map_or(i64::MIN, |offset| offset.0) as u64,
            two(epoch(asked.current_leader_epoch), epoch(asked.last_fetched_epoch)),
            u64::from(asked.max_bytes),
        ]);
    }
    fetch.cluster_id.iter().for_each(|id| hash.put_bytes(id.as_bytes()));
}

/// Hashes a message by its `Debug` text. That text has the API's name and every field, and is the same on every
/// machine. It is slow, so frequent messages need their own encoding.
#[cold]
fn by_debug_text(hash: &mut RunningHash, message: &dyn std::fmt::Debug) {
    head(hash, 254, 0, 0);
    hash.put_bytes(format!("{message:?}").as_bytes());
}

/// Hashes a response.
pub fn response(hash: &mut RunningHash, response: &Response) {
    if hash.is_mute() {
        return;
    }
    match response {
        Response::None => head(hash, 255, 0, 0),
        Response::Produce(produce) => {
            api_header(hash, ApiKey::Produce, 0, produce.partitions.len());
            for outcome in &produce.partitions {
                topic_partition(hash, outcome.partition);
                result(hash, &outcome.result, |hash, offset| hash.put(offset.0 as u64));
                option(hash, outcome.log_append_time.map(|time| time.0));
                option(hash, outcome.log_start_offset.map(|offset| offset.0));
                if let Some(current) = outcome.current_leader {
                    hash.put_two(current.leader.map_or(NONE, |broker| broker.0), current.epoch.0);
                }
            }
        }
        Response::Fetch(fetch) => {
            let in_session = fetch.session != FetchMetadata::NO_SESSION || fetch.error.is_some();
            api_header(hash, ApiKey::Fetch, u8::from(in_session), fetch.partitions.len());
            if in_session {
                hash.put_two(fetch.session, error(fetch.error));
            }
            for fetched in &fetch.partitions {
                topic_partition(hash, fetched.partition);
                let instead = i32::from(fetched.diverging_epoch.is_some())
                    | i32::from(fetched.snapshot.is_some()) << 1
                    | i32::from(fetched.last_stable_offset.is_some()) << 2;
                hash.put_all([
                    two(error(fetched.error), fetched.records.len() as i32),
                    fetched.high_watermark.0 as u64,
                    fetched.log_start_offset.map_or(i64::MIN, |offset| offset.0) as u64,
                    two(fetched.preferred_replica.map_or(NONE, |broker| broker.0), instead),
                ]);
                if let Some(diverging) = fetched.diverging_epoch {
                    hash.put_all([diverging.epoch.0 as u64, diverging.end_offset.0 as u64]);
                }
                if let Some(id) = fetched.snapshot {
                    hash.put_all([id.epoch.0 as u64, id.offset.0 as u64]);
                }
                // A fetch response has the last stable offset and the aborted transactions only if the consumer uses
                // `read_committed`.
                if let Some(stable) = fetched.last_stable_offset {
                    hash.put_all([stable.0 as u64, fetched.aborted.len() as u64]);
                    let aborted = fetched.aborted.iter();
                    aborted.for_each(|one| hash.put_all([one.producer_id as u64, one.first_offset.0 as u64]));
                }
                // A fetch response has `current_leader` in only two cases: a fetch of the KRaft metadata log, and a
                // rejected consumer fetch (KIP-951).
                if let Some(current) = fetched.current_leader {
                    hash.put_two(current.leader.map_or(NONE, |broker| broker.0), current.epoch.0);
                }
                fetched.records.iter().for_each(|batch| record_batch(hash, batch));
            }
            // `cut_off` is the size of the incomplete batches at the end of the fetched data. Hash it only if it is not
            // zero. That is rare: only a consumer that lags far behind receives incomplete batches.
            if fetch.cut_off > 0 {
                hash.put(fetch.cut_off);
            }
        }
        Response::ListOffsets(list) => {
            api_header(hash, ApiKey::ListOffsets, 0, list.partitions.len());
            for (partition, listed) in &list.partitions {
                topic_partition(hash, *partition);
                result(hash, listed, |hash, listed| {
                    hash.put(listed.offset.0 as u64);
                    hash.put(listed.timestamp.0 as u64);
                    hash.put_two(epoch(listed.leader_epoch), 0);
                });
            }
        }
        Response::Metadata(metadata) => {
            api_header(hash, ApiKey::Metadata, 0, metadata.topics.len());
            addresses(hash, &metadata.brokers);
            for (broker, rack) in &metadata.racks {
                hash.put_named(rack.as_bytes(), broker.0);
            }
            hash.put(metadata.controller.map_or(NONE, |broker| broker.0) as u64);
            for described in &metadata.topics {
                topic(hash, described.topic);
                result(hash, &described.partitions, |hash, partitions| {
                    hash.put(partitions.len() as u64);
                    for partition in partitions {
                        hash.put_two(partition.partition, error(partition.error));
                        hash.put_two(
                            partition.leader.map_or(NONE, |broker| broker.0),
                            epoch(partition.leader_epoch),
                        );
                        brokers(hash, &partition.replicas);
                        brokers(hash, &partition.isr);
                    }
                });
            }
            metadata.details.iter().for_each(|details| by_debug_text(hash, details));
        }
        Response::LeaderAndIsr(response) => partition_errors(hash, 4, response.error, &response.partitions),
        Response::StopReplica(response) => partition_errors(hash, 5, response.error, &response.partitions),
        Response::UpdateMetadata(response) => {
            api_header(hash, ApiKey::UpdateMetadata, 0, 0);
            hash.put_two(error(response.error), 0);
        }
        Response::ControlledShutdown(response) => {
            api_header(hash, ApiKey::ControlledShutdown, 0, response.remaining.len());
            hash.put_two(error(response.error), 0);
            response.remaining.iter().for_each(|partition| topic_partition(hash, *partition));
        }
        Response::OffsetCommit(response) => groups::offset_commit_response(hash, response),
        Response::OffsetFetch(response) => groups::offset_fetch_response(hash, response),
        Response::FindCoordinator(response) => groups::find_coordinator_response(hash, response),
        Response::JoinGroup(response) => groups::join_group_response(hash, response),
        Response::Heartbeat(response) => groups::heartbeat_response(hash, response),
        Response::LeaveGroup(response) => groups::leave_group_response(hash, response),
        Response::SyncGroup(response) => groups::sync_group_response(hash, response),
        Response::InitProducerId(response) => {
            api_header(hash, ApiKey::InitProducerId, 0, 0);
            result(hash, &response.producer, |hash, (id, epoch)| hash.put_all([*id as u64, *epoch as u64]));
        }
        Response::AddPartitionsToTxn(response) => {
            transactions::errors(hash, ApiKey::AddPartitionsToTxn, &response.partitions);
        }
        Response::AddOffsetsToTxn(response) => {
            api_header(hash, ApiKey::AddOffsetsToTxn, 0, 0);
            hash.put_two(error(response.error), 0);
        }
        Response::EndTxn(response) => transactions::end_response(hash, response),
        Response::WriteTxnMarkers(response) => transactions::markers_response(hash, response),
        Response::TxnOffsetCommit(response) => {
            transactions::errors(hash, ApiKey::TxnOffsetCommit, &response.partitions);
        }
        Response::DescribeProducers(response) => transactions::described(hash, response),
        Response::ListTransactions(response) => transactions::listed(hash, response),
        Response::DescribeTransactions(response) => transactions::described_id(hash, response),
        Response::OffsetsForLeaderEpoch(response) => {
            api_header(hash, ApiKey::OffsetsForLeaderEpoch, 0, response.partitions.len());
            for (partition, end) in &response.partitions {
                topic_partition(hash, *partition);
                result(hash, end, |hash, end| {
                    hash.put_two(epoch(end.leader_epoch), 0);
                    hash.put(end.end_offset.0 as u64);
                });
            }
        }
        Response::DeleteRecords(response) => {
            api_header(hash, ApiKey::DeleteRecords, 0, response.partitions.len());
            for (partition, low_watermark) in &response.partitions {
                topic_partition(hash, *partition);
                result(hash, low_watermark, |hash, offset| hash.put(offset.0 as u64));
            }
        }
        Response::ControllerRegistration(response) => quorum::controller_response(hash, response.error),
        Response::BrokerRegistration(response) => quorum::registration_response(hash, response),
        Response::BrokerHeartbeat(response) => quorum::heartbeat_response(hash, response),
        Response::AllocateProducerIds(response) => quorum::producer_ids_response(hash, response),
        Response::AssignReplicasToDirs(response) => quorum::directories_response(hash, response),
        Response::Vote(response) => quorum::vote_response(hash, response),
        Response::FetchSnapshot(response) => quorum::fetch_snapshot_response(hash, response),
        Response::BeginQuorumEpoch(response) => {
            quorum::quorum_epoch_response(hash, true, response.error, response.leader, response.epoch);
        }
        Response::EndQuorumEpoch(response) => {
            quorum::quorum_epoch_response(hash, false, response.error, response.leader, response.epoch);
        }
        Response::AlterPartition(response) => {
            api_header(hash, ApiKey::AlterPartition, 0, response.partitions.len());
            hash.put_two(error(response.error), 0);
            for (partition, altered) in &response.partitions {
                topic_partition(hash, *partition);
                result(hash, altered, |hash, altered| {
                    hash.put_two(altered.leader.0, altered.leader_epoch.0);
                    hash.put_two(altered.zk_version.0, 0);
                    brokers(hash, &altered.isr);
                });
            }
        }
        Response::ZooKeeper(response) => zookeeper::response(hash, response),
        other => by_debug_text(hash, other),
    }
    if response.throttle_time().0 > 0 {
        hash.put(response.throttle_time().0);
    }
}

/// Hashes a ZooKeeper watch event.
pub fn watch_event(hash: &mut RunningHash, event: &WatchEvent) {
    let kind = match event.kind {
        WatchKind::Created => 1,
        WatchKind::Deleted => 2,
        WatchKind::DataChanged => 3,
        WatchKind::ChildrenChanged => 4,
    };
    hash.put(kind);
    hash.put_bytes(event.path.as_bytes());
}

/// The value that represents `None` in a four-byte field of the hash input. No id or epoch has this value.
const NONE: i32 = i32::MIN;

/// Adds the header of a request or response to the run hash, as one 64-bit word. The header holds the Kafka API key, a
/// byte of flags and a length. The length is that of a list in the message, such as its partitions.
#[inline]
fn api_header(hash: &mut RunningHash, api: ApiKey, flag: u8, length: usize) {
    head(hash, api.key() as u8, flag, length);
}

#[inline]
fn head(hash: &mut RunningHash, variant: u8, flag: u8, length: usize) {
    hash.put(u64::from(variant) | u64::from(flag) << 8 | (length as u64) << 16);
}

#[inline]
fn epoch(epoch: Option<LeaderEpoch>) -> i32 {
    epoch.map_or(NONE, |epoch| epoch.0)
}

#[inline]
pub fn error(error: Option<ErrorCode>) -> i32 {
    error.map_or(0, |error| i32::from(error.code()))
}

fn option(hash: &mut RunningHash, value: Option<i64>) {
    hash.put(u64::from(value.is_some()));
    if let Some(value) = value {
        hash.put(value as u64);
    }
}

/// Hashes a node id together with a 128-bit id, such as the node's directory id or incarnation id.
fn with_id(hash: &mut RunningHash, node: BrokerId, id: u128) {
    // Add the node id and both halves of the 128-bit id with one `put_all` call. Splitting the call could change the
    // value of the run hash: the input is hashed in blocks, and `put_all` keeps its words in the same block.
    hash.put_all([node.0 as u64, id as u64, (id >> 64) as u64]);
}

/// Hashes a 128-bit id.
fn put_u128(hash: &mut RunningHash, id: u128) {
    hash.put_all([id as u64, (id >> 64) as u64]);
}

#[inline]
fn option_bytes(hash: &mut RunningHash, bytes: Option<&[u8]>) {
    match bytes {
        None => hash.put(u64::MAX),
        Some(bytes) => hash.put_bytes(bytes),
    }
}

fn result<T>(
    hash: &mut RunningHash,
    result: &Result<T, ErrorCode>,
    value: impl FnOnce(&mut RunningHash, &T),
) {
    match result {
        Ok(found) => {
            hash.put(0);
            value(hash, found);
        }
        Err(error) => hash.put(1 | u64::from(error.code() as u16) << 16),
    }
}

fn topic(hash: &mut RunningHash, topic: Topic) {
    hash.put_bytes(topic.name().as_bytes());
}

#[inline]
fn topic_partition(hash: &mut RunningHash, partition: TopicPartition) {
    hash.put_named(partition.topic.name().as_bytes(), partition.partition);
}

fn record_batch(hash: &mut RunningHash, batch: &RecordBatch) {
    let header = &batch.header;
    hash.put_all([
        header.base_offset.0 as u64,
        two(header.batch_length, header.partition_leader_epoch.0),
        u64::from(header.crc) | u64::from(header.magic as u8) << 32,
    ]);
}

fn brokers(hash: &mut RunningHash, brokers: &[BrokerId]) {
    hash.put(brokers.len() as u64);
    for pair in brokers.chunks(2) {
        hash.put_two(pair[0].0, pair.get(1).map_or(NONE, |broker| broker.0));
    }
}

fn addresses(hash: &mut RunningHash, addresses: &[(BrokerId, Endpoint)]) {
    hash.put(addresses.len() as u64);
    addresses.iter().for_each(|it| address(hash, it));
}

fn address(hash: &mut RunningHash, (broker, endpoint): &(BrokerId, Endpoint)) {
    hash.put_two(broker.0, i32::from(endpoint.node.0));
    if *endpoint != endpoint.node.into() {
        host(hash, endpoint.host);
    }
}

/// Encodes the hosts of a broker that does not advertise its name on each listener.
fn hosts(hash: &mut RunningHash, endpoints: Endpoints) {
    if endpoints != endpoints.node.into() {
        host(hash, endpoints.clients);
        host(hash, endpoints.brokers);
    }
}

fn host(hash: &mut RunningHash, host: Host) {
    match host {
        Host::Name(node) => hash.put_two(1, i32::from(node.0)),
        Host::AllBrokers => hash.put_two(2, 0),
        Host::Address(Address::Machine(number)) => hash.put_two(3, number.cast_signed()),
        Host::Address(Address::Stable(node)) => hash.put_two(4, i32::from(node.0)),
        Host::Address(Address::Loopback) => hash.put_two(5, 0),
    }
}

fn leadership(hash: &mut RunningHash, partition: &LeaderAndIsrPartition) {
    topic_partition(hash, partition.partition);
    hash.put_two(partition.controller_epoch.0, partition.leader.0);
    hash.put_two(partition.leader_epoch.0, partition.zk_version.0);
    hash.put(u64::from(partition.is_new));
    for list in [&partition.isr, &partition.replicas, &partition.adding, &partition.removing] {
        brokers(hash, list);
    }
}

fn partition_errors(
    hash: &mut RunningHash,
    variant: u8,
    whole: Option<ErrorCode>,
    partitions: &[(TopicPartition, Option<ErrorCode>)],
) {
    head(hash, variant, 0, partitions.len());
    hash.put_two(error(whole), 0);
    for (partition, each) in partitions {
        topic_partition(hash, *partition);
        hash.put_two(error(*each), 0);
    }
}
