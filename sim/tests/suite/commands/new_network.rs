//! Tests that `trial new` reads listeners and bootstrap servers, and that it and `trial report` play new addresses.

use super::new_files::{cluster, new};
use crate::support::folder::Folder;
use serde_json::{Value, json};

/// Returns the file of a broker that has a listener for brokers, and one for clients at `host`.
fn broker(id: u8, host: &str) -> String {
    format!(
        "node.id={id}\nlisteners=IN://:9091,OUT://:9092\ninter.broker.listener.name=IN\n\
         advertised.listeners=IN://inner-{id}:9091,OUT://{host}:9092\n"
    )
}

/// Returns `advertise` and the producer's `bootstrap.servers` for three brokers with these hosts.
fn read(hosts: [&str; 3], client: &str) -> (Value, Value) {
    let files = [broker(1, hosts[0]), broker(2, hosts[1]), broker(3, hosts[2])];
    let files = [("s1", &*files[0]), ("s2", &*files[1]), ("s3", &*files[2]), ("p", client)];
    let (folder, ran) = new(&files, "--producer-properties p");
    ran.says(0, &[]);
    let cluster = cluster(&folder);
    (cluster["advertise"].clone(), cluster["clients"]["producer-1"]["bootstrap.servers"].clone())
}

#[test]
fn the_bootstrap_list_selects_the_listener_and_the_brokers() {
    let (names, addresses) =
        (["k1.example.com", "k2.example.com", "k3.example.com"], ["10.0.0.1", "10.0.0.2", "10.0.0.3"]);
    for (hosts, client, advertise, bootstrap) in [
        (names, "bootstrap.servers=k3:9092,k2.example.com:9092", Value::Null, json!("broker-1,broker-2")),
        (names, "bootstrap.servers=k1:9092,k2:9092,k3:9092", Value::Null, Value::Null),
        (names, "metadata.broker.list=k2:9092", Value::Null, json!("broker-1")),
        (names, "spring.kafka.bootstrap-servers=kafka:9092", Value::Null, json!("brokers")),
        (names, "bootstrap.servers=${SERVERS}", Value::Null, Value::Null),
        (addresses, "bootstrap.servers=10.0.0.1:9092", json!({ "clients": "address" }), json!("broker-0")),
        (addresses, "bootstrap.servers=inner-2:9091", Value::Null, json!("broker-1")),
        (
            ["localhost"; 3],
            "bootstrap.servers=kafka:9092",
            json!({ "clients": "localhost" }),
            json!("brokers"),
        ),
        (["localhost"; 3], "acks=all", Value::Null, Value::Null),
    ] {
        assert_eq!(read(hosts, client), (advertise, bootstrap), "{hosts:?}: {client}");
    }
}

#[test]
fn a_bootstrap_server_may_name_a_broker_by_its_host_as_a_voter() {
    let [one, two, three] = [1, 2, 3].map(|id| {
        format!(
            "node.id={id}\nprocess.roles=broker,controller\nlisteners=PLAINTEXT://:9092,CONTROLLER://:9093\n\
             controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@k-1:9093,2@k-2:9093,3@k-3:9093\n"
        )
    });
    let files = [("s1", &*one), ("s2", &*two), ("s3", &*three), ("p", "bootstrap.servers=k-2:9092")];
    let cluster = cluster(&new(&files, "--producer-properties p").0);
    assert_eq!(cluster["clients"]["producer-1"]["bootstrap.servers"], "broker-1");
}

#[test]
fn what_a_scenario_cannot_have_is_refused() {
    let (one, two) = (broker(1, "10.0.0.1"), broker(2, "localhost"));
    let client = ("p", "bootstrap.servers=10.0.0.1:9092");
    new(&[("s1", &one), ("s2", &two), client], "--producer-properties p").1.says(2, &["s2:4", "localhost"]);
    new(&[("s1", &one), client], "--producer-properties p --incident cluster-replaced")
        .1
        .says(2, &["p:1", "has an IP address"]);
}

#[test]
fn voters_with_ip_addresses_cannot_move_and_mean_nothing_with_zookeeper() {
    let files =
        [("s1", "node.id=1\nprocess.roles=broker,controller\ncontroller.quorum.voters=1@10.0.0.1:9093")];
    assert_eq!(cluster(&new(&files, "").0)["advertise"], json!({ "controllers": "address" }));
    assert_eq!(cluster(&new(&files, "--era 3.9 --control-plane zookeeper").0)["advertise"], Value::Null);
    for incident in ["kubernetes-roll", "cluster-replaced"] {
        new(&files, &format!("--incident {incident}")).1.says(2, &["fixed IP addresses"]);
    }
}

const STRIMZI: &str = "
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: { name: shop }
spec:
  kafka:
    version: 3.9.0
    replicas: 3
    listeners:
      - { name: plain, port: 9092, type: internal }
      - { name: outer, port: 9094, type: loadbalancer }
  zookeeper: { replicas: 3 }
";

#[test]
fn the_pods_of_strimzi_get_new_addresses_and_its_listeners_differ() {
    for (port, advertise) in [(9092, Value::Null), (9094, json!({ "clients": "stable" }))] {
        let client = format!("bootstrap.servers=shop-kafka-bootstrap:{port}");
        let (folder, ran) =
            new(&[("s1", STRIMZI), ("p", &client)], "--producer-properties p --incident rolling-restart");
        ran.says(0, &["each pod gets a new address"]);
        let cluster = cluster(&folder);
        assert_eq!(
            (&cluster["advertise"], &cluster["network"]),
            (&advertise, &json!({ "dns": { "delay": "30s" } }))
        );
        assert_eq!(cluster["clients"]["producer-1"]["bootstrap.servers"], "brokers");
        assert!(folder.read("x.json").expect("the file exists").contains(r#""address": "new""#));
    }
}

/// Returns whether the last record of a new file's run is acknowledged.
fn recovers(incident: &str, release: &str) -> bool {
    let (folder, ran) = new(&[], &format!("--incident {incident} --era {release}"));
    ran.says(0, &[]);
    let mut scenario: Value =
        serde_json::from_str(&folder.read("x.json").expect("the file exists")).expect("JSON");
    let last = [
        json!({ "produce": { "to": "orders-0", "value": "last" } }),
        json!({ "run_for": "10s" }),
        json!({ "expect": { "acked": "last" } }),
    ];
    scenario["steps"].as_array_mut().expect("a list").extend(last);
    let ran = Folder::with(&[("y.json", &scenario.to_string())]).trial("run y.json");
    assert!(ran.code < 2, "{}", ran.errors);
    ran.code == 0
}

#[test]
fn each_incident_ends_as_the_release_of_the_client_decides() {
    assert!(!recovers("kubernetes-roll", "2.1.0") && recovers("kubernetes-roll", "3.9"));
    assert!(!recovers("cluster-replaced", "3.9") && recovers("cluster-replaced", "4.4"));
    assert!(!recovers("wrong-listener", "4.4"));
}

/// Returns the steps of the report's rolling restart, for a file with these further keys of its cluster.
fn roll(keys: &str, options: &str) -> String {
    let file = format!(
        r#"{{ "format": 4, "title": "t", "cluster": {{ {keys} "brokers": 2, "topics": {{ "t": {{ "assignment": [[0, 1]] }} }} }},
        "steps": [{{ "workload": {{ "to": "t", "every": "1s", "for": "1s" }} }}, {{ "run_for": "2s" }}],
        "verdicts": {{ "3.9": "holds" }} }}"#
    );
    let folder = Folder::with(&[("c.json", &file)]);
    folder.trial(&format!("report c.json {options} --replay rolling-restart --save roll.json")).says(0, &[]);
    let saved: Value =
        serde_json::from_str(&folder.read("roll.json").expect("the file exists")).expect("JSON");
    let steps = saved["steps"].as_array().expect("a list");
    let roll = steps.iter().find_map(|step| step.get("rolling_restart")).expect("a rolling restart");
    format!("{} {}", roll["address"].as_str().unwrap_or("old"), roll["ready_after"].as_str().unwrap_or("0s"))
}

#[test]
fn a_report_moves_the_brokers_if_an_option_or_the_file_says_so() {
    assert_eq!(roll(r#""network": { "latency": "2ms" },"#, ""), "old 0s");
    assert_eq!(roll("", "--ready-after 4s"), "old 4s");
    assert_eq!(roll("", "--new-addresses"), "new 15s");
    assert_eq!(roll(r#""network": { "dns": { "delay": "5s" } },"#, "--ready-after 0s"), "new 0s");
    assert_eq!(roll(r#""advertise": { "clients": "stable" },"#, ""), "new 15s");
}
