//! Tests that `trial new` describes the user's cluster from options and from the user's own files.

use crate::folder::Folder;
use crate::size;
use serde_json::{Value, json};

const SERVER: &str = "\u{feff}# Broker 11\r\nprocess.roles = broker\r\nnode.id=11\r\nmin.insync.replicas : 2\r\n\
    replica.lag.time.max.ms=\\\r\n    12000\r\nssl.keystore.password=hunter2\r\nlog.dirs=/var/lib/kafka\r\n";
const CLIENT: &str = "acks=1\nsasl.jaas.config=PlainLoginModule required password=\"hunter2\";\n";
const TOPICS: &str = "Topic: pay\tTopicId: x\tPartitionCount: 2\tReplicationFactor: 2\tConfigs: retention.ms=60000\n\
    \tTopic: pay\tPartition: 0\tLeader: 11\tReplicas: 11,12\tIsr: 11,12\n\
    \tTopic: pay\tPartition: 1\tLeader: 13\tReplicas: 13,11\tIsr: 13,11\n";

fn cluster(folder: &Folder) -> Value {
    serde_json::from_str::<Value>(&folder.read("x.json").expect("the file exists")).expect("JSON")["cluster"]
        .take()
}

#[test]
fn every_template_matches_its_verdicts() {
    let help = Folder::with(&[]).trial("new --help").out;
    let values = help.split("Possible values:").nth(1).and_then(|rest| rest.split("[default").next());
    let lines = values.expect("the help lists the incidents").lines();
    let incidents: Vec<&str> =
        lines.filter_map(|line| line.trim().strip_prefix("- ")?.split(':').next()).collect();
    assert!(incidents.len() > 8 && incidents.contains(&"rolling-restart"), "{help}");
    // `trial new` runs the scenario to find its verdicts, and fails if the run does not reach its end.
    let sizes = match size::is_full() {
        true => &[("--brokers 3", Some("")), ("--brokers 5", Some("--era 4.4 --seed 1"))][..],
        false => &[("--era 3.9 --rate 5", None)],
    };
    for incident in incidents {
        for (cluster, runs) in sizes {
            let folder = Folder::with(&[]);
            folder.trial(&format!("new x --incident {incident} {cluster}")).says(0, &[]);
            if let Some(runs) = runs {
                folder.trial(&format!("run x.json {runs}")).says(0, &[]);
            }
        }
    }
}

#[test]
fn the_users_files_are_copied_without_passwords() {
    let folder = Folder::with(&[("server", SERVER), ("client", CLIENT), ("topics", TOPICS)]);
    let ran = folder
        .trial("new x --era 3.9 --server-properties server --producer-properties client --topics topics");
    ran.says(0, &["ssl.keystore.password", "sasl.jaas.config", "11, 12, 13 become broker-0 to broker-2"]);
    let cluster = cluster(&folder);
    assert_eq!(cluster["controller"], "kraft");
    assert_eq!(cluster["settings"], json!({ "min.insync.replicas": 2, "replica.lag.time.max.ms": 12000 }));
    assert_eq!(cluster["topics"]["pay"], json!({ "retention.ms": 60000, "assignment": [[0, 1], [2, 0]] }));
    assert_eq!(cluster["clients"]["producer-1"], json!({ "acks": 1 }));
    assert!(!format!("{cluster}{}{}", ran.out, ran.errors).contains("hunter2"));
    folder.trial("run x.json --summary").says(0, &["group billing"]);
}

#[test]
fn a_bad_file_is_refused_with_its_line_and_nothing_is_written() {
    let cut = TOPICS.rsplit_once("\tTopic").expect("three lines").0;
    let folder = Folder::with(&[("server", "\nmin.insync.replicas=two\n"), ("topics", cut), ("empty", "")]);
    folder.trial("new x --server-properties empty").says(2, &["empty has no settings"]);
    folder.trial("new x --server-properties server").says(2, &["server:2", "min.insync.replicas"]);
    folder.trial("new x --topics topics").says(2, &["no line for partition 1 of `pay`"]);
    folder.trial("new x --era 4.1 --control-plane zookeeper").says(2, &["does not support ZooKeeper"]);
    assert_eq!(folder.read("x.json"), None);
}

#[test]
fn the_default_topic_is_no_safer_than_the_users_broker_settings() {
    let folder = Folder::with(&[("server", "default.replication.factor=2\n")]);
    folder.trial("new x --server-properties server --rate 1").says(0, &[]);
    assert_eq!(cluster(&folder)["topics"]["orders"], json!({ "partitions": 3 }));
}

#[test]
fn options_give_the_racks_the_partitions_and_the_consumers() {
    let folder = Folder::with(&[]);
    let ran = folder.trial("new x --era 3.7 --brokers 4 --racks 2 --partitions 5 --consumers 1 --rate 5");
    ran.says(
        0,
        &["Kafka 3.7.2 with KRaft: 4 brokers in 2 racks, 5 partitions, 5 records per second, 1 consumer."],
    );
    assert_eq!(cluster(&folder)["brokers"]["broker-3"]["broker.rack"], "b");
}
