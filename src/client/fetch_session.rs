//! What a fetcher remembers of its session with a broker, so that a request names only what has changed since the last
//! (`FetchSessionHandler`, KIP-227). Consumers and followers have one for each broker that they fetch from.
//!
//! ```text
//!   all partitions --(answer with a session)--> changes only --(refused, or lost with its connection)--> all partitions
//! ```
//!
//! A broker that keeps no session for this fetcher answers without one, and every request names all partitions. So does one
//! that knows no sessions (up to 1.0).
//!
//! Left out: that a consumer which closes ends its sessions (KAFKA-7109, from 3.5 on): brokers forget them in time. That an
//! answer of a client's background thread may be taken in after the next request is built (KAFKA-8052, up to 2.2).

use crate::error::KafkaError;
use crate::ids::TopicPartition;
use crate::messages::fetch::{FetchMetadata, FetchPartition, FetchRequest, FetchResponse};

/// A session, seen by the fetcher.
#[derive(Clone, Debug)]
pub struct FetchSessionHandler {
    /// Of the next request.
    next: FetchMetadata,
    /// What is read, in the order in which the broker has come to know it.
    partitions: Vec<FetchPartition>,
}

impl Default for FetchSessionHandler {
    fn default() -> Self {
        FetchSessionHandler { next: FetchMetadata::INITIAL, partitions: Vec::new() }
    }
}

impl FetchSessionHandler {
    /// Whether the broker reads partitions for this fetcher that must be taken back if nothing is to be read now.
    pub fn is_open(&self) -> bool {
        !self.next.is_full() && !self.partitions.is_empty()
    }

    /// What the last request asked for a partition.
    pub fn asked(&self, partition: TopicPartition) -> Option<FetchPartition> {
        self.partitions.iter().find(|asked| asked.partition == partition).copied()
    }

    /// Makes a request read what the last one read. Not while the next must name all partitions.
    pub fn repeat(&self, request: &mut FetchRequest) {
        debug_assert!(!self.next.is_full(), "the broker has to be told what to read");
        request.session = Some(self.next);
    }

    /// Makes a request read these partitions, whatever earlier ones of the session have said.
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
        // Both lists are nearly always in the same order, so that the next is where the last was, and one further.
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

    /// A request was answered. False if the answer says nothing of any partition, because of its session.
    pub fn on_response(&mut self, response: &FetchResponse) -> bool {
        self.next = match (response.error, response.session) {
            (Some(KafkaError::FetchSessionIdNotFound), _) | (None, FetchMetadata::NO_SESSION) => {
                FetchMetadata::INITIAL
            }
            (Some(_), _) => self.next.anew(),
            (None, session) => FetchMetadata { session, ..self.next }.next(),
        };
        response.error.is_none()
    }

    /// The next request names all partitions, and would like another session: this one was lost with its connection.
    pub fn begin_anew(&mut self) {
        self.next = self.next.anew();
    }
}

/// A partition's entry, looked for from `place` on, which then stands behind it.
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

    /// What is sent when these are wanted: session and epoch, partitions, forgotten ones.
    fn sent(handler: &mut FetchSessionHandler, wanted: &[FetchPartition]) -> String {
        let mut request = FetchRequest {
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

    fn answer(error: Option<KafkaError>, session: i32) -> FetchResponse {
        FetchResponse { error, session, ..FetchResponse::of(Vec::new()) }
    }

    #[test]
    fn only_changes_are_named_until_the_session_is_gone() {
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
        assert!(!handler.on_response(&answer(Some(KafkaError::FetchSessionIdNotFound), 0)));
        assert_eq!(sent(&mut handler, &[b]), "0/0 t-1@0");
    }

    #[test]
    fn what_went_wrong_ends_the_session() {
        for (what, session) in [("refused", 7), ("lost", 7), ("ended by the broker", 0)] {
            let mut handler = FetchSessionHandler::default();
            let a = at("t-0", 0);
            sent(&mut handler, &[a]);
            handler.on_response(&answer(None, 7));
            assert!(handler.is_open(), "{what}");
            match what {
                "lost" => handler.begin_anew(),
                "refused" => {
                    let epoch = Some(KafkaError::InvalidFetchSessionEpoch);
                    assert!(!handler.on_response(&answer(epoch, 7)));
                }
                _ => assert!(handler.on_response(&answer(None, FetchMetadata::NO_SESSION))),
            }
            assert!(!handler.is_open(), "{what}");
            assert_eq!(sent(&mut handler, &[a]), format!("{session}/0 t-0@0"), "{what}");
        }
    }
}
