//! Builds the lines about the consumer protocol (KIP-848), and about the writes of the coordinator of Kafka 4.0.

use super::Zoom;
use super::wording::{LineContext, partitions};
use crate::base::layout::{counted, few};
use kafka::era::Era;
use kafka::group::rebalance::EpochReason;
use kafka::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, JOIN, LEAVE, LEAVE_TEMPORARILY,
    TopicPartitions,
};
use kafka::note::GroupNote;

pub(super) fn epoch_reason(reason: EpochReason) -> &'static str {
    match reason {
        EpochReason::Joined => "a member joins",
        EpochReason::Subscription => "a member changes its subscription",
        EpochReason::Removed => "a member is gone",
        EpochReason::Topics => "a subscribed topic has changed",
        EpochReason::Initialized => "partitions have been initialized",
        EpochReason::Pattern => "other topics match a pattern",
        _ => "the members prefer another assignor",
    }
}

/// Returns the line for an event that only the coordinator of Kafka 4.0 and later reports, without the group's name.
pub(super) fn note(note: &GroupNote, context: &LineContext<'_>) -> (Zoom, String) {
    let member = |id: &str| context.member(id);
    let text = match note {
        GroupNote::WriteReverted => "a change is reverted: its records were not appended".to_owned(),
        GroupNote::WriteTimedOut => {
            "a request TIMES OUT: the high watermark has not passed the records before it (offsets.commit.timeout.ms)".to_owned()
        }
        GroupNote::LoadFailed { partition, reason } => format!("loading {partition} FAILS, and the group is not served: {reason}"),
        GroupNote::GroupEpochRaised { epoch, reason } => format!("group epoch {epoch}: {}", epoch_reason(*reason)),
        GroupNote::TargetComputed { epoch, targets, .. } if targets.is_empty() => {
            return (Zoom::Messages, format!("the target assignment for epoch {epoch} is unchanged"));
        }
        GroupNote::TargetComputed { epoch, assignor, targets } => {
            let targets: Vec<String> = targets.iter().map(|(id, own)| format!("{} {}", member(id), partitions(own))).collect();
            format!("new targets for epoch {epoch}, by the {assignor} assignor: {}", few(&targets, ", "))
        }
        GroupNote::MemberReconciled { member: id, epoch, revoking, .. } if !revoking.is_empty() => {
            format!("{} must revoke {}, and stays in epoch {epoch}", member(id), partitions(revoking))
        }
        GroupNote::MemberReconciled { member: id, epoch, assigned, awaited, .. } => {
            let waits = if awaited.is_empty() { String::new() } else { format!(", and waits for {}", partitions(awaited)) };
            format!("{} is in epoch {epoch} with {}{waits}", member(id), partitions(assigned))
        }
        GroupNote::Reconciled { epoch } => format!("stable in epoch {epoch}"),
        GroupNote::RevocationTimedOut { member: id } => {
            format!("{} is REMOVED: it has not revoked its partitions within its rebalance timeout", member(id))
        }
        GroupNote::MemberAway { member: id } => {
            format!("static member {} leaves, and keeps its partitions until its session expires", member(id))
        }
        GroupNote::MemberReplaced { former, member: id } => format!("{} takes the place of {}", member(id), member(former)),
        GroupNote::PatternMatched { pattern, topics } if topics.is_empty() => format!("the pattern {pattern} matches NO topic"),
        GroupNote::PatternMatched { pattern, topics } => {
            let topics: Vec<String> = topics.iter().map(ToString::to_string).collect();
            format!("the pattern {pattern} matches {}", few(&topics, ", "))
        }
        GroupNote::Converted { to_consumer: true, epoch } => format!("becomes a consumer group, with generation {epoch} as its epoch"),
        GroupNote::Converted { epoch, .. } => format!("becomes a classic group, with epoch {epoch} as its generation"),
        other => unreachable!("not a note of the new coordinator: {other:?}"),
    };
    (Zoom::Story, text)
}

/// The messages name topics by id, so their lines have only the number of partitions.
fn count(partitions: &TopicPartitions) -> String {
    counted(partitions.iter().map(|(_, numbers)| numbers.len() as u64).sum(), "partition", "partitions")
}

pub(super) fn heartbeat(heartbeat: &ConsumerGroupHeartbeatRequest) -> String {
    let does = match heartbeat.epoch {
        JOIN => "joins".to_owned(),
        LEAVE => "leaves".to_owned(),
        LEAVE_TEMPORARILY => "leaves temporarily".to_owned(),
        epoch => format!("is in epoch {epoch}"),
    };
    let changes = [
        heartbeat
            .topics
            .as_ref()
            .filter(|topics| !topics.is_empty())
            .map(|topics| format!("; subscribes to {}", topics.join(", "))),
        heartbeat.pattern.as_ref().map(|pattern| format!("; subscribes to the pattern `{pattern}`")),
        heartbeat.owned.as_ref().map(|owned| format!("; owns {}", count(owned))),
    ];
    format!(
        "group {}; {} {does}{}",
        heartbeat.group,
        heartbeat.client,
        String::from_iter(changes.into_iter().flatten())
    )
}

pub(super) fn heartbeat_response(answer: &ConsumerGroupHeartbeatResponse, era: &Era) -> String {
    match (answer.error, &answer.assignment) {
        (Some(error), _) => error.name(era).to_owned(),
        (None, Some(assigned)) => format!("epoch {}, with {}", answer.epoch, count(assigned)),
        (None, None) => format!("epoch {}", answer.epoch),
    }
}
