//! Feature levels, such as `metadata.version` (`FeatureControlManager`, `ActivationRecordsGenerator`).
//!
//! An operator raises a level after all nodes run a release that supports it. Upgrading the binaries alone changes no
//! level. A level can be lowered only if no metadata is lost.
//!
//! `kraft.version` is managed by the Raft layer. Raising it in a running cluster has an effect only from Kafka 4.1 on
//! (see `rules::quorum::fixed_voters`).

use super::ControllerResult;
use super::QuorumController;
use super::configuration_control::{MIN_ISR, record};
use super::topic_control::Outcome;
use crate::collections::SharedSort;
use crate::command::{OperatorError, refuse};
use crate::era::Era;
use crate::error::ErrorCode;
use crate::messages::update_features::{
    FeatureUpdate, UpdateFeaturesRequest, UpdateFeaturesResponse, UpgradeType,
};
use crate::metadata::features::{self, ELR_FEATURE, KRAFT_FEATURE, Levels};
use crate::metadata::fields::ConfigResourceType;
use crate::metadata::image::{ControllerRegistration, Settings};
use crate::metadata::records::{
    BeginTransactionRecord, BrokerFeature, EndTransactionRecord, FeatureLevelRecord, MetadataRecord,
    NoOpRecord, ZkMigrationStateRecord,
};
use crate::metadata::version::MetadataVersion;
use crate::node::Env;
use crate::raft::client::RaftClient;
use crate::safety::ControllerCheck;
use std::sync::Arc;

fn level(name: &Arc<str>, feature_level: i16) -> MetadataRecord {
    FeatureLevelRecord { name: Arc::clone(name), feature_level }.into()
}

/// Returns the record for the cluster-wide `min.insync.replicas`, which eligible leader replicas require.
fn min_insync_replicas(value: usize) -> MetadataRecord {
    record((ConfigResourceType::Broker, ""), MIN_ISR, Some(&value.to_string()))
}

/// Returns the bootstrap records of a new cluster that was formatted with these feature levels.
pub(super) fn bootstrap_records(era: &Era, formatted: &Levels, min_isr: usize) -> Vec<MetadataRecord> {
    let levels = features::of_new_cluster(era.release, formatted);
    let number = levels.get(MetadataVersion::FEATURE_NAME).copied();
    let Some(version) = number.and_then(MetadataVersion::from_feature_level) else { return Vec::new() };
    let mut records: Vec<MetadataRecord> = Vec::new();
    let in_transaction = version.is_metadata_transaction_supported();
    if in_transaction {
        records.push(BeginTransactionRecord { name: Some("Bootstrap records".into()) }.into());
    }
    let is_written = |name: &str| name != KRAFT_FEATURE;
    let mut written: Vec<_> = levels.iter().filter(|(name, _)| is_written(name)).collect();
    written.shared_sort_by_key(|(name, _)| &***name != MetadataVersion::FEATURE_NAME);
    records.extend(written.into_iter().map(|(name, number)| level(name, *number)));
    if levels.contains_key(ELR_FEATURE) {
        records.push(min_insync_replicas(min_isr));
    }
    if version.is_migration_supported() && era.rules.migration_record.is_written() {
        records.push(ZkMigrationStateRecord { zk_migration_state: 0 }.into());
    }
    if in_transaction {
        records.push(EndTransactionRecord {}.into());
    }
    records
}

impl QuorumController {
    /// Handles UpdateFeatures. From Kafka 4.0 on, one invalid update rejects all of them.
    pub(super) fn update_features(
        &self,
        request: &UpdateFeaturesRequest,
        raft: &mut RaftClient,
        env: &mut Env<'_>,
    ) -> ControllerResult {
        let is_atomic = self.era.rules.feature_updates.is_atomic();
        let respond = |errors| UpdateFeaturesResponse { outcome: Ok(errors), is_atomic }.into();
        // A change of `kraft.version` takes effect at once, so all updates must be validated first.
        if request.validate_only || (is_atomic && request.updates.len() > 1) {
            let errors = Vec::from_iter(
                request.updates.iter().map(|update| self.new_level(update, true, raft, env).err()),
            );
            if request.validate_only || errors.iter().any(Option::is_some) {
                return ControllerResult { records: Vec::new(), response: respond(errors) };
            }
        }
        let mut records = Vec::new();
        let apply = |update| self.new_level(update, false, raft, env).map(|own| records.extend(own)).err();
        let errors = request.updates.iter().map(apply).collect();
        ControllerResult { records, response: respond(errors) }
    }

    fn new_level(
        &self,
        request: &FeatureUpdate,
        validate_only: bool,
        raft: &mut RaftClient,
        env: &mut Env<'_>,
    ) -> Outcome {
        let FeatureUpdate { feature, level: wanted, upgrade_type } = request;
        let refuse = |why: &str| {
            let message = format!("Invalid update version {wanted} for feature {feature}. {why}");
            refuse(ErrorCode::INVALID_UPDATE_VERSION, message)
        };
        if *wanted < 0 {
            return refuse("A feature version cannot be less than 0.");
        }
        let own = features::supported_by(self.era.release);
        if let Some(why_feature_is_unsupported) = why_unsupported(&own, feature, *wanted) {
            let controller_id = self.own;
            return refuse(&format!("Local controller {controller_id} {why_feature_is_unsupported}"));
        }
        for (broker_id, registration) in &self.state.brokers {
            let reason = why_unsupported(&registration.features, feature, *wanted);
            if let Some(why_feature_is_unsupported) = reason
                && ControllerCheck::FeatureUnknownToBroker.decides(true)
            {
                return refuse(&format!("Broker {broker_id} {why_feature_is_unsupported}"));
            }
        }
        let of_controller = |it: &ControllerRegistration| why_unsupported(&it.features, feature, *wanted);
        if let Some(why) = self.unsupported_by_controller(raft, of_controller)
            && ControllerCheck::FeatureUnknownToController.decides(true)
        {
            return refuse(&why);
        }
        let is_kraft_version = &**feature == KRAFT_FEATURE && self.era.rules.fixed_voters.can_change();
        let present = match is_kraft_version {
            true => i16::from(raft.can_voters_change()),
            false => self.state.features.get(feature).copied().unwrap_or(0),
        };
        let goes_up = *upgrade_type == UpgradeType::Upgrade;
        if *wanted < present && goes_up {
            return refuse(
                "Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe downgrade.",
            );
        }
        if *wanted > present && !goes_up {
            return refuse("Can't downgrade to a newer version.");
        }
        if is_kraft_version {
            if *wanted < present {
                return refuse("Can't downgrade the version of this feature.");
            }
            if *wanted > present && !validate_only {
                raft.free_voters(env)?;
            }
            // Write a NoOpRecord to delay the response until the `kraft.version` upgrade is committed. The controller
            // responds only when the NoOpRecord is committed, and that record follows the upgrade in the log.
            return Ok(vec![NoOpRecord {}.into()]);
        }
        if &**feature == MetadataVersion::FEATURE_NAME {
            self.check_metadata_version(*wanted, *upgrade_type)?;
        }
        let mut records = vec![level(feature, *wanted)];
        if &**feature == ELR_FEATURE && *wanted > 0 && present == 0 {
            if !self.state.metadata_version().is_elr_supported() {
                return refuse("It needs metadata.version 4.0-IV1 or newer.");
            }
            let is_set = |(_, settings): &(_, &Settings)| settings.contains_key(MIN_ISR);
            let of_cluster = (ConfigResourceType::Broker, Arc::from(""));
            if !self.state.configs.get_key_value(&of_cluster).is_some_and(|it| is_set(&it)) {
                records.push(min_insync_replicas(self.config.topic_defaults.min_insync_replicas));
            }
            let of_brokers =
                self.state.configs.iter().filter(|(resource, _)| {
                    resource.0 == ConfigResourceType::Broker && !resource.1.is_empty()
                });
            records.extend(
                of_brokers
                    .filter(is_set)
                    .map(|(resource, _)| record((resource.0, &resource.1), MIN_ISR, None)),
            );
        }
        Ok(records)
    }

    fn check_metadata_version(&self, wanted: i16, how: UpgradeType) -> Result<(), OperatorError> {
        let present = self.state.metadata_version();
        let invalid = |why: String| {
            refuse(ErrorCode::INVALID_UPDATE_VERSION, format!("Invalid metadata.version {wanted}. {why}"))
        };
        let Some(version) = MetadataVersion::from_feature_level(wanted) else {
            return invalid("Unknown metadata.version.".to_owned());
        };
        let minimum = MetadataVersion::MINIMUM_BOOTSTRAP_VERSION;
        if version < minimum {
            return invalid(format!("Unable to set a metadata.version less than {minimum}"));
        }
        if ControllerCheck::LossyDowngrade
            .decides(version < present && present.check_if_metadata_changed(version))
        {
            return invalid(match how {
                UpgradeType::UnsafeDowngrade => {
                    "Unsafe metadata downgrade is not supported in this version.".to_owned()
                }
                _ => "Refusing to perform the requested downgrade because it might delete metadata information."
                    .to_owned(),
            });
        }
        Ok(())
    }
}

/// If a node does not support a feature at this level, returns the reason. Returns `None` if the node supports the
/// level.
fn why_unsupported(supported: &[BrokerFeature], name: &str, level: i16) -> Option<String> {
    if features::allows(supported, name, level) {
        return None;
    }
    Some(match supported.iter().find(|feature| &*feature.name == name) {
        Some(it) => {
            let (min_feature_level, max_feature_level) = (it.min_supported_version, it.max_supported_version);
            format!("only supports versions {min_feature_level}-{max_feature_level}")
        }
        None => "does not support this feature.".to_owned(),
    })
}
