//! Optional features of generated scenarios that exercise producers and consumers: less common settings, fetching from
//! followers, and closing a producer and resending its records.

use crate::language::check::names::ClientKind;
use crate::language::grammar::step::{Step, Workload};
use crate::language::grammar::words::{Destination, Many, Partition, Role, Span};
use crate::trials::draft::{Draft, require};
use crate::trials::draw::Random;
use crate::trials::profile::Profile;
use crate::trials::shape::{CONSUMER, millis, set};
use crate::trials::steps::consumption;
use kafka::command::StartAt;
use kafka::config::{ConfigKind, SettingClass, class_of, default_of, has_an_effect};

/// Less common client settings to randomize, each with the values to choose from. No value makes a client wait longer
/// than the recovery period at the end of a trial.
const SETTINGS: [(&str, &[&str]); 18] = [
    ("retry.backoff.ms", &["20", "500"]),
    ("retry.backoff.max.ms", &["100", "2000"]),
    ("reconnect.backoff.ms", &["10", "500"]),
    ("reconnect.backoff.max.ms", &["500", "3000"]),
    ("socket.connection.setup.timeout.ms", &["1000", "4000"]),
    ("socket.connection.setup.timeout.max.ms", &["4000", "10000"]),
    ("connections.max.idle.ms", &["15000"]),
    ("metadata.max.age.ms", &["1000", "5000"]),
    ("metadata.max.idle.ms", &["5000"]),
    ("metadata.recovery.strategy", &["none", "rebootstrap"]),
    ("metadata.recovery.rebootstrap.trigger.ms", &["5000"]),
    ("max.request.size", &["400", "2000"]),
    ("partitioner.ignore.keys", &["true"]),
    ("partitioner.adaptive.partitioning.enable", &["false"]),
    ("fetch.min.bytes", &["200", "5000"]),
    ("fetch.max.bytes", &["100", "1000"]),
    ("max.partition.fetch.bytes", &["100", "1000"]),
    ("default.api.timeout.ms", &["3000", "15000"]),
];

/// Gives every client random values for about a third of the [`SETTINGS`] that exist for its client type and release.
/// Consumer group members may also get a `client.id`.
pub(super) fn vary_settings(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    require(plan.profile != Profile::Share)?;
    for (index, (client, spec)) in plan.cluster.clients.0.iter_mut().enumerate() {
        let kind = ClientKind::of(client).map_or(ConfigKind::Consumer, ClientKind::config_kind);
        for (name, values) in SETTINGS {
            let is_free = has_an_effect(kind, name)
                && default_of(kind, plan.era, name).is_some()
                && spec.settings.get(name).is_none();
            if is_free && random.one_in(3) {
                set(&mut spec.settings, name, random.of(values));
            }
        }
        // If `fetch.min.bytes` exceeds the fetch size limit, the consumer gets only one batch per `fetch.max.wait.ms`
        // and never catches up. So do not combine these settings.
        if spec.settings.get("fetch.min.bytes").is_some() {
            spec.settings.0.retain(|(name, _)| {
                !["fetch.max.bytes", "max.partition.fetch.bytes"].contains(&name.as_str())
            });
        }
        if spec.settings.get("group.id").is_some() && spec.assignor.is_none() && random.one_in(2) {
            set(&mut spec.settings, "client.id", format!("application-{index}"));
        }
    }
    Some(())
}

/// Puts the brokers in two racks, and makes consumers fetch from a replica in their own rack (KIP-392).
pub(super) fn fetch_from_followers(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    const RACKS: [&str; 2] = ["east", "west"];
    const SELECTOR: &str = "replica.selector.class";
    default_of(ConfigKind::Broker, plan.era, SELECTOR)?;
    require(plan.profile != Profile::Share)?;
    set(&mut plan.cluster.settings, SELECTOR, "org.apache.kafka.common.replica.RackAwareReplicaSelector");
    for (index, (_, settings)) in plan.cluster.brokers.0.0.iter_mut().enumerate() {
        set(settings, "broker.rack", RACKS[index % 2]);
    }
    let clients = plan.cluster.clients.0.iter_mut();
    let consumers = clients.filter(|(name, _)| ClientKind::of(name) == Some(ClientKind::Consumer));
    for (_, spec) in consumers {
        spec.settings.replace("client.rack", random.of(&RACKS));
    }
    Some(())
}

/// Closes or kills a producer that is sending records at a steady rate, and restarts it. The application then resends
/// the records that were not acknowledged.
pub(super) fn close_and_resend(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    let mut names: Vec<String> = plan.shape.producers.iter().map(|(name, _)| name.clone()).collect();
    names.retain(|name| !plan.shape.transactional.contains(name));
    require(!names.is_empty())?;
    let name = random.of(&names);
    let workload = Workload {
        by: Some(name.clone()),
        to: Many(vec![Destination(plan.partition(random).0)]),
        every: Span(millis(random.of(&[20, 100]))),
        records: Some(random.of(&[1, 2])),
        size: Some(20),
        count: None,
        during: Some(Span(millis(1_000))),
    };
    let begins = plan.moment(random);
    let node = Role::Node(name.clone());
    let stops = begins + millis(random.between(10, 1_500));
    let restarts = stops + millis(random.between(100, 3_000));
    plan.at(begins, Step::Workload(workload));
    plan.at(stops, if random.one_in(3) { Step::Kill(node.clone()) } else { Step::Close(Many(vec![name])) });
    plan.at(restarts, Step::restart(node.clone()));
    plan.at(restarts + millis(1), Step::Resend(node));
    Some(())
}

/// Makes the non-transactional producers with `acks=all` idempotent, and starts their sequence numbers near the
/// maximum. The sequence numbers then wrap around after a few records.
pub(super) fn start_near_last_sequence(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    const FIRST_SEQUENCE: &str = "trial.first.sequence";
    default_of(ConfigKind::Producer, plan.era, FIRST_SEQUENCE)?;
    let mut producers = plan.shape.producers.clone();
    producers.retain(|(name, acks_all)| *acks_all && !plan.shape.transactional.contains(name));
    require(!producers.is_empty())?;
    for (name, _) in &producers {
        let settings = &mut plan.client(name).settings;
        settings.0.retain(|(name, _)| name != "retries");
        settings.replace("enable.idempotence", true);
        set(settings, FIRST_SEQUENCE, u64::from(i32::MAX.unsigned_abs()) - random.up_to(12));
    }
    Some(())
}

/// Makes a consumer seek to the first record of the last seconds.
pub(super) fn seek_by_time(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    require(plan.shape.second_consumer)?;
    let start = StartAt::Ago(millis(random.of(&[0, 500, 3_000, 60_000])));
    let from = Many(vec![Partition(plan.partition(random).0)]);
    plan.at(plan.moment(random), consumption(CONSUMER, from, start));
    Some(())
}

/// Gives all producers one of the partitioners that come with Kafka and that ignore keys.
pub(super) fn use_partitioner_class(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    const SETTING: &str = "partitioner.class";
    let name = random.of(&["RoundRobinPartitioner", "UniformStickyPartitioner"]);
    let class = format!("org.apache.kafka.clients.producer.{name}");
    require(plan.profile != Profile::Share)?;
    require(class_of(ConfigKind::Producer, plan.era, SETTING, &class) == Some(SettingClass::Modelled))?;
    for (client, spec) in &mut plan.cluster.clients.0 {
        if ClientKind::of(client) == Some(ClientKind::Producer) {
            set(&mut spec.settings, SETTING, &class);
        }
    }
    Some(())
}
