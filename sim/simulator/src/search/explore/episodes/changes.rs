//! The changes that make the state of a client or a node outdated: a new leader, epoch, incarnation or generation.
//!
//! Each change ends by itself, so that a script may combine any of them.

use super::cast::{RIVALS, SUCCESSOR, TRANSACTIONAL_ID, WRITER, topics_of};
use super::script::{Script, broker_role, by, node};
use crate::scenarios::step::{
    CreateTopic, DeleteRecords, DeleteTopic, DiskStep, Fault, Messages, PowerOff, Step, Subscribe,
    SurvivesWord, Victim,
};
use crate::scenarios::words::{Many, Partition, Role, Table};
use crate::search::explore::log::is_internal;
use kafka::ids::TopicPartition;

/// The time in milliseconds in which a restarted broker usually registers and is unfenced.
const REGISTRATION: u64 = 1_500;

impl Script<'_> {
    /// Raises the leader epoch of a partition, in one of the ways in which that happens.
    pub(super) fn change_leader(&mut self, of: TopicPartition) {
        let leader = Role::Leader(of);
        match self.choose(&[0, 0, 0, 1, 1, 2, 2, 3, 4]) {
            0 => return self.elect_next_replica(of),
            1 => self.add(Step::Fence(leader)),
            2 => self.restart_broker(&leader),
            3 => self.shut_down(&leader),
            _ => return self.remove_and_add_follower(of),
        }
        self.replicas(of).rotate_left(1);
    }

    /// Moves the leadership while the former leader keeps running.
    pub(super) fn elect_next_replica(&mut self, of: TopicPartition) {
        self.replicas(of).rotate_left(1);
        let replicas = self.replicas(of).clone();
        self.reassign(of, replicas);
        self.wait(60);
        self.operate(Step::ElectPreferred(Many(vec![Partition(of)])));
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
        self.operate(Step::Reassign(Table(vec![(of.to_string(), replicas)])));
    }

    /// Keeps the leader of a partition from committing. Returns the steps that end this.
    pub(super) fn stall_replication(&mut self, of: TopicPartition) -> Vec<Step> {
        let mut releases = Vec::new();
        for id in self.replicas(of).clone().into_iter().skip(1) {
            let name = self.new_name();
            // The leader has a waiting fetch of each follower, so only its responses can be held in time.
            let responses = Messages {
                api: Some("Fetch".to_owned()),
                from: Some(broker_role(id)),
                to: Some(self.leader(of)),
                response: true,
                count: None,
                name: Some(name.clone()),
            };
            self.add(Step::Hold(responses));
            releases.push(Step::Release(name));
        }
        releases
    }

    /// Kills a broker, and lets it register with a new broker epoch.
    pub(super) fn restart_broker(&mut self, broker: &Role) {
        self.add(Step::Kill(broker.clone()));
        self.add(Step::Fence(broker.clone()));
        self.wait_one_of(&[20, 300]);
        self.restart_brokers();
    }

    pub(super) fn shut_down(&mut self, broker: &Role) {
        self.add(Step::Shutdown(broker.clone()));
        self.wait(REGISTRATION);
        self.restart_brokers();
    }

    fn restart_brokers(&mut self) {
        for broker in self.cast.brokers() {
            self.add(Step::Restart(broker));
        }
        self.wait_one_of(&[100, REGISTRATION, REGISTRATION]);
    }

    pub(super) fn restart_follower(&mut self) {
        let follower = self.follower(self.focus);
        self.restart_broker(&follower);
    }

    /// Cuts the power of a broker while it writes to a slow disk, so that several segments may be incomplete. Kills
    /// it instead if the run may not damage that machine.
    pub(super) fn tear_writes(&mut self, id: i32) {
        let broker = broker_role(id);
        let has_weak_coordinators =
            self.partitions.iter().any(|(of, replicas)| is_internal(of.topic.name()) && replicas.len() < 3);
        if !self.profile.has_power_failures() || has_weak_coordinators || !self.budget.may_damage(id as u32) {
            return self.restart_broker(&broker);
        }
        let slow = |factor| Step::Disk(DiskStep { at: broker.clone(), fault: Fault::Slow(factor) });
        let factor = self.choose(&[1, 20]);
        self.add(slow(factor));
        for _ in 0..self.choose(&[1, 4]) {
            self.write();
        }
        self.wait_one_of(&[1, 5, 20, 100]);
        let survives =
            self.choose(&[SurvivesWord::AnySubset, SurvivesWord::TornTail, SurvivesWord::SomePrefix]);
        self.add(Step::PowerOff(PowerOff { node: broker.clone(), survives }));
        self.add(slow(1));
        self.add(Step::Fence(broker));
        self.wait(100);
        self.restart_brokers();
    }

    /// Deletes the topic of the episode, and creates another with its name.
    pub(super) fn recreate_topic(&mut self) {
        let topic = self.focus.topic.to_string();
        let spec = self.cast.cluster.topics.get(&topic).filter(|_| self.cast.may_delete_topics).cloned();
        let Some(spec) = spec else { return self.change_leader(self.focus) };
        self.operate(Step::DeleteTopic(DeleteTopic { topic: topic.clone(), refused: None }));
        self.wait_one_of(&[100, 600]);
        self.operate(Step::CreateTopic(CreateTopic { topic, spec, refused: None }));
        self.wait(300);
    }

    pub(super) fn delete_records(&mut self) {
        // The last offset is usually above the high watermark.
        let before = self.choose(&[-1, 1, 3, 8, 1_000]);
        self.operate(Step::DeleteRecords(DeleteRecords { of: Partition(self.focus), before, refused: None }));
    }

    /// Stops the active controller until another one is elected.
    pub(super) fn change_controller(&mut self) {
        let stop: fn(Role) -> Step = self.choose(&[Step::Kill, Step::Shutdown]);
        self.add(stop(Role::Controller));
        self.wait_one_of(&[200, 3_500]);
        for controller in self.cast.controllers() {
            self.add(Step::Restart(controller));
        }
        self.wait_one_of(&[100, 2_500]);
    }

    /// Makes the idempotent producer get a new producer id.
    pub(super) fn restart_writer(&mut self) {
        self.add(Step::Kill(node(WRITER)));
        self.add(Step::Restart(node(WRITER)));
        self.wait(1);
    }

    /// Lets another process take the `transactional.id` over. The former owner keeps running, unless it is restarted.
    pub(super) fn replace_transactor(&mut self) {
        let current = self.transactor.map_or(RIVALS[0], |(name, _)| name);
        let other = if current == RIVALS[0] { RIVALS[1] } else { RIVALS[0] };
        let next = if self.one_in(4) { current } else { other };
        self.start_transactor(next);
    }

    pub(super) fn time_out_transaction(&mut self) {
        let of = Some(TRANSACTIONAL_ID.to_owned());
        self.add(Step::TimeOutTransaction(Victim { of, from: None, before: None, after: None, name: None }));
    }

    pub(super) fn evict(&mut self, member: &Role) {
        self.add(Step::Evict(Victim {
            of: None,
            from: Some(member.clone()),
            before: None,
            after: None,
            name: None,
        }));
    }

    pub(super) fn restart_client(&mut self, client: &Role) {
        self.add(Step::Kill(client.clone()));
        self.wait_one_of(&[10, 1_000]);
        self.add(Step::Restart(client.clone()));
    }

    /// Makes a member of the consumer group leave and join again, which changes the generation twice.
    pub(super) fn leave_and_join(&mut self, member: &str) {
        let topics = topics_of(self.cast.shape, member);
        let leave: fn(Many<String>) -> Step = self.choose(&[Step::Unsubscribe, Step::Close]);
        self.add(leave(by(member)));
        self.wait_one_of(&[50, 1_000, 4_000]);
        self.add(Step::Subscribe(Subscribe { by: by(member), to: Some(topics), pattern: None }));
    }

    /// Lets another process join with the `group.instance.id` of the first member, until that one is restarted.
    pub(super) fn replace_static_member(&mut self) {
        let (first, topics) = self.cast.shape.members[0].clone();
        if self.cast.cluster.clients.get(SUCCESSOR).is_none() {
            return self.leave_and_join(&first);
        }
        self.add(Step::Restart(node(SUCCESSOR)));
        self.wait(1);
        self.add(Step::Subscribe(Subscribe { by: by(SUCCESSOR), to: Some(topics), pattern: None }));
        self.has_successor = true;
    }

    /// Stops the process that has replaced a static member, and starts that member again.
    pub(super) fn restore_static_member(&mut self) {
        let (first, topics) = self.cast.shape.members[0].clone();
        self.add(Step::Close(by(SUCCESSOR)));
        self.wait(500);
        self.add(Step::Kill(node(SUCCESSOR)));
        self.restart_client(&node(&first));
        self.wait(1);
        self.add(Step::Subscribe(Subscribe { by: by(&first), to: Some(topics), pattern: None }));
    }
}
