//! The admin client of a test's own code.

use super::handle::{Client, partition, partitions};
use super::{Error, ErrorKind};
use kafka::ids::BrokerId;
use kafka::messages::Response;
use simulator::language::grammar::cluster::TopicSpec;
use simulator::language::grammar::step::calls::{IsrRequest, Method};
use simulator::language::grammar::step::{
    AddPartitions, CreateTopic, DeleteRecords, DeleteTopic, SetBroker, SetGroup, SetTopic, Step,
};
use simulator::language::grammar::words::{Many, Role, Setting, Table};
use simulator::runner::own_clients::Value;
use std::convert::identity;
use std::fmt::{self, Display};
use std::rc::Rc;

/// An admin client. It runs on the operator's machine, which no fault hits, and makes one call at a time. A broker is
/// given by its id. With ZooKeeper, it changes topics and elects leaders through znodes, as Kafka's older tools do, and
/// has their errors.
///
/// ```
/// use trial::clients::{ErrorKind, NewTopic};
///
/// trial::cluster().era("4.4").check(|cluster| {
///     let admin = cluster.kafka().admin();
///     let topic = NewTopic::with_assignment("orders", &[&[0, 1]]).set("retention.ms", 60_000);
///     cluster.block_on(admin.create_topic(topic.clone())).unwrap();
///     let refused = cluster.block_on(admin.create_topic(topic)).unwrap_err();
///     assert_eq!(refused.kind(), ErrorKind::TopicExists);
///
///     cluster.block_on(admin.reassign("orders-0", &[1, 2])).unwrap();
///     cluster.run_until(|now| now.replicas("orders-0") == ["broker-1", "broker-2"]);
/// });
/// ```
#[derive(Clone)]
pub struct Admin(pub(super) Rc<Client>);

/// A topic to create.
#[derive(Clone, PartialEq, Debug)]
#[must_use]
pub struct NewTopic {
    name: String,
    spec: TopicSpec,
}

impl NewTopic {
    /// Returns a topic whose replicas the controller places. -1 stands for the brokers' default.
    pub fn new(name: &str, partitions: i32, replication_factor: i16) -> NewTopic {
        let spec = TopicSpec {
            partitions: (partitions != -1).then_some(partitions),
            replication_factor: (replication_factor != -1).then_some(replication_factor),
            ..TopicSpec::default()
        };
        NewTopic { name: name.to_owned(), spec }
    }

    /// Returns a topic with these brokers for each partition. The first of them is the preferred leader.
    pub fn with_assignment(name: &str, replicas: &[&[i32]]) -> NewTopic {
        let assignment = Some(replicas.iter().map(|brokers| brokers.to_vec()).collect());
        NewTopic { name: name.to_owned(), spec: TopicSpec { assignment, ..TopicSpec::default() } }
    }

    /// Changes a setting of the topic.
    pub fn set(mut self, setting: &str, value: impl Display) -> NewTopic {
        self.spec.settings.put(setting, Setting(value.to_string()));
        self
    }
}

/// A reassignment that has not ended.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Reassignment {
    /// The partition, as in `orders-0`.
    pub partition: String,
    /// The present replicas, which include both the old and the new ones.
    pub replicas: Vec<i32>,
    /// The replicas that are being added.
    pub adding: Vec<i32>,
    /// The replicas that are being removed.
    pub removing: Vec<i32>,
}

/// What a partition's leader remembers of a producer.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ActiveProducer {
    /// The producer id.
    pub id: i64,
    /// The producer epoch.
    pub epoch: i16,
    /// The sequence number of the last record.
    pub last_sequence: i32,
    /// The first offset of the open transaction, if there is one.
    pub transaction_start_offset: Option<i64>,
}

/// The leader and the ISR of a partition, as the controller stores them.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct PartitionState {
    /// The id of the leader, or -1.
    pub leader: i32,
    /// The leader epoch.
    pub leader_epoch: i32,
    /// The partition epoch, which with ZooKeeper is the version of the partition's znode.
    pub partition_epoch: i32,
    /// The ids of the in-sync replicas, in the controller's order.
    pub isr: Vec<i32>,
}

fn ids(brokers: &[BrokerId]) -> Vec<i32> {
    brokers.iter().map(|broker| broker.0).collect()
}

fn one_setting(setting: &str, value: impl Display) -> Table<Option<Setting>> {
    Table(vec![(setting.to_owned(), Some(Setting(value.to_string())))])
}

impl Admin {
    /// Creates a topic. Its partitions may get their leaders a moment later.
    pub async fn create_topic(&self, topic: NewTopic) -> Result<(), Error> {
        self.order(Ok(Step::CreateTopic(CreateTopic { topic: topic.name, spec: topic.spec, refused: None })))
            .await
    }

    /// Raises the number of a topic's partitions to `total`. `replicas` has the brokers of each new partition, or is
    /// empty if the controller places them.
    pub async fn create_partitions(&self, topic: &str, total: i32, replicas: &[&[i32]]) -> Result<(), Error> {
        let assignment =
            (!replicas.is_empty()).then(|| replicas.iter().map(|brokers| brokers.to_vec()).collect());
        let add = AddPartitions { topic: topic.to_owned(), partitions: total, assignment, refused: None };
        self.order(Ok(Step::AddPartitions(add))).await
    }

    /// Starts the deletion of a topic.
    pub async fn delete_topic(&self, topic: &str) -> Result<(), Error> {
        self.order(Ok(Step::DeleteTopic(DeleteTopic { topic: topic.to_owned(), refused: None }))).await
    }

    /// Deletes the records of a partition that precede an offset.
    pub async fn delete_records(&self, of: &str, before: i64) -> Result<(), Error> {
        self.order(partition(of).map(|of| Step::DeleteRecords(DeleteRecords { of, before, refused: None })))
            .await
    }

    /// Changes a setting of a topic.
    pub async fn set_topic_config(
        &self,
        topic: &str,
        setting: &str,
        value: impl Display,
    ) -> Result<(), Error> {
        self.order(Ok(Step::Set(SetTopic { topic: topic.to_owned(), settings: one_setting(setting, value) })))
            .await
    }

    /// Changes a setting of a group, such as `share.auto.offset.reset`.
    pub async fn set_group_config(
        &self,
        group: &str,
        setting: &str,
        value: impl Display,
    ) -> Result<(), Error> {
        let settings = one_setting(setting, value);
        self.order(Ok(Step::SetGroup(SetGroup { group: group.to_owned(), settings }))).await
    }

    /// Changes a dynamic setting of one broker, or with `None` the default of all brokers.
    pub async fn set_broker_config(
        &self,
        broker: Option<i32>,
        setting: &str,
        value: impl Display,
    ) -> Result<(), Error> {
        let broker = broker.map(|id| Role::Node(format!("broker-{id}")));
        let settings = one_setting(setting, value);
        self.order(Ok(Step::SetBroker(SetBroker { broker, settings, refused: None }))).await
    }

    /// Makes the first replica of each partition its leader.
    pub async fn elect_preferred_leaders(
        &self,
        all: impl IntoIterator<Item: AsRef<str>>,
    ) -> Result<(), Error> {
        self.order(partitions(all).map(|all| Step::ElectPreferred(Many(all)))).await
    }

    /// Gives each partition without a leader any live replica as its leader, even one outside the ISR.
    pub async fn elect_unclean_leaders(&self, all: impl IntoIterator<Item: AsRef<str>>) -> Result<(), Error> {
        self.order(partitions(all).map(|all| Step::ElectUnclean(Many(all)))).await
    }

    /// Starts to move a partition to these brokers.
    pub async fn reassign(&self, of: &str, replicas: &[i32]) -> Result<(), Error> {
        self.order(partition(of).map(|of| Step::Reassign(Table(vec![(of.to_string(), replicas.to_vec())]))))
            .await
    }

    /// Cancels the reassignment of a partition.
    pub async fn cancel_reassignment(&self, of: &str) -> Result<(), Error> {
        self.order(partition(of).map(|of| Step::CancelReassignment(Many(vec![of])))).await
    }

    /// Returns the reassignments that have not ended.
    pub async fn list_reassignments(&self) -> Result<Vec<Reassignment>, Error> {
        let Value::Reassignments(all) = self.ask(Ok(Step::ListReassignments(Vec::new()))).await? else {
            return Ok(Vec::new());
        };
        let reassignments = all.iter().map(|ongoing| Reassignment {
            partition: ongoing.partition.to_string(),
            replicas: ids(&ongoing.replicas),
            adding: ids(&ongoing.adding),
            removing: ids(&ongoing.removing),
        });
        Ok(reassignments.collect())
    }

    /// Returns the idempotent and transactional producers that the leader of a partition remembers.
    pub async fn describe_producers(&self, of: &str) -> Result<Vec<ActiveProducer>, Error> {
        let Value::Producers(all) = self.ask(partition(of).map(Step::DescribeProducers)).await? else {
            return Ok(Vec::new());
        };
        let producers = all.iter().map(|state| ActiveProducer {
            id: state.producer.0,
            epoch: state.producer.1,
            last_sequence: state.last_sequence,
            transaction_start_offset: state.transaction.map(|offset| offset.0),
        });
        Ok(producers.collect())
    }

    /// Sends the controller an AlterPartition request in the name of `proposed.leader`, as Kafka's own tests do.
    /// [`State::partition_state`](crate::library::State::partition_state) has the state to start from. Returns the
    /// state in the response.
    pub async fn alter_partition(
        &self,
        of: &str,
        broker_epoch: i64,
        proposed: &PartitionState,
    ) -> Result<PartitionState, Error> {
        let request = partition(of).map(|of| {
            Method::AlterPartition(Box::new(IsrRequest {
                of,
                broker: proposed.leader,
                broker_epoch,
                leader_epoch: proposed.leader_epoch,
                partition_epoch: proposed.partition_epoch,
                isr: proposed.isr.clone(),
            }))
        });
        let Response::AlterPartition(response) = self.request(request).await? else {
            unreachable!("a response belongs to the API of its request");
        };
        let result = match (response.error, response.partitions.first()) {
            (Some(error), _) => Err(error),
            (None, Some((_, result))) => result.clone(),
            (None, None) => unreachable!("the response has the partition of the request"),
        };
        let altered = result.map_err(|error| Error::of_code(error, &self.0.process.environment.era))?;
        Ok(PartitionState {
            leader: altered.leader.0,
            leader_epoch: altered.leader_epoch.0,
            partition_epoch: altered.zk_version.0,
            isr: ids(&altered.isr),
        })
    }

    /// Sends the controller of a ZooKeeper cluster a ControlledShutdown request in the name of a broker. Returns the
    /// partitions that the broker still leads.
    pub async fn controlled_shutdown(&self, broker: i32, broker_epoch: i64) -> Result<Vec<String>, Error> {
        let request = Method::ControlledShutdown(broker, broker_epoch);
        let Response::ControlledShutdown(response) = self.request(Ok(request)).await? else {
            unreachable!("a response belongs to the API of its request");
        };
        match response.error {
            Some(error) => Err(Error::of_code(error, &self.0.process.environment.era)),
            None => Ok(super::handle::names_of(&response.remaining)),
        }
    }

    async fn order(&self, step: Result<Step, Error>) -> Result<(), Error> {
        self.ask(step).await.map(drop)
    }

    async fn ask(&self, step: Result<Step, Error>) -> Result<Value, Error> {
        self.0.call(step.map(|step| Method::Admin(Box::new(step))), identity).await
    }

    async fn request(&self, method: Result<Method, Error>) -> Result<Response, Error> {
        match self.0.call(method, identity).await? {
            Value::Response(response) => Ok(*response),
            _ => Err(Error::new(ErrorKind::Network, "NetworkException: the controller has not responded")),
        }
    }
}

impl fmt::Debug for Admin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Admin").finish_non_exhaustive()
    }
}
