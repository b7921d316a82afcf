//! Tests of the released types.

mod grammar;
