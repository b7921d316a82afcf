//! `leader-arrives`: once the cluster is stable, every partition has an elected leader that acts as leader.

use super::excuse::excuse;
use super::metadata_arrives::lacks_majority;
use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::history::History;
use kafka::ids::BrokerId;

pub(crate) const INFO: Property = Property {
    name: "leader-arrives",
    claim: "at the end of the run every partition has an elected leader that acts as leader in the current leader epoch",
    broken: "a partition never gets an active leader",
    also_called: "LeaderEventuallyElected",
    exceptions: Exception::ALL,
    ..Property::liveness(PropertyIndex::leader_arrives)
};

exceptions! {
    /// The topic is being deleted, or no replica may be elected: every member of the ISR is down, and no running
    /// replica allows an unclean election. With KRaft, nobody is elected while no majority of the voters is running.
    Unavailable,
}

pub(crate) fn finish(history: &History, context: &mut Context<'_>) {
    let lacks_quorum = lacks_majority(context.nodes);
    for committed_log in history.committed_logs() {
        let partition = committed_log.partition;
        let Some(state) = &committed_log.state else { continue };
        if committed_log.current_leader().is_some()
            || context.excuses(
                Exception::Unavailable,
                lacks_quorum || excuse(committed_log, context.nodes).is_some(),
            )
        {
            continue;
        }
        let isr: Vec<String> = state.isr.iter().map(BrokerId::to_string).collect();
        let store = if context.nodes.has_zookeeper() { "ZooKeeper" } else { "the metadata log" };
        report!(context, &INFO, { partition, node: state.leader },
            "{partition}: the partition state in {store} is leader {leader}, leader epoch {epoch}, ISR [{isr}], \
             but no broker acts as leader in that epoch.",
            leader = state.leader, epoch = state.leader_epoch, isr = isr.join(","));
    }
}
