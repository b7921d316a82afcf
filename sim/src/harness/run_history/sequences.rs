//! The short sequences of requests and troubles that the instances have had. A sequence that no other run has had
//! suggests that a client has taken another path through its code.

use super::conduct::Trouble;
use kafka::messages::ApiKey;
use kafka::time::Time;
use simulator::base::real_programs::instance::InstanceId;
use std::collections::BTreeMap;

/// The most different sequences that are noted in one run.
const MOST_SEQUENCES: usize = 10_000;

#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Item {
    Request(ApiKey),
    Trouble(Trouble),
}

/// Three items of one instance in their order. Only the first sequences of an instance have fewer.
pub(crate) type Sequence = [Option<Item>; 3];

#[derive(Clone, Default)]
pub(crate) struct Sequences {
    /// When each sequence was first completed.
    pub first_seen: BTreeMap<Sequence, Time>,
    latest: BTreeMap<InstanceId, Sequence>,
}

/// Returns whether a working client sends the requests of an API all the time. Their order then shows only its timing.
fn is_steady(api: ApiKey) -> bool {
    use ApiKey::{
        AddOffsetsToTxn, AddPartitionsToTxn, ConsumerGroupHeartbeat, EndTxn, Fetch, Heartbeat, OffsetCommit,
        Produce, ShareAcknowledge, ShareFetch, ShareGroupHeartbeat, TxnOffsetCommit,
    };
    matches!(api, Produce | Fetch | ShareFetch | ShareAcknowledge | OffsetCommit)
        || matches!(api, Heartbeat | ConsumerGroupHeartbeat | ShareGroupHeartbeat)
        || matches!(api, AddPartitionsToTxn | AddOffsetsToTxn | TxnOffsetCommit | EndTxn)
}

impl Sequences {
    /// Leaves out a repeated item, and a steady request unless it follows a trouble.
    pub fn add(&mut self, instance: InstanceId, item: Item, now: Time) {
        let latest = self.latest.entry(instance).or_default();
        let [_, earlier, last] = *latest;
        let follows_trouble = matches!(last, Some(Item::Trouble(_)));
        if last == Some(item) || matches!(item, Item::Request(api) if is_steady(api) && !follows_trouble) {
            return;
        }
        *latest = [earlier, last, Some(item)];
        if self.first_seen.len() < MOST_SEQUENCES {
            self.first_seen.entry(*latest).or_insert(now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steady_requests_count_only_as_the_reaction_to_a_trouble() {
        let [metadata, fetch, produce] =
            [ApiKey::Metadata, ApiKey::Fetch, ApiKey::Produce].map(Item::Request);
        let closed = Item::Trouble(Trouble::Disconnected);
        let mut sequences = Sequences::default();
        for (at, item) in (0..).zip([metadata, fetch, metadata, closed, closed, produce, fetch]) {
            sequences.add(InstanceId::of_command(1), item, Time(at));
        }
        let expected = [
            ([None, None, Some(metadata)], Time(0)),
            ([None, Some(metadata), Some(closed)], Time(3)),
            ([Some(metadata), Some(closed), Some(produce)], Time(5)),
        ];
        assert_eq!(Vec::from_iter(sequences.first_seen), expected);
    }
}
