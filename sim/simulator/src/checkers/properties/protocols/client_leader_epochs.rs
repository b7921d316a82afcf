//! `client-leader-epochs`: no response sends a client back to an earlier leader of a partition.

use super::report::Report;
use crate::checkers::findings::{Part, Property, PropertyIndex, breach};
use kafka::client::Metadata;
use kafka::ids::{LeaderEpoch, TopicPartition};
use kafka::messages::Response;

pub(crate) const INFO: Property = Property {
    name: "client-leader-epochs",
    claim: "a client uses no leader of a partition whose epoch is older than one that it has learned since its \
         latest bootstrap, unless the topic has a new id. In that case it accepts any epoch",
    broken: "a client returns to an earlier leader, or ignores the leader of a new topic",
    source: "KIP-320, KIP-516, KIP-951",
    scope: "Clients before 4.0 are not checked.",
    ..Property::protocol(PropertyIndex::client_leader_epochs, Part::Clients)
};

/// What a client's metadata must say about a partition after a response.
#[derive(Copy, Clone)]
enum Expected {
    AtLeast(LeaderEpoch),
    /// The client does not take the response for stale, because the topic was created again.
    Accepted,
}

/// The expectations for the response that the client is handling.
#[derive(Clone, Default)]
pub(super) struct LeaderEpochs(Vec<(TopicPartition, Expected)>);

fn leader_epoch(metadata: &Metadata, partition: TopicPartition) -> Option<LeaderEpoch> {
    metadata.leader(partition)?.epoch
}

impl LeaderEpochs {
    pub fn on_response(&mut self, response: &Response, metadata: &Metadata) {
        let kept = |partition| Some((partition, Expected::AtLeast(leader_epoch(metadata, partition)?)));
        match response {
            Response::Metadata(response) if !response.brokers.is_empty() => {
                for topic in &response.topics {
                    let Some((known_id, id)) = metadata.topic_id(topic.topic).zip(topic.topic_id) else {
                        continue;
                    };
                    for reported in topic.partitions.iter().flatten() {
                        let partition = TopicPartition { topic: topic.topic, partition: reported.partition };
                        self.0.extend(if id == known_id {
                            kept(partition)
                        } else {
                            Some((partition, Expected::Accepted))
                        });
                    }
                }
            }
            Response::Produce(response) => {
                for hinted in response.partitions.iter().filter(|it| it.current_leader.is_some()) {
                    self.0.extend(kept(hinted.partition));
                }
            }
            Response::Fetch(response) => {
                for hinted in response.partitions.iter().filter(|it| it.current_leader.is_some()) {
                    self.0.extend(kept(hinted.partition));
                }
            }
            Response::ListOffsets(response) => {
                for (partition, listed) in &response.partitions {
                    let epoch = listed.as_ref().ok().and_then(|listed| listed.leader_epoch);
                    self.0.extend(epoch.map(|epoch| (*partition, Expected::AtLeast(epoch))));
                }
            }
            _ => {}
        }
    }

    pub fn after_step(&mut self, metadata: &Metadata, report: &mut Report<'_>) {
        while let Some((partition, expected)) = self.0.pop() {
            let deed = match (expected, leader_epoch(metadata, partition)) {
                (Expected::AtLeast(known), Some(used)) if used < known => {
                    breach!(
                        { partition },
                        "uses the leader of epoch {used} for {partition}, although it knows of epoch {known}"
                    )
                }
                (Expected::Accepted, _) if metadata.doubts(partition) => {
                    breach!(
                        { partition },
                        "ignores the leader of {partition} as stale, although the topic has a new id"
                    )
                }
                _ => continue,
            };
            report.add(&INFO, deed);
        }
    }
}
