//! A replica fetcher (`ReplicaFetcherThread`, `AbstractFetcherThread`), which replicates this broker's follower
//! partitions from one leader.
//!
//! The fetcher runs a loop (`doWork`) on one connection, with one request in flight at a time:
//!
//! 1. For all partitions that must truncate first, it sends one OffsetsForLeaderEpoch request (up to 2.7) and truncates
//!    according to the rule `truncation`. A partition that needs another request gets it in the next iteration.
//! 2. For all other partitions, it sends one Fetch request and appends the returned batches. A diverging epoch in the
//!    response (from 2.8 on) causes truncation, before or after the leader's high watermark is applied (rule
//!    `high-watermark-before-cut`).
//! 3. For a partition with OFFSET_OUT_OF_RANGE, it requests the leader's log end offset and, if needed, its log start
//!    offset (ListOffsets). It then truncates according to the rule `follower-out-of-range`.
//!
//! A partition with an error is delayed for `replica.fetch.backoff.ms`. If no partition can be fetched, the fetcher
//! sleeps for that time, or until a partition is added. The rule `failed-fetch` sets the backoff after a whole Fetch
//! request fails.
//!
//! A response is applied to a partition only if its fetch offset is still that of the request and, from 3.9.1 on, its
//! leader epoch is too (rule `stale-fetch-answer`). After FENCED_LEADER_EPOCH the fetcher drops the partition until the
//! controller sends a new state.
//!
//! Up to 2.2, a batch that cannot be appended kills the fetcher thread (rule `failed-append`). Partitions can still be
//! added to the dead fetcher without an error.
//!
//! From 1.1 on, fetches belong to a session ([`FetchSessionHandler`]) and list only the partitions that changed. If all
//! partitions are delayed, one more request is sent to remove them from the session.
//!
//! Left out: throttling, the failed-partitions count, resizing. Kafka sends the requests of step 3 under a lock that
//! blocks LeaderAndIsr. Here the response is ignored if the partition was removed in the meantime.

use crate::broker::follower::fetch_state::{FetchState, FetchStates, Phase};
use crate::broker::follower::fetcher_manager::Calls;
use crate::broker::replica::replica_manager::ReplicaManager;
use crate::client::FetchSessionHandler;
use crate::config::BrokerConfig;
use crate::era::Era;
use crate::error::KafkaError;
use crate::ids::{BrokerId, CallId, LeaderEpoch, NodeId, TopicPartition};
use crate::log::partition_log::LogError;
use crate::messages::fetch::{FetchPartition, FetchRequest, FetchResponse, FetchedPartition};
use crate::messages::list_offsets::OffsetQuery;
use crate::messages::offsets_for_leader_epoch::EpochEndOffset;
use crate::messages::{ApiKey, Request, Response};
use crate::node::{Channel, ChannelEvent, Disconnected, Effect, Env};
use crate::note::{Decided, Note, ReplicaNote};
use crate::rules::fenced_follower;
use crate::rules::truncation::{self, Beginning};
use crate::time::Time;
use std::sync::Arc;

/// A fetcher that replicates partitions from one leader (`ReplicaFetcherThread`).
#[derive(Clone, Debug)]
pub struct ReplicaFetcher {
    pub(in crate::broker) leader: BrokerId,
    id: u8,
    node: NodeId,
    pub(in crate::broker) config: Arc<BrokerConfig>,
    pub(in crate::broker) connection: Connection,
    pub(in crate::broker) partitions: FetchStates,
    /// The partitions that got OFFSET_OUT_OF_RANGE, with the leader epoch of that fetch. ListOffsets is sent for the
    /// first.
    pub(in crate::broker) out_of_range: Vec<(TopicPartition, LeaderEpoch)>,
    errand: Option<Errand>,
    /// The fetch session: the partitions of the fetch in flight, and what the leader has cached of them.
    session: FetchSessionHandler,
    /// The partitions of the next fetch. This is a field only so that its allocation is reused.
    wanted: Vec<FetchPartition>,
    /// The change counters of the broker's replicas and of `partitions` at the last fetch, if that fetch covered all
    /// partitions.
    asked_in: Option<(u64, u64)>,
    /// Whether this loop iteration has done its truncation step, so that fetching or sleeping is next.
    has_asked: bool,
    asleep: Option<Asleep>,
    /// Whether the fetcher thread has died. The fetcher keeps its partitions but does not replicate them.
    pub(in crate::broker) ended: bool,
    /// Whether the fetcher thread holds its lock while it waits for the process to exit (rule `halting-follower`).
    pub(in crate::broker) exits: bool,
}

#[derive(Copy, Clone, Debug)]
pub(in crate::broker) enum Connection {
    Closed,
    Connecting {
        give_up: Time,
    },
    Connected(Versions),
    /// A request on this connection failed with a disconnect, and the `Disconnected` event has not arrived yet.
    Lost,
}

#[derive(Copy, Clone, Debug)]
pub(in crate::broker) struct Versions {
    pub(in crate::broker) fetch: i16,
    pub(in crate::broker) list_offsets: i16,
    pub(in crate::broker) questions: Option<i16>,
}

/// The fetcher's request in flight.
#[derive(Clone, Debug)]
struct Errand {
    call: CallId,
    give_up: Time,
    kind: ErrandKind,
}

#[derive(Clone, Debug)]
pub(in crate::broker) enum ErrandKind {
    Fetch,
    /// An OffsetsForLeaderEpoch request. Each entry has the partition, the requested epoch and the current leader
    /// epoch.
    Questions(Vec<(TopicPartition, LeaderEpoch, LeaderEpoch)>),
    LeaderEnd,
    LeaderStart,
}

/// The fetcher's backoff when it has nothing to fetch, or after a whole Fetch request failed.
#[derive(Clone, Debug)]
struct Asleep {
    until: Time,
    /// The partitions of the failed fetch. Each is delayed when this backoff ends.
    failed: Vec<TopicPartition>,
}

/// The next action in the fetcher's loop.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Next {
    AskLeaderEnd,
    AskEpochEnds,
    Fetch,
    Sleep,
}

impl ReplicaFetcher {
    /// A fetcher without partitions, not connected.
    pub fn new(key: (BrokerId, u8), node: NodeId, config: &Arc<BrokerConfig>) -> ReplicaFetcher {
        ReplicaFetcher {
            leader: key.0,
            id: key.1,
            node,
            config: Arc::clone(config),
            connection: Connection::Closed,
            partitions: FetchStates::default(),
            out_of_range: Vec::new(),
            errand: None,
            session: FetchSessionHandler::default(),
            wanted: Vec::new(),
            asked_in: None,
            has_asked: false,
            asleep: None,
            ended: false,
            exits: false,
        }
    }

    /// Returns the leader that this fetcher fetches from, and its fetcher id.
    pub fn key(&self) -> (BrokerId, u8) {
        (self.leader, self.id)
    }

    /// Returns the leader's address.
    pub fn node(&self) -> NodeId {
        self.node
    }

    /// Returns whether this fetcher owns the connection with this address and fetcher id.
    pub fn is_on(&self, to: NodeId, id: u8) -> bool {
        self.node == to && self.id == id
    }

    /// Returns whether this call is the fetcher's request in flight.
    pub fn awaits(&self, call: CallId) -> bool {
        self.errand.as_ref().is_some_and(|errand| errand.call == call)
    }

    /// Returns whether the fetcher can be shut down: it has no partitions and expects no `Disconnected` event.
    pub fn is_idle(&self) -> bool {
        self.partitions.is_empty() && !matches!(self.connection, Connection::Lost)
    }

    /// Adds a partition, starting from the replica's current state. Any backoff ends at the next `run`, so that several
    /// partitions can be added first.
    pub fn add(
        &mut self,
        partition: TopicPartition,
        epoch: LeaderEpoch,
        era: &Era,
        replicas: &ReplicaManager,
        env: &mut Env<'_>,
    ) {
        let replica = replicas.partition(partition).expect("a fetched partition is hosted");
        let newest = replica.log.latest_epoch();
        let rules = &era.rules;
        let (phase, offset) =
            match truncation::begin(rules.truncation, rules.empty_epoch_cache, newest, true, true) {
                Beginning::Fetch => (Phase::Fetching, replica.log.end_offset()),
                Beginning::Ask(_) | Beginning::CutAtHighWatermark => {
                    (Phase::Truncating, replica.high_watermark)
                }
            };
        self.partitions.put(FetchState {
            partition,
            offset,
            epoch,
            last_fetched_epoch: newest,
            phase,
            delayed_until: Time::ZERO,
        });
        if let Some(asleep) = &mut self.asleep {
            asleep.until = env.now;
        }
    }

    /// Removes a partition from the fetcher.
    pub fn remove(&mut self, partition: TopicPartition) {
        self.partitions.remove(partition);
        // Keep the first entry if its ListOffsets request is in flight: the response handler expects it.
        let first_asked = usize::from(self.is_asking_offsets());
        let mut index = 0;
        self.out_of_range.retain(|(refused, _)| {
            index += 1;
            index <= first_asked || *refused != partition
        });
    }

    /// Closes the connection.
    pub fn shut_down(&mut self, env: &mut Env<'_>) {
        if matches!(self.connection, Connection::Connecting { .. } | Connection::Connected(_)) {
            self.disconnect(env);
        }
    }

    /// Runs the fetcher's loop until it has to wait for a response, a connection or a backoff, or has no work.
    pub fn run(&mut self, calls: &mut Calls, replicas: &mut ReplicaManager, env: &mut Env<'_>) {
        if let Some(asleep) = self.asleep.take_if(|asleep| asleep.until <= env.now) {
            asleep.failed.iter().for_each(|partition| self.delay(*partition, env.now));
        }
        while self.errand.is_none() && self.asleep.is_none() {
            let Some(next) = self.next(env.now) else { return };
            match (next, self.connection) {
                (Next::Sleep, _) => {
                    self.has_asked = false;
                    let until = env.now + self.config.replica_fetch_backoff;
                    self.asleep = Some(Asleep { until, failed: Vec::new() });
                }
                (_, Connection::Closed) => {
                    env.push(Effect::Connect { to: self.node, channel: self.channel() });
                    let give_up = env.now + self.config.replica_socket_timeout;
                    self.connection = Connection::Connecting { give_up };
                    return;
                }
                (_, Connection::Connecting { .. } | Connection::Lost) => return,
                (Next::AskLeaderEnd, Connection::Connected(versions)) => {
                    self.ask_offset(OffsetQuery::Latest, ErrandKind::LeaderEnd, versions, calls, env);
                }
                (Next::AskEpochEnds, Connection::Connected(versions)) => {
                    self.has_asked = true;
                    self.ask_epoch_ends(versions, calls, replicas, env);
                }
                (Next::Fetch, Connection::Connected(versions)) => {
                    self.has_asked = false;
                    self.fetch(versions, calls, replicas, env);
                }
            }
        }
    }

    /// Handles an event on the fetcher's connection.
    pub fn on_channel(
        &mut self,
        event: ChannelEvent,
        calls: &mut Calls,
        replicas: &mut ReplicaManager,
        env: &mut Env<'_>,
    ) {
        match (event, self.connection) {
            (ChannelEvent::Connected { peer, .. }, Connection::Connecting { .. }) => {
                self.on_connected(&peer, &calls.era, replicas);
            }
            (ChannelEvent::Failed, Connection::Connecting { .. }) => {
                self.connection = Connection::Closed;
                self.on_connect_failed(&calls.era, env);
            }
            (ChannelEvent::Disconnected, Connection::Connected(_) | Connection::Lost) => {
                self.connection = Connection::Closed;
            }
            // Ignore events of a connection that the fetcher has already closed.
            _ => return,
        }
        self.run(calls, replicas, env);
    }

    /// Handles the response or disconnect for the request in flight.
    pub fn on_answer(
        &mut self,
        answer: Result<Response, Disconnected>,
        calls: &mut Calls,
        replicas: &mut ReplicaManager,
        env: &mut Env<'_>,
    ) {
        let Some(errand) = self.errand.take() else { return };
        match (answer, errand.kind) {
            (Ok(Response::Fetch(response)), ErrandKind::Fetch) => {
                self.on_fetched(&response, &calls.era, replicas, env);
            }
            (Ok(Response::OffsetsForLeaderEpoch(response)), ErrandKind::Questions(asked)) => {
                self.on_epoch_ends(&asked, &response, &calls.era, replicas, env);
            }
            (
                Ok(Response::ListOffsets(response)),
                kind @ (ErrandKind::LeaderEnd | ErrandKind::LeaderStart),
            ) => {
                self.on_offset(&kind, &response, calls, replicas, env);
            }
            (_, kind) => {
                if let Connection::Connected(_) = self.connection {
                    self.connection = Connection::Lost;
                }
                self.on_failed(kind, &calls.era, env);
            }
        }
        self.run(calls, replicas, env);
    }

    /// Handles the request timeout, connection timeout or backoff that is due.
    pub fn on_wake(&mut self, calls: &mut Calls, replicas: &mut ReplicaManager, env: &mut Env<'_>) {
        let now = env.now;
        if self.errand.as_ref().is_some_and(|errand| errand.give_up <= now) {
            // `request.timeout.ms` has passed. Disconnecting makes the request fail with `Disconnected`.
            self.disconnect(env);
            if let Some(errand) = &mut self.errand {
                errand.give_up = Time::NEVER;
            }
        }
        if matches!(self.connection, Connection::Connecting { give_up } if give_up <= now) {
            self.disconnect(env);
            self.on_connect_failed(&calls.era, env);
        }
        self.run(calls, replicas, env);
    }

    /// Returns the next time at which a timeout or a backoff ends.
    pub fn deadline(&self) -> Option<Time> {
        let moment = match (&self.errand, self.connection, &self.asleep) {
            (Some(errand), ..) => errand.give_up,
            (None, Connection::Connecting { give_up }, _) => give_up,
            (None, Connection::Lost, _) => Time::NEVER,
            (None, _, Some(asleep)) => asleep.until,
            (None, _, None) => Time::NEVER,
        };
        (moment != Time::NEVER).then_some(moment)
    }

    /// Returns the next action of the loop, or `None` if the fetcher has no partitions or its thread has died.
    fn next(&self, now: Time) -> Option<Next> {
        let any = |phase| self.partitions.iter().any(|state| state.is_ready(phase, now));
        if self.ended {
            None
        } else if !self.out_of_range.is_empty() {
            Some(Next::AskLeaderEnd)
        } else if self.partitions.is_empty() {
            None
        } else if !self.has_asked && any(Phase::Truncating) {
            Some(Next::AskEpochEnds)
        } else if self.session.is_open() || any(Phase::Fetching) {
            Some(Next::Fetch)
        } else {
            Some(Next::Sleep)
        }
    }

    fn channel(&self) -> Channel {
        Channel::Fetcher(self.id)
    }

    fn is_asking_offsets(&self) -> bool {
        let kind = self.errand.as_ref().map(|errand| &errand.kind);
        matches!(kind, Some(ErrandKind::LeaderEnd | ErrandKind::LeaderStart))
    }

    fn disconnect(&mut self, env: &mut Env<'_>) {
        env.push(Effect::Disconnect { to: self.node, channel: self.channel() });
        self.connection = Connection::Closed;
    }

    pub(in crate::broker) fn send(
        &mut self,
        kind: ErrandKind,
        version: i16,
        request: Request,
        calls: &mut Calls,
        env: &mut Env<'_>,
    ) {
        let call = calls.new_call();
        env.push(Effect::Send {
            to: self.node,
            channel: self.channel(),
            call,
            version,
            expects_answer: true,
            request,
        });
        self.errand = Some(Errand { call, give_up: env.now + self.config.request_timeout, kind });
    }

    fn on_connected(&mut self, peer: &Era, own: &Era, replicas: &ReplicaManager) {
        let versions = Versions {
            fetch: truncation::fetch_version(own, peer),
            list_offsets: ApiKey::ListOffsets.version(own, peer).unwrap_or(0),
            questions: truncation::questions_version(own, peer),
        };
        self.connection = Connection::Connected(versions);
        // A leader that is too old to detect divergence in a Fetch needs OffsetsForLeaderEpoch instead.
        let finds = truncation::fetch_finds_divergence(versions.fetch);
        if truncation::cuts_on_fetch(own.rules.truncation) && !finds {
            let states: Vec<FetchState> = self.partitions.iter().copied().collect();
            for state in states {
                let replica = replicas.partition(state.partition).expect("a fetched partition is hosted");
                let offset = replica.high_watermark;
                self.partitions.put(FetchState { phase: Phase::Truncating, offset, ..state });
            }
            self.has_asked = false;
        }
    }

    /// Handles a failed connection to the leader as a failure of the request that would have been sent.
    fn on_connect_failed(&mut self, era: &Era, env: &mut Env<'_>) {
        match self.next(env.now) {
            Some(Next::AskLeaderEnd) => self.on_failed(ErrandKind::LeaderEnd, era, env),
            Some(Next::AskEpochEnds) => {
                self.has_asked = true;
                let now = env.now;
                let asking = self.partitions.iter().filter(|state| state.is_ready(Phase::Truncating, now));
                let asked = asking.map(|state| (state.partition, LeaderEpoch::NONE, state.epoch)).collect();
                self.on_failed(ErrandKind::Questions(asked), era, env);
            }
            Some(Next::Fetch) => self.on_failed(ErrandKind::Fetch, era, env),
            Some(Next::Sleep) | None => {}
        }
    }

    /// Handles a request that got no response.
    fn on_failed(&mut self, kind: ErrandKind, era: &Era, env: &mut Env<'_>) {
        match kind {
            ErrandKind::Fetch => {
                self.has_asked = false;
                self.session.begin_anew();
                let sleeps = era.rules.failed_fetch.sleeps();
                let until = if sleeps { env.now + self.config.replica_fetch_backoff } else { env.now };
                let failed = self.partitions.iter().map(|state| state.partition).collect();
                self.asleep = Some(Asleep { until, failed });
            }
            ErrandKind::Questions(asked) => {
                asked.iter().for_each(|(partition, ..)| self.delay(*partition, env.now));
            }
            ErrandKind::LeaderEnd | ErrandKind::LeaderStart => {
                let (partition, _) = self.out_of_range.remove(0);
                self.delay(partition, env.now);
            }
        }
    }

    pub(in crate::broker) fn delay(&mut self, partition: TopicPartition, now: Time) {
        self.partitions.delay(partition, now, now + self.config.replica_fetch_backoff);
    }
}

/// Fetch requests and responses.
impl ReplicaFetcher {
    fn fetch(&mut self, versions: Versions, calls: &mut Calls, replicas: &ReplicaManager, env: &mut Env<'_>) {
        let mut request = FetchRequest {
            isolation: Default::default(),
            replica_epoch: replicas.registered_as,
            replica: self.config.id,
            max_wait: self.config.replica_fetch_wait_max,
            min_bytes: self.config.replica_fetch_min_bytes,
            max_bytes: self.config.replica_fetch_response_max_bytes,
            rack: None,
            session: None,
            partitions: Vec::new(),
            forgotten: Vec::new(),
            directory: None,
        };
        let knows_all = self.session.is_open() && self.has_asked_for_all(replicas, env);
        if knows_all {
            self.session.repeat(&mut request);
        } else {
            self.list_wanted(&calls.era, replicas, env.now);
            self.session.fill(&mut request, &self.wanted);
        }
        // A delayed partition must be requested when its delay ends, although no change counter moves then.
        let names_all = knows_all || self.wanted.len() == self.partitions.len();
        let state = replicas.state(env).filter(|_| names_all);
        self.asked_in = state.map(|state| (state, self.partitions.changes()));
        self.send(ErrandKind::Fetch, versions.fetch, request.into(), calls, env);
    }

    /// Returns whether the last fetch covered all partitions and none has changed since.
    fn has_asked_for_all(&self, replicas: &ReplicaManager, env: &Env<'_>) -> bool {
        self.asked_in.is_some_and(|(state, changes)| {
            let mut partitions = self.partitions.iter().map(|state| state.partition);
            changes == self.partitions.changes()
                && (replicas.state(env) == Some(state)
                    || partitions.all(|partition| !replicas.has_changed(partition, state, env)))
        })
    }

    fn list_wanted(&mut self, era: &Era, replicas: &ReplicaManager, now: Time) {
        self.wanted.clear();
        let finds_divergence = truncation::cuts_on_fetch(era.rules.truncation);
        for state in self.partitions.iter().filter(|state| state.is_ready(Phase::Fetching, now)) {
            let replica = replicas.partition(state.partition).expect("a fetched partition is hosted");
            self.wanted.push(FetchPartition {
                partition: state.partition,
                topic_id: replica.log.topic_id(),
                fetch_offset: state.offset,
                log_start_offset: Some(replica.log.start_offset()),
                max_bytes: self.config.replica_fetch_max_bytes,
                current_leader_epoch: Some(state.epoch),
                last_fetched_epoch: state.last_fetched_epoch.filter(|_| finds_divergence),
            });
        }
    }

    fn on_fetched(
        &mut self,
        response: &FetchResponse,
        era: &Era,
        replicas: &mut ReplicaManager,
        env: &mut Env<'_>,
    ) {
        if !self.session.on_response(response) {
            return;
        }
        let (mut refused, mut diverged) = (Vec::new(), Vec::new());
        let mut unheard = false;
        for fetched in &response.partitions {
            let partition = fetched.partition;
            let asked = self.session.asked(partition);
            let Some((asked, state)) = asked.zip(self.partitions.get(partition)) else { continue };
            let offset = asked.fetch_offset;
            let counts = era.rules.stale_fetch_answer.counts(asked_in(&asked), state.epoch);
            // The partition was removed and added again, or delayed, while the fetch was in flight.
            if state.offset != offset || !counts || !state.is_ready(Phase::Fetching, env.now) {
                unheard = true;
                continue;
            }
            match fetched.error {
                None => {
                    let cuts = truncation::cuts_on_fetch(era.rules.truncation);
                    let found = fetched.diverging_epoch.filter(|_| cuts);
                    if let Some(found) = found.filter(|_| !era.rules.high_watermark_before_cut.takes()) {
                        diverged.push((partition, found));
                        continue;
                    }
                    if found.is_some() && fetched.log_start_offset > Some(offset) {
                        env.note(|| Note::Ruled(Decided::by(era.rules.divergence_below_start)));
                        self.give_up(partition, env);
                        continue;
                    }
                    let appended = self.append(*state, fetched, era, replicas, env);
                    if self.ended {
                        break;
                    }
                    if !appended {
                        refused.push(partition);
                    } else {
                        diverged.extend(found.map(|found| (partition, found)));
                    }
                }
                Some(error) => {
                    let leader = self.leader;
                    env.note(|| {
                        Note::Replica(partition, ReplicaNote::FetchRefused { leader, offset, error })
                    });
                    match error {
                        KafkaError::OffsetOutOfRange => self.out_of_range.push((partition, asked_in(&asked))),
                        KafkaError::FencedLeaderEpoch => {
                            self.on_fenced(partition, asked_in(&asked), era, env)
                        }
                        _ => refused.push(partition),
                    }
                }
            }
        }
        unheard |= !diverged.is_empty();
        for (partition, found) in diverged {
            let answer = EpochEndOffset { leader_epoch: Some(found.epoch), end_offset: found.end_offset };
            self.cut(partition, answer, true, era, replicas, env);
        }
        refused.iter().for_each(|partition| self.delay(*partition, env.now));
        if unheard && era.rules.unheard_answer.ends_session() {
            self.session.begin_anew();
        }
    }

    /// Appends the fetched batches of one partition. Returns false if the fetch must be retried after a backoff.
    fn append(
        &mut self,
        state: FetchState,
        fetched: &FetchedPartition,
        era: &Era,
        replicas: &mut ReplicaManager,
        env: &mut Env<'_>,
    ) -> bool {
        let rule = era.rules.failed_append;
        let appended = replicas.follower_append(
            state.partition,
            &fetched.records,
            self.leader,
            fetched.high_watermark,
            fetched.log_start_offset,
            env,
        );
        match appended {
            Ok(()) => {
                if let Some(last) = fetched.records.last() {
                    self.partitions.put(FetchState {
                        offset: last.header.next_offset(),
                        last_fetched_epoch: Some(last.header.partition_leader_epoch),
                        ..state
                    });
                }
                true
            }
            Err(LogError::Corrupt) => false,
            Err(
                LogError::NotNext
                | LogError::SegmentExists
                | LogError::TooLarge
                | LogError::LargerThanSegment
                | LogError::Sequence(_),
            ) if rule.ends_fetcher() => {
                let (leader, decided) = (self.leader, Decided::by(rule));
                let note = ReplicaNote::FetcherEnded { leader, decided };
                env.note(|| Note::Replica(state.partition, note));
                self.ended = true;
                true
            }
            Err(_) => {
                self.give_up(state.partition, env);
                true
            }
        }
    }

    /// Marks a partition as failed. It is not fetched until the controller sends a new state.
    fn give_up(&mut self, partition: TopicPartition, env: &mut Env<'_>) {
        self.partitions.remove(partition);
        env.note(|| Note::Replica(partition, ReplicaNote::PartitionFailed));
    }

    pub(in crate::broker) fn on_fenced(
        &mut self,
        partition: TopicPartition,
        asked_in: LeaderEpoch,
        era: &Era,
        env: &mut Env<'_>,
    ) {
        let Some(state) = self.partitions.get(partition) else { return };
        if fenced_follower::stops(era.rules.fenced_follower, asked_in, state.epoch) {
            self.partitions.remove(partition);
        } else {
            self.delay(partition, env.now);
        }
    }
}

/// Returns the current leader epoch in a fetch. A follower always sets it; it is dropped later for older versions.
fn asked_in(asked: &FetchPartition) -> LeaderEpoch {
    asked.current_leader_epoch.expect("a follower's fetch has a current leader epoch")
}
