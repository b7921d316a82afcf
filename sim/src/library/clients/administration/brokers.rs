//! The admin calls that describe the brokers, and those that send the controller a request in the name of one.

use super::{Admin, ids};
use crate::library::clients::handle::{names_of, partition};
use crate::library::clients::{Error, ErrorKind};
use kafka::ids::BrokerId;
use kafka::messages::Response;
use simulator::language::grammar::step::admin_calls::AdminOperation;
use simulator::language::grammar::step::calls::{IsrRequest, Method};
use simulator::runner::own_clients::Value;
use std::convert::identity;
use std::sync::Arc;

/// The cluster, as one broker knows it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ClusterDescription {
    /// The live brokers, in the order of their ids.
    pub nodes: Vec<Node>,
    /// The broker that takes requests for the controller. With KRaft, it is a random one.
    pub controller: Option<i32>,
}

/// A broker in a [`ClusterDescription`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Node {
    /// The broker's id.
    pub id: i32,
    /// The broker's `broker.rack`.
    pub rack: Option<String>,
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

impl Admin {
    /// Returns the live brokers and the controller.
    pub async fn describe_cluster(&self) -> Result<ClusterDescription, Error> {
        let node = |id: BrokerId, rack: Option<&Arc<str>>| Node {
            id: id.0,
            rack: rack.map(|rack| rack.to_string()),
        };
        let answer = self.call(Ok(AdminOperation::DescribeCluster)).await?.pop();
        let (mut nodes, controller): (Vec<Node>, _) = match answer.map(|answer| answer.response) {
            Some(Response::DescribeCluster(it)) => (
                it.brokers.iter().map(|broker| node(broker.id, broker.rack.as_ref())).collect(),
                it.controller,
            ),
            Some(Response::Metadata(it)) => {
                let rack = |id: BrokerId| it.racks.iter().find(|(of, _)| *of == id).map(|(_, rack)| rack);
                (it.brokers.iter().map(|(id, _)| node(*id, rack(*id))).collect(), it.controller)
            }
            other => unreachable!("{other:?} describes no cluster"),
        };
        nodes.sort_by_key(|node| node.id);
        Ok(ClusterDescription { nodes, controller: controller.map(|broker| broker.0) })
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
        let altered = result.map_err(|error| Error::of_code(error, self.era()))?;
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
            Some(error) => Err(Error::of_code(error, self.era())),
            None => Ok(names_of(&response.remaining)),
        }
    }

    async fn request(&self, method: Result<Method, Error>) -> Result<Response, Error> {
        match self.operator.call(method, identity).await? {
            Value::Response(response) => Ok(*response),
            _ => Err(Error::new(ErrorKind::Network, "NetworkException: the controller has not responded")),
        }
    }
}
