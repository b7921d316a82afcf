//! A consumer's membership in a group (`AbstractCoordinator`, `ConsumerCoordinator`): which request is due, and what an
//! answer means. It sends nothing itself: its consumer (`member.rs`) asks it at every turn of `poll`, and in the background, and
//! hands it the answers.
//!
//! ```text
//!   Unjoined ---> Rejoining ---> Syncing ---> Stable
//!      ^   JoinGroup      answer     assignment  |
//!      +--------- heartbeat or commit refused ---+
//! ```
//!
//! 1. A coordinator is found first; it is forgotten when it denies the group, when its connection is lost, and when it
//!    has not answered a heartbeat for a session time-out.
//! 2. Before it joins, a member gives up what it has to: all it owns if it is *eager*; only what it no longer subscribes to
//!    if it is *cooperative* (KIP-429). If it has been put out meanwhile, all is lost (rules `lost-partitions` and
//!    `join-prepare`).
//! 3. The leader deals out what everybody reads. A cooperative leader must not give one member what another still owns.
//! 4. With its assignment a cooperative member gives up what is not in it, and then joins once more, so that others get
//!    that.
//! 5. In the background, heartbeats go out every `heartbeat.interval.ms`: while the group is stable, and from 2.6.1 on
//!    while it waits for its assignment too (rule `member-heartbeat`). A member that was not polled for
//!    `max.poll.interval.ms` leaves, unless it is static.
//!
//! 6. What comes of JoinGroup and SyncGroup the thread that polls has to hear. Until it does, the heartbeats of a member that
//!    waits for its assignment go on, though its SyncGroup may be lost.
//!
//! Left out: what the application's listener throws, which of two answers to a heartbeat is of an
//! older generation (KAFKA-9823), races of the two threads (KAFKA-8104, 9140).

mod dealing;

use super::assignor::{
    Assignor, AssignorState, NO_GENERATION, PartitionRacks, RebalanceProtocol, Subscription, protocol_of,
};
use super::protocol;
pub use super::rebalance_event::RebalanceEvent;
use crate::era::Era;
use crate::error::KafkaError;
use crate::ids::{BrokerId, NodeId, Topic, TopicPartition};
use crate::messages::find_coordinator::FindCoordinatorRequest;
use crate::messages::heartbeat::HeartbeatRequest;
use crate::messages::join_group::{JoinGroupRequest, JoinGroupResponse};
use crate::messages::leave_group::{LeaveGroupRequest, LeavingMember};
use crate::messages::sync_group::{SyncGroupRequest, SyncGroupResponse};
use crate::messages::{ApiKey, Request};
use crate::rules::failed_commit::Then;
use crate::time::{Micros, Time};
use std::collections::BTreeMap;
use std::sync::Arc;

type Name = Arc<str>;

/// `ConsumerProtocol.PROTOCOL_TYPE`.
const PROTOCOL_TYPE: &str = "consumer";

/// How a member behaves.
#[derive(Clone, PartialEq, Debug)]
pub struct MemberSettings {
    /// `group.id`.
    pub group: Name,
    /// `client.id`.
    pub client: Name,
    /// `group.instance.id`.
    pub instance: Option<Name>,
    /// `client.rack`.
    pub rack: Option<Name>,
    /// `partition.assignment.strategy`, the one it likes best first.
    pub assignors: Vec<Assignor>,
    /// `session.timeout.ms`.
    pub session_timeout: Micros,
    /// `heartbeat.interval.ms`.
    pub heartbeat_interval: Micros,
    /// `max.poll.interval.ms`.
    pub max_poll_interval: Micros,
    /// `retry.backoff.ms`.
    pub retry_backoff: Micros,
}

/// Where a member stands (`MemberState`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Phase {
    /// In no generation.
    Unjoined,
    /// It has asked to join.
    Rejoining,
    /// It has asked for its assignment.
    Syncing,
    /// It has one.
    Stable,
}

/// What the foreground waits for.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Waiting {
    Join,
    Sync,
    /// Nothing any more: its request is lost, and it has not heard of that yet.
    Lost,
}

/// A member.
#[derive(Clone, Debug)]
pub struct Membership {
    settings: MemberSettings,
    era: Era,
    protocol: RebalanceProtocol,
    topics: Vec<Topic>,
    phase: Phase,
    member: Name,
    generation: i32,
    /// The assignor of the generation.
    chosen: Option<Name>,
    coordinator: Option<(BrokerId, NodeId)>,
    /// Somebody is asked who that is.
    finds_coordinator: bool,
    /// It assigns its partitions itself, and is no member: it only commits.
    is_alone: bool,
    /// The last time that it looked for a coordinator was to commit by itself.
    looked_to_commit: bool,
    waiting: Option<Waiting>,
    rejoin_needed: bool,
    /// The topics that it said it reads when it asked to join.
    joined: Vec<Topic>,
    needs_join_prepare: bool,
    /// No request of the foreground before this time.
    not_before: Time,
    heartbeat_at: Time,
    session_ends_at: Time,
    poll_ends_at: Time,
    /// The first heartbeat after it has joined comes so much earlier.
    ahead: Micros,
    assigned: Vec<TopicPartition>,
    /// What it had before it asked to join.
    had: Vec<TopicPartition>,
    assignor_states: BTreeMap<Name, AssignorState>,
    /// Of who leads, as far as it knows: what its group reads (`groupSubscription`), there or not.
    group_topics: Option<Vec<Topic>>,
    /// Of who leads: which partitions topics had when it dealt them out.
    dealt_out: Option<dealing::MetadataSnapshot>,
    /// Whether they have others now.
    topics_differ: bool,
    events: Vec<RebalanceEvent>,
}

impl Membership {
    /// Not in the group yet.
    pub fn new(settings: MemberSettings, topics: Vec<Topic>, era: Era) -> Membership {
        Membership {
            protocol: protocol_of(&settings.assignors),
            settings,
            era,
            phase: Phase::Unjoined,
            member: "".into(),
            generation: NO_GENERATION,
            chosen: None,
            coordinator: None,
            finds_coordinator: false,
            is_alone: false,
            looked_to_commit: false,
            waiting: None,
            rejoin_needed: true,
            joined: topics.clone(),
            topics,
            needs_join_prepare: true,
            not_before: Time::ZERO,
            heartbeat_at: Time::NEVER,
            ahead: Micros::ZERO,
            session_ends_at: Time::NEVER,
            poll_ends_at: Time::NEVER,
            assigned: Vec::new(),
            had: Vec::new(),
            assignor_states: BTreeMap::new(),
            group_topics: None,
            dealt_out: None,
            topics_differ: false,
            events: Vec::new(),
        }
    }

    /// The consumer is made now: its first heartbeat counts from here, whenever it joins.
    pub fn made_at(self, now: Time) -> Membership {
        Membership { heartbeat_at: now + self.settings.heartbeat_interval, ..self }
    }

    /// It is no member, and never joins.
    pub fn stay_alone(&mut self) {
        (self.is_alone, self.rejoin_needed) = (true, false);
    }

    /// Whether it assigns its partitions itself.
    pub fn is_alone(&self) -> bool {
        self.is_alone
    }

    /// Its first heartbeat after it has joined comes so much earlier.
    pub fn begin_ahead(&mut self, by: Micros) {
        self.ahead = by;
    }

    /// The application wants other topics.
    pub fn subscribe(&mut self, topics: Vec<Topic>) {
        self.topics = topics;
    }

    /// Its group.
    pub fn group(&self) -> &Name {
        &self.settings.group
    }

    /// The topics it subscribes to.
    pub fn topics(&self) -> &[Topic] {
        &self.topics
    }

    /// Whether it has its part of the newest generation that it knows of, so that `poll` has nothing else to do.
    #[inline]
    pub fn is_settled(&self) -> bool {
        if self.is_alone {
            return self.coordinator.is_some() || !self.era.rules.lone_coordinator.is_awaited();
        }
        self.coordinator.is_some() && !self.wants_to_join() && self.waiting.is_none()
    }

    /// Whether something is to be joined for (`rejoinNeededOrPending`).
    fn wants_to_join(&self) -> bool {
        !self.is_alone && (self.rejoin_needed || self.topics_differ || self.joined != self.topics)
    }

    /// Whether the next [`Self::poll`] gives up what it must, and asks to join: the last moment to commit.
    pub fn is_about_to_join(&self, now: Time) -> bool {
        let is_free = self.waiting.is_none_or(|waiting| waiting == Waiting::Lost);
        let may_ask = is_free && now >= self.not_before && self.coordinator.is_some();
        may_ask && self.wants_to_join() && self.needs_join_prepare
    }

    /// Whether it gives up all that it owns before it joins.
    pub fn is_eager(&self) -> bool {
        self.protocol == RebalanceProtocol::Eager
    }

    /// When the foreground may ask again, if it was refused.
    pub fn not_before(&self) -> Time {
        self.not_before
    }

    /// It was refused something for now: the foreground asks nothing before its back-off is over.
    pub fn wait(&mut self, now: Time) {
        self.not_before = now + self.settings.retry_backoff;
    }

    /// The same, until this time.
    pub(super) fn wait_until(&mut self, until: Time) {
        self.not_before = until;
    }

    /// The next heartbeat is due at this time.
    pub(super) fn beat_at(&mut self, at: Time) {
        self.heartbeat_at = at;
    }

    /// When the next heartbeat is due, or has been if none is sent.
    pub fn heartbeat_at(&self) -> Time {
        self.heartbeat_at
    }

    /// The generation by which it may commit (`generationIfStable`).
    pub fn committing(&self) -> Option<(Name, i32)> {
        (self.phase == Phase::Stable || self.is_alone).then(|| (self.member.clone(), self.generation))
    }

    /// `client.id`.
    pub fn client(&self) -> &Name {
        &self.settings.client
    }

    /// `group.instance.id`.
    pub fn instance(&self) -> Option<&Name> {
        self.settings.instance.as_ref()
    }

    /// Where it stands.
    pub fn phase(&self) -> Phase {
        self.phase
    }

    /// Its id, and the generation it is in.
    pub fn generation(&self) -> (&Name, i32) {
        (&self.member, self.generation)
    }

    /// What it owns.
    pub fn assigned(&self) -> &[TopicPartition] {
        &self.assigned
    }

    /// Its coordinator, if it knows one.
    pub fn coordinator(&self) -> Option<(BrokerId, NodeId)> {
        self.coordinator
    }

    /// What the application is told since this was asked last.
    pub fn take_events(&mut self) -> Vec<RebalanceEvent> {
        std::mem::take(&mut self.events)
    }

    /// The application polls: the request that is due in the foreground.
    pub fn poll(&mut self, now: Time) -> Option<Request> {
        self.poll_ends_at = now + self.settings.max_poll_interval;
        self.hear_of_loss();
        if self.waiting.is_some() || self.finds_coordinator || now < self.not_before {
            return None;
        }
        if self.coordinator.is_none() && !self.is_settled() {
            return self.look_for_coordinator(now);
        }
        if !self.wants_to_join() {
            return None;
        }
        self.rejoin_needed |= self.era.rules.rejoin_request.is_remembered();
        if std::mem::replace(&mut self.needs_join_prepare, false) {
            self.prepare_to_join();
        }
        self.phase = Phase::Rejoining;
        self.waiting = Some(Waiting::Join);
        self.joined = self.topics.clone();
        Some(self.join_request().into())
    }

    /// The foreground hears that its JoinGroup or SyncGroup is lost.
    fn hear_of_loss(&mut self) {
        if self.waiting == Some(Waiting::Lost) {
            self.waiting = None;
            let syncs = std::mem::replace(&mut self.phase, Phase::Unjoined) == Phase::Syncing;
            if syncs && self.era.rules.joined_when.is_early() {
                (self.rejoin_needed, self.assigned) = (false, std::mem::take(&mut self.had));
                self.events.push(RebalanceEvent::ReadsOn(self.assigned.clone()));
            }
            self.fail_to_join();
        }
    }

    /// The heartbeat thread has a look: the request that is due in the background.
    #[inline]
    pub fn background(&mut self, now: Time) -> Option<Request> {
        if !self.era.rules.member_heartbeat.is_sent(self.phase == Phase::Syncing, self.phase == Phase::Stable)
        {
            return None;
        }
        if self.coordinator.is_none() {
            return self.look_for_coordinator(now);
        }
        if now >= self.session_ends_at {
            self.coordinator = None;
            return None;
        }
        if now >= self.leaves_at() {
            return self.leave("consumer poll timeout has expired.");
        }
        if now < self.heartbeat_at {
            return None;
        }
        self.heartbeat_at = now + self.settings.heartbeat_interval;
        let request = HeartbeatRequest {
            group: self.settings.group.clone(),
            generation: self.generation,
            member: self.member.clone(),
            instance: self.settings.instance.clone(),
        };
        Some(request.into())
    }

    /// When it leaves if its application does not poll before.
    fn leaves_at(&self) -> Time {
        if self.era.rules.silent_application.leaves() { self.poll_ends_at } else { Time::NEVER }
    }

    /// When [`Self::background`] may have something to do.
    #[inline]
    pub fn deadline(&self) -> Time {
        let beats = self
            .era
            .rules
            .member_heartbeat
            .is_sent(self.phase == Phase::Syncing, self.phase == Phase::Stable);
        match self.coordinator {
            _ if !beats => Time::NEVER,
            Some(_) => self.heartbeat_at.min(self.session_ends_at).min(self.leaves_at()),
            None if !self.finds_coordinator => self.not_before,
            None => Time::NEVER,
        }
    }

    /// It goes (`maybeLeaveGroup`): what it owned is lost to it. A static member does not say so.
    pub fn leave(&mut self, reason: &str) -> Option<Request> {
        let is_in = self.phase != Phase::Unjoined && !self.member.is_empty() && self.coordinator.is_some();
        let leaving =
            LeavingMember { member: self.member.clone(), instance: None, reason: Some(reason.into()) };
        let members = vec![leaving];
        let request = LeaveGroupRequest { group: self.settings.group.clone(), members };
        self.reset_generation();
        (is_in && self.settings.instance.is_none()).then(|| request.into())
    }

    /// The application wants no more of it: first what it owns is given up (`onLeavePrepare`).
    pub fn unsubscribe(&mut self) -> Option<Request> {
        let rebalances = matches!(self.phase, Phase::Rejoining | Phase::Syncing);
        self.give_up_all(self.era.rules.lost_partitions.are_lost_by_leaving(rebalances));
        let request = self.leave("the consumer unsubscribed from all topics");
        (self.rejoin_needed, self.topics_differ, self.dealt_out) = (false, false, None);
        (self.topics, self.joined) = (Vec::new(), Vec::new());
        request
    }

    /// A request was answered. The next one, if it follows at once.
    pub fn on_find_coordinator(&mut self, found: Result<(BrokerId, NodeId), KafkaError>, now: Time) {
        self.finds_coordinator = false;
        match found {
            Ok(coordinator) => {
                self.coordinator = Some(coordinator);
                self.session_ends_at = now + self.settings.session_timeout;
                // The thread in the background sleeps for a back-off whenever it finds that there is none. Meanwhile the
                // application may commit.
                self.heartbeat_at = self.heartbeat_at.max(now + self.settings.retry_backoff);
            }
            Err(_) => self.not_before = now + self.settings.retry_backoff,
        }
    }

    /// The answer to JoinGroup; `topics` as this member's metadata has them.
    pub fn on_join(
        &mut self,
        response: JoinGroupResponse,
        topics: &PartitionRacks,
        now: Time,
    ) -> Option<Request> {
        self.waiting = None;
        if self.phase != Phase::Rejoining {
            return None;
        }
        if let Some(error) = response.error {
            self.phase = Phase::Unjoined;
            match error {
                KafkaError::MemberIdRequired => self.member = response.member,
                KafkaError::UnknownMemberId => self.reset_generation(),
                KafkaError::RebalanceInProgress if self.era.rules.unstored_join.joins_again() => {}
                KafkaError::CoordinatorLoadInProgress
                | KafkaError::NotCoordinator
                | KafkaError::CoordinatorNotAvailable => {
                    if error != KafkaError::CoordinatorLoadInProgress {
                        self.coordinator = None;
                    }
                    let waits = self.era.rules.refused_join.waits();
                    self.not_before = if waits { now + self.settings.retry_backoff } else { now };
                    self.fail_to_join();
                }
                error => self.events.push(RebalanceEvent::Refused(error)),
            }
            return None;
        }
        (self.generation, self.member) = (response.generation, response.member.clone());
        self.chosen = response.protocol.clone();
        let assignments = if response.leader == response.member {
            match self.deal_out(&response.members, response.skip_assignment, topics) {
                Ok(assignments) => assignments,
                Err(thrown) => {
                    self.phase = Phase::Unjoined;
                    self.events.push(RebalanceEvent::Threw(thrown));
                    return None;
                }
            }
        } else {
            Vec::new()
        };
        self.phase = Phase::Syncing;
        self.waiting = Some(Waiting::Sync);
        if self.era.rules.member_heartbeat.is_sent(true, false) {
            self.reset_timers(now);
        }
        let request = SyncGroupRequest {
            group: self.settings.group.clone(),
            generation: self.generation,
            member: self.member.clone(),
            instance: self.settings.instance.clone(),
            protocol_type: Some(PROTOCOL_TYPE.into()),
            protocol: self.chosen.clone(),
            assignments,
        };
        Some(request.into())
    }

    /// The answer to SyncGroup.
    pub fn on_sync(&mut self, response: &SyncGroupResponse, now: Time) {
        self.waiting = None;
        if self.phase != Phase::Syncing {
            return;
        }
        if let Some(error) = response.error {
            self.phase = Phase::Unjoined;
            self.rejoin_needed = true;
            match error {
                KafkaError::RebalanceInProgress => {
                    if self.era.rules.interrupted_sync.forgets_generation() {
                        self.forget_generation();
                    }
                }
                KafkaError::UnknownMemberId | KafkaError::IllegalGeneration => self.put_out(error),
                KafkaError::NotCoordinator | KafkaError::CoordinatorNotAvailable => {
                    self.lose_coordinator(now);
                    self.fail_to_join();
                }
                error => self.events.push(RebalanceEvent::Refused(error)),
            }
            return;
        }
        self.phase = Phase::Stable;
        self.rejoin_needed = false;
        self.reset_timers(now);
        self.heartbeat_at = self.heartbeat_at - std::mem::take(&mut self.ahead);
        self.complete_join(&response.assignment);
        self.needs_join_prepare = true;
    }

    /// The answer to Heartbeat.
    pub fn on_heartbeat(&mut self, error: Option<KafkaError>, now: Time) {
        match error {
            None => self.session_ends_at = now + self.settings.session_timeout,
            Some(KafkaError::RebalanceInProgress) => {
                self.session_ends_at = now + self.settings.session_timeout;
                self.rejoin_needed = true;
            }
            Some(KafkaError::NotCoordinator | KafkaError::CoordinatorNotAvailable) => {
                self.on_lost(ApiKey::Heartbeat, now)
            }
            Some(error @ (KafkaError::UnknownMemberId | KafkaError::IllegalGeneration)) => {
                self.put_out(error)
            }
            Some(error) => self.events.push(RebalanceEvent::Refused(error)),
        }
    }

    /// A commit was refused, and this follows.
    pub fn on_failed_commit(&mut self, then: Then, refused: Option<KafkaError>) {
        match then {
            Then::Nothing => {}
            Then::Joins => self.rejoin_needed = true,
            Then::IsOut => self.put_out(refused.unwrap_or(KafkaError::UnknownMemberId)),
        }
    }

    /// A request to the coordinator came to nothing: its connection is lost, or its time was over.
    pub fn on_lost(&mut self, api: ApiKey, now: Time) {
        match api {
            ApiKey::FindCoordinator => self.finds_coordinator = false,
            ApiKey::JoinGroup | ApiKey::SyncGroup => self.waiting = Some(Waiting::Lost),
            // The next one does not wait for its interval (`failHeartbeat`).
            ApiKey::Heartbeat => self.heartbeat_at = now + self.settings.retry_backoff,
            _ => {}
        }
        self.lose_coordinator(now);
    }

    /// Asks who the coordinator is, if nobody is known and nobody asks yet (`ensureCoordinatorReady`).
    pub fn look_for_coordinator(&mut self, now: Time) -> Option<Request> {
        if self.coordinator.is_some() || self.finds_coordinator || now < self.not_before {
            return None;
        }
        (self.finds_coordinator, self.looked_to_commit) = (true, false);
        Some(FindCoordinatorRequest::of_group(&self.settings.group).into())
    }

    /// The same, to commit by itself. Who is no member may not do so as it should (rule `lone-coordinator`).
    pub fn look_to_commit(&mut self, now: Time) -> Option<Request> {
        if self.is_alone && !self.era.rules.lone_coordinator.looks(self.looked_to_commit) {
            return None;
        }
        let request = self.look_for_coordinator(now);
        self.looked_to_commit |= request.is_some();
        request
    }

    /// Whether it commits nothing by itself, since it knows no coordinator and looks for none.
    pub fn never_commits(&self) -> bool {
        let rule = self.era.rules.lone_coordinator;
        self.is_alone && self.coordinator.is_none() && !rule.looks(false)
    }

    /// Whether somebody is asked who its coordinator is.
    pub fn finds_coordinator(&self) -> bool {
        self.finds_coordinator
    }

    fn lose_coordinator(&mut self, now: Time) {
        self.coordinator = None;
        self.not_before = now + self.settings.retry_backoff;
    }

    fn reset_timers(&mut self, now: Time) {
        self.session_ends_at = now + self.settings.session_timeout;
        self.poll_ends_at = now + self.settings.max_poll_interval;
        self.heartbeat_at = now + self.settings.heartbeat_interval;
    }

    /// It could not join for now.
    fn fail_to_join(&mut self) {
        if self.era.rules.failed_join.forgets_id() {
            self.reset_generation();
        }
    }

    /// It is told that it is no member, or that its generation is over.
    fn put_out(&mut self, error: KafkaError) {
        match error {
            KafkaError::IllegalGeneration if self.era.rules.illegal_generation.keeps_id() => {
                self.forget_generation();
            }
            _ => self.reset_generation(),
        }
    }

    fn reset_generation(&mut self) {
        self.member = "".into();
        self.forget_generation();
    }

    fn forget_generation(&mut self) {
        self.generation = NO_GENERATION;
        self.phase = Phase::Unjoined;
        self.rejoin_needed = true;
        self.needs_join_prepare |= self.era.rules.join_prepare.is_repeated();
    }

    fn join_request(&self) -> JoinGroupRequest {
        let protocols = self.settings.assignors.iter().map(|assignor| {
            let name: Name = assignor.name().into();
            let state = self.assignor_states.get(&name).cloned().unwrap_or_default();
            let subscription = Subscription {
                topics: self.topics.clone(),
                user_data: assignor.user_data(&state, &self.era),
                owned: self.assigned.clone(),
                generation: Some(self.generation).filter(|generation| *generation >= 0),
                instance: None,
                rack: self.settings.rack.clone(),
            };
            (name, protocol::write_subscription(&subscription, &self.era))
        });
        JoinGroupRequest {
            group: self.settings.group.clone(),
            client: self.settings.client.clone(),
            session_timeout: self.settings.session_timeout,
            rebalance_timeout: self.settings.max_poll_interval,
            member: self.member.clone(),
            instance: self.settings.instance.clone(),
            protocol_type: PROTOCOL_TYPE.into(),
            protocols: protocols.collect(),
            reason: None,
        }
    }

    /// Before it joins (`onJoinPrepare`).
    fn prepare_to_join(&mut self) {
        self.group_topics = None;
        self.had.clone_from(&self.assigned);
        let put_out = self.generation == NO_GENERATION;
        if put_out || self.protocol == RebalanceProtocol::Eager {
            return self.give_up_all(false);
        }
        let (kept, dropped): (Vec<_>, Vec<_>) = std::mem::take(&mut self.assigned)
            .into_iter()
            .partition(|partition| self.topics.contains(&partition.topic));
        self.assigned = kept;
        if !dropped.is_empty() {
            self.events.push(RebalanceEvent::Revoked(dropped));
        }
    }

    /// It owns nothing any more. `is_late`: it cannot commit now, though it is still a member.
    fn give_up_all(&mut self, is_late: bool) {
        let owned = std::mem::take(&mut self.assigned);
        if owned.is_empty() {
            return;
        }
        let put_out = self.generation == NO_GENERATION;
        let lost = (put_out || is_late) && self.era.rules.lost_partitions.are_told_apart();
        self.events.push(if lost { RebalanceEvent::Lost(owned) } else { RebalanceEvent::Revoked(owned) });
    }
}

#[cfg(test)]
#[path = "membership_tests.rs"]
mod tests;
