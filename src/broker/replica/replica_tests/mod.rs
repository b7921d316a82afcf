//! Tests of a single leader as seen by its followers, its clients and the controller, in several releases.

mod bench;
mod deleting;
mod isolation;
mod isr;
mod reading;
mod real_clients;
mod sessions;
mod writing;
