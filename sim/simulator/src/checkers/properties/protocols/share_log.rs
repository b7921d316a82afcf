//! Reads the epochs with which a partition of `__share_group_state` fences the calls of leaders.

use kafka::collections::SortedMap;
use kafka::ids::LeaderEpoch;
use kafka::log::batch::RecordBatch;
use kafka::messages::share_state::StateCall;
use kafka::share::SharePartitionKey;
use kafka::share::records::Record as ShareRecord;

/// The newest epochs in the records of a share-partition.
#[derive(Copy, Clone)]
pub(super) struct ShareEpochs {
    pub leader: LeaderEpoch,
    state: i32,
}

/// The contents of a partition of `__share_group_state`.
#[derive(Clone, Default)]
pub(super) struct ShareLog(pub SortedMap<SharePartitionKey, ShareEpochs>);

impl ShareLog {
    pub fn on_batch(&mut self, batch: &RecordBatch) -> Option<()> {
        for record in batch.records() {
            let record = record.ok()?;
            let (key, record) = ShareRecord::read(&record.key?, record.value.as_ref()).ok()?;
            let before = self.0.remove(&key).unwrap_or(ShareEpochs { leader: LeaderEpoch(0), state: 0 });
            let (leader, state) = match record {
                ShareRecord::Snapshot(snapshot) => (snapshot.state.leader_epoch, snapshot.state.state_epoch),
                ShareRecord::Update(_, update) => (update.leader_epoch, before.state),
                ShareRecord::Tombstone => continue,
            };
            self.0.insert(key, ShareEpochs { leader: leader.max(before.leader), state });
        }
        Some(())
    }

    /// Returns why a coordinator must refuse a call, if it must.
    pub fn objection(&self, key: &SharePartitionKey, call: &StateCall) -> Option<&'static str> {
        let is_fenced = match (call, self.0.get(key)) {
            (StateCall::Read(_) | StateCall::Write(_), None) => {
                return Some("the log has no such share-partition");
            }
            (StateCall::Read(epoch), Some(logged)) => *epoch < logged.leader,
            (StateCall::Write(write), Some(logged)) => {
                write.leader_epoch < logged.leader || write.state_epoch < logged.state
            }
            (StateCall::Initialize { state_epoch, .. }, Some(logged)) => *state_epoch < logged.state,
            _ => false,
        };
        is_fenced.then_some("the log has a newer leader epoch or state epoch")
    }
}
