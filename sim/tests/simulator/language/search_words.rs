//! Tests of the words by which `trial course` finds a story.

use simulator::language::builtin::search_words::{issue_numbers, words};

#[test]
fn endings_stop_words_and_synonyms_make_no_difference() {
    assert_eq!(words("Why are my messages being lost?"), words("records lose"));
    assert_eq!(words("processes"), words("process"));
    assert_eq!(words("acks=1"), ["ack", "acks=1"]);
    assert_eq!(words("committed, skipping"), words("commit skip"));
    assert_eq!(words("NotEnoughReplicasException").last(), words("NOT_ENOUGH_REPLICAS").last());
}

#[test]
fn an_abbreviation_is_the_same_as_its_term() {
    for (short, long) in [
        ("HW truncation", "high watermark truncation"),
        ("RF=2 min ISR", "replication factor min.insync.replicas"),
        ("rf3, minISR=2", "replication factor min.insync.replicas"),
        ("URPs", "under-replicated partitions"),
        ("hanging txns", "hanging transaction"),
    ] {
        assert_eq!(words(short), words(long));
    }
    assert!(words("has his").iter().all(|word| word == "his"), "`has` is not the plural of `HA`");
}

#[test]
fn a_release_is_not_an_issue() {
    assert_eq!(issue_numbers("KIP 101 or KAFKA-13141 in Kafka 4.1"), ["kip-101", "kafka-13141"]);
}
