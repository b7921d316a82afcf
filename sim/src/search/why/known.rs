//! The list of known flaws: Kafka bugs and design flaws that no release fixes for all clusters. [`End`] says which
//! clusters are free of a flaw.
//!
//! To find out whether a flaw caused a failure, [`super::search`] reruns the test case with the flaw prevented. Each
//! entry has a function that prevents its flaw in one of two ways:
//!
//! - It switches one Kafka behaviour to an unreleased fix, or to the behaviour of an older release.
//! - It edits the scenario. Such an entry also names `Evidence` of the flaw, which the failing run must contain.
//!
//! A change may prevent unrelated failures too. That is why evidence is required, and why the change must be as small
//! as possible.
//!
//! **To add a flaw**, write:
//!
//! 1. An entry at the end of [`KNOWN`].
//! 2. A function in `prevention.rs` that prevents the flaw in a test case, or returns `None` if nothing changes.
//! 3. A section in `docs/known-flaws.md` with the evidence from Kafka's source.

use super::case::Case;
use super::change::{has_quorum, rules_of};
use super::deleted_producer_state::without_deletion;
use super::evidence::Evidence;
use super::missed_epoch_start::without_cleaner;
use super::missed_tombstone::with_tombstones_kept;
use super::prevention::{
    has_own_epochs, last_leader_written_back, metadata_written_back, with_clean_elections, with_group_rule,
    with_long_broker_timeouts, with_long_producer_timeouts, with_one_in_flight, with_ordered_journal,
    with_quorum_rule, with_rule, with_rule_reverted, with_share_groups, with_share_rule, with_transactions,
    without_controller_disk_wipes, without_steps, without_topic_deletion, written_back,
};
use crate::observers::checkers::Violation;
use crate::scenarios::run::Budget;
use crate::scenarios::step::Step;
use kafka::era::Release;
use kafka::rules::Subject;
use std::fmt;

/// A design flaw or bug that even the newest Kafka release has. Some clusters, such as KRaft clusters, may be free of
/// it; [`Known::end`] says which.
#[derive(Copy, Clone)]
pub struct Known {
    /// The identifier of the known Kafka bug, such as `page-cache`.
    pub name: &'static str,
    /// The KIP or KAFKA number that describes or fixes the bug.
    pub source: &'static str,
    /// A short description of the Kafka bug.
    pub about: &'static str,
    /// Which clusters do not have this Kafka bug, for example KRaft clusters.
    pub end: End,
    /// The component of Kafka that has the bug.
    pub(super) subject: Subject,
    /// The evidence that a failing run must contain before this Kafka bug is reported as the cause.
    pub(super) evidence: Evidence,
    /// Returns a copy of a test case, changed to prevent this Kafka bug. Returns `None` if the bug does not apply.
    without: fn(&Case) -> Option<Case>,
}

/// Which clusters are free of a known Kafka bug: none, all KRaft clusters, or only newer KRaft clusters.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum End {
    /// The newest simulated Kafka release still has the bug.
    Never,
    /// KRaft clusters do not have this Kafka bug.
    KRaft,
    /// KRaft clusters that are created with this release or a later one do not have this Kafka bug.
    In(Release),
}

impl End {
    /// Returns the words for a message that says which Kafka releases fix a known bug. The result is "no release" if
    /// all clusters have the bug, and "no release with ZooKeeper" otherwise.
    pub fn nobody(self) -> &'static str {
        match self {
            End::Never => "no release",
            End::KRaft | End::In(_) => "no release with ZooKeeper",
        }
    }
}

impl fmt::Display for End {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            End::Never => f.pad("never"),
            End::KRaft => f.pad("KRaft"),
            End::In(release) => release.fmt(f),
        }
    }
}

/// All known Kafka bugs, in the order in which they are tested as the cause of a failure.
pub const KNOWN: &[Known] = &[
    Known {
        name: "page-cache",
        source: "KIP-966",
        about: "A record is acknowledged when it is in the page caches of the ISR. A replica that loses its page \
                cache stays in the ISR, and may be elected without the record.",
        end: End::In(Release::new(4, 1, 0)),
        subject: Subject::Committing,
        evidence: Evidence::CommittedRecordLost,
        without: written_back,
    },
    Known {
        name: "own-isr-write",
        source: "KIP-497",
        about: "If the response to the controller's ISR write is lost, the controller writes again, fails \
             the version check against its own write, and rejects the change. The leader keeps the \
             change pending, and its ISR stops changing.",
        end: End::KRaft,
        subject: Subject::Controlling,
        evidence: Evidence::Decision,
        without: |case| with_rule(case, "own-isr-write", "recognised"),
    },
    Known {
        name: "missed-deletion",
        source: "KAFKA-5642",
        about: "If the controller's znode is deleted before the other brokers have set their watches again, no \
                broker is notified, and none tries to become the controller.",
        end: End::KRaft,
        subject: Subject::Controlling,
        evidence: Evidence::Decision,
        without: |case| with_rule(case, "missed-deletion", "runs"),
    },
    Known {
        name: "reelected-leader",
        source: "KAFKA-2721",
        about: "A leader is elected again without having learned that another broker led in between. It \
             still uses the log end offsets that it last saw from its followers, although they have \
             since truncated their logs. Its high watermark therefore passes records that the followers \
             do not have.",
        end: End::Never,
        subject: Subject::Committing,
        evidence: Evidence::Decision,
        without: |case| with_rule(case, "reelected-leader", "forgets"),
    },
    Known {
        name: "position-validation",
        source: "KIP-320",
        about: "A consumer validates its position by asking the leader for the end offset of the \
             position's leader epoch. An uncleanly elected leader that never had that epoch responds \
             with the end offset of an older epoch. If that offset is beyond the position, the consumer \
             does not detect the truncation.",
        end: End::Never,
        subject: Subject::Clients,
        evidence: Evidence::Decision,
        without: |case| with_rule(case, "position-validation", "same-epoch"),
    },
    Known {
        name: "leaving-members",
        source: "KAFKA-9672",
        about: "When a reassignment completes, the leader stops tracking the old replicas while they are \
             still in the ISR. The high watermark then passes records that the old replicas lack, and an \
             old replica may be elected.",
        end: End::KRaft,
        subject: Subject::Committing,
        evidence: Evidence::Decision,
        without: |case| with_rule(case, "leaving-members", "awaited"),
    },
    Known {
        name: "live-brokers",
        source: "KIP-631",
        about: "A broker uses whichever list of live brokers arrives last. A stale list may lack a live \
             broker. Until the controller sends another list, the receiver neither fetches from the \
             missing broker nor adds that broker to an ISR.",
        end: End::KRaft,
        subject: Subject::Committing,
        evidence: Evidence::Decision,
        without: |case| with_rule(case, "live-brokers", "ever-told"),
    },
    Known {
        name: "new-epoch",
        source: "KIP-360",
        about: "After a batch has failed, an idempotent producer bumps its epoch and resends the following \
             batches. If their original requests reach the leader first, those batches are written twice.",
        end: End::Never,
        subject: Subject::Producing,
        evidence: Evidence::Violation("exactly-once-append"),
        without: |case| with_rule_reverted(case, "lost-sequence", "new-epoch", "start-again"),
    },
    Known {
        name: "first-sequence",
        source: "KIP-360",
        about: "A leader that has no state for an idempotent producer accepts any sequence number. If the \
             first batches were rejected, a later batch can therefore be written first. The rejected \
             batches are written afterwards, in a new epoch.",
        end: End::Never,
        subject: Subject::Producing,
        evidence: Evidence::Decision,
        without: |case| with_rule_reverted(case, "first-sequence", "any", "zero-or-unknown"),
    },
    Known {
        name: "unheard-answer",
        source: "KIP-227",
        about: "In a fetch session, a leader sends each new high watermark in only one response. A follower \
             may ignore that response, for example because it has to truncate. The follower then does not \
             learn the high watermark until another record is appended.",
        end: End::Never,
        subject: Subject::Answering,
        evidence: Evidence::Decision,
        without: |case| with_rule(case, "unheard-answer", "begins-anew"),
    },
    Known {
        name: "static-rejoin",
        source: "KIP-345",
        about: "A static member that restarts gets its old assignment without a rebalance. Partitions that \
             it had given up for other members are then left without a consumer. So are the partitions of \
             topics that it has newly subscribed to.",
        end: End::Never,
        subject: Subject::Coordinators,
        evidence: Evidence::Decision,
        without: |case| with_rule(case, "static-rejoin", "rebalances"),
    },
    Known {
        name: "empty-group-expiry",
        source: "KIP-848",
        about: "The offsets of a consumer group expire offsets.retention.minutes after their commit, as soon as the \
             group is empty. A group whose partition was idle for that long can lose its offset in a short restart.",
        end: End::Never,
        subject: Subject::Coordinators,
        evidence: Evidence::OffsetExpired,
        without: |case| with_group_rule(case, "empty-group-expiry", "after-members"),
    },
    Known {
        name: "downgraded-group",
        source: "KIP-848",
        about: "A consumer group that becomes a classic group is stored as stable. If the coordinator changes before \
             the members have rejoined, the partitions of the member that left have no consumer.",
        end: End::Never,
        subject: Subject::Coordinators,
        evidence: Evidence::Decision,
        without: |case| with_group_rule(case, "downgraded-group", "next-generation"),
    },
    Known {
        name: "isr-from-log",
        source: "KAFKA-13790",
        about: "The response to an ISR change can reach a leader before the matching record in the \
             metadata log does. If the leader has proposed another ISR member by then, that record makes \
             the leader forget the proposal. The leader then commits records without the new member, \
             although the controller may elect that member.",
        end: End::Never,
        subject: Subject::Committing,
        evidence: Evidence::Decision,
        without: |case| with_quorum_rule(case, "isr-from-log", "kept"),
    },
    Known {
        name: "forgotten-vote",
        source: "KAFKA-14077",
        about: "In a static quorum, a controller with a new, empty disk still counts as the same voter. It has \
                forgotten its vote and its log, and may help to elect a controller that lacks committed metadata.",
        end: End::Never,
        subject: Subject::Electing,
        evidence: Evidence::MetadataLost,
        without: without_controller_disk_wipes,
    },
    Known {
        name: "metadata-in-page-cache",
        source: "KIP-595",
        about: "A new controller does not flush the directory entry of its metadata log. A power failure \
             soon after the first start can then lose the log and the controller's vote. This happens only on a \
             file system that loses unflushed directory entries. Trial's model of ext4 and XFS keeps them. \
             The flaw was not reproduced on real brokers.",
        end: End::Never,
        subject: Subject::Electing,
        evidence: Evidence::MetadataDirectoryLost,
        without: metadata_written_back,
    },
    Known {
        name: "last-leader",
        source: "KIP-966",
        about: "If none of the in-sync replicas has shut down cleanly, there is no eligible leader \
             replica, and the last known leader is elected again. That broker may have lost the records \
             in its page cache, even though another replica has every record.",
        end: End::Never,
        subject: Subject::Controlling,
        evidence: Evidence::CommittedRecordLost,
        without: last_leader_written_back,
    },
    Known {
        name: "eligible-replicas",
        source: "KIP-966",
        about: "A replica that was in sync remains an eligible leader replica when its partition is \
             reassigned to other brokers. If the partition is reassigned back while the ISR is empty, \
             that replica is elected with an empty log.",
        end: End::Never,
        subject: Subject::Controlling,
        evidence: Evidence::Decision,
        without: |case| with_quorum_rule(case, "eligible-replicas", "assigned"),
    },
    Known {
        name: "unknown-partition",
        source: "KAFKA-5202",
        about: "A broker that has just started can load its transactions before it has the metadata of all \
             partitions. It treats the unknown partitions as deleted and sends them no transaction \
             marker, so read_committed consumers of those partitions stop making progress.",
        end: End::KRaft,
        subject: Subject::Transactions,
        evidence: Evidence::Decision,
        without: |case| {
            with_transactions(case).and_then(|case| with_rule(case, "unknown-partition", "awaited"))
        },
    },
    Known {
        name: "late-end",
        source: "KAFKA-17754",
        about: "A producer retries a request that has timed out. If the first copy of a Produce or EndTxn \
             request arrives during the producer's next transaction, it is applied to that transaction. \
             transaction.version=2 prevents this by giving each transaction its own producer epoch.",
        end: End::In(Release::new(4, 0, 0)),
        subject: Subject::Transactions,
        evidence: Evidence::LateRequest,
        without: |case| if has_own_epochs(case) { None } else { with_long_producer_timeouts(case) },
    },
    Known {
        name: "late-marker",
        source: "KAFKA-19446",
        about: "A coordinator that gets no response resends a transaction marker. If the first copy \
             arrives during the producer's next transaction, it ends that transaction. Kafka 4.2 and later \
             reject the late marker if transaction.version is 2.",
        end: End::In(Release::new(4, 2, 0)),
        subject: Subject::Transactions,
        evidence: Evidence::RepeatedMarker,
        without: |case| {
            let is_refused = rules_of(case).values().contains(&("late-marker", "refused"));
            if is_refused && has_own_epochs(case) { None } else { with_long_broker_timeouts(case) }
        },
    },
    Known {
        name: "large-batch",
        source: "KAFKA-8350",
        about: "When a batch is too large for its topic, the producer splits it into parts of batch.size \
             bytes. If splitting leaves the batch unchanged, the producer keeps resending the batch \
             until it expires or the sender thread dies.",
        end: End::In(Release::new(4, 2, 0)),
        subject: Subject::Producing,
        evidence: Evidence::Decision,
        without: |case| with_rule_reverted(case, "large-batch", "split", "halved"),
    },
    Known {
        name: "overtaken-parts",
        source: "KIP-126",
        about: "A producer splits a batch that was too large and sends the parts, even with retries=0. \
             Without idempotence, a later batch that was already in flight is written before those \
             parts.",
        end: End::Never,
        subject: Subject::Producing,
        evidence: Evidence::SplitBatch,
        without: with_one_in_flight,
    },
    Known {
        name: "transaction-clock",
        source: "KIP-98",
        about: "Transaction timeouts are measured with wall clocks. If the coordinator's clock is behind \
             the clock that recorded the start of the transaction, the abort comes that much later, and \
             read_committed consumers wait.",
        end: End::Never,
        subject: Subject::Transactions,
        evidence: Evidence::Violation("stable-offset-arrives"),
        without: |case| without_steps(with_transactions(case)?, |step| matches!(step, Step::StepClock(_))),
    },
    Known {
        name: "stopped-follower",
        source: "KAFKA-13972",
        about: "If a broker registers a new ZooKeeper session before the controller has noticed the loss \
             of the old session, the controller sends it StopReplica and then LeaderAndIsr. For a \
             replica outside the ISR, the leader epoch does not change. The broker therefore obeys \
             StopReplica but ignores LeaderAndIsr, and the replica never fetches again.",
        end: End::KRaft,
        subject: Subject::Storing,
        evidence: Evidence::Decision,
        without: |case| with_rule_reverted(case, "stop-replica", "older-epoch", "leader-epoch"),
    },
    Known {
        name: "lost-marker",
        source: "KIP-664",
        about: "An unclean election can remove the marker of a transaction and keep its records. The coordinator has \
                completed the transaction and does not send the marker again, so read_committed consumers \
                cannot read past those records.",
        end: End::Never,
        subject: Subject::Transactions,
        evidence: Evidence::TransactionEndLost,
        without: |case| with_clean_elections(with_transactions(case)?),
    },
    Known {
        name: "deleted-settings",
        source: "KAFKA-16206",
        about: "A broker that starts applies the whole metadata log as a single delta. If that log shows a \
             topic being deleted and created again, the broker applies the settings of the deleted topic \
             to the new one.",
        end: End::Never,
        subject: Subject::Storing,
        evidence: Evidence::Decision,
        without: |case| with_quorum_rule(case, "deleted-settings", "gone"),
    },
    Known {
        name: "kept-position",
        source: "KIP-516",
        about: "A consumer tracks its position by topic name. Suppose that the topic is deleted, is \
             created again, and grows beyond that position before the next fetch. The consumer then \
             skips the first records of the new topic without an error.",
        end: End::Never,
        subject: Subject::Clients,
        evidence: Evidence::PositionOfDeletedTopic,
        without: without_topic_deletion,
    },
    Known {
        name: "missed-tombstone",
        source: "KIP-534",
        about: "The cleaner removes tombstones and transaction markers after delete.retention.ms, even if a \
             replica has not copied them. That replica keeps the deleted value, or ends the transaction \
             differently, and rejoins the ISR.",
        end: End::Never,
        subject: Subject::Compacting,
        evidence: Evidence::TombstoneMissed,
        without: with_tombstones_kept,
    },
    Known {
        name: "missed-epoch-start",
        source: "KIP-101",
        about: "If compaction has removed the first batches of a leader epoch, a follower records too high \
             a start offset for that epoch. When that follower becomes the leader, it lets the previous \
             leader rejoin the ISR with uncommitted records.",
        end: End::Never,
        subject: Subject::Compacting,
        evidence: Evidence::EpochStartMissed,
        without: without_cleaner,
    },
    Known {
        name: "deleted-producer-state",
        source: "KIP-360",
        about: "A replica learns a producer's sequence numbers only from the batches that it copies. If a batch \
             is deleted before the replica has copied it, and the replica becomes the leader, it appends the \
             producer's retry of that batch a second time.",
        end: End::Never,
        subject: Subject::Producing,
        evidence: Evidence::RetriedBatchDeleted,
        without: without_deletion,
    },
    Known {
        name: "reused-offsets",
        source: "KIP-107",
        about: "After an unclean election, the leader can write new records at offsets that another replica has \
             deleted. If that replica has lost its leader epochs with them, it misses the divergence. It then \
             rejoins the ISR without the new records, or stops replicating.",
        end: End::Never,
        subject: Subject::Storing,
        evidence: Evidence::OffsetsReused,
        without: without_deletion,
    },
    Known {
        name: "unflushed-truncation",
        source: "KIP-101",
        about: "A broker does not flush a segment after truncating it. A power failure can restore the removed \
             batches, although the leader epoch checkpoint has a newer epoch for their offsets. Trial's model \
             of ext4 and XFS prevents this. The flaw was not reproduced on real brokers.",
        end: End::Never,
        subject: Subject::Storing,
        evidence: Evidence::TruncationUndone,
        without: with_ordered_journal,
    },
    Known {
        name: "first-start",
        source: "KIP-932",
        about: "The first start offset of a share-partition is stored only with its first write. If the leader \
             changes before then, share.auto.offset.reset=latest applies again, and the group skips records.",
        end: End::Never,
        subject: Subject::ShareGroups,
        evidence: Evidence::Decision,
        without: |case| with_share_rule(case, "first-start", "at-once"),
    },
    Known {
        name: "aborted-window",
        source: "KIP-932",
        about: "With read_committed, a leader archives aborted records without moving the start offset. If they \
             fill the limit of in-flight records, the share-partition delivers nothing more.",
        end: End::Never,
        subject: Subject::ShareGroups,
        evidence: Evidence::Decision,
        without: |case| with_share_rule(case, "aborted-window", "at-once"),
    },
    Known {
        name: "share-leader-epoch",
        source: "KIP-932",
        about: "A share-partition keeps the leader epoch with which it was loaded. If the epoch rises under the \
             same leader and its next record is then deleted, every fetch fails with FENCED_LEADER_EPOCH.",
        end: End::Never,
        subject: Subject::ShareGroups,
        evidence: Evidence::Decision,
        without: |case| with_share_rule(case, "share-leader-epoch", "current"),
    },
    Known {
        name: "repeated-initialization",
        source: "KIP-932",
        about: "A group coordinator repeats an initialization whose result it has not learned. If the \
             share-partition is in use by then, its stored state is erased.",
        end: End::Never,
        subject: Subject::ShareGroups,
        evidence: Evidence::Decision,
        without: |case| with_share_rule(case, "repeated-initialization", "ignored"),
    },
    Known {
        name: "finished-offsets",
        source: "KIP-932",
        about: "The state of a share-partition names offsets, not records. After an unclean election, new records \
             at finished offsets are never delivered.",
        end: End::Never,
        subject: Subject::ShareGroups,
        evidence: Evidence::FinishedOffsetsReused,
        without: |case| with_clean_elections(with_share_groups(case)?),
    },
];

impl Known {
    /// Searches a failing run for evidence that this bug was triggered. Returns:
    ///
    /// - `Some(Some(sentence))` with a description of the evidence, if it was found;
    /// - `None` if no evidence was found, so the bug must not be reported as the cause;
    /// - `Some(None)` if no evidence is needed, because the simulator has a switch that turns the bug off.
    pub(crate) fn evidence_in(
        &self,
        case: &Case,
        violation: Option<&Violation>,
        budget: Budget,
    ) -> Option<Option<String>> {
        match self.evidence {
            Evidence::Decision => Some(None),
            evidence => evidence.find(case, violation, budget).map(Some),
        }
    }

    /// Returns whether a failing run has the evidence that is required to report this bug as its cause.
    pub(crate) fn is_shown_by(&self, case: &Case, violation: Option<&Violation>, budget: Budget) -> bool {
        self.evidence_in(case, violation, budget).is_some()
    }

    /// Returns the known Kafka bug with this name.
    pub fn named(name: &str) -> Option<&'static Known> {
        KNOWN.iter().find(|known| known.name == name)
    }

    /// Returns a copy of the test case, changed to prevent this Kafka bug. Returns `None` if the bug does not apply.
    pub(crate) fn prevented_in(&self, case: &Case) -> Option<Case> {
        let is_elsewhere = self.end == End::KRaft && has_quorum(case);
        if is_elsewhere { None } else { (self.without)(case) }
    }
}

impl PartialEq for Known {
    fn eq(&self, other: &Known) -> bool {
        self.name == other.name
    }
}

impl Eq for Known {}

impl fmt::Debug for Known {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_flaw_has_a_unique_name_and_a_source() {
        for (index, known) in KNOWN.iter().enumerate() {
            assert!(KNOWN[..index].iter().all(|other| other.name != known.name), "{}", known.name);
            assert!(known.source.starts_with("KIP-") || known.source.starts_with("KAFKA-"), "{}", known.name);
            assert!(Known::named(known.name).is_some() && known.about.ends_with('.'));
        }
    }
}
