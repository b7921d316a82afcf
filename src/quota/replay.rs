//! A single quota that works without a broker, for comparing throttle times with those of Kafka's own classes.

use super::{Charge, Rate, Usage};
use crate::common::client_quota::Limits;
use crate::config::QuotaWindow;
use crate::rules::Rules;
use crate::time::{Micros, Time};

/// A quota in bytes per second, with the same rate measurement as on a broker. The caller supplies sizes and times.
#[derive(Clone, Debug)]
pub struct QuotaReplay {
    limit: u64,
    client: Usage,
    replication: Rate,
}

impl QuotaReplay {
    /// Creates a quota of `limit` bytes per second, of which nothing has been used.
    pub fn new(limit: u64, window: QuotaWindow, rules: &Rules) -> QuotaReplay {
        let replication = Rate::simple(window, rules.rate_samples);
        QuotaReplay { limit, client: Usage::new(window, rules), replication }
    }

    /// Records a Produce request of this size, and returns its throttle time.
    pub fn produce(&mut self, bytes: u32, now: Time) -> Micros {
        self.charge(Charge::Produce { bytes: bytes.into(), has_response: true }, now)
    }

    /// Records a Fetch response of this size, and returns its throttle time.
    pub fn fetch(&mut self, bytes: u32, now: Time) -> Micros {
        self.charge(Charge::Fetch { bytes: bytes.into() }, now)
    }

    /// Returns whether a replication throttle is exceeded. If it is not, records that `bytes` were replicated.
    pub fn replicate(&mut self, bytes: u32, now: Time) -> bool {
        let is_exceeded = self.replication.exceeds(self.limit, now);
        self.replication.record(if is_exceeded { 0 } else { bytes.into() }, now);
        is_exceeded
    }

    fn charge(&mut self, charge: Charge, now: Time) -> Micros {
        let limits = Limits::of_bytes(Some(self.limit), Some(self.limit));
        self.client.charge(charge, limits, now).map_or(Micros::ZERO, |throttle| throttle.time)
    }
}
