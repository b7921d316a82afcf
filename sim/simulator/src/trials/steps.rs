//! Constructors for the steps and conditions that several parts of a plan use.

use super::shape::millis;
use crate::language::grammar::cluster::TopicSpec;
use crate::language::grammar::condition::{Condition, ControllerIs, IsrIs, LeaderIs};
use crate::language::grammar::step::{
    AddPartitions, Consume, CreateTopic, DeleteRecords, DeleteTopic, DiskStep, Fault as DiskFault, Link,
    LogDirFault, LogDirStep, Messages, MoveReplica, Process, Rot, SetBroker, SetFeature, SetTopic, SlowLink,
    StartWord, Step, Subscribe, Victim, WayWord, When,
};
use crate::language::grammar::words::{Many, Partition, Role, Setting, Span, Table};
use kafka::command::StartAt;
use kafka::ids::TopicPartition;
use kafka::messages::ApiKey;
use kafka::time::Micros;

/// How long an operator command waits for the partition to have a leader before the command is dropped.
pub const PATIENCE: Micros = Micros(500_000);

/// How long the steps of [`once`] wait for their condition.
pub(super) const WAIT: Micros = Micros::from_millis(3_000);

pub(super) fn by(name: &str) -> Many<String> {
    Many(vec![name.to_owned()])
}

pub(super) fn has_leader(of: TopicPartition) -> Condition {
    Condition::Leader(LeaderIs { of: Partition(of), is: None, epoch: None })
}

pub(super) fn is_led_by(of: TopicPartition, leader: &Role) -> Condition {
    Condition::Leader(LeaderIs { of: Partition(of), is: Some(leader.clone()), epoch: None })
}

pub(super) fn has_isr(of: TopicPartition, replicas: Vec<Role>) -> Condition {
    Condition::Isr(IsrIs { of: Partition(of), is: Many(replicas) })
}

pub(super) fn has_controller() -> Condition {
    Condition::Controller(ControllerIs { is: None, epoch: None })
}

pub(super) fn is_down(node: &Role) -> Condition {
    not(Condition::Alive(node.clone()))
}

pub(super) fn not(condition: Condition) -> Condition {
    Condition::Not(Box::new(condition))
}

/// Returns a step that runs `steps` in the background, if the condition holds within some time.
pub(super) fn when(condition: Condition, within: Micros, steps: Vec<Step>) -> Step {
    Step::When(When { condition, within: Some(Span(within)), after: None, steps })
}

/// Like [`when`], with a delay between the condition and the steps.
pub(super) fn when_after(condition: Condition, within: Micros, delay: Micros, steps: Vec<Step>) -> Step {
    Step::When(When { condition, within: Some(Span(within)), after: Some(Span(delay)), steps })
}

/// Returns a step that runs `steps` if the condition holds soon.
pub(super) fn once(condition: Condition, steps: Vec<Step>) -> Step {
    when(condition, WAIT, steps)
}

/// Like [`once`], with a delay of some milliseconds between the condition and the steps.
pub(super) fn once_after(condition: Condition, delay: u64, steps: Vec<Step>) -> Step {
    if delay == 0 { once(condition, steps) } else { when_after(condition, WAIT, millis(delay), steps) }
}

/// Returns the longest time that a step, and the `when` steps in it, can wait in the background.
pub(super) fn longest_wait(step: &Step) -> Micros {
    let Step::When(when) = step else { return Micros::ZERO };
    let own =
        [when.within, when.after].into_iter().flatten().fold(Micros::ZERO, |sum, Span(span)| sum + span);
    own + when.steps.iter().map(longest_wait).max().unwrap_or(Micros::ZERO)
}

/// Returns a step that runs an operator's commands in the background, once the partition has a leader.
pub(super) fn once_led(of: TopicPartition, commands: Vec<Step>) -> Step {
    when(has_leader(of), PATIENCE, commands)
}

/// Returns whether a step satisfies `is`, or is a `when` step that has such a step.
pub(super) fn includes(step: &Step, is: fn(&Step) -> bool) -> bool {
    is(step) || matches!(step, Step::When(when) if when.steps.iter().any(|inner| includes(inner, is)))
}

pub(super) fn wipes_disk(step: &Step) -> bool {
    matches!(step, Step::Disk(disk) if disk.fault == DiskFault::Wipe)
}

/// Returns the filter for all requests of an API from one node, or from any.
pub(super) fn requests_of(api: ApiKey, from: Option<Role>) -> Messages {
    Messages { api: Some(api.name().to_owned()), from, to: None, response: false, count: None, name: None }
}

pub(super) fn disk(at: &Role, fault: DiskFault) -> Step {
    Step::Disk(DiskStep { at: at.clone(), fault })
}

/// Returns the step that flips a bit near the end of a file.
pub(super) fn flipped_bit(at: &Role, file: String) -> Step {
    disk(at, DiskFault::Rot(Rot { file, position: -2 }))
}

pub(super) fn log_dir(at: &Role, directory: &str, fault: LogDirFault) -> Step {
    Step::LogDir(LogDirStep { at: at.clone(), dir: Some(directory.to_owned()), fault })
}

/// Returns the step that gives the links between two groups of nodes their normal speed.
pub(super) fn restore_link_speed(from: Vec<Role>, to: Vec<Role>) -> Step {
    Step::SlowLink(slow_link(from, to, 1, Some(1)))
}

/// Returns links with a latency and a jitter in milliseconds, in both directions.
pub(super) fn slow_link(from: Vec<Role>, to: Vec<Role>, latency: u64, jitter: Option<u64>) -> SlowLink {
    let latency = Some(Span(millis(latency)));
    let jitter = jitter.map(|jitter| Span(millis(jitter)));
    SlowLink { from: Many(from), to: Many(to), latency, jitter, bandwidth: None, loss: None, one_way: false }
}

pub(super) fn heal_links(from: Vec<Role>, to: Vec<Role>) -> Step {
    Step::Heal(Link { from: Many(from), to: Many(to) })
}

pub(super) fn topic_creation(topic: &str, spec: TopicSpec) -> Step {
    Step::CreateTopic(CreateTopic { topic: topic.to_owned(), spec, refused: None })
}

pub(super) fn topic_deletion(topic: &str) -> Step {
    Step::DeleteTopic(DeleteTopic { topic: topic.to_owned(), refused: None })
}

/// Returns the step that raises a topic's number of partitions. Without an assignment, Kafka places the replicas.
pub(super) fn partition_increase(topic: &str, partitions: i32, assignment: Option<Vec<Vec<i32>>>) -> Step {
    Step::AddPartitions(AddPartitions { topic: topic.to_owned(), partitions, assignment, refused: None })
}

pub(super) fn reassignment(of: TopicPartition, replicas: Vec<i32>) -> Step {
    Step::Reassign(Table(vec![(of.to_string(), replicas)]))
}

pub(super) fn preferred_election(of: TopicPartition) -> Step {
    Step::ElectPreferred(Many(vec![Partition(of)]))
}

pub(super) fn replica_move(of: TopicPartition, at: &Role, directory: &str, throttle: Option<u64>) -> Step {
    let to = directory.to_owned();
    Step::MoveReplica(MoveReplica { of: Partition(of), at: at.clone(), to, throttle, refused: None })
}

pub(super) fn record_deletion(of: TopicPartition, before: i64) -> Step {
    Step::DeleteRecords(DeleteRecords { of: Partition(of), before, refused: None })
}

/// Returns the change of one setting. `None` removes it.
pub(super) fn one_setting(name: &str, value: Option<u64>) -> Table<Option<Setting>> {
    Table(vec![(name.to_owned(), value.map(|value| Setting(value.to_string())))])
}

pub(super) fn topic_setting(of: TopicPartition, name: &str, value: Option<u64>) -> Step {
    Step::Set(SetTopic { topic: of.topic.to_string(), settings: one_setting(name, value) })
}

/// Returns the step that changes a dynamic setting of one broker, or of all.
pub(super) fn broker_setting(broker: Option<Role>, name: &str, value: Option<u64>) -> Step {
    Step::SetBroker(SetBroker { broker, settings: one_setting(name, value), refused: None })
}

pub(super) fn feature_change(feature: &str, level: &str, way: WayWord) -> Step {
    let level = Setting(level.to_owned());
    Step::SetFeature(SetFeature { feature: feature.to_owned(), level, way, refused: None })
}

pub(super) fn subscription(member: &str, topics: Many<String>) -> Step {
    Step::Subscribe(Subscribe { by: by(member), to: Some(topics), pattern: None })
}

/// Returns the step after which a member takes some milliseconds for each record.
pub(super) fn processing(member: &str, each: u64) -> Step {
    Step::Process(Process { by: by(member), each: Some(Span(millis(each))), commits: None })
}

pub(super) fn consumption(consumer: &str, from: Many<Partition>, start: StartAt) -> Step {
    Step::Consume(Consume { by: Some(consumer.to_owned()), from, start: Some(StartWord(start)) })
}

/// Returns the step that makes a coordinator remove this member, or any member.
pub(super) fn eviction(member: Option<Role>) -> Step {
    Step::Evict(Victim { of: None, from: member, before: None, after: None, name: None })
}

pub(super) fn owner_of(transactional_id: &str) -> Victim {
    Victim { of: Some(transactional_id.to_owned()), from: None, before: None, after: None, name: None }
}
