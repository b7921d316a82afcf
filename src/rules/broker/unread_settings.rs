//! What becomes of a LeaderAndIsr request if the broker's session expires while it reads the settings of a new log.
//!
//! The broker gives its replicas their roles one by one, leaders first. Only then does it start fetchers and tell its
//! coordinators. A replica that has its role refuses the same order a second time.
//!
//! Left out: Kafka goes through the partitions in the order of a hash map. Here it is the order of the request.

use crate::era::Release;

rule! {
    /// What becomes of a LeaderAndIsr request if the broker's session expires while it reads the settings of a new log.
    UnreadSettings("unread-settings", Storing) {
        /// It waits for the next session.
        Waits("waits", "before KAFKA-5642", [(Release::FIRST, Release::new(1, 1, 0))]),
        /// It fails at that partition. Followers before it are in their new epoch, and get no fetcher until the next
        /// election.
        BreaksOff("breaks-off", "before KAFKA-9769", [(Release::new(1, 1, 0), Release::new(2, 7, 0))]),
        /// The broker skips that partition, and carries out the rest.
        Skips("skips", "KAFKA-9769", [(Release::new(2, 7, 0), Release::NEXT)]),
    }
}

impl UnreadSettings {
    /// Whether the request waits for the next session.
    pub fn waits(self) -> bool {
        self == UnreadSettings::Waits
    }

    /// Whether the rest of the request fails, too.
    pub fn breaks_off(self) -> bool {
        self == UnreadSettings::BreaksOff
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [
            (Release::new(1, 0, 2), (true, false)),
            (Release::new(1, 1, 0), (false, true)),
            (Release::new(2, 6, 3), (false, true)),
            (Release::new(2, 7, 0), (false, false)),
        ] {
            let rule = UnreadSettings::of(release);
            assert_eq!((rule.waits(), rule.breaks_off()), expected, "{release}");
        }
    }
}
