//! The traffic, faults and operator actions that only `trial explore --profile load` generates:
//!
//! - Traffic peaks, in which all producers send to one partition.
//! - A machine that becomes much slower for a while.
//! - Client quotas.
//! - Throttled reassignments.
//! - Thread pool resizes and dynamic connection limits.

use super::machines;
use crate::engine::load::MachineSpec;
use crate::language::grammar::step::{Produce, SetQuota, SetTopic, Step, Throttle};
use crate::language::grammar::words::{Bandwidth, Many, Partition, Setting, Span, Table};
use crate::trials::draft::Draft;
use crate::trials::draw::Random;
use crate::trials::random_faults::fault::Fault;
use crate::trials::random_faults::table::FaultKind;
use crate::trials::shape::{READER, broker_role, millis};
use crate::trials::steps::{broker_setting, once_led, one_setting};
use crate::trials::workload::produce;
use kafka::broker::ClientQuota;
use kafka::config::{ConfigKind, ThreadConfig, ThrottleSide, default_of};
use kafka::era::Era;
use kafka::ids::TopicPartition;
use kafka::time::Micros;

/// The name of a broker setting, and a value for it.
type Value = (&'static str, u64);

/// The thread pools that a scenario resizes, each with its default size.
const POOLS: [Value; 2] = [("num.io.threads", 8), ("num.network.threads", 3)];

/// The connection limits that a scenario lowers, each with its low value.
const CONNECTION_LIMITS: [Value; 2] = [("max.connections.per.ip", 1), ("max.connection.creation.rate", 2)];

/// The additional wait at the end of a scenario with client quotas. A client that is already throttled stays throttled
/// for the rest of its throttle time, even after its quota is removed.
const THROTTLE_WAIT: Micros = Micros::from_millis(15_000);

/// Adds up to two traffic peaks and one to four faults to the generated scenario `plan`. Also adds steps to the final
/// recovery phase that remove the quotas, throttles and connection limits of these faults. `machine` is the brokers'
/// hardware without faults.
pub(super) fn add(plan: &mut Draft<'_>, random: &Random, machine: &MachineSpec) {
    for _ in 0..random.weighed(&[(0, 1), (1, 4), (2, 3)]) {
        add_peak(random, plan);
    }
    let pools = dynamic_in(plan.era, POOLS);
    let limits = dynamic_in(plan.era, CONNECTION_LIMITS);
    for _ in 0..random.between(1, 4) {
        let (of, replicas) = plan.partition(random);
        let node = broker_role(random.of(&replicas));
        let others = plan.shape.brokers_besides(&replicas);
        let lasts = millis(random.between(plan.window.millis() / 8, plan.window.millis() / 2));
        let starts = before_faults(random, plan, lasts);
        let (slowness, slow_machine) = machines::degraded(machine, random);
        let kind = random.weighed(&[
            (slowness, 6),
            (FaultKind::Quota, 3),
            (FaultKind::Reassign, if others.is_empty() { 0 } else { 4 }),
            (FaultKind::ResizePool, if pools.is_empty() { 0 } else { 3 }),
            (FaultKind::LimitConnections, if limits.is_empty() { 0 } else { 2 }),
        ]);
        plan.kinds.insert(kind);
        let operation = match kind {
            FaultKind::Quota => quota(plan, random),
            FaultKind::Reassign => {
                let mut target = replicas.clone();
                target[random.index_in(&replicas)] = random.of(&others);
                throttled_reassignment(random, of, target)
            }
            FaultKind::ResizePool => {
                let (name, size) = resized_pool(plan, random, random.of(&pools));
                let start = broker_setting(random.one_in(2).then_some(node), name, Some(size));
                Operation { start, later: None, removal: None }
            }
            FaultKind::LimitConnections => {
                let (name, limit) = random.of(&limits);
                let removal = Some(broker_setting(None, name, None));
                Operation { start: broker_setting(None, name, Some(limit)), later: removal.clone(), removal }
            }
            _ => {
                let of = (!random.one_in(4)).then_some(node);
                let fault =
                    Fault::new(machines::step(of.clone(), &slow_machine), machines::step(of, machine));
                plan.inject(fault, starts, starts + lasts);
                continue;
            }
        };
        plan.at(starts, once_led(of, vec![operation.start]));
        plan.planned.extend(operation.later.map(|step| (starts + lasts, once_led(of, vec![step]))));
        // The removal may fail, because the limit is gone already or the cluster has not recovered. The liveness checks
        // report the second case.
        let removal = operation.removal.map(|step| Step::AllowNoEffect(Box::new(step)));
        plan.cleanup.extend(removal.filter(|step| !plan.cleanup.contains(step)));
    }
    let has_quota = plan.kinds.contains(&FaultKind::Quota);
    plan.cleanup.extend(has_quota.then_some(Step::RunFor(Span(THROTTLE_WAIT))));
}

/// The commands with which an operator limits something.
struct Operation {
    start: Step,
    later: Option<Step>,
    /// The command for the final phase, after which the limit is gone.
    removal: Option<Step>,
}

/// Returns those of the broker `settings` that the Kafka release `era` has and can change without a restart.
fn dynamic_in(era: &Era, settings: [Value; 2]) -> Vec<Value> {
    let is_dynamic = |(name, _): &Value| {
        default_of(ConfigKind::Broker, era, name).is_some() && ThreadConfig::is_dynamic_in(name, era)
    };
    settings.into_iter().filter(is_dynamic).collect()
}

/// Chooses the start of something that lasts for a while: up to 4 s before the general faults, and in time to end
/// within the plan's window.
fn before_faults(random: &Random, plan: &Draft<'_>, lasts: Micros) -> Micros {
    let start = random.of(&plan.moments).millis().saturating_sub(random.up_to(4_000)).max(100);
    millis(start).min(Micros(plan.window.0 - lasts.0))
}

/// Adds a traffic peak: the producers together send at most 100 records and 60 kB to one partition, within at most 5 s.
fn add_peak(random: &Random, plan: &mut Draft<'_>) {
    let to = random.index_in(&plan.shape.partitions);
    let (records, size) = random.of(&[(100, 50), (100, 400), (60, 1_000)]);
    let lasts = millis(random.of(&[300, 2_000, 5_000])).min(plan.window);
    let at = before_faults(random, plan, lasts);
    let producers = plan.shape.producers.len().saturating_sub(plan.shape.transactional.len()).clamp(1, 4);
    let count = records / producers as u64;
    for which in 0..producers {
        let every = Some(Span(millis(lasts.millis() / count)));
        let step = Produce { count: Some(count), size: Some(size), every, ..produce(&plan.shape, which, to) };
        plan.planned.push((at, Step::Produce(step)));
    }
}

/// Sets a quota for one client or for all clients, and in half of the cases removes it later.
fn quota(plan: &Draft<'_>, random: &Random) -> Operation {
    let quotas = ClientQuota::ALL.iter().copied().filter(|quota| quota.exists_in(plan.era.release));
    let quota = random.of(&Vec::from_iter(quotas));
    let value = random.of(if quota == ClientQuota::Request { &[1, 5] } else { &[1_000, 3_000] });
    let client =
        if quota == ClientQuota::Fetch { READER.to_owned() } else { random.of(&plan.shape.producers).0 };
    let own_id = plan.cluster.clients.get(&client).and_then(|spec| spec.settings.get("client.id"));
    let common_id = plan.cluster.consumers.settings.get("client.id").filter(|_| quota == ClientQuota::Fetch);
    let id = own_id.or(common_id).map(|Setting(id)| id.trim()).filter(|id| !id.is_empty());
    let client_id = random.one_in(2).then(|| id.unwrap_or(&client).to_owned());
    let step = |value| {
        let settings = one_setting(quota.name(), value);
        Step::SetQuota(SetQuota { client_id: client_id.clone(), user: None, settings })
    };
    Operation {
        start: step(Some(value)),
        later: random.one_in(2).then(|| step(None)),
        removal: Some(step(None)),
    }
}

/// Starts a throttled reassignment. Later, the operator raises the throttle, verifies the reassignment, or does
/// nothing. The removal works even if the reassignment is in progress or a broker is down.
fn throttled_reassignment(random: &Random, of: TopicPartition, target: Vec<i32>) -> Operation {
    let throttle = |rate, reassign| Step::Throttle(Throttle { rate: Bandwidth(rate), reassign });
    let verification = Step::VerifyReassignment(Many(vec![Partition(of)]));
    let lists = ThrottleSide::ALL.map(|side| (side.replicas_setting().to_owned(), None));
    Operation {
        start: throttle(random.of(&[100, 1_000, 10_000]), Some(Table(vec![(of.to_string(), target)]))),
        later: random.of(&[Some(throttle(100_000, None)), Some(verification), None]),
        removal: Some(Step::Set(SetTopic { topic: of.topic.to_string(), settings: Table(lists.to_vec()) })),
    }
}

/// Halves or doubles a thread pool. Kafka rejects a larger change.
fn resized_pool(plan: &Draft<'_>, random: &Random, (name, default): Value) -> Value {
    let size = plan.cluster.settings.get(name).and_then(|Setting(size)| size.parse().ok()).unwrap_or(default);
    (name, if size > 4 || (size > 1 && random.in_ten(7)) { size / 2 } else { 2 * size })
}
