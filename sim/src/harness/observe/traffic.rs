//! Collects the [`Traffic`] of one record from the messages of a run.

use super::background::Background;
use super::waiting::WaitCollector;
use crate::harness::run_history::Place;
use crate::harness::run_history::traffic::{About, Exchange, Followed, Produced, StoredOffset, Traffic};
use kafka::collections::SortedMap;
use kafka::error::ErrorCode;
use kafka::ids::{ConnectionId, Offset, TopicPartition};
use kafka::log::records::TRANSACTIONAL;
use kafka::messages::fetch::{FetchResponse, IsolationLevel};
use kafka::messages::list_offsets::OffsetQuery;
use kafka::messages::produce::ProduceRequest;
use kafka::messages::share_acknowledge::{ShareAcknowledgeRequest, ShareAcknowledgeResponse};
use kafka::messages::share_fetch::ShareFetchResponse;
use kafka::messages::{ApiKey, Request, Response};
use kafka::share::{AcknowledgeType, TopicIdPartition};
use kafka::time::Time;
use simulator::base::real_programs::incident::What;
use simulator::base::real_programs::instance::InstanceId;
use simulator::base::real_programs::system::Transfer;
use simulator::history::accounts::external::RecordId;
use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

pub(crate) struct Collector<'a> {
    record_id: &'a RecordId,
    traffic: Traffic,
    connections: SortedMap<ConnectionId, Connection>,
    has_fetched_beyond: bool,
    /// The groups that have asked to commit an offset of the record's partition, each with its last stored offset.
    groups: SortedMap<Arc<str>, Option<Offset>>,
    /// For each instance, the offset up to which it has got the record's partition or has asked for it, and when.
    expected: SortedMap<Option<InstanceId>, (Offset, Time)>,
    waits: Option<WaitCollector>,
}

struct Connection {
    broker: Arc<str>,
    unanswered: VecDeque<Unanswered>,
    /// The offset from which the connection last asked to fetch the record's partition.
    position: Option<Offset>,
}

/// A request whose response has not arrived yet.
struct Unanswered {
    instance: Option<InstanceId>,
    client_id: Arc<str>,
    /// The positions of its entries in [`Traffic::exchanges`].
    exchanges: Range<usize>,
    isolation: Option<IsolationLevel>,
}

impl<'a> Collector<'a> {
    pub fn new(record_id: &'a RecordId, followed: &Followed) -> Collector<'a> {
        Collector {
            record_id,
            traffic: Traffic { followed: followed.clone(), ..Traffic::default() },
            connections: SortedMap::new(),
            has_fetched_beyond: false,
            groups: SortedMap::new(),
            expected: SortedMap::new(),
            waits: followed.standstill.clone().map(WaitCollector::new),
        }
    }

    /// Returns the traffic without its faults, stalls and share groups.
    pub fn finish(self, ended: Time) -> Traffic {
        Traffic { waiting: self.waits.map(|waits| waits.finish(ended)), ..self.traffic }
    }

    /// An earlier connection may have had the same id.
    pub fn on_opened(&mut self, cluster: &dyn Background, id: ConnectionId, broker: Arc<str>) {
        if let Some((waits, instance)) = self.waits.as_mut().zip(cluster.instance_of(id)) {
            waits.on_opened(id, instance, Arc::clone(&broker));
        }
        self.connections.insert(id, Connection { broker, unanswered: VecDeque::new(), position: None });
    }

    pub fn on_closed(&mut self, id: ConnectionId, now: Time) {
        if let Some(waits) = &mut self.waits {
            waits.on_closed(id, now);
        }
    }

    /// Takes the bytes that have passed between a program and a server of its system, in their order.
    pub fn on_transfer(&mut self, transfer: &Transfer, at: Time) {
        if let Some(waits) = &mut self.waits {
            waits.on_transfer(transfer, at);
        }
    }

    fn connection(&mut self, id: ConnectionId) -> &mut Connection {
        self.connections.get_mut(&id).expect("the connection was opened")
    }

    pub fn on_request(
        &mut self,
        cluster: &dyn Background,
        connection: ConnectionId,
        client_id: &Arc<str>,
        request: &Request,
    ) {
        if let Some(waits) = &mut self.waits {
            waits.on_request(connection, request, cluster.now());
        }
        let all = match request {
            Request::Produce(produce) => self.writes(produce),
            Request::EndTxn(end) => vec![About::Ended { producer: end.producer.0, is_commit: end.committed }],
            Request::InitProducerId(init) if init.transactional_id.is_some() => vec![About::Initialized],
            _ => self
                .of_consumer(cluster, connection, request)
                .into_iter()
                .chain(self.jump(cluster, connection, request))
                .collect(),
        };
        let instance = cluster.instance_of(connection);
        let broker = Arc::clone(&self.connection(connection).broker);
        let first = self.traffic.exchanges.len();
        for about in all {
            self.traffic.exchanges.push(Exchange {
                at: cluster.now(),
                instance,
                client_id: client_id.clone(),
                broker: Arc::clone(&broker),
                transactional_id: transactional_id(request).cloned(),
                api: request.api(),
                // Such a request shows the consumer's position, whatever its response is.
                result: matches!(about, About::FetchedBeyond(_) | About::Jumped { .. }).then_some(Ok(())),
                about,
            });
        }
        let exchanges = first..self.traffic.exchanges.len();
        let isolation = request.as_fetch().map(|fetch| fetch.isolation);
        self.connection(connection).unanswered.push_back(Unanswered {
            instance,
            client_id: client_id.clone(),
            exchanges,
            isolation,
        });
    }

    /// Returns an entry for each followed id in a Produce request.
    fn writes(&self, produce: &ProduceRequest) -> Vec<About> {
        let followed = &self.traffic.followed;
        let mut all = Vec::new();
        for (partition, records) in &produce.partitions {
            for batch in records.entries() {
                let header = &batch.header;
                let is_idempotent = header.magic >= 2 && header.producer_id >= 0;
                let mut ids = Vec::new();
                for (index, record) in (0..).zip(batch.records().map_while(Result::ok)) {
                    let own = self.record_id.read_each(partition.topic, &record).into_iter();
                    ids.extend(
                        own.filter(|id| *id == followed.id || followed.others.contains(id))
                            .map(|id| (id, index)),
                    );
                }
                for (id, index) in &ids {
                    all.push(About::Produced(Produced {
                        id: id.clone(),
                        is_repeated: ids.iter().filter(|(other, _)| other == id).count() > 1,
                        partition: *partition,
                        crc: header.crc,
                        acks: produce.acks,
                        producer: is_idempotent.then_some(header.producer_id),
                        is_transactional: is_idempotent && header.attributes & TRANSACTIONAL != 0,
                        base_offset: None,
                        index: *index,
                    }));
                }
            }
        }
        all
    }

    /// Returns what a request of a consumer has to do with the record.
    fn of_consumer(
        &mut self,
        cluster: &dyn Background,
        connection: ConnectionId,
        request: &Request,
    ) -> Option<About> {
        let place @ (partition, offset) = self.traffic.followed.place?;
        let (group, generation, offsets, producer) = match request {
            Request::OffsetCommit(commit) => (&commit.group, commit.generation, &commit.partitions, None),
            Request::TxnOffsetCommit(commit) => {
                (&commit.group.group, commit.group.generation, &commit.partitions, Some(commit.producer.0))
            }
            Request::OffsetFetch(fetch) => {
                let is_asked = fetch.partitions.as_ref().is_some_and(|all| all.contains(&partition));
                return is_asked.then_some(About::AskedForCommitted(None));
            }
            Request::ListOffsets(list) => {
                let is_asked = list
                    .partitions
                    .iter()
                    .any(|(own, query, _)| (*own, *query) == (partition, OffsetQuery::Latest));
                return is_asked.then_some(About::AskedForEnd(None));
            }
            Request::ShareFetch(fetch) => return acknowledged(&fetch.session, place, cluster),
            Request::ShareAcknowledge(session) => return acknowledged(session, place, cluster),
            _ => {
                let from = request
                    .as_fetch()?
                    .partitions
                    .iter()
                    .find(|one| one.partition == partition)?
                    .fetch_offset;
                self.connection(connection).position = Some(from);
                if from <= offset || self.has_fetched_beyond {
                    return None;
                }
                self.has_fetched_beyond = true;
                return Some(About::FetchedBeyond(from));
            }
        };
        let own = offsets.iter().find(|one| one.partition == partition)?;
        self.groups.entry(group.clone()).or_default();
        Some(About::Committed {
            group: group.clone(),
            offset: own.offset,
            producer,
            has_generation: generation >= 0,
        })
    }

    /// Returns the entry for a Fetch request with which a consumer leaves the record out.
    fn jump(
        &mut self,
        cluster: &dyn Background,
        connection: ConnectionId,
        request: &Request,
    ) -> Option<About> {
        let (partition, offset) = self.traffic.followed.place?;
        let to = request.as_fetch()?.partitions.iter().find(|one| one.partition == partition)?.fetch_offset;
        let instance = cluster.instance_of(connection);
        let mut expected = Offset::ZERO;
        if let Some(&(reached, at)) = self.expected.get(&instance) {
            let mut since = cluster.incidents().iter().rev().take_while(|incident| incident.at > at);
            if !since.any(|incident| incident.instance == instance && incident.what == What::Started) {
                expected = reached;
            }
        }
        // A consumer also goes back, as when it gets a partition again.
        self.expected.insert(instance, (to, cluster.now()));
        let committed = self.groups.values().copied().max().flatten();
        (expected <= offset && offset < to && committed <= Some(offset))
            .then_some(About::Jumped { to, committed })
    }

    /// `error` is the first error anywhere in the response.
    pub fn on_response(
        &mut self,
        cluster: &dyn Background,
        connection: ConnectionId,
        response: &Response,
        error: Option<ErrorCode>,
    ) {
        let request = self.connection(connection).unanswered.pop_front().expect("a response has a request");
        let place = self.traffic.followed.place;
        for exchange in &mut self.traffic.exchanges[request.exchanges] {
            add_result(exchange, response, place.map(|(partition, _)| partition), cluster);
        }
        if let Some(waits) = &mut self.waits {
            waits.on_response(cluster, connection, response, error);
        }
        let Some(place) = place else { return };
        if let Response::Fetch(fetch) = response
            && let Some(own) = fetch.partitions.iter().find(|one| one.partition == place.0)
            && let Some(last) = own.records.last()
        {
            self.expected.insert(request.instance, (last.header.next_offset(), cluster.now()));
        }
        let (api, about) = match (response, request.isolation) {
            (Response::ShareFetch(fetch), _) => (ApiKey::ShareFetch, acquired(fetch, place, cluster)),
            (Response::Fetch(fetch), Some(isolation)) => {
                (ApiKey::Fetch, self.fetched(fetch, isolation, connection, cluster))
            }
            _ => return,
        };
        if let Some(about) = about {
            self.traffic.exchanges.push(Exchange {
                at: cluster.now(),
                instance: cluster.instance_of(connection),
                client_id: request.client_id,
                broker: Arc::clone(&self.connections[&connection].broker),
                transactional_id: None,
                api,
                about,
                result: Some(Ok(())),
            });
        }
    }

    /// Returns the entry for a Fetch response, if it has the record.
    fn fetched(
        &self,
        response: &FetchResponse,
        isolation: IsolationLevel,
        connection: ConnectionId,
        cluster: &dyn Background,
    ) -> Option<About> {
        let (partition, offset) = self.traffic.followed.place?;
        let batches = &response.partitions.iter().find(|one| one.partition == partition)?.records;
        // The first batch may begin before the requested offset, and the consumer skips those records.
        let first = batches
            .first()?
            .header
            .base_offset
            .max(self.connections[&connection].position.unwrap_or(Offset::ZERO));
        let last = Offset(batches.last()?.header.next_offset().0 - 1);
        if !(first..=last).contains(&offset) {
            return None;
        }
        let was_committed =
            self.groups.keys().any(|group| cluster.committed(group, partition) > Some(offset));
        Some(About::Fetched { first, last, isolation, was_committed })
    }

    /// Looks at a cluster whose state has changed.
    pub fn on_change(&mut self, cluster: &dyn Background) {
        if let Some(waits) = &mut self.waits {
            waits.sample(cluster);
        }
        self.note_stored_offsets(cluster);
    }

    fn note_stored_offsets(&mut self, cluster: &dyn Background) {
        let Some((partition, _)) = self.traffic.followed.place else { return };
        for (name, last) in &mut self.groups {
            // A group has no offset while its coordinator moves, which is no change.
            let Some(now) = cluster.committed(name, partition).filter(|now| Some(*now) != *last) else {
                continue;
            };
            *last = Some(now);
            let request = self.traffic.exchanges.iter().rposition(|exchange| {
                let About::Committed { group, offset, .. } = &exchange.about else { return false };
                group == name && *offset == now && !matches!(exchange.result, Some(Err(_)))
            });
            self.traffic.stored.push(StoredOffset {
                at: cluster.now(),
                group: name.clone(),
                offset: now,
                request,
            });
        }
    }
}

fn transactional_id(request: &Request) -> Option<&Arc<str>> {
    match request {
        Request::Produce(produce) => produce.transactional_id.as_ref(),
        Request::InitProducerId(init) => init.transactional_id.as_ref(),
        Request::TxnOffsetCommit(commit) => Some(&commit.transactional_id),
        Request::EndTxn(end) => Some(&end.transactional_id),
        _ => None,
    }
}

/// Completes an exchange with its response. `input` is the partition of the record.
fn add_result(
    exchange: &mut Exchange,
    response: &Response,
    input: Option<TopicPartition>,
    cluster: &dyn Background,
) {
    let result_for = |partition| Some(response.first_error(partition).map_or(Ok(()), Err));
    let confirmed = |session: &ShareAcknowledgeResponse| {
        let own = input.and_then(|input| session.results.get(&shared(input, cluster)?).copied());
        session.error.map(Err).or(own)
    };
    exchange.result = match (&mut exchange.about, response) {
        (About::FetchedBeyond(_) | About::Jumped { .. }, _) => return,
        (About::AskedForCommitted(answer), Response::OffsetFetch(fetch)) => {
            let own = fetch.partitions.iter().find(|(partition, _)| Some(*partition) == input);
            *answer = own.and_then(|(_, result)| Some((result.as_ref().ok()?.offset, cluster.now())));
            result_for(input)
        }
        (About::AskedForEnd(answer), Response::ListOffsets(list)) => {
            let own = list.partitions.iter().find(|(partition, _)| Some(*partition) == input);
            *answer = own.and_then(|(_, result)| Some(result.as_ref().ok()?.offset));
            result_for(input)
        }
        (_, Response::ShareFetch(fetch)) => confirmed(&fetch.session),
        (_, Response::ShareAcknowledge(session)) => confirmed(session),
        (About::Produced(produced), Response::Produce(produce)) => {
            let own = produce.partitions.iter().find(|one| one.partition == produced.partition);
            produced.base_offset = own.and_then(|one| one.result.ok());
            result_for(Some(produced.partition))
        }
        _ => result_for(input),
    };
}

fn acknowledged(
    request: &ShareAcknowledgeRequest,
    (partition, offset): Place,
    cluster: &dyn Background,
) -> Option<About> {
    let batches = request.acknowledgements.get(&shared(partition, cluster)?)?;
    let kind = batches.iter().find_map(|batch| batch.type_of(offset.0))?;
    (kind != AcknowledgeType::Renew).then_some(About::Acknowledged(kind))
}

fn acquired(
    response: &ShareFetchResponse,
    (partition, offset): Place,
    cluster: &dyn Background,
) -> Option<About> {
    let records = response.fetched.get(&shared(partition, cluster)?)?.as_ref().ok()?;
    let acquired = records.acquired.iter().find(|acquired| acquired.offsets.contains(&offset.0))?;
    Some(About::Acquired(acquired.count))
}

/// Returns a partition as the requests of share groups name it.
fn shared(
    TopicPartition { topic, partition }: TopicPartition,
    cluster: &dyn Background,
) -> Option<TopicIdPartition> {
    Some((cluster.topic_id(topic)?, partition))
}
