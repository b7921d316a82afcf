//! The simplifications that print a note in the runs that they affect, and a probe that notices them.
//!
//! A node calls [`Simplification::report`] where it acts differently from Kafka. As with the safety checks, the reports
//! belong to the thread until the driver takes them. No node reads them, so they have no effect on a run.
//!
//! `docs/internals/simplifications.md` has each of these notes, and the simplifications that print none.

use std::cell::Cell;

/// Declares the simplifications. Each row has a variant, its stable name, and its note.
macro_rules! simplifications {
    ($($variant:ident($name:literal): $note:literal;)*) => {
        /// A difference between Trial and Kafka that affects only some runs.
        #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub enum Simplification {
            $(#[doc = $note] $variant,)*
        }

        impl Simplification {
            /// All simplifications that print a note.
            pub const ALL: &[Simplification] = &[$(Simplification::$variant,)*];

            /// Returns the name in JSON output and in the manual.
            pub fn name(self) -> &'static str {
                match self {
                    $(Simplification::$variant => $name,)*
                }
            }

            /// Returns the note, which says what happened in the run and what Kafka does instead.
            pub fn note(self) -> &'static str {
                match self {
                    $(Simplification::$variant => $note,)*
                }
            }
        }
    };
}

simplifications! {
    WholeIsrDead("whole-isr-dead"):
        "The controller learned at once that a whole ISR was dead. Which member stays in the ISR differs between \
        builds of Kafka.";
    ElectionThroughZnode("election-through-znode"):
        "A preferred election was written to a znode while the controller or ZooKeeper was out of reach. From 3.0 \
        on, Kafka's tool sends ElectLeaders to the controller instead.";
    ReassignmentThroughApi("reassignment-through-api"):
        "The admin API began a reassignment while another was running. Up to 2.5, kafka-reassign-partitions.sh \
        writes a znode and refuses that: set the rule reassignment-tool=znode for the script.";
    ReassignmentOfDeletedTopic("reassignment-of-deleted-topic"):
        "The controller skipped the reassignment of a deleted topic. Kafka's controller throws an exception there.";
    LongTopicName("long-topic-name"):
        "A topic with a very long name was deleted, which halts its brokers. Before 1.0, Kafka's brokers only fail \
        to delete it.";
    DeliveryAfterHeal("delivery-after-heal"):
        "Data that had waited on a cut link arrived as soon as the link healed. TCP would retransmit it only after \
        its backoff, which grows with the length of the cut.";
    SessionClosedBeforeLogs("session-closed-before-logs"):
        "A broker closed its ZooKeeper session before it had closed its logs. Kafka closes the session last, so a \
        kill in between leaves the broker's znode until the session expires.";
    LogsLoadedBeforeRegistration("logs-loaded-before-registration"):
        "A KRaft broker loaded its logs before it registered. Kafka registers first, and stays fenced while it \
        loads them.";
    ControllerWaitsForLogs("controller-waits-for-logs"):
        "The controller of a combined node waited while its broker loaded or closed its logs. Kafka's controller \
        keeps working.";
    FlushAfterRoll("flush-after-roll"):
        "The power failed just after a segment had rolled, and that segment was kept. Kafka flushes it a moment \
        later, and could lose its records.";
    IndexSizeChange("index-size-change"):
        "A change of segment.index.bytes applied at once. Kafka applies it from the next segment on.";
    MissingOldIndex("missing-old-index"):
        "A segment was deleted although one of its indexes was missing. Kafka fails the log directory if it has \
        read that segment since it started.";
    RetentionWithoutRole("retention-without-role"):
        "Retention skipped a replica that had no role from the controller yet. Kafka 0.10.2 applies retention and \
        compaction to it.";
    AgeWithoutTimestamp("age-without-timestamp"):
        "`age` did not age a segment whose first batch has no timestamp. Kafka would roll it by the time since its \
        creation.";
    DirectoriesWithOldMetadata("directories-with-old-metadata"):
        "A broker started with several log directories below metadata.version 3.7-IV2. Kafka's broker logs an \
        error there.";
    MoveThrottleLost("move-throttle-lost"):
        "A restarted broker continued a move between log directories without its throttle. Kafka keeps the \
        throttle.";
    MoveRepeated("move-repeated"):
        "A restarted broker continued a move that the metadata log had already recorded. Kafka uses the future log \
        at once, and can lose its unflushed records (KAFKA-16082).";
    ClientClockJump("client-clock-jump"):
        "The wall clock of a client jumped, and its timeouts ignored that. The timeouts of a Java client would \
        jump too.";
    FirstConnection("first-connection"):
        "A client gave up a bootstrap broker after 10 s. Before 2.7, Kafka's client waits about two minutes for \
        the operating system.";
    BlockedSends("blocked-sends"):
        "Sends that were blocked together also timed out together. With one application thread, each send of \
        Kafka's producer blocks for its own max.block.ms.";
    LastProducerEpoch("last-producer-epoch"):
        "After its last epoch, a producer retried batches with its former producer id. Kafka's producer retries \
        them without an id.";
    ExpiryDuringCoordinatorRequest("expiry-during-coordinator-request"):
        "A transactional producer expired a batch while it waited for its coordinator. Kafka's does not, so its \
        sends can stay unanswered for longer than delivery.timeout.ms.";
    InternalTopicInTransaction("internal-topic-in-transaction"):
        "A producer added an internal topic to its transaction. Kafka's coordinator refuses that with \
        TOPIC_AUTHORIZATION_FAILED.";
    TopicCreationFlag("topic-creation-flag"):
        "A consumer with allow.auto.create.topics=false used a broker of 0.10.2. Kafka's consumer throws \
        UnsupportedVersionException.";
    RepeatedSeek("repeated-seek"):
        "After a second seek to the same end, a consumer asked for the offset again. Kafka's consumer accepts the \
        response to its first request.";
    RetriedCommit("retried-commit"):
        "A retried commitSync read its offsets again while worker threads were processing records. Kafka's \
        consumer repeats the same offsets.";
    CommitToUnknownGroup("commit-to-unknown-group"):
        "A consumer handled GROUP_ID_NOT_FOUND for a commit as ILLEGAL_GENERATION. Kafka's consumer reports an \
        unexpected error.";
    UnreadableBatch("unreadable-batch"):
        "A consumer stopped reading a partition at a batch that it cannot decode. Kafka's consumer throws from \
        every poll.";
    SubscriptionKind("subscription-kind"):
        "A consumer changed between a pattern and topic names. Kafka's consumer throws IllegalStateException \
        unless it unsubscribes first.";
    ReconciliationOutsidePoll("reconciliation-outside-poll"):
        "A new assignment waited for the consumer's next poll. Without auto-commit, Kafka's consumer can begin to \
        reconcile it in the background.";
    OffsetOfDeletedTopic("offset-of-deleted-topic"):
        "A member got a recreated topic for which its group had an offset of the deleted one. From 4.2 on, Kafka \
        compares topic ids and does not use that offset (KAFKA-15283).";
    CorruptSharedBatch("corrupt-shared-batch"):
        "A share consumer accepted a corrupt batch. Kafka's share consumer throws from poll.";
    FailedLogin("failed-login"):
        "A client's login failed, and the client tried again silently. Kafka's client throws an \
        AuthenticationException.";
    DeniedMetadata("denied-metadata"):
        "A consumer was denied the metadata of a topic, and continued. Kafka's consumer throws \
        TopicAuthorizationException from poll.";
    AddingReplicasInMetric("adding-replicas-in-metric"):
        "UnderReplicatedPartitions counted replicas that a reassignment was adding. From 2.5 on, Kafka does not \
        count them.";
    ControllerShrinkInMetric("controller-shrink-in-metric"):
        "IsrShrinksPerSec counted a removal by the controller. Kafka counts only the removals that the leader \
        requests.";
    DuplicatesInMetric("duplicates-in-metric"):
        "BytesInPerSec and MessagesInPerSec omitted a duplicate batch. Kafka counts it.";
}

const _: () = assert!(Simplification::ALL.len() <= u64::BITS as usize, "the reports fit into one word");

thread_local! {
    /// One bit for each simplification that was reported on this thread.
    static REPORTED: Cell<u64> = const { Cell::new(0) };
}

impl Simplification {
    /// Reports that the simplification affects the step that a node is taking.
    pub(crate) fn report(self) {
        REPORTED.set(REPORTED.get() | (1 << self as u8));
    }
}

/// Returns the simplifications that were reported on this thread since the previous call, if there are any.
#[inline]
pub fn take_reported() -> Option<impl Iterator<Item = Simplification>> {
    let bits = REPORTED.take();
    let all = Simplification::ALL.iter().copied();
    (bits != 0).then(|| all.filter(move |simplification| bits & (1 << *simplification as u8) != 0))
}
