//! A broker that keeps running after a log directory has failed stays registered. The controller therefore needs a
//! separate notification to move leadership off the offline replicas.

use crate::era::Release;

rule! {
    /// Whether the controller learns that a log directory of a broker has failed.
    LogDirEvents("log-dir-events", Controlling) {
        /// The controller is not notified of a failed log directory. The broker halts.
        Unknown("unknown", "before KIP-112", [(Release::FIRST, Release::new(1, 0, 0))]),
        /// The controller is notified of a failed log directory through a znode. It then sends the broker LeaderAndIsr,
        /// and the response names the offline replicas.
        Watched("watched", "KIP-112", [(Release::new(1, 0, 0), Release::NEXT)]),
    }
}

impl LogDirEvents {
    /// Returns whether the controller watches `/log_dir_event_notification`.
    pub fn are_watched(self) -> bool {
        match self {
            LogDirEvents::Unknown => false,
            LogDirEvents::Watched => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn watched_from_1_0_on() {
        assert!(!LogDirEvents::of(Release::new_0(11, 0, 3)).are_watched());
        assert!(LogDirEvents::of(Release::new(1, 0, 0)).are_watched());
    }
}
