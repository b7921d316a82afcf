//! Tests of `simulator::runner::traffic`.

use kafka::command::NodeCommand;
use kafka::ids::{NodeId, TopicPartition};
use kafka::time::{Micros, Time};
use simulator::runner::sends::Sends;
use simulator::runner::traffic::{Load, Traffic};

#[test]
fn sources_send_in_turn_and_end() {
    let (mut traffic, mut sends) = (Traffic::default(), Sends::default());
    let partitions = vec![TopicPartition::new("t", 0), TopicPartition::new("t", 1)];
    let load = Load::Filler { left: 3, records: 2, size: 4, steady: true };
    traffic.add((NodeId(5), None), partitions.clone(), None, Time(10), Micros(7), load);
    let mut seen = Vec::new();
    while let Some(at) = traffic.next() {
        for (node, _, command) in traffic.due(at, &mut sends) {
            let NodeCommand::Produce { partition, records, .. } = command else { panic!("{command:?}") };
            assert_eq!((node, records.len()), (NodeId(5), 2));
            seen.push((at, partition));
        }
    }
    assert_eq!(seen, [(Time(10), partitions[0]), (Time(17), partitions[1]), (Time(24), partitions[0])]);
}
