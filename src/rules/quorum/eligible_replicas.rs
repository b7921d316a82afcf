//! A replica that was reassigned away can be elected with an empty log.
//!
//! If a replica leaves an ISR that is below `min.insync.replicas`, the replica has all committed records, and stays
//! eligible to lead (KIP-966). But a replica that leaves because of a reassignment loses its log. If the partition is
//! reassigned back to that broker while the ISR is empty, the empty replica may be elected.

rule! {
    /// Whether the KRaft controller keeps a replica in the eligible leader replicas (ELR) after it is reassigned away.
    EligibleReplicas("eligible-replicas", Controlling) {
        /// The controller keeps former ISR members in the ELR, whether or not they are still assigned to the partition.
        Whoever("whoever", "KIP-966", [(crate::era::Release::FIRST, crate::era::Release::NEXT)]),
        /// The controller keeps only replicas that are still assigned to the partition in the ELR.
        Assigned("assigned", "no release", []),
    }
}

impl EligibleReplicas {
    /// Returns whether a replica that has left the ISR stays in the eligible leader replicas (ELR).
    pub fn keeps(self, is_assigned: bool) -> bool {
        is_assigned || self == EligibleReplicas::Whoever
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unassigned_replica_stays_eligible_in_every_release() {
        for (rule, assigned, other) in
            [(EligibleReplicas::Whoever, true, true), (EligibleReplicas::Assigned, true, false)]
        {
            assert_eq!((rule.keeps(true), rule.keeps(false)), (assigned, other), "{rule}");
        }
    }
}
