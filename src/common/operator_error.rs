//! The error with which a broker, a controller or an admin tool rejects an operator's command.

use crate::era::Era;
use crate::error::KafkaError;

/// The reason why an operator's command was rejected: Kafka's error code and message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OperatorError {
    /// Kafka's error code.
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

    /// The name of Kafka's error code 73. [`KafkaError`] has no variant for this error, which only admin tools receive.
    pub const TOPIC_DELETION_DISABLED: &'static str = "TOPIC_DELETION_DISABLED";

    /// Returns the error for a DeleteTopics request when `delete.topic.enable` is false.
    ///
    /// Kafka sends TOPIC_DELETION_DISABLED from request version 3 on, and always in KRaft mode. For older versions it
    /// sends INVALID_REQUEST. The returned value holds the older code and its message, but [`OperatorError::name`]
    /// reports the newer name.
    pub(crate) fn topic_deletion_disabled() -> OperatorError {
        OperatorError::new(KafkaError::InvalidRequest, "Topic deletion is disabled.")
    }

    /// Returns Kafka's name for the error in a release.
    pub fn name(&self, era: &Era) -> &'static str {
        self.own_name().unwrap_or_else(|| self.error.name(era))
    }

    /// The name of the error in the newest release.
    pub fn newest_name(&self) -> &'static str {
        self.own_name().unwrap_or_else(|| self.error.newest_name())
    }

    fn own_name(&self) -> Option<&'static str> {
        (*self == OperatorError::topic_deletion_disabled()).then_some(OperatorError::TOPIC_DELETION_DISABLED)
    }
}

/// Returns an `Err` that rejects an operator's command with this code and message.
pub(crate) fn refuse<T>(error: KafkaError, message: impl Into<String>) -> Result<T, OperatorError> {
    Err(OperatorError::new(error, message))
}
