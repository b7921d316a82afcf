//! Checks what share coordinators commit and load.

use super::claims::share_no_redelivery::Exception;
use super::claims::{share_durable_acknowledgement, share_start_offset, share_stored_state};
use crate::checkers::findings::{Context, Property, report};
use crate::history::accounts::share_fates::ShareFates;
use crate::history::observation::history::History;
use crate::history::observation::share_partitions::{Committed, SharePartitions, has_losses};
use kafka::broker::Broker;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::messages::share_state::StateCall;
use kafka::share::{Commit, SharePartitionKey, StoredState};

/// A share coordinator, after one of its steps.
pub(crate) struct Coordinator<'a> {
    pub node: NodeId,
    pub broker: &'a Broker,
    pub history: &'a History,
}

impl Coordinator<'_> {
    /// Reports what the coordinator of a partition of `__share_group_state` has done to a share-partition.
    fn report(
        &self,
        property: &Property,
        (key, stored_in): (&SharePartitionKey, TopicPartition),
        deed: &str,
        fates: &ShareFates,
        context: &mut Context<'_>,
    ) {
        let partition = fates.0.get(key).map(|fates| fates.partition);
        let name = partition.map_or(format!("partition {}", key.partition.1), |known| known.to_string());
        report!(context, property,
            { partition, group: &key.group, node: self.node, place: (stored_in, Offset::NONE) },
            "for {name} in share group {group}, the coordinator of {stored_in} {deed}.");
    }

    pub fn check_high_watermark(&self, commit: &Commit, fates: &ShareFates, context: &mut Context<'_>) {
        let (stored_in, end) = commit.at;
        if self.broker.replica(stored_in).is_some_and(|replica| replica.high_watermark < end) {
            let deed = "confirms a write above the high watermark";
            self.report(&share_durable_acknowledgement::INFO, (&commit.key, stored_in), deed, fates, context);
        }
    }

    /// Compares the state that a request has stored with the one before it.
    pub fn check_commit(
        &self,
        commit: &Commit,
        before: &Committed,
        fates: &ShareFates,
        context: &mut Context<'_>,
    ) {
        let (Some(call), Some(state)) = (&commit.call, &commit.state) else { return };
        let (stored_in, _) = commit.at;
        let is_lost = has_losses(stored_in, self.history);
        if let StateCall::Write(write) = call
            && (write.leader_epoch < before.fence || write.state_epoch < before.state.state_epoch)
            && !context.excuses(Exception::LostState, is_lost)
        {
            let deed = format!(
                "stores a write of leader epoch {} and state epoch {}, which were fenced",
                write.leader_epoch, write.state_epoch
            );
            self.report(&share_stored_state::INFO, (&commit.key, stored_in), &deed, fates, context);
        }
        if let Some(from) = before.state.start
            && state.start < Some(from)
            && !context.excuses(Exception::LostState, is_lost)
        {
            let to = state.start.map_or("none".to_owned(), |start| start.to_string());
            let deed = format!("lowers the stored start offset from {from} to {to}");
            self.report(&share_start_offset::INFO, (&commit.key, stored_in), &deed, fates, context);
        }
    }

    /// Compares the loaded states with the committed ones, if the log ends with the last batch that was seen committed.
    pub fn check_load(
        &self,
        (stored_in, end): (TopicPartition, Offset),
        states: &[(SharePartitionKey, StoredState)],
        seen: &SharePartitions,
        fates: &ShareFates,
        context: &mut Context<'_>,
    ) {
        // Two coordinators can load different uncommitted records that end at the same offset.
        let is_committed = self.history.get(stored_in).is_none_or(|log| end <= log.committed_end());
        if !is_committed || seen.committed_ends.get(&stored_in) != Some(&end) {
            return;
        }
        let is_lost = has_losses(stored_in, self.history);
        for (key, committed) in seen.committed.iter().filter(|(_, state)| state.stored_in == stored_in) {
            let index = states.binary_search_by(|(of, _)| of.cmp(key));
            if !index.is_ok_and(|index| states[index].1 == committed.state)
                && !context.excuses(Exception::LostState, is_lost)
            {
                let deed = "has not loaded the state that was committed";
                self.report(&share_stored_state::INFO, (key, stored_in), deed, fates, context);
            }
        }
    }
}
