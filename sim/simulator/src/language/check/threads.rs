//! Checks the settings of a broker's threads and connections, which take effect only if the scenario limits the
//! broker's hardware with `machines`.

use super::broker_settings::all_of_broker;
use super::names::Names;
use crate::language::grammar::file::Scenario;
use crate::language::limits::BROKER_THREADS;
use crate::language::syntax::problem::Problem;
use kafka::config::ThreadConfig;
use std::collections::BTreeSet;

/// The reason why a thread setting has no effect without `machines`.
pub(crate) const UNLIMITED: &str =
    "a broker has unlimited threads and connections unless the step `machines` describes its machine";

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

/// Returns the thread settings that the scenario gives only to brokers that no entry of `machines` applies to.
pub(super) fn without_machine(scenario: &Scenario, names: &Names) -> BTreeSet<String> {
    let (mut unused, mut used) = (BTreeSet::new(), BTreeSet::new());
    for broker in &names.brokers {
        let given = all_of_broker(scenario, &broker.name).into_iter().map(|(name, _)| name);
        let list = if names.with_machine.contains(&broker.name) { &mut used } else { &mut unused };
        list.extend(given.filter(|name| ThreadConfig::SETTINGS.contains(&name.as_str())));
    }
    &unused - &used
}
