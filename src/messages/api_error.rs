//! The error of one resource in the response to an admin request (`ApiError`).

use crate::error::ErrorCode;

/// An error code with its message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ApiError {
    /// Kafka's error code.
    pub code: ErrorCode,
    /// The error message. If it is `None`, a client shows the default message of the code.
    pub message: Option<String>,
}

impl ApiError {
    /// Creates an error with this code and message.
    pub fn new(code: ErrorCode, message: impl Into<String>) -> ApiError {
        ApiError { code, message: Some(message.into()) }
    }

    /// Returns the error for a DeleteTopics request when `delete.topic.enable` is false.
    pub(crate) fn topic_deletion_disabled() -> ApiError {
        ApiError::new(ErrorCode::TOPIC_DELETION_DISABLED, "Topic deletion is disabled.")
    }
}

impl From<ErrorCode> for ApiError {
    fn from(code: ErrorCode) -> ApiError {
        ApiError { code, message: None }
    }
}
