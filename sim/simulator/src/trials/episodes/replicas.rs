//! Changes of a partition's leader and ISR, and of the incarnations of brokers.

use super::script::{Script, eventually};
use crate::language::grammar::step::{Messages, Step};
use crate::language::grammar::words::{Many, Partition, Role};
use crate::trials::random_faults::fault::Fault;
use crate::trials::shape::broker_role;
use crate::trials::steps::{preferred_election, reassignment, requests_of};
use kafka::ids::TopicPartition;
use kafka::messages::ApiKey;

/// The time in milliseconds in which a restarted broker usually registers and is unfenced.
pub(super) const REGISTRATION: u64 = 1_500;

/// The longest `replica.lag.time.max.ms` that an episode waits for.
const LONGEST_LAG: u64 = 3_000;

/// Why a partition gets a new leader epoch.
#[derive(Copy, Clone)]
enum NewEpoch {
    Election,
    Fencing,
    Crash,
    Shutdown,
    RemovedFollower,
}

/// How a broker stops.
#[derive(Copy, Clone)]
enum Stop {
    Crash,
    Shutdown,
    PowerFailure,
}

impl Script<'_> {
    /// Raises the leader epoch of a partition, in one of the ways in which that happens.
    pub(super) fn change_leader(&mut self, of: TopicPartition) {
        use NewEpoch::*;
        let leader = Role::Leader(of);
        match self.random.weighed(&[
            (Election, 3),
            (Fencing, 2),
            (Crash, 2),
            (Shutdown, 1),
            (RemovedFollower, 1),
        ]) {
            Election => return self.elect_next_replica(of),
            Fencing => self.add(Step::Fence(leader)),
            Crash => self.restart_broker(&leader),
            Shutdown => self.shut_down(&leader),
            RemovedFollower => return self.remove_and_add_follower(of),
        }
        self.replicas(of).rotate_left(1);
    }

    /// Moves the leadership while the former leader keeps running.
    pub(super) fn elect_next_replica(&mut self, of: TopicPartition) {
        self.replicas(of).rotate_left(1);
        self.elect_first_replica(of);
    }

    pub(super) fn elect(&mut self, of: TopicPartition, leader: i32) {
        let replicas = self.replicas(of);
        let place = replicas.iter().position(|id| *id == leader).expect("the broker has a replica");
        replicas.rotate_left(place);
        self.elect_first_replica(of);
    }

    /// Elects the replica that the script takes for the leader.
    pub(super) fn elect_first_replica(&mut self, of: TopicPartition) {
        let replicas = self.replicas(of).clone();
        self.reassign(of, replicas);
        self.wait(60);
        self.operate(preferred_election(of));
    }

    /// Moves the leadership away and back, so that the same broker leads in a later epoch.
    pub(super) fn reelect_leader(&mut self, of: TopicPartition) {
        let leader = self.replicas(of)[0];
        self.elect_next_replica(of);
        self.wait_one_of(&[150, 600]);
        self.elect(of, leader);
    }

    /// Raises the leader epoch and keeps the leader.
    fn remove_and_add_follower(&mut self, of: TopicPartition) {
        let replicas = self.replicas(of).clone();
        if replicas.len() < 3 {
            return self.elect_next_replica(of);
        }
        self.reassign(of, replicas[..replicas.len() - 1].to_vec());
        self.wait_one_of(&[100, 600]);
        self.reassign(of, replicas);
    }

    fn reassign(&mut self, of: TopicPartition, replicas: Vec<i32>) {
        self.operate(reassignment(of, replicas));
    }

    /// Starts to move the partition to the other brokers, one of which cannot fetch, and cancels that. The former
    /// replicas may have left the ISR by then.
    pub(super) fn cancel_reassignment(&mut self) {
        let of = self.focus;
        let former = self.replicas(of).clone();
        let others = self.cast.shape.brokers_besides(&former).into_iter();
        let target: Vec<i32> = others.chain(former.iter().copied()).take(former.len()).collect();
        let release = self.stall_follower(of, broker_role(target[0]));
        self.reassign(of, target);
        self.wait(1_200);
        self.write();
        if self.random.one_in(2) {
            for id in former.iter().rev() {
                self.add(Step::Fence(broker_role(*id)));
            }
        }
        self.operate(Step::CancelReassignment(Many(vec![Partition(of)])));
        self.wait(200);
        self.add_all(release);
        self.repairs.push(eventually(vec![reassignment(of, former)]));
    }

    /// Keeps the leader of a partition from committing. Returns the steps that end this.
    pub(super) fn stall_replication(&mut self, of: TopicPartition) -> Vec<Step> {
        self.followers(of).into_iter().flat_map(|follower| self.stall_follower(of, follower)).collect()
    }

    fn stall_follower(&mut self, of: TopicPartition, follower: Role) -> Vec<Step> {
        // The leader has a waiting fetch of each follower, so only its responses can be held in time.
        let fetches = requests_of(ApiKey::Fetch, Some(follower));
        self.hold(Messages { to: Some(Role::Leader(of)), response: true, ..fetches })
    }

    fn followers(&mut self, of: TopicPartition) -> Vec<Role> {
        (0..self.replicas(of).len() - 1).map(|index| Role::Follower(of, index)).collect()
    }

    /// Leaves the leader alone in the ISR, until the followers have sent a heartbeat and caught up.
    pub(super) fn fence_followers(&mut self, of: TopicPartition) {
        for follower in self.followers(of) {
            self.add(Step::Fence(follower));
        }
    }

    /// Lets a follower fall out of the ISR, and catch up.
    pub(super) fn shrink_and_expand_isr(&mut self, follower: &Role) {
        let lag = self.cast.shape.lag.millis();
        let release = self.stall_follower(self.focus, follower.clone());
        self.write();
        if lag <= LONGEST_LAG {
            // A leader looks for lagging followers twice in this time.
            self.wait(lag * 3 / 2 + 100);
        } else {
            self.add(Step::Fence(follower.clone()));
            self.wait(REGISTRATION);
        }
        self.add_all(release);
    }

    pub(super) fn stop_and_start(&mut self, id: i32) {
        match self.random.weighed(&[(Stop::Crash, 2), (Stop::Shutdown, 2), (Stop::PowerFailure, 1)]) {
            Stop::Crash => self.restart_broker(&broker_role(id)),
            Stop::Shutdown => self.shut_down(&broker_role(id)),
            Stop::PowerFailure => self.tear_writes(id),
        }
    }

    /// Kills a broker, and lets it register with a new broker epoch.
    pub(super) fn restart_broker(&mut self, broker: &Role) {
        self.start(Fault::kill_and_fence(broker));
        self.wait_one_of(&[20, 300]);
        self.restart_brokers();
    }

    pub(super) fn shut_down(&mut self, broker: &Role) {
        self.start(Fault::shut_down(broker));
        self.wait(REGISTRATION);
        self.restart_brokers();
    }

    pub(super) fn restart_brokers(&mut self) {
        for broker in self.cast.shape.broker_roles() {
            self.add(Step::restart(broker));
        }
        self.wait_one_of(&[100, REGISTRATION, REGISTRATION]);
    }
}
