//! DescribeClientQuotas and AlterClientQuotas.

use super::{Translation, error_fields, limited};
use crate::collections::Collect;
use crate::common::entity::QuotaEntity;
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
    let is_enforced = |name: &str| crate::broker::ClientQuota::named(name).is_some();
    if let Some((name, _)) =
        entries.iter().flat_map(|it| &it.settings).find(|it| it.1.is_some() && !is_enforced(&it.0))
        && ["controller_mutation_rate", "connection_creation_rate"].contains(&&**name)
    {
        context.warn(format!("Trial stores the quota `{name}`, but does not enforce it"));
    }
    let respond = move |errors: Result<Vec<Option<ApiError>>, ApiError>| {
        let errors = errors.unwrap_or_else(|error| vec![Some(error); entities.len()]);
        let results =
            entities.into_iter().zip(errors).map(|(it, error)| entity_fields(it).and(error_fields(error)));
        fields! { Entries: Vec::from_iter(results) }
    };
    if let Err(error) = context.check_memory() {
        return Ok(Translation::immediate(respond(Err(error))));
    }
    let alter = AlterClientQuotasRequest { entries, validate_only: request.bool("ValidateOnly") };
    Ok(Translation::forwarded(alter, |response: Result<AlterClientQuotasResponse, ApiError>, _| {
        respond(response.and_then(|response| response.outcome.map_err(Into::into)))
    }))
}
