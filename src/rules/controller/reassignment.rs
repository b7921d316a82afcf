//! A controller that takes over during a reassignment must be able to read the progress of the reassignment from
//! ZooKeeper.

use crate::common::znode::ReplicaAssignment;
use crate::era::Release;
use crate::ids::BrokerId;
use crate::rules::leader::isr_writer::IsrWriter;

rule! {
    /// How the controller records the progress of a partition reassignment.
    Reassignment("reassignment", Controlling) {
        /// The topic's znode lists old and new replicas together. Only `/admin/reassign_partitions` has the target
        /// replicas.
        InPhases("in-phases", "before KIP-455", [(Release::FIRST, Release::new(2, 4, 0))]),
        /// The topic's znode lists old and new replicas together, and also which are being added and which are being
        /// removed.
        AddingAndRemoving("adding-and-removing", "KIP-455", [(Release::new(2, 4, 0), Release::NEXT)]),
    }
}

/// The recipients of the controller's LeaderAndIsr requests during a partition reassignment. Each element is a list of
/// brokers and a flag. The flag is true if the replicas on those brokers are new.
pub type Told = Vec<(Vec<BrokerId>, bool)>;

fn minus(these: &[BrokerId], those: &[BrokerId]) -> Vec<BrokerId> {
    these.iter().copied().filter(|id| !those.contains(id)).collect()
}

impl Reassignment {
    /// Returns the replica assignment that the controller writes to ZooKeeper while it reassigns a partition from
    /// `current` to `target`. The target replicas come first.
    pub fn moving(self, current: &ReplicaAssignment, target: &[BrokerId]) -> ReplicaAssignment {
        let origin = match self {
            Reassignment::InPhases => current.replicas.clone(),
            Reassignment::AddingAndRemoving => minus(&current.replicas, &current.adding),
        };
        let replicas = [target, &minus(&origin, target)].concat();
        match self {
            Reassignment::InPhases => {
                ReplicaAssignment { replicas, adding: Vec::new(), removing: Vec::new() }
            }
            Reassignment::AddingAndRemoving => ReplicaAssignment {
                adding: minus(&replicas, &origin),
                removing: minus(&replicas, target),
                replicas,
            },
        }
    }

    /// Returns the target replicas of a partition reassignment in progress, if the partition's `assignment` lists
    /// replicas that are being added or removed. A new controller uses the result to resume the reassignment.
    pub fn target_in(self, assignment: &ReplicaAssignment) -> Option<Vec<BrokerId>> {
        let moves = !assignment.adding.is_empty() || !assignment.removing.is_empty();
        match self {
            Reassignment::InPhases => None,
            Reassignment::AddingAndRemoving => {
                moves.then(|| minus(&assignment.replicas, &assignment.removing))
            }
        }
    }

    /// Returns whether the controller keeps the target replicas apart from the assignment. The target then outlives a
    /// deletion of the topic, and applies to a new topic with the same name.
    pub(crate) fn keeps_target_of_deleted_topic(self) -> bool {
        match self {
            Reassignment::InPhases => true,
            Reassignment::AddingAndRemoving => false,
        }
    }

    /// Returns whether the reassignment is written to ZooKeeper even if all target replicas are already in the ISR.
    pub fn always_recorded(self) -> bool {
        match self {
            Reassignment::InPhases => false,
            Reassignment::AddingAndRemoving => true,
        }
    }

    /// Returns the new replicas that the controller must start for a partition reassignment. `before` is the
    /// partition's previous replica assignment, and `moving` is its assignment during the reassignment.
    pub fn to_start(
        self,
        before: &ReplicaAssignment,
        moving: &ReplicaAssignment,
        target: &[BrokerId],
    ) -> Vec<BrokerId> {
        match self {
            Reassignment::InPhases => minus(target, &before.replicas),
            Reassignment::AddingAndRemoving => moving.adding.clone(),
        }
    }

    /// Returns the replicas that the controller moves to the state `OnlineReplica` once all target replicas of a
    /// reassignment have caught up. The replicas of each inner list change state together.
    pub fn to_bring_online(self, moving: &ReplicaAssignment, target: &[BrokerId]) -> Vec<Vec<BrokerId>> {
        match self {
            Reassignment::InPhases => target.iter().map(|replica| vec![*replica]).collect(),
            Reassignment::AddingAndRemoving => vec![moving.adding.clone()],
        }
    }

    /// Returns the replicas to stop and delete when the reassignment completes.
    pub fn to_remove(self, moving: &ReplicaAssignment, target: &[BrokerId]) -> Vec<BrokerId> {
        match self {
            Reassignment::InPhases => minus(&moving.replicas, target),
            Reassignment::AddingAndRemoving => moving.removing.clone(),
        }
    }

    /// Returns the brokers that are sent the new leader epoch when the reassignment starts.
    pub fn told_at_start(self, moving: &ReplicaAssignment) -> Told {
        match self {
            Reassignment::InPhases => vec![(moving.replicas.clone(), false)],
            Reassignment::AddingAndRemoving => {
                vec![(minus(&moving.replicas, &moving.adding), false), (moving.adding.clone(), true)]
            }
        }
    }

    /// Returns the brokers that get the new leader epoch from the controller when a reassignment ends without a leader
    /// change.
    pub fn told_at_end(self, moving: &ReplicaAssignment, target: &[BrokerId]) -> Told {
        match self {
            Reassignment::InPhases => vec![(moving.replicas.clone(), false)],
            Reassignment::AddingAndRemoving => vec![(target.to_vec(), false)],
        }
    }

    /// Returns whether the controller watches the state znode of a partition that is being reassigned, to notice ISR
    /// changes. The watch is needed only in releases in which leaders write the ISR to ZooKeeper themselves.
    pub fn watches_states(isr_writer: IsrWriter) -> bool {
        match isr_writer {
            IsrWriter::LeaderWritesZooKeeper => true,
            IsrWriter::AlterPartition => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ids(ids: &[i32]) -> Vec<BrokerId> {
        ids.iter().map(|id| BrokerId(*id)).collect()
    }

    fn plain(replicas: &[i32]) -> ReplicaAssignment {
        ReplicaAssignment { replicas: ids(replicas), adding: vec![], removing: vec![] }
    }

    #[test]
    fn moving_from_1_2_to_2_3_as_real_clusters_wrote_it() {
        let rule = Reassignment::AddingAndRemoving;
        let moving = rule.moving(&plain(&[1, 2]), &ids(&[2, 3]));
        let expected =
            ReplicaAssignment { replicas: ids(&[2, 3, 1]), adding: ids(&[3]), removing: ids(&[1]) };
        assert_eq!(moving, expected);
        assert_eq!(rule.target_in(&moving), Some(ids(&[2, 3])));
        assert_eq!(rule.to_start(&plain(&[1, 2]), &moving, &ids(&[2, 3])), ids(&[3]));
        assert_eq!(rule.to_remove(&moving, &ids(&[2, 3])), ids(&[1]));
        assert_eq!(rule.told_at_start(&moving), [(ids(&[2, 1]), false), (ids(&[3]), true)]);
        // The test now changes the target replicas in the middle of the reassignment. Broker 3 was still being added,
        // so it is dropped from the assignment instead of being listed as a replica to remove.
        let again = rule.moving(&moving, &ids(&[4, 2]));
        assert_eq!((again.replicas, again.adding, again.removing), (ids(&[4, 2, 1]), ids(&[4]), ids(&[1])));
    }

    #[test]
    fn before_kip_455_the_target_is_known_from_its_own_znode_alone() {
        let rule = Reassignment::InPhases;
        let moving = rule.moving(&plain(&[1, 2]), &ids(&[2, 3]));
        assert_eq!(moving, plain(&[2, 3, 1]));
        assert_eq!(rule.target_in(&moving), None);
        assert_eq!(rule.to_start(&plain(&[1, 2]), &moving, &ids(&[2, 3])), ids(&[3]));
        // If the controller fails over during the reassignment, the new controller finds no new replica to start,
        // because the assignment already lists broker 3.
        assert_eq!(rule.to_start(&moving, &moving, &ids(&[2, 3])), ids(&[]));
        assert_eq!(rule.to_remove(&moving, &ids(&[2, 3])), ids(&[1]));
        assert_eq!(rule.to_bring_online(&moving, &ids(&[2, 3])), [ids(&[2]), ids(&[3])]);
    }
}
