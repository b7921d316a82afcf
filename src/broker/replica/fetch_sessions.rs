//! What a broker remembers of those who fetch from it, so that neither side names a partition of which there is nothing new
//! (`FetchManager`, `FetchSessionCache`, KIP-227).
//!
//! 1. A request that names all its partitions ends the session that it came from, and begins one when it is answered, if
//!    there is room (`max.incremental.fetch.session.cache.slots`) and its epoch is not -1.
//! 2. A request of a session says what is new, what has changed and what is to be forgotten. The session then reads all
//!    that it knows. A request out of turn is refused, and so is one of an unknown session: all are after a restart.
//! 3. An answer leaves out what has no records, no error, and the same high watermark and log start as last time.
//! 4. The order of reading is that of the session. Who was given records comes last from then on (rule `session-order`).
//! 5. The leader epoch that a partition was asked for with is checked again each time from 2.5 on (rule `session-epochs`).
//!
//! Where there is no room, a session makes way that was idle for two minutes, or a consumer's for a follower's, or a smaller
//! one that is older than that.
//!
//! Left out: that up to 2.4 sessions count as idle which are not (KAFKA-9137), and that from 3.8 on there are eight caches, each
//! with an eighth of the room (KAFKA-9401); throttling.

use super::fetch::Found;
use crate::config::BrokerConfig;
use crate::error::KafkaError;
use crate::ids::{BrokerId, Offset, TopicPartition};
use crate::messages::fetch::{FetchMetadata, FetchPartition, FetchRequest, FetchResponse, FetchedPartition};
use crate::node::{Entropy, Env, Purpose};
use crate::partition_map::PartitionMap;
use crate::rules::Rules;
use crate::rules::session_epochs::SessionEpochs;
use crate::rules::session_order::SessionOrder;
use crate::time::{Micros, Time, Timestamp};
use std::collections::BTreeMap;
use std::sync::Arc;

/// `MIN_INCREMENTAL_FETCH_SESSION_EVICTION_MS`.
const IDLE: Micros = Micros::from_millis(120_000);

/// An upper bound on the number of partitions of one topic in a simulated cluster.
const MAX_PARTITIONS: i32 = 1 << 20;

/// The sessions of a broker.
///
/// A broker would look at each partition again and again, and nearly always in vain. So a session knows of which there was
/// nothing to tell: they are *settled* until that replica changes, or something else is asked of it. A request that finds
/// all of them settled says no more than that its follower is still there; even that is only written down for each partition
/// when somebody wants to know ([`FetchSessions::take_heard`]).
#[derive(Clone, Debug)]
pub(in crate::broker) struct FetchSessions {
    /// By id.
    sessions: BTreeMap<i32, FetchSession>,
    /// The sessions that read a partition.
    readers: PartitionMap<Vec<i32>>,
    /// The followers that were heard of and not written down, each with its session.
    heard: Vec<(BrokerId, i32)>,
    /// So many there may be.
    slots: usize,
    epochs: SessionEpochs,
    order: SessionOrder,
}

#[derive(Clone, Debug)]
pub(super) struct FetchSession {
    /// Of a follower: a consumer's session makes way for it.
    is_privileged: bool,
    created: Time,
    last_used: Time,
    /// Of its next request.
    epoch: i32,
    partitions: Vec<CachedPartition>,
    /// Whether all of them are settled.
    settled: bool,
    /// What its next request asks for, unless it says otherwise.
    asked: Option<Arc<Vec<FetchPartition>>>,
    /// Its partitions, in any order.
    watched: Arc<[TopicPartition]>,
    /// How many of its requests came, and when the last one did, as far as they tell that its follower is there.
    requests: u32,
    heard_at: Timestamp,
}

/// What a session reads, and what its fetcher was told of it last.
#[derive(Clone, Debug)]
struct CachedPartition {
    asked: FetchPartition,
    high_watermark: Offset,
    log_start: Offset,
    goes_last: bool,
    /// Whether there is nothing to tell of it.
    settled: bool,
    /// After how many requests the replica was told that its follower is there.
    heard: u32,
}

/// What a fetch asks for: all partitions of its session.
#[derive(Clone, Debug)]
pub(in crate::broker) struct Asked {
    pub partitions: Arc<Vec<FetchPartition>>,
    /// The partitions alone, if the next request will ask for the same.
    pub standing: Option<Arc<[TopicPartition]>>,
}

impl Asked {
    fn once(partitions: Vec<FetchPartition>) -> Asked {
        Asked { partitions: Arc::new(partitions), standing: None }
    }
}

/// How a fetch is to be answered (`FetchContext`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(in crate::broker) enum FetchContext {
    /// In full.
    Sessionless,
    /// In full, and with a session.
    Full,
    /// By what is new since the last answer; so the request said.
    Incremental(FetchMetadata),
}

impl FetchSessions {
    /// None yet.
    pub fn new(config: &BrokerConfig, rules: &Rules) -> FetchSessions {
        FetchSessions {
            sessions: BTreeMap::new(),
            readers: PartitionMap::default(),
            heard: Vec::new(),
            slots: config.fetch_sessions as usize,
            epochs: rules.session_epochs,
            order: rules.session_order,
        }
    }

    /// Finds out all that a request means to ask for, and takes it out.
    ///
    /// # Errors
    /// If its session is unknown or at another request.
    pub fn resolve(
        &mut self,
        request: &mut FetchRequest,
        now: Time,
    ) -> Result<(FetchContext, Asked), KafkaError> {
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
            return Ok((context, Asked::once(std::mem::take(&mut request.partitions))));
        };
        let session = self.sessions.get_mut(&metadata.session).ok_or(KafkaError::FetchSessionIdNotFound)?;
        if session.epoch != metadata.epoch {
            return Err(KafkaError::InvalidFetchSessionEpoch);
        }
        if !request.partitions.is_empty() || !request.forgotten.is_empty() {
            let before = session.partitions.len();
            (session.settled, session.asked) = (false, None);
            for asked in request.partitions.drain(..) {
                let asked = self.epochs.remembered(asked);
                match session.partitions.iter_mut().find(|known| known.asked.partition == asked.partition) {
                    Some(known) => (known.asked, known.settled) = (asked, false),
                    None => {
                        let heard = session.requests;
                        session.partitions.push(CachedPartition { heard, ..CachedPartition::new(asked) });
                        enter(&mut self.readers, asked.partition, metadata.session);
                    }
                }
            }
            let forgets = !request.forgotten.is_empty();
            if forgets {
                session.partitions.retain(|known| !request.forgotten.contains(&known.asked.partition));
                request.forgotten.iter().for_each(|gone| leave(&mut self.readers, *gone, metadata.session));
            }
            if forgets || session.partitions.len() != before {
                session.watched = session.partitions.iter().map(|known| known.asked.partition).collect();
            }
        }
        if session.partitions.is_empty() {
            self.end(metadata.session);
            return Ok((FetchContext::Sessionless, Asked::once(Vec::new())));
        }
        session.last_used = now;
        session.epoch = metadata.next().epoch;
        let listed = || Arc::new(session.partitions.iter().map(|known| known.asked).collect());
        let partitions = Arc::clone(session.asked.get_or_insert_with(listed));
        let asked = Asked { partitions, standing: Some(Arc::clone(&session.watched)) };
        Ok((FetchContext::Incremental(metadata), asked))
    }

    /// Takes out of an answer what its session has told before, and names the session.
    pub fn prune(
        &mut self,
        context: FetchContext,
        (replica, asked): (BrokerId, &[FetchPartition]),
        answer: &mut FetchResponse,
        env: &mut Env<'_>,
    ) {
        match context {
            FetchContext::Sessionless => {}
            FetchContext::Full => {
                let is_privileged = replica.0 >= 0;
                let size = answer.partitions.len();
                if self.sessions.len() >= self.slots && !self.makes_room(is_privileged, size, env.now) {
                    return;
                }
                let told = asked.iter().zip(&answer.partitions);
                let partitions = told.map(|(asked, fetched)| {
                    let mut cached = CachedPartition::new(self.epochs.remembered(*asked));
                    cached.tell(fetched);
                    cached
                });
                let partitions: Vec<CachedPartition> = partitions.collect();
                answer.session = self.new_id(env.entropy);
                for known in &partitions {
                    enter(&mut self.readers, known.asked.partition, answer.session);
                }
                let session = FetchSession {
                    is_privileged,
                    created: env.now,
                    last_used: env.now,
                    epoch: FetchMetadata::INITIAL.next().epoch,
                    watched: partitions.iter().map(|known| known.asked.partition).collect(),
                    partitions,
                    settled: false,
                    asked: None,
                    requests: 0,
                    heard_at: Timestamp(0),
                };
                self.sessions.insert(answer.session, session);
            }
            FetchContext::Incremental(metadata) => {
                answer.session = metadata.session;
                // It may have made way for another meanwhile, or its fetcher has given up this connection.
                let session = self.sessions.get_mut(&metadata.session);
                let Some(session) = session.filter(|session| session.epoch == metadata.next().epoch) else {
                    return;
                };
                session.prune(answer, self.order);
            }
        }
    }

    fn end(&mut self, id: i32) {
        let Some(session) = self.sessions.remove(&id) else { return };
        debug_assert!(self.heard.iter().all(|(_, heard)| *heard != id), "what it has heard is written down");
        session.partitions.iter().for_each(|known| leave(&mut self.readers, known.asked.partition, id));
    }

    /// A request has found this, and what its follower tells by it is taken in.
    pub fn settle(&mut self, context: FetchContext, found: &[Found]) {
        let Some(session) = self.at_request_mut(context) else { return };
        for found in found {
            session.partitions[found.place].settled = found.look.is_ok_and(|look| look.is_settled());
        }
        session.settled = session.partitions.iter().all(|known| known.settled);
    }

    /// These replicas have changed: there may be something to tell of them.
    pub fn have_changed(&mut self, replicas: &[TopicPartition]) {
        for replica in replicas {
            for id in self.readers.get(*replica).into_iter().flatten() {
                let session = self.sessions.get_mut(id).expect("a session that has ended reads nothing");
                let mut known = session.partitions.iter_mut();
                if let Some(known) = known.find(|known| known.asked.partition == *replica) {
                    (known.settled, session.settled) = (false, false);
                }
            }
        }
    }

    /// The session of this request, unless it has gone, or has gone on to another request.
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

    /// Whether a request of this follower can be written down later: none that came before is left out by that.
    pub fn may_hear(&self, follower: BrokerId, context: FetchContext, now: Timestamp) -> bool {
        let session = self.at_request(context).filter(|session| session.heard_at <= now);
        let is_same = |id: &i32| {
            let heard = self.sessions.get(id);
            session.zip(heard).is_some_and(|(session, heard)| std::ptr::eq(session, heard))
        };
        self.heard.iter().all(|(broker, id)| *broker != follower || is_same(id))
    }

    /// A follower is there, as all replicas that it reads are to know; those that were found here know already.
    pub fn hear(&mut self, follower: BrokerId, context: FetchContext, found: &[Found], now: Timestamp) {
        let Some(session) = self.at_request_mut(context) else { return };
        session.requests = session.requests.wrapping_add(1);
        session.heard_at = now;
        for found in found {
            session.partitions[found.place].heard = session.requests;
        }
        if found.len() < session.partitions.len()
            && let FetchContext::Incremental(FetchMetadata { session, .. }) = context
            && !self.heard.iter().any(|(_, id)| *id == session)
        {
            self.heard.push((follower, session));
        }
    }

    /// When the follower of this request was last there, if the replica in this place has not been told.
    #[inline]
    pub fn heard_before(&self, context: FetchContext, place: usize) -> Option<Timestamp> {
        let session = self.at_request(context)?;
        (session.partitions[place].heard != session.requests).then_some(session.heard_at)
    }

    /// Whether a follower was heard of that some replica has not been told of.
    #[inline]
    pub fn has_heard(&self) -> bool {
        !self.heard.is_empty()
    }

    /// The followers that replicas have not been told of, and when they were last there. Tell them.
    pub fn take_heard(&mut self) -> Vec<(TopicPartition, BrokerId, Timestamp)> {
        let mut all = Vec::new();
        for (follower, id) in std::mem::take(&mut self.heard) {
            let Some(session) = self.sessions.get_mut(&id) else { continue };
            let (requests, at) = (session.requests, session.heard_at);
            let late = session.partitions.iter_mut().filter(|known| known.heard != requests);
            all.extend(late.map(|known| {
                known.heard = requests;
                (known.asked.partition, follower, at)
            }));
        }
        all
    }

    /// When a follower was last there, if the replica has not been told.
    pub fn last_heard(&self, partition: TopicPartition, follower: BrokerId) -> Option<Timestamp> {
        let of_follower = self.heard.iter().filter(|(broker, _)| *broker == follower);
        of_follower.filter_map(|(_, id)| self.sessions.get(id)).find_map(|session| {
            let is_late = |known: &CachedPartition| known.heard != session.requests;
            let known = session.partitions.iter().find(|known| known.asked.partition == partition);
            known.is_some_and(is_late).then_some(session.heard_at)
        })
    }

    /// A positive number that no session has.
    fn new_id(&self, entropy: &mut dyn Entropy) -> i32 {
        loop {
            let id = (entropy.draw(Purpose::FetchSession) as i32) & i32::MAX;
            if id != FetchMetadata::NO_SESSION && !self.sessions.contains_key(&id) {
                return id;
            }
        }
    }

    /// Forgets a session that is worth less than a new one of this size (`tryEvict`).
    fn makes_room(&mut self, is_privileged: bool, size: usize, now: Time) -> bool {
        let idlest = self.sessions.iter().min_by_key(|(id, session)| (session.last_used, **id));
        let idlest = idlest.filter(|(_, session)| now.since(session.last_used) > IDLE).map(|(id, _)| *id);
        let goes = idlest.or_else(|| {
            let worth = |session: &FetchSession| (session.is_privileged, session.partitions.len());
            let goes = |session: &FetchSession| {
                now.since(session.created) > IDLE || is_privileged && !session.is_privileged
            };
            let may_go = self.sessions.iter().filter(|(_, session)| goes(session));
            let (id, least) = may_go.min_by_key(|(id, session)| (worth(session), **id))?;
            (worth(least) < (is_privileged, size)).then_some(*id)
        });
        goes.inspect(|id| self.end(*id)).is_some()
    }
}

impl FetchSession {
    /// Whether there is nothing to tell of any partition.
    pub fn is_settled(&self) -> bool {
        self.settled
    }

    /// Whether there may be something to tell of the partition in this place. `changing`: the replicas that have changed in
    /// this step.
    #[inline]
    pub fn may_tell(&self, place: usize, changing: &[TopicPartition]) -> bool {
        let known = &self.partitions[place];
        !known.settled || changing.contains(&known.asked.partition)
    }

    /// Whether its fetcher was told this high watermark and this log start of the partition in this place.
    pub fn has_told(&self, place: usize, now: (Offset, Offset)) -> bool {
        let known = &self.partitions[place];
        (known.high_watermark, known.log_start) == now
    }

    /// Leaves in an answer what its fetcher does not know yet. Some of the rest may not be in it.
    fn prune(&mut self, answer: &mut FetchResponse, order: SessionOrder) {
        if answer.partitions.is_empty() {
            return;
        }
        self.partitions.iter_mut().for_each(|known| known.goes_last = false);
        let mut known = self.partitions.iter_mut();
        let mut moves = false;
        answer.partitions.retain(|fetched| {
            let known = known.find(|known| known.asked.partition == fetched.partition);
            let known = known.expect("what a session asks for is answered in its order");
            let is_news = known.tell(fetched);
            known.goes_last = is_news && order.goes_last(!fetched.records.is_empty());
            moves |= known.goes_last;
            is_news
        });
        if moves {
            self.partitions.sort_by_key(|known| known.goes_last);
            self.asked = None;
        }
    }
}

impl CachedPartition {
    fn new(asked: FetchPartition) -> CachedPartition {
        CachedPartition {
            asked,
            high_watermark: Offset::NONE,
            log_start: Offset::NONE,
            goes_last: false,
            settled: false,
            heard: 0,
        }
    }

    /// Remembers what the fetcher is told now. Says whether any of it is news (`maybeUpdateResponseData`); an error has no
    /// high watermark, so that what follows it is news as well.
    fn tell(&mut self, fetched: &FetchedPartition) -> bool {
        let log_start = fetched.log_start_offset.unwrap_or(Offset::NONE);
        let moved = (self.high_watermark, self.log_start) != (fetched.high_watermark, log_start);
        (self.high_watermark, self.log_start) = (fetched.high_watermark, log_start);
        moved
            || !fetched.records.is_empty()
            || fetched.error.is_some()
            || fetched.preferred_replica.is_some()
            || fetched.diverging_epoch.is_some()
    }
}

/// Records that a session reads a partition. The map allocates a slot for every number up to the highest, so a number that no
/// partition can have is left out. Such a partition is always answered with an error, and is therefore never settled.
fn enter(readers: &mut PartitionMap<Vec<i32>>, partition: TopicPartition, session: i32) {
    if (0..MAX_PARTITIONS).contains(&partition.partition) {
        readers.get_or_insert_with(partition, Vec::new).push(session);
    }
}

fn leave(readers: &mut PartitionMap<Vec<i32>>, partition: TopicPartition, session: i32) {
    if let Some(ids) = readers.get_mut(partition) {
        ids.retain(|id| *id != session);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::TestEnv;

    /// The session that a fetcher of so many partitions gets.
    fn begins(sessions: &mut FetchSessions, replica: i32, partitions: i32, env: &mut TestEnv) -> Option<i32> {
        let asked = |partition| FetchPartition {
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
            isolation: Default::default(),
            replica_epoch: None,
            replica: BrokerId(replica),
            max_wait: Micros::ZERO,
            min_bytes: 1,
            max_bytes: 1,
            rack: None,
            session: Some(FetchMetadata::INITIAL),
            partitions: (0..partitions).map(asked).collect(),
            forgotten: Vec::new(),
            directory: None,
        };
        let (context, asked) = sessions.resolve(&mut request, env.now).expect("it names all partitions");
        let mut answer = FetchResponse::of((0..partitions).map(fetched).collect());
        let asked = (request.replica, &**asked.partitions);
        sessions.prune(context, asked, &mut answer, &mut env.env());
        Some(answer.session).filter(|session| *session != FetchMetadata::NO_SESSION)
    }

    #[test]
    fn who_makes_way_for_whom() {
        // What is there (replica, partitions), how long ago, who comes, and whether there is room.
        for (there, seconds, comes, finds_room) in [
            ((-1, 3), 0, (-1, 9), false),
            ((-1, 3), 0, (2, 1), true),
            ((2, 3), 0, (3, 9), false),
            ((2, 3), 0, (-1, 9), false),
            ((2, 3), 121, (-1, 1), true),
        ] {
            let mut env = TestEnv::new();
            let mut sessions = FetchSessions {
                sessions: BTreeMap::new(),
                readers: PartitionMap::default(),
                heard: Vec::new(),
                slots: 1,
                epochs: SessionEpochs::Kept,
                order: SessionOrder::Given,
            };
            assert!(begins(&mut sessions, there.0, there.1, &mut env).is_some());
            env.now += Micros::from_millis(seconds * 1000);
            let found = begins(&mut sessions, comes.0, comes.1, &mut env).is_some();
            assert_eq!(found, finds_room, "{there:?} {seconds} s {comes:?}");
            assert_eq!(sessions.sessions.len(), 1);
        }
    }
}
