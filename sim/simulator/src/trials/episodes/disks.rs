//! Changes of a broker's files: torn writes, damage that a starting broker must notice, and log directories that fail.

use super::cast::WRITER;
use super::replicas::REGISTRATION;
use super::script::Script;
use crate::language::grammar::condition::Condition;
use crate::language::grammar::step::{
    Fault as DiskFault, LogDirFault, Produce, RecordValue, Step, SurvivesWord,
};
use crate::language::grammar::words::Role;
use crate::trials::random_faults::fault::Fault;
use crate::trials::shape::{LOG_DIRS, broker_role, is_internal, millis};
use crate::trials::steps::{
    disk, flipped_bit, has_controller, has_isr, has_leader, is_led_by, not, replica_move, when,
};
use kafka::ids::TopicPartition;
use kafka::log::log_manager::{CLEAN_SHUTDOWN, RECOVERY_POINTS};

impl Script<'_> {
    /// Returns whether Kafka guarantees to survive that this broker loses data too.
    fn may_damage(&mut self, id: i32) -> bool {
        let has_weak_coordinators =
            self.partitions.iter().any(|(of, replicas)| is_internal(of.topic.name()) && replicas.len() < 3);
        self.profile.has_power_failures() && !has_weak_coordinators && self.budget.may_damage(id as u32)
    }

    /// Cuts the power of a broker while it writes to a slow disk, so that several writes may be incomplete. Kills
    /// it instead if the run may not damage that machine.
    pub(super) fn tear_writes(&mut self, id: i32) {
        let broker = broker_role(id);
        if !self.may_damage(id) {
            return self.restart_broker(&broker);
        }
        let factor = self.random.of(&[1, 20]);
        let normal_speed = self.start(Fault::slow_disk(&broker, factor));
        for _ in 0..self.random.of(&[1, 4]) {
            self.write();
        }
        self.wait_one_of(&[1, 5, 20, 100]);
        let survives =
            self.random.of(&[SurvivesWord::AnySubset, SurvivesWord::TornTail, SurvivesWord::SomePrefix]);
        let failure = Fault::power_off(id, survives, self.budget).expect("the budget has counted the broker");
        self.start(failure);
        self.add_all(normal_speed);
        self.add(Step::Fence(broker));
        self.wait(100);
        self.restart_brokers();
    }

    /// Kills a broker, and damages the last batch of a log's first segment, like a torn write that later segments
    /// follow. A power failure cannot do that here, because a simulated broker flushes a segment when it rolls.
    pub(super) fn damage_segment(&mut self, id: i32) {
        let broker = broker_role(id);
        if !self.may_damage(id) {
            return self.restart_broker(&broker);
        }
        let lose = |file: &str| disk(&broker, DiskFault::Lose(file.to_owned()));
        let steps = vec![
            Step::Kill(broker.clone()),
            // Without these files, the broker recovers every segment. Kafka does not promise to notice other damage.
            lose(CLEAN_SHUTDOWN),
            lose(RECOVERY_POINTS),
            flipped_bit(&broker, format!("{}/{:020}.log", self.focus, 0)),
            Step::Fence(broker.clone()),
        ];
        // Kafka may elect the last leader again whatever it has lost, so the broker must be one follower of a full ISR.
        let of = self.focus;
        let replicas = self.replicas(of).iter().copied().map(broker_role).collect();
        let is_redundant =
            vec![has_controller(), has_leader(of), not(is_led_by(of, &broker)), has_isr(of, replicas)];
        self.add(when(Condition::All(is_redundant), millis(500), steps));
        self.wait(600);
        self.restart_brokers();
    }

    /// Shuts a broker down, and damages the producer snapshot that it has written. The log is that of a new topic,
    /// because the name of the file is the log end offset.
    pub(super) fn damage_snapshot(&mut self, id: i32) {
        let broker = broker_role(id);
        if !self.may_damage(id) {
            return self.shut_down(&broker);
        }
        let of = TopicPartition::new(&self.create_topic(), 0);
        let value = Some(RecordValue::Text(self.new_name()));
        let write = Produce { value, ..self.record(WRITER, of) };
        self.add(when(has_leader(of), millis(300), vec![Step::Produce(write)]));
        self.wait(800);
        self.start(Fault::shut_down(&broker));
        self.wait(2 * REGISTRATION);
        self.add(flipped_bit(&broker, format!("{of}/{:020}.snapshot", 1)));
        self.restart_brokers();
    }

    /// Starts to move a replica to the other log directory. A throttled move takes some seconds.
    pub(super) fn move_replica(&mut self, broker: &Role) {
        let throttle = self.random.of(&[None, Some(500)]);
        // The script does not know where the replica is, so it first asks for the other directory.
        let first = self.random.of(&[0, 1]);
        self.operate(replica_move(self.focus, broker, LOG_DIRS[first], None));
        self.wait_one_of(&[5, 1_200]);
        self.operate(replica_move(self.focus, broker, LOG_DIRS[1 - first], throttle));
    }

    /// Lets the directory of a replica fail until the episode ends. The replica may be the last one in the ISR.
    pub(super) fn fail_directory(&mut self, broker: &Role) {
        // The first directory has the metadata log, without which the broker exits.
        let directory = LOG_DIRS[1];

        self.operate(replica_move(self.focus, broker, directory, None));
        self.wait_one_of(&[5, REGISTRATION, REGISTRATION]);
        if self.random.one_in(3) {
            self.fence_followers(self.focus);
        }
        let how = self.random.of(&[LogDirFault::Broken, LogDirFault::Full]);
        let repair = self.start(Fault::fail_directory(broker, directory, how));
        self.write();
        self.wait_one_of(&[100, 2_500]);
        if self.random.one_in(2) {
            self.add(Step::Fence(broker.clone()));
        }
        self.repairs.extend(repair);
        self.repairs.push(Step::Fence(broker.clone()));
    }
}
