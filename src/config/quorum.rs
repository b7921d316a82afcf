//! The `controller.quorum.*` timeouts of one broker or controller (`QuorumConfig`).

use super::ConfigError;
use super::values::{Values, settings};
use crate::common::QuorumConfig;
use crate::time::Micros;

/// The `controller.quorum.*` timeouts that are set explicitly on one node. The timeouts that are not set come from the
/// cluster's [`QuorumConfig`].
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct QuorumTimeouts {
    election: Option<Micros>,
    fetch: Option<Micros>,
    election_backoff_max: Option<Micros>,
    append_linger: Option<Micros>,
    request: Option<Micros>,
    retry_backoff: Option<Micros>,
}

settings! {
    QUORUM_SETTINGS, fn read(values) -> QuorumTimeouts {
        election: span_if_known("controller.quorum.election.timeout.ms") else None,
        fetch: span_if_known("controller.quorum.fetch.timeout.ms") else None,
        election_backoff_max: span_if_known("controller.quorum.election.backoff.max.ms") else None,
        append_linger: span_if_known("controller.quorum.append.linger.ms") else None,
        request: span_if_known("controller.quorum.request.timeout.ms") else None,
        retry_backoff: span_if_known("controller.quorum.retry.backoff.ms") else None,
        ..
    }
}

impl QuorumTimeouts {
    /// Reads the quorum timeouts from the settings of a broker or controller.
    pub(super) fn of_broker(values: &Values<'_>) -> Result<QuorumTimeouts, ConfigError> {
        let timeouts = read(&values.without_defaults())?;
        for (name, timeout) in [
            ("controller.quorum.election.timeout.ms", timeouts.election),
            ("controller.quorum.fetch.timeout.ms", timeouts.fetch),
            ("controller.quorum.request.timeout.ms", timeouts.request),
        ] {
            if timeout == Some(Micros::ZERO) {
                let expected = "a timeout of at least 1 ms, because a quorum cannot work with 0";
                return Err(values.not_simulated(name, expected));
            }
        }
        Ok(timeouts)
    }

    /// Returns a copy of the quorum settings `quorum`, overridden by the timeouts that are set explicitly on this node.
    pub(crate) fn applied_to(&self, quorum: &QuorumConfig) -> QuorumConfig {
        QuorumConfig {
            election_timeout: self.election.unwrap_or(quorum.election_timeout),
            fetch_timeout: self.fetch.unwrap_or(quorum.fetch_timeout),
            election_backoff_max: self.election_backoff_max.unwrap_or(quorum.election_backoff_max),
            append_linger: self.append_linger.unwrap_or(quorum.append_linger),
            request_timeout: self.request.unwrap_or(quorum.request_timeout),
            retry_backoff: self.retry_backoff.unwrap_or(quorum.retry_backoff),
            ..quorum.clone()
        }
    }
}
