//! The measurements behind quotas: the sampled rate that client quotas and replication throttles share, and the
//! throttle times of clients.

mod connections;
mod double;
mod rate;
mod replay;
mod usage;

pub use connections::ConnectionRate;
pub(crate) use rate::Rate;
pub use replay::QuotaReplay;
pub(crate) use usage::{Charge, Throttle, Usage};
