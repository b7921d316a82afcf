//! One recorded case of a share partition.

use serde::Deserialize;
use serde_json::Value;

/// The most records of a step, and the most offsets of a range.
pub const MOST_RECORDS: i64 = 100_000;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct RecordedShareCase {
    pub case: String,
    pub kafka: String,
    pub delivery_limit: i16,
    pub max_locks: i32,
    pub reset: String,
    pub steps: Vec<Step>,
}

#[derive(Deserialize)]
pub(super) struct Step {
    #[serde(flatten)]
    pub action: Action,
    pub answer: Option<Value>,
    #[serde(default)]
    pub written: Vec<Value>,
    pub start: Option<i64>,
}

/// The first and the last offset, and their acknowledgement.
pub type Acknowledged = (i64, i64, Kind);

#[derive(Copy, Clone, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    Gap,
    Accept,
    Release,
    Reject,
    Renew,
}

#[derive(Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case")]
pub(super) enum Action {
    Produce {
        count: i64,
    },
    Fetch {
        member: String,
        session: i32,
        max: i32,
        #[serde(default)]
        strict: bool,
    },
    Acknowledge {
        member: String,
        session: i32,
        ranges: Vec<Acknowledged>,
    },
    Close {
        member: String,
    },
    Disconnect {
        member: String,
    },
    /// The locks that the step before has taken expire, and no others.
    LocksEnd,
    LeaderRestarts,
    Consumer {
        member: String,
        mode: String,
        max: i32,
        #[serde(default)]
        strict: bool,
    },
    Poll {
        member: String,
    },
    Mark {
        member: String,
        ranges: Vec<Acknowledged>,
    },
    Commit {
        member: String,
    },
}
