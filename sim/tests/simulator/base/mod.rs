//! Tests of the types that all parts of the simulator exchange.

mod histogram;
mod markers;
mod record_name;
