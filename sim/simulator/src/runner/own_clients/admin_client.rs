//! Gives an admin client its calls, and tells them in the story.

use super::admin_requests::requests;
use crate::base::layout::few;
use crate::language::check::internal_topics::Uses;
use crate::language::grammar::step::admin_calls::{AdminCall, AdminOperation, ConfigResource, ElectionType};
use crate::language::grammar::words::Partition;
use crate::runner::Runner;
use kafka::command::NodeCommand;
use kafka::common::calls::CallNumber;
use kafka::ids::NodeId;
use kafka::messages::Request;

/// Returns what the admin client does in a call that changes the cluster. The story leaves out the calls that only
/// read, because a test may repeat them many times.
fn heading(operation: &AdminOperation) -> Option<String> {
    use AdminOperation::*;
    let list =
        |all: &mut dyn Iterator<Item = &Partition>| few(&Vec::from_iter(all.map(Partition::to_string)), ", ");
    Some(match operation {
        CreateTopics(topics) => format!("create topic {}", few(&Vec::from_iter(topics.names()), ", ")),
        DeleteTopics(names) => format!("delete topic {}", few(names, ", ")),
        CreatePartitions(topic, total, _) => format!("grow topic {topic} to {total} partitions"),
        DeleteRecords(of, -1) => format!("delete records of {of} below the high watermark"),
        DeleteRecords(of, before) => format!("delete records of {of} below offset {before}"),
        IncrementalAlterConfigs(resource, changes) => {
            let of = match resource {
                ConfigResource::Topic(topic) => format!("topic {topic}"),
                ConfigResource::Broker(id) => format!("broker-{id}"),
                ConfigResource::DefaultBroker => "all brokers".to_owned(),
                ConfigResource::Group(group) => format!("group {group}"),
            };
            format!("change {} of {of}", few(&Vec::from_iter(changes.names()), ", "))
        }
        DeleteConsumerGroups(groups) => format!("delete group {}", few(groups, ", ")),
        RemoveMembersFromConsumerGroup(group, _) => format!("remove members from group {group}"),
        AlterConsumerGroupOffsets(group, offsets) => {
            let offsets = Vec::from_iter(offsets.iter().map(|(of, offset)| format!("{offset} in {of}")));
            format!("set the offsets of group {group} to {}", few(&offsets, ", "))
        }
        DeleteConsumerGroupOffsets(group, of) => {
            format!("delete the offsets of group {group} in {}", list(&mut of.iter()))
        }
        AlterPartitionReassignments(targets) => {
            let change = |(of, target): &(Partition, Option<Vec<i32>>)| match target {
                Some(replicas) => format!("reassign {of} to {replicas:?}"),
                None => format!("cancel the reassignment of {of}"),
            };
            few(&Vec::from_iter(targets.iter().map(change)), ", ")
        }
        ElectLeaders(kind, of) => {
            let kind = if *kind == ElectionType::Unclean { "unclean" } else { "preferred" };
            let of = if of.is_empty() { "all partitions".to_owned() } else { list(&mut of.iter()) };
            format!("elect {kind} leaders for {of}")
        }
        CreateAcls(_) => "create ACLs".to_owned(),
        DeleteAcls(_) => "delete ACLs".to_owned(),
        AbortTransaction(of, id, ..) => format!("abort the transaction of producer id {id} in {of}"),
        FenceProducers(ids) => format!("fence the producer of {}", few(ids, ", ")),
        ListTopics
        | DescribeTopics(_)
        | DescribeCluster
        | DescribeConfigs(_)
        | ListOffsets(..)
        | ListGroups
        | DescribeConsumerGroups(_)
        | ListConsumerGroupOffsets(_)
        | ListPartitionReassignments
        | DescribeAcls(_)
        | ListTransactions
        | DescribeTransactions(_)
        | DescribeProducers(_) => return None,
    })
}

/// Returns the coordinators that the requests of a call need.
fn uses(requests: &[Request]) -> Uses {
    use Request::*;
    let first = requests.first();
    Uses {
        groups: matches!(
            first,
            Some(
                ConsumerGroupDescribe(_)
                    | DeleteGroups(_)
                    | LeaveGroup(_)
                    | OffsetFetch(_)
                    | OffsetCommit(_)
                    | OffsetDelete(_)
            )
        ),
        transactions: matches!(first, Some(DescribeTransactions(_) | InitProducerId(_))),
        shares: false,
    }
}

impl Runner<'_> {
    pub(super) fn call_admin_client(&mut self, node: NodeId, number: CallNumber, call: &AdminCall) {
        let requests = requests(&call.operation);
        if let Some(text) = heading(&call.operation).filter(|_| !requests.is_empty()) {
            self.heading(&format!("{}: {text}", self.world.nodes.name(node)));
        }
        self.create_small_internal_topics(uses(&requests));
        let timeout = call.timeout.map(|timeout| timeout.0);
        self.world.submit(node, NodeCommand::CallAdmin { number, requests, timeout });
    }
}
