//! What a broker in a controlled shutdown does when it reads that another broker leads its partition.
//!
//! The broker serves clients until the controller lets it go. That takes until every other broker has read of the new
//! leaders.

use crate::era::Release;

rule! {
    /// What a broker in a controlled shutdown does when it reads that another broker leads its partition.
    StoppingLeader("stopping-leader", Storing) {
        /// Nothing. It goes on taking records, and those with `acks=1` are lost.
        LeadsOn("leads-on", "before KAFKA-14296", [(Release::FIRST, Release::new(3, 3, 2))]),
        /// It becomes a follower, and sends clients away.
        StepsDown("steps-down", "KAFKA-14296", [(Release::new(3, 3, 2), Release::NEXT)]),
    }
}

impl StoppingLeader {
    /// Whether it ignores that it is to follow.
    pub fn leads_on(self) -> bool {
        self == StoppingLeader::LeadsOn
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(3, 3, 1), true), (Release::new(3, 3, 2), false)] {
            let rule = StoppingLeader::of(release);
            assert_eq!(rule.leads_on(), expected, "{release}");
        }
    }
}
