//! Explains long client waits in the story. Each line says what a client is waiting for, and what causes the delay.
//!
//! All clients are checked every second. A wait is reported if it has lasted for [`LONG`] and its cause is known. Known
//! causes include:
//!
//! - a machine that is off, or a paused process
//! - a cut network link, a retransmission, or a message held in the network
//! - an outdated address, a wrong or blocked listener, or an outage of DNS
//! - a slow disk
//! - a partition with no eligible leader
//! - a stopped leader whose session has not expired yet
//! - a metadata quorum without a majority, which also gets a line of its own
//!
//! This file covers waits for one response, leader or coordinator. [`super::wait_lines::stalls`] covers the others.

mod slow_disks;
mod stalls;

use super::unowned::unowned;
use super::wait_lines::stalls::Stalls;
use crate::base::facts::Wait;
use crate::base::nodes::{Nodes, Process, Status};
use crate::engine::load::DiskUser;
use crate::engine::net::Network;
use crate::history::majority::{QuorumState, is_cut};
use crate::history::observation::empty_isr::EmptyIsr;
use crate::history::observation::present::known_brokers;
use crate::history::ways::Way;
use kafka::client::Awaited;
use kafka::collections::SortedMap;
use kafka::consumer::member::Member;
use kafka::group::OFFSETS_TOPIC;
use kafka::group::metadata::DelayedJoin;
use kafka::ids::{BrokerId, NodeId, Topic, TopicPartition};
use kafka::messages::produce::Acks;
use kafka::time::{Micros, Time};
use kafka::transaction::TRANSACTION_STATE_TOPIC;
use slow_disks::SlowDisks;

/// A client's wait is printed only if it lasts at least this long.
pub(super) const LONG: Micros = Micros(3_000_000);
const NETWORK_CUT: &str = "the network between the two nodes is cut";

/// The interval at which the simulator checks what each client is waiting for.
const PERIOD: Micros = Micros(1_000_000);

/// Tracks what each client is waiting for, and since when.
#[derive(Clone, Default, Debug)]
pub(super) struct Waits {
    due: Time,
    since: SortedMap<(NodeId, Awaited), Since>,
    /// Tracks how long a consumer group has left partitions of a subscribed topic unassigned. The key is the first
    /// group member that subscribes to the topic, and the topic.
    unowned: SortedMap<(NodeId, Topic), Since>,
    stalls: Stalls,
    pub disks: SlowDisks,
    /// Tracks how long the writes of each producer have been held up by a disk. Each single request may be too short
    /// for a line of its own, while the records queue up behind them.
    writes_on_slow_disks: SortedMap<NodeId, Since>,
    /// Tracks how long the metadata quorum has had no majority.
    without_majority: Option<Since>,
}

#[derive(Clone, Debug)]
struct Since {
    began: Time,
    /// The reason for the client's wait, as last printed. `None` if the wait has not been printed yet.
    reported: Option<String>,
}

impl Waits {
    #[inline]
    pub fn are_due(&self, now: Time) -> bool {
        self.due <= now
    }

    /// Checks what all clients are waiting for. Returns the waits that should be printed at this time.
    pub fn update(&mut self, nodes: &Nodes, network: &Network) -> Vec<(NodeId, Wait)> {
        let now = nodes.now;
        self.due = now + PERIOD;
        let before = std::mem::take(&mut self.since);
        let mut earlier_writes = std::mem::take(&mut self.writes_on_slow_disks);
        let quorum = QuorumState::of(nodes, network);
        let mut long = Vec::from_iter(self.missing_majority(nodes, quorum.as_ref()));
        for index in 0..nodes.slots.len() {
            let client = NodeId(index as u16);
            let slot = nodes.slot(client);
            let awaited = match &*slot.process {
                _ if slot.status != Status::Up => continue,
                Process::Producer(producer) => producer.awaits(),
                Process::Consumer(consumer) => consumer.awaits(),
                Process::Operator(_) => Vec::new(),
                _ => continue,
            };
            let context = WaitContext { nodes, network, disks: &self.disks, quorum: quorum.as_ref(), client };
            let (mut is_explained, mut silent) = (false, Vec::new());
            let slow_write = awaited.iter().find_map(|awaited| context.write_on_slow_disk(*awaited));
            for awaited in awaited {
                let key = (client, awaited);
                let mut since = before.get(&key).cloned().unwrap_or(Since { began: now, reported: None });
                // A client's long wait is normally printed only once. A wait for a coordinator or for topic metadata is
                // printed again whenever its reason changes. Nothing else in the output would show such a change, for
                // example the creation of a missing topic.
                // So is a wait that outlasts its cut, or that gets another obstacle on its way.
                if (since.reported.is_none()
                    || context.hindrance_of(awaited).is_some()
                    || matches!(awaited, Awaited::Coordinator | Awaited::Metadata(_)))
                    && now.since(since.began) >= LONG
                    && let Some(wait) = context.explain(awaited)
                    && since.reported.as_ref() != Some(&wait.why)
                {
                    since.reported = Some(wait.why.clone());
                    long.push((client, wait));
                }
                is_explained |= since.reported.is_some();
                if let Awaited::Answer { from, written, .. } = awaited
                    && since.began < now
                {
                    silent.push((from, written));
                }
                self.since.insert(key, since);
            }
            if let Some(wait) = slow_write {
                let mut since =
                    earlier_writes.remove(&client).unwrap_or(Since { began: now, reported: None });
                if since.reported.is_none() && now.since(since.began) >= LONG {
                    since.reported = Some(wait.why.clone());
                    if !is_explained {
                        long.push((client, wait));
                    }
                }
                is_explained |= since.reported.is_some();
                self.writes_on_slow_disks.insert(client, since);
            }
            long.extend(
                self.stalls.update(&context, is_explained, &silent).into_iter().map(|wait| (client, wait)),
            );
        }
        let before = std::mem::take(&mut self.unowned);
        for (client, topic, wait) in unowned(nodes) {
            let mut since =
                before.get(&(client, topic)).cloned().unwrap_or(Since { began: now, reported: None });
            if now.since(since.began) >= LONG && since.reported.as_ref() != Some(&wait.why) {
                since.reported = Some(wait.why.clone());
                long.push((client, wait));
            }
            self.unowned.insert((client, topic), since);
        }
        self.stalls.forget_ended(now);
        long
    }

    /// Returns the line for a metadata quorum that has had no majority since the previous check, once. The line belongs
    /// to a running controller, or else to a running broker.
    fn missing_majority(&mut self, nodes: &Nodes, quorum: Option<&QuorumState>) -> Option<(NodeId, Wait)> {
        let Some(QuorumState::NoMajority(why)) = quorum else {
            self.without_majority = None;
            return None;
        };
        let since = self.without_majority.get_or_insert(Since { began: nodes.now, reported: None });
        if since.began == nodes.now || since.reported.is_some() {
            return None;
        }
        let mut servers =
            nodes.controllers().map(|(node, _)| node).chain(nodes.brokers().map(|(node, _)| node));
        let node = servers.find(|node| nodes.slot(*node).status == Status::Up)?;
        since.reported = Some(why.clone());
        let why = format!("it has NO MAJORITY ({why}), so no leader or ISR can change");
        Some((node, Wait { what: "the metadata quorum".to_owned(), partition: None, why }))
    }
}

/// The state in which the causes of one client's waits are looked for.
pub(super) struct WaitContext<'a> {
    pub nodes: &'a Nodes,
    network: &'a Network,
    pub disks: &'a SlowDisks,
    /// The state of the metadata quorum. `None` with ZooKeeper.
    pub quorum: Option<&'a QuorumState>,
    pub client: NodeId,
}

impl WaitContext<'_> {
    /// Describes what the client is waiting for, and the reason for the delay. Returns `None` if the reason is unknown.
    fn explain(&self, awaited: Awaited) -> Option<Wait> {
        let wait = |what: String, partition, why| Some(Wait { what, partition, why });
        match awaited {
            Awaited::Answer { from, written, .. } => {
                let why = self.no_response_reason(from).or_else(|| match written {
                    Some(partition) => self.missing_member(from, partition),
                    None => self.late_member(from),
                });
                let why = why.or_else(|| self.slow_disk(from))?;
                let broker = self.nodes.name(from);
                wait(format!("a response from {broker}"), written, why)
            }
            Awaited::Versions(from) => {
                let broker = self.nodes.name(from);
                let why = self.no_response_reason(from).or_else(|| self.slow_disk(from))?;
                wait(format!("ApiVersions from {broker}"), None, why)
            }
            Awaited::Leader(partition) => {
                if let Some((leader, why)) = self.unreachable_leader(partition) {
                    let broker = self.nodes.name(leader);
                    let what = format!("a connection to the partition leader {broker}");
                    return wait(what, Some(partition), why);
                }
                let why = self.no_reachable_broker().or_else(|| self.leaderless(partition))?;
                wait("a leader".to_owned(), Some(partition), why)
            }
            Awaited::Metadata(topic) => {
                let why = self.no_reachable_broker().or_else(|| self.unknown(topic))?;
                wait(format!("metadata of topic {topic}"), None, why)
            }
            Awaited::Epoch(partition) => {
                let epoch = self.nodes.control_plane().partition_state(partition)?.0.leader_epoch;
                let why = format!(
                    "brokers report leader epoch {epoch}; the client ignores metadata if it has already seen \
                     a higher epoch"
                );
                wait("a leader".to_owned(), Some(partition), why)
            }
            Awaited::Commit => {
                let mut assigned = self.member()?.membership.assigned().iter();
                let gone = assigned.find(|of| self.nodes.control_plane().partition_state(**of).is_none())?;
                let why = format!(
                    "{gone} no longer exists, so the offset commit is retried for max.poll.interval.ms"
                );
                wait(
                    "an offset commit that must finish before the consumer rejoins its group".to_owned(),
                    None,
                    why,
                )
            }
            Awaited::Coordinator => {
                let why = self.no_reachable_broker().or_else(|| self.no_coordinator())?;
                let coordinator = match &*self.nodes.slot(self.client).process {
                    Process::Producer(_) => "the transaction coordinator",
                    _ => "the group coordinator",
                };
                wait(coordinator.to_owned(), None, why)
            }
        }
    }

    /// Describes what holds up this client's messages to `peer`, apart from a cut.
    fn hindrance(&self, peer: NodeId) -> Option<String> {
        Way::of_client(self.client, peer).hindrance_in_words(self.network, self.nodes)
    }

    fn hindrance_of(&self, awaited: Awaited) -> Option<String> {
        match awaited {
            Awaited::Answer { from, .. } | Awaited::Versions(from) => self.hindrance(from),
            Awaited::Leader(partition) => self.hindrance(self.unreachable_leader(partition)?.0),
            _ => None,
        }
    }

    /// Returns the reason why `peer` does not respond, if one is known.
    pub(super) fn no_response_reason(&self, peer: NodeId) -> Option<String> {
        let is_held = |connection: &&crate::engine::net::connection::Connection| {
            let ends = (connection.opener, connection.wanted) == (self.client, peer);
            ends && connection
                .lanes
                .iter()
                .flat_map(|lane| &lane.backlog)
                .any(|parked| parked.held_by.is_some())
        };
        let why = match self.nodes.slot(peer).status {
            // The connection is still open although the remote node is down, so the remote machine must have lost
            // power. If only the remote process had ended, its operating system would have closed the connection.
            Status::Down => "the remote machine is off, so it has not closed the connection",
            Status::Paused => "the remote process is paused",
            Status::Up if self.is_cut(peer) => NETWORK_CUT,
            Status::Up if self.network.connections.all().any(|connection| is_held(&connection)) => {
                "a message between the two nodes is held in the network"
            }
            Status::Up => return self.hindrance(peer),
        };
        Some(why.to_owned())
    }

    fn is_cut(&self, peer: NodeId) -> bool {
        is_cut(self.network, self.client, peer)
    }

    /// If a broker is late with its responses because its threads wait for its disk, returns that reason.
    pub(super) fn slow_disk(&self, broker: NodeId) -> Option<String> {
        let is_slow = self.disks.holds_up(broker, DiskUser::Handler)
            || self.disks.holds_up(broker, DiskUser::NetworkThread);
        is_slow.then(|| format!("{} waits for its disk", self.nodes.name(broker)))
    }

    /// Describes the wait for a Produce response if the disk of the leader or of an ISR member holds it up.
    fn write_on_slow_disk(&self, awaited: Awaited) -> Option<Wait> {
        let Awaited::Answer { from, written: Some(partition), .. } = awaited else { return None };
        let Process::Producer(producer) = &*self.nodes.slot(self.client).process else { return None };
        let why = match self.slow_disk(from) {
            Some(why) => why,
            None if producer.config().acks == Acks::All => self.slow_member(from, partition)?,
            None => return None,
        };
        let what = format!("a response from {}", self.nodes.name(from));
        Some(Wait { what, partition: Some(partition), why })
    }

    /// If a running leader cannot commit a write because an ISR member is down, paused, cut off or waiting for its
    /// disk, returns that reason.
    pub(super) fn missing_member(&self, leader: NodeId, partition: TopicPartition) -> Option<String> {
        let (state, _) = self.nodes.control_plane().partition_state(partition)?;
        let missing = state.isr.iter().find_map(|member| {
            let node = self.nodes.broker_node(*member).filter(|node| *node != leader)?;
            let cut_off = is_cut(self.network, node, leader).then_some("cut off from the leader");
            Some((node, self.absence(node).or(cut_off)?))
        });
        if let Some((node, absence)) = missing {
            return Some(format!("ISR member {} is {absence}", self.nodes.name(node)));
        }
        let mut members = state.isr.iter().filter_map(|member| self.nodes.broker_node(*member));
        let hindered = members
            .find_map(|node| Way::between_brokers(node, leader).hindrance_in_words(self.network, self.nodes));
        hindered
            .map(|why| format!("an ISR member does not fetch: {why}"))
            .or_else(|| self.slow_member(leader, partition))
    }

    /// If a follower in the ISR fetches late because it waits for its disk, returns that reason.
    fn slow_member(&self, leader: NodeId, partition: TopicPartition) -> Option<String> {
        if self.disks.is_none_slow() {
            return None;
        }
        let (state, _) = self.nodes.control_plane().partition_state(partition)?;
        let mut members = state.isr.iter().filter_map(|member| self.nodes.broker_node(*member));
        let slow = members.find(|node| *node != leader && self.disks.holds_up(*node, DiskUser::Fetcher))?;
        Some(format!("ISR member {} waits for its disk", self.nodes.name(slow)))
    }

    /// Returns why no controller can change a partition's leader at present, if that is so.
    pub(super) fn no_controller(&self) -> Option<String> {
        let why = match self.quorum {
            Some(QuorumState::Working(active)) => return self.slow_controller(*active),
            Some(QuorumState::Electing) => "the metadata quorum has no active controller",
            Some(QuorumState::NoMajority(_)) => "the metadata quorum has no majority",
            None if self.absence(NodeId::ZOOKEEPER).is_some() => "ZooKeeper is paused",
            None => return None,
        };
        Some(why.to_owned())
    }

    /// If the active KRaft controller cannot commit because its Raft thread waits for the disk, returns that reason.
    pub(super) fn slow_controller(&self, active: NodeId) -> Option<String> {
        let is_slow = self.disks.holds_up(active, DiskUser::Raft);
        is_slow.then(|| format!("the active controller {} waits for its disk", self.nodes.name(active)))
    }

    /// Returns "down" or "paused" for a broker that is not running.
    fn absence(&self, node: NodeId) -> Option<&'static str> {
        match self.nodes.slot(node).status {
            Status::Down => Some("down"),
            Status::Paused => Some("paused"),
            Status::Up => None,
        }
    }

    /// Returns the reason why a partition has no running leader, if one is known.
    pub(super) fn leaderless(&self, partition: TopicPartition) -> Option<String> {
        let (state, _) = self.nodes.control_plane().partition_state(partition)?;
        let node = |broker: BrokerId| self.nodes.broker_node(broker);
        let is_absent = |broker: &BrokerId| node(*broker).is_some_and(|node| self.absence(node).is_some());
        if state.leader == BrokerId::NONE {
            if let Some(reason) = EmptyIsr::of(partition, self.nodes, &|broker| !is_absent(broker)) {
                return Some(reason.to_string());
            }
            let isr: Vec<String> = state.isr.iter().map(BrokerId::to_string).collect();
            let members = isr.join(",");
            let why = if isr.len() == 1 {
                format!("the only member of the ISR {{{members}}} is down, and no other replica is eligible")
            } else {
                format!("every member of the ISR {{{members}}} is down, and no other replica is eligible")
            };
            if !isr.is_empty() && state.isr.iter().all(is_absent) {
                return Some(why);
            }
            let is_registered = |broker: &BrokerId| self.nodes.control_plane().is_registered(*broker);
            return match self.no_controller() {
                Some(why) => Some(format!("none can be elected, because {why}")),
                None if isr.is_empty() || state.isr.iter().any(is_registered) => None,
                None => Some(format!(
                    "no member of the ISR {{{members}}} has a session, and no other replica is eligible"
                )),
            };
        }
        let leader = node(state.leader)?;
        let (broker, down_or_paused) = (self.nodes.name(leader), self.absence(leader)?);
        let remains = match self.no_controller() {
            Some(why) => format!("while {why}"),
            None if self.nodes.control_plane().is_registered(state.leader) => {
                "until its session expires".to_owned()
            }
            None => "until a controller handles the end of its session".to_owned(),
        };
        Some(format!("{broker} is {down_or_paused}, but remains the leader {remains}"))
    }

    /// Returns the leader of a partition if it is running but this client cannot reach it, with the reason.
    fn unreachable_leader(&self, partition: TopicPartition) -> Option<(NodeId, String)> {
        let (state, _) = self.nodes.control_plane().partition_state(partition)?;
        let leader = self.nodes.broker_node(state.leader).filter(|node| self.absence(*node).is_none())?;
        Some((leader, if self.is_cut(leader) { NETWORK_CUT.to_owned() } else { self.hindrance(leader)? }))
    }

    fn unknown(&self, topic: Topic) -> Option<String> {
        let first = TopicPartition { topic, partition: 0 };
        let is_there = self.nodes.control_plane().partition_state(first).is_some();
        let asks_at = match &*self.nodes.slot(self.client).process {
            Process::Consumer(consumer) => consumer.asks_for_metadata_at(),
            _ => Time::ZERO,
        };
        match is_there {
            false => Some("there is no such topic".to_owned()),
            true => (asks_at > self.nodes.now + LONG).then(|| {
                "the topic exists now, but the client does not request its metadata until metadata.max.age.ms expires".to_owned()
            }),
        }
    }

    fn member(&self) -> Option<&Member> {
        match &*self.nodes.slot(self.client).process {
            Process::Consumer(consumer) => consumer.member(),
            _ => None,
        }
    }

    /// If a running coordinator delays its JoinGroup or SyncGroup response to this member, returns the reason.
    fn late_member(&self, coordinator: NodeId) -> Option<String> {
        let own = &self.member()?.membership;
        let group = self.nodes.broker(coordinator)?.groups().group(own.group())?;
        let listed = group.members.iter().find(|member| {
            member.client == *own.client() && (member.joins.is_some() || member.syncs.is_some())
        })?;
        if listed.syncs.is_some() {
            let leader = group.members.iter().find(|member| group.is_leader(&member.id))?;
            if leader.syncs.is_none() {
                return Some(format!(
                    "the group leader {leader} has not sent the assignment",
                    leader = leader.client
                ));
            }
            let partition = self.nodes.coordinator_partition(OFFSETS_TOPIC, own.group())?;
            let why = self.missing_member(coordinator, partition)?;
            return Some(format!("the assignment is not committed in {partition}: {why}"));
        }
        match (group.members.iter().find(|member| member.joins.is_none()), group.join?) {
            (Some(late), _) => Some(format!("{member} has not joined the rebalance", member = late.client)),
            // The default delay is as long as `LONG`, and needs no line.
            (None, DelayedJoin::Initial { at, .. }) => (at > self.nodes.now + PERIOD).then(|| {
                "the coordinator waits for more members (group.initial.rebalance.delay.ms)".to_owned()
            }),
            (None, DelayedJoin::Rebalance { .. }) => (!group.pending.is_empty())
                .then(|| "a new member has received its member id, but has not joined with it".to_owned()),
        }
    }

    fn no_coordinator(&self) -> Option<String> {
        let (topic, name) = match &*self.nodes.slot(self.client).process {
            Process::Consumer(consumer) => (OFFSETS_TOPIC, consumer.member()?.membership.group().clone()),
            Process::Producer(producer) => (TRANSACTION_STATE_TOPIC, producer.transactional_id()?),
            _ => return None,
        };
        let Some(partition) = self.nodes.coordinator_partition(topic, &name) else {
            return Some(format!(
                "the topic {topic} does not exist, and its creation needs as many brokers as its replication factor"
            ));
        };
        if let Some((coordinator, why)) = self.unreachable_leader(partition) {
            let broker = self.nodes.name(coordinator);
            return Some(format!("the coordinator is {broker}, and {why}"));
        }
        let reason = self.leaderless(partition)?;
        Some(format!("{partition} has no leader: {reason}"))
    }

    /// If every broker that this client knows is down or unreachable, returns that as the reason why the client is
    /// waiting. The client keeps retrying those brokers.
    fn no_reachable_broker(&self) -> Option<String> {
        let known = known_brokers(self.client, self.nodes)?;
        let is_down = |node: &NodeId| self.nodes.slot(*node).status == Status::Down;
        if known.is_empty() {
            return Some("no host of bootstrap.servers can be resolved".to_owned());
        }
        if known.iter().all(is_down) {
            return Some("every broker the client knows is down".to_owned());
        }
        let mut running = known.iter().filter(|node| !is_down(node));
        let has_obstacle = |node: &NodeId| {
            Way::of_client(self.client, *node).obstacle(self.network, self.nodes.now).is_some()
        };
        running.clone().all(has_obstacle).then(|| match running.find_map(|node| self.hindrance(*node)) {
            Some(why) => format!("every broker the client knows is unreachable: {why}"),
            None => "every broker the client knows is unreachable".to_owned(),
        })
    }
}
