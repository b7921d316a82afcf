//! What is tested: the cluster, the user's command, its input, and what is expected of it.

pub(crate) mod hosts;
pub(crate) mod names;
mod service;
mod setup;
mod stall;
mod strictness;
pub(crate) mod system;

#[cfg(test)]
pub(crate) use service::Role;
pub(crate) use service::{Quotas, ServicePlan, WrittenFaults};
pub(crate) use setup::{Setup, brokers_of, date_of, strictness_of, with_service};
pub(super) use stall::longest_stall;
pub(crate) use strictness::{RemarkKind, Strictness};

use crate::gateway::authentication::Security;
use crate::host::{Clock, Date, Warn};
use std::sync::Arc;
use system::System;

/// What all runs of one `trial test` have in common.
pub(crate) struct TestPlan {
    /// The cluster. Its scenario has the `service` step from which `service` was read.
    pub setup: Setup,
    pub security: Security,
    pub service: ServicePlan,
    pub system: Arc<System>,
    pub clock: Clock,
    /// The date at which a run in virtual time begins.
    pub date: Date,
    /// Whether connections to servers outside the run are refused.
    pub is_isolated: bool,
    /// Prints a warning that cannot wait for the end of a run.
    pub warn: Warn,
    /// The resident memory of this process, in bytes, from which clusters refuse new records.
    pub memory: u64,
}
