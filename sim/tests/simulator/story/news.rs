//! Tests of `simulator::story::news`.

use kafka::ids::{BrokerId, Offset, TopicPartition};
use simulator::story::news::News;

#[test]
fn an_unclean_election_is_marked_once() {
    let (mut news, partition) = (News::default(), TopicPartition::new("t", 0));
    let changes = [(1, true), (1, true), (-1, true), (1, true), (2, true), (2, false), (2, true)];
    let marks = (0..).map(Offset).zip(changes).map(|(at, (leader, is_recovering))| {
        news.on_partition_change(partition, BrokerId(leader), is_recovering, at);
        news.is_unclean_election(partition, at)
    });
    assert_eq!(Vec::from_iter(marks), [true, false, false, false, true, false, true]);
}
