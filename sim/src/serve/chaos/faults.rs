//! The random faults of `--chaos`. Each is a list of steps that injects the fault, waits, and ends it again.
//!
//! A fault of the cluster depends only on the profile, the seed, its number, and the cluster's nodes and release. It
//! therefore names no topic and no client. The fault generators of `trial explore` need both.

use super::application::{self, Usage};
use super::outages;
use super::recovery::restart;
use crate::serve::Clock;
use kafka::era::{Era, Release};
use kafka::messages::ApiKey;
use kafka::time::Micros;
use serde_json::{Value, json};
use simulator::scenarios::eras::has_quorum;
use simulator::scenarios::problem::{Problem, list};
use simulator::scenarios::validate::ValidScenario;
use simulator::search::explore::draw::{Draw, Draws, Purpose};
use simulator::search::explore::profile::Profile as ClusterProfile;

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Kind {
    Kill,
    Pause,
    Shutdown,
    /// The controller treats a running broker as dead.
    Fence,
    /// A broker's machine loses power, with all unflushed writes.
    PowerOff,
    /// A broker's machine loses power just after its page cache was written to disk.
    PowerOffAfterSync,
    SlowDisk,
    /// A broker is cut from the other brokers and from ZooKeeper or the controllers, but not from clients.
    Isolate,
    /// The link between two brokers is cut, in one direction or both.
    CutBrokers,
    /// The Fetch requests of one broker are held.
    HoldReplication,
    CutClients,
    ResetClients,
    /// The requests of clients to one broker, or the responses, are delayed.
    DelayClients,
    /// A few responses to clients are dropped, so that the clients do not learn what the broker has done.
    DropResponses(ApiKey),
    /// The heartbeats of group members are held.
    HoldHeartbeats,
    /// Another broker may become the controller. ZooKeeper only.
    MoveController,
    KillController,
    PauseController,
    IsolateController,
}

/// How often each profile chooses each kind of fault. The columns are `elections`, `durability`, `network`,
/// `everything`, `groups`, `clients`, `quorum` and `transactions`.
const WEIGHTS: &[(Kind, [u32; 8])] = &[
    (Kind::Kill, [6, 2, 0, 6, 3, 1, 2, 3]),
    (Kind::Pause, [4, 0, 0, 3, 2, 1, 1, 2]),
    (Kind::Shutdown, [4, 0, 0, 3, 2, 1, 2, 2]),
    (Kind::Fence, [4, 1, 0, 3, 2, 1, 2, 2]),
    (Kind::PowerOff, [0, 10, 0, 0, 0, 0, 0, 0]),
    (Kind::PowerOffAfterSync, [0, 0, 0, 2, 0, 0, 0, 0]),
    (Kind::SlowDisk, [0, 2, 0, 1, 0, 0, 0, 0]),
    (Kind::Isolate, [3, 0, 5, 3, 0, 0, 0, 0]),
    (Kind::CutBrokers, [0, 0, 5, 2, 0, 0, 0, 0]),
    (Kind::HoldReplication, [2, 2, 2, 2, 0, 0, 0, 0]),
    (Kind::CutClients, [0, 0, 4, 2, 3, 4, 0, 2]),
    (Kind::ResetClients, [0, 0, 3, 2, 2, 4, 0, 2]),
    (Kind::DelayClients, [0, 0, 4, 2, 2, 4, 0, 2]),
    (Kind::DropResponses(ApiKey::Produce), [0, 0, 2, 3, 0, 6, 0, 3]),
    (Kind::DropResponses(ApiKey::Fetch), [0, 0, 1, 1, 1, 2, 0, 0]),
    (Kind::DropResponses(ApiKey::OffsetCommit), [0, 0, 0, 1, 6, 2, 0, 0]),
    (Kind::DropResponses(ApiKey::Heartbeat), [0, 0, 0, 0, 2, 0, 0, 0]),
    (Kind::DropResponses(ApiKey::EndTxn), [0, 0, 0, 1, 0, 1, 0, 8]),
    (Kind::DropResponses(ApiKey::TxnOffsetCommit), [0, 0, 0, 0, 0, 0, 0, 2]),
    (Kind::HoldHeartbeats, [0, 0, 0, 1, 4, 0, 0, 0]),
    (Kind::MoveController, [3, 0, 0, 1, 0, 0, 0, 0]),
    (Kind::KillController, [2, 0, 0, 1, 0, 0, 8, 0]),
    (Kind::PauseController, [1, 0, 0, 1, 0, 0, 5, 0]),
    (Kind::IsolateController, [0, 0, 2, 1, 0, 0, 5, 0]),
];

/// The random faults for one cluster.
#[derive(Clone)]
pub(crate) struct Faults {
    draws: Draws,
    kinds: Vec<(Kind, u32)>,
    brokers: Vec<String>,
    /// The KRaft controllers that are not also brokers.
    controllers: Vec<String>,
    has_zookeeper: bool,
    /// How many of ten faults reach the application's own code.
    for_application: u64,
    /// The number of instances that faults may hit.
    instances: u16,
    /// How long a fault may last that is meant to reach the clients' default timeouts.
    longest_outage: Micros,
}

/// A profile of `--chaos`.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Profile {
    /// Faults of the cluster and the network.
    Cluster(ClusterProfile),
    /// Faults that reach the application's own code.
    Application,
    /// A mix of the faults of `Application` and of `everything`.
    Services,
    None,
}

impl Profile {
    pub fn name(self) -> &'static str {
        match self {
            Profile::Cluster(profile) => profile.name(),
            Profile::Application => "application",
            Profile::Services => "services",
            Profile::None => "none",
        }
    }

    /// Returns the profile with this name.
    ///
    /// # Errors
    /// If there is no such profile, or it is one that only `trial explore` has.
    pub fn read(name: &str) -> Result<Profile, String> {
        let own = [Profile::Application, Profile::Services, Profile::None];
        let offered = ClusterProfile::ALL.into_iter().filter(|profile| !profile.needs_own_workload());
        let names = list(&Vec::from_iter(offered.map(ClusterProfile::name).chain(own.map(Profile::name))));
        match ClusterProfile::read(name) {
            Ok(profile) if !profile.needs_own_workload() => Ok(Profile::Cluster(profile)),
            Ok(_) => Err(format!(
                "the profile `{name}` chooses the topics and the workload, so only `trial explore` has it; expected \
                 one of {names}"
            )),
            Err(_) => own
                .into_iter()
                .find(|it| it.name().eq_ignore_ascii_case(name))
                .ok_or(format!("expected one of {names}")),
        }
    }
}

impl Faults {
    /// Returns the faults of a profile, or `None` for the profile `none`.
    ///
    /// # Errors
    /// If the profile is about a feature that the cluster lacks.
    pub fn new(
        profile: Profile,
        (seed, clock): (u64, Clock),
        ready: &ValidScenario,
        era: &Era,
    ) -> Result<Option<Faults>, Problem> {
        let (profile, for_application) = match profile {
            Profile::Cluster(profile) => (profile, 0),
            Profile::Application => (ClusterProfile::Everything, 10),
            Profile::Services => (ClusterProfile::Everything, 8),
            Profile::None => return Ok(None),
        };
        let service = ready.scenario().service().filter(|service| !service.is_test());
        let has_zookeeper = !has_quorum(ready.scenario(), era);
        let mut faults = Faults {
            draws: Draws::new(seed),
            kinds: Vec::new(),
            brokers: ready.names.brokers.iter().map(|broker| broker.name.clone()).collect(),
            controllers: if has_zookeeper { Vec::new() } else { ready.names.controllers.clone() },
            has_zookeeper,
            for_application,
            instances: service.map_or(0, |service| service.instances.unwrap_or(1)),
            longest_outage: service
                .filter(|service| service.is_fed() && for_application > 0 && clock == Clock::Virtual)
                .map_or(Micros::ZERO, |service| Micros(service.span().0 / 2)),
        };
        let lacks = |api: ApiKey| api.newest_version(era.release).is_none();
        let needs = match profile {
            ClusterProfile::Quorum if faults.controllers.is_empty() => Some("separate KRaft controllers"),
            ClusterProfile::Transactions if lacks(ApiKey::EndTxn) => Some("transactions"),
            _ => None,
        };
        if let Some(needs) = needs {
            let problem = format!("`--chaos {}` needs a cluster with {needs}", profile.name());
            return Err(Problem::new(problem).help("choose another profile, or a newer release with `--era`"));
        }
        let weights = WEIGHTS.iter().map(|(kind, weights)| (*kind, weights[profile as usize]));
        let kinds = weights.filter(|(kind, weight)| *weight > 0 && faults.is_possible(*kind, era.release));
        faults.kinds = kinds.collect();
        Ok(Some(faults))
    }

    fn is_possible(&self, kind: Kind, release: Release) -> bool {
        match kind {
            Kind::CutBrokers | Kind::HoldReplication => self.brokers.len() > 1,
            Kind::DropResponses(api) => api.newest_version(release).is_some(),
            Kind::MoveController => self.has_zookeeper,
            Kind::KillController | Kind::PauseController | Kind::IsolateController => {
                !self.controllers.is_empty()
            }
            _ => true,
        }
    }

    /// Returns the time between the end of the previous fault and the start of fault `number`.
    pub(super) fn pause_before(&self, number: u32) -> Micros {
        let (least, most) = if self.for_application == 0 { (1_500, 4_500) } else { (1_000, 3_000) };
        Micros(self.draws.about(Purpose::Fault, number).between(0, least, most) * 1000)
    }

    /// Returns a random part of [`Faults::pause_before`].
    pub(super) fn rest_of_pause_before(&self, number: u32) -> Micros {
        Micros(
            self.draws.about(Purpose::Fault, number).between(12, 1, self.pause_before(number).millis())
                * 1000,
        )
    }

    /// Returns the steps of fault `number`, unless the clients have not yet done anything that it could be aimed at.
    pub(super) fn steps(&self, number: u32, usage: &Usage) -> Option<Vec<Value>> {
        let (draw, name) = (self.draws.about(Purpose::Fault, number), format!("chaos-{}", number + 1));
        if let Some(outage) = outages::steps(draw, self.longest_outage, &self.brokers, self.instances) {
            return Some(outage);
        }
        let is_for_application = draw.in_ten(9, self.for_application);
        let aimed =
            is_for_application.then(|| application::steps(draw, &name, usage, self.instances)).flatten();
        aimed.or_else(|| (self.for_application < 10).then(|| self.of_cluster(draw, &name, usage)))
    }

    fn of_cluster(&self, draw: Draw, name: &str, usage: &Usage) -> Vec<Value> {
        let kind = draw.weighed(1, &self.kinds);
        let index = draw.up_to(2, self.brokers.len() as u64 - 1) as usize;
        let broker = &self.brokers[index];
        let controller = || draw.of(3, &self.controllers);
        let wait = json!({ "run_for": duration(kind, draw) });
        let cut = |from: Value, to: Value, one_way: bool| {
            let cut = json!({ "cut": { "from": from, "to": to, "one_way": one_way } });
            vec![cut, wait.clone(), json!({ "heal": { "from": from, "to": to } })]
        };
        let rule = |verb: &str, mut messages: Value| {
            messages["as"] = name.into();
            vec![json!({ verb: messages }), wait.clone(), json!({ "release": name })]
        };
        let pause = |node: &str| vec![json!({ "pause": node }), wait.clone(), json!({ "resume": node })];
        let restart_after = |stop: &[Value]| {
            [stop, std::slice::from_ref(&wait), &restart(broker, self.has_zookeeper)].concat()
        };
        let disk = |fault: Value| json!({ "disk": { "at": broker, "fault": fault } });
        match kind {
            Kind::Kill => restart_after(&[json!({ "kill": broker })]),
            Kind::Pause => pause(broker),
            Kind::Shutdown => vec![
                json!({ "shutdown": broker }),
                json!({ "run_until": { "not": { "alive": broker }, "within": "60s" } }),
                wait.clone(),
                json!({ "restart": broker }),
            ],
            Kind::Fence => vec![json!({ "fence": broker }), wait.clone()],
            Kind::PowerOff => restart_after(&[json!({ "power_off": broker })]),
            Kind::PowerOffAfterSync => {
                restart_after(&[disk("written_back".into()), json!({ "power_off": broker })])
            }
            Kind::SlowDisk => vec![disk(json!({ "slow": 100 })), wait.clone(), disk(json!({ "slow": 1 }))],
            Kind::Isolate => cut(json!(broker), json!(self.servers_but(broker)), false),
            Kind::CutBrokers => {
                let distance = draw.between(3, 1, self.brokers.len() as u64 - 1) as usize;
                cut(
                    json!(broker),
                    json!(self.brokers[(index + distance) % self.brokers.len()]),
                    draw.one_in(4, 2),
                )
            }
            Kind::HoldReplication => rule("hold", json!({ "api": "Fetch", "from": broker })),
            Kind::CutClients => cut(json!("clients"), json!(broker), false),
            Kind::ResetClients => vec![json!({ "reset": { "between": ["clients", broker] } }), wait.clone()],
            Kind::DelayClients => {
                let by = draw.of(3, &["100ms", "500ms", "2s"]);
                rule(
                    "delay",
                    json!({ "from": "clients", "to": broker, "response": draw.one_in(4, 2), "by": by }),
                )
            }
            Kind::DropResponses(api) => {
                let count = draw.between(3, 1, 3);
                rule(
                    "drop",
                    json!({ "api": usage.counterpart(api).name(), "from": "clients", "response": true, "count": count }),
                )
            }
            Kind::HoldHeartbeats => {
                rule("hold", json!({ "api": usage.counterpart(ApiKey::Heartbeat).name(), "from": "clients" }))
            }
            Kind::MoveController => vec![json!({ "delete_znode": "/controller" }), wait.clone()],
            Kind::KillController => {
                vec![json!({ "kill": controller() }), wait.clone(), json!({ "restart": controller() })]
            }
            Kind::PauseController => pause(&controller()),
            Kind::IsolateController => {
                cut(json!(controller()), json!(self.servers_but(&controller())), false)
            }
        }
    }

    /// Returns the names of the brokers, the controllers and ZooKeeper.
    fn servers(&self) -> impl Iterator<Item = &str> {
        let zookeeper = self.has_zookeeper.then_some("zookeeper");
        self.brokers.iter().chain(&self.controllers).map(String::as_str).chain(zookeeper)
    }

    fn servers_but(&self, node: &str) -> Vec<&str> {
        let others: Vec<&str> = self.servers().filter(|server| *server != node).collect();
        if others.is_empty() { vec!["clients"] } else { others }
    }
}

/// Returns how long a fault lasts. About one fault in five outlasts the default `broker.session.timeout.ms` of 9 s.
fn duration(kind: Kind, draw: Draw) -> String {
    let tenths = match kind {
        // By default, clients commit offsets every 5 s. A shorter fault would often find no response to drop.
        Kind::DropResponses(_) => 55,
        _ if draw.one_in(10, 5) => draw.between(11, 100, 120),
        _ => draw.between(11, 10, 40),
    };
    format!("{}ms", tenths * 100)
}
