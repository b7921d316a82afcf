//! The time-outs of the metadata quorum, `controller.quorum.*`, as one broker or controller has them (`QuorumConfig`).

use super::ConfigError;
use super::values::{Values, settings};
use crate::common::QuorumConfig;
use crate::time::Micros;

/// The time-outs that the settings of one node give. For the others the node keeps those of its [`QuorumConfig`].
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
    OF_THE_QUORUM, fn read(values) -> QuorumTimeouts {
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
    /// Reads them from the settings of a broker or controller.
    pub(super) fn of_broker(values: &Values<'_>) -> Result<QuorumTimeouts, ConfigError> {
        let timeouts = read(&values.without_defaults())?;
        for (name, timeout) in [
            ("controller.quorum.election.timeout.ms", timeouts.election),
            ("controller.quorum.fetch.timeout.ms", timeouts.fetch),
            ("controller.quorum.request.timeout.ms", timeouts.request),
        ] {
            if timeout == Some(Micros::ZERO) {
                return Err(values.refuse(name, "at least 1: a quorum cannot work with a time-out of 0"));
            }
        }
        Ok(timeouts)
    }

    /// The settings of a quorum, with these time-outs in the place of its own.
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
