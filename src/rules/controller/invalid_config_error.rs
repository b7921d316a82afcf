//! An admin client throws a different exception for each error code, so an application that handles an invalid setting
//! depends on the code.

use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// Which error a topic setting gets whose value is null, or with ZooKeeper is changed to an invalid value.
    InvalidConfigError("invalid-config-error", Administering) {
        /// The error is INVALID_REQUEST.
        InvalidRequest("invalid-request", "before 3.3", [(Release::FIRST, Release::new(3, 3, 0))]),
        /// The error is INVALID_CONFIG.
        InvalidConfig("invalid-config", "Kafka 3.3", [(Release::new(3, 3, 0), Release::NEXT)]),
    }
}

impl InvalidConfigError {
    /// Returns the error for such a value.
    pub fn error(self) -> ErrorCode {
        match self {
            InvalidConfigError::InvalidRequest => ErrorCode::INVALID_REQUEST,
            InvalidConfigError::InvalidConfig => ErrorCode::INVALID_CONFIG,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn an_invalid_value_has_its_own_error_from_3_3_on() {
        for (release, expected) in [
            (Release::new(3, 2, 3), ErrorCode::INVALID_REQUEST),
            (Release::new(3, 3, 0), ErrorCode::INVALID_CONFIG),
        ] {
            assert_eq!(InvalidConfigError::of(release).error(), expected, "{release}");
        }
    }
}
