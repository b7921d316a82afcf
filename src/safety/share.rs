//! The safety checks of share groups, share-partitions and the share coordinator.

super::safety_checks! {
    ShareCheck in Share:

    /// A share consumer cannot join a group of another type, and no other consumer can join a share group.
    GroupOfOtherType,
    /// A share group refuses a heartbeat whose epoch is neither the member's current nor its previous one.
    FencedMemberEpoch,
    /// A share group assigns a partition only after the share coordinator has initialized its state.
    UninitializedPartition,
    /// A share group does not count partitions as initialized if the share coordinator has not confirmed all of them.
    FailedInitialization,
    /// A share group reads a partition that is added to one of its topics from offset 0 (KAFKA-20742).
    AddedPartitionStartsAtZero,
    /// A group coordinator changes no state in a share coordinator if it could not write its intent to do so.
    UnstoredIntent,
    /// A share group with members cannot be deleted, and its offsets can be neither altered nor deleted.
    ChangeOfActiveGroup,
    /// A share group is not deleted if the share coordinator could not delete its state.
    UndeletedState,
    /// A share group is not deleted if a member has joined while its state was being deleted.
    DeletionOfRejoinedGroup,
    /// A broker refuses the calls for a share-partition whose partition of `__share_group_state` it does not serve.
    CallToOtherBroker,
    /// A share coordinator refuses calls while it loads their partition of `__share_group_state`.
    CallWhileLoading,
    /// A share coordinator refuses calls for a partition that is not in its metadata, such as one of a deleted topic.
    CallForUnknownPartition,
    /// A share coordinator refuses to read or write a share-partition that is not initialized, or has been deleted.
    CallWithoutState,
    /// A share coordinator refuses a read from an earlier leader of the partition with FENCED_LEADER_EPOCH.
    ReadOfOldLeaderEpoch,
    /// A share coordinator stores the leader epoch of a new leader's first read, which fences the earlier leaders.
    ReadStoresLeaderEpoch,
    /// A share coordinator refuses a write from an earlier leader of the partition with FENCED_LEADER_EPOCH.
    WriteOfOldLeaderEpoch,
    /// A share coordinator refuses a write from before the last initialization with FENCED_STATE_EPOCH.
    WriteOfOldStateEpoch,
    /// A share coordinator refuses an initialization with a lower state epoch than the stored one.
    InitializationOfOldStateEpoch,
    /// A share coordinator keeps its stored start offset if a late write has a lower one.
    FallingStartOffset,
    /// A share coordinator deletes no record from the oldest snapshot on that a share-partition still needs.
    PruningKeepsSnapshots,
    /// A broker refuses ShareFetch for a partition that it does not lead.
    FetchFromFollower,
    /// A broker drops the share-partitions of a partition that it no longer leads.
    LostLeadership,
    /// A leader drops a share-partition when the share coordinator fences one of its writes.
    FencedSharePartition,
    /// A leader ignores the share coordinator's response for a share-partition that it has dropped and created again.
    ResultOfEarlierLoad,
    /// A share fetch acquires no record above the high watermark.
    UnreplicatedRecords,
    /// With `share.isolation.level=read_committed`, a share fetch acquires no record above the last stable offset.
    RecordsOfOpenTransaction,
    /// With `share.isolation.level=read_committed`, a share fetch archives aborted records instead of returning them.
    AbortedRecords,
    /// A share fetch does not acquire a record that a member has already acquired.
    LockedRecord,
    /// A share fetch acquires no record below the start offset, although it reads that record's batch (KAFKA-19954).
    RecordsBelowStartOffset,
    /// Records that have had half of their delivery attempts are delivered in smaller portions, so that one bad record
    /// does not get the others archived.
    OftenDeliveredRecords,
    /// A new leader delivers the records between the stored batches again, because their acquisition was not stored.
    GapIsFetchedAgain,
    /// A share-partition's start offset does not pass the records between stored batches before they are fetched again.
    StartOffsetStopsAtGap,
    /// A share-partition's start offset does not pass a record that is available or acquired.
    StartOffsetStopsAtUnfinishedRecord,
    /// An acknowledgement gets INVALID_RECORD_STATE if another member has acquired the record.
    AcknowledgementOfOtherMember,
    /// An acknowledgement gets INVALID_RECORD_STATE if the record's lock has expired, or the record is finished.
    AcknowledgementWithoutLock,
    /// An acknowledgement gets INVALID_RECORD_STATE while an earlier change of the record is being written.
    AcknowledgementDuringWrite,
    /// An acknowledgement is refused if it ends at an offset that is not in flight.
    AcknowledgementOfUnfetchedRecord,
    /// If one acknowledgement of a request is refused, the others for that partition are undone.
    PartlyRefusedAcknowledgements,
    /// An acknowledgement or a release takes no effect if its write to the share coordinator fails.
    UnstoredAcknowledgement,
    /// A lock does not expire while the acknowledgement of its record is being written.
    LockExpiryDuringWrite,
    /// A record is released if its lock has expired during a write that then fails (KAFKA-19476).
    LockExpiredDuringFailedWrite,
    /// The end of a share session releases only the records of that session's member.
    SessionEndKeepsOtherLocks,
    /// A request that does not have the next epoch of its share session is refused, so that it is not applied twice or
    /// out of order.
    WrongSessionEpoch,
    /// A closed connection releases no records if its member has opened a new share session on another connection.
    DisconnectOfReplacedSession,
}
