//! A disk error fails a log directory. Depending on the release, the broker halts, or continues with its other
//! directories. If it halts, clients see either an error code or only a disconnect.

use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// What a broker does when a log directory fails.
    LogDirectoryFailure("log-directory-failure", Storing) {
        /// When any log directory fails, the broker halts at once, without responding to requests.
        HaltsAtOnce("halts-at-once", "before KIP-112", [(Release::FIRST, Release::new(1, 0, 0))]),
        /// The broker responds with KAFKA_STORAGE_ERROR to the requests in progress, and takes the directory's replicas
        /// offline. It halts only if it has no other log directory.
        AnswersFirst("answers-first", "KIP-112", [(Release::new(1, 0, 0), Release::NEXT)]),
    }
}

impl LogDirectoryFailure {
    /// Returns whether a broker continues with its other log directories after one has failed.
    pub fn continues(self) -> bool {
        self == LogDirectoryFailure::AnswersFirst
    }

    /// Returns the error for a request that hit a log directory failure, or `None` if the broker halts without
    /// responding.
    pub fn answer(self) -> Option<ErrorCode> {
        match self {
            LogDirectoryFailure::HaltsAtOnce => None,
            LogDirectoryFailure::AnswersFirst => Some(ErrorCode::KAFKA_STORAGE_ERROR),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_broker_returns_a_storage_error_from_1_0() {
        assert_eq!(LogDirectoryFailure::of(Release::new_0(11, 0, 3)).answer(), None);
        assert_eq!(
            LogDirectoryFailure::of(Release::new(1, 0, 0)).answer(),
            Some(ErrorCode::KAFKA_STORAGE_ERROR)
        );
    }
}
