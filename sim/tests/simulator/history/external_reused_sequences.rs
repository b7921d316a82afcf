//! Tests of `simulator::history::accounts::external::reused_sequences`.

use kafka::command::ProducerRecord;
use kafka::ids::TopicPartition;
use kafka::log::batch::RecordBatch;
use kafka::log::records;
use kafka::time::Timestamp;
use simulator::history::accounts::external::record_id::RecordId;
use simulator::history::accounts::external::reused_sequences::{DroppedBatch, TransactionalBatches};

fn batch(values: &str, sequence: i32, timestamp: i64) -> RecordBatch {
    let record =
        |value: &str| ProducerRecord { key: None, value: Some(value.to_owned().into()), headers: Vec::new() };
    let all: Vec<ProducerRecord> = values.split(' ').map(record).collect();
    records::numbered(&records::build_at(Timestamp(timestamp), &all), (7, 0), sequence)
}

fn lost(sent: &RecordBatch) -> Option<Vec<Option<Box<str>>>> {
    let partition = TopicPartition::new("orders", 0);
    Some(DroppedBatch::find(partition, sent, &batch("a b", 4, 1), &[], Some(&RecordId::Value))?.ids)
}

#[test]
fn other_records_with_the_same_sequence_number_are_lost() {
    assert_eq!(lost(&batch("b c", 4, 1)), Some(vec![Some("c".into())]));
}

#[test]
fn a_retry_with_new_timestamps_is_no_loss() {
    assert_eq!(lost(&batch("a b", 4, 2)), None);
    assert_eq!(lost(&batch("c d", 6, 1)), None);
}

#[test]
fn the_same_record_is_lost_only_if_it_is_sent_again_after_an_abort() {
    let partition = TopicPartition::new("orders", 0);
    let [first, retry, again] = [1, 2, 3].map(|timestamp| batch("a", 4, timestamp));
    for is_committed in [false, true] {
        let mut batches = TransactionalBatches::default();
        batches.on_batch(partition, &first);
        batches.on_batch(partition, &retry);
        batches.on_end(7, is_committed);
        batches.on_batch(partition, &again);
        let is_lost = |sent| {
            DroppedBatch::find(partition, sent, &first, batches.aborted_before(partition, sent), None)
                .is_some()
        };
        assert!(!is_lost(&retry));
        assert_eq!(is_lost(&again), !is_committed);
    }
}
