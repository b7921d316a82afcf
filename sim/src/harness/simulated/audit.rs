//! Turns the result of a simulated run into an [`Audit`].

use crate::harness::run_history::Check;
use crate::harness::run_history::audit::{
    Application, Audit, Loss, LostRecord, Records, RefusedCommit, SkippedOffsets, TimedOut, Transactions,
    ViolationEntry,
};
use kafka::collections::{Collect, SharedSort};
use kafka::ids::Offset;
use simulator::base::layout::few;
use simulator::checkers::Violation;
use simulator::checkers::pipeline::judged::Judgement;
use simulator::history::accounts::audit::{AuditedRecord, RecordFate};
use simulator::history::accounts::external::{
    ApplicationAccount, ApplicationLoss, DroppedBatch, RecordList, Skipped,
};
use simulator::history::accounts::ledger::Outcome;
use simulator::language::syntax::problem::near;
use simulator::runner::RunResult;
use std::collections::{BTreeMap, BTreeSet};

/// The most entries of one list in the JSON form. Each list has a count beside it, which has no limit.
const MOST_LISTED: usize = 100_000;

/// The most unknown groups, and the most unknown topics, that get a sentence.
const MOST_UNKNOWN: usize = 5;

pub(super) fn of(result: &RunResult) -> Audit {
    let RunResult { world, audit, violations, not_reached, .. } = result;
    let mut properties = BTreeMap::new();
    let mut not_judged = BTreeMap::new();
    for (property, judgement) in world.checks.judgements(audit, &world.nodes) {
        let check = match judgement {
            Judgement::Kept => Check::Passed,
            Judgement::Violated => Check::Failed,
            Judgement::NotJudged(reason) => {
                not_judged.insert(property, reason);
                Check::NotJudged(reason.to_owned())
            }
        };
        properties.insert(property, check);
    }
    Audit {
        has_requests: world.checks.external.has_requests(),
        unknown_names: unknown_names(result),
        violations: violations.iter().take(MOST_LISTED).map(ViolationEntry::of).collect(),
        violation_count: violations.len() as u64,
        failed_steps: not_reached.iter().map(ToString::to_string).collect(),
        properties,
        not_judged,
        records: Records::of(result),
        transactions: Transactions::of(result),
        application: audit.application.as_ref().map(Application::of),
        share_groups: audit.shares.clone(),
    }
}

/// Returns a sentence for each group and topic that a report names and that has never existed.
pub(super) fn unknown_names(result: &RunResult) -> Vec<String> {
    let (Some(account), checks) = (&result.audit.application, &result.world.checks) else {
        return Vec::new();
    };
    let kinds = [
        ("group", &account.unknown_groups, checks.accounts().known_groups()),
        ("topic", &account.unknown_topics, checks.accounts().known_topics()),
    ];
    let mut lines = Vec::new();
    for (kind, unknown, known) in kinds {
        let known = Vec::from_iter(known);
        lines.extend(unknown.iter().take(MOST_UNKNOWN).map(|name| {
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
        let counts = result.world.checks.external.counts;
        let failed = &result.world.checks.external.failed_transactions;
        let timed_out = failed.timed_out.iter().map(|one| TimedOut {
            transactional_id: one.transactional_id.to_string(),
            at_ms: one.at.millis(),
            timeout_ms: one.timeout.millis(),
        });
        let refused = failed.refused.iter().map(|one| RefusedCommit {
            transactional_id: one.transactional_id.to_string(),
            at_ms: one.at.millis(),
            error: one.error.name(&result.era),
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
        let counts = checks.external.counts;
        let skipped = checks.accounts().skipped_by_external_groups();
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
            let id = |index| checks.external.application.record_id_in(send.id, index).map(Box::from);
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
                RecordFate::Lost { declared, how } => records.add_lost(&record, offset, how, *declared, id),
                RecordFate::Torn(marker) => {
                    let cause = format!("the committed transaction has an abort marker at offset {marker}");
                    records.add_lost(&record, offset, &cause, None, id);
                }
            }
        }
        for dropped in checks.external.dropped.iter() {
            records.add_dropped(dropped);
        }
        records.lost.shared_sort_by(|one, other| {
            (&one.topic, one.partition, one.offset).cmp(&(&other.topic, other.partition, other.offset))
        });
        records
    }

    /// Adds the records of a lost batch. `first` is the offset of the first record, and `id` returns a record's id.
    fn add_lost(
        &mut self,
        batch: &AuditedRecord,
        first: Option<Offset>,
        cause: &str,
        allowed_by: Option<&'static str>,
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
            has_reused_sequence: false,
        }));
    }

    fn add_dropped(&mut self, batch: &DroppedBatch) {
        let count = batch.ids.len() as u64;
        self.acknowledged += count;
        self.lost_count += count;
        self.dropped_as_duplicates += count;
        let cause = format!(
            "the broker dropped it as a duplicate of the batch at offset {}, which has the same producer id, epoch and \
             sequence number {}, but other records or an aborted transaction",
            batch.offset, batch.sequence
        );
        for id in batch.ids.iter().take(MOST_LISTED - self.lost.len()) {
            self.lost.push(LostRecord {
                topic: batch.partition.topic.name().to_owned(),
                partition: batch.partition.partition,
                offset: Some(batch.offset.0),
                id: id.clone(),
                cause: cause.clone(),
                allowed_by: None,
                has_reused_sequence: true,
            });
        }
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
            Some(_) => Check::Failed,
            None => account
                .why_not_judged(finding)
                .map_or(Check::Passed, |reason| Check::NotJudged(reason.to_owned())),
        };
        Application {
            has_reports: account.has_reports,
            fails: account.fails(),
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
            fail_on: account.fail_on.iter().map(|&finding| (finding, checked(finding))).collect_btree_map(),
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
