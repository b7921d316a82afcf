//! Checks that records with and without a key go to the partitions that Kafka's own partitioner chooses.

use flate2::read::GzDecoder;
use kafka::producer::partitioner::{Load, murmur2, next_partition, partition_for_key};
use serde_json::Value;
use std::io::Read;

fn vector(name: &str) -> String {
    let path = format!("{}/vectors/partitioner/{name}", env!("CARGO_MANIFEST_DIR"));
    let bytes = std::fs::read(path).expect("the vectors are part of the repository");
    let mut text = String::new();
    match name.ends_with(".gz") {
        true => GzDecoder::new(&bytes[..])
            .read_to_string(&mut text)
            .map(drop)
            .expect("the test vector can be decompressed"),
        false => text = String::from_utf8(bytes).expect("the bytes are UTF-8"),
    }
    text
}

fn cases(text: &str) -> impl Iterator<Item = Value> {
    text.lines().map(|line| serde_json::from_str(line).expect("one JSON object per line"))
}

fn number(case: &Value, name: &str) -> i32 {
    case[name].as_i64().and_then(|number| number.try_into().ok()).expect("a number")
}

fn numbers(list: &Value) -> Vec<i32> {
    list.as_array().expect("a list").iter().map(|one| one.as_i64().expect("a number") as i32).collect()
}

#[test]
fn a_keyed_record_gets_the_same_partition_as_in_kafka() {
    let mut count = 0;
    for case in cases(&vector("murmur2.jsonl.gz")) {
        let hex = case["key"].as_str().expect("a key");
        let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).expect("two digits");
        let key: Vec<u8> = (0..hex.len()).step_by(2).map(byte).collect();
        assert_eq!(murmur2(&key), number(&case, "murmur2"), "{hex}");
        assert_eq!(partition_for_key(&key, number(&case, "partitions")), number(&case, "partition"), "{hex}");
        count += 1;
    }
    assert!(count > 4000, "only {count} cases");
}

#[test]
fn a_record_without_a_key_gets_the_same_partition_as_in_kafka() {
    let (mut plain, mut weighed) = (0, 0);
    for case in cases(&vector("builtin-next-partition.jsonl")) {
        let partitions = number(&case, "partitions");
        let load = &case["load"];
        let load = if load.is_null() {
            None
        } else {
            let sizes = numbers(&load["queue_sizes"]).into_iter().map(|size| Some(size as u32));
            let queues: Vec<(i32, Option<u32>)> =
                numbers(&load["partition_ids"]).into_iter().zip(sizes).collect();
            let made = Load::of(&queues, partitions);
            assert_eq!(made.is_some(), load["used"] == true, "{case}");
            if let Some(Load(sums)) = &made {
                let sums: Vec<i32> = sums.iter().map(|(_, sum)| *sum as i32).collect();
                assert_eq!(sums, numbers(&load["cumulative"]), "{case}");
            }
            made
        };
        *if load.is_some() { &mut weighed } else { &mut plain } += 1;
        let next =
            next_partition(&numbers(&case["available"]), partitions, load.as_ref(), number(&case, "random"));
        assert_eq!(next, number(&case, "partition"), "{case}");
    }
    assert!(plain > 50 && weighed > 50, "{plain} without load, {weighed} with");
}
