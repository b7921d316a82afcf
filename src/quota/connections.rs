//! The rate of new connections, which `max.connection.creation.rate` limits (`ConnectionQuotas`).

use super::Rate;
use crate::config::QuotaWindow;
use crate::rules::broker::rate_samples::RateSamples;
use crate::time::{Micros, Time};

/// The rate at which a broker accepts connections. It is measured like a client quota, so a broker that has been idle
/// accepts the connections of ten seconds at once.
#[derive(Clone, Debug)]
pub struct ConnectionRate {
    window: QuotaWindow,
    rule: RateSamples,
    rate: Rate,
}

impl ConnectionRate {
    pub(crate) fn new(window: QuotaWindow, rule: RateSamples) -> ConnectionRate {
        ConnectionRate { window, rule, rate: Rate::new(window, rule) }
    }

    /// Returns the rate of a restarted broker, which has seen no connection.
    #[must_use]
    pub fn restarted(&self) -> ConnectionRate {
        ConnectionRate::new(self.window, self.rule)
    }

    /// Records a new connection, and returns how long the acceptor must wait to keep to `limit` connections per second.
    /// The wait is at most `quota.window.size.seconds`.
    pub fn record(&mut self, limit: u32, now: Time) -> Micros {
        self.rate.record(1, now);
        match limit {
            0 => self.window.sample,
            _ => self.rate.throttle_time(limit.into(), now).min(self.window.sample),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_of_ten_seconds_is_accepted_and_no_wait_exceeds_one_sample() {
        let window = QuotaWindow::new(11, Micros::from_millis(1000));
        let mut rate = ConnectionRate::new(window, RateSamples::ExpireByStart);
        let waits: Vec<u64> = (0..23).map(|_| rate.record(2, Time::ZERO).millis()).collect();
        assert_eq!((&waits[..20], &waits[20..]), (&[0; 20][..], &[500, 1000, 1000][..]));
    }
}
