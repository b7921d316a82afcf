//! The random faults of brokers, controllers and the network.
//!
//! Such a fault depends only on the profile, the seed, its number, and the cluster's nodes and release. It therefore
//! names no topic and no client. The fault generators of `trial explore` need both.

use super::candidate::Candidate;
use super::circumstances::Usage;
use super::steps::{self, CLIENTS, Direction, link, node, requests, restart};
use super::theme::Theme;
use crate::harness::plan::hosts;
use crate::harness::run_history::coverage::{Cell, Point, Target};
use crate::host::Clock;
use kafka::era::{Era, Release};
use kafka::messages::ApiKey;
use kafka::time::Micros;
use simulator::language::check::eras::has_quorum;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::condition::Condition;
use simulator::language::grammar::network::HostWord;
use simulator::language::grammar::step::addresses::{DnsOutage, NewAddress};
use simulator::language::grammar::step::{
    Between, Delay, DiskStep, Fault as DiskFault, Link, Messages, PowerOff, RunUntil, SlowLink, Step,
    SurvivesWord,
};
use simulator::language::grammar::words::{Role, Share, Span};
use simulator::language::syntax::problem::Problem;
use simulator::trials::draw::Draw;
use simulator::trials::profile::Profile as ClusterProfile;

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
    /// The link between the clients and one broker loses a share of its packets.
    LosePackets,
    /// DNS fails, and the clients must connect to one broker again.
    DnsOutage,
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

/// The profile of each column of [`WEIGHTS`]. The other profiles choose the workload, so `--chaos` refuses them.
const COLUMNS: [ClusterProfile; 8] = [
    ClusterProfile::Elections,
    ClusterProfile::Durability,
    ClusterProfile::Network,
    ClusterProfile::Everything,
    ClusterProfile::Groups,
    ClusterProfile::Clients,
    ClusterProfile::Quorum,
    ClusterProfile::Transactions,
];

/// How often each profile chooses each kind of fault.
const WEIGHTS: &[(Kind, [u32; COLUMNS.len()])] = &[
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
    (Kind::LosePackets, [0, 0, 2, 0, 0, 2, 0, 0]),
    (Kind::DnsOutage, [0, 0, 3, 2, 1, 3, 0, 1]),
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

/// The nodes of one cluster, and the kinds of faults that a profile has for them.
#[derive(Clone)]
pub(super) struct Machines {
    kinds: Vec<(Kind, u32)>,
    pub brokers: Vec<String>,
    /// The KRaft controllers that are not also brokers.
    controllers: Vec<String>,
    has_zookeeper: bool,
    /// Whether a broker may return at a new address, and become ready late. The scenario must have asked for addresses.
    has_addresses: bool,
    /// Whether the clients look up the brokers' names.
    has_names: bool,
}

impl Machines {
    /// # Errors
    /// If the profile is about a feature that the cluster lacks.
    pub fn new(
        profile: ClusterProfile,
        ready: &ValidScenario,
        era: &Era,
        clock: Clock,
    ) -> Result<Machines, Problem> {
        let has_zookeeper = !has_quorum(ready.scenario(), era);
        let advertised = &ready.scenario().cluster.advertise;
        let has_hosts = hosts::are_wanted(ready.scenario(), clock);
        let mut machines = Machines {
            // A broker may be a controller too, which the others would never find at a new address.
            has_addresses: (has_hosts || advertised.clients == Some(HostWord::Stable))
                && advertised.controllers != Some(HostWord::Address),
            has_names: has_hosts && matches!(advertised.clients, None | Some(HostWord::Name)),
            kinds: Vec::new(),
            brokers: ready.names.brokers.iter().map(|broker| broker.name.clone()).collect(),
            controllers: if has_zookeeper { Vec::new() } else { ready.names.controllers.clone() },
            has_zookeeper,
        };
        let lacks = |api: ApiKey| api.newest_version(era.release).is_none();
        let needs = match profile {
            ClusterProfile::Quorum if machines.controllers.is_empty() => Some("separate KRaft controllers"),
            ClusterProfile::Transactions if lacks(ApiKey::EndTxn) => Some("transactions"),
            _ => None,
        };
        if let Some(needs) = needs {
            let problem = format!("`--chaos {}` needs a cluster with {needs}", profile.name());
            return Err(Problem::new(problem).help("choose another profile, or a newer release with `--era`"));
        }
        let column = COLUMNS.iter().position(|it| *it == profile).expect("`--chaos` offers the profile");
        for &(kind, weights) in WEIGHTS {
            if weights[column] > 0 && machines.is_possible(kind, era.release) {
                machines.kinds.push((kind, weights[column]));
            }
        }
        Ok(machines)
    }

    /// Leaves out the faults that wait for a request of a client, whether or not the clients send it.
    pub fn without_blind_faults(mut self) -> Machines {
        self.kinds.retain(|(kind, _)| !matches!(kind, Kind::DropResponses(_) | Kind::HoldHeartbeats));
        self
    }

    fn is_possible(&self, kind: Kind, release: Release) -> bool {
        match kind {
            Kind::CutBrokers | Kind::HoldReplication => self.brokers.len() > 1,
            Kind::DropResponses(api) => api.newest_version(release).is_some(),
            Kind::MoveController => self.has_zookeeper,
            Kind::DnsOutage => self.has_names,
            Kind::KillController | Kind::PauseController | Kind::IsolateController => {
                !self.controllers.is_empty()
            }
            _ => true,
        }
    }

    /// `name` is a name for the steps of a fault.
    pub fn candidates(&self, draw: Draw, name: &str, usage: &Usage) -> Vec<Candidate> {
        let mut all = Vec::new();
        for &(kind, weight) in &self.kinds {
            let mut steps = self.steps(kind, draw, name, usage);
            self.draw_way_back(&mut steps, draw);
            let mut candidate = Candidate::at_any_time(Theme::Cluster, weight, steps);
            let at = |point, api| Cell::at(candidate.cell.kind, point, Target::Api(usage.counterpart(api)));
            candidate.cell = match kind {
                Kind::DropResponses(api) => at(Point::WithoutResponse, api),
                Kind::HoldHeartbeats => at(Point::Before, ApiKey::Heartbeat),
                Kind::PowerOffAfterSync => Cell::at_any_time("power_off"),
                _ => candidate.cell,
            };
            all.push(candidate);
        }
        all
    }

    /// Lets a broker that `steps` restart return at a new address, or become ready late, as a pod does.
    fn draw_way_back(&self, steps: &mut [Step], draw: Draw) {
        for step in steps.iter_mut().filter(|_| self.has_addresses) {
            if let Step::Restart(restart) = step
                && self.brokers.iter().any(|broker| restart.node == node(broker))
            {
                restart.address = (!draw.one_in(6, 3)).then_some(NewAddress::New);
                restart.ready_after = draw.one_in(7, 3).then(|| Span(steps::seconds(draw.between(8, 2, 15))));
            }
        }
    }

    fn steps(&self, kind: Kind, draw: Draw, name: &str, usage: &Usage) -> Vec<Step> {
        let index = draw.up_to(2, self.brokers.len() as u64 - 1) as usize;
        let broker = self.brokers[index].as_str();
        let controller = || draw.of(3, &self.controllers);
        let span = duration(kind, draw);
        let wait = || steps::wait(span);
        let named = |messages| Messages { name: Some(name.to_owned()), ..messages };
        let until_released = |rule| vec![rule, wait(), Step::Release(name.to_owned())];
        let cut = |link, direction| steps::cut(link, direction, steps::kind_of_cut(draw), span);
        let isolate = |server: &str| cut(link(&[server], &self.servers_but(server)), Direction::Both);
        let reset = || Step::Reset(Between { between: [node(CLIENTS), node(broker)] });
        let pause = |server: &str| vec![Step::Pause(node(server)), wait(), Step::Resume(node(server))];
        let restart_after = |stop: &[Step]| [stop, &[wait()], &restart(broker, self.has_zookeeper)].concat();
        let disk = |fault| Step::Disk(DiskStep { at: node(broker), fault });
        let power_off = || Step::PowerOff(PowerOff { node: node(broker), survives: SurvivesWord::Nothing });
        match kind {
            Kind::Kill => self.kill(broker, span),
            Kind::Pause => pause(broker),
            Kind::Shutdown => {
                let condition = Condition::Not(Box::new(Condition::Alive(node(broker))));
                let until_down =
                    Step::RunUntil(RunUntil { condition, within: Some(Span(steps::seconds(60))) });
                vec![Step::Shutdown(node(broker).into()), until_down, wait(), Step::restart(node(broker))]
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
                cut(link(&[broker], &[other]), direction)
            }
            Kind::HoldReplication => until_released(Step::Hold(named(requests(ApiKey::Fetch, broker)))),
            Kind::CutClients => match draw.up_to(4, 5) {
                0 => cut(link(&[CLIENTS], &[broker]), Direction::OneWay),
                1 => cut(link(&[broker], &[CLIENTS]), Direction::OneWay),
                _ => cut(link(&[CLIENTS], &[broker]), Direction::Both),
            },
            Kind::LosePackets => {
                let lose = |per_million| {
                    let Link { from, to } = link(&[CLIENTS], &[broker]);
                    let loss = Some(Share(per_million));
                    Step::SlowLink(SlowLink {
                        from,
                        to,
                        latency: None,
                        jitter: None,
                        bandwidth: None,
                        loss,
                        one_way: false,
                    })
                };
                vec![lose(draw.of(3, &[20_000, 100_000, 300_000])), wait(), lose(0)]
            }
            Kind::DnsOutage => vec![Step::DnsOutage(DnsOutage { span: Span(span) }), reset(), wait()],
            Kind::ResetClients => vec![reset(), wait()],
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
                vec![Step::Kill(node(&controller())), wait(), Step::restart(node(&controller()))]
            }
            Kind::PauseController => pause(&controller()),
            Kind::IsolateController => isolate(&controller()),
        }
    }

    /// Returns the steps that kill a broker, and start it again after `span`.
    pub fn kill(&self, broker: &str, span: Micros) -> Vec<Step> {
        [vec![Step::Kill(node(broker)), steps::wait(span)], restart(broker, self.has_zookeeper)].concat()
    }

    /// Returns the steps that kill all brokers, and start them again after `span`.
    pub fn kill_all(&self, span: Micros) -> Vec<Step> {
        let mut steps: Vec<Step> = self.brokers.iter().map(|broker| Step::Kill(node(broker))).collect();
        steps.push(steps::wait(span));
        steps.extend(self.brokers.iter().flat_map(|broker| restart(broker, self.has_zookeeper)));
        steps
    }

    /// Returns the messages with which a broker learns the cluster's metadata, if those can be held alone.
    pub fn metadata_for(&self, broker: &str) -> Option<Messages> {
        if self.has_zookeeper {
            return Some(Messages {
                from: None,
                to: Some(node(broker)),
                ..requests(ApiKey::UpdateMetadata, broker)
            });
        }
        let from_quorum =
            Messages { to: Some(Role::Controller), response: true, ..requests(ApiKey::Fetch, broker) };
        (!self.controllers.is_empty()).then_some(from_quorum)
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

    #[test]
    fn every_profile_that_chaos_offers_has_a_column() {
        let offered = ClusterProfile::ALL.into_iter().filter(|profile| !profile.needs_own_workload());
        assert_eq!(Vec::from_iter(offered), COLUMNS);
    }
}
