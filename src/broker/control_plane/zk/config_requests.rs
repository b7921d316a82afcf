//! Reads and writes config znodes for DescribeConfigs, AlterConfigs and IncrementalAlterConfigs (`ZkAdminManager`),
//! and for the requests that change ACLs, SCRAM credentials and quotas.
//!
//! A change takes the same steps as the admin tool. The broker responds once it has written the change notification,
//! so other brokers may apply the change later. A request fails if the ZooKeeper session expires meanwhile.

use crate::admin::config_alteration::ConfigAlteration;
use crate::admin::entity_change::ChangeEntities;
use crate::admin::tool::{Next, data_of, unexpected};
use crate::admin::topic_config::AlterTopicConfig;
use crate::broker::control_plane::zk::ZooKeeperControl;
use crate::broker::data_plane::DataPlane;
use crate::collections::{Collect, SortedMap};
use crate::common::znode::broker_entity;
use crate::common::znode::{ZnodeData, topic_config_path};
use crate::config::{ConfigDescriber, StoredSettings, TieredStorage};
use crate::ids::{BrokerId, Topic};
use crate::messages::describe_configs::DescribeConfigsRequest;
use crate::messages::incremental_alter_configs::ConfigResource;
use crate::messages::zookeeper::{OpResult, ZkError};
use crate::messages::{Request, Response};
use crate::node::{Env, ReplyTo};
use crate::security::Capabilities;
use crate::zookeeper::session::{Outcome, SessionUser, Ticket};

/// A config request that waits for ZooKeeper.
#[derive(Clone, Debug)]
pub(super) enum ConfigRequest {
    Describe(ReplyTo, DescribeConfigsRequest),
    Alter(ReplyTo, ConfigAlteration, Box<AlterTopicConfig>),
    /// A change of entities, and the response once it is stored.
    Entities(ReplyTo, ChangeEntities, Box<Response>),
}

/// Returns the topics that a DescribeConfigs request names, in the order of the request.
fn topics(request: &DescribeConfigsRequest) -> impl Iterator<Item = Topic> {
    request.resources.iter().filter_map(|(resource, _)| match resource {
        ConfigResource::Topic(topic) => Some(*topic),
        ConfigResource::Broker(_) => None,
    })
}

impl ZooKeeperControl {
    /// Handles a request that changes ACLs, SCRAM credentials or quotas.
    pub(in crate::broker) fn change_entities(
        &mut self,
        reply_to: ReplyTo,
        request: &Request,
        data: &mut DataPlane,
        env: &mut Env<'_>,
    ) {
        let capabilities =
            Capabilities { has_authorizer: data.config.security.has_authorizer, has_scram: true };
        let (changes, response) = data.stored.plan(request, capabilities);
        let pending = ConfigRequest::Entities(reply_to, ChangeEntities::new(changes), Box::new(response));
        self.continue_config_request(pending, Vec::new(), data, env);
    }

    /// Returns the cluster-wide dynamic defaults and the dynamic settings of `broker`, as this broker has applied them.
    pub(in crate::broker) fn dynamic_settings(&self, broker: BrokerId) -> [StoredSettings; 2] {
        [None, Some(broker)].map(|broker| {
            let settings = self.configs.brokers.get(&*broker_entity(broker));
            settings.map(|settings| (**settings).clone()).unwrap_or_default()
        })
    }

    /// Returns the broker's current settings.
    pub(super) fn config_describer<'a>(&self, data: &'a DataPlane) -> ConfigDescriber<'a> {
        let dynamic = self.dynamic_settings(data.config.id);
        ConfigDescriber::new(&data.era, &data.config, false, dynamic, self.configs.defaults())
    }

    /// Starts reading the config znodes of the topics in a DescribeConfigs request.
    pub(in crate::broker) fn describe_configs(
        &mut self,
        reply_to: ReplyTo,
        request: DescribeConfigsRequest,
        data: &mut DataPlane,
        env: &mut Env<'_>,
    ) {
        let reads: Vec<_> = topics(&request).map(|topic| data_of(topic_config_path(topic))).collect();
        let pending = ConfigRequest::Describe(reply_to, request);
        if reads.is_empty() {
            return self.continue_config_request(pending, Vec::new(), data, env);
        }
        let ticket = self.session.submit(SessionUser::Broker, reads, env);
        self.config_requests.insert(ticket, pending);
    }

    /// Starts changing the settings of a topic or a broker.
    pub(in crate::broker) fn alter_configs(
        &mut self,
        reply_to: ReplyTo,
        alteration: ConfigAlteration,
        data: &mut DataPlane,
        env: &mut Env<'_>,
    ) {
        let tiered_storage = TieredStorage::of(&data.config, &data.era);
        let tool = Box::new(AlterTopicConfig::of_request(alteration.clone(), tiered_storage));
        self.continue_config_request(ConfigRequest::Alter(reply_to, alteration, tool), Vec::new(), data, env);
    }

    /// Handles ZooKeeper's response to the operations that a config request waits for.
    pub(super) fn on_config_request_outcome(
        &mut self,
        ticket: Ticket,
        outcome: Outcome,
        data: &mut DataPlane,
        env: &mut Env<'_>,
    ) {
        if let Some(pending) = self.config_requests.remove(&ticket) {
            self.continue_config_request(pending, outcome, data, env);
        }
    }

    fn continue_config_request(
        &mut self,
        pending: ConfigRequest,
        outcome: Outcome,
        data: &mut DataPlane,
        env: &mut Env<'_>,
    ) {
        match pending {
            ConfigRequest::Describe(reply_to, request) => {
                let read: SortedMap<Topic, _> = topics(&request).zip(outcome).collect_map();
                let of_topic = |topic: Topic| match &read[&topic] {
                    Ok(OpResult::Data(ZnodeData::Config(settings), _)) => Ok((**settings).clone()),
                    Ok(_) | Err(ZkError::NoNode) => Ok(StoredSettings::new()),
                    Err(error) => Err(unexpected(*error, &topic_config_path(topic))),
                };
                let describer = self.config_describer(data);
                env.reply(reply_to, data.describe_configs(&request, &describer, of_topic).into());
            }
            ConfigRequest::Entities(reply_to, mut tool, response) => match tool.proceed(outcome) {
                Ok(Next::Ask(ops)) => {
                    let ticket = self.session.submit(SessionUser::Broker, ops, env);
                    self.config_requests.insert(ticket, ConfigRequest::Entities(reply_to, tool, response));
                }
                Ok(Next::Done) => {
                    tool.written
                        .into_iter()
                        .for_each(|(entity, settings)| data.set_entity(entity, &settings));
                    env.reply(reply_to, *response);
                }
                Err(error) => {
                    let api = response.api().expect("an admin request has a response");
                    env.reply(reply_to, api.refused(error.error, &error.message));
                }
            },
            ConfigRequest::Alter(reply_to, alteration, mut tool) => {
                let step = match outcome.contains(&Err(ZkError::SessionExpired)) {
                    true => Err(unexpected(ZkError::SessionExpired, &tool.path())),
                    false => tool.proceed(outcome, &data.era),
                };
                match step {
                    Ok(Next::Ask(ops)) => {
                        let ticket = self.session.submit(SessionUser::Broker, ops, env);
                        self.config_requests.insert(ticket, ConfigRequest::Alter(reply_to, alteration, tool));
                    }
                    Ok(Next::Done) => env.reply(reply_to, alteration.response(Ok(()))),
                    Err(error) => env.reply(reply_to, alteration.response(Err(error))),
                }
            }
        }
    }
}
