//! Measures how the CPU time of a run grows with each dimension (axis) of a scenario, such as the number of records.
//! Run it with `cargo bench --bench growth`, optionally followed by the name of one axis.
//!
//! For each axis, a scenario is run at one size and at ten times that size, without recording events. Ten times the
//! work should take at most twelve times the CPU time. The axes whose names start with `serve` measure the server's
//! process instead, with hand-built requests and a call of each route that reports on the session.

#[path = "../tests/suite/harness/serve/support.rs"]
#[allow(dead_code, reason = "the tests use more of this module")]
mod support;
mod timing;

use bytes::Buf;
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate;
use simulator::runner::{first_era, run};
use std::hint::black_box;
use support::{Client, Server, string};
use timing::{busy, busy_children};
use trial::internal::parse::parse;

/// The command that `support` starts.
const TRIAL: &str = env!("CARGO_BIN_EXE_benchmarked-trial");

/// A scenario parameter that the benchmark scales up, such as the number of partitions. The three values are the
/// parameter's name, its initial size, and a function that builds the scenario for a given size.
type Axis = (&'static str, u64, fn(u64) -> String);

const AXES: &[Axis] = &[
    ("partitions", 100, |size| scenario(3, &partitions(size), "", &traffic("100ms", 1, 200), "20s")),
    ("topics", 100, |size| scenario(3, &topics(size), "", &traffic("100ms", 1, 200), "20s")),
    ("brokers", 3, |size| scenario(size, SPREAD, "", &traffic("20ms", 1, 1500), "30s")),
    ("sends", 3_000, |size| scenario(3, TOPIC, "", &traffic("1ms", 1, size), "40s")),
    ("records per workload interval", 1_000, |size| {
        scenario(3, TOPIC, "", &traffic("100ms", size, 3), "10s")
    }),
    ("records per produce step", 30_000, |size| {
        let produce = format!(r#"{{ "produce": {{ "to": "orders", "count": {size} }} }}"#);
        scenario(3, TOPIC, "", &produce, "10s")
    }),
    ("segments", 1_000, |size| {
        let topics = r#""orders": { "replication-factor": 3, "segment.bytes": 1000 }"#;
        scenario(3, topics, "", &traffic("2ms", 1, size), "25s")
    }),
    ("members", 30, |size| {
        scenario(3, &partitions(size), &consumers(size, |_| 0), &traffic("50ms", 1, 500), "30s")
    }),
    ("consumer protocol members", 40, |size| {
        let member = r#"{ "group.id": "g", "subscribe": "orders", "group.protocol": "consumer" }"#;
        let members = list(size, |number| format!(r#""consumer-{number}": {member}"#));
        let steps = format!(r#"{}, {{ "run_for": "30s" }}"#, traffic("50ms", 1, 500));
        with_kraft(3, &partitions(size), &members, &steps)
    }),
    ("groups", 20, |size| {
        scenario(3, TOPIC, &consumers(size, |number| number), &traffic("50ms", 1, 500), "30s")
    }),
    ("hours", 1, |size| scenario(3, TOPIC, "", &traffic("1s", 1, 3600 * size), &format!("{size}h"))),
    ("KRaft partitions", 500, |size| with_kraft(3, &partitions(size), "", RESTART)),
    ("KRaft topics", 100, |size| with_kraft(3, &topics(size), "", RESTART)),
    ("KRaft brokers", 10, |size| with_kraft(size, SPREAD, "", RESTART)),
    ("minutes with restarts", 6, |size| {
        let steps =
            format!("{}, {}", traffic("200ms", 1, 300 * size), list(2 * size, |_| RESTART.to_owned()));
        with_kraft(3, TOPIC, &consumers(1, |_| 0), &steps)
    }),
    ("transactions", 300, |size| {
        let transactions = list(size, |_| transaction(1, &produce(1, 0)));
        with_kraft(3, TOPIC, &transactional_producers(1), &format!("{}, {transactions}", init(1)))
    }),
    ("transaction partitions", 100, |size| {
        let steps = format!("{}, {}", init(1), transaction(1, &list(size, |number| produce(1, number - 1))));
        with_kraft(3, &partitions(size), &transactional_producers(1), &steps)
    }),
    ("transactional ids", 50, |size| {
        let steps =
            list(size, |number| format!("{}, {}", init(number), transaction(number, &produce(number, 0))));
        with_kraft(3, TOPIC, &transactional_producers(size), &steps)
    }),
];

/// An axis of `trial serve`: its name, its initial size, and what a client does for each unit of the size.
type SessionAxis = (&'static str, u64, fn(&Server, &mut Client, u64));

const SESSION_AXES: &[SessionAxis] = &[
    ("serve: groups", 300, |server, client, number| {
        server.retry(|| client.commit(&format!("g{number}"), "orders", 0));
    }),
    ("serve: transactional ids", 300, |server, client, number| {
        let request = [string(&format!("id-{number}")), 60_000i32.to_be_bytes().to_vec()].concat();
        server.retry(|| client.call(22, 0, &request).unwrap().slice(4..).get_i16());
    }),
    ("serve: topics", 200, |_, client, number| {
        client.call(3, 1, &[&[0, 0, 0, 1], &string(&format!("t{number}"))[..]].concat());
    }),
    ("serve: minutes", 10, |server, client, _| {
        for _ in 0..60 {
            let (_, offset) = client.produce("orders", -1, "value").unwrap();
            client.fetch("orders", offset);
            server.retry(|| client.commit("steady", "orders", offset + 1));
            server.steps(r#"[{"skip": "1s"}]"#);
        }
    }),
];

const TOPIC: &str = r#""orders": { "replication-factor": 3 }"#;
const SPREAD: &str = r#""orders": { "partitions": 30, "replication-factor": 3 }"#;
const RESTART: &str =
    r#"{ "kill": "broker-0" }, { "run_for": "15s" }, { "restart": "broker-0" }, { "run_for": "15s" }"#;

fn partitions(count: u64) -> String {
    format!(r#""orders": {{ "partitions": {count}, "replication-factor": 3 }}"#)
}

fn topics(count: u64) -> String {
    list(count, |number| format!(r#""t{number}": {{ "replication-factor": 3 }}"#)) + ", " + TOPIC
}

fn transactional_producers(count: u64) -> String {
    list(count, |number| format!(r#""producer-{number}": {{ "transactional.id": "id-{number}" }}"#))
}

/// Returns the scenario steps that call a method of a transactional producer and wait for its result.
fn call(producer: u64, call: &str) -> String {
    let by = format!("producer-{producer}");
    format!(
        r#"{{ "{call}": "{by}" }}, {{ "run_until": {{ "call_result": {{ "by": "{by}", "call": "{call}" }} }} }}"#
    )
}

fn init(producer: u64) -> String {
    call(producer, "init")
}

fn produce(producer: u64, partition: u64) -> String {
    format!(r#"{{ "produce": {{ "to": "orders-{partition}", "count": 1, "by": "producer-{producer}" }} }}"#)
}

fn transaction(producer: u64, sends: &str) -> String {
    format!(r#"{{ "begin": "producer-{producer}" }}, {sends}, {}"#, call(producer, "commit"))
}

fn list(size: u64, one: impl Fn(u64) -> String) -> String {
    (1..=size).map(one).collect::<Vec<_>>().join(", ")
}

fn consumers(size: u64, group: impl Fn(u64) -> u64) -> String {
    list(size, |number| {
        let group = group(number);
        format!(r#""consumer-{number}": {{ "group.id": "g{group}", "subscribe": "orders" }}"#)
    })
}

fn traffic(every: &str, records: u64, count: u64) -> String {
    format!(
        r#"{{ "workload": {{ "to": "orders", "every": "{every}", "records": {records}, "count": {count} }} }}"#
    )
}

/// Returns the JSON of a scenario for a ZooKeeper cluster that runs `step` and then waits for `time`.
fn scenario(brokers: u64, topics: &str, clients: &str, step: &str, time: &str) -> String {
    in_release("3.9", brokers, topics, clients, &format!(r#"{step}, {{ "run_for": "{time}" }}"#))
}

fn with_kraft(brokers: u64, topics: &str, clients: &str, steps: &str) -> String {
    in_release("4.4", brokers, topics, clients, steps)
}

fn in_release(release: &str, brokers: u64, topics: &str, clients: &str, steps: &str) -> String {
    format!(
        r#"{{ "title": "Growth", "cluster": {{ "brokers": {brokers}, "topics": {{ {topics} }}, "clients": {{ {clients} }} }},
              "steps": [ {steps} ], "verdicts": {{ "{release}": "holds" }} }}"#
    )
}

fn ready(axis: &Axis, size: u64) -> ValidScenario {
    let source = Source::of(axis.0, &(axis.2)(size));
    let checked = parse(source).and_then(|parsed| validate(parsed, None, &[]));
    checked.unwrap_or_else(|problem| panic!("{problem}"))
}

/// Returns the CPU time of a run, in seconds.
fn cost(ready: &ValidScenario) -> f64 {
    busy(|| {
        let result = run(ready, first_era(ready), 0, false).unwrap_or_else(|problem| panic!("{problem}"));
        assert!(result.unmet.is_none(), "{:?}", result.unmet);
        black_box(result);
    })
}

/// Returns the CPU time of a server during a session, in seconds.
fn session_cost(axis: &SessionAxis, size: u64) -> f64 {
    busy_children(|| {
        let server = Server::start(&["--brokers", "1"]);
        server.steps(r#"[{"create_topic": {"topic": "orders"}}, {"skip": "2s"}]"#);
        let mut client = server.client(0, "growth");
        // The first FindCoordinator request of each key type creates the coordinator's topic.
        for key_type in [0, 1] {
            let request = [string("any"), vec![key_type]].concat();
            server.retry(|| client.call(10, 1, &request).unwrap().slice(4..).get_i16());
        }
        (0..size).for_each(|number| axis.2(&server, &mut client, number));
        black_box(["/state", "/verdict", "/story", "/view"].map(|route| server.text(route)));
        assert_eq!(server.stop().0, 0);
    })
}

/// Measures an axis at its initial size and at ten times that size, and prints its line.
fn compare(name: &str, size: u64, cost: impl Fn(u64) -> f64) {
    // Take the shorter of two times at the small size, because the first run also warms the CPU caches.
    let (one, ten) = (cost(size).min(cost(size)), cost(10 * size));
    println!("{name:<30}{size:>9}{:>9}{:>10.1}{:>10.1}{:>8.1}", 10 * size, one * 1e3, ten * 1e3, ten / one);
}

fn main() {
    let wanted = std::env::args().skip(1).find(|argument| !argument.starts_with('-')).unwrap_or_default();
    println!("{:<30}{:>9}{:>9}{:>10}{:>10}{:>8}", "axis", "size", "times 10", "ms", "ms", "ratio");
    for axis in AXES.iter().filter(|axis| axis.0.contains(&wanted)) {
        compare(axis.0, axis.1, |size| cost(&ready(axis, size)));
    }
    for axis in SESSION_AXES.iter().filter(|axis| axis.0.contains(&wanted)) {
        compare(axis.0, axis.1, |size| session_cost(axis, size));
    }
}
