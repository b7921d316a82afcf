//! Former names of types, and deprecated functions.
