//! DescribeConfigs, AlterConfigs, IncrementalAlterConfigs and ListConfigResources.
//!
//! A request that alters several resources becomes one request for each. The resources are topics, brokers and groups:
//! loggers and client metrics get INVALID_REQUEST.

use super::{Translation, error_fields, limited};
use crate::admin::config_alteration::check_operation;
use crate::admin::validate_topic_name;
use crate::collections::{Collect, SortedMap, SortedSet};
use crate::command::OperatorError;
use crate::config::{ConfigKind, refusal_in_request};
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::BrokerId;
use crate::messages::alter_configs::AlterConfigsRequest;
use crate::messages::describe_configs::{ConfigEntry, ConfigSource, DescribeConfigsRequest};
use crate::messages::group_configs::{
    AlterGroupConfigsRequest, DescribeGroupConfigsRequest, DescribeGroupConfigsResponse,
};
use crate::messages::incremental_alter_configs::{
    ConfigOperation, ConfigResource, IncrementalAlterConfigsRequest,
};
use crate::messages::list_config_resources::{ListConfigResourcesRequest, ListConfigResourcesResponse};
use crate::messages::{Request, Response};
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::value::Struct;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The resource type of topics (`ConfigResource.Type`).
const TOPIC: i8 = 2;
/// The resource type of brokers.
const BROKER: i8 = 4;
/// The resource type of groups, and the releases that have it.
const GROUP: i8 = 32;
const HAS_GROUPS: &[(Release, Release)] = &[(Release::new(4, 0, 0), Release::NEXT)];

/// The operation that sets a value (`AlterConfigOp.OpType`).
const SET: i8 = 0;
/// The operation that removes a value.
const DELETE: i8 = 1;

/// The most results of one DescribeConfigs response that repeat a resource. Further repetitions are omitted, so that a
/// small request cannot cause a very large response.
const MOST_REPEATS: usize = 100;

/// The releases that leave two fields of a DescribeConfigs response at the defaults of the schema: the message of a
/// result without an exception is empty instead of null, and `IsDefault` of version 0 is false.
const LEAVES_DEFAULTS: &[(Release, Release)] = &[(Release::new(2, 7, 0), Release::NEXT)];
/// The releases in which the receiving broker checks a request to alter configs (`ConfigAdminManager`).
const PREPROCESSES: &[(Release, Release)] = &[(Release::new(3, 2, 0), Release::NEXT)];

/// The changes to the settings of one resource, by name.
type Operations = BTreeMap<String, ConfigOperation>;

/// The type and name of a resource, as in the request.
type ResourceKey = (i8, Arc<str>);

pub(super) fn describe(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let mut described =
        DescribeConfigsRequest { resources: Vec::new(), include_synonyms: request.bool("IncludeSynonyms") };
    let (mut checked, mut seen, mut requests) = (Vec::new(), SortedSet::new(), Vec::<Request>::new());
    for fields in limited(request, "Resources")? {
        let key = key(fields);
        let resource = resource(&key, context);
        let identity = match resource {
            Ok(ConfigResource::Broker(Some(broker))) => (BROKER, broker.to_string().into()),
            _ => key.clone(),
        };
        if seen.insert(identity) || checked.len() < seen.len() + MOST_REPEATS {
            let names: Vec<String> =
                fields.strs("ConfigurationKeys").iter().map(ToString::to_string).collect();
            // For a group, the names are kept to filter its response.
            let outcome = match group(&key, context) {
                Some(group) => group
                    .map(|group| requests.push(DescribeGroupConfigsRequest { group }.into()))
                    .map(|()| Some(names)),
                None => resource.map(|resource| described.resources.push((resource, names))).map(|()| None),
            };
            checked.push((key, outcome));
        }
    }
    let has_synonyms = described.include_synonyms;
    requests.push(described.into());
    Ok(Translation::many(requests, move |mut responses: Vec<Response>, context| {
        let Some(Response::DescribeConfigs(response)) = responses.pop() else {
            unreachable!("the last request describes configs")
        };
        let (mut described, mut of_groups) = (response.results.into_iter(), responses.into_iter());
        let mut next = |names: Option<Vec<String>>| match names.map(|names| (names, of_groups.next())) {
            None => described.next().expect("the broker describes each resource"),
            Some((
                names,
                Some(Response::DescribeGroupConfigs(DescribeGroupConfigsResponse { mut entries })),
            )) => {
                entries.retain(|entry| names.is_empty() || names.contains(&entry.name));
                entries.iter_mut().for_each(|entry| entry.synonyms.retain(|_| has_synonyms));
                Ok(entries)
            }
            Some((_, Some(Response::DescribeConfigs(mut denied)))) => denied.results.remove(0),
            Some(_) => unreachable!("the broker describes each group"),
        };
        let results = checked.into_iter().map(|(key, checked)| {
            let empty = context.release.is_in(LEAVES_DEFAULTS).then_some("");
            let named = fields! { ResourceType: key.0, ResourceName: key.1.clone(), ErrorMessage: empty };
            match checked.and_then(&mut next) {
                Ok(entries) => {
                    let entries: Vec<Struct> = entries.into_iter().map(|one| entry(one, context)).collect();
                    named.and(fields! { Configs: entries })
                }
                Err(OperatorError { error: error @ ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, .. }) => {
                    named.and(fields! { ErrorCode: error })
                }
                Err(error) => result(key, Some(error)),
            }
        });
        fields! { Results: results.collect::<Vec<_>>() }
    }))
}

pub(super) fn list_resources(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    const CLIENT_METRICS: i8 = 16;
    let types = if context.version == 0 { vec![CLIENT_METRICS] } else { request.i8s("ResourceTypes") };
    Ok(Translation::one(ListConfigResourcesRequest { types }, |response: ListConfigResourcesResponse, _| {
        let listed = response.outcome.iter().flatten();
        let listed = listed.map(|(kind, name)| fields! { ResourceName: name.clone(), ResourceType: *kind });
        fields! { ConfigResources: Vec::from_iter(listed), ErrorCode: response.outcome.err().map(|refusal| refusal.error) }
    }))
}

pub(super) fn alter(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    alter_each(request, context, (|_| SET, true), |resource, operations, validate_only| {
        let setting = |(name, operation)| match operation {
            ConfigOperation::Set(value) => (name, value),
            other => unreachable!("AlterConfigs has no operation {other:?}"),
        };
        AlterConfigsRequest {
            resource,
            settings: operations.into_iter().map(setting).collect_btree_map(),
            validate_only,
        }
        .into()
    })
}

pub(super) fn alter_incrementally(
    request: &Struct,
    context: &mut Context<'_>,
) -> Result<Translation, Refusal> {
    alter_each(
        request,
        context,
        (|config| config.i8("ConfigOperation"), false),
        |resource, operations, validate_only| {
            IncrementalAlterConfigsRequest::new(resource, operations, validate_only).into()
        },
    )
}

/// Translates a request that alters resources. `type_of` reads the operation on one setting, and `build` creates the
/// request for one resource.
fn alter_each(
    request: &Struct,
    context: &mut Context<'_>,
    (type_of, deletes_others): (fn(&Struct) -> i8, bool),
    build: fn(ConfigResource, Operations, bool) -> Request,
) -> Result<Translation, Refusal> {
    let resources = limited(request, "Resources")?;
    let mut counts: SortedMap<ResourceKey, usize> = SortedMap::new();
    for fields in resources {
        *counts.entry(key(fields)).or_default() += 1;
    }
    let mut translate = |fields: &Struct| -> Result<Request, OperatorError> {
        if counts[&key(fields)] > 1 {
            return Err(invalid("Each resource must appear at most once."));
        }
        // At the memory limit, refuse changes to broker settings, because a broker can have any number of listener
        // settings. Topic settings can still change, because a shorter retention frees memory.
        if [BROKER, GROUP].contains(&key(fields).0) && context.is_memory_full() {
            let message = "Trial has reached its memory limit, and stores no settings of brokers or groups.";
            return Err(OperatorError::new(ErrorCode::POLICY_VIOLATION, message));
        }
        let operations = operations(fields.structs("Configs"), type_of)?;
        if let Some(group) = group(&key(fields), context).transpose()? {
            let validate_only = request.bool("ValidateOnly");
            return Ok(AlterGroupConfigsRequest { group, operations, deletes_others, validate_only }.into());
        }
        let resource = altered_resource(&key(fields), &operations, context)?;
        let kind = if key(fields).0 == TOPIC { ConfigKind::Topic } else { ConfigKind::Broker };
        for (name, operation) in &operations {
            if let ConfigOperation::Set(value) = operation {
                check_class(kind, name, value, context)?;
            }
        }
        Ok(build(resource, operations, request.bool("ValidateOnly")))
    };
    let (mut requests, mut checked) = (Vec::new(), Vec::new());
    for fields in resources {
        checked.push((key(fields), translate(fields).map(|request| requests.push(request))));
    }
    Ok(Translation::many(requests, move |responses: Vec<Response>, _| {
        let mut refusals = responses.iter().map(|response| response.refusal());
        let results =
            checked.into_iter().map(|(key, checked)| result(key, checked.err().or_else(|| refusals.next()?)));
        fields! { Responses: results.collect::<Vec<_>>() }
    }))
}

/// Rejects a setting that Kafka would apply and that Trial does not model. The user is told too, because a client may
/// hide the error.
pub(super) fn check_class(
    kind: ConfigKind,
    name: &str,
    value: &str,
    context: &mut Context<'_>,
) -> Result<(), OperatorError> {
    let Some(refusal) = refusal_in_request(kind, &context.era, name, value) else { return Ok(()) };
    context.warn(format!("a request was refused, because Trial does not simulate its value of `{name}`"));
    let message =
        format!("Trial does not simulate this value of {name}: {}; {}.", refusal.reason, refusal.instead);
    Err(OperatorError::new(ErrorCode::POLICY_VIOLATION, message))
}

fn key(resource: &Struct) -> ResourceKey {
    (resource.i8("ResourceType"), resource.str("ResourceName"))
}

/// Returns the group id, if the resource is a group and the release has settings for groups.
fn group((kind, name): &ResourceKey, context: &Context<'_>) -> Option<Result<Arc<str>, OperatorError>> {
    let valid = || {
        Some(name.clone()).filter(|name| !name.is_empty()).ok_or_else(|| invalid("The group id is empty."))
    };
    (*kind == GROUP && context.release.is_in(HAS_GROUPS)).then(valid)
}

fn resource((kind, name): &ResourceKey, context: &mut Context<'_>) -> Result<ConfigResource, OperatorError> {
    match *kind {
        TOPIC => context.topic(name).map(ConfigResource::Topic).map_err(|_| {
            validate_topic_name(name, &context.era).err().unwrap_or_else(|| no_such_topic(name))
        }),
        BROKER if name.is_empty() => Ok(ConfigResource::Broker(None)),
        BROKER => match name.parse() {
            Ok(id) => Ok(ConfigResource::Broker(Some(BrokerId(id)))),
            Err(_) => Err(invalid(format!("Broker id must be an integer, but it is: {name}"))),
        },
        _ => Err(invalid(format!(
            "Unsupported resource type {kind}: Trial has configs only for topics, brokers and, from Kafka 4.0 on, groups."
        ))),
    }
}

/// Returns the resource that a request alters. A name that no resource can have gets the error of Kafka's first check.
fn altered_resource(
    key: &ResourceKey,
    operations: &Operations,
    context: &mut Context<'_>,
) -> Result<ConfigResource, OperatorError> {
    let (kind, name) = key;
    let (release, has_zookeeper) = (context.release, context.has_zookeeper());
    resource(key, context).or_else(|error| match *kind {
        BROKER if release.is_in(PREPROCESSES) => {
            Err(invalid(format!("Node id must be an integer, but it is: {name}")))
        }
        TOPIC if name.is_empty() => Err(invalid("Default topic resources are not allowed.")),
        TOPIC => {
            for (setting, operation) in operations {
                check_operation(ConfigKind::Topic, setting, operation, &context.era, has_zookeeper)?;
            }
            let is_looked_up = has_zookeeper && context.era.rules.altered_topic.is_looked_up_first();
            Err(if is_looked_up { no_such_topic(name) } else { error })
        }
        _ => Err(error),
    })
}

/// Reads the operations on the settings of one resource.
fn operations(configs: &[Struct], type_of: fn(&Struct) -> i8) -> Result<Operations, OperatorError> {
    if configs.iter().map(|config| config.str("Name")).collect_set().len() < configs.len() {
        return Err(invalid("Error due to duplicate config keys"));
    }
    let without_value = configs.iter().filter(|config| type_of(config) != DELETE && config.is_null("Value"));
    let without_value: Vec<Arc<str>> = without_value.map(|config| config.str("Name")).collect();
    if !without_value.is_empty() {
        return Err(invalid(format!("Null value not supported for : {}", without_value.join(", "))));
    }
    let operation = |config: &Struct| {
        let value = config.str("Value").to_string();
        let operation = match type_of(config) {
            SET => ConfigOperation::Set(value),
            DELETE => ConfigOperation::Delete,
            2 => ConfigOperation::Append(value),
            3 => ConfigOperation::Subtract(value),
            other => return Err(invalid(format!("Unknown operations type {other}"))),
        };
        Ok((config.str("Name").to_string(), operation))
    };
    configs.iter().map(operation).collect()
}

fn no_such_topic(name: &str) -> OperatorError {
    OperatorError::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, format!("The topic '{name}' does not exist."))
}

fn invalid(message: impl Into<String>) -> OperatorError {
    OperatorError::new(ErrorCode::INVALID_REQUEST, message)
}

/// Returns the fields that a resource's result has in DescribeConfigs, AlterConfigs and IncrementalAlterConfigs.
fn result((kind, name): ResourceKey, error: Option<OperatorError>) -> Struct {
    fields! { ResourceType: kind, ResourceName: name }.and(error_fields(error.map(Into::into)))
}

fn entry(mut entry: ConfigEntry, context: &Context<'_>) -> Struct {
    // Fill in the listener settings here, because a simulated broker does not know the address at which real clients
    // reach it.
    if let Some(address) = address_setting(&entry.name, context) {
        (entry.value, entry.source) = (Some(address), ConfigSource::StaticBroker);
        entry.synonyms.clear();
    }
    let common = config_fields(&entry);
    let synonyms = entry.synonyms.into_iter();
    let synonyms = synonyms.map(|one| fields! { Name: one.name, Value: one.value, Source: one.source as i8 });
    common.and(fields! {
        IsDefault: entry.source == ConfigSource::Default && !context.release.is_in(LEAVES_DEFAULTS),
        Synonyms: synonyms.collect::<Vec<_>>(),
        ConfigType: entry.config_type as i8,
        Documentation: None::<String>,
    })
}

/// Returns the fields that describe a setting in both DescribeConfigs and CreateTopics.
pub(super) fn config_fields(entry: &ConfigEntry) -> Struct {
    fields! {
        Name: &*entry.name,
        Value: entry.value.as_deref(),
        ReadOnly: entry.read_only,
        ConfigSource: entry.source as i8,
        IsSensitive: entry.config_type.is_sensitive(),
    }
}

/// Returns the value of a broker setting that contains the broker's advertised address.
fn address_setting(name: &str, context: &Context<'_>) -> Option<String> {
    let (host, port) = context.address(context.broker);
    match name {
        "listeners" | "advertised.listeners" => Some(format!("{}://{host}:{port}", context.protocol())),
        "port" => Some(port.to_string()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::era::Era;
    use crate::messages::incremental_alter_configs::IncrementalAlterConfigsResponse;
    use crate::wire::context::{Cluster, Origin};

    fn context(cluster: &mut Cluster) -> Context<'_> {
        let era = Arc::new(Era::of(Release::new(3, 9, 0)));
        Context::new(Origin { broker: BrokerId(1), era, version: 1, client_id: "test".into() }, cluster)
    }

    #[test]
    fn a_setting_that_trial_refuses_does_not_reach_the_broker() {
        for (value, is_sent) in [("true", true), ("false", false)] {
            let config =
                fields! { Name: "message.downconversion.enable", ConfigOperation: SET, Value: value };
            let resource = fields! { ResourceType: TOPIC, ResourceName: "t", Configs: vec![config] };
            let request = fields! { Resources: vec![resource], ValidateOnly: false };
            let mut cluster = Cluster::default();
            let translation = alter_incrementally(&request, &mut context(&mut cluster)).unwrap();
            assert_eq!(
                (translation.requests.len(), cluster.warning.is_none()),
                (usize::from(is_sent), is_sent)
            );
        }
    }

    #[test]
    fn each_altered_resource_has_its_own_result() {
        let config = |operation: i8, value: Option<&str>| fields! { Name: "a", ConfigOperation: operation, Value: value };
        let set = || vec![config(0, Some("1"))];
        let (invalid, refused) = (ErrorCode::INVALID_REQUEST.code(), ErrorCode::INVALID_CONFIG);
        let cases = [
            (TOPIC, "twice", set(), invalid),
            (TOPIC, "accepted", vec![config(1, None)], 0),
            (TOPIC, "twice", set(), invalid),
            (TOPIC, "null", vec![config(2, None)], invalid),
            (TOPIC, "operation", vec![config(4, Some("1"))], invalid),
            (TOPIC, "duplicate", [set(), set()].concat(), invalid),
            (TOPIC, "a b", set(), ErrorCode::INVALID_TOPIC_EXCEPTION.code()),
            (TOPIC, "a c", vec![config(2, Some("1"))], refused.code()),
            (TOPIC, "", set(), invalid),
            (BROKER, "", set(), refused.code()),
            (BROKER, "one", set(), invalid),
            (8, "1", set(), invalid),
        ];
        let resources = cases.iter().map(|(kind, name, configs, _)| {
            fields! { ResourceType: *kind, ResourceName: *name, Configs: configs.clone() }
        });
        let request = fields! { Resources: resources.collect::<Vec<_>>(), ValidateOnly: false };
        let mut cluster = Cluster::default();
        let translation = alter_incrementally(&request, &mut context(&mut cluster)).unwrap();
        assert_eq!(translation.requests.len(), 2);
        let outcomes = [Ok(()), Err(OperatorError::new(refused, "ü".repeat(40_000)))];
        let responses = outcomes.map(|outcome| Response::from(IncrementalAlterConfigsResponse { outcome }));
        let response =
            (translation.respond)(responses.to_vec(), &mut context(&mut cluster)).unwrap().unwrap();
        let code = |result: &Struct| if result.is_null("ErrorCode") { 0 } else { result.i16("ErrorCode") };
        let results = response.structs("Responses");
        assert_eq!(results.iter().map(code).collect::<Vec<_>>(), cases.map(|case| case.3));
        assert_eq!(results[9].str("ErrorMessage").len(), super::super::LONGEST_MESSAGE);
    }

    #[test]
    fn a_repeated_resource_is_described_a_limited_number_of_times() {
        let broker = |name: &str| fields! { ResourceType: BROKER, ResourceName: name, ConfigurationKeys: None::<&str> };
        for (repeats, expected) in [(1, 3), (1000, 2 + MOST_REPEATS)] {
            let resources = [vec![broker("1")], vec![broker("01"); repeats], vec![broker("")]].concat();
            let request = fields! { Resources: resources, IncludeSynonyms: true };
            let translation = describe(&request, &mut context(&mut Cluster::default())).unwrap();
            let [Request::DescribeConfigs(request)] = &translation.requests[..] else {
                panic!("one request")
            };
            assert_eq!(request.resources.len(), expected);
            assert_eq!(request.resources[expected - 1].0, ConfigResource::Broker(None));
        }
    }
}
