//! Handles ListOffsets: a partition's earliest offset, latest offset, or offset for a timestamp
//! (`Partition.fetchOffsetForTimestamp`). Only the leader responds.
//!
//! For a follower, the latest offset is the log end offset. For a client it is the high watermark, or the last stable
//! offset with `read_committed`.
//!
//! Two behaviours depend on the Kafka release:
//!
//! - From 0.11.0.1 on, a `read_committed` lookup by timestamp stops at the last stable offset (rule `offset-by-time`).
//! - From 2.2 on, a new leader gives clients no latest offset until its high watermark has reached the start of its
//!   epoch (rule `end-offset`).
//!
//! Version 0 has no lookup by record timestamp. It lists segment boundaries instead.

use crate::broker::replica::partition::EpochChecks;
use crate::broker::replica::replica_manager::{Blocked, ReplicaManager};
use crate::collections::{Collect, SortedSet};
use crate::error::ErrorCode;
use crate::ids::{BrokerId, LeaderEpoch, NodeId, Offset, TopicPartition};
use crate::messages::fetch::IsolationLevel;
use crate::messages::list_offsets::{ListOffsetsRequest, ListOffsetsResponse, ListedOffset, OffsetQuery};
use crate::messages::segment_offsets::{SegmentOffsetsRequest, SegmentOffsetsResponse};
use crate::node::{Env, ReplyTo};
use crate::note::{Note, ReplicaNote};
use crate::safety::ReplicaCheck;
use crate::time::Timestamp;
use std::collections::BTreeSet;

/// The first ListOffsets version whose response contains the offset's leader epoch (KIP-320).
const CARRIES_EPOCH: i16 = 4;

impl ReplicaManager {
    /// Handles ListOffsets and sends the response.
    pub fn on_list_offsets(
        &mut self,
        reply_to: ReplyTo,
        from: NodeId,
        version: i16,
        request: ListOffsetsRequest,
        env: &mut Env<'_>,
    ) {
        if !self.is_halted() {
            self.list_offsets(reply_to, from, version, request, env);
            self.exit_if_failed(env);
        }
    }

    pub(in crate::broker) fn list_offsets(
        &mut self,
        reply_to: ReplyTo,
        from: NodeId,
        version: i16,
        request: ListOffsetsRequest,
        env: &mut Env<'_>,
    ) {
        if let Some((locked, ..)) = request.partitions.iter().find(|(tp, ..)| self.is_locked(*tp)) {
            let locked = *locked;
            return self.block(locked, Blocked::ListOffsets { reply_to, from, version, request });
        }
        let replica = request.replica;
        let committed_only = request.isolation == IsolationLevel::ReadCommitted;
        let mut partitions = Vec::with_capacity(request.partitions.len());
        let mut seen = SortedSet::new();
        let named = request.partitions.iter().map(|(tp, ..)| *tp);
        let duplicates: BTreeSet<TopicPartition> = named.filter(|tp| !seen.insert(*tp)).collect_btree_set();
        for (tp, query, epoch) in request.partitions {
            let listed = match duplicates.contains(&tp) {
                true => Err(ErrorCode::INVALID_REQUEST),
                false => self.list_offset(tp, query, epoch, (replica, committed_only), version, env),
            };
            if let Err(error) = listed {
                let note = ReplicaNote::ReadRefused { from, replica, offset: Offset::NONE, error };
                env.note(|| Note::Replica(tp, note));
            }
            partitions.push((tp, listed));
        }
        self.reply(reply_to, ListOffsetsResponse { partitions }, env);
    }

    /// Handles a client's ListOffsets request of version 0 (`Partition.legacyFetchOffsetsForTimestamp`).
    pub(in crate::broker) fn on_segment_offsets(
        &self,
        reply_to: ReplyTo,
        request: &SegmentOffsetsRequest,
        env: &mut Env<'_>,
    ) {
        let list = |tp: TopicPartition, query: OffsetQuery, most: usize| {
            let partition = self.hosted(tp)?;
            partition.serves(&self.era.rules, None, true)?;
            let boundaries = partition.log.segment_boundaries(env.wall, &*env.disk);
            let count = match query {
                OffsetQuery::Earliest => 1,
                OffsetQuery::Latest => boundaries.len(),
                // Version 0 takes any other special timestamp for a time before the first segment.
                OffsetQuery::MaxTimestamp | OffsetQuery::LatestTiered => 0,
                OffsetQuery::AtOrAfter(before) => boundaries
                    .iter()
                    .rposition(|(_, modified)| *modified <= before)
                    .map_or(0, |last| last + 1),
            };
            let mut offsets: Vec<Offset> =
                boundaries[..count].iter().rev().take(most).map(|it| it.0).collect();
            let unreadable = offsets.partition_point(|offset| *offset > partition.high_watermark);
            offsets.splice(..unreadable, (unreadable > 0).then_some(partition.high_watermark));
            Ok(offsets)
        };
        if !self.is_halted() {
            let partitions =
                request.partitions.iter().map(|&(tp, query, most)| (tp, list(tp, query, most))).collect();
            self.reply(reply_to, SegmentOffsetsResponse { partitions }, env);
        }
    }

    /// Looks up an offset for a share-partition, as for a consumer that reads uncommitted records.
    pub(in crate::broker) fn offset_for(
        &mut self,
        tp: TopicPartition,
        query: OffsetQuery,
        epoch: Option<LeaderEpoch>,
        env: &mut Env<'_>,
    ) -> Result<Offset, crate::error::ErrorCode> {
        let listed = self.list_offset(tp, query, epoch, (BrokerId::NONE, false), i16::MAX, env)?;
        Some(listed.offset).filter(|offset| offset.0 >= 0).ok_or(ErrorCode::OFFSET_NOT_AVAILABLE)
    }

    fn list_offset(
        &mut self,
        tp: TopicPartition,
        query: OffsetQuery,
        request_epoch: Option<LeaderEpoch>,
        (replica, committed_only): (BrokerId, bool),
        version: i16,
        env: &mut Env<'_>,
    ) -> Result<ListedOffset, ErrorCode> {
        let rules = &self.era.rules;
        let partition = self.hosted(tp)?;
        partition.serves_with(rules, request_epoch, true, EpochChecks::LIST_OFFSETS)?;
        let is_client = replica == BrokerId::NONE;
        let (high_watermark, log) = (partition.high_watermark, &partition.log);
        let is_limited = is_client && !matches!(query, OffsetQuery::Earliest | OffsetQuery::LatestTiered);
        let end = log.end_offset();
        let readable =
            match ReplicaCheck::ListOffsetsHighWatermark.decides(is_limited && high_watermark != end) {
                true => high_watermark,
                false => end,
            };
        let stable = (committed_only && is_limited).then(|| log.last_stable_offset(high_watermark));
        let is_lower =
            |stable: &Offset| ReplicaCheck::ListOffsetsLastStableOffset.decides(*stable < high_watermark);
        let limit = stable.filter(is_lower).unwrap_or(readable);
        let known = match partition.leader() {
            Some(leader) if is_client => rules.end_offset.known(high_watermark, leader.epoch_start, version),
            _ => Ok(()),
        };
        let check_known =
            || if ReplicaCheck::ListOffsetsOfNewLeader.decides(known.is_err()) { known } else { Ok(()) };
        let listed = |offset, timestamp, epoch: Option<LeaderEpoch>| ListedOffset {
            offset,
            timestamp,
            leader_epoch: epoch.filter(|_| version >= CARRIES_EPOCH),
        };
        match query {
            OffsetQuery::Latest => {
                check_known()?;
                Ok(listed(limit, Timestamp::NONE, Some(partition.leader_epoch)))
            }
            OffsetQuery::Earliest => {
                let late =
                    is_client && rules.planted.lists_a_late_start() && log.start_offset() < high_watermark;
                let start = log.start_offset() + i64::from(late);
                let epoch = log.epochs().first().filter(|entry| entry.start <= start);
                Ok(listed(start, Timestamp::NONE, epoch.map(|entry| entry.epoch)))
            }
            OffsetQuery::LatestTiered => Ok(listed(Offset::NONE, Timestamp::NONE, None)),
            OffsetQuery::AtOrAfter(_) | OffsetQuery::MaxTimestamp => {
                let limit = rules.offset_by_time.limit(readable, limit);
                let found = match query {
                    OffsetQuery::AtOrAfter(timestamp) => log.offset_for_timestamp(timestamp, &mut *env.disk),
                    _ => log.offset_of_max_timestamp(&mut *env.disk),
                };
                let found = match found {
                    Ok(found) => found.filter(|(offset, _)| *offset < limit),
                    Err(error) => return Err(self.replica_error(tp, error)),
                };
                match found {
                    Some((offset, at)) => {
                        let epoch = log.batches_from(offset).first().map(|batch| batch.epoch);
                        Ok(listed(offset, at, epoch.filter(|epoch| *epoch != LeaderEpoch::NONE)))
                    }
                    // No record was found at or after the timestamp. From Kafka 2.2 on, a new leader returns an error
                    // here while its high watermark is below the start of its epoch. A matching record may exist above
                    // that high watermark.
                    None => check_known().map(|()| listed(Offset::NONE, Timestamp::NONE, None)),
                }
            }
        }
    }
}
