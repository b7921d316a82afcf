//! The safety checks of the transaction coordinator, and of the runtime that all coordinators share.

super::safety_checks! {
    TransactionCheck in Transaction:

    /// A coordinator's internal topic is not created while fewer brokers are live than its replication factor
    /// (KAFKA-3959).
    TooFewBrokersForInternalTopic,
    /// A group coordinator responds to a write, and shows it to reads, only when the high watermark has passed it.
    GroupWriteAwaitsReplication,
    /// A share coordinator responds to a write only when the high watermark has passed it.
    ShareWriteAwaitsReplication,
    /// A group or share coordinator delays a response that writes nothing until its earlier writes are replicated.
    ResponseAwaitsEarlierWrites,
    /// A new group or share coordinator treats the records above its high watermark as writes that are not replicated
    /// yet.
    UncommittedLoadedBatch,
    /// A group coordinator reverts the changes of a batch that it could not append.
    FailedGroupWrite,
    /// A share coordinator reverts the changes of a batch that it could not append.
    FailedShareWrite,
    /// A group coordinator writes the offsets of a transaction in a batch without other records.
    OwnBatchForTransaction,
    /// A group coordinator appends its open batch before a transaction marker, so that the log has the order of its
    /// state.
    MarkerAfterOpenBatch,
    /// A broker refuses a marker for a partition of `__consumer_offsets` that its group coordinator has not loaded.
    MarkerBeforeOffsetsAreLoaded,
    /// A broker does not act on a transactional id whose partition of `__transaction_state` it does not lead.
    NotCoordinator,
    /// A transaction coordinator does not act on a transactional id while it loads that id's partition.
    StillLoading,
    /// A broker that stops leading a partition of `__transaction_state` drops its transactional ids and their unsent
    /// markers.
    Resignation,
    /// A transaction coordinator reloads a partition that it leads in a new leader epoch.
    ReloadInNewEpoch,
    /// A new transaction coordinator sends the markers of each transaction that is prepared but not complete.
    LoadedPreparedTransaction,
    /// A transaction coordinator does not apply a state change if it has lost its coordinator epoch during the append.
    AppendOfOldCoordinatorEpoch,
    /// A transaction coordinator neither applies nor acknowledges a state change whose append has failed.
    FailedStateAppend,
    /// With a `transaction.version` below 2, a producer stays fenced if the abort that fences it could not be written.
    FailedFence,
    /// A transaction coordinator repeats the append of a CompleteCommit or CompleteAbort record until it succeeds.
    FailedCompletion,
    /// A transaction coordinator does not complete a transaction that it has prepared in an earlier coordinator epoch.
    CompletionOfOldCoordinatorEpoch,
    /// InitProducerId gets CONCURRENT_TRANSACTIONS while another change of its transactional id is pending.
    InitDuringTransition,
    /// InitProducerId gets CONCURRENT_TRANSACTIONS while the markers of the previous transaction are being written.
    InitDuringCompletion,
    /// InitProducerId is fenced if it names a producer id that the transactional id no longer has (KIP-360).
    InitOfOtherProducerId,
    /// InitProducerId is fenced if it names an epoch that a newer producer has replaced (KIP-360).
    InitOfOldEpoch,
    /// A repeated InitProducerId gets the epoch of the first attempt, and does not raise it again (KIP-360).
    RetriedInit,
    /// InitProducerId of a new producer raises the epoch, which fences the earlier producers of that transactional id
    /// (KIP-98).
    InitBumpsEpoch,
    /// InitProducerId aborts the open transaction of the earlier producer before the new one may start (KIP-98).
    InitAbortsOpenTransaction,
    /// InitProducerId assigns a new producer id when the epochs of the old one are used up.
    InitWithExhaustedEpoch,
    /// No partition of a request is added to a transaction if one of them is not in the coordinator's metadata.
    AddOfUnknownPartition,
    /// A partition is neither added nor verified for a producer id that the transactional id no longer has.
    AddOfOtherProducerId,
    /// A partition is not added to a transaction for a producer with another epoch.
    AddOfOldEpoch,
    /// A partition is not added to a transaction while another change of its transactional id is pending.
    AddDuringTransition,
    /// A partition is not added while the markers of the previous transaction are being written.
    AddDuringCompletion,
    /// A transaction coordinator does not confirm a write from a producer with another epoch (KIP-890).
    VerificationOfOldEpoch,
    /// A transaction coordinator does not confirm a write while the transaction's markers are being written (KIP-890).
    VerificationDuringCompletion,
    /// A transaction coordinator does not confirm a write to a partition that is not in the open transaction (KIP-890).
    VerificationOfMissingPartition,
    /// EndTxn gets CONCURRENT_TRANSACTIONS while another change of its transactional id is pending.
    EndDuringTransition,
    /// A repeated EndTxn gets CONCURRENT_TRANSACTIONS while the transaction's markers are being written.
    EndDuringCompletion,
    /// EndTxn is refused for a producer id that the transactional id no longer has.
    EndOfOtherProducerId,
    /// EndTxn is fenced if its epoch is neither the current one nor that of a retry.
    EndOfOldEpoch,
    /// A repeated EndTxn for a completed transaction succeeds without writing markers again.
    RetriedEnd,
    /// EndTxn gets INVALID_TXN_STATE if the transaction has ended with the other result, or if none is open.
    EndInWrongState,
    /// With `transaction.version` 2, the end of each transaction raises the epoch, which fences its late requests
    /// (KIP-890).
    EndBumpsEpoch,
    /// With `transaction.version` 2, EndTxn assigns a new producer id when the epochs of the old one are used up
    /// (KIP-890).
    EndWithExhaustedEpoch,
    /// A transaction coordinator aborts a transaction that has been open for longer than its timeout.
    TimedOutTransaction,
    /// A transaction is not aborted for its timeout while another change, such as its commit, is being written.
    TimeoutDuringTransition,
    /// A transaction coordinator raises the epoch when it aborts a transaction by itself, which fences the producer.
    AbortBumpsEpoch,
    /// A transaction coordinator assigns a new producer id when its own abort uses up the epochs (KAFKA-20090).
    AbortWithExhaustedEpoch,
    /// A transactional id does not expire while it has an unfinished transaction or a pending change.
    ExpiryOfIdInUse,
    /// A transaction is complete only when all its partitions have acknowledged their markers.
    CompletionAwaitsMarkers,
    /// A transaction coordinator keeps the marker of a partition that has no leader, until it has one.
    MarkerAwaitsLeader,
    /// A transaction coordinator sends markers again if their request gets no response.
    LostMarkerRequest,
    /// A transaction coordinator sends a marker again if the leader could not write it.
    FailedMarker,
    /// A transaction coordinator stops sending a transaction's markers when a leader knows a newer producer epoch or
    /// coordinator epoch.
    FencedMarker,
    /// A transaction coordinator ignores the response to markers that it has sent in an earlier coordinator epoch.
    MarkerResponseOfOldEpoch,
    /// A broker does not acknowledge a marker for a partition of which it has no replica (KAFKA-5610).
    MarkerWithoutReplica,
}
