//! Stores client quotas in the closed types [`MetadataRecord`] and [`MetadataImage`].
//!
//! In memory, a quota is a setting of a resource of unknown type, with a name such as `clients/<default>`. The metadata
//! log and its snapshots have Kafka's [`ClientQuotaRecord`].

use crate::common::client_quota::{CLIENTS, ClientQuota};
use crate::metadata::client_quota::ClientQuotaRecord;
use crate::metadata::fields::ConfigResourceType;
use crate::metadata::image::{MetadataImage, Settings};
use crate::metadata::records::{ConfigRecord, MetadataRecord};
use std::sync::Arc;

impl MetadataRecord {
    /// Converts a quota of a client id to the released type. Returns `None` for a quota of any other entity.
    pub(crate) fn of_client_quota(quota: &ClientQuotaRecord) -> Option<MetadataRecord> {
        let record = ConfigRecord {
            resource_type: ConfigResourceType::Unknown,
            resource_name: ClientQuota::entity(quota.client()?.entity_name.as_deref()),
            name: Arc::clone(&quota.key),
            value: quota.value_text().map(Arc::from),
        };
        Some(record.into())
    }

    /// Returns the client quota that [`MetadataRecord::of_client_quota`] has converted to this record, if any.
    pub(crate) fn client_quota(&self) -> Option<ClientQuotaRecord> {
        let MetadataRecord::Config(record) = self else { return None };
        let client_id = match record.resource_name.strip_prefix(CLIENTS)? {
            "<default>" => None,
            encoded => Some(percent_decoded(encoded)?),
        };
        let quota = ClientQuotaRecord::new(client_id.as_deref(), &record.name, record.value.as_deref())?;
        (MetadataRecord::of_client_quota(&quota).as_ref() == Some(self)).then_some(quota)
    }
}

fn percent_decoded(encoded: &str) -> Option<String> {
    let mut parts = encoded.split('%');
    let mut bytes = parts.next()?.as_bytes().to_vec();
    for part in parts {
        let (digits, rest) = part.split_at_checked(2)?;
        bytes.push(u8::from_str_radix(digits, 16).ok()?);
        bytes.extend(rest.bytes());
    }
    String::from_utf8(bytes).ok()
}

impl MetadataImage {
    /// Returns the client quotas, each with the name of its entity, such as `clients/<default>`.
    pub fn client_quotas(&self) -> impl Iterator<Item = (&Arc<str>, &Settings)> {
        let all = self.configs.iter().filter(|((kind, _), _)| *kind == ConfigResourceType::Unknown);
        all.map(|((_, entity), settings)| (entity, settings))
            .filter(|(entity, _)| entity.starts_with(CLIENTS))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(client_id: Option<&str>, value: Option<&str>) -> MetadataRecord {
        MetadataRecord::of_client_quota(&ClientQuotaRecord::new(client_id, "k", value).unwrap()).unwrap()
    }

    #[test]
    fn a_quota_is_written_as_a_client_quota_record() {
        let expected = b"\x01\x0e\x00\x02\x0aclient-id\x02a\x00\x02k\x3f\xd0\0\0\0\0\0\0\x00\x00";
        assert_eq!(&record(Some("a"), Some("0.250")).encode(0)[..], expected);
    }

    #[test]
    fn every_quota_survives_the_metadata_log() {
        for client_id in [None, Some(""), Some("<default>"), Some("ü/%41")] {
            for value in [None, Some("1048576"), Some("0.0001"), Some("9223372036854775807")] {
                let bytes = record(client_id, value).encode(0);
                assert_eq!(u32::from(bytes[1]), ClientQuotaRecord::API_KEY, "{client_id:?} {value:?}");
                assert_eq!(MetadataRecord::decode(&bytes), Ok((record(client_id, value), 0)));
            }
        }
    }
}
