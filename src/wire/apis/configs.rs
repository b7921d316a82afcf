//! DescribeConfigs, AlterConfigs and IncrementalAlterConfigs.
//!
//! A request that alters several resources becomes one request for each. Only topics and brokers are resources:
//! loggers, client metrics and groups get INVALID_REQUEST.

use super::{Translation, error_fields};
use crate::command::OperatorError;
use crate::error::KafkaError;
use crate::ids::BrokerId;
use crate::messages::alter_configs::AlterConfigsRequest;
use crate::messages::complete_incremental_alter_configs::{
    CompleteIncrementalAlterConfigsRequest, ConfigOperation,
};
use crate::messages::describe_configs::{
    ConfigEntry, ConfigSource, DescribeConfigsRequest, DescribeConfigsResponse,
};
use crate::messages::incremental_alter_configs::ConfigResource;
use crate::messages::{Request, Response};
use crate::wire::context::Context;
use crate::wire::value::Struct;
use crate::wire::{MOST_REQUESTS, Refusal};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The resource type of topics (`ConfigResource.Type`).
const TOPIC: i8 = 2;
/// The resource type of brokers.
const BROKER: i8 = 4;

/// The type and name of a resource, as in the request.
type ResourceKey = (i8, Arc<str>);

pub(super) fn describe(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let mut described =
        DescribeConfigsRequest { resources: Vec::new(), include_synonyms: request.bool("IncludeSynonyms") };
    let (mut checked, mut seen) = (Vec::new(), BTreeSet::new());
    for fields in resources(request)? {
        let key = key(fields);
        let resource = resource(&key, context);
        // A repeated resource is described once, so that a small request cannot cause a very large response.
        let identity = match resource {
            Ok(ConfigResource::Broker(Some(broker))) => (BROKER, broker.to_string().into()),
            _ => key.clone(),
        };
        if seen.insert(identity) {
            let names = fields.strs("ConfigurationKeys").iter().map(ToString::to_string).collect();
            checked.push((key, resource.map(|resource| described.resources.push((resource, names)))));
        }
    }
    Ok(Translation::one(described, move |response: DescribeConfigsResponse, context| {
        let mut described = response.results.into_iter();
        let results = checked.into_iter().map(|(key, checked)| {
            match checked.and_then(|()| described.next().expect("the broker describes each resource")) {
                Ok(entries) => {
                    let entries: Vec<Struct> = entries.into_iter().map(|one| entry(one, context)).collect();
                    result(key, None).and(fields! { Configs: entries })
                }
                Err(error) => result(key, Some(error)),
            }
        });
        fields! { Results: results.collect::<Vec<_>>() }
    }))
}

pub(super) fn alter(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    alter_each(request, context, value, |resource, settings, validate_only| {
        AlterConfigsRequest::new(resource, settings, validate_only).into()
    })
}

pub(super) fn alter_incrementally(
    request: &Struct,
    context: &mut Context<'_>,
) -> Result<Translation, Refusal> {
    alter_each(request, context, operation, |resource, operations, validate_only| {
        CompleteIncrementalAlterConfigsRequest::new(resource, operations, validate_only).into()
    })
}

/// Translates a request that alters resources. `change` reads the change of one setting, and `build` creates the
/// request for one resource.
fn alter_each<T>(
    request: &Struct,
    context: &mut Context<'_>,
    change: fn(&Struct) -> Result<T, OperatorError>,
    build: fn(ConfigResource, BTreeMap<String, T>, bool) -> Request,
) -> Result<Translation, Refusal> {
    let resources = resources(request)?;
    let mut counts: BTreeMap<ResourceKey, usize> = BTreeMap::new();
    for fields in resources {
        *counts.entry(key(fields)).or_default() += 1;
    }
    let mut translate = |fields: &Struct| -> Result<Request, OperatorError> {
        if counts[&key(fields)] > 1 {
            return Err(invalid("Each resource must appear at most once."));
        }
        // At the memory limit, refuse changes to broker settings, because a broker can have any number of listener
        // settings. Topic settings can still change, because a shorter retention frees memory.
        if key(fields).0 == BROKER && context.is_memory_full() {
            let message = "Trial has reached its memory limit, and stores no broker settings.";
            return Err(OperatorError::new(KafkaError::PolicyViolation, message));
        }
        let mut changes = BTreeMap::new();
        for config in fields.structs("Configs") {
            if changes.insert(config.str("Name").to_string(), change(config)?).is_some() {
                return Err(invalid("Error due to duplicate config keys"));
            }
        }
        Ok(build(resource(&key(fields), context)?, changes, request.bool("ValidateOnly")))
    };
    let (mut requests, mut checked) = (Vec::new(), Vec::new());
    for fields in resources {
        checked.push((key(fields), translate(fields).map(|request| requests.push(request))));
    }
    Ok(Translation::many(requests, move |responses: Vec<Response>, _| {
        let mut refusals = responses.iter().map(|response| response.refusal().cloned());
        let results =
            checked.into_iter().map(|(key, checked)| result(key, checked.err().or_else(|| refusals.next()?)));
        fields! { Responses: results.collect::<Vec<_>>() }
    }))
}

fn resources(request: &Struct) -> Result<&[Struct], Refusal> {
    let resources = request.structs("Resources");
    if resources.len() > MOST_REQUESTS {
        return Err(Refusal::new(format!("the request names more than {MOST_REQUESTS} config resources")));
    }
    Ok(resources)
}

fn key(resource: &Struct) -> ResourceKey {
    (resource.i8("ResourceType"), resource.str("ResourceName"))
}

fn resource((kind, name): &ResourceKey, context: &mut Context<'_>) -> Result<ConfigResource, OperatorError> {
    match *kind {
        TOPIC => context.topic(name).map(ConfigResource::Topic).map_err(|error| match error.known() {
            Some(error @ KafkaError::InvalidTopic) => {
                OperatorError::new(error, format!("Topic name is invalid: '{name}'"))
            }
            _ => OperatorError::new(
                KafkaError::UnknownTopicOrPartition,
                format!("The topic '{name}' does not exist."),
            ),
        }),
        BROKER if name.is_empty() => Ok(ConfigResource::Broker(None)),
        BROKER => match name.parse() {
            Ok(id) => Ok(ConfigResource::Broker(Some(BrokerId(id)))),
            Err(_) => Err(invalid(format!("Broker id must be an integer, but it is: {name}"))),
        },
        _ => Err(invalid(format!(
            "Unsupported resource type {kind}: Trial has configs only for topics and brokers."
        ))),
    }
}

fn value(config: &Struct) -> Result<String, OperatorError> {
    let value = config.nullable_str("Value").map(|value| value.to_string());
    value.ok_or_else(|| invalid(format!("Null value not supported for : {}", config.str("Name"))))
}

fn operation(config: &Struct) -> Result<ConfigOperation, OperatorError> {
    match config.i8("ConfigOperation") {
        0 => value(config).map(ConfigOperation::Set),
        1 => Ok(ConfigOperation::Delete),
        2 => value(config).map(ConfigOperation::Append),
        3 => value(config).map(ConfigOperation::Subtract),
        other => Err(invalid(format!("Unknown operations type {other}"))),
    }
}

fn invalid(message: impl Into<String>) -> OperatorError {
    OperatorError::new(KafkaError::InvalidRequest, message)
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
        IsDefault: entry.source == ConfigSource::Default,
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
        "listeners" | "advertised.listeners" => Some(format!("PLAINTEXT://{host}:{port}")),
        "port" => Some(port.to_string()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::era::Release;
    use crate::messages::incremental_alter_configs::IncrementalAlterConfigsResponse;
    use crate::wire::context::{Cluster, Origin};

    fn context(cluster: &mut Cluster) -> Context<'_> {
        let release = Release::new(3, 9, 0);
        Context::new(Origin { broker: BrokerId(1), release, version: 1, client_id: "test".into() }, cluster)
    }

    #[test]
    fn each_altered_resource_has_its_own_result() {
        let config = |operation: i8, value: Option<&str>| fields! { Name: "a", ConfigOperation: operation, Value: value };
        let set = || vec![config(0, Some("1"))];
        let (invalid, refused) = (KafkaError::InvalidRequest.code(), KafkaError::InvalidConfig);
        let cases = [
            (TOPIC, "twice", set(), invalid),
            (TOPIC, "accepted", vec![config(1, None)], 0),
            (TOPIC, "twice", set(), invalid),
            (TOPIC, "null", vec![config(2, None)], invalid),
            (TOPIC, "operation", vec![config(4, Some("1"))], invalid),
            (TOPIC, "duplicate", [set(), set()].concat(), invalid),
            (TOPIC, "a b", set(), KafkaError::InvalidTopic.code()),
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
        assert_eq!(results[7].str("ErrorMessage").len(), super::super::LONGEST_MESSAGE);
    }

    #[test]
    fn a_repeated_resource_is_described_once() {
        let broker = |name: &str| fields! { ResourceType: BROKER, ResourceName: name, ConfigurationKeys: None::<&str> };
        let request =
            fields! { Resources: vec![broker("1"), broker("01"), broker("")], IncludeSynonyms: true };
        let translation = describe(&request, &mut context(&mut Cluster::default())).unwrap();
        let [Request::DescribeConfigs(request)] = &translation.requests[..] else { panic!("one request") };
        let expected = [Some(BrokerId(1)), None].map(|broker| (ConfigResource::Broker(broker), Vec::new()));
        assert_eq!(request.resources, expected);
    }
}
