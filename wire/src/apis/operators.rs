//! The APIs of operators' tools: ElectLeaders, AlterPartitionReassignments, ListPartitionReassignments, DeleteRecords,
//! DescribeProducers, DescribeLogDirs and DescribeAcls.

use super::Translation;
use crate::Refusal;
use crate::context::Context;
use crate::value::{Struct, Value};
use kafka::command::OperatorError;
use kafka::error::KafkaError;
use kafka::ids::{BrokerId, Offset, TopicPartition};
use kafka::messages::Response;
use kafka::messages::complete_alter_partition_reassignments::CompleteAlterPartitionReassignmentsRequest;
use kafka::messages::complete_describe_producers::{
    ActiveProducers, CompleteDescribeProducersRequest, CompleteDescribeProducersResponse,
};
use kafka::messages::complete_elect_leaders::CompleteElectLeadersRequest;
use kafka::messages::delete_records::{DeleteRecordsRequest, DeleteRecordsResponse};
use kafka::messages::describe_acls::{DescribeAclsRequest, DescribeAclsResponse};
use kafka::messages::describe_log_dirs::{DescribeLogDirsRequest, DescribeLogDirsResponse, DescribedLogDir};
use kafka::messages::list_partition_reassignments::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
};
use kafka::time::Micros;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The partitions that a request names, each with a value of the type `T`.
struct NamedPartitions<T> {
    /// The partitions whose topic can exist. If the request repeats a partition, the last value counts.
    legal: BTreeMap<TopicPartition, T>,
    /// The names that no topic can have, each with its partition numbers.
    illegal: Vec<(Arc<str>, Vec<i32>)>,
}

impl<T> NamedPartitions<T> {
    /// Reads an array of topics. `name` is the field with a topic's name, and `partitions` reads a topic's partitions.
    fn read(
        topics: &[Struct],
        name: &str,
        context: &mut Context<'_>,
        partitions: impl Fn(&Struct) -> Vec<(i32, T)>,
    ) -> Self {
        let mut named = NamedPartitions { legal: BTreeMap::new(), illegal: Vec::new() };
        for fields in topics {
            let (name, partitions) = (fields.str(name), partitions(fields).into_iter());
            match context.topic(&name) {
                Ok(topic) => named.legal.extend(
                    partitions.map(|(partition, value)| (TopicPartition { topic, partition }, value)),
                ),
                Err(_) => named.illegal.push((name, partitions.map(|(partition, _)| partition).collect())),
            }
        }
        named
    }

    /// Builds a response's array of topics from the broker's `results`, and the result `unknown` for each partition with
    /// an illegal topic name. `fields` builds the struct of one partition.
    fn respond<R: Clone>(
        self,
        names: TopicFields,
        results: Vec<(TopicPartition, R)>,
        unknown: R,
        fields: impl Fn(i32, R) -> Struct,
    ) -> Vec<Struct> {
        let results = results.into_iter().map(|(named, result)| (named, fields(named.partition, result)));
        let mut topics = by_topic(names, results);
        for (name, partitions) in self.illegal {
            let partitions = partitions.into_iter().map(|partition| fields(partition, unknown.clone()));
            topics.push(topic(names, name.into(), partitions.collect()));
        }
        topics
    }

    /// Returns the same error for each partition whose topic can exist.
    fn all_refused(&self, error: &OperatorError) -> Vec<(TopicPartition, Result<(), OperatorError>)> {
        self.legal.keys().map(|partition| (*partition, Err(error.clone()))).collect()
    }
}

impl NamedPartitions<()> {
    /// Reads an array of topics in which the field `partitions` is an array of partition numbers.
    fn read_numbers(topics: &[Struct], (name, partitions): TopicFields, context: &mut Context<'_>) -> Self {
        let numbers =
            |topic: &Struct| topic.i32s(partitions).into_iter().map(|number| (number, ())).collect();
        NamedPartitions::read(topics, name, context, numbers)
    }
}

/// The names of the two fields of a topic's struct: its name and its partitions.
type TopicFields = (&'static str, &'static str);

/// The field names that most APIs use for a topic.
const NAME_AND_PARTITIONS: TopicFields = ("Name", "Partitions");

fn topic(names: TopicFields, name: Value, partitions: Vec<Struct>) -> Struct {
    Struct(vec![(names.0, name), (names.1, partitions.into())])
}

/// Groups the structs of partitions into one struct for each topic.
fn by_topic(names: TopicFields, partitions: impl Iterator<Item = (TopicPartition, Struct)>) -> Vec<Struct> {
    let mut topics: BTreeMap<&str, Vec<Struct>> = BTreeMap::new();
    for (partition, fields) in partitions {
        topics.entry(partition.topic.name()).or_default().push(fields);
    }
    topics.into_iter().map(|(name, partitions)| topic(names, name.into(), partitions)).collect()
}

fn error_fields(error: Option<OperatorError>) -> Struct {
    fields! { ErrorCode: error.as_ref().map(|error| error.error), ErrorMessage: error.map(|error| error.message) }
}

fn unknown_partition() -> Result<(), OperatorError> {
    Err(OperatorError::new(KafkaError::UnknownTopicOrPartition, "The partition does not exist."))
}

/// Returns the error of a response with which a controller rejects a whole request, such as NOT_CONTROLLER.
fn refusal(response: &Response) -> &OperatorError {
    response.refusal().expect("a response without results for partitions has an error")
}

pub(super) fn elect_leaders(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let unclean = match request.i8("ElectionType") {
        0 => false,
        1 => true,
        other => return Err(Refusal::new(format!("ElectLeaders has the unknown election type {other}"))),
    };
    let named =
        NamedPartitions::read_numbers(request.structs("TopicPartitions"), ("Topic", "Partitions"), context);
    let partitions = (!request.is_null("TopicPartitions")).then(|| named.legal.keys().copied().collect());
    Ok(Translation::one(
        CompleteElectLeadersRequest::new(partitions, unclean),
        move |response: Response, _| {
            let (error, results) = match response {
                Response::CompleteElectLeaders(response) => (None, response.partitions),
                refused => (Some(refusal(&refused).error), named.all_refused(refusal(&refused))),
            };
            let topics = named.respond(
                ("Topic", "PartitionResult"),
                results,
                unknown_partition(),
                |number, result| fields! { PartitionId: number }.and(error_fields(result.err())),
            );
            fields! { ErrorCode: error, ReplicaElectionResults: topics }
        },
    ))
}

pub(super) fn alter_reassignments(
    request: &Struct,
    context: &mut Context<'_>,
) -> Result<Translation, Refusal> {
    let target = |partition: &Struct| -> (i32, Option<Vec<BrokerId>>) {
        let replicas = partition.i32s("Replicas").into_iter().map(BrokerId).collect();
        (partition.i32("PartitionIndex"), (!partition.is_null("Replicas")).then_some(replicas))
    };
    let targets = |topic: &Struct| topic.structs("Partitions").iter().map(target).collect();
    let named = NamedPartitions::read(request.structs("Topics"), "Name", context, targets);
    let allows_change = request.bool("AllowReplicationFactorChange");
    let request = CompleteAlterPartitionReassignmentsRequest::new(named.legal.clone(), allows_change);
    Ok(Translation::one(request, move |response: Response, _| {
        let (error, results) = match response {
            Response::CompleteAlterPartitionReassignments(response) => (None, response.partitions),
            refused => (Some(refusal(&refused).clone()), named.all_refused(refusal(&refused))),
        };
        let topics = named.respond(NAME_AND_PARTITIONS, results, unknown_partition(), |number, result| {
            fields! { PartitionIndex: number }.and(error_fields(result.err()))
        });
        fields! { AllowReplicationFactorChange: allows_change, Responses: topics }.and(error_fields(error))
    }))
}

pub(super) fn list_reassignments(
    request: &Struct,
    context: &mut Context<'_>,
) -> Result<Translation, Refusal> {
    let named =
        NamedPartitions::read_numbers(request.structs("Topics"), ("Name", "PartitionIndexes"), context);
    let is_for_all = request.is_null("Topics");
    let request = ListPartitionReassignmentsRequest::default();
    Ok(Translation::one(request, move |response: ListPartitionReassignmentsResponse, _| {
        let ongoing = match response.outcome {
            Ok(ongoing) => ongoing.into_iter(),
            Err(error) => return error_fields(Some(error)),
        };
        let partitions =
            ongoing.filter(|one| is_for_all || named.legal.contains_key(&one.partition)).map(|one| {
                let fields = fields! {
                    PartitionIndex: one.partition.partition,
                    Replicas: one.replicas,
                    AddingReplicas: one.adding,
                    RemovingReplicas: one.removing,
                };
                (one.partition, fields)
            });
        fields! { Topics: by_topic(NAME_AND_PARTITIONS, partitions) }.and(error_fields(None))
    }))
}

pub(super) fn delete_records(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let offset = |partition: &Struct| (partition.i32("PartitionIndex"), Offset(partition.i64("Offset")));
    let offsets = |topic: &Struct| topic.structs("Partitions").iter().map(offset).collect();
    let named = NamedPartitions::read(request.structs("Topics"), "Name", context, offsets);
    let request = DeleteRecordsRequest {
        timeout: Micros::from_millis(request.i64("TimeoutMs")),
        partitions: named.legal.iter().map(|(partition, offset)| (*partition, *offset)).collect(),
    };
    Ok(Translation::one(request, move |response: DeleteRecordsResponse, _| {
        let unknown = Err(KafkaError::UnknownTopicOrPartition);
        let topics = named.respond(NAME_AND_PARTITIONS, response.partitions, unknown, |number, result| {
            fields! { PartitionIndex: number, LowWatermark: result.unwrap_or(Offset::NONE), ErrorCode: result.err() }
        });
        fields! { Topics: topics }
    }))
}

pub(super) fn describe_producers(
    request: &Struct,
    context: &mut Context<'_>,
) -> Result<Translation, Refusal> {
    let named =
        NamedPartitions::read_numbers(request.structs("Topics"), ("Name", "PartitionIndexes"), context);
    let request = CompleteDescribeProducersRequest::new(named.legal.keys().copied().collect());
    Ok(Translation::one(request, move |response: CompleteDescribeProducersResponse, _| {
        let unknown = Err(KafkaError::InvalidTopic);
        fields! { Topics: named.respond(NAME_AND_PARTITIONS, response.partitions, unknown, producers) }
    }))
}

fn producers(partition: i32, result: Result<ActiveProducers, KafkaError>) -> Struct {
    let active = result.iter().flatten().map(|(state, last_timestamp)| {
        fields! {
            ProducerId: state.producer.0,
            ProducerEpoch: state.producer.1,
            LastSequence: state.last_sequence,
            LastTimestamp: last_timestamp.0,
            CoordinatorEpoch: state.coordinator_epoch,
            CurrentTxnStartOffset: state.transaction,
        }
    });
    let active: Vec<Struct> = active.collect();
    fields! { PartitionIndex: partition, ErrorCode: result.err(), ActiveProducers: active }
}

pub(super) fn describe_log_dirs(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let named = NamedPartitions::read_numbers(request.structs("Topics"), ("Topic", "Partitions"), context);
    let mut described = DescribeLogDirsRequest::default();
    described.partitions = (!request.is_null("Topics")).then(|| named.legal.into_keys().collect());
    Ok(Translation::one(described, |response: DescribeLogDirsResponse, _| {
        fields! { Results: response.directories.into_iter().map(log_dir).collect::<Vec<_>>() }
    }))
}

fn log_dir(directory: DescribedLogDir) -> Struct {
    let logs = directory.logs.iter().flatten().map(|log| {
        let fields = fields! {
            PartitionIndex: log.partition.partition,
            PartitionSize: log.size as i64,
            OffsetLag: log.offset_lag,
            IsFutureKey: log.is_future,
        };
        (log.partition, fields)
    });
    let topics = by_topic(NAME_AND_PARTITIONS, logs);
    fields! { ErrorCode: directory.logs.err(), LogDir: directory.path, Topics: topics, IsCordoned: directory.is_cordoned }
}

pub(super) fn describe_acls(_: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    Ok(Translation::one(DescribeAclsRequest::default(), |response: DescribeAclsResponse, _| {
        fields! { ErrorCode: response.error, ErrorMessage: response.message }
    }))
}
