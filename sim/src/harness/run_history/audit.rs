//! What the checkers of a cluster have found: which properties were kept, violated or not judged, what has become of
//! every acknowledged record, and the account of the user's application. The field names are those of `GET /verdict`.

use super::check::Check;
use serde::{Serialize, Serializer};
use serde_json::json;
use simulator::history::accounts::external::{FailOn, Origin};
use simulator::history::accounts::share_account::ShareAccount;
use simulator::story::share_lines;
use std::collections::BTreeMap;
use std::fmt;

#[derive(Clone, Default, Debug, Serialize)]
pub(crate) struct Audit {
    /// Whether a real client has sent a request.
    #[serde(skip)]
    pub has_requests: bool,
    /// A sentence for each group and topic that a report names and that has never existed.
    #[serde(skip)]
    pub unknown_names: Vec<String>,
    pub violations: Vec<ViolationEntry>,
    pub violation_count: u64,
    /// The steps of the scenario file that have failed or had no effect.
    pub failed_steps: Vec<String>,
    pub properties: BTreeMap<&'static str, Check>,
    /// The reason for each property that was not judged.
    pub not_judged: BTreeMap<&'static str, &'static str>,
    pub records: Records,
    pub transactions: Transactions,
    /// The results for the records of the user's application. `None` before its first `POST /report`, unless the server
    /// has `--fail-on`.
    pub application: Option<Application>,
    /// What has become of the records in each share group.
    #[serde(skip_serializing_if = "Vec::is_empty", serialize_with = "serialize_shares")]
    pub share_groups: Vec<ShareAccount>,
}

fn serialize_shares<S: Serializer>(accounts: &[ShareAccount], serializer: S) -> Result<S::Ok, S::Error> {
    share_lines::json(accounts).serialize(serializer)
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct ViolationEntry {
    pub property: &'static str,
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
    /// The virtual time at which the violation was detected.
    pub at_ms: u64,
    pub report: Vec<String>,
}

/// What has become of the acknowledged records. `acknowledged` is the sum of the counts from `kept` to `lost_count`.
#[derive(Clone, Default, Debug, Serialize)]
pub(crate) struct Records {
    pub acknowledged: u64,
    /// The records that are in the log of their partition's leader.
    pub kept: u64,
    /// Removed by retention, compaction, DeleteRecords or the deletion of the topic.
    pub deleted: u64,
    pub aborted: u64,
    pub in_open_transactions: u64,
    /// The records that are on a replica of a partition that has no leader.
    pub unavailable: u64,
    /// The records whose batch the checkers found in no log when its acknowledgement arrived.
    pub untraced: u64,
    pub lost_count: u64,
    pub lost: Vec<LostRecord>,
    /// The number of lost records that a broker has dropped, because it took their batch for a retry of another one.
    pub dropped_as_duplicates: u64,
    /// Sent with `acks=0`, and so neither acknowledged nor traced.
    pub sent_without_acks: u64,
    /// The ranges of offsets that a group has committed past without fetching them.
    pub skipped: Vec<SkippedOffsets>,
    /// The number of offsets in all skipped ranges.
    pub skipped_count: u64,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct LostRecord {
    pub topic: String,
    pub partition: i32,
    /// The offset that the producer received.
    pub offset: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<Box<str>>,
    pub cause: String,
    /// The setting or fault that allows the loss, such as `acks=1`.
    pub allowed_by: Option<&'static str>,
    /// Whether the client has caused the loss, by giving the record the sequence number of another one.
    #[serde(skip)]
    pub has_reused_sequence: bool,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct SkippedOffsets {
    pub group: String,
    pub topic: String,
    pub partition: i32,
    pub first_offset: i64,
    pub last_offset: i64,
    /// Whether the group began at the end of the partition, after these offsets.
    pub started_at_end: bool,
}

/// The transactions of real clients.
#[derive(Clone, Default, Debug, Serialize)]
pub(crate) struct Transactions {
    /// The transactions whose commit was confirmed to the client.
    pub committed: u64,
    /// The transactions whose abort was confirmed to the client.
    pub aborted: u64,
    /// The transactions that were aborted after they had exceeded their timeout.
    pub timed_out: Vec<TimedOut>,
    pub timed_out_count: u64,
    /// The requests to commit that have received an error after which a retry cannot succeed.
    pub refused_commits: Vec<RefusedCommit>,
    pub refused_commit_count: u64,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct TimedOut {
    pub transactional_id: String,
    pub at_ms: u64,
    pub timeout_ms: u64,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct RefusedCommit {
    pub transactional_id: String,
    pub at_ms: u64,
    pub error: &'static str,
}

/// What has become of the records that the application has reported.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Application {
    #[serde(skip)]
    pub has_reports: bool,
    /// Whether the account fails the verdict.
    #[serde(skip)]
    pub fails: bool,
    pub acknowledged: u64,
    pub processed: Option<u64>,
    pub lost: Vec<Box<str>>,
    pub lost_count: u64,
    /// The details of each id in `lost`, once for each group that has lost it.
    pub losses: Vec<Loss>,
    pub aborted: Vec<Box<str>>,
    pub aborted_count: u64,
    pub repeated: Vec<Box<str>>,
    pub repeated_count: u64,
    pub duplicated: Vec<Box<str>>,
    pub duplicated_count: u64,
    pub pending: Vec<Box<str>>,
    pub pending_count: u64,
    pub expired: Vec<Box<str>>,
    pub expired_count: u64,
    pub undecided: Vec<Box<str>>,
    pub undecided_count: u64,
    pub unknown: Vec<Box<str>>,
    pub unknown_count: u64,
    pub unknown_groups: Vec<Box<str>>,
    pub unknown_topics: Vec<Box<str>>,
    /// The result for each finding that `--fail-on` names.
    #[serde(serialize_with = "serialize_findings")]
    pub fail_on: BTreeMap<FailOn, Check>,
}

fn serialize_findings<S: Serializer>(
    findings: &BTreeMap<FailOn, Check>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    let json = |check: &Check| match check {
        Check::Passed => json!({ "result": "ok" }),
        Check::Failed => json!({ "result": "failed" }),
        Check::NotJudged(reason) => json!({ "result": "not judged", "reason": reason }),
    };
    serializer.collect_map(findings.iter().map(|(finding, check)| (finding, json(check))))
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Loss {
    pub id: Box<str>,
    pub topic: Option<String>,
    pub partition: Option<i32>,
    pub offset: Option<i64>,
    /// The group that has committed past the record.
    pub group: Option<String>,
    pub cause: String,
}

/// A record that the user's application has handled wrongly.
#[derive(Clone, Debug)]
pub(crate) struct RecordFailure {
    pub defect: Defect,
    pub id: Box<str>,
    pub origin: Origin,
}

/// What is wrong with a record of the user's application.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Defect {
    /// The record is lost, for this cause.
    Lost(String),
    /// The record was processed although its transaction was aborted.
    Aborted,
    /// The record has a finding that `--fail-on` names.
    Chosen(FailOn),
}

/// Writes the predicate of a sentence whose subject is the record.
impl fmt::Display for Defect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Defect::Lost(cause) => write!(f, "is LOST: {cause}"),
            Defect::Aborted => f.write_str("was processed, but its transaction was ABORTED"),
            Defect::Chosen(FailOn::Duplicated) => f.write_str("was written more than once"),
            Defect::Chosen(FailOn::Repeated) => f.write_str("was processed more than once"),
            Defect::Chosen(FailOn::Pending) => f.write_str("was not processed"),
        }
    }
}
