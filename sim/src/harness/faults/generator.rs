//! The random faults of `--chaos`. Each is a list of steps that injects the fault, waits, and ends it again.
//!
//! A fault of the cluster depends only on the profile, the seed, its number, and the cluster's nodes and release. It
//! therefore names no topic and no client. The fault generators of `trial explore` need both.

use super::application::{self, Circumstances, Usage};
use super::chaos::Chaos;
use super::outages;
use super::profile::Profile;
use super::servers::Servers;
use super::steps::{self, CLIENTS, Direction, link, node, requests, restart};
use crate::harness::plan::{ServicePlan, Setup};
use crate::host::Clock;
use kafka::era::Release;
use kafka::messages::ApiKey;
use kafka::time::Micros;
use simulator::base::part_name::PartName;
use simulator::scenarios::condition::Condition;
use simulator::scenarios::eras::has_quorum;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::step::{
    Between, Delay, DiskStep, Fault as DiskFault, Messages, PowerOff, RunUntil, Step, SurvivesWord,
};
use simulator::scenarios::validate::ValidScenario;
use simulator::scenarios::words::Span;
use simulator::search::explore::draw::{Draw, Draws, Purpose};
use simulator::search::explore::profile::Profile as ClusterProfile;
use simulator::simulation::instances::InstanceId;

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

/// How often a fault is drawn until one is allowed, and the distance between the numbers of those draws.
const MOST_ATTEMPTS: u32 = 200;
const ATTEMPT_DISTANCE: u32 = 1 << 24;

/// The random faults for one cluster.
#[derive(Clone)]
pub(crate) struct Generator {
    chaos: Chaos,
    draws: Draws,
    kinds: Vec<(Kind, u32)>,
    brokers: Vec<String>,
    /// The KRaft controllers that are not also brokers.
    controllers: Vec<String>,
    has_zookeeper: bool,
    /// How many of ten faults reach the application's own code.
    for_application: u64,
    /// The instances that faults may hit.
    pub(super) instances: Vec<InstanceId>,
    /// The services that have a port of the machine, and therefore only one instance.
    pub(super) single: Vec<PartName>,
    killable: Vec<PartName>,
    /// How long a fault may last that is meant to reach the clients' default timeouts.
    longest_outage: Micros,
}

impl Generator {
    /// Returns the faults of a profile, or `None` for the profile `none`.
    ///
    /// # Errors
    /// If the profile is about a feature that the cluster lacks.
    pub fn new(
        chaos: &Chaos,
        setup: &Setup,
        ready: &ValidScenario,
        clock: Clock,
    ) -> Result<Option<Generator>, Problem> {
        let (profile, for_application) = match chaos.profile {
            Profile::Cluster(profile) => (profile, 0),
            Profile::Application => (ClusterProfile::Everything, 10),
            Profile::Services => (ClusterProfile::Everything, 8),
            Profile::None => return Ok(None),
        };
        let era = &setup.era;
        let service = ServicePlan::of(ready);
        let system = service.as_ref().and_then(|service| service.system.clone()).unwrap_or_default();
        let listening = system.services.iter().filter(|service| service.listens && clock == Clock::Real);
        let has_zookeeper = !has_quorum(ready.scenario(), era);
        let mut faults = Generator {
            chaos: chaos.clone(),
            draws: Draws::new(setup.seed),
            kinds: Vec::new(),
            brokers: ready.names.brokers.iter().map(|broker| broker.name.clone()).collect(),
            controllers: if has_zookeeper { Vec::new() } else { ready.names.controllers.clone() },
            has_zookeeper,
            for_application,
            instances: service
                .iter()
                .filter(|service| !service.is_test())
                .flat_map(|service| service.instances.clone())
                .collect(),
            single: listening.map(|service| service.name).collect(),
            killable: system
                .servers
                .iter()
                .filter(|server| server.killable)
                .map(|server| server.name)
                .collect(),
            longest_outage: service
                .filter(|service| service.is_fed() && for_application > 0 && clock == Clock::Virtual)
                .map_or(Micros::ZERO, |service| Micros(service.span.0 / 2)),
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

    /// Returns a random part of [`Generator::pause_before`].
    pub(super) fn rest_of_pause_before(&self, number: u32) -> Micros {
        Micros(
            self.draws.about(Purpose::Fault, number).between(12, 1, self.pause_before(number).millis())
                * 1000,
        )
    }

    /// Returns the steps of fault `number`, unless the clients have not yet done anything that it could be aimed at.
    /// While the service `is_stalled`, no fault is chosen that could end its stall.
    pub(super) fn steps(
        &self,
        number: u32,
        circumstances: &Circumstances<'_>,
        is_stalled: bool,
    ) -> Option<Vec<Step>> {
        let name = format!("chaos-{}", number + 1);
        for attempt in 0..MOST_ATTEMPTS {
            let draw = self.draws.about(Purpose::Fault, number.wrapping_add(attempt * ATTEMPT_DISTANCE));
            let steps = self.draw_steps(draw, &name, circumstances)?;
            if self.chaos.allows(&steps) && !(is_stalled && steps.iter().any(may_end_stall)) {
                return Some(steps);
            }
        }
        None
    }

    fn draw_steps(&self, draw: Draw, name: &str, circumstances: &Circumstances<'_>) -> Option<Vec<Step>> {
        if let Some(outage) = outages::steps(draw, self.longest_outage, &self.brokers, &self.instances) {
            return Some(outage);
        }
        let servers = Servers {
            usage: &circumstances.usage.servers,
            killable: &self.killable,
            may_expire: circumstances.may_expire(),
            now: circumstances.now,
        };
        if self.for_application > 0
            && draw.one_in(20, 2)
            && let Some(at_server) = servers.steps(draw)
        {
            return Some(at_server);
        }
        if draw.in_ten(9, self.for_application)
            && let Some(aimed) = application::steps(draw, name, circumstances)
        {
            return Some(aimed);
        }
        if self.for_application == 10 {
            return None;
        }
        Some(self.of_cluster(draw, name, circumstances.usage))
    }

    fn of_cluster(&self, draw: Draw, name: &str, usage: &Usage) -> Vec<Step> {
        let kind = draw.weighed(1, &self.kinds);
        let index = draw.up_to(2, self.brokers.len() as u64 - 1) as usize;
        let broker = self.brokers[index].as_str();
        let controller = || draw.of(3, &self.controllers);
        let span = duration(kind, draw);
        let wait = || steps::wait(span);
        let named = |messages| Messages { name: Some(name.to_owned()), ..messages };
        let until_released = |rule| vec![rule, wait(), Step::Release(name.to_owned())];
        let isolate =
            |server: &str| steps::cut(link(&[server], &self.servers_but(server)), Direction::Both, span);
        let pause = |server: &str| vec![Step::Pause(node(server)), wait(), Step::Resume(node(server))];
        let restart_after = |stop: &[Step]| [stop, &[wait()], &restart(broker, self.has_zookeeper)].concat();
        let disk = |fault| Step::Disk(DiskStep { at: node(broker), fault });
        let power_off = || Step::PowerOff(PowerOff { node: node(broker), survives: SurvivesWord::Nothing });
        match kind {
            Kind::Kill => restart_after(&[Step::Kill(node(broker))]),
            Kind::Pause => pause(broker),
            Kind::Shutdown => {
                let condition = Condition::Not(Box::new(Condition::Alive(node(broker))));
                let until_down =
                    Step::RunUntil(RunUntil { condition, within: Some(Span(steps::seconds(60))) });
                vec![Step::Shutdown(node(broker)), until_down, wait(), Step::Restart(node(broker))]
            }
            Kind::Fence => vec![Step::Fence(node(broker)), wait()],
            Kind::PowerOff => restart_after(&[power_off()]),
            Kind::PowerOffAfterSync => restart_after(&[disk(DiskFault::WrittenBack), power_off()]),
            Kind::SlowDisk => vec![disk(DiskFault::Slow(100)), wait(), disk(DiskFault::Slow(1))],
            Kind::Isolate => isolate(broker),
            Kind::CutBrokers => {
                let distance = draw.between(3, 1, self.brokers.len() as u64 - 1) as usize;
                let other = &self.brokers[(index + distance) % self.brokers.len()];
                let direction = if draw.one_in(4, 2) { Direction::OneWay } else { Direction::Both };
                steps::cut(link(&[broker], &[other]), direction, span)
            }
            Kind::HoldReplication => until_released(Step::Hold(named(requests(ApiKey::Fetch, broker)))),
            Kind::CutClients => steps::cut(link(&[CLIENTS], &[broker]), Direction::Both, span),
            Kind::ResetClients => {
                vec![Step::Reset(Between { between: [node(CLIENTS), node(broker)] }), wait()]
            }
            Kind::DelayClients => until_released(Step::Delay(Delay {
                api: None,
                from: Some(node(CLIENTS)),
                to: Some(node(broker)),
                response: draw.one_in(4, 2),
                count: None,
                name: Some(name.to_owned()),
                by: Span(Micros::from_millis(draw.of(3, &[100, 500, 2000]))),
            })),
            Kind::DropResponses(api) => until_released(Step::Drop(Messages {
                response: true,
                count: Some(draw.between(3, 1, 3) as u32),
                ..named(requests(usage.counterpart(api), CLIENTS))
            })),
            Kind::HoldHeartbeats => {
                until_released(Step::Hold(named(requests(usage.counterpart(ApiKey::Heartbeat), CLIENTS))))
            }
            Kind::MoveController => vec![Step::DeleteZnode("/controller".to_owned()), wait()],
            Kind::KillController => {
                vec![Step::Kill(node(&controller())), wait(), Step::Restart(node(&controller()))]
            }
            Kind::PauseController => pause(&controller()),
            Kind::IsolateController => isolate(&controller()),
        }
    }

    /// Returns the names of the brokers, the controllers and ZooKeeper.
    fn servers(&self) -> impl Iterator<Item = &str> {
        let zookeeper = self.has_zookeeper.then_some("zookeeper");
        self.brokers.iter().chain(&self.controllers).map(String::as_str).chain(zookeeper)
    }

    fn servers_but(&self, node: &str) -> Vec<&str> {
        let others: Vec<&str> = self.servers().filter(|server| *server != node).collect();
        if others.is_empty() { vec![CLIENTS] } else { others }
    }
}

/// Returns whether a step may restart a process that hangs, or give its partitions to another. An error may do that
/// too, because a service may exit after it.
fn may_end_stall(step: &Step) -> bool {
    use Step::{Evict, FenceProducer, Respond, TimeOutTransaction};
    step.is_of_service() || matches!(step, Evict(_) | FenceProducer(_) | TimeOutTransaction(_) | Respond(_))
}

/// Returns how long a fault lasts. About one fault in five outlasts the default `broker.session.timeout.ms` of 9 s.
fn duration(kind: Kind, draw: Draw) -> Micros {
    let tenths = match kind {
        // By default, clients commit offsets every 5 s. A shorter fault would often find no response to drop.
        Kind::DropResponses(_) => 55,
        _ if draw.one_in(10, 5) => draw.between(11, 100, 120),
        _ => draw.between(11, 10, 40),
    };
    Micros(tenths * 100_000)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::harness::cluster::{Replication, Requested, Steps};
    use crate::harness::faults::chaos::KINDS;
    use kafka::ids::Topic;
    use simulator::scenarios::parse::parse;
    use simulator::scenarios::source::Source;
    use simulator::simulation::client_timeouts::ClientTimeouts;
    use std::collections::BTreeSet;

    /// Returns many faults of all kinds, for clients that use every API.
    fn faults(without: &[&'static str], is_stalled: bool) -> Vec<Vec<Step>> {
        let generator = Generator {
            chaos: Chaos { profile: Profile::Services, without: without.iter().copied().collect() },
            draws: Draws::new(1),
            kinds: WEIGHTS.iter().map(|(kind, _)| (*kind, 1)).collect(),
            brokers: vec!["broker-0".to_owned(), "broker-1".to_owned()],
            controllers: vec!["controller-100".to_owned()],
            has_zookeeper: true,
            for_application: 7,
            instances: vec![InstanceId::of_command(1), InstanceId::of_command(2)],
            single: Vec::new(),
            killable: vec!["db".parse().unwrap()],
            longest_outage: steps::seconds(600),
        };
        let mut usage = Usage::default();
        usage.servers = crate::harness::faults::servers::tests::usage(true, &["id"]);
        for api in ApiKey::ALL.iter() {
            usage.add(Requested { api: *api, version: 3, acks: None, written: Vec::new() });
        }
        let replication = |min_insync_replicas| Replication { replicas: 3, min_insync_replicas };
        let circumstances = Circumstances {
            usage: &usage,
            timeouts: ClientTimeouts { has_member: true, ..ClientTimeouts::default() },
            written: vec![(Topic::new("a"), replication(1)), (Topic::new("b"), replication(2))],
            has_authorizer: true,
            instances: &generator.instances,
            addable: vec![None],
            now: kafka::time::Time::ZERO,
        };
        (0..2000).map(|number| generator.steps(number, &circumstances, is_stalled).unwrap()).collect()
    }

    /// A run executes the generated steps, and its replay reads their text.
    #[test]
    fn every_fault_is_read_from_its_text_as_it_was_generated() {
        for fault in faults(&[], false).into_iter().map(steps::allowing_no_effect) {
            let text = format!(
                r#"{{"format": 2, "title": "t", "cluster": {{"brokers": 2}}, "verdicts": {{}}, "steps": {}}}"#,
                Steps::Built(fault.clone()).text()
            );
            assert_eq!(parse(Source::of("fault", &text)).unwrap().scenario.steps, fault);
        }
    }

    #[test]
    fn every_fault_has_a_kind_that_leaves_it_out() {
        let kinds = |faults: Vec<Vec<Step>>| BTreeSet::from_iter(faults.iter().map(|steps| steps[0].verb()));
        let all = kinds(faults(&[], false));
        assert_eq!(all, KINDS[..KINDS.len() - 1].iter().copied().collect());
        let left = faults(&["add_instance", "power_off"], false).concat();
        assert!(left.iter().all(|step| !["add_instance", "power_off"].contains(&step.verb())));
        let in_stall = kinds(faults(&[], true));
        assert!(
            in_stall.contains("kill") && !in_stall.contains("kill_instance") && !in_stall.contains("evict")
        );
    }
}
