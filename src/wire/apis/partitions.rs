//! The partition lists that the APIs for records, committed offsets and transactions have in common.

use crate::collections::{Collect, SortedMap, SortedSet};
use crate::error::ErrorCode;
use crate::ids::{BrokerId, LeaderEpoch, Topic, TopicId, TopicPartition};
use crate::log::log_manager::METADATA_TOPIC;
use crate::messages::fetch::{CurrentLeader, IsolationLevel};
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::translator::MOST_REQUESTS;
use crate::wire::value::{Struct, Value};
use std::collections::BTreeSet;
use std::sync::Arc;

/// How a request or response identifies a topic.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum TopicKey {
    Name(Arc<str>),
    Id(TopicId),
}

/// The names of the fields in which an API lists partitions.
pub(super) struct Layout {
    /// The name of the field that holds the array of topics.
    pub topics: &'static str,
    /// The name of the field that holds a topic's name.
    pub name: &'static str,
    /// The name of the field that holds a topic's array of partitions.
    pub partitions: &'static str,
    /// The name of the field that holds a partition's number.
    pub number: &'static str,
    /// The first version that identifies topics by id.
    pub has_ids: Option<i16>,
}

/// The field names that most APIs use for their partitions.
pub(super) const TOPICS: Layout = Layout {
    topics: "Topics",
    name: "Name",
    partitions: "Partitions",
    number: "PartitionIndex",
    has_ids: None,
};

/// One partition of a request.
#[derive(Clone, Debug)]
pub(super) struct Requested {
    pub topic: TopicKey,
    pub number: i32,
    /// The partition, or the error with which it is refused without asking the broker.
    pub partition: Result<TopicPartition, ErrorCode>,
}

impl Requested {
    /// Rejects the partition with UNKNOWN_TOPIC_ID if a response has shown that its topic now has a newer id. The
    /// broker gets only one id for each topic name.
    pub fn refuse_replaced_id(&mut self, context: &Context<'_>) {
        if let (Some(id), Ok(partition)) = (self.topic.id(), self.partition)
            && context.ids_of(partition.topic).last() != Some(&id)
        {
            self.partition = Err(ErrorCode::UNKNOWN_TOPIC_ID);
        }
    }
}

/// Returns the partitions that are sent to the broker.
pub(super) fn accepted(requested: &[Requested]) -> Vec<TopicPartition> {
    requested.iter().filter_map(|one| one.partition.ok()).collect()
}

/// Returns the ids by which a request names the topics of the partitions that are sent to the broker.
pub(super) fn accepted_ids(requested: &[Requested]) -> Vec<(Topic, TopicId)> {
    let mut ids: Vec<_> =
        requested.iter().filter_map(|one| Some((one.partition.ok()?.topic, one.topic.id()?))).collect();
    ids.dedup();
    ids
}

impl TopicKey {
    pub fn id(&self) -> Option<TopicId> {
        if let TopicKey::Id(id) = self { Some(*id) } else { None }
    }

    /// Returns the topic with this name or id. The metadata log is reported as an unknown topic, because clients cannot
    /// use it.
    pub fn resolve(&self, context: &mut Context<'_>) -> Result<Topic, ErrorCode> {
        match self {
            TopicKey::Id(id) => context.topic_by_id(*id),
            TopicKey::Name(name) => {
                let topic = context.topic(name).ok().filter(|topic| topic.name() != METADATA_TOPIC);
                topic.ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
            }
        }
    }
}

impl Layout {
    pub fn topic_key(&self, topic: &Struct, version: i16) -> TopicKey {
        match self.has_ids.is_some_and(|first| version >= first) {
            true => TopicKey::Id(TopicId(topic.uuid("TopicId"))),
            false => TopicKey::Name(topic.str(self.name)),
        }
    }

    /// Returns the partitions of a request in order, each with its fields.
    pub fn read<'a>(
        &self,
        request: &'a Struct,
        context: &mut Context<'_>,
    ) -> Result<Vec<(Requested, &'a Struct)>, Refusal> {
        let partitions =
            |topic: &'a Struct| topic.structs(self.partitions).iter().map(|it| (it.i32(self.number), it));
        self.read_with(request, partitions, context)
    }

    /// Returns the partitions of a request in which each topic has only an array of partition numbers. A partition that
    /// is listed several times is returned once.
    pub fn read_numbers(
        &self,
        request: &Struct,
        context: &mut Context<'_>,
    ) -> Result<Vec<Requested>, Refusal> {
        let partitions = |topic: &Struct| topic.i32s(self.partitions).into_iter().map(|number| (number, ()));
        let mut all = self.read_with(request, partitions, context)?;
        keep_last(&mut all);
        Ok(all.into_iter().map(|(one, ())| one).collect())
    }

    fn read_with<'a, T, Partitions: Iterator<Item = (i32, T)>>(
        &self,
        request: &'a Struct,
        partitions: impl Fn(&'a Struct) -> Partitions,
        context: &mut Context<'_>,
    ) -> Result<Vec<(Requested, T)>, Refusal> {
        let mut all = Vec::new();
        for fields in request.structs(self.topics) {
            let key = self.topic_key(fields, context.version);
            let topic = key.resolve(context);
            for (number, fields) in partitions(fields) {
                let partition = topic.and_then(|topic| match number {
                    0.. => Ok(TopicPartition { topic, partition: number }),
                    _ => Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
                });
                all.push((Requested { topic: key.clone(), number, partition }, fields));
            }
            if all.len() > MOST_REQUESTS {
                return Err(Refusal::new(format!("the request names more than {MOST_REQUESTS} partitions")));
            }
        }
        Ok(all)
    }

    /// Returns the response field that lists these partitions. Consecutive partitions of a topic share its entry.
    pub fn write(&self, partitions: impl IntoIterator<Item = (TopicKey, i32, Struct)>) -> Struct {
        let mut topics: Vec<(TopicKey, Vec<Struct>)> = Vec::new();
        for (key, number, mut fields) in partitions {
            fields.0.push((self.number, number.into()));
            match topics.last_mut() {
                Some((last, partitions)) if *last == key => partitions.push(fields),
                _ => topics.push((key, vec![fields])),
            }
        }
        let topic = |(key, partitions): (TopicKey, Vec<Struct>)| {
            let key = match key {
                TopicKey::Name(name) => (self.name, name.into()),
                TopicKey::Id(id) => ("TopicId", id.into()),
            };
            Struct(vec![key, (self.partitions, partitions.into())])
        };
        Struct(vec![(self.topics, Value::Structs(topics.into_iter().map(topic).collect()))])
    }

    /// Like [`Layout::write`], for a response that has only an error code for each partition, in the field `name`. The
    /// broker's `results` may be in any order.
    pub fn write_errors(
        &self,
        name: &'static str,
        requested: Vec<Requested>,
        results: Vec<(TopicPartition, Option<ErrorCode>)>,
        context: &Context<'_>,
    ) -> Struct {
        let errors: SortedMap<TopicPartition, ErrorCode> =
            results.into_iter().filter_map(|(partition, error)| Some((partition, error?))).collect_map();
        self.write(requested.into_iter().map(|one| {
            let error = one.partition.map_or_else(Some, |partition| {
                let error = *errors.get(&partition)?;
                // A commit reaches the broker without topic ids. A listed partition is unknown if its topic is deleted.
                let was_listed =
                    one.topic.id().is_some_and(|id| context.has_listed_partition(id, one.number));
                let is_deleted = was_listed && error == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
                Some(if is_deleted { ErrorCode::UNKNOWN_TOPIC_ID } else { error })
            });
            (one.topic, one.number, Struct(vec![(name, error.into())]))
        }))
    }

    /// Like [`Layout::write`], for an API whose broker responds in request order. `results` has one result for each
    /// requested partition that was sent to the broker.
    pub fn write_in_order<T>(
        &self,
        requested: Vec<Requested>,
        results: impl IntoIterator<Item = T>,
        mut fields: impl FnMut(&Requested, Result<T, ErrorCode>) -> Struct,
    ) -> Struct {
        let mut results = results.into_iter();
        self.write(requested.into_iter().map(|one| {
            let result =
                one.partition.map(|_| results.next().expect("the broker responds for every partition"));
            let fields = fields(&one, result);
            (one.topic, one.number, fields)
        }))
    }
}

/// Keeps only the last entry of a partition that is listed several times.
pub(super) fn keep_last<T>(all: &mut Vec<(Requested, T)>) {
    let mut seen = SortedSet::new();
    all.reverse();
    all.retain(|(one, _)| seen.insert(one.partition.map_err(|_| (one.topic.clone(), one.number))));
    all.reverse();
}

/// Reads a leader epoch. A negative number means that the sender knows none.
pub(super) fn leader_epoch(fields: &Struct, name: &str) -> Option<LeaderEpoch> {
    Some(fields.i32(name)).filter(|epoch| *epoch >= 0).map(LeaderEpoch)
}

/// Reads the isolation level. Returns `None` for an unknown level, which Kafka answers with UNKNOWN_SERVER_ERROR.
pub(super) fn isolation_level(request: &Struct) -> Option<IsolationLevel> {
    match request.i8("IsolationLevel") {
        0 => Some(IsolationLevel::ReadUncommitted),
        1 => Some(IsolationLevel::ReadCommitted),
        _ => None,
    }
}

/// The leaders that a response names, whose addresses the response must also contain (KIP-951).
#[derive(Default)]
pub(super) struct Leaders(BTreeSet<BrokerId>);

impl Leaders {
    /// Returns the value of a partition's field `CurrentLeader`.
    pub fn add(&mut self, current: CurrentLeader) -> Struct {
        self.0.extend(current.leader);
        fields! { LeaderId: current.leader, LeaderEpoch: current.epoch }
    }

    /// Returns the value of the field `NodeEndpoints`.
    pub fn endpoints(self, context: &Context<'_>) -> Option<Vec<Struct>> {
        let endpoint = |broker: BrokerId| {
            let (host, port) = context.address(broker);
            fields! { NodeId: broker, Host: host, Port: port, Rack: context.rack(broker) }
        };
        (!self.0.is_empty()).then(|| self.0.into_iter().map(endpoint).collect())
    }
}
