//! One recorded case of retention and compaction.

use serde::Deserialize;
use serde_json::{Map, Value};

/// One recorded test case: the settings of a log, and the operations that were performed on the log.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct RecordedLogCase {
    pub name: String,
    /// The topic's settings.
    pub settings: Map<String, Value>,
    /// The number of slots in the cleaner's offset map.
    pub map_slots: u32,
    /// The value of `producer.id.expiration.ms`: how long the log keeps the state of an inactive producer.
    pub producer_expiry: u32,
    /// Whether the test case has `fetch` steps, which copy batches to a follower's log. The field is accepted in the
    /// file but not used.
    #[serde(default, rename = "follower")]
    _has_follower: bool,
    pub steps: Vec<Step>,
}

/// An operation on the log, with the results that Kafka gave.
#[derive(Deserialize)]
pub(super) struct Step {
    #[serde(flatten)]
    pub operation: Operation,
    /// All JSON fields of this recorded step: the arguments of the log operation, and the results that Kafka returned.
    #[serde(flatten)]
    pub fields: Map<String, Value>,
}

/// A record that a recorded test case appends to the log: its key, the size of its value in bytes, and its timestamp.
pub(super) type CaseRecord = (Option<String>, Option<u16>, Option<i64>);

/// An operation on the log in a recorded test case. Times are milliseconds after the start of the test case.
#[derive(Deserialize)]
#[serde(tag = "do", rename_all = "camelCase")]
pub(super) enum Operation {
    Clock {
        to: i64,
    },
    Append {
        records: Vec<CaseRecord>,
        producer: Option<(i64, i16, i32)>,
        #[serde(default)]
        txn: bool,
    },
    Marker {
        producer: (i64, i16),
        commit: bool,
    },
    Hold,
    Release,
    Set {
        settings: Map<String, Value>,
    },
    DeleteRecords {
        offset: i64,
    },
    ExpireProducers,
    Retention,
    Clean,
    Fetch,
}
