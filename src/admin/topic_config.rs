//! Changes a topic's settings, a client's quotas or a broker's dynamic settings in ZooKeeper
//! (`kafka-configs.sh --alter`: `ConfigCommand`).
//!
//! 1. Read the current settings. A setting that is to be removed must be present.
//! 2. For a topic, validate its name and check that it exists. Validate the resulting settings.
//! 3. Write all settings to `/config/<type>/<name>`, then notify the brokers with a znode under `/config/changes`.
//!
//! A broker takes the same steps for an AlterConfigs or IncrementalAlterConfigs request (`AdminZkClient`).

use super::config_alteration::{Changes, ConfigAlteration};
use super::tool::{
    Next, Step, WriteConfig, data_of, exists, failed, found, only, unexpected, validate_settings,
};
use super::topic_name;
use crate::command::{OperatorError, refuse};
use crate::common::client_quota::ClientQuota;
use crate::common::znode::broker_entity;
use crate::common::znode::{CONFIG_CHANGES, ZnodeData, topic_path};
use crate::config::{InvalidTopicConfig, TieredStorage, validate_throttle_rates};
use crate::era::Era;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Topic};
use crate::messages::incremental_alter_configs::ConfigResource;
use crate::messages::zookeeper::{Op, OpResult, Path, ZkError};
use crate::zookeeper::session::Outcome;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A change of the settings of a topic, a client or a broker.
#[derive(Clone, Debug)]
pub(crate) struct AlterTopicConfig {
    /// The entity's path below `/config`, such as `topics/orders`.
    entity: Arc<str>,
    /// The topic whose settings change, or `None` for a client or a broker.
    topic: Option<Topic>,
    changes: BTreeMap<String, Option<String>>,
    /// The entity's complete settings after the change.
    settings: BTreeMap<String, String>,
    stage: Stage,
    /// The AlterConfigs or IncrementalAlterConfigs request, if a broker runs this command. `changes` is computed from
    /// the request once the current settings have been read.
    request: Option<ConfigAlteration>,
    tiered_storage: TieredStorage,
}

#[derive(Clone, Debug)]
enum Stage {
    Begin,
    Fetch,
    Exists(Topic),
    Config(WriteConfig),
    Notify,
}

impl AlterTopicConfig {
    pub fn new(topic: Topic, changes: Changes) -> AlterTopicConfig {
        AlterTopicConfig::of_entity(format!("topics/{topic}").into(), Some(topic), changes)
    }

    pub fn of_client(client_id: Option<&str>, changes: Changes) -> AlterTopicConfig {
        AlterTopicConfig::of_entity(ClientQuota::entity(client_id), None, changes)
    }

    pub fn of_broker(broker: Option<BrokerId>, changes: Changes) -> AlterTopicConfig {
        AlterTopicConfig::of_entity(broker_entity(broker).into(), None, changes)
    }

    fn of_entity(entity: Arc<str>, topic: Option<Topic>, changes: Changes) -> AlterTopicConfig {
        AlterTopicConfig {
            entity,
            topic,
            changes,
            settings: BTreeMap::new(),
            stage: Stage::Begin,
            request: None,
            tiered_storage: TieredStorage::Accepted,
        }
    }

    pub fn of_request(request: ConfigAlteration, tiered_storage: TieredStorage) -> AlterTopicConfig {
        let tool = match request.resource {
            ConfigResource::Topic(topic) => AlterTopicConfig::new(topic, BTreeMap::new()),
            ConfigResource::Broker(broker) => AlterTopicConfig::of_broker(broker, BTreeMap::new()),
        };
        AlterTopicConfig { request: Some(request), tiered_storage, ..tool }
    }

    /// Returns the path of the entity's config znode.
    pub fn path(&self) -> Path {
        format!("/config/{}", self.entity).into()
    }

    fn write(&mut self) -> Next {
        if self.request.as_ref().is_some_and(|request| request.validate_only) {
            return Next::Done;
        }
        let writing = WriteConfig::new(self.path(), std::mem::take(&mut self.settings));
        let next = writing.ask();
        self.stage = Stage::Config(writing);
        next
    }

    pub fn proceed(&mut self, outcome: Outcome, era: &Era) -> Step {
        match &mut self.stage {
            Stage::Begin => {
                if self.changes.is_empty() && self.request.is_none() {
                    let message =
                        "At least one of --add-config or --delete-config must be specified with --alter";
                    return refuse(ErrorCode::INVALID_REQUEST, message);
                }
                self.stage = Stage::Fetch;
                Ok(Next::Ask(vec![data_of(self.path())]))
            }
            Stage::Fetch => {
                self.settings = match only(outcome) {
                    Ok(OpResult::Data(ZnodeData::Config(settings), _)) => (*settings).clone(),
                    _ => BTreeMap::new(),
                };
                if let Some(request) = &self.request {
                    self.changes = request.changes(&self.settings, era, true)?;
                }
                self.change()?;
                if self.entity.starts_with("brokers/") {
                    validate_throttle_rates(era, &self.changes)
                        .or_else(|error| refuse(ErrorCode::INVALID_CONFIG, error.to_string()))?;
                    return Ok(self.write());
                }
                let Some(topic) = self.topic else {
                    for (name, value) in &self.settings {
                        ClientQuota::validate(name, Some(value))
                            .or_else(|message| refuse(ErrorCode::INVALID_CONFIG, message))?;
                    }
                    return Ok(self.write());
                };
                topic_name::validate(topic.name(), era)?;
                self.stage = Stage::Exists(topic);
                Ok(Next::Ask(vec![exists(topic_path(topic))]))
            }
            Stage::Exists(topic) => {
                let (topic, is_request) = (*topic, self.request.is_some());
                if !found(outcome) {
                    return Err(no_such_topic(topic, is_request, era));
                }
                let checked = validate_settings(&self.settings, era);
                checked.and_then(|()| self.tiered_storage.check(&self.settings)).map_err(|invalid| {
                    match invalid {
                        InvalidTopicConfig::Value(message) if is_request => {
                            invalid_value(topic, &message, era)
                        }
                        invalid => invalid.into(),
                    }
                })?;
                Ok(self.write())
            }
            Stage::Config(writing) => {
                if !writing.is_written(outcome)? {
                    return Ok(writing.ask());
                }
                self.stage = Stage::Notify;
                Ok(Next::Ask(vec![Op::create_sequential(
                    format!("{CONFIG_CHANGES}/config_change_"),
                    ZnodeData::ConfigChange(Arc::clone(&self.entity)),
                )]))
            }
            Stage::Notify => match only(outcome) {
                // `NodeExists` counts as success: a config change notification with this sequence number already
                // exists.
                Ok(_) | Err(ZkError::NodeExists) => Ok(Next::Done),
                Err(error) => Err(unexpected(error, CONFIG_CHANGES)),
            },
        }
    }

    fn change(&mut self) -> Result<(), OperatorError> {
        let gone =
            self.changes.iter().filter(|(name, value)| value.is_none() && !self.settings.contains_key(*name));
        let gone: Vec<&str> = gone.map(|(name, _)| name.as_str()).collect();
        if !gone.is_empty() {
            let message = format!("Invalid config(s): {config_names}", config_names = gone.join(","));
            return refuse(ErrorCode::INVALID_CONFIG, message);
        }
        for (name, value) in &self.changes {
            match value {
                Some(value) => self.settings.insert(name.clone(), value.clone()),
                None => self.settings.remove(name),
            };
        }
        Ok(())
    }
}

/// Returns the error with which a broker rejects an invalid value in a request (`ZkAdminManager.alterConfigs`).
fn invalid_value(topic: Topic, message: &str, era: &Era) -> OperatorError {
    let error = era.rules.invalid_config_error.error();
    let resource = format!("ConfigResource(type=TOPIC, name='{topic}')");
    OperatorError::new(error, format!("Invalid config value for resource {resource}: {message}"))
}

/// Returns the error for a topic that does not exist. It has a specific error code from 2.7 on (KAFKA-10033).
fn no_such_topic(topic: Topic, is_request: bool, era: &Era) -> OperatorError {
    if era.rules.altered_topic.is_looked_up_first() {
        let subject = if is_request { "The topic" } else { "Topic" };
        OperatorError::new(
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            format!("{subject} '{topic}' does not exist."),
        )
    } else {
        failed(format!("Topic \"{topic}\" does not exist."))
    }
}
