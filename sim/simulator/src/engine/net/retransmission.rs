//! Linux's timer for TCP retransmissions, with its default settings. The times were measured on Linux 7.3.
//!
//! | segment | is sent again at these seconds | the connection fails at |
//! |---|---|---|
//! | data | 0.2, 0.4, 0.8, 1.7, 3.3, 6.7, 13.4, 26.7, 53.5, 107, 213, and then every 121 | 938 s |
//! | data of a closed socket | the same, up to 53.5 | 107 s |
//! | SYN | 1, 2, 3, 4, 5, 7, 11, 19, 35 and 68 | 134 s |

use kafka::time::{Micros, Time};

/// `TCP_RTO_MIN`, and the 8 ms by which the kernel's timer is late.
const SHORTEST_TIMEOUT: Micros = Micros::from_millis(208);

/// `TCP_RTO_MAX`, and the second by which such a long timer is late.
pub const LONGEST_TIMEOUT: Micros = Micros::from_millis(121_000);

/// The first timer that expires this long after the first transmission ends the connection (`tcp_retries2`).
const LIMIT_OF_OPEN_SOCKET: Micros = Micros::from_millis(924_600);

/// The same for a socket that its process has closed (`tcp_orphan_retries`).
const LIMIT_OF_CLOSED_SOCKET: Micros = Micros::from_millis(102_200);

/// The first timeout of a SYN: a second, rounded up by the kernel's timer wheel.
const SYN_TIMEOUT: Micros = Micros::from_millis(1_024);

/// A SYN is repeated this often before its timeout begins to double (`tcp_syn_linear_timeouts`, and one more).
const LINEAR_SYN_TIMEOUTS: u64 = 5;

/// The time after which `connect` fails: the linear timeouts, and six that double (`tcp_syn_retries`).
pub const SYSTEM_CONNECT_TIMEOUT: Micros = Micros(SYN_TIMEOUT.0 * (LINEAR_SYN_TIMEOUTS + 126));

/// What a timer retransmits.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Segment {
    /// A SYN, or the answer to one.
    Handshake,
    /// Data or a FIN.
    Data,
}

/// The timer of a segment that has not been acknowledged.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Retransmission {
    /// What is retransmitted.
    pub segment: Segment,
    /// The time of the first transmission.
    pub since: Time,
    /// The time at which the timer expires next.
    pub due: Time,
    /// Whether the receiver has the segment, so that only the acknowledgement is missing.
    pub has_arrived: bool,
}

impl Retransmission {
    /// Starts the timer of a segment that is first sent at `now`.
    pub fn start(segment: Segment, now: Time, round_trip: Micros) -> Retransmission {
        let timeout = match segment {
            Segment::Handshake => SYN_TIMEOUT,
            Segment::Data => SHORTEST_TIMEOUT + round_trip,
        };
        Retransmission { segment, since: now, due: now + timeout, has_arrived: false }
    }

    /// Returns the timer after a retransmission that has not been acknowledged either.
    #[must_use]
    pub fn backed_off(self) -> Retransmission {
        let waited = self.due.since(self.since);
        let timeout = match self.segment {
            Segment::Handshake => {
                // 1, 1, 1, 1, 1, 2, 4, 8: each doubled timeout is 3 less than the sum of those before it.
                let doubled = waited.0.saturating_sub((LINEAR_SYN_TIMEOUTS - 2) * SYN_TIMEOUT.0);
                Micros(doubled).max(SYN_TIMEOUT)
            }
            // The first retransmission is a tail loss probe, so each timeout equals the sum of those before it.
            Segment::Data => waited.min(LONGEST_TIMEOUT),
        };
        Retransmission { due: self.due + timeout, ..self }
    }

    /// Returns the timer as it is at `now`, if no retransmission has been acknowledged until then.
    #[must_use]
    pub fn at(mut self, now: Time) -> Retransmission {
        while self.due <= now {
            self = self.backed_off();
        }
        self
    }

    /// Returns whether the kernel gives up at [`Self::due`], and sends nothing more.
    pub fn gives_up(self, is_socket_closed: bool) -> bool {
        let limit = match self.segment {
            Segment::Handshake => SYSTEM_CONNECT_TIMEOUT,
            Segment::Data if is_socket_closed => LIMIT_OF_CLOSED_SOCKET,
            Segment::Data => LIMIT_OF_OPEN_SOCKET,
        };
        self.due.since(self.since) >= limit
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Asserts the times of all retransmissions and of the end, in milliseconds, within 5 %.
    fn assert_times(segment: Segment, is_socket_closed: bool, measured: &[u64]) {
        let mut timer = Retransmission::start(segment, Time::ZERO, Micros(500));
        let mut times = vec![timer.due.millis()];
        while !timer.gives_up(is_socket_closed) {
            timer = timer.backed_off();
            times.push(timer.due.millis());
        }
        assert_eq!(times.len(), measured.len(), "{times:?}");
        for (time, measured) in times.iter().zip(measured) {
            assert!(time.abs_diff(*measured) * 20 <= *measured, "{time} is not {measured}: {times:?}");
        }
    }

    const DATA: [u64; 17] = [
        200, 400, 800, 1_700, 3_300, 6_700, 13_400, 26_700, 53_500, 107_000, 213_000, 334_000, 455_000,
        576_000, 697_000, 818_000, 938_000,
    ];

    #[test]
    fn data_is_retransmitted_at_the_measured_times() {
        assert_times(Segment::Data, false, &DATA);
    }

    #[test]
    fn a_closed_socket_sends_for_the_last_time_after_54_seconds() {
        assert_times(Segment::Data, true, &DATA[..10]);
    }

    #[test]
    fn a_syn_is_repeated_at_the_measured_times() {
        let seconds = [1, 2, 3, 4, 5, 7, 11, 19, 35, 68, 134];
        assert_times(Segment::Handshake, false, &seconds.map(|second| second * 1_000));
    }
}
