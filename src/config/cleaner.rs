//! The settings of a broker's log cleaner (`CleanerConfig`), and the [`Ratio`] type for settings between 0 and 1.

use super::ConfigError;
use super::values::{Values, parse_number, settings};
use crate::ids::BrokerId;
use crate::time::Micros;

/// A setting between 0 and 1, such as `min.cleanable.dirty.ratio`. It is stored in billionths, so that a simulated run
/// uses no floating-point arithmetic.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Ratio(u64);

impl Ratio {
    const ONE: u64 = 1_000_000_000;

    /// Creates a ratio from a percentage.
    pub const fn percent(percent: u64) -> Ratio {
        Ratio(percent * (Ratio::ONE / 100))
    }

    /// Parses a decimal number such as `0.5`, and limits it to the range from 0 to 1.
    pub(super) fn parse(text: &str) -> Option<Ratio> {
        Some(Ratio((text.parse::<f64>().ok()?.clamp(0.0, 1.0) * Ratio::ONE as f64).round() as u64))
    }

    /// Returns whether `part / whole` is greater than this ratio.
    pub fn is_exceeded_by(self, part: u64, whole: u64) -> bool {
        u128::from(part) * u128::from(Ratio::ONE) > u128::from(self.0) * u128::from(whole)
    }

    /// Multiplies `whole` by this ratio, and rounds down.
    pub fn of(self, whole: u64) -> u64 {
        (u128::from(whole) * u128::from(self.0) / u128::from(Ratio::ONE)) as u64
    }
}

/// The settings of a broker's log cleaner.
#[derive(Clone, PartialEq, Debug)]
pub struct CleanerConfig {
    /// The broker setting `log.cleaner.enable`.
    pub enabled: bool,
    /// The broker setting `log.cleaner.threads`.
    pub threads: u32,
    /// `log.cleaner.backoff.ms`: how long the cleaner sleeps when no log needs compaction.
    pub backoff: Micros,
    /// `log.cleaner.dedupe.buffer.size`: the memory in bytes for the offset maps of all cleaner threads.
    pub dedupe_buffer_size: u64,
    /// `log.cleaner.io.buffer.load.factor`: how full an offset map may become.
    pub load_factor: Ratio,
}

settings! {
    CLEANER_SETTINGS, fn read(values) -> CleanerConfig {
        enabled: boolean("log.cleaner.enable") else true,
        threads: number("log.cleaner.threads") else 1,
        backoff: span("log.cleaner.backoff.ms") else Micros::ZERO,
        dedupe_buffer_size: number("log.cleaner.dedupe.buffer.size") else 0,
        load_factor: ratio("log.cleaner.io.buffer.load.factor") else Ratio::percent(90),
        ..
    }
}

impl CleanerConfig {
    /// The size of an entry in the offset map: an MD5 hash and an offset.
    pub const MAP_ENTRY_BYTES: u64 = 24;

    /// The settings in this type that can be changed on a running broker.
    pub(super) const DYNAMIC: [&str; 4] = [
        "log.cleaner.threads",
        "log.cleaner.backoff.ms",
        "log.cleaner.dedupe.buffer.size",
        "log.cleaner.io.buffer.load.factor",
    ];

    /// Returns these static settings with a broker's dynamic settings applied. `setting` looks up a dynamic setting of
    /// one broker, or with `None`, the cluster-wide default. The broker's own value takes precedence.
    pub(crate) fn with_dynamic<'a>(
        &self,
        broker: BrokerId,
        setting: impl Fn(Option<BrokerId>, &str) -> Option<&'a str>,
    ) -> CleanerConfig {
        let [threads, backoff, buffer, load_factor] =
            CleanerConfig::DYNAMIC.map(|name| setting(Some(broker), name).or_else(|| setting(None, name)));
        let backoff = backoff.and_then(parse_number).map(Micros::from_millis);
        CleanerConfig {
            enabled: self.enabled,
            threads: threads.and_then(parse_number).unwrap_or(self.threads),
            backoff: backoff.unwrap_or(self.backoff),
            dedupe_buffer_size: buffer.and_then(parse_number).unwrap_or(self.dedupe_buffer_size),
            load_factor: load_factor.and_then(|text| Ratio::parse(text.trim())).unwrap_or(self.load_factor),
        }
    }

    /// Checks that an enabled cleaner can change to the settings `new` (`LogCleaner.validateReconfiguration`). One
    /// change may at most halve or double the number of threads. The error is Kafka's message.
    pub(crate) fn validate_resize(&self, new: &CleanerConfig) -> Result<(), String> {
        let old = self.threads;
        let requirement = match new.threads {
            _ if !self.enabled || new == self => return Ok(()),
            0 => "should be at least 1".to_owned(),
            new if new < old / 2 => format!("cannot be reduced to less than half the current value {old}"),
            new if new > old.saturating_mul(2) => {
                format!("cannot be increased to more than double the current value {old}")
            }
            _ => return Ok(()),
        };
        Err(format!("Log cleaner threads {requirement}"))
    }

    /// Reads the cleaner's settings from the settings of a broker.
    pub(super) fn of_broker(values: &Values<'_>) -> Result<CleanerConfig, ConfigError> {
        read(values)
    }

    /// Returns the number of keys that the offset map of one cleaner thread can hold.
    pub fn map_capacity(&self) -> usize {
        let bytes = (self.dedupe_buffer_size / u64::from(self.threads.max(1))).min(i32::MAX as u64);
        self.load_factor.of(bytes / CleanerConfig::MAP_ENTRY_BYTES) as usize
    }
}
