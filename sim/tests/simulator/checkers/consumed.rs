//! Tests of `simulator::history::accounts::consumed`.

use kafka::ids::NodeId;
use simulator::history::accounts::consumed::{Reader, Reads};

#[test]
fn a_record_counts_once_however_often_it_is_read() {
    let mut reads = Reads::default();
    let mut add = |node, numbers| {
        reads.add(&Reader::Alone(NodeId(node)), numbers);
        (reads.once.len(), reads.again.len())
    };
    assert_eq!(add(7, 0..5), (5, 0));
    assert_eq!(add(8, 0..5), (5, 0), "different readers do not repeat each other");
    assert_eq!(add(7, 10..12), (7, 0));
    assert_eq!(add(7, 4..11), (12, 2), "the records 4 and 10 are read again");
    assert_eq!(add(7, 0..12), (12, 12), "all records have been read twice");
    assert_eq!(add(7, 12..13), (13, 12));
}
