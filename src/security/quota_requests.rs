//! AlterClientQuotas and DescribeClientQuotas (`ClientQuotaControlManager`, `ClientQuotasImage`).
//!
//! `controller_mutation_rate` and the quotas of IP addresses are stored and described, but not enforced.

use super::Stored;
use crate::collections::SortedMap;
use crate::command::{OperatorError, refuse};
use crate::common::client_quota::ClientQuota;
use crate::common::entity::{EntityChanges, IP, QuotaEntity};
use crate::error::ErrorCode;
use crate::messages::alter_client_quotas::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, QuotaAlteration,
};
use crate::messages::api_error::ApiError;
use crate::messages::describe_client_quotas::{DescribeClientQuotasRequest, DescribeClientQuotasResponse};
use crate::metadata::entity_fields::Float64;
use std::collections::BTreeMap;
use std::sync::Arc;

const MUTATION_RATE: &str = "controller_mutation_rate";
const CONNECTION_RATE: &str = "connection_creation_rate";

pub(super) fn alter_quotas(
    request: &AlterClientQuotasRequest,
    changes: &mut EntityChanges,
) -> AlterClientQuotasResponse {
    let alter = |entry: &QuotaAlteration| {
        let settings = validated(entry).map_err(|message| ApiError::new(ErrorCode::INVALID_REQUEST, message));
        let store = |settings| {
            _ = (!request.validate_only).then(|| changes.entry(entry.entity.name()).or_insert(settings))
        };
        settings.map(store).err()
    };
    AlterClientQuotasResponse { outcome: Ok(request.entries.iter().map(alter).collect()) }
}

/// Returns the settings of an entry as they are stored, or the reason why the entry is invalid.
fn validated(entry: &QuotaAlteration) -> Result<BTreeMap<String, Option<String>>, String> {
    let parts = &entry.entity.0;
    for (kind, name) in parts {
        if !QuotaEntity::is_type(kind) {
            return Err(format!("Unhandled client quota entity type: {kind}"));
        } else if name.as_deref() == Some("") {
            return Err(format!("Empty {kind} not supported"));
        }
    }
    match parts.get(IP) {
        None if parts.is_empty() => return Err("Invalid empty client quota entity".to_owned()),
        Some(_) if parts.len() > 1 => {
            return Err("An IP entity cannot be combined with a user or client id".to_owned());
        }
        Some(Some(name)) if name.parse::<core::net::IpAddr>().is_err() => {
            return Err(format!("{name} is not a valid IP address"));
        }
        _ => {}
    }
    let mut settings = BTreeMap::new();
    for (name, value) in &entry.settings {
        let value =
            value.as_deref().map(|value| validated_value(name, value, parts.contains_key(IP))).transpose()?;
        if settings.insert(name.clone(), value).is_some() {
            return Err(format!("Duplicate quota key {name}"));
        }
    }
    Ok(settings)
}

fn validated_value(name: &str, value: &str, is_of_address: bool) -> Result<String, String> {
    let quota = ClientQuota::named(name);
    if if is_of_address { name != CONNECTION_RATE } else { quota.is_none() && name != MUTATION_RATE } {
        return Err(format!("Invalid configuration key {name}"));
    }
    let value = Float64::parse(value).filter(|value| value.is_positive());
    let text = value.ok_or_else(|| format!("Quota {name} must be greater than 0"))?.text();
    let is_valid = match quota {
        Some(ClientQuota::Produce | ClientQuota::Fetch) => text.parse::<i64>().is_ok(),
        _ => !is_of_address || text.parse::<i32>().is_ok(),
    };
    if is_valid { Ok(text) } else { Err(format!("{name} must be a whole number that is not too large.")) }
}

/// The name that an entity must have for a type. `None` stands for any name, and `Some(None)` for the default.
type Wanted<'a> = Option<Option<&'a Arc<str>>>;

fn filter_of(request: &DescribeClientQuotasRequest) -> Result<SortedMap<&str, Wanted<'_>>, OperatorError> {
    let invalid = |message: String| refuse(ErrorCode::INVALID_REQUEST, message);
    let mut filter = SortedMap::new();
    for (kind, match_type, name) in &request.components {
        if kind.is_empty() || filter.contains_key(&**kind) {
            return invalid(format!(
                "The entity type `{kind}` is empty, or appears more than once in the filter."
            ));
        } else if !QuotaEntity::is_type(kind) {
            return refuse(ErrorCode::UNSUPPORTED_VERSION, format!("Unsupported entity type {kind}"));
        }
        let wanted = match (match_type, name) {
            (0, Some(name)) => Some(Some(name)),
            (1, None) => Some(None),
            (2, None) => None,
            _ => {
                return invalid(format!(
                    "The match type {match_type} is unknown, or does not fit its match string."
                ));
            }
        };
        filter.insert(&**kind, wanted);
    }
    match filter.contains_key(IP) && filter.len() > 1 {
        true => invalid("An IP filter component cannot be combined with a user or client id.".to_owned()),
        false => Ok(filter),
    }
}

impl Stored {
    pub(crate) fn describe_quotas(
        &self,
        request: &DescribeClientQuotasRequest,
    ) -> DescribeClientQuotasResponse {
        let outcome = filter_of(request).map(|filter| {
            let is_selected = |entity: &QuotaEntity| {
                let has = |(kind, wanted): (&&str, &Wanted<'_>)| {
                    entity
                        .0
                        .get(*kind)
                        .is_some_and(|name| wanted.is_none_or(|wanted| wanted == name.as_ref()))
                };
                filter.iter().all(has) && (!request.is_strict || entity.0.len() == filter.len())
            };
            let selected = self.quotas().filter(|(_, entity, _)| is_selected(entity));
            selected.map(|(_, entity, settings)| (entity, settings.clone().into_iter().collect())).collect()
        });
        DescribeClientQuotasResponse { outcome }
    }
}
