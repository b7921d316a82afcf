//! The commands that nodes handle. A new command needs a variant here, and an arm in its node's `on_command`.

use super::calls::{CallNumber, ConsumerCall};
use super::{ApplicationBehaviour, Voter};
use crate::command::{MemberCommand, Placement, ProducerRecord, SendId, StartAt, TransactionCommand};
use crate::ids::{BrokerId, DirectoryId, NodeId, Offset, ProducerIdAndEpoch, Topic, TopicPartition};
use crate::messages::Request;
use crate::messages::alter_replica_log_dirs::AlterReplicaLogDirsRequest;
use crate::messages::update_features::UpgradeType;
use crate::time::{Micros, Timestamp};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A command from an application or an operator to a node.
#[derive(Clone, PartialEq, Debug)]
pub enum NodeCommand {
    /// Shut down cleanly. A broker handles this like SIGTERM: it runs a controlled shutdown, flushes its logs, writes
    /// the clean shutdown file and exits. A producer calls `close()`.
    ShutDown,
    /// ZooKeeper: expire every session of this node, as if the sessions had timed out.
    ExpireSession(NodeId),
    /// Producer: send these records, in one batch if they fit, to this partition.
    Produce {
        /// The identifier of this command. The producer includes it when it reports whether the records were
        /// acknowledged or failed.
        send: SendId,
        /// The target partition. If its number is unknown, the producer chooses one based on the first record.
        partition: TopicPartition,
        /// The records to send.
        records: Vec<ProducerRecord>,
        /// The timestamp of all the records. With `None`, the producer reads its wall clock.
        timestamp: Option<Timestamp>,
    },
    /// Makes a producer call `send()` once for each record. The producer chooses each record's partition. It reports
    /// the records that it has accepted with [`crate::command::Delivery::Taken`].
    ProduceEach {
        /// The application's identifier for the first record. The other records get consecutive identifiers.
        first: SendId,
        /// The target topic.
        topic: Topic,
        /// The records to send.
        records: Vec<ProducerRecord>,
        /// The timestamps of the records, in the same order. For a record without one, the producer reads its wall
        /// clock. The list is empty if no record has one.
        timestamps: Vec<Option<Timestamp>>,
    },
    /// Producer: call a method of the transaction API.
    Transaction(TransactionCommand),
    /// Producer: resume the transaction that another process has prepared with this producer id and epoch, and commit
    /// it. A producer that has already made a transactional call only calls `commitTransaction()`.
    CommitPrepared(ProducerIdAndEpoch),
    /// Consumer: replace the assignment with these partitions and start positions.
    Assign(Vec<(TopicPartition, StartAt)>),
    /// Consumer: seek to this position in the partition.
    Seek(TopicPartition, StartAt),
    /// Consumer: change its group membership, or how its application polls and processes records.
    Member(MemberCommand),
    /// Consumer: replace the behaviour of its application. The new behaviour also applies to records that `poll` has
    /// returned but that the application has not started to process.
    SetApplication(Arc<ApplicationBehaviour>),
    /// Consumer: execute a call of a test's own code. The previous call must have ended.
    Call(CallNumber, ConsumerCall),
    /// Admin client: start a call of a test's own code, beside any others.
    CallAdmin {
        /// The number under which the client reports the result.
        number: CallNumber,
        /// The requests of the call. The client finds their brokers, and fills in their timeouts.
        requests: Vec<Request>,
        /// How long the call may take, in place of `default.api.timeout.ms`.
        timeout: Option<Micros>,
    },
    /// Producer: send all batches without waiting for `linger.ms`, until none is left.
    Flush,
    /// Admin tool: send one request to a broker or a controller, and keep its response.
    SendRequest(NodeId, Box<Request>),
    /// Consumer: join a share group, or call a method of the share consumer.
    Share(super::share::ShareCommand),
    /// Admin tool: change the settings of a group. `None` removes a setting.
    AlterGroupConfig {
        /// The group id.
        group: Arc<str>,
        /// The new values, by setting name.
        settings: BTreeMap<String, Option<String>>,
    },
    /// Broker: restart the session of a member of a consumer group, as a heartbeat does, and change nothing else.
    RenewSession {
        /// The group id.
        group: Arc<str>,
        /// The member id.
        member: Arc<str>,
    },
    /// Admin tool: create a topic.
    CreateTopic {
        /// The name of the topic.
        topic: Topic,
        /// The replica assignment, or the number of partitions and the replication factor.
        placement: Placement,
        /// The topic settings, by their Kafka names.
        settings: BTreeMap<String, String>,
    },
    /// Admin tool: add partitions to a topic.
    AddPartitions {
        /// The topic to add partitions to.
        topic: Topic,
        /// The total number of partitions after the change.
        partitions: i32,
        /// The replicas of the new partitions. If `None`, Kafka's replica placement chooses them.
        assignment: Option<Vec<Vec<BrokerId>>>,
    },
    /// Admin tool: change the settings of a topic.
    AlterTopicConfig {
        /// The topic whose settings change.
        topic: Topic,
        /// The new values, by setting name. `None` removes a setting.
        settings: BTreeMap<String, Option<String>>,
    },
    /// Admin tool: delete a topic.
    DeleteTopic(Topic),
    /// Admin tool: delete the records of a partition below an offset.
    DeleteRecords {
        /// The partition to delete records from.
        partition: TopicPartition,
        /// The first offset to keep. -1 means the high watermark.
        before: Offset,
    },
    /// Admin tool: abort the oldest open transaction in a partition, whatever its state on the coordinator (KIP-664).
    AbortTransaction(TopicPartition),
    /// Admin tool: list the transactional ids of all coordinators (KIP-664).
    ListTransactions,
    /// Admin tool: describe a transactional id (KIP-664).
    DescribeTransaction(String),
    /// Admin tool: describe the producers that the leader of a partition knows (KIP-664).
    DescribeProducers(TopicPartition),
    /// Admin tool: elect the preferred leaders of these partitions, or of all partitions if the list is empty.
    ElectPreferredLeaders(Vec<TopicPartition>),
    /// Admin tool: elect any live replica for each of these partitions that has no leader, even if that loses records
    /// (KIP-460).
    ElectUncleanLeaders(Vec<TopicPartition>),
    /// Admin tool: reassign partitions to these replicas.
    ReassignPartitions(BTreeMap<TopicPartition, Vec<BrokerId>>),
    /// Admin tool: cancel the reassignments of these partitions (KIP-455).
    CancelReassignments(Vec<TopicPartition>),
    /// Admin tool: list the reassignments in progress (KIP-455).
    ListReassignments,
    /// Admin tool: change the settings of running brokers (KIP-226).
    AlterBrokerConfig {
        /// The id and address of the broker to change, or `None` for the cluster-wide default.
        broker: Option<(BrokerId, NodeId)>,
        /// The new values, by setting name. `None` removes a setting.
        settings: BTreeMap<String, Option<String>>,
    },
    /// Admin tool: change the level of a feature.
    UpdateFeature {
        /// The name of the feature.
        feature: Arc<str>,
        /// The new feature level.
        level: i16,
        /// Whether the change is an upgrade, a safe downgrade or an unsafe downgrade.
        upgrade_type: UpgradeType,
    },
    /// Admin tool: add a voter to the metadata quorum.
    AddVoter(Voter),
    /// Admin tool: remove the voter with this node id and directory id from the metadata quorum.
    RemoveVoter(BrokerId, DirectoryId),
    /// Admin tool: delete a znode, whatever its version.
    DeleteZnode(String),
    /// Admin tool: move replicas to other log directories of their broker (KIP-113).
    MoveReplica {
        /// The broker that has the replicas.
        broker: NodeId,
        /// The replicas and their new log directories.
        request: AlterReplicaLogDirsRequest,
    },
    /// Admin tool: change client quotas (`kafka-configs.sh --alter --entity-type clients`).
    AlterClientQuotas {
        /// The client id whose quotas change, or `None` for the default client.
        client_id: Option<Arc<str>>,
        /// The new value of each quota, such as `producer_byte_rate`. `None` removes the quota.
        settings: BTreeMap<String, Option<String>>,
    },
    /// Admin tool: remove the registration of a broker (`kafka-cluster.sh unregister`).
    UnregisterBroker(BrokerId),
    /// Broker: remove a member from its group, as if its session had timed out.
    EvictMember {
        /// The id of the group.
        group: Arc<str>,
        /// The id of the member.
        member: Arc<str>,
    },
    /// Broker: abort the open transaction of this transactional id, as if it had timed out.
    TimeOutTransaction(Arc<str>),
    /// Broker: fence the producer of this transactional id, as the InitProducerId of a new producer does.
    FenceProducer(Arc<str>),
    /// A broker ends the SASL sessions of this user.
    ExpireLogins(Arc<str>),
    /// The operator adds these ACLs.
    CreateAcls(Vec<super::acl::Acl>),
    /// The operator removes these ACLs.
    DeleteAcls(Vec<super::acl::Acl>),
    /// The operator changes the quotas of a user.
    AlterUserQuotas(crate::messages::alter_client_quotas::QuotaAlteration),
}
