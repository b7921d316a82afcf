//! Builds the lines about KRaft in a run's printed timeline. These lines describe the messages of the metadata quorum
//! and its controller, and the controller's decisions.

use super::Zoom;
use super::wording::{LineContext, Wording, isr, plain};
use kafka::era::Era;
use kafka::error::ErrorCode;
use kafka::ids::{BrokerId, LeaderEpoch};
use kafka::messages::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};
use kafka::messages::list_partition_reassignments::OngoingReassignment;
use kafka::messages::vote::{VoteRequest, VoteResponse};
use kafka::note::QuorumNote;

pub fn vote(request: &VoteRequest) -> String {
    let VoteRequest { candidate, epoch, log_end, pre_vote, .. } = request;
    let (offset, last_epoch) = (log_end.offset, log_end.epoch);
    let vote_request = match pre_vote {
        Some(true) => format!("controller {candidate} requests a pre-vote in epoch {epoch}"),
        _ => format!("controller {candidate} is a candidate in epoch {epoch}"),
    };
    format!("{vote_request}; the candidate's log ends at offset {offset} in epoch {last_epoch}")
}

pub fn vote_response(answer: &VoteResponse, era: &Era) -> String {
    match answer.error {
        None if answer.granted => "granted".to_owned(),
        None => format!("rejected, {}", leadership(answer.leader, answer.epoch)),
        error => epoch_response(error, answer.leader, answer.epoch, era),
    }
}

/// Describes a voter's response to BeginQuorumEpoch or EndQuorumEpoch, or an error response to Vote.
pub fn epoch_response(
    error: Option<ErrorCode>,
    leader: Option<BrokerId>,
    epoch: LeaderEpoch,
    era: &Era,
) -> String {
    match error {
        None => "ok".to_owned(),
        Some(error) => format!("{}, {}", error.name(era), leadership(leader, epoch)),
    }
}

fn leadership(leader: Option<BrokerId>, epoch: LeaderEpoch) -> String {
    match leader {
        Some(leader) => format!("controller {leader} is leader in epoch {epoch}"),
        None => format!("no leader in epoch {epoch}"),
    }
}

pub fn heartbeat(request: &BrokerHeartbeatRequest) -> String {
    let (broker, offset) = (request.broker, request.metadata_offset);
    let broker_status = format!("broker {broker} has read the metadata log up to offset {offset}");
    let broker_status = match request.offline_log_dirs.len() {
        0 => broker_status,
        count => format!("{broker_status}; failed log directories: {count}"),
    };
    match (request.want_shut_down, request.want_fence) {
        (true, _) => format!("{broker_status}; the broker wants to shut down"),
        (false, true) => format!("{broker_status}; the broker wants to stay fenced"),
        (false, false) => broker_status,
    }
}

pub fn heartbeat_response(answer: &BrokerHeartbeatResponse, era: &Era) -> String {
    match answer.state {
        Ok(state) if state.should_shut_down => "the broker should shut down".to_owned(),
        Ok(state) if state.is_fenced => "fenced".to_owned(),
        Ok(_) => "unfenced".to_owned(),
        Err(error) => error.name(era).to_owned(),
    }
}

/// Describes the ongoing reassignments, as `kafka-reassign-partitions.sh --list` prints them.
pub fn moving(all: &[OngoingReassignment]) -> String {
    let list = |name: &str, ids: &[BrokerId]| {
        let ids: Vec<String> = ids.iter().map(BrokerId::to_string).collect();
        if ids.is_empty() { String::new() } else { format!(" {name}: {}.", ids.join(",")) }
    };
    let line = |one: &OngoingReassignment| {
        let OngoingReassignment { partition, replicas, adding, removing } = one;
        format!(
            "{partition}:{}{}{}",
            list("replicas", replicas),
            list("adding", adding),
            list("removing", removing)
        )
    };
    match all {
        [] => "prints: No partition reassignments found.".to_owned(),
        all => {
            let reassignments = all.iter().map(line).collect::<Vec<_>>().join(" ");
            format!("prints: Current partition reassignments: {reassignments}")
        }
    }
}

/// Returns the printed line for an event that the KRaft metadata quorum or its controller reports.
pub fn note(note: &QuorumNote, context: &LineContext<'_>) -> Wording {
    match note {
        QuorumNote::BecameMember { role: "Leader", epoch, .. } => {
            let voters =
                context.nodes.quorum_controller(context.node).map_or(0, |(_, raft)| raft.voters().len());
            let majority = voters / 2 + 1;
            let text = match voters {
                0 | 1 => format!("leads the metadata quorum in epoch {epoch}"),
                _ => format!(
                    "leads the metadata quorum in epoch {epoch}: a majority is {majority} of {voters} voters"
                ),
            };
            plain(Zoom::Story, text)
        }
        QuorumNote::BecameMember { role: "Candidate", epoch, .. } => {
            plain(Zoom::Story, format!("becomes a candidate for quorum leader in epoch {epoch}"))
        }
        QuorumNote::BecameMember { role: "Resigned", epoch, .. } => {
            plain(Zoom::Story, format!("RESIGNS as leader of the metadata quorum in epoch {epoch}"))
        }
        QuorumNote::BecameMember { role, epoch, .. } => {
            plain(Zoom::Messages, format!("has the role {role} in the metadata quorum, epoch {epoch}"))
        }
        QuorumNote::BecameController { epoch } => Wording {
            controller: true,
            ..plain(Zoom::Story, format!("is the active controller, epoch {epoch}"))
        },
        QuorumNote::Resigned => {
            Wording { controller: true, ..plain(Zoom::Story, "RESIGNS as the active controller") }
        }
        QuorumNote::VotersChanged { voters } => {
            let voters: Vec<String> = voters.iter().map(BrokerId::to_string).collect();
            let voter_ids = voters.join(",");
            plain(Zoom::Story, format!("changes the voter set to {{{voter_ids}}}"))
        }
        QuorumNote::SnapshotMade { end } => {
            plain(Zoom::Story, format!("writes a metadata snapshot up to offset {}", end.0 - 1))
        }
        QuorumNote::SnapshotNeeded { end } => plain(
            Zoom::Story,
            format!("is too far behind, and fetches a snapshot up to offset {}", end.0 - 1),
        ),
        QuorumNote::SnapshotUnreadable { end } => plain(
            Zoom::Story,
            format!("cannot read its snapshot up to offset {}: the snapshot is INCOMPLETE", end.0 - 1),
        ),
        QuorumNote::TruncationRefused { to, committed } => plain(
            Zoom::Story,
            format!(
                "REFUSES to truncate its metadata log to offset {to}, below its high watermark {committed}"
            ),
        ),
        QuorumNote::LogCut { start } => {
            plain(Zoom::Story, format!("advances the start of its metadata log to offset {start}"))
        }
        QuorumNote::BrokerRegistered { broker, epoch } => {
            let broker = context.broker(*broker);
            controller_line(format!("registers {broker}, broker epoch {epoch}"))
        }
        QuorumNote::MetadataVersionUnsupported { level } => {
            controller_line(format!("reads metadata.version {level}, which its release does NOT SUPPORT"))
        }
        QuorumNote::ClusterIdRefused { broker } => {
            let text = format!("refuses the fetches of {}: INCONSISTENT_CLUSTER_ID", context.broker(*broker));
            Wording { once: true, ..controller_line(text) }
        }
        QuorumNote::RegistrationRefused { broker, fenced, .. } => {
            let broker = context.broker(*broker);
            let text = if *fenced {
                format!(
                    "does not register {broker}: the broker's previous process stopped, but its session has not expired"
                )
            } else {
                format!("does not register {broker}: the broker's previous process still has a valid session")
            };
            Wording { once: true, ..controller_line(text) }
        }
        QuorumNote::HeartbeatRejected { broker, epoch } => {
            let broker = context.broker(*broker);
            let text =
                format!("rejects a heartbeat of {broker} with broker epoch {epoch}: STALE_BROKER_EPOCH");
            Wording { once: true, ..controller_line(text) }
        }
        QuorumNote::BrokerFenced { broker, fenced: true } => {
            let broker = context.broker(*broker);
            controller_line(format!("fences {broker}: that broker cannot be a leader"))
        }
        QuorumNote::BrokerFenced { broker, fenced: false } => {
            controller_line(format!("unfences {}", context.broker(*broker)))
        }
        QuorumNote::BrokerLeaves { broker } => {
            let broker = context.broker(*broker);
            controller_line(format!("starts the controlled shutdown of {broker}"))
        }
        QuorumNote::PartitionChanged { partition, leader, leader_epoch, isr: members, at } => {
            let unclean = if context.news.is_unclean_election(*partition, *at) { " UNCLEAN" } else { "" };
            let leader = match *leader {
                BrokerId::NONE => "NO leader".to_owned(),
                leader => format!("leader {leader}"),
            };
            let isr = isr(members);
            controller_line(format!("{partition}: {leader}, epoch {leader_epoch}, ISR {isr}{unclean}"))
        }
        QuorumNote::ReplicasPlaced { partition } => {
            controller_line(format!("records the log directory of a replica of {partition}"))
        }
        QuorumNote::TopicCreated { topic } => controller_line(format!("creates topic {topic}")),
        QuorumNote::TopicDeleted { topic } => controller_line(format!("deletes topic {topic}")),
    }
}

/// Returns the printed line for a record that the active controller writes to the metadata log.
fn controller_line(text: String) -> Wording {
    Wording { controller: true, ..plain(Zoom::Story, text) }
}
