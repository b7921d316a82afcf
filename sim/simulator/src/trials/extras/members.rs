//! Optional features of generated scenarios that have a consumer group: worker threads, static members, pattern
//! subscriptions, `pause`, `seek`, `close`, and custom assignors.

use crate::language::grammar::cluster::ClientSpec;
use crate::language::grammar::groups::CommitsWord;
use crate::language::grammar::own_assignor::OwnAssignor;
use crate::language::grammar::step::{Seek, StartWord, Step, Subscribe};
use crate::language::grammar::words::{Many, Partition, Role, Table};
use crate::trials::draft::{Draft, require};
use crate::trials::draw::Random;
use crate::trials::groups::departure;
use crate::trials::random_faults::fault::Fault;
use crate::trials::shape::{millis, node};
use crate::trials::steps::{by, eviction, has_leader, once, processing, subscription, topic_creation};
use kafka::command::StartAt;
use kafka::config::{ConfigKind, default_of};
use kafka::ids::TopicPartition;

impl Draft<'_> {
    /// Chooses a random member of the consumer group. Returns the member's name and its subscribed topics, or `None` if
    /// the scenario has no consumer group.
    fn member(&self, random: &Random) -> Option<(String, Many<String>)> {
        (!self.shape.members.is_empty()).then(|| random.of(&self.shape.members))
    }
}

/// Makes group members process records in worker threads and commit manually afterwards. Auto-commit is not used,
/// because it would commit records that are not processed yet.
pub(super) fn use_threads(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    plan.member(random)?;
    let shared = random.fork();
    for (name, _) in plan.shape.members.clone() {
        let random = shared.clone();
        let spec = plan.client(&name);
        spec.threads = Some(random.of(&[1, 2, 4]));
        spec.pauses = random.one_in(2).then_some(true);
        spec.once_per_key = random.one_in(3).then_some(true);
        spec.commits = spec.commits.or(Some(CommitsWord::AfterWork));
        spec.settings.0.retain(|(name, _)| name != "auto.commit.interval.ms");
        spec.settings.replace("enable.auto.commit", false);
    }
    Some(())
}

/// Starts a new consumer with the `group.instance.id` of an existing group member. That member is either still running
/// or has just been stopped.
pub(super) fn replace_static_member(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    const INSTANCE: &str = "group.instance.id";
    const NEW: &str = "consumer-7";
    default_of(ConfigKind::Consumer, plan.era, INSTANCE)?;
    let (old, own_topics) = plan.member(random)?;
    // The new consumer subscribes either to the topics of the member that it replaces, or to all topics. The last
    // member of a generated group always subscribes to all topics, so its subscription supplies that list.
    let topics = if random.one_in(2) { own_topics } else { plan.shape.members.last()?.1.clone() };
    let spec = plan.client(&old);
    spec.settings.replace(INSTANCE, "replaced");
    let mut spec = ClientSpec { subscribe: None, ..spec.clone() };
    spec.settings.0.retain(|(name, _)| name != "client.id");
    plan.add_client(NEW, spec);
    let at = plan.moment(random);
    match random.up_to(2) {
        0 => plan.at(at, Step::Kill(Role::Node(old.clone()))),
        1 => plan.at(at, departure(&plan.cluster, &old)),
        _ => {}
    }

    plan.at(at + millis(random.of(&[1, 500, 3_000])), subscription(NEW, topics));
    // The old and the new consumer have the same `group.instance.id`, so one of them is fenced and cannot recover. Kill
    // both. The recovery phase at the end of the trial restarts only the old one.
    let end = plan.last_moment() + millis(6_000);
    for name in [NEW.to_owned(), old] {
        plan.at(end, Step::Kill(Role::Node(name)));
    }
    Some(())
}

/// Makes a consumer group member subscribe to a topic pattern. Then creates a new topic that matches the pattern, and
/// produces records to that topic.
pub(super) fn subscribe_to_pattern(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    let (name, _) = plan.member(random)?;
    let (of, _) = plan.partition(random);
    let (topic, spec) = (format!("{}2", of.topic), plan.cluster.topics.get(of.topic.name())?.clone());
    let at = plan.moment(random);
    plan.at(at, Step::Unsubscribe(Many(vec![name.clone()])));
    let subscribe = Subscribe { by: Many(vec![name]), to: None, pattern: Some("[tu]2?".to_owned()) };
    plan.at(at, Step::Subscribe(subscribe));
    let new = TopicPartition::new(&topic, 0);
    let write = once(has_leader(new), vec![Step::Produce(plan.records(new, "matched"))]);
    let create = topic_creation(&topic, spec);
    plan.operate(at + millis(random.up_to(2_000)), of, vec![create, write]);
    Some(())
}

/// Makes a consumer group member do one of three things: pause and resume all its partitions, seek in one partition, or
/// leave and then subscribe again.
pub(super) fn pause_seek_and_close(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    let (name, topics) = plan.member(random)?;
    let at = plan.moment(random);
    let later = at + millis(random.between(10, 6_000));
    match random.up_to(2) {
        0 => {
            plan.at(later, Step::Jstack(by(&name)));
            plan.inject(Fault::pause_partitions(&name, plan.shape.all_partitions()), at, later);
        }
        1 => {
            let to = StartWord(random.of(&[StartAt::Earliest, StartAt::Latest]));
            plan.at(later, Step::Seek(Seek { by: name, of: Partition(plan.partition(random).0), to }));
        }
        _ => {
            plan.at(at, departure(&plan.cluster, &name));
            plan.at(later, subscription(&name, topics));
        }
    }
    Some(())
}

/// Adds a second consumer group with two members. Its custom assignor gives each partition to a fixed member.
pub(super) fn use_own_assignor(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    const NAMES: [&str; 2] = ["consumer-10", "consumer-11"];
    let (model, topics) = plan.shape.members.last()?.clone();
    require(plan.shape.partitions.len() >= NAMES.len() && !plan.shape.uses_consumer_protocol(&model))?;
    require(!plan.has_step(|step| matches!(step, Step::AddPartitions(_))))?;
    let partitions = random.shuffled(&plan.shape.partitions);
    let share = |index: usize| {
        Many(partitions.iter().skip(index).step_by(NAMES.len()).map(|(of, _)| Partition(*of)).collect())
    };
    let table = NAMES.iter().enumerate().map(|(index, name)| ((*name).to_owned(), share(index)));
    let assignor = Some(OwnAssignor::Fixed(Table(table.collect())));
    let mut spec = ClientSpec { assignor, ..plan.client(&model).clone() };
    let replaced = ["partition.assignment.strategy", "group.instance.id", "client.id"];
    spec.settings.0.retain(|(name, _)| !replaced.contains(&name.as_str()));
    spec.settings.replace("group.id", "h");
    for name in NAMES {
        plan.add_client(name, spec.clone());
        // Episodes can write more records than a slow member processes within `max.poll.interval.ms`.
        if plan.episodes.is_some() {
            plan.cleanup.push(processing(name, 1));
        }
        // An exception from `poll` may have stopped the consumer.
        plan.cleanup.push(subscription(name, topics.clone()));
    }
    let at = plan.moment(random);
    plan.inject(Fault::kill(&node(random.of(&NAMES))), at, at + millis(random.between(100, 12_000)));
    Some(())
}

/// Makes the coordinator remove a member of a consumer group or a share group, as if its session had timed out.
pub(super) fn evict(plan: &mut Draft<'_>, random: &Random) -> Option<()> {
    let member = plan.member(random).map(|(name, _)| Role::Node(name));
    require(member.is_some() || plan.has_step(|step| matches!(step, Step::ShareSubscribe(_))))?;
    plan.at(plan.moment(random), eviction(member));
    Some(())
}
