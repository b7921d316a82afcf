//! What a client knows of the cluster: brokers, leaders and their epochs, and when to ask again (`Metadata`).
//!
//! 1. A client *wants* topics: a producer those it sends to, a consumer those it is assigned. Nothing is asked before. Who
//!    subscribes to a pattern asks for all topics there are.
//! 2. An update is due when somebody *requests* one (a leader is unknown or refused, a connection broke), or when the
//!    last one is `metadata.max.age.ms` old; but not before the back-off since the last answer has passed. A topic that
//!    is wanted for the first time does not wait for the back-off.
//! 3. Every answer replaces brokers and topics whole. From 2.2 on a partition's older leader epoch does not replace a
//!    newer one (rule `metadata-epochs`).
//! 4. An answer that names no broker counts as none.
//! 5. A consumer goes on asking for topics that are missing (rule `missing-topic`).
//! 6. From 3.7 on a former leader names the new one in its refusal, and the client goes there (KIP-951).
//! 7. A client that rebootstraps forgets all brokers, topics and leaders. A producer also forgets idle topics.
//!
//! Left out: requests for new topics only (KIP-526). The leader's address in an error response (KIP-951). Refreshing
//! for a leaderless partition or a missing topic that the client does not need at that moment.

use super::backoff::ExponentialBackoff;
use super::idle_topics::IdleTopics;
use super::topic_pattern::TopicPattern;
use crate::era::Era;
use crate::ids::{BrokerId, LeaderEpoch, NodeId, Topic, TopicId, TopicPartition};
use crate::messages::fetch::CurrentLeader;
use crate::messages::metadata::{MetadataRequest, MetadataResponse, PartitionMetadata};
use crate::node::Env;
use crate::note::{ClientNote, Note};
use crate::partition_map::PartitionMap;
use crate::phases::{Periodic, Phase};
use crate::rules::idle_topic::IdleTopic;
use crate::rules::metadata_epochs::{MetadataEpochs, Told};
use crate::rules::overtaken_metadata::OvertakenMetadata;
use crate::rules::unconfirmed_epoch::UnconfirmedEpoch;
use crate::time::{Micros, Time};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A leader that can be talked to (`LeaderAndEpoch`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Leader {
    /// Who leads.
    pub broker: BrokerId,
    /// Where it is.
    pub node: NodeId,
    /// Its epoch, where metadata tells it.
    pub epoch: Option<LeaderEpoch>,
}

/// A leader that changed: partition, who leads now, in which epoch.
pub type LeaderChange = (TopicPartition, Option<BrokerId>, Option<LeaderEpoch>);

/// What is known of one partition.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
struct KnownPartition {
    leader: Option<BrokerId>,
    /// The epoch of that leader.
    epoch: Option<LeaderEpoch>,
    /// The newest epoch heard of by any way. If it is newer than `epoch`, the leader is out of date and not used.
    seen: Option<LeaderEpoch>,
    /// Whether the last answer was not believed, since its epoch was older.
    is_doubted: bool,
}

/// A client's metadata.
#[derive(Clone, Debug)]
pub struct Metadata {
    rule: MetadataEpochs,
    overtaken: OvertakenMetadata,
    back_off: ExponentialBackoff,
    max_age: Micros,
    /// Whom to ask: the bootstrap list until the first answer, then the brokers named in the last one.
    nodes: Vec<NodeId>,
    /// That list, if it is gone back to when nobody else can be asked (KIP-899).
    bootstrap: Option<Vec<NodeId>>,
    /// In order of id.
    brokers: Vec<(BrokerId, NodeId)>,
    /// The topics wanted, and how many partitions each has, as far as known.
    topics: BTreeMap<Topic, Option<i32>>,
    /// The ids of those that the last answer knew.
    topic_ids: BTreeMap<Topic, TopicId>,
    /// Whether it goes on asking for topics that are missing, and how often it has in vain.
    awaits_topics: bool,
    in_vain: u32,
    /// When the topics of a producer expire. Other clients keep their topics.
    idle_topics: Option<IdleTopics>,
    /// All topics that match are wanted, too.
    pattern: Option<TopicPattern>,
    partitions: PartitionMap<KnownPartition>,
    /// The racks of the replicas of each partition, if any broker has a rack.
    racks: BTreeMap<TopicPartition, Vec<Option<Arc<str>>>>,
    /// Somebody asked for an update.
    requested: bool,
    /// Since the last question a topic was wanted for the first time.
    new_topics: bool,
    /// Not before this time, but for new topics.
    not_before: Time,
    /// When what is known is too old.
    expires_at: Time,
    /// Questions that went without an answer since the last answer.
    failures: u32,
    /// Counts the answers.
    version: u64,
    /// The next answer becomes too old so much earlier.
    ahead: Micros,
}

impl Metadata {
    /// Nothing known but where some brokers are.
    pub fn new(era: &Era, back_off: ExponentialBackoff, max_age: Micros, bootstrap: Vec<NodeId>) -> Metadata {
        Metadata {
            rule: era.rules.metadata_epochs,
            overtaken: era.rules.overtaken_metadata,
            racks: BTreeMap::new(),
            back_off,
            max_age,
            nodes: bootstrap,
            bootstrap: None,
            brokers: Vec::new(),
            topics: BTreeMap::new(),
            topic_ids: BTreeMap::new(),
            awaits_topics: false,
            in_vain: 0,
            idle_topics: None,
            pattern: None,
            partitions: PartitionMap::default(),
            requested: false,
            new_topics: false,
            not_before: Time::ZERO,
            expires_at: Time::NEVER,
            failures: 0,
            version: 0,
            ahead: Micros::ZERO,
        }
    }

    /// The same for one that goes on asking for topics that are missing, or does not.
    pub fn await_topics(&mut self, awaits: bool) {
        self.awaits_topics = awaits;
    }

    /// What it knows, or will know first, is older than it seems.
    pub fn shift_phases(&mut self, now: Time, phase: Phase<'_>) {
        let age = phase(Periodic::Metadata, self.max_age);
        match self.expires_at {
            Time::NEVER => self.ahead = age,
            _ => self.expires_at = now + self.max_age - age,
        }
    }

    /// Begins with the first list again whenever nobody else can be asked.
    pub fn remember_bootstrap(&mut self) {
        self.bootstrap = Some(self.nodes.clone());
    }

    /// Replaces all metadata by `bootstrap.servers` (`Metadata.rebootstrap`). Only the last seen leader epochs are
    /// kept. Returns false if the client does not rebootstrap, or has no metadata to replace.
    pub fn rebootstrap(&mut self) -> bool {
        let Some(bootstrap) = self.bootstrap.as_ref().filter(|_| !self.brokers.is_empty()) else {
            return false;
        };
        self.nodes.clone_from(bootstrap);
        self.brokers.clear();
        self.partitions.iter_mut().for_each(|(_, known)| known.leader = None);
        self.topics.values_mut().for_each(|count| *count = None);
        self.topic_ids.clear();
        self.racks.clear();
        self.version += 1;
        self.requested = true;
        true
    }

    /// Whether the brokers are known from a Metadata response, and not only from `bootstrap.servers`.
    pub(super) fn knows_brokers(&self) -> bool {
        !self.brokers.is_empty()
    }

    /// Makes topics expire as a producer's do. `max_idle` is `metadata.max.idle.ms`, in releases that have the setting.
    pub(crate) fn expire_idle_topics(&mut self, rule: IdleTopic, max_idle: Option<Micros>) {
        self.idle_topics = Some(IdleTopics::new(rule, max_idle));
    }

    /// A producer has a record for this topic: it wants the topic's metadata, and restarts its idle time.
    pub(crate) fn use_topic(&mut self, topic: Topic, now: Time) {
        if self.idle_topics.as_mut().is_none_or(|idle| idle.on_send(topic, now)) {
            self.want(topic);
            self.new_topics = true;
        }
    }

    /// Removes the topics that expire with this Metadata response, together with their leader epochs.
    fn forget_idle_topics(&mut self, env: &mut Env<'_>) {
        let Some(idle) = &mut self.idle_topics else { return };
        let forgotten = idle.on_response(env);
        for topic in forgotten.iter().copied() {
            self.topics.remove(&topic);
            self.topic_ids.remove(&topic);
            env.note(|| Note::Client(ClientNote::TopicForgotten { topic }));
        }
        if !forgotten.is_empty() {
            let topics = &self.topics;
            self.partitions.retain(|partition| topics.contains_key(&partition.topic));
        }
    }

    /// Whom to ask.
    pub fn nodes(&self) -> &[NodeId] {
        &self.nodes
    }

    /// Counts the answers: whoever has seen this version has seen all that is known.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// Adds a topic to those wanted.
    pub fn want(&mut self, topic: Topic) {
        if let std::collections::btree_map::Entry::Vacant(entry) = self.topics.entry(topic) {
            entry.insert(None);
            self.new_topics = true;
        }
    }

    /// Adds a topic to those wanted, without asking for it now.
    pub fn want_later(&mut self, topic: Topic) {
        self.topics.entry(topic).or_insert(None);
    }

    /// Wants all topics that match and no others, from the next answer on.
    pub fn want_matching(&mut self, pattern: TopicPattern) {
        let matching: Vec<Topic> =
            self.topics.keys().copied().filter(|topic| pattern.matches(*topic)).collect();
        self.want_only(matching.into_iter());
        self.pattern = Some(pattern);
        self.requested = true;
        self.new_topics = true;
    }

    /// Whether topics are wanted because they match.
    pub fn has_pattern(&self) -> bool {
        self.pattern.is_some()
    }

    /// The topics there are that match, if some are wanted because they do.
    pub fn matching(&self) -> Option<Vec<Topic>> {
        let pattern = self.pattern.as_ref()?;
        let there = self.topics.iter().filter(|(topic, count)| count.is_some() && pattern.matches(**topic));
        Some(there.map(|(topic, _)| *topic).collect())
    }

    /// Whether it is to be asked for, and not answered yet.
    pub fn is_awaited(&self) -> bool {
        self.requested || self.new_topics
    }

    /// Whether the back-off since the last answer is over (`timeToAllowUpdate`).
    pub fn allows_update(&self, now: Time) -> bool {
        self.not_before <= now
    }

    /// Wants these topics and no others.
    pub fn want_only(&mut self, topics: impl Iterator<Item = Topic>) {
        self.pattern = None;
        let former = std::mem::take(&mut self.topics);
        for topic in topics {
            let known = former.get(&topic).copied();
            self.new_topics |= known.is_none();
            self.topics.insert(topic, known.flatten());
        }
        let topics = &self.topics;
        self.partitions.retain(|partition| topics.contains_key(&partition.topic));
    }

    /// Asks for an update as soon as the back-off allows.
    pub fn request_update(&mut self) {
        self.requested = true;
    }

    /// A leader epoch was seen in an answer to something else: if it is newer, the leader known is out of date
    /// (`updateLastSeenEpochIfNewer`).
    pub fn saw_epoch(&mut self, partition: TopicPartition, epoch: LeaderEpoch) {
        if !self.rule.remembers_epochs() {
            return;
        }
        if let Some(known) = self.partitions.get_mut(partition)
            && known.seen.is_some_and(|seen| seen < epoch)
        {
            known.seen = Some(epoch);
            self.requested = true;
        }
    }

    /// The topics wanted, and how many partitions each has, as far as known.
    pub fn topics(&self) -> impl Iterator<Item = (Topic, Option<i32>)> {
        self.topics.iter().map(|(topic, count)| (*topic, *count))
    }

    /// The application commits an offset of this epoch. Says whether the leader counts as outdated because of that.
    pub fn commits_epoch(
        &mut self,
        partition: TopicPartition,
        epoch: LeaderEpoch,
        rule: UnconfirmedEpoch,
        env: &mut Env<'_>,
    ) -> bool {
        let Some(known) = self.partitions.get_mut(partition) else { return false };
        let doubts = env.decide(rule, |rule| rule.doubts(known.seen.is_some()));
        if doubts {
            known.seen = Some(epoch);
            self.requested = true;
        }
        doubts
    }

    /// A refusal names the leader (`updatePartitionLeadership`). Returns that leader if it is news.
    pub fn hear_of_leader(&mut self, partition: TopicPartition, named: CurrentLeader) -> Option<Leader> {
        self.node_of(named.leader?)?;
        let epoch = Some(named.epoch);
        let known = self.partitions.get_mut(partition).filter(|known| known.seen < epoch)?;
        *known = KnownPartition { leader: named.leader, epoch, seen: epoch, is_doubted: false };
        self.leader(partition)
    }

    /// The racks of the replicas of a partition.
    pub fn racks_of(&self, partition: TopicPartition) -> Vec<Option<Arc<str>>> {
        self.racks.get(&partition).cloned().unwrap_or_else(|| vec![None])
    }

    /// Whether the back-off after the next failed update is still below `retry.backoff.max.ms`.
    pub(super) fn back_off_is_growing(&self) -> bool {
        self.back_off.is_growing(self.failures)
    }

    /// Whether the last update has failed.
    pub fn has_failed(&self) -> bool {
        self.failures > 0
    }

    /// The id of a topic, if the last response had one.
    pub(crate) fn topic_id(&self, topic: Topic) -> Option<TopicId> {
        self.topic_ids.get(&topic).copied()
    }

    /// How many partitions a topic has, if that is known.
    pub fn partition_count(&self, topic: Topic) -> Option<i32> {
        self.topics.get(&topic).copied().flatten()
    }

    /// The leader of a partition, if there is one that is not known to be out of date and whose place is known.
    pub fn leader(&self, partition: TopicPartition) -> Option<Leader> {
        let known = self.partitions.get(partition)?;
        let broker = known.leader.filter(|_| known.seen == known.epoch)?;
        Some(Leader { broker, node: self.node_of(broker)?, epoch: known.epoch })
    }

    /// Whether it has passed over what it was told last of a partition, since it remembers a newer leader epoch.
    pub fn doubts(&self, partition: TopicPartition) -> bool {
        self.partitions.get(partition).is_some_and(|known| known.is_doubted)
    }

    /// Where a broker is, if it is alive as far as known.
    pub fn node_of(&self, broker: BrokerId) -> Option<NodeId> {
        let index = self.brokers.binary_search_by_key(&broker, |(id, _)| *id).ok()?;
        Some(self.brokers[index].1)
    }

    /// When the next update is due (`timeToNextUpdate`); never while nothing is wanted. A producer that has forgotten
    /// all its topics still refreshes the list of brokers.
    #[inline]
    pub fn due_at(&self) -> Time {
        if self.topics.is_empty()
            && self.pattern.is_none()
            && (self.idle_topics.is_none() || self.version == 0)
        {
            Time::NEVER
        } else if self.new_topics {
            Time::ZERO
        } else if self.requested {
            self.not_before
        } else {
            self.expires_at.max(self.not_before)
        }
    }

    /// The question to ask now.
    pub fn request(&mut self) -> MetadataRequest {
        self.new_topics = false;
        let named = || self.topics.keys().copied().collect();
        MetadataRequest { topics: self.pattern.is_none().then(named) }
    }

    /// The question went without an answer (`failedUpdate`).
    pub fn failed(&mut self, env: &mut Env<'_>) {
        self.not_before = env.now + self.back_off.wait(self.failures, env.entropy);
        self.failures += 1;
        self.new_topics = false;
        self.requested = true;
    }

    /// Takes an answer of this API version. Returns the leaders that are other than before, if anybody wants to know.
    pub fn update(&mut self, answer: MetadataResponse, version: i16, env: &mut Env<'_>) -> Vec<LeaderChange> {
        if answer.brokers.is_empty() {
            self.failed(env);
            return Vec::new();
        }
        self.failures = 0;
        self.not_before = env.now + self.back_off.wait(0, env.entropy);
        self.expires_at = env.now + self.max_age - std::mem::take(&mut self.ahead);
        self.requested = false;
        self.new_topics = self.overtaken.asks_again(self.new_topics);
        self.racks.clear();
        self.version += 1;
        self.nodes.clear();
        self.nodes.extend(answer.brokers.iter().map(|(_, node)| *node));
        self.brokers = answer.brokers;
        self.brokers.sort_unstable();
        self.forget_idle_topics(env);
        if let Some(pattern) = &self.pattern {
            self.topics.values_mut().for_each(|count| *count = None);
            let new = answer.topics.iter().map(|told| told.topic).filter(|topic| pattern.matches(*topic));
            new.for_each(|topic| *self.topics.entry(topic).or_insert(None) = None);
        }
        let mut changes = Vec::new();
        let mut misses = false;
        for topic in answer.topics {
            let Some(count) = self.topics.get_mut(&topic.topic) else { continue };
            let known_as = match topic.topic_id {
                Some(id) => self.topic_ids.insert(topic.topic, id),
                None => self.topic_ids.remove(&topic.topic),
            };
            let Ok(partitions) = topic.partitions else {
                misses = true;
                *count = None;
                self.forget_leaders(topic.topic);
                continue;
            };
            if self.rule.is_new_topic(known_as, topic.topic_id) {
                self.partitions.retain(|partition| partition.topic != topic.topic);
            }
            *count = partitions.iter().map(|partition| partition.partition + 1).max();
            for told in partitions {
                let partition = TopicPartition { topic: topic.topic, partition: told.partition };
                if !answer.racks.is_empty() {
                    let rack = |replica: &BrokerId| {
                        answer
                            .racks
                            .iter()
                            .find(|(broker, _)| broker == replica)
                            .map(|(_, rack)| rack.clone())
                    };
                    self.racks.insert(partition, told.replicas.iter().map(rack).collect());
                }
                let change = self.update_partition(partition, &told, version);
                changes.extend(change.filter(|_| env.notes_wanted));
            }
        }
        if self.pattern.is_some() {
            // A response about all topics does not list the deleted ones.
            let topics = &self.topics;
            let is_deleted = |topic: Topic| topics.get(&topic).is_none_or(Option::is_none);
            let deleted = self.partitions.iter_mut().filter(|(partition, _)| is_deleted(partition.topic));
            deleted.for_each(|(_, known)| known.leader = None);
        }
        if misses && self.awaits_topics {
            self.requested = true;
            self.not_before = env.now + self.back_off.wait(self.in_vain, env.entropy);
            self.in_vain += 1;
        } else {
            self.in_vain = 0;
        }
        changes
    }

    /// Takes what was told about one partition (`updateLatestMetadata`).
    fn update_partition(
        &mut self,
        partition: TopicPartition,
        told: &PartitionMetadata,
        version: i16,
    ) -> Option<LeaderChange> {
        let known = self.partitions.get(partition).copied();
        let seen = known.and_then(|known| known.seen);
        let Told::Believe(epoch) = self.rule.decide(seen, told.leader_epoch, version) else {
            self.partitions.get_mut(partition)?.is_doubted = true;
            return None;
        };
        self.partitions
            .insert(partition, KnownPartition { leader: told.leader, epoch, seen: epoch, is_doubted: false });
        let changed = known.is_none_or(|known| (known.leader, known.epoch) != (told.leader, epoch));
        changed.then_some((partition, told.leader, epoch))
    }

    /// A topic was told to be unknown or unavailable: it has no leaders, but the epochs seen are kept.
    fn forget_leaders(&mut self, topic: Topic) {
        let of_topic = self.partitions.iter_mut().filter(|(partition, _)| partition.topic == topic);
        of_topic.for_each(|(_, known)| known.leader = None);
    }
}
