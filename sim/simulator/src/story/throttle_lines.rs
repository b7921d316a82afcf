//! The lines that a run prints when a replication throttle begins to hold back records.

use super::wording::LineContext;
use kafka::config::ThrottleSide;
use kafka::note::ReplicaNote;

/// Returns the text for an event of a replication throttle. Returns `None` for other events.
pub(super) fn text(note: &ReplicaNote, context: &LineContext<'_>) -> Option<String> {
    let (action, side, rate) = match *note {
        ReplicaNote::LeaderThrottled { follower, rate } => {
            (format!("THROTTLES {}", context.broker(follower)), ThrottleSide::Leader, rate)
        }
        ReplicaNote::InSyncFetchDelayed { follower, rate } => {
            (format!("DELAYS the in-sync follower {}", context.broker(follower)), ThrottleSide::Leader, rate)
        }
        ReplicaNote::FollowerThrottled { rate } => {
            ("THROTTLES its fetches".to_owned(), ThrottleSide::Follower, rate)
        }
        _ => return None,
    };
    Some(format!("{action}: {setting}={rate} is exceeded", setting = side.rate_setting()))
}
