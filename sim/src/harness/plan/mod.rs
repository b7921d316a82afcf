//! What is tested: the cluster, the user's command, its input, and what is expected of it.

mod service;
mod setup;

pub(crate) use service::{Role, ServicePlan};
pub(crate) use setup::{Setup, brokers_of, with_service};

use crate::gateway::security::Security;
use crate::host::Clock;
use std::ffi::OsString;

/// What all runs of one `trial test` have in common.
pub(crate) struct Plan {
    /// The cluster. Its scenario has the `service` step from which `service` was read.
    pub setup: Setup,
    pub security: Security,
    pub service: ServicePlan,
    /// The program and its arguments.
    pub command: Vec<OsString>,
    pub clock: Clock,
    /// The resident memory of this process, in bytes, from which clusters refuse new records.
    pub memory: u64,
}
