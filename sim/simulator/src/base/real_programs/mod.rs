//! The types in which the harness and the simulated cluster speak of real programs.
//!
//! The programs run outside the simulation, but a fault that hits one is a step, and a replay repeats it without the
//! program. So the simulator must know these types. None of them refers to the simulated cluster, which lets the
//! harness use them with any cluster.

pub mod client_timeouts;
pub mod incident;
pub mod instance;
pub mod log_change;
pub mod system;
