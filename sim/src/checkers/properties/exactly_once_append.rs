//! `exactly-once-append`: what a producer sends once stands once in what is committed.
//!
//! A batch that is sent again after its answer was lost is the same batch: its records, its timestamps, its CRC are those
//! of the first. So two committed batches of one content are one send that was appended twice. (What an *application*
//! sends again is another send, with other timestamps: nobody can promise anything of that.)
//!
//! In force for idempotent producers, and for all if a scenario names it. An idempotent producer may have given a batch another
//! sequence number, and so another CRC, before it sent it again; as long as it waits for the answer it knows them all.

use super::history::{Change, Ghost};
use super::{Context, PropertyInfo, PropertyKind};
use crate::world::nodes::{Process, Status};
use kafka::era::Release;
use kafka::ids::Offset;
use kafka::log::partition_log::BatchInfo;

pub(in crate::checkers) const INFO: PropertyInfo = PropertyInfo {
    number: super::Place::exactly_once_append as usize,
    name: "exactly-once-append",
    claim: "a batch of a producer is at most once among the committed records",
    broken: "a batch stands twice in what is committed",
    also_called: "ExactlyOnceAppend, Jepsen's duplicate",
    kind: PropertyKind::Mechanism,
    since: Release::NEXT,
    source: "KIP-98, by default from 3.0.1 on",
    excused: "a producer without idempotence that has retries (unless a scenario puts the property in force)",
};

#[inline]
pub(in crate::checkers) fn on_change(change: &Change, ghost: &mut Ghost, context: &mut Context<'_>) {
    if !context.in_force(&INFO) {
        return;
    }
    for index in change.committed_from..ghost.committed.len() {
        let found = if context.ledger.once_for_all { problem(ghost, index) } else { None };
        let found = found.or_else(|| sent_again(ghost, index, context));
        let Some((first, second)) = found else { continue };
        let place = ghost.partition;
        context.find(&INFO, ghost, second, || {
            vec![format!(
                "{place}: what stands at offset {first} stands again at {second}: one batch, twice."
            )]
        });
    }
}

/// Where a committed batch stood before, and where it stands again.
fn problem(ghost: &mut Ghost, index: usize) -> Option<(Offset, Offset)> {
    let again = ghost.committed.get(index)?.batch;
    let first = ghost.first_committed(index, &[again.crc], |old| has_size_and_time_of(old, &again))?;
    Some((first.base_offset, again.base_offset))
}

fn has_size_and_time_of(old: &BatchInfo, again: &BatchInfo) -> bool {
    (old.size, old.max_timestamp) == (again.size, again.max_timestamp)
}

/// The same of a batch that an idempotent producer still waits for, under whatever number it was sent first.
fn sent_again(ghost: &mut Ghost, index: usize, context: &Context<'_>) -> Option<(Offset, Offset)> {
    let again = ghost.committed.get(index)?.batch;
    let producers = context.nodes.slots.iter().filter_map(|slot| match &*slot.process {
        Process::Producer(producer) if slot.status != Status::Down && producer.is_idempotent() => {
            Some(producer)
        }
        _ => None,
    });
    let partition = ghost.partition;
    let mut waiting = producers.flat_map(|producer| producer.unfinished(partition));
    let (waits, _) = waiting.find(|(batch, _)| {
        batch
            .records
            .entries()
            .iter()
            .any(|entry| (entry.header.crc, entry.size()) == (again.crc, again.size.into()))
    })?;
    let mut stood = |crcs: &[u32]| {
        let first = ghost.first_committed(index, crcs, |old| has_size_and_time_of(old, &again));
        first.map(|old| old.base_offset)
    };
    let (same, earlier) = (stood(&[again.crc]), stood(&waits.earlier_crcs));
    Some((same.into_iter().chain(earlier).min()?, again.base_offset))
}

impl Ghost {
    /// The first of the committed batches below `index` that has one of these CRCs and is the `same`.
    fn first_committed(
        &mut self,
        index: usize,
        crcs: &[u32],
        same: impl Fn(&BatchInfo) -> bool,
    ) -> Option<&BatchInfo> {
        while let Some(next) = self.committed.get(self.by_crc.next()) {
            self.by_crc.push(next.batch.crc);
        }
        let places = crcs.iter().flat_map(|crc| self.by_crc.places(*crc)).filter(|place| *place < index);
        let is_it = |place: &usize| {
            let old = self.committed.get(*place);
            old.is_some_and(|old| crcs.contains(&old.batch.crc) && same(&old.batch))
        };
        let first = places.filter(is_it).min()?;
        self.committed.get(first).map(|old| &old.batch)
    }
}
