//! What has happened in a run, as plain data. Checks and explanations read nothing else.

pub(crate) mod audit;
mod check;
mod logs;
mod run;
pub(crate) mod traffic;

pub(crate) use check::Check;
pub(crate) use logs::{Entry, Log, Logs, Place};
pub(crate) use run::{ClusterHistory, Ending, Fault, History, Printed, Recording, ServiceHistory};
