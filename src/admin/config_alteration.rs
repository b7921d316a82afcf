//! Turns an AlterConfigs or IncrementalAlterConfigs request into changes of the stored settings, and validates changes
//! of broker settings (`ConfigAdminManager`). Brokers and the KRaft controller share this code.

use crate::command::{OperatorError, refuse};
use crate::config::{
    BrokerConfig, ConfigKind, DefaultValue, Definition, Reconfiguration, StoredSettings, ValueType,
    reconfiguration, validate_throttle_rates,
};
use crate::era::Era;
use crate::error::KafkaError;
use crate::messages::alter_configs::AlterConfigsResponse;
use crate::messages::complete_incremental_alter_configs::{
    CompleteIncrementalAlterConfigsResponse, ConfigOperation,
};
use crate::messages::incremental_alter_configs::ConfigResource;
use crate::messages::{Request, Response};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum length of a value in bytes. DescribeConfigs could not return a longer string.
const MAX_VALUE_LENGTH: usize = i16::MAX as usize;

/// Configuration changes by name. A value of `None` deletes the setting.
pub(crate) type Changes = BTreeMap<String, Option<String>>;

/// The content of a request that alters the settings of one topic or broker.
#[derive(Clone, Debug)]
pub(crate) struct ConfigAlteration {
    pub resource: ConfigResource,
    /// Whether the changes are only validated, and not stored.
    pub validate_only: bool,
    operations: BTreeMap<String, ConfigOperation>,
    form: Form,
}

/// The type of the request that a [`ConfigAlteration`] comes from.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Form {
    AlterConfigs,
    Incremental,
}

impl ConfigAlteration {
    /// Reads an AlterConfigs request, or the complete form of an IncrementalAlterConfigs request.
    pub fn of(request: Request) -> ConfigAlteration {
        let (form, resource, validate_only, operations) = match request {
            Request::AlterConfigs(request) => {
                let set =
                    request.settings.into_iter().map(|(name, value)| (name, ConfigOperation::Set(value)));
                (Form::AlterConfigs, request.resource, request.validate_only, set.collect())
            }
            Request::CompleteIncrementalAlterConfigs(request) => {
                (Form::Incremental, request.resource, request.validate_only, request.operations)
            }
            other => unreachable!("{:?} does not alter configs", other.api()),
        };
        ConfigAlteration { resource, validate_only, operations, form }
    }

    /// Returns the response to the request.
    pub fn response(&self, outcome: Result<(), OperatorError>) -> Response {
        match self.form {
            Form::AlterConfigs => AlterConfigsResponse { outcome }.into(),

            Form::Incremental => CompleteIncrementalAlterConfigsResponse { outcome }.into(),
        }
    }

    /// Returns the changes that the request makes to the resource's `stored` settings. Only settings that are stored
    /// are deleted.
    pub fn changes(&self, stored: &StoredSettings, era: &Era) -> Result<Changes, OperatorError> {
        let mut changes = Changes::new();
        if self.form == Form::AlterConfigs {
            changes.extend(stored.keys().map(|name| (name.clone(), None)));
        }
        for (name, operation) in &self.operations {
            let value = match operation {
                ConfigOperation::Set(value) => Some(value.clone()),
                ConfigOperation::Delete if stored.contains_key(name) => None,
                ConfigOperation::Delete => continue,
                ConfigOperation::Append(added) => {
                    let (list, mut seen) = (self.list("APPEND", name, stored, era)?, BTreeSet::new());
                    let all = elements(&list).chain(elements(added)).filter(|element| seen.insert(*element));
                    Some(all.collect::<Vec<_>>().join(","))
                }
                ConfigOperation::Subtract(removed) => {
                    let list = self.list("SUBTRACT", name, stored, era)?;
                    let removed: BTreeSet<&str> = elements(removed).collect();
                    let kept = elements(&list).filter(|element| !removed.contains(element));
                    Some(kept.collect::<Vec<_>>().join(","))
                }
            };
            if value.as_ref().is_some_and(|value| value.len() > MAX_VALUE_LENGTH) {
                let message = format!("The value of {name} is longer than {MAX_VALUE_LENGTH} bytes.");
                return Err(OperatorError::new(KafkaError::InvalidConfig, message));
            }
            changes.insert(name.clone(), value);
        }
        Ok(changes)
    }

    /// Returns the list that an APPEND or SUBTRACT operation starts from: the stored value, or else the default of the
    /// release. Like Kafka, it ignores the broker's default for a topic setting.
    fn list(
        &self,
        operation: &str,
        name: &str,
        stored: &StoredSettings,
        era: &Era,
    ) -> Result<String, OperatorError> {
        let kind = match self.resource {
            ConfigResource::Topic(_) => ConfigKind::Topic,
            ConfigResource::Broker(_) => ConfigKind::Broker,
        };
        let is_list = |definition: &&Definition| definition.type_in(era.release) == ValueType::List;
        let Some(definition) = Definition::find(kind, name).filter(is_list) else {
            let message = format!("Can't {operation} to key {name} because its type is not LIST.");
            return Err(OperatorError::new(KafkaError::InvalidConfig, message));
        };
        let default = || definition.default_in(era.release).and_then(DefaultValue::text);
        Ok(stored.get(name).cloned().or_else(default).unwrap_or_default())
    }
}

fn elements(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|element| !element.is_empty())
}

/// Validates changes to the dynamic settings of brokers (`DynamicBrokerConfig.validate`). `config` has the static
/// settings of the node that validates them.
pub(crate) fn validate_broker_changes(
    changes: &Changes,
    config: &BrokerConfig,
    era: &Era,
) -> Result<(), OperatorError> {
    let fixed = |name: &&String| reconfiguration(name) == Reconfiguration::Refused;
    let fixed: Vec<&str> = changes.keys().filter(fixed).map(String::as_str).collect();
    if !fixed.is_empty() {
        let config_names = fixed.join(", ");
        let message = format!("Cannot update these configs dynamically: Set({config_names})");
        return refuse(KafkaError::InvalidRequest, message);
    }
    let of_topics = changes.iter().filter_map(|(name, value)| match reconfiguration(name) {
        Reconfiguration::OfTopics(name) => Some((name.to_owned(), value.clone()?)),
        _ => None,
    });
    let defaults = match config.topic_defaults.with(era, &of_topics.collect::<Vec<_>>()) {
        Ok(defaults) => defaults,
        Err(error) => return refuse(KafkaError::InvalidRequest, error.to_string()),
    };
    if let Err(valid) = defaults.check_default_retention() {
        return refuse(KafkaError::InvalidRequest, format!("`log.retention.ms` must be {valid}"));
    }
    let of_producers =
        changes.iter().filter(|(name, _)| reconfiguration(name) == Reconfiguration::OfProducers);
    let of_producers: Vec<_> =
        of_producers.filter_map(|(name, value)| Some((name.clone(), value.clone()?))).collect();
    if let Err(error) = config.transactions.reconfigured(era, &of_producers) {
        return refuse(KafkaError::InvalidRequest, error.to_string());
    }
    if let Err(error) = validate_throttle_rates(era, changes) {
        return refuse(KafkaError::InvalidRequest, error.to_string());
    }
    Ok(())
}
