//! Collects, during a replay, the requests that concern one input record: those that fetched it, wrote its output,
//! committed offsets of its partition, or ended a transaction.

use super::flow::{Breach, Finding};
use crate::serve::session::Observed;
use kafka::error::ErrorCode;
use kafka::ids::{ConnectionId, Offset, Topic, TopicPartition};
use kafka::log::records::TRANSACTIONAL;
use kafka::messages::fetch::IsolationLevel;
use kafka::messages::offset_commit::OffsetCommitPartition;
use kafka::messages::produce::Acks;
use kafka::messages::share_acknowledge::{ShareAcknowledgeRequest, ShareAcknowledgeResponse};
use kafka::messages::share_fetch::ShareFetchResponse;
use kafka::messages::{ApiKey, Request, Response};
use kafka::share::{AcknowledgeType, TopicIdPartition};
use kafka::time::Time;
use simulator::observers::checkers::external::RecordId;
use simulator::observers::checkers::share::account::{Entry, Fate};
use simulator::scenarios::observe::ClusterView;
use simulator::scenarios::step::Step;
use simulator::search::why::report::in_words;
use simulator::search::why::slice::is_fault;
use simulator::simulation::World;
use simulator::simulation::instances::InstanceId;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

/// A request of a real client, and its result.
#[derive(Clone, Debug)]
pub(super) struct Exchange {
    /// When the request was sent. For a Fetch request that returned the record: when the response arrived.
    pub at: Time,
    pub instance: Option<InstanceId>,
    /// The instance or client in words.
    pub who: String,
    pub api: ApiKey,
    pub about: About,
    /// `None` if no response has reached the client.
    pub result: Option<Result<(), ErrorCode>>,
}

#[derive(Clone, Debug)]
pub(super) enum About {
    /// A response with the offsets `first` to `last`, among them the record's.
    Fetched {
        first: Offset,
        last: Offset,
        isolation: IsolationLevel,
        /// Whether the committed offset was beyond the record at that time.
        was_committed: bool,
    },
    /// The first Fetch request that began after the record.
    FetchedBeyond(Offset),
    /// A ShareFetch response in which the record was acquired, with its delivery count.
    Acquired(i16),
    /// An acknowledgement of the record.
    Acknowledged(AcknowledgeType),
    Produced(Produced),
    /// An offset for the record's partition. In a transaction it has a `producer` id.
    Committed {
        group: Arc<str>,
        offset: Offset,
        producer: Option<i64>,
        has_generation: bool,
    },
    Ended {
        producer: i64,
        is_commit: bool,
    },
}

/// A batch with the output of the record, or of the record that has overtaken it.
#[derive(Clone, Debug)]
pub(super) struct Produced {
    pub id: Box<str>,
    /// Whether the batch has the id more than once.
    pub is_repeated: bool,
    pub partition: TopicPartition,
    pub crc: u32,
    pub acks: Acks,
    /// The producer id, if the producer is idempotent.
    pub producer: Option<i64>,
    pub is_transactional: bool,
    /// The offset of the batch, if it was acknowledged.
    pub base_offset: Option<Offset>,
}

/// A request whose response has not arrived yet.
struct Unanswered {
    client_id: Arc<str>,
    /// The positions of its entries in [`Traffic::exchanges`].
    exchanges: Vec<usize>,
    isolation: Option<IsolationLevel>,
}

pub(super) struct Traffic<'a> {
    pub finding: &'a Finding,
    record_id: RecordId,
    pub exchanges: Vec<Exchange>,
    unanswered: BTreeMap<ConnectionId, VecDeque<Unanswered>>,
    /// The offset from which each connection last asked to fetch the record's partition.
    positions: BTreeMap<ConnectionId, Offset>,
    has_fetched_beyond: bool,
    /// The groups that have asked to commit an offset beyond the record.
    passing_groups: BTreeSet<Arc<str>>,
    /// For each group that has moved past the record, the position in `exchanges` of the commit that did so.
    passing_commits: BTreeMap<Arc<str>, usize>,
    /// What has become of the record in each share group, at the end of the run.
    pub shares: Vec<(Arc<str>, Entry)>,
    /// The topics besides the input and the outputs to which a client has sent the record's id.
    pub other_topics: BTreeSet<Topic>,
    /// The faults of the cluster and the network, in words.
    pub faults: Vec<(Time, String)>,
}

impl<'a> Traffic<'a> {
    pub fn new(finding: &'a Finding, record_id: RecordId, end: &World) -> Traffic<'a> {
        let ((input, Offset(offset)), accounts) = (finding.input, end.checks.share_accounts(&end.nodes));
        let own = accounts.iter().filter(|account| account.partition == input);
        Traffic {
            shares: own
                .filter_map(|it| Some((it.group.clone(), it.of(offset..offset + 1).first()?.clone())))
                .collect(),
            finding,
            record_id,
            exchanges: Vec::new(),
            unanswered: BTreeMap::new(),
            positions: BTreeMap::new(),
            has_fetched_beyond: false,
            passing_groups: BTreeSet::new(),
            passing_commits: BTreeMap::new(),
            other_topics: BTreeSet::new(),
            faults: Vec::new(),
        }
    }

    pub fn observe(&mut self, world: &World, observed: Observed<'_>) {
        match observed {
            Observed::Request { connection, client_id, request } => {
                let first = self.exchanges.len();
                for about in self.read(world, connection, request) {
                    self.add(world, (connection, client_id), request.api(), about);
                }
                let (exchanges, isolation) =
                    ((first..self.exchanges.len()).collect(), request.as_fetch().map(|it| it.isolation));
                let unanswered = Unanswered { client_id: Arc::clone(client_id), exchanges, isolation };
                self.unanswered.entry(connection).or_default().push_back(unanswered);
            }
            Observed::Response { connection, response } => self.on_response(world, connection, response),
            Observed::Opened(connection) => {
                _ = (self.unanswered.remove(&connection), self.positions.remove(&connection))
            }
            Observed::Event if self.passing_commits.len() < self.passing_groups.len() => {
                self.find_passing_commits(world)
            }
            Observed::Step(step) | Observed::Triggered(step) if disturbs_cluster(step.bare()) => {
                // Of the steps at one moment, the earlier ones prepare the last.
                self.faults.pop_if(|(at, _)| *at == world.now());
                self.faults.push((world.now(), in_words(step.bare())));
            }
            _ => {}
        }
    }

    fn add(
        &mut self,
        world: &World,
        (connection, client_id): (ConnectionId, &str),
        api: ApiKey,
        about: About,
    ) {
        let instance = world.instances.of_connection(connection);
        let is_numbered = world.instances.are_of_service();
        let who = instance.filter(|_| is_numbered).map_or(format!("client {client_id}"), |it| it.to_string());
        let result = matches!(about, About::Fetched { .. } | About::FetchedBeyond(_) | About::Acquired(_))
            .then_some(Ok(()));
        self.exchanges.push(Exchange { at: world.now(), instance, who, api, about, result });
    }

    /// Returns what a request has to do with the record.
    fn read(&mut self, world: &World, connection: ConnectionId, request: &Request) -> Vec<About> {
        let ((input, offset), finding) = (self.finding.input, self.finding);
        let acknowledged = |request: &ShareAcknowledgeRequest| {
            let batches = shared(finding, world).and_then(|of| request.acknowledgements.get(&of));
            let kind = batches.into_iter().flatten().find_map(|batch| batch.type_of(offset.0));
            Vec::from_iter(kind.filter(|kind| *kind != AcknowledgeType::Renew).map(About::Acknowledged))
        };
        let mut committed = |group: &Arc<str>, all: &[OffsetCommitPartition], producer, generation: i32| {
            let own = all.iter().find(|one| one.partition == input);
            self.passing_groups.extend(own.filter(|one| one.offset > offset).map(|_| Arc::clone(group)));
            let has_generation = generation >= 0;
            Vec::from_iter(own.map(|one| About::Committed {
                group: Arc::clone(group),
                offset: one.offset,
                producer,
                has_generation,
            }))
        };
        match request {
            Request::OffsetCommit(it) => committed(&it.group, &it.partitions, None, it.generation),
            Request::TxnOffsetCommit(it) => {
                committed(&it.group.group, &it.partitions, Some(it.producer.0), it.group.generation)
            }
            Request::ShareFetch(it) => acknowledged(&it.session),
            Request::ShareAcknowledge(it) => acknowledged(it),
            Request::EndTxn(it) => vec![About::Ended { producer: it.producer.0, is_commit: it.committed }],
            Request::Produce(produce) => {
                let outputs = produce.partitions.iter().filter(|(of, _)| of.topic != input.topic);
                let mut all = Vec::new();
                for (partition, batch) in
                    outputs.flat_map(|(of, set)| set.entries().iter().map(|batch| (*of, batch)))
                {
                    let (header, records) = (&batch.header, batch.records().map_while(Result::ok));
                    let is_idempotent = header.magic >= 2 && header.producer_id >= 0;
                    let ids: Vec<Box<str>> = records
                        .filter_map(|record| self.record_id.read(&record))
                        .filter(|id| self.is_followed(id))
                        .collect();
                    if !self.finding.outputs.contains(&partition.topic) {
                        self.other_topics.extend(ids.first().map(|_| partition.topic));
                        continue;
                    }
                    all.extend(ids.iter().map(|id| {
                        About::Produced(Produced {
                            id: id.clone(),
                            is_repeated: ids.iter().filter(|other| *other == id).count() > 1,
                            partition,
                            crc: header.crc,
                            acks: produce.acks,
                            producer: is_idempotent.then_some(header.producer_id),
                            is_transactional: is_idempotent && header.attributes & TRANSACTIONAL != 0,
                            base_offset: None,
                        })
                    }));
                }
                all
            }
            _ => {
                let own =
                    request.as_fetch().and_then(|it| it.partitions.iter().find(|one| one.partition == input));
                let Some(from) = own.map(|one| one.fetch_offset) else { return Vec::new() };
                self.positions.insert(connection, from);
                let is_first = from > offset && !std::mem::replace(&mut self.has_fetched_beyond, true);
                Vec::from_iter(is_first.then_some(About::FetchedBeyond(from)))
            }
        }
    }

    fn is_followed(&self, id: &str) -> bool {
        *self.finding.id == *id || matches!(&self.finding.breach, Breach::Overtaken { by, .. } if **by == *id)
    }

    fn on_response(&mut self, world: &World, connection: ConnectionId, response: &Response) {
        let Some(request) = self.unanswered.get_mut(&connection).and_then(VecDeque::pop_front) else {
            return;
        };
        let (input, offset) = self.finding.input;
        let confirmed = |response: &ShareAcknowledgeResponse| {
            let own = shared(self.finding, world).and_then(|of| response.results.get(&of).copied());
            response.error.map(Err).or(own)
        };
        for exchange in request.exchanges {
            let Exchange { about, result, .. } = &mut self.exchanges[exchange];
            let partition = match (about, response) {
                (About::FetchedBeyond(_), _) => continue,
                (_, Response::ShareFetch(ShareFetchResponse { session, .. })) => {
                    *result = confirmed(session);
                    continue;
                }
                (_, Response::ShareAcknowledge(response)) => {
                    *result = confirmed(response);
                    continue;
                }
                (About::Produced(produced), Response::Produce(produce)) => {
                    let own = produce.partitions.iter().find(|one| one.partition == produced.partition);
                    produced.base_offset = own.and_then(|one| one.result.ok());
                    produced.partition
                }
                _ => input,
            };
            *result = Some(response.first_error(Some(partition)).map_or(Ok(()), Err));
        }
        if let Response::ShareFetch(fetch) = response
            && let Some(Ok(records)) = shared(self.finding, world).and_then(|of| fetch.fetched.get(&of))
            && let Some(acquired) = records.acquired.iter().find(|it| it.offsets.contains(&offset.0))
        {
            self.add(
                world,
                (connection, &request.client_id),
                ApiKey::ShareFetch,
                About::Acquired(acquired.count),
            );
        }
        let (Response::Fetch(fetch), Some(isolation)) = (response, request.isolation) else { return };
        let batches =
            fetch.partitions.iter().find(|one| one.partition == input).map_or(&[][..], |one| &one.records);
        let (Some(first), Some(last)) = (batches.first(), batches.last()) else { return };
        let first =
            first.header.base_offset.max(self.positions.get(&connection).copied().unwrap_or(Offset::ZERO));
        let last = Offset(last.header.next_offset().0 - 1);
        if (first..=last).contains(&offset) {
            self.add(
                world,
                (connection, &request.client_id),
                ApiKey::Fetch,
                About::Fetched {
                    first,
                    last,
                    isolation,
                    was_committed: self
                        .passing_commits
                        .keys()
                        .any(|group| self.stored(group, world) > Some(offset)),
                },
            );
        }
    }

    /// Returns a group's committed offset for the record's partition.
    fn stored(&self, group: &str, world: &World) -> Option<Offset> {
        Some(ClusterView(world).group(group)?.1.offsets.get(&self.finding.input.0)?.committed.offset)
    }

    /// For each group whose committed offset is now beyond the record, keeps the latest request to commit that offset.
    fn find_passing_commits(&mut self, world: &World) {
        for name in &self.passing_groups {
            let Some(stored) = self.stored(name, world).filter(|stored| *stored > self.finding.input.1)
            else {
                continue;
            };
            let is_it = |one: &Exchange| {
                !matches!(one.result, Some(Err(_)))
                    && matches!(&one.about, About::Committed { group, offset, .. } if group == name && *offset == stored)
            };
            if let Some(commit) = self.exchanges.iter().rposition(is_it) {
                self.passing_commits.entry(Arc::clone(name)).or_insert(commit);
            }
        }
    }

    /// Returns the commit that moved past the record, or the acknowledgement that finished it. If several groups
    /// consume the input, it is unknown which of them writes the output, and there is none.
    pub fn passing_commit(&self) -> Option<usize> {
        let finishes = |one: &Exchange| {
            matches!(one.about, About::Acknowledged(kind) if kind != AcknowledgeType::Release)
                && !matches!(one.result, Some(Err(_)))
        };
        match (self.passing_groups.len(), &self.shares[..]) {
            (1, []) => self.passing_commits.values().next().copied(),
            (0, [(_, Entry { fate: Fate::Accepted | Fate::Rejected, .. })]) => {
                self.exchanges.iter().rposition(finishes)
            }
            _ => None,
        }
    }

    /// Returns the EndTxn request that follows a request of a transaction.
    pub fn end_after(&self, index: usize) -> Option<usize> {
        let own = self.exchanges[index].transactional_producer()?;
        let is_end = |one: &Exchange| matches!(one.about, About::Ended { producer, .. } if producer == own);
        let later = self.exchanges[index..].iter().position(is_end).map(|distance| index + distance)?;
        (self.exchanges[later].instance == self.exchanges[index].instance).then_some(later)
    }
}

impl Exchange {
    /// Returns the producer id, if the request adds records or offsets to a transaction.
    pub fn transactional_producer(&self) -> Option<i64> {
        match &self.about {
            About::Produced(produced) => produced.producer.filter(|_| produced.is_transactional),
            About::Committed { producer, .. } => *producer,
            _ => None,
        }
    }
}

/// Returns the record's partition as the requests of share groups name it.
fn shared(finding: &Finding, world: &World) -> Option<TopicIdPartition> {
    let TopicPartition { topic, partition } = finding.input.0;
    Some((world.nodes.control_plane().topic_id(topic)?, partition))
}

/// Returns whether a step is a fault of the cluster or the network. The faults of clients are incidents.
fn disturbs_cluster(step: &Step) -> bool {
    use Step::{Evict, FenceProducer, Heal, Release, Respond, Restart, Resume, TimeOutTransaction};
    let is_repair = matches!(step, Release(_) | Heal(_) | Restart(_) | Resume(_));
    let is_for_client = matches!(step, Respond(_) | Evict(_) | FenceProducer(_) | TimeOutTransaction(_));
    is_fault(step) && !is_repair && !is_for_client && !step.is_of_service()
}
