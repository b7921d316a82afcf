//! An atomic change must fit into one batch of the metadata log, and a single admin request can exceed that limit.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::messages::ApiKey;

/// The maximum number of records in one batch of the metadata log (`MAX_RECORDS_PER_USER_OP`).
pub const MAX_RECORDS: usize = 10_000;

rule! {
    /// What the KRaft controller does with a change of more than 10,000 records, which does not fit into one batch.
    OversizedChange("oversized-change", Electing) {
        /// The controller treats an oversized change as an internal error: it resigns, and returns
        /// UNKNOWN_SERVER_ERROR. If the client retries, the next controller resigns too.
        Resigns("resigns", "before KAFKA-14996", [(Release::FIRST, Release::new(3, 5, 0))]),
        /// The controller rejects a metadata change of over 10,000 records with POLICY_VIOLATION.
        Refuses("refuses", "KAFKA-14996", [(Release::new(3, 5, 0), Release::NEXT)]),
    }
}

impl OversizedChange {
    /// Returns whether the KRaft controller's limit of 10,000 metadata records for one change applies to a request of
    /// type `api`. The limit never applies to requests from brokers. It applies to ElectLeaders only from Kafka 3.5 on.
    pub fn bounds(self, api: ApiKey) -> bool {
        match api {
            ApiKey::CreateTopics
            | ApiKey::DeleteTopics
            | ApiKey::CreatePartitions
            | ApiKey::IncrementalAlterConfigs
            | ApiKey::AlterClientQuotas
            | ApiKey::UpdateFeatures
            | ApiKey::AlterPartitionReassignments => true,
            ApiKey::ElectLeaders => self == OversizedChange::Refuses,
            _ => false,
        }
    }

    /// Returns whether the KRaft controller resigns if a change has too many records for one batch of the metadata log.
    pub fn resigns(self) -> bool {
        self == OversizedChange::Resigns
    }

    /// Returns the error code and message with which the KRaft controller rejects a change that has too many records
    /// for one batch.
    pub fn refusal(self) -> (ErrorCode, &'static str) {
        match self {
            OversizedChange::Resigns => (
                ErrorCode::UNKNOWN_SERVER_ERROR,
                "The server experienced an unexpected error when processing the request.",
            ),
            OversizedChange::Refuses => {
                (ErrorCode::POLICY_VIOLATION, "Unable to perform excessively large batch operation.")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn since_3_5_a_change_that_is_too_large_is_refused() {
        for (release, resigns, error) in [
            (Release::new(3, 3, 2), true, ErrorCode::UNKNOWN_SERVER_ERROR),
            (Release::new(3, 4, 1), true, ErrorCode::UNKNOWN_SERVER_ERROR),
            (Release::new(3, 5, 0), false, ErrorCode::POLICY_VIOLATION),
        ] {
            let rule = OversizedChange::of(release);
            assert_eq!((rule.resigns(), rule.refusal().0), (resigns, error), "{release}");
        }
    }

    #[test]
    fn requests_from_brokers_have_no_record_limit() {
        for (api, up_to_3_4, later) in [
            (ApiKey::CreateTopics, true, true),
            (ApiKey::ElectLeaders, false, true),
            (ApiKey::BrokerHeartbeat, false, false),
            (ApiKey::AlterPartition, false, false),
        ] {
            let bounds = [OversizedChange::Resigns, OversizedChange::Refuses].map(|rule| rule.bounds(api));
            assert_eq!(bounds, [up_to_3_4, later], "{api:?}");
        }
    }
}
