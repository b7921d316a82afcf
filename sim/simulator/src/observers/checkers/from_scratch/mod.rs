//! A second implementation of the property checks, which evaluates everything from scratch. Tests compare it with the
//! incremental checkers.

pub mod full;
pub(in crate::observers::checkers) mod full_clients;
pub(in crate::observers::checkers) mod full_mechanisms;
pub(in crate::observers::checkers) mod full_quorum;
pub(in crate::observers::checkers) mod full_states;
