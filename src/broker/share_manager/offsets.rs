//! DescribeShareGroupOffsets (`GroupCoordinatorService`). The broker asks the share coordinators for the start offsets,
//! and then the leaders for their end offsets. The lag is the distance between the two, less the finished records.

use super::Shares;
use super::persister::{Caller, Results};
use crate::broker::data_plane::DataPlane;
use crate::collections::{Collect, SortedMap, SortedSet};
use crate::error::ErrorCode;
use crate::ids::{LeaderEpoch, TopicPartition};
use crate::messages::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse, ShareOffset,
};
use crate::messages::share_state::StateCall;
use crate::node::{Env, ReplyTo};
use crate::share::SharePartitionKey;
use std::sync::Arc;

/// A request that waits for other brokers.
#[derive(Clone, Debug)]
pub(super) struct Describing {
    reply_to: ReplyTo,
    group: Arc<str>,
    partitions: Vec<ShareOffset>,
    /// Once the start offsets are known: the partition and the finished records of each entry that has a lag.
    lagging: Option<SortedMap<usize, (TopicPartition, i32)>>,
}

impl DataPlane {
    pub(in crate::broker) fn on_describe_share_offsets(
        &mut self,
        reply_to: ReplyTo,
        request: DescribeShareGroupOffsetsRequest,
        env: &mut Env<'_>,
    ) {
        let DescribeShareGroupOffsetsRequest { group, topics } = request;
        let topics = match topics {
            _ if !self.has_share_groups() => Err(ErrorCode::UNSUPPORTED_VERSION),
            _ if group.is_empty() => Err(ErrorCode::INVALID_GROUP_ID),
            Some(topics) => Ok(topics),
            None => self.group_coordinator().initialized_partitions(&group),
        };
        let topics = match topics {
            Ok(topics) => topics,
            Err(error) => {
                return env
                    .reply(reply_to, DescribeShareGroupOffsetsResponse { partitions: Err(error) }.into());
            }
        };
        let known = self.group_coordinator().topics();
        let mut partitions = Vec::new();
        for (topic, numbers) in topics {
            let (id, leader_epoch) = (known.get(&topic).map(|info| info.id), LeaderEpoch(0));
            let entry = |partition| ShareOffset {
                topic: topic.clone(),
                id,
                partition,
                start: None,
                leader_epoch,
                lag: None,
                error: None,
            };
            partitions.extend(numbers.into_iter().map(entry));
        }
        let keys: SortedSet<_> = partitions.iter().filter_map(|entry| key_of(&group, entry)).collect_set();
        let calls = keys.into_iter().map(|key| (key, StateCall::Summarize)).collect();
        let describing = Describing { reply_to, group, partitions, lagging: None };
        self.with_shares(env, |shares, _, _| {
            shares.persister.submit(calls, Caller::Describe(Box::new(describing)))
        });
    }
}

fn key_of(group: &Arc<str>, entry: &ShareOffset) -> Option<SharePartitionKey> {
    Some(SharePartitionKey { group: group.clone(), partition: (entry.id?, entry.partition) })
}

impl Shares {
    pub(super) fn continue_describing(
        &mut self,
        mut describing: Describing,
        results: Results,
        data: &DataPlane,
        env: &mut Env<'_>,
    ) {
        let Some(lagging) = describing.lagging else {
            let mut lagging = SortedMap::new();
            for (index, entry) in describing.partitions.iter_mut().enumerate() {
                // A partition whose state cannot be read is reported like one without a state.
                let Some(key) = key_of(&describing.group, entry) else { continue };
                let Ok(Some(state)) = &results.states[&key] else { continue };
                (entry.start, entry.leader_epoch) = (state.start, state.leader_epoch);
                let partition = self.resolve(key.partition, data).ok().filter(|_| state.start.is_some());
                lagging.extend(partition.zip(state.finished).map(|lagging| (index, lagging)));
            }
            let partitions = lagging.values().map(|(partition, _)| *partition).collect_set();
            describing.lagging = Some(lagging);
            return self
                .persister
                .list_end_offsets(partitions.into_iter(), Caller::Describe(Box::new(describing)));
        };
        for (index, (partition, finished)) in lagging {
            let (entry, end) = (&mut describing.partitions[index], results.end_offsets[&partition]);
            entry.lag = end
                .ok()
                .zip(entry.start)
                .map(|(end, start)| end.0.saturating_sub(start) - i64::from(finished));
            entry.error = end.err();
        }
        env.reply(
            describing.reply_to,
            DescribeShareGroupOffsetsResponse { partitions: Ok(describing.partitions) }.into(),
        );
    }
}
