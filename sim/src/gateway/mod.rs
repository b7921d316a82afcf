//! The protocols between a host's bytes and a cluster: the brokers' frames with TLS and SASL, and the control API.
//!
//! This part does no I/O of its own, so the same code serves real time and virtual time.

mod brokers;
mod connection;
pub(crate) mod control;
mod message;
mod ports;
mod router;
pub(crate) mod security;

pub(crate) use message::Message;
pub(crate) use ports::{Addresses, Listen};
pub(crate) use router::Gateway;
