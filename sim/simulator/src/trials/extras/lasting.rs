//! Optional features of generated scenarios whose fault lasts for minutes, or never ends. Each has a topic and clients
//! of its own, so that the other clients of the plan can recover.

use super::transactions::add_lone_producer;
use crate::language::grammar::cluster::ClientSpec;
use crate::language::grammar::condition::Condition;
use crate::language::grammar::step::{Messages, StartWord, Step};
use crate::language::grammar::words::{Many, Partition, Role, Span, Table};
use crate::trials::draft::{Draft, require};
use crate::trials::draw::Random;
use crate::trials::profile::Profile;
use crate::trials::random_faults::fault::Fault;
use crate::trials::shape::{METADATA_AGE, broker_role, millis, node, set};
use crate::trials::steps::{by, has_isr, is_led_by, once, requests_of, subscription};
use kafka::command::StartAt;
use kafka::config::{ConfigKind, default_of};
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::TopicPartition;
use kafka::messages::ApiKey;

/// Holds the requests of an API from one node. The fault has the name of the extra's topic.
fn hold(topic: &str, api: ApiKey, from: Role, to: Option<Role>) -> Fault {
    Fault::hold(Messages { to, name: Some(topic.to_owned()), ..requests_of(api, Some(from)) })
}

/// Lets a consumer read from a follower in its rack. After the recovery, that follower stops replicating, and the
/// consumer can no longer reach it. The consumer must return to the leader.
pub(super) fn unreachable_read_replica(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    const CONSUMER: &str = "consumer-20";
    const SELECTOR: &str = "replica.selector.class";
    const TOPIC: &str = "nearby";
    default_of(ConfigKind::Broker, plan.era, SELECTOR)?;
    require(plan.profile == Profile::Everything && plan.shape.transactional.is_empty())?;
    require(plan.cluster.brokers.0.0.iter().all(|(_, settings)| settings.get("broker.rack").is_none()))?;
    let replicas = random.shuffled(&plan.shape.broker_ids())[..2].to_vec();
    let (leader, follower) = (broker_role(replicas[0]), broker_role(replicas[1]));
    set(&mut plan.cluster.settings, SELECTOR, "org.apache.kafka.common.replica.RackAwareReplicaSelector");
    for (id, (_, settings)) in (0..).zip(&mut plan.cluster.brokers.0.0) {
        set(settings, "broker.rack", if id == replicas[1] { "east" } else { "west" });
    }
    let of = plan.add_topic(TOPIC, replicas, Table::default());
    let (assign, from) = (Some(Many(vec![Partition(of)])), Some(StartWord(StartAt::Earliest)));
    let mut spec = ClientSpec { assign, from, ..ClientSpec::default() };
    set(&mut spec.settings, "client.rack", "east");
    set(&mut spec.settings, "request.timeout.ms", 11_000);
    set(&mut spec.settings, "metadata.max.age.ms", METADATA_AGE.millis());
    plan.add_client(CONSUMER, spec);

    let is_healthy =
        Condition::All(vec![is_led_by(of, &leader), has_isr(of, vec![leader.clone(), follower.clone()])]);
    let cut = Fault::cut(vec![follower.clone()], vec![node(CONSUMER)], false);
    let mut faults = Fault::all([cut, hold(TOPIC, ApiKey::Fetch, follower, Some(leader))]).start;
    faults.push(Step::Produce(plan.records(of, TOPIC)));
    // The consumer needs several connection timeouts, each of which is longer than the one before.
    plan.cleanup.extend([once(is_healthy, faults), Step::RunFor(Span(millis(120_000)))]);
    plan.unchecked.extend([
        "isr-refills",
        "high-watermark-arrives",
        "log-start-arrives",
        "operations-finish",
    ]);
    Some(())
}

/// Lets the static leader of a group stop polling for good, just after its SyncGroup request was lost. The coordinator
/// must go on without it.
pub(super) fn hanging_group_leader(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    const NAMES: [&str; 2] = ["consumer-21", "consumer-22"];
    const TOPIC: &str = "idle";
    default_of(ConfigKind::Consumer, plan.era, "group.instance.id")?;
    require(plan.profile == Profile::Groups)?;
    plan.add_topic(TOPIC, plan.partition(random).1, Table::default());
    for name in NAMES {
        let mut spec = ClientSpec::default();
        set(&mut spec.settings, "group.id", TOPIC);
        set(&mut spec.settings, "group.instance.id", name);
        // Either timeout would end the rebalance before liveness is checked.
        set(&mut spec.settings, "session.timeout.ms", 600_000);
        set(&mut spec.settings, "request.timeout.ms", 600_000);
        set(&mut spec.settings, "heartbeat.interval.ms", 1_000);
        set(&mut spec.settings, "max.poll.interval.ms", 10_000);
        plan.add_client(name, spec);
    }
    let [leader, other] = NAMES;
    let subscribe = |member| subscription(member, Many(vec![TOPIC.to_owned()]));
    let wait = |milliseconds| Step::RunFor(Span(millis(milliseconds)));
    // These steps follow the repairs, which would release the request.
    plan.cleanup.extend([subscribe(leader), wait(8_000)]);
    plan.cleanup.extend(hold(TOPIC, ApiKey::SyncGroup, node(leader), None).start);
    plan.cleanup.extend([subscribe(other), wait(2_500), Step::StopPolling(by(leader)), wait(10)]);
    plan.cleanup
        .extend(Fault::reset(&node(leader), &Role::Leader(TopicPartition::new(OFFSETS_TOPIC, 0))).start);
    Some(())
}

/// Holds the first batch of a transaction until the transaction has timed out, and the leader has looked for expired
/// producers. The batch must not start a transaction that nobody ends.
pub(super) fn very_late_batch(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    const PRODUCER: &str = "producer-21";
    const TOPIC: &str = "late";
    const INTERVAL: &str = "producer.id.expiration.check.interval.ms";
    require(plan.profile == Profile::Transactions && !plan.shape.transactional.is_empty())?;
    let delay = if default_of(ConfigKind::Broker, plan.era, INTERVAL).is_some() {
        set(&mut plan.cluster.settings, INTERVAL, 1_000);
        millis(10_000)
    } else {
        // The interval is ten minutes, and such a run costs as much as twenty others.
        require(random.one_in(16))?;
        millis(610_000)
    };
    let of = plan.add_topic(TOPIC, plan.partition(random).1, Table::default());
    let begins = plan.last_moment();
    let node = node(PRODUCER);
    plan.inject(hold(TOPIC, ApiKey::Produce, node.clone(), None), begins, begins + delay);
    add_lone_producer(plan, PRODUCER, of, 2_000, begins);
    // A running producer would close its connection when the request times out, and the batch would be lost.
    plan.at(begins + millis(1_000), Step::Pause(node.clone()));
    plan.at(begins + delay + millis(1_000), Step::Kill(node));
    Some(())
}
