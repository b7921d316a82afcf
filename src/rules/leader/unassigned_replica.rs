//! A newly assigned replica can start to fetch before the partition's leader has learned of the new assignment.
//!
//! Up to Kafka 0.11, the leader then throws an exception, and the whole Fetch request fails. By then the leader has
//! already updated the follower's position for the partitions that come earlier in the request. From 3.3 on, the leader
//! returns a retriable error.

use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// How a leader responds to a fetch from a broker that it does not know as a replica of the partition.
    UnassignedReplica("unassigned-replica", Answering) {
        /// If the fetching broker is not a replica of one partition, the leader returns an error for every partition in
        /// the request.
        RefusesAll("refuses-all", "before KAFKA-5758", [(Release::FIRST, Release::new(1, 0, 0))]),
        /// If the fetching broker is not a replica of a partition, the leader returns no records for that partition.
        SendsNothing("sends-nothing", "KAFKA-5758", [(Release::new(1, 0, 0), Release::new(3, 3, 0))]),
        /// If the fetching broker is not a replica of a partition, the leader returns an error for that partition only.
        Refuses("refuses", "KAFKA-13837", [(Release::new(3, 3, 0), Release::NEXT)]),
    }
}

/// How a leader responds to a fetch from a broker that is not an assigned replica.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Stranger {
    /// The fetching broker is not a replica of one of the requested partitions. The leader fails the whole Fetch
    /// request, and returns this error for every partition.
    RefuseAll(ErrorCode),
    /// If the fetching broker is not a replica of a partition, the leader returns no records for that partition.
    SendNothing,
    /// If the fetching broker is not a replica of a partition, the leader returns this error for that partition only.
    Refuse(ErrorCode),
}

impl UnassignedReplica {
    /// Decides how a leader responds to a fetch from a broker that is not an assigned replica of the partition.
    /// `names_epoch` is true if the Fetch request includes a leader epoch. The caller has already validated that epoch.
    pub fn decide(self, names_epoch: bool) -> Stranger {
        match self {
            UnassignedReplica::RefusesAll => Stranger::RefuseAll(ErrorCode::UNKNOWN_SERVER_ERROR),
            UnassignedReplica::SendsNothing => Stranger::SendNothing,
            UnassignedReplica::Refuses if names_epoch => Stranger::Refuse(ErrorCode::UNKNOWN_LEADER_EPOCH),
            UnassignedReplica::Refuses => Stranger::Refuse(ErrorCode::NOT_LEADER_OR_FOLLOWER),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_response_to_an_unassigned_replica_changes_in_1_0_and_3_3() {
        for (release, names_epoch, expected) in [
            (Release::new_0(11, 0, 3), false, Stranger::RefuseAll(ErrorCode::UNKNOWN_SERVER_ERROR)),
            (Release::new(1, 0, 0), false, Stranger::SendNothing),
            (Release::new(3, 2, 3), true, Stranger::SendNothing),
            (Release::new(3, 3, 0), true, Stranger::Refuse(ErrorCode::UNKNOWN_LEADER_EPOCH)),
            (Release::new(3, 3, 0), false, Stranger::Refuse(ErrorCode::NOT_LEADER_OR_FOLLOWER)),
        ] {
            let rule = UnassignedReplica::of(release);
            assert_eq!(rule.decide(names_epoch), expected, "{release} {names_epoch}");
        }
    }
}
