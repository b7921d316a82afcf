//! A consumer (`KafkaConsumer`) that is told which partitions to read, and polls for ever.
//!
//! 1. Every assigned partition has a state: does it have a position, and is it believed ([`subscription_state`])?
//! 2. A missing position is asked for with ListOffsets (`offset_reset.rs`).
//! 3. After a change of leader the position is checked with it, from 2.3 on (`position_validation.rs`).
//! 4. Partitions with a position are fetched, and what comes is returned at once (`fetcher.rs`).
//!
//! The application is one that polls in a tight loop and does nothing else: whatever arrives is returned in the same
//! step.
//!
//! One that has a `group.id` commits as well (`member.rs`).
//!
//! A consumer that *subscribes* is a member of a group: it is told which partitions to read, and its application works on
//! what it is given before it polls again:
//!
//! 5. The application polls, works, and commits (`application.rs`).
//! 6. Inside `poll` a loop joins the group, finds positions, fetches, and returns records; meanwhile, and while the
//!    application works, a thread in the background sends heartbeats (`poll.rs`).
//! 7. What the group wants of it decides [`membership`]; its requests go to the coordinator on a connection of their own
//!    (`member.rs`). Commits are in `commits.rs`.
//!
//! Left out: pausing and `max.poll.records` for who is in no group.

pub mod application;
pub mod assignor;
mod back_off;
mod commits;
mod fetcher;
mod isolation;
pub mod member;
pub mod membership;
mod offset_reset;
mod poll;
mod position_validation;
pub mod protocol;
pub mod subscription_state;
#[cfg(test)]
mod tests;
pub mod work;

use crate::client::{
    Awaited, ClientSettings, ExponentialBackoff, FetchSessionHandler, Leader, NetworkClient,
};
use crate::command::{Command, Delivery, StartAt};
pub use crate::common::rebalance_event;
use crate::config::ConsumerConfig;
use crate::era::Era;
use crate::ids::{BrokerId, CallId, NodeId, Offset, TopicPartition};
use crate::messages::Response;
use crate::messages::fetch::{FetchPartition, IsolationLevel};
use crate::node::{Effect, Env, Input, Node};
use crate::phases::{Periodic, Phase};
use crate::rules::planted::Planted;
use crate::rules::position_validation::PositionValidation;
use crate::time::{Micros, Time};
use application::Processing;
use member::Member;
use std::collections::BTreeSet;
use subscription_state::{AssignedPartition, FetchState, Subscriptions};

/// One consumer process.
#[derive(Clone, Debug)]
pub struct Consumer {
    config: ConsumerConfig,
    rule: PositionValidation,
    /// Rule `planted`.
    planted: Planted,
    retry: ExponentialBackoff,
    client: NetworkClient,
    subscriptions: Subscriptions,
    calls: Vec<PendingCall>,
    /// The version of the metadata that positions were last compared with.
    metadata_seen: u64,
    /// The version of the metadata that a member's subscription was last compared with.
    topics_seen: u64,
    wake_at: Time,
    /// When a ListOffsets that waits for its connection is given up.
    unsent_until: Time,
    /// Kept for its memory only: the brokers to ask in one step.
    targets: Vec<Leader>,
    /// Fetch sessions, by broker.
    sessions: Vec<(NodeId, FetchSessionHandler)>,
    /// Kept for its memory only: what a fetch is to read.
    wanted: Vec<FetchPartition>,
    era: Era,
    /// What its application does with records, if it is in a group.
    processing: Processing,
    /// Since it subscribed.
    member: Option<Box<Member>>,
    /// How much earlier the first heartbeat of a member comes, and its first automatic commit.
    ahead: (Micros, Micros),
}

/// A request in flight.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
struct PendingCall {
    call: CallId,
    node: NodeId,
    broker: BrokerId,
    purpose: Purpose,
}

/// What a request is for.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Purpose {
    Fetch,
    ListOffsets,
    Validation,
}

/// Requests in flight on one connection: `KafkaConsumer` sets no bound that could matter.
const MAX_IN_FLIGHT: usize = 100;

impl Consumer {
    /// A consumer that knows these brokers to begin with (`bootstrap.servers`).
    pub fn new(config: ConsumerConfig, era: Era, bootstrap: Vec<NodeId>) -> Consumer {
        let settings = ClientSettings { max_in_flight: MAX_IN_FLIGHT, ..ClientSettings::from(&config) };
        let mut client = NetworkClient::new(era.clone(), settings.by_rules(&era.rules), bootstrap);
        client.metadata.await_topics(era.rules.missing_topic.asks_again());
        client.set_rebootstrap_trigger(config.rebootstrap_trigger);
        client.set_max_idle(config.connections_max_idle);
        Consumer {
            rule: era.rules.position_validation,
            planted: era.rules.planted,
            retry: settings.retry,
            client,
            subscriptions: Subscriptions::default(),
            calls: Vec::new(),
            metadata_seen: 0,
            topics_seen: 0,
            wake_at: Time::NEVER,
            unsent_until: Time::NEVER,
            targets: Vec::new(),
            sessions: Vec::new(),
            wanted: Vec::new(),
            era,
            processing: Processing::default(),
            member: None,
            ahead: Default::default(),
            config,
        }
    }

    /// Whatever it does periodically is elsewhere in its period: also as a member, once it is one.
    pub fn shift_phases(&mut self, now: Time, phase: Phase<'_>) {
        self.client.metadata.shift_phases(now, phase);
        let group = &self.config.group;
        self.ahead = (
            phase(Periodic::Heartbeat, group.heartbeat_interval),
            phase(Periodic::AutoCommit, group.auto_commit_interval),
        );
    }

    /// The brokers that its last metadata named; before the first, those it was told to begin with.
    pub fn known_brokers(&self) -> &[NodeId] {
        self.client.metadata.nodes()
    }

    /// Whether no broker has answered it yet.
    pub fn is_bootstrapping(&self) -> bool {
        self.client.metadata.version() == 0
    }

    /// When it asks for metadata next.
    pub fn asks_for_metadata_at(&self) -> Time {
        self.client.metadata.due_at()
    }

    /// What it waits for.
    pub fn awaits(&self) -> Vec<Awaited> {
        let answer = |(from, call)| Awaited::Answer { from, call, written: None };
        let mut all: Vec<Awaited> = self.client.unanswered().map(answer).collect();
        all.extend(self.client.silent().map(Awaited::Versions));
        let subscribed = self.member.iter().flat_map(|member| member.membership.topics()).copied();
        let assigned = self.subscriptions.partitions.iter().map(|assigned| assigned.partition.topic);
        let unknown =
            subscribed.chain(assigned).filter(|topic| self.client.metadata.partition_count(*topic).is_none());
        all.extend(unknown.map(Awaited::Metadata).collect::<BTreeSet<_>>());
        let reads = |assigned: &&AssignedPartition| assigned.state != FetchState::Stopped;
        let wanted = self.subscriptions.partitions.iter().filter(reads).map(|assigned| assigned.partition);
        all.extend(wanted.filter_map(|partition| self.client.awaits(partition)));
        all.extend(
            self.member.as_ref().is_some_and(|member| member.commits_in_vain()).then_some(Awaited::Commit),
        );
        let is_alone = self.member.as_ref().is_some_and(|member| member.looks_for_coordinator());
        all.extend(is_alone.then_some(Awaited::Coordinator));
        all
    }

    /// Whether it is given committed records alone (`isolation.level`).
    pub fn reads_committed(&self) -> bool {
        self.config.isolation == IsolationLevel::ReadCommitted
    }

    /// Where it stands in a partition: the next offset to read, if it has a position.
    pub fn position(&self, partition: TopicPartition) -> Option<Offset> {
        let assigned =
            self.subscriptions.partitions.iter().find(|assigned| assigned.partition == partition)?;
        assigned.position().map(|position| position.offset)
    }

    /// Where it reads a partition, and how many fetches from there it has lost in a row with their connections.
    pub fn fetched_in_vain(&self, partition: TopicPartition) -> Option<(Offset, u32)> {
        let mut all = self.subscriptions.partitions.iter();
        let assigned = all.find(|assigned| assigned.partition == partition)?;
        Some((assigned.position()?.offset, assigned.in_vain))
    }

    fn assign(&mut self, partitions: Vec<(TopicPartition, StartAt)>, env: &mut Env<'_>) {
        self.client.metadata.want_only(partitions.iter().map(|(partition, _)| partition.topic));
        self.subscriptions = Subscriptions::default();
        for (partition, start) in partitions {
            if self.subscriptions.find(partition).is_none() {
                self.subscriptions.partitions.push(AssignedPartition::new(partition));
            }
            match self.subscriptions.find(partition) {
                // Its group may have been here.
                Some(assigned) if start == StartAt::Reset && self.member.is_some() => {
                    assigned.transition(FetchState::AwaitCommitted);
                }
                _ => self.seek(partition, start, env),
            }
        }
    }

    /// Goes elsewhere. A partition that is not assigned is left alone (Kafka throws at the application).
    fn seek(&mut self, partition: TopicPartition, start: StartAt, env: &mut Env<'_>) {
        let leader = self.client.metadata.leader(partition).filter(|_| self.rule.tracks_epochs());
        let policy = self.config.auto_offset_reset;
        let Some(assigned) = self.subscriptions.find(partition) else { return };
        if !assigned.seek(start, policy, leader, env.wall) {
            // NoOffsetForPartitionException.
            env.push(Effect::Deliver(Delivery::OffsetOutOfRange { partition, position: Offset::NONE }));
        }
    }

    /// The leaders of partitions in a state that has something to ask, and when the next back-off of one ends. Asks for
    /// metadata if a leader is unknown.
    fn find_targets(
        &mut self,
        waits: impl Fn(&FetchState) -> bool,
        env: &mut Env<'_>,
    ) -> (Vec<Leader>, Time) {
        let mut targets = std::mem::take(&mut self.targets);
        let mut retry_at = Time::NEVER;
        let mut unknown = false;
        for assigned in self.subscriptions.partitions.iter().filter(|assigned| waits(&assigned.state)) {
            if assigned.asked.is_some() {
                continue;
            }
            if assigned.not_before > env.now {
                retry_at = retry_at.min(assigned.not_before);
                continue;
            }
            let checked_with = assigned.position().and_then(|position| position.leader);
            match checked_with.or_else(|| self.client.metadata.leader(assigned.partition)) {
                Some(leader) if targets.iter().all(|known| known.node != leader.node) => targets.push(leader),
                Some(_) => {}
                None => unknown = true,
            }
        }
        if unknown {
            self.client.metadata.request_update();
            self.client.maybe_update_metadata(env);
        }
        (targets, retry_at)
    }

    /// What was asked about a partition has come to nothing: not again before `retry.backoff.ms` has passed.
    fn ask_again(&mut self, call: CallId, partition: TopicPartition, env: &mut Env<'_>) {
        let Some(assigned) =
            self.subscriptions.find(partition).filter(|assigned| assigned.asked == Some(call))
        else {
            return;
        };
        assigned.asked = None;
        assigned.not_before = env.now + self.retry.wait(assigned.failures, env.entropy);
        assigned.failures += 1;
    }

    fn on_response(&mut self, call: CallId, response: Response, env: &mut Env<'_>) {
        let index = self.calls.iter().position(|pending| pending.call == call);
        let pending = self.calls.remove(index.expect("an answer belongs to a request in flight"));
        match response {
            Response::Fetch(response) => self.on_fetch_response(pending, response, env),
            Response::ListOffsets(response) => {
                self.on_list_offsets_response(call, pending.broker, response, env);
            }
            Response::OffsetsForLeaderEpoch(response) => self.on_validation_response(call, response, env),
            other => unreachable!("a consumer asks for nothing of the kind: {other:?}"),
        }
    }

    fn on_lost(&mut self, call: CallId, env: &mut Env<'_>) {
        let index = self.calls.iter().position(|pending| pending.call == call);
        let pending = self.calls.remove(index.expect("a lost call was in flight"));
        if pending.purpose == Purpose::Fetch {
            return self.on_fetch_lost(pending);
        }
        let about: Vec<TopicPartition> = {
            let asked = self.subscriptions.partitions.iter().filter(|assigned| assigned.asked == Some(call));
            asked.map(|assigned| assigned.partition).collect()
        };
        about.into_iter().for_each(|partition| self.ask_again(call, partition, env));
    }

    /// Whether it reads nothing, since it does not know where to begin in some partition.
    fn lacks_positions(&self) -> bool {
        let lacks = |assigned: &AssignedPartition| {
            matches!(assigned.state, FetchState::AwaitReset { .. } | FetchState::AwaitCommitted)
        };
        self.era.rules.missing_positions.stop_all() && self.subscriptions.partitions.iter().any(lacks)
    }

    /// One turn of `poll`: all that can be done now.
    fn run(&mut self, env: &mut Env<'_>) {
        self.client.poll(env);
        while let Some(call) = self.client.next_lost() {
            self.on_lost(call, env);
        }
        self.check_leaders();
        let mut wake_at = self.send_validations(env).min(self.send_list_offsets(env));
        if !self.lacks_positions() {
            wake_at = wake_at.min(self.send_fetches(env));
        }
        self.wake_at = wake_at.min(self.client.deadline(env.now));
    }
}

impl Node for Consumer {
    fn step(&mut self, input: Input, env: &mut Env<'_>) {
        let can_commit = self.config.group.id.is_some();
        let is_for_member = match &input {
            Input::Command(Command::Member(_)) => true,
            Input::Command(Command::Assign(_)) => can_commit,
            _ => false,
        };
        if self.member.is_some() || is_for_member {
            return self.step_as_member(input, env);
        }
        match input {
            Input::Command(Command::Assign(partitions)) => self.assign(partitions, env),
            Input::Command(Command::Seek(partition, start)) => self.seek(partition, start, env),
            Input::Command(other) => unreachable!("no command for a consumer: {other:?}"),
            input => {
                if let Some((call, response)) = self.client.handle(input, env) {
                    self.on_response(call, response, env);
                }
            }
        }
        self.run(env);
    }

    fn deadline(&self) -> Option<Time> {
        (self.wake_at != Time::NEVER).then_some(self.wake_at)
    }
}
