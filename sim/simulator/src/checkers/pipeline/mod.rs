//! Passes each event to the observation, the accounts and the properties, in that order.

mod admin_requests;
mod anomaly_reasons;
mod checkers;
mod deliveries;
mod event;
mod exchanges;
mod external;
mod finish;
mod group_change;
pub mod judged;
pub mod not_judged;
mod quorum_change;
mod rebuilds;
mod replica_change;
mod share_groups;
mod shares;
pub(crate) mod state;
mod steps;
mod stored_logs;
