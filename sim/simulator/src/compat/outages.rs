//! The released module `trial::outages`.

pub use crate::observers::outages::{Outage, Outages, Unread};
