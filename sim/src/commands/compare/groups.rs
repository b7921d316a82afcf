//! Replays the consumer group operations in a recording of a real cluster: joining, leaving and describing a group.
//! Also formats the descriptions of real and simulated groups, so that they can be compared.
//!
//! Each group member reads one topic from the beginning, and commits after processing the records of each `poll`.

use super::answers::in_words;
use super::file::Recording;
use super::operation::Operation;
use kafka::ids::TopicPartition;
use simulator::runner::observe::ClusterView;
use simulator::simulation::World;

/// Returns the node name of a group member.
pub(super) fn node_name(member: &str) -> String {
    format!("member {member}")
}

/// Returns every member that joins a group in the recording of the real cluster, with its consumer settings.
pub(super) fn members(recording: &Recording) -> Vec<(String, Vec<(String, String)>)> {
    let mut all = Vec::new();
    for done in recording.operations() {
        let Operation::Join { member, group, .. } = &done.operation else { continue };
        let settings = [
            ("group.id", group.as_str()),
            ("client.id", member),
            ("enable.auto.commit", "false"),
            ("auto.offset.reset", "earliest"),
        ];
        let settings = settings.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec();
        if all.iter().all(|(known, _)| known != member) {
            all.push((member.clone(), settings));
        }
    }
    all
}

/// Describes a consumer group of the simulated cluster as text. The format is the one that `recorded_group` uses
/// for a group of a real cluster, so that the two can be compared.
pub(super) fn shown(world: &World, name: &str) -> String {
    let look = ClusterView(world);
    let Some((node, group)) = look.group(name) else { return "no coordinator".to_owned() };
    let owned = |member: &kafka::group::metadata::Member| {
        let node = world.nodes.find(&node_name(&member.client));
        let owned = node.map_or(&[][..], |node| look.owned(node));
        (member.client.to_string(), owned.iter().map(TopicPartition::to_string).collect())
    };
    let offsets = group.offsets.iter().map(|(of, record)| (of.to_string(), record.committed.offset.0));
    let coordinator = look.broker_id(node).map_or(-1, |id| id.0);
    let state = group.state.name(&world.nodes.slot(node).era);
    in_words(state, coordinator, group.members.iter().map(owned).collect(), offsets.collect())
}
