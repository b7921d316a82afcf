//! Writes default values explicitly into a shrunk scenario. A setting is written only if its default differs between
//! Kafka releases and affects the scenario's expected results (`verdicts`). The values written are the defaults of the
//! release in which the scenario fails.
//!
//! A scenario's expected results should differ between releases only because of the Kafka behaviour that causes the
//! failure. Without explicit settings, the results would also differ where a default has changed. For example, an
//! unconfigured producer has `acks=1` up to 2.8 and `acks=all` from 3.0 on.

use super::releases::outcomes;
use kafka::config::{ConfigKind, DefaultValue, default_of, has_an_effect, names};
use kafka::era::{Era, Release};
use simulator::causes::executor::Executor;
use simulator::language::check::eras::can_run;
use simulator::language::check::names::ClientKind;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::words::{Setting, Table};

/// A Kafka setting that the scenario leaves unset, and its default value. `client` is the index of the scenario's
/// client that has the setting, or `None` for a cluster-wide broker setting.
struct Default {
    client: Option<usize>,
    name: &'static str,
    value: &'static str,
}

/// Returns a copy of the scenario that explicitly sets some Kafka settings to their defaults in the release `failing`.
/// A setting is added only if another release has a different default that changes the scenario's result. The result in
/// the release `failing` stays the same.
pub fn written_down<C: Executor>(scenario: &Scenario, failing: Release, executor: &C) -> Scenario {
    let all: Vec<Release> = can_run().collect();
    let verdicts = |chosen: &[Default], among: &[Release]| outcomes(&with(scenario, chosen), among, executor);
    // An explicit default can mean something else than no value. Up to 2.8, for example, an idempotent producer uses
    // `acks=all` if `acks` is unset, and rejects the default `acks=1`.
    let (mut chosen, original) = (Vec::new(), verdicts(&[], &[failing]));
    for default in changing(scenario, failing) {
        chosen.push(default);
        if verdicts(&chosen, &[failing]) != original {
            chosen.pop();
        }
    }
    let (wanted, bare) = (verdicts(&chosen, &all), verdicts(&[], &all));
    let differ = all.iter().zip(wanted.iter().zip(&bare)).filter(|(_, (wanted, bare))| wanted != bare);
    let (differ, wanted): (Vec<Release>, Vec<_>) =
        differ.map(|(release, (wanted, _))| (*release, wanted)).unzip();
    if differ.is_empty() {
        return scenario.clone();
    }
    for index in (0..chosen.len()).rev() {
        let left_out = chosen.remove(index);
        if verdicts(&chosen, &differ).iter().ne(wanted.iter().copied()) {
            chosen.insert(index, left_out);
        }
    }
    with(scenario, &chosen)
}

/// Returns the settings that the scenario leaves unset, that exist in all releases, and whose default differs between
/// releases.
fn changing(scenario: &Scenario, failing: Release) -> Vec<Default> {
    let clients = scenario.cluster.clients.0.iter().enumerate().map(|(index, (name, client))| {
        let kind = match ClientKind::of_client(name, client) {
            Some(ClientKind::Consumer) => ConfigKind::Consumer,
            _ => ConfigKind::Producer,
        };
        (Some(index), kind, &client.settings)
    });
    let places = std::iter::once((None, ConfigKind::Broker, &scenario.cluster.settings)).chain(clients);
    let mut all = Vec::new();
    for (client, kind, given) in places {
        for name in names(kind, &Era::of(failing)) {
            if !has_an_effect(kind, name) || given.names().any(|known| known == name) {
                continue;
            }
            let value = |release: Release| match default_of(kind, &Era::of(release), name) {
                Some(DefaultValue::Value(value)) => Some(value),
                _ => None,
            };
            let values: Option<Vec<&str>> = can_run().map(value).collect();
            let own = value(failing);
            if let (Some(values), Some(own)) = (values, own)
                && values.iter().any(|value| *value != own)
            {
                all.push(Default { client, name, value: own });
            }
        }
    }
    all
}

fn with(scenario: &Scenario, chosen: &[Default]) -> Scenario {
    let mut scenario = scenario.clone();
    for Default { client, name, value } in chosen {
        let settings: &mut Table<Setting> = match client {
            None => &mut scenario.cluster.settings,
            Some(index) => &mut scenario.cluster.clients.0[*index].1.settings,
        };
        settings.0.push(((*name).to_owned(), Setting((*value).to_owned())));
    }
    scenario
}
