//! The APIs of operators' tools: ElectLeaders, AlterPartitionReassignments, ListPartitionReassignments, DeleteRecords,
//! DescribeProducers, DescribeLogDirs and AlterReplicaLogDirs.

use super::partitions::{Layout, Requested, TOPICS, TopicKey};
use super::{Translation, default_message, error_fields, limited, without_default_message};
use crate::collections::{Collect, SharedSort, SortedMap};
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Offset, TopicPartition};
use crate::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse,
};
use crate::messages::alter_replica_log_dirs::{AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse};
use crate::messages::api_error::ApiError;
use crate::messages::delete_records::{DeleteRecordsRequest, DeleteRecordsResponse};
use crate::messages::describe_log_dirs::{DescribeLogDirsRequest, DescribeLogDirsResponse, DescribedLogDir};
use crate::messages::describe_producers::{
    ActiveProducers, DescribeProducersRequest, DescribeProducersResponse,
};
use crate::messages::elect_leaders::{ElectLeadersRequest, ElectLeadersResponse, PartitionResults};
use crate::messages::list_partition_reassignments::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
};
use crate::time::Micros;
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::value::Struct;
use std::collections::BTreeMap;

/// The field names in the requests of ListPartitionReassignments and DescribeProducers.
const INDEXES: Layout = Layout { partitions: "PartitionIndexes", ..TOPICS };

/// The partitions that a request names. `T` is the request's data for one partition.
struct Named<T> {
    /// The partitions that are sent to the broker. If the request repeats a partition, its last entry is used.
    sent: BTreeMap<TopicPartition, T>,
    /// The partitions that cannot exist, each with its topic, its number and its error.
    refused: Vec<(TopicKey, i32, ApiError)>,
}

impl Named<()> {
    fn numbers(listed: Vec<Requested>) -> Named<()> {
        Named::new(listed.into_iter().map(|requested| (requested, ())), |()| ())
    }
}

impl<T> Named<T> {
    fn new<F>(listed: impl IntoIterator<Item = (Requested, F)>, content: impl Fn(F) -> T) -> Named<T> {
        let mut named = Named { sent: BTreeMap::new(), refused: Vec::new() };
        for (requested, fields) in listed {
            match requested.partition {
                Ok(partition) => {
                    named.sent.insert(partition, content(fields));
                }
                Err(error) => named.refused.push((requested.topic, requested.number, error.into())),
            }
        }
        named
    }

    /// Builds the response's list of topics from the broker's `results` and the errors of the partitions that were not
    /// sent to the broker. `fields` builds the fields of one partition.
    fn write<R, E: Into<ApiError>>(
        self,
        layout: &Layout,
        mut results: Vec<(TopicPartition, Result<R, E>)>,
        fields: impl Fn(Result<R, ApiError>) -> Struct,
    ) -> Struct {
        results.shared_sort_by_key(|(partition, _)| *partition);
        let results = results
            .into_iter()
            .map(|(partition, result)| keyed(partition, fields(result.map_err(Into::into))));
        let refused =
            self.refused.into_iter().map(|(topic, number, error)| (topic, number, fields(Err(error))));
        layout.write(results.chain(refused))
    }

    /// Returns the error code and the partitions of a controller's response. If the controller has rejected the whole
    /// request, each partition also has that error.
    fn write_errors(
        self,
        layout: &Layout,
        response: Result<PartitionResults, ApiError>,
        adjust: fn(ApiError) -> ApiError,
    ) -> Struct {
        let fields = |result: Result<(), ApiError>| error_fields(result.err().map(adjust));
        match response {
            Ok(results) => self.write(layout, results, fields),
            Err(error) => {
                let results = self.sent.keys().map(|partition| (*partition, Err(error.clone()))).collect();
                self.write(layout, results, fields).and(fields! { ErrorCode: error.code })
            }
        }
    }
}

/// Returns a partition's fields in the form that [`Layout::write`] takes.
fn keyed(partition: TopicPartition, fields: Struct) -> (TopicKey, i32, Struct) {
    (TopicKey::Name(partition.topic.name().into()), partition.partition, fields)
}

pub(super) fn elect_leaders(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    const REQUEST: Layout = Layout { topics: "TopicPartitions", name: "Topic", ..TOPICS };
    const RESPONSE: Layout = Layout {
        topics: "ReplicaElectionResults",
        partitions: "PartitionResult",
        number: "PartitionId",
        ..REQUEST
    };
    let unclean = match request.i8("ElectionType") {
        0 => false,
        1 => true,
        other => return Err(Refusal::new(format!("ElectLeaders has the unknown election type {other}"))),
    };
    let named = Named::numbers(REQUEST.read_numbers(request, context)?);
    let partitions: Option<Vec<_>> =
        (!request.is_null(REQUEST.topics)).then(|| named.sent.keys().copied().collect());
    // A KRaft controller responds to each entry of the request, even to a repeated partition or an empty list.
    let entries = (partitions.is_some() && !context.has_zookeeper()).then(|| {
        let entry = |topic: &Struct| (topic.str(REQUEST.name), topic.i32s(REQUEST.partitions));
        request.structs(REQUEST.topics).iter().map(entry).collect::<Vec<_>>()
    });
    let request = ElectLeadersRequest { partitions, unclean };
    Ok(Translation::forwarded(request, move |response: Result<ElectLeadersResponse, _>, _| {
        let (Some(entries), Ok(response)) = (entries, &response) else {
            return named
                .write_errors(&RESPONSE, response.map(|response| response.partitions), |error| error);
        };
        let results: SortedMap<_, _> = response
            .partitions
            .iter()
            .map(|(it, result)| ((it.topic.name(), it.partition), result))
            .collect_map();
        let topics = entries.iter().map(|(name, numbers)| {
            let partitions = numbers.iter().map(|number| {
                let error = match results.get(&(&**name, *number)) {
                    Some(result) => result.as_ref().err().cloned().map(ApiError::from),
                    None => Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION.into()),
                };
                fields! { PartitionId: *number }.and(error_fields(error))
            });
            fields! { Topic: name.clone(), PartitionResult: partitions.collect::<Vec<_>>() }
        });
        fields! { ReplicaElectionResults: topics.collect::<Vec<_>>() }
    }))
}

/// Returns the top-level message of a successful response about reassignments.
fn success_message(context: &Context<'_>) -> Option<&'static str> {
    context.has_zookeeper().then_some("")
}

pub(super) fn alter_reassignments(
    request: &Struct,
    context: &mut Context<'_>,
) -> Result<Translation, Refusal> {
    const RESPONSE: Layout = Layout { topics: "Responses", ..TOPICS };
    let named: Named<Option<Vec<BrokerId>>> = Named::new(TOPICS.read(request, context)?, |partition| {
        (!partition.is_null("Replicas"))
            .then(|| partition.i32s("Replicas").into_iter().map(BrokerId).collect())
    });
    let allows_change = request.bool("AllowReplicationFactorChange");
    let request = AlterPartitionReassignmentsRequest {
        partitions: named.sent.clone(),
        allow_replication_factor_change: allows_change,
    };
    Ok(Translation::forwarded(
        request,
        move |response: Result<AlterPartitionReassignmentsResponse, ApiError>, context| {
            let adjust: fn(_) -> _ =
                if context.has_zookeeper() { |error| error } else { without_default_message };
            let message = match &response {
                Ok(_) => success_message(context).map(str::to_owned),
                Err(error) => error.message.clone(),
            };
            let partitions =
                named.write_errors(&RESPONSE, response.map(|response| response.partitions), adjust);
            partitions.and(fields! { AllowReplicationFactorChange: allows_change, ErrorMessage: message })
        },
    ))
}

pub(super) fn list_reassignments(
    request: &Struct,
    context: &mut Context<'_>,
) -> Result<Translation, Refusal> {
    let named = Named::numbers(INDEXES.read_numbers(request, context)?);
    let is_for_all = request.is_null(INDEXES.topics);
    let request = ListPartitionReassignmentsRequest::default();
    Ok(Translation::one(request, move |response: ListPartitionReassignmentsResponse, context| {
        let ongoing = match response.outcome {
            Ok(ongoing) => ongoing.into_iter(),
            Err(error) => {
                let listed = named.sent.keys().map(|partition| keyed(*partition, fields! {}));
                return TOPICS.write(listed).and(error_fields(Some(error.into())));
            }
        };
        let partitions = ongoing.filter(|one| is_for_all || named.sent.contains_key(&one.partition)).map(|one| {
            let fields = fields! { Replicas: one.replicas, AddingReplicas: one.adding, RemovingReplicas: one.removing };
            keyed(one.partition, fields)
        });
        TOPICS.write(partitions).and(fields! { ErrorMessage: success_message(context) })
    }))
}

pub(super) fn delete_records(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let named = Named::new(TOPICS.read(request, context)?, |partition| Offset(partition.i64("Offset")));
    let request = DeleteRecordsRequest {
        timeout: Micros::from_millis(request.i64("TimeoutMs")),
        partitions: named.sent.clone().into_iter().collect(),
    };
    Ok(Translation::one(request, move |response: DeleteRecordsResponse, _| {
        named.write(&TOPICS, response.partitions, |result| match result {
            Ok(low_watermark) => fields! { LowWatermark: low_watermark },
            Err(error) => fields! { LowWatermark: Offset::NONE, ErrorCode: error.code },
        })
    }))
}

pub(super) fn describe_producers(
    request: &Struct,
    context: &mut Context<'_>,
) -> Result<Translation, Refusal> {
    let named = Named::numbers(INDEXES.read_numbers(request, context)?);
    let request = DescribeProducersRequest { partitions: named.sent.keys().copied().collect() };
    Ok(Translation::one(request, move |response: DescribeProducersResponse, _| {
        let explain = |partition: TopicPartition, error: ErrorCode| {
            let message =
                default_message(error).filter(|_| response.unknown_topics.contains(&partition.topic));
            ApiError { code: error, message: message.map(str::to_owned) }
        };
        let results = response
            .partitions
            .into_iter()
            .map(|(it, result)| (it, result.map_err(|error| explain(it, error))));
        named.write(&TOPICS, results.collect(), producers)
    }))
}

fn producers(result: Result<ActiveProducers, ApiError>) -> Struct {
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
    fields! { ActiveProducers: active }.and(error_fields(result.err()))
}

pub(super) fn describe_log_dirs(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    const REQUEST: Layout = Layout { name: "Topic", ..TOPICS };
    let named = Named::numbers(REQUEST.read_numbers(request, context)?);
    let partitions = (!request.is_null(REQUEST.topics)).then(|| named.sent.into_keys().collect_btree_set());
    let described = DescribeLogDirsRequest { partitions };
    Ok(Translation::one(described, |response: DescribeLogDirsResponse, _| {
        fields! { ErrorCode: response.error, Results: response.directories.into_iter().map(log_dir).collect::<Vec<_>>() }
    }))
}

fn log_dir(directory: DescribedLogDir) -> Struct {
    let error = directory.logs.as_ref().err().copied();
    let mut logs = directory.logs.unwrap_or_default();
    logs.shared_sort_by_key(|log| log.partition);
    let logs = logs.into_iter().map(|log| {
        let fields =
            fields! { PartitionSize: log.size as i64, OffsetLag: log.offset_lag, IsFutureKey: log.is_future };
        keyed(log.partition, fields)
    });
    // Kafka reports the largest number for a volume that is too large to be measured.
    let bytes = |count: u64| i64::try_from(count).unwrap_or(i64::MAX);
    TOPICS.write(logs).and(fields! {
        ErrorCode: error,
        LogDir: directory.path,
        TotalBytes: directory.space.map(|space| bytes(space.total)),
        UsableBytes: directory.space.map(|space| bytes(space.usable)),
        IsCordoned: directory.is_cordoned,
    })
}

pub(super) fn alter_log_dirs(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let mut listed = Vec::new();
    for directory in limited(request, "Dirs")? {
        listed.extend(
            TOPICS.read_numbers(directory, context)?.into_iter().map(|one| (one, directory.str("Path"))),
        );
    }
    let named = Named::new(listed, |path| path);
    let moves = named.sent.clone().into_iter();
    let requests = moves.map(|(partition, directory)| AlterReplicaLogDirsRequest {
        partition,
        directory,
        throttle: None,
    });
    Ok(Translation::many(
        requests.map(Into::into).collect(),
        |responses: Vec<AlterReplicaLogDirsResponse>, _| {
            let result = |response: AlterReplicaLogDirsResponse| response.error.map_or(Ok(()), Err);
            let results = named.sent.keys().copied().zip(responses.into_iter().map(result)).collect();
            let layout = Layout { topics: "Results", name: "TopicName", ..TOPICS };
            named.write(
                &layout,
                results,
                |result| fields! { ErrorCode: result.err().map(|error| error.code) },
            )
        },
    ))
}
