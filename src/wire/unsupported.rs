//! Explains why a request is not served: whether the limit is Trial's or the Kafka release's, and what to do instead.

use crate::era::Release;
use crate::messages::ApiKey;
use crate::wire::Refusal;

/// The keys and names of Kafka's APIs that Trial does not offer to clients, grouped by the advice for the user.
const MISSING: &[(&str, &[(i16, &str)])] = &[
    (
        "set `enable.metrics.push=false` in the client",
        &[(71, "GetTelemetrySubscriptions"), (72, "PushTelemetry")],
    ),
    (
        "only brokers and controllers send it, and a real one cannot join a simulated cluster",
        &[
            (4, "LeaderAndIsr"),
            (5, "StopReplica"),
            (6, "UpdateMetadata"),
            (7, "ControlledShutdown"),
            (52, "Vote"),
            (53, "BeginQuorumEpoch"),
            (54, "EndQuorumEpoch"),
            (56, "AlterPartition"),
            (58, "Envelope"),
            (59, "FetchSnapshot"),
            (62, "BrokerRegistration"),
            (63, "BrokerHeartbeat"),
            (67, "AllocateProducerIds"),
            (70, "ControllerRegistration"),
            (73, "AssignReplicasToDirs"),
            (82, "UpdateRaftVoter"),
        ],
    ),
];

/// Returns the name of an API that Trial does not offer, and the advice for the user.
fn missing(key: i16) -> Option<(&'static str, &'static str)> {
    MISSING.iter().find_map(|(advice, apis)| Some((apis.iter().find(|(of, _)| *of == key)?.1, *advice)))
}

/// Returns the refusal of a request whose API a broker of `release` does not offer.
pub(super) fn api(key: i16, release: Release) -> Refusal {
    Refusal::new(match (missing(key), ApiKey::ALL.iter().find(|api| key >= 0 && api.key() == key)) {
        (Some((name, advice)), _) => format!("Trial does not serve Kafka's API {name} (key {key}): {advice}"),
        (None, Some(api)) if api.newest_version(release).is_some() => {
            format!(
                "the brokers of this Kafka {release} cluster do not offer the API {} (key {key})",
                api.name()
            )
        }
        (None, Some(api)) => format!("Kafka {release} does not have the API {} (key {key})", api.name()),
        (None, None) => format!("no Kafka release that Trial knows has an API with the key {key}"),
    })
}

/// Returns the refusal of a request whose API a broker of `release` offers, but not in this version.
pub(super) fn version(api: ApiKey, version: i16, release: Release) -> Refusal {
    let (name, oldest) = (api.name(), api.oldest_version(release));
    let newest = api.newest_version(release).expect("the release has each API that is offered");
    Refusal::new(match (oldest..=newest).contains(&version) {
        true => format!(
            "Trial does not serve {name} v{version}, although Kafka {release} does: use a newer client"
        ),
        false => format!("Kafka {release} does not support {name} v{version}, only v{oldest} to v{newest}"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::era::RELEASES;
    use crate::wire::apis::offered;

    #[test]
    fn every_api_of_kafka_is_either_offered_or_named_as_missing() {
        let offered: Vec<i16> =
            offered(*RELEASES.last().unwrap(), false).map(|(api, _)| api.key.key()).collect();
        for line in include_str!("../../sim/vectors/api-keys/api-keys.tsv").lines().skip(1) {
            let cells: Vec<&str> = line.split('\t').collect();
            let key = cells[0].parse().unwrap();
            let newest_name = cells[1].rsplit(' ').next().unwrap();
            let expected = (!offered.contains(&key)).then(|| newest_name.replace('_', ""));
            assert_eq!(missing(key).map(|(name, _)| name.to_uppercase()), expected, "{key}");
        }
    }

    #[test]
    fn a_refusal_says_whose_limit_it_is() {
        let release = Release::new(2, 7, 2);
        for (refusal, start) in [
            (api(4, release), "Trial does not serve Kafka's API LeaderAndIsr (key 4): only brokers"),
            (api(55, release), "the brokers of this Kafka 2.7.2 cluster do not offer the API DescribeQuorum"),
            (api(61, release), "Kafka 2.7.2 does not have the API DescribeProducers (key 61)"),
            (api(-1, release), "no Kafka release that Trial knows"),
            (version(ApiKey::OffsetCommit, 0, release), "Trial does not serve OffsetCommit v0, although"),
            (
                version(ApiKey::Metadata, 12, release),
                "Kafka 2.7.2 does not support Metadata v12, only v0 to v9",
            ),
        ] {
            assert!(refusal.to_string().starts_with(start), "{refusal}");
        }
    }
}
