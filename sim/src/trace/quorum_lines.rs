//! A metadata quorum and its controller in words: what they say to each other and to brokers, and what they decide.

use super::Zoom;
use super::lines::{Scene, Wording, epoch_of, isr, plain};
use kafka::command::OperatorError;
use kafka::era::Era;
use kafka::error::KafkaError;
use kafka::ids::{BrokerId, LeaderEpoch};
use kafka::messages::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};
use kafka::messages::list_partition_reassignments::OngoingReassignment;
use kafka::messages::vote::{VoteRequest, VoteResponse};
use kafka::note::QuorumNote;

pub fn vote(request: &VoteRequest) -> String {
    let VoteRequest { candidate, epoch, log_end, pre_vote, .. } = request;
    let asks = if *pre_vote == Some(true) { "would stand after" } else { "stands in" };
    format!("{candidate} {asks} epoch {epoch}, its log ends at {} of epoch {}", log_end.offset, log_end.epoch)
}

pub fn vote_answer(answer: &VoteResponse, era: &Era) -> String {
    match answer.error {
        None if answer.granted => "yes".to_owned(),
        None => format!("no, {}", leadership(answer.leader, answer.epoch)),
        error => heard(error, answer.leader, answer.epoch, era),
    }
}

/// What a voter says to a leader that begins or ends.
pub fn heard(error: Option<KafkaError>, leader: Option<BrokerId>, epoch: LeaderEpoch, era: &Era) -> String {
    match error {
        None => "ok".to_owned(),
        Some(error) => format!("{}, {}", error.name(era), leadership(leader, epoch)),
    }
}

fn leadership(leader: Option<BrokerId>, epoch: LeaderEpoch) -> String {
    match leader {
        Some(leader) => format!("{leader} leads in epoch {epoch}"),
        None => format!("nobody leads in epoch {epoch}"),
    }
}

pub fn heartbeat(request: &BrokerHeartbeatRequest) -> String {
    let wants = match (request.want_shut_down, request.want_fence) {
        (true, _) => ", wants to stop",
        (false, true) => ", wants to stay fenced",
        (false, false) => "",
    };
    format!("broker {} has read up to {}{wants}", request.broker, request.metadata_offset)
}

pub fn heartbeat_answer(answer: &BrokerHeartbeatResponse, era: &Era) -> String {
    match answer.state {
        Ok(state) if state.should_shut_down => "stop now".to_owned(),
        Ok(state) if state.is_fenced => "fenced".to_owned(),
        Ok(_) => "unfenced".to_owned(),
        Err(error) => error.name(era).to_owned(),
    }
}

/// What an operator is answered.
pub fn outcome(outcome: &Result<(), OperatorError>, era: &Era) -> String {
    outcome.as_ref().map_or_else(|refusal| refusal.name(era).to_owned(), |()| "ok".to_owned())
}

/// Which partitions move, as `kafka-reassign-partitions.sh --list` prints it.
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
        [] => "is told: No partition reassignments found.".to_owned(),
        all => {
            let lines: Vec<String> = all.iter().map(line).collect();
            format!("is told: Current partition reassignments: {}", lines.join(" "))
        }
    }
}

/// A fact about the quorum.
pub fn note(note: &QuorumNote, scene: &Scene<'_>) -> Wording {
    match note {
        QuorumNote::BecameMember { role: "Leader", epoch, .. } => {
            let voters = scene.nodes.quorum_controller(scene.node).map_or(0, |(_, raft)| raft.voters().len());
            let majority = match voters {
                0 | 1 => String::new(),
                _ => format!(": {} of {voters} voters are a majority", voters / 2 + 1),
            };
            plain(Zoom::Story, format!("leads the metadata quorum, {}{majority}", epoch_of(*epoch)))
        }
        QuorumNote::BecameMember { role: "Candidate", epoch, .. } => {
            plain(Zoom::Story, format!("stands for election in {}", epoch_of(*epoch)))
        }
        QuorumNote::BecameMember { role: "Resigned", epoch, .. } => {
            plain(Zoom::Story, format!("RESIGNS as leader of the metadata quorum, {}", epoch_of(*epoch)))
        }
        QuorumNote::BecameMember { role, epoch, .. } => {
            plain(Zoom::Messages, format!("is {role} in the metadata quorum, {}", epoch_of(*epoch)))
        }
        QuorumNote::BecameController { epoch } => Wording {
            controller: true,
            ..plain(Zoom::Story, format!("is the active controller, {}", epoch_of(*epoch)))
        },
        QuorumNote::Resigned => {
            Wording { controller: true, ..plain(Zoom::Story, "is the active controller NO MORE") }
        }
        QuorumNote::VotersChanged { voters } => {
            let voters: Vec<String> = voters.iter().map(BrokerId::to_string).collect();
            plain(Zoom::Story, format!("writes that {{{}}} vote", voters.join(",")))
        }
        QuorumNote::SnapshotMade { end } => {
            plain(Zoom::Story, format!("writes a snapshot of the cluster up to offset {}", end.0 - 1))
        }
        QuorumNote::SnapshotNeeded { end } => {
            plain(Zoom::Story, format!("is too far behind, and copies a snapshot up to offset {}", end.0 - 1))
        }
        QuorumNote::SnapshotUnreadable { end } => plain(
            Zoom::Story,
            format!("cannot read its snapshot up to offset {}: it is NOT WHOLE", end.0 - 1),
        ),
        QuorumNote::TruncationRefused { to, committed } => plain(
            Zoom::Story,
            format!(
                "REFUSES to truncate its metadata log from {committed} to {to}: the leader lacks committed records"
            ),
        ),
        QuorumNote::LogCut { start } => {
            plain(Zoom::Story, format!("cuts its metadata log, which begins at offset {start} now"))
        }
        QuorumNote::BrokerRegistered { broker, epoch } => {
            decides(format!("registers {}, broker epoch {epoch}", scene.broker(*broker)))
        }
        QuorumNote::RegistrationRefused { broker, fenced, .. } => {
            let old =
                if *fenced { "stopped, but its session has not ended" } else { "still counts as alive" };
            let text = format!("does not register {}: its old process {old}", scene.broker(*broker));
            Wording { once: true, ..decides(text) }
        }
        QuorumNote::BrokerFenced { broker, fenced: true } => {
            decides(format!("fences {}: it may lead nothing", scene.broker(*broker)))
        }
        QuorumNote::BrokerFenced { broker, fenced: false } => {
            decides(format!("unfences {}", scene.broker(*broker)))
        }
        QuorumNote::BrokerLeaves { broker } => {
            decides(format!("lets {} begin to stop", scene.broker(*broker)))
        }
        QuorumNote::PartitionChanged { partition, leader, leader_epoch, isr: members, .. } => {
            let leader = match *leader {
                BrokerId::NONE => "NO leader".to_owned(),
                leader => format!("leader {leader}"),
            };
            decides(format!("{partition}: {leader}, {}, ISR {}", epoch_of(*leader_epoch), isr(members)))
        }
        QuorumNote::ReplicasPlaced { partition } => {
            decides(format!("notes on which disk a replica of {partition} is"))
        }
        QuorumNote::TopicCreated { topic } => decides(format!("creates topic {topic}")),
        QuorumNote::TopicDeleted { topic } => decides(format!("deletes topic {topic}")),
    }
}

/// What the active controller writes into the metadata log.
fn decides(text: String) -> Wording {
    Wording { controller: true, ..plain(Zoom::Story, text) }
}
