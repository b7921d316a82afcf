//! The calls whose results differ in older releases, which the recordings do not cover.

use std::time::Duration;
use trial::clients::{ErrorKind, ProducerRecord, Rebalance};

const SECOND: Duration = Duration::from_secs(1);

#[test]
fn a_failed_listener_is_only_logged_before_2_4() {
    for (release, expected) in [("2.3", Ok(1)), ("2.4", Err(ErrorKind::Other))] {
        trial::cluster().era(release).topic("a", 1, 3).check(|cluster| {
            cluster.produce("a-0", "m1");
            let consumer =
                cluster.kafka().consumer("g").set("auto.offset.reset", "earliest").create().unwrap();
            let subscribed = consumer.subscribe_with_listener(["a"], async |_, event| match event {
                Rebalance::Assigned(_) => Err("no stored offsets".into()),
                _ => Ok(()),
            });
            cluster.block_on(subscribed).unwrap();
            let polled = cluster.block_on(consumer.poll(30 * SECOND));
            assert_eq!(
                polled.map(|records| records.len()).map_err(|error| error.kind()),
                expected,
                "{release}"
            );
        });
    }
}

#[test]
fn a_send_to_an_invalid_topic_times_out_before_2_1() {
    for (release, expected) in [("2.0", ErrorKind::Timeout), ("2.1", ErrorKind::InvalidTopic)] {
        trial::cluster().era(release).check(|cluster| {
            let producer = cluster.kafka().producer().set("max.block.ms", 2_000).create().unwrap();
            let sent = cluster.block_on(producer.send(ProducerRecord::new("bad!name", "m1")));
            assert_eq!(sent.unwrap_err().kind(), expected, "{release}");
            assert!(!cluster.now().topics().iter().any(|topic| topic == "bad!name"), "{release}");
        });
    }
}

#[test]
fn assign_commits_before_the_interval_is_over_only_before_1_1() {
    for (release, expected) in [("1.0", Some(1)), ("1.1", None)] {
        trial::cluster().era(release).topic("a", 2, 3).check(|cluster| {
            cluster.produce("a-0", "m1");
            let builder = cluster.kafka().consumer("g").set("auto.offset.reset", "earliest");
            let consumer = builder.set("auto.commit.interval.ms", 600_000).create().unwrap();
            cluster.block_on(async {
                consumer.assign(["a-0"]).await.unwrap();
                assert_eq!(consumer.poll(30 * SECOND).await.unwrap().len(), 1);
                consumer.assign(["a-1"]).await.unwrap();
                consumer.poll(SECOND).await.unwrap();
            });
            assert_eq!(cluster.now().committed_offset("g", "a-0"), expected, "{release}");
        });
    }
}
