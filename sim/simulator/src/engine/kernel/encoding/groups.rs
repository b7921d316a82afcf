//! Encodes the messages between group members and their coordinator, for the run hash.

use super::{api_header, epoch, error, head, option_bytes, result, topic_partition};
use crate::engine::kernel::hash::{RunningHash, two};
use bytes::Bytes;
use kafka::command::MemberCommand;
use kafka::consumer::application::Commits;
use kafka::messages::ApiKey;
use kafka::messages::find_coordinator::{CoordinatorType, FindCoordinatorRequest, FindCoordinatorResponse};
use kafka::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use kafka::messages::join_group::{JoinGroupRequest, JoinGroupResponse};
use kafka::messages::leave_group::{LeaveGroupRequest, LeaveGroupResponse};
use kafka::messages::offset_commit::{OffsetCommitRequest, OffsetCommitResponse};
use kafka::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchResponse};
use kafka::messages::sync_group::{SyncGroupRequest, SyncGroupResponse};
use std::sync::Arc;

fn text(hash: &mut RunningHash, text: &str) {
    hash.put_bytes(text.as_bytes());
}

fn optional(hash: &mut RunningHash, text: &Option<Arc<str>>) {
    option_bytes(hash, text.as_deref().map(str::as_bytes));
}

fn named(hash: &mut RunningHash, list: &[(Arc<str>, Bytes)]) {
    for (name, bytes) in list {
        text(hash, name);
        hash.put_bytes(bytes);
    }
}

/// Hashes a command to a consumer in a group.
pub(super) fn command(hash: &mut RunningHash, command: &MemberCommand) {
    match command {
        MemberCommand::Subscribe(topics) => {
            head(hash, 14, 0, topics.len());
            topics.iter().for_each(|topic| text(hash, topic.name()));
        }
        MemberCommand::SubscribeToPattern(pattern) => {
            head(hash, 20, 0, 0);
            text(hash, pattern.text());
        }
        MemberCommand::Process(processing) => {
            let commits: u8 = match processing.commits {
                Commits::Never => 0,
                Commits::BeforeWork => 1,
                Commits::AfterWork => 2,
                Commits::AfterWorkAsync => 3,
            };
            let (once, pauses) = (u64::from(processing.once_per_key), u64::from(processing.pauses));
            // Pack the consumer's processing options into one 64-bit word of the hash input. The helper `head`, which
            // encodes the other commands, cannot be used here: it takes a `usize`, which is too small for the options
            // on 32-bit platforms.
            let threads = u64::from(processing.threads) | once << 32 | pauses << 33;
            hash.put(15 | u64::from(commits) << 8 | threads << 16);
            hash.put(processing.per_record.0);
        }
        MemberCommand::Poll(polls) => head(hash, 16, u8::from(*polls), 0),
        MemberCommand::InSend(is_in_send) => head(hash, 16, 2 + u8::from(*is_in_send), 0),
        MemberCommand::Pause(partitions, pauses) => {
            head(hash, 19, u8::from(*pauses), partitions.len());
            partitions.iter().for_each(|partition| topic_partition(hash, *partition));
        }
        MemberCommand::Close => head(hash, 17, 0, 0),
        MemberCommand::Unsubscribe => head(hash, 18, 0, 0),
    }
}

pub(super) fn offset_commit(hash: &mut RunningHash, commit: &OffsetCommitRequest) {
    api_header(hash, ApiKey::OffsetCommit, 0, commit.partitions.len());
    text(hash, &commit.group);
    text(hash, &commit.member);
    optional(hash, &commit.instance);
    hash.put_all([commit.generation as u64, commit.retention.map_or(u64::MAX, |retention| retention.0)]);
    for partition in &commit.partitions {
        topic_partition(hash, partition.partition);
        hash.put_all([partition.offset.0 as u64, two(epoch(partition.leader_epoch), 0)]);
        text(hash, &partition.metadata);
    }
}

pub(super) fn offset_commit_response(hash: &mut RunningHash, response: &OffsetCommitResponse) {
    super::partition_errors(hash, 8, None, &response.partitions);
}

pub(super) fn offset_fetch(hash: &mut RunningHash, fetch: &OffsetFetchRequest) {
    let flags = u8::from(fetch.partitions.is_some()) | u8::from(fetch.require_stable) << 1;
    api_header(hash, ApiKey::OffsetFetch, flags, fetch.partitions.as_ref().map_or(0, Vec::len));
    text(hash, &fetch.group);
    if let Some(member) = &fetch.member {
        text(hash, &member.id);
        hash.put(member.epoch as u64);
    }
    fetch.partitions.iter().flatten().for_each(|partition| topic_partition(hash, *partition));
}

pub(super) fn offset_fetch_response(hash: &mut RunningHash, response: &OffsetFetchResponse) {
    api_header(hash, ApiKey::OffsetFetch, 0, response.partitions.len());
    hash.put_two(error(response.error), 0);
    for (partition, committed) in &response.partitions {
        topic_partition(hash, *partition);
        result(hash, committed, |hash, committed| {
            hash.put_all([committed.offset.0 as u64, two(epoch(committed.leader_epoch), 0)]);
            text(hash, &committed.metadata);
        });
    }
}

pub(super) fn find_coordinator(hash: &mut RunningHash, find: &FindCoordinatorRequest) {
    let of_transaction = u8::from(find.key_type == CoordinatorType::Transaction);
    api_header(hash, ApiKey::FindCoordinator, of_transaction, 0);
    text(hash, &find.key);
}

pub(super) fn find_coordinator_response(hash: &mut RunningHash, response: &FindCoordinatorResponse) {
    api_header(hash, ApiKey::FindCoordinator, 0, 0);
    result(hash, &response.coordinator, super::address);
}

pub(super) fn join_group(hash: &mut RunningHash, join: &JoinGroupRequest) {
    api_header(hash, ApiKey::JoinGroup, 0, join.protocols.len());
    [&join.group, &join.client, &join.member, &join.protocol_type].iter().for_each(|name| text(hash, name));
    optional(hash, &join.instance);
    optional(hash, &join.reason);
    hash.put_all([join.session_timeout.0, join.rebalance_timeout.0]);
    named(hash, &join.protocols);
}

pub(super) fn join_group_response(hash: &mut RunningHash, response: &JoinGroupResponse) {
    api_header(hash, ApiKey::JoinGroup, u8::from(response.skip_assignment), response.members.len());
    hash.put_two(error(response.error), response.generation);
    optional(hash, &response.protocol_type);
    optional(hash, &response.protocol);
    text(hash, &response.leader);
    text(hash, &response.member);
    for member in &response.members {
        text(hash, &member.member);
        optional(hash, &member.instance);
        hash.put_bytes(&member.subscription);
    }
}

pub(super) fn heartbeat(hash: &mut RunningHash, heartbeat: &HeartbeatRequest) {
    api_header(hash, ApiKey::Heartbeat, 0, 0);
    hash.put(heartbeat.generation as u64);
    text(hash, &heartbeat.group);
    text(hash, &heartbeat.member);
    optional(hash, &heartbeat.instance);
}

pub(super) fn heartbeat_response(hash: &mut RunningHash, response: &HeartbeatResponse) {
    api_header(hash, ApiKey::Heartbeat, 0, 0);
    hash.put_two(error(response.error), 0);
}

pub(super) fn leave_group(hash: &mut RunningHash, leave: &LeaveGroupRequest) {
    api_header(hash, ApiKey::LeaveGroup, 0, leave.members.len());
    text(hash, &leave.group);
    for member in &leave.members {
        text(hash, &member.member);
        optional(hash, &member.instance);
        optional(hash, &member.reason);
    }
}

pub(super) fn leave_group_response(hash: &mut RunningHash, response: &LeaveGroupResponse) {
    api_header(hash, ApiKey::LeaveGroup, 0, response.members.len());
    hash.put_two(error(response.error), 0);
    for member in &response.members {
        text(hash, &member.member);
        optional(hash, &member.instance);
        hash.put_two(error(member.error), 0);
    }
}

pub(super) fn sync_group(hash: &mut RunningHash, sync: &SyncGroupRequest) {
    api_header(hash, ApiKey::SyncGroup, 0, sync.assignments.len());
    hash.put(sync.generation as u64);
    text(hash, &sync.group);
    text(hash, &sync.member);
    [&sync.instance, &sync.protocol_type, &sync.protocol].iter().for_each(|name| optional(hash, name));
    named(hash, &sync.assignments);
}

pub(super) fn sync_group_response(hash: &mut RunningHash, response: &SyncGroupResponse) {
    api_header(hash, ApiKey::SyncGroup, 0, 0);
    hash.put_two(error(response.error), 0);
    optional(hash, &response.protocol_type);
    optional(hash, &response.protocol);
    hash.put_bytes(&response.assignment);
}
