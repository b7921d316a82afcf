//! SaslHandshake, and the APIs for SCRAM credentials and delegation tokens.
//!
//! The server has removed the secrets from these requests ([`crate::wire::secrets`]).

use super::{Translation, error_fields, limited};
use crate::collections::Collect;
use crate::error::ErrorCode;
use crate::messages::ApiKey;
use crate::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, CredentialChange,
};
use crate::messages::api_error::ApiError;
use crate::messages::describe_user_scram_credentials::{
    DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
};
use crate::messages::disabled::{self, Rejection};
use crate::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::value::Struct;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub(super) fn handshake(request: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    let handshake = SaslHandshakeRequest { mechanism: request.str("Mechanism") };
    Ok(Translation::one(handshake, |response: SaslHandshakeResponse, _| {
        fields! { ErrorCode: response.error, Mechanisms: response.mechanisms }
    }))
}

/// The server takes every SaslAuthenticate request that it can read, so only a malformed one arrives here.
pub(super) fn authenticate(_: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    Err(Refusal::new("the SaslAuthenticate request is malformed"))
}

pub(super) fn describe_credentials(request: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    let users = Vec::from_iter(limited(request, "Users")?.iter().map(|user| user.str("Name")));
    let (count, describe) = (users.len(), DescribeUserScramCredentialsRequest { users });
    Ok(Translation::one(describe, move |response: DescribeUserScramCredentialsResponse, _| {
        match response.outcome {
            Ok(users) => {
                let results = users.into_iter().map(|(user, result)| {
                    let all = result
                        .iter()
                        .flatten()
                        .map(|(code, count)| fields! { Mechanism: *code, Iterations: *count });
                    let own = fields! { User: user, CredentialInfos: Vec::from_iter(all) };
                    if result.is_ok() { own } else { own.and(error_fields(result.err())) }
                });
                fields! { Results: Vec::from_iter(results) }
            }
            Err(error) => {
                let error = error_fields(Some(error.into()));
                error.clone().and(fields! { Results: vec![error; count] })
            }
        }
    }))
}

pub(super) fn alter_credentials(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let change =
        |one: &Struct, new| CredentialChange { user: one.str("Name"), mechanism: one.i8("Mechanism"), new };
    let mut changes = Vec::from_iter(limited(request, "Deletions")?.iter().map(|one| change(one, None)));
    for one in limited(request, "Upsertions")? {
        let secret = <[u8; 8]>::try_from(&one.bytes("SaltedPassword")[..]).map(u64::from_be_bytes);
        let secret =
            secret.map_err(|_| Refusal::new("the server has not taken the keys of a SCRAM credential"))?;
        changes.push(change(one, Some((one.i32("Iterations"), secret))));
    }
    let users: BTreeSet<Arc<str>> = changes.iter().map(|change| change.user.clone()).collect_btree_set();
    let respond = move |errors: Result<BTreeMap<Arc<str>, Option<ApiError>>, ApiError>| {
        let errors = errors.unwrap_or_else(|error| {
            users.into_iter().map(|user| (user, Some(error.clone()))).collect_btree_map()
        });
        let results = errors.into_iter().map(|(user, error)| fields! { User: user }.and(error_fields(error)));
        fields! { Results: Vec::from_iter(results) }
    };
    if let Err(error) = context.check_memory() {
        return Ok(Translation::immediate(respond(Err(error))));
    }
    let alter = AlterUserScramCredentialsRequest { changes, initial_users: Arc::default() };
    Ok(Translation::one(alter, |response: AlterUserScramCredentialsResponse, _| {
        respond(response.outcome.map_err(Into::into))
    }))
}

/// Translates a request of a feature that is switched off. `respond` adds the fields that its error response has.
pub(super) fn rejected(
    api: ApiKey,
    owner: Option<Arc<str>>,
    respond: impl FnOnce(&Rejection) -> Struct + 'static,
) -> Result<Translation, Refusal> {
    Ok(Translation::one(disabled::request(api, owner), |response, _| {
        respond(disabled::rejection(&response).expect("a response has the type of its request"))
    }))
}

pub(super) fn create_token(request: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    let (kind, name) = (request.str("OwnerPrincipalType"), request.str("OwnerPrincipalName"));
    let owner = (!name.is_empty()).then(|| format!("{kind}:{name}").into());
    rejected(ApiKey::CreateDelegationToken, owner, move |Rejection { error, requester }| {
        let (kind, name) = if name.is_empty() { ("User".into(), requester.clone()) } else { (kind, name) };
        let time = absent_time(*error);
        fields! {
            ErrorCode: *error,
            PrincipalType: kind,
            PrincipalName: name,
            TokenRequesterPrincipalType: "User",
            TokenRequesterPrincipalName: requester.clone(),
            IssueTimestampMs: time, ExpiryTimestampMs: time, MaxTimestampMs: time,
        }
    })
}

/// Returns the timestamps of a response with this error. The controller leaves them at 0.
fn absent_time(error: ErrorCode) -> i64 {
    if error == ErrorCode::DELEGATION_TOKEN_AUTH_DISABLED { 0 } else { -1 }
}

fn without_expiry(rejection: &Rejection) -> Struct {
    fields! { ErrorCode: rejection.error, ExpiryTimestampMs: absent_time(rejection.error) }
}

pub(super) fn renew_token(_: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    rejected(ApiKey::RenewDelegationToken, None, without_expiry)
}

pub(super) fn expire_token(_: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    rejected(ApiKey::ExpireDelegationToken, None, without_expiry)
}

pub(super) fn describe_tokens(_: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    rejected(ApiKey::DescribeDelegationToken, None, |rejection| fields! { ErrorCode: rejection.error })
}
