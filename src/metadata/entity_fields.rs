//! The field types of the metadata records for client quotas and ACLs.

use crate::messages::flexible::{Field, flexible};
use crate::messages::schema::{Malformed, Reader, Writer};
use std::sync::Arc;

/// A `float64` field, as its bits. The simulation never calculates with it.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct Float64(pub u64);

impl Float64 {
    /// Reads a decimal number.
    pub fn parse(text: &str) -> Option<Float64> {
        Some(Float64(text.parse::<f64>().ok()?.to_bits()))
    }

    /// Returns the shortest decimal number that has this value.
    pub fn text(self) -> String {
        let value = f64::from_bits(self.0);
        // The largest limit is rounded up as a `float64`, and would no longer fit an `i64`.
        if value == i64::MAX as f64 { i64::MAX.to_string() } else { value.to_string() }
    }

    /// Returns whether the value is finite and above zero.
    pub fn is_positive(self) -> bool {
        let value = f64::from_bits(self.0);
        value.is_finite() && value > 0.0
    }
}

impl Field for Float64 {
    fn write(&self, writer: &mut Writer, _: i16) {
        writer.int64(self.0 as i64);
    }

    fn read(reader: &mut Reader, _: i16) -> Result<Self, Malformed> {
        Ok(Float64(reader.int64()? as u64))
    }
}

flexible! {
    /// One part of the entity that a quota applies to.
    EntityData {
        /// `user`, `client-id` or `ip`.
        entity_type: Arc<str>,
        /// `None` stands for the default of the type.
        entity_name: Option<Arc<str>>,
    }
}

/// The UUID of an ACL.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct AclId(pub u128);

impl Field for AclId {
    fn write(&self, writer: &mut Writer, _: i16) {
        writer.uuid(self.0);
    }

    fn read(reader: &mut Reader, _: i16) -> Result<Self, Malformed> {
        reader.uuid().map(AclId)
    }
}
