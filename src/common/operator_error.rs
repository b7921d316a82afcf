//! The error with which a broker, a controller or an admin tool rejects an operator's command.

use crate::era::Era;
use crate::error::KafkaError;

/// The reason why an operator's command was rejected: Kafka's error code and message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OperatorError {
    /// Kafka's error code, or the closest one that [`KafkaError`] has. [`OperatorError::name`] names the exact code.
    pub error: KafkaError,
    /// The error message. Each simulated run is identified by a hash that covers the KRaft controller's responses, so
    /// rewording one of the controller's messages changes that hash.
    pub message: String,
}

impl OperatorError {
    /// Creates an error with this code and message.
    pub fn new(error: KafkaError, message: impl Into<String>) -> OperatorError {
        OperatorError { error, message: message.into() }
    }

    /// Returns Kafka's name for the error in a release.
    pub fn name(&self, era: &Era) -> &'static str {
        self.code().name(era)
    }

    /// Returns the name of the error in the newest release.
    pub fn newest_name(&self) -> &'static str {
        self.code().newest_name()
    }
}

/// Returns an `Err` that rejects an operator's command with this code and message.
pub(crate) fn refuse<T>(error: KafkaError, message: impl Into<String>) -> Result<T, OperatorError> {
    Err(OperatorError::new(error, message))
}
