//! A request carries the sender's leader epoch. If that differs from the receiver's epoch, one of the two has missed a
//! leader election.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::LeaderEpoch;

rule! {
    /// Which leader epochs a leader accepts in Fetch, ListOffsets and OffsetsForLeaderEpoch.
    Fencing("fencing", Committing) {
        /// The leader accepts every request, because requests carry no leader epoch.
        None("none", "before KIP-320", [(Release::FIRST, Release::new(2, 1, 0))]),
        /// The leader accepts only its own epoch. It rejects an older one with FENCED_LEADER_EPOCH, and a newer one
        /// with UNKNOWN_LEADER_EPOCH.
        LeaderEpoch("leader-epoch", "KIP-320", [(Release::new(2, 1, 0), Release::NEXT)]),
    }
}

impl Fencing {
    /// Checks the leader epoch of a request (`request_epoch`) against the replica's `own` epoch. A request without an
    /// epoch is never rejected (`Partition.checkCurrentLeaderEpoch`).
    ///
    /// # Errors
    /// FENCED_LEADER_EPOCH for an older epoch, and UNKNOWN_LEADER_EPOCH for a newer one.
    pub fn check(self, request_epoch: Option<LeaderEpoch>, own: LeaderEpoch) -> Result<(), ErrorCode> {
        match (self, request_epoch) {
            (Fencing::LeaderEpoch, Some(request_epoch)) if request_epoch < own => {
                Err(ErrorCode::FENCED_LEADER_EPOCH)
            }
            (Fencing::LeaderEpoch, Some(request_epoch)) if request_epoch > own => {
                Err(ErrorCode::UNKNOWN_LEADER_EPOCH)
            }
            (Fencing::None | Fencing::LeaderEpoch, _) => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_epoch_that_differs_is_refused_and_only_from_kip_320_on() {
        let fenced = Err(ErrorCode::FENCED_LEADER_EPOCH);
        let unknown = Err(ErrorCode::UNKNOWN_LEADER_EPOCH);
        for (situation, request_epoch, own, none, leader_epoch) in [
            ("the request has no epoch", None, 3, Ok(()), Ok(())),
            ("both agree", Some(3), 3, Ok(()), Ok(())),
            ("the sender missed an election", Some(2), 3, Ok(()), fenced),
            ("the receiver missed an election", Some(4), 3, Ok(()), unknown),
        ] {
            let request_epoch = request_epoch.map(LeaderEpoch);
            assert_eq!(Fencing::None.check(request_epoch, LeaderEpoch(own)), none, "{situation}");
            assert_eq!(
                Fencing::LeaderEpoch.check(request_epoch, LeaderEpoch(own)),
                leader_epoch,
                "{situation}"
            );
        }
    }
}
