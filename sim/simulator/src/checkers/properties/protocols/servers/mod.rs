//! Checks each step of a broker or a KRaft controller against the protocol that it implements.
//!
//! Each property compares the server's state with what it was after the previous step, and with the messages that the
//! server has received.

pub(crate) mod broker_registrations;
pub(crate) mod committed_responses;
pub(crate) mod durable_checkpoints;
mod member_sessions;
pub(crate) mod partition_changes;
pub(crate) mod producer_state;
pub(crate) mod quorum_leadership;
pub(crate) mod quorum_voters;
pub(crate) mod replication_steps;
mod step;

use super::report::Report;
use crate::base::nodes::Process;
use crate::history::observation::history::History;
use crate::history::observation::steps::FinishedStep;
use kafka::broker::Broker;
use kafka::broker::replica::view::Role;
use kafka::collections::SortedMap;
use kafka::ids::{LeaderEpoch, Offset, TopicPartition};
use kafka::messages::Request;
use kafka::messages::produce::Acks;
use kafka::metadata::image::MetadataImage;
use kafka::node::{Effect, Input, ReplyTo};
use kafka::quorum::QuorumController;
use std::sync::Arc;
use step::{Received, ReplicaState, ReplicaStep, ServerStep};

/// What a broker or a controller has received and done since its start.
#[derive(Clone, Default)]
pub(super) struct ServerSeen {
    /// The input of the current step.
    received: Received,
    /// The unanswered Produce requests with `acks=1` that a quota or a login has held back.
    held_back: Vec<ReplyTo>,
    voter: quorum_voters::Voter,
    leadership: quorum_leadership::Leadership,
    responses: committed_responses::Responses,
    term: Option<Term>,
    calls: step::Calls,
    members: member_sessions::MemberSessions,
    replicas: SortedMap<TopicPartition, Replica>,
}

/// The time for which a controller is active.
#[derive(Clone)]
struct Term {
    epoch: LeaderEpoch,
    /// The metadata after the previous step, with the records that are not committed, and its last offset.
    image: Arc<MetadataImage>,
    applied_to: Offset,
    heartbeats: broker_registrations::Heartbeats,
}

#[derive(Clone)]
struct Replica {
    state: ReplicaState,
    replication: replication_steps::Replication,
    producers: producer_state::Producers,
}

impl ServerSeen {
    pub fn before_step(&mut self, input: &Input, process: &Process) {
        self.received = Received::of(input);
        if let Input::Request { reply_to, from, request: Request::Produce(produce), .. } = input
            && produce.acks == Acks::Leader
            && let Process::Broker(broker) = process
            && broker.holds_back_request(*from, reply_to.connection)
        {
            self.held_back.push(*reply_to);
        }
    }

    pub fn after_step(&mut self, finished: &FinishedStep<'_>, history: &History, report: &mut Report<'_>) {
        let received = std::mem::take(&mut self.received);
        let answered = self.calls.on_step(finished, &received);
        let step = &ServerStep { finished, received: &received, answered };
        // A process that exits has left its work unfinished.
        if step.effects.iter().any(|effect| matches!(effect, Effect::Exit(_))) {
            return;
        }
        if let Some((controller, raft)) = step.process.as_controller() {
            self.voter.on_step(step, raft, report);
            self.leadership.on_step(step, controller, raft, report);
            self.on_controller(step, controller, report);
        }
        if let Process::Broker(broker) = step.process {
            self.members.on_step(step, broker, report);
            self.on_broker(step, broker, history, report);
        }
    }

    fn on_controller(
        &mut self,
        step: &ServerStep<'_>,
        controller: &QuorumController,
        report: &mut Report<'_>,
    ) {
        self.responses.on_step(step, controller, report);
        let image = controller.applied();
        let applied_to = controller.applied_to();
        let Some(term) = self.term.as_mut().filter(|term| Some(term.epoch) == controller.active_epoch())
        else {
            self.term = controller.active_epoch().map(|epoch| Term {
                epoch,
                image: Arc::new(image.clone()),
                applied_to,
                heartbeats: Default::default(),
            });
            return;
        };
        // Most records of a controller are NoOpRecords, which change nothing.
        if term.applied_to != applied_to && *term.image != *image {
            term.heartbeats.on_change(step, &term.image, controller, report);
            partition_changes::on_change(step, &term.image, controller, report);
            term.image = Arc::new(image.clone());
        }
        term.applied_to = applied_to;
        term.heartbeats.on_step(step, controller, report);
    }

    fn on_broker(
        &mut self,
        step: &ServerStep<'_>,
        broker: &Broker,
        history: &History,
        report: &mut Report<'_>,
    ) {
        let has_led =
            |partition| self.replicas.get(&partition).is_some_and(|known| known.state.role == Role::Leader);
        replication_steps::check_acknowledgements(step, broker, &has_led, &self.held_back, report);
        self.held_back.retain(|request| step.responses().all(|(to, _)| to != *request));
        for partition in step.changed {
            let Some(view) = broker.replica(*partition).filter(|_| !broker.is_replica_offline(*partition))
            else {
                if self.replicas.remove(partition).is_some() {
                    durable_checkpoints::on_deletion(step, broker, *partition, report);
                }
                continue;
            };
            let state = ReplicaState::of(&view);
            match self.replicas.get_mut(partition).filter(|known| known.state.topic_id == state.topic_id) {
                Some(known) => {
                    let change = ReplicaStep { step, broker, before: known.state, view };
                    known.replication.on_change(&change, history, report);
                    known.producers.on_change(&change, report);
                    durable_checkpoints::on_change(&change, report);
                    known.state = state;
                }
                None => {
                    let producers = producer_state::Producers::of(&view);
                    self.replicas
                        .insert(*partition, Replica { state, replication: Default::default(), producers });
                }
            }
        }
        for fetched in step.received_partitions() {
            if let (Some(known), Some(view)) =
                (self.replicas.get_mut(&fetched.partition), broker.replica(fetched.partition))
            {
                known.replication.on_fetched(fetched, &view, report);
            }
        }
        for fetched in step.fetched_partitions() {
            if let Some(known) = self.replicas.get(&fetched.partition) {
                known.producers.on_fetch_response(&known.state, fetched, report);
            }
        }
    }
}
