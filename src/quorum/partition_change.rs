//! How the controller changes a partition (`PartitionChangeBuilder`).
//!
//! Every change to a partition results in one record, which is built in this order:
//!
//! 1. Complete the reassignment if it has reached its target.
//! 2. If the new ISR is smaller than `min.insync.replicas`, add the replicas that leave it to the eligible leader
//!    replicas (ELR, KIP-966).
//! 3. Elect a leader.
//! 4. Bump the leader epoch if followers must notice the change.
//! 5. Write every field that has changed.
//!
//! Left out: if a cancelled reassignment has removed the last known leader, Kafka throws and fails the whole request.
//! Here that broker is only not elected.

use crate::ids::{BrokerId, DirectoryId, TopicId};
use crate::metadata::fields::LeaderRecoveryState;
use crate::metadata::image::PartitionRegistration;
use crate::metadata::records::PartitionChangeRecord;
use crate::metadata::version::MetadataVersion;
use crate::rules::quorum::eligible_replicas::EligibleReplicas;
use crate::rules::quorum::last_known_leader::LastKnownLeader;
use crate::rules::quorum::planted::PlantedInQuorum;
use crate::rules::quorum::reassignment_end::ReassignmentEnd;
use crate::safety::ControllerCheck;

/// The type of a leader election, which determines the replicas that may be elected.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Election {
    /// Elect the preferred (first) replica, if it can be the leader.
    Preferred,
    /// Keep the current leader, or else elect any in-sync replica.
    Online,
    /// Keep the current leader, or else elect an in-sync replica. If no in-sync replica is available, elect any live
    /// replica.
    Unclean,
}

/// The inputs that the controller needs to change a partition's leader or ISR: cluster state and release-dependent
/// behaviour.
pub struct ElectionContext<'a> {
    /// Returns whether a broker is acceptable as the leader.
    pub can_lead: &'a dyn Fn(BrokerId) -> bool,
    /// Returns the log directory for a new replica on a broker.
    pub directory_of: &'a dyn Fn(BrokerId) -> DirectoryId,
    /// The finalized `metadata.version`.
    pub version: MetadataVersion,
    /// `min.insync.replicas` of the topic.
    pub min_isr: usize,
    /// Whether eligible leader replicas (ELR) are enabled.
    pub elr: bool,
    /// The type of leader election to run.
    pub election: Election,
    /// The condition under which a reassignment completes in this Kafka release (see
    /// `rules::quorum::reassignment_end`).
    pub reassignment_end: ReassignmentEnd,
    /// How this Kafka release uses a partition's last known leader in elections (see
    /// `rules::quorum::last_known_leader`).
    pub last_known_leader: LastKnownLeader,
    /// Whether a replica remains an eligible leader replica (ELR) after a reassignment has removed it from the
    /// partition. This depends on the Kafka release (see `rules::quorum::eligible_replicas`).
    pub eligible_replicas: EligibleReplicas,
    /// The bug, if any, that is deliberately injected into the KRaft quorum (see `rules::quorum::planted`). Such bugs
    /// test whether the simulator's correctness checks detect them.
    pub planted: PlantedInQuorum,
}

/// The target state of a partition, from which a PartitionChangeRecord is built.
#[derive(Clone, Debug)]
pub struct PartitionChange<'a> {
    now: &'a PartitionRegistration,
    /// The partition's requested ISR.
    pub isr: Vec<BrokerId>,
    /// The partition's replicas after the change.
    pub replicas: Vec<BrokerId>,
    /// The replicas that a reassignment is removing.
    pub removing: Vec<BrokerId>,
    /// The replicas that a reassignment is adding.
    pub adding: Vec<BrokerId>,
    /// The target leader recovery state. A leader is recovering after an unclean election.
    pub recovery: LeaderRecoveryState,
    /// A broker that had an unclean shutdown and may have lost data.
    pub unclean_shutdown: Option<BrokerId>,
    /// A replica whose log directory changes, and the new directory.
    pub placed: Option<(BrokerId, DirectoryId)>,
    elr: Vec<BrokerId>,
}

struct Elected {
    leader: BrokerId,
    unclean: bool,
}

impl<'a> PartitionChange<'a> {
    /// Creates a partition change that changes nothing yet: its target state equals the partition's current state.
    pub fn of(now: &'a PartitionRegistration) -> PartitionChange<'a> {
        PartitionChange {
            now,
            isr: now.isr.clone(),
            replicas: now.replicas.clone(),
            removing: now.removing.clone(),
            adding: now.adding.clone(),
            recovery: now.recovery,
            unclean_shutdown: None,
            placed: None,
            elr: now.elr.clone(),
        }
    }

    /// Returns the partition's current state.
    pub fn state(&self) -> &'a PartitionRegistration {
        self.now
    }

    /// Builds the record for this change. Returns `None` if nothing changes.
    pub fn build(
        mut self,
        topic_id: TopicId,
        partition_id: i32,
        of: &ElectionContext<'_>,
    ) -> Option<PartitionChangeRecord> {
        let _off = of.planted.missing_checks().switch_off();
        let mut record = PartitionChangeRecord { topic_id, partition_id, ..PartitionChangeRecord::default() };
        self.complete_reassignment(of);
        self.update_elr(of);
        self.elect(&mut record, of);
        let all_stay = self.now.replicas.iter().all(|replica| self.replicas.contains(replica));
        if ControllerCheck::EpochAfterReplicaRemoval.decides(record.leader.is_none() && !all_stay) {
            record.leader = Some(self.now.leader);
        }
        if !of.elr
            || ControllerCheck::ElrAfterUncleanElection.decides(record.isr.is_some() && !self.elr.is_empty())
        {
            self.elr.clear();
        }
        if self.elr != self.now.elr {
            record.eligible_leader_replicas = Some(self.elr.clone());
        }
        if record.isr.is_none() && (!self.isr.is_empty() || of.elr) && self.isr != self.now.isr {
            record.isr = Some(self.isr.clone());
        }
        // With some values of `metadata.version`, the controller bumps the leader epoch when the ISR shrinks. Compare
        // with the requested ISR, so that an attempt to remove the last ISR member also counts as a shrink. (The
        // controller keeps that member in the ISR if eligible leader replicas are disabled.)
        let shrinks = self.now.isr.iter().any(|one| !self.isr.contains(one));
        if record.leader.is_none() && shrinks && of.version.is_leader_epoch_bump_required_on_isr_shrink() {
            record.leader = Some(self.now.leader);
        }
        self.remember_last_leader(&mut record, of);
        self.write_assignment(&mut record, of);
        if self.recovery != self.now.recovery {
            record.leader_recovery_state = Some(self.recovery);
        }
        let nothing = PartitionChangeRecord { topic_id, partition_id, ..PartitionChangeRecord::default() };
        if record == nothing {
            return None;
        }
        self.assert_valid(&self.now.merge(&record), of);
        Some(record)
    }

    /// Asserts the rules of KIP-966 for the partition's state after this change.
    fn assert_valid(&self, next: &PartitionRegistration, of: &ElectionContext<'_>) {
        assert!(
            of.elr || !next.isr.is_empty() || self.now.isr.is_empty(),
            "without ELR, the ISR cannot become empty"
        );
        assert!(
            next.leader == self.now.leader || next.leader_epoch > self.now.leader_epoch,
            "a new leader needs a new epoch"
        );
        for replica in &next.elr {
            assert!(!next.isr.contains(replica), "broker {replica} is in both the ISR and the ELR");
            let was_complete = self.now.isr.contains(replica) || self.now.elr.contains(replica);
            assert!(was_complete, "broker {replica} becomes eligible, although it was not in sync");
        }
    }

    fn complete_reassignment(&mut self, of: &ElectionContext<'_>) {
        if self.removing.is_empty() && self.adding.is_empty() {
            return;
        }
        let stays = |replicas: &[BrokerId]| -> Vec<BrokerId> {
            replicas.iter().copied().filter(|replica| !self.removing.contains(replica)).collect()
        };
        let (isr, replicas) = (stays(&self.isr), stays(&self.replicas));
        let is_reached = of.reassignment_end.is_reached(&replicas, &self.adding, self.removing.len(), &isr);
        if !isr.is_empty() && !ControllerCheck::ReassignmentBeforeCatchUp.decides(!is_reached) {
            (self.isr, self.replicas) = (isr, replicas);
            (self.removing, self.adding) = (Vec::new(), Vec::new());
        }
    }

    /// Updates the partition's eligible leader replicas (ELR). A replica that leaves the ISR becomes eligible if the
    /// remaining ISR is smaller than `min.insync.replicas`. Such a replica still has all committed records.
    fn update_elr(&mut self, of: &ElectionContext<'_>) {
        if !of.elr {
            return;
        }
        if self.isr.len() >= of.min_isr {
            self.elr.retain(|one| !self.isr.contains(one) && !ControllerCheck::ElrAtMinIsr.decides(true));
            return;
        }
        let leaving = self
            .now
            .isr
            .iter()
            .filter(|one| ControllerCheck::EligibleReplica.decides(!self.isr.contains(one)));
        let mut eligible: Vec<BrokerId> = self.elr.iter().chain(leaving).copied().collect();
        eligible.sort_unstable();
        eligible.dedup();
        eligible.retain(|one| {
            !self.isr.contains(one)
                && !ControllerCheck::ElrAfterUncleanShutdown.decides(self.unclean_shutdown == Some(*one))
        });
        eligible.retain(|one| of.eligible_replicas.keeps(self.replicas.contains(one)));
        self.elr = eligible;
    }

    fn can_lead(&self, replica: BrokerId, of: &ElectionContext<'_>) -> bool {
        let is_in_sync = self.isr.contains(&replica) || (self.isr.is_empty() && self.elr.contains(&replica));
        let is_active = (of.can_lead)(replica);
        if is_in_sync {
            !ControllerCheck::InactiveLeader.decides(!is_active)
        } else {
            is_active && !ControllerCheck::OutOfSyncLeader.decides(true)
        }
    }

    /// Returns whether the last known leader may be elected for a partition whose ISR is empty.
    fn can_lead_again(&self, last: BrokerId, of: &ElectionContext<'_>) -> bool {
        let is_active = of.last_known_leader.is_elected((of.can_lead)(last));
        if self.elr.is_empty() {
            !ControllerCheck::InactiveLastKnownLeader.decides(!is_active)
        } else {
            is_active && !ControllerCheck::LastKnownLeaderBeforeElr.decides(true)
        }
    }

    fn choose(&self, of: &ElectionContext<'_>) -> Elected {
        let clean = |leader| Elected { leader, unclean: false };
        let prefers = of.election == Election::Preferred;
        if let Some(first) = self.replicas.first().filter(|first| prefers && self.can_lead(**first, of)) {
            return clean(*first);
        }
        let candidates = std::iter::once(self.now.leader).chain(self.replicas.iter().copied());
        if let Some(leader) = candidates.into_iter().find(|replica| self.can_lead(*replica, of)) {
            return clean(leader);
        }
        if of.elr
            && self.isr.is_empty()
            && let [last] = self.now.last_known_elr[..]
            && self.now.replicas.contains(&last)
            && self.can_lead_again(last, of)
        {
            return Elected { leader: last, unclean: true };
        }
        let live_replica = self.replicas.iter().find(|replica| (of.can_lead)(**replica));
        match live_replica
            .filter(|_| !ControllerCheck::UncleanElection.decides(of.election != Election::Unclean))
        {
            Some(leader) => Elected { leader: *leader, unclean: true },
            None => clean(BrokerId::NONE),
        }
    }

    fn elect(&mut self, record: &mut PartitionChangeRecord, of: &ElectionContext<'_>) {
        let Elected { leader, unclean } = self.choose(of);
        if leader == self.now.leader {
            return;
        }
        record.leader = Some(leader);
        if self.elr.contains(&leader) {
            self.isr = vec![leader];
            self.elr.retain(|one| *one != leader);
        }
        if unclean {
            record.isr = Some(vec![leader]);
            let known = of.version.is_leader_recovery_supported();
            if known && self.now.recovery != LeaderRecoveryState::Recovering {
                record.leader_recovery_state = Some(LeaderRecoveryState::Recovering);
            }
        }
    }

    fn remember_last_leader(&self, record: &mut PartitionChangeRecord, of: &ElectionContext<'_>) {
        if of.elr {
            let known = &self.now.last_known_elr;
            let leaves_none_in_sync = record.isr.as_ref().is_some_and(Vec::is_empty);
            record.last_known_elr =
                of.last_known_leader.remember(known, self.now.leader, record.leader, leaves_none_in_sync);
        }
    }

    fn write_assignment(&self, record: &mut PartitionChangeRecord, of: &ElectionContext<'_>) {
        if of.version.is_directory_assignment_supported() {
            let directory = |replica: &BrokerId| match self.placed {
                Some((broker, directory)) if broker == *replica => directory,
                _ if self.now.replicas.contains(replica) => self.now.directory(*replica),
                _ => (of.directory_of)(*replica),
            };
            let directories: Vec<DirectoryId> = self.replicas.iter().map(directory).collect();
            let known = self.now.replicas.iter().map(|replica| self.now.directory(*replica));
            if known.ne(directories.iter().copied()) {
                record.directories = Some(directories);
            }
        }
        let changed = |new: &Vec<BrokerId>, old: &Vec<BrokerId>| (new != old).then(|| new.clone());
        record.replicas = changed(&self.replicas, &self.now.replicas);
        record.removing_replicas = changed(&self.removing, &self.now.removing);
        record.adding_replicas = changed(&self.adding, &self.now.adding);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::{LeaderEpoch, PartitionEpoch};

    fn ids(ids: &[i32]) -> Vec<BrokerId> {
        ids.iter().map(|id| BrokerId(*id)).collect()
    }

    fn partition(replicas: &[i32], isr: &[i32], leader: i32) -> PartitionRegistration {
        PartitionRegistration {
            replicas: ids(replicas),
            directories: vec![DirectoryId::UNASSIGNED; replicas.len()],
            isr: ids(isr),
            removing: vec![],
            adding: vec![],
            elr: vec![],
            last_known_elr: vec![],
            leader: BrokerId(leader),
            recovery: LeaderRecoveryState::Recovered,
            leader_epoch: LeaderEpoch(3),
            partition_epoch: PartitionEpoch(9),
        }
    }

    /// Test helper: takes the partition state `now`, requests the new ISR `isr`, and returns the resulting state. Only
    /// the brokers in `alive` can be elected leader.
    fn after(
        now: &PartitionRegistration,
        isr: &[i32],
        alive: &[i32],
        elr: bool,
        min_isr: usize,
    ) -> PartitionRegistration {
        let of = ElectionContext {
            can_lead: &|broker: BrokerId| alive.contains(&broker.0),
            directory_of: &|_| DirectoryId::UNASSIGNED,
            version: MetadataVersion::IBP_4_1_IV1,
            min_isr,
            elr,
            election: Election::Online,
            reassignment_end: ReassignmentEnd::AddedAreInSync,
            last_known_leader: LastKnownLeader::IfAlive,
            eligible_replicas: EligibleReplicas::Whoever,
            planted: PlantedInQuorum::None,
        };
        let change = PartitionChange { isr: ids(isr), ..PartitionChange::of(now) };
        change.build(TopicId(1), 0, &of).map_or_else(|| now.clone(), |record| now.merge(&record))
    }

    #[test]
    fn the_next_replica_in_order_leads() {
        let now = partition(&[1, 2, 3], &[1, 2, 3], 1);
        let next = after(&now, &[2, 3], &[2, 3], false, 1);
        assert_eq!((next.leader, next.isr, next.leader_epoch.0), (BrokerId(2), ids(&[2, 3]), 4));
        let follower = after(&now, &[1, 2], &[1, 2], false, 1);
        assert_eq!(
            (follower.leader, follower.leader_epoch.0),
            (BrokerId(1), 3),
            "KAFKA-15021: the same epoch"
        );
    }

    #[test]
    fn the_last_member_stays_in_the_isr_or_moves_to_the_elr() {
        let now = partition(&[1, 2], &[1], 1);
        let without = after(&now, &[], &[2], false, 1);
        assert_eq!((without.leader, without.isr, without.elr), (BrokerId::NONE, ids(&[1]), vec![]));
        let with = after(&now, &[], &[2], true, 1);
        assert_eq!((with.leader, with.isr.clone(), with.elr.clone()), (BrokerId::NONE, vec![], ids(&[1])));
        assert_eq!(with.last_known_elr, ids(&[1]));
        let back = after(&with, &[], &[1, 2], true, 1);
        assert_eq!((back.leader, back.isr, back.elr), (BrokerId(1), ids(&[1]), vec![]));
    }

    #[test]
    fn a_replica_that_leaves_an_isr_below_min_isr_can_be_elected() {
        let now = partition(&[1, 2, 3], &[1, 2], 1);
        let one = after(&now, &[2], &[2, 3], true, 2);
        assert_eq!((one.leader, one.isr.clone(), one.elr.clone()), (BrokerId(2), ids(&[2]), ids(&[1])));
        let none = after(&one, &[], &[1, 3], true, 2);
        assert_eq!((none.leader, none.isr, none.elr), (BrokerId(1), ids(&[1]), ids(&[2])));
    }
}
