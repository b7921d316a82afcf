//! What a member of the quorum answers, and what it learns from answers (`KafkaRaftClient.handle…`).
//!
//! Every request and every answer names an epoch, and most a leader. Whoever hears of a newer epoch enters it; whoever is ahead
//! says so, and nothing else happens.

use super::OffsetAndEpoch;
use super::client::{ParkedFetch, RaftClient, RaftFailure};
use super::metadata_log::{MAX_BATCH_SIZE, MetadataLog, Reader};
use super::quorum_state::{Election, Role};
use crate::error::KafkaError;
use crate::ids::{BrokerId, CallId, LeaderEpoch, NodeId, Offset};
use crate::messages::begin_quorum_epoch::{BeginQuorumEpochRequest, BeginQuorumEpochResponse};
use crate::messages::end_quorum_epoch::{EndQuorumEpochRequest, EndQuorumEpochResponse};
use crate::messages::fetch::{
    CurrentLeader, DivergingEpoch, FetchPartition, FetchRequest, FetchResponse, FetchedPartition,
};
use crate::messages::vote::{VoteRequest, VoteResponse};
use crate::messages::{ApiKey, Request, Response};
use crate::node::{Channel, ChannelEvent, Disconnected, Env, Input, Purpose, ReplyTo};
use crate::note::{Note, QuorumNote};
use crate::time::{Micros, Time};

/// How long a fetch waits for more (`MAX_FETCH_WAIT_MS`).
const FETCH_MAX_WAIT: Micros = Micros::from_millis(500);
/// The first version of Vote that knows pre-votes.
const HAS_PRE_VOTE: i16 = 2;

impl RaftClient {
    /// Somebody asks something of the quorum. Replies, now or later.
    pub fn on_request(&mut self, reply_to: ReplyTo, request: Request, env: &mut Env<'_>) {
        if self.failed {
            return; // nobody is there to answer
        }
        let response = match request {
            Request::Vote(request) => self.on_vote(&request, env).into(),
            Request::BeginQuorumEpoch(request) => {
                let error = self.on_leader_named(request.leader, request.epoch, env).err();
                let Election { leader, epoch, .. } = self.election;
                BeginQuorumEpochResponse { error, leader, epoch }.into()
            }
            Request::EndQuorumEpoch(request) => self.on_end_quorum_epoch(&request, env).into(),
            Request::Fetch(request) => return self.on_fetch(reply_to, request, env),
            Request::FetchSnapshot(request) => self.on_fetch_snapshot(&request, env).into(),
            Request::AddRaftVoter(request) => return self.on_add_voter(reply_to, request, env),
            Request::RemoveRaftVoter(request) => return self.on_remove_voter(reply_to, &request, env),
            other => unreachable!("{:?} is no affair of the quorum", other.api()),
        };
        env.reply(reply_to, response);
        self.poll(env);
    }

    /// A connection of [`Channel::Raft`] has changed.
    pub fn on_channel(&mut self, to: NodeId, event: ChannelEvent, env: &mut Env<'_>) {
        let input = Input::Channel { to, channel: Channel::Raft, event };
        self.network.handle(input, env);
        self.take_lost(env);
        self.poll(env);
    }

    /// A call was answered, or its connection was lost.
    pub fn on_answer(&mut self, call: CallId, answer: Result<Response, Disconnected>, env: &mut Env<'_>) {
        let answered = self.network.handle(Input::Answer { call, answer }, env);
        if let Some((call, response)) = answered
            && let Some((from, peer)) = self.peers.asked_by(call)
        {
            peer.in_flight = None;
            let (from, counts) = (*from, !peer.is_forgotten);
            if counts && self.on_response(from, response, env).is_err() {
                self.back_off(from, env.now);
            }
        }
        self.take_lost(env);
        self.poll(env);
    }

    /// Time has passed.
    pub fn on_wake(&mut self, env: &mut Env<'_>) {
        self.network.poll(env);
        self.take_lost(env);
        self.poll(env);
    }

    fn take_lost(&mut self, env: &mut Env<'_>) {
        while let Some(call) = self.network.next_lost() {
            let lost = self.peers.asked_by(call);
            if let Some((node, peer)) = lost {
                peer.in_flight = None;
                let node = *node;
                self.back_off(node, env.now);
            }
        }
    }

    fn back_off(&mut self, from: NodeId, now: Time) {
        self.peers.entry(from).backs_off_until = now + self.config.retry_backoff;
    }

    /// A request from whoever leads, or wants to, in this epoch: refused if that is over.
    fn validate_epoch(&self, epoch: LeaderEpoch) -> Result<(), KafkaError> {
        if epoch < self.election.epoch { Err(KafkaError::FencedLeaderEpoch) } else { Ok(()) }
    }

    /// Why a reader that knows another epoch is refused.
    pub(super) fn refuses_epoch(&self, asked: LeaderEpoch) -> Option<KafkaError> {
        match asked.cmp(&self.election.epoch) {
            std::cmp::Ordering::Less => Some(KafkaError::FencedLeaderEpoch),
            std::cmp::Ordering::Greater => Some(KafkaError::UnknownLeaderEpoch),
            std::cmp::Ordering::Equal => None,
        }
    }

    fn on_vote(&mut self, request: &VoteRequest, env: &mut Env<'_>) -> VoteResponse {
        let pre_vote = request.pre_vote == Some(true);
        let answer = |client: &RaftClient, error, granted| {
            let Election { leader, epoch, .. } = client.election;
            VoteResponse { error, leader, epoch, granted }
        };
        if let Err(error) = self.validate_epoch(request.epoch) {
            return answer(self, Some(error), false);
        }
        // A disk that was formatted again has no vote.
        if request.voter.is_some_and(|wanted| !self.directory.is_meant_by(wanted)) {
            return answer(self, Some(KafkaError::InvalidVoterKey), false);
        }
        // Even by somebody who only asks.
        if request.epoch > self.election.epoch {
            self.become_unattached(request.epoch, env);
        }
        let has_all = self.log().is_some_and(|log| request.log_end >= log.end())
            || self.rules.planted_in_quorum.elects_shorter_logs();
        let granted = self.grants(request.candidate, has_all, pre_vote);
        if granted && !pre_vote && self.election.voted.is_none() {
            let until = env.now + self.config.election_timeout;
            let until = until + Micros(env.entropy.draw(Purpose::Election) % self.config.election_timeout.0);
            let role = match &self.role {
                Role::Prospective(campaign) => Role::Prospective(campaign.clone()),
                _ => Role::Unattached { until },
            };
            self.transition(Election { voted: Some(request.candidate), ..self.election }, role, env);
        }
        answer(self, None, granted)
    }

    /// Whether a candidate has this node's vote (`canGrantVote`).
    fn grants(&self, candidate: BrokerId, has_all: bool, pre_vote: bool) -> bool {
        let waits = matches!(self.role, Role::Unattached { .. } | Role::Prospective(_));
        if pre_vote {
            let follows_in_vain = matches!(self.role, Role::Follower { has_fetched: false, .. });
            let undecided = waits || matches!(self.role, Role::Candidate(_) | Role::Resigned { .. });
            return has_all && (undecided || follows_in_vain);
        }
        match self.election.voted.filter(|_| !self.rules.planted_in_quorum.votes_twice()) {
            Some(voted) => voted == candidate && !matches!(self.role, Role::Candidate(_)),
            None => waits && self.election.leader.is_none() && has_all,
        }
    }

    /// Somebody says that it leads, or has led, in this epoch (`maybeTransition`).
    fn on_leader_named(
        &mut self,
        leader: BrokerId,
        epoch: LeaderEpoch,
        env: &mut Env<'_>,
    ) -> Result<(), KafkaError> {
        self.validate_epoch(epoch)?;
        self.maybe_transition(Some(leader), epoch, env);
        Ok(())
    }

    fn maybe_transition(&mut self, leader: Option<BrokerId>, epoch: LeaderEpoch, env: &mut Env<'_>) {
        let Election { epoch: own_epoch, leader: own_leader, .. } = self.election;
        let is_own = leader == Some(self.own) && !(epoch == own_epoch && own_leader == leader);
        let contradicts =
            epoch == own_epoch && own_leader.is_some() && leader.is_some() && own_leader != leader;
        if is_own || contradicts {
            return self.fail(RaftFailure::InconsistentLeader);
        }
        match leader {
            Some(leader) if epoch > own_epoch || own_leader.is_none() => {
                self.become_follower(epoch, leader, env)
            }
            None if epoch > own_epoch => self.become_unattached(epoch, env),
            _ => {}
        }
    }

    fn on_end_quorum_epoch(
        &mut self,
        request: &EndQuorumEpochRequest,
        env: &mut Env<'_>,
    ) -> EndQuorumEpochResponse {
        let error = self.on_leader_named(request.leader, request.epoch, env).err();
        if let Role::Follower { until, .. } = &mut self.role
            && error.is_none()
            && self.election.leader == Some(request.leader)
        {
            let successors = &request.preferred_successors;
            let position = successors.iter().position(|id| *id == self.own).unwrap_or(successors.len());
            *until = env.now + successor_waits(position, successors.len(), self.config.election_backoff_max);
        }
        let Election { leader, epoch, .. } = self.election;
        EndQuorumEpochResponse { error, leader, epoch }
    }

    /// Somebody reads the log.
    fn on_fetch(&mut self, reply_to: ReplyTo, request: FetchRequest, env: &mut Env<'_>) {
        let committed = self.high_watermark;
        let answer = self.read_for(&request, env);
        let is_empty = answer.error.is_none()
            && answer.records.is_empty()
            && answer.diverging_epoch.is_none()
            && answer.snapshot.is_none();
        let waits = is_empty && !self.has_news(reply_to, request.replica);
        if waits && request.max_wait > Micros::ZERO {
            let until = env.now + request.max_wait;
            self.parked.push(ParkedFetch { reply_to, request, until });
        } else {
            self.answer(reply_to, request.replica, answer, env);
        }
        if self.high_watermark > committed {
            self.answer_waiting(env);
        }
        self.poll(env);
    }

    /// Whether something is committed of which somebody has not heard, and is to hear at once.
    fn has_news(&self, reply_to: ReplyTo, replica: BrokerId) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        self.rules.commit_news.answers(leader.told(replica, reply_to.connection), self.high_watermark)
    }

    fn answer(&mut self, reply_to: ReplyTo, replica: BrokerId, answer: FetchedPartition, env: &mut Env<'_>) {
        if let Role::Leader(leader) = &mut self.role
            && answer.high_watermark != Offset::NONE
        {
            leader.tell(replica, reply_to.connection, answer.high_watermark);
        }
        env.reply(reply_to, FetchResponse::of(vec![answer]).into());
    }

    /// Takes in how far somebody's log goes, and reads on from there (`tryCompleteFetchRequest`).
    fn read_for(&mut self, request: &FetchRequest, env: &mut Env<'_>) -> FetchedPartition {
        let Some(asked) = request.partitions.first() else {
            return self.fetched(Some(KafkaError::InvalidRequest));
        };
        let epoch = asked.current_leader_epoch.unwrap_or(LeaderEpoch::NONE);
        let refused = self.refuses_epoch(epoch);
        let (Role::Leader(leader), Some(log)) = (&mut self.role, &self.log) else {
            return self.fetched(refused.or(Some(KafkaError::NotLeaderOrFollower)));
        };
        if refused.is_some() {
            return self.fetched(refused);
        }
        let last_epoch = asked.last_fetched_epoch.unwrap_or(LeaderEpoch(0));
        let follower = OffsetAndEpoch { epoch: last_epoch, offset: asked.fetch_offset };
        let reader = (request.replica, request.directory.unwrap_or_default());
        match log.validate(follower, self.rules.empty_follower) {
            Reader::GoesOn => {}
            Reader::Diverges(end) => {
                let diverging_epoch = Some(DivergingEpoch { epoch: end.epoch, end_offset: end.offset });
                return FetchedPartition { diverging_epoch, ..self.fetched(None) };
            }
            Reader::NeedsSnapshot(id) => {
                leader.on_contact(reader, &self.config, env.now);
                return FetchedPartition { snapshot: Some(id), ..self.fetched(None) };
            }
        }
        let end = log.end().offset;
        leader.on_fetch(reader, asked.fetch_offset, end, &self.config, env.now);
        let Ok(records) = log.read(asked.fetch_offset, end, &mut *env.disk) else {
            self.fail(RaftFailure::Disk);
            return self.fetched(Some(KafkaError::UnknownServerError));
        };
        self.raise_high_watermark();
        FetchedPartition { records, ..self.fetched(None) }
    }

    /// An answer without records.
    fn fetched(&self, error: Option<KafkaError>) -> FetchedPartition {
        let Election { leader, epoch, .. } = self.election;
        FetchedPartition {
            last_stable_offset: None,
            aborted: Vec::new(),
            partition: MetadataLog::partition(),
            error,
            high_watermark: self.high_watermark.filter(|_| error.is_none()).unwrap_or(Offset::NONE),
            log_start_offset: self.log().map(|log| log.log().start_offset()),
            diverging_epoch: None,
            preferred_replica: None,
            current_leader: Some(CurrentLeader { leader, epoch }),
            snapshot: None,
            records: Vec::new(),
        }
    }

    /// There is more in the log, or more of it is committed: whoever waits for that is answered.
    pub(super) fn answer_waiting(&mut self, env: &mut Env<'_>) {
        let end = self.log().map_or(Offset::ZERO, |log| log.end().offset);
        let mut waiting = std::mem::take(&mut self.parked);
        let is_worth_it = |parked: &mut ParkedFetch| {
            parked.request.partitions[0].fetch_offset < end
                || self.has_news(parked.reply_to, parked.request.replica)
        };
        let ready: Vec<ParkedFetch> = waiting.extract_if(.., is_worth_it).collect();
        self.parked = waiting;
        for ParkedFetch { reply_to, request, .. } in ready {
            let answer = self.read_for(&request, env);
            self.answer(reply_to, request.replica, answer, env);
        }
    }

    /// Whoever has waited long enough is told that there is nothing.
    pub(super) fn give_up_waiting(&mut self, env: &mut Env<'_>) {
        while let Some(late) = self.parked.iter().position(|parked| parked.until <= env.now) {
            let ParkedFetch { reply_to, request, .. } = self.parked.remove(late);
            self.answer(reply_to, request.replica, self.fetched(None), env);
        }
    }

    /// It leads no more: nobody waits here any longer.
    pub(super) fn refuse_waiting(&mut self, env: &mut Env<'_>) {
        if !matches!(self.role, Role::Leader(_)) {
            self.give_up_change(env);
            for ParkedFetch { reply_to, .. } in std::mem::take(&mut self.parked) {
                let answer = self.fetched(Some(KafkaError::NotLeaderOrFollower));
                env.reply(reply_to, FetchResponse::of(vec![answer]).into());
            }
        }
    }

    /// Copies the leader's log. Who knows no leader asks any voter; whether a voter does is rule `leaderless-voter`.
    pub(super) fn fetch(&mut self, env: &mut Env<'_>) {
        let known = self.election.leader.and_then(|leader| self.config.node(leader));
        let is_silent = match &self.role {
            Role::Follower { until, .. } => *until <= env.now,
            _ => true,
        };
        let backs_off = |node: &NodeId| {
            self.peers
                .get(*node)
                .is_some_and(|peer| peer.in_flight.is_none() && peer.backs_off_until > env.now)
        };
        let to = match known {
            Some(node) if self.is_voter() || !(is_silent || backs_off(&node)) => node,
            _ if self.is_voter() && !self.asks_for_a_leader() => return,
            _ if self.peers.values().any(|peer| peer.in_flight.is_some()) => return,
            _ => {
                let free: Vec<NodeId> = self
                    .config
                    .voters
                    .iter()
                    .filter(|voter| voter.id != self.own)
                    .map(|voter| voter.node)
                    .filter(|node| !backs_off(node))
                    .collect();
                if free.is_empty() {
                    return;
                }
                free[(env.entropy.draw(Purpose::LeastLoadedNode) % free.len() as u64) as usize]
            }
        };
        let request =
            |client: &RaftClient| client.fetch_snapshot_request().unwrap_or_else(|| client.fetch_request());
        self.ask(to, request, env);
    }

    fn asks_for_a_leader(&self) -> bool {
        matches!(self.role, Role::Unattached { .. }) && self.rules.leaderless_voter.asks()
    }

    fn fetch_request(&self) -> Request {
        let end = self.log().map(MetadataLog::end).unwrap_or_default();
        FetchRequest {
            isolation: Default::default(),
            replica_epoch: None,
            replica: self.own,
            directory: Some(self.directory),
            max_wait: FETCH_MAX_WAIT,
            min_bytes: 0,
            max_bytes: MAX_BATCH_SIZE,
            rack: None,
            session: None,
            partitions: vec![FetchPartition {
                topic_id: None,
                partition: MetadataLog::partition(),
                fetch_offset: end.offset,
                log_start_offset: None,
                max_bytes: MAX_BATCH_SIZE,
                current_leader_epoch: Some(self.election.epoch),
                last_fetched_epoch: Some(end.epoch),
            }],
            forgotten: Vec::new(),
        }
        .into()
    }

    /// Asks those who have not answered.
    pub(super) fn ask_for_votes(&mut self, env: &mut Env<'_>) {
        let (Role::Prospective(campaign) | Role::Candidate(campaign)) = &self.role else { return };
        let pre_vote = matches!(self.role, Role::Prospective(_));
        let (granted, rejected) = (campaign.granted.clone(), campaign.rejected.clone());
        for voter in self.voters.now().to_vec() {
            if granted.contains(&voter.id) || rejected.contains(&voter.id) {
                continue;
            }
            // Up to 3.9 nobody knows pre-votes: then there is no use in asking.
            if pre_vote && self.speaks(voter.node, ApiKey::Vote).is_some_and(|version| version < HAS_PRE_VOTE)
            {
                self.become_candidate(env);
                return self.poll(env);
            }
            let request = |client: &RaftClient| {
                let log_end = client.log().map(MetadataLog::end).unwrap_or_default();
                let (candidate, epoch) = (client.own, client.election.epoch);
                let (directory, candidate_directory) = (Some(voter.directory), Some(client.directory));
                let pre_vote = Some(pre_vote);
                VoteRequest { candidate, epoch, log_end, voter: directory, candidate_directory, pre_vote }
                    .into()
            };
            self.ask(voter.node, request, env);
        }
    }

    /// A leader tells voters of itself.
    pub(super) fn make_itself_known(&mut self, env: &mut Env<'_>) {
        let Role::Leader(leader) = &self.role else { return };
        for id in leader.unheard.clone() {
            let Some(to) = self.config.node(id) else { continue };
            let request = |client: &RaftClient| {
                BeginQuorumEpochRequest { leader: client.own, epoch: client.election.epoch }.into()
            };
            self.ask(to, request, env);
        }
    }

    /// A leader that has resigned says so.
    pub(super) fn say_goodbye(&mut self, env: &mut Env<'_>) {
        let Role::Resigned { unheard, successors, .. } = &self.role else { return };
        let preferred_successors = successors.clone();
        for id in unheard.clone() {
            let Some(to) = self.config.node(id) else { continue };
            let request = |client: &RaftClient| {
                let (leader, epoch) = (client.own, client.election.epoch);
                EndQuorumEpochRequest { leader, epoch, preferred_successors: preferred_successors.clone() }
                    .into()
            };
            self.ask(to, request, env);
        }
    }

    /// An answer. An error that says nothing about epochs is a reason to pause.
    fn on_response(&mut self, from: NodeId, response: Response, env: &mut Env<'_>) -> Result<(), KafkaError> {
        let (error, leader, epoch) = match &response {
            Response::Vote(answer) => (answer.error, answer.leader, answer.epoch),
            Response::BeginQuorumEpoch(answer) => (answer.error, answer.leader, answer.epoch),
            Response::EndQuorumEpoch(answer) => (answer.error, answer.leader, answer.epoch),
            Response::Fetch(answer) => match answer.partitions.first() {
                Some(FetchedPartition { error, current_leader: Some(current), .. }) => {
                    (*error, current.leader, current.epoch)
                }
                _ => return Err(answer.error.unwrap_or(KafkaError::UnknownServerError)),
            },
            Response::FetchSnapshot(answer) => {
                (answer.error, answer.current_leader.leader, answer.current_leader.epoch)
            }
            // Whether it was done stands in the log, sooner or later.
            Response::AddRaftVoter(_)
            | Response::RemoveRaftVoter(_)
            | Response::ControllerRegistration(_) => {
                return Ok(());
            }
            other => unreachable!("nobody has asked for {:?}", other.api()),
        };
        // Of an epoch that is over here, or has not begun there.
        if epoch < self.election.epoch || error == Some(KafkaError::UnknownLeaderEpoch) {
            return Ok(());
        }
        let is_behind =
            matches!(error, Some(KafkaError::FencedLeaderEpoch | KafkaError::NotLeaderOrFollower));
        if epoch > self.election.epoch || is_behind {
            self.maybe_transition(leader, epoch, env);
            return Ok(());
        }
        if let (Some(leader), None) = (leader, self.election.leader) {
            self.maybe_transition(Some(leader), epoch, env);
        }
        if let Some(error) = error {
            self.fetching = None;
            return Err(error);
        }
        let voter = self.config.voters.iter().find(|voter| voter.node == from).map(|voter| voter.id);
        match (response, &mut self.role) {
            (Response::Vote(answer), Role::Prospective(campaign) | Role::Candidate(campaign)) => {
                let votes = if answer.granted { &mut campaign.granted } else { &mut campaign.rejected };
                votes.extend(voter);
                self.count_votes(env);
            }
            (Response::BeginQuorumEpoch(_), Role::Leader(leader)) => {
                leader.unheard.retain(|id| Some(*id) != voter);
            }
            (Response::EndQuorumEpoch(_), Role::Resigned { unheard, .. }) => {
                unheard.retain(|id| Some(*id) != voter);
            }
            (Response::Fetch(answer), Role::Follower { until, has_fetched }) => {
                (*until, *has_fetched) = (env.now + self.config.fetch_timeout, true);
                self.hesitates = false;
                let Some(fetched) = answer.partitions.into_iter().next() else { return Ok(()) };
                self.take_in(fetched, env);
            }
            (Response::FetchSnapshot(answer), Role::Follower { until, .. }) => {
                *until = env.now + self.config.fetch_timeout;
                self.hesitates = false;
                self.on_piece(answer, env);
            }
            _ => {}
        }
        Ok(())
    }

    /// A follower appends what it was sent, or cuts what the leader does not have.
    fn take_in(&mut self, fetched: FetchedPartition, env: &mut Env<'_>) {
        let Some(log) = &mut self.log else { return };
        if let Some(id) = fetched.snapshot {
            return self.begin_to_fetch(id, env);
        }
        if let Some(DivergingEpoch { epoch, end_offset }) = fetched.diverging_epoch {
            if let Some(committed) = self.high_watermark.filter(|committed| end_offset < *committed) {
                env.note(|| Note::Quorum(QuorumNote::TruncationRefused { to: end_offset, committed }));
                return self.fail(RaftFailure::TruncationBelowHighWatermark);
            }
            let to = log.truncation_point(OffsetAndEpoch { epoch, offset: end_offset });
            if log.truncate_to(to, &mut *env.disk).is_err() {
                return self.fail(RaftFailure::Disk);
            }
            return self.voters.cut(to);
        }
        if !fetched.records.is_empty() {
            if log.append_as_follower(&fetched.records, env.now, &mut *env.disk).is_err() {
                return self.fail(RaftFailure::Disk);
            }
            for batch in &fetched.records {
                self.voters.learn(batch.header.base_offset, batch);
            }
            // Its next fetch says that it has them: that must stay true.
            if self.is_voter() && !self.rules.planted_in_quorum.counts_what_is_not_flushed() {
                self.flush(env);
            }
        }
        let end = self.log().map_or(Offset::ZERO, |log| log.end().offset);
        let committed = (fetched.high_watermark != Offset::NONE).then(|| fetched.high_watermark.min(end));
        if committed > self.high_watermark {
            self.high_watermark = committed;
        }
    }
}

/// How long a successor waits before it stands: the first not at all (`strictExponentialElectionBackoffMs`).
fn successor_waits(position: usize, successors: usize, longest: Micros) -> Micros {
    if position == 0 {
        return Micros::ZERO;
    }
    if position >= successors {
        return longest;
    }
    let base = longest.millis() >> (successors - 1);
    Micros((base << (position - 1)).min(longest.millis()) * 1000)
}
