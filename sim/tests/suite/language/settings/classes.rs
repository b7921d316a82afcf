//! Tests that a refused setting is an error wherever a user can give it, and that ordinary settings pass in silence.

use crate::support::folder::Folder;
use serde_json::{Value, json};
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate;
use trial::internal::parse::parse;

fn file(release: &str, keys: &Value, steps: &[Value]) -> String {
    let mut cluster = json!({ "brokers": 2, "topics": { "t": {} }, "clients": { "producer-1": {} } });
    for (key, value) in keys.as_object().expect("keys of a cluster") {
        cluster[key] = value.clone();
    }
    let steps = [steps, &[json!({ "run_for": "1s" })]].concat();
    let file = json!({
        "format": 4, "title": "t", "allow_no_effect": true, "cluster": cluster, "steps": steps,
        "verdicts": { release: "holds" },
    });
    serde_json::to_string_pretty(&file).expect("JSON")
}

/// Validates a scenario. The error is the line of the file that Trial objects to.
fn validated(release: &str, cluster: &Value, steps: &[Value]) -> Result<ValidScenario, String> {
    let text = file(release, cluster, steps);
    parse(Source::of("s.json", &text)).and_then(|parsed| validate(parsed, None, &[])).map_err(|problem| {
        assert!(problem.what.starts_with("Trial does not simulate"), "{}", problem.render(false));
        let at = problem.place.expect("the error has a place").bytes.start;
        text.lines().nth(text[..at].matches('\n').count()).expect("a line").to_owned()
    })
}

#[test]
fn a_refused_setting_is_reported_at_its_own_line() {
    let (of_broker, of_topic) = (json!({ "group.max.size": 3 }), json!({ "remote.storage.enable": true }));
    let of_producer = json!({ "partitioner.class": "com.example.Own" });
    let of_one = |settings: Value| json!({ "brokers": { "broker-0": {}, "broker-1": settings } });
    for (name, cluster) in [
        ("group.max.size", json!({ "settings": of_broker })),
        ("group.max.size", of_one(of_broker.clone())),
        ("group.max.size", json!({ "controller_settings": of_broker })),
        ("num.partitions", of_one(json!({ "num.partitions": 3 }))),
        ("cordoned.log.dirs", of_one(json!({ "cordoned.log.dirs": "*" }))),
        ("remote.storage.enable", json!({ "topics": { "t": of_topic } })),
        ("partitioner.class", json!({ "clients": { "producer-1": of_producer } })),
        ("check.crcs", json!({ "consumers": { "check.crcs": false }, "clients": { "consumer-1": {} } })),
    ] {
        let line = validated("4.4", &cluster, &[]).expect_err(name);
        assert!(line.contains(name), "{cluster}: {line}");
    }
    let create = json!({ "create": { "kind": "producer", "settings": of_producer } });
    for (name, step) in [
        ("remote.storage.enable", json!({ "set": { "topic": "t", "settings": of_topic } })),
        ("remote.storage.enable", json!({ "create_topic": { "topic": "u", "remote.storage.enable": true } })),
        ("group.max.size", json!({ "rolling_restart": { "of": "brokers", "settings": of_broker } })),
        ("partitioner.class", json!({ "restart_with": { "node": "producer-1", "settings": of_producer } })),
        ("request_percentage", json!({ "set_quota": { "settings": { "request_percentage": 1 } } })),
        ("partitioner.class", json!({ "call": { "by": "shop-producer", "method": create } })),
    ] {
        let line = validated("4.4", &json!({}), std::slice::from_ref(&step)).expect_err(name);
        assert!(line.contains(name), "{step}: {line}");
    }
}

#[test]
fn a_protocol_version_is_accepted_if_it_is_that_of_all_brokers() {
    const SETTING: &str = "inter.broker.protocol.version";
    let pinned = |version: &str| json!({ "settings": { SETTING: version } });
    let upgrade = json!({ "rolling_restart": { "of": "brokers", "release": "2.8" } });
    let raise = json!({ "rolling_restart": { "of": "brokers", "settings": { SETTING: "2.8" } } });
    let at_once =
        json!({ "rolling_restart": { "of": "brokers", "release": "2.8", "settings": { SETTING: "2.8" } } });
    assert!(validated("2.7", &pinned("2.7"), &[]).is_ok());
    assert!(validated("2.7", &json!({}), &[upgrade.clone(), raise]).is_ok());
    assert!(validated("2.7", &json!({}), &[at_once]).expect_err("a broker has 2.7").contains(SETTING));
    assert!(validated("2.7", &pinned("2.7"), &[upgrade]).expect_err("it becomes old").contains("release"));
    let mixed = json!({ "brokers": { "broker-0": { SETTING: "2.8" }, "broker-1": {} }, "eras": { "broker-1": "2.7" } });
    assert!(validated("2.8", &mixed, &[]).expect_err("a broker has 2.7").contains(SETTING));

    let with_kraft = json!({ "controller": "kraft", "settings": { SETTING: "3.3" } });
    let notes = validated("3.9", &with_kraft, &[]).expect("Kafka ignores it").notes();
    assert_eq!(notes, [format!("{SETTING} has no effect: Kafka 3.9.2 ignores it in KRaft mode")]);
}

#[test]
fn ordinary_settings_get_neither_an_error_nor_a_note() {
    let cluster = json!({
        "settings": {
            "listeners": "SSL://:9093", "ssl.keystore.location": "/etc/keys", "zookeeper.connect": "zk:2181",
            "zookeeper.connection.timeout.ms": 18000, "socket.request.max.bytes": 104_857_600,
            "socket.send.buffer.bytes": 1_048_576, "log.message.format.version": "2.4", "max.connections.per.ip": 1000,
        },
        "topics": { "t": { "message.downconversion.enable": true, "preallocate": true } },
        "clients": { "producer-1": { "key.serializer": "a.B", "interceptor.classes": "a.C" } },
    });
    assert_eq!(validated("2.8", &cluster, &[]).expect("all are harmless").notes(), Vec::<String>::new());
}

#[test]
fn the_command_line_cannot_give_a_refused_setting() {
    let folder = Folder::with(&[("s.json", &file("2.8", &json!({}), &[]))]);
    let ran = folder.trial("run s.json --set log.message.format.version=0.10.2");
    ran.says(2, &["does not simulate `log.message.format.version=0.10.2`", "remove the setting"]);
}

#[test]
fn the_help_tells_a_refused_setting_from_a_harmless_one() {
    let folder = Folder::with(&[]);
    folder.trial("help group.max.size").says(0, &["is refused", "does not enforce this limit"]);
    folder.trial("help ssl.keystore.password").says(0, &["is harmless"]);
}
