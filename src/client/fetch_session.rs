//! The fetcher's side of an incremental fetch session, in which a request lists only the partitions that have changed
//! (`FetchSessionHandler`, KIP-227). Consumers and followers have one for each broker that they fetch from.
//!
//! ```text
//!   full fetch --(response with a session id)--> incremental fetch --(session error or disconnect)--> full fetch
//! ```
//!
//! If the broker creates no session for the fetcher, its response has no session id, and every request lists all
//! partitions. Brokers up to 1.0 have no fetch sessions and always respond that way.
//!
//! Left out:
//! - From 3.5 on, Kafka's consumer closes its fetch sessions when it is closed (KAFKA-7109). The simulated consumer
//!   behaves as before KAFKA-7109, so brokers evict its sessions later.
//! - Up to 2.2, Kafka has a race in which a client's background thread handles a response after the next request is
//!   built (KAFKA-8052).

use crate::error::ErrorCode;
use crate::ids::TopicPartition;
use crate::messages::fetch::{FetchMetadata, FetchPartition, FetchRequest, FetchResponse};

/// The fetcher's state of a fetch session with one broker.
#[derive(Clone, Debug)]
pub struct FetchSessionHandler {
    /// The session id and epoch of the next request.
    next: FetchMetadata,
    /// The partitions of the session, in the order in which they were added to it.
    partitions: Vec<FetchPartition>,
}

impl Default for FetchSessionHandler {
    fn default() -> Self {
        FetchSessionHandler { next: FetchMetadata::INITIAL, partitions: Vec::new() }
    }
}

impl FetchSessionHandler {
    /// Whether the incremental fetch session still contains partitions. Removing them takes one more Fetch request,
    /// even if the consumer or follower has nothing left to fetch.
    pub fn is_open(&self) -> bool {
        !self.next.is_full() && !self.partitions.is_empty()
    }

    /// Returns the fetch parameters that the session holds for a partition.
    pub fn asked(&self, partition: TopicPartition) -> Option<FetchPartition> {
        self.partitions.iter().find(|asked| asked.partition == partition).copied()
    }

    /// Makes `request` an incremental Fetch request that repeats the previous fetch, with no partitions added, changed
    /// or removed. Must not be called if a full fetch is due.
    pub fn repeat(&self, request: &mut FetchRequest) {
        if cfg!(feature = "slow-assertions") {
            assert!(
                !self.next.is_full(),
                "a fetch session cannot repeat its last request when a full fetch is due"
            );
        }
        request.session = Some(self.next);
    }

    /// Fills in a Fetch request so that it fetches exactly the partitions in `wanted`. A full fetch lists all of them.
    /// An incremental fetch lists only the changes to the fetch session.
    pub fn fill(&mut self, request: &mut FetchRequest, wanted: &[FetchPartition]) {
        request.session = Some(self.next);
        if self.next.is_full() {
            self.partitions.clear();
            self.partitions.extend_from_slice(wanted);
            request.partitions.extend_from_slice(wanted);
            return;
        }
        if self.partitions == wanted {
            return;
        }
        // Compare each partition of the fetch session with its entry in `wanted`, the list of partitions to fetch now.
        // The two lists nearly always have the same order, so each search starts just after the previous match.
        let mut place = 0;
        let mut changed = Vec::new();
        self.partitions.retain_mut(|known| match find(wanted, known.partition, &mut place) {
            Some(now) => {
                if *known != *now {
                    *known = *now;
                    changed.push(*now);
                }
                true
            }
            None => {
                request.forgotten.push(known.partition);
                false
            }
        });
        if self.partitions.len() < wanted.len() {
            let known = self.partitions.len();
            for new in wanted {
                if self.partitions[..known].iter().all(|known| known.partition != new.partition) {
                    self.partitions.push(*new);
                    request.partitions.push(*new);
                }
            }
        }
        match request.partitions.is_empty() {
            true => request.partitions = changed,
            false => request.partitions.append(&mut changed),
        }
    }

    /// Updates the session from a response. Returns false if the response has a session error and no partition data.
    pub fn on_response(&mut self, response: &FetchResponse) -> bool {
        self.next = match (response.error, response.session) {
            (Some(ErrorCode::FETCH_SESSION_ID_NOT_FOUND), _) | (None, FetchMetadata::NO_SESSION) => {
                FetchMetadata::INITIAL
            }
            (Some(_), _) => self.next.anew(),
            (None, session) => FetchMetadata { session, ..self.next }.next(),
        };
        response.error.is_none()
    }

    /// Makes the next request a full fetch that asks for a new session. Called when the connection was lost.
    pub fn begin_anew(&mut self) {
        self.next = self.next.anew();
    }
}

/// Searches `wanted`, the list of partitions to fetch, for the entry of `partition`. The search starts at index `place`
/// and wraps around. A match sets `place` to the following index, where the next search starts.
#[inline]
fn find<'a>(
    wanted: &'a [FetchPartition],
    partition: TopicPartition,
    place: &mut usize,
) -> Option<&'a FetchPartition> {
    let is_it = |asked: &FetchPartition| asked.partition == partition;
    let (before, behind) = wanted.split_at(*place);
    let found = behind.iter().position(is_it).map(|index| *place + index);
    let found = found.or_else(|| before.iter().position(is_it))?;
    *place = found + 1;
    Some(&wanted[found])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::{BrokerId, Offset};
    use crate::time::Micros;

    fn at(partition: &str, offset: i64) -> FetchPartition {
        FetchPartition {
            topic_id: None,
            partition: TopicPartition::parse(partition).expect("a partition"),
            fetch_offset: Offset(offset),
            log_start_offset: None,
            max_bytes: 1,
            current_leader_epoch: None,
            last_fetched_epoch: None,
        }
    }

    /// Builds the next Fetch request for the partitions in `wanted`, and returns it as text. The text has the session
    /// id, the session epoch, the listed partitions and the forgotten partitions.
    fn sent(handler: &mut FetchSessionHandler, wanted: &[FetchPartition]) -> String {
        let mut request = FetchRequest {
            cluster_id: None,
            isolation: Default::default(),
            replica_epoch: None,
            replica: BrokerId::NONE,
            max_wait: Micros::ZERO,
            min_bytes: 1,
            max_bytes: 1,
            rack: None,
            session: None,
            partitions: Vec::new(),
            forgotten: Vec::new(),
            directory: None,
        };
        handler.fill(&mut request, wanted);
        let session = request.session.expect("it names one");
        let asked =
            request.partitions.iter().map(|asked| format!(" {}@{}", asked.partition, asked.fetch_offset));
        let gone = request.forgotten.iter().map(|gone| format!(" -{gone}"));
        format!("{}/{}{}", session.session, session.epoch, asked.chain(gone).collect::<String>())
    }

    fn answer(error: Option<ErrorCode>, session: i32) -> FetchResponse {
        FetchResponse { error, session, ..FetchResponse::of(Vec::new()) }
    }

    #[test]
    fn requests_are_incremental_until_the_session_is_not_found() {
        let mut handler = FetchSessionHandler::default();
        let [a, b, c] = [at("t-0", 0), at("t-1", 0), at("t-2", 0)];
        assert_eq!(sent(&mut handler, &[a, b]), "0/0 t-0@0 t-1@0");
        assert!(handler.on_response(&answer(None, 7)));
        assert_eq!(sent(&mut handler, &[b, a]), "7/1", "another order is no change");
        assert!(handler.on_response(&answer(None, 7)));
        assert_eq!(sent(&mut handler, &[c, b, at("t-0", 5)]), "7/2 t-2@0 t-0@5", "new ones come first");
        assert_eq!(handler.asked(a.partition), Some(at("t-0", 5)));
        assert!(handler.on_response(&answer(None, 7)));
        assert_eq!(sent(&mut handler, &[b]), "7/3 -t-0 -t-2");
        assert!(!handler.on_response(&answer(Some(ErrorCode::FETCH_SESSION_ID_NOT_FOUND), 0)));
        assert_eq!(sent(&mut handler, &[b]), "0/0 t-1@0");
    }

    #[test]
    fn an_error_or_a_disconnect_ends_the_session() {
        for (what, session) in [("refused", 7), ("lost", 7), ("ended by the broker", 0)] {
            let mut handler = FetchSessionHandler::default();
            let a = at("t-0", 0);
            sent(&mut handler, &[a]);
            handler.on_response(&answer(None, 7));
            assert!(handler.is_open(), "{what}");
            match what {
                "lost" => handler.begin_anew(),
                "refused" => {
                    let epoch = Some(ErrorCode::INVALID_FETCH_SESSION_EPOCH);
                    assert!(!handler.on_response(&answer(epoch, 7)));
                }
                _ => assert!(handler.on_response(&answer(None, FetchMetadata::NO_SESSION))),
            }
            assert!(!handler.is_open(), "{what}");
            assert_eq!(sent(&mut handler, &[a]), format!("{session}/0 t-0@0"), "{what}");
        }
    }
}
