//! UpdateFeatures (API key 57, KIP-584): an operator changes the levels of features. Any broker accepts the request and
//! forwards it to the active controller.

use crate::command::OperatorError;
use crate::era::Release;
use crate::error::ErrorCode;
use std::sync::Arc;

/// Pairs of a Kafka release and the newest UpdateFeatures version that it supports. A release that is not listed uses
/// the closest earlier entry.
pub const VERSIONS: &[(Release, i16)] =
    &[(Release::new(2, 7, 0), 0), (Release::new(3, 3, 0), 1), (Release::new(4, 0, 0), 2)];

/// The direction in which a feature level may change (`FeatureUpdate.UpgradeType`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum UpgradeType {
    /// The feature level may only increase.
    Upgrade,
    /// The feature level may decrease if no metadata is lost.
    SafeDowngrade,
    /// The feature level may decrease even if metadata is lost.
    UnsafeDowngrade,
}

/// The new level of one feature.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FeatureUpdate {
    /// The name of the feature.
    pub feature: Arc<str>,
    /// The requested feature level. 0 disables the feature.
    pub level: i16,
    /// Whether the feature update is an upgrade, a safe downgrade or an unsafe downgrade.
    pub upgrade_type: UpgradeType,
}

/// An UpdateFeatures request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UpdateFeaturesRequest {
    /// The new level of each feature.
    pub updates: Vec<FeatureUpdate>,
    /// Whether the updates are only validated.
    pub validate_only: bool,
}

/// An UpdateFeatures response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UpdateFeaturesResponse {
    /// The error of each update, in request order, or the error of the whole request.
    pub outcome: Result<Vec<Option<OperatorError>>, OperatorError>,
    /// Whether one error in `outcome` has prevented all updates.
    pub is_atomic: bool,
}

impl UpdateFeaturesResponse {
    /// Returns the response of a cluster with ZooKeeper, which supports no feature.
    pub(crate) fn without_features(request: &UpdateFeaturesRequest) -> UpdateFeaturesResponse {
        let message =
            "Could not apply finalized feature update because the provided feature is not supported.";
        let error = OperatorError::new(ErrorCode::INVALID_REQUEST, message);
        UpdateFeaturesResponse { outcome: Ok(vec![Some(error); request.updates.len()]), is_atomic: false }
    }
}

impl super::Message for UpdateFeaturesRequest {
    fn wire_size(&self) -> u64 {
        24 + self.updates.iter().map(|update| 8 + update.feature.len() as u64).sum::<u64>()
    }
}

impl super::Message for UpdateFeaturesResponse {
    fn wire_size(&self) -> u64 {
        48
    }
}

impl super::ControllerResponse for UpdateFeaturesResponse {
    fn refused(error: ErrorCode, message: &str) -> Self {
        UpdateFeaturesResponse { outcome: Err(OperatorError::new(error, message)), is_atomic: true }
    }
}
