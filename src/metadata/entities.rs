//! Converts between the metadata records for client quotas, ACLs and SCRAM credentials and the settings of entities.
//!
//! The metadata image keeps all three as settings of an entity, such as `clients/<default>`, because a cluster with
//! ZooKeeper stores them in that form, and both kinds of cluster share the code that reads them.

use crate::common::acl::{Acl, Operation, PatternType, Permission, ResourceType};
use crate::common::entity::{ACL, ACLS, QuotaEntity, credentials_of, user_of};
use crate::common::sasl::{Credential, Mechanism};
use crate::metadata::entity_fields::{AclId, EntityData, Float64};
use crate::metadata::image::{Change, MetadataImage, Settings};
use crate::metadata::records::{
    AccessControlEntryRecord, ClientQuotaRecord, MetadataRecord, RemoveAccessControlEntryRecord,
    RemoveUserScramCredentialRecord, UserScramCredentialRecord,
};
use std::sync::Arc;

impl MetadataRecord {
    /// Returns the record that changes one setting of an entity.
    pub(crate) fn of_setting(entity: &str, name: &str, value: Option<&str>) -> MetadataRecord {
        record_of_setting(entity, name, value)
            .expect("the controller validates a setting before it stores it")
    }

    /// Returns the entity, the name and the new value of the setting that this record changes. Returns `None` for a
    /// record of another kind, or if a field has an unknown value.
    fn entity_setting(&self) -> Option<(Arc<str>, &str, Option<String>)> {
        let mechanism = |code| Mechanism::of_scram(code).map(Mechanism::name);
        Some(match self {
            MetadataRecord::ClientQuota(it) => {
                let parts = it.entity.iter().map(|part| (&*part.entity_type, part.entity_name.as_deref()));
                (QuotaEntity::of(parts).name(), &*it.key, (!it.remove).then(|| it.value.text()))
            }
            MetadataRecord::AccessControlEntry(it) => {
                let acl = Acl {
                    resource_type: ResourceType::of(it.resource_type)?,
                    pattern: PatternType::of(it.pattern_type)?,
                    name: it.resource_name.clone()?,
                    principal: it.principal.clone(),
                    host: it.host.clone(),
                    operation: Operation::of(it.operation)?,
                    permission: Permission::of(it.permission_type)?,
                };
                (Acl::entity(it.id.0), ACL, Some(acl.to_text()))
            }
            MetadataRecord::RemoveAccessControlEntry(it) => (Acl::entity(it.id.0), ACL, None),
            MetadataRecord::UserScramCredential(it) => {
                let secret = <[i8; 8]>::try_from(&it.stored_key[..]).ok()?.map(|byte| byte as u8);
                let text = Credential::text(it.iterations, u64::from_be_bytes(secret));
                (credentials_of(&it.name), mechanism(it.mechanism)?, Some(text))
            }
            MetadataRecord::RemoveUserScramCredential(it) => {
                (credentials_of(&it.name), mechanism(it.mechanism)?, Some(Credential::DELETED.to_owned()))
            }
            _ => return None,
        })
    }
}

fn record_of_setting(entity: &str, setting: &str, value: Option<&str>) -> Option<MetadataRecord> {
    if let Some(id) = entity.strip_prefix(ACLS) {
        let id = AclId(u128::from_str_radix(id, 16).ok()?);
        let Some(text) = value else {
            return Some(MetadataRecord::RemoveAccessControlEntry(RemoveAccessControlEntryRecord { id }));
        };
        let acl = Acl::from_text(text)?;
        return Some(MetadataRecord::AccessControlEntry(AccessControlEntryRecord {
            id,
            resource_type: acl.resource_type as i8,
            resource_name: Some(acl.name),
            pattern_type: acl.pattern as i8,
            principal: acl.principal,
            host: acl.host,
            operation: acl.operation as i8,
            permission_type: acl.permission as i8,
        }));
    }
    if let Some(name) = user_of(entity) {
        let (mechanism, _) = Mechanism::SCRAM.into_iter().find(|(_, it)| it.name() == setting)?;
        return Some(match Credential::from_text(value?) {
            Some(Credential { iterations, secret }) => {
                MetadataRecord::UserScramCredential(UserScramCredentialRecord {
                    name,
                    mechanism,
                    stored_key: secret?.to_be_bytes().map(|byte| byte as i8).to_vec(),
                    iterations,
                    ..Default::default()
                })
            }
            None => {
                MetadataRecord::RemoveUserScramCredential(RemoveUserScramCredentialRecord { name, mechanism })
            }
        });
    }
    let parts = QuotaEntity::named(entity)?.0.into_iter();
    Some(MetadataRecord::ClientQuota(ClientQuotaRecord {
        entity: parts.map(|(entity_type, entity_name)| EntityData { entity_type, entity_name }).collect(),
        key: setting.into(),
        value: value.map_or(Some(Float64(0)), Float64::parse)?,
        remove: value.is_none(),
    }))
}

impl MetadataImage {
    /// Applies a record that changes a quota, an ACL or a credential.
    pub(super) fn change_entity(&mut self, record: &MetadataRecord) -> Change {
        let Some((entity, name, value)) = record.entity_setting() else { return Change::Nothing };
        let settings = self.entities.entry(entity.clone()).or_default();
        match value {
            Some(value) => drop(settings.insert(name.into(), value.into())),
            None => drop(settings.remove(name)),
        }
        // A snapshot cannot represent an entity without settings.
        if settings.is_empty() {
            self.entities.remove(&entity);
        }
        Change::Settings(None)
    }

    /// Returns the client quotas, each with the name of its entity.
    pub fn client_quotas(&self) -> impl Iterator<Item = (&Arc<str>, &Settings)> {
        self.entities.iter().filter(|(entity, _)| QuotaEntity::named(entity).is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::common::entity::{CLIENT_ID, USER};

    #[test]
    fn a_quota_is_written_as_a_client_quota_record() {
        let expected = b"\x01\x0e\x00\x02\x0aclient-id\x02a\x00\x02k\x3f\xd0\0\0\0\0\0\0\x00\x00";
        assert_eq!(&MetadataRecord::of_setting("clients/a", "k", Some("0.25")).encode(0)[..], expected);
    }

    #[test]
    fn every_setting_of_an_entity_survives_the_metadata_log_as_a_record_of_kafka() {
        let mut all = Vec::new();
        for name in [None, Some(""), Some("<default>"), Some("ü/%41 ")] {
            for value in [None, Some("1048576"), Some("0.0001"), Some("9223372036854775807")] {
                for parts in [&[(CLIENT_ID, name)][..], &[(USER, name)], &[(USER, name), (CLIENT_ID, None)]] {
                    all.push((
                        14,
                        MetadataRecord::of_setting(&QuotaEntity::of(parts.to_vec()).name(), "k", value),
                    ));
                }
            }
        }
        let credential =
            |text| MetadataRecord::of_setting(&credentials_of("ü/ "), "SCRAM-SHA-512", Some(text));
        let acl = |text| MetadataRecord::of_setting(&Acl::entity(7), ACL, text);
        all.extend([(11, credential("iterations=8192,secret=300")), (22, credential(Credential::DELETED))]);
        all.extend([(18, acl(Some("2 4 3 2 a%20b User%3Ax %2A"))), (19, acl(None))]);
        for (key, record) in all {
            let bytes = record.encode(0);
            let (entity, name, value) = record.entity_setting().expect("the record changes a setting");
            assert_eq!(MetadataRecord::of_setting(&entity, name, value.as_deref()), record);
            assert_eq!((bytes[1], MetadataRecord::decode(&bytes)), (key, Ok((record, 0))));
        }
    }
}
