//! Compares the state of the replica fetchers with the replicas that they fetch for.

use super::fetch_state::Phase;
use super::fetcher_manager::FetcherManager;
use crate::broker::replica::partition::Partition;
use crate::invariant::{Checked, require, require_equal};

impl FetcherManager {
    pub(in crate::broker) fn check_invariants(&self, replica: &Partition) -> Checked {
        let mut states =
            self.fetchers.iter().filter_map(|it| Some((it.leader, it.partitions.get(replica.tp)?)));
        let Some((leader, state)) = states.next() else { return Ok(()) };
        require!(states.next().is_none(), "two replica fetchers have the partition");
        require_equal!(Some(leader), replica.followed(), "the broker from which the replica is fetched");
        require_equal!(state.epoch, replica.leader_epoch, "the leader epoch of the replica fetcher");
        if state.phase == Phase::Fetching {
            require_equal!(state.offset, replica.log.end_offset(), "the fetch offset");
        }
        Ok(())
    }
}
