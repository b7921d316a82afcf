//! The entries of the list of known flaws.

use super::{End, Known, compaction, coordinators, offsets, outdated, sequences};
use crate::scenarios::step::Step;
use crate::search::causes::change::rules_of;
use crate::search::causes::deleted_producer_state::without_deletion;
use crate::search::causes::evidence::Evidence;
use crate::search::causes::expired_producer::without_expiry;
use crate::search::causes::prevention::{
    has_own_epochs, last_leader_written_back, metadata_written_back, with_clean_elections,
    with_earliest_reset, with_group_rule, with_one_in_flight, with_ordered_journal, with_quorum_rule,
    with_rule, with_rule_reverted, with_share_groups, with_share_rule, with_transactions, with_value,
    without_allowed_losses, without_controller_disk_wipes, without_late_markers, without_late_offsets,
    without_late_requests, without_steps, without_topic_deletion, written_back, written_back_by,
};
use kafka::era::Release;
use kafka::rules::Subject;

/// All known Kafka bugs, in the order in which they are tested as the cause of a failure.
pub const KNOWN: &[Known] = &[
    Known {
        name: "page-cache",
        source: "KIP-966",
        about: "A record is acknowledged when it is in the page caches of the ISR. A replica that loses its page \
                cache stays in the ISR, and may be elected without the record.",
        end: End::In(Release::new(4, 1, 0)),
        subject: Subject::Committing,
        violates: &["acked-durable", "leader-completeness", "candidate-completeness", "end-offset-monotone"],
        evidence: Evidence::LossInIsr,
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
        violates: &["isr-refills", "isr-shrinks"],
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
        violates: &["leader-arrives"],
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
        violates: &["candidate-completeness", "weak-isr"],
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
        violates: &["no-silent-gap"],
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
        violates: &["candidate-completeness", "quorum-superset"],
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
        violates: &["isr-refills"],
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
        violates: &["exactly-once-append"],
        evidence: Evidence::ResentInNewEpoch,
        without: |case| {
            with_rule(with_value(case, "lost-sequence", "new-epoch")?, "renumbered-batch", "failed")
        },
    },
    Known {
        name: "first-sequence",
        source: "KIP-360",
        about: "A leader that has no state for an idempotent producer accepts any sequence number. If the \
             first batches were rejected, a later batch can therefore be written first. The rejected \
             batches are written afterwards, in a new epoch.",
        end: End::Never,
        subject: Subject::Producing,
        violates: &["producer-order"],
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
        violates: &["high-watermark-arrives", "log-start-arrives"],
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
        violates: &["group-converges", "consumer-progress"],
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
        violates: &["at-least-once", "exactly-one-result"],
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
        violates: &["group-converges", "consumer-progress"],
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
        violates: &["quorum-superset"],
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
        violates: &["committed-metadata", "one-quorum-leader"],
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
        violates: &[
            "committed-metadata",
            "one-quorum-leader",
            "metadata-arrives",
            "isr-refills",
            "leader-arrives",
        ],
        evidence: Evidence::MetadataDirectoryLost,
        without: metadata_written_back,
    },
    Known {
        name: "last-leader",
        source: "KIP-966",
        about: "If none of the in-sync replicas has shut down cleanly, there is no eligible leader \
             replica, and the last known leader is elected again. That broker may have lost the records \
             in its page cache or in a failed directory, even though another replica has every record.",
        end: End::Never,
        subject: Subject::Controlling,
        violates: &["acked-durable", "leader-completeness", "candidate-completeness", "end-offset-monotone"],
        evidence: Evidence::LossOfLastLeader,
        without: last_leader_written_back,
    },
    Known {
        name: "eligible-replicas",
        source: "KIP-966",
        about: "A replica that was in sync remains an eligible leader replica when its partition is \
             reassigned to other brokers. It then prevents the election of the last known leader. If the \
             partition is reassigned back, that replica can be elected without the records.",
        end: End::Never,
        subject: Subject::Controlling,
        violates: &[
            "acked-durable",
            "leader-completeness",
            "candidate-completeness",
            "eligible-completeness",
            "leader-arrives",
        ],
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
        violates: &["stable-offset-arrives", "operations-finish", "committed-read", "whole-transaction"],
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
        violates: &["whole-transaction", "committed-read"],
        evidence: Evidence::LateRequest,
        without: |case| if has_own_epochs(case) { None } else { without_late_requests(case) },
    },
    Known {
        name: "late-marker",
        source: "KAFKA-19446",
        about: "A coordinator that gets no response resends a transaction marker. If the first copy \
             arrives during the producer's next transaction, it ends that transaction. Kafka 4.2 and later \
             reject the late marker if transaction.version is 2.",
        end: End::In(Release::new(4, 2, 0)),
        subject: Subject::Transactions,
        violates: &["whole-transaction", "committed-read"],
        evidence: Evidence::RepeatedMarker,
        without: |case| {
            let is_refused = rules_of(case).values().contains(&("late-marker", "refused"));
            if is_refused && has_own_epochs(case) { None } else { without_late_markers(case) }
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
        violates: &["sends-are-answered"],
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
        violates: &["producer-order"],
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
        violates: &["stable-offset-arrives"],
        evidence: Evidence::CoordinatorClockBehind,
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
        violates: &["isr-refills"],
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
        violates: &["stable-offset-arrives", "committed-read", "whole-transaction"],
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
        violates: &["metadata-arrives"],
        evidence: Evidence::Decision,
        without: |case| with_quorum_rule(case, "deleted-settings", "gone"),
    },
    Known {
        name: "kept-position",
        source: "KIP-516",
        about: "A consumer tracks its position by topic name. Suppose that the topic is deleted, is \
             created again, and grows beyond that position before the next fetch. The consumer then \
             skips the first records of the new topic without an error. A leader epoch of the deleted \
             topic, in a late commit or ListOffsets response, can also stop the consumer.",
        end: End::Never,
        subject: Subject::Clients,
        violates: &["no-silent-gap", "at-least-once", "consumer-progress", "consumers-arrive"],
        evidence: Evidence::PositionOfDeletedTopic,
        without: without_topic_deletion,
    },
    compaction::MISSED_TOMBSTONE,
    compaction::MISSED_EPOCH_START,
    Known {
        name: "deleted-producer-state",
        source: "KIP-360",
        about: "A replica learns a producer's sequence numbers only from the batches that it copies. If a batch \
             is deleted before the replica has copied it, and the replica becomes the leader, it appends the \
             producer's retry of that batch a second time.",
        end: End::Never,
        subject: Subject::Producing,
        violates: &["exactly-once-append"],
        evidence: Evidence::RetriedBatchDeleted,
        without: without_deletion,
    },
    Known {
        name: "expired-producer",
        source: "KIP-854",
        about: "A leader forgets a producer whose last batch is older than producer.id.expiration.ms, even if \
             that producer is still retrying the batch. The leader then appends the retry a second time.",
        end: End::Never,
        subject: Subject::Producing,
        violates: &["exactly-once-append"],
        evidence: Evidence::RetriedBatchExpired,
        without: without_expiry,
    },
    Known {
        name: "reused-offsets",
        source: "KIP-107",
        about: "After an unclean election, the leader can write new records at offsets that another replica has \
             deleted. If that replica has lost its leader epochs with them, it misses the divergence. It then \
             rejoins the ISR without the new records, or stops replicating.",
        end: End::Never,
        subject: Subject::Storing,
        violates: &["acked-durable", "isr-refills"],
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
        violates: &["epoch-monotone", "log-matching"],
        evidence: Evidence::TruncationUndone,
        without: with_ordered_journal,
    },
    Known {
        name: "unflushed-directory",
        source: "KAFKA-3968",
        about: "A broker does not flush the log directory after it creates a partition's directory in it. A power \
             failure before the next checkpoint can lose that directory with its flushed records. Trial's model \
             of ext4 and XFS prevents this. The flaw was not reproduced on real brokers.",
        end: End::Never,
        subject: Subject::Storing,
        violates: &["restart-keeps"],
        evidence: Evidence::DirectoryLost,
        without: with_ordered_journal,
    },
    Known {
        name: "first-start",
        source: "KIP-932",
        about: "The first start offset of a share-partition is stored only with its first write. If the leader \
             changes before then, share.auto.offset.reset=latest applies again, and the group skips records.",
        end: End::Never,
        subject: Subject::ShareGroups,
        violates: &["share-no-skip"],
        evidence: Evidence::NoStoredStart,
        without: |case| with_share_rule(case, "first-start", "at-once"),
    },
    Known {
        name: "aborted-window",
        source: "KIP-932",
        about: "With read_committed, a leader archives aborted records without moving the start offset. If they \
             fill the limit of in-flight records, the share-partition delivers nothing more.",
        end: End::Never,
        subject: Subject::ShareGroups,
        violates: &["share-progress"],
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
        violates: &["share-progress"],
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
        violates: &["share-stored-state"],
        evidence: Evidence::Decision,
        without: |case| with_share_rule(case, "repeated-initialization", "ignored"),
    },
    Known {
        name: "finished-offsets",
        source: "KIP-932",
        about: "The state of a share-partition names offsets, not records. After an unclean election or a power \
             failure, new records at finished offsets are never delivered.",
        end: End::Never,
        subject: Subject::ShareGroups,
        violates: &["share-no-skip"],
        evidence: Evidence::FinishedOffsetsReused,
        without: |case| without_allowed_losses(with_share_groups(case)?),
    },
    Known {
        name: "uncommitted-transaction-state",
        source: "KIP-98",
        about: "A new transaction coordinator confirms a partition from a record above the high watermark. If \
                another election truncates that record, the partition gets no marker, and the next commit \
                includes the aborted records.",
        end: End::Never,
        subject: Subject::Transactions,
        violates: &["committed-read", "stable-offset-arrives"],
        evidence: Evidence::LoadedStateTruncated,
        without: |case| with_rule(with_transactions(case)?, "uncommitted-transaction-state", "awaited"),
    },
    Known {
        name: "batch-fails-in-commit",
        source: "KIP-360",
        about: "A producer whose batch fails during a commit aborts without bumping its epoch. If the leader has \
                lost its earlier batches, every later transaction fails with OUT_OF_ORDER_SEQUENCE_NUMBER. If the \
             failed batch was written, the leader can take the next one for a duplicate.",
        end: End::In(Release::new(4, 0, 0)),
        subject: Subject::Transactions,
        violates: &["consumers-arrive", "consumer-progress", "acked-durable"],
        evidence: Evidence::Decision,
        without: |case| {
            if has_own_epochs(case) {
                None
            } else {
                with_rule(with_transactions(case)?, "batch-fails-in-commit", "new-epoch")
            }
        },
    },
    Known {
        name: "replaced-pending-offset",
        source: "KIP-98",
        about: "A late TxnOffsetCommit of a fenced producer replaces the pending offset of its successor, fails, \
                and removes it. The successor's commit then leaves the old offset in effect.",
        end: End::In(Release::new(4, 0, 0)),
        subject: Subject::Transactions,
        violates: &["whole-transaction"],
        evidence: Evidence::Decision,
        without: |case| {
            if rules_of(case).group_coordinator.is_new() {
                None
            } else {
                with_rule(with_transactions(case)?, "replaced-pending-offset", "after-append")
            }
        },
    },
    Known {
        name: "wrapped-sequence",
        source: "KAFKA-5494",
        about: "When sequence numbers wrap around, a producer retries the batch with sequence 0 before the batch \
                that precedes it. A leader without state for that producer accepts it.",
        end: End::Never,
        subject: Subject::Producing,
        violates: &["producer-order"],
        evidence: Evidence::Decision,
        without: |case| with_rule(case, "wrapped-sequence", "in-order"),
    },
    Known {
        name: "start-inside-batch",
        source: "KAFKA-6975",
        about: "DeleteRecords puts a leader's log start offset inside a batch. A follower that has diverged \
                truncates to that offset, cannot append the batch, and stays out of the ISR until it restarts.",
        end: End::Never,
        subject: Subject::Copying,
        violates: &["isr-refills"],
        evidence: Evidence::Decision,
        without: |case| with_rule(case, "start-inside-batch", "empties-log"),
    },
    Known {
        name: "restored-records",
        source: "KAFKA-7415",
        about: "A crash soon after DeleteRecords restores the deleted records, but not their leader epochs. If \
                that broker leads again, it misses a follower's divergence at those offsets.",
        end: End::Never,
        subject: Subject::Storing,
        violates: &["isr-refills", "epoch-monotone"],
        evidence: Evidence::Decision,
        without: |case| with_rule(case, "restored-records", "at-once"),
    },
    Known {
        name: "deleted-high-watermark",
        source: "KAFKA-405",
        about: "A broker that crashes soon after a topic was deleted and created again applies the deleted \
                topic's high watermark to the new log.",
        end: End::Never,
        subject: Subject::Storing,
        violates: &["log-matching"],
        evidence: Evidence::HighWatermarkInherited,
        without: |case| {
            without_topic_deletion(case).and_then(|_| with_rule(case, "deleted-high-watermark", "removed"))
        },
    },
    Known {
        name: "stale-registration",
        source: "KIP-631",
        about: "A delayed registration of a broker's previous process replaces that of the running process. The \
                broker does not register again, and stays fenced until it restarts.",
        end: End::Never,
        subject: Subject::Controlling,
        violates: &["isr-refills"],
        evidence: Evidence::RegistrationReplaced,
        without: |case| with_quorum_rule(case, "stale-registration", "registers-again"),
    },
    Known {
        name: "rebootstrap-epoch",
        source: "KIP-899",
        about: "A client that returns to bootstrap.servers forgets its topic ids, and accepts an older leader \
                epoch from a fenced broker. A consumer can then reset its position to a lower offset.",
        end: End::Never,
        subject: Subject::Clients,
        violates: &["end-offset-monotone", "reset-for-cause"],
        evidence: Evidence::Decision,
        without: |case| with_rule(case, "rebootstrap-epoch", "kept"),
    },
    Known {
        name: "late-fetch",
        source: "KIP-320",
        about: "After an unclean election, a consumer accepts a delayed Fetch response of the former leader \
                without validating its position again. It skips the new leader's records at those offsets.",
        end: End::Never,
        subject: Subject::Clients,
        violates: &["no-silent-gap"],
        evidence: Evidence::Decision,
        without: |case| with_rule(case, "late-fetch", "discarded"),
    },
    Known {
        name: "repeated-connection",
        source: "KAFKA-8376",
        about: "A consumer whose only connection leads to a machine that is off reconnects there before its \
                metadata back-off ends. It asks no other broker for metadata for over a minute.",
        end: End::Never,
        subject: Subject::Clients,
        violates: &["consumers-arrive"],
        evidence: Evidence::Decision,
        without: |case| with_rule(case, "repeated-connection", "bypassed"),
    },
    Known {
        name: "first-commit",
        source: "KAFKA-1760",
        about: "A group with auto.offset.reset=latest that loses a partition before its first commit starts at \
                the end of the log again, and skips the records in between.",
        end: End::Never,
        subject: Subject::Members,
        violates: &["at-least-once"],
        evidence: Evidence::ResetBeforeFirstCommit,
        without: with_earliest_reset,
    },
    Known {
        name: "removed-gap",
        source: "KIP-932",
        about: "A new leader fetches the records that its stored state lacks. If compaction has removed them, the \
                start offset never passes them. Deliveries stop at once, or at the limit of record locks.",
        end: End::Never,
        subject: Subject::ShareGroups,
        violates: &["share-progress"],
        evidence: Evidence::Decision,
        without: |case| with_share_rule(case, "removed-gap", "skipped"),
    },
    compaction::UNORDERED_SWAP,
    compaction::MISSED_UPGRADE,
    coordinators::REVERTED_LEAVE,
    Known {
        name: "late-offsets",
        source: "KIP-98",
        about: "TxnOffsetCommit has no sequence number. If the first copy of a retried request arrives after a newer \
             request of the same transaction, that transaction commits the older offset.",
        end: End::Never,
        subject: Subject::Transactions,
        violates: &["whole-transaction"],
        evidence: Evidence::PendingOffsetRestored,
        without: without_late_offsets,
    },
    coordinators::REFUSED_COMPLETION,
    coordinators::OFFERED_PARTITION,
    coordinators::KEPT_PATTERN,
    Known {
        name: "unflushed-time-index",
        source: "KIP-33",
        about: "If all records of a segment are flushed before it is rolled, the last entry of its time index is not. \
             After a power failure, retention can take the segment for older than it is. The flaw was not \
             reproduced on real brokers.",
        end: End::Never,
        subject: Subject::Storing,
        violates: &["retention-allows"],
        evidence: Evidence::LargestTimestampLost,
        without: |case| written_back_by(case, false),
    },
    coordinators::TIMED_OUT_JOIN,
    offsets::UNSUBSCRIBED_EXPIRY,
    offsets::OFFSET_WITHOUT_EPOCH,
    Known {
        name: "deleted-marker",
        source: "KIP-107",
        about: "A follower keeps its uncommitted records at offsets that its leader has deleted. If the leader had a \
             transaction marker there, the transaction stays open on the follower.",
        end: End::Never,
        subject: Subject::Storing,
        violates: &["stable-offset-arrives"],
        evidence: Evidence::DivergenceDeleted,
        without: |case| without_deletion(with_transactions(case)?),
    },
    outdated::OUTDATED_INSTANCE,
    outdated::OFFLINE_ASSIGNMENT,
    compaction::SKIPPED_TOMBSTONE,
    sequences::REUSED_SEQUENCE,
];
