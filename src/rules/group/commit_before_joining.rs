//! How a member commits before it joins anew, when it commits by itself (`enable.auto.commit`), and what it does until that
//! is answered.
//!
//! What it gives up with the rebalance somebody else goes on with, where the group has committed. So the commit has to be
//! done before, and has to say all that the application was given.

use crate::era::Release;

rule! {
    /// What a member with `enable.auto.commit` does before it rejoins.
    CommitBeforeJoining("commit-before-joining", Members) {
        /// It commits, and waits for the answer. Meanwhile `poll` returns nothing.
        Waits("waits", "before KAFKA-13310", [(Release::FIRST, Release::new(3, 2, 0))]),
        /// It commits, and checks only once whether the commit is done. An eager member then gives up its partitions in any
        /// case. A cooperative member has something to commit at every check, so it commits forever and never joins.
        AtEveryLook("at-every-look", "KAFKA-13310", [(Release::new(3, 2, 0), Release::new(3, 2, 1))]),
        /// It commits, and `poll` returns records until the answer is there. An eager member then gives up partitions whose
        /// positions have changed since the commit.
        ReadsOn("reads-on", "KAFKA-14024", [(Release::new(3, 2, 1), Release::new(3, 2, 3))]),
        /// The same, but an eager member does not read any more records.
        StopsReading("stops-reading", "KAFKA-14196", [(Release::new(3, 2, 3), Release::NEXT)]),
    }
}

/// What a member does that has sent its commit.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Meanwhile {
    /// It gives up its partitions and joins, whatever comes of it. In Kafka that is so at its next look.
    pub gives_up: bool,
    /// It commits again at its next look, and does not join before a commit is done at once.
    pub commits_again: bool,
    /// `poll` returns records.
    pub reads: bool,
}

impl CommitBeforeJoining {
    /// Whether the commit and its retries are one synchronous call. Then `poll` does not return before the commit ends,
    /// and does nothing else: it does not wait for metadata, and does not validate positions.
    pub fn is_synchronous(self) -> bool {
        self == CommitBeforeJoining::Waits
    }

    /// What a member does until its commit is answered; `eager`: it gives up all that it owns before it joins.
    pub fn meanwhile(self, eager: bool) -> Meanwhile {
        match self {
            CommitBeforeJoining::Waits => Meanwhile { gives_up: false, commits_again: false, reads: false },
            CommitBeforeJoining::AtEveryLook => {
                Meanwhile { gives_up: eager, commits_again: !eager, reads: true }
            }
            CommitBeforeJoining::ReadsOn => Meanwhile { gives_up: false, commits_again: false, reads: true },
            CommitBeforeJoining::StopsReading => {
                Meanwhile { gives_up: false, commits_again: false, reads: !eager }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        use CommitBeforeJoining::{AtEveryLook, ReadsOn, StopsReading, Waits};
        for (rule, eager, gives_up, commits_again, reads) in [
            (Waits, true, false, false, false),
            (Waits, false, false, false, false),
            (AtEveryLook, true, true, false, true),
            (AtEveryLook, false, false, true, true),
            (ReadsOn, true, false, false, true),
            (ReadsOn, false, false, false, true),
            (StopsReading, true, false, false, false),
            (StopsReading, false, false, false, true),
        ] {
            let expected = Meanwhile { gives_up, commits_again, reads };
            assert_eq!(rule.is_synchronous(), rule == Waits);
            assert_eq!(rule.meanwhile(eager), expected, "{rule}, eager: {eager}");
        }
    }
}
