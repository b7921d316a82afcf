//! Tests of `simulator::history::accounts::external::frameworks`.

use bytes::Bytes;
use simulator::history::accounts::external::frameworks::{are_keys_of_connect, is_of_streams};

#[test]
fn a_streams_topic_has_the_application_id_a_name_and_an_ending() {
    for topic in [
        "app-KSTREAM-KEY-SELECT-0000000002-repartition",
        "app-counts-changelog",
        "app-fk-subscription-registration-topic",
        "app-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic",
    ] {
        assert!(is_of_streams(topic, "app") && !is_of_streams(topic, "ap"), "{topic}");
    }
    assert!(
        !["app-changelog", "app-orders-topic", "db-x-changelog"].iter().any(|it| is_of_streams(it, "app"))
    );
}

#[test]
fn a_topic_of_connect_has_only_its_keys() {
    let is_of_connect = |keys: &[&'static str]| {
        are_keys_of_connect(&keys.iter().map(|key| Some(Bytes::from(*key))).collect::<Vec<_>>())
    };
    assert!(is_of_connect(&["status-connector-a", "status-task-a-0"]));
    assert!(is_of_connect(&["session-key", "task-a-0", "commit-a"]));
    assert!(is_of_connect(&[r#"["a",{"filename":"in.txt"}]"#]));
    assert!(
        ![&[][..], &["task-1", "task-2"], &["connector-a", "m1"], &["[1, 2]"]].into_iter().any(is_of_connect)
    );
}
