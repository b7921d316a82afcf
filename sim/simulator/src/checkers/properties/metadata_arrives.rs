//! `metadata-arrives`: once the cluster is stable, a controller is active and every broker has the committed metadata.

use crate::base::nodes::{Nodes, Status};
use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use kafka::ids::Topic;
use kafka::metadata::fields::ConfigResourceType;
use kafka::metadata::image::MetadataImage;
use kafka::raft::metadata_log::MetadataLog;
use kafka::time::Micros;

pub(crate) const INFO: Property = Property {
    name: "metadata-arrives",
    claim: "at the end of the run the quorum has an active controller, and every broker has read all metadata that \
         was committed 2 seconds before",
    broken: "the metadata quorum has no leader, or a broker's metadata stays out of date",
    scope: "It is checked only with KRaft.",
    exceptions: Exception::ALL,
    ..Property::liveness(PropertyIndex::metadata_arrives)
};

exceptions! {
    /// No majority of the voters is running. In a dynamic quorum, a controller with a new disk is not a voter.
    NoMajority,
    /// From 3.8 on, a starting broker may restore the settings of a deleted topic. They must be its only difference
    /// from the committed metadata, and no topic may have that name.
    DeletedSettings,
}

/// The time allowed for a metadata change to reach the brokers. Until Kafka 4.0, a broker needs the next metadata
/// record to learn that a change is committed. That record can arrive up to half a second later.
const PROPAGATION_TIME: Micros = Micros::from_millis(2000);

pub(crate) fn finish(context: &mut Context<'_>) {
    let nodes = context.nodes;
    let Some(agreed) = nodes.agreed.as_ref().filter(|_| context.in_force(&INFO)) else { return };
    let runs = |node| nodes.slot(node).status == Status::Up;
    let lacks_majority = lacks_majority(nodes);
    let partition = MetadataLog::partition();
    let active = nodes.active_controller().and_then(|(node, _)| nodes.quorum_controller(node));
    let Some(committed) = active.map(|(controller, _)| controller.committed()) else {
        if !context.excuses(Exception::NoMajority, lacks_majority) {
            report!(
                context,
                &INFO,
                { partition },
                "A majority of the voters is running, but none is active."
            );
        }
        return;
    };
    if context.at.since(agreed.changed_at()) < PROPAGATION_TIME {
        return;
    }
    for (node, broker) in nodes.brokers().filter(|(node, _)| runs(*node)) {
        let image = broker.metadata_image();
        if image == Some(committed)
            || context.excuses(Exception::NoMajority, lacks_majority)
            || context
                .excuses(Exception::DeletedSettings, image.is_some_and(|image| is_current(image, committed)))
        {
            continue;
        }
        let problem = match image {
            Some(image) if image.topics == committed.topics && image.configs != committed.configs => {
                "has topic or broker settings that differ from the controller's"
            }
            _ => "has not read all the metadata that the controller has committed",
        };
        report!(context, &INFO, { partition, node }, "{node} {problem}.");
    }
}

/// Returns whether at most half of the voters are running. The running controller with the most recent log decides who
/// the voters are. A cluster with ZooKeeper lacks none.
pub(super) fn lacks_majority(nodes: &Nodes) -> bool {
    if nodes.has_zookeeper() {
        return false;
    }
    let running = |node| {
        let (_, raft) = nodes.quorum_controller(node).filter(|_| nodes.slot(node).status == Status::Up)?;
        Some(raft)
    };
    let controllers = nodes.controllers().filter_map(|(node, _)| running(node));
    let most_recent =
        controllers.max_by_key(|raft| raft.log().map(|log| (log.end().epoch, log.end().offset)));
    let Some(voters) = most_recent.map(|raft| raft.voters()) else { return true };
    let present = voters
        .iter()
        .filter(|voter| running(voter.node).is_some_and(|raft| voter.is(voter.id, raft.directory())));
    present.count() <= voters.len() / 2
}

/// Returns whether a broker's metadata image equals the committed image, ignoring the configuration of deleted topics.
fn is_current(image: &MetadataImage, committed: &MetadataImage) -> bool {
    let mut image = image.clone();
    let exists = |name: &str| committed.topic_ids.contains_key(&Topic::new(name));
    image.configs.retain(|(kind, name), _| *kind != ConfigResourceType::Topic || exists(name));
    image == *committed
}
