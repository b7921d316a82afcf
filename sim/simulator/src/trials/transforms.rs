//! Generates a consume-transform-produce application with two instances in one consumer group.
//!
//! Each instance has its own `transactional.id`, so only its group can fence it (KIP-447). Input records go to a
//! dedicated topic, and output records go to the first partition of the generated scenario. An instance may be paused
//! or killed just after a record arrives, for less or more than its session timeout. The other faults of the scenario
//! also apply.
//!
//! With the profile `transactions`, one generated scenario in four has this application.

use super::draft::Draft;
use super::draw::Random;
use super::random_faults::fault::{Fault, Stop};
use super::shape::{millis, node, set, set_if_known};
use super::workload::produce;
use crate::language::grammar::cluster::{ClientSpec, TopicSpec};
use crate::language::grammar::step::{Produce, RecordValue, Step, Transform};
use crate::language::grammar::words::{Destination, Table};
use kafka::config::ConfigKind;
use kafka::ids::TopicPartition;
use kafka::time::Micros;

/// The topic that the consume-transform-produce application reads from.
pub(super) const INPUT: &str = "in";

/// The names of the consumer and the producer in each of the two instances of the consume-transform-produce
/// application.
pub(super) const INSTANCES: [(&str, &str); 2] = [("consumer-8", "producer-8"), ("consumer-9", "producer-9")];

/// The smallest `session.timeout.ms` that brokers allow by default.
const SESSION: u64 = 6_000;

/// The number of records that are sent to the input topic of the consume-transform-produce application.
const RECORDS: u32 = 8;

/// Adds the consume-transform-produce application to a plan, with its records and its faults.
pub(super) fn add(plan: &mut Draft<'_>, random: &Random) {
    let (results, replicas) = plan.shape.partitions[0].clone();
    let mut input = TopicSpec { assignment: Some(vec![replicas; 2]), ..TopicSpec::default() };
    set(&mut input.settings, "unclean.leader.election.enable", false);
    plan.cluster.topics.add(INPUT.to_owned(), input).expect("the topic is new");
    set(&mut plan.cluster.settings, "group.initial.rebalance.delay.ms", 0);
    let timeout = random.of(&[10_000, 20_000]);
    for instance in INSTANCES {
        add_clients(plan, instance, timeout);
    }

    let by = Table(INSTANCES.map(|(consumer, producer)| (consumer.to_owned(), producer.to_owned())).to_vec());
    let transform = Transform { by, from: INPUT.to_owned(), to: Destination(results) };
    plan.at(Micros::ZERO, Step::Transform(transform));
    for number in 1..=RECORDS {
        let at = Micros(plan.window.0 / u64::from(RECORDS) * u64::from(number));
        let to = Destination(TopicPartition::new(INPUT, random.up_to(1) as i32));
        let record = Produce {
            to,
            key: None,
            value: Some(RecordValue::Text(format!("i{number}"))),
            ..produce(&plan.shape, 0, 0)
        };
        plan.at(at, Step::Produce(record));
        if random.one_in(4) {
            let (consumer, producer) = random.of(&INSTANCES);
            let stops = at + millis(random.between(3, 30));
            let goes_on = stops + millis(random.of(&[500, SESSION + 3_000, SESSION + 6_000]));
            plan.inject(stop_instance(random, [consumer, producer]), stops, goes_on);
        }
    }
}

/// Pauses or kills the consumer and the producer of an instance, which are one process.
pub(super) fn stop_instance(random: &Random, clients: [&str; 2]) -> Fault {
    let stop: Stop = if random.one_in(3) { Fault::kill } else { Fault::pause };
    Fault::all(clients.map(|client| stop(&node(client))))
}

/// Sends batches of several records to the application, if the plan has it.
pub(super) fn add_batches(plan: &mut Draft<'_>) {
    if plan.cluster.topics.get(INPUT).is_none() {
        return;
    }
    for number in 0..RECORDS {
        let values = Some(["a", "b", "c"].map(|letter| format!("j{number}{letter}")).to_vec());
        let to = Destination(TopicPartition::new(INPUT, 0));
        let batch = Produce { to, key: None, values, ..produce(&plan.shape, 0, 0) };
        plan.planned
            .push((Micros(plan.window.0 / u64::from(RECORDS) * u64::from(number)), Step::Produce(batch)));
    }
}

fn add_clients(plan: &mut Draft<'_>, (consumer, producer): (&str, &str), timeout: u64) {
    let mut reads = Table::default();
    set(&mut reads, "group.id", "x");
    set(&mut reads, "auto.offset.reset", "earliest");
    set(&mut reads, "enable.auto.commit", false);
    set(&mut reads, "isolation.level", "read_committed");
    set(&mut reads, "session.timeout.ms", SESSION);
    set(&mut reads, "heartbeat.interval.ms", SESSION / 6);
    set(&mut reads, "max.poll.interval.ms", 2 * SESSION);
    set(&mut reads, "request.timeout.ms", 3 * SESSION);
    let mut writes = Table::default();
    set(&mut writes, "transactional.id", producer.replace("producer", "x"));
    set(&mut writes, "transaction.timeout.ms", timeout);
    set(&mut writes, "request.timeout.ms", 5_000);
    // Shorten the producer's `delivery.timeout.ms`, because the default of two minutes is longer than the trial.
    set_if_known(&mut writes, ConfigKind::Producer, plan.era, "delivery.timeout.ms", 12_000);
    plan.add_client(consumer, ClientSpec { settings: reads, ..ClientSpec::default() });
    plan.add_client(producer, ClientSpec { settings: writes, ..ClientSpec::default() });
}
