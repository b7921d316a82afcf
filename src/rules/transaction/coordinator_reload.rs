//! When a coordinator in a cluster without ZooKeeper reads a partition again that it leads already.
//!
//! With ZooKeeper only a broker that did not lead before reads the log. A coordinator that reads it again sends all markers of prepared
//! transactions again, and takes the leader epoch of that moment as its own.

use crate::era::Release;

rule! {
    /// When a coordinator in a cluster without ZooKeeper reads a partition again that it leads already.
    CoordinatorReload("coordinator-reload", Transactions) {
        /// At every change of the partition, also when only its ISR changes.
        EveryChange("every-change", "KIP-631", [(Release::FIRST, Release::new(3, 8, 0))]),
        /// When the leader epoch changes.
        NewEpoch("new-epoch", "KAFKA-15468", [(Release::new(3, 8, 0), Release::NEXT)]),
    }
}

impl CoordinatorReload {
    /// Whether it reads the partition again.
    pub fn reloads(self, is_new_epoch: bool) -> bool {
        is_new_epoch || self == CoordinatorReload::EveryChange
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        for (is_new_epoch, expected) in [(false, [true, false]), (true, [true, true])] {
            let all = [CoordinatorReload::EveryChange, CoordinatorReload::NewEpoch];
            assert_eq!(all.map(|rule| rule.reloads(is_new_epoch)), expected);
        }
    }
}
