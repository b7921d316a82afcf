//! The faults that wait for a request of a producer or consumer: an error response, an eviction, a fencing, a
//! transaction timeout, or a fault of the instance that has sent the request.
//!
//! A fault that is aimed *before* a request happens when the request leaves the client. One that is aimed *after* a
//! request happens when the broker sends a response without an error. An error response is decided when the request
//! reaches the broker. At most one fault applies at each of these points: the one that was added first.

use super::World;
use super::faults::Code;
use super::possible_errors::could_get;
use crate::base::facts::{EventId, MessageRuleId, Side};
use crate::base::groups::GroupView;
use crate::base::nodes::{Process, Status};
use crate::base::programs::incident::{Moment, What};
use crate::base::programs::instance::{InstanceFault, InstanceId};
use crate::engine::net::rules::{Effects, Verdict};
use kafka::collections::{SortedMap, SortedSet};
use kafka::command::NodeCommand;
use kafka::error::{ErrorCode, KafkaError};
use kafka::ids::{ConnectionId, NodeId, Topic, TopicPartition};
use kafka::messages::partition_errors::{PartitionErrors, SharePartitionError};
use kafka::messages::produce::Acks;
use kafka::messages::{ApiKey, Request, Response};
use kafka::node::ReplyTo;
use kafka::time::{Micros, Time};
use kafka::transaction::records::TransactionState;
use std::sync::Arc;

/// A fault that waits for a matching request.
#[derive(Clone, Debug)]
pub(crate) struct RequestFault {
    pub moment: Moment,
    /// The client that sends the request. `None` is any client, or any real client if the run has instances.
    pub from: Option<NodeId>,
    pub instance: Option<InstanceId>,
    /// A topic that the request must name.
    pub topic: Option<Topic>,
    /// How many requests the fault applies to. `None` is all.
    pub count: Option<u32>,
    pub action: Action,
}

#[derive(Clone, Debug)]
pub(crate) enum Action {
    Respond {
        error: ErrorCode,
        is_executed: bool,
        /// The number of the partitions that get the error. `None` is all.
        partition: Option<i32>,
        /// How long the fault lasts from its first request on.
        span: Option<Micros>,
    },
    /// Refuses each batch with one record: the first that is sent, whose id is then stored here.
    Reject(Option<Box<str>>),
    /// A fault for the member or the producer that the request names, if it has this group or transactional id.
    Client(ClientFault, Option<Arc<str>>),
    Instance(InstanceFault),
}

/// What a coordinator does to a client.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum ClientFault {
    Evict,
    Fence,
    TimeOut,
}

/// A group member or a transactional producer.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Identity {
    Member { group: Arc<str>, member: Arc<str> },
    Producer(Arc<str>),
}

impl Identity {
    /// Returns the member and the transactional producer that a request names.
    pub(super) fn all_in(request: &Request) -> impl Iterator<Item = Identity> {
        let member = match request {
            Request::JoinGroup(it) => Some((&it.group, &it.member)),
            Request::SyncGroup(it) => Some((&it.group, &it.member)),
            Request::Heartbeat(it) => Some((&it.group, &it.member)),
            Request::ConsumerGroupHeartbeat(it) => Some((&it.group, &it.member)),
            Request::ShareGroupHeartbeat(it) => Some((&it.group, &it.member)),
            Request::OffsetCommit(it) => Some((&it.group, &it.member)),
            Request::TxnOffsetCommit(it) => Some((&it.group.group, &it.group.member)),
            _ => None,
        };
        let producer = match request {
            Request::Produce(it) => it.transactional_id.as_ref(),
            Request::AddPartitionsToTxn(it) => Some(&it.transactional_id),
            Request::AddOffsetsToTxn(it) => Some(&it.transactional_id),
            Request::TxnOffsetCommit(it) => Some(&it.transactional_id),
            Request::EndTxn(it) => Some(&it.transactional_id),
            _ => None,
        };
        let member = member.filter(|(_, member)| !member.is_empty());
        let member =
            member.map(|(group, member)| Identity::Member { group: group.clone(), member: member.clone() });
        member.into_iter().chain(producer.cloned().map(Identity::Producer))
    }

    /// Returns the group or the transactional id.
    fn name(&self) -> &Arc<str> {
        let (Identity::Member { group: name, .. } | Identity::Producer(name)) = self;
        name
    }
}

impl ClientFault {
    /// Returns the APIs whose requests name the member or producer that this fault needs.
    pub fn apis(self) -> &'static [ApiKey] {
        use ApiKey::*;
        match self {
            ClientFault::Evict => &[
                JoinGroup,
                SyncGroup,
                Heartbeat,
                ConsumerGroupHeartbeat,
                OffsetCommit,
                TxnOffsetCommit,
                ShareGroupHeartbeat,
            ],
            ClientFault::Fence | ClientFault::TimeOut => {
                &[Produce, AddPartitionsToTxn, AddOffsetsToTxn, TxnOffsetCommit, EndTxn]
            }
        }
    }
}

/// What the faults need to know about a request.
#[derive(Clone, Debug)]
struct Summary {
    api: ApiKey,
    client: NodeId,
    instance: Option<InstanceId>,
    topics: Vec<Topic>,
    identities: Vec<Identity>,
}

/// What happens to the response of a request that a broker is handling.
#[derive(Clone, Debug)]
enum Planned {
    /// The client receives this response instead.
    Replaced(Box<Response>),
    /// Some partitions of the response get an error.
    Partly(PartitionErrors),
    OfSharePartition(SharePartitionError),
    /// The topics of a Metadata response get an error, or only their partitions with this number.
    WithoutTopics(ErrorCode, Option<i32>),
    /// A fault may be aimed after the request.
    Watched(Summary),
}

/// An error that a request gets.
struct Refusal {
    error: ErrorCode,
    is_executed: bool,
    plan: Planned,
}

/// The faults that wait for requests.
#[derive(Clone, Default, Debug)]
pub struct RequestFaults {
    /// The faults that can still apply, oldest first.
    waiting: Vec<(MessageRuleId, RequestFault)>,
    /// The number of requests to which each fault has applied, if there were any.
    taken: SortedMap<MessageRuleId, u32>,
    /// When each fault with a duration ends, once it has applied.
    ends: SortedMap<MessageRuleId, Time>,
    /// The faults that give their error only to a request to which Kafka could give it.
    selective: SortedSet<MessageRuleId>,
    /// The number of faults so far.
    added: usize,
    /// The plan for the response that is due next on each connection.
    planned: SortedMap<ConnectionId, Planned>,
}

impl RequestFaults {
    /// Returns whether no request or response has to be examined.
    #[inline]
    pub(super) fn is_idle(&self) -> bool {
        self.waiting.is_empty() && self.planned.is_empty()
    }

    pub(super) fn is_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Returns whether the fault has applied to a request.
    pub fn has_applied(&self, id: MessageRuleId) -> bool {
        self.taken.contains_key(&id)
    }

    pub(super) fn effects(&self) -> Effects {
        Effects {
            added: self.added,
            applied: self.taken.len(),
            waiting: self.waiting.iter().filter(|(id, _)| !self.has_applied(*id)).count(),
            messages: self.taken.values().map(|count| u64::from(*count)).sum(),
            delay: Micros::ZERO,
        }
    }

    /// Returns when the last error that has begun and has a duration ends.
    pub fn lasting_errors_end(&self) -> Time {
        let ends = self.waiting.iter().filter_map(|(id, _)| self.ends.get(id));
        ends.copied().max().unwrap_or(Time::ZERO)
    }

    /// Makes a fault leave out the requests to which Kafka could not give its error.
    pub(crate) fn make_selective(&mut self, id: MessageRuleId) {
        self.selective.insert(id);
    }

    pub(super) fn remove(&mut self, id: MessageRuleId) {
        // A record that is too large stays so.
        self.waiting.retain(|(own, fault)| *own != id || matches!(fault.action, Action::Reject(_)));
    }

    /// Counts a request for the fault at `index`. Returns whether it is the fault's first.
    fn take(&mut self, index: usize) -> bool {
        let (id, fault) = &self.waiting[index];
        let taken = *self.taken.entry(*id).and_modify(|taken| *taken += 1).or_insert(1);
        if fault.count == Some(taken) {
            self.waiting.remove(index);
        }
        taken == 1
    }
}

impl World {
    /// Adds a fault that waits for a request. [`World::remove_message_rule`] removes it.
    pub(crate) fn add_request_fault(&mut self, fault: RequestFault) -> MessageRuleId {
        let event = self.fault(Code::AddRequestFault, NodeId::ZOOKEEPER, &[]);
        self.kernel.hash.put_bytes(format!("{fault:?}").as_bytes());
        let id = self.kernel.network.rules.new_id();
        self.request_faults.waiting.push((id, fault));
        self.request_faults.added += 1;
        self.finish(event);
        id
    }

    /// Returns what has become of all faults that wait for a request or a response.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn effects_on_messages(&self) -> Effects {
        let mut sum = Effects::default();
        for effects in
            [self.request_faults.effects(), self.kernel.network.rules.effects(), self.system.effects()]
        {
            sum.added += effects.added;
            sum.applied += effects.applied;
            sum.waiting += effects.waiting;
            sum.messages += effects.messages;
            sum.delay = sum.delay + effects.delay;
        }
        sum
    }

    /// Returns whether a fault that waits for a message has found one, even if it has ended since.
    pub(crate) fn has_applied(&self, rule: MessageRuleId) -> bool {
        self.kernel.network.rules.has_applied(rule)
            || self.request_faults.has_applied(rule)
            || self.system.has_applied(rule)
    }

    /// Returns the coordinator that can apply `fault` to `victim` now, and the command for it.
    pub(crate) fn command_for(&self, fault: ClientFault, victim: &Identity) -> Option<(NodeId, NodeCommand)> {
        let mut running =
            self.nodes.brokers().filter(|(node, _)| self.nodes.slot(*node).status == Status::Up);
        running.find_map(|(node, broker)| {
            let transaction = |id| broker.transactions()?.transaction(id);
            let command = match (fault, victim.clone()) {
                (ClientFault::Evict, Identity::Member { group, member }) => {
                    let known = GroupView::of(broker.groups(), &group)?;
                    let shares = broker
                        .groups()
                        .share_group(&group)
                        .is_some_and(|it| it.members.contains_key(&member));
                    let is_member =
                        shares || known.has(&member) || known.stored.pending.contains_key(&member);
                    is_member.then_some(NodeCommand::EvictMember { group, member })
                }
                (ClientFault::Fence, Identity::Producer(id)) => {
                    transaction(victim.name()).map(|_| NodeCommand::FenceProducer(id))
                }
                (ClientFault::TimeOut, Identity::Producer(id)) => {
                    let known = transaction(victim.name())?;
                    let is_open = known.now.state == TransactionState::Ongoing && known.pending.is_none();
                    is_open.then_some(NodeCommand::TimeOutTransaction(id))
                }
                _ => None,
            };
            Some((node, command?))
        })
    }

    /// Lets the coordinator of `victim` apply `fault`. Returns whether there is such a coordinator. `client` names the
    /// victim if it belongs to no instance.
    pub(crate) fn hit_client(
        &mut self,
        fault: ClientFault,
        (victim, client): (&Identity, &str),
        moment: Option<Moment>,
    ) -> bool {
        let Some((coordinator, command)) = self.command_for(fault, victim) else { return false };
        self.checks.ledger.transactions.on_fault();
        self.submit(coordinator, command);
        let name = victim.name().clone();
        let what = match fault {
            ClientFault::Evict => What::Evicted { group: name },
            ClientFault::Fence => What::Fenced { transactional_id: name },
            ClientFault::TimeOut => What::TimedOut { transactional_id: name },
        };
        self.add_incident((self.instances.owner(victim), client), what, moment);
        true
    }

    /// Returns `None` if `client` is not a producer or consumer.
    fn summary(&self, client: NodeId, connection: ConnectionId, request: &Request) -> Option<Summary> {
        let is_built_in =
            matches!(*self.nodes.slot(client).process, Process::Producer(_) | Process::Consumer(_));
        (is_built_in || self.nodes.is_external(client)).then(|| Summary {
            api: request.api(),
            client,
            instance: self.instances.of_connection(connection),
            topics: request.listed_partitions().iter().map(|partition| partition.topic).collect(),
            identities: Identity::all_in(request).collect(),
        })
    }

    /// Returns the positions of the waiting faults that match a request at `side`.
    fn matching(&self, side: Side, request: &Summary) -> Vec<usize> {
        let is_real = self.nodes.is_external(request.client);
        let matches = |fault: &RequestFault| {
            let is_sender = match fault.from {
                None => is_real || self.instances.is_empty(),
                from => from == Some(request.client) || from == self.nodes.all_clients && is_real,
            };
            fault.moment == Moment { side, api: request.api }
                && is_sender
                && fault.instance.is_none_or(|instance| request.instance == Some(instance))
                && fault.topic.is_none_or(|topic| request.topics.contains(&topic))
        };
        let waiting = self.request_faults.waiting.iter().enumerate();
        waiting.filter(|(_, (_, fault))| matches(fault)).map(|(index, _)| index).collect()
    }

    /// Applies the first fault that is aimed at a request at `side`. Returns what the network does with the message.
    fn apply_aimed(&mut self, side: Side, request: &Summary) -> Verdict {
        let moment = Moment { side, api: request.api };
        for index in self.matching(side, request) {
            let verdict = match self.request_faults.waiting[index].1.action.clone() {
                Action::Respond { .. } | Action::Reject(_) => None,
                Action::Client(fault, name) => {
                    let client = self.nodes.name(request.client).to_owned();
                    let is_named = |one: &&Identity| name.as_ref().is_none_or(|name| name == one.name());
                    let mut victims = request.identities.iter().filter(is_named);
                    victims
                        .any(|victim| self.hit_client(fault, (victim, &client), Some(moment)))
                        .then_some(Verdict::Send)
                }
                Action::Instance(fault) => {
                    request.instance.and_then(|instance| self.instances.aim(instance, fault, moment))
                }
            };
            if let Some(verdict) = verdict {
                self.request_faults.take(index);
                return verdict;
            }
        }
        Verdict::Send
    }

    /// Applies the faults to a request that leaves `client`. Returns what the network does with it.
    #[cold]
    pub(super) fn before_request(
        &mut self,
        client: NodeId,
        connection: ConnectionId,
        request: &Request,
    ) -> Verdict {
        let summary = self.summary(client, connection, request);
        summary.map_or(Verdict::Send, |summary| self.apply_aimed(Side::Request, &summary))
    }

    /// Returns the partitions of a Produce request that have the record of the fault at `index`.
    fn rejected(&mut self, index: usize, request: &Request) -> Vec<TopicPartition> {
        let RequestFault { topic, action: Action::Reject(id), .. } =
            &mut self.request_faults.waiting[index].1
        else {
            unreachable!("the fault rejects a record")
        };
        let (Request::Produce(produce), Some(record_id)) = (request, self.checks.record_id()) else {
            return Vec::new();
        };
        let mut partitions = Vec::new();
        for (partition, set) in produce.partitions.iter().filter(|(own, _)| Some(own.topic) == *topic) {
            let records = set.entries().iter().flat_map(|batch| batch.records().map_while(Result::ok));
            let mut ids = records.flat_map(|record| record_id.read_each(partition.topic, &record));
            if ids.any(|own| own == *id.get_or_insert_with(|| own.clone())) {
                partitions.push(*partition);
            }
        }
        partitions
    }

    /// Returns what the fault at `index` does to a request, if it gives it an error.
    fn refusal(&mut self, index: usize, request: &Request, version: i16) -> Option<Refusal> {
        let listed = request.listed_partitions();
        let (id, RequestFault { action, topic, .. }) = self.request_faults.waiting[index].clone();
        if let Action::Respond { error, is_executed, .. } = action
            && self.request_faults.selective.contains(&id)
            && !could_get(request, version, error, is_executed)
        {
            return None;
        }
        let (error, is_executed, refused) = match action {
            Action::Respond { error, partition, .. } if request.api() == ApiKey::Metadata => {
                let plan = Planned::WithoutTopics(error, partition);
                return request.asks_for_topics().then_some(Refusal { error, is_executed: false, plan });
            }
            Action::Respond { error, is_executed, partition: Some(number), .. }
                if matches!(request.api(), ApiKey::ShareFetch | ApiKey::ShareAcknowledge) =>
            {
                let plan = Planned::OfSharePartition(SharePartitionError::of(request, number, error)?);
                return Some(Refusal { error, is_executed, plan });
            }
            Action::Respond { error, is_executed, partition: None, .. } => {
                (error, is_executed, listed.clone())
            }
            Action::Respond { error, is_executed, partition: Some(number), .. } => {
                let is_hit = |one: &TopicPartition| {
                    one.partition == number && topic.is_none_or(|topic| topic == one.topic)
                };
                (error, is_executed, listed.iter().copied().find(is_hit).map(|one| vec![one])?)
            }
            Action::Reject(_) => {
                let rejected = Some(self.rejected(index, request)).filter(|all| !all.is_empty())?;
                (KafkaError::MessageTooLarge.into(), false, rejected)
            }
            Action::Client(..) | Action::Instance(_) => return None,
        };
        // A fetch session has partitions that its requests do not list, so it must go on. An error for all of an
        // OffsetFetch request would be that of its group.
        let is_for_one = matches!(action, Action::Respond { partition: Some(_), .. });
        let is_partial = refused.len() < listed.len()
            || is_for_one && matches!(request.api(), ApiKey::Fetch | ApiKey::OffsetFetch);
        let plan = match request {
            Request::Produce(produce) if produce.acks == Acks::None => return None,
            _ if is_partial => Planned::Partly(PartitionErrors { listed, refused, code: error }),
            _ => Planned::Replaced(Box::new(request.error_response(error, version)?)),
        };
        Some(Refusal { error, is_executed, plan })
    }

    /// Applies the faults to a request that has reached `broker`. Returns whether the broker must handle it.
    #[cold]
    pub(super) fn on_request_arrival(
        &mut self,
        event: EventId,
        (client, broker): (NodeId, NodeId),
        reply_to: ReplyTo,
        (request, version): (&mut Request, i16),
    ) -> bool {
        let connection = reply_to.connection;
        let now = self.nodes.now;
        let RequestFaults { waiting, ends, planned, .. } = &mut self.request_faults;
        planned.remove(&connection);
        waiting.retain(|(id, _)| ends.get(id).is_none_or(|ends| now < *ends));
        let Some(summary) = self.summary(client, connection, request) else { return true };
        let mut matching = self.matching(Side::Request, &summary).into_iter();
        let refusal = matching.find_map(|index| Some((index, self.refusal(index, request, version)?)));
        let Some((index, Refusal { error, is_executed, plan })) = refusal else {
            let after = Moment { side: Side::Response, api: summary.api };
            if self.request_faults.waiting.iter().any(|(_, fault)| fault.moment == after) {
                self.request_faults.planned.insert(connection, Planned::Watched(summary));
            }
            return true;
        };
        if let (id, RequestFault { action: Action::Respond { span: Some(span), .. }, .. }) =
            self.request_faults.waiting[index]
        {
            self.request_faults.ends.entry(id).or_insert(now + span);
        }
        if self.request_faults.take(index) {
            let client = self.nodes.name(client).to_owned();
            let is_partial = matches!(
                plan,
                Planned::Partly(_) | Planned::OfSharePartition(_) | Planned::WithoutTopics(_, Some(_))
            );
            let what = What::Refused { api: summary.api, error, is_executed, is_partial };
            self.add_incident((summary.instance, &client), what, None);
        }
        match plan {
            Planned::Replaced(response) if !is_executed => {
                self.reply(broker, event, now, reply_to, *response);
                return false;
            }
            Planned::Partly(ref errors) if !is_executed => errors.remove_from(request),
            Planned::OfSharePartition(error) if !is_executed => error.remove_from(request),
            _ => {}
        }
        self.request_faults.planned.insert(connection, plan);
        true
    }

    /// Applies the faults to a response that leaves a broker.
    #[cold]
    pub(super) fn before_response(&mut self, connection: ConnectionId, response: &mut Response) {
        match self.request_faults.planned.remove(&connection) {
            // The injected error says that the request was executed, so it must not hide that the broker refused it.
            Some(Planned::Replaced(refusal)) if response.first_error(None).is_none() => *response = *refusal,
            Some(Planned::Partly(mut errors)) => {
                errors.refused.retain(|partition| response.first_error(Some(*partition)).is_none());
                *response = errors.add_to(response.clone());
            }
            Some(Planned::OfSharePartition(error)) => error.add_to(response),
            Some(Planned::WithoutTopics(error, partition)) => response.refuse_topics(error, partition),
            Some(Planned::Watched(mut summary)) if response.first_error(None).is_none() => {
                // A Fetch request counts only if it has returned records. In a fetch session it need not list them.
                if let Response::Fetch(fetch) = response {
                    let with_records = fetch.partitions.iter().filter(|one| !one.records.is_empty());
                    summary.topics = with_records.map(|one| one.partition.topic).collect();
                    if summary.topics.is_empty() {
                        return;
                    }
                }
                let has_succeeded = match response {
                    Response::ShareFetch(it) => {
                        it.fetched.values().flatten().any(|it| !it.acquired.is_empty())
                    }
                    Response::ShareAcknowledge(it) => {
                        it.error.is_none() && it.results.values().all(Result::is_ok)
                    }
                    _ => true,
                };
                if has_succeeded {
                    self.apply_aimed(Side::Response, &summary);
                }
            }
            Some(Planned::Replaced(_) | Planned::Watched(_)) | None => {}
        }
    }
}
