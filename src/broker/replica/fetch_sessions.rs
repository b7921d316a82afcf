//! Incremental fetch sessions, which let both sides omit unchanged partitions (`FetchManager`, `FetchSessionCache`,
//! KIP-227).
//!
//! 1. A full fetch request closes the session that it names. Unless the request's epoch is -1, the broker creates a new
//!    session if the cache has room. The cache size is `max.incremental.fetch.session.cache.slots`.
//! 2. An incremental request lists the partitions that were added, changed or removed. The broker then reads all
//!    partitions of the session. It refuses a request with the wrong epoch or an unknown session. A restart loses all
//!    sessions.
//! 3. A response omits partitions that have no records, no error, and an unchanged high watermark and log start offset.
//! 4. Partitions are read in session order. A partition that returned records moves to the end (rule `session-order`).
//! 5. From 2.5 on, every fetch checks each partition's leader epoch again (rule `session-epochs`).
//!
//! If the cache is full, a new session can evict:
//!
//! - A session that has been unused for two minutes.
//! - A consumer's session, if the new session is a follower's.
//! - A smaller session that is more than two minutes old.
//!
//! Left out:
//!
//! - Up to 2.4, Kafka can evict active sessions as unused (KAFKA-9137).
//! - From 3.8 on, Kafka has eight caches, each with an eighth of the slots (KAFKA-9401).

use super::fetch_read::CheckedPartition;
use crate::collections::{SharedSort, SortedMap};
use crate::config::BrokerConfig;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Offset, TopicPartition};
use crate::messages::Message;
use crate::messages::fetch::{FetchMetadata, FetchPartition, FetchRequest, FetchResponse, FetchedPartition};
use crate::node::{Entropy, Env, Purpose};
use crate::partition_map::PartitionMap;
use crate::rules::Rules;
use crate::rules::leader::session_epochs::SessionEpochs;
use crate::rules::leader::session_order::SessionOrder;
use crate::safety::ReplicaCheck;
use crate::time::{Micros, Time, Timestamp};
use std::sync::Arc;

/// The time after which a session may be evicted (`MIN_INCREMENTAL_FETCH_SESSION_EVICTION_MS`).
const EVICTION_AGE: Micros = Micros::from_millis(120_000);

/// The first Fetch version that identifies topics by id (KIP-516).
const HAS_TOPIC_IDS: i16 = 13;

/// The partition numbers that are small enough to be used as array indexes.
const DENSE_PARTITIONS: std::ops::Range<i32> = 0..256;

/// The most partitions in a consumer's session. A session that grows beyond this limit is closed. Kafka has no limit.
const MOST_PARTITIONS: usize = 20_000;

/// A broker's cache of fetch sessions.
///
/// Most partitions have nothing new on most fetches, so the simulator uses two optimizations:
///
/// 1. A session marks a partition with nothing new as *idle*, and later fetches skip that partition. The mark is
///    removed when the replica changes, or when a Fetch request changes the partition's fetch parameters.
/// 2. A follower's fetch of idle partitions only stores the fetch time in the session. Copying that time to the
///    leader's state for each partition is *deferred* until the time is needed ([`FetchSessions::take_deferred`]).
#[derive(Clone, Debug)]
pub(in crate::broker) struct FetchSessions {
    /// The sessions, by session id.
    sessions: SortedMap<i32, FetchSession>,
    readers: Readers,
    /// The fetch sessions that hold a follower's last fetch time which has not been copied to the leader's state for
    /// each partition yet. Each entry is (follower id, session id).
    deferred: Vec<(BrokerId, i32)>,
    /// The maximum number of sessions.
    slots: usize,
    epochs: SessionEpochs,
    order: SessionOrder,
}

#[derive(Clone, Debug)]
pub(super) struct FetchSession {
    /// Whether the session belongs to a follower, which may evict a consumer's session.
    is_privileged: bool,
    /// Whether the request that created the session identified topics by id.
    uses_topic_ids: bool,
    created: Time,
    last_used: Time,
    /// The session epoch that the next request must have.
    epoch: i32,
    partitions: Vec<CachedPartition>,
    /// Whether no partition of the fetch session has anything new to return.
    idle: bool,
    /// A cached list of the fetch session's partitions and their fetch parameters. The next Fetch request reuses this
    /// list, unless that request adds, changes or removes a partition.
    requested: Option<Arc<Vec<FetchPartition>>>,
    /// The partitions that a Fetch request of this session watches while it waits in the purgatory. These are all
    /// partitions of the session, in no particular order.
    watched: Arc<[TopicPartition]>,
    /// The number of Fetch requests that a follower has sent in this fetch session. The field `last_fetch_time` holds
    /// the time of the most recent request.
    requests: u32,
    last_fetch_time: Timestamp,
}

/// A partition in a fetch session: the requested values, and the offsets that were last sent to the fetcher.
#[derive(Clone, Debug)]
struct CachedPartition {
    requested: FetchPartition,
    high_watermark: Offset,
    log_start: Offset,
    moves_to_end: bool,
    /// Whether the partition has nothing new to return.
    idle: bool,
    /// Whether the requested topic id has been resolved to the topic's name, which the session then keeps.
    is_resolved: bool,
    /// The session's count of Fetch requests at the time when the follower's last fetch time was last copied to the
    /// leader's state for this partition. If the count has grown since, the session holds a newer fetch time.
    applied_requests: u32,
}

/// The partitions that a fetch reads. For an incremental fetch, these are all partitions of its session.
#[derive(Clone, Debug)]
pub(in crate::broker) struct RequestedPartitions {
    pub partitions: Arc<Vec<FetchPartition>>,
    /// The partitions that an incremental Fetch request watches while it waits in the purgatory. Later requests of the
    /// same fetch session share this list. `None` for a full fetch.
    pub standing: Option<Arc<[TopicPartition]>>,
}

impl RequestedPartitions {
    fn once(partitions: Vec<FetchPartition>) -> RequestedPartitions {
        RequestedPartitions { partitions: Arc::new(partitions), standing: None }
    }
}

/// How a Fetch request uses a fetch session (`FetchContext`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(in crate::broker) enum FetchContext {
    /// A full fetch that creates no session.
    Sessionless,
    /// A full fetch that creates a session.
    Full,
    /// An incremental fetch, with the session id and epoch from the request.
    Incremental(FetchMetadata),
}

impl FetchContext {
    /// Returns the empty response to a fetch that a client quota throttles. No fetch session is created or changed.
    pub(super) fn throttled_response(self) -> FetchResponse {
        let session = match self {
            FetchContext::Incremental(metadata) => metadata.session,
            FetchContext::Sessionless | FetchContext::Full => FetchMetadata::NO_SESSION,
        };
        FetchResponse { session, ..FetchResponse::of(Vec::new()) }
    }
}

impl FetchSessions {
    /// Creates an empty session cache.
    pub fn new(config: &BrokerConfig, rules: &Rules) -> FetchSessions {
        FetchSessions {
            sessions: SortedMap::new(),
            readers: Readers::default(),
            deferred: Vec::new(),
            slots: config.fetch_sessions as usize,
            epochs: rules.session_epochs,
            order: rules.session_order,
        }
    }

    /// Updates a fetch session from a Fetch request, and returns all partitions that the broker must read. The list of
    /// partitions is removed from `request`.
    ///
    /// # Errors
    /// If the fetch session is unknown, if the request has the wrong session epoch, or if a consumer switches between
    /// topic names and topic ids.
    pub fn resolve(
        &mut self,
        request: &mut FetchRequest,
        version: i16,
        now: Time,
    ) -> Result<(FetchContext, RequestedPartitions), ErrorCode> {
        let Some(metadata) = request.session.filter(|metadata| !metadata.is_full()) else {
            let context = match request.session {
                Some(metadata) => {
                    self.end(metadata.session);
                    match metadata.epoch {
                        FetchMetadata::FINAL_EPOCH => FetchContext::Sessionless,
                        _ => FetchContext::Full,
                    }
                }
                None => FetchContext::Sessionless,
            };
            return Ok((context, RequestedPartitions::once(std::mem::take(&mut request.partitions))));
        };
        let session =
            self.sessions.get_mut(&metadata.session).ok_or(ErrorCode::FETCH_SESSION_ID_NOT_FOUND)?;
        if ReplicaCheck::FetchSessionEpoch.decides(session.epoch != metadata.epoch) {
            return Err(ErrorCode::INVALID_FETCH_SESSION_EPOCH);
        }
        if !session.is_privileged && session.uses_topic_ids != (version >= HAS_TOPIC_IDS) {
            return Err(ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR);
        }
        let listed = std::mem::take(&mut request.partitions);
        if !listed.is_empty() || !request.forgotten.is_empty() {
            let before = session.partitions.len();
            (session.idle, session.requested) = (false, None);
            for requested in listed.iter().copied() {
                let requested = self.epochs.remembered(requested);
                match session
                    .partitions
                    .iter_mut()
                    .find(|known| known.requested.partition == requested.partition)
                {
                    Some(known) => {
                        known.is_resolved &= known.requested.topic_id == requested.topic_id;
                        (known.requested, known.idle) = (requested, false);
                    }
                    None => {
                        let applied_requests = session.requests;
                        session
                            .partitions
                            .push(CachedPartition { applied_requests, ..CachedPartition::new(requested) });
                        self.readers.add(requested.partition, metadata.session);
                    }
                }
            }
            let forgets = !request.forgotten.is_empty();
            if forgets {
                session.partitions.retain(|known| !request.forgotten.contains(&known.requested.partition));
                request.forgotten.iter().for_each(|gone| self.readers.remove(*gone, metadata.session));
            }
            if session.partitions.len() > MOST_PARTITIONS && !session.is_privileged {
                self.end(metadata.session);
                return Err(ErrorCode::FETCH_SESSION_ID_NOT_FOUND);
            }
            if forgets || session.partitions.len() != before {
                session.watched = session.partitions.iter().map(|known| known.requested.partition).collect();
            }
        }
        if session.partitions.is_empty() {
            // The partitions that the request both lists and removes are read once more.
            self.end(metadata.session);
            return Ok((FetchContext::Sessionless, RequestedPartitions::once(listed)));
        }
        session.last_used = now;
        session.epoch = metadata.next().epoch;
        let listed = || Arc::new(session.partitions.iter().map(|known| known.requested).collect());
        let partitions = Arc::clone(session.requested.get_or_insert_with(listed));
        let requested = RequestedPartitions { partitions, standing: Some(Arc::clone(&session.watched)) };
        Ok((FetchContext::Incremental(metadata), requested))
    }

    /// Returns the size that a response has after [`FetchSessions::prune`], without changing the session.
    pub fn pruned_size(&self, context: FetchContext, response: &FetchResponse) -> u64 {
        let Some(session) = self.at_request(context) else { return response.wire_size() };
        let mut pruned = response.clone();
        session.clone().prune(&mut pruned, self.order);
        pruned.wire_size()
    }

    /// Removes unchanged partitions from a response and sets its session id. Creates the session for a full fetch.
    pub fn prune(
        &mut self,
        context: FetchContext,
        (replica, requested): (BrokerId, &[FetchPartition]),
        version: i16,
        response: &mut FetchResponse,
        env: &mut Env<'_>,
    ) {
        match context {
            FetchContext::Sessionless => {}
            FetchContext::Full => {
                let is_privileged = replica.0 >= 0;
                let size = response.partitions.len();
                if self.sessions.len() >= self.slots && !self.try_evict(is_privileged, size, env.now) {
                    return;
                }
                let pairs = requested.iter().zip(&response.partitions);
                let partitions = pairs.map(|(requested, fetched)| {
                    let mut cached = CachedPartition::new(self.epochs.remembered(*requested));
                    cached.record_sent(fetched);
                    cached
                });
                let partitions: Vec<CachedPartition> = partitions.collect();
                response.session = self.new_id(env.entropy);
                for known in &partitions {
                    self.readers.add(known.requested.partition, response.session);
                }
                let session = FetchSession {
                    is_privileged,
                    uses_topic_ids: version >= HAS_TOPIC_IDS,
                    created: env.now,
                    last_used: env.now,
                    epoch: FetchMetadata::INITIAL.next().epoch,
                    watched: partitions.iter().map(|known| known.requested.partition).collect(),
                    partitions,
                    idle: false,
                    requested: None,
                    requests: 0,
                    last_fetch_time: Timestamp(0),
                };
                self.sessions.insert(response.session, session);
            }
            FetchContext::Incremental(metadata) => {
                response.session = metadata.session;
                // Skip the session update if the fetch session was evicted while this fetch was waiting. Also skip it
                // if the session has received a newer request, which happens when the fetcher reconnects.
                let session = self.sessions.get_mut(&metadata.session);
                let Some(session) = session.filter(|session| session.epoch == metadata.next().epoch) else {
                    return;
                };
                session.prune(response, self.order);
            }
        }
    }

    /// Returns the number of partitions in a fetch session.
    pub(in crate::broker) fn size_of(&self, id: i32) -> Option<usize> {
        Some(self.sessions.get(&id)?.partitions.len())
    }

    fn end(&mut self, id: i32) {
        let Some(session) = self.sessions.remove(&id) else { return };
        if cfg!(feature = "slow-assertions") {
            assert!(
                self.deferred.iter().all(|(_, session)| *session != id),
                "fetch session {id} has a deferred fetch time"
            );
        }
        session.partitions.iter().for_each(|known| self.readers.remove(known.requested.partition, id));
    }

    /// Marks the partitions without new data as idle, so that later fetches in this fetch session can skip them.
    /// `checked` says what the current Fetch request can read from each partition.
    pub fn update_idle(&mut self, context: FetchContext, checked: &[CheckedPartition]) {
        let Some(session) = self.at_request_mut(context) else { return };
        for checked in checked {
            session.partitions[checked.index].idle = checked.state.is_ok_and(|state| state.is_idle());
        }
        session.idle = session.partitions.iter().all(|known| known.idle);
    }

    /// Clears the idle mark of these partitions in all fetch sessions, because their replicas have changed. The next
    /// fetch then checks them for new data instead of skipping them.
    pub fn have_changed(&mut self, replicas: &[TopicPartition]) {
        for replica in replicas {
            for id in self.readers.get(*replica).into_iter().flatten() {
                let session = self.sessions.get_mut(id).expect("`readers` lists only existing sessions");
                let mut known = session.partitions.iter_mut();
                if let Some(known) = known.find(|known| known.requested.partition == *replica) {
                    (known.idle, session.idle) = (false, false);
                }
            }
        }
    }

    /// Returns the fetch session of an incremental Fetch request. Returns `None` if the session was removed or has
    /// already received a newer request.
    #[inline]
    pub(super) fn at_request(&self, context: FetchContext) -> Option<&FetchSession> {
        let FetchContext::Incremental(metadata) = context else { return None };
        let session = self.sessions.get(&metadata.session);
        session.filter(|session| session.epoch == metadata.next().epoch)
    }

    fn at_request_mut(&mut self, context: FetchContext) -> Option<&mut FetchSession> {
        let FetchContext::Incremental(metadata) = context else { return None };
        let session = self.sessions.get_mut(&metadata.session);
        session.filter(|session| session.epoch == metadata.next().epoch)
    }

    /// Returns whether a follower's new fetch time may overwrite the previous one in its fetch session.
    ///
    /// Returns false if the previous fetch time is in another session, or if the clock has gone backwards. The caller
    /// must then first copy the previous time to the follower state that the leader keeps for each partition.
    pub fn may_defer(&self, follower: BrokerId, context: FetchContext, now: Timestamp) -> bool {
        let session = self.at_request(context).filter(|session| session.last_fetch_time <= now);
        let is_same = |id: &i32| {
            let other = self.sessions.get(id);
            session.zip(other).is_some_and(|(session, other)| std::ptr::eq(session, other))
        };
        self.deferred.iter().all(|(broker, id)| *broker != follower || is_same(id))
    }

    /// Stores the time of a follower's fetch in its fetch session. The time is copied to the leader's state for each
    /// partition later. The partitions in `checked` need no copy, because this fetch updates their state directly.
    pub fn defer_fetch_time(
        &mut self,
        follower: BrokerId,
        context: FetchContext,
        checked: &[CheckedPartition],
        now: Timestamp,
    ) {
        let Some(session) = self.at_request_mut(context) else { return };
        session.requests = session.requests.wrapping_add(1);
        session.last_fetch_time = now;
        for checked in checked {
            session.partitions[checked.index].applied_requests = session.requests;
        }
        if checked.len() < session.partitions.len()
            && let FetchContext::Incremental(FetchMetadata { session, .. }) = context
            && !self.deferred.iter().any(|(_, id)| *id == session)
        {
            self.deferred.push((follower, session));
        }
    }

    /// Returns the follower's last fetch time from its fetch session. Returns `None` if the leader's state for the
    /// partition already has that time. `index` is the partition's position in the session.
    #[inline]
    pub fn deferred_time_at(&self, context: FetchContext, index: usize) -> Option<Timestamp> {
        let session = self.at_request(context)?;
        (session.partitions[index].applied_requests != session.requests).then_some(session.last_fetch_time)
    }

    /// Returns whether any follower's last fetch time must still be copied from its fetch session to the leader's
    /// per-partition state.
    #[inline]
    pub fn has_deferred(&self) -> bool {
        !self.deferred.is_empty()
    }

    /// Removes and returns the followers' last fetch times that are so far stored only in the fetch sessions, as
    /// (partition, follower, time). The caller must store each time in the leader's state for that partition and
    /// follower.
    pub fn take_deferred(&mut self) -> Vec<(TopicPartition, BrokerId, Timestamp)> {
        let mut all = Vec::new();
        for (follower, id) in std::mem::take(&mut self.deferred) {
            let Some(session) = self.sessions.get_mut(&id) else { continue };
            let (requests, at) = (session.requests, session.last_fetch_time);
            let late = session.partitions.iter_mut().filter(|known| known.applied_requests != requests);
            all.extend(late.map(|known| {
                known.applied_requests = requests;
                (known.requested.partition, follower, at)
            }));
        }
        all
    }

    /// Returns the follower's last fetch time from its fetch session. Returns `None` if the leader's state for
    /// `partition` already has that time.
    pub fn deferred_time_of(&self, partition: TopicPartition, follower: BrokerId) -> Option<Timestamp> {
        let of_follower = self.deferred.iter().filter(|(broker, _)| *broker == follower);
        of_follower.filter_map(|(_, id)| self.sessions.get(id)).find_map(|session| {
            let is_late = |known: &CachedPartition| known.applied_requests != session.requests;
            let known = session.partitions.iter().find(|known| known.requested.partition == partition);
            known.is_some_and(is_late).then_some(session.last_fetch_time)
        })
    }

    /// Generates an unused, positive session id.
    fn new_id(&self, entropy: &mut dyn Entropy) -> i32 {
        loop {
            let id = (entropy.draw(Purpose::FetchSession) as i32) & i32::MAX;
            if id != FetchMetadata::NO_SESSION && !self.sessions.contains_key(&id) {
                return id;
            }
        }
    }

    /// Makes room for a new fetch session with `size` partitions, by evicting a session of lower priority (`tryEvict`).
    /// Returns whether a session was evicted.
    fn try_evict(&mut self, is_privileged: bool, size: usize, now: Time) -> bool {
        let least_recent = self.sessions.iter().min_by_key(|(id, session)| (session.last_used, **id));
        let least_recent = least_recent
            .filter(|(_, session)| now.since(session.last_used) > EVICTION_AGE)
            .map(|(id, _)| *id);
        let evictable = least_recent.or_else(|| {
            let worth = |session: &FetchSession| (session.is_privileged, session.partitions.len());
            let evictable = |session: &FetchSession| {
                now.since(session.created) > EVICTION_AGE || is_privileged && !session.is_privileged
            };
            let candidates = self.sessions.iter().filter(|(_, session)| evictable(session));
            let (id, least) = candidates.min_by_key(|(id, session)| (worth(session), **id))?;
            (worth(least) < (is_privileged, size)).then_some(*id)
        });
        evictable.inspect(|id| self.end(*id)).is_some()
    }
}

impl FetchSession {
    /// Returns whether no partition of the fetch session has anything new to return.
    pub fn is_idle(&self) -> bool {
        self.idle
    }

    /// Returns whether a partition may have new data to return in this fetch session. `index` is the partition's
    /// position in the session. `changing` lists the partitions that the broker has modified while handling the current
    /// request or timeout.
    #[inline]
    pub fn may_have_changed(&self, index: usize, changing: &[TopicPartition]) -> bool {
        let known = &self.partitions[index];
        !known.idle || changing.contains(&known.requested.partition)
    }

    /// Returns whether the fetch session has already sent a partition's current high watermark and log start offset
    /// (`now`) to the fetcher. `index` is the partition's position in the session.
    pub fn has_sent(&self, index: usize, now: (Offset, Offset)) -> bool {
        let known = &self.partitions[index];
        (known.high_watermark, known.log_start) == now
    }

    /// Returns whether an earlier request has resolved the topic id of the partition at position `index`.
    pub fn is_resolved(&self, index: usize) -> bool {
        self.partitions[index].is_resolved
    }

    /// Removes from a Fetch response each partition that has nothing new since the previous response in this fetch
    /// session. The caller may already have omitted some of these partitions.
    fn prune(&mut self, response: &mut FetchResponse, order: SessionOrder) {
        if response.partitions.is_empty() {
            return;
        }
        self.partitions.iter_mut().for_each(|known| known.moves_to_end = false);
        let mut known = self.partitions.iter_mut();
        let mut moves = false;
        response.partitions.retain(|fetched| {
            let known = known.find(|known| known.requested.partition == fetched.partition);
            let known = known.expect("a response lists partitions in session order");
            let has_changed = known.record_sent(fetched);
            known.moves_to_end = has_changed && order.goes_last(!fetched.records.is_empty());
            moves |= known.moves_to_end;
            has_changed
        });
        if moves {
            self.partitions.shared_sort_by_key(|known| known.moves_to_end);
            self.requested = None;
        }
    }
}

impl CachedPartition {
    fn new(requested: FetchPartition) -> CachedPartition {
        CachedPartition {
            requested,
            high_watermark: Offset::NONE,
            log_start: Offset::NONE,
            moves_to_end: false,
            idle: false,
            is_resolved: false,
            applied_requests: 0,
        }
    }

    /// Stores the high watermark and log start offset that a Fetch response has for this partition
    /// (`maybeUpdateResponseData`). Returns whether an incremental response must include the partition.
    ///
    /// An error has no high watermark. The first response after an error therefore counts as a change, and includes the
    /// partition.
    fn record_sent(&mut self, fetched: &FetchedPartition) -> bool {
        let log_start = fetched.log_start_offset.unwrap_or(Offset::NONE);
        let moved = (self.high_watermark, self.log_start) != (fetched.high_watermark, log_start);
        (self.high_watermark, self.log_start) = (fetched.high_watermark, log_start);
        self.is_resolved |= fetched.error.is_none();
        moved
            || !fetched.records.is_empty()
            || fetched.error.is_some()
            || fetched.preferred_replica.is_some()
            || fetched.diverging_epoch.is_some()
    }
}

/// The ids of the fetch sessions that contain each partition. They are notified when the partition changes.
#[derive(Clone, Default, Debug)]
struct Readers {
    /// The session ids for partitions whose numbers are small enough to be array indexes (`DENSE_PARTITIONS`).
    dense: PartitionMap<Vec<i32>>,
    /// The session ids for partitions outside `DENSE_PARTITIONS`. A session can contain any partition number, because
    /// the partition need not exist.
    sparse: SortedMap<TopicPartition, Vec<i32>>,
}

impl Readers {
    #[inline]
    fn get(&self, partition: TopicPartition) -> Option<&Vec<i32>> {
        self.dense.get(partition).or_else(|| self.sparse.get(&partition))
    }

    fn add(&mut self, partition: TopicPartition, session: i32) {
        match DENSE_PARTITIONS.contains(&partition.partition) {
            true => self.dense.get_or_insert_with(partition, Vec::new).push(session),
            false => self.sparse.entry(partition).or_default().push(session),
        }
    }

    fn remove(&mut self, partition: TopicPartition, session: i32) {
        if let Some(ids) = self.dense.get_mut(partition).or_else(|| self.sparse.get_mut(&partition)) {
            ids.retain(|id| *id != session);
            if ids.is_empty() {
                self.dense.remove(partition);
                self.sparse.remove(&partition);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::TestEnv;

    /// Sends a full fetch for this many partitions, and returns the id of the new session, if one is created.
    fn open_session(
        sessions: &mut FetchSessions,
        replica: i32,
        partitions: i32,
        env: &mut TestEnv,
    ) -> Option<i32> {
        let requested = |partition| FetchPartition {
            topic_id: None,
            partition: TopicPartition::new("t", partition),
            fetch_offset: Offset(0),
            log_start_offset: None,
            max_bytes: 1,
            current_leader_epoch: None,
            last_fetched_epoch: None,
        };
        let fetched = |partition| FetchedPartition {
            last_stable_offset: None,
            aborted: Vec::new(),
            partition: TopicPartition::new("t", partition),
            error: None,
            high_watermark: Offset(0),
            log_start_offset: None,
            diverging_epoch: None,
            preferred_replica: None,
            current_leader: None,
            snapshot: None,
            records: Vec::new(),
        };
        let mut request = FetchRequest {
            cluster_id: None,
            isolation: Default::default(),
            replica_epoch: None,
            replica: BrokerId(replica),
            max_wait: Micros::ZERO,
            min_bytes: 1,
            max_bytes: 1,
            rack: None,
            session: Some(FetchMetadata::INITIAL),
            partitions: (0..partitions).map(requested).collect(),
            forgotten: Vec::new(),
            directory: None,
        };
        let (context, requested) =
            sessions.resolve(&mut request, 12, env.now).expect("a full fetch is always accepted");
        let mut response = FetchResponse::of((0..partitions).map(fetched).collect());
        let requested = (request.replica, &**requested.partitions);
        sessions.prune(context, requested, 12, &mut response, &mut env.env());
        Some(response.session).filter(|session| *session != FetchMetadata::NO_SESSION)
    }

    #[test]
    fn eviction_depends_on_privilege_and_age() {
        // Each case tests whether a new fetch session evicts the one in a full cache. The tuple is (cached session, its
        // age in seconds, new session, whether the new session is created). A session is written as (replica id,
        // partition count).
        for (there, seconds, comes, finds_room) in [
            ((-1, 3), 0, (-1, 9), false),
            ((-1, 3), 0, (2, 1), true),
            ((2, 3), 0, (3, 9), false),
            ((2, 3), 0, (-1, 9), false),
            ((2, 3), 121, (-1, 1), true),
        ] {
            let mut env = TestEnv::new();
            let mut sessions = FetchSessions {
                sessions: SortedMap::new(),
                readers: Readers::default(),
                deferred: Vec::new(),
                slots: 1,
                epochs: SessionEpochs::Kept,
                order: SessionOrder::Given,
            };
            assert!(open_session(&mut sessions, there.0, there.1, &mut env).is_some());
            env.now += Micros::from_millis(seconds * 1000);
            let created = open_session(&mut sessions, comes.0, comes.1, &mut env).is_some();
            assert_eq!(created, finds_room, "{there:?} {seconds} s {comes:?}");
            assert_eq!(sessions.sessions.len(), 1);
        }
    }
}
