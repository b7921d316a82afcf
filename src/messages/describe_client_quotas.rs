//! DescribeClientQuotas (API key 48, KIP-546): an operator lists the quotas of the entities that a filter selects.

use crate::command::OperatorError;
use crate::common::entity::QuotaEntity;
use crate::era::Release;
use std::sync::Arc;

/// The newest DescribeClientQuotas version of each release, from that release on.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 6, 0), 0), (Release::new(2, 8, 0), 1)];

/// The names and the decimal values of the quotas of an entity.
pub type Quotas = Vec<(Arc<str>, Arc<str>)>;

/// A DescribeClientQuotas request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeClientQuotasRequest {
    /// For each entity type of the filter: the type, the `MatchType`, and the name to match.
    pub components: Vec<(Arc<str>, i8, Option<Arc<str>>)>,
    /// Whether entities with further types are left out.
    pub is_strict: bool,
}

/// A DescribeClientQuotas response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DescribeClientQuotasResponse {
    /// The selected entities, or the error of the whole request.
    pub outcome: Result<Vec<(QuotaEntity, Quotas)>, OperatorError>,
}

small!(DescribeClientQuotasRequest DescribeClientQuotasResponse);
admin_response!(DescribeClientQuotasResponse);
