//! Tests the simulated hardware in whole clusters: time, the network, disks and threads.

pub mod addresses;
pub mod determinism;
pub mod disk_faults;
pub mod disk_model;
pub mod disks;
pub mod encoding;
pub mod kernel;
pub mod machines;
pub mod network;
pub mod slow_link;
pub mod tcp;
pub mod threads;
