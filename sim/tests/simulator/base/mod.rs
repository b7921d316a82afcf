//! Tests of the types that all parts of the simulator exchange.

mod histogram;
mod iso_date;
pub mod layout;
mod markers;
mod numeric_markers;
mod record_name;
