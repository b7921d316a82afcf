//! `committed-metadata`: the leader of the metadata quorum has every record that was ever committed.
//!
//! A record is committed when a majority has it. A candidate is elected only if its log is at least as recent as the
//! logs of a majority. The two majorities overlap.
//!
//! With a static voter set, a controller whose disk was wiped still votes. Its vote can elect a leader that lacks
//! committed records (KAFKA-14077).

use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::quorum_seen::{Leading, QuorumSeen};
use kafka::era::Release;
use kafka::raft::metadata_log::MetadataLog;

pub(crate) const INFO: Property = Property {
    name: "committed-metadata",
    claim: "the leader of the metadata quorum has every metadata record that was ever committed",
    broken: "committed metadata is lost",
    also_called: "Raft's LeaderCompleteness",
    source: "KIP-595",
    scope: "It is checked only with KRaft.",
    exceptions: Exception::ALL,
    ..Property::mechanism(PropertyIndex::committed_metadata, Release::new(3, 3, 0))
};

exceptions! {
    /// Half or more of the controllers have lost records from their disks and not recovered them. Raft then guarantees
    /// nothing.
    MajorityLostData,
}

pub fn on_leading(leading: &Leading<'_>, seen: &QuorumSeen, context: &mut Context<'_>) {
    if !leading.begins || !leading.is_newest {
        return;
    }
    let Some(missing) = seen.first_missing(leading.start, leading.batches) else { return };
    if context.excuses(Exception::MajorityLostData, seen.is_excused(context.nodes)) {
        return;
    }
    let lost = seen.committed.get(missing).expect("`missing` is an index of the committed log").base_offset;
    let last = seen.committed.last().expect("the committed log is not empty").last_offset;
    report!(context, &INFO, { partition: MetadataLog::partition(), offsets: lost..=last, node: leading.node },
        "{node} leads the quorum in epoch {epoch}, but lacks the committed records from offset {lost} to \
         {last}.",
        epoch = leading.epoch);
}
