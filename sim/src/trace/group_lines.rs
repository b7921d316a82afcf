//! Groups in words: what their coordinator notes, and messages between it and members (what stands behind the name of
//! the API).

use super::Zoom;
use super::layout::few;
use super::lines::{Scene, Wording, listed, plain};
use crate::world::nodes::{Nodes, Process};
use bytes::Bytes;
use kafka::command::CommitError;
use kafka::consumer::application::Doing;
use kafka::consumer::member::Member;
use kafka::consumer::membership::RebalanceEvent;
use kafka::consumer::protocol;
use kafka::consumer::work::Portion;
use kafka::era::Era;
use kafka::error::KafkaError;
use kafka::group::rebalance::Reason;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::messages::find_coordinator::{CoordinatorType, FindCoordinatorRequest, FindCoordinatorResponse};
use kafka::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use kafka::messages::join_group::{JoinGroupRequest, JoinGroupResponse};
use kafka::messages::leave_group::{LeaveGroupRequest, LeaveGroupResponse};
use kafka::messages::offset_commit::{OffsetCommitRequest, OffsetCommitResponse};
use kafka::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchResponse};
use kafka::messages::sync_group::{SyncGroupRequest, SyncGroupResponse};
use kafka::note::{ClientNote, GroupNote};

fn refused(error: Option<KafkaError>, era: &Era, otherwise: impl FnOnce() -> String) -> String {
    error.map_or_else(otherwise, |error| error.name(era).to_owned())
}

/// `t-0 t-1`, or `nothing`.
fn partitions(partitions: &[TopicPartition]) -> String {
    let names: Vec<String> = partitions.iter().map(TopicPartition::to_string).collect();
    if names.is_empty() { "nothing".to_owned() } else { few(&names, " ") }
}

/// An assignment of Kafka's consumers, or how long it is.
fn assignment(bytes: &Bytes) -> String {
    match protocol::read_assignment(bytes) {
        Ok(assigned) => partitions(&assigned),
        Err(_) if bytes.is_empty() => "nothing".to_owned(),
        Err(_) => format!("{} bytes", bytes.len()),
    }
}

/// A member by what its application called it: its id without the UUID behind.
pub(super) fn member(id: &str) -> &str {
    const UUID: usize = 36;
    match id.len().checked_sub(UUID + 1).and_then(|end| Some((id.get(..end)?, id.get(end..end + 1)?))) {
        Some((name, "-")) if !name.is_empty() => name,
        _ if id.is_empty() => "a new member",
        _ => id,
    }
}

/// The consumer that a line is about, if it is a member of a group.
pub(super) fn member_of<'a>(scene: &Scene<'a>) -> Option<&'a Member> {
    member_on(scene.node, scene.nodes)
}

/// The consumer on a node, if it is a member of a group.
pub(super) fn member_on(node: NodeId, nodes: &Nodes) -> Option<&Member> {
    match &*nodes.slot(node).process {
        Process::Consumer(consumer) => consumer.member(),
        _ => None,
    }
}

/// What the thread of an application does at this moment, as `jstack` would say; `spins`: it computes without end.
pub(crate) fn thread(nodes: &Nodes, node: NodeId, spins: bool) -> String {
    let name = nodes.name(node);
    let member = member_on(node, nodes);
    let has_ended = member.is_some_and(|member| member.application.has_ended());
    let does = match member.map(|member| member.application.doing) {
        _ if has_ended => "its application has ended, and polls no more".to_owned(),
        Some(Doing::Polls { .. }) if spins => {
            "RUNNABLE in KafkaConsumer.poll: it computes, and nothing comes of it".to_owned()
        }
        Some(Doing::Polls { .. }) => {
            "WAITING in KafkaConsumer.poll: it sleeps until something comes".to_owned()
        }
        Some(Doing::Commits { .. }) => "WAITING in KafkaConsumer.commitSync".to_owned(),
        Some(Doing::Closes) => "WAITING in KafkaConsumer.close".to_owned(),
        Some(Doing::Works { until }) => {
            format!("at work on its records, for {} ms more", until.since(nodes.now).millis())
        }
        Some(Doing::Nothing) | None => "busy with something else".to_owned(),
    };
    format!("{name}: {does}")
}

/// An application has worked on records. A story tells of those that had been worked on before.
pub(super) fn worked(portion: &Portion, scene: &Scene<'_>) -> (Zoom, String) {
    let again = scene.names.done_again();
    if again.is_empty() {
        let Portion { partition, from, to } = portion;
        return (Zoom::Messages, format!("is done with {partition} up to offset {}, from {from}", to.0 - 1));
    }
    let names = match again {
        [first, .., last] if again.len() > 6 => format!("{first} to {last}"),
        few => few.join(", "),
    };
    match member_of(scene).is_some_and(|member| member.application.processing.once_per_key) {
        true => (Zoom::Story, format!("finds the key of {names} in its table: that counts no second time")),
        false => (Zoom::Story, format!("has worked on {names} AGAIN")),
    }
}

/// What a member says of its part in the group.
pub(super) fn of_member(note: &ClientNote, scene: &Scene<'_>) -> String {
    match note {
        ClientNote::CoordinatorFound { group, broker } => {
            format!("group {group} is coordinated by {}", scene.broker(*broker))
        }
        ClientNote::Joins { group, keeps } if keeps.is_empty() => format!("asks to join group {group}"),
        ClientNote::Joins { group, keeps } => {
            format!("asks to join group {group} anew, and keeps {}", partitions(keeps))
        }
        ClientNote::DealsOut { assignor, assignment } => {
            let parts = assignment.iter().map(|(id, own)| format!("{} {}", member(id), partitions(own)));
            let parts: Vec<String> = parts.collect();
            let assignor = assignor.as_deref().unwrap_or("none");
            format!("leads, and deals out by {assignor}: {}", few(&parts, ", "))
        }
        ClientNote::PollTimedOut { interval } => {
            format!("has not been polled for {} ms, and LEAVES its group", interval.millis())
        }
        other => unreachable!("it is not about being a member: {other:?}"),
    }
}

/// What an application is told of its partitions; `has_none`: it owns nothing now.
pub(super) fn rebalanced(event: &RebalanceEvent, has_none: bool, era: &Era) -> (Zoom, String) {
    let text = match event {
        RebalanceEvent::Revoked(revoked) => format!("gives up {}", partitions(revoked)),
        RebalanceEvent::Lost(lost) => format!("has LOST {}: it is too late to commit", partitions(lost)),
        RebalanceEvent::Assigned(added) if added.is_empty() && has_none => "is given NOTHING".to_owned(),
        RebalanceEvent::Assigned(added) if added.is_empty() => {
            return (Zoom::Messages, "is given nothing new".to_owned());
        }
        RebalanceEvent::Assigned(added) => format!("is given {}", partitions(added)),
        RebalanceEvent::ReadsOn(had) => {
            format!("takes itself for a member, and READS ON what it had: {}", partitions(had))
        }
        RebalanceEvent::Threw(what) => format!("`poll` THROWS {what}, which ends its application"),
        RebalanceEvent::Refused(error) => {
            format!("`poll` THROWS {}, which ends its application", error.name(era))
        }
    };
    (Zoom::Story, text)
}

/// What became of a commit, as the consumer knows.
pub(super) fn committed(
    offsets: &[(TopicPartition, Offset)],
    result: Result<(), CommitError>,
    era: &Era,
) -> Wording {
    let offsets = offsets.iter().map(|(partition, offset)| format!("{partition} at {offset}"));
    let offsets = super::message_lines::joined(offsets);
    match result {
        Ok(()) => plain(Zoom::Messages, format!("has committed {offsets}")),
        Err(error) => {
            let after = format!(" FAILED: {}", error.name(era));
            Wording { once: true, ..listed(Zoom::Story, "its commit of ", offsets, after) }
        }
    }
}

fn because(reason: Reason) -> &'static str {
    match reason {
        Reason::Joined => "a new member",
        Reason::Subscribes => "a member joins again",
        Reason::LeaderRejoined => "the leader joins again",
        Reason::StaticRejoined => "a static member is back",
        Reason::Left => "a member has left",
        Reason::Silent => "a member is silent",
        Reason::NeverSynced => "members never asked for their assignment",
        Reason::NotStored => "the assignment could not be written",
        Reason::PutOut => "the session of a member ends that was put out before",
    }
}

impl Scene<'_> {
    /// A member as a coordinator speaks of it: its process may have begun another life since.
    fn member(&self, id: &str) -> String {
        let name = member(id);
        let life = self.nodes.find(name).map(|node| self.nodes.slot(node).life);
        match self.news.life_of(id).is_some_and(|own| life.is_some_and(|now| own < now)) {
            true => format!("{name} (former life)"),
            false => name.to_owned(),
        }
    }
}

/// What a coordinator says of a group.
pub(super) fn note(group: &str, note: &GroupNote, scene: &Scene<'_>) -> (Zoom, String) {
    let member = |id: &str| scene.member(id);
    match note {
        GroupNote::MemberJoined { member: id } => {
            (Zoom::Story, format!("group {group}: {} is added", member(id)))
        }
        GroupNote::MemberLeft { member: id } => {
            (Zoom::Story, format!("group {group}: {} leaves", member(id)))
        }
        GroupNote::MemberRemoved { member: id, late } => {
            let why = if *late { "too late" } else { "silent" };
            (Zoom::Story, format!("group {group}: {} is OUT: {why}", member(id)))
        }
        GroupNote::RebalanceBegan { generation, reason } => (
            Zoom::Story,
            format!("group {group}: rebalance, generation {generation} ends: {}", because(*reason)),
        ),
        GroupNote::GenerationBegan { generation, leader: Some(leader), members, .. } => {
            let members: Vec<String> = members.iter().map(|id| member(id)).collect();
            let (leader, members) = (member(leader), few(&members, ", "));
            (Zoom::Story, format!("group {group}: generation {generation} begins: {members}; {leader} leads"))
        }
        GroupNote::GenerationBegan { generation, .. } => {
            (Zoom::Story, format!("group {group}: generation {generation}: nobody is left"))
        }
        GroupNote::Stable { generation } => {
            (Zoom::Messages, format!("group {group}: generation {generation} is stable"))
        }
        GroupNote::Committed { offsets } => {
            let offsets = offsets.iter().map(|(partition, offset)| format!("{partition} at {offset}"));
            (Zoom::Story, format!("group {group}: committed {}", super::message_lines::joined(offsets)))
        }
        GroupNote::OffsetsForgotten { partitions: forgotten } => {
            (Zoom::Story, format!("group {group}: offsets of {} are FORGOTTEN", partitions(forgotten)))
        }
        GroupNote::Forgotten => (Zoom::Story, format!("group {group}: forgotten, nobody uses it")),
        GroupNote::Loaded { generation, members, offsets } => {
            let what = format!("generation {generation}, {members} members, offsets of {offsets} partitions");
            (Zoom::Story, format!("group {group}: read from the log: {what}"))
        }
        GroupNote::Unloaded => (Zoom::Story, format!("group {group}: not coordinated here any more")),
    }
}

pub(super) fn offset_commit(commit: &OffsetCommitRequest) -> String {
    let partitions = commit.partitions.iter().map(|part| format!("{} at {}", part.partition, part.offset));
    let by = if commit.member.is_empty() {
        String::new()
    } else {
        format!(" by {} in generation {}", member(&commit.member), commit.generation)
    };
    format!("group {}{by}; {}", commit.group, super::message_lines::joined(partitions))
}

pub(super) fn offset_commit_answer(answer: &OffsetCommitResponse, era: &Era) -> String {
    super::message_lines::outcome(None, &answer.partitions, era)
}

pub(super) fn offset_fetch(fetch: &OffsetFetchRequest) -> String {
    let asked = fetch.partitions.as_deref().map_or("everything".to_owned(), partitions);
    format!("group {}; {asked}", fetch.group)
}

pub(super) fn offset_fetch_answer(answer: &OffsetFetchResponse, era: &Era) -> String {
    refused(answer.error, era, || {
        super::message_lines::joined(answer.partitions.iter().map(|(partition, committed)| match committed {
            Ok(committed) if committed.offset.0 < 0 => format!("{partition} none"),
            Ok(committed) => format!("{partition} at {}", committed.offset),
            Err(error) => format!("{partition} {}", error.name(era)),
        }))
    })
}

pub(super) fn find_coordinator(find: &FindCoordinatorRequest) -> String {
    match find.key_type {
        CoordinatorType::Group => format!("group {}", find.key),
        CoordinatorType::Transaction => format!("transactional id {}", find.key),
    }
}

pub(super) fn find_coordinator_answer(answer: &FindCoordinatorResponse, era: &Era) -> String {
    match answer.coordinator {
        Ok((broker, _)) => format!("broker {broker}"),
        Err(error) => error.name(era).to_owned(),
    }
}

pub(super) fn join_group(join: &JoinGroupRequest) -> String {
    let protocols: Vec<&str> = join.protocols.iter().map(|(name, _)| &**name).collect();
    format!("group {}; {} knows {}", join.group, member(&join.member), protocols.join(", "))
}

pub(super) fn join_group_answer(answer: &JoinGroupResponse, era: &Era) -> String {
    match answer.error {
        Some(KafkaError::MemberIdRequired) => format!("MEMBER_ID_REQUIRED, it is {}", answer.member),
        Some(error) => error.name(era).to_owned(),
        None if answer.members.is_empty() => {
            format!("generation {}, {} leads", answer.generation, member(&answer.leader))
        }
        None => format!("generation {}, you lead {} members", answer.generation, answer.members.len()),
    }
}

pub(super) fn heartbeat(heartbeat: &HeartbeatRequest) -> String {
    format!("group {}; {} in generation {}", heartbeat.group, member(&heartbeat.member), heartbeat.generation)
}

pub(super) fn heartbeat_answer(answer: &HeartbeatResponse, era: &Era) -> String {
    refused(answer.error, era, || "ok".to_owned())
}

pub(super) fn leave_group(leave: &LeaveGroupRequest) -> String {
    let members = leave.members.iter().map(|leaving| match &leaving.instance {
        Some(instance) if leaving.member.is_empty() => instance.to_string(),
        _ => member(&leaving.member).to_owned(),
    });
    format!("group {}; {}", leave.group, super::message_lines::joined(members))
}

pub(super) fn leave_group_answer(answer: &LeaveGroupResponse, era: &Era) -> String {
    let first = answer.members.iter().find_map(|member| member.error);
    refused(answer.error.or(first), era, || "ok".to_owned())
}

pub(super) fn sync_group(sync: &SyncGroupRequest) -> String {
    let assignments =
        sync.assignments.iter().map(|(id, bytes)| format!("{} {}", member(id), assignment(bytes)));
    let assignments = super::message_lines::joined(assignments);
    let head = format!("group {}; {} in generation {}", sync.group, member(&sync.member), sync.generation);
    if assignments.is_empty() { head } else { format!("{head}: {assignments}") }
}

pub(super) fn sync_group_answer(answer: &SyncGroupResponse, era: &Era) -> String {
    refused(answer.error, era, || assignment(&answer.assignment))
}
