//! Takes from relayed requests and responses the state that no probe can ask for.

use super::cluster::RealCluster;
use super::network::{Message, Request};
use super::shares::SharePartition;
use kafka::collections::SortedMap;
use kafka::ids::{NodeId, TopicId};
use kafka::messages::ApiKey;
use kafka::wire::Refusal;
use kafka::wire::peer::{Struct, read_request, read_response};

fn by_partition(topics: &[Struct]) -> SortedMap<(TopicId, i32), &Struct> {
    let mut all = SortedMap::new();
    for topic in topics {
        for partition in topic.structs("Partitions") {
            all.insert((TopicId(topic.uuid("TopicId")), partition.i32("Partition")), partition);
        }
    }
    all
}

impl RealCluster<'_> {
    /// Takes a response to SaslAuthenticate, JoinGroup, ReadShareGroupState or WriteShareGroupState.
    pub(super) fn follow(&mut self, request: &Request, response: &Message) -> Result<(), Refusal> {
        let answer = read_response(request.api, request.version, &response.frame)?;
        if request.api == ApiKey::SaslAuthenticate {
            if let Some(user) = self.launcher.user(response.to).filter(|_| answer.i16("ErrorCode") != 0) {
                *self.refused_logins.entry(user).or_default() += 1;
            }
            return Ok(());
        }
        let asked = read_request(request.api, request.frame.clone())?;
        let group = asked.str("GroupId").to_string();
        if request.api == ApiKey::JoinGroup {
            if answer.i16("ErrorCode") == 0 {
                self.generations.insert(group, answer.i32("GenerationId"));
            }
            return Ok(());
        }
        let asked = by_partition(asked.structs("Topics"));
        for ((topic, number), result) in by_partition(answer.structs("Results")) {
            let key = (group.clone(), topic, number);
            if result.i16("ErrorCode") != 0 {
                continue;
            }
            if request.api == ApiKey::ReadShareGroupState {
                let stored = Some(result.i64("StartOffset")).filter(|start| *start >= 0);
                let start =
                    stored.or_else(|| self.reset_offset(&group, topic, number, response.to)).unwrap_or(0);
                let shared = self.shares.entry(key).or_insert_with(|| SharePartition::new(start));
                shared.on_read(start, result);
            } else if let (Some(shared), Some(written)) =
                (self.shares.get_mut(&key), asked.get(&(topic, number)))
            {
                shared.on_write(written);
            }
        }
        Ok(())
    }

    /// Returns where `share.auto.offset.reset` lets a leader begin that has found no stored start offset. No message
    /// has that offset until the leader's first write.
    fn reset_offset(&self, group: &str, topic: TopicId, number: i32, leader: NodeId) -> Option<i64> {
        let mut partitions = self.metadata.partitions().into_iter();
        let partition =
            partitions.find(|one| one.partition == number && self.metadata.topic_id(*one) == Some(topic))?;
        let log = self.log_files(leader, partition)?;
        let is_earliest = self.metadata.has_group_setting(group, "share.auto.offset.reset", "earliest");
        Some(if is_earliest { log.first_offset() } else { log.end_offset() })
    }
}
