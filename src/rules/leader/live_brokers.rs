//! A delayed UpdateMetadata request can replace a broker's list of live brokers with an old one.
//!
//! Every UpdateMetadata request carries the whole list and has no sequence number, so the last to arrive wins
//! (`MetadataCache.updateMetadata`). The controller resends a stuck request on a new connection, followed by newer
//! ones. If the original still arrives, its old list applies until the controller's next update. A broker that is
//! missing from the list cannot be fetched from, and from 3.3 cannot join an ISR. No ZooKeeper-based release fixes
//! this. In KRaft, metadata is an ordered log (KIP-631).

use crate::endpoint::Endpoints;
use crate::era::Release;
use crate::ids::BrokerId;

rule! {
    /// Which other brokers a broker treats as alive.
    LiveBrokers("live-brokers", Committing) {
        /// The broker trusts the list of live brokers in the last UpdateMetadata request that it received.
        ToldLast("told-last", "before KIP-631", [(Release::FIRST, Release::NEXT)]),
        /// Hypothetical behaviour that no Kafka release has. The broker treats another broker as alive if any
        /// UpdateMetadata request has ever listed it.
        EverTold("ever-told", "no release", []),
    }
}

impl LiveBrokers {
    /// Computes which brokers a broker treats as alive after an UpdateMetadata request. `reported` is the request's
    /// list of live brokers, and is modified in place to hold the result. `before` is the list that the broker used
    /// until now.
    pub fn correct(self, reported: &mut Vec<(BrokerId, Endpoints)>, before: &[(BrokerId, Endpoints)]) {
        match self {
            LiveBrokers::ToldLast => {}
            LiveBrokers::EverTold => {
                let is_missing =
                    |(broker, _): &&(BrokerId, Endpoints)| reported.iter().all(|(known, _)| known != broker);
                let missing: Vec<_> = before.iter().filter(is_missing).copied().collect();
                reported.extend(missing);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::NodeId;
    use crate::rules::Rule;

    #[test]
    fn a_list_replaces_the_one_before() {
        let ids =
            |ids: &[i32]| ids.iter().map(|id| (BrokerId(*id), NodeId(*id as u16).into())).collect::<Vec<_>>();
        // Each row of this test has four lists of live brokers:
        //
        // - `before`: the list that a broker has.
        // - `reported`: the list that it then receives in an UpdateMetadata request.
        // - `last`: the expected result if the new list replaces the old one (`ToldLast`).
        // - `ever`: the expected result if the lists are merged (`EverTold`).
        for (before, reported, last, ever) in [
            (vec![], vec![1, 2], vec![1, 2], vec![1, 2]),
            (vec![1, 2, 3], vec![1, 3], vec![1, 3], vec![1, 3, 2]),
            (vec![1], vec![1, 2], vec![1, 2], vec![1, 2]),
        ] {
            for (rule, expected) in [(LiveBrokers::ToldLast, last), (LiveBrokers::EverTold, ever)] {
                let mut list = ids(&reported);
                rule.correct(&mut list, &ids(&before));
                assert_eq!(list, ids(&expected), "{rule:?}");
            }
        }
    }

    #[test]
    fn no_release_remembers() {
        for release in [Release::FIRST, Release::new(2, 4, 0), Release::new(3, 9, 2)] {
            assert_eq!(LiveBrokers::of(release), LiveBrokers::ToldLast, "{release}");
        }
    }
}
