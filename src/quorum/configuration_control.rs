//! Dynamic topic and broker configurations (`ConfigurationControlManager`, `ConfigAdminManager`).
//!
//! In Kafka, a broker validates a broker configuration change before it forwards the request to the controller. Here
//! the controller does that validation too.

use super::topic_control::{Outcome, decide};
use super::{ControllerResult, QuorumController};
use crate::admin::config_alteration::{Changes, ConfigAlteration, validate_broker_changes};
use crate::collections::Collect;
use crate::command::refuse;
use crate::config::{Reconfiguration, StoredSettings, TieredStorage, reconfiguration};
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Topic};
use crate::messages::Request;
use crate::messages::group_configs::{AlterGroupConfigsRequest, AlterGroupConfigsResponse};
use crate::messages::incremental_alter_configs::{ConfigOperation, ConfigResource};
use crate::metadata::fields::ConfigResourceType;
use crate::metadata::records::{ClearElrRecord, ConfigRecord, MetadataRecord};
use crate::safety::ControllerCheck;

pub(super) const MIN_ISR: &str = "min.insync.replicas";

/// Returns the ConfigRecord for one setting. A broker resource with an empty name is the cluster-wide default.
pub(super) fn record(of: (ConfigResourceType, &str), name: &str, value: Option<&str>) -> MetadataRecord {
    let (resource_type, resource_name) = (of.0, of.1.into());
    ConfigRecord { resource_type, resource_name, name: name.into(), value: value.map(Into::into) }.into()
}

/// Returns the dynamic broker settings that an IncrementalAlterConfigs request deletes. The controller writes a record
/// for each of them, even if the setting has no stored value (KAFKA-14136).
fn deleted_broker_settings(request: &Request) -> Changes {
    match request {
        Request::IncrementalAlterConfigs(request)
            if matches!(request.resource, ConfigResource::Broker(_)) =>
        {
            let deleted = request.operations.iter().filter(|(name, operation)| {
                **operation == ConfigOperation::Delete && reconfiguration(name) != Reconfiguration::Refused
            });
            deleted.map(|(name, _)| (name.clone(), None)).collect_btree_map()
        }
        _ => Changes::new(),
    }
}

impl QuorumController {
    /// Handles AlterConfigs and IncrementalAlterConfigs.
    pub(super) fn alter_configs(&self, request: Request) -> ControllerResult {
        let deleted = deleted_broker_settings(&request);
        let alteration = ConfigAlteration::of(request);
        let changed = alteration
            .changes(&self.state.stored_settings(alteration.resource), &self.era, false)
            .and_then(|changes| {
                let changes = changes.into_iter().chain(deleted).collect_btree_map();
                self.change_resource(alteration.resource, &changes)
            })
            .map(|records| if alteration.validate_only { Vec::new() } else { records });
        decide(changed, |outcome| alteration.response(outcome))
    }

    /// Handles a request that alters the settings of a group.
    pub(super) fn alter_group_configs(&self, request: &AlterGroupConfigsRequest) -> ControllerResult {
        let stored = self.state.group_settings().remove(&request.group).unwrap_or_default();
        let mut all = if request.deletes_others { StoredSettings::new() } else { stored.clone() };
        let mut objection = None;
        for (name, operation) in &request.operations {
            match operation {
                ConfigOperation::Set(value) => drop(all.insert(name.clone(), value.clone())),
                ConfigOperation::Delete => drop(all.remove(name)),
                ConfigOperation::Append(_) | ConfigOperation::Subtract(_) => {
                    objection = Some(format!("{name} is not a list."))
                }
            }
        }
        let changed = stored.keys().filter(|name| !all.contains_key(*name)).chain(all.keys());
        let records = changed
            .filter(|name| !request.validate_only && stored.get(*name) != all.get(*name))
            .map(|name| {
                record((ConfigResourceType::Group, &request.group), name, all.get(name).map(String::as_str))
            });
        let outcome =
            match objection.or_else(|| self.config.groups.objection(&all, &self.config.share, &self.era)) {
                Some(message) => refuse(ErrorCode::INVALID_CONFIG, message),
                None => Ok(records.collect()),
            };
        decide(outcome, |outcome| AlterGroupConfigsResponse { outcome }.into())
    }

    fn change_resource(&self, resource: ConfigResource, changes: &Changes) -> Outcome {
        match resource {
            ConfigResource::Topic(topic) => {
                let records = self.change_settings(topic, changes)?;
                self.find(topic, || format!("The topic '{topic}' does not exist.")).map(|_| records)
            }
            ConfigResource::Broker(broker) => self.reconfigure(broker, changes),
        }
    }

    /// Validates changes to the configuration of a new or existing topic, and returns the records for them.
    pub(super) fn change_settings(&self, topic: Topic, changes: &Changes) -> Outcome {
        let own = self.state.topic_settings(topic);
        let kept = own.into_iter().flatten().map(|(name, value)| (name.to_string(), value.to_string()));
        let changed = changes.iter().filter_map(|(name, value)| Some((name.clone(), value.clone()?)));
        let all: StoredSettings =
            kept.filter(|(name, _)| !changes.contains_key(name)).chain(changed).collect_btree_map();
        self.config.topic_defaults.validate(&self.era, &all)?;
        TieredStorage::of(&self.config, &self.era).check(&all)?;
        let (mut records, mut forgotten) = (Vec::new(), Vec::new());
        for (name, value) in changes {
            if own.and_then(|own| own.get(&**name)).map(|value| &**value) != value.as_deref() {
                records.push(record((ConfigResourceType::Topic, topic.name()), name, value.as_deref()));
                forgotten.extend(self.clear_elr(name, Some(topic)));
            }
        }
        records.extend(forgotten);
        Ok(records)
    }

    /// Returns a ClearElrRecord if the changed setting is `min.insync.replicas` and eligible leader replicas (ELR) are
    /// enabled. The current ELR was computed from the old value, so it is no longer valid.
    fn clear_elr(&self, changed: &str, of: Option<Topic>) -> Option<MetadataRecord> {
        let counts = self.state.is_elr_enabled() && changed == MIN_ISR;
        ControllerCheck::ElrAfterMinIsrChange
            .decides(counts)
            .then(|| ClearElrRecord { topic_name: of }.into())
    }

    /// Validates changes to one broker's configuration or to the cluster-wide default, and returns the records.
    fn reconfigure(&self, broker: Option<BrokerId>, changes: &Changes) -> Outcome {
        validate_broker_changes(changes, &self.config, &self.era)?;
        if let Some(value) = changes.get(MIN_ISR).filter(|_| self.state.is_elr_enabled()) {
            if ControllerCheck::BrokerMinIsrWithElr.decides(broker.is_some()) {
                let message = "Broker-level min.insync.replicas cannot be altered while ELR is enabled.";
                return refuse(ErrorCode::INVALID_CONFIG, message);
            } else if ControllerCheck::ClusterMinIsrWithElr.decides(value.is_none()) {
                let message = "Cluster-level min.insync.replicas cannot be removed while ELR is enabled.";
                return refuse(ErrorCode::INVALID_CONFIG, message);
            }
        }
        let name = broker.map_or(String::new(), |broker| broker.to_string());
        // Write a ConfigRecord even if the value is unchanged, so that brokers reload the setting (KAFKA-14136).
        let (mut records, mut forgotten) = (Vec::new(), Vec::new());
        for (setting, value) in changes {
            records.push(record((ConfigResourceType::Broker, &name), setting, value.as_deref()));
            forgotten.extend(self.clear_elr(setting, None));
        }
        records.extend(forgotten);
        Ok(records)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::BrokerConfig;
    use crate::era::Era;
    use std::sync::Arc;

    #[test]
    fn a_dynamic_broker_retention_of_zero_is_refused() {
        let era = Arc::new(Era::parse("4.4.0").unwrap());
        let config = Arc::new(BrokerConfig::new(&era, BrokerId(1), &[]).unwrap());
        let controller = QuorumController::new(BrokerId(1), &config, &era);
        for broker in [None, Some(BrokerId(1))] {
            let set = |value: &str| {
                let changes = [("log.retention.ms".to_owned(), Some(value.to_owned()))].into();
                controller.reconfigure(broker, &changes).map(|records| records.len())
            };
            let message = "`log.retention.ms` must be -1 (no limit) or at least 1";
            assert_eq!(set("0"), refuse(ErrorCode::INVALID_REQUEST, message));
            assert_eq!([set("1"), set("-1")], [Ok(1), Ok(1)]);
        }
    }
}
