//! Decides whether real programs reach the brokers at the names and addresses of the simulated network.
//!
//! Otherwise each broker has one port on loopback, which is like a stable address. A step that would change the way to
//! a broker is then refused, because it would seem harmless.

use super::system::System;
use crate::host::Clock;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::network::{HostWord, ListenerWord};
use simulator::language::grammar::step::Step;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Path;

const WITH_STABLE: &str =
    r#"with "advertise": {"clients": "stable"} in the cluster, clients keep one address for each broker"#;

/// Returns what in a step only those clients can meet that use the hosts of the simulated network, if anything.
/// `advertised` is what the brokers advertise to clients at first.
fn part_with_hosts(step: &Step, advertised: Option<HostWord>) -> Option<&'static str> {
    let moves = advertised != Some(HostWord::Stable);
    match step.bare() {
        Step::Advertise(change) if change.listener == ListenerWord::Clients => Some("the step `advertise`"),
        Step::Restart(restart) if moves && restart.address.is_some() => Some("the key `address`"),
        Step::RollingRestart(roll) if moves && roll.address.is_some() => Some("the key `address`"),
        Step::DnsOutage(_) if matches!(advertised, None | Some(HostWord::Name)) => {
            Some("the step `dns_outage`")
        }
        Step::When(when) => when.steps.iter().find_map(|step| part_with_hosts(step, advertised)),
        _ => None,
    }
}

/// Returns the first such part of a scenario, with its place.
fn first_part_with_hosts(scenario: &Scenario) -> Option<(Path, &'static str)> {
    let advertised = scenario.cluster.advertise.clients;
    if advertised == Some(HostWord::Localhost) {
        return Some((Path::default().key("cluster").name("advertise"), "an advertised `localhost`"));
    }
    scenario.steps.iter().enumerate().find_map(|(index, step)| {
        Some((Path::default().key("steps").index(index), part_with_hosts(step, advertised)?))
    })
}

/// Returns whether a scenario asks for the hosts of the simulated network, and the clock allows them.
pub(crate) fn are_wanted(scenario: &Scenario, clock: Clock) -> bool {
    let names_a_host = scenario.cluster.advertise.clients.is_some_and(|host| host != HostWord::Stable);
    clock == Clock::Virtual && (names_a_host || first_part_with_hosts(scenario).is_some())
}

/// Returns whether the instances of a run use those hosts.
///
/// # Errors
/// If they cannot, and the scenario depends on that.
pub(crate) fn are_used(
    ready: &ValidScenario,
    clock: Clock,
    system: Option<&System>,
    has_tls: bool,
) -> Result<bool, Problem> {
    let refusal = |(path, what): (Path, &str), why: &str, remedy: &str| {
        let problem = Problem::new(format!("{what} cannot be played for real clients {why}"));
        Err(ready.place((path, problem.help(remedy).help(WITH_STABLE))))
    };
    let part = first_part_with_hosts(ready.scenario());
    if !are_wanted(ready.scenario(), clock) {
        return part.map_or(Ok(false), |part| {
            refusal(part, "in real time", "`trial test` in virtual time gives a program the brokers' names")
        });
    }
    let part =
        part.unwrap_or_else(|| (Path::default().key("cluster").name("advertise"), "the key `advertise`"));
    let mut services = system.into_iter().flat_map(|system| &system.services);
    if services.any(|service| service.daemon.script.container.is_some()) {
        refusal(part, "in an image", "start the service with a command of this machine")
    } else if has_tls {
        refusal(part, "with TLS", "the certificate has none of these hosts, so test without TLS")
    } else {
        Ok(true)
    }
}

/// Checks the steps that are posted to a cluster whose clients do not use those hosts.
///
/// # Errors
/// If one would have no true effect on them.
pub(crate) fn check_posted(steps: &[Step], scenario: &Scenario) -> Result<(), Problem> {
    let advertised = scenario.cluster.advertise.clients;
    let Some(what) = steps.iter().find_map(|step| part_with_hosts(step, advertised)) else { return Ok(()) };
    Err(Problem::new(format!(
        "{what} cannot be played for real clients that know the brokers by their ports"
    ))
    .help(r#"use `trial test` in virtual time, with "advertise": {"clients": "name"} in the cluster"#)
    .help(WITH_STABLE))
}
