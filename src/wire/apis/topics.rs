//! CreateTopics, DeleteTopics and CreatePartitions.
//!
//! An entry that the broker's request cannot represent, such as a duplicate or an illegal name, gets its error here.
//! The other entries are sent to the broker in one request.

use super::configs::{check_class, config_fields};
use super::{Translation, default_message, error_fields, topic_id, without_default_message};
use crate::admin::new_topic::check_before_name;
use crate::admin::validate_topic_name;
use crate::collections::{Collect, SortedMap, SortedSet};
use crate::config::ConfigKind;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Topic, TopicId};
use crate::messages::api_error::ApiError;
use crate::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsResponse, NewPartitions};
use crate::messages::create_topics::{CreateTopicsRequest, CreateTopicsResponse, NewTopic};
use crate::messages::delete_topics::{DeleteTopicsRequest, DeleteTopicsResponse, TopicKey};
use crate::time::Micros;
use crate::wire::context::{Context, MOST_TOPIC_NAMES};
use crate::wire::value::Struct;
use crate::wire::{MOST_REQUESTS, Refusal};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The most topics in one CreateTopics request. The response lists all settings of each topic.
const MOST_NEW_TOPICS: usize = 5_000;

/// The message with which a KRaft controller rejects a topic that a request names twice.
const DUPLICATE_NAME: &str = "Duplicate topic name.";

/// The first DeleteTopics version that can report TOPIC_DELETION_DISABLED.
const HAS_DELETION_DISABLED: i16 = 3;

/// The topic entries of a request. `K` identifies a topic in the client's response. The value is the topic's key `S` in
/// the request to the broker, or the error that prevents sending the topic.
type Entries<K, S> = SortedMap<K, Result<S, ApiError>>;

/// Translates each topic entry of a request with `translate`. A topic that occurs more than once gets
/// INVALID_REQUEST, with the message that `duplicate` returns.
fn entries<K: Ord, T, S>(
    all: impl Iterator<Item = (K, T)>,
    duplicate: impl Fn(&K) -> &'static str,
    mut translate: impl FnMut(&K, T) -> Result<S, ApiError>,
) -> Entries<K, S> {
    let mut unique = SortedMap::new();
    for (key, entry) in all {
        unique.entry(key).and_modify(|only| *only = None).or_insert(Some(entry));
    }
    let translated = |(key, only): (K, Option<T>)| {
        let result = only.ok_or_else(|| invalid(duplicate(&key))).and_then(|entry| translate(&key, entry));
        (key, result)
    };
    unique.into_iter().map(translated).collect_map()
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

fn invalid(message: &str) -> ApiError {
    ApiError::new(ErrorCode::INVALID_REQUEST, message)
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

/// Returns the topic that a request wants to change. A name that is illegal or exceeds the limit on topic names gets
/// UNKNOWN_TOPIC_OR_PARTITION, because no such topic can exist.
fn existing_topic(name: &str, context: &mut Context<'_>) -> Result<Topic, ApiError> {
    context.topic(name).map_err(|_| ErrorCode::UNKNOWN_TOPIC_OR_PARTITION.into())
}

pub(super) fn create_topics(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let mut create = CreateTopicsRequest::default();
    (create.timeout, create.validate_only) = (timeout(request), request.bool("ValidateOnly"));
    let era = Arc::clone(&context.era);
    let duplicate =
        if context.has_zookeeper() { "Found multiple entries for this topic." } else { DUPLICATE_NAME };
    let repeated = repeated_names(request, context);
    let entries = entries(
        by_name(request),
        |_| duplicate,
        |name, entry| {
            if request.structs("Topics").len() > MOST_NEW_TOPICS {
                let message =
                    format!("Trial allows at most {MOST_NEW_TOPICS} topics in one CreateTopics request.");
                return Err(ApiError::new(ErrorCode::POLICY_VIOLATION, message));
            }
            let new = new_topic(entry, context);
            if let Err(illegal) = validate_topic_name(name, &era) {
                if context.has_zookeeper() {
                    check_before_name(&new, context.broker_count(), &era)?;
                }
                return Err(illegal.into());
            }
            for (setting, value) in &new.settings {
                check_class(ConfigKind::Topic, setting, value, context)?;
            }
            context.check_memory()?;
            let topic = context.topic(name).map_err(|error| {
                ApiError::new(
                    error,
                    format!("Trial allows at most {MOST_TOPIC_NAMES} different topic names."),
                )
            })?;
            create.topics.insert(topic, new);
            Ok(topic)
        },
    );
    Ok(Translation::forwarded(create, move |response: Result<CreateTopicsResponse, _>, context| {
        let topics = results(entries, response.map(|response| response.topics)).map(|(name, result)| {
            let (topic, created) = match result {
                Ok(created) => created,
                Err(error) => return fields! { Name: name }.and(error_fields(Some(error))),
            };
            if let Some(id) = created.topic_id {
                context.learn_topic_id(topic, id);
            }
            if created.hides_configs {
                let hidden = fields! { TopicConfigErrorCode: ErrorCode::TOPIC_AUTHORIZATION_FAILED };
                return error_fields(None).and(fields! { Name: name, TopicId: created.topic_id }).and(hidden);
            }
            error_fields(None).and(fields! {
                Name: name,
                TopicId: created.topic_id,
                NumPartitions: created.partitions,
                ReplicationFactor: created.replication_factor,
                Configs: created.configs.iter().map(config_fields).collect::<Vec<_>>(),
            })
        });
        let again = repeated
            .into_iter()
            .map(|name| fields! { Name: name }.and(error_fields(Some(invalid(duplicate)))));
        fields! { Topics: topics.chain(again).collect::<Vec<_>>() }
    }))
}

/// Returns the names that get a further result. With ZooKeeper, each entry of a CreateTopics request has a result.
fn repeated_names(request: &Struct, context: &Context<'_>) -> Vec<Arc<str>> {
    let mut seen = SortedSet::new();
    let names = by_name(request).map(|(name, _)| name).take(MOST_NEW_TOPICS);
    names.filter(|name| context.has_zookeeper() && !seen.insert(name.clone())).collect()
}

fn new_topic(entry: &Struct, context: &Context<'_>) -> NewTopic {
    let mut topic = NewTopic::new(entry.i32("NumPartitions"), entry.i16("ReplicationFactor"));
    for setting in entry.structs("Configs") {
        let name = setting.str("Name").to_string();
        match setting.nullable_str("Value") {
            Some(value) => topic.settings.extend([(name, value.to_string())]),
            None => topic.null_settings.push(name),
        }
    }
    for assignment in entry.structs("Assignments") {
        let partition = assignment.i32("PartitionIndex");
        // With ZooKeeper, the last assignment of a partition counts.
        if topic.assignment.contains_key(&partition) && !context.has_zookeeper() {
            topic.repeated_partition = Some(partition);
            break;
        }
        topic.assignment.insert(partition, broker_ids(assignment));
    }
    topic
}

/// The name and the id in an entry of a DeleteTopics request. A valid entry has one of them.
type NameAndId = (Option<Arc<str>>, Option<TopicId>);

pub(super) fn delete_topics(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let names = request.strs("TopicNames").into_iter().map(|name| (Some(name), None));
    let others = request.structs("Topics").iter().map(|topic| (topic.nullable_str("Name"), topic_id(topic)));
    let listed: Vec<NameAndId> = names.chain(others).collect();
    if listed.len() > MOST_REQUESTS {
        return Err(Refusal::new(format!("DeleteTopics names more than {MOST_REQUESTS} topics")));
    }
    let delete = DeleteTopicsRequest { timeout: timeout(request), ..Default::default() };
    Ok(match context.has_zookeeper() {
        true => delete_with_zookeeper(listed, delete, context),
        false => delete_with_kraft(listed, delete, context),
    })
}

/// Returns the key under which the broker is asked to delete a topic, and adds it to the request.
fn add_deletion(
    entry: &NameAndId,
    delete: &mut DeleteTopicsRequest,
    context: &mut Context<'_>,
) -> Result<TopicKey, ApiError> {
    let key = match entry {
        (Some(name), None) => TopicKey::Name(existing_topic(name, context)?),
        (None, Some(id)) => TopicKey::Id(*id),
        (Some(_), Some(_)) => return Err(invalid("You may not specify both topic name and topic id.")),
        (None, None) => return Err(invalid("Neither topic name nor id were specified.")),
    };
    delete.topics.insert(key);
    Ok(key)
}

fn deletion_error((name, id): NameAndId, mut error: ApiError, context: &Context<'_>) -> Struct {
    if error.code == ErrorCode::TOPIC_DELETION_DISABLED && context.version < HAS_DELETION_DISABLED {
        error.code = ErrorCode::INVALID_REQUEST;
    }
    fields! { Name: name, TopicId: id }.and(error_fields(Some(error)))
}

/// Translates DeleteTopics for ZooKeeper mode, where each entry has a result without a message.
fn delete_with_zookeeper(
    listed: Vec<NameAndId>,
    mut delete: DeleteTopicsRequest,
    context: &mut Context<'_>,
) -> Translation {
    let has_both = listed.iter().any(|(name, id)| name.is_some() && id.is_some());
    let mut send = |entry: &NameAndId| match entry {
        _ if has_both => Err(ErrorCode::INVALID_REQUEST),
        (None, None) => Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED),
        _ => add_deletion(entry, &mut delete, context).map_err(|error| error.code),
    };
    let sent: Vec<_> = listed.iter().map(&mut send).collect();
    Translation::one(delete, |response: DeleteTopicsResponse, context| {
        let topics = listed.into_iter().zip(sent).map(|(entry, sent)| {
            match sent.and_then(|key| response.topics[&key].as_ref().map_err(|error| error.code)) {
                Ok((topic, id)) => fields! { Name: *topic, TopicId: *id },
                Err(code) => deletion_error(entry, code.into(), context),
            }
        });
        fields! { Responses: topics.collect::<Vec<_>>() }
    })
}

/// Translates DeleteTopics for KRaft, where the valid entries for one topic share a result.
fn delete_with_kraft(
    listed: Vec<NameAndId>,
    mut delete: DeleteTopicsRequest,
    context: &mut Context<'_>,
) -> Translation {
    let (valid, malformed): (Vec<_>, Vec<_>) =
        listed.into_iter().partition(|(name, id)| name.is_some() != id.is_some());
    let mut topics = Vec::new();
    for entry in malformed {
        let error = add_deletion(&entry, &mut delete, context).err();
        topics.extend(error.map(|error| deletion_error(entry, error, context)));
    }
    let entries = entries(
        valid.into_iter().map(|entry| (entry, ())),
        |(name, _)| if name.is_some() { DUPLICATE_NAME } else { "Duplicate topic id." },
        |entry, ()| add_deletion(entry, &mut delete, context),
    );
    Translation::forwarded(delete, |response: Result<DeleteTopicsResponse, ApiError>, context| {
        // The controller rejects both entries of a topic that is named by name and by id. Kafka reports them as one.
        let is_twice = |key: &TopicKey| {
            let result = response.as_ref().ok().and_then(|response| response.topics.get(key));
            result.is_some_and(|it| it.as_ref().is_err_and(|error| error.code == ErrorCode::INVALID_REQUEST))
        };
        let twice: SortedMap<NameAndId, TopicKey> = entries
            .iter()
            .filter_map(|(entry, sent)| Some((entry.clone(), sent.clone().ok().filter(is_twice)?)))
            .collect_map();
        let names = response.as_ref().map(|response| response.denied_names.clone()).unwrap_or_default();
        for (mut entry, result) in results(entries, response.map(|response| response.topics)) {
            entry.0 = entry.0.or_else(|| Some(names.get(&TopicKey::Id(entry.1?))?.name().into()));
            topics.push(match (result, twice.get(&entry)) {
                (Ok((_, (topic, id))), _) => fields! { Name: topic, TopicId: id },
                (Err(_), Some(TopicKey::Id(_))) => continue,
                (Err(error), Some(TopicKey::Name(topic))) => {
                    deletion_error((entry.0, context.ids_of(*topic).last().copied()), error, context)
                }
                (Err(ApiError { code, message }), None) => {
                    let message = message.or_else(|| default_message(code).map(str::to_owned));
                    deletion_error(entry, ApiError { code, message }, context)
                }
            });
        }
        fields! { Responses: topics }
    })
}

pub(super) fn create_partitions(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let mut create = CreatePartitionsRequest::default();
    (create.timeout, create.validate_only) = (timeout(request), request.bool("ValidateOnly"));
    let duplicate = if context.has_zookeeper() { "Duplicate topic in request." } else { DUPLICATE_NAME };
    let entries = entries(
        by_name(request),
        |_| duplicate,
        |name, entry| {
            context.check_memory()?;
            let topic = existing_topic(name, context).map_err(|error| match context.has_zookeeper() {
                true => ApiError::new(error.code, format!("The topic '{name}' does not exist.")),
                false => error,
            })?;
            let assignment = entry.structs("Assignments").iter().map(broker_ids).collect();
            let assignment = (!entry.is_null("Assignments")).then_some(assignment);
            create.topics.insert(topic, NewPartitions { topic, count: entry.i32("Count"), assignment });
            Ok(topic)
        },
    );
    Ok(Translation::forwarded(create, |response: Result<CreatePartitionsResponse, _>, _| {
        let all = results(entries, response.map(|response| response.topics));
        let topics = all.map(|(name, result)| {
            fields! { Name: name }.and(error_fields(result.err().map(without_default_message)))
        });
        fields! { Results: topics.collect::<Vec<_>>() }
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    use crate::era::{Era, Release};

    use crate::messages::Request;
    use crate::wire::context::{Cluster, Origin};

    /// Translates a request, and answers it with REQUEST_TIMED_OUT. Returns the broker's request, and the error codes
    /// in the response field `results`.
    fn time_out(
        translate: super::super::Translate,
        request: Struct,
        results: &str,
        cluster: &mut Cluster,
    ) -> (Request, Vec<i16>) {
        let origin = Origin {
            broker: BrokerId(1),
            era: Arc::new(Era::of(Release::new(4, 0, 0))),
            version: 6,
            client_id: "".into(),
        };
        let context = &mut Context::new(origin, cluster);
        let request = request.and(fields! { TimeoutMs: -1, ValidateOnly: false });
        let Translation { mut requests, respond } = translate(&request, context).unwrap();
        let timed_out = requests[0].api().refused(ErrorCode::REQUEST_TIMED_OUT, "");
        let response = respond(vec![timed_out], context).unwrap().unwrap();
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
        let topics =
            [("a b", Some("1")), ("null", None), ("sent", Some("1")), ("twice", None), ("twice", None)];
        let request = fields! { Topics: topics.map(|(name, value)| creatable(name, value)).to_vec() };
        let (sent, codes) = time_out(create_topics, request, "Topics", &mut Cluster::default());
        assert_eq!(
            codes,
            [
                ErrorCode::INVALID_TOPIC_EXCEPTION,
                ErrorCode::REQUEST_TIMED_OUT,
                ErrorCode::REQUEST_TIMED_OUT,
                ErrorCode::INVALID_REQUEST
            ]
            .map(ErrorCode::code)
        );
        let Request::CreateTopics(sent) = sent else { panic!("{sent:?}") };
        assert_eq!(sent.topics[&Topic::new("null")].null_settings, ["retention.ms"]);
        assert_eq!(sent.topics.len(), 2);
    }

    #[test]
    fn with_zookeeper_the_counts_are_checked_before_the_name() {
        for (has_zookeeper, error) in
            [(true, ErrorCode::INVALID_REPLICATION_FACTOR), (false, ErrorCode::INVALID_TOPIC_EXCEPTION)]
        {
            let mut without_brokers = Cluster::default();
            without_brokers.has_zookeeper = has_zookeeper;
            let request = fields! { Topics: vec![creatable("a b", Some("1"))] };
            assert_eq!(time_out(create_topics, request, "Topics", &mut without_brokers).1, [error.code()]);
        }
    }

    #[test]
    fn no_topic_is_created_at_the_memory_limit_or_by_too_large_a_request() {
        for (count, is_memory_full) in [(1, true), (MOST_NEW_TOPICS + 1, false)] {
            let mut cluster = Cluster::default();
            cluster.is_memory_full = is_memory_full;
            let topics: Vec<_> =
                (0..count).map(|number| creatable(&format!("t{number}"), Some("1"))).collect();
            let (_, codes) = time_out(create_topics, fields! { Topics: topics }, "Topics", &mut cluster);
            assert_eq!(codes, vec![ErrorCode::POLICY_VIOLATION.code(); count]);
        }
    }

    #[test]
    fn a_topic_to_delete_has_either_a_name_or_an_id() {
        let topics = [(None, 0), (None, 1), (Some("t"), 0), (Some("t"), 1)];
        let topics = topics.map(|(name, id): (Option<&str>, _)| fields! { Name: name, TopicId: TopicId(id) });
        let request = fields! { Topics: topics.to_vec(), TopicNames: Vec::<&str>::new() };
        let (_, codes) = time_out(delete_topics, request, "Responses", &mut Cluster::default());
        assert_eq!(
            codes,
            [
                ErrorCode::INVALID_REQUEST,
                ErrorCode::INVALID_REQUEST,
                ErrorCode::REQUEST_TIMED_OUT,
                ErrorCode::REQUEST_TIMED_OUT
            ]
            .map(ErrorCode::code)
        );
    }

    /// Returns the name, id and error code of each result of a DeleteTopics request. The broker has the topic `t` with
    /// the id 1, and responds with `result` for it.
    fn deleted(
        has_zookeeper: bool,
        topics: &[(Option<&str>, u128)],
        result: Result<(), ErrorCode>,
    ) -> Vec<(Option<Arc<str>>, u128, i16)> {
        let mut cluster = Cluster::default();
        cluster.has_zookeeper = has_zookeeper;
        let origin = Origin {
            broker: BrokerId(1),
            era: Arc::new(Era::of(Release::new(3, 9, 1))),
            version: 6,
            client_id: "".into(),
        };
        let context = &mut Context::new(origin, &mut cluster);
        context.learn_topic_id(Topic::new("t"), TopicId(1));
        let topics: Vec<_> =
            topics.iter().map(|(name, id)| fields! { Name: *name, TopicId: TopicId(*id) }).collect();
        let request = fields! { Topics: topics, TopicNames: Vec::<&str>::new(), TimeoutMs: 0 };
        let Translation { requests, respond } = delete_topics(&request, context).unwrap();
        let [Request::DeleteTopics(sent)] = &requests[..] else { panic!("{requests:?}") };
        let result = result.map(|()| (Topic::new("t"), None)).map_err(ApiError::from);
        let topics = sent.topics.iter().map(|key| (*key, result.clone())).collect();
        let response = respond(
            vec![DeleteTopicsResponse { error: None, topics, denied_names: Default::default() }.into()],
            context,
        )
        .unwrap()
        .unwrap();
        let row = |it: &Struct| {
            let id = if it.is_null("TopicId") { 0 } else { it.uuid("TopicId") };
            (it.nullable_str("Name"), id, it.find("ErrorCode").map_or(0, |_| it.i16("ErrorCode")))
        };
        response.structs("Responses").iter().map(row).collect()
    }

    #[test]
    fn the_two_kinds_of_controller_answer_repeated_deletions_differently() {
        let (t, by_name) = (|| Some(Arc::from("t")), (Some("t"), 0));
        assert_eq!(deleted(false, &[by_name, by_name], Ok(())), [(t(), 0, 42)]);
        assert_eq!(deleted(true, &[by_name, by_name], Ok(())), [(t(), 0, 0), (t(), 0, 0)]);
        assert_eq!(deleted(false, &[by_name, (None, 1)], Err(ErrorCode::INVALID_REQUEST)), [(t(), 1, 42)]);
        assert_eq!(deleted(false, &[(None, 0), (None, 0)], Ok(())), [(None, 0, 42), (None, 0, 42)]);
        assert_eq!(deleted(true, &[by_name, (Some("t"), 1)], Ok(())), [(t(), 0, 42), (t(), 1, 42)]);
    }
}
