//! Tests the metrics.

pub mod histogram;
pub mod load;
pub mod meter;
pub mod quorum;
pub mod sampled;
