//! Tests of `simulator::history::accounts::external::skipped`.

use kafka::ids::{NodeId, Offset, TopicPartition};
use simulator::history::accounts::external::skipped::Fetches;
use std::ops::Range;

#[test]
fn a_group_skips_what_its_own_clients_have_not_fetched() {
    let (partition, mut fetches) = (TopicPartition::new("t", 0), Fetches::default());
    let [early, late, admin] = [NodeId(7), NodeId(8), NodeId(9)];
    for (client, group) in [(early, "early"), (late, "late"), (admin, "altered")] {
        fetches.on_group_request(client, &group.into());
    }
    [early, late].into_iter().for_each(|client| fetches.on_fetch_request(client));
    [4..6, 0..2, 1..4].into_iter().for_each(|offsets| fetches.on_fetched(early, partition, offsets));
    fetches.on_end_offset(late, partition, Offset(3));
    [3..5, 7..8].into_iter().for_each(|offsets| fetches.on_fetched(late, partition, offsets));
    let skipped = |group: &str, offsets| -> Vec<_> {
        let all = fetches.skipped(&group.into(), partition, offsets);
        all.into_iter().map(|one| (one.offsets, one.started_at_end)).collect()
    };
    assert_eq!(skipped("early", 0..6), []);
    assert_eq!(skipped("late", 1..8), [(1..3, true), (5..7, false)]);
    assert_eq!(skipped("late", Range { start: 4, end: 2 }), []);
    assert_eq!(skipped("altered", 0..9), [(6..7, false), (8..9, false)]);
}
