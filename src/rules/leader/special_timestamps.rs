//! A negative timestamp in a ListOffsets request selects a special offset, such as the earliest or the latest.
//!
//! - Up to 3.8, a broker accepts its special timestamps in every request version. Any other negative timestamp finds
//!   the first record.
//! - From 3.9 (KAFKA-17331), a broker refuses a negative timestamp that the request's version does not define.
//!
//! Only real clients send such requests, so a scenario cannot override this behaviour.

use crate::era::{Release, ReleaseRange};
use crate::error::ErrorCode;
use crate::messages::ApiKey;
use crate::messages::list_offsets::OffsetQuery;
use crate::time::Timestamp;

/// The special timestamps, each with the first version that has it. Without tiered storage, the earliest local offset
/// (-4) is the log start offset, and the earliest offset pending upload (-6) does not exist.
const SPECIAL_TIMESTAMPS: [(i64, i16, OffsetQuery); 6] = [
    (-1, 0, OffsetQuery::Latest),
    (-2, 0, OffsetQuery::Earliest),
    (-3, 7, OffsetQuery::MaxTimestamp),
    (-4, 8, OffsetQuery::Earliest),
    (-5, 9, OffsetQuery::LatestTiered),
    (-6, 11, OffsetQuery::LatestTiered),
];

/// The releases that check a negative timestamp against the request's version.
const CHECKS_VERSION: &[ReleaseRange] = &[(Release::new(3, 9, 0), Release::NEXT)];

/// Returns the offset that a broker of `release` looks up for the timestamp in a ListOffsets request of `version`.
pub(crate) fn query(timestamp: Timestamp, version: i16, release: Release) -> Result<OffsetQuery, ErrorCode> {
    let is_checked = release.is_in(CHECKS_VERSION);
    let version = if is_checked { Some(version) } else { ApiKey::ListOffsets.newest_version(release) };
    match SPECIAL_TIMESTAMPS
        .iter()
        .find(|(special, since, _)| *special == timestamp.0 && Some(*since) <= version)
    {
        Some((.., query)) => Ok(*query),
        None if timestamp.0 < 0 && is_checked => Err(ErrorCode::UNSUPPORTED_VERSION),
        None => Ok(OffsetQuery::AtOrAfter(timestamp.max(Timestamp::NONE))),
    }
}
