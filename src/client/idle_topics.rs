//! A producer forgets the metadata of topics that it no longer sends to (`ProducerMetadata.retainTopic`).
//!
//! Topics expire only when a Metadata response arrives. The next `send()` to a forgotten topic waits for metadata, for
//! up to `max.block.ms`. The Kafka release determines when a topic's idle time starts, and which Metadata response
//! removes the topic (see `rules::idle_topic`).

use crate::collections::SortedMap;
use crate::ids::Topic;
use crate::node::Env;
use crate::rules::client::idle_topic::IdleTopic;
use crate::time::{Micros, Time};

/// How long a producer keeps the metadata of an unused topic, in releases without `metadata.max.idle.ms`
/// (`TOPIC_EXPIRY_MS`).
const TOPIC_EXPIRY: Micros = Micros::from_millis(300_000);

/// Tracks when a producer forgets the metadata of each topic that it has stopped sending to.
#[derive(Clone, Debug)]
pub(super) struct IdleTopics {
    rule: IdleTopic,
    max_idle: Micros,
    topics: SortedMap<Topic, Expiry>,
}

/// Specifies when a producer removes a topic from its metadata if it sends no more records to that topic.
#[derive(Copy, Clone, Debug)]
enum Expiry {
    /// The producer has not started to count how long the topic has been unused. It starts to count at its next
    /// Metadata response.
    NotStarted,
    /// The topic is new to the producer, so the first Metadata response never removes it. A later response removes the
    /// topic if it arrives at or after this time.
    NewUntil(Time),
    /// The producer removes the unused topic from its metadata when a Metadata response arrives at or after this time.
    At(Time),
    /// The producer has not sent to the topic for too long. It keeps the topic's metadata until the next Metadata
    /// response.
    Expired,
}

impl IdleTopics {
    /// Creates the tracker of a producer's idle topics. `max_idle` is `metadata.max.idle.ms`, in releases that have the
    /// setting.
    pub(super) fn new(rule: IdleTopic, max_idle: Option<Micros>) -> IdleTopics {
        IdleTopics { rule, max_idle: max_idle.unwrap_or(TOPIC_EXPIRY), topics: SortedMap::new() }
    }

    /// Called when the producer sends to a topic. Restarts the count of how long the topic has been unused. Returns
    /// whether the topic is new to the producer or its metadata had expired.
    pub(super) fn on_send(&mut self, topic: Topic, now: Time) -> bool {
        let expiry = self.topics.entry(topic).or_insert(Expiry::Expired);
        let is_new = matches!(expiry, Expiry::Expired);
        *expiry = match *expiry {
            _ if !self.rule.counts_from_send() => Expiry::NotStarted,
            Expiry::Expired | Expiry::NewUntil(_) => Expiry::NewUntil(now + self.max_idle),
            Expiry::NotStarted | Expiry::At(_) => Expiry::At(now + self.max_idle),
        };
        is_new
    }

    /// Handles the arrival of a Metadata response. Returns the idle topics that the producer forgets now.
    pub(super) fn on_response(&mut self, env: &mut Env<'_>) -> Vec<Topic> {
        let (rule, max_idle) = (self.rule, self.max_idle);
        let mut forgotten = Vec::new();
        self.topics.retain(|topic, expiry| {
            *expiry = match *expiry {
                Expiry::NotStarted => Expiry::At(env.now + max_idle),
                Expiry::NewUntil(at) => Expiry::At(at),
                Expiry::At(at) if at > env.now => Expiry::At(at),
                Expiry::At(_) if env.decide(rule, IdleTopic::keeps_last_response) => Expiry::Expired,
                Expiry::At(_) | Expiry::Expired => {
                    forgotten.push(*topic);
                    return false;
                }
            };
            true
        });
        forgotten
    }
}
