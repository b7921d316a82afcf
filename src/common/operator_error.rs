//! The error with which a broker, a controller or an admin tool rejects an operator's command.

use crate::era::Era;
use crate::error::ErrorCode;
use crate::messages::api_error::ApiError;

/// The reason why an operator's command was rejected: Kafka's error code and message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OperatorError {
    /// Kafka's error code.
    pub error: ErrorCode,
    /// The error message. Each simulated run is identified by a hash that covers the KRaft controller's responses, so
    /// rewording one of the controller's messages changes that hash.
    pub message: String,
}

impl OperatorError {
    /// Creates an error with this code and message.
    pub fn new(error: ErrorCode, message: impl Into<String>) -> OperatorError {
        OperatorError { error, message: message.into() }
    }

    /// Returns Kafka's name for the error in a release.
    pub fn name(&self, era: &Era) -> &'static str {
        self.error.name(era)
    }

    /// Returns the name of the error in the newest release.
    pub fn newest_name(&self) -> &'static str {
        self.error.newest_name()
    }
}

impl From<ApiError> for OperatorError {
    fn from(error: ApiError) -> OperatorError {
        OperatorError::new(error.code, error.message.unwrap_or_default())
    }
}

impl From<OperatorError> for ApiError {
    fn from(error: OperatorError) -> ApiError {
        ApiError::new(error.error, error.message)
    }
}

/// Returns an `Err` that rejects an operator's command with this code and message.
pub(crate) fn refuse<T>(error: ErrorCode, message: impl Into<String>) -> Result<T, OperatorError> {
    Err(OperatorError::new(error, message))
}
