//! Checks that the simulator ignores no Kafka setting silently. Every modelled setting must
//! either change a run, or cause a warning that it has no effect. Both ZooKeeper and KRaft are tested.
//!
//! `settings/rows.tsv` has a row for each broker, producer and consumer setting. The row gives the value to test, and
//! names the scenario in `settings/scenarios.json` to run. Each topic setting is instead compared with the broker
//! setting that is its default.

mod classes;

use kafka::config::TopicConfig;
use kafka::config::{ConfigKind, Definition, Reconfiguration, default_of, has_an_effect, reconfiguration};
use kafka::era::Era;
use kafka::ids::TopicPartition;
use serde_json::{Value, json};
use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate;
use simulator::runner::{RunResult, run};
use std::collections::BTreeMap;
use trial::internal::parse::parse;

/// The Kafka releases to try with ZooKeeper and with KRaft. Each setting is tested in the first listed release that has
/// the setting.
const CONTROL_PLANES: [(&str, &[&str]); 2] = [("zookeeper", &["3.9"]), ("kraft", &["4.4", "3.9"])];

/// The only settings that this test allows to neither change a run nor cause a warning. The simulator merely checks
/// that `broker.id` equals the number in the broker's name, such as 1 for `broker-1`. The others are limits for the
/// settings of the broker, and for those that a real client gives to a group.
const ONLY_CHECKED: &[&str] = &[
    "broker.id",
    "group.consumer.max.assignment.interval.ms",
    "group.consumer.max.heartbeat.interval.ms",
    "group.consumer.max.session.timeout.ms",
    "group.consumer.min.assignment.interval.ms",
    "group.consumer.min.heartbeat.interval.ms",
    "group.consumer.min.session.timeout.ms",
    "group.share.max.assignment.interval.ms",
    "group.share.max.delivery.count.limit",
    "group.share.max.heartbeat.interval.ms",
    "group.share.max.partition.max.record.locks",
    "group.share.max.record.lock.duration.ms",
    "group.share.max.session.timeout.ms",
    "group.share.min.assignment.interval.ms",
    "group.share.min.delivery.count.limit",
    "group.share.min.heartbeat.interval.ms",
    "group.share.min.partition.max.record.locks",
    "group.share.min.record.lock.duration.ms",
    "group.share.min.session.timeout.ms",
];

/// The only topic setting that changes a log but has no broker setting as its default.
const ONLY_OF_TOPICS: &str = "internal.segment.bytes";

fn read(file: &str) -> String {
    let path = format!("{}/tests/suite/language/settings/{file}", env!("CARGO_MANIFEST_DIR"));
    std::fs::read_to_string(path).expect("the file exists")
}

struct Row {
    kind: ConfigKind,
    name: String,
    value: String,
    scenario: String,
    /// Additional Kafka settings for the scenario, as (name, value). The test runs the scenario with and without the
    /// setting under test, and both runs use these additional settings.
    others: Vec<(String, String)>,
}

fn rows() -> Vec<Row> {
    let row = |line: &str| {
        let cells: Vec<&str> = line.split('\t').collect();
        let kind =
            ConfigKind::ALL.into_iter().find(|kind| kind.name() == cells[0]).expect("a kind of setting");
        let others = cells[4..].iter().map(|cell| cell.split_once('=').expect("NAME=VALUE"));
        let others = others.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        Row {
            kind,
            name: cells[1].to_owned(),
            value: cells[2].to_owned(),
            scenario: cells[3].to_owned(),
            others,
        }
    };
    read("rows.tsv").lines().filter(|line| !line.starts_with('#')).map(row).collect()
}

/// Runs an incomplete scenario, which has only the keys `cluster` and `steps`, in the given Kafka release. Returns the
/// run's result and Trial's warnings about the scenario (its `note:` messages).
fn run_in(scenario: &Value, controller: &str, release: &str) -> (RunResult, Vec<String>) {
    let mut file = scenario.clone();
    file["format"] = json!(4);
    file["title"] = json!("a setting");
    file["allow_no_effect"] = json!(true);
    file["verdicts"] = json!({ release: "holds" });
    file["cluster"]["controller"] = json!(controller);
    let ready =
        parse(Source::of("sweep.json", &file.to_string())).and_then(|parsed| validate(parsed, None, &[]));
    let ready = ready.unwrap_or_else(|problem| panic!("{}", problem.render(false)));
    let result =
        run(&ready, &ready.eras[0], 0, false).unwrap_or_else(|_| panic!("the run is aborted: {file}"));
    (result, ready.notes())
}

#[test]
fn every_listed_setting_has_a_row() {
    let rows = rows();
    for kind in [ConfigKind::Broker, ConfigKind::Producer, ConfigKind::Consumer] {
        let listed = Definition::all(kind).iter().map(|definition| definition.name);
        let listed: Vec<&str> = listed.filter(|name| has_an_effect(kind, name)).collect();
        let of_kind = rows.iter().filter(|row| row.kind == kind);
        let with_row: Vec<&str> = of_kind.map(|row| row.name.as_str()).collect();
        let missing: Vec<_> = listed.iter().filter(|name| !with_row.contains(name)).collect();
        assert!(
            missing.is_empty(),
            "settings/rows.tsv has no row for these {} settings: {missing:?}",
            kind.name()
        );
    }
}

#[test]
fn a_setting_changes_a_run_unless_trial_warns() {
    let scenarios: Value = serde_json::from_str(&read("scenarios.json")).expect("the text is JSON");
    let mut hashes_without = BTreeMap::new();
    let mut wrong = Vec::new();
    for Row { kind, name, value, scenario, others } in rows() {
        let set = |scenario: &mut Value, name: &str, value: &str| {
            let settings = match kind {
                ConfigKind::Broker => &mut scenario["cluster"]["settings"],
                client => &mut scenario["cluster"]["clients"][format!("{}-1", client.name())],
            };
            // Pad the setting's value with spaces, to test that the simulator ignores them as Kafka does.
            settings[name] = json!(format!(" {value} "));
        };
        let cases = value.split('|').cycle().zip(scenario.split('|').cycle());
        for ((controller, releases), (value, scenario)) in CONTROL_PLANES.into_iter().zip(cases) {
            if scenario == "refused" {
                continue;
            }
            let mut without = scenarios[scenario].clone();
            others.iter().for_each(|(name, value)| set(&mut without, name, value));
            let mut with = without.clone();
            set(&mut with, &name, value);
            let has_it =
                |release: &&&str| default_of(kind, &Era::parse(release).expect("a release"), &name).is_some();
            // Picks a release that has the setting, because Trial rejects a scenario with a setting that its release
            // lacks.
            let Some(release) = releases.iter().find(has_it) else { continue };
            let key = (without.to_string(), controller, *release);
            let before =
                *hashes_without.entry(key).or_insert_with(|| run_in(&without, controller, release).0.hash);
            let (after, notes) = run_in(&with, controller, release);
            let is_about_it = |note: &&String| note.split([' ', ',', ':']).any(|word| word == name);
            let no_effect = ["no effect from ".to_owned(), format!("{name} has no effect: ")];
            let warns = notes
                .iter()
                .filter(is_about_it)
                .any(|note| no_effect.iter().any(|start| note.starts_with(start)));
            let place = format!("{} setting {name} in {release} with {controller}", kind.name());
            match (before != after.hash, warns) {
                (false, false) if !ONLY_CHECKED.contains(&name.as_str()) => {
                    wrong.push(format!("{place}: no effect, and no warning"))
                }
                (true, true) => wrong.push(format!("{place}: a warning, although it has an effect")),
                _ => {}
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn broker_settings_about_producers_change_dynamically() {
    let scenarios: Value = serde_json::from_str(&read("scenarios.json")).expect("the text is JSON");
    let run_after = |scenario: &str, name: &str, value: &str| {
        let mut scenario = scenarios[scenario].clone();
        let set = json!({ "set_broker": { "settings": { name: value } } });
        scenario["steps"].as_array_mut().expect("steps").insert(0, set);
        run_in(&scenario, "kraft", "3.9").0
    };
    // With `transaction.partition.verification.enable=false`, a partition leader sends no verification request to the
    // transaction coordinator, so the run has fewer events.
    let events = |value| run_after("transaction", "transaction.partition.verification.enable", value).events;
    assert!(events("False") < events("True"));
    let producers = |value| {
        let result = run_after("producer-idle", "producer.id.expiration.ms", value);
        let (_, broker) = result.world.nodes.brokers().next().expect("one broker");
        broker
            .replica(TopicPartition::new("orders", 0))
            .expect("the broker has the replica")
            .log
            .producers()
            .known()
            .len()
    };
    assert_eq!((producers("1000"), producers("86400000")), (0, 1));
}

#[test]
fn producers_expire_at_their_own_check_interval() {
    let known_after = |wait: &str| {
        let scenario = json!({
            "cluster": {
                "brokers": 1,
                "settings": {
                    "producer.id.expiration.ms": 1000,
                    "producer.id.expiration.check.interval.ms": 200,
                    "replica.high.watermark.checkpoint.interval.ms": 600_000
                },
                "topics": { "orders": {} }
            },
            "steps": [
                { "produce": { "to": "orders-0", "value": "m1" } },
                { "run_until": { "acked": "m1" } },
                { "run_for": wait }
            ],
        });
        let result = run_in(&scenario, "kraft", "4.4").0;
        let (_, broker) = result.world.nodes.brokers().next().expect("one broker");
        let replica = broker.replica(TopicPartition::new("orders", 0)).expect("the broker has the replica");
        replica.log.producers().known().len()
    };
    assert_eq!(known_after("700ms"), 1);
    assert_eq!(known_after("1200ms"), 0);
}

/// Runs two brokers with these `cluster` keys and steps, and returns the log config of `orders-0` on each broker.
fn log_configs(cluster: &Value, steps: &[Value], controller: &str, release: &str) -> Vec<TopicConfig> {
    let mut scenario = json!({
        "cluster": { "brokers": 2, "controllers": 1, "topics": { "orders": {} } },
        "steps": ([steps, &[json!({ "run_for": "100ms" })]].concat()),
    });
    for (key, value) in cluster.as_object().expect("keys of a cluster") {
        scenario["cluster"][key] = value.clone();
    }
    scenario["cluster"]["topics"]["orders"]["assignment"] = json!([[0, 1]]);
    let (result, _) = run_in(&scenario, controller, release);
    let replicas =
        result.world.nodes.brokers().map(|(_, broker)| broker.replica(TopicPartition::new("orders", 0)));
    replicas.map(|replica| replica.expect("each broker has a replica").log.config().clone()).collect()
}

/// Returns two equivalent JSON objects of settings. The first has the broker settings from `rows.tsv` that are defaults
/// for topic settings, such as `log.retention.ms`. The second has the same values under the topic settings' names, such
/// as `retention.ms`. `is_wanted` filters the broker settings by name.
fn topic_defaults(is_wanted: impl Fn(&str) -> bool) -> (Value, Value) {
    let (mut of_brokers, mut of_topic) = (json!({}), json!({}));
    for row in rows().iter().filter(|row| row.kind == ConfigKind::Broker && is_wanted(&row.name)) {
        if let Reconfiguration::OfTopics(name) = reconfiguration(&row.name) {
            of_brokers[&row.name] = json!(format!(" {} ", row.value));
            of_topic[name] = of_brokers[&row.name].clone();
        }
    }
    (of_brokers, of_topic)
}

#[test]
fn internal_segment_bytes_overrides_segment_bytes() {
    for (controller, release) in [("zookeeper", "3.9"), ("kraft", "4.4")] {
        let sizes = |cluster: Value, steps: &[Value]| -> Vec<_> {
            let configs = log_configs(&cluster, steps, controller, release);
            configs.iter().map(|config| config.segment_bytes).collect()
        };
        let settings = json!({ ONLY_OF_TOPICS: " 200 ", "segment.bytes": 2_000_000 });
        assert_eq!(sizes(json!({ "topics": { "orders": settings } }), &[]), [200, 200], "{release}");
        let set = json!({ "set": { "topic": "orders", "settings": settings } });
        assert_eq!(sizes(json!({}), &[set]), [200, 200], "`set` in {release}");
    }
}

/// Checks that a topic setting gives a partition's log the same config as the broker setting that is its default. The
/// topic setting is given both in the topic's definition and while the cluster is running. Another test checks that the
/// broker setting affects a run (see `rows.tsv`).
#[test]
fn a_topic_setting_reaches_the_logs_however_it_is_given() {
    let (_, in_any_release) = topic_defaults(|_| true);
    for name in Definition::all(ConfigKind::Topic).iter().map(|definition| definition.name) {
        // The topic settings `*.replication.throttled.replicas` are tested in `throttles.rs`.
        let is_throttle = name.ends_with(".throttled.replicas");
        let is_tested = in_any_release.get(name).is_some() || name == ONLY_OF_TOPICS || is_throttle;
        assert_eq!(has_an_effect(ConfigKind::Topic, name), is_tested, "{name}");
    }
    // Test KRaft in Kafka 3.9 as well as in 4.4. Kafka 3.9 still allows `min.insync.replicas` to be set for a single
    // broker, because it does not have the Eligible Leader Replicas feature.
    for (controller, release) in [("zookeeper", "3.9"), ("kraft", "3.9"), ("kraft", "4.4")] {
        let era = Era::parse(release).expect("a release");
        let (of_brokers, of_topic) =
            topic_defaults(|name| default_of(ConfigKind::Broker, &era, name).is_some());
        let configs = |cluster: Value, steps: &[Value]| log_configs(&cluster, steps, controller, release);
        let default = configs(json!({}), &[]).remove(0);
        let changed = configs(json!({ "settings": of_brokers }), &[]).remove(0);
        for (name, value) in of_topic.as_object().expect("settings") {
            let one = [(name.clone(), value.as_str().expect("the value is text").to_owned())];
            assert_ne!(default.with(&era, &one).as_ref(), Ok(&default), "{name} has its default");
            assert_eq!(changed.with(&era, &one).as_ref(), Ok(&changed), "the broker's default for {name}");
        }
        let (both, second) = ([changed.clone(), changed.clone()], [default, changed]);
        let place = format!("in {release} with {controller}");
        assert_eq!(configs(json!({ "topics": { "orders": of_topic } }), &[]), both, "an override {place}");
        let set = json!({ "set": { "topic": "orders", "settings": of_topic } });
        assert_eq!(configs(json!({}), &[set]), both, "`set` {place}");
        if release == "3.9" {
            let one_broker = json!({ "brokers": { "broker-0": {}, "broker-1": of_brokers } });
            assert_eq!(configs(one_broker, &[]), second, "one broker {place}");
        }
        if controller == "kraft" {
            let set = json!({ "set_broker": { "settings": of_brokers } });
            assert_eq!(configs(json!({}), &[set]), both, "`set_broker` {place}");
        }
        if (controller, release) == ("kraft", "3.9") {
            let set = json!({ "set_broker": { "broker": "broker-1", "settings": of_brokers } });
            assert_eq!(configs(json!({}), &[set]), second, "`set_broker` for one broker {place}");
        }
    }
}
