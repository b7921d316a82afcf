//! The safety checks of a broker's replicas: leaders, followers, the ISR and the high watermark.

super::safety_checks! {
    ReplicaCheck in Replica:

    /// A broker refuses a follower's fetch that has an older leader epoch than its own (KIP-320).
    FencedFollowerFetch,
    /// A broker refuses a follower's fetch that has a newer leader epoch than its own (KIP-320).
    UnknownEpochOfFollower,
    /// A broker refuses a consumer's fetch that has an older leader epoch than its own, so that the consumer validates
    /// its position (KIP-320).
    FencedConsumerFetch,
    /// A broker refuses a consumer's fetch that has a newer leader epoch than its own (KIP-320).
    UnknownEpochOfConsumer,
    /// A broker refuses ListOffsets with an older or newer leader epoch than its own (KIP-320).
    ListOffsetsEpoch,
    /// A broker refuses OffsetsForLeaderEpoch with an older or newer leader epoch than its own (KIP-320).
    OffsetsForLeaderEpochFencing,
    /// A follower refuses the reads that only a leader may serve: offset lookups, share fetches and the fetches of
    /// other followers.
    ReadFromFollower,
    /// A leader refuses a fetch from a broker that is not a replica of the partition (KAFKA-13837).
    UnassignedFollower,
    /// A broker refuses a fetch whose topic id differs from that of its log, because the topic was created again
    /// (KIP-516).
    FetchTopicId,
    /// A broker refuses records whose topic id differs from that in its metadata or its log, because the topic was
    /// created again (KIP-516).
    ProduceTopicId,
    /// A broker refuses a fetch below its log start offset, so that the reader learns that it has missed records.
    FetchBelowLogStart,
    /// A broker refuses a fetch beyond its log end offset.
    FetchBeyondLogEnd,
    /// A leader reports a diverging epoch if the fetcher's last epoch ends before the fetch offset in its own log
    /// (KIP-595).
    DivergingOffset,
    /// A leader reports a diverging epoch if its own log lacks the fetcher's last epoch (KIP-279, KIP-595).
    DivergingEpoch,
    /// A leader refuses a fetch if it cannot find the end offset of the fetcher's last epoch.
    UnknownLastFetchedEpoch,
    /// A leader does not take the offset of a diverging fetch for the follower's log end offset.
    DivergingFetchNotCounted,
    /// A leader refuses a fetch that a follower sent before it registered again (KAFKA-15221).
    StaleBrokerEpochInFetch,
    /// A broker refuses an incremental fetch that does not have the next epoch of its session (KIP-227).
    FetchSessionEpoch,
    /// A consumer's fetch returns no records at or above the high watermark.
    FetchHighWatermark,
    /// A `read_committed` fetch returns no records at or above the last stable offset (KIP-98).
    FetchLastStableOffset,
    /// ListOffsets gives a client no offset above the high watermark.
    ListOffsetsHighWatermark,
    /// ListOffsets gives a `read_committed` client no offset above the last stable offset (KIP-98).
    ListOffsetsLastStableOffset,
    /// A new leader gives clients no latest offset until its high watermark has reached the start of its epoch
    /// (KIP-207).
    ListOffsetsOfNewLeader,
    /// A follower refuses to append the records of a producer or a coordinator.
    ProduceToFollower,
    /// A leader refuses records with `acks=all` while the ISR is smaller than `min.insync.replicas`.
    NotEnoughReplicas,
    /// A leader acknowledges records with `acks=all` only after the high watermark has passed them.
    ProduceWaitsForHighWatermark,
    /// A broker that loses leadership fails the waiting Produce requests, because their records may be truncated.
    LeadershipLostAfterAppend,
    /// A leader does not acknowledge records with `acks=all` if the ISR is too small when the high watermark has passed
    /// them.
    NotEnoughReplicasAfterAppend,
    /// The high watermark does not pass the log end offset of an ISR member.
    WaitForIsrMember,
    /// The high watermark waits for a follower from the moment at which the leader proposes to add it to the ISR
    /// (KIP-497).
    WaitForJoiningMember,
    /// The high watermark waits for a lagging follower until the controller has confirmed its removal from the ISR
    /// (KIP-497).
    WaitForLeavingMember,
    /// The high watermark waits for an eligible follower outside the ISR that was caught up within
    /// `replica.lag.time.max.ms`.
    WaitForCaughtUpFollower,
    /// The high watermark does not advance while the ISR is smaller than `min.insync.replicas` (KIP-966).
    HighWatermarkBelowMinimumIsr,
    /// A leader does not lower its high watermark if a follower's log end offset is lower or unknown.
    HighWatermarkNeverFalls,
    /// A leader adds a follower to the ISR only if the follower's log reaches the high watermark.
    IsrNeedsHighWatermark,
    /// A leader adds a follower to the ISR only if the follower's log reaches the start of the leader epoch
    /// (KAFKA-7128).
    IsrNeedsEpochStart,
    /// A leader does not add a fenced broker to the ISR (KIP-841).
    IsrNeedsUnfencedBroker,
    /// A leader does not add a broker in a controlled shutdown to the ISR (KIP-841).
    IsrNeedsRunningBroker,
    /// A leader does not add a follower to the ISR whose last fetch had another broker epoch than its registration
    /// (KIP-903).
    IsrNeedsBrokerEpoch,
    /// A leader proposes no ISR change while another is pending (KIP-497).
    OneIsrChangeAtOnce,
    /// A leader ignores an AlterPartition response that belongs to another ISR change than the pending one.
    ResponseToOtherIsrChange,
    /// A leader ignores an AlterPartition response that has another leader epoch or an older partition epoch than its
    /// own state.
    StaleIsrResponse,
    /// A leader keeps an ISR change pending after an error that leaves open whether the controller has committed it.
    UncertainIsrChangeKept,
    /// A leader ignores a partition state from the metadata log that is older than the one from its last AlterPartition
    /// response.
    StalePartitionEpoch,
    /// A follower refuses DeleteRecords.
    DeleteRecordsOnFollower,
    /// A leader refuses to delete records above the high watermark (KIP-107).
    DeleteRecordsAboveHighWatermark,
    /// A leader acknowledges DeleteRecords only after all live replicas have raised their log start offsets (KIP-107).
    DeleteRecordsWaitsForFollowers,
    /// A follower ignores a partition in a Fetch response if its fetch offset has changed since the request.
    StaleFetchResponseOffset,
    /// A follower ignores a partition in a Fetch response if the leader epoch has changed since the request
    /// (KAFKA-18991).
    StaleFetchResponseEpoch,
    /// A follower truncates to its own end of the epoch that the leader reports, if that is earlier or it lacks the
    /// epoch (KIP-279).
    TruncateToCommonEpoch,
    /// A follower whose leader epoch cache is empty truncates to its high watermark before it fetches.
    TruncateWithoutEpochs,
    /// After OFFSET_OUT_OF_RANGE, a follower whose log is longer than the leader's truncates to the leader's log end
    /// offset.
    FollowerAheadOfLeader,
    /// After OFFSET_OUT_OF_RANGE, a follower whose log ends below the leader's log start offset empties its log and
    /// restarts it there.
    FollowerBehindLogStart,
    /// A follower limits the leader's high watermark to its own log end offset.
    FollowerHighWatermark,
    /// A leader refuses a transaction's first records in a partition unless the coordinator confirms the transaction
    /// (KIP-890).
    UnverifiedRecords,
    /// A group coordinator refuses a transaction's first offsets unless the transaction coordinator confirms the
    /// transaction (KIP-890).
    UnverifiedOffsets,
    /// A leader refuses records or offsets if a marker has ended their transaction during the verification (KIP-890).
    EndedDuringVerification,
    /// A leader verifies a batch although its producer has an open transaction, if the batch has another producer epoch
    /// (KIP-890).
    VerificationOfNewEpoch,
    /// A broker refuses the partitions that it does not lead before it verifies the others, so that an election cannot
    /// let it append unverified records.
    VerificationOnFollower,
    /// A leader rejects a batch that would overtake an earlier batch of the same producer whose verification has failed
    /// (KAFKA-14920).
    VerifiedSequence,
    /// With `transaction.version` 2, a leader rejects a marker whose epoch is not above that of the producer's open
    /// transaction (KIP-1228).
    LateMarker,
}
