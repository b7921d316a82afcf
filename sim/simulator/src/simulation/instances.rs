//! The instances of the user's service, as the cluster sees them: their state, connections and identities.
//!
//! The processes run outside the simulation. A step takes effect here at once, so that the next step sees it, and
//! leaves a [`Change`] for the harness. The harness signals the process, decides what follows, and reports that with
//! [`World::on_instance`]. Each instance also has a node, which has no connections and only shows its status.

use super::World;
use super::faults::Code;
use super::request_faults::{ClientFault, Identity};
use crate::base::facts::{EventId, Side};
use crate::base::nodes::Status;
use crate::base::part_name::PartName;
use crate::base::programs::incident::{Moment, What};
use crate::base::programs::instance::{Change, InstanceFault, InstanceId, MOST_INSTANCES};
use crate::engine::net::rules::Verdict;
use crate::observers::trace::recorder::Known;
use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::{ConnectionId, NodeId, Offset, Topic, TopicPartition};
use kafka::messages::Request;
use kafka::time::Time;
use std::collections::{BTreeSet, VecDeque};

/// The sessions and transactions of an instance that are made to time out at once.
#[derive(Copy, Clone, Default, PartialEq, Eq, Debug)]
pub(crate) enum Expiring {
    #[default]
    Nothing,
    /// Those on whose timeouts the service does not rely.
    Dispensable,
    All,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum State {
    Running,
    Paused,
    /// The instance has received SIGTERM.
    Stopping,
    Down,
    /// The instance is not started again, unless a step adds one.
    Retired,
}

#[derive(Clone, Debug)]
struct Instance {
    node: NodeId,
    state: State,
    /// Whether the current process has sent a request to a broker or to a server of its system.
    has_connected: bool,
}

/// The instances of a run. Most runs have none.
#[derive(Clone, Default, Debug)]
pub struct Instances {
    all: SortedMap<InstanceId, Instance>,
    /// What times out as soon as an instance has ended.
    pub(crate) expires_on_exit: Expiring,
    connections: SortedMap<ConnectionId, InstanceId>,
    /// The instance that has last used each member id and transactional id.
    owners: SortedMap<Identity, InstanceId>,
    /// The member ids and transactional ids of processes that have ended, unless another process has used them since.
    orphans: SortedSet<Identity>,
    /// The faults that have found their request during the current event, and are applied after it.
    aimed: VecDeque<(InstanceId, InstanceFault, Moment)>,
    changes: VecDeque<(InstanceId, Change)>,
    /// The latest request of a running instance to fetch each partition, with its offset.
    fetched: SortedMap<TopicPartition, (InstanceId, Offset)>,
    /// The topics that any instance has ever asked to fetch.
    fetched_topics: BTreeSet<Topic>,
    /// The services that wait for requests on a port, and need not send any of their own.
    pub(crate) listening: SortedSet<PartName>,
    /// When an instance first sent a request, or was found to listen.
    pub first_request: Option<Time>,
}

impl Instances {
    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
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

    /// Returns the instances, except for retired ones, whose current process has not connected yet.
    pub fn unconnected(&self) -> impl Iterator<Item = InstanceId> {
        let all = self.all.iter().filter(|(_, one)| one.state != State::Retired && !one.has_connected);
        all.map(|(id, _)| *id)
            .filter(|id| id.service.is_none_or(|service| !self.listening.contains(&service)))
    }

    /// Returns whether any instance has ever asked to fetch from a topic.
    pub fn has_fetched(&self, topic: Topic) -> bool {
        self.fetched_topics.contains(&topic)
    }

    /// Returns the offset from which a running instance has last asked to fetch a partition.
    pub fn fetch_offset(&self, partition: TopicPartition) -> Option<Offset> {
        self.fetched.get(&partition).map(|(_, offset)| *offset)
    }

    /// Returns the id that an added instance of a service would get, unless there are too many.
    pub fn next_free(&self, service: Option<PartName>) -> Option<InstanceId> {
        let is_free = |id: &InstanceId| self.all.get(id).is_none_or(|one| one.state == State::Retired);
        (1..=MOST_INSTANCES).map(|number| InstanceId { service, number }).find(is_free)
    }

    /// Notes that an instance has sent a request to anybody.
    pub(super) fn on_contact(&mut self, id: InstanceId, now: Time) {
        self.first_request.get_or_insert(now);
        // The last bytes of a process may arrive after its end.
        if let Some(instance) = self.all.get_mut(&id).filter(|one| one.state != State::Down) {
            instance.has_connected = true;
        }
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
        self.on_contact(id, now);
        for identity in Identity::all_in(request) {
            self.orphans.remove(&identity);
            self.owners.insert(identity, id);
        }
        for one in request.as_fetch().iter().flat_map(|fetch| &fetch.partitions) {
            self.fetched.insert(one.partition, (id, one.fetch_offset));
            self.fetched_topics.insert(one.partition.topic);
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
            (InstanceFault::Kill { .. } | InstanceFault::PowerOff { .. }, Side::Request) => Verdict::Lose,
            (InstanceFault::Pause { span, .. }, Side::Request) => Verdict::Late(span),
            _ => Verdict::Send,
        })
    }

    fn identities_of(&self, id: InstanceId) -> Vec<Identity> {
        let own = self.owners.iter().filter(|(_, owner)| **owner == id);
        own.map(|(identity, _)| identity.clone()).collect()
    }

    fn get(&mut self, id: InstanceId) -> &mut Instance {
        self.all.get_mut(&id).expect("the instance exists")
    }
}

/// Returns what a coordinator does when the session or the transaction of `identity` times out.
fn timeout_of(identity: &Identity) -> ClientFault {
    match identity {
        Identity::Member { .. } => ClientFault::Evict,
        Identity::Producer(_) => ClientFault::TimeOut,
    }
}

impl World {
    /// Starts the first instances.
    pub(crate) fn start_instances(&mut self, ids: Vec<InstanceId>) {
        assert!(self.instances.is_empty(), "a run has one `service` step");
        for id in ids {
            self.add_instance(id, What::Started);
            self.instances.changes.push_back((id, Change::Started));
        }
    }

    /// Applies a fault to a running instance. [`InstanceFault::Add`] takes only the service of `id`.
    pub(crate) fn hit_instance(&mut self, mut id: InstanceId, fault: InstanceFault, moment: Option<Moment>) {
        match fault {
            InstanceFault::Kill { .. } => self.on_instance(id, What::Killed, moment),
            InstanceFault::PowerOff { .. } => self.on_instance(id, What::LostPower, moment),
            InstanceFault::Stop { .. } => self.on_instance(id, What::Terminated, moment),
            InstanceFault::Pause { expires, .. } => {
                self.on_instance(id, What::Paused, moment);
                if expires {
                    self.expire_clients_of(id, Expiring::All);
                }
            }
            InstanceFault::Add { .. } => {
                let Some(free) = self.instances.next_free(id.service) else { return };
                id = free;
                self.add_instance(id, What::Added);
            }
        }
        self.instances.changes.push_back((id, Change::Fault(fault)));
    }

    /// Applies the faults that have found their request, and takes the oldest change that the harness has not seen.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn next_instance_change(&mut self) -> Option<(InstanceId, Change)> {
        while let Some((id, fault, moment)) = self.instances.aimed.pop_front() {
            self.hit_instance(id, fault, Some(moment));
        }
        self.instances.changes.pop_front()
    }

    /// Adds a line about an instance to the story. It does not change the run.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn remark_on_instance(&mut self, id: InstanceId, text: &str) {
        let (Some(one), last) = (self.instances.all.get(&id), EventId(self.events() - 1)) else { return };
        self.recorder.on_remark(
            last,
            one.node,
            text,
            Known { nodes: &self.nodes, ledger: &self.checks.ledger },
        );
    }

    /// Notes that an instance which has ended is not started again, so that a step can add one with its number.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn retire_instance(&mut self, id: InstanceId) {
        let instance = self.instances.get(id);
        assert_eq!(instance.state, State::Down, "{id} has ended");
        instance.state = State::Retired;
    }

    fn add_instance(&mut self, id: InstanceId, what: What) {
        if !self.instances.all.contains_key(&id) {
            let node = self.add_idle_node(&id.node_name());
            self.instances.all.insert(id, Instance { node, state: State::Retired, has_connected: false });
        }
        self.on_instance(id, what, None);
    }

    /// Returns whether a coordinator still waits for a group member or a transaction of a process that has ended.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn awaits_ended_process(&self) -> bool {
        self.instances.orphans.iter().any(|identity| self.can_time_out(identity))
    }

    fn can_time_out(&self, identity: &Identity) -> bool {
        self.command_for(timeout_of(identity), identity).is_some()
    }

    /// Forgets what belonged to the process of an instance that has ended.
    fn forget_process(&mut self, id: InstanceId) {
        self.instances.get(id).has_connected = false;
        self.expire_clients_of(id, self.instances.expires_on_exit);
        let mut orphans = std::mem::take(&mut self.instances.orphans);
        orphans.retain(|identity| self.can_time_out(identity));
        orphans.extend(self.instances.identities_of(id));
        self.instances.orphans = orphans;
        self.instances.owners.retain(|_, owner| *owner != id);
        self.instances.fetched.retain(|_, (reader, _)| *reader != id);
    }

    /// Lets the sessions of an instance's group members and its open transactions time out now.
    fn expire_clients_of(&mut self, id: InstanceId, expiring: Expiring) {
        for identity in self.instances.identities_of(id) {
            let expires = match (expiring, &identity) {
                (Expiring::Nothing, _) => false,
                (Expiring::Dispensable, Identity::Member { .. }) => {
                    !self.client_timeouts.relies_on_sessions()
                }
                (Expiring::Dispensable, Identity::Producer(_)) => {
                    !self.client_timeouts.relies_on_transactions()
                }
                (Expiring::All, _) => true,
            };
            if expires {
                self.hit_client(timeout_of(&identity), (&identity, ""), None);
            }
        }
    }

    /// Records what has happened to the process of an instance, and changes the status of its node as one event.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn on_instance(&mut self, id: InstanceId, what: What, moment: Option<Moment>) {
        let instance = self.instances.get(id);
        let node = instance.node;
        let (state, change) = match (instance.state, &what) {
            (State::Down | State::Retired, What::Started | What::Added) => {
                (State::Running, Some((Code::Restart, Status::Up)))
            }
            (State::Paused, What::Resumed) => (State::Running, Some((Code::Resume, Status::Up))),
            (State::Running, What::Paused) => (State::Paused, Some((Code::Pause, Status::Paused))),
            (State::Running, What::Terminated) => (State::Stopping, None),
            (State::Running | State::Paused | State::Stopping, what) if what.is_ending() => {
                (State::Down, Some((Code::EndInstance, Status::Down)))
            }
            (state, what) => panic!("{id} is {state:?}, and cannot be {what:?}"),
        };
        instance.state = state;
        self.add_incident((Some(id), ""), what, moment);
        if let Some((code, status)) = change {
            let event = self.fault(code, node, &[]);
            self.nodes.slots[usize::from(node.0)].status = status;
            self.finish(event);
        }
        if state == State::Down {
            self.forget_process(id);
        }
    }
}
