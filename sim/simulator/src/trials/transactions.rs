//! Transactions in a generated scenario: the transactional producers and their workload.
//!
//! An application begins a transaction, sends to one to three partitions, sometimes sends group offsets, and commits or
//! aborts. It also calls abort after a commit, which matters only if the commit threw. Often two producers share one
//! `transactional.id`, and the second takes it over while the first is running or paused. One consumer uses
//! `read_committed` and another `read_uncommitted`.
//!
//! Coordinators fail and move, transaction requests and records are delayed or lost, and producers are killed. At the
//! end all transactions are closed, and none may hold back the last stable offset ([`LIVENESS`]).
//!
//! With the profiles `clients` and `everything`, one generated scenario in eight has a transactional application in
//! addition to its other producers. Group members that commit offsets in transactions are generated in `transforms.rs`.

use super::draw::Random;
use super::profile::has_transactions;
use super::random_faults::fault::Fault;
use super::shape::{READER, Shape, internal_topic, millis, node, set, set_if_known};
use super::steps::by;
use super::workload::{Planned, produce_as};
use crate::language::grammar::cluster::{ClientSpec, Cluster};
use crate::language::grammar::step::{Produce, SendOffsets, Step};
use crate::language::grammar::words::{Many, Role, Table};
use kafka::config::ConfigKind;
use kafka::era::Era;
use kafka::group::OFFSETS_TOPIC;
use kafka::time::Micros;
use kafka::transaction::TRANSACTION_STATE_TOPIC;

/// The liveness property that is checked only in generated scenarios with transactions: at the end, no transaction
/// holds back the last stable offset.
pub const LIVENESS: [&str; 1] = ["stable-offset-arrives"];

/// The largest `transaction.timeout.ms` of a producer.
const LONGEST: u64 = 20_000;

/// The extra time that the cluster gets to recover at the end of a generated scenario with transactions. In that time
/// an open transaction can time out, and the coordinator can resend the transaction markers.
pub const PATIENCE: Micros = Micros::from_millis(LONGEST as i64 + 45_000);

/// The id of the consumer group for which producers commit offsets inside their transactions.
const GROUP: &str = "w";

/// The maximum number of transactions per application in a generated scenario.
const MOST: u32 = 14;

/// Replaces the producers of a cluster with transactional ones, and adds the topics that their coordinators need.
pub fn add(random: &Random, era: &Era, cluster: &mut Cluster, shape: &mut Shape) {
    if !has_transactions(era) {
        return;
    }
    cluster.clients.0.retain(|(name, _)| !name.starts_with("producer-"));
    shape.producers.clear();
    let second = if random.one_in(2) { "a" } else { "b" };
    // Choose a transactional id for each producer. The last producer gets none, so that it can send records at any
    // time, outside of transactions.
    let ids =
        [Some("a"), Some(second)].into_iter().chain(random.one_in(3).then_some(Some("c"))).chain([None]);
    add_coordinators(random, 1, cluster, shape);
    add_clients(random, era, ids, cluster, shape);
}

/// Adds one transactional producer to a cluster, and keeps the existing producers. `__transaction_state` and
/// `__consumer_offsets` get three replicas if there are enough brokers, because injected faults may make a broker lose
/// data.
pub(super) fn add_one_producer(random: &Random, era: &Era, cluster: &mut Cluster, shape: &mut Shape) {
    add_coordinators(random, 3, cluster, shape);
    add_clients(random, era, [Some("a")].into_iter(), cluster, shape);
}

/// Adds the topics `__transaction_state` and `__consumer_offsets` to a generated cluster. The replication factor of
/// each is random, at least `least`, and capped at the number of brokers.
fn add_coordinators(random: &Random, least: usize, cluster: &mut Cluster, shape: &Shape) {
    for topic in [TRANSACTION_STATE_TOPIC, OFFSETS_TOPIC] {
        let factor = random.weighed(&[(1, 1), (2, 3), (3, 5)]).max(least);
        let mut spec = internal_topic(random, shape, 1, factor);
        set(&mut spec.settings, "cleanup.policy", "compact");
        set(&mut spec.settings, "unclean.leader.election.enable", false);
        if factor == 3 && shape.brokers >= 3 && random.one_in(2) {
            set(&mut spec.settings, "min.insync.replicas", 2);
        }
        cluster.topics.add(topic.to_owned(), spec).expect("the topic is new");
    }
    let interval = "transaction.abort.timed.out.transaction.cleanup.interval.ms";
    set(&mut cluster.settings, interval, random.of(&[1_000, 3_000]));
}

/// Adds one producer to a generated cluster for each transactional id in `ids` (`None` adds a non-transactional
/// producer). Also switches the first consumer to `read_committed`, and adds a `read_uncommitted` consumer.
fn add_clients(
    random: &Random,
    era: &Era,
    ids: impl Iterator<Item = Option<&'static str>>,
    cluster: &mut Cluster,
    shape: &mut Shape,
) {
    for id in ids {
        let mut settings = Table::default();
        match id {
            Some(id) => {
                set(&mut settings, "transactional.id", id);
                set(&mut settings, "transaction.timeout.ms", random.of(&[5_000, 10_000, LONGEST]));
            }
            None => set(&mut settings, "acks", "all"),
        }
        set(&mut settings, "request.timeout.ms", random.of(&[1_000, 2_000, 5_000]));
        set_if_known(
            &mut settings,
            ConfigKind::Producer,
            era,
            "delivery.timeout.ms",
            random.of(&[6_000, 8_000, 12_000]),
        );
        if let Some(retries) = random.weighed(&[(None, 2), (Some(1), 2), (Some(5), 1)]) {
            set(&mut settings, "retries", retries);
        }
        let name = format!("producer-{}", shape.producers.len() + 1);
        shape.producers.push((name.clone(), true));
        shape.transactional.extend(id.map(|_| name.clone()));
        let spec = ClientSpec { settings, ..ClientSpec::default() };
        cluster.clients.add(name, spec).expect("producer names are unique");
    }
    let first = cluster.clients.0.iter_mut().find(|(name, _)| name == READER);
    let (_, committed) = first.expect("every generated scenario has consumer-1");
    let all = committed.clone();
    set(&mut committed.settings, "isolation.level", "read_committed");
    cluster.clients.add("consumer-3".to_owned(), all).expect("consumer-3 is added only once");
}

/// Generates the transactions that applications run during the period of fault injection.
pub fn workload(random: &Random, shape: &Shape, window: Micros) -> Vec<Planned> {
    let mut planned = Vec::new();
    for (index, name) in shape.transactional.iter().enumerate() {
        // The first transactional producer calls `initTransactions()` within 200 ms, and the others may call it later.
        // A later producer with the same transactional id fences the first.
        let latest = if index == 0 { 200 } else { window.0 / 1000 * 2 / 3 };
        let mut now = millis(random.up_to(latest));
        planned.push((now, Step::Init(by(name))));
        if index == 0 && random.one_in(2) {
            // Restart the first transactional producer. It initializes transactions again, and so takes its
            // transactional id back if another producer has taken it over.
            let at = millis(random.between(window.0 / 3000, window.0 / 1000));
            planned.extend(Fault::kill(&node(name)).between(at, at));
            planned.push((at + millis(1), Step::Init(by(name))));
        }
        for number in 0..MOST {
            now = now + millis(random.of(&[2, 30, 300, 1_500]));
            if now >= window {
                break;
            }
            planned.push((now, Step::Begin(by(name))));
            let count = random.between(1, 3).min(shape.partitions.len() as u64) as usize;
            for (place, (partition, _)) in random.shuffled(&shape.partitions)[..count].iter().enumerate() {
                now = now + millis(random.of(&[1, 1, 20, 400]));
                let values = 0..=random.up_to(1);
                let letter = char::from(b'a' + index as u8);
                let values = values.map(|record| format!("{letter}{}-{place}{record}", number + 1)).collect();
                planned.push((
                    now,
                    Step::Produce(Produce { values: Some(values), ..produce_as(name, *partition) }),
                ));
            }
            if random.one_in(3) {
                let (partition, _) = &shape.partitions[0];
                let offset = 100 * (index as i64 + 1) + i64::from(number);
                let offsets = Some(Table(vec![(partition.to_string(), offset)]));
                let sent = SendOffsets { by: name.clone(), of: None, group: Some(GROUP.to_owned()), offsets };
                planned.push((now, Step::SendOffsets(sent)));
            }
            // Wait a random time before ending the transaction. The longest wait can exceed `transaction.timeout.ms`.
            now = now + millis(random.weighed(&[(2, 6), (100, 4), (1_500, 3), (12_000, 1)]));
            if !random.one_in(3) {
                planned.push((now, Step::Commit(by(name))));
            }
            planned.push((now, Step::Abort(by(name))));
        }
    }
    planned
}

/// Returns the steps that resume all transactional producers and abort their open transactions.
pub fn heal(shape: &Shape) -> Vec<Step> {
    let all = || shape.transactional.iter();
    let resume = all().map(|name| Step::Resume(Role::Node(name.clone())));
    resume.chain(all().map(|name| Step::Abort(Many(vec![name.clone()])))).collect()
}
