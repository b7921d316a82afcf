//! OffsetForLeaderEpoch: every client asks as a consumer, whatever replica id it sends.

use super::Translation;
use super::partitions::{Layout, Requested, leader_epoch};
use crate::ids::{BrokerId, LeaderEpoch};
use crate::messages::offsets_for_leader_epoch::{
    EpochQuestion, OffsetsForLeaderEpochRequest, OffsetsForLeaderEpochResponse,
};
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::value::Struct;

const LAYOUT: Layout =
    Layout { topics: "Topics", name: "Topic", partitions: "Partitions", number: "Partition", has_ids: None };

pub(super) fn translate(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let listed = LAYOUT.read(request, context)?;
    let question = |(one, fields): &(Requested, &Struct)| {
        Some(EpochQuestion {
            partition: one.partition.ok()?,
            current_leader_epoch: leader_epoch(fields, "CurrentLeaderEpoch"),
            leader_epoch: LeaderEpoch(fields.i32("LeaderEpoch")),
        })
    };
    let partitions = listed.iter().filter_map(question).collect();
    let requested = listed.into_iter().map(|(one, _)| one).collect();
    let request = OffsetsForLeaderEpochRequest { replica: BrokerId::NONE, partitions };
    Ok(Translation::one(request, |response: OffsetsForLeaderEpochResponse, _| {
        LAYOUT.write_in_order(requested, response.partitions, |_, result| {
            match result.and_then(|(_, end)| end) {
                Ok(end) => fields! { LeaderEpoch: end.leader_epoch, EndOffset: end.end_offset },
                Err(error) => fields! { ErrorCode: error },
            }
        })
    }))
}
