//! AlterClientQuotas (API key 49, KIP-546): an operator sets or removes the quotas of users, client ids or IP
//! addresses. Any broker accepts the request. It writes the change to ZooKeeper, or forwards it to the controller.

use super::api_error::ApiError;
use crate::command::OperatorError;
use crate::common::entity::QuotaEntity;
use crate::era::Release;

/// Pairs of a Kafka release and the newest AlterClientQuotas version that it supports. That version also applies to
/// later releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 6, 0), 0), (Release::new(2, 8, 0), 1)];

/// The changes of one entity.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QuotaAlteration {
    /// The clients whose quotas change.
    pub entity: QuotaEntity,
    /// The name of each quota with its decimal value. `None` removes the quota.
    pub settings: Vec<(String, Option<String>)>,
}

/// An AlterClientQuotas request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlterClientQuotasRequest {
    /// The changes of each entity.
    pub entries: Vec<QuotaAlteration>,
    /// Whether the changes are only validated.
    pub validate_only: bool,
}

/// An AlterClientQuotas response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AlterClientQuotasResponse {
    /// The error of each entry, in request order, or the error of the whole request.
    pub outcome: Result<Vec<Option<ApiError>>, OperatorError>,
}

impl super::Message for AlterClientQuotasRequest {
    fn wire_size(&self) -> u64 {
        16 + self.entries.iter().map(|entry| 32 + 32 * entry.settings.len() as u64).sum::<u64>()
    }
}

impl super::Message for AlterClientQuotasResponse {
    fn wire_size(&self) -> u64 {
        48
    }
}

admin_response!(AlterClientQuotasResponse);
