//! Builds the lines about consumer groups in the story. This covers the events that the coordinator and the members
//! report, and the details that are printed for group requests and responses.

use super::Zoom;
use super::wording::{LineContext, Wording, joined, listed, load_time, or_ok, partitions, plain, results};
use crate::base::layout::few;
use crate::base::nodes::{Nodes, Process};
use bytes::Bytes;
use kafka::command::CommitError;
use kafka::consumer::application::Doing;
use kafka::consumer::member::Member;
use kafka::consumer::membership::RebalanceEvent;
use kafka::consumer::protocol;
use kafka::consumer::work::RecordRange;
use kafka::era::Era;
use kafka::error::ErrorCode;
use kafka::group::rebalance::Reason;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::messages::find_coordinator::{CoordinatorType, FindCoordinatorRequest, FindCoordinatorResponse};
use kafka::messages::heartbeat::HeartbeatRequest;
use kafka::messages::join_group::{JoinGroupRequest, JoinGroupResponse};
use kafka::messages::leave_group::{LeaveGroupRequest, LeaveGroupResponse};
use kafka::messages::offset_commit::OffsetCommitRequest;
use kafka::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchResponse};
use kafka::messages::sync_group::{SyncGroupRequest, SyncGroupResponse};
use kafka::note::{ClientNote, GroupNote, OffsetsRemoval};

fn refused(error: Option<ErrorCode>, era: &Era, otherwise: impl FnOnce() -> String) -> String {
    error.map_or_else(otherwise, |error| error.name(era).to_owned())
}

/// Formats an assignment: its partitions if it uses the consumer protocol, or else its size in bytes.
fn assignment(bytes: &Bytes) -> String {
    match protocol::read_known_assignment(bytes) {
        Ok(assigned) => partitions(&assigned),
        Err(_) if bytes.is_empty() => "nothing".to_owned(),
        Err(_) => format!("{} bytes", bytes.len()),
    }
}

/// Returns the client id of a group member: its member id without the trailing UUID.
pub(super) fn member(id: &str) -> &str {
    const UUID: usize = 36;
    match id.len().checked_sub(UUID + 1).and_then(|end| Some((id.get(..end)?, id.get(end..end + 1)?))) {
        Some((name, "-")) if !name.is_empty() => name,
        _ if id.is_empty() => "a new member",
        _ => id,
    }
}

/// Returns the group membership of the consumer whose event is being printed. Returns `None` if the node is not a
/// consumer with a group.
pub(super) fn member_of<'a>(context: &LineContext<'a>) -> Option<&'a Member> {
    context.nodes.member(context.node)
}

/// Describes what the application thread on `node` is doing, in the style of `jstack`. `spins` says that the thread is
/// in a busy loop.
pub(crate) fn thread(nodes: &Nodes, node: NodeId, spins: bool) -> String {
    let member = nodes.member(node);
    let has_ended = member.is_some_and(|member| member.application.has_ended());
    match member.map(|member| member.application.doing) {
        _ if has_ended => "its application has exited and does not poll".to_owned(),
        _ if member.is_some_and(|member| member.application.is_held_by_send()) => {
            "WAITING in KafkaProducer.send".to_owned()
        }
        _ if member.is_some_and(|member| member.listener_returns_at().is_some()) => {
            "RUNNABLE in onPartitionsRevoked, called by KafkaConsumer.poll".to_owned()
        }
        Some(Doing::Polls { .. }) if spins => {
            "RUNNABLE in KafkaConsumer.poll: busy loop without progress".to_owned()
        }
        Some(Doing::Polls { .. }) => "WAITING in KafkaConsumer.poll: blocked until data arrives".to_owned(),
        Some(Doing::Commits { .. }) => "WAITING in KafkaConsumer.commitSync".to_owned(),
        Some(Doing::Closes) => "WAITING in KafkaConsumer.close".to_owned(),
        Some(Doing::Works { until }) => {
            format!(
                "processing records for another {remaining} ms",
                remaining = until.since(nodes.now).millis()
            )
        }
        None if matches!(&*nodes.slot(node).process, Process::Consumer(consumer)
            if !consumer.assigned().is_empty() && !consumer.has_stopped_polling()) =>
        {
            "WAITING in KafkaConsumer.poll: blocked until data arrives".to_owned()
        }
        Some(Doing::Nothing) | None => "not in any KafkaConsumer call".to_owned(),
    }
}

/// Returns the printed line for records that a consumer application has processed. The default output shows the line
/// only if the consumer group had already processed some of the records.
pub(super) fn worked(portion: &RecordRange, context: &LineContext<'_>) -> (Zoom, String) {
    let again = context.names.done_again();
    if again.is_empty() {
        let RecordRange { partition, from, to } = portion;
        return (
            Zoom::Messages,
            format!("has processed {partition} from offset {from} to offset {last}", last = to.0 - 1),
        );
    }
    let records = match again {
        [first_record, .., last_record] if again.len() > 6 => format!("{first_record} to {last_record}"),
        few => few.join(", "),
    };
    match member_of(context).is_some_and(|member| member.application.processing.once_per_key) {
        true => {
            (Zoom::Story, format!("its application skips {records}: it has already processed the same key"))
        }
        false => (Zoom::Story, format!("processes {records} AGAIN")),
    }
}

/// Returns the printed text for an event that a consumer reports about its group membership.
pub(super) fn of_member(note: &ClientNote, context: &LineContext<'_>) -> String {
    match note {
        ClientNote::CoordinatorFound { group, broker } => {
            format!("discovers the coordinator of group {group}: {broker}", broker = context.broker(*broker))
        }
        ClientNote::Joins { group, keeps } if keeps.is_empty() => format!("requests to join group {group}"),
        ClientNote::Joins { group, keeps } => {
            format!(
                "rejoins group {group}, and keeps {owned_partitions}",
                owned_partitions = partitions(keeps)
            )
        }
        ClientNote::DealsOut { assignor, assignment } => {
            let parts = assignment.iter().map(|(id, own)| {
                format!("{} {}", context.news.client_of(id).unwrap_or_else(|| member(id)), partitions(own))
            });
            let parts: Vec<String> = parts.collect();
            let assignor = assignor.as_deref().unwrap_or("none");
            format!(
                "as group leader, assigns partitions with the {assignor} assignor: {assignments}",
                assignments = few(&parts, ", ")
            )
        }
        ClientNote::PollTimedOut { interval } => {
            format!(
                "has not been polled for {interval} ms, and LEAVES its group",
                interval = interval.millis()
            )
        }
        ClientNote::EpochRefused { api, epoch, error } => {
            format!("its {api} in epoch {epoch} is REFUSED: {error}")
        }
        ClientNote::RevokesSlowly { partitions: revoked, takes } => {
            format!(
                "enters onPartitionsRevoked for {}, which takes {}",
                partitions(revoked),
                super::duration::in_two_units(*takes)
            )
        }
        other => unreachable!("not a note about group membership: {other:?}"),
    }
}

/// Returns the printed line for an exception of `poll`, with what the application does then. `prefix` names the
/// partition, if the exception concerns one.
pub(super) fn thrown(prefix: impl std::fmt::Display, exception: &str, context: &LineContext<'_>) -> Wording {
    let (has_ended, has_crashed) = match &*context.nodes.slot(context.node).process {
        Process::Consumer(consumer) => (consumer.has_ended(), consumer.has_crashed()),
        _ => (true, false),
    };
    let then = match (has_ended, has_crashed) {
        (_, true) => "so its process exits and is restarted",
        (true, false) => "which ends its application",
        (false, false) => "and its application polls again",
    };
    let once = !has_ended || has_crashed;
    Wording { once, ..plain(Zoom::Story, format!("{prefix}`poll` THROWS {exception}, {then}")) }
}

/// Returns the printed line for a rebalance event that an application receives.
pub(super) fn rebalanced(event: &RebalanceEvent, context: &LineContext<'_>) -> Wording {
    let member = member_of(context);
    let has_none = member.is_some_and(|member| member.membership.assigned().is_empty());
    let text = match event {
        RebalanceEvent::Revoked(revoked) => format!("revokes {}", partitions(revoked)),
        RebalanceEvent::Lost(lost) => {
            format!("has LOST {partitions}: it is too late to commit offsets", partitions = partitions(lost))
        }
        RebalanceEvent::Assigned(added) if added.is_empty() && has_none => "is assigned NOTHING".to_owned(),
        RebalanceEvent::Assigned(added) if added.is_empty() => {
            return plain(Zoom::Messages, "is assigned no new partitions");
        }
        RebalanceEvent::Assigned(added) => {
            format!("is assigned {partitions}", partitions = partitions(added))
        }
        RebalanceEvent::ReadsOn(had) => {
            format!(
                "has not rejoined its group, but KEEPS READING {partitions}",
                partitions = partitions(had)
            )
        }
        RebalanceEvent::Threw(exception) => return thrown("", exception, context),
        RebalanceEvent::Refused(error) => return thrown("", error.name(context.era()), context),
    };
    plain(Zoom::Story, text)
}

/// Returns the line for the result of an offset commit, as the consumer sees it.
pub(super) fn committed(
    offsets: &[(TopicPartition, Offset)],
    result: Result<(), CommitError>,
    era: &Era,
) -> Wording {
    let offsets = partitions_at(offsets);
    match result {
        Ok(()) => plain(Zoom::Messages, format!("has committed {offsets}")),
        Err(error) => {
            let before = format!("its offset commit FAILED ({error}) for ", error = error.name(era));
            Wording { once: true, ..listed(Zoom::Story, before, offsets, "") }
        }
    }
}

pub(super) fn rebalance_reason(reason: Reason) -> &'static str {
    match reason {
        Reason::Joined => "a new member joins",
        Reason::Subscribes => "a member rejoins",
        Reason::LeaderRejoined => "its leader rejoins",
        Reason::StaticRejoined => "a static member rejoins",
        Reason::Left => "a member has left",
        Reason::Silent => "a member's session timed out",
        Reason::NeverSynced => "some members did not send SyncGroup in time",
        Reason::NotStored => "the coordinator could not write the assignment",
        Reason::PutOut => "a removed member's session expired (KAFKA-7196)",
    }
}

impl LineContext<'_> {
    /// Returns the printed name of a consumer group member. Appends "(old incarnation)" if the consumer process has
    /// restarted since it joined the group with this member id.
    pub(super) fn member(&self, id: &str) -> String {
        let name = self.news.client_of(id).unwrap_or_else(|| member(id));
        let incarnation = self.nodes.find(name).map(|node| self.nodes.slot(node).life);
        match self.news.incarnation_of(id).is_some_and(|own| incarnation.is_some_and(|now| own < now)) {
            true => format!("{group_member} (old incarnation)", group_member = name),
            false => name.to_owned(),
        }
    }
}

/// Returns the printed line for an event that a group coordinator reports about a group.
pub(super) fn note(group: &str, note: &GroupNote, context: &LineContext<'_>) -> (Zoom, String) {
    let (zoom, text) = event_of_group(group, note, context);
    (zoom, format!("group {group}: {text}"))
}

fn event_of_group(group: &str, note: &GroupNote, context: &LineContext<'_>) -> (Zoom, String) {
    let member = |id: &str| context.member(id);
    let text = match note {
        GroupNote::MemberJoined { member: id } => format!("{} is added", member(id)),
        GroupNote::MemberLeft { member: id } => format!("{} leaves", member(id)),
        GroupNote::MemberRemoved { member: id, late } => {
            let why = if *late { "rebalance timeout" } else { "heartbeat expired" };
            format!("{} is REMOVED: {why}", member(id))
        }
        GroupNote::RebalanceBegan { generation, reason } => {
            format!("rebalance, generation {generation} ends: {}", rebalance_reason(*reason))
        }
        GroupNote::GenerationBegan { generation, leader: Some(leader), members, .. } => {
            let members: Vec<String> = members.iter().map(|id| member(id)).collect();
            let (leader, members) = (member(leader), few(&members, ", "));
            format!("generation {generation} starts with {members}; leader {leader}")
        }
        GroupNote::GenerationBegan { generation, .. } => format!("generation {generation} has no members"),
        GroupNote::Stable { generation } => {
            return (Zoom::Messages, format!("generation {generation} is stable"));
        }
        GroupNote::Committed { offsets } => format!("committed {}", partitions_at(offsets)),
        GroupNote::OffsetsForgotten { partitions: forgotten, cause } => {
            let why = match cause {
                OffsetsRemoval::Expired => "expired (offsets.retention.minutes)",
                OffsetsRemoval::TopicDeleted => "the topic is deleted",
                OffsetsRemoval::Requested => "an admin client asks for it",
                OffsetsRemoval::Loaded => "the loaded log has a tombstone, which is now committed",
            };
            format!("offsets of {} are DELETED: {why}", partitions(forgotten))
        }
        GroupNote::Forgotten => "deleted because it has no members or offsets".to_owned(),
        GroupNote::Loaded { generation, members, offsets } => {
            let coordinator = context.nodes.broker(context.node).map(|broker| broker.groups());
            let is_consumer =
                coordinator.is_some_and(|coordinator| coordinator.consumer_group(group).is_some());
            let counter = if is_consumer { "epoch" } else { "generation" };
            format!(
                "loaded from the log: {counter} {generation}, {members} members, offsets of {offsets} partitions"
            )
        }
        GroupNote::OffsetsPartitionRead { partition, bytes, records, took } => {
            load_time(*partition, *bytes, *records, *took)
        }
        GroupNote::DeletionReverted => {
            "the deletion is reverted: its tombstones were not appended".to_owned()
        }
        GroupNote::Unloaded => "unloaded because another broker is now its coordinator".to_owned(),
        of_new_coordinator => {
            return super::share_lines::note(of_new_coordinator, context)
                .unwrap_or_else(|| super::consumer_group_lines::note(of_new_coordinator, context));
        }
    };
    (Zoom::Story, text)
}

fn partitions_at(offsets: &[(TopicPartition, Offset)]) -> String {
    joined(offsets.iter().map(|(partition, offset)| format!("{partition} at {offset}")))
}

fn sent_by(id: &str, generation: i32) -> String {
    format!("sent by {} in generation {generation}", member(id))
}

pub(super) fn offset_commit(commit: &OffsetCommitRequest) -> String {
    let partitions = commit
        .partitions
        .iter()
        .map(|part| format!("{partition} at {offset}", partition = part.partition, offset = part.offset));
    let sent_by_member = if commit.member.is_empty() {
        String::new()
    } else {
        format!(" {}", sent_by(&commit.member, commit.generation))
    };
    let (group, offsets_to_commit) = (&commit.group, joined(partitions));
    format!("for group {group}{sent_by_member}; offsets to commit: {offsets_to_commit}")
}

pub(super) fn offset_fetch(fetch: &OffsetFetchRequest) -> String {
    let requested_partitions = fetch.partitions.as_deref().map_or("all partitions".to_owned(), partitions);
    format!("group {group_id}; {requested_partitions}", group_id = fetch.group)
}

pub(super) fn offset_fetch_response(answer: &OffsetFetchResponse, era: &Era) -> String {
    refused(answer.error, era, || {
        results(&answer.partitions, era, |partition, committed| match committed.offset {
            Offset(..0) => format!("{partition} none"),
            offset => format!("{partition} at {offset}"),
        })
    })
}

pub(super) fn find_coordinator(find: &FindCoordinatorRequest) -> String {
    match find.key_type {
        CoordinatorType::Group => format!("group {}", find.key),
        CoordinatorType::Share => format!("share-partition {}", find.key),
        CoordinatorType::Transaction => format!("transactional id {id}", id = find.key),
    }
}

pub(super) fn find_coordinator_response(answer: &FindCoordinatorResponse, era: &Era) -> String {
    match answer.coordinator {
        Ok((broker, _)) => format!("broker {broker}"),
        Err(error) => error.name(era).to_owned(),
    }
}

pub(super) fn join_group(join: &JoinGroupRequest) -> String {
    let protocols: Vec<&str> = join.protocols.iter().map(|(name, _)| &**name).collect();
    format!(
        "group {group}; {member} supports the protocols {protocols}",
        group = join.group,
        member = member(&join.member),
        protocols = protocols.join(", ")
    )
}

pub(super) fn join_group_response(answer: &JoinGroupResponse, era: &Era) -> String {
    match answer.error {
        Some(ErrorCode::MEMBER_ID_REQUIRED) => {
            format!("MEMBER_ID_REQUIRED, must rejoin with member id {id}", id = answer.member)
        }
        Some(error) => error.name(era).to_owned(),
        None if answer.members.is_empty() => {
            format!(
                "joined generation {generation}, group leader is {leader}",
                generation = answer.generation,
                leader = member(&answer.leader)
            )
        }
        None => {
            format!(
                "joined generation {generation} as leader of {count} members",
                generation = answer.generation,
                count = answer.members.len()
            )
        }
    }
}

pub(super) fn heartbeat(heartbeat: &HeartbeatRequest) -> String {
    format!("group {}; {}", heartbeat.group, sent_by(&heartbeat.member, heartbeat.generation))
}

pub(super) fn leave_group(leave: &LeaveGroupRequest) -> String {
    let members = leave.members.iter().map(|leaving| match &leaving.instance {
        Some(instance) if leaving.member.is_empty() => instance.to_string(),
        _ => member(&leaving.member).to_owned(),
    });
    let (group, leaving_members) = (&leave.group, joined(members));
    format!("group {group}; {leaving_members}")
}

pub(super) fn leave_group_response(answer: &LeaveGroupResponse, era: &Era) -> String {
    let first = answer.members.iter().find_map(|member| member.error);
    or_ok(answer.error.or(first), era)
}

pub(super) fn sync_group(sync: &SyncGroupRequest) -> String {
    let assignments =
        sync.assignments.iter().map(|(id, bytes)| format!("{} {}", member(id), assignment(bytes)));
    let assignments = joined(assignments);
    let head = format!("group {}; {}", sync.group, sent_by(&sync.member, sync.generation));
    if assignments.is_empty() { head } else { format!("{head}: {assignments}") }
}

pub(super) fn sync_group_response(answer: &SyncGroupResponse, era: &Era) -> String {
    refused(answer.error, era, || assignment(&answer.assignment))
}
