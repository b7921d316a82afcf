//! A consumer in a group: what [`super::membership`] wants asked is sent to the coordinator, on a connection of its own, and
//! what the group gives becomes what is read.
//!
//! 1. FindCoordinator goes to the broker that has the least to do; all else waits until the coordinator is connected. If it
//!    cannot be, it counts as lost. From 1.0 on a member that gives its coordinator up closes that connection (rule
//!    `former-coordinator`).
//! 2. JoinGroup may take as long as the slowest member works, and has a time-out of its own (rule `join-timeout`).
//! 3. Answers to JoinGroup and SyncGroup are read by the thread that polls; all others by whichever thread is there.
//! 4. A leader that deals out topics which it does not read itself asks for their metadata first.
//!
//! 5. Who subscribes to a pattern asks for metadata before it joins: new topics are found so, or when metadata is
//!    `metadata.max.age.ms` old, and then it joins again.
//!
//! 6. Who is assigned partitions by its application, and has a `group.id`, is no member: it asks its group's coordinator only
//!    where the group stands, and commits (rule `lone-coordinator`).
//!
//! Left out: in Kafka the thread that polls waits for each of these answers in a place of its own.

use super::application::{Application, Doing, Processing};
use super::back_off::{Attempts, Failed};
use super::commits::AutoCommit;
use super::membership::{MemberSettings, Membership, Phase, RebalanceEvent};
use super::subscription_state::{AssignedPartition, FetchState, Position};
use super::{Consumer, protocol};
use crate::client::{Readiness, Route};
use crate::command::{Command, Delivery, MemberCommand, StartAt};
use crate::config::ConsumerConfig;
use crate::era::Era;
use crate::error::KafkaError;
use crate::ids::{BrokerId, CallId, NodeId, Offset, Topic, TopicPartition};
use crate::log::batch::RecordBatch;
use crate::messages::join_group::JoinGroupResponse;
use crate::messages::{ApiKey, Request, Response};
use crate::node::{Channel, Effect, Env, Input};
use crate::note::{ClientNote, Note};
use crate::time::{Micros, Time};
use std::collections::VecDeque;

/// What is added to the time that the slowest member may work (`JOIN_GROUP_TIMEOUT_LAPSE`).
const JOIN_GROUP_LAPSE: Micros = Micros(5_000_000);
/// How long `close` tries to commit, unless `request.timeout.ms` is shorter (`DEFAULT_CLOSE_TIMEOUT_MS`).
const CLOSE_TIMEOUT: Micros = Micros(30_000_000);

/// What makes a consumer a member of a group.
#[derive(Clone, Debug)]
pub struct Member {
    /// Where it stands in its group.
    pub membership: Membership,
    /// What is done with what it reads.
    pub application: Application,
    pub(super) auto_commit: Option<AutoCommit>,
    /// The first commit of `auto_commit` comes so much earlier.
    commits_ahead: Micros,
    /// Whether what it had was committed before it joins again.
    pub(super) before_join: BeforeJoin,
    /// The generation whose committed offsets are asked for.
    pub(super) positions_asked: Option<i32>,
    /// No commit of the application before this time: the last one is to be sent again.
    pub(super) commit_again_at: Option<Time>,
    /// Until when somebody waits for a commit: the application, or `close`.
    pub(super) commit_until: Time,
    /// Until when it tries to commit before it joins again.
    pub(super) before_join_until: Time,
    /// Records that were fetched and not returned yet.
    pub(super) held: VecDeque<Held>,
    outbox: VecDeque<(Request, About)>,
    calls: Vec<(CallId, About)>,
    unread: VecDeque<Response>,
    /// As a leader it waits for metadata newer than this.
    awaits_metadata: Option<u64>,
    /// The coordinator that it spoke to last.
    spoke_to: Option<NodeId>,
    is_closed: bool,
    pub(super) attempts: Attempts,
}

/// Whether a member has committed before it joins again.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum BeforeJoin {
    /// It need not yet.
    Open,
    /// It waits for the answer.
    Asked,
    /// It could not for now.
    Again,
    /// It has, or could not.
    Done,
}

/// What a request to the coordinator is about.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum About {
    /// Being a member.
    Membership(ApiKey),
    /// Positions that the group has committed, asked for in a generation.
    Positions(i32),
    /// A commit.
    Commit(Sent),
    /// What it asked before it left: the answer means nothing to who has subscribed again.
    Former,
}

impl About {
    /// Whether it is kept until a coordinator is found: a commit that nobody waits for (`commitOffsetsAsync`).
    fn waits_for_coordinator(&self) -> bool {
        matches!(self, About::Commit(Sent { commit: Commit::Auto | Commit::Async, .. }))
    }
}

/// A commit that is on its way.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Sent {
    pub(super) commit: Commit,
    pub(super) offsets: Vec<(TopicPartition, Offset)>,
    /// The generation it was made in.
    pub(super) generation: i32,
}

/// Who commits.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Commit {
    /// The consumer, every so often.
    Auto,
    /// The consumer, before it joins again.
    BeforeJoin,
    /// The consumer, before it is closed.
    Close,
    /// The application, which waits.
    Sync,
    /// The application, which does not.
    Async,
}

/// What a fetch brought of a partition.
#[derive(Clone, Debug)]
pub struct Held {
    /// Which.
    pub(super) partition: TopicPartition,
    /// From which offset on it has not been returned.
    pub(super) from: Offset,
    /// None if the application is given nothing of what was fetched there.
    pub(super) batches: Vec<RecordBatch>,
    /// Where the position is when all is returned: behind the last, and behind what the application is not given.
    pub(super) until: Position,
    /// Whether more of the same fetch is held.
    pub(super) has_more: bool,
    pub(super) broker: BrokerId,
    pub(super) high_watermark: Offset,
}

impl Member {
    /// Whether it is in a group and knows no coordinator.
    pub fn looks_for_coordinator(&self) -> bool {
        !self.is_closed && self.membership.coordinator().is_none()
    }

    /// Whether it is still at the commit that comes before it joins again.
    pub(super) fn commits_in_vain(&self) -> bool {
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
            held: VecDeque::new(),
            outbox: VecDeque::new(),
            calls: Vec::new(),
            unread: VecDeque::new(),
            awaits_metadata: None,
            spoke_to: None,
            is_closed: false,
            attempts: Attempts::default(),
        }
    }

    /// Keeps records until the application polls.
    pub(super) fn hold(&mut self, held: Held) {
        self.held.push_back(held);
    }

    /// Something is to be asked of the coordinator, or who that is.
    pub(super) fn ask(&mut self, request: Request, about: About) {
        self.outbox.push_back((request, about));
    }

    /// The commits that wait for a coordinator.
    pub(super) fn take_waiting_commits(&mut self) -> Vec<Sent> {
        let (commits, others): (Vec<_>, Vec<_>) =
            self.outbox.drain(..).partition(|(_, about)| about.waits_for_coordinator());
        self.outbox.extend(others);
        let sent = |(_, about)| match about {
            About::Commit(sent) => Some(sent),
            _ => None,
        };
        commits.into_iter().filter_map(sent).collect()
    }

    /// Whether a commit of this kind waits to be sent, or for its response.
    pub(super) fn has_pending(&self, commit: Commit) -> bool {
        let unsent = self.outbox.iter().map(|(_, about)| about);
        let mut all = unsent.chain(self.calls.iter().map(|(_, about)| about));
        all.any(|about| matches!(about, About::Commit(sent) if sent.commit == commit))
    }

    /// Nobody waits any more for a commit that is on its way.
    pub(super) fn forget_commit(&mut self, commit: Commit) {
        for (_, about) in &mut self.calls {
            if matches!(about, About::Commit(sent) if sent.commit == commit) {
                *about = About::Former;
            }
        }
    }

    /// Something about its membership is to be asked.
    #[inline]
    pub(super) fn ask_as_member(&mut self, request: Option<Request>) {
        if let Some(request) = request {
            let about = About::Membership(request.api());
            self.ask(request, about);
        }
    }
}

impl Consumer {
    /// Since it subscribed: what it is in its group.
    pub fn member(&self) -> Option<&Member> {
        self.member.as_deref()
    }

    pub(super) fn member_mut(&mut self) -> &mut Member {
        self.member.as_deref_mut().expect("only who subscribes comes here")
    }

    pub(super) fn step_as_member(&mut self, input: Input, env: &mut Env<'_>) {
        match input {
            Input::Command(Command::Assign(partitions)) => {
                self.become_member(Vec::new(), env.now).stay_alone();
                self.assign(partitions, env);
            }
            Input::Command(Command::Member(command)) => self.on_member_command(command, env),
            Input::Command(Command::Seek(partition, start)) => self.seek_as_member(partition, start, env),
            Input::Command(other) => unreachable!("no command for a member of a group: {other:?}"),
            input => {
                if let Some((call, response)) = self.client.handle(input, env) {
                    self.on_member_answer(call, response, env);
                }
            }
        }
        if self.member.is_some() {
            self.turn(env);
        }
    }

    fn on_member_command(&mut self, command: MemberCommand, env: &mut Env<'_>) {
        match command {
            MemberCommand::Process(processing) => {
                self.processing = processing;
                if let Some(member) = &mut self.member {
                    member.application.change(processing, env.now);
                }
            }
            MemberCommand::Subscribe(topics) => {
                // Who leads goes on watching what its group reads, until it joins again (`metadataTopics`).
                let of_group = self.member.iter().flat_map(|member| member.membership.group_topics());
                let of_group: Vec<Topic> = of_group.collect();
                let asks = of_group.is_empty() || self.asks_for_own_topics();
                let own = topics.iter().copied().filter(|_| asks);
                self.client.metadata.want_only(own.chain(of_group));
                self.subscribe(topics, env);
            }
            MemberCommand::SubscribeToPattern(pattern) => {
                self.client.metadata.want_matching(pattern);
                self.subscribe(self.client.metadata.matching().unwrap_or_default(), env);
            }
            // It has subscribed to nothing since it started.
            _ if self.member.is_none() => {}
            MemberCommand::Pause(partitions, paused) => {
                let own = self.subscriptions.partitions.iter_mut();
                own.filter(|assigned| partitions.contains(&assigned.partition))
                    .for_each(|assigned| assigned.is_paused = paused);
            }
            _ if self.member_mut().is_closed => {}
            MemberCommand::Poll(polls) => self.member_mut().application.set_polling(polls, env.now),
            MemberCommand::Close => self.close(env),
            MemberCommand::Unsubscribe => self.unsubscribe(env),
        }
    }

    /// Whether as a leader it asks for topics that it subscribes to and its group does not read yet.
    fn asks_for_own_topics(&self) -> bool {
        self.era.rules.new_subscription.asks_for_own(self.config.group.auto_commit)
    }

    /// The application goes elsewhere: what was fetched and not returned is of no use.
    fn seek_as_member(&mut self, partition: TopicPartition, start: StartAt, env: &mut Env<'_>) {
        self.seek(partition, start, env);
        self.member_mut().held.retain(|held| held.partition != partition);
        if let Some(assigned) = self.subscriptions.find(partition) {
            assigned.is_held = false;
        }
    }

    fn subscribe(&mut self, topics: Vec<Topic>, env: &mut Env<'_>) {
        if self.member.as_ref().is_some_and(|member| member.application.doing == Doing::Closes) {
            self.unsubscribe(env);
            self.send_waiting(env);
        }
        let now = env.now;
        match &mut self.member {
            Some(member) if !member.is_closed => {
                member.membership.subscribe(topics);
                member.application.set_polling(true, now);
            }
            _ => {
                let (heartbeat, commit) = self.ahead;
                self.become_member(topics, now).begin_ahead(heartbeat);
                self.member_mut().commits_ahead = commit;
            }
        }
    }

    fn become_member(&mut self, topics: Vec<Topic>, now: Time) -> &mut Membership {
        self.subscriptions.partitions.clear();
        let former = self.member.take().map_or(Vec::new(), |member| member.calls);
        let mut member = Member::new(&self.config, &self.era, topics, self.processing, now);
        member.calls = former.into_iter().map(|(call, _)| (call, About::Former)).collect();
        &mut self.member.insert(Box::new(member)).membership
    }

    /// `KafkaConsumer.close`: it commits, and leaves once that is done, or its time is over.
    fn close(&mut self, env: &mut Env<'_>) {
        let patience = CLOSE_TIMEOUT.min(self.config.request_timeout);
        let member = self.member_mut();
        if member.auto_commit.is_none() {
            return self.unsubscribe(env);
        }
        if member.application.doing != Doing::Closes {
            member.forget_commit(Commit::Sync);
            member.application.doing = Doing::Closes;
            (member.commit_again_at, member.commit_until) = (Some(env.now), env.now + patience);
        }
    }

    /// `KafkaConsumer.unsubscribe`: it leaves, and commits nothing, `enable.auto.commit` or not.
    pub(super) fn unsubscribe(&mut self, env: &mut Env<'_>) {
        let member = self.member_mut();
        let request = member.membership.unsubscribe();
        member.ask_as_member(request);
        member.application.doing = Doing::Nothing;
        member.is_closed = true;
        self.follow_group(env);
    }

    /// What the group gives is read from now on, and what it takes is not.
    #[inline]
    pub(super) fn follow_group(&mut self, env: &mut Env<'_>) {
        let member = self.member.as_deref_mut().expect("only who subscribes comes here");
        let events = member.membership.take_events();
        if events.is_empty() {
            return;
        }
        let assigned = member.membership.assigned();
        self.subscriptions.partitions.retain(|known| assigned.contains(&known.partition));
        member.held.retain(|held| assigned.contains(&held.partition));
        for partition in assigned {
            if self.subscriptions.find(*partition).is_none() {
                let mut new = AssignedPartition::new(*partition);
                new.transition(FetchState::AwaitCommitted);
                self.subscriptions.partitions.push(new);
            }
        }
        for event in events {
            if matches!(event, RebalanceEvent::Threw(_) | RebalanceEvent::Refused(_)) {
                // An application that has ended calls `poll` no more, so nothing is thrown to it.
                if member.application.has_ended() {
                    continue;
                }
                member.application.doing = Doing::Nothing;
            }
            env.push(Effect::Deliver(Delivery::Rebalanced(event)));
        }
    }

    /// Closes the connection to a coordinator that is none any more (`markCoordinatorUnknown`).
    pub(super) fn leave_coordinator(&mut self, env: &mut Env<'_>) {
        let member = self.member_mut();
        let now = member.membership.coordinator().map(|(_, node)| node);
        let before = std::mem::replace(&mut member.spoke_to, now);
        if let Some(node) = before.filter(|before| now != Some(*before))
            && self.era.rules.former_coordinator.is_closed()
        {
            self.client.disconnect(Route { node, channel: Channel::Coordinator }, env);
            self.take_losses(env);
        }
    }

    /// Sends what waits, as far as it can be sent. Returns when to look again without an event.
    pub(super) fn send_waiting(&mut self, env: &mut Env<'_>) -> Time {
        let (mut retry_at, mut looks) = (Time::NEVER, false);
        for (request, about) in std::mem::take(&mut self.member_mut().outbox) {
            let coordinator = self.member_mut().membership.coordinator();
            let to = match (&request, coordinator) {
                (Request::FindCoordinator(_), _) => self.client.least_loaded_node(env).map(Route::from),
                (_, Some((_, node))) => Some(Route { node, channel: Channel::Coordinator }),
                (_, None) if about.waits_for_coordinator() => {
                    let member = self.member_mut();
                    let find = member.membership.look_to_commit(env.now);
                    let may_look = env.now >= member.membership.not_before();
                    if find.is_none() && may_look && !member.membership.finds_coordinator() {
                        // It will not look for one.
                        self.on_member_loss(about, env);
                        continue;
                    }
                    looks |= find.is_some();
                    if member.membership.not_before() > env.now {
                        retry_at = retry_at.min(member.membership.not_before());
                    }
                    member.ask_as_member(find);
                    member.ask(request, about);
                    continue;
                }
                (_, None) => {
                    self.on_member_loss(about, env);
                    continue;
                }
            };
            let readiness = match to {
                Some(to) => self.client.ready(to, env),
                // Nobody can be asked now: all are being connected to, or are given a rest.
                None => Readiness::NotBefore(env.now + self.config.retry_backoff),
            };
            match (readiness, to) {
                (Readiness::Ready, Some(to)) => self.send_to_coordinator(to, request, about, env),
                (Readiness::NotBefore(_), Some(_)) if request.api() != ApiKey::FindCoordinator => {
                    self.on_member_loss(about, env);
                    self.back_off(Failed::Search, env);
                }
                (readiness, _) => {
                    if let Readiness::NotBefore(at) = readiness {
                        retry_at = retry_at.min(at);
                    }
                    self.member_mut().ask(request, about);
                }
            }
        }
        if looks { self.send_waiting(env).min(retry_at) } else { retry_at }
    }

    fn send_to_coordinator(&mut self, to: Route, request: Request, about: About, env: &mut Env<'_>) {
        let api = request.api();
        let version = self.client.version(to, api).expect("every release knows groups");
        self.tell_request(&request, env);
        let usual = self.config.request_timeout;
        let of_rebalance = self.config.group.max_poll_interval + JOIN_GROUP_LAPSE;
        let timeout = match api {
            ApiKey::JoinGroup => self.era.rules.join_timeout.wait(usual, of_rebalance),
            _ => usual,
        };
        let call = self.client.send_within(to, version, request, Some(timeout), env);
        self.member_mut().calls.push((call, about));
    }

    /// What a story tells of its part in a rebalance.
    fn tell_request(&mut self, request: &Request, env: &mut Env<'_>) {
        match request {
            Request::JoinGroup(join) => env.note(|| {
                let keeps = self.member_mut().membership.assigned().to_vec();
                Note::Client(ClientNote::Joins { group: join.group.clone(), keeps })
            }),
            Request::SyncGroup(sync) if !sync.assignments.is_empty() => env.note(|| {
                let dealt = sync.assignments.iter();
                let dealt = dealt.map(|(member, bytes)| {
                    (member.clone(), protocol::read_assignment(bytes).unwrap_or_default())
                });
                let assignor = sync.protocol.clone();
                Note::Client(ClientNote::DealsOut { assignor, assignment: dealt.collect() })
            }),
            _ => {}
        }
    }

    /// A call has come to its end. What it was about, if it was one of the member's.
    fn end_call(&mut self, call: CallId) -> Option<About> {
        let calls = &mut self.member_mut().calls;
        let index = calls.iter().position(|(known, _)| *known == call)?;
        Some(calls.remove(index).1)
    }

    fn on_member_answer(&mut self, call: CallId, response: Response, env: &mut Env<'_>) {
        let Some(about) = self.end_call(call) else { return self.on_response(call, response, env) };
        let now = env.now;
        let member = self.member_mut();
        match (about, response) {
            (About::Former, _) => {}
            (_, response @ (Response::JoinGroup(_) | Response::SyncGroup(_))) => {
                member.unread.push_back(response);
            }
            (_, Response::FindCoordinator(answer)) => {
                if let Ok((broker, _)) = answer.coordinator {
                    let group = member.membership.group().clone();
                    env.note(|| Note::Client(ClientNote::CoordinatorFound { group, broker }));
                }
                member.membership.on_find_coordinator(answer.coordinator, now);
                if answer.coordinator.is_err() {
                    self.back_off(Failed::Search, env);
                    self.give_up_waiting_commits(env);
                }
            }
            (_, Response::Heartbeat(answer)) => {
                member.membership.on_heartbeat(answer.error, now);
                match answer.error {
                    Some(KafkaError::NotCoordinator | KafkaError::CoordinatorNotAvailable) => {
                        self.back_off_heartbeat(env)
                    }
                    _ => member.attempts.heartbeats = 0,
                }
            }
            (_, Response::LeaveGroup(_)) => {}
            (About::Positions(generation), Response::OffsetFetch(answer)) => {
                self.on_committed_positions(generation, answer, env);
            }
            (About::Commit(sent), Response::OffsetCommit(answer)) => {
                let error = answer.partitions.iter().find_map(|(_, error)| *error);
                self.on_commit_answer(sent, error, env);
            }
            (about, other) => unreachable!("a member did not ask for this: {about:?} {other:?}"),
        }
    }

    /// A connection was lost, and a call with it.
    pub(super) fn on_member_lost_call(&mut self, call: CallId, env: &mut Env<'_>) {
        match self.end_call(call) {
            Some(about) => self.on_member_loss(about, env),
            None => self.on_lost(call, env),
        }
    }

    fn on_member_loss(&mut self, about: About, env: &mut Env<'_>) {
        let membership = &mut self.member_mut().membership;
        match about {
            About::Former => {}
            About::Membership(api) => {
                membership.on_lost(api, env.now);
                if api == ApiKey::Heartbeat {
                    self.back_off_heartbeat(env);
                }
                if api == ApiKey::FindCoordinator {
                    self.back_off(Failed::Search, env);
                    self.give_up_waiting_commits(env);
                }
            }
            About::Positions(_) => {
                membership.on_lost(ApiKey::OffsetFetch, env.now);
                self.member_mut().positions_asked = None;
            }
            About::Commit(sent) => {
                membership.on_lost(ApiKey::OffsetCommit, env.now);
                self.on_commit_lost(sent, env);
            }
        }
    }

    /// The thread that polls reads what came for it.
    pub(super) fn read_answers(&mut self, env: &mut Env<'_>) {
        while let Some(response) = self.member_mut().unread.pop_front() {
            let next = match response {
                Response::JoinGroup(answer) => {
                    if self.lacks_metadata(&answer) {
                        self.client.maybe_update_metadata(env);
                        self.member_mut().unread.push_front(Response::JoinGroup(answer));
                        return;
                    }
                    let topics = self.partitions_of_topics();
                    self.member_mut().membership.on_join(answer, &topics, env.now)
                }
                Response::SyncGroup(answer) => {
                    let member = self.member_mut();
                    member.membership.on_sync(&answer, env.now);
                    if let Some(timer) = &mut member.auto_commit {
                        timer.reset(env.now);
                        timer.advance(std::mem::take(&mut member.commits_ahead));
                    }
                    None
                }
                other => unreachable!("only these wait for it: {other:?}"),
            };
            self.member_mut().ask_as_member(next);
        }
    }

    /// Whether it leads members that read topics of which it knows nothing yet (`updateGroupSubscription`).
    fn lacks_metadata(&mut self, answer: &JoinGroupResponse) -> bool {
        let version = self.client.metadata.version();
        let member = self.member.as_deref_mut().expect("only who subscribes comes here");
        if member.membership.phase() != Phase::Rejoining {
            return false;
        }
        if let Some(asked_at) = member.awaits_metadata {
            let waits = version <= asked_at;
            member.awaits_metadata = Some(asked_at).filter(|_| waits);
            return waits;
        }
        if answer.members.is_empty() {
            return false;
        }
        member.membership.watch_group(&answer.members);
        let known: Vec<Topic> = self.client.metadata.topics().map(|(topic, _)| topic).collect();
        let mut new: Vec<Topic> = member.membership.group_topics().collect();
        let own = member.membership.topics().to_vec();
        new.retain(|topic| !known.contains(topic));
        if !self.asks_for_own_topics() {
            new.iter()
                .filter(|topic| own.contains(topic))
                .for_each(|topic| self.client.metadata.want_later(*topic));
            new.retain(|topic| !own.contains(topic));
        }
        let member = self.member_mut();
        let waits = !new.is_empty() || version == 0;
        member.awaits_metadata = waits.then_some(version);
        new.iter().for_each(|topic| self.client.metadata.want(*topic));
        waits
    }

    /// What it knows of topics, as assignors want it.
    pub(super) fn partitions_of_topics(&self) -> super::assignor::PartitionRacks {
        let known = self.client.metadata.topics().filter_map(|(topic, count)| Some((topic, count?)));
        let racks = |topic, partition| self.client.metadata.racks_of(TopicPartition { topic, partition });
        known
            .map(|(topic, count)| (topic, (0..count).map(|partition| racks(topic, partition)).collect()))
            .collect()
    }
}
