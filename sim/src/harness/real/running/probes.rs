//! Asks a broker for the state that only its memory has, with requests that change nothing.
//!
//! A probe has a connection of its own, which no fault hits. No message is delivered while it waits, so a step that
//! follows a condition still finds the state that the probe has seen.

use super::cluster::{RealCluster, TICK};
use super::network::with_size;
use crate::harness::real::java::releases::{has_consumer_protocol, has_share_consumer};
use crate::harness::real::layout::broker_port;
use crate::host::Signal;
use kafka::collections::SortedMap;
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::{BrokerId, NodeId, Offset, TopicPartition};
use kafka::messages::ApiKey;
use kafka::time::Micros;
use kafka::transaction::TRANSACTION_STATE_TOPIC;
use kafka::transaction::records::{TransactionLogValue, read_key};
use kafka::wire::peer::{Struct, Value, read_response, write_request};
use std::sync::Arc;

/// How long a probe waits. A broker that is starting or blocked answers later.
const PATIENCE: Micros = Micros(10_000);

/// The timestamp with which ListOffsets asks for the latest offset.
const LATEST: i64 = -1;

/// The code with which a field of an ACL filter matches everything.
const ANY: i32 = 1;

const CONSUMER: i32 = -1;
/// The replica id of Kafka's verification tool, which old followers answer too.
const DEBUGGING_CONSUMER: i32 = -2;
/// The version of Fetch from which a follower answers a consumer (KIP-392).
const FETCH_FROM_FOLLOWER: i16 = 11;

/// Which replica answers a fetch without an error.
#[derive(Copy, Clone)]
enum Wants {
    AnyReplica,
    Leader,
    Epoch(i32),
}

pub(crate) struct Offsets {
    pub log_start: i64,
    pub high_watermark: i64,
    pub last_stable: i64,
}

pub(crate) struct GroupDescription {
    /// The state as Kafka names it.
    pub state: String,
    /// The id of each member.
    pub members: Vec<Arc<str>>,
    pub generation: i32,
}

impl GroupDescription {
    pub fn is_rebalancing(&self) -> bool {
        !["Empty", "Stable"].contains(&self.state.as_str())
    }
}

pub(crate) fn fields<const COUNT: usize>(all: [(&'static str, Value); COUNT]) -> Struct {
    Struct(all.into())
}

/// Returns the entry of a partition in the `topics` of a response.
fn entry_of(topics: &[Struct], partition: TopicPartition) -> Option<&Struct> {
    let topic = topics.iter().find(|topic| *topic.str("Name") == *partition.topic.name())?;
    topic.structs("Partitions").iter().find(|entry| entry.i32("PartitionIndex") == partition.partition)
}

fn is_success(entry: &&Struct) -> bool {
    entry.i16("ErrorCode") == 0
}

impl RealCluster<'_> {
    /// Sends a request in the newest version up to `highest`.
    fn ask(&mut self, broker: NodeId, api: ApiKey, highest: i16, body: &Struct) -> Option<Struct> {
        let answer = self.exchange(broker, api, highest, body);
        self.unanswered_probes += u64::from(answer.is_none() && self.accepts_clients(broker));
        answer
    }

    /// A paused broker gives its answers from before the pause.
    fn exchange(&mut self, broker: NodeId, api: ApiKey, highest: i16, body: &Struct) -> Option<Struct> {
        let version = api.newest_version(self.launcher.release(broker))?.min(highest);
        let request = write_request(api, version, "trial-probe", body).ok()?;
        let now = self.now();
        let process = self.processes.get_mut(&broker).filter(|_| self.layout.kind(broker).is_broker())?;
        if let Some((at, answer)) = process.answers.get(&request)
            && (process.is_paused || process.last_message < *at && now < *at + TICK)
        {
            return Some(answer.clone());
        }
        if process.is_paused || process.awaits_response {
            return None;
        }
        if process.connection.is_none() {
            process.connection = self.host.connect(process.id, broker_port(broker));
        }
        self.host.send(process.connection?, with_size(request.clone()));
        process.awaits_response = true;
        process.response = None;
        while self.processes.get(&broker)?.awaits_response {
            let event = self.next_event(now + PATIENCE)?;
            self.handle(event);
        }
        let answer = read_response(api, version, &self.process(broker).response.take()?).ok()?;
        self.process(broker).answers.insert(request, (now, answer.clone()));
        Some(answer)
    }

    /// Fetches from the end of the log, which returns no records.
    fn fetch(&mut self, broker: NodeId, partition: TopicPartition, wants: Wants) -> Option<Offsets> {
        let (replica, version) = match wants {
            Wants::Leader => (CONSUMER, FETCH_FROM_FOLLOWER - 1),
            Wants::AnyReplica | Wants::Epoch(_) => (DEBUGGING_CONSUMER, FETCH_FROM_FOLLOWER),
        };
        let epoch = if let Wants::Epoch(epoch) = wants { Some(epoch) } else { None };
        let log = self.log_files(broker, partition)?;
        let wanted = fields([
            ("Partition", partition.partition.into()),
            ("CurrentLeaderEpoch", epoch.into()),
            ("FetchOffset", log.end_offset().into()),
            ("PartitionMaxBytes", 1.into()),
        ]);
        let topic = fields([("Topic", partition.topic.into()), ("Partitions", vec![wanted].into())]);
        let body = fields([
            ("ReplicaId", replica.into()),
            ("IsolationLevel", 1.into()),
            ("Topics", vec![topic].into()),
        ]);
        let response = self.ask(broker, ApiKey::Fetch, version, &body)?;
        let entry =
            response.structs("Responses").first()?.structs("Partitions").first().filter(is_success)?;
        Some(Offsets {
            log_start: Some(entry.i64("LogStartOffset"))
                .filter(|start| *start >= 0)
                .unwrap_or(log.first_offset()),
            high_watermark: entry.i64("HighWatermark"),
            last_stable: entry.i64("LastStableOffset"),
        })
    }

    /// Returns the offsets of a leader or a follower.
    pub fn offsets(&mut self, broker: NodeId, partition: TopicPartition) -> Option<Offsets> {
        self.fetch(broker, partition, Wants::AnyReplica)
    }

    /// Returns the high watermark of a broker that acts as the leader.
    pub fn high_watermark(&mut self, broker: NodeId, partition: TopicPartition) -> Option<Offset> {
        let wanted = fields([("PartitionIndex", partition.partition.into()), ("Timestamp", LATEST.into())]);
        let topic = fields([("Name", partition.topic.into()), ("Partitions", vec![wanted].into())]);
        let body = fields([("ReplicaId", CONSUMER.into()), ("Topics", vec![topic].into())]);
        let response = self.ask(broker, ApiKey::ListOffsets, 1, &body)?;
        Some(Offset(entry_of(response.structs("Topics"), partition).filter(is_success)?.i64("Offset")))
    }

    /// Returns whether a broker acts as the leader.
    pub fn leads(&mut self, broker: NodeId, partition: TopicPartition) -> bool {
        self.fetch(broker, partition, Wants::Leader).is_some()
    }

    /// Returns whether a replica is in a leader epoch. Before 2.1, a fetch has no epoch, and any replica passes.
    pub fn has_epoch(&mut self, broker: NodeId, partition: TopicPartition, epoch: i32) -> bool {
        self.fetch(broker, partition, Wants::Epoch(epoch)).is_some()
    }

    /// Returns the leader in a broker's metadata cache, and its epoch if the release reports that.
    pub fn known_leader(
        &mut self,
        broker: NodeId,
        partition: TopicPartition,
    ) -> Option<(BrokerId, Option<i32>)> {
        // The request is for all topics, because an old broker would create one that it names.
        let response = self.ask(broker, ApiKey::Metadata, 7, &fields([("Topics", Value::Null)]))?;
        let entry = entry_of(response.structs("Topics"), partition)?;
        Some((BrokerId(entry.i32("LeaderId")), Some(entry.i32("LeaderEpoch")).filter(|epoch| *epoch >= 0)))
    }

    /// Returns the number of ACLs that a broker has applied.
    pub fn acl_count(&mut self, broker: NodeId) -> Option<usize> {
        let filter = fields([
            ("ResourceTypeFilter", ANY.into()),
            ("ResourceNameFilter", Value::Null),
            ("PatternTypeFilter", ANY.into()),
            ("PrincipalFilter", Value::Null),
            ("HostFilter", Value::Null),
            ("Operation", ANY.into()),
            ("PermissionType", ANY.into()),
        ]);
        let response = self.ask(broker, ApiKey::DescribeAcls, 1, &filter)?;
        Some(response.structs("Resources").iter().map(|resource| resource.structs("Acls").len()).sum())
    }

    fn coordinator(&self, group: &str) -> Option<NodeId> {
        self.leader(self.metadata.coordinator_partition(OFFSETS_TOPIC, group)?)
    }

    /// Returns `None` if the coordinator does not know the group.
    pub fn describe_group(&mut self, group: &str) -> Option<GroupDescription> {
        let coordinator = self.coordinator(group)?;
        let description = |entry: &Struct, generation| GroupDescription {
            state: entry.str("GroupState").to_string(),
            members: entry.structs("Members").iter().map(|it| it.str("MemberId")).collect(),
            generation,
        };
        let response =
            self.ask(coordinator, ApiKey::DescribeGroups, 0, &fields([("Groups", vec![group].into())]))?;
        let Some(classic) = response.structs("Groups").first().filter(is_success) else {
            // The coordinator is loading or has moved, which says nothing about the group.
            self.unanswered_probes += 1;
            return None;
        };
        if &*classic.str("GroupState") != "Dead" {
            // A group becomes empty in a generation of its own, which no response shows.
            let is_empty = &*classic.str("GroupState") == "Empty";
            return Some(description(
                classic,
                self.generations.get(group).map_or(0, |last| last + i32::from(is_empty)),
            ));
        }
        let body = fields([("GroupIds", vec![group].into())]);
        for (api, version, exists) in [
            (ApiKey::ConsumerGroupDescribe, 0, has_consumer_protocol(self.launcher.release(coordinator))),
            (ApiKey::ShareGroupDescribe, 1, has_share_consumer(self.launcher.release(coordinator))),
        ] {
            if exists
                && let Some(entry) =
                    self.ask(coordinator, api, version, &body)?.structs("Groups").first().filter(is_success)
            {
                return Some(description(entry, entry.i32("GroupEpoch")));
            }
        }
        None
    }

    /// Returns all committed offsets of a group, if its coordinator answers.
    pub fn offsets_of_group(&mut self, group: &str) -> Option<SortedMap<TopicPartition, Offset>> {
        let body = fields([("GroupId", group.into()), ("Topics", Value::Null)]);
        let response = self.ask(self.coordinator(group)?, ApiKey::OffsetFetch, 2, &body)?;
        let mut offsets = SortedMap::new();
        for topic in Some(&response).filter(is_success)?.structs("Topics") {
            for entry in topic.structs("Partitions").iter().filter(|entry| entry.i64("CommittedOffset") >= 0)
            {
                let partition = TopicPartition::new(&topic.str("Name"), entry.i32("PartitionIndex"));
                offsets.insert(partition, Offset(entry.i64("CommittedOffset")));
            }
        }
        Some(offsets)
    }

    pub fn committed(&mut self, group: &str, partition: TopicPartition) -> Option<i64> {
        self.offsets_of_group(group)?.get(&partition).map(|offset| offset.0)
    }

    /// Returns the last committed record of a transactional id in its coordinator's log.
    ///
    /// # Errors
    /// If no coordinator answers.
    pub fn transaction(&mut self, id: &str) -> Result<Option<TransactionLogValue>, &'static str> {
        const SILENT: &str = "no transaction coordinator answers";
        let partition = self.metadata.coordinator_partition(TRANSACTION_STATE_TOPIC, id).ok_or(SILENT)?;
        let coordinator = self.leader(partition).ok_or(SILENT)?;
        let end = self.offsets(coordinator, partition).ok_or(SILENT)?.high_watermark;
        let records = self.log_files(coordinator, partition).ok_or(SILENT)?.records();
        let last = records.iter().rfind(|record| {
            record.offset.0 < end
                && record.key.as_ref().and_then(|key| read_key(key).ok()?).as_deref() == Some(id)
        });
        Ok(last.and_then(|record| TransactionLogValue::read(record.value.as_ref()?).ok()))
    }

    /// Pauses a node. A broker is first asked all that a condition could want to know during the pause.
    pub fn pause(&mut self, node: NodeId, partitions: &[TopicPartition], groups: &[&str]) {
        self.process(node).answers.clear();
        for partition in partitions {
            self.offsets(node, *partition);
            self.leads(node, *partition);
            if let Some((_, Some(epoch))) = self.known_leader(node, *partition) {
                self.has_epoch(node, *partition, epoch);
            }
            for group in groups {
                if self.coordinator(group) == Some(node) {
                    self.describe_group(group);
                    self.committed(group, *partition);
                }
            }
        }
        self.signal(node, Signal::Pause);
    }
}
