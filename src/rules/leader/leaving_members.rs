//! Whether a leader waits for members of the ISR that are not assigned any more.
//!
//! A reassignment ends in two steps: the leader is told of the new replicas, then the controller takes the old ones out of the
//! ISR (`KafkaController.onPartitionReassignment`). A leader keeps no account of a replica that is not assigned
//! (`Partition.updateAssignmentAndIsr`, before 2.4 `makeLeader`), so between the two its high watermark passes records that
//! members of the ISR lack. If the new replicas go in that moment, one of those members is elected, cleanly. KAFKA-9672 tells
//! of the same state, and lets such members leave the ISR; the high watermark no release with ZooKeeper mends. A KRaft
//! controller changes both in one record.
//!
//! Rule `unassigned-member` says whether the leader itself takes them out of the ISR.

use crate::era::Release;
use crate::ids::BrokerId;
use std::borrow::Cow;

rule! {
    /// Whether a leader waits for members of the ISR that are not assigned any more.
    LeavingMembers("leaving-members", Committing) {
        /// No. It forgets replicas that are not assigned.
        Forgotten("forgotten", "KAFKA-9672", [(Release::FIRST, Release::NEXT)]),
        /// Yes, until they have left the ISR. No release did this.
        Awaited("awaited", "no release", []),
    }
}

impl LeavingMembers {
    /// The replicas of which a leader keeps account, given who is assigned and who is in the ISR.
    pub fn accounted<'a>(self, assigned: &'a [BrokerId], isr: &[BrokerId]) -> Cow<'a, [BrokerId]> {
        match self {
            LeavingMembers::Forgotten => Cow::Borrowed(assigned),
            LeavingMembers::Awaited => {
                let leaving = isr.iter().filter(|member| !assigned.contains(member));
                Cow::Owned(assigned.iter().chain(leaving).copied().collect())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn who_is_on_the_way_out() {
        // assigned, ISR; forgotten, awaited
        for (assigned, isr, forgotten, awaited) in [
            (vec![1, 2], vec![1, 2], vec![1, 2], vec![1, 2]),
            (vec![1, 2], vec![1], vec![1, 2], vec![1, 2]),
            (vec![3], vec![1, 2, 3], vec![3], vec![3, 1, 2]),
        ] {
            let ids = |ids: &[i32]| ids.iter().copied().map(BrokerId).collect::<Vec<_>>();
            let (assigned, isr) = (ids(&assigned), ids(&isr));
            let of = |rule: LeavingMembers| rule.accounted(&assigned, &isr).into_owned();
            assert_eq!(of(LeavingMembers::Forgotten), ids(&forgotten));
            assert_eq!(of(LeavingMembers::Awaited), ids(&awaited));
        }
    }

    #[test]
    fn no_release_waits() {
        for release in [Release::new(0, 10, 2), Release::new(2, 4, 0), Release::new(3, 9, 2)] {
            assert_eq!(LeavingMembers::of(release), LeavingMembers::Forgotten, "{release}");
        }
    }
}
