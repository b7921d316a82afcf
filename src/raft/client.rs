//! One member of a quorum, or somebody who only reads its log (`KafkaRaftClient`).
//!
//! Each step of the process that owns it is a turn: it takes what has come, does what its role wants, and hands over what
//! was committed. Whoever owns it passes on what comes over [`Channel::Raft`], and takes [`RaftClient::next_event`] until
//! there is none.
//!
//! 1. A voter that has not heard of a leader for too long wants to be elected (rule `pre-vote`).
//! 2. A new leader writes a LeaderChange, and makes itself known (rule `begin-quorum-epoch`).
//! 3. Followers fetch from the leader, which says no more than where the logs part if they do not agree. A voter flushes what it
//!    has appended before it fetches again, since its fetch is its acknowledgement. The leader flushes after it has
//!    answered waiting fetches.
//! 4. What is committed is handed over in whole batches, in order. The process hears that it leads when it has been handed
//!    everything from before its epoch.
//! 5. A leader that is told to stop resigns first, and names its successors.

use super::errands::Errands;
use super::metadata_log::MetadataLog;
use super::peers::{Peer, Peers};
use super::quorum_state::{Campaign, Election, Role, Start};
use super::voter_change::VoterChange;
use super::voters::{self, Voters};
use super::{OffsetAndEpoch, QuorumConfig, Voter};
use crate::client::backoff::ExponentialBackoff;
use crate::client::connections::Route;
use crate::client::{ClientSettings, NetworkClient, Readiness};
use crate::command::ProducerRecord;
use crate::common::Component;
use crate::config::{BrokerConfig, TopicConfig};
use crate::era::Era;
use crate::ids::{BrokerId, CallId, DirectoryId, LeaderEpoch, NodeId, Offset};
use crate::log::batch::RecordBatch;
use crate::log::partition_log::{LogError, LogRules};
use crate::log::records;
use crate::messages::fetch::FetchRequest;
use crate::messages::{ApiKey, Request};
use crate::node::{Channel, Env, Purpose, ReplyTo};
use crate::note::{Note, QuorumNote};
use crate::rules::Rules;
use crate::time::{Micros, Time, Timestamp};
use bytes::Bytes;
use std::collections::VecDeque;
use std::sync::Arc;

/// How long a leader that stops waits for another one.
const SHUTDOWN_TIMEOUT: Micros = Micros::from_millis(5000);

/// What the quorum has to tell.
#[derive(Clone, PartialEq, Debug)]
pub enum RaftEvent {
    /// A batch is committed.
    Committed(RecordBatch),
    /// All that was committed up to here, in place of what was handed over before.
    Snapshot {
        /// The offset of the last record that it stands for.
        last: Offset,
        /// The records that make the same.
        batches: Vec<RecordBatch>,
    },
    /// This node believes in another leader, in none, or in another epoch.
    Leader {
        /// Who.
        leader: Option<BrokerId>,
        /// In which epoch.
        epoch: LeaderEpoch,
    },
    /// It cannot go on.
    Failed(RaftFailure),
}

/// Why a node cannot go on.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RaftFailure {
    /// The leader wants something cut that was committed.
    TruncationBelowHighWatermark,
    /// Two leaders of one epoch, or none of the quorum's.
    InconsistentLeader,
    /// The disk failed, or what stands there cannot be read.
    Disk,
    /// A snapshot is not whole.
    Snapshot,
}

/// A fetch that waits for more.
#[derive(Clone, Debug)]
pub(super) struct ParkedFetch {
    pub reply_to: ReplyTo,
    pub request: FetchRequest,
    pub until: Time,
}

/// One node's part in a quorum.
#[derive(Clone, Debug)]
pub struct RaftClient {
    pub(super) own: BrokerId,
    pub(super) rules: Rules,
    pub(super) config: Arc<QuorumConfig>,
    log_rules: LogRules,
    log_defaults: TopicConfig,
    pub(super) network: NetworkClient,
    pub(super) peers: Peers,
    /// None before the start.
    pub(super) log: Option<MetadataLog>,
    pub(super) election: Election,
    pub(super) role: Role,
    /// Elections lost in a row.
    pub(super) losses: u32,
    pub(super) high_watermark: Option<Offset>,
    pub(super) parked: Vec<ParkedFetch>,
    events: VecDeque<RaftEvent>,
    /// It has noticed that its leader is silent.
    pub(super) hesitates: bool,
    /// Its disk, if its release knows that (KIP-853).
    pub(super) directory: DirectoryId,
    knows_disks: bool,
    pub(super) errands: Errands,
    pub(super) voters: Voters,
    /// What an operator wants of them.
    pub(super) voter_change: Option<VoterChange>,
    /// The next record that is handed over.
    pub(super) handed_over: Offset,
    /// The epoch and the time of the last one that was.
    pub(super) last_handed_over: Option<(LeaderEpoch, Timestamp)>,
    /// The snapshot that is copied from the leader, and how much of it is there.
    pub(super) fetching: Option<(OffsetAndEpoch, u64)>,
    /// When old snapshots are looked for.
    pub(super) cleans_at: Option<Time>,
    pub(super) started_at: Time,
    /// `metadata.max.retention.*`.
    pub(super) retention: (Option<u64>, Option<Micros>),
    /// The most that is copied of a snapshot at once.
    pub(super) piece_bytes: u32,
    told: Option<(Option<BrokerId>, LeaderEpoch)>,
    /// It is to stop, by then at the latest.
    stops_at: Option<Time>,
    /// When it had its last turn: whatever was due then is done, or nobody's to do.
    last_turn: Time,
    pub(super) failed: bool,
}

impl RaftClient {
    /// Of a process that has not started. `own` is its `node.id`; whoever is none of the voters only reads.
    pub fn new(own: BrokerId, config: Arc<QuorumConfig>, era: &Era, settings: &BrokerConfig) -> RaftClient {
        let (retention, piece_bytes) =
            ((settings.metadata_retention_bytes, settings.metadata_retention), settings.snapshot_piece_bytes);
        let config = Arc::new(settings.quorum_timeouts.applied_to(&config));
        let errands = Errands::new(settings.quorum_auto_join);
        let log_defaults = settings.topic_defaults.clone();
        let settings = ClientSettings {
            request_timeout: config.request_timeout,
            reconnect: ExponentialBackoff::new(Micros::from_millis(50), Micros::from_millis(500)),
            retry: ExponentialBackoff::new(config.retry_backoff, config.retry_backoff),
            metadata_max_age: Micros(u64::MAX),
            connection_setup: None,
            max_in_flight: 1,
            rebootstraps: false,
        };
        RaftClient {
            own,
            rules: era.rules,
            log_rules: LogRules::of(era),
            log_defaults,
            network: NetworkClient::new(era.clone(), settings, Vec::new()).of_part(Component::Raft.number()),
            peers: Peers::default(),
            log: None,
            election: Election::default(),
            role: Role::Unattached { until: Time::NEVER },
            losses: 0,
            high_watermark: None,
            parked: Vec::new(),
            events: VecDeque::new(),
            hesitates: false,
            directory: DirectoryId::default(),
            knows_disks: ApiKey::AddRaftVoter.newest_version(era.release).is_some(),
            errands,
            voters: Voters::new(if config.has_dynamic_voters() { Vec::new() } else { config.voters.clone() }),
            voter_change: None,
            handed_over: Offset::ZERO,
            last_handed_over: None,
            fetching: None,
            cleans_at: None,
            started_at: Time::ZERO,
            retention,
            piece_bytes,
            told: None,
            stops_at: None,
            last_turn: Time::ZERO,
            failed: false,
            config,
        }
    }

    /// Its role.
    pub fn role(&self) -> &Role {
        &self.role
    }

    /// Its epoch, the leader that it believes in, and its vote.
    pub fn election(&self) -> Election {
        self.election
    }

    /// Up to where it knows the log to be committed.
    pub fn high_watermark(&self) -> Option<Offset> {
        self.high_watermark
    }

    /// Who votes, as far as it knows.
    pub fn voters(&self) -> &[Voter] {
        self.voters.now()
    }

    /// The id of its disk; 0 where that does not matter.
    pub fn directory(&self) -> DirectoryId {
        self.directory
    }

    /// Its settings.
    pub fn config(&self) -> &QuorumConfig {
        &self.config
    }

    /// Its log, once it has started.
    pub fn log(&self) -> Option<&MetadataLog> {
        self.log.as_ref()
    }

    /// Whether it is one of the voters.
    pub fn is_voter(&self) -> bool {
        self.voters.now().iter().any(|voter| voter.is(self.own, self.directory))
    }

    /// Whether the process ends when this part of it cannot go on.
    pub fn ends_process(&self) -> bool {
        self.rules.quorum_failure.ends_process()
    }

    /// Whether a call of this node was made here.
    pub fn has_made(&self, call: CallId) -> bool {
        call.part() == Component::Raft.number()
    }

    /// The process has started.
    pub fn start(&mut self, env: &mut Env<'_>) {
        let opened = MetadataLog::open(self.log_rules, &self.log_defaults, env.now, &mut *env.disk);
        let Ok(log) = opened else { return self.fail(RaftFailure::Disk) };
        let Ok(stored) = Election::read(log.directory(), &mut *env.disk) else {
            return self.fail(RaftFailure::Disk);
        };
        let (election, start) = Election::after_restart(stored, self.own, log.end());
        self.log = Some(log);
        let is_controller = self.config.node(self.own).is_some();
        if self.knows_disks && (is_controller || self.config.has_dynamic_voters()) {
            let mut draw = || u128::from(env.entropy.draw(Purpose::Identifier));
            let id = || DirectoryId(draw() << 64 | draw());
            let Ok(id) = voters::disk_id(self.own, id, &mut *env.disk) else {
                return self.fail(RaftFailure::Disk);
            };
            self.directory = id;
        }
        if self.knows_disks {
            self.learn_voters(env);
        }
        self.election = election;
        self.started_at = env.now;
        let until = self.election_timeout(env);
        self.role = match start {
            Start::Follows => {
                Role::Follower { until: env.now + self.config.fetch_timeout, has_fetched: false }
            }
            _ if !self.is_voter() => Role::Unattached { until: Time::NEVER },
            Start::HasLed => Role::Resigned { until, unheard: self.others(), successors: Vec::new() },
            Start::HasStood => Role::Candidate(self.campaign(until)),
            Start::Waits => Role::Unattached { until },
        };
        if self.voters.now().len() == 1 && self.is_voter() {
            self.stand(env);
        }
        self.poll(env);
    }

    /// The leader hands in records, which are committed together or not at all. Returns the offset of the last.
    ///
    /// # Errors
    /// If this node does not lead.
    pub fn append(&mut self, values: Vec<Bytes>, env: &mut Env<'_>) -> Result<Offset, NotLeader> {
        let Role::Leader(leader) = &mut self.role else { return Err(NotLeader) };
        let plain = |value| ProducerRecord { key: None, value: Some(value), headers: Vec::new() };
        let batch = records::build_at(env.wall, &values.into_iter().map(plain).collect::<Vec<_>>());
        Ok(leader.hand_in(batch, env.now + self.config.append_linger))
    }

    /// The leader gives up: what runs on it has failed (`resign`).
    pub fn resign(&mut self, env: &mut Env<'_>) {
        if matches!(self.role, Role::Leader(_)) {
            self.become_resigned(env);
            self.poll(env);
        }
    }

    /// The process is to stop in order.
    pub fn shut_down(&mut self, env: &mut Env<'_>) {
        self.stops_at = Some(env.now + SHUTDOWN_TIMEOUT);
        if matches!(self.role, Role::Leader(_)) {
            self.become_resigned(env);
        }
        self.poll(env);
    }

    /// Whether it may stop now: somebody else leads, or nobody could.
    pub fn is_shut_down(&self, now: Time) -> bool {
        let has_remote_leader = self.election.leader.is_some_and(|leader| leader != self.own);
        self.failed
            || !self.is_voter()
            || self.voters.now().len() == 1
            || has_remote_leader
            || self.stops_at.is_some_and(|at| at <= now)
    }

    /// The next thing that it has to tell.
    pub fn next_event(&mut self) -> Option<RaftEvent> {
        self.events.pop_front()
    }

    /// When it next wants to be woken.
    pub fn deadline(&self) -> Option<Time> {
        if self.failed || self.log.is_none() {
            return None;
        }
        let of_role = match &self.role {
            Role::Unattached { until } | Role::Resigned { until, .. } | Role::Follower { until, .. } => {
                *until
            }
            Role::Prospective(campaign) | Role::Candidate(campaign) => {
                campaign.backs_off_until.unwrap_or(campaign.until)
            }
            Role::Leader(leader) => leader.deadline(self.rules.check_quorum.resigns(self.voters.now().len())),
        };
        // Asked after every step of a broker: plain loops, since one chain of all would take several times as long.
        let mut first = self.network.deadline(self.last_turn);
        let mut look = |at: Time| {
            if at > self.last_turn && at < first {
                first = at;
            }
        };
        look(of_role);
        self.peers.values().for_each(|peer| look(peer.backs_off_until));
        self.parked.iter().for_each(|parked| look(parked.until));
        [self.stops_at, self.cleans_at].into_iter().flatten().for_each(&mut look);
        self.voter_change.iter().for_each(|change| look(change.until));
        (first != Time::NEVER).then_some(first)
    }

    /// One turn: does what its role wants, as long as that changes the role, and hands over what is committed.
    pub(super) fn poll(&mut self, env: &mut Env<'_>) {
        if self.log.is_none() {
            return;
        }
        self.last_turn = env.now;
        while !self.failed && self.turn(env) {}
        self.give_up_waiting(env);
        self.clean_if_due(env);
        self.hand_over(env);
    }

    /// True if its role is another one now.
    fn turn(&mut self, env: &mut Env<'_>) -> bool {
        let now = env.now;
        let stops = self.stops_at.is_some();
        match &self.role {
            Role::Unattached { until } if *until <= now && !stops => self.stand(env),
            Role::Follower { until, .. } if *until <= now && !stops && self.is_voter() => {
                return self.hesitate_or_stand(env);
            }
            Role::Unattached { .. } | Role::Follower { .. } => {
                self.run_errands(env);
                self.fetch(env);
                return false;
            }
            Role::Prospective(campaign) if campaign.until <= now => self.lose_pre_vote(env),
            Role::Candidate(Campaign { backs_off_until: Some(until), .. }) => {
                if *until > now || stops {
                    return false;
                }
                self.stand(env);
            }
            Role::Candidate(campaign) if campaign.until <= now => return self.lose_election(env),
            Role::Prospective(_) | Role::Candidate(_) => {
                self.ask_for_votes(env);
                return false;
            }
            Role::Leader(leader) => {
                let resigns = self.rules.check_quorum.resigns(self.voters.now().len());
                if !(resigns && leader.check_until <= now) {
                    self.lead(env);
                    return false;
                }
                env.decide(self.rules.check_quorum, |rule| rule.resigns(self.voters.now().len()));
                self.become_resigned(env);
            }
            Role::Resigned { until, .. } => {
                if *until > now || stops {
                    self.say_goodbye(env);
                    return false;
                }
                match self.rules.pre_vote.asks_first() || !self.is_voter() {
                    true => self.become_unattached(self.election.epoch.next(), env),
                    false => self.become_candidate(env),
                }
            }
        }
        true
    }

    /// Takes a new role. What must outlive this process is on disk before anybody hears of it.
    pub(super) fn transition(&mut self, election: Election, role: Role, env: &mut Env<'_>) {
        let before = self.election;
        assert!(election.epoch >= before.epoch, "an epoch does not go back");
        let votes_again =
            election.epoch == before.epoch && election.voted.is_some() && before.voted.is_some();
        assert!(!votes_again || election.voted == before.voted, "nobody votes twice in one epoch");
        if election != self.election {
            let directory = self.log.as_ref().map(|log| log.directory().to_owned()).unwrap_or_default();
            if election.write(&directory, &self.voters, &mut *env.disk).is_err() {
                return self.fail(RaftFailure::Disk);
            }
            self.election = election;
        }
        self.role = role;
        (self.fetching, self.hesitates) = (None, false);
        env.note(|| {
            let (role, Election { epoch, leader, .. }) = (self.role.name(), self.election);
            Note::Quorum(QuorumNote::BecameMember { role, epoch, leader })
        });
        self.peers.forget_requests();
        self.refuse_waiting(env);
    }

    /// Appends what waits, and makes itself known.
    fn lead(&mut self, env: &mut Env<'_>) {
        let (epoch, own, now) = (self.election.epoch, self.own, env.now);
        let (Role::Leader(leader), Some(log)) = (&mut self.role, &mut self.log) else { return };
        let batches = leader.drain(now);
        if leader.tells_again_at <= now {
            leader.tell_again(self.rules.begin_quorum_epoch, own, &self.config, now);
        }
        if !batches.is_empty() {
            for batch in batches {
                if self.voters.learn(log.end().offset, &batch) {
                    leader.set_voters(self.voters.now(), now);
                    env.note(|| {
                        let voters = self.voters.now().iter().map(|voter| voter.id).collect();
                        Note::Quorum(QuorumNote::VotersChanged { voters })
                    });
                }
                if log.append_as_leader(batch, epoch, (now, env.wall), &mut *env.disk).is_err() {
                    return self.fail(RaftFailure::Disk);
                }
            }
            leader.on_append(own, log.end().offset);
            self.raise_high_watermark();
            self.answer_waiting(env);
            self.flush(env);
        }
        self.make_itself_known(env);
        self.change_voters(env);
    }

    /// Looks what a majority has.
    pub(super) fn raise_high_watermark(&mut self) {
        let Role::Leader(leader) = &self.role else { return };
        let committed = leader.committed(self.rules.planted_in_quorum);
        if committed > self.high_watermark {
            self.high_watermark = committed;
        }
    }

    pub(super) fn flush(&mut self, env: &mut Env<'_>) {
        let flushed = self.log.as_mut().map(|log| log.flush(env.now, &mut *env.disk));
        if matches!(flushed, Some(Err(_))) {
            self.fail(RaftFailure::Disk);
        }
    }

    /// Hands over what was committed, and says who leads.
    fn hand_over(&mut self, env: &mut Env<'_>) {
        if !self.hand_over_snapshot(env) {
            return;
        }
        if let (Some(high_watermark), Some(log)) = (self.high_watermark, &self.log) {
            while self.handed_over < high_watermark {
                let read = log.read(self.handed_over, high_watermark, &mut *env.disk);
                let Ok(batches) = read else { return self.fail(RaftFailure::Disk) };
                let Some(last) = batches.last() else { break };
                self.handed_over = last.header.next_offset();
                self.last_handed_over = Some((last.header.partition_leader_epoch, last.header.max_timestamp));
                self.events.extend(batches.into_iter().map(RaftEvent::Committed));
            }
        }
        let knows_all = match &self.role {
            Role::Leader(leader) => self.handed_over > leader.epoch_start,
            Role::Resigned { .. } => false,
            _ => true,
        };
        let leader = (self.election.leader, self.election.epoch);
        if knows_all && self.told != Some(leader) {
            self.told = Some(leader);
            self.events.push_back(RaftEvent::Leader { leader: leader.0, epoch: leader.1 });
        }
    }

    /// In place of all that was handed over before.
    pub(super) fn hand_over_whole(&mut self, id: OffsetAndEpoch, batches: Vec<RecordBatch>) {
        self.handed_over = id.offset;
        self.last_handed_over = None;
        self.events.push_back(RaftEvent::Snapshot { last: Offset(id.offset.0 - 1), batches });
    }

    pub(super) fn fail(&mut self, failure: RaftFailure) {
        if !self.failed {
            self.failed = true;
            self.events.push_back(RaftEvent::Failed(failure));
        }
    }

    /// Sends somebody a request, unless the last one is not answered or has failed just now.
    pub(super) fn ask(
        &mut self,
        to: NodeId,
        request: impl FnOnce(&RaftClient) -> Request,
        env: &mut Env<'_>,
    ) {
        let peer = self.peers.entry(to);
        if peer.in_flight.is_some() || peer.backs_off_until > env.now {
            return;
        }
        let route = Route { node: to, channel: Channel::Raft };
        match self.network.ready(route, env) {
            Readiness::Ready => {
                let request = request(self);
                let version =
                    self.network.version(route, request.api()).expect("all voters know the quorum's APIs");
                let call = self.network.send(route, version, request, true, env);
                let backs_off_until = Time::ZERO;
                *self.peers.entry(to) = Peer { in_flight: Some(call), is_forgotten: false, backs_off_until };
            }
            Readiness::NotBefore(at) => peer.backs_off_until = at,
            Readiness::Waiting => {}
        }
    }

    /// Which API versions it speaks with a peer.
    pub(super) fn speaks(&self, to: NodeId, api: ApiKey) -> Option<i16> {
        self.network.version(Route { node: to, channel: Channel::Raft }, api)
    }
}

/// This node does not lead the quorum.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct NotLeader;

impl From<LogError> for RaftFailure {
    fn from(_: LogError) -> RaftFailure {
        RaftFailure::Disk
    }
}
