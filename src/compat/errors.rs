//! Conversions between the released, closed error types and the open one.
//!
//! A released field of type [`KafkaError`] holds [`ErrorCode::closest`] for a code that the enum lacks. A response
//! keeps the exact code beside the field. An [`OperatorError`] has no place for it, so its message identifies the code.

use crate::command::OperatorError;
use crate::error::{ErrorCode, KafkaError};
use crate::messages::api_error::ApiError;

/// The released messages of the codes that [`KafkaError`] lacks, each by its beginning. The message of any other such
/// code begins with the code's name.
const RELEASED_MESSAGES: [(ErrorCode, &str); 2] = [
    (ErrorCode::TOPIC_DELETION_DISABLED, "Topic deletion is disabled."),
    (ErrorCode::REASSIGNMENT_IN_PROGRESS, "A partition reassignment is in progress for the topic "),
];

impl ErrorCode {
    /// Returns the value for a released field: this code, or else one after which clients retry and refresh their
    /// metadata in the same way.
    #[inline]
    #[doc(hidden)]
    pub fn closest(self) -> KafkaError {
        self.known().unwrap_or_else(|| match (self.is_retriable(), self.refreshes_metadata()) {
            // Kafka itself makes these replacements for older versions of offset commits.
            _ if self == ErrorCode::GROUP_ID_NOT_FOUND || self == ErrorCode::STALE_MEMBER_EPOCH => {
                KafkaError::IllegalGeneration
            }
            (_, true) => KafkaError::UnknownTopicOrPartition,
            (true, false) => KafkaError::RequestTimedOut,
            (false, false) => KafkaError::InvalidRequest,
        })
    }
}

/// The values that a field of the type [`KafkaError`] has for the authorization errors. No code is similar to those,
/// and an application must be able to tell them apart. These four errors otherwise occur only between KRaft nodes.
const AUTHORIZATION_ERRORS: [(ErrorCode, KafkaError); 4] = [
    (ErrorCode::TOPIC_AUTHORIZATION_FAILED, KafkaError::TOPIC_DENIED),
    (ErrorCode::GROUP_AUTHORIZATION_FAILED, KafkaError::GROUP_DENIED),
    (ErrorCode::CLUSTER_AUTHORIZATION_FAILED, KafkaError::CLUSTER_DENIED),
    (ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED, KafkaError::TRANSACTIONAL_ID_DENIED),
];

impl KafkaError {
    pub(crate) const TOPIC_DENIED: KafkaError = KafkaError::SnapshotNotFound;
    pub(crate) const GROUP_DENIED: KafkaError = KafkaError::PositionOutOfRange;
    pub(crate) const CLUSTER_DENIED: KafkaError = KafkaError::InvalidVoterKey;
    pub(crate) const TRANSACTIONAL_ID_DENIED: KafkaError = KafkaError::DuplicateBrokerRegistration;

    /// Returns whether an error that a client has received is an authorization error.
    pub(crate) fn is_denial(self) -> bool {
        AUTHORIZATION_ERRORS.iter().any(|(_, value)| *value == self)
    }

    /// Returns the code of an error that a client has received.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn of_client(self) -> ErrorCode {
        AUTHORIZATION_ERRORS.iter().find(|(_, value)| *value == self).map_or(self.into(), |(code, _)| *code)
    }
}

impl ErrorCode {
    /// Returns the value that stands for this code in a response to a client. [`KafkaError::of_client`] reads it.
    pub(crate) fn for_client(self) -> KafkaError {
        AUTHORIZATION_ERRORS.iter().find(|(code, _)| *code == self).map_or_else(|| self.closest(), |it| it.1)
    }
}

impl OperatorError {
    /// The name of Kafka's error code 73. [`KafkaError`] has no variant for this error, which only admin tools receive.
    pub const TOPIC_DELETION_DISABLED: &'static str = "TOPIC_DELETION_DISABLED";

    /// Converts an error with any code to the released type.
    pub(crate) fn of(ApiError { code, message }: ApiError) -> OperatorError {
        let error = OperatorError::new(code.closest(), message.unwrap_or_default());
        match error.code() == code {
            true => error,
            false => OperatorError::new(error.error, format!("{}: {}", code.newest_name(), error.message)),
        }
    }

    /// Returns Kafka's error code.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn code(&self) -> ErrorCode {
        let released = RELEASED_MESSAGES.iter().find(|(_, start)| self.message.starts_with(start));
        let named = || {
            let (name, _) = self.message.split_once(": ")?;
            ErrorCode::ALL.iter().copied().find(|code| code.newest_name() == name)
        };
        let code = released.map(|(code, _)| *code).or_else(named);
        code.filter(|code| code.closest() == self.error).unwrap_or(self.error.into())
    }
}

impl From<OperatorError> for ApiError {
    fn from(error: OperatorError) -> ApiError {
        ApiError::new(error.code(), error.message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_react_to_the_closest_code_as_to_the_exact_one() {
        for code in ErrorCode::ALL {
            let closest = code.closest();
            assert_eq!(closest.is_retriable(), code.is_retriable(), "{code:?}");
            assert_eq!(closest.refreshes_metadata(), code.refreshes_metadata(), "{code:?}");
        }
        assert_eq!(ErrorCode::UNKNOWN_TOPIC_ID.closest(), KafkaError::UnknownTopicOrPartition);
        assert_eq!(ErrorCode::INCONSISTENT_CLUSTER_ID.closest(), KafkaError::InvalidRequest);
    }

    #[test]
    fn an_operator_error_keeps_every_code() {
        for code in ErrorCode::ALL {
            let error = OperatorError::of(ApiError::new(*code, "No: it failed."));
            assert_eq!((error.code(), error.newest_name()), (*code, code.newest_name()));
            assert_eq!(error.message == "No: it failed.", code.known().is_some(), "{code:?}");
        }
    }

    #[test]
    fn disabled_deletion_has_its_released_fields() {
        let error = OperatorError::of(ApiError::topic_deletion_disabled());
        assert_eq!(error, OperatorError::new(KafkaError::InvalidRequest, "Topic deletion is disabled."));
        assert_eq!(error.newest_name(), OperatorError::TOPIC_DELETION_DISABLED);
        assert_eq!(ApiError::from(error), ApiError::topic_deletion_disabled());
    }
}
