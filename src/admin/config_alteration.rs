//! Turns an AlterConfigs or IncrementalAlterConfigs request into changes of the stored settings, and validates changes
//! of broker settings (`ConfigAdminManager`). Brokers and the KRaft controller share this code.

use crate::collections::{Collect, SortedMap, SortedSet};
use crate::command::{OperatorError, refuse};
use crate::config::{
    BrokerConfig, ConfigKind, DefaultValue, Definition, Reconfiguration, StoredSettings, ValueType,
    default_of, objection_to_broker_value, reconfiguration, validate_throttle_rates,
};
use crate::era::{Era, Release};
use crate::error::ErrorCode;
use crate::messages::alter_configs::AlterConfigsResponse;
use crate::messages::incremental_alter_configs::{
    ConfigOperation, ConfigResource, IncrementalAlterConfigsResponse,
};
use crate::messages::{Request, Response};
use std::collections::BTreeMap;

/// The maximum length of a value in bytes. DescribeConfigs could not return a longer string.
const MAX_VALUE_LENGTH: usize = i16::MAX as usize;

/// The releases in which `DynamicBrokerConfig` is Java code, which prints a set differently from Scala.
const PRINTS_JAVA_SETS: &[(Release, Release)] = &[(Release::new(4, 3, 0), Release::NEXT)];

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
    /// Reads an AlterConfigs or an IncrementalAlterConfigs request.
    pub fn of(request: Request) -> ConfigAlteration {
        let (form, resource, validate_only, operations) = match request {
            Request::AlterConfigs(request) => {
                let set =
                    request.settings.into_iter().map(|(name, value)| (name, ConfigOperation::Set(value)));
                (Form::AlterConfigs, request.resource, request.validate_only, set.collect_btree_map())
            }
            Request::IncrementalAlterConfigs(request) => {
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

            Form::Incremental => IncrementalAlterConfigsResponse { outcome }.into(),
        }
    }

    /// Returns the changes that the request makes to the resource's `stored` settings. Only settings that are stored
    /// are deleted.
    pub fn changes(
        &self,
        stored: &StoredSettings,
        era: &Era,
        has_zookeeper: bool,
    ) -> Result<Changes, OperatorError> {
        let kind = match self.resource {
            ConfigResource::Topic(_) => ConfigKind::Topic,
            ConfigResource::Broker(_) => ConfigKind::Broker,
        };
        // Like Kafka, a change of a list starts from the release's default, and ignores the broker's.
        let list = |name: &str, operation: &ConfigOperation| -> Result<String, OperatorError> {
            check_operation(kind, name, operation, era, has_zookeeper)?;
            let default = || default_of(kind, era, name).and_then(DefaultValue::text);
            Ok(stored.get(name).cloned().or_else(default).unwrap_or_default())
        };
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
                    let list = list(name, operation)?;
                    let mut seen: SortedSet<&str> = elements(&list).collect_set();
                    let keeps_repeats = era.rules.list_operations.keeps_repeats();
                    let added = operands(added).filter(|element| keeps_repeats || seen.insert(*element));
                    Some(elements(&list).chain(added).collect::<Vec<_>>().join(","))
                }
                ConfigOperation::Subtract(removed) => {
                    let list = list(name, operation)?;
                    // Each operand removes only the first element that equals it.
                    let mut left: SortedMap<&str, usize> = SortedMap::new();
                    operands(removed).for_each(|element| *left.entry(element).or_default() += 1);
                    let mut is_removed =
                        |element| left.get_mut(element).filter(|count| **count > 0).map(|count| *count -= 1);
                    let kept = elements(&list).filter(|element| is_removed(*element).is_none());
                    Some(kept.collect::<Vec<_>>().join(","))
                }
            };
            if value.as_ref().is_some_and(|value| value.len() > MAX_VALUE_LENGTH) {
                let message = format!("The value of {name} is longer than {MAX_VALUE_LENGTH} bytes.");
                return Err(OperatorError::new(ErrorCode::INVALID_CONFIG, message));
            }
            changes.insert(name.clone(), value);
        }
        Ok(changes)
    }
}

/// Rejects an APPEND or SUBTRACT operation on a setting that is not a list.
pub(crate) fn check_operation(
    kind: ConfigKind,
    name: &str,
    operation: &ConfigOperation,
    era: &Era,
    has_zookeeper: bool,
) -> Result<(), OperatorError> {
    let verb = match operation {
        ConfigOperation::Append(_) => "append",
        ConfigOperation::Subtract(_) => "subtract",
        ConfigOperation::Set(_) | ConfigOperation::Delete => return Ok(()),
    };
    let definition = Definition::find(kind, name).filter(|it| it.default_in(era.release).is_some());
    let message = match definition.map(|definition| definition.type_in(era.release)) {
        Some(ValueType::List) => return Ok(()),
        // The KRaft controller changes the settings of topics. All other changes are first tried by a broker.
        _ if kind == ConfigKind::Topic && !has_zookeeper => {
            format!("Can't {} to key {name} because its type is not LIST.", verb.to_uppercase())
        }
        Some(_) => format!("Config value {verb} is not allowed for config key: {name}"),
        None => format!("Unknown config name: {name}"),
    };
    let is_invalid_request = definition.is_some() && era.rules.list_operations.is_invalid_request();
    refuse(if is_invalid_request { ErrorCode::INVALID_REQUEST } else { ErrorCode::INVALID_CONFIG }, message)
}

/// Returns the elements of a stored list. As in Kafka, spaces are part of an element here.
fn elements(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').filter(|element| !element.is_empty())
}

/// Returns the elements that an operation appends or subtracts, as Java's `String.split` finds them.
fn operands(value: &str) -> impl Iterator<Item = &str> {
    let kept = value.trim_end_matches(',');
    kept.split(',').filter(move |_| !kept.is_empty() || value.is_empty())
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
        let names = fixed.join(", ");
        let set =
            if era.release.is_in(PRINTS_JAVA_SETS) { format!("[{names}]") } else { format!("Set({names})") };
        let message = format!("Cannot update these configs dynamically: {set}");
        return refuse(ErrorCode::INVALID_REQUEST, message);
    }
    let objection =
        |(name, value): (&String, &Option<String>)| objection_to_broker_value(era, name, value.as_ref()?);
    if let Some(message) = changes.iter().find_map(objection) {
        return refuse(ErrorCode::INVALID_REQUEST, message);
    }
    let of_topics = changes.iter().filter_map(|(name, value)| match reconfiguration(name) {
        Reconfiguration::OfTopics(name) => Some((name.to_owned(), value.clone()?)),
        _ => None,
    });
    let defaults = match config.topic_defaults.with(era, &of_topics.collect::<Vec<_>>()) {
        Ok(defaults) => defaults,
        Err(error) => return refuse(ErrorCode::INVALID_REQUEST, error.to_string()),
    };
    if let Err(valid) = defaults.check_default_retention() {
        return refuse(ErrorCode::INVALID_REQUEST, format!("`log.retention.ms` must be {valid}"));
    }
    let of_producers =
        changes.iter().filter(|(name, _)| reconfiguration(name) == Reconfiguration::OfProducers);
    let of_producers: Vec<_> =
        of_producers.filter_map(|(name, value)| Some((name.clone(), value.clone()?))).collect();
    if let Err(error) = config.transactions.reconfigured(era, &of_producers) {
        return refuse(ErrorCode::INVALID_REQUEST, error.to_string());
    }
    if let Err(error) = validate_throttle_rates(era, changes) {
        return refuse(ErrorCode::INVALID_REQUEST, error.to_string());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::Topic;

    #[test]
    fn an_invalid_change_of_a_broker_gets_the_message_of_kafka() {
        let era = Era::parse("4.3").expect("a release");
        let config = BrokerConfig::new(&era, crate::ids::BrokerId(1), &[]).expect("the defaults");
        for (name, value, message) in [
            ("num.partitions", "2", "Cannot update these configs dynamically: [num.partitions]"),
            (
                "log.retention.ms",
                "x",
                "Invalid value x for configuration log.retention.ms: Not a number of type LONG",
            ),
            (
                "num.io.threads",
                "0",
                "Invalid value 0 for configuration num.io.threads: Value must be at least 1",
            ),
        ] {
            let changes = [(name.to_owned(), Some(value.to_owned()))].into();
            assert_eq!(
                validate_broker_changes(&changes, &config, &era),
                refuse(ErrorCode::INVALID_REQUEST, message)
            );
        }
    }

    #[test]
    fn lists_are_changed_element_by_element_without_trimming() {
        use ConfigOperation::{Append, Subtract};
        let era = Era::parse("4.4").expect("a release");
        for (stored, operation, expected) in [
            (None, Append("compact".into()), "delete,compact"),
            (Some("delete,delete"), Append("delete".into()), "delete,delete"),
            (Some("delete,delete"), Subtract("delete".into()), "delete"),
            (Some("delete, compact"), Subtract("compact".into()), "delete, compact"),
            (Some("delete"), Append(String::new()), "delete,"),
        ] {
            let name = "cleanup.policy".to_owned();
            let alteration = ConfigAlteration {
                resource: ConfigResource::Topic(Topic::new("t")),
                validate_only: false,
                operations: [(name.clone(), operation)].into(),
                form: Form::Incremental,
            };
            let stored = stored.map(|value| (name.clone(), value.to_owned())).into_iter().collect();
            assert_eq!(
                alteration.changes(&stored, &era, false),
                Ok([(name, Some(expected.to_owned()))].into())
            );
        }
    }
}
