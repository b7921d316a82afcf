//! What `poll` does while the consumer waits for the next generation of its group.

use crate::era::Release;
use crate::time::Time;

rule! {
    /// What `poll` does while the consumer waits for the next generation of its group.
    PollWhileJoining("poll-while-joining", Members) {
        /// It only waits for the group, and returns nothing.
        JoinsFirst("joins-first", "before KAFKA-8421", [(Release::FIRST, Release::new(2, 5, 0))]),
        /// It returns the records that arrive meanwhile. Between two checks it waits until the next heartbeat is due. Since
        /// no heartbeat is sent, one is soon due all the time, and `poll` does not wait at all.
        UntilHeartbeat("until-heartbeat", "KAFKA-8421", [(Release::new(2, 5, 0), Release::new(2, 6, 1))]),
        /// It returns the records that arrive meanwhile, and waits for the next response.
        UntilAnswer("until-answer", "KAFKA-10134", [(Release::new(2, 6, 1), Release::NEXT)]),
    }
}

impl PollWhileJoining {
    /// Whether it returns what its consumer still reads. It waits for a coordinator that it does not know, and looks at records
    /// when all of its time is over. (For 2.5.0 see rule `poll-without-coordinator`.)
    pub fn returns_records(self, knows_coordinator: bool, is_over: bool) -> bool {
        match self {
            PollWhileJoining::JoinsFirst => false,
            PollWhileJoining::UntilHeartbeat | PollWhileJoining::UntilAnswer => knows_coordinator || is_over,
        }
    }

    /// When it looks again if nothing comes (`timeToNextHeartbeat`). `heartbeat_at`: when the next heartbeat is due, or has
    /// been.
    pub fn looks_again(self, heartbeat_at: Time) -> Time {
        match self {
            PollWhileJoining::UntilHeartbeat => heartbeat_at,
            PollWhileJoining::JoinsFirst | PollWhileJoining::UntilAnswer => Time::NEVER,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let moments = [(false, false), (false, true), (true, false)];
        for (rule, returns, again) in [
            (PollWhileJoining::JoinsFirst, [false, false, false], Time::NEVER),
            (PollWhileJoining::UntilHeartbeat, [false, true, true], Time(7)),
            (PollWhileJoining::UntilAnswer, [false, true, true], Time::NEVER),
        ] {
            assert_eq!(moments.map(|(knows, over)| rule.returns_records(knows, over)), returns, "{rule}");
            assert_eq!(rule.looks_again(Time(7)), again, "{rule}");
        }
    }
}
