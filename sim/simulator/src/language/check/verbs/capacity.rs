//! Checks the step `machines`, which gives brokers a limited capacity.

use super::Verb;
use crate::language::check::mentions::{NodeKinds, role};
use crate::language::check::names::Names;
use crate::language::grammar::capacity::Machines;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Bandwidth, ByteSize, Many, Role, Span};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::time::Micros;
use std::fmt::Display;
use std::ops::RangeInclusive;

// The valid ranges of a `machines` step. The upper limits keep 64-bit counts of nanoseconds and bytes from overflowing.
const CORES: RangeInclusive<u32> = 1..=1_024;
const BANDWIDTH: RangeInclusive<Bandwidth> = Bandwidth(1_000)..=Bandwidth(100_000_000_000);
const SEEK: RangeInclusive<Span> = Span(Micros(1))..=Span(Micros(10_000_000));
const MEMORY: RangeInclusive<ByteSize> = ByteSize(1_000)..=ByteSize(10_000_000_000_000);

/// Checks that the value of `key`, if the step has one, is in the range `valid`. `path` is the object with the key.
fn within<T: PartialOrd + Display>(
    value: Option<T>,
    valid: &RangeInclusive<T>,
    key: &str,
    path: &Path,
) -> Result<(), Found> {
    let Some(value) = value.filter(|value| !valid.contains(value)) else { return Ok(()) };
    let problem = Problem::new(format!("`{key}` cannot be {value}")).help(format!(
        "expected a value from {} to {}",
        valid.start(),
        valid.end()
    ));
    Err((path.key(key), problem))
}

/// Notes that the brokers which `role` may mean get hardware limits during the run.
pub(super) fn limit_machine(role: &Role, names: &mut Names) {
    for broker in &names.brokers {
        // A reference such as `leader of orders-0` is resolved only during the run, so it may mean any broker.
        if !matches!(role, Role::Node(name) if *name != broker.name) {
            names.with_machine.insert(broker.name.clone());
        }
    }
}

impl Verb<Machines> for verb::Machines {
    fn names(machines: &Machines, names: &mut Names, _: &Path) -> Result<(), Found> {
        match &machines.of {
            Some(Many(roles)) => roles.iter().for_each(|role| limit_machine(role, names)),
            None => names.with_machine.extend(names.brokers.iter().map(|broker| broker.name.clone())),
        }
        Ok(())
    }

    fn check(machines: &Machines, names: &Names, path: &Path) -> Result<(), Found> {
        for (index, broker) in machines.of.iter().flat_map(|Many(roles)| roles).enumerate() {
            role(names, broker, NodeKinds::Brokers, &path.key("of").index(index))?;
        }
        within(machines.cores, &CORES, "cores", path)?;
        within(machines.network, &BANDWIDTH, "network", path)?;
        within(machines.disk, &BANDWIDTH, "disk", path)?;
        within(machines.seek, &SEEK, "seek", path)?;
        within(machines.page_cache, &MEMORY, "page_cache", path)?;
        within(machines.heap, &MEMORY, "heap", path)?;
        let costs = path.key("costs");
        machines.costs.keys().into_iter().try_for_each(|(request, (key, time, valid))| {
            within(time, &valid, key, &request.map_or(costs.clone(), |request| costs.key(request)))
        })
    }
}
