//! The records of the metadata log, `__cluster_metadata-0`. They are encoded byte for byte as Kafka 3.3.1 to 4.4.0
//! encodes them, so that Kafka's own tools can read the log.
//!
//! [`image`] is the cluster state that results from the records, and [`snapshot`] converts that state back into
//! records. [`records`] defines each record type, and [`record_serde`] its encoding. [`version`] has the levels of
//! `metadata.version`, which determine what may be written. The control records in the same log belong to the Raft
//! layer: see [`crate::raft::control_record`].

mod entities;
pub mod entity_fields;
pub mod features;
pub mod fields;
pub mod image;
pub mod record_serde;
pub mod records;
pub mod snapshot;
#[cfg(test)]
pub(crate) mod tests;
pub mod version;
#[cfg(test)]
mod version_tests;
