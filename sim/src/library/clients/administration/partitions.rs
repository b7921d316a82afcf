//! The admin calls about the offsets, the replicas and the leaders of partitions.

use super::{Admin, ElectionType, IsolationLevel, OffsetSpec, ids, response};
use crate::library::clients::Error;
use crate::library::clients::handle::{partition, partitions};
use kafka::messages::list_offsets::ListOffsetsResponse;
use kafka::messages::list_partition_reassignments::ListPartitionReassignmentsResponse;
use simulator::language::grammar::step::Step;
use simulator::language::grammar::step::admin_calls::AdminOperation;
use simulator::language::grammar::words::{Many, Partition, Table};
use std::collections::BTreeMap;

/// An offset that the leader of a partition has looked up.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ListedOffset {
    /// The offset, or -1 if a lookup by time has found no record.
    pub offset: i64,
    /// The timestamp of the record that a lookup by time has found.
    pub timestamp: Option<i64>,
    /// The leader epoch of the offset, from Kafka 2.1 on.
    pub leader_epoch: Option<i32>,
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

fn by_partition<T>(
    all: impl IntoIterator<Item = (impl AsRef<str>, T)>,
) -> Result<Vec<(Partition, T)>, Error> {
    all.into_iter().map(|(name, value)| Ok((partition(name.as_ref())?, value))).collect()
}

impl Admin {
    /// Looks up an offset of each partition at its leader.
    ///
    /// ```
    /// use trial::clients::{IsolationLevel, OffsetSpec};
    ///
    /// trial::cluster().era("4.4").topic("orders", 1, 3).check(|cluster| {
    ///     cluster.produce("orders-0", "m1");
    ///     cluster.run_until(|now| now.is_acked("m1"));
    ///     let admin = cluster.kafka().admin();
    ///     let end = admin.list_offsets([("orders-0", OffsetSpec::Latest)], IsolationLevel::ReadCommitted);
    ///     assert_eq!(cluster.block_on(end).unwrap()["orders-0"].offset, 1);
    /// });
    /// ```
    pub async fn list_offsets(
        &self,
        specs: impl IntoIterator<Item = (impl AsRef<str>, OffsetSpec)>,
        isolation: IsolationLevel,
    ) -> Result<BTreeMap<String, ListedOffset>, Error> {
        let answers =
            self.call(by_partition(specs).map(|all| AdminOperation::ListOffsets(all, isolation))).await?;
        let results =
            answers.into_iter().flat_map(|answer| response::<ListOffsetsResponse>(answer).partitions);
        let listed = results.filter_map(|(of, result)| {
            let found = result.ok()?;
            let timestamp = Some(found.timestamp.0).filter(|millis| *millis >= 0);
            let leader_epoch = found.leader_epoch.map(|epoch| epoch.0).filter(|epoch| *epoch >= 0);
            Some((of.to_string(), ListedOffset { offset: found.offset.0, timestamp, leader_epoch }))
        });
        Ok(listed.collect())
    }

    /// Deletes the records of a partition that precede an offset, or with -1 its high watermark. Returns when all live
    /// replicas have done so.
    pub async fn delete_records(&self, of: &str, before: i64) -> Result<(), Error> {
        self.change(partition(of).map(|of| AdminOperation::DeleteRecords(of, before))).await
    }

    /// Starts to move each partition to its brokers. `None` cancels its reassignment.
    pub async fn alter_partition_reassignments(
        &self,
        targets: impl IntoIterator<Item = (impl AsRef<str>, Option<Vec<i32>>)>,
    ) -> Result<(), Error> {
        self.change(by_partition(targets).map(AdminOperation::AlterPartitionReassignments)).await
    }

    /// Returns the reassignments that have not ended.
    pub async fn list_partition_reassignments(&self) -> Result<Vec<Reassignment>, Error> {
        let listed: ListPartitionReassignmentsResponse =
            self.ask(Ok(AdminOperation::ListPartitionReassignments)).await?;
        let reassignments =
            listed.outcome.expect("an error fails the call").into_iter().map(|ongoing| Reassignment {
                partition: ongoing.partition.to_string(),
                replicas: ids(&ongoing.replicas),
                adding: ids(&ongoing.adding),
                removing: ids(&ongoing.removing),
            });
        Ok(reassignments.collect())
    }

    /// Elects leaders for these partitions, of which each must need one. Without partitions, it elects leaders for all
    /// that need one.
    pub async fn elect_leaders(
        &self,
        kind: ElectionType,
        of: impl IntoIterator<Item: AsRef<str>>,
    ) -> Result<(), Error> {
        self.change(partitions(of).map(|of| AdminOperation::ElectLeaders(kind, of))).await
    }

    /// Makes the first replica of each partition its leader, with ZooKeeper by `kafka-preferred-replica-election.sh`.
    pub async fn elect_preferred_leaders(
        &self,
        all: impl IntoIterator<Item: AsRef<str>>,
    ) -> Result<(), Error> {
        if !self.has_zookeeper() {
            return self.elect_leaders(ElectionType::Preferred, all).await;
        }
        self.run_tool(partitions(all).map(|all| Step::ElectPreferred(Many(all)))).await.map(drop)
    }

    /// Gives each partition without a leader any live replica as its leader, even one outside the ISR.
    pub async fn elect_unclean_leaders(&self, all: impl IntoIterator<Item: AsRef<str>>) -> Result<(), Error> {
        self.elect_leaders(ElectionType::Unclean, all).await
    }

    /// Starts to move one partition to these brokers, with ZooKeeper by `kafka-reassign-partitions.sh`.
    pub async fn reassign(&self, of: &str, replicas: &[i32]) -> Result<(), Error> {
        if !self.has_zookeeper() {
            return self.alter_partition_reassignments([(of, Some(replicas.to_vec()))]).await;
        }
        let targets = partition(of).map(|of| Table(vec![(of.to_string(), replicas.to_vec())]));
        self.run_tool(targets.map(Step::Reassign)).await.map(drop)
    }

    /// Cancels the reassignment of one partition.
    pub async fn cancel_reassignment(&self, of: &str) -> Result<(), Error> {
        self.alter_partition_reassignments([(of, None)]).await
    }

    /// The same as [`list_partition_reassignments`](Self::list_partition_reassignments), which has Java's name.
    pub async fn list_reassignments(&self) -> Result<Vec<Reassignment>, Error> {
        self.list_partition_reassignments().await
    }
}
