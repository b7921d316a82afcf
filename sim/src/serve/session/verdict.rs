//! The verdict of a session: which properties were kept, violated or not judged, what has become of every acknowledged
//! record, and the account of the user's application. `GET /verdict` returns it as JSON.

mod summary;

pub(crate) use simulator::observers::checkers::external::{FailOn, RecordId};

use super::Snapshot;
use super::service::ServiceVerdict;
use kafka::ids::Offset;
use serde::Serialize;
use simulator::observers::checkers::Violation;
use simulator::observers::checkers::audit::{AuditedRecord, RecordFate};
use simulator::observers::checkers::external::{
    ApplicationAccount, ApplicationLoss, Judgement, RecordList, Skipped,
};
use simulator::observers::checkers::ledger::Outcome;
use simulator::observers::checkers::share::account::ShareAccount;
use simulator::observers::trace::layout::few;
use simulator::observers::trace::share_lines;
use simulator::scenarios::problem::near;
use simulator::scenarios::run::RunResult;
use std::collections::{BTreeMap, BTreeSet};

/// The most entries of one list in the JSON form. Each list has a count beside it, which has no limit.
const MOST_LISTED: usize = 100_000;

/// The verdict of a session so far.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Verdict {
    /// Whether no property was violated, the application has not failed, and no step has failed.
    ok: bool,
    /// The verdict in words, with losses and violations first.
    summary: Vec<String>,
    violations: Vec<ViolationEntry>,
    violation_count: u64,
    /// The steps of the scenario file that have failed or had no effect.
    failed_steps: Vec<String>,
    /// `kept`, `violated` or `not judged`, for every property.
    properties: BTreeMap<&'static str, &'static str>,
    /// The reason for each property that was not judged.
    not_judged: BTreeMap<&'static str, &'static str>,
    records: Records,
    transactions: Transactions,
    /// The results for the records of the user's application. `None` before its first `POST /report`, unless the server
    /// has `--fail-on`.
    application: Option<Application>,
    /// The results for the command that a `service` step has started.
    #[serde(skip_serializing_if = "Option::is_none")]
    service: Option<ServiceVerdict>,
    /// What has become of the records in each share group.
    #[serde(skip_serializing_if = "Vec::is_empty", serialize_with = "serialize_shares")]
    share_groups: Vec<ShareAccount>,
}

fn serialize_shares<S: serde::Serializer>(
    accounts: &[ShareAccount],
    serializer: S,
) -> Result<S::Ok, S::Error> {
    share_lines::json(accounts).serialize(serializer)
}

#[derive(Clone, Debug, Serialize)]
struct ViolationEntry {
    property: &'static str,
    topic: String,
    partition: i32,
    offset: i64,
    /// The virtual time at which the violation was detected.
    at_ms: u64,
    report: Vec<String>,
}

/// What has become of the acknowledged records. `acknowledged` is the sum of the counts from `kept` to `lost_count`.
#[derive(Clone, Default, Debug, Serialize)]
struct Records {
    acknowledged: u64,
    /// The records that are in the log of their partition's leader.
    kept: u64,
    /// Removed by retention, compaction, DeleteRecords or the deletion of the topic.
    deleted: u64,
    aborted: u64,
    in_open_transactions: u64,
    /// The records that are on a replica of a partition that has no leader.
    unavailable: u64,
    /// The records whose batch the checkers found in no log when its acknowledgement arrived.
    untraced: u64,
    lost_count: u64,
    lost: Vec<LostRecord>,
    /// Sent with `acks=0`, and so neither acknowledged nor traced.
    sent_without_acks: u64,
    /// The ranges of offsets that a group has committed past without fetching them.
    skipped: Vec<SkippedOffsets>,
    /// The number of offsets in all skipped ranges.
    skipped_count: u64,
}

#[derive(Clone, Debug, Serialize)]
struct LostRecord {
    topic: String,
    partition: i32,
    /// The offset that the producer received.
    offset: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<Box<str>>,
    cause: String,
    /// The setting or fault that allows the loss, such as `acks=1`.
    allowed_by: Option<&'static str>,
}

#[derive(Clone, Debug, Serialize)]
struct SkippedOffsets {
    group: String,
    topic: String,
    partition: i32,
    first_offset: i64,
    last_offset: i64,
    /// Whether the group began at the end of the partition, after these offsets.
    started_at_end: bool,
}

/// The transactions of real clients.
#[derive(Clone, Debug, Serialize)]
struct Transactions {
    /// The transactions whose commit was confirmed to the client.
    committed: u64,
    /// The transactions whose abort was confirmed to the client.
    aborted: u64,
    /// The transactions that were aborted after they had exceeded their timeout.
    timed_out: Vec<TimedOut>,
    timed_out_count: u64,
    /// The requests to commit that have received an error after which a retry cannot succeed.
    refused_commits: Vec<RefusedCommit>,
    refused_commit_count: u64,
}

#[derive(Clone, Debug, Serialize)]
struct TimedOut {
    transactional_id: String,
    at_ms: u64,
    timeout_ms: u64,
}

#[derive(Clone, Debug, Serialize)]
struct RefusedCommit {
    transactional_id: String,
    at_ms: u64,
    error: &'static str,
}

/// The JSON form of an [`ApplicationAccount`].
#[derive(Clone, Debug, Serialize)]
struct Application {
    #[serde(skip)]
    has_reports: bool,
    acknowledged: u64,
    processed: Option<u64>,
    lost: Vec<Box<str>>,
    lost_count: u64,
    /// The details of each id in `lost`, once for each group that has lost it.
    losses: Vec<Loss>,
    aborted: Vec<Box<str>>,
    aborted_count: u64,
    repeated: Vec<Box<str>>,
    repeated_count: u64,
    duplicated: Vec<Box<str>>,
    duplicated_count: u64,
    pending: Vec<Box<str>>,
    pending_count: u64,
    expired: Vec<Box<str>>,
    expired_count: u64,
    undecided: Vec<Box<str>>,
    undecided_count: u64,
    unknown: Vec<Box<str>>,
    unknown_count: u64,
    unknown_groups: Vec<Box<str>>,
    unknown_topics: Vec<Box<str>>,
    /// The result for each finding that `--fail-on` names.
    fail_on: BTreeMap<FailOn, Checked>,
}

/// Whether any record has a finding that `--fail-on` names.
#[derive(Copy, Clone, Debug, Serialize)]
#[serde(tag = "result", content = "reason")]
enum Checked {
    #[serde(rename = "ok")]
    Ok,
    #[serde(rename = "failed")]
    Failed,
    #[serde(rename = "not judged")]
    NotJudged(&'static str),
}

#[derive(Clone, Debug, Serialize)]
struct Loss {
    id: Box<str>,
    topic: Option<String>,
    partition: Option<i32>,
    offset: Option<i64>,
    /// The group that has committed past the record.
    group: Option<String>,
    cause: String,
}

impl Verdict {
    /// Returns the verdict of the session at the time of `snapshot`.
    pub(crate) fn of(snapshot: &Snapshot) -> Verdict {
        let RunResult { world, audit, violations, not_reached, .. } = &snapshot.result;
        let service = snapshot.ready.scenario().service().map(|service| ServiceVerdict::of(service, world));
        let mut verdict = Verdict {
            ok: violations.is_empty()
                && service.as_ref().is_none_or(|service| service.failures.is_empty())
                && not_reached.is_empty()
                && audit.application.as_ref().is_none_or(|account| !account.fails()),
            summary: Vec::new(),
            violations: violations.iter().take(MOST_LISTED).map(ViolationEntry::of).collect(),
            violation_count: violations.len() as u64,
            failed_steps: not_reached.iter().map(ToString::to_string).collect(),
            properties: BTreeMap::new(),
            not_judged: BTreeMap::new(),
            records: Records::of(&snapshot.result),
            transactions: Transactions::of(&snapshot.result),
            application: audit.application.as_ref().map(Application::of),
            service,
            share_groups: audit.shares.clone(),
        };
        for (property, judgement) in world.checks.judgements(audit, &world.nodes) {
            let word = match judgement {
                Judgement::Kept => "kept",
                Judgement::Violated => "violated",
                Judgement::NotJudged(reason) => {
                    verdict.not_judged.insert(property, reason);
                    "not judged"
                }
            };
            verdict.properties.insert(property, word);
        }
        verdict.summary = summary::lines(&verdict, unknown_names(&snapshot.result));
        if !world.checks.has_external_requests() {
            verdict.summary.insert(0, "no real client has sent a request, so none was tested".to_owned());
        }
        verdict
    }

    /// Returns whether no property was violated, the application has not failed, and no step has failed. A loss
    /// that the settings allow, such as with `acks=1`, counts only if the application reported the record as
    /// acknowledged.
    pub(crate) fn is_ok(&self) -> bool {
        self.ok
    }

    /// Returns whether some acknowledged records are in a partition without a leader, so that they may be lost.
    pub(crate) fn has_unavailable_records(&self) -> bool {
        self.records.unavailable > 0
    }

    pub(crate) fn service(&self) -> Option<&ServiceVerdict> {
        self.service.as_ref()
    }

    /// Returns the lines about the records that Kafka has lost, and about violated properties.
    pub(crate) fn damage(&self) -> Vec<String> {
        summary::damage(self)
    }

    /// Returns the verdict as lines for a terminal, with losses and violations first.
    pub(crate) fn lines(&self) -> Vec<String> {
        self.summary.clone()
    }
}

/// Returns a sentence for each group and topic that a report names and that has never existed.
pub(super) fn unknown_names(result: &RunResult) -> Vec<String> {
    let (Some(account), checks) = (&result.audit.application, &result.world.checks) else {
        return Vec::new();
    };
    let kinds = [
        ("group", &account.unknown_groups, checks.known_groups()),
        ("topic", &account.unknown_topics, checks.known_topics()),
    ];
    let mut lines = Vec::new();
    for (kind, unknown, known) in kinds {
        let known = Vec::from_iter(known);
        lines.extend(unknown.iter().take(summary::MOST_SHOWN).map(|name| {
            let help = match near(name, known.iter().copied()) {
                Some(nearest) => format!("did you mean `{nearest}`?"),
                None if known.is_empty() => format!("there is no {kind}"),
                None => format!("the {kind}s are: {}", few(&known, ", ")),
            };
            format!("a report names the {kind} `{name}`, which has never existed; {help}")
        }));
    }
    lines
}

impl Transactions {
    fn of(result: &RunResult) -> Transactions {
        let (counts, failed) =
            (result.world.checks.external_counts(), result.world.checks.failed_transactions());
        let timed_out = failed.timed_out.iter().map(|one| TimedOut {
            transactional_id: one.transactional_id.to_string(),
            at_ms: one.at.millis(),
            timeout_ms: one.timeout.millis(),
        });
        let refused = failed.refused.iter().map(|one| RefusedCommit {
            transactional_id: one.transactional_id.to_string(),
            at_ms: one.at.millis(),
            error: one.error.of_client().name(&result.era),
        });
        Transactions {
            committed: counts.committed_transactions,
            aborted: counts.aborted_transactions,
            timed_out: timed_out.collect(),
            timed_out_count: failed.timed_out_count,
            refused_commits: refused.collect(),
            refused_commit_count: failed.refused_count,
        }
    }
}

impl ViolationEntry {
    fn of(violation: &Violation) -> ViolationEntry {
        ViolationEntry {
            property: violation.property,
            topic: violation.partition.topic.name().to_owned(),
            partition: violation.partition.partition,
            offset: violation.offset.0,
            at_ms: violation.at.millis(),
            report: violation.report.clone(),
        }
    }
}

impl Records {
    fn of(result: &RunResult) -> Records {
        let checks = &result.world.checks;
        let (counts, skipped) = (checks.external_counts(), checks.skipped_by_external_groups());
        let mut records = Records {
            acknowledged: counts.forgotten,
            deleted: counts.forgotten,
            sent_without_acks: counts.unacknowledged,
            skipped_count: skipped.iter().map(|one| one.offsets.end.abs_diff(one.offsets.start)).sum(),
            skipped: skipped.iter().take(MOST_LISTED).map(SkippedOffsets::of).collect(),
            ..Records::default()
        };
        for (record, send) in result.audit.records.all().zip(checks.ledger.sends()) {
            let Outcome::Acked(_, offset) = *record.result.outcome() else { continue };
            records.acknowledged += record.count;
            let id = |index| checks.record_id_in(send.id, index).map(Box::from);
            match &record.fate {
                RecordFate::Kept | RecordFate::KeptFrom(_) | RecordFate::Duplicate(_) => {
                    let below_start = match (&record.fate, offset) {
                        (RecordFate::KeptFrom(start), Some(offset)) => {
                            u64::try_from(*start - offset).unwrap_or(0)
                        }
                        _ => 0,
                    };
                    let deleted = record
                        .removed
                        .as_ref()
                        .map_or(0, |removed| removed.records)
                        .max(below_start)
                        .min(record.count);
                    records.deleted += deleted;
                    records.kept += record.count - deleted;
                }
                RecordFate::Deleted(_)
                | RecordFate::Expired(_)
                | RecordFate::Compacted(_)
                | RecordFate::TopicDeleted => records.deleted += record.count,
                RecordFate::Aborted => records.aborted += record.count,
                RecordFate::Open => records.in_open_transactions += record.count,
                RecordFate::Waiting => records.unavailable += record.count,
                RecordFate::NotPromised => records.untraced += record.count,
                RecordFate::Lost { declared, how } => records.add_lost(&record, offset, (how, *declared), id),
                RecordFate::Torn(marker) => {
                    let cause = format!("the committed transaction has an abort marker at offset {marker}");
                    records.add_lost(&record, offset, (&cause, None), id);
                }
            }
        }
        records.lost.sort_by(|one, other| {
            (&one.topic, one.partition, one.offset).cmp(&(&other.topic, other.partition, other.offset))
        });
        records
    }

    /// Adds the records of a lost batch. `first` is the offset of the first record, and `id` returns a record's id.
    fn add_lost(
        &mut self,
        batch: &AuditedRecord,
        first: Option<Offset>,
        (cause, allowed_by): (&str, Option<&'static str>),
        id: impl Fn(usize) -> Option<Box<str>>,
    ) {
        self.lost_count += batch.count;
        let listed = (batch.count as usize).min(MOST_LISTED - self.lost.len());
        self.lost.extend((0..listed).map(|index| LostRecord {
            topic: batch.partition.topic.name().to_owned(),
            partition: batch.partition.partition,
            offset: first.map(|first| first.0 + index as i64),
            id: id(index),
            cause: cause.to_owned(),
            allowed_by,
        }));
    }
}

impl SkippedOffsets {
    fn of(skipped: &Skipped) -> SkippedOffsets {
        SkippedOffsets {
            group: skipped.group.to_string(),
            topic: skipped.partition.topic.name().to_owned(),
            partition: skipped.partition.partition,
            first_offset: skipped.offsets.start,
            last_offset: skipped.offsets.end - 1,
            started_at_end: skipped.started_at_end,
        }
    }
}

impl Application {
    fn of(account: &ApplicationAccount) -> Application {
        let listed = |list: &RecordList| list.keys().take(MOST_LISTED).cloned().collect();
        let mut seen = BTreeSet::new();
        let lost: Vec<_> = account.lost.iter().map(|loss| &loss.id).filter(|id| seen.insert(*id)).collect();
        let checked = |finding| match account.with(finding).next() {
            Some(_) => Checked::Failed,
            None => account.why_not_judged(finding).map_or(Checked::Ok, Checked::NotJudged),
        };
        Application {
            has_reports: account.has_reports,
            acknowledged: account.acknowledged,
            processed: account.processed,
            lost_count: lost.len() as u64,
            lost: lost.into_iter().take(MOST_LISTED).cloned().collect(),
            losses: account.lost.iter().take(MOST_LISTED).map(Loss::of).collect(),
            aborted: listed(&account.aborted),
            aborted_count: account.aborted.len() as u64,
            repeated: listed(&account.repeated),
            repeated_count: account.repeated.len() as u64,
            duplicated: listed(&account.duplicated),
            duplicated_count: account.duplicated.len() as u64,
            pending: listed(&account.pending),
            pending_count: account.pending.len() as u64,
            expired: listed(&account.expired),
            expired_count: account.expired.len() as u64,
            undecided: listed(&account.undecided),
            undecided_count: account.undecided.len() as u64,
            unknown: account.unknown.iter().take(MOST_LISTED).cloned().collect(),
            unknown_count: account.unknown.len() as u64,
            unknown_groups: account.unknown_groups.iter().take(MOST_LISTED).cloned().collect(),
            unknown_topics: account.unknown_topics.iter().take(MOST_LISTED).cloned().collect(),
            fail_on: account.fail_on.iter().map(|&finding| (finding, checked(finding))).collect(),
        }
    }
}

impl Loss {
    fn of(loss: &ApplicationLoss) -> Loss {
        Loss {
            id: loss.id.clone(),
            topic: loss.place.map(|(partition, _)| partition.topic.name().to_owned()),
            partition: loss.place.map(|(partition, _)| partition.partition),
            offset: loss.place.map(|(_, offset)| offset.0),
            group: loss.group.as_deref().map(str::to_owned),
            cause: loss.cause.clone(),
        }
    }
}
