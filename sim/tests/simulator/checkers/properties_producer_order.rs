//! Tests of `simulator::checkers::properties::producer_order`.

use kafka::command::{Delivery, SendId};
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::time::Time;
use simulator::base::facts::Handed;
use simulator::base::record_name::RecordName;
use simulator::checkers::properties::producer_order::prune_sent;
use simulator::history::accounts::ledger::Ledger;
use simulator::history::observation::committed_log::CommittedLog;
use simulator::history::observation::history::History;

#[test]
fn pruning_keeps_the_sends_that_a_later_ack_is_compared_with() {
    // The test makes nine `send()` calls: producer 1 makes the odd-numbered calls, and producer 2 the even-numbered
    // ones. All calls except call 6 are acknowledged.
    let partition = TopicPartition::new("orders", 0);
    let (mut committed_log, mut ledger) = (CommittedLog::new(partition), Ledger::default());
    for id in 1..10 {
        let (producer, send) = (NodeId(2 - id as u16 % 2), SendId(id));
        let handed = Handed::Records { send, partition, record: RecordName::Bytes(1), count: 1 };
        ledger.on_handed(producer, &handed, Time::ZERO);
        if id != 6 {
            let acked =
                Delivery::Acked { send, partition, base_offset: None, broker: kafka::ids::BrokerId(1) };
            ledger.on_delivery(producer, &acked, Time::ZERO, &History::default());
            committed_log.sent.push((producer, send, Offset(id as i64)));
        }
    }
    prune_sent(&mut committed_log, &ledger);
    assert!(committed_log.sent.iter().map(|(_, send, _)| send.0).eq([4, 8, 9]));
}
