//! ApiVersions: the APIs that this module translates, and the broker's features.

use super::{Translation, offered};
use crate::collections::SharedSort;
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::Offset;
use crate::log::meta_properties::CLUSTER_ID;
use crate::messages::ApiKey;
use crate::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use crate::wire::Refusal;
use crate::wire::context::{Context, Software};
use crate::wire::value::Struct;
use std::ops::RangeInclusive;

/// The first version in which a supported feature can have the minimum level 0 (KAFKA-17492).
const HAS_LEVEL_ZERO: i16 = 4;
/// The first version in which a client can name the cluster and the broker that it expects to be connected to.
const NAMES_BROKER: i16 = 5;

/// The releases that keep features in ZooKeeper (KIP-584). None is ever finalized there, so their epoch stays 0.
const HAS_FEATURE_ZNODE: &[(Release, Release)] = &[(Release::new(2, 7, 0), Release::NEXT)];

/// The APIs that only other brokers send to a broker in ZooKeeper mode. They are listed, because tools recognize a
/// release by its list, but a request closes its connection.
const BETWEEN_BROKERS: &[ApiKey] = &[
    ApiKey::LeaderAndIsr,
    ApiKey::StopReplica,
    ApiKey::UpdateMetadata,
    ApiKey::ControlledShutdown,
    ApiKey::AlterPartition,
    ApiKey::AllocateProducerIds,
];
/// The key of Envelope, and the releases in which it is one of those APIs.
const ENVELOPE: i16 = 58;
const OFFERS_ENVELOPE: &[(Release, Release)] = &[(Release::new(3, 4, 0), Release::NEXT)];

pub(super) fn translate(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let names = ["ClientSoftwareName", "ClientSoftwareVersion"].map(|name| request.str(name));
    if context.version >= 3 && !names.iter().all(|name| is_software_name(name)) {
        return Ok(Translation::immediate(fields! { ErrorCode: ErrorCode::INVALID_REQUEST }));
    }
    if context.version >= 3 {
        let [name, version] = names.map(Into::into);
        context.set_software(Software { name, version });
    }
    if context.version >= NAMES_BROKER
        && let Some(error) = check_expected_broker(request, context)
    {
        return Ok(Translation::immediate(fields! { ErrorCode: error }));
    }
    Ok(Translation::one(ApiVersionsRequest::default(), respond))
}

/// Returns an error if a request names only one of the cluster id and the node id, or names another broker.
fn check_expected_broker(request: &Struct, context: &Context<'_>) -> Option<ErrorCode> {
    match (request.is_null("ClusterId"), request.i32("NodeId")) {
        (true, -1) => None,
        (true, _) | (false, -1) => Some(ErrorCode::INVALID_REQUEST),
        (false, node) => (&*request.str("ClusterId") != CLUSTER_ID || node != context.broker.0)
            .then_some(ErrorCode::REBOOTSTRAP_REQUIRED),
    }
}

/// The response to a version that is too new. It is written in version 0, which every client can read.
pub(crate) fn unsupported_version(offered: &RangeInclusive<i16>) -> Translation {
    let own = vec![versions(ApiKey::ApiVersions, offered)];
    Translation::immediate(fields! { ErrorCode: ErrorCode::UNSUPPORTED_VERSION, ApiKeys: own })
}

fn respond(response: ApiVersionsResponse, context: &mut Context<'_>) -> Struct {
    if let Some(error) = response.error {
        return fields! { ErrorCode: error };
    }
    let (release, has_zookeeper) = (context.release, context.has_zookeeper());
    let mut apis =
        Vec::from_iter(offered(release, has_zookeeper).map(|(api, range)| versions(api.key, &range)));
    if has_zookeeper {
        let range = |api: &ApiKey| Some(api.oldest_version(release)..=api.newest_version(release)?);
        apis.extend(BETWEEN_BROKERS.iter().filter_map(|api| Some(versions(*api, &range(api)?))));
        apis.extend(
            release
                .is_in(OFFERS_ENVELOPE)
                .then(|| fields! { ApiKey: ENVELOPE, MinVersion: 0, MaxVersion: 0 }),
        );
    }
    apis.shared_sort_by_key(|api| api.i16("ApiKey"));
    let supported = response.supported_features.into_iter();
    let supported = supported
        .filter(|(_, levels)| *levels.start() > 0 || context.version >= HAS_LEVEL_ZERO)
        .map(|(name, levels)| fields! { Name: name, MinVersion: *levels.start(), MaxVersion: *levels.end() });
    let finalized = response.finalized_features.into_iter().filter(|(_, level)| *level > 0);
    let finalized =
        finalized.map(|(name, level)| fields! { Name: name, MinVersionLevel: level, MaxVersionLevel: level });
    let of_znode =
        (context.has_zookeeper() && context.release.is_in(HAS_FEATURE_ZNODE)).then_some(Offset::ZERO);
    fields! {
        ApiKeys: apis,
        SupportedFeatures: supported.collect::<Vec<_>>(),
        FinalizedFeaturesEpoch: response.finalized_features_epoch.or(of_znode),
        FinalizedFeatures: finalized.collect::<Vec<_>>(),
    }
}

fn versions(api: ApiKey, range: &RangeInclusive<i16>) -> Struct {
    fields! { ApiKey: api.key(), MinVersion: *range.start(), MaxVersion: *range.end() }
}

/// Returns whether a client's software name or version is valid: letters and digits, with `.` and `-` between them.
fn is_software_name(name: &str) -> bool {
    let is_alphanumeric = |letter: char| letter.is_ascii_alphanumeric();
    name.starts_with(is_alphanumeric)
        && name.ends_with(is_alphanumeric)
        && name.chars().all(|letter| is_alphanumeric(letter) || matches!(letter, '.' | '-'))
}
