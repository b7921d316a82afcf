//! Tests the generators of random plans, and the search over them.

pub mod base_cluster;
pub mod draw;
pub mod figures;
pub mod groups;
pub mod guided;
pub mod part;
pub mod profile;
pub mod progress;
pub mod transactions;
pub mod transforms;
pub mod trial;
