//! The standard incidents, and the scenario that runs each against the user's cluster.
//!
//! Every scenario has the same frame: the applications start, the traffic starts ten seconds later, the incident
//! begins after another five, and the traffic stops when the cluster has had time to recover.

use crate::scenarios::cluster::{ClientSpec, Cluster, Controllers};
use crate::scenarios::eras::has_quorum;
use crate::scenarios::file::{Scenario, Verdict};
use crate::scenarios::given::Given;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::own_applications::{OwnApplications, is_traffic};
use crate::scenarios::run::{first_era, started_cluster};
use crate::scenarios::step::Step;
use crate::scenarios::validate::{ValidScenario, validate_with};
use crate::scenarios::words::Span;
use crate::scenarios::words::Table;
use kafka::config::{self, ConfigKind};
use kafka::era::Era;
use kafka::ids::TopicPartition;
use kafka::time::Micros;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// The longest time for which the traffic can last.
const TRAFFIC: Micros = Micros(3_600_000_000);

const NO_KEYS: &str = "Records without keys go to one partition at a time, so an incident can miss the traffic. To spread \
    it over all partitions, add a records step with keys.";

/// A standard incident.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Incident {
    Nothing,
    RollingRestart,
    BrokerCrash,
    FrozenBroker,
    RackLoss,
    ControllerLoss,
    SlowDisk,
    ConsumerDeployment,
    RollingUpgrade,
}

impl Incident {
    pub const STANDARD: [Incident; 8] = [
        Incident::Nothing,
        Incident::RollingRestart,
        Incident::BrokerCrash,
        Incident::FrozenBroker,
        Incident::RackLoss,
        Incident::ControllerLoss,
        Incident::SlowDisk,
        Incident::ConsumerDeployment,
    ];

    /// Returns the name that `--replay` takes.
    pub fn name(self) -> &'static str {
        match self {
            Incident::Nothing => "no-incident",
            Incident::RollingRestart => "rolling-restart",
            Incident::BrokerCrash => "broker-crash",
            Incident::FrozenBroker => "frozen-broker",
            Incident::RackLoss => "rack-loss",
            Incident::ControllerLoss => "controller-loss",
            Incident::SlowDisk => "slow-disk",
            Incident::ConsumerDeployment => "consumer-deployment",
            Incident::RollingUpgrade => "rolling-upgrade",
        }
    }

    pub fn title(self) -> String {
        self.name().replace('-', " ")
    }
}

/// The user's cluster in one release, with its applications.
#[derive(Clone)]
pub(super) struct Subject {
    /// The cluster with fixed replica assignments, and the steps that start its applications and its traffic.
    own: OwnApplications,
    rules: Table<String>,
    pub era: Era,
    /// The cluster with the overridden settings, and without any steps.
    pub cluster: ValidScenario,
    /// The `min.insync.replicas` of each topic before any upgrade.
    pub minimums: BTreeMap<String, usize>,
    /// The release to which the incident `rolling-upgrade` upgrades.
    target: Option<Era>,
    /// The broker that leads the most partitions.
    busiest: String,
    /// What the report assumes about the traffic.
    pub notes: Vec<String>,
    /// The user's settings that this release does not have.
    pub removed: Vec<String>,
}

impl Subject {
    pub fn of(ready: &ValidScenario, target: Option<&Era>, set: &[Given]) -> Result<Subject, Problem> {
        let own = OwnApplications::of(ready);
        let mut subject = Subject {
            notes: Vec::new(),
            own,
            rules: ready.scenario().rules.clone(),
            era: Era::of(first_era(ready).release),
            cluster: ready.clone(),
            minimums: BTreeMap::new(),
            target: target.cloned(),
            busiest: String::new(),
            removed: Vec::new(),
        };
        subject.add_traffic(&ready.parsed.source.name)?;
        subject.own.extend_workloads(TRAFFIC);
        subject.place_replicas(set)?;
        subject.cluster = subject.validated(Vec::new(), "set-up", set)?;
        Ok(subject)
    }

    /// Adds steady traffic if the file has none.
    fn add_traffic(&mut self, file: &str) -> Result<(), Problem> {
        if self.own.steps.iter().any(|step| matches!(step, Step::Workload(_))) {
            let has_keys = |step: &Step| matches!(step.bare(), Step::Records(it) if it.keys.is_some());
            if !self.own.steps.iter().any(has_keys) {
                self.notes.push(NO_KEYS.to_owned());
            }
            return Ok(());
        }
        let outputs: Vec<String> = self
            .own
            .steps
            .iter()
            .filter_map(|step| match step {
                Step::Transform(transform) => Some(transform.to.0.topic.to_string()),
                _ => None,
            })
            .collect();
        let cluster = &self.own.cluster;
        let topics =
            cluster.topics.0.iter().filter(|(name, _)| !name.starts_with("__") && !outputs.contains(name));
        let topics: Vec<&String> = topics.map(|(name, _)| name).collect();
        if topics.is_empty() {
            return Err(Problem::new(format!("{file} has no `workload`, and no topic for one"))
                .help("add a topic, or a `workload` step"));
        }
        let producer = self.own.free_producer().unwrap_or("report-producer").to_owned();
        let workload = json!({ "workload": { "by": producer, "to": topics, "every": "20ms", "for": "1h" } });
        self.notes.push(format!("The file has no workload, so {producer} sends 50 records per second."));
        let steps = json!([crate::cli::new::random_keys(&producer), workload]);
        self.own.steps.extend(serde_json::from_value::<Vec<Step>>(steps).expect("the steps are valid"));
        // The entry exists already if the producer is one of the file.
        _ = self.own.cluster.clients.add(producer, ClientSpec::default());
        Ok(())
    }

    /// Lets Kafka place the replicas once, so that all incidents, seeds and releases have the same assignment.
    fn place_replicas(&mut self, set: &[Given]) -> Result<(), Problem> {
        let world = started_cluster(&self.validated(Vec::new(), "set-up", set)?)?;
        let metadata = world.nodes.control_plane();
        let mut leaderships = BTreeMap::new();
        let partitions = metadata.partitions();
        for (name, spec) in &mut self.own.cluster.topics.0 {
            let count = partitions.iter().filter(|it| it.topic.name() == name).count() as i32;
            let replicas = |number| {
                metadata.assignment(TopicPartition::new(name, number)).iter().map(|id| id.0).collect()
            };
            let assignment: Vec<Vec<i32>> = (0..count).map(replicas).collect();
            for replicas in assignment.iter().filter(|_| !name.starts_with("__")) {
                *leaderships.entry(replicas[0]).or_insert(0) += 1;
            }
            let mut replicas =
                world.nodes.brokers().filter_map(|(_, broker)| broker.replica(TopicPartition::new(name, 0)));
            self.minimums.extend(
                replicas.next().map(|replica| (name.clone(), replica.log.config().min_insync_replicas)),
            );
            (spec.assignment, spec.partitions, spec.replication_factor) = (Some(assignment), None, None);
        }
        let busiest = leaderships.into_iter().rev().max_by_key(|(_, count)| *count);
        self.busiest = format!("broker-{}", busiest.map_or(0, |(id, _)| id));
        Ok(())
    }

    /// Returns the cluster after an upgrade of its brokers and controllers. The clients keep their release.
    pub fn upgraded(&self, target: &Era, set: &[Given]) -> Result<Subject, Problem> {
        let mut after = Subject { era: target.clone(), target: None, ..self.clone() };
        let Cluster { eras, features, settings, brokers, topics, clients, .. } = &mut after.own.cluster;
        eras.0.retain(|(name, _)| name == "clients" || clients.get(name).is_some());
        // The entry exists already if the file gives the clients their own release.
        _ = eras.add("clients".to_owned(), self.era.to_string());
        features.0.retain(|(name, _)| name == "kraft.version");
        let of_brokers =
            brokers.0.0.iter_mut().map(|(_, own)| own).chain([settings]).map(|it| (ConfigKind::Broker, it));
        let mut removed = BTreeSet::new();
        for (kind, settings) in
            of_brokers.chain(topics.0.iter_mut().map(|(_, it)| (ConfigKind::Topic, &mut it.settings)))
        {
            let is_removed = |name: &str| config::is_missing_from(kind, target, name);
            removed.extend(settings.0.extract_if(.., |(name, _)| is_removed(name)).map(|(name, _)| name));
        }
        after.removed = removed.into_iter().collect();
        after.cluster = after
            .validated(Vec::new(), "set-up", set)
            .map_err(|problem| problem.help("this error occurs after the upgrade"))?;
        Ok(after)
    }

    fn validated(&self, steps: Vec<Step>, title: &str, set: &[Given]) -> Result<ValidScenario, Problem> {
        let scenario = json!({ "title": title, "cluster": { "brokers": 1 }, "steps": [], "verdicts": {} });
        let mut scenario: Scenario = serde_json::from_value(scenario).expect("the frame is a valid scenario");
        (scenario.cluster, scenario.steps, scenario.rules) =
            (self.own.cluster.clone(), steps, self.rules.clone());
        scenario.verdicts = Table(vec![(self.era.to_string(), Verdict::default())]);
        let ready = ValidScenario::of(scenario, "incident")?;
        if set.is_empty() { Ok(ready) } else { validate_with(ready.parsed, None, &[], set) }
    }

    /// Returns the scenario of an incident, or the reason why the incident does not apply to this cluster.
    pub fn scenario(&self, incident: Incident, set: &[Given]) -> Result<ValidScenario, String> {
        let (traffic, applications): (Vec<Step>, Vec<Step>) =
            self.own.steps.iter().cloned().partition(is_traffic);
        let producers: BTreeSet<&String> = traffic
            .iter()
            .filter_map(|step| match step {
                Step::Workload(workload) => workload.by.as_ref(),
                _ => None,
            })
            .collect();
        let steps =
            |json: Value| serde_json::from_value::<Vec<Step>>(json).map_err(|error| error.to_string());
        let [form, start] = ["10s", "5s"].map(|time| steps(json!([{ "run_for": time }])));
        let end = steps(json!([{ "stop_workload": producers }, { "run_for": "10s" }]))?;
        let (about, faults) = self.steps_of(incident)?;
        let all = [applications, form?, self.first_records(), traffic, start?, steps(faults)?, end].concat();
        self.validated(all, &about, set).map_err(|problem| problem.what)
    }

    /// Returns steps in which each producer writes one record to every partition of its topics within four seconds, as
    /// a producer that has run for a while has done. A retry of its first batch could fail otherwise (KAFKA-15591).
    fn first_records(&self) -> Vec<Step> {
        let step = |step: &Step| {
            let Step::Workload(workload) = step else { return None };
            let partitions = workload.to.0.iter().flat_map(|to| {
                let spec = self.own.cluster.topics.get(&to.to_string());
                let count = spec.and_then(|spec| spec.assignment.as_ref()).map_or(0, Vec::len);
                (0..count).map(move |number| format!("{to}-{number}"))
            });
            let partitions: Vec<String> = partitions.collect();
            let every = Span(Micros(4_000_000_u64.checked_div(partitions.len() as u64)?));
            let first =
                json!({ "by": workload.by, "every": every, "count": partitions.len(), "to": partitions });
            serde_json::from_value(first).ok().map(Step::Workload)
        };
        self.own.steps.iter().filter_map(step).collect()
    }

    /// Returns the warning about the steps of the user's file that the incidents do not run.
    pub fn left_out(&self) -> Option<String> {
        self.own.warning()
    }

    /// Returns the records per second of all workloads.
    pub fn rate(&self) -> u64 {
        let rate = |step: &Step| match step {
            Step::Workload(it) => u64::from(it.records.unwrap_or(1)) * 1_000_000_000 / it.every.0.0,
            _ => 0,
        };
        self.own.steps.iter().map(rate).sum::<u64>().div_ceil(1000)
    }

    /// Returns a sentence that describes an incident, and its steps.
    pub fn steps_of(&self, incident: Incident) -> Result<(String, Value), String> {
        let (ready, broker) = (&self.cluster, &self.busiest);
        let uses_kraft = has_quorum(ready.scenario(), &self.era);
        let is_separate = uses_kraft && self.own.cluster.controllers != Some(Controllers::Combined);
        let controllers = if is_separate { ready.names.controllers.as_slice() } else { &[] };
        let servers = if is_separate { &["controllers", "brokers"][..] } else { &["brokers"] };
        let roll = |release: Option<String>| -> Vec<Value> {
            servers.iter().map(|of| json!({ "rolling_restart": { "of": of, "release": release } })).collect()
        };
        let outage =
            |fault: Value, end: Value| json!([fault, { "run_for": "45s" }, end, { "run_for": "25s" }]);
        let in_turn = format!(
            "The {} are stopped cleanly, one at a time. Each is down for 5 s",
            servers.join(" and then the ")
        );
        Ok(match incident {
            Incident::Nothing => ("Nothing fails for 20 s".to_owned(), json!([{ "run_for": "20s" }])),
            Incident::RollingRestart => {
                (format!("{in_turn}. Each node catches up before the next one stops"), roll(None).into())
            }
            Incident::BrokerCrash => (
                format!(
                    "The process of {broker}, which leads the most partitions, is killed, and restarted after 45 s"
                ),
                outage(json!({ "kill": broker }), json!({ "restart": broker })),
            ),
            Incident::FrozenBroker => (
                format!("The process of {broker} stands still for 45 s, with its connections open"),
                outage(json!({ "pause": broker }), json!({ "resume": broker })),
            ),
            Incident::RackLoss => {
                let racks = &ready.names.racks;
                let own = racks.iter().find(|(name, _)| name == broker).or(racks.first());
                let (_, rack) = own.ok_or("no broker has a `broker.rack`")?;
                let count = racks.iter().map(|(_, rack)| rack).collect::<BTreeSet<_>>().len();
                // The controllers are assumed to be spread evenly over the racks.
                let lost = controllers.iter().step_by(count).filter(|_| controllers.len() > 1).cloned();
                let nodes: Vec<String> = std::iter::once(format!("rack {rack}")).chain(lost).collect();
                (
                    format!(
                        "The power fails for 45 s in {}. The other nodes see no closed connections, only timeouts",
                        nodes.join(" and ")
                    ),
                    outage(json!({ "power_off": nodes }), json!({ "restart": nodes })),
                )
            }
            Incident::ControllerLoss => (
                format!(
                    "The active controller{} is killed, and stays down",
                    if is_separate { "" } else { ", which is also a broker," }
                ),
                json!([{ "kill": "controller" }, { "run_for": "45s" }]),
            ),
            Incident::SlowDisk => {
                let slow = |factor: u32| json!({ "disk": { "at": broker, "fault": { "slow": factor } } });
                (
                    format!("The disk of {broker} is 400 times slower for 45 s"),
                    json!([{ "machines": { "of": broker } }, slow(400), { "run_for": "45s" }, slow(1), { "run_for": "10s" }]),
                )
            }
            Incident::ConsumerDeployment => {
                let subscribes = |step: &Step| matches!(step, Step::Subscribe(_) | Step::Transform(_));
                if !self.own.steps.iter().any(subscribes)
                    && ready.names.clients.iter().all(|it| it.spec.subscribe.is_none())
                {
                    return Err("the file has no consumer group".to_owned());
                }
                (
                    "The group members are closed cleanly, one at a time. Each is down for 5 s".to_owned(),
                    json!([{ "rolling_restart": { "of": "consumers" } }, { "run_for": "5s" }]),
                )
            }
            Incident::RollingUpgrade => {
                let target = self.target.as_ref().ok_or("it requires `--upgrade-to`")?;
                let mut steps = roll(Some(target.to_string()));
                let level = json!({ "set_feature": { "feature": "metadata.version", "level": target.release.line() } });
                let is_raised = uses_kraft && target.release.line() != self.era.release.line();
                steps.extend(is_raised.then_some(level).into_iter().chain([json!({ "run_for": "10s" })]));
                let then = if is_raised { ". Then metadata.version is raised" } else { "" };
                let real =
                    "A real upgrade needs a second rolling restart, to raise inter.broker.protocol.version";
                let then = if uses_kraft { then.to_owned() } else { format!(". {real}") };
                (format!("{in_turn}. Each node restarts with Kafka {target}{then}"), steps.into())
            }
        })
    }
}

/// Returns the scenario of an incident as a file that has the overridden settings and the seed.
pub(super) fn to_save(ready: &ValidScenario, seed: u64) -> Scenario {
    let mut scenario = Scenario { seed: Some(seed), ..ready.scenario().clone() };
    for (name, spec) in &mut scenario.cluster.clients.0 {
        *spec = ready.names.client(name).map_or_else(|| spec.clone(), |client| client.spec.clone());
    }
    scenario
}
