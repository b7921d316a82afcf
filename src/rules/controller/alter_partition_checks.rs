//! A partition leader may have stale state, so the controller validates the ISR changes that the leader proposes
//! (`KafkaController.processAlterPartition`).

use crate::common::znode::PartitionState;
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, ZkVersion};
use crate::messages::alter_partition::IsrChange;

rule! {
    /// Which ISR changes the controller accepts from a leader.
    AlterPartitionChecks("alter-partition-checks", Controlling) {
        /// The controller accepts any ISR change whose leader epoch is not stale. ZooKeeper checks the znode version.
        LeaderEpoch("leader-epoch", "KIP-497", [(Release::FIRST, Release::new(3, 3, 0))]),
        /// The controller accepts an ISR change only if it has the current leader epoch and version. Every member must
        /// also be alive and not shutting down.
        EligibleReplicas("eligible-replicas", "KAFKA-14140, KAFKA-14154", [(Release::new(3, 3, 0), Release::NEXT)]),
    }
}

/// The controller's decision on a proposed ISR change.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// Reject the ISR change with this error.
    Refuse(ErrorCode),
    /// The partition already has the proposed ISR, so the controller responds with the current state.
    AlreadySo,
    /// The controller accepts the ISR change, and tries to write the new partition state to ZooKeeper.
    Write,
}

impl AlterPartitionChecks {
    /// Validates the ISR change that `leader` proposes against the partition state and version that the controller
    /// holds. `live` lists the brokers that are alive and not shutting down.
    pub fn judge(
        self,
        leader: BrokerId,
        change: &IsrChange,
        held: Option<(&PartitionState, ZkVersion)>,
        live: &[BrokerId],
    ) -> Verdict {
        let Some((state, version)) = held else {
            return Verdict::Refuse(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        };
        let same =
            (leader, change.leader_epoch, &change.new_isr) == (state.leader, state.leader_epoch, &state.isr);
        let checks_more = match self {
            AlterPartitionChecks::LeaderEpoch => false,
            AlterPartitionChecks::EligibleReplicas => true,
        };
        if checks_more && (change.zk_version > version || change.leader_epoch > state.leader_epoch) {
            // The partition leader has a newer partition state than this controller. Another controller must have
            // written that state, so this controller is not the active one.
            Verdict::Refuse(ErrorCode::NOT_CONTROLLER)
        } else if change.leader_epoch < state.leader_epoch {
            Verdict::Refuse(ErrorCode::FENCED_LEADER_EPOCH)
        } else if same {
            Verdict::AlreadySo
        } else if checks_more && change.zk_version < version {
            Verdict::Refuse(ErrorCode::INVALID_UPDATE_VERSION)
        } else if checks_more && !change.new_isr.iter().all(|member| live.contains(member)) {
            Verdict::Refuse(ErrorCode::INELIGIBLE_REPLICA)
        } else {
            Verdict::Write
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::{ControllerEpoch, LeaderEpoch, TopicPartition};

    #[test]
    fn stale_or_ineligible_isr_changes_are_rejected() {
        use AlterPartitionChecks::{EligibleReplicas, LeaderEpoch as EpochOnly};
        use Verdict::{AlreadySo, Refuse, Write};
        let ids = |ids: &[i32]| -> Vec<BrokerId> { ids.iter().map(|id| BrokerId(*id)).collect() };
        let state = PartitionState {
            leader: BrokerId(1),
            leader_epoch: LeaderEpoch(5),
            isr: ids(&[1, 2]),
            controller_epoch: ControllerEpoch(1),
        };
        // The controller holds leader epoch 5, partition state version 7 and ISR [1, 2]. Each row below is an ISR
        // change that a leader proposes: its leader epoch, version and ISR. The last two columns are the controller's
        // expected decision up to release 3.2, and from release 3.3.
        for (epoch, version, isr, older, newer) in [
            (5, 7, vec![1], Write, Write),
            (5, 7, vec![1, 2, 3], Write, Write),
            (5, 7, vec![1, 2, 4], Write, Refuse(ErrorCode::INELIGIBLE_REPLICA)),
            (5, 7, vec![1, 2], AlreadySo, AlreadySo),
            (5, 6, vec![1, 2], AlreadySo, AlreadySo),
            (5, 6, vec![1], Write, Refuse(ErrorCode::INVALID_UPDATE_VERSION)),
            (4, 7, vec![1], Refuse(ErrorCode::FENCED_LEADER_EPOCH), Refuse(ErrorCode::FENCED_LEADER_EPOCH)),
            (6, 7, vec![1], Write, Refuse(ErrorCode::NOT_CONTROLLER)),
            (5, 8, vec![1], Write, Refuse(ErrorCode::NOT_CONTROLLER)),
        ] {
            let change = IsrChange {
                topic_id: None,
                lives: Vec::new(),
                partition: TopicPartition::new("t", 0),
                leader_epoch: LeaderEpoch(epoch),
                new_isr: ids(&isr),
                zk_version: ZkVersion(version),
            };
            let held = Some((&state, ZkVersion(7)));
            let live = ids(&[1, 2, 3]);
            assert_eq!(EpochOnly.judge(BrokerId(1), &change, held, &live), older, "{change:?}");
            assert_eq!(EligibleReplicas.judge(BrokerId(1), &change, held, &live), newer, "{change:?}");
            let unknown = EpochOnly.judge(BrokerId(1), &change, None, &live);
            assert_eq!(unknown, Refuse(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
        }
    }
}
