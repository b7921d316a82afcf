//! Plays the operations of consumer groups.

use super::groups::{node_name, shown};
use super::play::Player;
use kafka::command::{MemberCommand, NodeCommand};
use kafka::consumer::application::{Commits, Processing};
use kafka::group::metadata::GroupState;
use kafka::ids::Topic;
use kafka::time::Micros;
use simulator::runner::observe::ClusterView;

/// How long the simulator waits for a consumer to finish closing. The simulator also waits this long for offset commits
/// before it describes a consumer group.
const LEAVING: Micros = Micros::from_millis(1000);

impl Player<'_> {
    /// Starts a group member and subscribes it to a topic.
    pub(super) fn join(&mut self, member: &str, topic: Topic) {
        let node = self.world.nodes.find(&node_name(member)).expect("every member has a node");
        self.world.restart(node);
        let processing = Processing { commits: Commits::AfterWork, ..Processing::default() };
        for command in [MemberCommand::Process(processing), MemberCommand::Subscribe(vec![topic])] {
            self.world.submit(node, NodeCommand::Member(command));
        }
    }

    /// Describes a simulated consumer group as text. First waits up to 60 s for the group to become stable. Then waits
    /// one more second for its members to commit their offsets.
    pub(super) fn describe(&mut self, group: &str) -> String {
        let is_stable = |player: &Player<'_>| {
            ClusterView(&player.world)
                .group(group)
                .is_some_and(|(_, group)| group.state == GroupState::Stable)
        };
        self.until(Micros::from_millis(60_000), &is_stable);
        self.run_for(LEAVING);
        shown(&self.world, group)
    }

    /// Closes a member's consumer and stops its process.
    pub(super) fn leave(&mut self, member: &str) {
        if let Some(node) = self.world.nodes.find(&node_name(member)) {
            self.world.submit(node, NodeCommand::Member(MemberCommand::Close));
            self.run_for(LEAVING);
            self.world.kill(node);
        }
    }
}
