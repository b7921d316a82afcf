//! A second implementation of the properties that recomputes them from scratch. Tests compare it with the checkers.

pub mod full;
pub(in crate::checkers) mod full_clients;
pub(in crate::checkers) mod full_mechanisms;
pub(in crate::checkers) mod full_quorum;
pub(in crate::checkers) mod full_states;

use super::*;
