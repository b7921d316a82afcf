//! Which acknowledged records a `delete_records` step removes on purpose. The rules are those of Trial's audit.

use crate::harness::real::running::clients::{SendResult, Sent};
use kafka::collections::SortedSet;
use simulator::language::grammar::step::DeleteRecords;

fn offset_of(sent: &Sent) -> Option<i64> {
    match sent.result {
        SendResult::Acked(offset) => offset,
        _ => None,
    }
}

/// Returns whether a record was acknowledged at one of the offsets that a step deletes.
pub(super) fn is_covered(sent: &Sent, delete: &DeleteRecords) -> bool {
    let is_below = |offset| delete.before == -1 || offset < delete.before;
    sent.partition == delete.of.0 && offset_of(sent).is_some_and(is_below)
}

/// Returns the ids of those `lost` records that still count as lost after a deletion: it does not cover their whole
/// batch, or they were written at an offset of an earlier deletion.
pub(super) fn still_lost(
    all: &[Sent],
    mut lost: SortedSet<usize>,
    delete: &DeleteRecords,
) -> SortedSet<usize> {
    // One response acknowledges all records of a batch.
    let batch_of = |sent: &Sent| (sent.producer, sent.waited_until);
    let mut remaining_batches = SortedSet::new();
    let mut last_deleted = None;
    for sent in all.iter().filter(|sent| sent.partition == delete.of.0 && offset_of(sent).is_some()) {
        if !is_covered(sent, delete) {
            remaining_batches.insert(batch_of(sent));
        }
        if sent.is_deleted {
            last_deleted = last_deleted.max(offset_of(sent));
        }
    }
    lost.retain(|id| {
        remaining_batches.contains(&batch_of(&all[*id])) || offset_of(&all[*id]) <= last_deleted
    });
    lost
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka::ids::{NodeId, TopicPartition};
    use kafka::time::Time;

    #[test]
    fn a_lost_record_counts_as_deleted_only_with_its_whole_batch() {
        let acked = |offset, at| Sent {
            producer: NodeId(1),
            partition: TopicPartition::new("t", 0),
            name: None,
            prefix: None,
            has_key: false,
            at: Time::ZERO,
            result: SendResult::Acked(Some(offset)),
            waited_until: Some(Time(at)),
            is_deleted: false,
        };
        let delete = serde_json::from_str(r#"{ "of": "t-0", "before": 2 }"#).unwrap();
        let mut all = [acked(0, 10), acked(1, 20), acked(2, 20), acked(0, 30)];
        assert_eq!(still_lost(&all, [0, 1, 2, 3].into(), &delete), [1, 2].into());
        all[0].is_deleted = true;
        assert_eq!(still_lost(&all, [3].into(), &delete), [3].into());
    }
}
