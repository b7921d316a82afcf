//! How a follower ends its process when it must not truncate its log.
//!
//! Rule `follower-out-of-range` says when. In 0.10.2 the fetcher thread starts the shutdown and waits for its end,
//! while it holds the lock of its partitions. The shutdown needs that lock, and so does every order of the controller
//! about a replica. No timing avoids this.

use crate::era::Release;

rule! {
    /// How a follower ends its process when it must not truncate its log.
    HaltingFollower("halting-follower", Copying) {
        /// It begins a controlled shutdown, closes its ports, and hangs. It stays registered in ZooKeeper.
        Hangs("hangs", "before KAFKA-4039", [(Release::FIRST, Release::new_0(11, 0, 0))]),
        /// The process ends.
        Ends("ends", "KAFKA-4039", [(Release::new_0(11, 0, 0), Release::NEXT)]),
    }
}

impl HaltingFollower {
    /// Whether the shutdown waits for the fetcher that has started it.
    pub fn hangs(self) -> bool {
        self == HaltingFollower::Hangs
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new_0(10, 2, 2), true), (Release::new_0(11, 0, 0), false)] {
            let rule = HaltingFollower::of(release);
            assert_eq!(rule.hangs(), expected, "{release}");
        }
    }
}
