//! The ports of the user's system. `relay` passes the bytes between its parts, and `exchanges` tells what it can of
//! them. Behind a port is a program, or what Trial has `served` itself: a `stub` with an answer for each
//! `route`, or a `registry`. `listed` counts the ids in what reaches a stub or a store.

mod exchanges;
mod listed;
mod registry;
mod relay;
mod route;
mod served;
mod stub;

pub(crate) use exchanges::{Notice, Passing, Stubbed};
pub(crate) use listed::listed_ids;
pub(crate) use registry::{LARGEST_SCHEMA, Registry, Schema};
pub(crate) use relay::Relay;
pub(crate) use served::Served;
pub(crate) use stub::{FixedAnswer, IdempotencyKey, Stub};
