//! The verdict of a session in words. Losses and violations come first, and long lists are shortened.

use super::remarks::Remark;
use super::service::ServiceVerdict;
use crate::harness::run_history::Check;
use crate::harness::run_history::audit::{Application, Audit, LostRecord, Records, Transactions};
use kafka::collections::SortedSet;
use simulator::base::layout::{abbreviated, counted, harmless, offset_range};
use simulator::history::accounts::external::FailOn;
use simulator::story::share_lines;

/// The most entries of one list that the text shows.
const MOST_SHOWN: usize = 5;

/// The most characters of an id that the text shows.
const LONGEST_ID: usize = 40;

const STARTED_AT_END: &str =
    ", because the group started at the end of the partition, as with auto.offset.reset=latest";

/// Returns the lines of a verdict. Control characters in the text of users are escaped.
pub(super) fn lines(audit: &Audit, service: Option<&ServiceVerdict>, is_ok: bool) -> Vec<String> {
    let mut lines = Vec::new();
    if !audit.has_requests {
        lines.push("no real client has sent a request, so none was tested".to_owned());
    }
    lines.extend(service.into_iter().flat_map(ServiceVerdict::findings));
    lines.extend(lost_records(&audit.records));
    lines.extend(audit.application.iter().flat_map(application_losses));
    lines.extend(share_lines::damage(&audit.share_groups));
    lines.extend(violations(audit));
    let notes = audit.application.iter().flat_map(application_notes);
    let (failures, notes): (Vec<_>, Vec<_>) = notes.partition(|(fails, _)| *fails);
    lines.extend(failures.into_iter().map(|(_, line)| line));
    lines.extend(audit.unknown_names.iter().map(|line| format!("FAILED: {line}")));
    lines.extend(audit.failed_steps.iter().flat_map(|step| step.lines()).map(str::to_owned));
    lines.extend(service.into_iter().flat_map(ServiceVerdict::notes).cloned());
    lines.extend(service.into_iter().flat_map(ServiceVerdict::own_line_remarks).map(Remark::line));
    lines.extend(failed_transactions(&audit.transactions));
    lines.extend(unavailable(&audit.records));
    lines.extend(notes.into_iter().map(|(_, line)| line));
    lines.extend(audit.application.iter().flat_map(not_judged));
    lines.extend(skipped(&audit.records));
    lines.push(totals(audit));
    lines.extend(share_lines::totals(&audit.share_groups));
    lines.extend(audit.application.iter().filter(|it| it.has_reports).map(application_totals));
    lines.extend(service.into_iter().flat_map(ServiceVerdict::totals));
    lines.push(properties(audit, is_ok));
    lines.iter().map(|line| harmless(line).into_owned()).collect()
}

/// Returns the lines about the records that Kafka has lost, and about violated properties.
pub(super) fn damage(audit: &Audit) -> Vec<String> {
    [lost_records(&audit.records), violations(audit)].concat()
}

fn records(count: u64) -> String {
    counted(count, "record", "records")
}

/// Returns the first lines of a list with `count` entries, indented, and a line that counts the other entries.
fn shortened(lines: impl Iterator<Item = String>, count: usize) -> impl Iterator<Item = String> {
    let more = count.saturating_sub(MOST_SHOWN) as u64;
    let more = (more > 0).then(|| format!("and {}", counted(more, "more such line", "more such lines")));
    lines.take(MOST_SHOWN).chain(more).map(|line| format!("  {line}"))
}

/// Returns the first ids of a list with `count` entries, in quotes.
fn ids<'a>(ids: impl Iterator<Item = &'a str>, count: u64) -> String {
    let quoted = |id: &str| format!("\"{}\"", abbreviated(id, LONGEST_ID));
    let shown: Vec<String> = ids.take(MOST_SHOWN).map(quoted).collect();
    match count.saturating_sub(shown.len() as u64) {
        0 => shown.join(", "),
        more => format!("{} and {more} more", shown.join(", ")),
    }
}

fn lost_records(all: &Records) -> Vec<String> {
    let acknowledged = |count| counted(count, "acknowledged record", "acknowledged records");
    let (of_clients, of_kafka): (Vec<_>, Vec<_>) =
        all.lost.iter().cloned().partition(|lost| lost.has_reused_sequence);
    let mut lines = Vec::new();
    if all.dropped_as_duplicates > 0 {
        let count = acknowledged(all.dropped_as_duplicates);
        lines.push(format!("a client LOST {count}, because it reused a sequence number:"));
        lines.extend(listed(&of_clients));
    }
    if all.lost_count > all.dropped_as_duplicates {
        let allowed: Option<SortedSet<&str>> = of_kafka.iter().map(|lost| lost.allowed_by).collect();
        let allowed = allowed
            .map_or_else(String::new, |by| format!(", as allowed by {}", Vec::from_iter(by).join(" and ")));
        lines.push(format!(
            "Kafka LOST {}{allowed}:",
            acknowledged(all.lost_count - all.dropped_as_duplicates)
        ));
        lines.extend(listed(&of_kafka));
    }
    lines
}

/// Returns a line for each series of consecutive lost records.
fn listed(lost: &[LostRecord]) -> Vec<String> {
    let follows = |one: &LostRecord, next: &LostRecord| {
        (&one.topic, one.partition, &one.cause) == (&next.topic, next.partition, &next.cause)
            && one.offset.map(|offset| offset + 1) == next.offset
    };
    let runs = lost.chunk_by(follows);
    let line = |run: &[LostRecord]| {
        let LostRecord { topic, partition, offset, cause, .. } = &run[0];
        let place = offset.map_or_else(
            || records(run.len() as u64),
            |first| offset_range(first, first + run.len() as i64 - 1),
        );
        let named = run.iter().filter_map(|lost| lost.id.as_deref());
        match named.clone().count() {
            0 => format!("{topic}-{partition} {place}: {cause}"),
            count => format!(
                "{topic}-{partition} {place} ({record_ids}): {cause}",
                record_ids = ids(named, count as u64)
            ),
        }
    };
    let runs = Vec::from_iter(runs);
    shortened(runs.iter().copied().map(line), runs.len()).collect()
}

fn application_losses(application: &Application) -> Vec<String> {
    if application.lost_count == 0 {
        return Vec::new();
    }
    let lines = application.losses.iter().map(|loss| {
        let id = ids([&*loss.id].into_iter(), 1);
        let cause = &loss.cause;
        match (&loss.topic, loss.partition, loss.offset) {
            (Some(topic), Some(partition), Some(offset)) => {
                format!("{id} ({topic}-{partition} offset {offset}): {cause}")
            }
            _ => format!("{id}: {cause}"),
        }
    });
    let heading = format!("the application LOST {}:", records(application.lost_count));
    [heading]
        .into_iter()
        .chain(shortened(lines, application.losses.len().max(application.lost_count as usize)))
        .collect()
}

/// Returns a line for each violated property, with its first violation.
fn violations(audit: &Audit) -> Vec<String> {
    let mut seen = SortedSet::new();
    let first = audit.violations.iter().filter(|violation| seen.insert(violation.property));
    let lines = first.map(|first| {
        let property = first.property;
        let report = first.report.join(" ");
        match audit.violations.iter().filter(|other| other.property == property).count() {
            1 => format!("VIOLATED {property}: {report}"),
            count => format!("VIOLATED {property}, {count} times: {report}"),
        }
    });
    lines.collect()
}

fn unavailable(all: &Records) -> Option<String> {
    let records = counted(all.unavailable, "acknowledged record", "acknowledged records");
    (all.unavailable > 0)
        .then(|| format!("not judged: {records} in partitions without a leader; only the next election shows whether any is lost"))
}

/// Returns a line for the transactions that have timed out, and one for the refused commits.
fn failed_transactions(all: &Transactions) -> Vec<String> {
    let owners = |all: SortedSet<&str>| ids(all.iter().copied(), all.len() as u64);
    let mut lines = Vec::new();
    if all.timed_out_count > 0 {
        lines.push(format!(
            "{} aborted (transaction.timeout.ms): transactional.id {}",
            counted(all.timed_out_count, "transaction timed out and was", "transactions timed out and were"),
            owners(all.timed_out.iter().map(|one| &*one.transactional_id).collect())
        ));
    }
    if all.refused_commit_count > 0 {
        let errors: SortedSet<&str> = all.refused_commits.iter().map(|one| one.error).collect();
        lines.push(format!(
            "{} refused with {}: transactional.id {}",
            counted(all.refused_commit_count, "commit of a transaction was", "commits of transactions were"),
            Vec::from_iter(errors).join(" or "),
            owners(all.refused_commits.iter().map(|one| &*one.transactional_id).collect())
        ));
    }
    lines
}

/// Returns a line for each list of ids but the lost ones, and whether that list fails the verdict.
fn application_notes(application: &Application) -> Vec<(bool, String)> {
    let line = |what: &str, list: &[Box<str>], count: u64| {
        (count > 0).then(|| format!("{} {what}: {}", records(count), ids(list.iter().map(|id| &**id), count)))
    };
    let findings = [
        (
            FailOn::Pending,
            "DELETED by retention or DeleteRecords, and not processed",
            &application.expired,
            application.expired_count,
        ),
        (
            FailOn::Pending,
            "not processed although a group has committed past them (add `group` to your POST /report to check that group)",
            &application.undecided,
            application.undecided_count,
        ),
        (FailOn::Repeated, "processed more than once", &application.repeated, application.repeated_count),
        (FailOn::Duplicated, "written more than once", &application.duplicated, application.duplicated_count),
        (FailOn::Pending, "not processed yet", &application.pending, application.pending_count),
    ];
    let findings = findings.into_iter().filter_map(|(finding, what, list, count)| {
        let line = line(what, list, count)?;
        Some(if application.fail_on.contains_key(&finding) {
            (true, format!("FAILED (--fail-on {}): {line}", finding.name()))
        } else {
            (false, line)
        })
    });
    let aborted = line(
        "of ABORTED transactions (check isolation.level=read_committed)",
        &application.aborted,
        application.aborted_count,
    );
    let aborted = aborted.map(|line| (true, format!("FAILED: the application processed {line}")));
    let unknown = line(
        "reported by the application, but in no topic (check --record-id)",
        &application.unknown,
        application.unknown_count,
    );
    aborted.into_iter().chain(findings).chain(unknown.map(|line| (false, line))).collect()
}

fn not_judged(application: &Application) -> impl Iterator<Item = String> {
    application.fail_on.iter().filter_map(|(finding, checked)| match checked {
        Check::NotJudged(reason) => {
            Some(format!("not judged: --fail-on {}, because {reason}", finding.name()))
        }
        Check::Passed | Check::Failed => None,
    })
}

fn skipped(all: &Records) -> Vec<String> {
    if all.skipped.is_empty() {
        return Vec::new();
    }
    let heading = format!(
        "groups have committed past {} that they never fetched (a seek or an offset reset does that too):",
        counted(all.skipped_count, "offset", "offsets")
    );
    let lines = all.skipped.iter().map(|one| {
        format!(
            "group {group}: {topic}-{partition} {skipped_offsets}{cause}",
            group = one.group,
            topic = one.topic,
            partition = one.partition,
            skipped_offsets = offset_range(one.first_offset, one.last_offset),
            cause = if one.started_at_end { STARTED_AT_END } else { "" }
        )
    });
    [heading].into_iter().chain(shortened(lines, all.skipped.len())).collect()
}

fn totals(audit: &Audit) -> String {
    let all = &audit.records;
    let parts = [
        (all.lost_count, "lost"),
        (all.unavailable, "unavailable without a leader"),
        (all.kept, "kept"),
        (all.deleted, "deleted on purpose"),
        (all.aborted, "aborted"),
        (all.in_open_transactions, "in open transactions"),
        (all.untraced, "not traced"),
    ];
    let parts: Vec<String> =
        parts.iter().filter(|(count, _)| *count > 0).map(|(count, what)| format!("{count} {what}")).collect();
    let mut line = match all.acknowledged {
        0 => "no record was acknowledged".to_owned(),
        count => format!(
            "{record_count} acknowledged: {outcomes}",
            record_count = records(count),
            outcomes = parts.join(", ")
        ),
    };
    if all.sent_without_acks > 0 {
        line += &format!("; {} sent with acks=0 and not traced", records(all.sent_without_acks));
    }
    line
}

fn application_totals(application: &Application) -> String {
    let processed =
        application.processed.map_or_else(String::new, |count| format!(" and {count} as processed"));
    format!(
        "the application reported {} as acknowledged{processed}: {} lost",
        records(application.acknowledged),
        application.lost_count
    )
}

fn properties(audit: &Audit, is_ok: bool) -> String {
    let count = |wanted: Check| audit.properties.values().filter(|check| **check == wanted).count();
    format!(
        "verdict: {}; properties: {} violated, {} kept, {} not judged",
        if is_ok { "ok" } else { "FAILED" },
        count(Check::Failed),
        count(Check::Passed),
        audit.not_judged.len()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consecutive_lost_records_share_a_line() {
        let lost = |offset: i64| LostRecord {
            topic: "orders".to_owned(),
            partition: 0,
            offset: Some(offset),
            id: Some(format!("m{offset}").into()),
            cause: "truncated".to_owned(),
            allowed_by: Some("acks=1"),
            has_reused_sequence: false,
        };
        let all =
            Records { lost_count: 8, lost: (3..10).chain([12]).map(lost).collect(), ..Records::default() };
        let wanted = [
            "Kafka LOST 8 acknowledged records, as allowed by acks=1:",
            r#"  orders-0 offsets 3 to 9 ("m3", "m4", "m5", "m6", "m7" and 2 more): truncated"#,
            r#"  orders-0 offset 12 ("m12"): truncated"#,
        ];
        assert_eq!(lost_records(&all), wanted);
    }

    #[test]
    fn a_long_id_is_cut_between_characters() {
        assert_eq!(ids(["é".repeat(50).as_str()].into_iter(), 1), format!("\"{}…\"", "é".repeat(40)));
    }
}
