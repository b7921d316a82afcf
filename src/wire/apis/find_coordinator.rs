//! FindCoordinator. From version 4 on, a request has several keys, and each becomes one request to the broker.

use super::{Translation, default_message};
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::BrokerId;
use crate::messages::ApiKey;
use crate::messages::find_coordinator::{CoordinatorType, FindCoordinatorRequest, FindCoordinatorResponse};
use crate::wire::context::Context;
use crate::wire::value::Struct;
use crate::wire::{MOST_REQUESTS, Refusal};
use std::sync::Arc;

/// The first version with a list of keys (KIP-699).
const HAS_KEY_LIST: i16 = 4;
/// The first version with the key type of share groups (KIP-932).
const HAS_SHARE_KEYS: i16 = 6;

/// The releases that know the key type of share groups.
const KNOWS_SHARE_KEYS: &[(Release, Release)] = &[(Release::new(3, 9, 0), Release::NEXT)];
/// The releases in which a successful response for one key has the message `NONE` instead of null.
const NAMES_SUCCESS: &[(Release, Release)] = &[(Release::new(2, 3, 0), Release::NEXT)];

pub(super) fn translate(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let (version, release) = (context.version, context.release);
    let keys =
        if version >= HAS_KEY_LIST { request.strs("CoordinatorKeys") } else { vec![request.str("Key")] };
    if keys.len() > MOST_REQUESTS {
        return Err(Refusal::new(format!("FindCoordinator names more than {MOST_REQUESTS} keys")));
    }
    let key_type = match request.i8("KeyType") {
        0 => CoordinatorType::Group,
        1 => CoordinatorType::Transaction,
        2 if version >= HAS_SHARE_KEYS && ApiKey::ShareFetch.newest_version(release).is_some() => {
            CoordinatorType::Share
        }
        other => {
            let is_share = other == 2 && release.is_in(KNOWS_SHARE_KEYS);
            let is_unavailable = context.era.rules.share_coordinator_lookup.is_unavailable();
            let error = match is_share && version >= HAS_SHARE_KEYS && is_unavailable {
                true => ErrorCode::COORDINATOR_NOT_AVAILABLE,
                false => ErrorCode::INVALID_REQUEST,
            };
            return Ok(Translation::immediate(respond(
                keys,
                std::iter::repeat(Err(error)),
                !is_share,
                context,
            )));
        }
    };
    let requests = keys.iter().map(|key| FindCoordinatorRequest { key: key.clone(), key_type }.into());
    Ok(Translation::many(requests.collect(), |responses: Vec<FindCoordinatorResponse>, context| {
        let found = responses.into_iter().map(|response| response.coordinator.map(|(broker, _)| broker));
        respond(keys, found, false, context)
    }))
}

/// Builds the response. The results for a list of keys have messages only if the whole request `is_refused`.
fn respond(
    keys: Vec<Arc<str>>,
    found: impl Iterator<Item = Result<BrokerId, ErrorCode>>,
    is_refused: bool,
    context: &Context<'_>,
) -> Struct {
    let mut coordinators = found.map(|found| {
        let broker = found.unwrap_or(BrokerId::NONE);
        let (host, port) = context.address(broker);
        let message = match found {
            _ if context.version >= HAS_KEY_LIST && !is_refused => Some(""),
            Ok(_) => context.release.is_in(NAMES_SUCCESS).then_some("NONE"),
            Err(error) => default_message(error),
        };
        fields! { ErrorCode: found.err(), ErrorMessage: message, NodeId: broker, Host: host, Port: port }
    });
    if context.version < HAS_KEY_LIST {
        return coordinators.next().expect("the request has one key");
    }
    let with_keys = keys.into_iter().zip(coordinators).map(|(key, found)| found.and(fields! { Key: key }));
    fields! { Coordinators: with_keys.collect::<Vec<_>>() }
}
