//! DescribeClientQuotas and AlterClientQuotas.

use super::{Translation, error_fields, limited};
use crate::collections::Collect;
use crate::common::entity::QuotaEntity;
use crate::error::ErrorCode;
use crate::messages::alter_client_quotas::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, QuotaAlteration,
};
use crate::messages::api_error::ApiError;
use crate::messages::describe_client_quotas::{DescribeClientQuotasRequest, DescribeClientQuotasResponse};
use crate::metadata::entity_fields::Float64;
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::value::{Struct, Value};

fn entity_fields(entity: QuotaEntity) -> Struct {
    let parts = entity.0.into_iter().map(|(kind, name)| fields! { EntityType: kind, EntityName: name });
    fields! { Entity: Vec::from_iter(parts) }
}

pub(super) fn describe(request: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    let component = |one: &Struct| (one.str("EntityType"), one.i8("MatchType"), one.nullable_str("Match"));
    let components = limited(request, "Components")?.iter().map(component).collect();
    let describe = DescribeClientQuotasRequest { components, is_strict: request.bool("Strict") };
    Ok(Translation::one(describe, |response: DescribeClientQuotasResponse, _| match response.outcome {
        Ok(entries) => {
            let entries = entries.into_iter().map(|(entity, quotas)| {
                let values = quotas.into_iter().filter_map(|(key, value)| {
                    Some(fields! { Key: key, Value: Float64::parse(&value)?.0 as i64 })
                });
                entity_fields(entity).and(fields! { Values: Vec::from_iter(values) })
            });
            fields! { Entries: Vec::from_iter(entries) }
        }
        Err(error) => error_fields(Some(error.into())).and(fields! { Entries: Value::Null }),
    }))
}

/// Rejects a request that sets a quota which Trial does not enforce.
fn check_enforced(entries: &[QuotaAlteration], context: &mut Context<'_>) -> Result<(), ApiError> {
    const UNENFORCED: [&str; 2] = ["controller_mutation_rate", "connection_creation_rate"];
    let mut settings = entries.iter().flat_map(|entry| &entry.settings);
    let Some((name, _)) =
        settings.find(|(name, value)| value.is_some() && UNENFORCED.contains(&name.as_str()))
    else {
        return Ok(());
    };
    context.warn(format!("a request was refused, because Trial does not simulate the quota `{name}`"));
    let message = format!("Trial does not simulate the quota {name}. Leave it out of the request.");
    Err(ApiError::new(ErrorCode::POLICY_VIOLATION, message))
}

pub(super) fn alter(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let entry = |entry: &Struct| {
        let parts =
            entry.structs("Entity").iter().map(|it| (it.str("EntityType"), it.nullable_str("EntityName")));
        let setting = |it: &Struct| {
            (it.str("Key").to_string(), (!it.bool("Remove")).then(|| Float64(it.i64("Value") as u64).text()))
        };
        QuotaAlteration {
            entity: QuotaEntity(parts.collect_map()),
            settings: entry.structs("Ops").iter().map(setting).collect(),
        }
    };
    let entries = Vec::from_iter(limited(request, "Entries")?.iter().map(entry));
    let entities = Vec::from_iter(entries.iter().map(|entry| entry.entity.clone()));
    let respond = move |errors: Result<Vec<Option<ApiError>>, ApiError>| {
        let errors = errors.unwrap_or_else(|error| vec![Some(error); entities.len()]);
        let results =
            entities.into_iter().zip(errors).map(|(it, error)| entity_fields(it).and(error_fields(error)));
        fields! { Entries: Vec::from_iter(results) }
    };
    if let Err(error) = context.check_memory().and_then(|()| check_enforced(&entries, context)) {
        return Ok(Translation::immediate(respond(Err(error))));
    }
    let alter = AlterClientQuotasRequest { entries, validate_only: request.bool("ValidateOnly") };
    Ok(Translation::forwarded(alter, |response: Result<AlterClientQuotasResponse, ApiError>, _| {
        respond(response.and_then(|response| response.outcome.map_err(Into::into)))
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::era::{Era, Release};
    use crate::ids::BrokerId;
    use crate::wire::context::{Cluster, Origin};
    use std::sync::Arc;

    #[test]
    fn a_quota_that_is_not_enforced_can_only_be_removed() {
        let is_sent = |quota: &str, removes: bool| {
            let operation = fields! { Key: quota, Value: 5.0_f64.to_bits() as i64, Remove: removes };
            let entity = fields! { EntityType: "user", EntityName: "shop" };
            let entry = fields! { Entity: vec![entity], Ops: vec![operation] };
            let era = Arc::new(Era::of(Release::new(3, 9, 0)));
            let origin = Origin { broker: BrokerId(1), era, version: 1, client_id: "test".into() };
            let request = fields! { Entries: vec![entry], ValidateOnly: false };
            !alter(&request, &mut Context::new(origin, &mut Cluster::default())).unwrap().requests.is_empty()
        };
        assert!(is_sent("producer_byte_rate", false) && is_sent("controller_mutation_rate", true));
        assert!(!is_sent("controller_mutation_rate", false));
    }
}
