//! A second implementation of the property checks, which evaluates everything from scratch. Tests compare it with the
//! incremental checkers.

pub mod full;
pub(crate) mod full_clients;
pub(crate) mod full_mechanisms;
pub(crate) mod full_quorum;
pub(crate) mod full_states;
pub(crate) mod incremental;
