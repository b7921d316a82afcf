//! The record types of the metadata log, each with its name, API key, versions and fields, as in Kafka's schemas
//! (`metadata/src/main/resources/common/metadata/*.json`). `src/messages/flexible.rs` explains the field syntax.
//!
//! Left out: delegation tokens (api keys 10 and 26).

use super::entity_fields::{AclId, EntityData, Float64};
use super::fields::{ConfigResourceType, LeaderRecoveryState};
use crate::ids::{
    BrokerEpoch, BrokerId, DirectoryId, IncarnationId, LeaderEpoch, PartitionEpoch, Topic, TopicId,
};
use crate::messages::flexible::{Field, flexible};
use crate::messages::schema::{Malformed, Reader, Writer};
use std::sync::Arc;

macro_rules! records {
    ($(
        $(#[$doc:meta])*
        $variant:ident($name:ident) = $key:literal, versions 0..=$newest:literal { $($fields:tt)* }
    )*) => {
        $(flexible! { $(#[$doc])* $name { $($fields)* } })*

        /// A record of the metadata log.
        #[derive(Clone, PartialEq, Eq, Debug)]
        pub enum MetadataRecord { $($(#[$doc])* $variant($name),)* }

        impl MetadataRecord {
            /// Returns Kafka's name for the record type, without the `Record` suffix.
            pub fn name(&self) -> &'static str {
                match self { $(MetadataRecord::$variant(_) => stringify!($variant),)* }
            }

            /// Returns the API key of the record type.
            pub fn api_key(&self) -> u32 {
                match self { $(MetadataRecord::$variant(_) => $key,)* }
            }

            /// Returns the newest schema version that Kafka 4.4.0 defines for this record's type.
            pub fn newest_version(&self) -> i16 {
                match self { $(MetadataRecord::$variant(_) => $newest,)* }
            }

            /// Returns the lowest schema version in which this metadata record can be encoded without losing a field's
            /// value.
            pub fn least_version(&self) -> i16 {
                match self { $(MetadataRecord::$variant(record) => record.least_version(),)* }
            }

            pub(super) fn newest_version_of(api_key: u32) -> Option<i16> {
                match api_key { $($key => Some($newest),)* _ => None }
            }

            pub(super) fn write(&self, writer: &mut Writer, version: i16) {
                match self { $(MetadataRecord::$variant(record) => record.write(writer, version),)* }
            }

            pub(super) fn read(api_key: u32, reader: &mut Reader, version: i16) -> Result<Self, Malformed> {
                match api_key {
                    $($key => $name::read(reader, version).map(MetadataRecord::$variant),)*
                    _ => Err(Malformed),
                }
            }
        }

        $(
            impl From<$name> for MetadataRecord {
                fn from(record: $name) -> MetadataRecord {
                    MetadataRecord::$variant(record)
                }
            }
        )*
    };
}

flexible! {
    /// A listener of a broker or controller.
    BrokerEndpoint {
        /// The listener's name.
        name: Arc<str>,
        /// The host name of the listener.
        host: Arc<str>,
        /// The port of the listener.
        port: u16,
        /// The id of the listener's `SecurityProtocol`. 0 is PLAINTEXT.
        security_protocol: i16,
    }
}

flexible! {
    /// The range of levels that a broker or controller supports for one feature.
    BrokerFeature {
        /// The feature, such as `metadata.version`.
        name: Arc<str>,
        /// The lowest level of the feature that the node supports.
        min_supported_version: i16,
        /// The highest level of the feature that the node supports.
        max_supported_version: i16,
    }
}

/// A controller's listener. Kafka defines a separate struct for this, with the same fields as [`BrokerEndpoint`].
pub type ControllerEndpoint = BrokerEndpoint;
/// The range of levels that a controller supports for one feature. Kafka defines a separate struct for this, with the
/// same fields as [`BrokerFeature`].
pub type ControllerFeature = BrokerFeature;

records! {
    /// A broker's process has registered.
    RegisterBroker(RegisterBrokerRecord) = 0, versions 0..=4 {
        /// The id of the broker that registered.
        broker_id: BrokerId,
        /// Whether the broker still runs in ZooKeeper mode, in a cluster that is migrating to KRaft.
        is_migrating_zk_broker: bool [2..],
        /// The incarnation id of the broker's process.
        incarnation_id: IncarnationId,
        /// The new broker epoch: the metadata log offset of this registration record. If the controller appends several
        /// records in one write, the epoch is instead the offset of the first of them.
        broker_epoch: BrokerEpoch,
        /// The listeners of the broker.
        end_points: Vec<BrokerEndpoint>,
        /// The feature levels that the broker supports.
        features: Vec<BrokerFeature>,
        /// The broker's rack (`broker.rack`).
        rack: Option<Arc<str>>,
        /// Whether the broker is fenced.
        fenced: bool = true,
        /// Whether the broker is in controlled shutdown.
        in_controlled_shutdown: bool [1..],
        /// The broker's online log directories.
        log_dirs: Vec<DirectoryId> [3.., tag 0],
        /// The log directories that accept no new replicas. `None` until the broker has reported them.
        cordoned_log_dirs: Option<Vec<DirectoryId>> [4.., tag 1],
    }

    /// A broker was removed from the cluster.
    UnregisterBroker(UnregisterBrokerRecord) = 1, versions 0..=0 {
        /// The id of the broker that was unregistered.
        broker_id: BrokerId,
        /// The broker epoch.
        broker_epoch: BrokerEpoch,
    }

    /// A topic was created. A PartitionRecord for each of its partitions follows.
    Topic(TopicRecord) = 2, versions 0..=0 {
        /// The name of the topic.
        name: Topic = Topic::new(""),
        /// The id of the topic.
        topic_id: TopicId,
    }

    /// The full state of a partition. Written when the partition is created, and in snapshots.
    Partition(PartitionRecord) = 3, versions 0..=2 {
        /// The partition number.
        partition_id: i32 = -1,
        /// The id of the partition's topic.
        topic_id: TopicId,
        /// The replicas of the partition, with the preferred leader first.
        replicas: Vec<BrokerId>,
        /// The in-sync replicas.
        isr: Vec<BrokerId>,
        /// The replicas that an ongoing reassignment removes.
        removing_replicas: Vec<BrokerId>,
        /// The replicas that an ongoing reassignment adds.
        adding_replicas: Vec<BrokerId>,
        /// The leader of the partition, or [`BrokerId::NONE`].
        leader: BrokerId = BrokerId::NONE,
        /// Whether the leader is still recovering from an unclean election.
        leader_recovery_state: LeaderRecoveryState [0.., tag 0],
        /// The leader epoch.
        leader_epoch: LeaderEpoch = LeaderEpoch::NONE,
        /// The partition epoch, which increases with every change to the partition.
        partition_epoch: PartitionEpoch = PartitionEpoch(-1),
        /// The log directory of each replica, in the order of `replicas`.
        directories: Vec<DirectoryId> [1..],
        /// The eligible leader replicas (KIP-966).
        eligible_leader_replicas: Option<Vec<BrokerId>> [2.., tag 1],
        /// The last known eligible leader replicas (KIP-966).
        last_known_elr: Option<Vec<BrokerId>> [2.., tag 2],
    }

    /// A configuration property of a resource, such as a topic or a broker, was set or deleted.
    Config(ConfigRecord) = 4, versions 0..=0 {
        /// The type of resource that the setting belongs to.
        resource_type: ConfigResourceType,
        /// The topic name or the broker id that the setting applies to. An empty string means the default for all
        /// brokers.
        resource_name: Arc<str>,
        /// The name of the setting.
        name: Arc<str>,
        /// The value of the setting. `None` deletes the setting.
        value: Option<Arc<str>>,
    }

    /// A change to a partition. A field that is `None` is unchanged. The record contains no epochs. Every such record
    /// increases the partition epoch, and a record that names a leader also increases the leader epoch.
    PartitionChange(PartitionChangeRecord) = 5, versions 0..=2 {
        /// The partition's number.
        partition_id: i32 = -1,
        /// The id of the partition's topic.
        topic_id: TopicId,
        /// The new in-sync replicas.
        isr: Option<Vec<BrokerId>> [0.., tag 0],
        /// The new leader, or [`BrokerId::NONE`] if the partition is left without one.
        leader: Option<BrokerId> [0.., tag 1],
        /// The partition's new replica assignment, or `None` if it is unchanged.
        replicas: Option<Vec<BrokerId>> [0.., tag 2],
        /// The replicas that an ongoing reassignment removes.
        removing_replicas: Option<Vec<BrokerId>> [0.., tag 3],
        /// The replicas that an ongoing reassignment adds.
        adding_replicas: Option<Vec<BrokerId>> [0.., tag 4],
        /// Whether the leader is still recovering from an unclean election.
        leader_recovery_state: Option<LeaderRecoveryState> [0.., tag 5],
        /// The log directory of each replica.
        directories: Option<Vec<DirectoryId>> [1.., tag 8],
        /// The eligible leader replicas (KIP-966).
        eligible_leader_replicas: Option<Vec<BrokerId>> [2.., tag 6],
        /// The last known eligible leader replicas (KIP-966).
        last_known_elr: Option<Vec<BrokerId>> [2.., tag 7],
    }

    /// A broker was fenced. Only written if `metadata.version` is below 3.3-IV2.
    FenceBroker(FenceBrokerRecord) = 7, versions 0..=0 {
        /// The id of the fenced broker.
        id: BrokerId,
        /// The broker epoch.
        epoch: BrokerEpoch,
    }

    /// A broker was unfenced. Only written if `metadata.version` is below 3.3-IV2.
    UnfenceBroker(UnfenceBrokerRecord) = 8, versions 0..=0 {
        /// The id of the unfenced broker.
        id: BrokerId,
        /// The broker epoch.
        epoch: BrokerEpoch,
    }

    /// A topic was deleted, with its partitions and settings.
    RemoveTopic(RemoveTopicRecord) = 9, versions 0..=0 {
        /// The id of the deleted topic.
        topic_id: TopicId,
    }

    /// A feature has a new cluster-wide level. The metadata log starts with this record for `metadata.version`.
    FeatureLevel(FeatureLevelRecord) = 12, versions 0..=0 {
        /// The name of the feature.
        name: Arc<str>,
        /// The new level of the feature. 0 disables it.
        feature_level: i16,
    }

    /// A block of producer ids was allocated to a broker.
    ProducerIds(ProducerIdsRecord) = 15, versions 0..=0 {
        /// The id of the broker that received the block of producer ids.
        broker_id: BrokerId,
        /// The broker epoch.
        broker_epoch: BrokerEpoch = BrokerEpoch(-1),
        /// The first producer id after the allocated block.
        next_producer_id: i64,
    }

    /// A change to a broker's registration.
    BrokerRegistrationChange(BrokerRegistrationChangeRecord) = 17, versions 0..=3 {
        /// The id of the broker whose registration changed.
        broker_id: BrokerId,
        /// The broker epoch.
        broker_epoch: BrokerEpoch,
        /// Whether the broker is fenced after the change. `None` means unchanged.
        fenced: Option<bool> [0.., tag 0],
        /// Whether the broker enters controlled shutdown. `false` means unchanged.
        in_controlled_shutdown: bool [1.., tag 1],
        /// The broker's online log directories. An empty list means unchanged.
        log_dirs: Vec<DirectoryId> [2.., tag 2],
        /// The broker's cordoned log directories, which accept no new replicas. `None` means unchanged.
        cordoned_log_dirs: Option<Vec<DirectoryId>> [3.., tag 3],
    }

    /// An empty record that advances the high watermark while the controller has nothing else to write (KIP-835).
    NoOp(NoOpRecord) = 20, versions 0..=0 {}

    /// The state of the ZooKeeper-to-KRaft migration. A new cluster on Kafka 3.5 to 3.9 writes this record once, with
    /// the state "no migration".
    ZkMigrationState(ZkMigrationStateRecord) = 21, versions 0..=0 {
        /// The state of the ZooKeeper-to-KRaft migration, as a numeric code. 0 means no migration.
        zk_migration_state: i8,
    }

    /// A metadata transaction starts (KIP-868). The following records take effect when the transaction ends.
    BeginTransaction(BeginTransactionRecord) = 23, versions 0..=0 {
        /// A description of the metadata transaction.
        name: Option<Arc<str>> [0.., tag 0],
    }

    /// The metadata transaction has ended, and its records take effect.
    EndTransaction(EndTransactionRecord) = 24, versions 0..=0 {}

    /// The metadata transaction was aborted, and none of its records take effect.
    AbortTransaction(AbortTransactionRecord) = 25, versions 0..=0 {
        /// The reason why the metadata transaction was aborted.
        reason: Option<Arc<str>> [0.., tag 0],
    }

    /// A controller's process has registered (KIP-919).
    RegisterController(RegisterControllerRecord) = 27, versions 0..=0 {
        /// The id of the controller that registered.
        controller_id: BrokerId,
        /// The incarnation id of the controller's process.
        incarnation_id: IncarnationId,
        /// Whether the controller is configured for a migration from ZooKeeper.
        zk_migration_ready: bool,
        /// The listeners of the controller.
        end_points: Vec<ControllerEndpoint>,
        /// The feature levels that the controller supports.
        features: Vec<ControllerFeature>,
    }

    /// Clears the eligible leader replicas, because `min.insync.replicas` has changed.
    ClearElr(ClearElrRecord) = 28, versions 0..=0 {
        /// The topic whose eligible leader replicas are cleared, or `None` for all topics.
        topic_name: Option<Topic>,
    }

    /// A controller was removed from the cluster.
    UnregisterController(UnregisterControllerRecord) = 29, versions 0..=0 {
        /// The id of the controller that was unregistered.
        controller_id: BrokerId,
    }

    /// Stores a SCRAM credential. A simulated cluster has no salt and no keys.
    UserScramCredential(UserScramCredentialRecord) = 11, versions 0..=0 {
        /// The name of the user.
        name: Arc<str>,
        /// The code of the SCRAM mechanism.
        mechanism: i8,
        /// Always empty.
        salt: Vec<i8>,
        /// The number under which the server keeps the salt and the keys, as 8 bytes.
        stored_key: Vec<i8>,
        /// Always empty.
        server_key: Vec<i8>,
        /// The number of iterations of the hash function.
        iterations: i32,
    }

    /// Sets or removes one quota of an entity.
    ClientQuota(ClientQuotaRecord) = 14, versions 0..=0 {
        /// The clients that the quota applies to.
        entity: Vec<EntityData>,
        /// The name of the quota.
        key: Arc<str>,
        /// The new limit.
        value: Float64,
        /// Whether the quota is removed.
        remove: bool,
    }

    /// Stores an ACL.
    AccessControlEntry(AccessControlEntryRecord) = 18, versions 0..=0 {
        /// The id of the ACL.
        id: AclId,
        /// The code of the resource type.
        resource_type: i8,
        /// The name or prefix of the resource.
        resource_name: Option<Arc<str>>,
        /// The code of the way in which the name matches.
        pattern_type: i8,
        /// The principal that the ACL applies to.
        principal: Arc<str>,
        /// The host that the ACL applies to.
        host: Arc<str>,
        /// The code of the operation.
        operation: i8,
        /// The code that says whether the ACL allows or denies.
        permission_type: i8,
    }

    /// Removes an ACL.
    RemoveAccessControlEntry(RemoveAccessControlEntryRecord) = 19, versions 0..=0 {
        /// The id of the ACL.
        id: AclId,
    }

    /// Deletes a SCRAM credential.
    RemoveUserScramCredential(RemoveUserScramCredentialRecord) = 22, versions 0..=0 {
        /// The name of the user.
        name: Arc<str>,
        /// The code of the SCRAM mechanism.
        mechanism: i8,
    }
}
