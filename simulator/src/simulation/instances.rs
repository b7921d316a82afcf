//! The instances of the user's service, as a process supervisor sees them.
//!
//! The processes run outside the simulation. This module decides when each is started and which signals it receives,
//! and gives these [`Order`]s to the server. The server reports only when a process exits. Each instance also has a
//! node, which has no connections and only shows the instance's status.

use super::World;
use super::faults::Code;
use super::incidents::What;
use super::request_faults::{ClientFault, Identity, Moment};
use crate::base::facts::{EventId, Side};
use crate::base::nodes::{INSTANCE_PREFIX, Status};
use crate::engine::net::rules::Verdict;
use crate::observers::trace::recorder::Known;
use kafka::ids::{ConnectionId, NodeId, Offset, TopicPartition};
use kafka::messages::Request;
use kafka::time::{Micros, Time};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::fmt;

/// The most instances of a service.
pub const MOST_INSTANCES: u16 = 64;

/// The time after which an instance that has ended is started again, unless its fault says otherwise.
pub(crate) const RESTART_DELAY: Micros = Micros(1_000_000);

/// The time that an instance has to exit after SIGTERM, which is the default of `docker stop`.
const GRACE: Micros = Micros(10_000_000);

/// The number of an instance, counted from 1.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Deserialize, Serialize)]
pub struct InstanceId(pub u16);

impl fmt::Display for InstanceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "instance {}", self.0)
    }
}

/// How a process has ended.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Exit {
    Code(i32),
    Signal(i32),
}

impl Exit {
    pub fn is_success(self) -> bool {
        self == Exit::Code(0)
    }
}

impl fmt::Display for Exit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Exit::Code(code) => write!(f, "code {code}"),
            Exit::Signal(signal) => write!(f, "signal {signal}"),
        }
    }
}

/// Why the server waits for the service no longer.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Ending {
    /// The service has nothing left to do, or the test has exited.
    Done,
    NeverConnected,
    KeptCrashing {
        instance: InstanceId,
        crashes: u32,
    },
    /// The time to catch up is over. `is_progressing` says whether the output or the offsets were still changing.
    OutOfTime {
        is_progressing: bool,
    },
    /// A test in virtual time has not ended. `is_stuck` says whether all its threads wait without a timeout.
    Endless {
        is_stuck: bool,
    },
}

/// What the server must do with an instance and all its child processes.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Order {
    Start,
    /// SIGKILL. The server reports no exit.
    Kill,
    /// SIGTERM.
    Terminate,
    /// SIGSTOP.
    Pause,
    /// SIGCONT.
    Resume,
}

/// A fault for an instance.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum InstanceFault {
    Kill {
        down_for: Micros,
    },
    Stop {
        down_for: Micros,
    },
    /// With `expires`, the instance's sessions and transactions time out at the start of the pause.
    Pause {
        span: Micros,
        expires: bool,
    },
    /// Starts a further instance, which is stopped after `lifetime`.
    Add {
        lifetime: Option<Micros>,
    },
}

/// How instances are supervised.
#[derive(Copy, Clone, Default, Debug)]
pub(crate) struct Supervision {
    /// Whether an instance that exits is started again. Otherwise the command is a test that ends by itself.
    pub restarts: bool,
    /// Whether the sessions and transactions of an instance time out as soon as it has ended.
    pub expires_on_exit: bool,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum State {
    Running,
    Paused {
        until: Time,
    },
    /// The instance has received SIGTERM. After its exit it is down for `down_for`, or else for good.
    Stopping {
        kill_at: Time,
        down_for: Option<Micros>,
    },
    Down {
        until: Time,
    },
    /// The instance is not started again, unless a step adds one.
    Retired,
}

#[derive(Clone, Debug)]
struct Instance {
    node: NodeId,
    state: State,
    /// When an added instance is stopped for good.
    retires_at: Time,
    /// Whether the current process has sent a request.
    has_connected: bool,
}

impl Instance {
    /// Returns when the supervisor next acts on this instance.
    fn due(&self) -> Time {
        match self.state {
            State::Running => self.retires_at,
            State::Paused { until } | State::Down { until } | State::Stopping { kill_at: until, .. } => until,
            State::Retired => Time::NEVER,
        }
    }
}

/// The instances of a run. Most runs have none.
#[derive(Clone, Default, Debug)]
pub struct Instances {
    all: BTreeMap<InstanceId, Instance>,
    supervision: Supervision,
    connections: BTreeMap<ConnectionId, InstanceId>,
    /// The instance that has last used each member id and transactional id.
    owners: BTreeMap<Identity, InstanceId>,
    /// The faults that have found their request during the current event, and are applied after it.
    aimed: VecDeque<(InstanceId, InstanceFault, Moment)>,
    orders: VecDeque<(InstanceId, Order)>,
    /// The latest request of a running instance to fetch each partition, with its offset.
    fetched: BTreeMap<TopicPartition, (InstanceId, Offset)>,
    /// When an instance first sent a request.
    pub first_request: Option<Time>,
    /// The time by which all faults of instances so far will have ended.
    pub faults_end: Time,
    pub ending: Option<Ending>,
}

impl Instances {
    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// Returns whether instances are started again, and so can be the target of faults.
    pub fn are_of_service(&self) -> bool {
        self.supervision.restarts
    }

    pub fn of_connection(&self, connection: ConnectionId) -> Option<InstanceId> {
        self.connections.get(&connection).copied()
    }

    pub(super) fn owner(&self, identity: &Identity) -> Option<InstanceId> {
        self.owners.get(identity).copied()
    }

    /// Returns the instances that are running, neither paused nor stopping.
    pub fn running(&self) -> impl Iterator<Item = InstanceId> {
        self.all.iter().filter(|(_, one)| one.state == State::Running).map(|(id, _)| *id)
    }

    /// Returns the instances, except for retired ones, whose current process has sent no request.
    pub fn unconnected(&self) -> impl Iterator<Item = InstanceId> {
        let all = self.all.iter().filter(|(_, one)| one.state != State::Retired && !one.has_connected);
        all.map(|(id, _)| *id)
    }

    /// Returns the offset from which a running instance has last asked to fetch a partition.
    pub fn fetch_offset(&self, partition: TopicPartition) -> Option<Offset> {
        self.fetched.get(&partition).map(|(_, offset)| *offset)
    }

    /// Returns the number that an added instance would get, unless there are too many.
    pub fn next_free(&self) -> Option<InstanceId> {
        let is_free = |id: &InstanceId| self.all.get(id).is_none_or(|one| one.state == State::Retired);
        (1..=MOST_INSTANCES).map(InstanceId).find(is_free)
    }

    /// Returns when [`World::supervise_instances`] next has something to do.
    pub fn due(&self) -> Time {
        self.all.values().map(Instance::due).min().unwrap_or(Time::NEVER)
    }

    /// Takes the oldest order that the server has not received yet.
    pub fn next_order(&mut self) -> Option<(InstanceId, Order)> {
        self.orders.pop_front()
    }

    pub fn on_connected(&mut self, connection: ConnectionId, instance: InstanceId) {
        self.connections.insert(connection, instance);
    }

    pub(super) fn on_closed(&mut self, connection: ConnectionId) {
        self.connections.remove(&connection);
    }

    /// Notes a request of a real client.
    pub(super) fn on_request(&mut self, connection: ConnectionId, request: &Request, now: Time) {
        let Some(id) = self.of_connection(connection) else { return };
        self.first_request.get_or_insert(now);
        self.all.entry(id).and_modify(|one| one.has_connected = true);
        self.owners.extend(Identity::all_in(request).map(|identity| (identity, id)));
        for one in request.as_fetch().iter().flat_map(|fetch| &fetch.partitions) {
            self.fetched.insert(one.partition, (id, one.fetch_offset));
        }
    }

    /// Plans a fault for the instance whose request is at `moment`. Returns what the network does with that request or
    /// response, or `None` if the instance cannot have the fault now.
    pub(super) fn aim(&mut self, id: InstanceId, fault: InstanceFault, moment: Moment) -> Option<Verdict> {
        if !self.running().any(|running| running == id) || self.aimed.iter().any(|(other, ..)| *other == id) {
            return None;
        }
        self.aimed.push_back((id, fault, moment));
        Some(match (fault, moment.side) {
            (InstanceFault::Kill { .. }, Side::Request) => Verdict::Lose,
            (InstanceFault::Pause { span, .. }, Side::Request) => Verdict::Late(span),
            _ => Verdict::Send,
        })
    }

    fn get(&mut self, id: InstanceId) -> &mut Instance {
        self.all.get_mut(&id).expect("the instance exists")
    }
}

impl World {
    /// Starts the first `count` instances.
    pub(crate) fn start_instances(&mut self, count: u16, supervision: Supervision) {
        assert!(self.instances.is_empty(), "a run has one service");
        self.instances.supervision = supervision;
        (1..=count)
            .for_each(|number| self.add_instance(InstanceId(number), Time::NEVER, What::Started, None));
    }

    /// Applies a fault to a running instance. [`InstanceFault::Add`] ignores `id`.
    pub(crate) fn hit_instance(&mut self, id: InstanceId, fault: InstanceFault, moment: Option<Moment>) {
        let now = self.nodes.now;
        let lasts = match fault {
            InstanceFault::Kill { down_for } => {
                self.instances.orders.push_back((id, Order::Kill));
                self.end_instance(id, Some(down_for), What::Killed, moment);
                down_for
            }
            InstanceFault::Stop { down_for } => {
                self.terminate_instance(id, Some(down_for), moment);
                down_for
            }
            InstanceFault::Pause { span, expires } => {
                self.instances.orders.push_back((id, Order::Pause));
                self.set_instance_state(id, State::Paused { until: now + span }, What::Paused, moment);
                if expires {
                    self.expire_clients_of(id);
                }
                span
            }
            InstanceFault::Add { lifetime } => {
                let Some(id) = self.instances.next_free() else { return };
                self.add_instance(id, lifetime.map_or(Time::NEVER, |span| now + span), What::Added, None);
                lifetime.unwrap_or(Micros::ZERO)
            }
        };
        self.instances.faults_end = self.instances.faults_end.max(now + lasts);
    }

    /// Adds a line about an instance to the story. It does not change the run.
    pub fn remark_on_instance(&mut self, id: InstanceId, text: &str) {
        let (Some(one), last) = (self.instances.all.get(&id), EventId(self.events() - 1)) else { return };
        self.recorder.on_remark(
            last,
            one.node,
            text,
            Known { nodes: &self.nodes, ledger: &self.checks.ledger },
        );
    }

    /// Handles the exit of an instance's process that was not killed.
    pub fn on_instance_exit(&mut self, id: InstanceId, exit: Exit) {
        let (down_for, what) = match self.instances.all.get(&id).map(|one| one.state) {
            Some(State::Stopping { down_for, .. }) => (down_for, What::Stopped(exit)),
            Some(State::Running | State::Paused { .. }) => {
                (self.instances.are_of_service().then_some(RESTART_DELAY), What::Exited(exit))
            }
            // `trial shrink` has removed the step that added the instance, or has changed when it runs.
            Some(State::Down { .. } | State::Retired) | None => return,
        };
        self.end_instance(id, down_for, what, None);
    }

    /// Applies the faults that have found their request, and starts, resumes or kills the instances that are due.
    pub fn supervise_instances(&mut self) {
        while let Some((id, fault, moment)) = self.instances.aimed.pop_front() {
            self.hit_instance(id, fault, Some(moment));
        }
        let now = self.nodes.now;
        while let Some((&id, one)) = self.instances.all.iter().find(|(_, one)| one.due() <= now) {
            match one.state {
                State::Running => self.terminate_instance(id, None, None),
                State::Paused { .. } => {
                    self.instances.orders.push_back((id, Order::Resume));
                    self.set_instance_state(id, State::Running, What::Resumed, None);
                }
                State::Stopping { down_for, .. } => {
                    self.instances.orders.push_back((id, Order::Kill));
                    self.end_instance(id, down_for, What::KilledAfterGrace, None);
                }
                State::Down { .. } => {
                    self.instances.orders.push_back((id, Order::Start));
                    self.set_instance_state(id, State::Running, What::Started, None);
                }
                State::Retired => unreachable!("a retired instance is never due"),
            }
        }
    }

    fn add_instance(&mut self, id: InstanceId, retires_at: Time, what: What, moment: Option<Moment>) {
        let known = self.instances.all.get(&id).map(|one| one.node);
        let node = known.unwrap_or_else(|| self.add_idle_node(&format!("{INSTANCE_PREFIX}{}", id.0)));
        self.instances
            .all
            .insert(id, Instance { node, state: State::Retired, retires_at, has_connected: false });
        self.instances.orders.push_back((id, Order::Start));
        self.set_instance_state(id, State::Running, what, moment);
    }

    fn terminate_instance(&mut self, id: InstanceId, down_for: Option<Micros>, moment: Option<Moment>) {
        self.instances.orders.push_back((id, Order::Terminate));
        let state = State::Stopping { kill_at: self.nodes.now + GRACE, down_for };
        self.set_instance_state(id, state, What::Terminated, moment);
    }

    fn end_instance(&mut self, id: InstanceId, down_for: Option<Micros>, what: What, moment: Option<Moment>) {
        let until = down_for.map(|span| self.nodes.now + span);
        let one = self.instances.get(id);
        one.has_connected = false;
        let state = until
            .filter(|until| *until < one.retires_at)
            .map_or(State::Retired, |until| State::Down { until });
        self.set_instance_state(id, state, what, moment);
        if self.instances.supervision.expires_on_exit {
            self.expire_clients_of(id);
        }
        self.instances.owners.retain(|_, owner| *owner != id);
        self.instances.fetched.retain(|_, (reader, _)| *reader != id);
    }

    /// Lets the sessions of an instance's group members and its open transactions time out now.
    fn expire_clients_of(&mut self, id: InstanceId) {
        let own = self.instances.owners.iter().filter(|(_, owner)| **owner == id);
        for identity in own.map(|(identity, _)| identity.clone()).collect::<Vec<_>>() {
            for fault in [ClientFault::Evict, ClientFault::TimeOut] {
                self.hit_client(fault, (&identity, ""), None);
            }
        }
    }

    /// Changes the state of an instance and the status of its node, as one event.
    fn set_instance_state(&mut self, id: InstanceId, state: State, what: What, moment: Option<Moment>) {
        let one = self.instances.get(id);
        let node = one.node;
        let change = match (std::mem::replace(&mut one.state, state), state) {
            (State::Down { .. } | State::Retired, State::Running) => Some((Code::Restart, Status::Up)),
            (State::Paused { .. }, State::Running) => Some((Code::Resume, Status::Up)),
            (State::Running, State::Paused { .. }) => Some((Code::Pause, Status::Paused)),
            (State::Running, State::Stopping { .. }) => None,
            (
                State::Running | State::Paused { .. } | State::Stopping { .. },
                State::Down { .. } | State::Retired,
            ) => Some((Code::EndInstance, Status::Down)),
            (from, to) => panic!("{id} cannot go from {from:?} to {to:?}"),
        };
        self.add_incident((Some(id), ""), what, moment);
        let Some((code, status)) = change else { return };
        let event = self.fault(code, node, &[]);
        self.nodes.slots[usize::from(node.0)].status = status;
        self.finish(event);
    }
}
