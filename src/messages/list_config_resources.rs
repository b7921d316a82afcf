//! ListConfigResources (API key 74, KIP-1142): an operator lists the resources that have settings. Before 4.1 the API
//! is ListClientMetricsResources.

use crate::command::OperatorError;
use crate::era::Release;
use std::sync::Arc;

/// The newest ListConfigResources version of each release, from that release on.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(3, 7, 0), 0), (Release::new(4, 1, 0), 1)];

/// A ListConfigResources request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListConfigResourcesRequest {
    /// The codes of the resource types. An empty list asks for all.
    pub types: Vec<i8>,
}

/// A ListConfigResources response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListConfigResourcesResponse {
    /// The type and the name of each resource, or the error of the whole request.
    pub outcome: Result<Vec<(i8, Arc<str>)>, OperatorError>,
}

small!(ListConfigResourcesRequest ListConfigResourcesResponse);
admin_response!(ListConfigResourcesResponse);
