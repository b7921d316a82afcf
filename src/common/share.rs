//! The types of share groups that messages, notes and processes have in common.

use crate::ids::{LeaderEpoch, TopicId};
use std::ops::Range;
use std::sync::Arc;

/// A partition, by the id of its topic and its number.
pub type TopicIdPartition = (TopicId, i32);

/// Identifies a share-partition: a partition as one share group sees it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct SharePartitionKey {
    /// The id of the share group.
    pub group: Arc<str>,
    /// The topic id and the number of the partition.
    pub partition: TopicIdPartition,
}

impl SharePartitionKey {
    /// Returns the text whose hash selects the partition of `__share_group_state`.
    pub fn coordinator_key(&self) -> String {
        format!("{}:{}:{}", self.group, self.partition.0.text(), self.partition.1)
    }

    /// Reads the result of [`SharePartitionKey::coordinator_key`]. The group id may contain colons.
    pub fn parse(text: &str) -> Option<SharePartitionKey> {
        let mut parts = text.rsplitn(3, ':');
        let (number, id, group) = (parts.next()?, parts.next()?, parts.next()?);
        let partition = (TopicId::parse(id)?, number.parse().ok()?);
        (!group.trim().is_empty()).then(|| SharePartitionKey { group: group.into(), partition })
    }
}

/// The state of a record in a share-partition, with Kafka's number for it.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RecordState {
    /// The record can be delivered.
    Available = 0,
    /// A member holds the lock of the record.
    Acquired = 1,
    /// A member has accepted the record.
    Acknowledged = 2,
    /// The record will not be delivered again, although no member has accepted it.
    Archived = 4,
}

impl RecordState {
    /// Returns whether a record in this state is never delivered again.
    pub fn is_finished(self) -> bool {
        matches!(self, RecordState::Acknowledged | RecordState::Archived)
    }

    /// Returns the name of the state.
    pub fn name(self) -> &'static str {
        match self {
            RecordState::Available => "available",
            RecordState::Acquired => "acquired",
            RecordState::Acknowledged => "acknowledged",
            RecordState::Archived => "archived",
        }
    }
}

/// What a consumer says about an offset that it has acquired, with Kafka's number for it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum AcknowledgeType {
    /// The offset has no record for the application, because of compaction or a transaction marker.
    Gap = 0,
    /// The member has processed the record.
    Accept = 1,
    /// The member gives the record back for another delivery.
    Release = 2,
    /// The record cannot be processed, and must not be delivered again.
    Reject = 3,
    /// The member needs more time, and restarts the lock of the record.
    Renew = 4,
}

impl AcknowledgeType {
    pub(crate) fn of(number: i8) -> Option<AcknowledgeType> {
        use AcknowledgeType::*;
        [Gap, Accept, Release, Reject, Renew].into_iter().find(|known| *known as i8 == number)
    }
}

/// Why the state of a record has changed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum StateCause {
    /// A member has acquired the record.
    Fetched,
    /// A member has acknowledged the record.
    Acknowledged(AcknowledgeType),
    /// The share session of the member that held the record has ended.
    SessionEnded,
    /// The lock of the record has expired.
    LockExpired,
    /// The record belongs to an aborted transaction, and the group reads only committed records.
    Aborted,
    /// Retention, compaction or DeleteRecords has removed the record from the log.
    Removed,
}

impl StateCause {
    /// Returns the name of the cause.
    pub fn name(self) -> &'static str {
        match self {
            StateCause::Fetched => "fetched",
            StateCause::Acknowledged(AcknowledgeType::Gap) => "gap",
            StateCause::Acknowledged(AcknowledgeType::Accept) => "accepted",
            StateCause::Acknowledged(AcknowledgeType::Release) => "released",
            StateCause::Acknowledged(AcknowledgeType::Reject) => "rejected",
            StateCause::Acknowledged(AcknowledgeType::Renew) => "renewed",
            StateCause::SessionEnded => "session-ended",
            StateCause::LockExpired => "lock-expired",
            StateCause::Aborted => "aborted",
            StateCause::Removed => "removed",
        }
    }
}

/// Consecutive offsets with the same state and delivery count (`PersisterStateBatch`).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StateBatch {
    /// The offsets of the records.
    pub offsets: Range<i64>,
    /// The state of each of the records.
    pub state: RecordState,
    /// How often each of the records has been delivered.
    pub count: i16,
}

impl StateBatch {
    /// Appends this batch to a list, or extends the list's last batch if it continues that one.
    pub fn append_to(self, batches: &mut Vec<StateBatch>) {
        match batches.last_mut() {
            Some(last)
                if (last.offsets.end, last.state, last.count)
                    == (self.offsets.start, self.state, self.count) =>
            {
                last.offsets.end = self.offsets.end;
            }
            _ => batches.push(self),
        }
    }
}

/// What a share coordinator stores about a share-partition, or a leader's change to it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoredState {
    /// The group epoch with which the state was initialized.
    pub state_epoch: i32,
    /// The epoch of the leader that has written the state.
    pub leader_epoch: LeaderEpoch,
    /// The start offset. Without one, the leader applies `share.auto.offset.reset`.
    pub start: Option<i64>,
    /// The number of finished records from the start offset on (`DeliveryCompleteCount`), if it is known.
    pub finished: Option<i32>,
    /// The states of the records from the start offset on.
    pub batches: Vec<StateBatch>,
}

impl StoredState {
    /// The state of a share-partition that has not been initialized.
    pub const NONE: StoredState = StoredState {
        state_epoch: 0,
        leader_epoch: LeaderEpoch(0),
        start: None,
        finished: None,
        batches: Vec::new(),
    };
}

/// What the application of a simulated share consumer does with the records that it polls.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ShareBehaviour {
    /// The processing time of a record.
    pub processing: crate::time::Micros,
    /// The values of the records that take longer, each with its processing time.
    pub slow: Vec<(bytes::Bytes, crate::time::Micros)>,
    /// The values of the records that it does not accept, each with its acknowledgement.
    pub refused: Vec<(bytes::Bytes, AcknowledgeType)>,
    /// The values of the records that kill its process.
    pub fatal: Vec<bytes::Bytes>,
    /// The time after which a killed process is started again.
    pub restart_delay: crate::time::Micros,
    /// Whether it renews the locks of its unfinished records when half of their duration has passed.
    pub renews: bool,
    /// Whether it calls `commitSync` before each poll.
    pub commits: bool,
}

/// A command for a consumer that is, or becomes, a member of a share group.
#[derive(Clone, PartialEq, Debug)]
pub enum ShareCommand {
    /// Subscribe to these topics. Without an application, the commands below make the consumer's calls.
    Subscribe(Vec<crate::ids::Topic>, Option<Arc<ShareBehaviour>>),
    /// Call `poll`, without waiting.
    Poll,
    /// Call `acknowledge` for each of these offsets.
    Acknowledge(crate::ids::TopicPartition, Range<i64>, AcknowledgeType),
    /// Call `commitSync`.
    Commit,
    /// Execute a call of a test's own code. The previous call must have ended.
    Call(super::calls::CallNumber, super::calls::ConsumerCall),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_coordinator_key_is_read_back() {
        let key = SharePartitionKey { group: "a:b".into(), partition: (TopicId(7 << 100), 3) };
        assert_eq!(SharePartitionKey::parse(&key.coordinator_key()), Some(key));
        assert_eq!(SharePartitionKey::parse("a:b"), None);
    }
}
