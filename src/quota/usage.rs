//! Measures the bytes and thread time that one client id uses on a broker, and computes the client's throttle time
//! (`ClientQuotaManager`, `ClientRequestQuotaManager`).

use super::Rate;
use crate::common::client_quota::{ClientQuota, Limits};
use crate::config::QuotaWindow;
use crate::rules::Rules;
use crate::rules::broker::quota_response::QuotaResponse;
use crate::time::{Micros, Time};

/// The delay that a request gets because its client is above a quota.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) struct Throttle {
    pub time: Micros,
    /// The quota that causes the longest delay.
    pub quota: ClientQuota,
}

/// The usage that a request adds to the quotas of its client.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Charge {
    /// A Produce request of this size. With `acks=0`, the request is exempt from the request quota.
    Produce { bytes: u64, has_response: bool },
    /// A Fetch response of this size.
    Fetch { bytes: u64 },
    /// A request other than Produce or Fetch, which counts only towards the request quota.
    Other,
}

/// The rates of one client id on one broker.
#[derive(Clone, Debug)]
pub(crate) struct Usage {
    /// The rate for each kind of quota, in the order of [`ClientQuota::ALL`].
    rates: [Rate; 3],
    window: QuotaWindow,
    rule: QuotaResponse,
}

impl Usage {
    pub fn new(window: QuotaWindow, rules: &Rules) -> Usage {
        let rates = std::array::from_fn(|_| Rate::new(window, rules.rate_samples));
        Usage { rates, window, rule: rules.quota_response }
    }

    /// Discards what was recorded for one kind of quota.
    pub fn reset(&mut self, quota: ClientQuota, rules: &Rules) {
        self.rates[quota as usize] = Rate::new(self.window, rules.rate_samples);
    }

    /// Records the time that a request occupies the broker's threads.
    pub fn record_thread_time(&mut self, thread_time: Micros, now: Time) {
        self.record(ClientQuota::Request, signed(thread_time.0), now);
    }

    /// Records a request whose response is ready, and returns its throttle time if the client is above a quota.
    pub fn charge(&mut self, charge: Charge, limits: Limits, now: Time) -> Option<Throttle> {
        let (quota, bytes) = match charge {
            Charge::Produce { bytes, .. } => (ClientQuota::Produce, signed(bytes)),
            Charge::Fetch { bytes } => (ClientQuota::Fetch, signed(bytes)),
            Charge::Other => (ClientQuota::Request, 0),
        };
        let mut for_bytes = Micros::ZERO;
        if charge != Charge::Other {
            self.record(quota, bytes, now);
            for_bytes = self.throttle_time(quota, limits, now);
        }
        let for_requests = match charge {
            Charge::Produce { has_response: false, .. } => Micros::ZERO,
            _ => self.throttle_time(ClientQuota::Request, limits, now).min(self.window.sample),
        };
        let time = self.rule.throttle_time(for_bytes, for_requests);
        if time == Micros::ZERO {
            return None;
        }
        if quota == ClientQuota::Fetch && self.rule.empties_fetches() {
            self.record(quota, -bytes, now);
        }
        Some(Throttle { time, quota: if for_bytes > for_requests { quota } else { ClientQuota::Request } })
    }

    fn record(&mut self, quota: ClientQuota, value: i64, now: Time) {
        self.rates[quota as usize].record(value, now);
    }

    fn throttle_time(&mut self, quota: ClientQuota, limits: Limits, now: Time) -> Micros {
        limits.get(quota).map_or(Micros::ZERO, |limit| self.rates[quota as usize].throttle_time(limit, now))
    }
}

fn signed(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::era::Release;

    /// Returns the throttle time in milliseconds of a request that follows 5 s of thread time.
    fn throttle_after_busy_requests(release: Release, charge: Charge) -> Option<(u64, ClientQuota)> {
        let settings = [("producer_byte_rate", "1000"), ("request_percentage", "10")];
        let mut usage = Usage::new(QuotaWindow::new(11, Micros::from_millis(1000)), &Rules::of(release));
        usage.record_thread_time(Micros::from_millis(5000), Time::ZERO);
        let throttle = usage.charge(charge, Limits::read(settings.into_iter(), release), Time::ZERO)?;
        Some((throttle.time.millis(), throttle.quota))
    }

    #[test]
    fn the_request_quota_delays_by_at_most_one_sample_and_exempts_acks_0() {
        let throttle = |charge| throttle_after_busy_requests(Release::new(3, 9, 0), charge);
        assert_eq!(throttle(Charge::Other), Some((1000, ClientQuota::Request)));
        assert_eq!(throttle(Charge::Produce { bytes: 100, has_response: false }), None);
        assert_eq!(throttle_after_busy_requests(Release::new_0(10, 2, 2), Charge::Other), None);
    }

    #[test]
    fn two_throttle_times_add_up_only_before_2_0() {
        let large = Charge::Produce { bytes: 13_000, has_response: true };
        let throttles = [Release::new(1, 1, 1), Release::new(2, 0, 0)]
            .map(|release| throttle_after_busy_requests(release, large));
        assert_eq!(throttles, [Some((4000, ClientQuota::Produce)), Some((3000, ClientQuota::Produce))]);
    }
}
