//! Checks the contracts of requests: what a server must answer, given its state when the request arrives.
//!
//! 1. When a request arrives, the property of its API derives demands from the state of the server.
//! 2. When the response leaves, it is compared with those demands.
//!
//! The contracts come from the KIPs and the protocol guide, and share no code with the request handlers. Only requests
//! of simulated clients and brokers are checked, because a contract assumes a well-formed request.

pub mod exchanges;
pub(crate) mod owed_responses;
