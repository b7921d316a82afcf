//! FindCoordinator. From version 4 on, a request has several keys, and each becomes one request to the broker.

use super::{Translation, distinct};
use crate::error::KafkaError;
use crate::ids::BrokerId;
use crate::messages::find_coordinator::{CoordinatorType, FindCoordinatorRequest, FindCoordinatorResponse};
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::value::Struct;
use std::sync::Arc;

/// The first version with a list of keys (KIP-699).
const HAS_KEY_LIST: i16 = 4;

pub(super) fn translate(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let keys = match context.version >= HAS_KEY_LIST {
        true => distinct(request.strs("CoordinatorKeys")),
        false => vec![request.str("Key")],
    };
    let key_type = match request.i8("KeyType") {
        0 => CoordinatorType::Group,
        1 => CoordinatorType::Transaction,
        // Kafka's only other key type is for share groups, which are not simulated.
        _ => {
            let found = std::iter::repeat(Err(KafkaError::InvalidRequest));
            return Ok(Translation::immediate(respond(keys, found, context)));
        }
    };
    let requests = keys.iter().map(|key| FindCoordinatorRequest { key: key.clone(), key_type }.into());
    Ok(Translation::many(requests.collect(), |responses: Vec<FindCoordinatorResponse>, context| {
        let found = responses.into_iter().map(|response| response.coordinator.map(|(broker, _)| broker));
        respond(keys, found, context)
    }))
}

fn respond(
    keys: Vec<Arc<str>>,
    found: impl Iterator<Item = Result<BrokerId, KafkaError>>,
    context: &Context<'_>,
) -> Struct {
    let mut coordinators = found.map(|found| {
        let broker = found.unwrap_or(BrokerId::NONE);
        let (host, port) = context.address(broker);
        fields! { ErrorCode: found.err(), ErrorMessage: None::<&str>, NodeId: broker, Host: host, Port: port }
    });
    if context.version < HAS_KEY_LIST {
        return coordinators.next().expect("the request has one key");
    }
    let with_keys = keys.into_iter().zip(coordinators).map(|(key, found)| found.and(fields! { Key: key }));
    fields! { Coordinators: with_keys.collect::<Vec<_>>() }
}
