//! `log-start-arrives`: once the cluster is stable, every ISR follower has deleted the records that its leader has
//! deleted.
//!
//! A follower receives its leader's log start offset in every fetch response (KIP-107).

use super::excuse::excuse;
use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::history::History;

pub(crate) const INFO: Property = Property {
    name: "log-start-arrives",
    claim: "at the end of the run every member of the ISR has deleted the records that its leader has deleted for \
         DeleteRecords",
    broken: "a follower keeps records that its leader has deleted",
    exceptions: Exception::ALL,
    ..Property::liveness(PropertyIndex::log_start_arrives)
};

exceptions! {
    /// The topic is being deleted.
    DeletedTopic,
}

pub fn finish(history: &History, context: &mut Context<'_>) {
    for committed_log in history.committed_logs() {
        let partition = committed_log.partition;
        let lagging = committed_log.follower_behind(|seen, leader| seen.start < leader.start);
        let Some((leader, follower)) = lagging else { continue };
        // Do not report a follower whose log start offset is behind the leader's only because of retention. Each
        // replica applies retention by itself, and the leader may have done so just before the end of the run.
        let by_retention =
            history.cleanups.get(partition).is_some_and(|cleanup| cleanup.retained_from >= leader.start);
        if by_retention
            || context.excuses(Exception::DeletedTopic, excuse(committed_log, context.nodes).is_some())
        {
            continue;
        }
        report!(context, &INFO, { partition, offset: follower.start, node: follower.node, peer: leader.node },
            "{partition}: {node} is in the ISR, but its log start offset stays at {offset}, while its leader's \
             is {of_leader}.",
            of_leader = leader.start);
    }
}
