//! The consumer group of a generated scenario: its members and their settings.
//!
//! All members belong to one group. Some settings are chosen per group and others per member. The last member
//! subscribes to all topics of the scenario. The other members do too, except in some scenarios where they omit one
//! topic. Members are killed and restarted, process slowly, stop polling, or leave and rejoin. Their group requests may
//! be delayed or lost, and their coordinator moves. At the end all members run and process quickly, and the group must
//! become stable and make progress ([`LIVENESS`]).
//!
//! Two things are not generated: members of different releases, and applications that commit before processing. Such
//! applications would lose records when they are killed.

use super::consumer_protocol;
use super::draw::Random;
use super::shape::{Shape, internal_topic, millis, node, set, set_if_known};
use super::steps::{by, processing, subscription};
use super::workload::produce;
use crate::language::grammar::cluster::{ClientSpec, Cluster};
use crate::language::grammar::groups::CommitsWord;
use crate::language::grammar::step::{Produce, RecordValue, Step};
use crate::language::grammar::words::{Many, Span, Table};
use kafka::config::{ConfigKind, default_of};
use kafka::era::{Era, Release};
use kafka::group::OFFSETS_TOPIC;
use kafka::time::Micros;

/// The additional properties that are checked at the end of a generated scenario with a consumer group.
pub const LIVENESS: [&str; 2] = ["group-converges", "consumer-progress"];

/// The largest `max.poll.interval.ms` that a consumer group member gets in a generated scenario.
const LONGEST_POLL: u64 = 20_000;

/// The additional recovery time at the end of a generated scenario that has a consumer group. It lets dead members time
/// out and the other members rejoin before the liveness properties are checked.
pub const PATIENCE: Micros = Micros::from_millis(2 * LONGEST_POLL as i64 + 60_000);

/// The consumer partition assignors, each with the first Kafka release that includes it. A consumer of an earlier
/// release rejects that assignor.
const ASSIGNORS: [(Release, &str); 4] = [
    (Release::FIRST, "org.apache.kafka.clients.consumer.RangeAssignor"),
    (Release::FIRST, "org.apache.kafka.clients.consumer.RoundRobinAssignor"),
    (Release::new_0(11, 0, 0), "org.apache.kafka.clients.consumer.StickyAssignor"),
    (Release::new(2, 4, 0), "org.apache.kafka.clients.consumer.CooperativeStickyAssignor"),
];

/// Adds a consumer group to a cluster.
pub fn add(random: &Random, era: &Era, cluster: &mut Cluster, shape: &mut Shape) {
    let mut spec = internal_topic(random, shape, 1, random.between(1, 3) as usize);
    set(&mut spec.settings, "cleanup.policy", "compact");
    cluster.topics.add(OFFSETS_TOPIC.to_owned(), spec).expect("the topic is new");
    let delay = random.of(&[0, 500, 3_000]);
    set_if_known(&mut cluster.settings, ConfigKind::Broker, era, "group.initial.rebalance.delay.ms", delay);
    if random.one_in(3) {
        // Use a small `offsets.load.buffer.size`, so that a new group coordinator needs several reads to load even a
        // short `__consumer_offsets` log. This imitates a real coordinator that loads a long log with the default
        // buffer size.
        set(&mut cluster.settings, "offsets.load.buffer.size", 500);
    }

    let known: Vec<&str> = ASSIGNORS
        .iter()
        .filter(|(since, _)| era.release.is_in(&[(*since, Release::NEXT)]))
        .map(|(_, name)| *name)
        .collect();
    let assignor = random.one_in(3).then(|| random.of(&known)).or_else(|| known.last().copied());
    let session = random.of(&[6_000, 10_000]);
    let is_static = random.one_in(3) && default_of(ConfigKind::Consumer, era, "group.instance.id").is_some();
    let commits = random.weighed(&[
        (None, 3),
        (Some(CommitsWord::AfterWork), 3),
        (Some(CommitsWord::AfterWorkAsync), 1),
    ]);
    let all = shape.topics();
    let count = random.between(1, 4) as u32;
    let shares_all = all.0.len() == 1 || !random.one_in(2);
    for number in 0..count {
        let wants = match shares_all || number + 1 == count {
            true => all.clone(),
            false => Many(all.0[..all.0.len() - 1].to_vec()),
        };
        let name = format!("consumer-{}", 3 + number);
        let mut settings = Table::default();
        set(&mut settings, "group.id", "g");
        set(&mut settings, "auto.offset.reset", "earliest");
        set(&mut settings, "session.timeout.ms", session);
        set(&mut settings, "heartbeat.interval.ms", session / 3);
        set(&mut settings, "max.poll.interval.ms", random.of(&[8_000, LONGEST_POLL]));
        set(&mut settings, "max.poll.records", random.of(&[1, 5, 500]));
        // Before Kafka 2.0, JoinGroup uses the ordinary request timeout, so that timeout must be longer than a
        // rebalance.
        set(&mut settings, "request.timeout.ms", LONGEST_POLL + 5_000);
        set(&mut settings, "metadata.max.age.ms", 10_000);
        if let Some(assignor) = assignor {
            set(&mut settings, "partition.assignment.strategy", assignor);
        }
        if is_static {
            set(&mut settings, "group.instance.id", format!("i{number}"));
        }
        match commits {
            None => set(&mut settings, "auto.commit.interval.ms", random.of(&[1_500, 5_000])),
            Some(_) => set(&mut settings, "enable.auto.commit", false),
        }
        let spec = ClientSpec {
            subscribe: Some(wants.clone()),
            processing: Some(Span(millis(random.of(&[1, 20, 200])))),
            commits,
            settings,
            ..ClientSpec::default()
        };
        cluster.clients.add(name.clone(), spec).expect("member names are unique");
        shape.members.push((name, wants));
    }
    consumer_protocol::mix_in(random, era, session, cluster, shape);
}

/// Returns a step with which a member may leave at any time. With auto-commit, `close` commits the records that are
/// still being processed, and a crash would then skip them. That is a mistake of the application.
pub(super) fn departure(cluster: &Cluster, member: &str) -> Step {
    let auto_commit = cluster.clients.get(member).and_then(|spec| spec.settings.get("enable.auto.commit"));
    let may_close = auto_commit.is_some_and(|setting| setting.0 == "false");
    if may_close { Step::Close(by(member)) } else { Step::Unsubscribe(by(member)) }
}

/// How long a generated scenario waits at its end for the group members to rejoin, before it produces the final
/// records.
const JOINED: Span = Span(Micros(30_000_000));

/// Returns the steps that restart or resume all consumer group members, and make them process records quickly again.
/// The steps then produce one more record to each partition. Without a new record, an application does not retry a
/// failed commit.
pub fn heal(shape: &Shape) -> Vec<Step> {
    let mut steps = Vec::new();
    for (name, wants) in &shape.members {
        steps.extend([Step::Resume(node(name)), Step::restart(node(name)), processing(name, 1)]);
        steps.extend([Step::PollAgain(by(name)), subscription(name, wants.clone())]);
    }
    if !shape.members.is_empty() {
        steps.push(Step::RunFor(JOINED));
        let last = |to: usize| Produce {
            value: Some(RecordValue::Text(format!("last{to}"))),
            ..produce(shape, 0, to)
        };
        steps.extend((0..shape.partitions.len()).map(|to| Step::Produce(last(to))));
    }
    steps
}
