//! Checks the accounts of the share groups at the end of a run.

use super::claims::{share_no_skip, share_progress};
use super::leaders::inclusive;
use crate::base::nodes::Nodes;
use crate::checkers::findings::{Context, report};
use crate::checkers::properties::excuse::waits_for_replica;
use crate::history::accounts::share_account::{ShareAccount, share_consumers};
use crate::history::accounts::share_fates::Fate;
use crate::history::observation::history::History;
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::Offset;
use kafka::share::{SHARE_STATE_TOPIC, SharePartitionKey};
use share_progress::Exception;
use std::sync::Arc;

pub(crate) fn finish(accounts: &[ShareAccount], history: &History, context: &mut Context<'_>) {
    let nodes = context.nodes;
    for account in accounts {
        let ShareAccount { ref group, partition, overdue, .. } = *account;
        let place = (partition, Offset::NONE);
        if let Some(skipped) = account.entries.iter().find(|entry| entry.fate == Fate::Skipped) {
            report!(context, &share_no_skip::INFO,
                { partition, offsets: inclusive(&skipped.offsets), group, place },
                "share group {group} never gets {offsets} of {partition}, which it counts as finished.");
        }
        if account.is_starved
            && share_consumers(nodes).any(|member| member.group() == group && !member.is_closed())
            && !context.excuses(Exception::BusyApplication, account.stalled_for.is_none())
            && !context
                .excuses(Exception::CoordinatorDown, is_coordinator_down(group, accounts, history, nodes))
        {
            let start = match account.start {
                Some(start) => format!("Its start offset is {start}"),
                None => "No leader has loaded it".to_owned(),
            };
            report!(context, &share_progress::INFO,
                { partition, offset: account.finished_below(), group, place },
                "share group {group} has not finished {overdue} of the records of {partition}. {start}.");
        }
    }
}

/// Returns whether a coordinator of a share group cannot write because a replica of its log is down. The coordinators
/// of all the group's share-partitions count, because one request initializes them together.
fn is_coordinator_down(
    group: &Arc<str>,
    accounts: &[ShareAccount],
    history: &History,
    nodes: &Nodes,
) -> bool {
    let state_partition = |account: &ShareAccount| {
        let topic_id = nodes.control_plane().topic_id(account.partition.topic)?;
        let key =
            SharePartitionKey { group: group.clone(), partition: (topic_id, account.partition.partition) };
        nodes.coordinator_partition(SHARE_STATE_TOPIC, &key.coordinator_key())
    };
    let own = accounts.iter().filter(|account| account.group == *group);
    let needed = own.filter_map(state_partition).chain(nodes.coordinator_partition(OFFSETS_TOPIC, group));
    needed.filter_map(|partition| history.get(partition)).any(|log| waits_for_replica(log, nodes))
}
