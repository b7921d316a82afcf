//! Handles Fetch requests from followers and consumers (`ReplicaManager.fetchMessages`, `Partition.readRecords`,
//! `DelayedFetch`).
//!
//! 1. Each partition is checked for an error, a divergence (KIP-595) and readable data. A follower reads up to the
//!    leader's log end offset. A consumer reads up to the high watermark, or with `read_committed` up to the last
//!    stable offset; it then also gets the aborted transactions among the returned records.
//! 2. The response is sent immediately if there is an error or a divergence, if `min_bytes` are available, if
//!    `max_wait` is zero, or if the rule `stale-high-watermark` requires it. It contains the high watermark from
//!    *before* this fetch, so a follower learns what its fetch committed only in its next response.
//! 3. A follower's fetch offset is its log end offset ([`super::leader`]). The follower may then join the ISR, and the
//!    high watermark may advance, which completes other requests. The fetch also reports the follower's log start
//!    offset ([`super::delete_records`]).
//! 4. Otherwise the request waits for records, for the high watermark, for a loss of leadership, or until `max_wait`.
//!    The log is then read again, but the follower's position is not updated a second time.
//!
//! Size limits (KIP-74): whole batches are returned, up to the limits of the request, the broker (KIP-541) and the
//! partition. The first batch of the first partition with data is returned even if it is larger. The remaining space is
//! filled with the start of the next batch, which a consumer discards but which still uses bandwidth. Responses to
//! followers omit this partial batch.
//!
//! A 0.10.2 consumer gets message format v1 ([`crate::log::conversion`]). Batches are converted after they were
//! counted.
//!
//! A consumer in a different rack than the leader may get a preferred read replica and no records (KIP-392, rule
//! `preferred-replica`). Any replica serves a consumer with a new enough Fetch version, whether or not it is the
//! preferred one (rule `follower-reads`).
//!
//! A replica that is not in the leader's assignment gets an error or no records (rule `unassigned-replica`).
//!
//! An incremental fetch is first expanded to all partitions of its session, and unchanged partitions are removed from
//! the response (`fetch_sessions.rs`). Reading is in `fetch_read.rs`, and follower positions are in `positions.rs`.
//!
//! Left out: throttling. The high watermark is recomputed only if the follower's position has changed, as from 2.4 on
//! (KAFKA-8841).

use crate::broker::replica::fetch_sessions::{Asked, FetchContext, FetchSession};
use crate::broker::replica::partition::Partition;
use crate::broker::replica::purgatory::Delayed;
use crate::broker::replica::replica_manager::{Blocked, ReplicaManager};
use crate::error::KafkaError;
use crate::ids::{BrokerId, NodeId, Offset, TopicPartition};
use crate::log::batch::RecordBatch;
use crate::log::conversion;
use crate::log::records::RecordsError;
use crate::messages::fetch::{
    CARRIES_V2, DivergingEpoch, FetchPartition, FetchRequest, FetchResponse, FetchedPartition, IsolationLevel,
};
use crate::node::{Env, ReplyTo};
use crate::note::{Decided, Note, ReplicaNote};
use crate::rules::earliest_epoch;
use crate::rules::preferred_replica::Candidate;
use crate::rules::unassigned_replica::Stranger;
use crate::time::Micros;
use std::sync::Arc;

/// A Fetch request that is being handled or is waiting in the purgatory.
#[derive(Clone, Debug)]
pub(in crate::broker) struct DelayedFetch {
    reply_to: ReplyTo,
    from: NodeId,
    version: i16,
    /// The request without its partitions, which are in `asked`.
    request: FetchRequest,
    asked: Asked,
    context: FetchContext,
}

impl Delayed for DelayedFetch {
    fn watched(&self) -> impl Iterator<Item = TopicPartition> {
        self.asked.partitions.iter().map(|asked| asked.partition)
    }

    fn standing(&self) -> Option<&Arc<[TopicPartition]>> {
        self.asked.standing.as_ref()
    }
}

impl DelayedFetch {
    /// Returns the follower that sent the request, or `None` for a consumer.
    fn follower(&self) -> Option<BrokerId> {
        (self.request.replica.0 >= 0).then_some(self.request.replica)
    }
}

/// The result of checking one partition of a fetch. Partitions that are idle in the fetch session are not checked.
#[derive(Copy, Clone, Debug)]
pub(in crate::broker) struct Found {
    /// The index of the partition in the request.
    pub place: usize,
    /// What the fetch can read from the partition, or the error.
    pub look: Result<Look, KafkaError>,
}

/// What a fetch can read from a partition, determined before any records are read.
#[derive(Copy, Clone, Debug)]
pub(in crate::broker) struct Look {
    log_start: Offset,
    high_watermark: Offset,
    log_end: Offset,
    /// The offset up to which this fetch may read.
    limit: Offset,
    /// The epoch and offset at which the fetcher's log diverges from this log.
    diverging: Option<DivergingEpoch>,
    /// Whether the fetch is `read_committed`, so that `limit` is the last stable offset.
    committed_only: bool,
    /// The number of readable bytes, limited to the partition's `max_bytes`.
    bytes: u64,
    /// Whether the response must not wait: for a new high watermark, a preferred replica, or a read from an older
    /// segment.
    hurries: bool,
    /// Whether the fetcher is a replica outside the assignment. It gets no records, or the whole request fails.
    stranger: bool,
    /// Whether the fetcher is a follower outside the ISR. Each of its fetches may add it to the ISR, and the high
    /// watermark depends on when it last caught up.
    outside: bool,
    /// The preferred read replica for the consumer. If set, the response has no records.
    preferred: Option<BrokerId>,
    /// Whether the fetch session has already sent this state, so that the response omits the partition.
    told: bool,
}

impl Found {
    /// Returns whether the response may omit the partition.
    fn is_told(&self) -> bool {
        self.look.is_ok_and(|look| look.told)
    }
}

impl Look {
    /// Returns whether further fetches of the partition have no effect until the partition changes.
    pub fn is_settled(&self) -> bool {
        self.told && !self.hurries && !self.outside
    }

    /// Returns the high watermark and log start offset if the response would contain nothing else for the partition.
    fn quiet(self, asked: &FetchPartition) -> Option<(Offset, Offset)> {
        let has_more = self.stranger || self.diverging.is_some() || self.preferred.is_some();
        let is_quiet = !has_more && asked.fetch_offset >= self.limit;
        is_quiet.then_some((self.high_watermark, self.log_start))
    }
}

impl ReplicaManager {
    /// Handles a Fetch request from a follower or a consumer. Sends the response now or later.
    pub fn on_fetch(
        &mut self,
        reply_to: ReplyTo,
        from: NodeId,
        version: i16,
        mut request: FetchRequest,
        env: &mut Env<'_>,
    ) {
        // Apply the broker's size limit. `min_bytes` is capped too, or it could never be reached.
        request.max_bytes = request.max_bytes.min(self.config.fetch_max_bytes);
        request.min_bytes = request.min_bytes.min(request.max_bytes);
        if self.is_halted() {
            return;
        }
        if !request.is_next_in_session() {
            self.take_in_heard();
        }
        match self.fetch_sessions.resolve(&mut request, env.now) {
            Ok((context, asked)) => {
                self.fetch(DelayedFetch { reply_to, from, version, request, asked, context }, true, env);
            }
            Err(error) => {
                let answer = FetchResponse { error: Some(error), ..FetchResponse::of(Vec::new()) };
                self.reply(reply_to, answer, env);
            }
        }
        self.settle(env);
    }

    /// Responds to a fetch or delays it. `may_propose` says whether the fetch may cause an ISR change.
    pub(in crate::broker) fn fetch(&mut self, fetch: DelayedFetch, may_propose: bool, env: &mut Env<'_>) {
        if let Some(locked) = self.first_locked(fetch.watched()) {
            return self.block(locked, Blocked::Fetch { fetch, may_propose });
        }
        if let Some(follower) = fetch.follower()
            && !self.fetch_sessions.may_hear(follower, fetch.context, env.wall)
        {
            self.take_in_heard();
        }
        if self.is_settled(&fetch, env) {
            return self.fetch_in_vain(fetch, env);
        }
        let mut found = self.find_all(&fetch, env);
        // The response is built before the follower's position is updated.
        let refused = self.refused_as_a_whole(&found);
        let answer = match refused {
            Some((_, error)) => Some(self.refuse_all(&fetch, error, env)),
            None => is_complete(&fetch, found.iter().copied()).then(|| self.read(&fetch, &found, env)),
        };
        // A fetch with a rack is never idle: its preferred replica can change even if no local replica does.
        if refused.is_none() && fetch.request.rack.is_none() {
            self.fetch_sessions.settle(fetch.context, &found);
        }
        if let Some((place, _)) = refused {
            found.retain(|found| found.place < place);
        }
        let taken_in = match fetch.follower() {
            Some(follower) => self.take_in_position(&fetch, &found, follower, may_propose, env),
            None => TakenIn::Nothing,
        };
        if let Some(follower) = fetch.follower() {
            self.hear(&fetch, follower, &found, env);
        }
        found.clear();
        self.looks.push(found);
        let rose = match taken_in {
            TakenIn::Locked(tp) => return self.block(tp, Blocked::Fetch { fetch, may_propose: false }),
            TakenIn::Rose => true,
            TakenIn::Nothing => false,
        };
        match answer {
            Some(mut answer) if rose && self.era.rules.raising_fetch.tells_raised() => {
                self.tell_raised(&mut answer, env);
                self.respond(&fetch, answer, env);
            }
            Some(answer) => self.respond(&fetch, answer, env),
            None if rose && self.may_be_answered(&fetch, fetch.asked.partitions[0].partition, env) => {
                self.answer_fetch(&fetch, env)
            }
            None => self.park(fetch, env),
        }
    }

    /// Handles a fetch for which neither the request nor any of its partitions has changed since the previous fetch.
    fn fetch_in_vain(&mut self, fetch: DelayedFetch, env: &mut Env<'_>) {
        if let Some(follower) = fetch.follower() {
            self.hear(&fetch, follower, &[], env);
        }
        match is_complete(&fetch, std::iter::empty()) {
            true => self.respond(&fetch, FetchResponse::of(Vec::new()), env),
            false => self.park(fetch, env),
        }
    }

    fn park(&mut self, fetch: DelayedFetch, env: &Env<'_>) {
        let deadline = env.now + fetch.request.max_wait;
        self.fetches.park(fetch, deadline);
    }

    /// Returns whether all partitions of an incremental fetch are idle, so that there is nothing new to return.
    fn is_settled(&self, fetch: &DelayedFetch, env: &Env<'_>) -> bool {
        let session = self.fetch_sessions.at_request(fetch.context);
        env.marks.is_empty() && session.is_some_and(FetchSession::is_settled)
    }

    /// Tries to complete the delayed fetches that watch this partition.
    pub(in crate::broker) fn complete_fetches(&mut self, tp: TopicPartition, env: &mut Env<'_>) {
        for id in self.fetches.watching(tp) {
            if self.may_be_answered(self.fetches.get(id), tp, env) {
                let fetch = self.fetches.take(id);
                self.answer_fetch(&fetch, env);
            }
        }
    }

    /// Responds to a fetch with the data that is available now.
    pub(in crate::broker) fn answer_fetch(&mut self, fetch: &DelayedFetch, env: &mut Env<'_>) {
        if self.is_settled(fetch, env) {
            return self.respond(fetch, FetchResponse::of(Vec::new()), env);
        }
        let mut found = self.find_all(fetch, env);
        let answer = self.read(fetch, &found, env);
        found.clear();
        self.looks.push(found);
        self.respond(fetch, answer, env);
    }

    /// Checks each partition of a fetch that is not idle. The caller returns the vector to `looks` for reuse.
    fn find_all(&mut self, fetch: &DelayedFetch, env: &Env<'_>) -> Vec<Found> {
        let mut found = self.looks.pop().unwrap_or_default();
        let session = self.fetch_sessions.at_request(fetch.context);
        found.extend(self.places(fetch, session, env).map(|place| self.find(fetch, session, place)));
        found
    }

    /// Returns the indexes of the partitions in a fetch that are not idle.
    fn places(
        &self,
        fetch: &DelayedFetch,
        session: Option<&FetchSession>,
        env: &Env<'_>,
    ) -> impl Iterator<Item = usize> {
        let places = 0..fetch.asked.partitions.len();
        places.filter(move |place| session.is_none_or(|session| session.may_tell(*place, env.marks)))
    }

    /// Checks the partition at one index of a fetch.
    fn find(&self, fetch: &DelayedFetch, session: Option<&FetchSession>, place: usize) -> Found {
        let asked = &fetch.asked.partitions[place];
        let look = self.look(fetch, asked).map(|look| {
            let quiet = session.zip(look.quiet(asked));
            let told = quiet.is_some_and(|(session, quiet)| session.has_told(place, quiet));
            Look { told, ..look }
        });
        Found { place, look }
    }

    fn respond(&mut self, fetch: &DelayedFetch, mut answer: FetchResponse, env: &mut Env<'_>) {
        if fetch.context == FetchContext::Full {
            // Creating a session may evict a different one, whose deferred fetch times must be applied first.
            self.take_in_heard();
        }
        let asked = (fetch.request.replica, &**fetch.asked.partitions);
        self.fetch_sessions.prune(fetch.context, asked, &mut answer, env);
        self.reply(fetch.reply_to, answer, env);
    }

    /// Returns whether a delayed fetch can complete. The changed partition is checked first, because it almost always
    /// decides the result.
    fn may_be_answered(&self, fetch: &DelayedFetch, changed: TopicPartition, env: &Env<'_>) -> bool {
        let session = self.fetch_sessions.at_request(fetch.context);
        let is_changed = |place: &usize| fetch.asked.partitions[*place].partition == changed;
        let first = self.places(fetch, session, env).filter(is_changed);
        let others = self.places(fetch, session, env).filter(|place| !is_changed(place));
        is_complete(fetch, first.chain(others).map(|place| self.find(fetch, session, place)))
    }

    /// Determines what a fetch can read from one partition. All validation of the partition happens here.
    fn look(&self, fetch: &DelayedFetch, asked: &FetchPartition) -> Result<Look, KafkaError> {
        let rules = &self.era.rules;
        self.check_exists(asked.partition)?;
        self.check_topic_id(asked.partition, asked.topic_id)?;
        let partition = self.hosted(asked.partition)?;
        let follower = fetch.follower();
        let leader_only = follower.is_some() || !rules.follower_reads.served_by_follower(fetch.version);
        partition.serves(rules, asked.current_leader_epoch, leader_only)?;
        let remote = partition
            .leader()
            .zip(follower)
            .map(|(leader, follower)| leader.follower(follower).ok_or(follower));
        let stranger = matches!(remote, Some(Err(_)));
        let outside = partition.leader().zip(follower).is_some_and(|(leader, it)| !leader.isr.contains(&it));
        if stranger
            && let Stranger::Refuse(error) =
                rules.unassigned_replica.decide(asked.current_leader_epoch.is_some())
        {
            return Err(error);
        }
        let log_end = partition.log.end_offset();
        let log_start = partition.log.start_offset();
        let diverging = self.divergence(partition, asked)?;
        if asked.fetch_offset < log_start && rules.divergence_below_start.refuses(diverging.is_some()) {
            return Err(KafkaError::OffsetOutOfRange);
        }
        if diverging.is_none() && asked.fetch_offset > log_end {
            return Err(KafkaError::OffsetOutOfRange);
        }
        let tells_end = follower.is_some() && rules.planted.tells_the_log_end();
        let high_watermark = if tells_end { log_end } else { partition.high_watermark };
        let to_the_end = follower.is_some() || rules.planted.lets_consumers_read_ahead();
        let one_beyond = i64::from(rules.planted.reads_one_beyond());
        let limit = if to_the_end { log_end } else { (high_watermark + one_beyond).min(log_end) };
        let committed_only = follower.is_none() && fetch.request.isolation == IsolationLevel::ReadCommitted;
        let limit = match committed_only {
            true => limit.min(partition.log.last_stable_offset(high_watermark)),
            false => limit,
        };
        let hurries = remote.and_then(Result::ok).is_some_and(|remote| {
            rules.stale_high_watermark.answers_at_once(remote.told_high_watermark, high_watermark)
        });
        let preferred = self.preferred_replica(fetch, asked, partition);
        let bytes = if stranger || diverging.is_some() || preferred.is_some() {
            0
        } else {
            partition.readable_bytes(asked.fetch_offset, limit, u64::from(asked.max_bytes))
        };
        // A read stays within one segment, so waiting cannot add bytes to a read from an older segment
        // (`DelayedFetch`).
        let is_short = (1..u64::from(fetch.request.min_bytes)).contains(&bytes);
        let hurries = hurries || is_short && partition.log.has_segment_between(asked.fetch_offset, limit);
        let hurries = hurries || preferred.is_some() && self.era.rules.preferred_replica.answers_at_once();
        Ok(Look {
            log_start,
            high_watermark,
            log_end,
            limit,
            committed_only,
            diverging,
            bytes,
            hurries,
            stranger,
            outside,
            preferred,
            told: false,
        })
    }

    /// Returns a replica in the consumer's rack, if this leader should redirect to one (`findPreferredReadReplica`).
    fn preferred_replica(
        &self,
        fetch: &DelayedFetch,
        asked: &FetchPartition,
        partition: &Partition,
    ) -> Option<BrokerId> {
        let rack = fetch.request.rack.as_deref().filter(|_| self.config.rack_aware_reads)?;
        let leader = partition.leader().filter(|_| fetch.follower().is_none())?;
        let metadata = &self.metadata;
        let candidates = leader.followers.iter().map(|remote| Candidate {
            broker: remote.broker,
            is_near: metadata.is_in_rack(remote.broker, rack),
            in_isr: leader.isr.contains(&remote.broker),
            log: (remote.log_start, remote.log_end),
            caught_up: remote.last_caught_up,
        });
        let leader_is_near = metadata.is_in_rack(self.config.id, rack);
        self.era.rules.preferred_replica.named(asked.fetch_offset, leader_is_near, candidates)
    }

    /// Returns where the fetcher's log diverges from this log, if the request has a last fetched epoch (KIP-595).
    fn divergence(
        &self,
        partition: &Partition,
        asked: &FetchPartition,
    ) -> Result<Option<DivergingEpoch>, KafkaError> {
        let rules = &self.era.rules;
        let told = asked.last_fetched_epoch.filter(|_| !rules.planted.misses_divergence());
        let Some(fetched) = told else { return Ok(None) };
        let (rule, end) = (self.era.rules.earliest_epoch, partition.log.end_offset());
        let (epoch, end_offset) = earliest_epoch::end_offset_for(rule, partition.log.epochs(), end, fetched)
            .ok_or(KafkaError::OffsetOutOfRange)?;
        let ends_at_the_end = rules.planted.ends_epochs_at_the_log_end();
        let (epoch, end_offset) = if ends_at_the_end { (fetched, end) } else { (epoch, end_offset) };
        let diverges = epoch < fetched || end_offset < asked.fetch_offset;
        Ok(diverges.then_some(DivergingEpoch { epoch, end_offset }))
    }

    /// Returns the index of the first partition that the fetcher is not assigned to, and the error, if that fails the
    /// whole request (rule `unassigned-replica`).
    fn refused_as_a_whole(&self, found: &[Found]) -> Option<(usize, KafkaError)> {
        let stranger = found.iter().find(|found| found.look.is_ok_and(|look| look.stranger))?;
        match self.era.rules.unassigned_replica.decide(false) {
            Stranger::RefuseAll(error) => Some((stranger.place, error)),
            Stranger::SendNothing | Stranger::Refuse(_) => None,
        }
    }

    fn refuse_all(&self, fetch: &DelayedFetch, error: KafkaError, env: &mut Env<'_>) -> FetchResponse {
        let asked = fetch.asked.partitions.iter();
        let partitions = asked.map(|asked| self.refused(fetch, asked, error, env)).collect();
        FetchResponse::of(partitions).for_version(fetch.version)
    }

    /// Reads the requested partitions and builds the response. Omits the partitions that the session has already sent.
    fn read(&mut self, fetch: &DelayedFetch, found: &[Found], env: &mut Env<'_>) -> FetchResponse {
        let mut left = fetch.request.max_bytes;
        let mut at_least_one = true;
        let mut partitions = Vec::new();
        let mut cut_off = 0;
        for Found { place, look } in found.iter().filter(|found| !found.is_told()) {
            let asked = &fetch.asked.partitions[*place];
            let max_bytes = left.min(asked.max_bytes);
            let fetched = match look {
                Err(error) => self.refused(fetch, asked, *error, env),
                Ok(look) => match self.records(asked, look, max_bytes, at_least_one, env) {
                    Ok(records) => self.fetched(fetch, asked, look, records, env),
                    Err(error) => self.refused(fetch, asked, error, env),
                },
            };
            let bytes: u64 = fetched.records.iter().map(RecordBatch::size).sum();
            let tail = match look {
                Ok(look) if fetch.follower().is_none() => {
                    self.cut_off(asked, look, &fetched.records, max_bytes)
                }
                _ => 0,
            };
            cut_off += tail;
            let bytes = bytes + tail;
            at_least_one &= bytes == 0;
            left = left.saturating_sub(bytes.min(u64::from(u32::MAX)) as u32);
            partitions.push(fetched);
        }
        // Versions before message format v2 have no fetch sessions, so the response contains every requested partition.
        if fetch.version < CARRIES_V2 && self.converts {
            for (asked, fetched) in fetch.asked.partitions.iter().zip(&mut partitions) {
                let records = std::mem::take(&mut fetched.records);
                match conversion::down_for_reader(records, asked.fetch_offset) {
                    Ok(entries) => fetched.records = entries,
                    Err(error) => {
                        let error = match error {
                            RecordsError::Corrupt => KafkaError::CorruptMessage,
                            RecordsError::UnsupportedCompression => KafkaError::UnsupportedCompressionType,
                        };
                        *fetched = self.refused(fetch, asked, error, env);
                    }
                }
            }
        }
        FetchResponse { cut_off, ..FetchResponse::of(partitions) }.for_version(fetch.version)
    }

    /// Returns how many bytes of the next batch after `read` still fit into `max_bytes`.
    fn cut_off(&self, asked: &FetchPartition, look: &Look, read: &[RecordBatch], max_bytes: u32) -> u64 {
        let whole: u64 = read.iter().map(RecordBatch::size).sum();
        let left = u64::from(max_bytes).saturating_sub(whole);
        // Fast path: most responses contain all readable data.
        if left == 0 || look.bytes <= whole {
            return 0;
        }
        let next = read.last().map_or(asked.fetch_offset, |batch| batch.header.next_offset());
        let partition = self.partitions.get(asked.partition).expect("a readable partition is hosted");
        partition.log.begins_within(next, look.limit, left)
    }

    fn records(
        &mut self,
        asked: &FetchPartition,
        look: &Look,
        max_bytes: u32,
        at_least_one: bool,
        env: &mut Env<'_>,
    ) -> Result<Vec<RecordBatch>, KafkaError> {
        let nothing = look.stranger || look.diverging.is_some() || look.preferred.is_some();
        if nothing || asked.fetch_offset >= look.limit {
            return Ok(Vec::new());
        }
        let partition = self.partitions.get(asked.partition).expect("a readable partition is hosted");
        partition
            .log
            .read(asked.fetch_offset, look.limit, max_bytes, at_least_one, &mut *env.disk)
            .map_err(|error| self.log_error(error))
    }

    fn fetched(
        &self,
        fetch: &DelayedFetch,
        asked: &FetchPartition,
        look: &Look,
        records: Vec<RecordBatch>,
        env: &mut Env<'_>,
    ) -> FetchedPartition {
        if let Some(diverging) = look.diverging {
            env.note(|| {
                let decided = Decided::by(self.era.rules.diverging_fetch);
                let (replica, end_offset) = (fetch.request.replica, diverging.end_offset);
                let note = ReplicaNote::FoundDivergence { replica, end_offset, decided };
                Note::Replica(asked.partition, note)
            });
        }
        let aborted = match records.last() {
            Some(last) if look.committed_only => {
                let log = &self.partitions.get(asked.partition).expect("a readable partition is hosted").log;
                log.aborted_transactions(asked.fetch_offset, last.header.next_offset())
            }
            _ => Vec::new(),
        };
        FetchedPartition {
            last_stable_offset: look.committed_only.then_some(look.limit),
            aborted,
            partition: asked.partition,
            error: None,
            high_watermark: look.high_watermark,
            log_start_offset: Some(look.log_start),
            diverging_epoch: look.diverging,
            preferred_replica: look.preferred,
            current_leader: None,
            snapshot: None,
            records,
        }
    }

    fn refused(
        &self,
        fetch: &DelayedFetch,
        asked: &FetchPartition,
        error: KafkaError,
        env: &mut Env<'_>,
    ) -> FetchedPartition {
        env.note(|| {
            let (replica, offset) = (fetch.request.replica, asked.fetch_offset);
            let note = ReplicaNote::ReadRefused { from: fetch.from, replica, offset, error };
            Note::Replica(asked.partition, note)
        });
        let names_leader = super::current_leader::is_told(fetch.request.replica, fetch.version);
        FetchedPartition {
            last_stable_offset: None,
            aborted: Vec::new(),
            partition: asked.partition,
            error: Some(error),
            high_watermark: Offset::NONE,
            log_start_offset: Some(Offset::NONE),
            diverging_epoch: None,
            preferred_replica: None,
            current_leader: self.current_leader(asked.partition, error).filter(|_| names_leader),
            snapshot: None,
            records: Vec::new(),
        }
    }

    /// Updates the leader's state for a follower from its fetch offsets. May expand the ISR and advance the high
    /// watermark.
    fn take_in_position(
        &mut self,
        fetch: &DelayedFetch,
        found: &[Found],
        follower: BrokerId,
        may_propose: bool,
        env: &mut Env<'_>,
    ) -> TakenIn {
        let mut taken_in = TakenIn::Nothing;
        for Found { place, look } in found {
            let asked = &fetch.asked.partitions[*place];
            let tp = asked.partition;
            let Ok(look) = look else {
                self.on_refused(tp, follower, env);
                continue;
            };
            let heard_before = self.fetch_sessions.heard_before(fetch.context, *place);
            let deletes = self.deletes.is_watched(tp);
            let low_watermark = deletes.then(|| self.low_watermark(tp));
            if look.stranger || (look.diverging.is_some() && !self.era.rules.diverging_fetch.counts_offset())
            {
                continue;
            }
            let Some(partition) = self.partitions.get_mut(tp).map(Arc::make_mut) else { continue };
            let Some(leader) = partition.leader_mut() else { continue };
            let has_room = leader.has_room_for(follower);
            let Some(remote) = leader.follower_mut(follower) else { continue };
            if let Some(at) = heard_before {
                remote.fetched_again(at);
            }
            let moved = remote.log_end != asked.fetch_offset;
            let log_start = asked.log_start_offset.unwrap_or(Offset::NONE);
            let planted = self.era.rules.planted;
            let at = match (planted.counts_what_is_sent(), planted.keeps_the_highest_position()) {
                (true, _) => look.log_end,
                (_, true) => asked.fetch_offset.max(remote.log_end),
                _ => asked.fetch_offset,
            };
            remote.fetched(at, log_start, look.log_end, env.wall);
            remote.told_high_watermark = look.high_watermark;
            remote.life = fetch.request.replica_epoch;
            if may_propose && has_room && self.maybe_expand_isr(tp, follower, env) {
                // The high watermark is recomputed when the ISR write completes.
                taken_in = TakenIn::Locked(tp);
                continue;
            }
            let rose = moved && self.raise_high_watermark(tp, env);
            // As in Kafka, all kinds of delayed requests are checked if the high or the low watermark has advanced.
            if rose || low_watermark.is_some_and(|before| self.low_watermark(tp) > before) {
                self.complete_delayed(tp, env);
            }
            if rose && matches!(taken_in, TakenIn::Nothing) {
                taken_in = TakenIn::Rose;
            }
        }
        taken_in
    }

    /// Records the time of a follower's fetch in its session. For idle partitions, updating the leader's state is
    /// deferred until that state is read.
    fn hear(&mut self, fetch: &DelayedFetch, follower: BrokerId, found: &[Found], env: &Env<'_>) {
        self.fetch_sessions.hear(follower, fetch.context, found, env.wall);
        if self.config.rack_aware_reads {
            self.take_in_heard();
        }
    }
}

/// Returns whether a fetch need not wait: it has an error, a divergence, enough bytes, or a reason to respond at once.
fn is_complete(fetch: &DelayedFetch, found: impl Iterator<Item = Found>) -> bool {
    let request = &fetch.request;
    let mut wanted = u64::from(request.min_bytes);
    let mut enough = wanted == 0 || request.max_wait == Micros::ZERO || fetch.asked.partitions.is_empty();
    for found in found {
        if enough {
            break;
        }
        match found.look {
            Ok(look) if look.diverging.is_none() && !look.hurries => {
                wanted = wanted.saturating_sub(look.bytes);
                enough = wanted == 0;
            }
            _ => enough = true,
        }
    }
    enough
}

/// The effect of updating a follower's position.
enum TakenIn {
    /// No effect on the fetch itself.
    Nothing,
    /// The high watermark of at least one partition advanced.
    Rose,
    /// An ISR write has locked this partition, and the fetch must wait for it.
    Locked(TopicPartition),
}
