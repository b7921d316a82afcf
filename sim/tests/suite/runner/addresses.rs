//! Tests the steps and keys for names, addresses and listeners.

use crate::support::folder::Folder;
use kafka::endpoint::Address;
use serde_json::{Value, json};
use simulator::language::syntax::source::Source;
use simulator::runner::{RunResult, first_era, run};
use trial::internal::parse::read_text;

/// Runs the steps and ten more seconds in a release. Returns the error if that fails, or a step has no effect.
fn play(release: &str, steps: &Value) -> Result<RunResult, String> {
    play_with(&json!({}), release, steps)
}

/// Like [`play`], with a value for `cluster.advertise`.
fn play_with(advertise: &Value, release: &str, steps: &Value) -> Result<RunResult, String> {
    let mut steps = steps.as_array().expect("a list of steps").clone();
    steps.push(json!({ "run_for": "10s" }));
    let scenario = json!({
        "format": 4,
        "title": "Addresses",
        "cluster": {
            "brokers": 3,
            "advertise": advertise,
            "topics": { "orders": { "assignment": [[0, 1, 2]] } },
            "clients": { "producer-1": { "acks": "all" } },
        },
        "steps": steps,
        "verdicts": { release: "holds" },
    });
    let ready = read_text(Source::of("x.json", &scenario.to_string()), None, &[], &[]);
    let ready = ready.map_err(|problem| problem.to_string())?;
    let result = run(&ready, first_era(&ready), 1, false).map_err(|aborted| aborted.problem.to_string())?;
    match &result.unmet {
        Some(unmet) => Err(unmet.to_string()),
        None => Ok(result),
    }
}

#[track_caller]
fn assert_refused(steps: &Value, expected: &str) {
    let error = play("4.4", steps).err().unwrap_or_else(|| panic!("{steps} is accepted"));
    assert!(error.contains(expected), "{error}");
}

/// Returns the first and the present address of a node.
fn addresses(result: &RunResult, name: &str) -> (Address, Address) {
    let node = result.world.nodes.find(name).unwrap();
    (Address::first_of(node), result.world.kernel.network.addresses.of(node).unwrap())
}

#[test]
fn a_wrong_argument_is_named() {
    let restart = |argument: Value| json!([{ "kill": "broker-0" }, { "restart": argument }]);
    assert_refused(&restart(json!({ "node": "broker-0", "address": "old" })), "`old` is not an address");
    assert_refused(
        &restart(json!({ "node": "broker-0", "address": "former of broker-7" })),
        "no broker `broker-7`",
    );
    assert_refused(&restart(json!({ "node": "producer-1", "ready_after": "1s" })), "no listener for clients");
    assert_refused(&restart(json!({ "node": "zookeeper", "address": "new" })), "requires ZooKeeper");
    let roll = json!([{ "rolling_restart": { "of": "brokers", "address": "former of broker-0" } }]);
    assert_refused(&roll, "cannot all take the same address");
    let advertise = json!({ "node": "broker-0", "listener": "controllers", "as": "stable" });
    assert_refused(&json!([{ "advertise": advertise }]), "in their own settings");
    assert_refused(&json!([{ "dns_outage": { "for": "0s" } }]), "`for` cannot be 0");
}

#[test]
fn two_running_nodes_cannot_have_one_address() {
    let take = |node: &str| json!({ "restart": { "node": node, "address": "former of broker-1" } });
    assert_refused(&json!([{ "kill": "broker-0" }, take("broker-0")]), "still runs at its first address");
    let steps = json!([{ "kill": "brokers" }, take("broker-0"), take("broker-2")]);
    assert_refused(&steps, "broker-0 runs at the former address of broker-1");
}

#[test]
fn a_step_without_effect_is_reported() {
    let advertise =
        |host: &str| json!([{ "advertise": { "node": "broker-0", "listener": "clients", "as": host } }]);
    assert_refused(&advertise("name"), "already have this host");
    assert_refused(&advertise("localhost"), "broker-0 did not start after the step");
    assert_refused(
        &json!([{ "run_for": "10s" }, { "dns_outage": { "for": "1s" } }]),
        "no process looked up a name",
    );
    let cut = json!([{ "cut": { "from": "producers", "to": "broker-0", "listener": "brokers" } }]);
    assert_refused(&cut, "no node in `from` connects to a listener for brokers");
}

#[test]
fn two_brokers_can_swap_their_addresses() {
    let steps = json!([
        { "kill": ["broker-1", "broker-2"] },
        { "run_for": "20s" },
        { "restart": { "node": "broker-1", "address": "former of broker-2" } },
        { "restart": { "node": "broker-2", "address": "former of broker-1" } },
    ]);
    let result = play("4.4", &steps).unwrap();
    let (one, other) = (addresses(&result, "broker-1"), addresses(&result, "broker-2"));
    assert_eq!((one.1, other.1), (other.0, one.0));
}

#[test]
fn a_cluster_works_again_after_a_roll_with_new_addresses() {
    let steps = json!([
        { "rolling_restart": { "of": "brokers", "address": "new", "ready_after": "15s" } },
        { "run_for": "1m" },
        { "produce": { "to": "orders-0", "value": "m1" } },
        { "run_until": { "acked": "m1", "within": "1m" } },
    ]);
    for release in ["2.8", "4.4"] {
        let result = play(release, &steps).unwrap();
        for (first, present) in ["broker-0", "broker-1", "broker-2"].map(|name| addresses(&result, name)) {
            assert_ne!(first, present);
        }
        assert!(result.verdict.holds() && result.world.is_undisturbed(), "{release}");
    }
}

#[test]
fn a_blocked_listener_for_clients_leaves_the_isr_alone() {
    let steps = json!([
        { "cut": { "from": ["producer-1", "broker-1", "broker-2"], "to": "broker-0", "listener": "clients" } },
        { "produce": { "to": "orders-0", "value": "m1" } },
        { "run_for": "1m" },
        { "expect": [
            { "not": { "acked": "m1" } },
            { "isr": { "of": "orders-0", "is": ["broker-0", "broker-1", "broker-2"] } },
        ] },
        { "heal": { "from": "broker-0", "to": "producer-1" } },
        { "run_until": { "acked": "m1", "within": "50s" } },
    ]);
    for release in ["2.8", "4.4"] {
        assert!(play(release, &steps).unwrap().verdict.holds());
    }
}

#[test]
fn a_cluster_that_cannot_start_names_its_wrong_listener() {
    for listener in ["brokers", "controllers"] {
        let error = play_with(&json!({ listener: "localhost" }), "2.8", &json!([])).err().unwrap();
        assert!(error.contains(&format!("`advertise.{listener}` is `localhost`")), "{error}");
    }
}

#[test]
fn an_older_file_bootstraps_from_all_brokers_whatever_its_list_says() {
    for (format, result) in [(3, "acked"), (4, "failed")] {
        let scenario = json!({
            "format": format, "title": "A case", "verdicts": { "4.4": "holds" },
            "cluster": {
                "brokers": 2, "topics": { "t": { "assignment": [[1]] } },
                "clients": { "producer-1": { "bootstrap.servers": "broker-0:9092", "max.block.ms": 2000 } },
            },
            "steps": [
                { "kill": "broker-0" }, { "produce": { "to": "t-0", "value": "m1" } }, { "run_for": "3s" },
                { "expect": { result: "m1" } },
            ],
        });
        Folder::with(&[("s.json", &scenario.to_string())]).trial("run s.json").says(0, &[]);
    }
}
