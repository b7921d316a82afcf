//! The faults of each standard incident: the nodes that it hits, and its steps.

use super::aims::{Roles, Target};
use super::costs::{Cost, time};
use super::incidents::StandardIncident;
use super::runs::{Row, worst_of};
use super::subject::Subject;
use serde_json::{Value, json};
use simulator::language::check::validate::ValidScenario;

impl StandardIncident {
    /// Returns the targets of the incident, or the reason why it has none.
    pub fn targets(self, subject: &Subject, roles: &Roles) -> Result<Vec<Target>, String> {
        match roles.targets(self, subject) {
            targets if !targets.is_empty() => Ok(targets),
            _ if self == StandardIncident::ConsumerCrash && !subject.has_group() => Err(NO_GROUP.to_owned()),
            _ if self == StandardIncident::ConsumerCrash => {
                Err("no member of a group owns a partition".to_owned())
            }
            _ if self != StandardIncident::RackLoss => Err("no broker has a role".to_owned()),
            _ if subject.racks().is_empty() => Err("no broker has a `broker.rack`".to_owned()),
            _ => Err("no broker with a role has a `broker.rack`".to_owned()),
        }
    }

    /// Returns the scenario of the incident, or the reason why the incident does not apply to this cluster.
    pub fn scenario(self, subject: &Subject, target: &Target) -> Result<ValidScenario, String> {
        let (about, faults) = self.steps(subject, &target.nodes)?;
        let aim =
            target.roles_in_words().map(|roles| format!(". It hits {}: {roles}", target.nodes.join(" and ")));
        subject.scenario(&(about + &aim.unwrap_or_default()), faults)
    }

    /// Says why the traffic is too light to show what the incident costs, if it is. `cost` has the worst figures of the
    /// incident, and `rows` all incidents of the same cluster.
    pub fn why_too_light(self, subject: &Subject, cost: &Cost, rows: &[Row]) -> Option<String> {
        let calm = worst_of(rows, StandardIncident::Nothing).map_or(0, Cost::longest_wait);
        let (interval, leaderless) = (subject.send_interval().0, cost.longest_without_leader_us);
        if self == StandardIncident::Nothing || cost.incomplete.is_some() {
            None
        } else if interval > OUTAGE {
            Some(format!("records are sent only every {}, so waits can be that much longer", time(interval)))
        } else if self == StandardIncident::SlowDisk && cost.longest_wait() < calm + OUTAGE {
            Some(format!(
                "the page cache absorbs {} kB/s, so this run says nothing about a busy disk",
                subject.byte_rate().div_ceil(1000)
            ))
        } else if leaderless > OUTAGE && cost.longest_wait() < leaderless / 2 && !cost.has_damage() {
            Some(format!(
                "a partition had no leader for {}, but no record waited half as long",
                time(leaderless)
            ))
        } else {
            None
        }
    }

    /// Returns a sentence that describes the incident, and its steps. In an aimed incident, `nodes` fail.
    pub fn steps(self, subject: &Subject, nodes: &[String]) -> Result<(String, Value), String> {
        let node = nodes.first();
        let (uses_kraft, is_separate) = (subject.uses_kraft(), !subject.separate_controllers().is_empty());
        let servers = if is_separate { &["controllers", "brokers"][..] } else { &["brokers"] };
        let roll = |release: Option<String>| subject.roll.steps(servers, release.as_deref());
        let outage =
            |fault: Value, end: Value| json!([fault, { "run_for": "45s" }, end, { "run_for": "25s" }]);
        let in_turn = format!(
            "The {} are stopped cleanly, one at a time. Each is down for 5 s, {}",
            servers.join(" and then the "),
            subject.roll.in_words()
        );
        Ok(match self {
            StandardIncident::Nothing => ("Nothing fails for 20 s".to_owned(), json!([{ "run_for": "20s" }])),
            StandardIncident::RollingRestart => {
                (format!("{in_turn}. Each node catches up before the next one stops"), roll(None).into())
            }
            StandardIncident::BrokerCrash => (
                "The process of a broker is killed, and restarted after 45 s".to_owned(),
                outage(json!({ "kill": node }), json!({ "restart": node })),
            ),
            StandardIncident::FrozenBroker => (
                "The process of a broker or a controller stands still for 45 s, with its connections open"
                    .to_owned(),
                outage(json!({ "pause": node }), json!({ "resume": node })),
            ),
            StandardIncident::RackLoss => (
                format!(
                    "The power fails for 45 s in a rack{}. The other nodes see no closed connections, only timeouts",
                    if is_separate { ", with its share of the controllers" } else { "" }
                ),
                outage(json!({ "power_off": nodes }), json!({ "restart": nodes })),
            ),
            StandardIncident::ControllerLoss => (
                format!(
                    "The active controller{} is killed, and stays down",
                    if is_separate { "" } else { ", which is also a broker," }
                ),
                json!([{ "kill": "controller" }, { "run_for": "45s" }]),
            ),
            StandardIncident::SlowDisk => {
                let slow = |factor: u32| json!({ "disk": { "at": node, "fault": { "slow": factor } } });
                // Only a broker with a described machine has a disk that can be slow.
                let machine = json!({ "machines": { "of": node }, "allow_no_effect": true });
                (
                    "The disk of a broker is 400 times slower for 45 s".to_owned(),
                    json!([machine, slow(400), { "run_for": "45s" }, slow(1), { "run_for": "10s" }]),
                )
            }
            StandardIncident::ConsumerDeployment => {
                if !subject.has_group() {
                    return Err(NO_GROUP.to_owned());
                }
                (
                    "The group members are closed cleanly, one at a time. Each is down for 5 s".to_owned(),
                    json!([{ "rolling_restart": { "of": "consumers" } }, { "run_for": "5s" }]),
                )
            }
            StandardIncident::ConsumerCrash => (
                "The process of a group member is killed, and restarted after 60 s".to_owned(),
                json!([{ "kill": node }, { "run_for": "60s" }, { "restart": node }, { "run_for": "10s" }]),
            ),
            StandardIncident::RollingUpgrade => {
                let target = subject.target.as_ref().ok_or("it requires `--upgrade-to`")?;
                let mut steps = roll(Some(target.to_string()));
                let line = target.release.line();
                let (raise, then) = if uses_kraft {
                    let level = json!({ "set_feature": { "feature": "metadata.version", "level": line } });
                    (level, ". Then metadata.version is raised")
                } else {
                    let settings = json!({ "inter.broker.protocol.version": line });
                    let roll = json!({ "rolling_restart": { "of": "brokers", "settings": settings } });
                    (roll, ". A second rolling restart raises inter.broker.protocol.version")
                };
                let is_raised = line != subject.era.release.line();
                steps.extend(is_raised.then_some(raise).into_iter().chain([json!({ "run_for": "10s" })]));
                let then = if is_raised { then } else { "" };
                (format!("{in_turn}. Each node restarts with Kafka {target}{then}"), steps.into())
            }
        })
    }
}

/// The shortest wait that counts as an outage, in microseconds.
pub(super) const OUTAGE: u64 = 1_000_000;

pub(super) const NO_GROUP: &str = "the file has no consumer group";
