//! Tests that `trial report` names damage first, shows a remedy by running it, and can replay each row.

use crate::folder::Folder;
use serde_json::Value;

/// A cluster whose producer does not wait for acknowledgements.
const CLUSTER: &str = r#"{
  "title": "acks=0",
  "cluster": {
    "controller": "kraft",
    "brokers": { "broker-0": { "broker.rack": "<b>" }, "broker-1": { "broker.rack": "b" }, "broker-2": { "broker.rack": "c" } },
    "settings": { "offsets.topic.num.partitions": 1 },
    "topics": { "orders": { "assignment": [[0, 1, 2]], "min.insync.replicas": 2 } },
    "clients": { "producer-1": { "acks": 0 }, "billing": { "group.id": "billing", "subscribe": "orders" } }
  },
  "steps": [{ "workload": { "by": "producer-1", "to": "orders", "every": "500ms", "for": "1s" } }, { "run_for": "9s" }],
  "verdicts": { "3.7": "holds" }
}"#;

#[test]
fn a_report_shows_a_loss_its_remedy_and_its_replay() {
    let folder = Folder::with(&[("c.json", CLUSTER)]);
    let report: Value =
        serde_json::from_str(&folder.trial("report c.json --seeds 1..2 --format json").says(0, &[]).out)
            .expect("JSON");
    let rows = |of: &Value| of["incidents"].as_array().expect("a list").clone();
    let lost = |row: &Value| row["worst"]["records_lost"].as_u64().expect("the incident was run");
    assert_eq!((rows(&report).len(), lost(&rows(&report)[0])), (8, 0));
    assert!(rows(&report).iter().all(|row| row["worst"]["incomplete"].is_null()), "{report}");
    let worst = rows(&report).into_iter().max_by_key(lost).expect("a row");
    assert!(lost(&worst) > 0, "{report}");
    assert!(report["risks"][0].as_str().is_some_and(|risk| risk.contains("acks=all")), "{report}");
    assert_eq!(report["best_setting"]["setting"], "acks=all");
    assert_eq!(rows(&report["best_setting"]).iter().map(lost).max(), Some(0));
    let replay = worst["replay"].as_str().and_then(|it| it.strip_prefix("trial ")).expect("a command");
    folder.trial(replay).says(0, &[&format!("{} ", lost(&worst)), "LOST"]);
    folder.trial(&format!("{replay} --save one.json")).says(0, &[]);
    folder.trial("run one.json --summary").says(1, &["LOST"]);
}

#[test]
fn an_upgrade_report_names_the_data_loss_of_4_1_and_keeps_text_as_text() {
    let folder = Folder::with(&[("c.json", CLUSTER)]);
    let ran = folder.trial("report c.json --set acks=all --seeds 1..2 --upgrade-to 4.1 --format html");
    ran.says(
        0,
        &["What gets worse", "quorum/empty-eligible-replica-elected", "rack &lt;b&gt;", "worst of 1 seed"],
    );
    assert!(
        !ran.out.contains("<b>") && !ran.out.contains("incomplete") && !ran.out.contains("ZooKeeper with")
    );
}

#[test]
fn bad_arguments_are_refused_and_no_file_is_overwritten() {
    let folder = Folder::with(&[("c.json", CLUSTER)]);
    folder.trial("report c.json --upgrade-to 3.5").says(2, &["must be newer than Kafka 3.7.2"]);
    folder.trial("report c.json --replay rack-los").says(2, &["rack-loss"]);
    folder.trial("report c.json --seeds 0..101").says(2, &["at most 100 seeds"]);
    folder.trial("report c.json -o c.json").says(2, &[]);
    assert_eq!(folder.read("c.json").as_deref(), Some(CLUSTER));
}
