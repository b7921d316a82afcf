//! A consumer in a group: handles the application's commands, and applies the group's assignment to the partitions that
//! the consumer reads. [`super::membership`] implements the group protocol, and `coordinator_client` sends its
//! requests.
//!
//! 1. A member that subscribes to a pattern refreshes its metadata before it joins. It also refreshes metadata that is
//!    `metadata.max.age.ms` old. If a refresh shows new topics that match the pattern, the member rejoins.
//! 2. A consumer with a `group.id` and manually assigned partitions does not join the group. It uses the coordinator
//!    only to fetch and commit offsets. When it looks up the coordinator depends on the Kafka release
//!    (rule `lone-coordinator`).
//!
//! Left out: in Kafka's consumer, the polling thread waits for each coordinator response in a separate blocking call.

mod consumer_protocol;
mod coordinator_client;

use super::Consumer;
use super::application::{AfterException, Application, ApplicationBehaviour, Doing, Processing};
use super::back_off::Attempts;
use super::commits::AutoCommit;
use super::links;
use super::membership::{MemberSettings, Membership, Phase, RebalanceEvent};
use super::subscription_state::{FetchState, Position};
use super::timers::time_to_close;
use crate::client::Wakeups;
use crate::collections::Collect;
use crate::command::{Delivery, MemberCommand, NodeCommand};
use crate::common::calls::CallNumber;
use crate::config::{ConsumerConfig, GroupConfig};
use crate::era::Era;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, CallId, NodeId, Offset, Topic, TopicPartition};
use crate::link::{self, Key};
use crate::log::batch::RecordBatch;
use crate::messages::{ApiKey, Request, Response};
use crate::node::random_member_id;
use crate::node::{Effect, Env};
use crate::safety::ClientCheck;
use crate::time::{Micros, Time};
use std::collections::VecDeque;
use std::sync::Arc;

/// The additional state of a consumer that has a `group.id`: its group membership, its offset commits and its requests
/// to the coordinator.
#[derive(Clone, Debug)]
pub struct Member {
    /// The member's state in the group protocol.
    pub membership: Membership,
    /// The application that polls this consumer.
    pub application: Application,
    pub(super) auto_commit: Option<AutoCommit>,
    /// The consumer makes its first auto-commit this much earlier than `auto.commit.interval.ms` requires. This keeps
    /// simulated consumers from all committing at the same time.
    commits_ahead: Micros,
    /// The progress of the commit that precedes a rejoin.
    pub(super) before_join: BeforeJoin,
    /// The group generation in which the pending OffsetFetch request was made, if a request is pending.
    pub(super) positions_asked: Option<i32>,
    /// When the consumer next tries to send the offset commit for a `commitSync` or `close` call. `None` if no attempt
    /// is scheduled.
    pub(super) commit_again_at: Option<Time>,
    /// The deadline of the commit that `commitSync` or `close` is waiting for.
    pub(super) commit_until: Time,
    /// The deadline of the commit that precedes a rejoin.
    pub(super) before_join_until: Time,
    /// Whether the application closes the consumer as soon as its `send()` call returns.
    closes_after_send: bool,
    /// When `onPartitionsRevoked` returns, while the application's thread is inside it.
    listener_returns_at: Option<Time>,
    outbox: VecDeque<(Request, RequestPurpose)>,
    calls: Vec<(CallId, RequestPurpose)>,
    unread: VecDeque<Response>,
    /// Set while this consumer, as the group leader, waits for a metadata update before it assigns partitions. The
    /// value is the version of its cached metadata when the wait began.
    awaits_metadata: Option<u64>,
    /// The group coordinator that the consumer last knew. Kept so that the consumer can close the connection to it when
    /// the coordinator changes.
    last_coordinator: Option<NodeId>,
    is_closed: bool,
    created_at: Time,
    subscribed_at: Time,
    pub(super) attempts: Attempts,
}

/// The progress of the commit that a member makes before it rejoins.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum BeforeJoin {
    /// The offset commit before the rejoin has not been started.
    Open,
    /// The member is waiting for the OffsetCommit response.
    Asked,
    /// The offset commit before the rejoin has failed and must be retried.
    Again,
    /// The offset commit before the rejoin has succeeded or has failed permanently.
    Done,
}

/// The purpose of a request to the group coordinator.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum RequestPurpose {
    /// A FindCoordinator, JoinGroup, SyncGroup, Heartbeat or LeaveGroup request.
    Membership(ApiKey),
    /// An OffsetFetch request. The value is the group generation in which the consumer made the request.
    Positions(i32),
    /// An OffsetFetch request for the application's call of `committed`.
    Committed(CallNumber),
    /// An OffsetCommit request.
    Commit(PendingCommit),
    /// A request whose response the consumer ignores, for example because it subscribed again after it sent the
    /// request.
    Former,
}

impl RequestPurpose {
    /// Returns whether this request stays queued while the group coordinator is unknown. Only auto-commits and
    /// `commitAsync` requests do (`commitOffsetsAsync`).
    fn waits_for_coordinator(&self) -> bool {
        matches!(self, RequestPurpose::Commit(PendingCommit { commit: Commit::Auto | Commit::Async, .. }))
    }
}

/// An offset commit that is queued or in flight.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct PendingCommit {
    pub(super) commit: Commit,
    pub(super) offsets: Vec<(TopicPartition, Offset)>,
    /// The group generation in which the offset commit was made.
    pub(super) generation: i32,
}

/// What triggered an offset commit: auto-commit, or a call by the application.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Commit {
    /// The periodic auto-commit.
    Auto,
    /// The auto-commit before a rejoin.
    BeforeJoin,
    /// The auto-commit in `close`.
    Close,
    /// The application's call to `commitSync`.
    Sync,
    /// The application's call to `commitAsync`.
    Async,
}

/// Fetched batches of one partition that are buffered until the application polls.
#[derive(Clone, Debug)]
pub struct Held {
    /// The partition that the batches belong to.
    pub(super) partition: TopicPartition,
    /// The first offset that has not been returned to the application.
    pub(super) from: Offset,
    /// The buffered batches that `poll` will return to the application. Empty if the consumer fetched only aborted
    /// batches or control batches at these offsets.
    pub(super) batches: Vec<RecordBatch>,
    /// The consumer's position after `poll` has returned all of these buffered batches. If aborted batches or control
    /// batches directly follow the last buffered batch, the position skips them too.
    pub(super) until: Position,
    /// Whether the Fetch response that contained these batches also had later batches of the same partition. The
    /// consumer buffers those in a separate entry.
    pub(super) has_more: bool,
    /// Why the consumer cannot read the batch at `from`, if it cannot. `batches` is then empty.
    pub(super) unreadable: Option<ErrorCode>,
    pub(super) broker: BrokerId,
    pub(super) high_watermark: Offset,
}

impl Member {
    /// Whether the consumer has not been closed and does not know its group coordinator.
    pub fn looks_for_coordinator(&self) -> bool {
        !self.is_closed && self.membership.coordinator().is_none()
    }

    /// Returns whether the application has closed the consumer or has unsubscribed.
    pub fn is_closed(&self) -> bool {
        self.is_closed
    }

    /// Returns when `onPartitionsRevoked` returns, while the application's thread is inside it.
    pub fn listener_returns_at(&self) -> Option<Time> {
        self.listener_returns_at
    }

    /// Returns when this member and its application were created. Subscribing after `unsubscribe` creates new ones.
    pub fn created_at(&self) -> Time {
        self.created_at
    }

    /// Returns the time of the application's latest call of `subscribe`.
    pub fn subscribed_at(&self) -> Time {
        self.subscribed_at
    }

    /// Whether the commit that precedes a rejoin is in flight or waiting for a retry.
    pub(super) fn is_committing_before_join(&self) -> bool {
        matches!(self.before_join, BeforeJoin::Asked | BeforeJoin::Again)
    }

    fn new(
        config: &ConsumerConfig,
        era: &Era,
        topics: Vec<Topic>,
        processing: Processing,
        now: Time,
    ) -> Member {
        let group = &config.group;
        let settings = MemberSettings {
            group: group.id.clone().unwrap_or_else(|| "".into()),
            client: group.client.clone().unwrap_or_else(|| "consumer".into()),
            instance: group.instance.clone(),
            rack: config.client_rack.clone(),
            assignors: group.assignors.clone(),
            session_timeout: group.session_timeout,
            heartbeat_interval: group.heartbeat_interval,
            max_poll_interval: group.max_poll_interval,
            retry_backoff: config.retry_backoff,
        };
        Member {
            membership: Membership::new(settings, topics, era.clone()).made_at(now),
            application: Application::new(processing, now),
            auto_commit: group.auto_commit.then(|| AutoCommit::new(group.auto_commit_interval, now)),
            commits_ahead: Micros::ZERO,
            before_join: BeforeJoin::Open,
            positions_asked: None,
            commit_again_at: None,
            commit_until: Time::NEVER,
            before_join_until: Time::NEVER,
            closes_after_send: false,
            listener_returns_at: None,
            outbox: VecDeque::new(),
            calls: Vec::new(),
            unread: VecDeque::new(),
            awaits_metadata: None,
            last_coordinator: None,
            is_closed: false,
            created_at: now,
            subscribed_at: now,
            attempts: Attempts::default(),
        }
    }

    /// Runs [`Membership::background`]. If the member leaves its group, reports what has kept it from polling.
    #[inline]
    pub(super) fn run_heartbeat_thread(&mut self, config: &GroupConfig, now: Time) -> Option<Request> {
        let was_in_group = self.membership.phase() != Phase::Unjoined;
        let request = self.membership.background(now);
        if was_in_group && self.membership.phase() == Phase::Unjoined {
            if matches!(self.application.doing, Doing::Works { .. }) && !self.application.is_held_by_send() {
                links::report_slow_processing(config, self.application.processing.per_record);
            } else {
                links::report_poll_timeout(config);
                link::because(|| Key::Application);
            }
        }
        request
    }

    /// Queues a request to the coordinator, or a FindCoordinator request.
    pub(super) fn enqueue(&mut self, request: Request, about: RequestPurpose) {
        self.outbox.push_back((request, about));
    }

    /// Removes and returns the queued commits that are waiting for a coordinator.
    pub(super) fn take_waiting_commits(&mut self) -> Vec<PendingCommit> {
        let (commits, others): (Vec<_>, Vec<_>) =
            self.outbox.drain(..).partition(|(_, about)| about.waits_for_coordinator());
        self.outbox.extend(others);
        let sent = |(_, about)| match about {
            RequestPurpose::Commit(sent) => Some(sent),
            _ => None,
        };
        commits.into_iter().filter_map(sent).collect()
    }

    /// Whether an offset commit of the given kind, such as an auto-commit, is queued or in flight.
    pub(super) fn has_pending(&self, commit: Commit) -> bool {
        let unsent = self.outbox.iter().map(|(_, about)| about);
        let mut all = unsent.chain(self.calls.iter().map(|(_, about)| about));
        all.any(|about| matches!(about, RequestPurpose::Commit(sent) if sent.commit == commit))
    }

    /// Removes a LeaveGroup request that has not been sent.
    pub(super) fn withdraw_leave_group(&mut self) {
        self.outbox.retain(|(request, _)| request.api() != ApiKey::LeaveGroup);
    }

    /// Returns whether a request to the coordinator is queued.
    pub(super) fn has_unsent_requests(&self) -> bool {
        !self.outbox.is_empty()
    }

    /// Returns whether a request to the coordinator is in flight.
    pub(super) fn awaits_responses(&self) -> bool {
        !self.calls.is_empty()
    }

    /// Whether a member with `group.protocol=consumer` has an unfinished auto-commit, which delays the next one.
    pub(super) fn awaits_auto_commit(&self) -> bool {
        !self.membership.is_classic()
            && (self.has_pending(Commit::Auto) || self.has_pending(Commit::BeforeJoin))
    }

    /// Makes the group member ignore the responses to its in-flight OffsetCommit requests of one kind, such as
    /// auto-commits. The argument `commit` selects the kind.
    pub(super) fn forget_commit(&mut self, commit: Commit) {
        if !self.membership.is_classic() {
            self.outbox
                .retain(|(_, about)| !matches!(about, RequestPurpose::Commit(sent) if sent.commit == commit));
        }
        for (_, about) in &mut self.calls {
            if matches!(about, RequestPurpose::Commit(sent) if sent.commit == commit) {
                *about = RequestPurpose::Former;
            }
        }
    }

    /// Queues `request`, a group protocol request such as JoinGroup or Heartbeat. Does nothing if it is `None`.
    #[inline]
    pub(super) fn enqueue_membership_request(&mut self, request: Option<Request>) {
        if let Some(request) = request {
            let about = RequestPurpose::Membership(request.api());
            self.enqueue(request, about);
        }
    }
}

impl Consumer {
    /// Stores the behaviour of the consumer's application. An application that is running keeps its processing.
    pub(crate) fn set_behaviour(&mut self, behaviour: Arc<ApplicationBehaviour>) {
        if let Some(member) = &mut self.member {
            member.application.set_behaviour(&behaviour);
        }
        self.behaviour = behaviour;
    }

    /// Replaces the whole behaviour of the consumer's application, also for the records that are waiting.
    fn change_application(&mut self, behaviour: Arc<ApplicationBehaviour>, now: Time) {
        if self.behaviour != behaviour {
            link::changed(|| Key::Application);
        }
        self.set_behaviour(behaviour);
        if let Some(member) = &mut self.member {
            member.application.change(self.behaviour.processing, now);
        }
    }

    /// Returns the consumer's group state, if it has any.
    pub fn member(&self) -> Option<&Member> {
        self.member.as_deref()
    }

    pub(super) fn membership(&self) -> &Membership {
        &self.member().expect("only a consumer that uses a group has member state").membership
    }

    pub(super) fn member_mut(&mut self) -> &mut Member {
        self.member.as_deref_mut().expect("only a consumer that uses a group has member state")
    }

    pub(super) fn on_command_as_member(&mut self, command: NodeCommand, env: &mut Env<'_>) {
        match command {
            NodeCommand::Assign(partitions) => {
                self.become_member(Vec::new(), env.now).stay_alone();
                self.assign(partitions, env);
            }
            NodeCommand::Member(command) => self.on_member_command(command, env),
            NodeCommand::SetApplication(behaviour) => self.change_application(behaviour, env.now),
            NodeCommand::Seek(partition, start) => self.seek(partition, start, env),
            other => unreachable!("a group member received a command that it does not support: {other:?}"),
        }
        if self.member.is_some() {
            self.turn(env);
        }
    }

    pub(super) fn on_member_command(&mut self, command: MemberCommand, env: &mut Env<'_>) {
        if matches!(command, MemberCommand::Subscribe(_) | MemberCommand::SubscribeToPattern(_)) {
            self.revive_application();
        }
        match command {
            MemberCommand::Process(processing) => {
                let behaviour = ApplicationBehaviour { processing, ..(*self.behaviour).clone() };
                self.change_application(Arc::new(behaviour), env.now);
            }
            MemberCommand::Subscribe(topics) => {
                // A group leader keeps requesting metadata for all topics that its group subscribes to, even after it
                // changes its own subscription (`metadataTopics`). This lasts until it rejoins the group.
                let of_group = self.member.iter().flat_map(|member| member.membership.group_topics());
                let of_group: Vec<Topic> = of_group.collect();
                let asks = of_group.is_empty() || self.asks_for_own_topics();
                let own = topics.iter().copied().filter(|_| asks);
                self.client.metadata.want_only(own.chain(of_group));
                self.subscribe(topics, env);
            }
            MemberCommand::SubscribeToPattern(pattern) => {
                let is_remote = self.behaviour.matches_at_broker && self.config.group.has_consumer_protocol;
                let remote = is_remote.then(|| pattern.text().into());
                self.client.metadata.want_matching(if is_remote {
                    pattern.with_internal_topics()
                } else {
                    pattern
                });
                self.subscribe(self.client.metadata.matching().unwrap_or_default(), env);
                self.member_mut().membership.set_pattern(remote);
            }
            // The commands below need group state, so ignore them if the consumer has none yet.
            _ if self.member.is_none() => {}
            MemberCommand::Pause(partitions, is_paused) => self.subscriptions.pause(&partitions, is_paused),
            MemberCommand::InSend(is_in_send) => {
                let member = self.member_mut();
                member.application.set_in_send(is_in_send, env.now);
                if !is_in_send && std::mem::take(&mut member.closes_after_send) && !member.is_closed {
                    self.close(env);
                }
            }
            _ if self.member_mut().is_closed => {}
            MemberCommand::Close if self.member_mut().application.is_held_by_send() => {
                self.member_mut().closes_after_send = true;
            }
            MemberCommand::Poll(polls) => self.member_mut().application.set_polling(polls, env.now),
            MemberCommand::Close => self.close(env),
            MemberCommand::Unsubscribe => self.unsubscribe(env),
        }
    }

    /// Returns whether a group leader that subscribes to an additional topic requests that topic's metadata at once. If
    /// false, the leader requests metadata only for the topics that the group already subscribes to.
    fn asks_for_own_topics(&self) -> bool {
        self.era.rules.new_subscription.asks_for_own(self.config.group.auto_commit)
    }

    fn subscribe(&mut self, topics: Vec<Topic>, env: &mut Env<'_>) {
        if self.member.as_ref().is_some_and(|member| member.application.doing == Doing::Closes) {
            self.unsubscribe(env);
            self.send_waiting(&mut Wakeups::none(), env);
        }
        let now = env.now;
        match &mut self.member {
            Some(member) if !member.is_closed => {
                member.closes_after_send = false;
                member.membership.subscribe(topics);
                member.membership.set_pattern(None);
                member.subscribed_at = now;
                member.application.set_polling(true, now);
            }
            _ => {
                let (heartbeat, commit) = self.ahead;
                self.become_member(topics, now).begin_ahead(heartbeat);
                self.member_mut().commits_ahead = commit;
                if self.config.group.has_consumer_protocol {
                    let has_left = self.member_id.is_some();
                    let id = self.member_id.get_or_insert_with(|| random_member_id(env.entropy)).clone();
                    let assignor = self.config.group.remote_assignor.clone();
                    self.member_mut().membership.use_consumer_protocol(id, assignor, has_left);
                }
            }
        }
    }

    pub(super) fn become_member(&mut self, topics: Vec<Topic>, now: Time) -> &mut Membership {
        self.subscriptions.clear();
        self.held.clear();
        link::changed(|| Key::Application);
        let mut member = Member::new(&self.config, &self.era, topics, self.behaviour.processing, now);
        if let Some(former) = &mut self.member {
            member.application.continue_work_of(&mut former.application);
        }
        member.application.set_behaviour(&self.behaviour);
        let former = self.member.take().map_or(Vec::new(), |member| member.calls);
        member.calls = former.into_iter().map(|(call, _)| (call, RequestPurpose::Former)).collect();
        &mut self.member.insert(Box::new(member)).membership
    }

    /// `KafkaConsumer.close`: auto-commits if enabled, and leaves the group when the commit completes or times out.
    pub(super) fn close(&mut self, env: &mut Env<'_>) {
        let timeout = time_to_close(&self.config);
        let member = self.member_mut();
        if member.auto_commit.is_none() {
            return self.unsubscribe(env);
        }
        if member.application.doing != Doing::Closes {
            member.forget_commit(Commit::Sync);
            member.application.close();
            (member.commit_again_at, member.commit_until) = (Some(env.now), env.now + timeout);
        }
    }

    /// `KafkaConsumer.unsubscribe`: leaves the group without committing, even with `enable.auto.commit`.
    pub(super) fn unsubscribe(&mut self, env: &mut Env<'_>) {
        let member = self.member.as_deref_mut().expect("only a consumer that uses a group has member state");
        if self.exceptions.has_ended && member.membership.coordinator().is_none() {
            // A consumer that is gone does not keep looking for its coordinator.
            member.outbox.clear();
        }
        let request = member.membership.unsubscribe();
        match request {
            Some(leave @ Request::ConsumerGroupHeartbeat(_)) => member.enqueue(leave, RequestPurpose::Former),
            request => member.enqueue_membership_request(request),
        }
        member.listener_returns_at = None;
        member.application.doing = Doing::Nothing;
        if !std::mem::replace(&mut member.is_closed, true) {
            link::changed(|| Key::Application);
        }
        if self.exceptions.has_ended {
            self.client.metadata.want_only(std::iter::empty());
        }
        if member.membership.is_alone() {
            self.held.clear();
            self.subscriptions.clear();
        }
        self.apply_rebalance_events(env);
    }

    /// Reports the pending rebalance events to the application, and updates the partitions that the consumer fetches to
    /// match the member's current assignment.
    #[inline]
    pub(super) fn apply_rebalance_events(&mut self, env: &mut Env<'_>) {
        if self.member_mut().membership.events().is_empty() || self.defers_rebalance_events() {
            return;
        }
        let member = self.member.as_deref_mut().expect("only a consumer that uses a group has member state");
        link::because(|| member.membership.key());
        let events = member.membership.take_events();
        let assigned = member.membership.assigned();
        self.subscriptions.keep_only(assigned);
        self.held.retain(|held| {
            !ClientCheck::BufferOfFormerAssignment.decides(!assigned.contains(&held.partition))
        });
        member.application.on_assignment(assigned);
        for partition in assigned {
            if self.subscriptions.find(*partition).is_none() {
                self.subscriptions.add(*partition).transition(FetchState::AwaitCommitted);
            }
        }
        for event in events {
            if matches!(event, RebalanceEvent::Threw(_) | RebalanceEvent::Refused(_)) {
                // Kafka's `poll` throws this rebalance error as an exception. An application that has already stopped
                // does not see it.
                if member.application.has_ended() {
                    continue;
                }
                link::changed(|| Key::Application);
                match member.application.survives_exceptions() {
                    true => member.membership.wait(env.now),
                    false => member.application.doing = Doing::Nothing,
                }
                self.exceptions.has_ended |= self.behaviour.after_exception == AfterException::Restart;
            }
            if let Some(caller) = &mut self.caller {
                caller.listener.on_event(&event);
            }
            env.push(Effect::Deliver(Delivery::Rebalanced(event)));
        }
    }

    /// Returns the partitions and replica racks of all known topics, as input for an assignor.
    pub(super) fn partitions_of_topics(&self) -> super::assignor::PartitionRacks {
        let known = self.client.metadata.topics().filter_map(|(topic, count)| Some((topic, count?)));
        let racks = |topic, partition| self.client.metadata.racks_of(TopicPartition { topic, partition });
        known
            .map(|(topic, count)| (topic, (0..count).map(|partition| racks(topic, partition)).collect()))
            .collect_btree_map()
    }
}
