//! CreateTopics, DeleteTopics and CreatePartitions.
//!
//! An entry that the broker's request cannot represent, such as a duplicate or an illegal name, gets its error here.
//! The other entries are sent to the broker in one request.

use super::configs::config_fields;
use super::{Translation, error_fields, topic_id};
use crate::admin::validate_topic_name;
use crate::era::{Era, Release};
use crate::error::{ErrorCode, KafkaError};
use crate::ids::{BrokerId, Topic};
use crate::messages::api_error::ApiError;
use crate::messages::complete_create_partitions::{
    CompleteCreatePartitionsRequest, CompleteCreatePartitionsResponse,
};
use crate::messages::complete_create_topics::{
    CompleteCreateTopicsRequest, CompleteCreateTopicsResponse, NewTopic,
};
use crate::messages::complete_delete_topics::{
    CompleteDeleteTopicsRequest, CompleteDeleteTopicsResponse, TopicKey,
};
use crate::messages::create_partitions::CreatePartitionsRequest;
use crate::time::Micros;
use crate::wire::Refusal;
use crate::wire::context::{Context, MOST_TOPIC_NAMES};
use crate::wire::value::Struct;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The most topics in one CreateTopics request. The response lists all settings of each topic.
const MOST_NEW_TOPICS: usize = 5_000;

/// The first DeleteTopics version that can report TOPIC_DELETION_DISABLED.
const HAS_DELETION_DISABLED: i16 = 3;

/// The error for a topic setting whose value is null.
const NULL_SETTING: &[(Release, KafkaError)] =
    &[(Release::FIRST, KafkaError::InvalidRequest), (Release::new(3, 3, 0), KafkaError::InvalidConfig)];

/// The topic entries of a request. `K` identifies a topic in the client's response. The value is the topic's key `S` in
/// the request to the broker, or the error that prevents sending the topic.
type Entries<K, S> = BTreeMap<K, Result<S, ApiError>>;

/// Translates each topic entry of a request with `translate`. A topic that occurs more than once gets an error.
fn entries<K: Ord, T, S>(
    all: impl Iterator<Item = (K, T)>,
    mut translate: impl FnMut(&K, T) -> Result<S, ApiError>,
) -> Entries<K, S> {
    let mut unique = BTreeMap::new();
    for (key, entry) in all {
        unique.entry(key).and_modify(|only| *only = None).or_insert(Some(entry));
    }
    let duplicate = || ApiError::new(KafkaError::InvalidRequest, "Duplicate topic name.");
    let translated = |(key, only): (K, Option<T>)| {
        let result = only.ok_or_else(duplicate).and_then(|entry| translate(&key, entry));
        (key, result)
    };
    unique.into_iter().map(translated).collect()
}

/// Returns the result for each topic of a request: the error from its translation, else the error of the whole request,
/// else the broker's result for the topic.
fn results<K, S: Ord, R>(
    entries: Entries<K, S>,
    mut response: Result<BTreeMap<S, Result<R, ApiError>>, ApiError>,
) -> impl Iterator<Item = (K, Result<(S, R), ApiError>)> {
    entries.into_iter().map(move |(key, sent)| {
        let result = sent.and_then(|sent| {
            let all = response.as_mut().map_err(|error| error.clone())?;
            let result = all.remove(&sent).expect("a response has a result for each entry of its request")?;
            Ok((sent, result))
        });
        (key, result)
    })
}

fn by_name(request: &Struct) -> impl Iterator<Item = (Arc<str>, &Struct)> {
    request.structs("Topics").iter().map(|topic| (topic.str("Name"), topic))
}

fn timeout(request: &Struct) -> Micros {
    Micros::from_millis(request.i32("TimeoutMs").max(0).into())
}

fn broker_ids(assignment: &Struct) -> Vec<BrokerId> {
    assignment.i32s("BrokerIds").into_iter().map(BrokerId).collect()
}

fn check_memory(context: &Context<'_>) -> Result<(), ApiError> {
    let message = "Trial has reached its memory limit, and creates no partitions.";
    if context.is_memory_full() { Err(ApiError::new(KafkaError::PolicyViolation, message)) } else { Ok(()) }
}

/// Returns the topic that a request wants to change. A name that is illegal or exceeds the limit on topic names gets
/// UNKNOWN_TOPIC_OR_PARTITION, because no such topic can exist.
fn existing_topic(name: &str, context: &mut Context<'_>) -> Result<Topic, ApiError> {
    context.topic(name).map_err(|_| KafkaError::UnknownTopicOrPartition.into())
}

pub(super) fn create_topics(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let mut create = CompleteCreateTopicsRequest::default();
    (create.timeout, create.validate_only) = (timeout(request), request.bool("ValidateOnly"));
    let era = Era::of(context.release);
    let entries = entries(by_name(request), |name, entry| {
        if request.structs("Topics").len() > MOST_NEW_TOPICS {
            let message =
                format!("Trial allows at most {MOST_NEW_TOPICS} topics in one CreateTopics request.");
            return Err(ApiError::new(KafkaError::PolicyViolation, message));
        }
        validate_topic_name(name, &era)?;
        check_memory(context)?;
        let topic = context.topic(name).map_err(|error| {
            ApiError::new(error, format!("Trial allows at most {MOST_TOPIC_NAMES} different topic names."))
        })?;
        create.topics.insert(topic, new_topic(entry, context.release)?);
        Ok(topic)
    });
    Ok(Translation::forwarded(create, |response: Result<CompleteCreateTopicsResponse, _>, context| {
        let topics = results(entries, response.map(|response| response.topics)).map(|(name, result)| {
            let (topic, created) = match result {
                Ok(created) => created,
                Err(error) => return fields! { Name: name }.and(error_fields(Some(error))),
            };
            if let Some(id) = created.topic_id {
                context.learn_topic_id(topic, id);
            }
            error_fields(None).and(fields! {
                Name: name,
                TopicId: created.topic_id,
                NumPartitions: created.partitions,
                ReplicationFactor: created.replication_factor,
                Configs: created.configs.iter().map(config_fields).collect::<Vec<_>>(),
            })
        });
        fields! { Topics: topics.collect::<Vec<_>>() }
    }))
}

fn new_topic(entry: &Struct, release: Release) -> Result<NewTopic, ApiError> {
    let mut topic = NewTopic::new(entry.i32("NumPartitions"), entry.i16("ReplicationFactor"));
    for setting in entry.structs("Configs") {
        let name = setting.str("Name");
        let Some(value) = setting.nullable_str("Value") else {
            let error = release.look_up(NULL_SETTING).expect("the table has an entry for the first release");
            return Err(ApiError::new(*error, format!("Null value not supported for topic configs: {name}")));
        };
        topic.settings.insert(name.to_string(), value.to_string());
    }
    for assignment in entry.structs("Assignments") {
        let partition = assignment.i32("PartitionIndex");
        if topic.assignment.insert(partition, broker_ids(assignment)).is_some() {
            let message = format!("Found multiple manual partition assignments for partition {partition}");
            return Err(ApiError::new(KafkaError::InvalidReplicaAssignment, message));
        }
    }
    Ok(topic)
}

pub(super) fn delete_topics(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let mut delete = CompleteDeleteTopicsRequest { timeout: timeout(request), ..Default::default() };
    let names = request.strs("TopicNames").into_iter().map(|name| (Some(name), None));
    let keys = names
        .chain(request.structs("Topics").iter().map(|topic| (topic.nullable_str("Name"), topic_id(topic))));
    let entries = entries(keys.map(|key| (key, ())), |key, ()| {
        let invalid = |message: &str| Err(ApiError::new(KafkaError::InvalidRequest, message));
        let key = match key {
            (Some(name), None) => TopicKey::Name(existing_topic(name, context)?),
            (None, Some(id)) => TopicKey::Id(*id),
            (Some(_), Some(_)) => return invalid("You may not specify both topic name and topic id."),
            (None, None) => return invalid("Neither topic name nor id were specified."),
        };
        delete.topics.insert(key);
        Ok(key)
    });
    Ok(Translation::forwarded(delete, |response: Result<CompleteDeleteTopicsResponse, _>, context| {
        let all = results(entries, response.map(|response| response.topics));
        let topics = all.map(|((name, id), result)| match result {
            Ok((_, (topic, id))) => fields! { Name: topic, TopicId: id },
            Err(mut error) => {
                if error.code == ErrorCode::TOPIC_DELETION_DISABLED && context.version < HAS_DELETION_DISABLED
                {
                    error.code = KafkaError::InvalidRequest.into();
                }
                fields! { Name: name, TopicId: id }.and(error_fields(Some(error)))
            }
        });
        fields! { Responses: topics.collect::<Vec<_>>() }
    }))
}

pub(super) fn create_partitions(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let mut create = CompleteCreatePartitionsRequest::default();
    (create.timeout, create.validate_only) = (timeout(request), request.bool("ValidateOnly"));
    let entries = entries(by_name(request), |name, entry| {
        check_memory(context)?;
        let topic = existing_topic(name, context)?;
        let assignment = entry.structs("Assignments").iter().map(broker_ids).collect();
        let assignment = (!entry.is_null("Assignments")).then_some(assignment);
        create.topics.insert(topic, CreatePartitionsRequest { topic, count: entry.i32("Count"), assignment });
        Ok(topic)
    });
    Ok(Translation::forwarded(create, |response: Result<CompleteCreatePartitionsResponse, _>, _| {
        let all = results(entries, response.map(|response| response.topics));
        let topics = all.map(|(name, result)| fields! { Name: name }.and(error_fields(result.err())));
        fields! { Results: topics.collect::<Vec<_>>() }
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::OperatorError;
    use crate::ids::TopicId;
    use crate::messages::create_topics::CreateTopicsResponse;
    use crate::messages::{Request, Response};
    use crate::wire::context::{Cluster, Origin};

    /// Translates a request, and answers it with REQUEST_TIMED_OUT. Returns the broker's request, and the error codes
    /// in the response field `results`.
    fn time_out(
        translate: super::super::Translate,
        request: Struct,
        results: &str,
        cluster: &mut Cluster,
    ) -> (Request, Vec<i16>) {
        let origin =
            Origin { broker: BrokerId(1), release: Release::new(4, 0, 0), version: 6, client_id: "".into() };
        let context = &mut Context::new(origin, cluster);
        let request = request.and(fields! { TimeoutMs: -1, ValidateOnly: false });
        let Translation { mut requests, respond } = translate(&request, context).unwrap();
        let outcome = Err(OperatorError::new(KafkaError::RequestTimedOut, ""));
        let response =
            respond(vec![Response::from(CreateTopicsResponse { outcome })], context).unwrap().unwrap();
        (requests.remove(0), response.structs(results).iter().map(|result| result.i16("ErrorCode")).collect())
    }

    fn creatable(name: &str, value: Option<&str>) -> Struct {
        fields! {
            Name: name,
            NumPartitions: 1,
            ReplicationFactor: 1,
            Assignments: Vec::<Struct>::new(),
            Configs: vec![fields! { Name: "retention.ms", Value: value }],
        }
    }

    #[test]
    fn only_the_topics_that_a_request_can_represent_reach_the_broker() {
        use KafkaError::*;
        let topics =
            [("a b", Some("1")), ("null", None), ("sent", Some("1")), ("twice", None), ("twice", None)];
        let request = fields! { Topics: topics.map(|(name, value)| creatable(name, value)).to_vec() };
        let (sent, codes) = time_out(create_topics, request, "Topics", &mut Cluster::default());
        assert_eq!(
            codes,
            [InvalidTopic, InvalidConfig, RequestTimedOut, InvalidRequest].map(KafkaError::code)
        );
        let Request::CompleteCreateTopics(sent) = sent else { panic!("{sent:?}") };
        assert_eq!(sent.topics.into_keys().collect::<Vec<_>>(), [Topic::new("sent")]);
    }

    #[test]
    fn no_topic_is_created_at_the_memory_limit_or_by_too_large_a_request() {
        for (count, is_memory_full) in [(1, true), (MOST_NEW_TOPICS + 1, false)] {
            let mut cluster = Cluster::default();
            cluster.is_memory_full = is_memory_full;
            let topics: Vec<_> =
                (0..count).map(|number| creatable(&format!("t{number}"), Some("1"))).collect();
            let (_, codes) = time_out(create_topics, fields! { Topics: topics }, "Topics", &mut cluster);
            assert_eq!(codes, vec![KafkaError::PolicyViolation.code(); count]);
        }
    }

    #[test]
    fn a_topic_to_delete_has_either_a_name_or_an_id() {
        use KafkaError::*;
        let topics = [(None, 0), (None, 1), (Some("t"), 0), (Some("t"), 1)];
        let topics = topics.map(|(name, id): (Option<&str>, _)| fields! { Name: name, TopicId: TopicId(id) });
        let request = fields! { Topics: topics.to_vec(), TopicNames: Vec::<&str>::new() };
        let (_, codes) = time_out(delete_topics, request, "Responses", &mut Cluster::default());
        assert_eq!(
            codes,
            [InvalidRequest, RequestTimedOut, RequestTimedOut, InvalidRequest].map(KafkaError::code)
        );
    }
}
