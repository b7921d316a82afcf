//! Selects the logged events that led up to the violation of a correctness property. Examples are leader changes, votes
//! and the outcomes of transactions.
//!
//! A violation is often detected long after the decision that led to it, such as a leader election. Following messages
//! backwards from the violation does not reach that decision. This module therefore selects the events that concern the
//! same partition or consumer group as the violation.

use super::scope::Scope;
use crate::base::damage::Damage;
use crate::story::Zoom;
use crate::story::entry::{Entry, Line};
use crate::story::kept::Kept;
use kafka::command::TransactionCall;
use kafka::ids::TopicPartition;
use kafka::note::value::Value;
use kafka::time::Time;
use kafka::transaction::records::TransactionState;

/// The kinds of recorded events that show the leader, the ISR and the high watermark of a partition.
const OF_PARTITION: &[&str] = &[
    "BecameLeader",
    "LeaderAndIsrWritten",
    "PartitionChanged",
    "IsrProposed",
    "IsrShrunk",
    "IsrExpanded",
    "IsrChangeRefused",
    "PartitionFailed",
    "Stopped",
];
/// The kinds of recorded events that show KRaft quorum elections, and the loss of data on a voter.
const OF_QUORUM: &[&str] =
    &["BecameMember", "VotersChanged", "SnapshotUnreadable", "TruncationRefused", "Exited"];
/// The kinds of recorded events that show the members and the coordinator of a group.
const OF_GROUP: &[&str] =
    &["MemberRemoved", "RebalanceBegan", "GenerationBegan", "DealsOut", "PollTimedOut", "Waits"];

/// The explanation of a failure includes at most this many events per subject, such as a partition or a group.
const MOST: usize = 5;

/// Selects the events that led up to a failure in `partition` at the time `at`, such as leader changes. `failure` is
/// the name of the property or the kind of loss. Returns their indexes in `entries`, the run's event log.
///
/// If the failure is about a transactional record, `record` is the index of the event that appended that record.
pub(super) fn related(
    entries: &[Entry],
    failure: &str,
    partition: TopicPartition,
    at: Time,
    record: Option<usize>,
) -> Vec<usize> {
    let places = |is_wanted: &dyn Fn(&Kept) -> bool| -> Vec<usize> {
        let wanted =
            |line: &Line| line.zoom == Zoom::Story && line.at <= at && line.facts.iter().any(is_wanted);
        (0..entries.len())
            .filter(|place| matches!(&entries[*place], Entry::Line(line) if wanted(line)))
            .collect()
    };
    let last = |places: &[usize], count: usize| places[places.len().saturating_sub(count)..].to_vec();
    let of_kinds = |kinds: &[&str]| {
        last(&places(&|fact| kinds.contains(&fact.kind) && !is_elsewhere(fact, partition)), MOST)
    };
    let of_transaction = || {
        let all = places(&|fact| ends_a_transaction(fact, partition));
        let Some(record) = record else { return last(&all, MOST) };
        let (before, after) = all.split_at(all.partition_point(|place| *place < record));
        [last(before, 3), after.iter().copied().take(MOST).collect()].concat()
    };
    match Scope::of(failure) {
        Scope::Quorum => of_kinds(OF_QUORUM),
        Scope::Groups => of_kinds(OF_GROUP),
        Scope::Everything if matches!(failure, "consumer-progress" | "at-least-once") => of_kinds(OF_GROUP),
        Scope::Transactions if failure == "exactly-one-result" => {
            [of_transaction(), of_kinds(OF_GROUP)].concat()
        }
        Scope::Transactions => of_transaction(),
        Scope::Producers if record.is_some() => of_transaction(),
        Scope::Replication | Scope::Producers | Scope::Shares | Scope::Everything => {
            let high_watermark =
                places(&|fact| fact.kind == "HighWatermarkAdvanced" && !is_elsewhere(fact, partition));
            // The resignation of a ZooKeeper-based controller matters only if it leaves the cluster without one. A
            // former controller may resign after its successor's election.
            let elected = places(&|fact| fact.kind == "Elected").pop();
            let epoch = elected.and_then(|place| match &entries[place] {
                Entry::Line(line) => line.facts.iter().find(|fact| fact.kind == "Elected")?.field("epoch"),
                _ => None,
            });
            let is_last =
                |fact: &Kept| fact.kind == "Resigned" && epoch.is_some() && fact.field("epoch") == epoch;
            let resigned = places(&is_last).pop();
            [of_kinds(OF_PARTITION), last(&high_watermark, 1), Vec::from_iter(resigned)].concat()
        }
    }
}

/// Selects the events that led up to a damage at the time `at`.
pub(super) fn related_to_damage(entries: &[Entry], damage: Damage, at: Time) -> Vec<usize> {
    let kinds = match damage {
        Damage::FailedCommits | Damage::NoProgress | Damage::ProcessedAgain => OF_GROUP,
        Damage::FailedCalls | Damage::OpenTransaction => &["StateChanged", "Fenced", "Waits"],
        Damage::PollThrew => {
            &["Truncated", "DeletedByTime", "DeletedBySize", "OffsetsForgotten", "InstanceFenced"]
        }
        Damage::KeptKeys => &["Compacted"],
        Damage::Halted => &["LostPower", "DiskDamaged", "Exited"],
        _ => &["Waits"],
    };
    let is_wanted = |entry: &Entry| matches!(entry, Entry::Line(line) if line.zoom == Zoom::Story && line.at <= at && line.is_of(kinds));
    let mut places = Vec::from_iter((0..entries.len()).filter(|place| is_wanted(&entries[*place])));
    places.split_off(places.len().saturating_sub(MOST))
}

/// Returns whether an event in the run's event log concerns a different partition from the given one. An event that
/// names no partition gives `false`.
pub(super) fn is_elsewhere(fact: &Kept, partition: TopicPartition) -> bool {
    match (fact.partition, fact.field("partition")) {
        (Some(own), _) => own != partition,
        (None, Some(Value::Text(own))) => **own != *partition.to_string(),
        (None, _) => false,
    }
}

/// Returns whether a logged event is about the end of a transaction, for example a commit, an abort or a timeout. A
/// coordinator's decision to commit or abort counts only if the transaction includes `partition`.
fn ends_a_transaction(fact: &Kept, partition: TopicPartition) -> bool {
    match fact.kind {
        "StateChanged" => {
            let name = Value::Text(partition.to_string().into());
            let has_it = matches!(fact.field("partitions"), Some(Value::List(all)) if all.contains(&name));
            let decisions = [TransactionState::PrepareCommit, TransactionState::PrepareAbort];
            has_it && decisions.iter().any(|state| fact.says(state.name()))
        }
        "Transaction" => {
            [TransactionCall::Commit, TransactionCall::Abort].iter().any(|call| fact.says(call.name()))
        }
        "TakenOver" | "TimedOut" | "Blocked" | "Loaded" => fact.field("transactional_id").is_some(),
        kind => kind == "Fenced",
    }
}
