//! Cluster features other than `metadata.version` (KIP-584, KIP-1022): the levels that each release supports, and the
//! levels that a new cluster starts with.
//!
//! `kraft.version` is also a feature, but the Raft layer stores it itself, not in a FeatureLevelRecord.

use super::records::BrokerFeature;
use super::version::MetadataVersion;
use crate::collections::Collect;
use crate::era::Release;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The feature that turns eligible leader replicas on (KIP-966).
pub const ELR_FEATURE: &str = "eligible.leader.replicas.version";
/// The feature for the version of the KRaft protocol. From level 1 on, the voter set can change (KIP-853).
pub const KRAFT_FEATURE: &str = "kraft.version";

/// A map from the name of a cluster feature, such as `transaction.version`, to its level.
pub type Levels = BTreeMap<Arc<str>, i16>;

/// A cluster feature, such as `transaction.version`. `levels` has one entry for each feature level, starting at
/// level 1. Each entry has two values:
///
/// - The first Kafka release that supports the level.
/// - The lowest `metadata.version` at which a new cluster enables the level by default.
struct Feature {
    name: &'static str,
    levels: &'static [(Release, MetadataVersion)],
}

const V4_0: Release = Release::new(4, 0, 0);
const V4_2: Release = Release::new(4, 2, 0);

/// The cluster features that the simulator knows, sorted by name. `metadata.version` and `kraft.version` are not in
/// this list.
const FEATURES: &[Feature] = &[
    Feature { name: ELR_FEATURE, levels: &[(V4_0, MetadataVersion::IBP_4_1_IV0)] },
    Feature { name: "group.version", levels: &[(V4_0, MetadataVersion::IBP_4_0_IV0)] },
    Feature {
        name: "share.version",
        levels: &[
            (Release::new(4, 1, 0), MetadataVersion::IBP_4_2_IV0),
            (Release::new(4, 4, 0), MetadataVersion::IBP_4_4_IV0),
        ],
    },
    Feature { name: "streams.version", levels: &[(V4_2, MetadataVersion::IBP_4_2_IV1)] },
    Feature {
        name: "transaction.version",
        levels: &[(V4_0, MetadataVersion::IBP_4_0_IV2), (V4_0, MetadataVersion::IBP_4_0_IV2)],
    },
];

/// Returns the range of levels that a Kafka release supports for each feature. Brokers and controllers report these
/// ranges when they register.
pub fn supported_by(release: Release) -> Vec<BrokerFeature> {
    let of = |name: &str, least, newest| BrokerFeature {
        name: name.into(),
        min_supported_version: least,
        max_supported_version: newest,
    };
    let knows = |since: &Release| release.is_in(&[(*since, Release::NEXT)]);
    let newest = |feature: &Feature| feature.levels.iter().filter(|(since, _)| knows(since)).count() as i16;
    let levels = MetadataVersion::supported_by(release).into_iter();
    let own = levels.map(|levels| {
        of(MetadataVersion::FEATURE_NAME, levels.start().feature_level(), levels.end().feature_level())
    });
    let others = FEATURES.iter().filter(|feature| newest(feature) > 0);
    let kraft = knows(&KRAFT_VERSION_SINCE).then(|| of(KRAFT_FEATURE, 0, 1));
    own.chain(others.map(|feature| of(feature.name, 0, newest(feature)))).chain(kraft).collect()
}

/// The first Kafka release that supports the `kraft.version` feature.
const KRAFT_VERSION_SINCE: Release = Release::new(3, 9, 0);

/// Returns whether a node supports the given `level` of the feature `name`. `supported` lists the range of levels that
/// the node supports for each feature.
pub fn allows(supported: &[BrokerFeature], name: &str, level: i16) -> bool {
    let range = supported.iter().find(|feature| &*feature.name == name);
    range.map_or(level == 0, |it| (it.min_supported_version..=it.max_supported_version).contains(&level))
}

/// Parses a feature level. A level of `metadata.version` may also be given by name, such as `3.9-IV0`.
pub fn parse(feature: &str, level: &str) -> Option<i16> {
    let named = || MetadataVersion::from_version_string(level).map(MetadataVersion::feature_level);
    let by_name = feature == MetadataVersion::FEATURE_NAME;
    level.parse().ok().filter(|level| *level >= 0).or_else(|| named().filter(|_| by_name))
}

/// Returns the initial feature levels of a cluster whose storage is formatted with the Kafka release `release`. The
/// levels in the argument `given` override the defaults, as `--release-version` and `--feature` do in `kafka-storage
/// format`.
pub fn of_new_cluster(release: Release, given: &Levels) -> Levels {
    let chosen =
        given.get(MetadataVersion::FEATURE_NAME).copied().and_then(MetadataVersion::from_feature_level);
    let Some(version) = chosen.or_else(|| MetadataVersion::latest_production(release)) else {
        return Levels::new();
    };
    let supported = supported_by(release);
    let default = |feature: &Feature| {
        let on = feature.levels.iter().filter(|(_, from)| version >= *from).count() as i16;
        let most = (0..=on).rev().find(|level| allows(&supported, feature.name, *level));
        (Arc::from(feature.name), most.unwrap_or(0))
    };
    let mut levels: Levels = FEATURES.iter().map(default).collect_btree_map();
    levels.insert(MetadataVersion::FEATURE_NAME.into(), version.feature_level());
    levels.extend(given.iter().map(|(name, level)| (Arc::clone(name), *level)));
    levels.retain(|_, level| *level > 0);
    levels
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_clusters_get_the_same_levels_as_in_kafka() {
        let levels = |release, given: &[(&str, i16)]| {
            let given = given.iter().map(|(name, level)| (Arc::from(*name), *level)).collect();
            let all = of_new_cluster(release, &given);
            all.iter().map(|(name, level)| format!("{name}={level}")).collect::<Vec<_>>().join(" ")
        };
        for (release, expected) in [
            (Release::new(3, 3, 2), "metadata.version=7"),
            (Release::new(3, 9, 2), "metadata.version=21"),
            (Release::new(4, 0, 2), "group.version=1 metadata.version=25 transaction.version=2"),
            (
                Release::new(4, 4, 0),
                "eligible.leader.replicas.version=1 group.version=1 metadata.version=33 share.version=2 streams.version=1 transaction.version=2",
            ),
        ] {
            assert_eq!(levels(release, &[]), expected, "{release}");
        }
        let old = levels(Release::new(4, 4, 0), &[("metadata.version", 21), ("kraft.version", 1)]);
        assert_eq!(old, "kraft.version=1 metadata.version=21");
    }

    #[test]
    fn a_release_allows_only_its_supported_levels() {
        let supported = supported_by(Release::new(4, 2, 0));
        for (name, level, allowed) in [
            ("metadata.version", 7, true),
            ("metadata.version", 6, false),
            ("metadata.version", 30, false),
            ("share.version", 1, true),
            ("share.version", 2, false),
            ("kraft.version", 1, true),
            ("unheard.of", 0, true),
            ("unheard.of", 1, false),
        ] {
            assert_eq!(allows(&supported, name, level), allowed, "{name} {level}");
        }
        assert!(!allows(&supported_by(Release::new(3, 8, 1)), KRAFT_FEATURE, 1));
    }
}
