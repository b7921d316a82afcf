//! Checks the settings of a broker's threads and connections. Those of threads and queues take effect only if the
//! broker's hardware is limited: by `machines`, by a fault, or because a limit on connections applies.

use super::broker_settings::all_of_broker;
use super::names::Names;
use crate::language::grammar::file::Scenario;
use crate::language::grammar::step::{Step, bare_steps};
use crate::language::limits::BROKER_THREADS;
use crate::language::syntax::problem::Problem;
use kafka::config::ThreadConfig;
use std::collections::BTreeSet;

/// The reason why a thread setting has no effect without `machines`.
pub(crate) const UNLIMITED: &str =
    "a broker has unlimited threads and queues unless the step `machines` describes its machine";

/// Returns whether a setting limits connections, so that it takes effect without `machines`.
fn is_of_connections(name: &str) -> bool {
    ThreadConfig::CONNECTION_LIMITS.contains(&name) || name == "connections.max.idle.ms"
}

/// Returns whether the threads of a broker may be simulated at some time in a run.
pub(super) fn may_be_simulated(scenario: &Scenario, names: &Names, broker: &str) -> bool {
    let cluster = &scenario.cluster;
    let own = cluster.brokers.0.get(broker).into_iter().flat_map(|own| own.names());
    let sets_limit =
        |step: &Step| matches!(step, Step::SetBroker(set) if set.settings.names().any(is_of_connections));
    names.with_machine.contains(broker)
        || cluster.settings.names().chain(own).any(is_of_connections)
        || bare_steps(&scenario.steps).into_iter().any(sets_limit)
}

/// Checks that Trial can simulate a value that Kafka accepts for a thread pool or a connection limit. Accepts any value
/// of another setting.
pub(crate) fn check_value(name: &str, value: &str) -> Result<(), Problem> {
    match value.trim().parse::<u32>() {
        Ok(threads) if ThreadConfig::POOLS.contains(&name) && threads > BROKER_THREADS => {
            Err(Problem::new(format!(
                "`{name}` is {threads}, but a simulated thread pool has at most {BROKER_THREADS} threads"
            )))
        }
        Ok(0) if ThreadConfig::CONNECTION_LIMITS.contains(&name) => {
            let what =
                format!("with `{name}=0`, the broker accepts no connections, not even from other brokers");
            Err(Problem::new(what).help("expected at least 1"))
        }
        _ => Ok(()),
    }
}

/// Returns the thread settings that the scenario gives only to brokers whose threads are not simulated.
pub(super) fn without_machine(scenario: &Scenario, names: &Names) -> BTreeSet<String> {
    let (mut unused, mut used) = (BTreeSet::new(), BTreeSet::new());
    for broker in &names.brokers {
        let given = all_of_broker(scenario, &broker.name).into_iter().map(|(name, _)| name);
        for name in given.filter(|name| ThreadConfig::SETTINGS.contains(&name.as_str())) {
            let list = if may_be_simulated(scenario, names, &broker.name) { &mut used } else { &mut unused };
            list.insert(name);
        }
    }
    &unused - &used
}
