//! Conversions between the released, closed error types and the open one.
