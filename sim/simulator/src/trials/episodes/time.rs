//! Time passes: records, producers, transactional ids and offsets expire, and all logs are cleaned, often while work
//! is open. Then the brokers restart and the leaders move, so that only what was stored is left. Finally, new consumers
//! read everything, which `complete-read` and `committed-read` judge.
//!
//! The clocks jump instead of running, because an idle cluster has many events.

use super::cast::{RIVALS, setting};
use super::script::Script;
use crate::language::grammar::cluster::{ClientSpec, Cluster};
use crate::language::grammar::step::{KeyDistribution, Keys, Records, Step};
use crate::language::grammar::words::Jump;
use crate::trials::draft::Draft;
use crate::trials::draw::Random;
use crate::trials::shape::{METADATA_AGE, is_internal, node, set};
use crate::trials::steps::{by, consumption};
use kafka::command::StartAt;
use kafka::time::Micros;

/// How long Kafka keeps anything, in milliseconds. It is longer than a run, so that only a jump reaches it.
const RETENTION: u64 = 300_000;

/// The milliseconds by which the clocks jump. A transaction can stay open during two jumps.
const JUMP: i64 = 360_000;
const LONGEST_TRANSACTION: u64 = 900_000;

/// The milliseconds between two rounds of a broker's periodic tasks.
const ROUND: u64 = 1_000;

const ID_EXPIRATION: &str = "transactional.id.expiration.ms";

const COORDINATOR_SETTINGS: [(&str, u64); 4] = [
    ("offsets.retention.minutes", RETENTION / 60_000),
    ("offsets.retention.check.interval.ms", ROUND),
    (ID_EXPIRATION, RETENTION),
    ("transaction.remove.expired.transaction.cleanup.interval.ms", ROUND),
];

const BROKER_SETTINGS: [(&str, u64); 12] = [
    // A jump must not expire a marker that is still above the checkpointed recovery point.
    ("log.flush.offset.checkpoint.interval.ms", ROUND),
    ("log.roll.ms", RETENTION),
    ("log.cleaner.delete.retention.ms", RETENTION),
    // After only one jump, many trials would end in the known flaw `expired-producer`.
    ("producer.id.expiration.ms", 2 * RETENTION),
    ("metadata.log.segment.ms", RETENTION),
    ("metadata.max.retention.ms", RETENTION),
    ("metadata.log.max.snapshot.interval.ms", 10 * ROUND),
    ("log.initial.task.delay.ms", ROUND),
    ("log.retention.check.interval.ms", ROUND),
    ("log.cleaner.backoff.ms", ROUND),
    ("log.segment.delete.delay.ms", ROUND),
    ("producer.id.expiration.check.interval.ms", ROUND),
];

/// The consumers that start after the time has passed, each with its `isolation.level`.
const NEW_CONSUMERS: [(&str, &str); 2] =
    [("consumer-30", "read_committed"), ("consumer-31", "read_uncommitted")];

/// Gives a cluster the settings with which idle transactional ids expire in a jump.
pub(super) fn let_coordinators_expire(cluster: &mut Cluster) {
    for (name, value) in COORDINATOR_SETTINGS {
        cluster.settings.replace(name, value);
    }
}

/// Gives a plan the settings with which everything expires in a jump, and the consumers that read afterwards.
pub(super) fn prepare(random: &Random, plan: &mut Draft<'_>) {
    let_coordinators_expire(&mut plan.cluster);
    for (name, value) in BROKER_SETTINGS {
        plan.set_if_known(name, value);
    }
    plan.cluster.settings.replace("log.cleaner.min.cleanable.ratio", "0.01");
    // The cleaner cannot merge segments whose small indexes are full. It would rewrite hundreds of them every second.
    plan.cluster.settings.0.retain(|(name, _)| name != "log.index.size.max.bytes");
    let policy = random.weighed(&[("compact", 5), ("delete", 3), ("compact,delete", 2)]);
    let retention = random.of(&[RETENTION, 2 * RETENTION]);
    for (name, spec) in &mut plan.cluster.topics.0 {
        let is_used = plan.shape.partitions.iter().any(|(of, _)| of.topic.name() == name);
        if is_used && spec.settings.get("cleanup.policy").is_none() {
            set(&mut spec.settings, "cleanup.policy", policy);
            spec.settings.replace("retention.ms", retention);
        } else if is_internal(name) && spec.settings.get("cleanup.policy").is_none() {
            // The share coordinator deletes its records itself.
            spec.settings.replace("retention.ms", -1);
        }
    }
    // A compacted topic refuses a record without a key.
    if !plan.planned.iter().any(|(_, step)| matches!(step, Step::Records(_))) {
        let keys = Some(Keys::new(6, KeyDistribution::Uniform));
        plan.planned.insert(0, (Micros::ZERO, Step::Records(Records { keys, ..Records::default() })));
    }
    if plan.cluster.clients.get(RIVALS[0]).is_some() && random.in_ten(7) {
        plan.client(RIVALS[0]).settings.replace("transaction.timeout.ms", LONGEST_TRANSACTION);
        // Another producer ends a transaction that this one has left open.
        let last = node(RIVALS[1]);
        plan.cleanup.extend([Step::Kill(last.clone()), Step::restart(last), Step::Init(by(RIVALS[1]))]);
    }
    for (name, isolation) in NEW_CONSUMERS {
        let mut spec = ClientSpec::default();
        set(&mut spec.settings, "isolation.level", isolation);
        set(&mut spec.settings, "auto.offset.reset", "earliest");
        set(&mut spec.settings, "request.timeout.ms", 11_000);
        set(&mut spec.settings, "fetch.max.wait.ms", 4_000);
        set(&mut spec.settings, "metadata.max.age.ms", METADATA_AGE.millis());
        // Small fetches begin in the middle of transactions.
        set(&mut spec.settings, "max.partition.fetch.bytes", random.of(&[200, 1_000_000]));
        plan.add_client(name, spec);
    }
}

impl Script<'_> {
    /// Adds an episode in which time passes.
    pub(super) fn let_time_pass(&mut self) {
        self.work_everywhere();
        self.work_everywhere();
        let keeps_transaction_open = self.random.one_in(2);
        for _ in 0..self.random.of(&[2, 2, 3]) {
            let releases =
                if self.random.one_in(4) { self.stall_replication(self.focus) } else { Vec::new() };
            self.write();
            if !keeps_transaction_open {
                self.end_transaction();
            }
            self.wait_one_of(&[1, 300]);
            self.age();
            // A segment rolls when a later record arrives, and only a closed segment is cleaned.
            self.write_everywhere();
            if self.cast.has_transactions() && (!keeps_transaction_open || self.random.one_in(3)) {
                self.next_transaction();
            }
            self.wait(2 * ROUND);
            self.add_all(releases);
        }
        self.work_everywhere();
        self.forget_memory();
        self.work_everywhere();
        self.end_transaction();
        self.wait(ROUND);
        for (name, _) in NEW_CONSUMERS {
            self.add(consumption(name, self.cast.shape.all_partitions(), StartAt::Earliest));
        }
        self.wait(ROUND);
    }

    /// Returns whether [`Script::age`] lets idle transactional ids expire.
    pub(super) fn expires_with_age(&self) -> bool {
        setting(self.cast.cluster, ID_EXPIRATION) == Some(&RETENTION.to_string())
    }

    /// Lets the clocks jump, and waits until the brokers have looked for what has expired.
    pub(super) fn age(&mut self) {
        self.add(Step::Age(Jump { millis: JUMP }));
        self.wait_one_of(&[1, ROUND + 200]);
    }

    /// Lets the transactional id expire, and gives it a new producer id. If time passes in the plan, the group of the
    /// episode expires too.
    pub(super) fn expire_idle_state(&mut self) {
        self.end_transaction();
        self.dismiss_guests();
        self.wait(500);
        self.age();
        self.wait(ROUND);
        self.replace_transactor();
    }

    fn work_everywhere(&mut self) {
        self.write_everywhere();
        self.write_tombstone(self.focus);
        if self.cast.has_transform {
            self.write_input();
        }
        if self.cast.has_transactions() {
            self.next_transaction();
            self.next_transaction();
        }
        self.wait_one_of(&[50, 500]);
    }

    /// Restarts the brokers and moves the leaders, so that each loads its state from what is stored.
    fn forget_memory(&mut self) {
        for id in 0..self.cast.shape.brokers as i32 {
            self.stop_and_start(id);
        }
        self.wait(2 * ROUND);
        self.for_each_server(Step::restart);
        for (partition, _) in &self.cast.partitions {
            self.elect_next_replica(*partition);
        }
        self.wait(ROUND);
    }
}
