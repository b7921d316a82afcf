//! Client quotas, SCRAM credentials and ACLs are stored alike: as the settings of an *entity*, which has a name such as
//! `users/orders/clients/<default>`. With ZooKeeper an entity is a znode under `/config`. With KRaft each setting is a
//! record in the metadata log.

use crate::collections::{Collect, SortedMap};
use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::Arc;

/// The start of the names of entities that hold one ACL, in the setting [`ACL`].
pub(crate) const ACLS: &str = "acls/";
pub(crate) const ACL: &str = "acl";
/// The start of the names of entities that hold a user's SCRAM credentials, with one setting for each mechanism.
pub(crate) const CREDENTIALS: &str = "credentials/";
/// The types of quota entities, in the order in which a name has them, each with the word that the name has for it.
const QUOTA_TYPES: [(&str, &str); 3] = [(USER, "users"), (CLIENT_ID, "clients"), (IP, "ips")];
const DEFAULT: &str = "<default>";

/// The entity type of a user's quotas.
pub const USER: &str = "user";
/// The entity type of a client id's quotas.
pub const CLIENT_ID: &str = "client-id";
pub(crate) const IP: &str = "ip";

/// The settings that change in each entity. `None` removes a setting.
pub(crate) type EntityChanges = SortedMap<Arc<str>, BTreeMap<String, Option<String>>>;

/// The clients that a quota applies to (`ClientQuotaEntity`): a name for each entity type, or `None` for its default.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct QuotaEntity(pub SortedMap<Arc<str>, Option<Arc<str>>>);

impl QuotaEntity {
    /// Creates the entity with these types and names.
    pub fn of<'a>(parts: impl IntoIterator<Item = (&'a str, Option<&'a str>)>) -> QuotaEntity {
        QuotaEntity(parts.into_iter().map(|(kind, name)| (kind.into(), name.map(Arc::from))).collect_map())
    }

    /// Returns whether Kafka has entities of this type.
    pub(crate) fn is_type(kind: &str) -> bool {
        QUOTA_TYPES.iter().any(|(known, _)| *known == kind)
    }

    /// Returns the name under which the quotas are stored.
    pub fn name(&self) -> Arc<str> {
        let parts = QUOTA_TYPES.iter().filter_map(|(kind, word)| {
            Some(format!("{word}/{}", self.0.get(*kind)?.as_deref().map_or(DEFAULT.to_owned(), encoded)))
        });
        Vec::from_iter(parts).join("/").into()
    }

    /// Returns the entity with this name, unless the name is not that of a quota entity.
    pub(crate) fn named(name: &str) -> Option<QuotaEntity> {
        let part = |pair: &[&str]| {
            let (kind, _) = QUOTA_TYPES.iter().find(|(_, word)| *word == pair[0])?;
            let name = if *pair.get(1)? == DEFAULT { None } else { Some(decoded(pair[1])?.into()) };
            Some((Arc::from(*kind), name))
        };
        Vec::from_iter(name.split('/')).chunks(2).map(part).collect::<Option<_>>().map(QuotaEntity)
    }
}

/// Returns the name of the entity with a user's SCRAM credentials.
pub(crate) fn credentials_of(user: &str) -> Arc<str> {
    format!("{CREDENTIALS}{}", encoded(user)).into()
}

/// Returns the user whose SCRAM credentials an entity holds, if it holds any.
pub(crate) fn user_of(entity: &str) -> Option<Arc<str>> {
    Some(decoded(entity.strip_prefix(CREDENTIALS)?)?.into())
}

/// Percent-encodes a name, as Kafka does for the name of a znode (`Sanitizer`).
pub(super) fn encoded(name: &str) -> String {
    let mut encoded = String::new();
    for byte in name.bytes() {
        match byte.is_ascii_alphanumeric() || b"-_.".contains(&byte) {
            true => encoded.push(char::from(byte)),
            false => write!(encoded, "%{byte:02X}").expect("writing to a string succeeds"),
        }
    }
    encoded
}

pub(super) fn decoded(encoded: &str) -> Option<String> {
    let mut parts = encoded.split('%');
    let mut bytes = parts.next()?.as_bytes().to_vec();
    for part in parts {
        let (digits, rest) = part.split_at_checked(2)?;
        bytes.push(u8::from_str_radix(digits, 16).ok()?);
        bytes.extend(rest.bytes());
    }
    String::from_utf8(bytes).ok()
}
