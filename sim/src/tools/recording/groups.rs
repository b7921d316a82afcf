//! Replays the consumer group operations in a recording of a real cluster: joining, leaving and describing a group.
//! Also formats the descriptions of real and simulated groups, so that they can be compared.
//!
//! Each group member reads one topic from the beginning, and commits after processing the records of each `poll`.

use super::answers::or_nothing;
use super::file::Recording;
use super::operation::Operation;
use super::play::Player;
use super::reader::At;
use kafka::command::{MemberCommand, NodeCommand};
use kafka::consumer::application::{Commits, Processing};
use kafka::group::metadata::GroupState;
use kafka::ids::{Topic, TopicPartition};
use kafka::time::Micros;
use simulator::scenarios::observe::ClusterView;
use simulator::scenarios::source::Found;
use simulator::simulation::World;

/// How long the simulator waits for a consumer to finish closing. The simulator also waits this long for offset commits
/// before it describes a consumer group.
const LEAVING: Micros = Micros::from_millis(1000);

/// Returns the node name of a group member.
pub(super) fn node_name(member: &str) -> String {
    format!("member {member}")
}

/// Returns every member that joins a group in the recording of the real cluster, with its consumer settings.
pub(super) fn members(recording: &Recording) -> Vec<(String, Vec<(String, String)>)> {
    let mut all = Vec::new();
    for done in recording.steps.iter().flat_map(|step| &step.operations) {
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

/// Formats a consumer group as it was described on the real cluster: state, coordinator, assignments and committed
/// offsets.
pub(super) fn recorded(of: &At<'_>, beside: &At<'_>) -> Result<String, Found> {
    if let Some(error) = of.get("error") {
        return Ok(error.text()?.to_owned());
    }
    of.only(&["state", "coordinator", "members", "memberIds"])?;
    let partitions = |(name, list): (&str, At<'_>)| Ok((name.to_owned(), list.texts()?));
    let members = of.get("members").map_or(Ok(Vec::new()), |all| all.entries())?;
    let members = members.into_iter().map(partitions).collect::<Result<Vec<_>, Found>>()?;
    let committed = |(name, one): (&str, At<'_>)| {
        one.only(&["offset", "leaderEpoch"])?;
        Ok((name.to_owned(), one.need("offset")?.integer()?))
    };
    let offsets = beside.get("offsets").map_or(Ok(Vec::new()), |all| all.entries())?;
    let offsets = offsets.into_iter().map(committed).collect::<Result<Vec<_>, Found>>()?;
    let coordinator = of.get("coordinator").map_or(Ok(-1), |id| id.id())?;
    Ok(in_words(of.need("state")?.text()?, coordinator, members, offsets))
}

/// Describes a consumer group of the simulated cluster as text. The format is the one that [`recorded`] uses for a
/// group of a real cluster, so that the two can be compared.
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

fn in_words(
    state: &str,
    coordinator: i32,
    mut members: Vec<(String, Vec<String>)>,
    mut offsets: Vec<(String, i64)>,
) -> String {
    members.sort();
    offsets.sort();
    let members = members.into_iter().map(|(name, mut owned)| {
        owned.sort();
        format!("{name} [{}]", owned.join(", "))
    });
    let offsets = offsets.into_iter().map(|(partition, offset)| format!("{partition} at offset {offset}"));
    let (members, offsets) = (or_nothing(members.collect()), or_nothing(offsets.collect()));
    format!("group state {state}, coordinator {coordinator}, members {members}, committed {offsets}")
}
