//! The broker settings for quotas (`QuotaConfig`).

use super::ConfigError;
use super::values::{Values, settings};
use crate::common::client_quota::Limits;
use crate::time::Micros;

/// The samples over which a quota measures a rate.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct QuotaWindow {
    /// The number of samples, such as `quota.window.num`. It is at least 1.
    pub samples: u32,
    /// The length of one sample, such as `quota.window.size.seconds`. It is at least one second.
    pub sample: Micros,
}

impl QuotaWindow {
    /// Creates a window of `samples` samples, each of the length `sample`.
    pub const fn new(samples: u32, sample: Micros) -> QuotaWindow {
        QuotaWindow { samples, sample }
    }
}

/// The settings of a broker's quotas.
#[derive(Clone, PartialEq, Debug)]
pub struct QuotaConfig {
    /// The broker setting `replication.quota.window.num`.
    pub replication_samples: u32,
    /// The broker setting `replication.quota.window.size.seconds`.
    pub replication_sample: Micros,
    /// The broker setting `quota.window.num`.
    pub samples: u32,
    /// The broker setting `quota.window.size.seconds`.
    pub sample: Micros,
    /// `quota.producer.default` (up to 2.8): the `producer_byte_rate` of a client without a dynamic quota.
    pub producer_default: Option<u64>,
    /// `quota.consumer.default` (up to 2.8): the `consumer_byte_rate` of a client without a dynamic quota.
    pub consumer_default: Option<u64>,
}

settings! {
    QUOTA_SETTINGS, fn read(values) -> QuotaConfig {
        replication_samples: number("replication.quota.window.num") else 11,
        replication_sample: span("replication.quota.window.size.seconds") else Micros::from_millis(1000),
        samples: number("quota.window.num") else 11,
        sample: span("quota.window.size.seconds") else Micros::from_millis(1000),
        producer_default: limit("quota.producer.default") else None,
        consumer_default: limit("quota.consumer.default") else None,
        ..
    }
}

impl QuotaConfig {
    /// Reads the quota settings from the settings of a broker.
    pub(super) fn of_broker(values: &Values<'_>) -> Result<QuotaConfig, ConfigError> {
        read(values)
    }

    /// Returns the limits of a client without a dynamic quota. `Long.MAX_VALUE` means that there is no limit.
    pub(crate) fn client_defaults(&self) -> Limits {
        let limit = |default: Option<u64>| default.filter(|limit| *limit < i64::MAX as u64);
        Limits::of_bytes(limit(self.producer_default), limit(self.consumer_default))
    }

    /// Returns the samples over which replication throttles are measured.
    pub fn replication_window(&self) -> QuotaWindow {
        QuotaWindow::new(self.replication_samples, self.replication_sample)
    }

    /// Returns the samples over which client quotas are measured.
    pub fn client_window(&self) -> QuotaWindow {
        QuotaWindow::new(self.samples, self.sample)
    }
}
