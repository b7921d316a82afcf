//! The admin calls that read and change the settings of topics, brokers and groups.

use super::{Admin, AlterConfigOp, ConfigResource};
use crate::library::clients::Error;
use kafka::error::ErrorCode;
use kafka::ids::Topic;
use kafka::messages::{Response, describe_configs};
use simulator::language::check::given;
use simulator::language::grammar::step::admin_calls::AdminOperation;
use simulator::language::grammar::step::{SetBroker, SetTopic, Step};
use simulator::language::grammar::words::{Role, Setting, Table};
use std::collections::BTreeMap;
use std::fmt::Display;

/// The value of one setting.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ConfigEntry {
    /// The value, unless the setting has none or is sensitive.
    pub value: Option<String>,
    /// Where the value comes from.
    pub source: ConfigSource,
    /// Whether a change of the setting needs a restart of the broker.
    pub is_read_only: bool,
}

/// Where the value of a setting comes from.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum ConfigSource {
    /// The topic overrides the setting.
    DynamicTopicConfig,
    /// The group overrides the setting.
    DynamicGroupConfig,
    /// It is a dynamic setting of one broker.
    DynamicBrokerConfig,
    /// It is the dynamic default of all brokers.
    DynamicDefaultBrokerConfig,
    /// The broker was started with the value.
    StaticBrokerConfig,
    /// It is the default of the release.
    DefaultConfig,
}

fn named_entry(entry: describe_configs::ConfigEntry) -> (String, ConfigEntry) {
    use describe_configs::ConfigSource as OnWire;
    let source = match entry.source {
        OnWire::Topic => ConfigSource::DynamicTopicConfig,
        OnWire::Group => ConfigSource::DynamicGroupConfig,
        OnWire::DynamicBroker => ConfigSource::DynamicBrokerConfig,
        OnWire::DynamicDefaultBroker => ConfigSource::DynamicDefaultBrokerConfig,
        OnWire::StaticBroker => ConfigSource::StaticBrokerConfig,
        OnWire::Default => ConfigSource::DefaultConfig,
    };
    (entry.name, ConfigEntry { value: entry.value, source, is_read_only: entry.read_only })
}

fn without_secret(setting: &str, mut change: AlterConfigOp) -> AlterConfigOp {
    if let AlterConfigOp::Set(value) | AlterConfigOp::Append(value) | AlterConfigOp::Subtract(value) =
        &mut change
    {
        *value = given::of(setting, value).1;
    }
    change
}

fn one_setting(setting: &str, value: impl Display) -> Table<Option<Setting>> {
    Table(vec![(setting.to_owned(), Some(Setting(given::of(setting, &value.to_string()).1)))])
}

impl Admin {
    /// Returns the settings of a resource by their names. Those of a broker are from that broker, and the others from
    /// any.
    pub async fn describe_configs(&self, of: ConfigResource) -> Result<BTreeMap<String, ConfigEntry>, Error> {
        let operation = match of {
            ConfigResource::Topic(name) if !Topic::is_legal_name(&name) => {
                Err(Error::of_code(ErrorCode::INVALID_TOPIC_EXCEPTION, self.era()).about(&name))
            }
            of => Ok(AdminOperation::DescribeConfigs(of)),
        };
        let entries = match self.call(operation).await?.pop().map(|answer| answer.response) {
            Some(Response::DescribeGroupConfigs(described)) => described.entries,
            Some(Response::DescribeConfigs(described)) => {
                described.results.into_iter().flatten().flatten().collect()
            }
            other => unreachable!("{other:?} has no settings"),
        };
        Ok(entries.into_iter().map(named_entry).collect())
    }

    /// Changes some settings of a resource, either all or none. The brokers learn of the change a moment later.
    pub async fn incremental_alter_configs(
        &self,
        of: ConfigResource,
        changes: impl IntoIterator<Item = (impl AsRef<str>, AlterConfigOp)>,
    ) -> Result<(), Error> {
        let mut table = Table::default();
        let added = changes.into_iter().try_for_each(|(name, change)| {
            table.add(name.as_ref().to_owned(), without_secret(name.as_ref(), change))
        });
        let operation = match added {
            Ok(()) => Ok(AdminOperation::IncrementalAlterConfigs(of, table)),
            Err(why) => Err(Error::of_code(ErrorCode::INVALID_REQUEST, self.era()).about(&why)),
        };
        self.change(operation).await
    }

    /// Changes one setting of a topic, with ZooKeeper by `kafka-configs.sh`.
    pub async fn set_topic_config(
        &self,
        topic: &str,
        setting: &str,
        value: impl Display,
    ) -> Result<(), Error> {
        if !self.has_zookeeper() {
            return self.set_config(ConfigResource::Topic(topic.to_owned()), setting, value).await;
        }
        let set = SetTopic { topic: topic.to_owned(), settings: one_setting(setting, value) };
        self.run_tool(Ok(Step::Set(set))).await.map(drop)
    }

    /// Changes one setting of a group, such as `share.auto.offset.reset`.
    pub async fn set_group_config(
        &self,
        group: &str,
        setting: &str,
        value: impl Display,
    ) -> Result<(), Error> {
        self.set_config(ConfigResource::Group(group.to_owned()), setting, value).await
    }

    /// Changes one dynamic setting of a broker, or with `None` the default of all brokers. With ZooKeeper, this runs
    /// `kafka-configs.sh`.
    pub async fn set_broker_config(
        &self,
        broker: Option<i32>,
        setting: &str,
        value: impl Display,
    ) -> Result<(), Error> {
        if !self.has_zookeeper() {
            let of = broker.map_or(ConfigResource::DefaultBroker, ConfigResource::Broker);
            return self.set_config(of, setting, value).await;
        }
        let broker = broker.map(|id| Role::Node(format!("broker-{id}")));
        let set = SetBroker { broker, settings: one_setting(setting, value), refused: None };
        self.run_tool(Ok(Step::SetBroker(set))).await.map(drop)
    }

    async fn set_config(&self, of: ConfigResource, setting: &str, value: impl Display) -> Result<(), Error> {
        self.incremental_alter_configs(of, [(setting, AlterConfigOp::Set(value.to_string()))]).await
    }
}
