//! The calls of the admin client, as the step `call` saves them. The library exports the types of the arguments.

use crate::language::grammar::cluster::TopicSpec;
use crate::language::grammar::words::{Partition, Span, Table};
use crate::language::syntax::strict::objects;
use kafka::common::acl;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A call of the admin client.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct AdminCall {
    /// The method of Java's `Admin`, with its arguments.
    pub operation: AdminOperation,
    /// How long the call may take. Default: `default.api.timeout.ms`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Span>,
}

/// A method of Java's `Admin`.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum AdminOperation {
    /// `createTopics`.
    CreateTopics(Table<TopicSpec>),
    /// `deleteTopics`.
    DeleteTopics(Vec<String>),
    /// `listTopics`.
    ListTopics,
    /// `describeTopics`.
    DescribeTopics(Vec<String>),
    /// `createPartitions`, with the topic, its new number of partitions, and the replicas of the new ones or none.
    CreatePartitions(String, i32, Vec<Vec<i32>>),
    /// `deleteRecords`, with the first offset to keep.
    DeleteRecords(Partition, i64),
    /// `describeCluster`.
    DescribeCluster,
    /// `describeConfigs`.
    DescribeConfigs(ConfigResource),
    /// `incrementalAlterConfigs`, with the change of each setting.
    IncrementalAlterConfigs(ConfigResource, Table<AlterConfigOp>),
    /// `listOffsets`.
    ListOffsets(Vec<(Partition, OffsetSpec)>, IsolationLevel),
    /// `listGroups`.
    ListGroups,
    /// `describeConsumerGroups`.
    DescribeConsumerGroups(Vec<String>),
    /// `deleteConsumerGroups`.
    DeleteConsumerGroups(Vec<String>),
    /// `removeMembersFromConsumerGroup`.
    RemoveMembersFromConsumerGroup(String, Vec<MemberToRemove>),
    /// `listConsumerGroupOffsets`.
    ListConsumerGroupOffsets(String),
    /// `alterConsumerGroupOffsets`.
    AlterConsumerGroupOffsets(String, Vec<(Partition, i64)>),
    /// `deleteConsumerGroupOffsets`.
    DeleteConsumerGroupOffsets(String, Vec<Partition>),
    /// `alterPartitionReassignments`. `null` in place of the replicas cancels a reassignment.
    AlterPartitionReassignments(Vec<(Partition, Option<Vec<i32>>)>),
    /// `listPartitionReassignments`.
    ListPartitionReassignments,
    /// `electLeaders`, for these partitions, or for all if the list is empty.
    ElectLeaders(ElectionType, Vec<Partition>),
    /// `createAcls`.
    CreateAcls(Vec<AclBinding>),
    /// `describeAcls`.
    DescribeAcls(AclBindingFilter),
    /// `deleteAcls`.
    DeleteAcls(Vec<AclBindingFilter>),
    /// `listTransactions`.
    ListTransactions,
    /// `describeTransactions`.
    DescribeTransactions(Vec<String>),
    /// `describeProducers`.
    DescribeProducers(Partition),
    /// `abortTransaction`, with the producer id, the producer epoch and the coordinator epoch.
    AbortTransaction(Partition, i64, i16, i32),
    /// `fenceProducers`.
    FenceProducers(Vec<String>),
}

objects!(AdminCall);

/// Something that has settings.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ConfigResource {
    /// The topic with this name.
    Topic(String),
    /// The broker with this id.
    Broker(i32),
    /// The dynamic default of all brokers.
    DefaultBroker,
    /// The group with this id, from Kafka 4.0 on.
    Group(String),
}

/// A change of one setting.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AlterConfigOp {
    /// Sets the value.
    Set(String),
    /// Deletes the value, so that the default applies.
    Delete,
    /// Adds these comma-separated items to a list.
    Append(String),
    /// Removes these comma-separated items from a list.
    Subtract(String),
}

/// The offset of a partition that is looked up.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum OffsetSpec {
    /// The log start offset.
    Earliest,
    /// The high watermark, or with `read_committed` the last stable offset.
    Latest,
    /// The first record whose timestamp is at least this many milliseconds since 1970.
    ForTimestamp(u64),
    /// The first record with the largest timestamp, from Kafka 3.0 on.
    MaxTimestamp,
}

/// Whether a lookup of offsets sees the records of open transactions.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum IsolationLevel {
    /// It sees all records below the high watermark.
    ReadUncommitted,
    /// It sees the records below the last stable offset.
    ReadCommitted,
}

/// A member that the admin client removes from its group.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum MemberToRemove {
    /// The static member with this `group.instance.id`.
    Instance(String),
    /// The member with this member id.
    Member(String),
}

/// Which replica an election makes the leader.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ElectionType {
    /// The first replica, if it is in the ISR.
    Preferred,
    /// Any live replica of a partition without a leader, even one outside the ISR.
    Unclean,
}

/// Declares an enum that a file can hold, with conversions from and to the enum of `acl` that has the same variants.
macro_rules! acl_words {
    ($($(#[$doc:meta])* $name:ident = $of:ident { $($(#[$variant_doc:meta])* $variant:ident,)* })*) => {$(
        $(#[$doc])*
        #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Deserialize, Serialize, JsonSchema)]
        #[serde(rename_all = "snake_case")]
        #[non_exhaustive]
        pub enum $name { $($(#[$variant_doc])* $variant,)* }

        impl From<$name> for acl::$of {
            fn from(word: $name) -> acl::$of {
                match word { $($name::$variant => acl::$of::$variant,)* }
            }
        }

        impl From<acl::$of> for $name {
            fn from(value: acl::$of) -> $name {
                match value { $(acl::$of::$variant => $name::$variant,)* }
            }
        }
    )*};
}

acl_words! {
    /// The kind of resource that an ACL protects.
    ResourceType = ResourceType {
        /// A topic.
        Topic,
        /// A group.
        Group,
        /// The cluster, whose name is `kafka-cluster`.
        Cluster,
        /// A `transactional.id`.
        TransactionalId,
        /// A delegation token.
        DelegationToken,
        /// A user, as the owner of delegation tokens.
        User,
    }
    /// How the name in an ACL is compared with that of a resource.
    PatternType = PatternType {
        /// The names are equal, or the ACL has `*`.
        Literal,
        /// The name of the resource begins with that in the ACL.
        Prefixed,
    }
    /// What a request does with a resource.
    AclOperation = Operation {
        /// Every operation.
        All,
        /// Reading a topic, or using a group.
        Read,
        /// Writing to a topic, or using a transactional id.
        Write,
        /// Creating topics.
        Create,
        /// Deleting a topic, its records, or a group.
        Delete,
        /// Adding partitions, or changing the cluster.
        Alter,
        /// Seeing that a resource exists, and its state.
        Describe,
        /// Sending the requests of a broker.
        ClusterAction,
        /// Reading settings.
        DescribeConfigs,
        /// Changing settings.
        AlterConfigs,
        /// Getting a producer id.
        IdempotentWrite,
        /// Creating delegation tokens for a user.
        CreateTokens,
        /// Listing the delegation tokens of a user.
        DescribeTokens,
        /// Taking part in a two-phase commit.
        TwoPhaseCommit,
    }
    /// Whether an ACL allows or denies its operation.
    AclPermissionType = Permission {
        /// The ACL denies it, whatever others allow.
        Deny,
        /// The ACL allows it.
        Allow,
    }
}

/// An ACL.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AclBinding {
    /// The kind of the resource.
    pub resource_type: ResourceType,
    /// The name of the resource, its prefix, or `*`.
    pub name: String,
    /// How `name` is compared.
    pub pattern_type: PatternType,
    /// The principal, such as `User:alice`.
    pub principal: String,
    /// The client's IP address, or `*`.
    pub host: String,
    /// The operation that is allowed or denied.
    pub operation: AclOperation,
    /// Whether the operation is allowed.
    pub permission_type: AclPermissionType,
}

/// Selects the ACLs that have these values. A missing value selects any, so the default selects all ACLs.
#[derive(Clone, PartialEq, Eq, Default, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AclBindingFilter {
    /// The kind of the resource.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resource_type: Option<ResourceType>,
    /// The name of the resource.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// How `name` selects ACLs. By default it selects those with exactly that name, both literal and prefixed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pattern: Option<PatternFilter>,
    /// The principal, such as `User:alice`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub principal: Option<String>,
    /// The client's IP address, or `*`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// The operation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub operation: Option<AclOperation>,
    /// Whether the operation is allowed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub permission_type: Option<AclPermissionType>,
}

/// How the name in a filter selects ACLs.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum PatternFilter {
    /// It selects the ACLs of this type that have exactly that name.
    Only(PatternType),
    /// It selects all ACLs that apply to the resource with that name, also those with a prefix or `*`.
    Match,
}

impl AclBinding {
    /// Returns the ACL that allows a principal an operation on the resource with exactly this name, from any host.
    pub fn allow(
        principal: &str,
        operation: AclOperation,
        resource_type: ResourceType,
        name: &str,
    ) -> AclBinding {
        AclBinding {
            resource_type,
            name: name.to_owned(),
            pattern_type: PatternType::Literal,
            principal: principal.to_owned(),
            host: acl::WILDCARD.to_owned(),
            operation,
            permission_type: AclPermissionType::Allow,
        }
    }

    /// Returns the ACL that denies what [`allow`](Self::allow) allows.
    pub fn deny(
        principal: &str,
        operation: AclOperation,
        resource_type: ResourceType,
        name: &str,
    ) -> AclBinding {
        let allowed = AclBinding::allow(principal, operation, resource_type, name);
        AclBinding { permission_type: AclPermissionType::Deny, ..allowed }
    }

    /// Returns the filter that selects only this ACL.
    pub fn to_filter(&self) -> AclBindingFilter {
        AclBindingFilter {
            resource_type: Some(self.resource_type),
            name: Some(self.name.clone()),
            pattern: Some(PatternFilter::Only(self.pattern_type)),
            principal: Some(self.principal.clone()),
            host: Some(self.host.clone()),
            operation: Some(self.operation),
            permission_type: Some(self.permission_type),
        }
    }
}
