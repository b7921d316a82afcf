//! UpdateFeatures (API key 57, KIP-584): an operator wants another level of a feature. Any broker takes it, and hands it on to the
//! active controller.
//!
//! Left out: several features at once, and only asking whether it could be.

use crate::command::OperatorError;
use crate::era::Release;
use std::sync::Arc;

/// First release and newest version, ascending.
pub const VERSIONS: &[(Release, i16)] =
    &[(Release::new(2, 7, 0), 0), (Release::new(3, 3, 0), 1), (Release::new(4, 0, 0), 2)];

/// Which way a level may go (`FeatureUpdate.UpgradeType`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum UpgradeType {
    /// Only up.
    Upgrade,
    /// Down, if nothing is lost.
    SafeDowngrade,
    /// Down, whatever is lost.
    UnsafeDowngrade,
}

/// An UpdateFeatures request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UpdateFeaturesRequest {
    /// The feature.
    pub feature: Arc<str>,
    /// Its level; 0 is "off".
    pub level: i16,
    /// Which way it may go.
    pub upgrade_type: UpgradeType,
}

/// An UpdateFeatures response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UpdateFeaturesResponse {
    /// Whether it is done, or why not.
    pub outcome: Result<(), OperatorError>,
}

impl UpdateFeaturesRequest {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        32 + self.feature.len() as u64
    }
}

impl UpdateFeaturesResponse {
    /// About how many bytes.
    pub fn wire_size(&self) -> u64 {
        48
    }
}

same_in_all_versions!(UpdateFeaturesRequest);
admin_response!(UpdateFeaturesResponse);
