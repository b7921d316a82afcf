//! `justified-responses`: a broker refuses a request, or tells a replica to truncate, only if its state gives a reason.
//!
//! A broker may decide at any time between a request and its response. A delayed error is therefore wrong only if the
//! state rules it out at both times, in the same leader epoch. Keeping the first of these states makes the broker copy
//! itself for each request, so the generated plans do not check this property. The search for a cause does.

use super::report::Report;
use crate::base::groups::GroupView;
use crate::base::nodes::{NodeSlot, Process};
use crate::checkers::findings::{Part, Property, PropertyIndex, Subject, breach};
use crate::checkers::properties::contracts::exchanges::add_demands;
use crate::checkers::properties::demand::Required;
use crate::checkers::properties::requests::{
    Sender, group_of, led, partition_of_group, subject_of, transactional_id,
};
use crate::history::observation::steps::FinishedStep;
use kafka::broker::Broker;
use kafka::broker::replica::view::ReplicaView;
use kafka::collections::SortedMap;
use kafka::era::Era;
use kafka::error::ErrorCode;
use kafka::group::metadata::GroupState;
use kafka::ids::{BrokerId, LeaderEpoch, NodeId, Offset, ProducerIdAndEpoch, TopicPartition};
use kafka::messages::fetch::FetchRequest;
use kafka::messages::produce::{Acks, ProduceRequest};
use kafka::messages::{Request, Response};
use kafka::node::{Effect, Input, ReplyTo};
use kafka::raft::metadata_log::MetadataLog;
use kafka::time::Micros;
use std::sync::Arc;

pub(crate) const INFO: Property = Property {
    name: "justified-responses",
    claim: "a leader or a coordinator whose log directory is online gives an error only if its state has a reason \
         for it, when the request arrives or when the response leaves. A leader reports the end of a leader epoch \
         as its epoch cache has it, and knows the producer of each batch in its log until that producer expires",
    broken: "a broker refuses a request without a reason, or has lost the state by which it must judge one",
    source: "KIP-98, KIP-279, KIP-320",
    scope: "Brokers before 3.9, and the requests of real clients and of share consumers, are not checked.",
    ..Property::protocol(PropertyIndex::justified_responses, Part::Answering)
};

/// The number of requests that are kept until their responses. Some never get one, so the oldest are dropped.
const MOST_UNANSWERED: usize = 128;

/// A request that has no response yet.
#[derive(Clone)]
struct Arrival {
    server: NodeId,
    client: NodeId,
    reply_to: ReplyTo,
    request: Request,
    version: i16,
    /// The server before it handled the request.
    before: Arc<Process>,
    /// Whether the server is still in the step in which the request arrived.
    is_fresh: bool,
}

/// The requests that the brokers of a cluster have received.
#[derive(Clone, Default)]
pub(super) struct Responses {
    unanswered: Vec<Arrival>,
    /// The producer of each batch that a broker has received, by the batch's partition and CRC.
    authors: SortedMap<(TopicPartition, u32), ProducerIdAndEpoch>,
    /// The lowest `producer.id.expiration.ms` that any broker has had.
    expiration: Option<Micros>,
    /// The latest time in milliseconds that the wall clock of any broker has shown.
    latest_millis: i64,
}

impl Responses {
    pub fn before_step(&mut self, server: NodeId, slot: &NodeSlot, input: &Input) {
        match input {
            Input::Start => self.unanswered.retain(|arrival| arrival.server != server),
            Input::Request { reply_to, from, version, request } if is_judged(request) => {
                if self.unanswered.len() == MOST_UNANSWERED {
                    self.unanswered.remove(0);
                }
                self.unanswered.push(Arrival {
                    server,
                    client: *from,
                    reply_to: *reply_to,
                    request: request.clone(),
                    version: *version,
                    before: Arc::clone(&slot.process),
                    is_fresh: true,
                });
            }
            _ => {}
        }
    }

    pub fn after_step(&mut self, step: &FinishedStep<'_>, broker: &Broker, report: &mut Report<'_>) {
        let nodes = report.context.nodes;
        let expiration = broker.producer_expiration();
        self.expiration = Some(self.expiration.map_or(expiration, |lowest| lowest.min(expiration)));
        self.latest_millis = self.latest_millis.max(step.wall.0);
        // The reasons for an error are known only for well-formed requests.
        self.unanswered.pop_if(|arrival| {
            nodes.is_external(arrival.client)
                || matches!(*nodes.slot(arrival.client).process, Process::Custom(_))
        });
        if let Some(Arrival { request: Request::Produce(produce), before, is_fresh: true, .. }) =
            self.unanswered.last()
            && let Process::Broker(before) = &**before
        {
            for (partition, records) in &produce.partitions {
                let Some(batch) = records.entries().first().filter(|batch| batch.header.producer_id >= 0)
                else {
                    continue;
                };
                let producer = batch.header.producer_id;
                self.authors.insert((*partition, batch.header.crc), (producer, batch.header.producer_epoch));
                if let Some(offset) = self.forgotten_batch(producer, *partition, before) {
                    let deed = breach!({ offset, producer },
                        "lacks the unexpired batch at offset {offset} in its producer state");
                    report.add_in(*partition, &INFO, deed);
                }
            }
        }
        for effect in step.effects {
            if let Effect::Reply { to, response } = effect
                && let Some(index) = self
                    .unanswered
                    .iter()
                    .rposition(|arrival| arrival.server == step.node && arrival.reply_to == *to)
            {
                self.unanswered.remove(index).judge(response, step, report);
            }
        }
        if let Some(arrival) = self.unanswered.last_mut() {
            arrival.is_fresh = false;
        }
    }

    /// Returns the offset of a producer's last batch in a leader's log, if the producer state does not have it.
    fn forgotten_batch(&self, producer: i64, partition: TopicPartition, broker: &Broker) -> Option<Offset> {
        let log = led(broker, partition)?.log;
        let (last, epoch) = log.batches_from(log.start_offset()).iter().rev().find_map(|batch| {
            let (author, epoch) = self.authors.get(&(partition, batch.crc))?;
            (*author == producer).then_some((batch, *epoch))
        })?;
        let is_known = log.producers().known().get(&producer).is_some_and(|known| {
            known.epoch > epoch
                || known.batches.back().is_some_and(|batch| batch.last_offset >= last.last_offset)
        });
        let may_have_expired = self.latest_millis >= last.max_timestamp.0 + self.expiration?.millis() as i64;
        (!is_known && !may_have_expired).then_some(last.base_offset)
    }
}

fn is_judged(request: &Request) -> bool {
    match request {
        Request::Fetch(fetch) => {
            fetch.partitions.iter().all(|asked| asked.partition != MetadataLog::partition())
        }
        Request::Produce(_) | Request::ListOffsets(_) | Request::OffsetsForLeaderEpoch(_) => true,
        Request::LeaveGroup(_) => false,
        _ => group_of(request).is_some() || transactional_id(request).is_some(),
    }
}

/// The state that rules out a response, as a clause that follows "although".
type Objection = Option<&'static str>;

/// An error in a response.
#[derive(Copy, Clone)]
struct Refusal<'a> {
    request: &'a Request,
    version: i16,
    /// The partition that has got the error. `None` stands for the whole request.
    entry: Option<TopicPartition>,
    error: ErrorCode,
    /// Whether the server has responded in the event in which the request arrived.
    is_immediate: bool,
    era: &'a Era,
}

impl Arrival {
    fn judge(&self, response: &Response, step: &FinishedStep<'_>, report: &mut Report<'_>) {
        let client = report.context.nodes.name(self.client);
        for entry in entries(response) {
            let Some((answer, because)) = self.objection(response, entry, step) else { continue };
            let api = self.request.api().name_in(step.era);
            let of = entry.map(|partition| format!(" for {partition}")).unwrap_or_default();
            let subject = Subject { peers: vec![self.client], ..subject_of(&self.request) };
            let deed = breach!({ partition: entry, ..subject },
                "answers the {api} request of {client}{of} with {answer}, although {because}");
            report.add(&INFO, deed);
        }
    }

    /// Returns what one entry of the response says, and the state that rules it out, if any does.
    fn objection(
        &self,
        response: &Response,
        entry: Option<TopicPartition>,
        step: &FinishedStep<'_>,
    ) -> Option<(String, &'static str)> {
        let Arrival { ref request, version, is_fresh: is_immediate, .. } = *self;
        let (Process::Broker(before), Process::Broker(after)) = (&*self.before, step.process) else {
            return None;
        };
        let partition = entry.or_else(|| coordinator_partition(before, request))?;
        // A topic that is created again can have the same leader in the same epoch.
        let leadership = |broker: &Broker| {
            broker.replica(partition).map(|view| (view.role, view.leader_epoch, view.log.topic_id()))
        };
        if !before.is_serving() || !after.is_serving() || leadership(before) != leadership(after) {
            return None;
        }
        // A broker keeps the replicas of a failed directory until it takes the directory offline, or halts.
        if after.has_failed_directory(partition) {
            return None;
        }
        match response.first_error(entry) {
            Some(error) => {
                let refusal = Refusal { request, version, entry, error, is_immediate, era: step.era };
                let because = refusal.objection(&self.before)?;
                (is_immediate || refusal.objection(step.process).is_some())
                    .then(|| (format!("{error:?}"), because))
            }
            None if is_immediate => wrong_epoch_end(&before.replica(entry?)?, partition, request, response),
            None => None,
        }
    }
}

/// Returns the partitions of a leader's response, or only `None` for any other response.
fn entries(response: &Response) -> Vec<Option<TopicPartition>> {
    match response {
        Response::Produce(it) => it.partitions.iter().map(|it| Some(it.partition)).collect(),
        Response::Fetch(it) => it.partitions.iter().map(|it| Some(it.partition)).collect(),
        Response::ListOffsets(it) => it.partitions.iter().map(|it| Some(it.0)).collect(),
        Response::OffsetsForLeaderEpoch(it) => it.partitions.iter().map(|it| Some(it.0)).collect(),
        _ => vec![None],
    }
}

/// Returns the partition that stores the group or the transactional id of a request, if the broker has loaded it.
fn coordinator_partition(broker: &Broker, request: &Request) -> Option<TopicPartition> {
    let partition = match transactional_id(request) {
        Some(id) => broker.transactions()?.partition_of(id),
        None => partition_of_group(broker.groups(), group_of(request)?),
    };
    broker.coordinates(partition).then_some(partition)
}

impl Refusal<'_> {
    fn objection(self, server: &Process) -> Objection {
        // While a leader verifies a transaction, it accepts only the lowest sequence number that it has seen (KIP-890).
        let is_verified = matches!(self.request, Request::Produce(it) if it.transactional_id.is_some());
        if is_verified && !self.is_immediate && self.error == ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER {
            return None;
        }
        let mut demands = Vec::new();
        add_demands(server, (self.request, self.version), &mut demands);
        let by_contract = demands.iter().find(|demand| {
            demand.entry == self.entry
                && matches!(demand.required, Required::NoneOf(errors) if errors.contains(&self.error))
        });
        let Process::Broker(broker) = server else { return None };
        by_contract.map(|demand| demand.because).or_else(|| match self.entry {
            Some(partition) => self.of_replica(broker, partition),
            None => self.of_coordinator(broker),
        })
    }

    fn of_replica(self, broker: &Broker, partition: TopicPartition) -> Objection {
        let view = led(broker, partition)?;
        let fetch = self.request.as_fetch();
        let asked_epoch = asked_leader_epoch(self.request, partition);
        match self.error {
            ErrorCode::NOT_LEADER_OR_FOLLOWER => {
                fetch.is_none_or(|fetch| is_current_broker(fetch, broker)).then_some("it is the leader")
            }
            // With ZooKeeper, a broker can lead a partition before it has the partition's metadata.
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => broker.metadata_image().map(|_| "it is the leader"),
            ErrorCode::FENCED_LEADER_EPOCH => {
                (asked_epoch? >= view.leader_epoch).then_some("the request has no older leader epoch")
            }
            // A leader also gives this error to a follower that it does not know.
            ErrorCode::UNKNOWN_LEADER_EPOCH if fetch.is_none_or(|fetch| fetch.replica == BrokerId::NONE) => {
                (asked_epoch? <= view.leader_epoch).then_some("the request has no newer leader epoch")
            }
            ErrorCode::OFFSET_OUT_OF_RANGE => {
                let asked = fetch?.partitions.iter().find(|it| it.partition == partition)?;
                let is_in_log =
                    (view.log.start_offset()..=view.log.end_offset()).contains(&asked.fetch_offset);
                let has_epoch = asked.last_fetched_epoch.is_none_or(|epoch| end_of(epoch, &view).is_some());
                (is_in_log && has_epoch).then_some("the offset is in the log")
            }
            _ => match self.request {
                Request::Produce(produce) => self.of_append(&view, partition, produce),
                _ => None,
            },
        }
    }

    fn of_append(
        self,
        leader: &ReplicaView<'_>,
        partition: TopicPartition,
        request: &ProduceRequest,
    ) -> Objection {
        let (_, records) = request.partitions.iter().find(|(of, _)| *of == partition)?;
        let header = &records.entries().first()?.header;
        let known = leader.log.producers().known().get(&header.producer_id);
        // The verification of a transaction passes on the errors of its coordinator, and has its own sequence check.
        let is_transactional = request.transactional_id.is_some();
        let has_enough = request.acks != Acks::All || leader.isr.len() >= leader.min_insync_replicas;
        match self.error {
            ErrorCode::NOT_ENOUGH_REPLICAS if is_transactional => None,
            ErrorCode::NOT_ENOUGH_REPLICAS | ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND => {
                has_enough.then_some("the ISR is large enough")
            }
            ErrorCode::MESSAGE_TOO_LARGE if !is_transactional => {
                let config = leader.log.config();
                let is_stored_as_sent =
                    config.compression.is_none() && records.entries()[0].refusal().is_none();
                (is_stored_as_sent && records.size() <= config.max_message_bytes).then_some("the batch fits")
            }
            ErrorCode::INVALID_PRODUCER_EPOCH if self.is_immediate || !is_transactional => {
                let is_newest = known.is_none_or(|known| known.epoch <= header.producer_epoch);
                is_newest.then_some("the producer has no newer epoch")
            }
            ErrorCode::UNKNOWN_PRODUCER_ID if known.is_some_and(|known| !known.batches.is_empty()) => {
                Some("it knows the producer")
            }
            ErrorCode::UNKNOWN_PRODUCER_ID
            | ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER
            | ErrorCode::DUPLICATE_SEQUENCE_NUMBER
                if known.is_none() && !is_transactional =>
            {
                let may_begin = self.era.rules.first_sequence.check(header.base_sequence).is_ok();
                may_begin.then_some("an unknown producer may begin with this sequence number")
            }
            _ => None,
        }
    }

    fn of_coordinator(self, broker: &Broker) -> Objection {
        let stored_in = coordinator_partition(broker, self.request)?;
        led(broker, stored_in)?;
        // A write that fails later also gives this error.
        if self.error == ErrorCode::NOT_COORDINATOR {
            return self.is_immediate.then_some("it is the coordinator");
        }
        let sender = Sender::of(self.request)?;
        let group = GroupView::of(broker.groups(), sender.group)?;
        let member = group.members().find(|member| member.id == sender.member)?;
        if sender.instance.is_some_and(|instance| member.instance != Some(instance)) {
            return None;
        }
        let generation = match group.consumer {
            Some(consumer) => consumer.members.get(sender.member)?.assignment.epoch,
            None => group.generation(),
        };
        let is_current = sender.generation == Some(generation);
        match self.error {
            ErrorCode::UNKNOWN_MEMBER_ID | ErrorCode::FENCED_INSTANCE_ID => Some("the sender is a member"),
            ErrorCode::ILLEGAL_GENERATION
            | ErrorCode::STALE_MEMBER_EPOCH
            | ErrorCode::FENCED_MEMBER_EPOCH => {
                is_current.then_some("the sender has the current generation or epoch")
            }
            ErrorCode::REBALANCE_IN_PROGRESS => {
                let is_stable = group.consumer.is_none() && group.state() == GroupState::Stable;
                (is_current && is_stable).then_some("the group is stable")
            }
            _ => None,
        }
    }
}

/// Returns whether a fetch is from a consumer, or has the broker epoch with which its sender is registered (KIP-903).
fn is_current_broker(fetch: &FetchRequest, leader: &Broker) -> bool {
    let registered = leader.metadata_image().and_then(|image| image.brokers.get(&fetch.replica));
    fetch.replica_epoch.zip(registered).is_none_or(|(sent, registered)| sent == registered.epoch)
}

/// Returns the current leader epoch that a request names for a partition. An incremental fetch may omit the partition.
fn asked_leader_epoch(request: &Request, partition: TopicPartition) -> Option<LeaderEpoch> {
    let epoch = match request {
        Request::ListOffsets(list) => list.partitions.iter().find(|it| it.0 == partition)?.2,
        Request::OffsetsForLeaderEpoch(ends) => {
            ends.partitions.iter().find(|it| it.partition == partition)?.current_leader_epoch
        }
        _ => request.as_fetch()?.partitions.iter().find(|it| it.partition == partition)?.current_leader_epoch,
    };
    epoch.filter(|epoch| *epoch != LeaderEpoch::NONE)
}

/// Returns the offset at which a leader epoch ends in a log, if the log's epoch cache has that epoch.
fn end_of(epoch: LeaderEpoch, view: &ReplicaView<'_>) -> Option<Offset> {
    let mut entries = view.log.epochs().iter().skip_while(|entry| entry.epoch != epoch);
    entries.next()?;
    Some(entries.next().map_or(view.log.end_offset(), |next| next.start))
}

/// Returns what a response says about the end of a leader epoch, and why that is wrong, if it is.
fn wrong_epoch_end(
    view: &ReplicaView<'_>,
    partition: TopicPartition,
    request: &Request,
    response: &Response,
) -> Option<(String, &'static str)> {
    match (request, response) {
        (Request::Fetch(request), Response::Fetch(response)) => {
            response.partitions.iter().find(|it| it.partition == partition)?.diverging_epoch?;
            let asked = request.partitions.iter().find(|it| it.partition == partition)?;
            (asked.fetch_offset <= end_of(asked.last_fetched_epoch?, view)?)
                .then(|| ("a diverging epoch".to_owned(), "it has the last fetched epoch up to that offset"))
        }
        (Request::OffsetsForLeaderEpoch(request), Response::OffsetsForLeaderEpoch(response)) => {
            let asked = request.partitions.iter().find(|it| it.partition == partition)?.leader_epoch;
            let end = response.partitions.iter().find(|it| it.0 == partition)?.1.ok()?;
            let is_right =
                end.end_offset == end_of(asked, view)? && end.leader_epoch.is_none_or(|it| it == asked);
            (!is_right)
                .then(|| (format!("the end offset {}", end.end_offset), "its epoch cache has another entry"))
        }
        _ => None,
    }
}
