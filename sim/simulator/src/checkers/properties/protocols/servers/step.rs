//! Describes one step of a server: its input, its effects, and the replicas that it has changed.

use crate::history::observation::steps::FinishedStep;
use kafka::broker::Broker;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::ids::{BrokerId, CallId, LeaderEpoch, NodeId, Offset, TopicId};
use kafka::messages::fetch::FetchedPartition;
use kafka::messages::produce::Acks;
use kafka::messages::{ApiKey, Request, Response};
use kafka::node::{Channel, Effect, Input, ReplyTo};
use kafka::raft::metadata_log::MetadataLog;
use kafka::time::Time;
use std::ops::Deref;

/// A copy of a server's input. The frequent messages that no checker reads are left out.
#[derive(Clone, Default)]
pub(super) enum Received {
    /// A Produce request whose response does not wait for the followers.
    UnreplicatedProduce(ReplyTo),
    Request(ReplyTo, Box<Request>),
    Response(CallId, Option<Box<Response>>),
    /// A command of an operator, which can end a session.
    Command,
    /// A timer. The server runs all tasks that are due.
    Wake,
    #[default]
    Other,
}

impl Received {
    pub(super) fn of(input: &Input) -> Received {
        match input {
            Input::Request { reply_to, request, .. } => match request {
                Request::Fetch(fetch)
                    if !fetch.partitions.iter().any(|it| it.partition == MetadataLog::partition()) =>
                {
                    Received::Other
                }
                Request::Produce(produce) if produce.acks != Acks::All => {
                    Received::UnreplicatedProduce(*reply_to)
                }
                Request::Produce(_) | Request::Metadata(_) => Received::Other,
                _ => Received::Request(*reply_to, Box::new(request.clone())),
            },
            Input::Answer { call, answer } => {
                let is_read = |response: &&Response| match response {
                    Response::Fetch(fetch) => {
                        fetch.partitions.iter().any(|fetched| fetched.diverging_epoch.is_some())
                    }
                    other => matches!(other.api(), Some(ApiKey::Vote | ApiKey::AddPartitionsToTxn)),
                };
                Received::Response(*call, answer.as_ref().ok().filter(is_read).cloned().map(Box::new))
            }
            Input::Command(_) => Received::Command,
            Input::Wake => Received::Wake,
            _ => Received::Other,
        }
    }
}

/// A step of a server together with its input.
pub(super) struct ServerStep<'a> {
    pub finished: &'a FinishedStep<'a>,
    pub received: &'a Received,
    /// The request whose response the server has handled.
    pub answered: Option<Call>,
}

impl<'a> Deref for ServerStep<'a> {
    type Target = FinishedStep<'a>;

    fn deref(&self) -> &FinishedStep<'a> {
        self.finished
    }
}

impl ServerStep<'_> {
    pub(super) fn request(&self) -> Option<&Request> {
        let Received::Request(_, request) = self.received else { return None };
        Some(request)
    }

    /// Returns the response that the server handles, if a checker reads it.
    pub(super) fn response(&self) -> Option<&Response> {
        let Received::Response(_, Some(response)) = self.received else { return None };
        Some(response)
    }

    /// Returns the broker whose heartbeat or registration a controller handles.
    pub(super) fn sending_broker(&self) -> Option<BrokerId> {
        match self.request()? {
            Request::BrokerHeartbeat(heartbeat) => Some(heartbeat.broker),
            Request::BrokerRegistration(registration) => Some(registration.broker),
            _ => None,
        }
    }

    /// Returns the responses that the server sends in this step.
    pub(super) fn responses(&self) -> impl Iterator<Item = (ReplyTo, &Response)> {
        self.effects.iter().filter_map(|effect| match effect {
            Effect::Reply { to, response } => Some((*to, response)),
            _ => None,
        })
    }

    /// Returns the response to the request of this step, unless the server delays it.
    pub(super) fn immediate_response(&self) -> Option<&Response> {
        let Received::Request(reply_to, _) = self.received else { return None };
        self.responses().find(|(to, _)| to == reply_to).map(|(_, response)| response)
    }

    /// Returns the entries of the Fetch response that the server handles, if any of them has a diverging epoch.
    pub(super) fn received_partitions(&self) -> &[FetchedPartition] {
        let Some(Response::Fetch(fetch)) = self.response() else { return &[] };
        &fetch.partitions
    }

    /// Returns the entries of the Fetch responses that the server sends in this step.
    pub(super) fn fetched_partitions(&self) -> impl Iterator<Item = &FetchedPartition> {
        self.responses().flat_map(|(_, response)| match response {
            Response::Fetch(fetch) => &fetch.partitions[..],
            _ => &[],
        })
    }
}

/// A request of a server on whose response it bases an append or its election.
#[derive(Copy, Clone)]
pub(super) struct Call {
    id: CallId,
    pub to: NodeId,
    pub sent_at: Time,
    /// The epoch of a Vote request, unless it asks for a pre-vote.
    pub vote_in: Option<LeaderEpoch>,
}

/// The fetches, the verifications of transactions and the Vote requests that a server has in flight.
#[derive(Clone, Default)]
pub(super) struct Calls(Vec<Call>);

impl Calls {
    /// Returns the request that the input of a step answers.
    pub fn on_step(&mut self, step: &FinishedStep<'_>, received: &Received) -> Option<Call> {
        for effect in step.effects {
            let Effect::Send { to, channel, call, request, .. } = effect else { continue };
            let vote_in = match request {
                Request::Vote(vote) if vote.pre_vote != Some(true) => Some(vote.epoch),
                _ => None,
            };
            if vote_in.is_some() || matches!(channel, Channel::Fetcher(_) | Channel::AddPartitionsToTxn) {
                self.0.push(Call { id: *call, to: *to, sent_at: step.now, vote_in });
            }
        }
        let Received::Response(id, _) = received else { return None };
        let index = self.0.iter().position(|call| call.id == *id)?;
        Some(self.0.remove(index))
    }
}

/// The position and the role of a replica after a step.
#[derive(Copy, Clone)]
pub(super) struct ReplicaState {
    pub topic_id: Option<TopicId>,
    pub role: Role,
    pub leader_epoch: LeaderEpoch,
    pub start: Offset,
    pub recovery_point: Offset,
    pub high_watermark: Offset,
    pub end: Offset,
}

impl ReplicaState {
    pub fn of(view: &ReplicaView<'_>) -> ReplicaState {
        ReplicaState {
            topic_id: view.log.topic_id(),
            role: view.role,
            leader_epoch: view.leader_epoch,
            start: view.log.start_offset(),
            recovery_point: view.log.recovery_point(),
            high_watermark: view.high_watermark,
            end: view.log.end_offset(),
        }
    }
}

/// A step of a broker that has changed one of its replicas.
pub(super) struct ReplicaStep<'a> {
    pub step: &'a ServerStep<'a>,
    pub broker: &'a Broker,
    pub before: ReplicaState,
    pub view: ReplicaView<'a>,
}

impl ReplicaStep<'_> {
    pub fn is_truncation(&self) -> bool {
        self.view.log.end_offset() < self.before.end
    }

    /// Returns whether the broker leads the partition in the same epoch as before the step.
    pub fn stays_leader(&self) -> bool {
        self.view.role == Role::Leader
            && self.before.role == Role::Leader
            && self.view.leader_epoch == self.before.leader_epoch
    }
}
