//! Which timestamp type a group's coordinator gives its own records.
//!
//! Only the log may mark a record with LogAppendTime. It refuses records that come with that mark.

use crate::era::Release;

rule! {
    /// Which timestamp type a group's coordinator gives its own records.
    CoordinatorTimestamps("coordinator-timestamps", Coordinators) {
        /// That of `__consumer_offsets`. With LogAppendTime no group becomes stable, and nobody can commit.
        OfTheTopic("of-the-topic", "before KAFKA-4861", [(Release::FIRST, Release::new_0(10, 2, 1))]),
        /// CreateTime, as a producer does.
        CreateTime("create-time", "KAFKA-4861", [(Release::new_0(10, 2, 1), Release::NEXT)]),
    }
}

impl CoordinatorTimestamps {
    /// Whether the log refuses them, given whether the topic has LogAppendTime.
    pub fn are_refused(self, log_append_time: bool) -> bool {
        log_append_time && self == CoordinatorTimestamps::OfTheTopic
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in
            [(Release::new_0(10, 2, 0), [true, false]), (Release::new_0(10, 2, 1), [false, false])]
        {
            let rule = CoordinatorTimestamps::of(release);
            assert_eq!([true, false].map(|appended| rule.are_refused(appended)), expected, "{release}");
        }
    }
}
