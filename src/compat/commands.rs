//! Conversions between the released, closed command types and the open ones that nodes handle.
