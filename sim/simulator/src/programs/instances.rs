//! The instances of the user's service, as the cluster sees them: their state, connections and identities.
//!
//! The processes run outside the simulation. A step takes effect here at once, so that the next step sees it, and
//! leaves a [`Change`] for the harness. The harness signals the process, decides what follows, and reports that with
//! [`super::ServesPrograms::on_instance`].

use super::request_faults::Identity;
use crate::base::facts::Side;
use crate::base::nodes::Status;
use crate::base::part_name::PartName;
use crate::base::real_programs::incident::{Moment, What};
use crate::base::real_programs::instance::{Change, InstanceFault, InstanceId, MOST_INSTANCES};
use crate::engine::net::rules::Verdict;
use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::{ConnectionId, Offset, Topic, TopicPartition};
use kafka::messages::Request;
use kafka::time::Time;
use std::collections::{BTreeSet, VecDeque};

/// The sessions and transactions of an instance that are made to time out at once.
#[derive(Copy, Clone, Default, PartialEq, Eq, Debug)]
pub enum Expiring {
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
    state: State,
    /// Whether the current process has sent a request to a broker or to a server of its system.
    has_connected: bool,
}

/// The instances of a run. Most runs have none.
#[derive(Clone, Default, Debug)]
pub struct Instances {
    all: SortedMap<InstanceId, Instance>,
    /// What times out as soon as an instance has ended.
    pub expires_on_exit: Expiring,
    connections: SortedMap<ConnectionId, InstanceId>,
    /// The instance that has last used each member id and transactional id.
    owners: SortedMap<Identity, InstanceId>,
    /// The member ids and transactional ids of processes that have ended, unless another process has used them since.
    pub orphans: SortedSet<Identity>,
    /// The faults that have found their request during the current event, and are applied after it.
    pub(super) aimed: VecDeque<(InstanceId, InstanceFault, Moment)>,
    pub(super) changes: VecDeque<(InstanceId, Change)>,
    /// The latest request of a running instance to fetch each partition, with its offset.
    fetched: SortedMap<TopicPartition, (InstanceId, Offset)>,
    /// The topics that any instance has ever asked to fetch.
    fetched_topics: BTreeSet<Topic>,
    /// The services that wait for requests on a port, and need not send any of their own.
    pub listening: SortedSet<PartName>,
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

    pub fn owner(&self, identity: &Identity) -> Option<InstanceId> {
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
    pub fn on_contact(&mut self, id: InstanceId, now: Time) {
        self.first_request.get_or_insert(now);
        // The last bytes of a process may arrive after its end.
        if let Some(instance) = self.all.get_mut(&id).filter(|one| one.state != State::Down) {
            instance.has_connected = true;
        }
    }

    pub fn on_connected(&mut self, connection: ConnectionId, instance: InstanceId) {
        self.connections.insert(connection, instance);
    }

    pub fn on_closed(&mut self, connection: ConnectionId) {
        self.connections.remove(&connection);
    }

    /// Notes a request of a real client.
    pub fn on_request(&mut self, connection: ConnectionId, request: &Request, now: Time) {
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

    pub(super) fn identities_of(&self, id: InstanceId) -> Vec<Identity> {
        let own = self.owners.iter().filter(|(_, owner)| **owner == id);
        own.map(|(identity, _)| identity.clone()).collect()
    }

    /// Notes that an instance which has ended is not started again, so that a step can add one with its number.
    pub fn retire(&mut self, id: InstanceId) {
        let instance = self.get(id);
        assert_eq!(instance.state, State::Down, "{id} has ended");
        instance.state = State::Retired;
    }

    /// Makes an id known, and returns whether it is new.
    pub(super) fn insert(&mut self, id: InstanceId) -> bool {
        let is_new = !self.all.contains_key(&id);
        if is_new {
            self.all.insert(id, Instance { state: State::Retired, has_connected: false });
        }
        is_new
    }

    /// Applies what has happened to the process of an instance. Returns its status, if that has changed.
    pub(super) fn transition(&mut self, id: InstanceId, what: &What) -> Option<Status> {
        let instance = self.get(id);
        let (state, status) = match (instance.state, what) {
            (State::Down | State::Retired, What::Started | What::Added) | (State::Paused, What::Resumed) => {
                (State::Running, Some(Status::Up))
            }
            (State::Running, What::Paused) => (State::Paused, Some(Status::Paused)),
            (State::Running, What::Terminated) => (State::Stopping, None),
            (State::Running | State::Paused | State::Stopping, what) if what.is_ending() => {
                (State::Down, Some(Status::Down))
            }
            (state, what) => panic!("{id} is {state:?}, and cannot be {what:?}"),
        };
        instance.state = state;
        status
    }

    /// Forgets what belonged to the process of an instance that has ended.
    pub(super) fn forget_process(&mut self, id: InstanceId) {
        self.get(id).has_connected = false;
        self.orphans.extend(self.identities_of(id));
        self.owners.retain(|_, owner| *owner != id);
        self.fetched.retain(|_, (reader, _)| *reader != id);
    }

    fn get(&mut self, id: InstanceId) -> &mut Instance {
        self.all.get_mut(&id).expect("the instance exists")
    }
}
