//! The rate measurement that client quotas and replication throttles share.

mod rate;

pub(crate) use rate::Rate;
