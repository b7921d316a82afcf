//! Replays test cases that were recorded from Kafka's quota classes, on the code that simulated brokers use for client
//! quotas and replication throttles.

use super::play::Stopped;
use kafka::broker::QuotaReplay;
use kafka::config::QuotaWindow;
use kafka::era::{Era, Release};
use kafka::rules::broker::quota_response::QuotaResponse;
use kafka::rules::{Rule, Rules};
use kafka::time::{Micros, Time};
use serde::Deserialize;
use std::num::{NonZeroU16, NonZeroU64};

/// One recorded test case: a quota, the bytes that were counted towards it, and Kafka's results.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct QuotaCase {
    pub name: String,
    kind: Kind,
    /// The limit in bytes per second.
    quota: NonZeroU64,
    /// The value of `quota.window.num`.
    samples: NonZeroU16,
    /// The value of `quota.window.size.seconds`.
    sample_seconds: NonZeroU16,
    /// The time in milliseconds, the number of bytes and Kafka's result of each step. The result is a throttle time in
    /// milliseconds. For a replication throttle it is 1 if the throttle was exceeded, and otherwise 0.
    steps: Vec<(u32, u32, u64)>,
}

/// The kind of traffic that a test case counts towards its quota.
#[derive(Copy, Clone, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Kind {
    Produce,
    Fetch,
    Replication,
}

impl QuotaCase {
    /// Replays the test case, up to the first result that differs.
    pub fn play(&self, era: &Era) -> Result<(), Stopped> {
        if self.steps.is_empty() {
            return Err(Stopped::Invalid("`steps` is empty, so there is no result to compare".to_owned()));
        }
        let sample = Micros::from_millis(1000 * i64::from(self.sample_seconds.get()));
        let window = QuotaWindow::new(self.samples.get().into(), sample);
        // In a recorded fetch case, the bytes of a throttled fetch never count, as from Kafka 2.0 on.
        let rules = Rules { quota_response: QuotaResponse::of(Release::new(2, 0, 0)), ..era.rules };
        let mut quota = QuotaReplay::new(self.quota.get(), window, &rules);
        for (number, &(millis, bytes, recorded)) in (1..).zip(&self.steps) {
            let now = Time(u64::from(millis) * 1000);
            let (simulated, what) = match self.kind {
                Kind::Produce => (quota.produce(bytes, now).millis(), "the throttle time in ms"),
                Kind::Fetch => (quota.fetch(bytes, now).millis(), "the throttle time in ms"),
                Kind::Replication => (quota.replicate(bytes, now).into(), "the result (1 if exceeded)"),
            };
            if simulated != recorded {
                return Err(Stopped::Differs(format!(
                    "in step {number} at {millis} ms, {what} is {recorded} in Kafka and {simulated} in Trial"
                )));
            }
        }
        Ok(())
    }
}
