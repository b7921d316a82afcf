//! Stale metadata can send a client back to a former leader, because brokers learn of a new leader at different times.
//!
//! An older leader epoch reveals stale metadata. But a recreated topic also has older epochs, because they restart at
//! 0. Only the topic id distinguishes the two cases.

use crate::era::Release;
use crate::ids::{LeaderEpoch, TopicId};
use crate::safety::ClientCheck;

rule! {
    /// Whether a client accepts a Metadata response that has an older leader epoch than the client has seen.
    MetadataEpochs("metadata-epochs", Clients) {
        /// The client always accepts the latest Metadata response.
        LastTold("last-told", "before KAFKA-7738", [(Release::FIRST, Release::new(2, 2, 0))]),
        /// The client ignores metadata with an older leader epoch.
        NewerEpoch("newer-epoch", "KAFKA-7738", [(Release::new(2, 2, 0), Release::new(2, 4, 0))]),
        /// The client ignores metadata with an older leader epoch, but only from brokers of 2.4 or later. Older brokers
        /// could send a wrong epoch.
        NewerReliableEpoch("newer-reliable-epoch", "KAFKA-9212", [(Release::new(2, 4, 0), Release::new(2, 8, 2))]),
        /// The client ignores metadata with an older leader epoch from brokers of 2.4 or later, unless a new topic id
        /// shows that the topic was recreated. The client fails to notice the new id if the previous Metadata response
        /// reported the topic as missing.
        OfKnownTopic("of-known-topic", "KAFKA-12257", [(Release::new(3, 0, 0), Release::new(3, 0, 1))]),
        /// The client ignores metadata with an older leader epoch from brokers of 2.4 or later. It makes an exception
        /// for a recreated topic, which has a new topic id.
        OfTopic("of-topic", "KAFKA-13488", [
            (Release::new(2, 8, 2), Release::new(3, 0, 0)),
            (Release::new(3, 0, 1), Release::NEXT),
        ]),
    }
}

/// What a client does with the metadata that it received for one partition.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Told {
    /// The client accepts the partition's metadata, and stores the given value as the partition's latest leader epoch.
    Believe(Option<LeaderEpoch>),
    /// The client ignores the received metadata of the partition, and keeps its cached metadata.
    Ignore,
}

impl MetadataEpochs {
    /// The lowest Metadata API version whose responses have leader epochs that a client can trust (KAFKA-9212).
    const RELIABLE: i16 = 9;

    /// Returns whether a client tracks the newest leader epoch that it has seen in any response.
    pub fn remembers_epochs(self) -> bool {
        self != MetadataEpochs::LastTold
    }

    /// Returns whether the topic was recreated, so that its leader epochs restart. `before` and `now` are the topic ids
    /// in the previous and the current response.
    pub fn is_new_topic(self, before: Option<TopicId>, now: Option<TopicId>) -> bool {
        match self {
            MetadataEpochs::LastTold | MetadataEpochs::NewerEpoch | MetadataEpochs::NewerReliableEpoch => {
                false
            }
            MetadataEpochs::OfKnownTopic => before.is_some() && now.is_some() && before != now,
            MetadataEpochs::OfTopic => now.is_some() && before != now,
        }
    }

    /// Decides whether a client accepts a partition's metadata from a Metadata response.
    ///
    /// - `seen`: the newest leader epoch that the client has seen.
    /// - `reported`: the leader epoch in the response.
    /// - `version`: the response's API version.
    pub fn decide(self, seen: Option<LeaderEpoch>, reported: Option<LeaderEpoch>, version: i16) -> Told {
        match self {
            MetadataEpochs::LastTold => Told::Believe(reported),
            _ if self != MetadataEpochs::NewerEpoch && version < MetadataEpochs::RELIABLE => {
                Told::Believe(None)
            }
            _ => match (seen, reported) {
                (Some(seen), Some(reported))
                    if ClientCheck::MetadataWithOldEpoch.decides(reported < seen) =>
                {
                    Told::Ignore
                }
                _ => Told::Believe(reported),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_older_leader_epoch_is_ignored_where_epochs_are_checked() {
        use MetadataEpochs::{LastTold, NewerEpoch, NewerReliableEpoch};
        let epoch = |number: i32| Some(LeaderEpoch(number));
        let believe = |number: i32| Told::Believe(epoch(number));
        for (seen, reported, version, last_reported, newer, newer_reliable) in [
            (None, epoch(3), 9, believe(3), believe(3), believe(3)),
            (epoch(2), epoch(3), 9, believe(3), believe(3), believe(3)),
            (epoch(3), epoch(3), 9, believe(3), believe(3), believe(3)),
            (epoch(4), epoch(3), 9, believe(3), Told::Ignore, Told::Ignore),
            (epoch(4), epoch(3), 8, believe(3), Told::Ignore, Told::Believe(None)),
            (epoch(4), None, 6, Told::Believe(None), Told::Believe(None), Told::Believe(None)),
        ] {
            let decided_by = |rule: MetadataEpochs| rule.decide(seen, reported, version);
            assert_eq!(decided_by(LastTold), last_reported, "{seen:?} {reported:?} {version}");
            assert_eq!(decided_by(NewerEpoch), newer, "{seen:?} {reported:?} {version}");
            assert_eq!(decided_by(NewerReliableEpoch), newer_reliable, "{seen:?} {reported:?} {version}");
        }
    }

    #[test]
    fn a_changed_topic_id_marks_a_recreated_topic() {
        use MetadataEpochs::{NewerReliableEpoch, OfKnownTopic, OfTopic};
        let id = |number: u128| Some(TopicId(number));
        for (before, now, newer_reliable, of_known, of_topic) in [
            (id(1), id(1), false, false, false),
            (id(1), id(2), false, true, true),
            (None, id(2), false, false, true),
            (id(1), None, false, false, false),
        ] {
            assert_eq!(NewerReliableEpoch.is_new_topic(before, now), newer_reliable, "{before:?} {now:?}");
            assert_eq!(OfKnownTopic.is_new_topic(before, now), of_known, "{before:?} {now:?}");
            assert_eq!(OfTopic.is_new_topic(before, now), of_topic, "{before:?} {now:?}");
        }
    }
}
