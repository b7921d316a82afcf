//! Optional features of generated scenarios that have transactions: slow work inside a transaction, the tool
//! `kafka-transactions.sh`, and exhausted producer epochs.

use crate::language::grammar::cluster::ClientSpec;
use crate::language::grammar::condition::TransactionStateWord;
use crate::language::grammar::step::{Produce, Step};
use crate::language::grammar::words::{Partition, Role, Span, Table};
use crate::trials::draft::{Draft, require};
use crate::trials::draw::Random;
use crate::trials::profile::Profile;
use crate::trials::shape::{millis, set};
use crate::trials::steps::{by, owner_of, processing};
use crate::trials::transforms::{self, INSTANCES};
use kafka::config::{ConfigKind, default_of};
use kafka::ids::TopicPartition;
use kafka::messages::ApiKey;
use kafka::time::Micros;

/// Makes a consume-transform-produce application (`transform` step) process each record slowly. The longest processing
/// times exceed the application's `transaction.timeout.ms` and `max.poll.interval.ms`.
pub(super) fn slow_transform(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    require(plan.profile == Profile::Transactions && !plan.shape.transactional.is_empty())?;
    require(!plan.has_step(|step| matches!(step, Step::DeleteTopic(_))))?;
    if !plan.has_transform() {
        transforms::add(plan, random);
    }
    for (consumer, _) in INSTANCES {
        let spec = plan.client(consumer);
        spec.processing = Some(Span(millis(random.of(&[20, 500, 3_000, 7_000, 13_000]))));
        spec.threads = random.one_in(3).then_some(2);
        spec.pauses = spec.threads.map(|_| random.one_in(2));
        plan.cleanup.push(processing(consumer, 1));
    }
    Some(())
}

/// Adds operator commands that list transactions, describe one transaction, and describe a partition's producers.
pub(super) fn use_tools(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    require(!plan.shape.transactional.is_empty() && plan.has_api(ApiKey::ListTransactions, 0))?;
    let (of, _) = plan.partition(random);
    // A `ListTransactions` step requires an expected response. The generated producers use the transactional id `a`, so
    // expect an ongoing transaction for it. A different response does not fail a generated scenario.
    let tools = [
        Step::ListTransactions(Table(vec![("a".to_owned(), TransactionStateWord::Ongoing)])),
        Step::DescribeTransaction("a".to_owned()),
        Step::DescribeProducers(Partition(of)),
    ];
    plan.operate(plan.moment(random), of, random.shuffled(&tools));
    Some(())
}

/// Kills a producer during a transaction. An operator then aborts that transaction before it times out. The killed
/// producer writes to a topic of its own, so that the operator cannot abort part of another producer's transaction.
/// Such an abort would break atomicity if the other producer later commits.
pub(super) fn abort_abandoned(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    const PRODUCER: &str = "producer-7";
    const TOPIC: &str = "abandoned";
    require(plan.profile == Profile::Transactions && plan.has_api(ApiKey::ListTransactions, 0))?;
    let (model, replicas) = plan.partition(random);
    let settings = plan.cluster.topics.get(model.topic.name())?.settings.clone();
    let of = plan.add_topic(TOPIC, replicas, settings);
    let begins = plan.moment(random) + millis(1_000);
    let dies = begins + millis(random.of(&[30, 500]));
    add_lone_producer(plan, PRODUCER, of, random.of(&[3_000, 20_000]), begins);
    plan.at(dies, Step::Kill(Role::Node(PRODUCER.to_owned())));
    plan.operate(dies + millis(random.up_to(3_000)), of, vec![Step::AbortTransaction(Partition(of))]);
    Some(())
}

/// Adds a producer that opens one transaction at the time `begins`, and writes to a topic whose name is its
/// `transactional.id`. `timeout` is its `transaction.timeout.ms`.
pub(super) fn add_lone_producer(
    plan: &mut Draft<'_>,
    name: &str,
    to: TopicPartition,
    timeout: u64,
    begins: Micros,
) {
    let mut spec = ClientSpec::default();
    set(&mut spec.settings, "transactional.id", to.topic);
    set(&mut spec.settings, "transaction.timeout.ms", timeout);
    plan.add_client(name, spec);
    let write = Produce { by: Some(name.to_owned()), ..plan.records(to, to.topic.name()) };
    plan.at(Micros::ZERO, Step::Init(by(name)));
    plan.at(begins, Step::Begin(by(name)));
    plan.at(begins + millis(1), Step::Produce(write));
}

/// Starts producer epochs close to their maximum value. A few transactions or producer restarts then exhaust the epoch,
/// and the producer gets a new producer id.
pub(crate) fn start_near_last_epoch(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    require(!plan.shape.transactional.is_empty())?;
    plan.cluster.settings.replace("trial.first.producer.epoch", random.of(&[32_762, 32_765, 32_766, 32_766]));
    // Kafka throws exceptions for some requests in the last epoch.
    plan.unchecked.push("expected-errors");
    Some(())
}

/// Makes the coordinator fence a producer, or abort its transaction as timed out.
pub(super) fn end_at_coordinator(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    // Nobody restarts the producer of a `transform` that was fenced.
    require(!plan.shape.transactional.is_empty() && !plan.has_transform())?;
    let victim = owner_of("a");
    let step = if random.one_in(2) { Step::FenceProducer(victim) } else { Step::TimeOutTransaction(victim) };
    plan.at(plan.moment(random), step);
    Some(())
}

/// Lets idle transactional ids expire within seconds.
pub(super) fn expire_ids(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    require(!plan.shape.transactional.is_empty() && !plan.has_transform())?;
    // In earlier releases, the same setting makes leaders forget producers that are still retrying.
    default_of(ConfigKind::Broker, plan.era, "producer.id.expiration.ms")?;
    let settings = &mut plan.cluster.settings;
    set(settings, "transactional.id.expiration.ms", random.of(&[1_000, 4_000]));
    set(settings, "transaction.remove.expired.transaction.cleanup.interval.ms", 1_000);
    Some(())
}
