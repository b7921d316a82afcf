//! Tests the random plans, and the causes that their failures get.

pub mod load_plans;
pub mod network_plans;
pub mod plan_sweep;
pub mod planted_causes;
