//! How long each partition was without a leader, how long with fewer in-sync replicas than `min.insync.replicas`, and how long
//! without a reader in a group ([`Unread`]).
//!
//! Counted as clients feel it, from the first event of the story:
//!
//! - A partition *has a leader* while the broker that was made its leader last runs, takes itself for the leader, and can be
//!   reached by a client. It has none from the moment at which that process is killed, paused or cut off from every client,
//!   until the next one leads (or the same one goes on).
//! - A replica is *in sync* while the leader's ISR has it, its broker runs, and the leader reaches it. A broker that is dead and
//!   still listed does not count: nothing that is sent with `acks=all` can be acknowledged while it is waited for.
//! - `min.insync.replicas` is as it applies in the release, to a topic with that many replicas.
//!
//! Kafka's own metrics begin later. `OfflinePartitionsCount` rises when the controller sees that a leader is gone: at the end of
//! its session with ZooKeeper, and for a moment only if somebody else can lead. `UnderMinIsrPartitionCount` believes the ISR, which
//! keeps a dead broker until its session ends, or until `replica.lag.time.max.ms` is over; and it is told by leaders: of a partition
//! without one nobody speaks.
//!
//! Left out: what messages that are held or dropped do to a leader; a leader that is merely slow; partitions that never had
//! a leader. Where nothing is checked, nothing is counted. No hash depends on it.

mod readers;

pub use readers::Unread;

use crate::net::link::Links;
use crate::world::facts::LifeEvent;
use crate::world::nodes::{Nodes, Process, Status};
use kafka::broker::view::Role;
use kafka::command::Delivery;
use kafka::coordinator::is_internal;
use kafka::ids::{LeaderEpoch, NodeId, TopicPartition};
use kafka::partition_map::PartitionMap;
use kafka::time::{Micros, Time};
use readers::Readers;
use std::sync::Arc;

/// What one partition went through, or several together.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct Outage {
    /// How long it had no leader, all in all.
    pub leaderless: Micros,
    /// The longest that it had none without a break.
    pub longest_leaderless: Micros,
    /// How long it had fewer in-sync replicas than `min.insync.replicas`, all in all; with a leader or without.
    pub below_min_isr: Micros,
    /// The longest of that without a break.
    pub longest_below_min_isr: Micros,
    /// How many in-sync replicas it had to have at most. If that is one, it had too few only while it had no leader.
    pub highest_minimum: usize,
}

impl Outage {
    /// Whether there was any.
    pub fn is_none(&self) -> bool {
        self.leaderless == Micros::ZERO && self.below_min_isr == Micros::ZERO
    }
}

/// The outages of all partitions.
#[derive(Clone, Default, Debug)]
pub struct Outages {
    partitions: Arc<PartitionMap<Partition>>,
    readers: Readers,
    /// Whether any link is cut.
    any_cut: bool,
}

/// One partition.
#[derive(Clone, Debug)]
struct Partition {
    /// Who leads it, or led it last, and in which epoch.
    leader: NodeId,
    epoch: LeaderEpoch,
    /// Whether that broker takes itself for the leader, if it runs.
    leads: bool,
    /// Its topic is being deleted: nobody misses it.
    is_over: bool,
    /// The ISR of that leader, and how many must be in it.
    isr: Vec<NodeId>,
    minimum: usize,
    highest_minimum: usize,
    leaderless: Stopwatch,
    below_min_isr: Stopwatch,
}

/// Measures how long something is so.
#[derive(Copy, Clone, Default, Debug)]
struct Stopwatch {
    since: Option<Time>,
    total: Micros,
    longest: Micros,
}

impl Stopwatch {
    fn set(&mut self, runs: bool, now: Time) {
        if runs != self.since.is_some() {
            (self.total, self.longest) = self.read(now);
            self.since = runs.then_some(now);
        }
    }

    /// All in all, and the longest without a break.
    fn read(&self, now: Time) -> (Micros, Micros) {
        let current = self.since.map_or(Micros::ZERO, |since| now.since(since));
        (self.total + current, self.longest.max(current))
    }

    fn restart(&mut self, now: Time) {
        *self = Stopwatch { since: self.since.map(|_| now), ..Stopwatch::default() };
    }
}

/// What decides whether a partition can be used.
#[derive(Copy, Clone)]
struct Scene<'a> {
    nodes: &'a Nodes,
    links: &'a Links,
    any_cut: bool,
}

impl Scene<'_> {
    fn runs(self, node: NodeId) -> bool {
        self.nodes.slot(node).status == Status::Up
    }

    /// Whether two nodes can talk.
    fn talk(self, one: NodeId, other: NodeId) -> bool {
        !self.any_cut || !(self.links.is_cut(one, other) || self.links.is_cut(other, one))
    }

    /// Whether a client can talk to this broker; true if there are no clients.
    fn is_reached(self, broker: NodeId) -> bool {
        if !self.any_cut {
            return true;
        }
        let nodes = (0..self.nodes.slots.len()).map(|index| NodeId(index as u16));
        let is_client = |node: &NodeId| {
            matches!(*self.nodes.slot(*node).process, Process::Producer(_) | Process::Consumer(_))
        };
        let mut clients = nodes.filter(is_client).peekable();
        clients.peek().is_none() || clients.any(|client| self.talk(client, broker))
    }
}

impl Partition {
    fn has_leader(&self, scene: Scene<'_>) -> bool {
        self.leads && scene.runs(self.leader) && scene.is_reached(self.leader)
    }

    fn in_sync(&self, scene: Scene<'_>) -> usize {
        let is_in_sync = |member: &&NodeId| scene.runs(**member) && scene.talk(self.leader, **member);
        self.isr.iter().filter(is_in_sync).count()
    }

    fn look(&mut self, scene: Scene<'_>) {
        let now = scene.nodes.now;
        self.leaderless.set(!self.is_over && !self.has_leader(scene), now);
        self.below_min_isr.set(!self.is_over && self.in_sync(scene) < self.minimum, now);
    }

    fn outage(&self, now: Time) -> Outage {
        let (leaderless, longest_leaderless) = self.leaderless.read(now);
        let (below_min_isr, longest_below_min_isr) = self.below_min_isr.read(now);
        let highest_minimum = self.highest_minimum;
        Outage { leaderless, longest_leaderless, below_min_isr, longest_below_min_isr, highest_minimum }
    }
}

impl Outages {
    /// The story begins: what was before does not count.
    pub fn begin(&mut self, now: Time) {
        for partition in Arc::make_mut(&mut self.partitions).values_mut() {
            partition.leaderless.restart(now);
            partition.below_min_isr.restart(now);
        }
        self.readers.begin(now);
    }

    /// Every partition of a group that nobody of it read for some time, up to now.
    pub fn unread(&self, now: Time) -> impl Iterator<Item = Unread> {
        self.readers.unread(now)
    }

    /// What a partition went through up to now.
    pub fn of(&self, partition: TopicPartition, now: Time) -> Outage {
        self.partitions.get(partition).map_or(Outage::default(), |partition| partition.outage(now))
    }

    /// Every partition of the scenario's topics, and what it went through up to now. Kafka's own topics are not among them.
    pub fn all(&self, now: Time) -> impl Iterator<Item = (TopicPartition, Outage)> {
        let own = self.partitions.iter().filter(|(partition, _)| !is_internal(partition.topic.name()));
        own.map(move |(partition, kept)| (partition, kept.outage(now)))
    }

    /// The partitions that have no leader, and have had none for so long.
    pub fn leaderless_for(&self, span: Micros, now: Time) -> impl Iterator<Item = TopicPartition> {
        let own = self.partitions.iter().filter(|(partition, _)| !is_internal(partition.topic.name()));
        let still =
            own.filter(move |(_, kept)| kept.leaderless.since.is_some_and(|since| since + span <= now));
        still.map(|(partition, _)| partition)
    }

    /// The partition that was without a leader longest, without a break, if any was; the first of several.
    pub fn longest_leaderless(&self, now: Time) -> Option<(TopicPartition, Outage)> {
        worst(self.all(now), |outage| outage.longest_leaderless)
    }

    /// The partition that had too few in-sync replicas longest, without a break, if any had; the first of several.
    pub fn longest_below_min_isr(&self, now: Time) -> Option<(TopicPartition, Outage)> {
        worst(self.all(now), |outage| outage.longest_below_min_isr)
    }

    /// All partitions of the scenario's topics together: sums of their times, and the longest of all.
    pub fn total(&self, now: Time) -> Outage {
        self.all(now).fold(Outage::default(), |all, (_, one)| Outage {
            leaderless: all.leaderless + one.leaderless,
            longest_leaderless: all.longest_leaderless.max(one.longest_leaderless),
            below_min_isr: all.below_min_isr + one.below_min_isr,
            longest_below_min_isr: all.longest_below_min_isr.max(one.longest_below_min_isr),
            highest_minimum: all.highest_minimum.max(one.highest_minimum),
        })
    }

    /// After an event: replicas whose role, ISR or minimum is another now, and processes that started or ended.
    #[inline]
    pub(crate) fn observe(
        &mut self,
        turned: &[(NodeId, TopicPartition)],
        lives: &[(NodeId, LifeEvent)],
        nodes: &Nodes,
        links: &Links,
    ) {
        if !turned.is_empty() || !lives.is_empty() {
            self.look(turned, lives, Scene { nodes, links, any_cut: self.any_cut });
        }
    }

    /// After an event: members of groups that were given partitions, or gave them up.
    #[inline]
    pub(crate) fn observe_groups(&mut self, deliveries: &[(NodeId, Delivery)], nodes: &Nodes, links: &Links) {
        let told = deliveries.iter().filter(|(_, delivery)| matches!(delivery, Delivery::Rebalanced(_)));
        let mut told = told.peekable();
        if told.peek().is_some() {
            let scene = Scene { nodes, links, any_cut: self.any_cut };
            told.for_each(|(node, delivery)| self.readers.on_delivery(*node, delivery, scene));
            self.readers.look(&self.partitions, scene);
        }
    }

    /// A process was stopped or goes on, or a link was cut or healed.
    pub(crate) fn look_at_all(&mut self, nodes: &Nodes, links: &Links) {
        self.any_cut = links.any_cut();
        let scene = Scene { nodes, links, any_cut: self.any_cut };
        Arc::make_mut(&mut self.partitions).values_mut().for_each(|partition| partition.look(scene));
        self.readers.look(&self.partitions, scene);
    }

    fn look(&mut self, turned: &[(NodeId, TopicPartition)], lives: &[(NodeId, LifeEvent)], scene: Scene<'_>) {
        let partitions = Arc::make_mut(&mut self.partitions);
        for (node, partition) in turned {
            take(partitions, *node, *partition, scene);
        }
        let is_broker = |node: NodeId| matches!(*scene.nodes.slot(node).process, Process::Broker(_));
        for (node, life) in lives.iter().filter(|(node, _)| is_broker(*node)) {
            if *life == LifeEvent::DiskDamaged {
                continue;
            }
            for partition in partitions.values_mut() {
                // Whoever starts leads nothing until the controller says so.
                partition.leads &= partition.leader != *node;
                partition.look(scene);
            }
        }
        if !self.readers.is_empty() && (scene.any_cut || !lives.is_empty()) {
            self.readers.on_lives(lives);
            self.readers.look(&self.partitions, scene);
        }
    }
}

/// Takes in how a broker sees its replica now.
fn take(partitions: &mut PartitionMap<Partition>, node: NodeId, of: TopicPartition, scene: Scene<'_>) {
    let replica = scene.nodes.broker(node).and_then(|broker| broker.replica(of));
    let known = partitions.get_mut(of);
    match replica.filter(|view| view.role == Role::Leader) {
        Some(view)
            if known.as_ref().is_none_or(|known| known.is_over || known.epoch <= view.leader_epoch) =>
        {
            let isr = view.isr.iter().filter_map(|member| scene.nodes.broker_node(*member)).collect();
            let (leaderless, below_min_isr, highest) = known.map_or_else(Default::default, |known| {
                (known.leaderless, known.below_min_isr, known.highest_minimum)
            });
            let partition = Partition {
                leader: node,
                epoch: view.leader_epoch,
                leads: true,
                is_over: false,
                isr,
                minimum: view.min_insync_replicas,
                highest_minimum: highest.max(view.min_insync_replicas),
                leaderless,
                below_min_isr,
            };
            partitions.insert(of, partition);
        }
        None => {
            let Some(known) = known.filter(|known| known.leader == node) else { return };
            known.leads = false;
            known.is_over |= scene.nodes.control_plane().is_being_deleted(of.topic);
        }
        // It was deposed, and does not know.
        Some(_) => return,
    }
    partitions.get_mut(of).expect("it is known").look(scene);
}

fn worst(
    all: impl Iterator<Item = (TopicPartition, Outage)>,
    by: impl Fn(&Outage) -> Micros,
) -> Option<(TopicPartition, Outage)> {
    let mut worst: Option<(TopicPartition, Outage)> = None;
    for (partition, outage) in all {
        if by(&outage) > worst.map_or(Micros::ZERO, |(_, worst)| by(&worst)) {
            worst = Some((partition, outage));
        }
    }
    worst
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::run::{RunResult, run, run_watched};
    use crate::scenario::{parse::parse, source::Source, validate::validate};
    use crate::world::World;
    use std::collections::BTreeMap;

    fn ready(settings: &str, steps: &str) -> crate::scenario::validate::Ready {
        let text = format!(
            r#"{{ "title": "t", "cluster": {{ "brokers": 3, "controller_at": "broker-2",
                "settings": {{ "offsets.topic.num.partitions": 1, "auto.leader.rebalance.enable": false{settings} }},
                "topics": {{ "t": {{ "assignment": [[0, 1], [2, 1]], "min.insync.replicas": 2 }},
                    "u": {{ "assignment": [[0, 1, 2]], "min.insync.replicas": 2 }} }} }},
                "steps": [{steps}], "may_miss": true, "verdicts": {{ "2.8": "holds" }} }}"#
        );
        validate(parse(Source::of("t.json", &text)).unwrap(), None, &[]).unwrap()
    }

    fn result(steps: &str) -> RunResult {
        let ready = ready("", steps);
        let result = run(&ready, &ready.eras[0], 0, false).unwrap();
        assert!(result.unmet.is_none(), "{}", result.unmet.unwrap());
        result
    }

    fn partitions() -> [TopicPartition; 3] {
        [TopicPartition::new("t", 0), TopicPartition::new("t", 1), TopicPartition::new("u", 0)]
    }

    /// Of each, in whole seconds: without a leader, and below the minimum.
    fn seconds(result: &RunResult) -> [(u64, u64); 3] {
        partitions().map(|partition| {
            let outage = result.world.outages.of(partition, result.ended);
            (outage.leaderless.0 / 1_000_000, outage.below_min_isr.0 / 1_000_000)
        })
    }

    #[test]
    fn a_partition_waits_for_its_next_leader_from_the_kill_on() {
        let result = result(
            r#"{ "kill": "broker-0" }, { "run_until": { "leader": { "of": "t-0", "is": "broker-1" } } },
               { "run_for": "5s" }"#,
        );
        let session = 17;
        // Two replicas, of which one is left: too few from the kill to the end. Three of which two are left will do.
        assert_eq!(seconds(&result), [(session, session + 5), (0, 0), (session, 0)]);
        let (worst, _) = result.world.outages.longest_leaderless(result.ended).unwrap();
        assert_eq!(worst, TopicPartition::new("t", 0));
        let total = result.world.outages.total(result.ended);
        assert_eq!(total.leaderless.0 / 1_000_000, 2 * session);
        assert_eq!(total.longest_leaderless.0 / 1_000_000, session);
    }

    #[test]
    fn who_is_paused_or_cut_off_serves_nobody() {
        let paused = result(
            r#"{ "pause": "broker-0" }, { "run_for": "2s" }, { "resume": "broker-0" }, { "run_for": "1s" },
               { "pause": "broker-1" }, { "run_for": "3s" }, { "resume": "broker-1" }"#,
        );
        assert_eq!(seconds(&paused), [(2, 5), (0, 3), (2, 0)]);
        let cut = result(
            r#"{ "produce": { "to": "t-0", "value": "m1" } }, { "run_until": { "acked": "m1" } },
               { "cut": { "from": "broker-0", "to": "producer-1" } }, { "run_for": "2s" },
               { "heal": { "from": "broker-0", "to": "producer-1" } }, { "run_for": "1s" },
               { "cut": { "from": "broker-0", "to": "broker-1", "one_way": true } }, { "run_for": "3s" },
               { "heal": { "from": "broker-0", "to": "broker-1" } }, { "run_for": "10s" }"#,
        );
        assert_eq!(seconds(&cut), [(2, 3), (0, 0), (2, 0)]);
    }

    #[test]
    fn a_minimum_counts_from_when_it_is_set() {
        let result = result(
            r#"{ "run_for": "1s" }, { "set": { "topic": "t", "settings": { "min.insync.replicas": 3 } } },
               { "run_for": "4s" }, { "set": { "topic": "t", "settings": { "min.insync.replicas": 1 } } },
               { "run_for": "1s" }, { "delete_topic": { "topic": "t" } }, { "run_for": "9s" }"#,
        );
        // Whoever is deleted is missed by nobody.
        assert_eq!(seconds(&result), [(0, 4), (0, 4), (0, 0)]);
    }

    /// Who leads in the newest epoch that anybody leads or has led in: computed from scratch.
    fn has_leader(world: &World, partition: TopicPartition, newest: &mut LeaderEpoch) -> bool {
        let leaders = world.nodes.brokers().filter_map(|(node, broker)| {
            let view = broker.replica(partition).filter(|view| view.role == Role::Leader)?;
            Some((view.leader_epoch, node))
        });
        let Some((epoch, node)) = leaders.max() else { return false };
        let is_newest = epoch >= *newest;
        *newest = epoch.max(*newest);
        is_newest && world.nodes.slot(node).status == Status::Up
    }

    #[test]
    fn it_sees_what_a_look_at_every_event_sees() {
        let ready = ready(
            r#", "replica.lag.time.max.ms": 5000"#,
            r#"{ "workload": { "to": "t", "every": "100ms", "for": "60s" } }, { "run_for": "1s" },
               { "shutdown": "broker-0" }, { "run_for": "2s" }, { "restart": "broker-0" }, { "run_for": "8s" },
               { "elect_preferred": ["t-0", "t-1", "u-0"] }, { "run_for": "2s" }, { "pause": "broker-0" },
               { "run_for": "25s" }, { "resume": "broker-0" }, { "run_for": "9s" }, { "kill": "broker-2" },
               { "run_for": "1s" }, { "restart": "broker-2" }, { "run_for": "9s" },
               { "reassign": { "t-0": [2, 1], "t-1": [0, 1] } }, { "run_for": "9s" }"#,
        );
        for seed in 0..3 {
            let mut newest: BTreeMap<TopicPartition, LeaderEpoch> = BTreeMap::new();
            let mut outages = 0;
            let mut compare = |world: &World| {
                for partition in partitions() {
                    let known = newest.entry(partition).or_insert(LeaderEpoch(0));
                    let has = has_leader(world, partition, known);
                    let seen = world.outages.partitions.get(partition);
                    let counted = seen.is_some_and(|partition| partition.leaderless.since.is_none());
                    assert_eq!(has, counted, "{partition} at {} us: {seen:?}", world.now().0);
                    outages += u32::from(!has);
                }
                true
            };
            let result = run_watched(&ready, &ready.eras[0], seed, false, &mut compare).unwrap();
            assert!(result.unmet.is_none(), "{}", result.unmet.unwrap());
            assert!(outages > 0);
        }
    }
}
