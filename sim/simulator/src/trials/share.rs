//! The profile `share`: the members of one or two share groups read the generated topics, with short locks and small
//! limits. Besides the faults of the cluster, members fail, and the requests for the share coordinator are delayed or
//! lose their connection.

use super::draft::Draft;
use super::draw::Random;
use super::random_faults::fault::Fault;
use super::shape::{internal_topic, millis, node, set};
use super::steps::{by, requests_of};
use crate::language::grammar::cluster::ClientSpec;
use crate::language::grammar::step::{Messages, RecordValue, SetGroup, ShareSubscribe, Step};
use crate::language::grammar::words::{Many, Setting, Span, Table};
use kafka::group::OFFSETS_TOPIC;
use kafka::messages::ApiKey;
use kafka::messages::share_acknowledge::HAS_RENEWALS;
use kafka::share::SHARE_STATE_TOPIC;
use kafka::time::Micros;

/// The number of the first member. Other parts of a plan use lower numbers for their consumers.
const FIRST_MEMBER: usize = 11;

/// The time that share groups need after the cluster has recovered: the pauses of the persister, and then enough locks
/// in a row for a slow record to reach the delivery limit.
const RECOVERY: Micros = Micros::from_millis(75_000);

/// Adds the settings of the brokers, and the internal topics that the plan lacks.
fn vary_cluster(plan: &mut Draft<'_>, random: &Random) {
    let heartbeat = random.of(&[300, 1_000]);
    let lock = random.of(&[1_000, 2_000, 5_000]);
    let periodic = random.of(&[2_000, 300_000]);
    for (name, value) in [
        ("group.share.min.heartbeat.interval.ms", heartbeat),
        ("group.share.heartbeat.interval.ms", heartbeat),
        ("group.share.min.session.timeout.ms", 6_000),
        ("group.share.session.timeout.ms", 6_000),
        ("group.share.min.record.lock.duration.ms", lock),
        ("group.share.record.lock.duration.ms", lock),
        ("group.share.delivery.count.limit", random.of(&[2, 3, 5])),
        ("group.share.partition.max.record.locks", random.of(&[100, 2_000])),
        ("share.coordinator.snapshot.update.records.per.snapshot", random.of(&[2, 500])),
        ("share.coordinator.state.topic.prune.interval.ms", periodic),
        ("share.coordinator.cold.partition.snapshot.interval.ms", 2 * periodic),
    ] {
        set(&mut plan.cluster.settings, name, value);
    }
    plan.set_if_known("group.share.enable", true);
    for (topic, partitions) in [(OFFSETS_TOPIC, 1), (SHARE_STATE_TOPIC, random.of(&[1, 2]))] {
        let mut spec = internal_topic(random, &plan.shape, partitions, 3);
        set(&mut spec.settings, "unclean.leader.election.enable", false);
        if plan.cluster.topics.get(topic).is_none() {
            plan.cluster.topics.add(topic.to_owned(), spec).expect("the topic is new");
        }
    }
}

/// Returns the values of the records that the plan produces.
fn values(plan: &Draft<'_>) -> Vec<String> {
    let value = |(_, step): &(Micros, Step)| match step {
        Step::Produce(produce) => match produce.value.as_ref()? {
            RecordValue::Text(text) => Some(text.clone()),
            RecordValue::Tombstone => None,
        },
        _ => None,
    };
    plan.planned.iter().filter_map(value).collect()
}

/// Adds a member to the cluster, and returns its subscription.
fn add_member(random: &Random, name: &str, group: &str, plan: &mut Draft<'_>) -> ShareSubscribe {
    let mut spec = ClientSpec::default();
    let values = values(plan);
    let has_renewals = plan.has_api(ApiKey::ShareFetch, HAS_RENEWALS);
    let is_explicit = random.one_in(2);
    set(&mut spec.settings, "group.id", group);
    set(&mut spec.settings, "max.poll.records", random.of(&[1, 3, 500]));
    set(&mut spec.settings, "metadata.max.age.ms", 5_000);
    set(&mut spec.settings, "request.timeout.ms", 8_000);
    set(&mut spec.settings, "fetch.max.wait.ms", random.of(&[500, 2_000]));
    set(&mut spec.settings, "share.acknowledgement.mode", if is_explicit { "explicit" } else { "implicit" });
    if has_renewals && random.one_in(3) {
        set(&mut spec.settings, "share.acquire.mode", "record_limit");
    }
    plan.add_client(name, spec);
    let record = |of| (!values.is_empty() && random.one_in(of)).then(|| random.of(&values));
    let releases = record(2).filter(|_| is_explicit);
    let rejects = record(3).filter(|value| is_explicit && releases.as_ref() != Some(value));
    ShareSubscribe {
        late_state_topic: None,
        by: by(name),
        to: plan.shape.topics(),
        processing: Some(Span(millis(random.of(&[1, 5, 20])))),
        slow: record(3).map(|value| Table(vec![(value, Span(millis(2_500)))])),
        releases: releases.map(|value| Many(vec![value])),
        rejects: rejects.map(|value| Many(vec![value])),
        dies_on: record(5).map(|value| Many(vec![value])),
        renews: (is_explicit && has_renewals && random.one_in(3)).then_some(true),
        commits: random.one_in(2).then_some(true),
    }
}

/// Chooses a fault of a member, or of the next request that carries share state.
fn fault(random: &Random, members: &[ShareSubscribe]) -> Fault {
    use ApiKey::{
        InitializeShareGroupState, ReadShareGroupState, ShareAcknowledge, ShareFetch, WriteShareGroupState,
    };
    let apis = [
        (WriteShareGroupState, 2),
        (ReadShareGroupState, 1),
        (InitializeShareGroupState, 1),
        (ShareFetch, 1),
        (ShareAcknowledge, 1),
    ];
    let next =
        Messages { response: random.one_in(2), count: Some(1), ..requests_of(random.weighed(&apis), None) };
    let member = random.of(members);
    match random.up_to(5) {
        0 => Fault::kill(&node(&member.by.0[0])),
        1 => Fault::pause(&node(&member.by.0[0])),
        2 => Fault::new(Step::Close(member.by.clone()), Step::ShareSubscribe(member)),
        3 => Fault::lose(next),
        _ => Fault::delay(next, random.of(&[300, 3_000, 8_000])),
    }
}

pub(super) fn add(plan: &mut Draft<'_>, random: &Random) {
    vary_cluster(plan, random);
    let mut members = Vec::new();
    let mut first = Vec::new();
    for group in ["s", "u"].into_iter().take(random.of(&[1, 1, 2])) {
        let settings = [
            ("share.auto.offset.reset", random.weighed(&[("earliest", 5), ("latest", 1)])),
            ("share.isolation.level", random.of(&["read_committed", "read_uncommitted"])),
        ];
        let settings = settings.map(|(name, value)| (name.to_owned(), Some(Setting(value.to_owned()))));
        first.push(Step::SetGroup(SetGroup { group: group.to_owned(), settings: Table(settings.to_vec()) }));
        for _ in 0..random.between(1, 3) {
            members.push(add_member(
                random,
                &format!("consumer-{}", FIRST_MEMBER + members.len()),
                group,
                plan,
            ));
        }
    }
    first.extend(members.iter().cloned().map(Step::ShareSubscribe));
    plan.planned.splice(0..0, first.into_iter().map(|step| (Micros::ZERO, step)));
    // The faults of members follow one another, so that each finds its member running.
    let count = random.between(1, 5);
    let slot = plan.window.millis() / count;
    for number in 0..count {
        let at = millis(number * slot + random.up_to(slot / 2));
        plan.inject(fault(random, &members), at, at + millis(random.up_to(slot / 2 - 1)));
    }
    plan.cleanup.push(Step::RunFor(Span(RECOVERY)));
    plan.liveness.push("share-progress".to_owned());
}
