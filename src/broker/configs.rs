//! Handles DescribeConfigs, AlterConfigs and IncrementalAlterConfigs (`ConfigHelper`, `ConfigAdminManager`).
//!
//! A KRaft broker describes its metadata image, and forwards changes to the controller. A broker in ZooKeeper mode
//! reads and writes the config znodes itself. In both modes, the broker first validates a change of broker settings.
//!
//! A broker rejects a dynamic change that the simulation would not apply, so that DescribeConfigs never reports a value
//! other than the one in use. A request that only validates such a change succeeds, as in Kafka.

use super::Broker;
use super::apis::RequestContext;
use super::control_plane::ControlPlane::{KRaft, ZooKeeper};
use super::data_plane::DataPlane;
use crate::admin::config_alteration::{ConfigAlteration, validate_broker_changes};
use crate::command::{OperatorError, refuse};
use crate::config::{
    ConfigDescriber, StoredSettings, has_dynamic_broker_settings, needs_restart_in_simulation,
    validate_broker_values,
};
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Topic};
use crate::messages::Request;
use crate::messages::describe_configs::{ConfigEntry, DescribeConfigsRequest, DescribeConfigsResponse};
use crate::messages::group_configs::DescribeGroupConfigsResponse;
use crate::messages::incremental_alter_configs::{
    ConfigResource, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};
use crate::messages::list_config_resources::ListConfigResourcesResponse;
use crate::metadata::fields::ConfigResourceType;
use crate::node::{Env, ReplyTo};
use std::sync::Arc;

impl Broker {
    /// Lists the resources of the requested types, or of all types that version 1 of the API has.
    pub(super) fn list_config_resources(&self, types: &[i8]) -> ListConfigResourcesResponse {
        use ConfigResourceType::{Broker, BrokerLogger, ClientMetrics, Group, Topic};
        let Some(image) = self.metadata_image() else {
            return ListConfigResourcesResponse { outcome: Ok(Vec::new()) };
        };
        let all = [Group, ClientMetrics, BrokerLogger, Broker, Topic];
        if !types.iter().all(|code| all.iter().any(|kind| kind.code() == *code)) {
            return ListConfigResourcesResponse {
                outcome: refuse(ErrorCode::UNSUPPORTED_VERSION, "Unknown resource type."),
            };
        }
        let names = |kind: ConfigResourceType| -> Vec<Arc<str>> {
            match kind {
                Group => image.group_settings().into_keys().collect(),
                Broker | BrokerLogger => {
                    self.data.replicas.metadata.live().iter().map(|(id, _)| id.to_string().into()).collect()
                }
                Topic => image.topic_ids.keys().map(|topic| topic.name().into()).collect(),
                _ => Vec::new(),
            }
        };
        let wanted = all.into_iter().filter(|kind| types.is_empty() || types.contains(&kind.code()));
        let listed = wanted.flat_map(|kind| names(kind).into_iter().map(move |name| (kind.code(), name)));
        ListConfigResourcesResponse { outcome: Ok(listed.collect()) }
    }

    pub(super) fn on_describe_configs(
        &mut self,
        reply_to: ReplyTo,
        request: DescribeConfigsRequest,
        env: &mut Env<'_>,
    ) {
        match &mut self.control {
            ZooKeeper(control) => control.describe_configs(reply_to, request, &mut self.data, env),
            KRaft(control) => {
                let (data, image) = (&self.data, control.image());
                let mut describer = control.config_describer(data);
                let is_combined = control.as_controller().is_some();
                describer
                    .add_static("process.roles", if is_combined { "broker,controller" } else { "broker" });
                describer.leave_out_streams_protocol();
                let of_topic = |topic| Ok(image.stored_settings(ConfigResource::Topic(topic)));
                env.reply(reply_to, data.describe_configs(&request, &describer, of_topic).into());
            }
        }
    }

    /// Handles DescribeConfigs for a group. Only releases with KRaft have such settings.
    pub(super) fn describe_group_configs(&self, group: &str) -> DescribeGroupConfigsResponse {
        let KRaft(control) = &self.control else {
            return DescribeGroupConfigsResponse { entries: Vec::new() };
        };
        let own = control.image().group_settings().remove(group).unwrap_or_default();
        DescribeGroupConfigsResponse { entries: control.config_describer(&self.data).group(&own) }
    }

    /// Handles an AlterConfigs or IncrementalAlterConfigs request.
    pub(super) fn on_alter_configs(&mut self, context: RequestContext, request: Request, env: &mut Env<'_>) {
        let alteration = ConfigAlteration::of(request.clone());
        if let ConfigResource::Broker(broker) = alteration.resource
            && let outcome @ Err(_) = self.validate_broker_alteration(broker, &alteration)
        {
            return env.reply(context.reply_to, alteration.response(outcome));
        }
        match &mut self.control {
            ZooKeeper(control) => control.alter_configs(context.reply_to, alteration, &mut self.data, env),
            KRaft(control) => control.forward(context, self.data.envelope(context, request), env),
        }
    }

    /// Forwards a simulated tool's IncrementalAlterConfigs request to the KRaft controller, which validates it. This
    /// broker checks only the sizes of its own thread pools.
    pub(super) fn forward_config_change(
        &mut self,
        context: RequestContext,
        request: IncrementalAlterConfigsRequest,
        env: &mut Env<'_>,
    ) {
        if let ConfigResource::Broker(broker) = request.resource
            && let outcome @ Err(_) = self.validate_resize(broker, &request.settings(), |of, name| {
                self.metadata_image()?.broker_setting(of, name)
            })
        {
            return env.reply(context.reply_to, IncrementalAlterConfigsResponse { outcome }.into());
        }
        let KRaft(control) = &mut self.control else { unreachable!("only a KRaft broker forwards requests") };
        control.forward(context, request.into(), env);
    }

    /// Validates a change to the settings of the broker `of`, or with `None`, to the cluster-wide defaults.
    fn validate_broker_alteration(
        &self,
        of: Option<BrokerId>,
        alteration: &ConfigAlteration,
    ) -> Result<(), OperatorError> {
        let (config, era) = (&self.data.config, &self.data.era);
        if !has_dynamic_broker_settings(era) {
            let message = "AlterConfigs is only supported for topics, but resource type is BROKER";
            return refuse(ErrorCode::INVALID_REQUEST, message);
        }
        if let Some(other) = of.filter(|broker| *broker != config.id) {
            let message = format!("Unexpected broker id, expected {}, but received {other}", config.id);
            return refuse(ErrorCode::INVALID_REQUEST, message);
        }
        let dynamic = match &self.control {
            ZooKeeper(control) => control.dynamic_settings(config.id),
            KRaft(control) => control.image().dynamic_settings(config.id),
        };
        let stored = |broker: Option<BrokerId>| &dynamic[usize::from(broker.is_some())];
        let has_zookeeper = matches!(self.control, ZooKeeper(_));
        let changes = alteration.changes(stored(of), era, has_zookeeper)?;
        validate_broker_changes(&changes, config, era)?;
        let set: Vec<_> =
            changes.iter().filter_map(|(name, value)| Some((name.clone(), value.clone()?))).collect();
        validate_broker_values(era, &set)
            .or_else(|error| refuse(ErrorCode::INVALID_REQUEST, error.to_string()))?;
        if let Some((name, _)) = set.iter().find(|(name, _)| needs_restart_in_simulation(name, has_zookeeper))
            && !alteration.validate_only
        {
            let message =
                format!("Trial does not simulate a dynamic change of {name}. Start the broker with it.");
            return refuse(ErrorCode::INVALID_REQUEST, message);
        }
        self.validate_resize(of, &changes, |broker, name| stored(broker).get(name).map(String::as_str))
    }
}

impl DataPlane {
    /// Builds the response to a DescribeConfigs request. `of_topic` returns the overrides of a topic.
    pub(super) fn describe_configs(
        &self,
        request: &DescribeConfigsRequest,
        describer: &ConfigDescriber<'_>,
        of_topic: impl Fn(Topic) -> Result<StoredSettings, OperatorError>,
    ) -> DescribeConfigsResponse {
        let describe =
            |(resource, names): &(ConfigResource, Vec<String>)| -> Result<Vec<ConfigEntry>, OperatorError> {
                let mut entries = match *resource {
                    ConfigResource::Topic(topic) => {
                        self.check_described_topic(topic)?;
                        describer.topic(&of_topic(topic)?)
                    }
                    ConfigResource::Broker(Some(broker)) => {
                        self.check_own_id(broker)?;
                        describer.broker()
                    }
                    ConfigResource::Broker(None) => describer.cluster_defaults(),
                };
                entries.retain(|entry| names.is_empty() || names.contains(&entry.name));
                if !request.include_synonyms {
                    entries.iter_mut().for_each(|entry| entry.synonyms = Vec::new());
                }
                Ok(entries)
            };
        DescribeConfigsResponse { results: request.resources.iter().map(describe).collect() }
    }

    fn check_described_topic(&self, topic: Topic) -> Result<(), OperatorError> {
        let is_unknown = self.replicas.metadata.partitions_of(topic).is_none();
        if is_unknown && self.era.rules.described_topic.must_exist() {
            return refuse(
                ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
                "This server does not host this topic-partition.",
            );
        }
        Ok(())
    }

    /// Rejects a request for the settings of another broker.
    fn check_own_id(&self, requested: BrokerId) -> Result<(), OperatorError> {
        let own = self.config.id;
        if requested != own {
            let message =
                format!("Unexpected broker id, expected {own} or empty string, but received {requested}");
            return refuse(ErrorCode::INVALID_REQUEST, message);
        }
        Ok(())
    }
}
