//! What a plan checks beyond the recovery of its own clients: that accepted operations finish, that consumers are
//! members, and that new producers can write.

use super::draft::Draft;
use super::draw::Random;
use super::network::concerns_addresses;
use super::shape::set;
use super::steps::by;
use super::workload::produce_as;
use crate::checkers::properties::protocols;
use crate::language::grammar::cluster::ClientSpec;
use crate::language::grammar::step::{Produce, RecordValue, Step};
use kafka::config::{ConfigKind, default_of};
use kafka::era::Release;
use kafka::ids::TopicPartition;

/// The timeouts of the new producers in milliseconds. No plan lasts longer.
const LONGEST: u64 = 900_000;

pub(super) fn add(plan: &mut Draft<'_>, random: &Random) {
    plan.liveness.extend(["operations-finish", "members-join"].map(str::to_owned));
    plan.liveness.extend(plan.has_quorum().then(|| "eligible-completeness".to_owned()));
    // The user's settings can make any request fail. Earlier releases answer several races with UNKNOWN_SERVER_ERROR.
    if !plan.is_generated {
        return;
    }
    if plan.era.release.is_in(&[(Release::new(3, 9, 0), Release::NEXT)]) {
        plan.liveness.push("expected-errors".to_owned());
    }
    if plan.episodes.is_some() {
        plan.liveness.push("complete-read".to_owned());
        plan.liveness.extend(protocols::ALL.map(|info| info.name.to_owned()));
    }
    let keeps_topics = !plan.has_step(|step| matches!(step, Step::DeleteTopic(_)));
    // A fixed assignor also assigns the partitions of a deleted topic, and a commit for those never succeeds.
    if !keeps_topics && plan.cluster.clients.0.iter().any(|(_, spec)| spec.assignor.is_some()) {
        plan.unchecked.extend(["consumers-arrive", "group-converges", "consumer-progress", "members-join"]);
    }
    let can_wait = default_of(ConfigKind::Producer, plan.era, "delivery.timeout.ms").is_some();
    // A client that has lost a broker is behind only if another producer still writes there.
    let is_wanted = random.one_in(4) || plan.has_step(concerns_addresses);
    if !is_wanted || !keeps_topics || !can_wait {
        return;
    }
    plan.liveness.push("writes-succeed".to_owned());
    let (partition, _) = random.of(&plan.shape.partitions);
    add_producer(plan, partition);
}

/// Adds an idempotent producer that writes one record once the faults have ended, in a transaction if others do.
fn add_producer(plan: &mut Draft<'_>, partition: TopicPartition) {
    const NAME: &str = "producer-20";
    let mut spec = ClientSpec::default();
    set(&mut spec.settings, "acks", "all");
    set(&mut spec.settings, "enable.idempotence", true);
    set(&mut spec.settings, "request.timeout.ms", 3_000);
    set(&mut spec.settings, "delivery.timeout.ms", LONGEST);
    set(&mut spec.settings, "max.block.ms", LONGEST);
    let write = Step::Produce(Produce {
        // A compacted topic refuses a record without a key.
        key: Some("final".to_owned()),
        value: Some(RecordValue::Text("final".to_owned())),
        ..produce_as(NAME, partition)
    });
    if !plan.shape.transactional.is_empty() {
        set(&mut spec.settings, "transactional.id", "final");
        set(&mut spec.settings, "transaction.timeout.ms", LONGEST);
        plan.cleanup.extend([Step::Init(by(NAME)), Step::Begin(by(NAME)), write, Step::Commit(by(NAME))]);
    } else {
        plan.cleanup.push(write);
    }
    plan.add_client(NAME, spec);
}
