//! The protocols between a host's bytes and a cluster: the brokers' frames with TLS and SASL, the control API, and the
//! ports of the user's system.
//!
//! This part does no I/O of its own, so the same code serves real time and virtual time.

pub(crate) mod authentication;
mod brokers;
mod connection;
pub(crate) mod control;
pub(crate) mod hosts;
mod http;
mod message;
mod ports;
mod reach;
mod router;
pub(crate) mod system_ports;

pub(crate) use message::{Message, Peer};
pub(crate) use ports::{Addresses, Listen, is_virtual_port_of_cluster};
pub(crate) use reach::{reach_of_broker, reach_over, silence, vacancy};
pub(crate) use router::Gateway;
