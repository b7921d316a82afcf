//! The encoding of a KRaft metadata record (Kafka's `MetadataRecordSerde`). A metadata record is stored as the value of
//! a log record that has no key. The value has four parts, in this order:
//!
//! 1. The frame version, which is always 1.
//! 2. The API key, which identifies the record type.
//! 3. The schema version of the record.
//! 4. The fields of the record, always in the flexible encoding (KIP-482).
//!
//! The first three parts are unsigned varints. The cluster's `metadata.version` determines the schema version in which
//! a record is written ([`super::version::MetadataVersion::record_version`]).

use super::records::MetadataRecord;
use crate::messages::schema::{Malformed, Reader, Writer};
use bytes::Bytes;

const FRAME_VERSION: u32 = 1;

/// The reason why bytes cannot be decoded as a metadata record (`MetadataParseException`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum MetadataParseError {
    /// The frame version, which is the first field of every metadata record, is not 1. The KRaft preview in Kafka 2.8
    /// used version 0.
    FrameVersion(u32),
    /// No supported record type has this API key.
    UnknownRecord(u32),
    /// The metadata record has a schema version that no Kafka release up to 4.4.0 defines for its type. The values are
    /// the record's API key and its version.
    UnknownVersion(u32, u32),
    /// The record is truncated or malformed.
    Malformed,
    /// Unexpected bytes follow the end of the metadata record. The value is the number of those bytes.
    Garbage(usize),
}

impl From<Malformed> for MetadataParseError {
    fn from(_: Malformed) -> MetadataParseError {
        MetadataParseError::Malformed
    }
}

impl MetadataRecord {
    /// Encodes the record in the given schema version.
    ///
    /// # Panics
    /// Panics if the record has no such version, sets a field that this version lacks, or has a string of more than
    /// 32,767 bytes. Kafka's controller also fails in these cases (`UnsupportedVersionException`). Code that builds a
    /// record must check which fields the `metadata.version` allows.
    pub fn encode(&self, version: i16) -> Bytes {
        let versions = self.least_version()..=self.newest_version();
        assert!(
            versions.contains(&version),
            "version {version} cannot encode this metadata record, which needs {versions:?}: {self:?}"
        );
        let mut writer = Writer::flexible();
        writer.unsigned_varint(FRAME_VERSION);
        writer.unsigned_varint(self.api_key());
        writer.unsigned_varint(version as u32);
        self.write(&mut writer, version);
        writer.finish()
    }

    /// Decodes a record, and returns it with the schema version that it was written in.
    ///
    /// # Errors
    /// Returns an error if the bytes are not a valid record, or if the record type is not supported.
    pub fn decode(bytes: &Bytes) -> Result<(MetadataRecord, i16), MetadataParseError> {
        let mut reader = Reader::flexible(bytes);
        let frame_version = reader.unsigned_varint()?;
        if frame_version != FRAME_VERSION {
            return Err(MetadataParseError::FrameVersion(frame_version));
        }
        let (api_key, version) = (reader.unsigned_varint()?, reader.unsigned_varint()?);
        let newest =
            MetadataRecord::newest_version_of(api_key).ok_or(MetadataParseError::UnknownRecord(api_key))?;
        let known = i16::try_from(version).ok().filter(|version| *version <= newest);
        let known = known.ok_or(MetadataParseError::UnknownVersion(api_key, version))?;
        let record = MetadataRecord::read(api_key, &mut reader, known)?;
        match reader.remaining() {
            0 => Ok((record, known)),
            left => Err(MetadataParseError::Garbage(left)),
        }
    }
}
