//! Simulated clusters with a specific fault that a property checker must either report or allow.

use simulator::language::check::eras;
use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate;
use simulator::runner::{Budget, run_prepared};
use simulator::simulation::World;
use trial::internal::parse::parse;

/// The result of a run: the violated correctness properties, in order, and the lost records. If a loss is allowed, the
/// record is paired with the reason, such as `acks=1`.
#[derive(PartialEq, Eq, Debug)]
pub struct Outcome {
    pub violates: Vec<String>,
    pub loses: Vec<(String, Option<&'static str>)>,
}

/// Runs the scenario steps in a cluster of three brokers, with the topic `orders` on brokers 0 and 1. Also asserts that
/// the state that the property checkers update incrementally equals the state recomputed from scratch.
pub fn run(era: &str, topic: &str, in_force: &str, steps: &str) -> Outcome {
    let text = format!(
        r#"{{
  "title": "planted",
  "cluster": {{
    "controller_at": "broker-2",
    "brokers": 3,
    "settings": {{ "auto.leader.rebalance.enable": false }},
    "topics": {{ "orders": {{ "assignment": [[0, 1]]{topic} }} }},
    "clients": {{
      "producer-1": {{ "acks": "all", "retries": 100 }},
      "consumer-1": {{ "assign": "orders-0", "from": "earliest" }}
    }}
  }},
  "also_check": [{in_force}],
  "steps": [{steps}],
  "verdicts": {{ "{era}": "holds" }}
}}"#
    );
    let parsed = parse(Source::of("planted.json", &text));
    let ready = parsed.and_then(|parsed| validate(parsed, None, &[]));
    let ready = ready.unwrap_or_else(|problem| panic!("{}", problem.render(false)));
    let era = eras::read(era).expect("a known release");
    let prepare = |world: &mut World| world.checks.compare_with_full();
    let result = run_prepared(&ready, &era, 0, false, Budget::default(), &prepare);
    let result = result.unwrap_or_else(|aborted| panic!("{aborted}"));
    assert!(result.unmet.is_none(), "era {era}: {:?}", result.unmet);
    let loses = result.audit.losses().map(|(record, declared)| (record.name.to_string(), declared)).collect();
    Outcome { violates: result.verdict.violates, loses }
}

/// Runs a scenario in which only broker-0 loses its page cache, and returns the outcome. Before that loss:
/// 1. Record `m1` is acknowledged while the ISR is {0, 1}. `min.insync.replicas` is the argument `minimum`.
/// 2. If `minimum` is 1, record `m2` is acknowledged while the ISR is {0}.
/// 3. `min.insync.replicas` is changed to the argument `then`.
pub fn one_page_cache_is_lost(minimum: u32, then: u32) -> Outcome {
    let second = match minimum {
        1 => r#"{ "produce": { "to": "orders-0", "value": "m2" } }, { "run_until": { "acked": "m2" } },"#,
        _ => "",
    };
    let steps = format!(
        r#"
    {{ "produce": {{ "to": "orders-0", "value": "m1" }} }},
    {{ "run_until": {{ "acked": "m1" }} }},
    {{ "kill": "broker-1" }},
    {{ "run_until": {{ "isr": {{ "of": "orders-0", "is": "broker-0" }} }} }},
    {second}
    {{ "set": {{ "topic": "orders", "settings": {{ "min.insync.replicas": {then} }} }} }},
    {{ "run_for": "1s" }},
    {{ "power_off": "broker-0" }},
    {{ "run_until": {{ "session_of": {{ "node": "broker-0", "is": "gone" }} }} }},
    {{ "restart": "broker-0" }},
    {{ "run_until": {{ "leader": {{ "of": "orders-0", "is": "broker-0" }} }} }},
    {{ "restart": "broker-1" }},
    {{ "run_until": {{ "isr": {{ "of": "orders-0", "is": ["broker-0", "broker-1"] }} }} }}"#
    );
    run("2.8.2", &format!(r#", "min.insync.replicas": {minimum}"#), "", &steps)
}

/// Scenario steps that shut down a follower and delay the controller's StopReplica request to it. The follower
/// therefore keeps fetching during its controlled shutdown.
pub const A_LEAVING_BROKER_FETCHES_ON: &str = r#"
    { "hold": { "api": "StopReplica", "to": "broker-1" } },
    { "hold": { "api": "ControlledShutdown", "from": "broker-1", "response": true } },
    { "shutdown": "broker-1" },
    { "run_for": "2s" },
    { "release": "all" },
    { "run_for": "5s" }"#;

/// Scenario steps for an unclean leader election. A consumer reads record `m3` and is paused. broker-1, which never had
/// `m3`, then becomes the leader. It appends record `x3` at the offset of `m3`, followed by record `x4`.
pub const A_CONSUMER_SLEEPS_THROUGH_AN_UNCLEAN_ELECTION: &str = r#"
    { "produce": { "to": "orders-0", "values": ["m1", "m2"] } },
    { "run_until": { "read": ["m1", "m2"] } },
    { "run_for": "1s" },
    { "kill": "broker-1" },
    { "run_until": { "isr": { "of": "orders-0", "is": "broker-0" } } },
    { "produce": { "to": "orders-0", "value": "m3" } },
    { "run_until": { "read": "m3" } },
    { "pause": "consumer-1" },
    { "kill": "broker-0" },
    { "restart": "broker-1" },
    { "run_until": { "leader": { "of": "orders-0", "is": "broker-1" } } },
    { "produce": { "to": "orders-0", "value": "x3" } },
    { "run_until": { "acked": "x3" } },
    { "produce": { "to": "orders-0", "value": "x4" } },
    { "run_until": { "acked": "x4" } },
    { "resume": "consumer-1" },
    { "run_until": { "read": "x4" } },
    { "run_for": "2s" }"#;
