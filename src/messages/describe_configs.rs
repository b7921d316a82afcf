//! DescribeConfigs (API key 32, since 0.11, KIP-133): an admin client reads the settings of topics and brokers. The
//! broker that receives the request answers it.
//!
//! Left out: the documentation of each setting; the resource types for loggers and client metrics. Groups have a
//! message of their own (`group_configs.rs`).

use super::incremental_alter_configs::ConfigResource;
use crate::command::OperatorError;
use crate::era::Release;

/// Pairs of a Kafka release and the newest DescribeConfigs version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(11, 0, 0), 0),
    (Release::new(1, 1, 0), 1),
    (Release::new(2, 0, 0), 2),
    (Release::new(2, 6, 0), 3),
    (Release::new(2, 8, 0), 4),
];

/// A DescribeConfigs request.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct DescribeConfigsRequest {
    /// The topics and brokers to describe, each with the names of the requested settings. An empty list requests all
    /// settings.
    pub resources: Vec<(ConfigResource, Vec<String>)>,
    /// Whether each setting in the response lists its synonyms.
    pub include_synonyms: bool,
}

/// Where the value of a setting comes from (`ConfigSource`). The discriminants are those of the protocol.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ConfigSource {
    /// The topic overrides the setting.
    Topic = 1,
    /// The value is a dynamic setting of this broker.
    DynamicBroker = 2,
    /// The value is a dynamic default for all brokers.
    DynamicDefaultBroker = 3,
    /// The broker was started with the value.
    StaticBroker = 4,
    /// The value is the default of the Kafka release.
    Default = 5,
    /// A setting of the group.
    Group = 8,
}

/// The type of a setting (`ConfigType`). The discriminants are those of the protocol.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ConfigType {
    /// The type is unknown, because none of Kafka's config definitions (`ConfigDef`) has the setting.
    Unknown = 0,
    /// `true` or `false`.
    Boolean = 1,
    /// A string.
    String = 2,
    /// A 32-bit integer.
    Int = 3,
    /// A 16-bit integer.
    Short = 4,
    /// A 64-bit integer.
    Long = 5,
    /// A floating-point number.
    Double = 6,
    /// A comma-separated list.
    List = 7,
    /// The name of a Java class.
    Class = 8,
    /// A password or another sensitive value.
    Password = 9,
}

impl ConfigType {
    /// Returns whether a response omits the value of a setting of this type. A setting of unknown type may be a secret.
    pub fn is_sensitive(self) -> bool {
        matches!(self, ConfigType::Unknown | ConfigType::Password)
    }
}

/// One of the values that could apply to a setting.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConfigSynonym {
    /// The name of the setting that has this value, such as `log.retention.hours` for `retention.ms`.
    pub name: String,
    /// The value, or `None` if it is sensitive.
    pub value: Option<String>,
    /// Where the value comes from.
    pub source: ConfigSource,
}

/// One setting of a topic or a broker.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConfigEntry {
    /// The name of the setting.
    pub name: String,
    /// The current value, or `None` if the setting has no value or is sensitive.
    pub value: Option<String>,
    /// Where the current value comes from.
    pub source: ConfigSource,
    /// The type of the setting.
    pub config_type: ConfigType,
    /// Whether a change of the setting requires a restart of the broker.
    pub read_only: bool,
    /// The values that could apply to the setting, in order of precedence.
    pub synonyms: Vec<ConfigSynonym>,
}

/// A DescribeConfigs response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeConfigsResponse {
    /// For each resource, in the order of the request: its settings sorted by name, or an error.
    pub results: Vec<Result<Vec<ConfigEntry>, OperatorError>>,
}

impl super::Message for DescribeConfigsRequest {
    fn wire_size(&self) -> u64 {
        16 + self.resources.iter().map(|(_, names)| 16 + 24 * names.len() as u64).sum::<u64>()
    }
}

impl super::Message for DescribeConfigsResponse {
    fn wire_size(&self) -> u64 {
        let entries = self.results.iter().flatten().flatten();
        let values: usize = entries.map(|entry| 1 + entry.synonyms.len()).sum();
        16 + 24 * self.results.len() as u64 + 48 * values as u64
    }
}
