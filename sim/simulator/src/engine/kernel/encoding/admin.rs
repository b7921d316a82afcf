//! Encodes admin requests and their responses for the run hash.
//!
//! The simulated tools name one topic, feature or entity, and use no options. Those requests have a short encoding,
//! and the others are hashed by their `Debug` text. A response is represented by its first error.

use super::{
    RunningHash, api_header, brokers, by_debug_text, commands, option_bytes, topic, topic_partition,
};
use kafka::command::{OperatorError, Placement};
use kafka::common::znode::ReplicaAssignment;
use kafka::ids::BrokerId;
use kafka::messages::alter_client_quotas::{AlterClientQuotasRequest, AlterClientQuotasResponse};
use kafka::messages::alter_partition_reassignments::AlterPartitionReassignmentsRequest;
use kafka::messages::create_partitions::CreatePartitionsRequest;
use kafka::messages::create_topics::{CreateTopicsRequest, CreateTopicsResponse};
use kafka::messages::delete_topics::{DeleteTopicsRequest, TopicKey};
use kafka::messages::elect_leaders::ElectLeadersRequest;
use kafka::messages::incremental_alter_configs::{ConfigResource, IncrementalAlterConfigsRequest};
use kafka::messages::list_partition_reassignments::ListPartitionReassignmentsResponse;
use kafka::messages::update_features::UpdateFeaturesRequest;
use kafka::messages::{ApiKey, Response};
use kafka::security::CLIENT_ID;
use kafka::time::Micros;
use std::collections::BTreeMap;

/// Returns the item, if there is exactly one.
fn only<T>(items: impl IntoIterator<Item = T>) -> Option<T> {
    let mut items = items.into_iter();
    items.next().filter(|_| items.next().is_none())
}

/// Hashes some fields of a message as text. The labels are arbitrary, but changing them changes the hashes of runs.
fn by_fields(hash: &mut RunningHash, label: &str, direction: &str, fields: &str) {
    by_debug_text(hash, &format_args!("{label}({label}{direction} {{ {fields} }})"));
}

pub fn create_topics(hash: &mut RunningHash, request: &CreateTopicsRequest) {
    let Some((name, new)) = only(&request.topics).filter(|_| request.omits_configs) else {
        let CreateTopicsRequest { topics, timeout, validate_only, .. } = request;
        let fields = format!("topics: {topics:?}, timeout: {timeout:?}, validate_only: {validate_only}");
        return by_fields(hash, "CompleteCreateTopics", "Request", &fields);
    };
    let assigned = |(number, replicas): (&i32, &Vec<BrokerId>)| {
        (*number, ReplicaAssignment { replicas: replicas.clone(), ..ReplicaAssignment::default() })
    };
    let placement = match new.assignment.is_empty() {
        true => Placement::Counted { partitions: new.partitions, replication_factor: new.replication_factor },
        false => Placement::Assigned(new.assignment.iter().map(assigned).collect()),
    };
    api_header(hash, ApiKey::CreateTopics, 0, new.settings.len());
    commands::new_topic(hash, *name, &placement, &new.settings);
}

/// Hashes a CreateTopics response that describes each new topic.
pub fn created_topics(hash: &mut RunningHash, response: &CreateTopicsResponse) {
    by_fields(hash, "CompleteCreateTopics", "Response", &format!("topics: {:?}", response.topics));
}

pub fn delete_topics(hash: &mut RunningHash, request: &DeleteTopicsRequest) {
    let Some(TopicKey::Name(name)) = only(&request.topics).filter(|_| request.timeout == Micros::ZERO) else {
        return by_debug_text(hash, request);
    };
    api_header(hash, ApiKey::DeleteTopics, 0, 0);
    topic(hash, *name);
}

pub fn create_partitions(hash: &mut RunningHash, request: &CreatePartitionsRequest) {
    let has_options = request.validate_only || request.timeout != Micros::ZERO;
    let Some(added) = only(request.topics.values()).filter(|_| !has_options) else {
        return by_debug_text(hash, request);
    };
    let assignment = added.assignment.as_deref().unwrap_or_default();
    api_header(hash, ApiKey::CreatePartitions, u8::from(added.assignment.is_some()), assignment.len());
    topic(hash, added.topic);
    hash.put(added.count as u64);
    assignment.iter().for_each(|replicas| brokers(hash, replicas));
}

pub fn alter_configs(hash: &mut RunningHash, request: &IncrementalAlterConfigsRequest) {
    if !request.is_left_to_controller {
        return by_debug_text(hash, request);
    }
    let settings = request.settings();
    match request.resource {
        ConfigResource::Topic(of) => {
            api_header(hash, ApiKey::IncrementalAlterConfigs, 0, settings.len());
            topic(hash, of);
        }
        ConfigResource::Broker(broker) => {
            api_header(hash, ApiKey::IncrementalAlterConfigs, 1, settings.len());
            hash.put_two(broker.unwrap_or(BrokerId::NONE).0, 0);
        }
    }
    for (name, value) in &settings {
        hash.put_bytes(name.as_bytes());
        option_bytes(hash, value.as_ref().map(|value| value.as_bytes()));
    }
}

pub fn alter_quotas(hash: &mut RunningHash, request: &AlterClientQuotasRequest) {
    let entry = only(&request.entries).filter(|_| !request.validate_only);
    let client_id = entry.and_then(|entry| only(&entry.entity.0)).filter(|(kind, _)| ***kind == *CLIENT_ID);
    let Some((entry, (_, client_id))) = entry.zip(client_id) else { return by_debug_text(hash, request) };
    let settings = BTreeMap::from_iter(entry.settings.iter().cloned());
    let fields = format!("client_id: {client_id:?}, settings: {settings:?}");
    by_fields(hash, "AlterClientQuotas", "Request", &fields);
}

pub fn quotas_response(hash: &mut RunningHash, response: &AlterClientQuotasResponse) {
    let outcome = Response::from(response.clone()).refusal().map_or(Ok(()), Err);
    by_fields(hash, "AlterClientQuotas", "Response", &format!("outcome: {outcome:?}"));
}

pub fn update_features(hash: &mut RunningHash, request: &UpdateFeaturesRequest) {
    let Some(update) = only(&request.updates).filter(|_| !request.validate_only) else {
        return by_debug_text(hash, request);
    };
    api_header(hash, ApiKey::UpdateFeatures, update.upgrade_type as u8, 0);
    hash.put_bytes(update.feature.as_bytes());
    hash.put(update.level as u64);
}

pub fn elect_leaders(hash: &mut RunningHash, request: &ElectLeadersRequest) {
    let partitions = request.partitions.as_deref().unwrap_or_default();
    api_header(hash, ApiKey::ElectLeaders, u8::from(request.unclean), partitions.len());
    partitions.iter().for_each(|partition| topic_partition(hash, *partition));
}

pub fn reassignments(hash: &mut RunningHash, request: &AlterPartitionReassignmentsRequest) {
    let keeps_replication_factor = u8::from(!request.allow_replication_factor_change);
    api_header(hash, ApiKey::AlterPartitionReassignments, keeps_replication_factor, request.partitions.len());
    for (partition, target) in &request.partitions {
        topic_partition(hash, *partition);
        hash.put(u64::from(target.is_some()));
        brokers(hash, target.as_deref().unwrap_or_default());
    }
}

pub fn list_reassignments_response(hash: &mut RunningHash, response: &ListPartitionReassignmentsResponse) {
    match &response.outcome {
        Err(error) => refusal(hash, ApiKey::ListPartitionReassignments, Some(error)),
        Ok(all) => {
            api_header(hash, ApiKey::ListPartitionReassignments, 2, all.len());
            for one in all {
                topic_partition(hash, one.partition);
                [&one.replicas, &one.adding, &one.removing].into_iter().for_each(|list| brokers(hash, list));
            }
        }
    }
}

/// Hashes the result of an admin request.
pub fn outcome(hash: &mut RunningHash, response: &Response) {
    refusal(hash, response.api().expect("an admin response belongs to an API"), response.refusal().as_ref());
}

fn refusal(hash: &mut RunningHash, api: ApiKey, refusal: Option<&OperatorError>) {
    api_header(hash, api, u8::from(refusal.is_some()), 0);
    if let Some(refusal) = refusal {
        hash.put_two(i32::from(refusal.error.code()), 0);
        hash.put_bytes(refusal.message.as_bytes());
    }
}
