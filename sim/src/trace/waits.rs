//! Clients that wait: for what, and why it does not come.
//!
//! Every second all clients are asked what they wait for. What lasts for [`LONG`] is told once, if the reason is known: a machine that
//! is off, a process that stands still, a link that is cut, a message that is held, a partition that nobody may lead, a session
//! that has not ended. A wait without such a reason is one that ends by itself.

use super::unowned::unowned;
use crate::checkers::excuse::known_brokers;
use crate::net::Network;
use crate::world::facts::Wait;
use crate::world::nodes::{Nodes, Process, Status};
use kafka::client::Awaited;
use kafka::consumer::member::Member;
use kafka::group::metadata::Member as GroupMember;
use kafka::group::{OFFSETS_TOPIC, partition_for};
use kafka::ids::{BrokerId, NodeId, Topic, TopicPartition};
use kafka::time::{Micros, Time};
use kafka::transaction::TRANSACTION_STATE_TOPIC;
use std::collections::BTreeMap;

/// From here on a wait is worth a line.
const LONG: Micros = Micros(3_000_000);
const NOTHING_GETS_THROUGH: &str = "nothing gets through between them";

/// So often clients are asked.
const PERIOD: Micros = Micros(1_000_000);

/// Since when clients have been waiting, and for what.
#[derive(Clone, Default, Debug)]
pub(super) struct Waits {
    due: Time,
    since: BTreeMap<(NodeId, Awaited), Since>,
    /// The same for members whose group leaves partitions of a topic without an owner.
    unowned: BTreeMap<(NodeId, Topic), Since>,
}

#[derive(Clone, Debug)]
struct Since {
    began: Time,
    /// The reason that was told.
    told: Option<String>,
}

impl Waits {
    #[inline]
    pub fn are_due(&self, now: Time) -> bool {
        self.due <= now
    }

    /// Asks all clients. Returns the waits that are to be told.
    pub fn look(&mut self, nodes: &Nodes, network: &Network) -> Vec<(NodeId, Wait)> {
        let now = nodes.now;
        self.due = now + PERIOD;
        let before = std::mem::take(&mut self.since);
        let mut long = Vec::new();
        for index in 0..nodes.slots.len() {
            let client = NodeId(index as u16);
            let slot = nodes.slot(client);
            let awaited = match &*slot.process {
                _ if slot.status != Status::Up => continue,
                Process::Producer(producer) => producer.awaits(),
                Process::Consumer(consumer) => consumer.awaits(),
                _ => continue,
            };
            let scene = Scene { nodes, network, client };
            for awaited in awaited {
                let key = (client, awaited);
                let mut since = before.get(&key).cloned().unwrap_or(Since { began: now, told: None });
                // No other line says that a group has no coordinator, or that a topic is there by now: each new reason is told.
                if (since.told.is_none() || matches!(awaited, Awaited::Coordinator | Awaited::Metadata(_)))
                    && now.since(since.began) >= LONG
                    && let Some(wait) = scene.explain(awaited)
                    && since.told.as_ref() != Some(&wait.why)
                {
                    since.told = Some(wait.why.clone());
                    long.push((client, wait));
                }
                self.since.insert(key, since);
            }
        }
        let before = std::mem::take(&mut self.unowned);
        for (client, topic, wait) in unowned(nodes) {
            let mut since = before.get(&(client, topic)).cloned().unwrap_or(Since { began: now, told: None });
            if now.since(since.began) >= LONG && since.told.as_ref() != Some(&wait.why) {
                since.told = Some(wait.why.clone());
                long.push((client, wait));
            }
            self.unowned.insert((client, topic), since);
        }
        long
    }
}

struct Scene<'a> {
    nodes: &'a Nodes,
    network: &'a Network,
    client: NodeId,
}

impl Scene<'_> {
    /// What is waited for, and why it does not come, if that is known.
    fn explain(&self, awaited: Awaited) -> Option<Wait> {
        let wait = |what: String, partition, why| Some(Wait { what, partition, why });
        match awaited {
            Awaited::Answer { from, written, .. } => {
                let why = self.silence(from).or_else(|| match written {
                    Some(partition) => self.missing_member(from, partition),
                    None => self.late_member(from),
                })?;
                wait(format!("an answer from {}", self.nodes.name(from)), written, why)
            }
            Awaited::Versions(from) => {
                wait(format!("ApiVersions from {}", self.nodes.name(from)), None, self.silence(from)?)
            }
            Awaited::Leader(partition) => {
                if let Some(leader) = self.cut_off(partition) {
                    let what = format!("a connection to its leader {}", self.nodes.name(leader));
                    return wait(what, Some(partition), NOTHING_GETS_THROUGH.to_owned());
                }
                let why = self.knows_nobody().or_else(|| self.leaderless(partition))?;
                wait("a leader".to_owned(), Some(partition), why)
            }
            Awaited::Metadata(topic) => {
                let why = self.knows_nobody().or_else(|| self.unknown(topic))?;
                wait(format!("metadata of topic {topic}"), None, why)
            }
            Awaited::Epoch(partition) => {
                let epoch = self.nodes.control_plane().partition_state(partition)?.0.leader_epoch;
                let why = format!(
                    "brokers tell of leader epoch {epoch}, and it believes none that is older than one that it remembers"
                );
                wait("a leader".to_owned(), Some(partition), why)
            }
            Awaited::Commit => {
                let mut assigned = self.member()?.membership.assigned().iter();
                let gone = assigned.find(|of| self.nodes.control_plane().partition_state(**of).is_none())?;
                let why = format!(
                    "topic {} is deleted, and it tries again until max.poll.interval.ms is over",
                    gone.topic
                );
                wait("its commit before it joins again".to_owned(), None, why)
            }
            Awaited::Coordinator => {
                let why = self.knows_nobody().or_else(|| self.no_coordinator())?;
                let of = match &*self.nodes.slot(self.client).process {
                    Process::Producer(_) => "transactions",
                    _ => "group",
                };
                wait(format!("a coordinator of its {of}"), None, why)
            }
        }
    }

    /// Why a node that was asked says nothing.
    fn silence(&self, peer: NodeId) -> Option<String> {
        let is_held = |connection: &&crate::net::connection::Connection| {
            let ends = (connection.opener, connection.acceptor) == (self.client, peer);
            ends && connection
                .lanes
                .iter()
                .flat_map(|lane| &lane.backlog)
                .any(|parked| parked.held_by.is_some())
        };
        let why = match self.nodes.slot(peer).status {
            // The system of a machine that runs closes the connections of a process that ends.
            Status::Down => "its machine is off, and nobody closes the connection",
            Status::Paused => "its process stands still",
            Status::Up if self.is_cut(peer) => NOTHING_GETS_THROUGH,
            Status::Up => {
                self.network.connections.all().find(is_held)?;
                "a message between them is held"
            }
        };
        Some(why.to_owned())
    }

    fn is_cut(&self, peer: NodeId) -> bool {
        let links = &self.network.links;
        links.is_cut(self.client, peer) || links.is_cut(peer, self.client)
    }

    /// Why a leader that runs does not acknowledge: somebody in the ISR does not copy.
    fn missing_member(&self, leader: NodeId, partition: TopicPartition) -> Option<String> {
        let (state, _) = self.nodes.control_plane().partition_state(partition)?;
        let missing = state.isr.iter().find_map(|member| {
            let node = self.nodes.broker_node(*member).filter(|node| *node != leader)?;
            Some((node, self.absence(node)?))
        });
        let (node, absence) = missing?;
        Some(format!("{} is in the ISR, and {absence}", self.nodes.name(node)))
    }

    /// Why nobody can count on a broker.
    fn absence(&self, node: NodeId) -> Option<&'static str> {
        match self.nodes.slot(node).status {
            Status::Down => Some("is down"),
            Status::Paused => Some("stands still"),
            Status::Up => None,
        }
    }

    /// Why a partition has no leader that this client can reach.
    fn leaderless(&self, partition: TopicPartition) -> Option<String> {
        let (state, _) = self.nodes.control_plane().partition_state(partition)?;
        let node = |broker: BrokerId| self.nodes.broker_node(broker);
        let is_absent = |broker: &BrokerId| node(*broker).is_some_and(|node| self.absence(node).is_some());
        if state.leader == BrokerId::NONE {
            let isr: Vec<String> = state.isr.iter().map(BrokerId::to_string).collect();
            let all = if isr.len() == 1 { "the only member" } else { "every member" };
            let why = format!("{all} of its ISR {{{}}} is down, and nobody else may lead", isr.join(","));
            return state.isr.iter().all(is_absent).then_some(why);
        }
        let leader = node(state.leader)?;
        let (name, absence) = (self.nodes.name(leader), self.absence(leader)?);
        Some(format!("{name} {absence}, and counts as the leader until its session ends"))
    }

    /// The leader of a partition, if it runs and this client cannot reach it.
    fn cut_off(&self, partition: TopicPartition) -> Option<NodeId> {
        let (state, _) = self.nodes.control_plane().partition_state(partition)?;
        let leader = self.nodes.broker_node(state.leader)?;
        (self.absence(leader).is_none() && self.is_cut(leader)).then_some(leader)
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
                "it exists by now, but is not asked for before metadata.max.age.ms is over".to_owned()
            }),
        }
    }

    fn member(&self) -> Option<&Member> {
        match &*self.nodes.slot(self.client).process {
            Process::Consumer(consumer) => consumer.member(),
            _ => None,
        }
    }

    /// Why a coordinator that runs does not answer who wants to join: others have not asked yet.
    fn late_member(&self, coordinator: NodeId) -> Option<String> {
        let own = &self.member()?.membership;
        let group = self.nodes.broker(coordinator)?.groups().group(own.group())?;
        let waits = |member: &&GroupMember| member.joins.is_some();
        group.members.iter().filter(waits).find(|member| member.client == *own.client())?;
        let late = group.members.iter().find(|member| !waits(member))?;
        Some(format!("{} has not joined the rebalance", late.client))
    }

    fn no_coordinator(&self) -> Option<String> {
        let (topic, name) = match &*self.nodes.slot(self.client).process {
            Process::Consumer(consumer) => (OFFSETS_TOPIC, consumer.member()?.membership.group().clone()),
            Process::Producer(producer) => (TRANSACTION_STATE_TOPIC, producer.transactional_id()?),
            _ => return None,
        };
        let all = self.nodes.control_plane().partitions();
        let all: Vec<_> = all.iter().filter(|partition| partition.topic.name() == topic).collect();
        let own = partition_for(&name, all.len() as i32);
        let partition = all.into_iter().find(|partition| partition.partition == own)?;
        if let Some(coordinator) = self.cut_off(*partition) {
            return Some(format!("that is {}, and {NOTHING_GETS_THROUGH}", self.nodes.name(coordinator)));
        }
        Some(format!("{partition} has no leader: {}", self.leaderless(*partition)?))
    }

    /// Whether every broker that this client knows is down or cut off: it asks those again and again.
    fn knows_nobody(&self) -> Option<String> {
        let known = known_brokers(self.client, self.nodes)?;
        let is_down = |node: &NodeId| self.nodes.slot(*node).status == Status::Down;
        let are = match known.iter().all(is_down) {
            true => "down",
            false => known.iter().all(|node| is_down(node) || self.is_cut(*node)).then_some("cut off")?,
        };
        Some(format!("every broker that it knows is {are}"))
    }
}
