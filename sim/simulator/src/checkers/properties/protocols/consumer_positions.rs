//! `consumer-positions`: a consumer reads only from a position that its current leader has validated, and that no
//! outdated response has set.

use super::in_flight::Call;
use super::report::Report;
use crate::checkers::findings::{Part, Property, PropertyIndex, breach, exceptions};
use crate::history::observation::steps::FinishedStep;
use kafka::collections::SortedMap;
use kafka::command::{Delivery, NodeCommand};
use kafka::common::calls::ConsumerCall;
use kafka::consumer::Consumer;
use kafka::consumer::membership::RebalanceEvent;
use kafka::ids::{CallId, LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::log::records::CONTROL;
use kafka::messages::fetch::FetchPartition;
use kafka::messages::{ApiKey, Request, Response};
use kafka::node::Effect;

pub(crate) const INFO: Property = Property {
    name: "consumer-positions",
    claim: "a consumer whose position has a leader epoch fetches in a new one only after that leader has \
         validated the position. A response does not move a position that has changed since the request. The \
         application gets no transaction markers and no corrupt batches",
    broken: "a consumer reads from an unvalidated or outdated position, or returns a batch that it must not",
    source: "KIP-98, KIP-320",
    scope: "Consumers before 4.0 are not checked, nor are fetches from a broker before 2.3, which validates nothing.",
    exceptions: Exception::ALL,
    ..Property::protocol(PropertyIndex::consumer_positions, Part::Clients)
};

exceptions! {
    /// The position of a group member may change in the step that handles an outdated response, if its application
    /// gets buffered records, finishes their processing or is told of a rebalance in that step.
    ChangeByApplication,
}

/// The version of Fetch in 2.3, from which a broker answers the OffsetsForLeaderEpoch request of a consumer.
const FETCH_OF_VALIDATING_BROKER: i16 = 11;

/// What a consumer has asked and learned about one partition.
#[derive(Clone, Default)]
struct Reading {
    /// The leader epoch of the latest fetch, followed by those that have validated the position since. It is empty
    /// while the position has no leader epoch.
    valid_in: Vec<LeaderEpoch>,
    /// The fetch offset in the session with each broker.
    fetch_offsets: SortedMap<NodeId, Offset>,
    /// The requests that were in flight at the latest seek or assignment.
    outdated: Vec<CallId>,
}

/// What the response that the consumer is handling means for a partition.
#[derive(Copy, Clone)]
enum Answer {
    /// The request was made for an earlier position.
    Outdated(ApiKey),
    /// The leader of `epoch` has the consumer's records up to `end`.
    Validation { epoch: LeaderEpoch, end: Offset },
}

#[derive(Copy, Clone)]
struct Answered {
    partition: TopicPartition,
    /// The position before the response.
    position: Option<Offset>,
    answer: Answer,
}

/// The positions of a consumer, as its requests show them.
#[derive(Clone, Default)]
pub(super) struct Positions {
    partitions: SortedMap<TopicPartition, Reading>,
    answered: Vec<Answered>,
}

fn has_leader_epoch(consumer: &Consumer, partition: TopicPartition) -> bool {
    let assigned = consumer.assigned().iter().find(|it| it.partition == partition);
    assigned.and_then(|it| it.position()?.offset_epoch).is_some()
}

impl Positions {
    pub fn on_command(&mut self, command: &NodeCommand, in_flight: &[Call]) {
        match command {
            NodeCommand::Seek(partition, _) | NodeCommand::Call(_, ConsumerCall::Seek(partition, _)) => {
                self.start_again(*partition, in_flight);
            }
            NodeCommand::Assign(partitions) => {
                for (partition, _) in partitions {
                    self.start_again(*partition, in_flight);
                }
            }
            _ => {}
        }
    }

    fn start_again(&mut self, partition: TopicPartition, in_flight: &[Call]) {
        self.partitions.entry(partition).or_default().outdated =
            in_flight.iter().map(|call| call.id).collect();
    }

    pub fn on_response(&mut self, call: &Call, response: &Response, in_flight: &[Call], consumer: &Consumer) {
        let Positions { partitions, answered } = self;
        let mut add = |partition, answer| {
            answered.push(Answered { partition, position: consumer.position(partition), answer })
        };
        let is_outdated = |partition: &TopicPartition| {
            partitions.get(partition).is_some_and(|it| it.outdated.contains(&call.id))
        };
        match (&call.request, response) {
            (_, Response::Fetch(response)) => {
                for fetched in &response.partitions {
                    let asked = partitions
                        .get(&fetched.partition)
                        .and_then(|it| it.fetch_offsets.get(&call.route.node));
                    if asked.copied() != consumer.position(fetched.partition) {
                        add(fetched.partition, Answer::Outdated(ApiKey::Fetch));
                    }
                }
            }
            (_, Response::ListOffsets(response)) => {
                for (partition, _) in
                    response.partitions.iter().filter(|(partition, _)| is_outdated(partition))
                {
                    add(*partition, Answer::Outdated(ApiKey::ListOffsets));
                }
            }
            (_, Response::OffsetFetch(response)) => {
                let is_repeated = in_flight
                    .iter()
                    .any(|it| it.route == call.route && it.request.api() == ApiKey::OffsetFetch);
                for (partition, _) in &response.partitions {
                    if consumer.position(*partition).is_some() || is_repeated && is_outdated(partition) {
                        add(*partition, Answer::Outdated(ApiKey::OffsetFetch));
                    }
                }
            }
            (Request::OffsetsForLeaderEpoch(request), Response::OffsetsForLeaderEpoch(response)) => {
                for (partition, end) in &response.partitions {
                    let question = request.partitions.iter().find(|it| it.partition == *partition);
                    if let (Some(epoch), Ok(end)) = (question.and_then(|it| it.current_leader_epoch), end) {
                        add(*partition, Answer::Validation { epoch, end: end.end_offset });
                    }
                }
            }
            _ => {}
        }
    }

    pub fn after_step(
        &mut self,
        step: &FinishedStep<'_>,
        in_flight: &[Call],
        consumer: &Consumer,
        report: &mut Report<'_>,
    ) {
        while let Some(answered) = self.answered.pop() {
            self.check_answer(answered, step, consumer, report);
        }
        for (partition, reading) in self.partitions.iter_mut() {
            if !reading.valid_in.is_empty() && !has_leader_epoch(consumer, *partition) {
                reading.valid_in.clear();
            }
        }
        for effect in step.effects {
            match effect {
                Effect::Send { to, request: Request::Fetch(fetch), version, .. } => {
                    for asked in &fetch.partitions {
                        if *version < FETCH_OF_VALIDATING_BROKER {
                            self.partitions.entry(asked.partition).or_default().valid_in.clear();
                        }
                        self.on_fetch(*to, asked, consumer, report);
                    }
                }
                Effect::Deliver(Delivery::Rebalanced(RebalanceEvent::Assigned(partitions))) => {
                    for partition in partitions {
                        self.start_again(*partition, in_flight);
                    }
                }
                Effect::Deliver(Delivery::Polled { partition, batches, .. }) => {
                    for batch in batches {
                        let what = if !batch.is_valid() {
                            "corrupt batch"
                        } else if batch.header.attributes & CONTROL != 0 {
                            "transaction marker"
                        } else {
                            continue;
                        };
                        let deed = breach!({ partition: *partition, offset: batch.header.base_offset },
                            "returns the {what} at offset {offset} of {partition}");
                        report.add(&INFO, deed);
                    }
                }
                _ => {}
            }
        }
    }

    fn check_answer(
        &mut self,
        answered: Answered,
        step: &FinishedStep<'_>,
        consumer: &Consumer,
        report: &mut Report<'_>,
    ) {
        let Answered { partition, position: before, answer } = answered;
        let after = consumer.position(partition);
        match answer {
            Answer::Validation { epoch, end } => {
                let valid_in = &mut self.partitions.entry(partition).or_default().valid_in;
                let is_moved_back = |effect: &Effect| {
                    matches!(effect, Effect::Deliver(Delivery::PositionReset { partition: of, .. })
                        if *of == partition)
                };
                if !valid_in.is_empty() && (before <= Some(end) || step.effects.iter().any(is_moved_back)) {
                    valid_in.push(epoch);
                }
            }
            Answer::Outdated(api) => {
                let is_of_application = |effect: &Effect| {
                    matches!(
                        effect,
                        Effect::Deliver(
                            Delivery::Polled { .. } | Delivery::Worked(_) | Delivery::Rebalanced(_)
                        )
                    )
                };
                let has_other_cause =
                    consumer.member().is_some() && step.effects.iter().any(is_of_application);
                if after != before && !report.excuses(Exception::ChangeByApplication, has_other_cause) {
                    let deed = breach!(
                        { partition },
                        "changes its position in {partition} because of an outdated {api:?} response"
                    );
                    report.add(&INFO, deed);
                }
            }
        }
    }

    fn on_fetch(
        &mut self,
        broker: NodeId,
        asked: &FetchPartition,
        consumer: &Consumer,
        report: &mut Report<'_>,
    ) {
        let FetchPartition { partition, fetch_offset, current_leader_epoch, .. } = *asked;
        let reading = self.partitions.entry(partition).or_default();
        reading.fetch_offsets.insert(broker, fetch_offset);
        if let Some(epoch) = current_leader_epoch
            && !reading.valid_in.is_empty()
            && !reading.valid_in.contains(&epoch)
        {
            let deed = breach!({ partition, offset: fetch_offset },
                "fetches {partition} from offset {offset} in leader epoch {epoch}, although the leader of that \
                 epoch has not confirmed that position");
            report.add(&INFO, deed);
        }
        reading.valid_in.clear();
        reading.valid_in.extend(current_leader_epoch.filter(|_| has_leader_epoch(consumer, partition)));
    }
}
