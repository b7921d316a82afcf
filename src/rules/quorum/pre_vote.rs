//! What a voter does that has not heard from a leader for too long.

use crate::era::Release;
use crate::time::Micros;

rule! {
    /// What a voter does that has not heard from a leader for too long.
    PreVote("pre-vote", Electing) {
        /// It begins a new epoch and asks for votes. A voter that was cut off returns with a higher epoch, and deposes a
        /// healthy leader.
        StandsAtOnce("stands-at-once", "KIP-595", [(Release::FIRST, Release::new(4, 0, 0))]),
        /// It first asks whether it would be elected, and stays in its epoch.
        AsksFirst("asks-first", "KIP-996", [(Release::new(4, 0, 0), Release::NEXT)]),
    }
}

impl PreVote {
    /// Whether it asks before it stands.
    pub fn asks_first(self) -> bool {
        self == PreVote::AsksFirst
    }

    /// How far apart two voters can be that lose their leader at the same moment. Threads are never in step. Who asks first has
    /// a connection when it stands, and gets ahead of the other; who stands at once has to connect, and does not.
    pub fn spread(self) -> Option<Micros> {
        (self == PreVote::AsksFirst).then_some(Micros::from_millis(25))
    }

    /// Whether a leader that has resigned keeps its election timeout when it hears of a newer epoch, instead of drawing a new one.
    pub(crate) fn resigned_keeps_timeout(self) -> bool {
        self == PreVote::AsksFirst
    }

    /// Whether a voter that follows still remembers for whom it has voted in this epoch, also on its disk.
    pub fn follower_keeps_vote(self) -> bool {
        self == PreVote::AsksFirst
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn voters_ask_first_from_4_0_on() {
        for (release, asks) in [(Release::new(3, 9, 2), false), (Release::new(4, 0, 0), true)] {
            assert_eq!(PreVote::of(release).asks_first(), asks);
        }
    }
}
