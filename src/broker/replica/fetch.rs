//! Followers and consumers read (`ReplicaManager.fetchMessages`, `Partition.readRecords`, `DelayedFetch`).
//!
//! 1. Each partition is looked at: an error, a divergence (KIP-595), or what can be read. A follower reads up to the
//!    leader's log end, a consumer up to the high watermark, or up to the last stable offset if it wants committed records
//!    alone. Then it is told of the aborted transactions that it is sent records of.
//! 2. The answer goes out at once if there is an error or a divergence, if there are `min_bytes`, if nobody wants to wait,
//!    or if the rule `stale-high-watermark` says so. It carries the high watermark *before* this fetch: a follower learns
//!    of what it has made committed with its next one.
//! 3. A follower's fetch offset tells the leader how far its log goes ([`super::leader`]): it may enter the ISR, and the
//!    high watermark may rise, which answers others. It tells where that log starts, too ([`super::delete_records`]).
//! 4. Otherwise the request waits: for records, for the high watermark, for the end of leadership, or until `max_wait`.
//!    What it is answered then is read anew; the follower's position is not taken in a second time.
//!
//! Bytes (KIP-74): batches come whole, up to the request's, the broker's (KIP-541) and the partition's bound; the first
//! batch of the first partition that has one comes even if it is larger. What the bounds leave room for is filled with the
//! beginning of the next batch, which a consumer throws away: a slow link carries it all the same. (Followers' answers do
//! without.)
//!
//! A consumer of 0.10.2 is given message format v1 ([`crate::log::conversion`]), converted after the bytes were counted.
//!
//! A consumer that stands in another rack than its leader may be named a replica to read from instead (KIP-392, rule
//! `preferred-replica`): no records then. Any replica serves a consumer that is new enough, named or not (rule
//! `follower-reads`).
//!
//! A replica that the leader does not know to be assigned is refused, or sent nothing (rule `unassigned-replica`).
//!
//! A request of a fetch session is made whole first, and what is no news is taken out of its answer
//! (`fetch_sessions.rs`).
//!
//! Left out: throttling. The high watermark is looked at only if the follower's position has moved, as from 2.4 on
//! (KAFKA-8841).

use crate::broker::fetch_sessions::{Asked, FetchContext, FetchSession};
use crate::broker::partition::Partition;
use crate::broker::purgatory::Delayed;
use crate::broker::replica_manager::{Blocked, ReplicaManager};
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

/// A fetch, parked or not.
#[derive(Clone, Debug)]
pub(in crate::broker) struct DelayedFetch {
    reply_to: ReplyTo,
    from: NodeId,
    version: i16,
    /// Without its partitions.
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
    /// The follower that asks.
    fn follower(&self) -> Option<BrokerId> {
        (self.request.replica.0 >= 0).then_some(self.request.replica)
    }
}

/// What a fetch finds of one of its partitions. Those that are settled in its session are not looked at.
#[derive(Copy, Clone, Debug)]
pub(in crate::broker) struct Found {
    /// Where the partition stands in the request.
    pub place: usize,
    /// What a look at it shows, or that it may not be read.
    pub look: Result<Look, KafkaError>,
}

/// What a look at a partition shows.
#[derive(Copy, Clone, Debug)]
pub(in crate::broker) struct Look {
    log_start: Offset,
    high_watermark: Offset,
    log_end: Offset,
    /// Up to where this asker may read.
    limit: Offset,
    /// Where the asker's log leaves this one.
    diverging: Option<DivergingEpoch>,
    /// Whether that is the last stable offset: who asks wants committed records alone.
    committed_only: bool,
    /// Bytes that can be read, none beyond what the asker takes.
    bytes: u64,
    /// The answer should not wait, because of the high watermark, a nearer replica, or a read of an older segment.
    hurries: bool,
    /// A follower that is not assigned: it is sent nothing, or the whole request is refused.
    stranger: bool,
    /// A follower outside the ISR: each fetch may bring it in, and the high watermark depends on when it was last there.
    outside: bool,
    /// A nearer replica that the asker should read from: it is sent nothing.
    preferred: Option<BrokerId>,
    /// Whether its session has told the asker all this: then it is left out of the answer.
    told: bool,
}

impl Found {
    /// Whether an answer may leave the partition out.
    fn is_told(&self) -> bool {
        self.look.is_ok_and(|look| look.told)
    }
}

impl Look {
    /// Whether nothing will come of it until the partition changes.
    pub fn is_settled(&self) -> bool {
        self.told && !self.hurries && !self.outside
    }

    /// High watermark and log start, if that is all that there is to tell.
    fn quiet(self, asked: &FetchPartition) -> Option<(Offset, Offset)> {
        let has_more = self.stranger || self.diverging.is_some() || self.preferred.is_some();
        let is_quiet = !has_more && asked.fetch_offset >= self.limit;
        is_quiet.then_some((self.high_watermark, self.log_start))
    }
}

impl ReplicaManager {
    /// A follower or a consumer reads. Replies itself, now or later.
    pub fn on_fetch(
        &mut self,
        reply_to: ReplyTo,
        from: NodeId,
        version: i16,
        mut request: FetchRequest,
        env: &mut Env<'_>,
    ) {
        // Whoever waits for more than there may be waits for that.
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

    /// `may_propose`: whether it may change an ISR.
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
        // Read before the follower's position is taken in.
        let refused = self.refused_as_a_whole(&found);
        let answer = match refused {
            Some((_, error)) => Some(self.refuse_all(&fetch, error, env)),
            None => is_complete(&fetch, found.iter().copied()).then(|| self.read(&fetch, &found, env)),
        };
        // Which replica is the nearest may change though no replica does.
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

    /// A fetch of which nothing comes: neither side has changed since the last one.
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

    /// Whether there is nothing to tell of any partition that a fetch asks for.
    fn is_settled(&self, fetch: &DelayedFetch, env: &Env<'_>) -> bool {
        let session = self.fetch_sessions.at_request(fetch.context);
        env.marks.is_empty() && session.is_some_and(FetchSession::is_settled)
    }

    /// Looks at the fetches that wait for a partition.
    pub(in crate::broker) fn complete_fetches(&mut self, tp: TopicPartition, env: &mut Env<'_>) {
        for id in self.fetches.watching(tp) {
            if self.may_be_answered(self.fetches.get(id), tp, env) {
                let fetch = self.fetches.take(id);
                self.answer_fetch(&fetch, env);
            }
        }
    }

    /// Answers with what there is now.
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

    /// What there is of each partition of a fetch that may have something to tell. To be given back to `looks`.
    fn find_all(&mut self, fetch: &DelayedFetch, env: &Env<'_>) -> Vec<Found> {
        let mut found = self.looks.pop().unwrap_or_default();
        let session = self.fetch_sessions.at_request(fetch.context);
        found.extend(self.places(fetch, session, env).map(|place| self.find(fetch, session, place)));
        found
    }

    /// Where the partitions stand in a fetch that may have something to tell.
    fn places(
        &self,
        fetch: &DelayedFetch,
        session: Option<&FetchSession>,
        env: &Env<'_>,
    ) -> impl Iterator<Item = usize> {
        let places = 0..fetch.asked.partitions.len();
        places.filter(move |place| session.is_none_or(|session| session.may_tell(*place, env.marks)))
    }

    /// What there is of the partition in one place of a fetch.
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
            // Another session may have to make way.
            self.take_in_heard();
        }
        let asked = (fetch.request.replica, &**fetch.asked.partitions);
        self.fetch_sessions.prune(fetch.context, asked, &mut answer, env);
        self.reply(fetch.reply_to, answer, env);
    }

    /// Whether a parked fetch need not wait any more. The partition that has changed is looked at first: it is nearly
    /// always the one that decides.
    fn may_be_answered(&self, fetch: &DelayedFetch, changed: TopicPartition, env: &Env<'_>) -> bool {
        let session = self.fetch_sessions.at_request(fetch.context);
        let is_changed = |place: &usize| fetch.asked.partitions[*place].partition == changed;
        let first = self.places(fetch, session, env).filter(is_changed);
        let others = self.places(fetch, session, env).filter(|place| !is_changed(place));
        is_complete(fetch, first.chain(others).map(|place| self.find(fetch, session, place)))
    }

    /// What a partition has for this asker. Every reason to refuse is here.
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
        // A read stays within one segment, so waiting cannot add bytes to one of an older segment (`DelayedFetch`).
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

    /// A replica in a consumer's rack, if this leader should name one (`findPreferredReadReplica`).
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

    /// Where the asker's log leaves this one, if it tells the epoch of its last record (KIP-595).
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

    /// The first partition whose asker is unknown, if the whole request fails for that (rule `unassigned-replica`).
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

    /// Reads everything that is asked for, and leaves out what is known.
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
        // Versions as old as that know no sessions: nothing was left out.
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

    /// What there is room for of the batch behind these.
    fn cut_off(&self, asked: &FetchPartition, look: &Look, read: &[RecordBatch], max_bytes: u32) -> u64 {
        let whole: u64 = read.iter().map(RecordBatch::size).sum();
        let left = u64::from(max_bytes).saturating_sub(whole);
        // Most answers bring all there is.
        if left == 0 || look.bytes <= whole {
            return 0;
        }
        let next = read.last().map_or(asked.fetch_offset, |batch| batch.header.next_offset());
        let partition = self.partitions.get(asked.partition).expect("looked at");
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
        let partition = self.partitions.get(asked.partition).expect("looked at");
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
                let log = &self.partitions.get(asked.partition).expect("looked at").log;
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

    /// A follower's fetch tells how far its log goes.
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
                // The high watermark is looked at when the write is done.
                taken_in = TakenIn::Locked(tp);
                continue;
            }
            let rose = moved && self.raise_high_watermark(tp, env);
            // Both, as Kafka does, if one of them has risen.
            if rose || low_watermark.is_some_and(|before| self.low_watermark(tp) > before) {
                self.complete_delayed(tp, env);
            }
            if rose && matches!(taken_in, TakenIn::Nothing) {
                taken_in = TakenIn::Rose;
            }
        }
        taken_in
    }

    /// A follower is there. Where nothing has changed on either side, that is written down when somebody wants to know.
    fn hear(&mut self, fetch: &DelayedFetch, follower: BrokerId, found: &[Found], env: &Env<'_>) {
        self.fetch_sessions.hear(follower, fetch.context, found, env.wall);
        if self.config.rack_aware_reads {
            self.take_in_heard();
        }
    }
}

/// Whether there is no reason to wait: an error, a divergence, something that should not be kept back, or enough bytes.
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

/// What a follower's position has brought about.
enum TakenIn {
    /// Nothing that the fetch itself has to care about.
    Nothing,
    /// A high watermark rose.
    Rose,
    /// An ISR is being written: the fetch waits for this partition.
    Locked(TopicPartition),
}
