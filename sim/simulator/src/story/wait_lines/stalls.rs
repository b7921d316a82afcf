//! Explains why a client makes no progress although none of its requests is overdue: it gets empty responses, retries
//! in a loop, or has a backlog. Admin tools are explained here too.
//!
//! Each cause is read from the state of the cluster. A client gets one line for each kind of stall that lasts for
//! [`LONG`], however many of its partitions are affected.

use super::{LONG, WaitContext};
use crate::base::facts::Wait;
use crate::base::nodes::{Process, Status};
use crate::engine::load::DiskUser;
use crate::history::majority::QuorumState;
use kafka::broker::Broker;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::client::{Obstacle, ToolTarget};
use kafka::collections::SortedMap;
use kafka::consumer::Consumer;
use kafka::consumer::application::Doing;
use kafka::consumer::member::Member;
use kafka::consumer::subscription_state::FetchState;
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::{BrokerId, NodeId, TopicPartition};
use kafka::messages::ApiKey;
use kafka::time::{Micros, Time};
use kafka::transaction::TRANSACTION_STATE_TOPIC;
use kafka::transaction::records::TransactionState;

/// A printed stall that returns within this time is not printed again.
const MEMORY: Micros = Micros(30_000_000);

/// A request without a response: its broker and, for a Produce request, a partition that it writes to.
pub(super) type Unanswered = (NodeId, Option<TopicPartition>);

/// What a stalled client needs.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Need {
    StableOffsets,
    EndOfTransaction,
    HighWatermark,
    InSyncReplicas,
    Coordinator,
    Markers,
    ProducerId,
    Connection,
    Response,
    EndOfThrottle,
    ToolResult,
}

/// A stall that a client is in at this moment.
struct Stall {
    need: Need,
    /// A number that changes when the client makes progress, such as the offset at which it is stalled.
    progress: i64,
    wait: Wait,
}

impl Stall {
    fn new(need: Need, what: impl Into<String>, why: impl Into<String>) -> Stall {
        Stall { need, progress: 0, wait: Wait { what: what.into(), partition: None, why: why.into() } }
    }

    fn of(mut self, partition: TopicPartition, progress: i64) -> Stall {
        (self.wait.partition, self.progress) = (Some(partition), progress);
        self
    }
}

#[derive(Copy, Clone, Debug)]
struct Seen {
    progress: i64,
    first: Time,
    last: Time,
    is_printed: bool,
}

/// Tracks the stalls of all clients.
#[derive(Clone, Default, Debug)]
pub(super) struct Stalls(SortedMap<(NodeId, Need, Option<TopicPartition>), Seen>);

impl Stalls {
    /// Checks one client, and returns the stalls to print now. `is_explained` says that a line already explains a
    /// current wait of the client. `silent` has its requests that were already in flight at the previous check.
    pub fn update(
        &mut self,
        context: &WaitContext<'_>,
        is_explained: bool,
        silent: &[Unanswered],
    ) -> Vec<Wait> {
        let now = context.nodes.now;
        let (mut printed, mut due) = (Vec::new(), Vec::new());
        for Stall { need, progress, wait } in context.stalls(silent) {
            let new = Seen { progress, first: now, last: now, is_printed: false };
            let seen = self.0.entry((context.client, need, wait.partition)).or_insert(new);
            *seen = if seen.progress == progress { Seen { last: now, ..*seen } } else { new };
            if seen.is_printed {
                printed.push(need);
            } else if now.since(seen.first) >= LONG && !is_explained {
                seen.is_printed = true;
                due.push((need, wait));
            }
        }
        due.retain(|(need, _)| {
            let is_first = !printed.contains(need);
            printed.push(*need);
            is_first
        });
        due.into_iter().map(|(_, wait)| wait).collect()
    }

    /// Forgets the stalls that the check at `now` has not found.
    pub fn forget_ended(&mut self, now: Time) {
        self.0.retain(|_, seen| seen.last == now || (seen.is_printed && now.since(seen.last) < MEMORY));
    }
}

impl WaitContext<'_> {
    /// Returns the client's stalls whose cause is known.
    fn stalls(&self, silent: &[Unanswered]) -> Vec<Stall> {
        let now = self.nodes.now;
        let (obstacles, mut stalls) = match &*self.nodes.slot(self.client).process {
            Process::Producer(producer) => (producer.obstacles(now), Vec::new()),
            Process::Consumer(consumer) => (consumer.obstacles(now), self.of_consumer(consumer)),
            Process::Operator(operator) => (Vec::from_iter(operator.obstacle()), Vec::new()),
            _ => return Vec::new(),
        };
        stalls.extend(obstacles.iter().filter_map(|obstacle| self.of_obstacle(obstacle, silent)));
        stalls.extend(silent.iter().find_map(|(broker, written)| self.slow_write(*broker, (*written)?)));
        stalls
    }

    /// Describes how far a Produce request has got on a running broker.
    fn slow_write(&self, leader: NodeId, partition: TopicPartition) -> Option<Stall> {
        let broker = self.nodes.broker(leader)?;
        let is_delayed = broker.delayed_operations(ApiKey::Produce).is_some_and(|count| count > 0);
        let uncommitted =
            broker.replica(partition).filter(|view| view.high_watermark < view.log.end_offset());
        let what = format!("a response from {leader}", leader = self.nodes.name(leader));
        // A leader that waits for its disk also answers fetches late, so that its followers seem to be the cause.
        if let Some(why) = self.slow_disk(leader) {
            return Some(Stall::new(Need::Response, what, why));
        }
        let why = match uncommitted.filter(|_| is_delayed) {
            Some(view) => match lagging_member(&view).and_then(|member| self.nodes.broker_node(member)) {
                Some(member) if self.disks.holds_up(member, DiskUser::Fetcher) => {
                    format!("ISR member {} waits for its disk", self.nodes.name(member))
                }
                Some(member) => format!(
                    "ISR member {member} has not fetched all records",
                    member = self.nodes.name(member)
                ),
                None => format!(
                    "the high watermark of {partition} is still {offset}",
                    offset = view.high_watermark
                ),
            },
            None => "the broker is running, but its response has not arrived".to_owned(),
        };
        Some(Stall::new(Need::Response, what, why))
    }

    fn of_obstacle(&self, obstacle: &Obstacle, silent: &[Unanswered]) -> Option<Stall> {
        match obstacle {
            Obstacle::Queue(node) if silent.iter().any(|(broker, _)| broker == node) => None,
            Obstacle::Queue(node) => {
                let why = self.slow_disk(*node).unwrap_or_else(|| {
                    "its requests QUEUE on one connection, on which a broker handles one at a time".to_owned()
                });
                Some(Stall::new(Need::Connection, self.nodes.name(*node), why))
            }
            Obstacle::Throttle(node) => {
                let why = format!("it is above a client quota of {broker}", broker = self.nodes.name(*node));
                Some(Stall::new(Need::EndOfThrottle, "the end of its throttle time", why))
            }
            Obstacle::Retries(partition) => Some(
                Stall::new(Need::InSyncReplicas, "in-sync replicas", self.small_isr(*partition)?)
                    .of(*partition, 0),
            ),
            Obstacle::GroupRequest(group) => Some(Stall::new(
                Need::Coordinator,
                "the group coordinator",
                self.busy_coordinator(OFFSETS_TOPIC, group)?,
            )),
            Obstacle::TransactionRequest => self.of_transaction(),
            Obstacle::ProducerId => {
                let why = match self.quorum? {
                    QuorumState::NoMajority(_) => {
                        "brokers get producer ids from the metadata quorum, which has no majority".to_owned()
                    }
                    QuorumState::Working(active) => self.slow_controller(*active)?,
                    QuorumState::Electing => return None,
                };
                Some(Stall::new(Need::ProducerId, "a producer id", why))
            }
            Obstacle::Tool { target, peer } => self.of_tool(*target, *peer),
        }
    }

    fn of_consumer(&self, consumer: &Consumer) -> Vec<Stall> {
        let member = consumer.member();
        if consumer.has_stopped_polling()
            || member.is_some_and(|member| member.application.doing == Doing::Nothing)
        {
            return Vec::new();
        }
        let of_partitions = consumer.assigned().iter().filter(|assigned| !assigned.is_paused);
        let of_partitions = of_partitions.filter_map(|assigned| match assigned.state {
            FetchState::AwaitCommitted => self.unstable_offsets(member?, assigned.partition),
            FetchState::Fetching(_) => self.unreadable_records(consumer, assigned.partition),
            _ => None,
        });
        of_partitions.chain(member.and_then(|member| self.of_member(consumer, member))).collect()
    }

    /// Explains why a group coordinator does not serve a member that needs it.
    fn of_member(&self, consumer: &Consumer, member: &Member) -> Option<Stall> {
        let (what, reads_only) = match member.application.doing {
            Doing::Commits { .. } | Doing::Closes => ("its offset commit", false),
            _ if !member.membership.is_settled() && !member.membership.is_alone() => ("a rebalance", false),
            _ if consumer.assigned().iter().any(|it| it.state == FetchState::AwaitCommitted) => {
                ("its committed offsets", true)
            }
            _ => return None,
        };
        let group = member.membership.group();
        let why = match reads_only {
            true => self.loading_coordinator(self.nodes.coordinator_partition(OFFSETS_TOPIC, group)?)?,
            false => self.busy_coordinator(OFFSETS_TOPIC, group)?,
        };
        Some(Stall::new(Need::Coordinator, what, why))
    }

    /// Explains UNSTABLE_OFFSET_COMMIT, with which the coordinator answers OffsetFetch while a commit is pending.
    fn unstable_offsets(&self, member: &Member, partition: TopicPartition) -> Option<Stall> {
        let (_, coordinator) = member.membership.coordinator()?;
        let group = self.nodes.broker(coordinator)?.groups().group(member.membership.group())?;
        let pending = group.pending_txn_offsets.iter().find(|(_, offsets)| offsets.contains_key(&partition));
        let why = match pending {
            Some((producer, _)) => format!("they are pending in {}", self.transaction_of(*producer)),
            None => group
                .pending_commits
                .get(&partition)
                .map(|_| "an earlier commit is not replicated".to_owned())?,
        };
        Some(Stall::new(Need::StableOffsets, "stable offsets (UNSTABLE_OFFSET_COMMIT)", why).of(partition, 0))
    }

    /// Explains why the leader has records that it does not return to a consumer which has read all others.
    fn unreadable_records(&self, consumer: &Consumer, partition: TopicPartition) -> Option<Stall> {
        let position = consumer.position(partition)?;
        let (leader, _, view) = self.leader(partition)?;
        let stable = view.log.last_stable_offset(view.high_watermark);
        if consumer.reads_committed() && (stable..view.high_watermark).contains(&position) {
            let (producer, ..) = view
                .log
                .open_transactions()
                .min_by_key(|(.., first)| *first)
                .filter(|(.., first)| *first <= stable)?;
            let why =
                format!("the last stable offset is held at {stable} by {}", self.transaction_of(producer));
            return Some(
                Stall::new(Need::EndOfTransaction, "committed records", why).of(partition, stable.0),
            );
        }
        if position != view.high_watermark || position >= view.log.end_offset() {
            return None;
        }
        let why = self
            .missing_member(leader, partition)
            .or_else(|| self.small_isr(partition).filter(|_| lagging_member(&view).is_none()))?;
        Some(
            Stall::new(Need::HighWatermark, format!("the high watermark to pass {position}"), why)
                .of(partition, position.0),
        )
    }

    /// Names the transaction in which a producer id has records or offsets without a marker, with its state.
    fn transaction_of(&self, producer: i64) -> String {
        let coordinators = self.nodes.brokers().filter_map(|(_, broker)| broker.transactions());
        let known = coordinators.flat_map(|coordinator| coordinator.transactions());
        let latest =
            known.filter(|(_, it)| it.now.producer.0 == producer).max_by_key(|(_, it)| it.now.last_update);
        let Some((id, transaction)) = latest else {
            return format!("a transaction of producer id {producer}, which no running coordinator knows");
        };
        match transaction.now.state {
            TransactionState::Ongoing => format!("the open transaction of {id}"),
            TransactionState::PrepareCommit | TransactionState::PrepareAbort => {
                format!("the transaction of {id}, whose marker is not written yet")
            }
            _ => format!("a HANGING transaction of {id}, which its coordinator regards as complete"),
        }
    }

    /// Explains why a transactional producer's request to its coordinator does not succeed.
    fn of_transaction(&self) -> Option<Stall> {
        let Process::Producer(producer) = &*self.nodes.slot(self.client).process else { return None };
        let id = producer.transactional_id()?;
        let (_, broker, _) = self.leader(self.nodes.coordinator_partition(TRANSACTION_STATE_TOPIC, &id)?)?;
        let coordinator = broker.transactions()?;
        let Some(partition) = coordinator.markers.left_of(&id).next() else {
            let why = self.busy_coordinator(TRANSACTION_STATE_TOPIC, &id)?;
            return Some(Stall::new(Need::Coordinator, "the transaction coordinator", why));
        };
        let why = self.leaderless(partition).or_else(|| self.uncommittable(partition));
        let why = why.unwrap_or_else(|| "the leader has not acknowledged it".to_owned());
        let what = format!("the marker of its previous transaction in {partition}");
        let progress = coordinator.transaction(&id)?.now.last_update.0;
        Some(Stall { progress, ..Stall::new(Need::Markers, what, why) })
    }

    fn of_tool(&self, target: ToolTarget, peer: Option<NodeId>) -> Option<Stall> {
        let stall = |what: String, why: String| Some(Stall::new(Need::ToolResult, what, why));
        if let Some((peer, why)) = peer.and_then(|peer| Some((peer, self.no_response_reason(peer)?))) {
            return stall(format!("a response from {node}", node = self.nodes.name(peer)), why);
        }
        if self.nodes.brokers().next().is_none() && target != ToolTarget::ZooKeeper {
            return stall("a broker".to_owned(), "every broker is down".to_owned());
        }
        match target {
            ToolTarget::Controller => {
                let active = self.nodes.active_controller().map(|(node, _)| self.nodes.slot(node).status);
                let absence = match active {
                    None => Some("no controller is active"),
                    Some(Status::Up) => None,
                    Some(_) => Some("the controller is paused"),
                };
                stall("the controller".to_owned(), self.no_controller().or(absence.map(str::to_owned))?)
            }
            ToolTarget::Leader(partition) => {
                let why = self
                    .leaderless(partition)
                    .or_else(|| self.missing_member(self.leader(partition)?.0, partition))?;
                stall(format!("the leader of {partition}"), why)
            }
            ToolTarget::ZooKeeper | ToolTarget::Brokers => None,
        }
    }

    /// Returns the running broker that leads a partition according to both the metadata and itself, with its replica.
    fn leader(&self, partition: TopicPartition) -> Option<(NodeId, &Broker, ReplicaView<'_>)> {
        let (state, _) = self.nodes.control_plane().partition_state(partition)?;
        let node = self
            .nodes
            .broker_node(state.leader)
            .filter(|node| self.nodes.slot(*node).status == Status::Up)?;
        let broker = self.nodes.broker(node)?;
        Some((node, broker, broker.replica(partition).filter(|view| view.role == Role::Leader)?))
    }

    /// Describes a partition's ISR if it is smaller than `min.insync.replicas`.
    fn small_isr(&self, partition: TopicPartition) -> Option<String> {
        let (.., view) = self.leader(partition)?;
        let (isr, minimum) = (view.isr.iter().map(BrokerId::to_string), view.min_insync_replicas);
        (view.isr.len() < minimum).then(|| {
            format!(
                "the ISR {{{isr}}} is below min.insync.replicas={minimum}",
                isr = isr.collect::<Vec<_>>().join(",")
            )
        })
    }

    /// Returns why the running leader of a partition cannot commit a write with `acks=all`.
    fn uncommittable(&self, partition: TopicPartition) -> Option<String> {
        self.small_isr(partition).or_else(|| self.missing_member(self.leader(partition)?.0, partition))
    }

    /// Returns why the running coordinator of a group id or transactional id cannot store a change.
    fn busy_coordinator(&self, topic: &str, id: &str) -> Option<String> {
        let partition = self.nodes.coordinator_partition(topic, id)?;
        let unwritable =
            || Some(format!("{partition} cannot be written: {why}", why = self.uncommittable(partition)?));
        self.loading_coordinator(partition).or_else(unwritable)
    }

    /// Describes the leader of a partition of an internal topic if its coordinator has not loaded the partition.
    fn loading_coordinator(&self, partition: TopicPartition) -> Option<String> {
        let (node, broker, _) = self.leader(partition)?;
        if partition.topic.name() == OFFSETS_TOPIC
            && broker.groups().inconsistency(partition.partition).is_some()
        {
            return Some(format!("{} has failed to load {partition}", self.nodes.name(node)));
        }
        let has_loaded = match partition.topic.name() {
            OFFSETS_TOPIC => broker.groups().coordinates(partition.partition),
            _ => broker.transactions()?.coordinates(partition.partition),
        };
        (!has_loaded)
            .then(|| format!("{broker} has not finished loading {partition}", broker = self.nodes.name(node)))
    }
}

/// Returns a follower that the leader counts as in sync, but that has not fetched up to the end of the leader's log.
fn lagging_member(leader: &ReplicaView<'_>) -> Option<BrokerId> {
    let mut members =
        leader.followers.iter().filter(|follower| leader.maximal_isr.contains(&follower.broker));
    members.find(|follower| follower.log_end < leader.log.end_offset()).map(|follower| follower.broker)
}
