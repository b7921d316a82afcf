//! Tests of `simulator::observers::checkers::external::reused_sequences`.

use kafka::command::ProducerRecord;
use kafka::ids::TopicPartition;
use kafka::log::batch::RecordBatch;
use kafka::log::records;
use kafka::time::Timestamp;
use simulator::observers::checkers::external::record_id::RecordId;
use simulator::observers::checkers::external::reused_sequences::DroppedBatch;

fn batch(values: &str, sequence: i32, timestamp: i64) -> RecordBatch {
    let record =
        |value: &str| ProducerRecord { key: None, value: Some(value.to_owned().into()), headers: Vec::new() };
    let all: Vec<ProducerRecord> = values.split(' ').map(record).collect();
    records::numbered(&records::build_at(Timestamp(timestamp), &all), (7, 0), sequence)
}

fn lost(sent: &RecordBatch) -> Option<Vec<Option<Box<str>>>> {
    let partition = TopicPartition::new("orders", 0);
    Some(DroppedBatch::find(partition, sent, &batch("a b", 4, 1), Some(&RecordId::Value))?.ids)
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
