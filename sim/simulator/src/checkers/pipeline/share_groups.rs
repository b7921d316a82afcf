//! Passes each change of a share group to the properties, which judge it by the state before it, and then applies it
//! to the observed share-partitions and to the fates of their records.

use crate::checkers::findings::Context;
use crate::checkers::properties::share_delivery::{leaders, storage};
use crate::history::accounts::share_fates::ShareFates;
use crate::history::observation::history::History;
use crate::history::observation::share_partitions::{Leader, Loaded, SharePartitions, has_losses};
use kafka::broker::Broker;
use kafka::ids::NodeId;
use kafka::messages::share_state::StateCall;
use kafka::share::{Change, Commit, PartitionChange, SharePartitionKey, StateCause};

/// What the checkers know about the share groups of a run.
#[derive(Clone, Default)]
pub(crate) struct Shares {
    pub(super) partitions: SharePartitions,
    pub fates: ShareFates,
}

impl Shares {
    fn reset(&mut self, key: &SharePartitionKey) {
        self.partitions.on_reset(key);
        self.fates.0.remove(key);
    }

    pub(super) fn on_leader_change(
        &mut self,
        leader: &Leader<'_>,
        change: &PartitionChange,
        context: &mut Context<'_>,
    ) {
        let id = (leader.key.clone(), leader.node);
        let committed = self.partitions.committed.get(leader.key);
        let fates = self.fates.0.get_mut(leader.key);
        match (change, self.partitions.loaded.get_mut(&id)) {
            (PartitionChange::Loaded { leader_epoch, stored, start }, _) => {
                let is_lost = committed.is_some_and(|state| has_losses(state.stored_in, leader.history));
                if !is_lost && fates.is_some_and(|fates| fates.state_epoch < stored.state_epoch) {
                    self.reset(leader.key);
                }
                for skipped in self.fates.on_loaded(leader, *leader_epoch, stored, *start, context.at) {
                    leaders::on_skip(leader, &skipped, stored, *start, context);
                }
                self.partitions.loaded.insert(id, Loaded::new(*leader_epoch, stored, *start));
            }
            (PartitionChange::Dropped, _) => _ = self.partitions.loaded.remove(&id),
            // The checks were switched on after the load.
            (_, None) => {}
            (PartitionChange::StartMoved(start), Some(loaded)) => {
                leaders::on_start_moved(leader, loaded, *start, context);
                loaded.on_start_moved(*start);
                if let Some(fates) = fates.filter(|_| !loaded.is_outdated) {
                    fates.pass(leader, *start);
                }
            }
            (PartitionChange::Acknowledging { member, batches }, Some(loaded)) => {
                for batch in batches {
                    leaders::on_acknowledgement(leader, loaded, member, &batch.offsets, context);
                }
            }
            (PartitionChange::Records { batch, cause, member }, Some(loaded)) => {
                let transition =
                    leaders::Transition { leader, loaded, batch, cause: *cause, member: member.as_ref() };
                transition.check(context);
                if let Some(fates) = fates.filter(|_| !loaded.is_outdated && leader.replica().is_some()) {
                    if let Some(committed) = committed {
                        transition.check_confirmation(committed, context);
                        transition.check_redelivery(committed, fates, context);
                    }
                    fates.on_records(leader, loaded.leader_epoch, batch, *cause, context.at);
                }
                loaded.on_records(leader, batch, *cause, member.as_ref());
            }
        }
    }

    pub(super) fn on_commit(
        &mut self,
        coordinator: &storage::Coordinator<'_>,
        commit: &Commit,
        context: &mut Context<'_>,
    ) {
        coordinator.check_high_watermark(commit, &self.fates, context);
        if self.partitions.is_repeated(coordinator.broker, commit, coordinator.history) {
            return;
        }
        let is_reset = matches!(commit.call, Some(StateCall::Initialize { is_reset: true, .. }));
        if is_reset || commit.state.is_none() {
            self.reset(&commit.key);
        } else if let Some(before) = self.partitions.committed.get(&commit.key) {
            coordinator.check_commit(commit, before, &self.fates, context);
        }
        self.partitions.on_commit(commit);
        self.fates.on_commit(commit, coordinator.broker);
    }

    /// Checks the deliveries of a step after all its changes, because the step also archives the aborted records.
    pub(super) fn check_deliveries(
        &self,
        node: NodeId,
        broker: &Broker,
        history: &History,
        context: &mut Context<'_>,
    ) {
        for change in broker.share_changes() {
            if let Change::Led(key, partition, change) = change
                && let PartitionChange::Records { batch, cause: StateCause::Fetched, .. } = change
                && let Some(loaded) = self.partitions.loaded.get(&(key.clone(), node))
            {
                let leader = Leader { node, broker, key, partition: *partition, history };
                leaders::on_delivery(&leader, loaded, &batch.offsets, context);
            }
        }
    }
}
