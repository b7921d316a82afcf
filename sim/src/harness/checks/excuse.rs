//! Decides whether a guarantee that Kafka has broken may have caused what happened to one record.

use super::finding::{Breach, Finding};
use super::records::Records;
use crate::harness::run_history::audit::{Audit, LostRecord, ViolationEntry};
use crate::harness::run_history::{ClusterHistory, Entry, State};
use kafka::collections::{SortedMap, SortedSet};
use kafka::coordinator::is_internal;
use kafka::time::Time;
use simulator::causes::failure::Failure;
use simulator::checkers::findings::PropertyClass;
use simulator::checkers::properties::list::class_of;
use simulator::language::grammar::file::DeclaredLoss;

/// The places of something, by topic and partition.
type Offsets<'a> = SortedMap<(&'a str, i32), SortedSet<i64>>;

/// The records that Kafka's own failures have affected.
#[derive(Default)]
pub(super) struct Damage<'a> {
    /// The topic and the id of each acknowledged record that Kafka has lost by its own fault.
    lost_ids: SortedSet<(&'a str, &'a str)>,
    /// In a system, an id may pass through topics that no expectation names, so its loss in any topic counts.
    lost_anywhere: SortedSet<&'a str>,
    /// The places of those records. A consumer that has read one skips the record that gets its offset next.
    lost: Offsets<'a>,
    misread: Offsets<'a>,
    miswritten: Offsets<'a>,
    /// When the state of a coordinator went wrong. It has the committed offsets, and the outcomes of transactions.
    coordinator_failures: Vec<Time>,
}

/// Returns whether Kafka is to blame for a loss, and not the settings of the application or its client library.
fn is_lost_by_kafka(lost: &LostRecord) -> bool {
    !lost.has_reused_sequence && lost.allowed_by.is_none_or(|by| by == DeclaredLoss::PowerLoss.name())
}

impl<'a> Damage<'a> {
    pub fn of(cluster: &'a ClusterHistory) -> Damage<'a> {
        let mut damage = Damage::default();
        let Audit { records, violations, .. } = &cluster.audit;
        for lost in records.lost.iter().filter(|lost| is_lost_by_kafka(lost)) {
            damage.lost_ids.extend(lost.id.as_deref().map(|id| (lost.topic.as_str(), id)));
            damage.lost.entry((&lost.topic, lost.partition)).or_default().extend(lost.offset);
        }
        if cluster.service.as_ref().is_some_and(|service| service.plan.is_system()) {
            damage.lost_anywhere = damage.lost_ids.iter().map(|(_, id)| *id).collect();
        }
        for violation in violations {
            if cluster.kafka_failures.contains(&Failure::Violates(violation.property)) {
                damage.add(violation);
            }
        }
        damage
    }

    fn add(&mut self, violation: &'a ViolationEntry) {
        // An internal topic has the state of a coordinator, whichever property it violates.
        let class = if is_internal(&violation.topic) {
            PropertyClass::CoordinatorState
        } else {
            class_of(violation.property).expect("a violation names a property")
        };
        let partition = (violation.topic.as_str(), violation.partition);
        match class {
            PropertyClass::Reads => {
                self.misread.entry(partition).or_default().insert(violation.offset);
            }
            PropertyClass::Writes => {
                self.miswritten.entry(partition).or_default().insert(violation.offset);
            }
            PropertyClass::CoordinatorState => self.coordinator_failures.push(Time(violation.at_ms * 1000)),
            PropertyClass::Cluster => {}
        }
    }

    /// Returns whether Kafka has lost the record with this id in a topic.
    pub fn has_lost(&self, topic: &str, id: &str) -> bool {
        self.lost_ids.contains(&(topic, id))
    }

    /// Returns whether a consumer may not have received the record at an offset, or has received it wrongly.
    pub fn has_hidden(&self, partition: (&str, i32), offset: i64) -> bool {
        let has_it = |all: &Offsets<'_>| all.get(&partition).is_some_and(|offsets| offsets.contains(&offset));
        has_it(&self.lost) || has_it(&self.misread)
    }

    /// Returns whether a broker has given a consumer any wrong batch.
    pub fn has_misread(&self) -> bool {
        !self.misread.is_empty()
    }

    /// Returns whether Kafka has broken no guarantee for any record.
    pub fn is_empty(&self) -> bool {
        self.lost.is_empty()
            && self.misread.is_empty()
            && self.miswritten.is_empty()
            && self.coordinator_failures.is_empty()
    }

    /// Returns whether the damage may have caused a finding among `records`.
    pub fn explains(&self, finding: &Finding, records: &Records<'_>) -> bool {
        let inputs = records.inputs.get(&*finding.id).map_or(&[][..], Vec::as_slice);
        let mut outputs = records.outputs_of(&finding.id).to_vec();
        if let Breach::Overtaken { by, .. } = &finding.breach {
            outputs.extend(records.outputs_of(by));
        }
        let is_misread = |entry: &&Entry| is_in_batch(&self.misread, entry) || is_at(&self.lost, entry);
        let mut topics = finding.outputs.iter().filter_map(|output| output.topic());
        topics.any(|topic| self.has_lost(topic.name(), &finding.id))
            || self.lost_anywhere.contains(&*finding.id)
            || outputs.iter().any(|entry| entry.state == State::Lost && is_at(&self.lost, entry))
            || inputs.iter().any(is_misread)
            || outputs.iter().any(|entry| is_in_batch(&self.miswritten, entry))
            || self.coordinator_failures.iter().any(|at| was_in_progress(&finding.breach, &outputs, *at))
    }
}

fn is_at(all: &Offsets<'_>, entry: &Entry) -> bool {
    let Some((partition, offset)) = entry.position.place() else { return false };
    all.get(&(partition.topic.name(), partition.partition)).is_some_and(|offsets| offsets.contains(&offset.0))
}

/// Returns whether one of the offsets is in the batch of an entry, at the entry or before it.
fn is_in_batch(all: &Offsets<'_>, entry: &Entry) -> bool {
    let Some(((partition, offset), record)) = entry.position.place().zip(entry.in_kafka) else {
        return false;
    };
    let (base_offset, _) = record.batch;
    let offsets = all.get(&(partition.topic.name(), partition.partition));
    offsets.is_some_and(|offsets| offsets.range(base_offset.0..=offset.0).next().is_some())
}

/// Returns whether a coordinator that lost its state at the time `at` may have caused a breach. It can make a group
/// repeat what it had finished, and can abort or forget a transaction that had begun.
fn was_in_progress(breach: &Breach, outputs: &[&Entry], at: Time) -> bool {
    let is_unfinished = |entry: &&Entry| {
        entry.in_kafka.is_some_and(|record| record.replicated_at <= at)
            && (entry.state == State::Open || entry.state == State::Aborted && entry.at >= at)
    };
    match breach {
        Breach::Missing { .. } => outputs.iter().any(is_unfinished),
        _ => outputs.iter().any(|entry| entry.at <= at) && outputs.iter().any(|entry| entry.at >= at),
    }
}
