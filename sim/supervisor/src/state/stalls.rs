//! Makes threads and groups late. Computation takes no virtual time, so without this no program would ever be slow.

use crate::Time;
use crate::state::random::Random;

const MILLISECOND: Time = 1000;
const SECOND: Time = 1_000_000;

/// How late a thread may wake, each with the number of waits among which one is that late.
const THREAD_DELAYS: [(Time, u64); 4] =
    [(3 * SECOND, 100_000), (200 * MILLISECOND, 2_000), (5 * MILLISECOND, 50), (200, 8)];

/// The shortest stall that is reported.
pub const NOTABLE: Time = 500 * MILLISECOND;

/// The time between two stalls of a group is up to this long.
const GROUP_INTERVAL: Time = 120 * SECOND;

/// A thread whose short waits keep timing out wakes only at multiples of this time. Some programs poll a thousand
/// times a second, which would take most of the time of a run.
const SLACK: Time = 25 * MILLISECOND;

/// The number of timeouts in a row from which a thread gets [`SLACK`].
const TIMEOUTS_BEFORE_SLACK: u32 = 3;

/// Returns how late a thread wakes from its next wait.
pub fn thread_delay(random: &mut Random) -> Time {
    let draw = random.word();
    match THREAD_DELAYS.iter().find(|(_, one_in)| draw < u64::MAX / one_in) {
        Some((most, _)) => random.below(*most),
        None => 0,
    }
}

/// Returns for how long a thread that can run lets others go first: mostly for a few calls, and rarely for hundreds.
pub fn handicap(random: &mut Random) -> Time {
    let bound = 4 << random.below(8);
    random.below(bound)
}

/// Returns when a wait from `now` to `deadline` ends, if the thread's last `timeouts` waits have timed out.
pub fn with_slack(now: Time, deadline: Time, timeouts: u32) -> Time {
    if timeouts >= TIMEOUTS_BEFORE_SLACK && deadline - now < SLACK {
        deadline.next_multiple_of(SLACK)
    } else {
        deadline
    }
}

/// Returns when an `epoll_wait` times out. As in Linux, it is late by a thousandth, and by at most 100 ms.
/// Kafka's Java clients wait for `request.timeout.ms`, and wait again unless more than that has passed.
pub fn end_of_epoll(now: Time, deadline: Time) -> Time {
    let seconds = deadline.saturating_sub(now) / SECOND;
    deadline.saturating_add(seconds.min(100) * MILLISECOND)
}

/// Returns the time until the next stall of a group.
pub fn group_interval(random: &mut Random) -> Time {
    SECOND + random.below(GROUP_INTERVAL)
}

/// Returns how long a group stalls, as in a pause of its garbage collector.
pub fn group_stall(random: &mut Random) -> Time {
    let most = if random.below(8) == 0 { 8 * SECOND } else { SECOND };
    random.below(most)
}

/// Returns how long a thread that computes without a system call is kept from running after its `interruptions`. At
/// first that is about as long as it has run, so that a long computation takes its real time.
pub fn suspension(interruptions: u32) -> Time {
    ((20 * MILLISECOND) << (interruptions.saturating_sub(250) / 100).min(6)).min(SECOND)
}
