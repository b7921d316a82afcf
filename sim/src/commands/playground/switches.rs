//! The settings that a learner can change, with their values.

use super::session::Prepared;
use serde_json::{Value, json};
use simulator::language::check::given::current_value;
use simulator::language::check::names::{Client, ClientKind};
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::words::{Many, Setting};

/// The highest `min.insync.replicas` that is offered outside a challenge.
const MOST_IN_SYNC: usize = 3;

/// Lists each switch with its `values`, its `value` in the session, and its value in the file. Those two are `null` if
/// the brokers, topics or clients differ.
pub(super) fn switches(prepared: &Prepared) -> Value {
    let era = &prepared.ready.eras[0];
    let value_in = |ready: &ValidScenario, name: &str| {
        let value = current_value(ready.scenario(), &ready.names, name, era)?;
        Some(if name.ends_with("acks") && value == "-1" { "all".to_owned() } else { value })
    };
    let describe = |(name, values): (String, Vec<String>)| {
        json!({
            "value": value_in(&prepared.ready, &name),
            "in_file": value_in(&prepared.file, &name),
            "name": name,
            "values": values,
        })
    };
    offered(prepared).into_iter().map(describe).collect()
}

/// Returns the switches of the challenge, or else the usual ones that apply to something in the scenario.
fn offered(prepared: &Prepared) -> Vec<(String, Vec<String>)> {
    let mut offered = Vec::new();
    if let Some(challenge) = prepared.challenge() {
        for (name, Many(values)) in &challenge.switches.0 {
            offered.push((name.clone(), values.iter().map(|Setting(value)| value.clone()).collect()));
        }
        return offered;
    }
    let names = &prepared.file.names;
    let mut offer = |name: &str, values: &[&str]| {
        offered.push((name.to_owned(), values.iter().map(|value| (*value).to_owned()).collect()));
    };
    let mut producers =
        names.simulated_clients().filter(|client| client.kind == ClientKind::Producer).peekable();
    if producers.peek().is_some() && !producers.any(needs_all_acks) {
        offer("acks", &["0", "1", "all"]);
    }
    offer("min.insync.replicas", &["1", "2", "3"][..names.brokers.len().clamp(1, MOST_IN_SYNC)]);
    offer("unclean.leader.election.enable", &["false", "true"]);
    offered
}

/// Returns whether Kafka refuses every `acks` but `all` for a producer.
fn needs_all_acks(producer: &Client) -> bool {
    let settings = &producer.spec.settings;
    let is_idempotent =
        settings.get("enable.idempotence").is_some_and(|it| it.0.eq_ignore_ascii_case("true"));
    is_idempotent || settings.get("transactional.id").is_some()
}
