//! Compares the API versions of each release with those of real Kafka.

use crate::kafka::vectors;
use crate::kafka::vectors::{VERSIONS, at};
use kafka::era::{Era, RELEASES};
use kafka::messages::ApiKey;

/// Reads the table of API versions that was recorded from real Kafka: each API key with its versions per release.
fn table() -> Vec<(i16, String)> {
    let text = vectors::read("api-keys/api-keys.tsv");
    text.lines()
        .skip(1)
        .map(|line| {
            let mut cells = line.split('\t');
            let key = cells.next().and_then(|key| key.parse().ok()).expect("a number");
            (key, cells.nth(1).expect("versions").to_owned())
        })
        .collect()
}

#[test]
fn every_api_has_the_versions_of_its_release() {
    let table = table();
    for api in ApiKey::ALL.iter().filter(|api| api.key() >= 0) {
        let (_, cell) = table.iter().find(|(key, _)| *key == api.key()).expect("a Kafka API");
        for version in VERSIONS {
            let era = Era::parse(version).expect("a release");
            // In the table of API versions, `none` marks an API of ZooKeeper mode. Kafka 4.0 supports no version of
            // such an API, but still reserves its API key.
            // A broker also does not advertise an API whose versions are all unstable.
            let is_offered = |versions: &&str| *versions != "none" && !versions.ends_with("(all unstable)");
            let offered = at(cell, version).filter(is_offered).map(|versions| {
                // An entry such as `0-9 (stable 0-8)` in the table of API versions means that version 9 is unstable. A
                // broker advertises only the stable versions, 0-8.
                let offered = versions.split_once("(stable ").map_or(versions, |(_, stable)| stable);
                let (oldest, newest) = offered.trim_end_matches(')').split_once('-').expect("lowest-highest");
                (oldest.parse().expect("a number"), newest.parse().expect("a number"))
            });
            let newest = api.newest_version(era.release);
            let ours: Option<(i16, i16)> = newest.map(|newest| (api.oldest_version(era.release), newest));
            assert_eq!(ours, offered, "{} in {version}", api.name());
        }
    }
}

#[test]
fn releases_from_4_0_on_have_no_version_in_common_with_0_10_2() {
    for newer in ["4.0", "4.4"].map(|line| Era::parse(line).expect("a release")) {
        for (older, speaks) in [("0.10.2", false), ("0.11.0", true), ("2.8", true)] {
            let older = Era::parse(older).expect("a release");
            for api in [ApiKey::Produce, ApiKey::Fetch] {
                assert_eq!(api.version(&newer, &older).is_some(), speaks, "{} {newer} {older}", api.name());
            }
        }
    }
}

#[test]
fn two_releases_use_their_newest_common_version() {
    for one in RELEASES.iter().map(|release| Era::of(*release)) {
        for other in RELEASES.iter().map(|release| Era::of(*release)) {
            for api in ApiKey::ALL {
                let newest = (api.newest_version(one.release), api.newest_version(other.release));
                let oldest = api.oldest_version(one.release).max(api.oldest_version(other.release));
                let expected = newest.0.zip(newest.1).map(|(one, other)| one.min(other));
                let expected = expected.filter(|version| *version >= oldest);
                assert_eq!(api.version(&one, &other), expected, "{} {one} {other}", api.name());
            }
        }
    }
}
