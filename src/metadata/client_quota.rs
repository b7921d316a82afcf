//! The metadata record that sets or removes a client quota (`ClientQuotaRecord.json`).
//!
//! The released enum of metadata records has no variant for it, so `compat::messages` converts between the two.

use crate::messages::flexible::{Field, flexible};
use crate::messages::schema::{Malformed, Reader, Writer};
use std::sync::Arc;

/// The entity type of a client id.
const CLIENT_ID: &str = "client-id";

/// A FLOAT64 field, as its bits.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct Float64(u64);

impl Field for Float64 {
    fn write(&self, writer: &mut Writer, _: i16) {
        writer.int64(self.0 as i64);
    }

    fn read(reader: &mut Reader, _: i16) -> Result<Self, Malformed> {
        Ok(Float64(reader.int64()? as u64))
    }
}

flexible! {
    /// One component of the entity that a quota applies to.
    QuotaEntity {
        /// The type of the component, such as `client-id`.
        entity_type: Arc<str>,
        /// The name of the component, or `None` for the default.
        entity_name: Option<Arc<str>>,
    }
}

flexible! {
    /// A client quota was set or removed.
    ClientQuotaRecord {
        /// The entity that the quota applies to.
        entity: Vec<QuotaEntity>,
        /// The name of the quota, such as `producer_byte_rate`.
        key: Arc<str>,
        /// The new value of the quota. Ignored if `remove` is true.
        value: Float64,
        /// Whether the quota is removed.
        remove: bool,
    }
}

impl ClientQuotaRecord {
    /// The API key of the record type, whose only schema version is 0.
    pub const API_KEY: u32 = 14;

    /// Creates the record that sets a quota of a client id, or of the default client for `None`. A `value` of `None`
    /// removes the quota. Returns `None` if the value is not a number.
    pub fn new(client_id: Option<&str>, key: &str, value: Option<&str>) -> Option<ClientQuotaRecord> {
        let number = value.map_or(Some(0.0), |text| text.parse::<f64>().ok())?;
        Some(ClientQuotaRecord {
            entity: vec![QuotaEntity {
                entity_type: CLIENT_ID.into(),
                entity_name: client_id.map(Arc::from),
            }],
            key: key.into(),
            value: Float64(number.to_bits()),
            remove: value.is_none(),
        })
    }

    /// Returns the record's only entity component, if that is a client id.
    pub fn client(&self) -> Option<&QuotaEntity> {
        match &self.entity[..] {
            [only] if &*only.entity_type == CLIENT_ID => Some(only),
            _ => None,
        }
    }

    /// Returns the new value of the quota in decimal notation, or `None` if the quota is removed.
    pub fn value_text(&self) -> Option<String> {
        let value = f64::from_bits(self.value.0);
        // The nearest double of `Long.MAX_VALUE` is above it. Java's conversion back to a long saturates.
        let text = || if value == i64::MAX as f64 { i64::MAX.to_string() } else { value.to_string() };
        (!self.remove).then(text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quota_is_read_as_it_was_set() {
        for value in ["1048576", "0.0001", "9223372036854775807"] {
            let record = ClientQuotaRecord::new(None, "producer_byte_rate", Some(value)).expect("a number");
            assert_eq!(record.value_text().as_deref(), Some(value));
        }
    }
}
