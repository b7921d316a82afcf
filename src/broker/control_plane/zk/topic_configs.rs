//! Reads topic configs from ZooKeeper (`DynamicConfigManager`, `ZkNodeChangeNotificationListener`, `LogManager`).
//!
//! 1. At start-up the broker reads all of `/config/topics`.
//! 2. It watches `/config/changes`. Each new notification there names a topic, whose config is then read again.
//! 3. Before it creates a log, it reads the topic's config, because a new topic causes no notification.
//! 4. A notification can also name another entity, such as a client with quotas. Notifications are never removed, so a
//!    broker that starts finds every such entity through them.
//!
//! Left out: removal of notifications after 15 minutes; validation of a topic's config against the
//! message format. An invalid config (which Kafka's tools refuse to write) is treated as empty.

use crate::broker::data_plane::ConfigRepository;
use crate::collections::{Collect, SortedMap, SortedSet};
use crate::common::znode::{self, CONFIG_CHANGES, TOPIC_CONFIGS, ZnodeData};
use crate::config::TopicConfig;
use crate::era::Era;
use crate::ids::Topic;
use crate::messages::zookeeper::{Op, OpResult, Path, WatchEvent, ZkError};
use crate::node::Env;
use crate::zookeeper::session::{Outcome, Session, SessionUser, Ticket};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The settings in a config znode, by name.
type EntityConfig = Arc<BTreeMap<String, String>>;

/// A broker's cache of the topic configs in ZooKeeper.
#[derive(Clone, Debug)]
pub struct TopicConfigs {
    era: Arc<Era>,
    defaults: TopicConfig,
    known: SortedMap<Topic, TopicConfig>,
    /// The sequence number of the newest config change notification that was processed.
    last_change: i64,
    pending_reads: SortedMap<Ticket, PendingRead>,
    /// The topics whose configs must still be read, in this ZooKeeper session or the next.
    wanted: BTreeSet<Topic>,
    /// The entities other than topics whose configs must still be read, such as `clients/<default>`.
    wanted_entities: BTreeSet<Arc<str>>,
    /// The configs of entities other than topics that the broker has read but not applied yet.
    pub(super) read_entities: Vec<(Arc<str>, EntityConfig)>,
    /// The dynamic broker settings that the broker has applied, by entity, such as `brokers/1`.
    pub(super) brokers: SortedMap<Arc<str>, EntityConfig>,
    /// Whether the broker has read the entities that existed when it started.
    pub(super) has_read_entities: bool,
}

#[derive(Clone, Debug)]
enum PendingRead {
    /// A ZooKeeper operation that lists the children of `/config/changes`.
    Changes,
    /// A ZooKeeper read of the config change notifications with these sequence numbers.
    Notifications(Vec<i64>),
    /// A read of these topics' configs. `announced` is true if a change notification caused the read.
    Topics { topics: Vec<Topic>, announced: bool },
    /// A read of the configs of these entities, which are not topics.
    Entities(Vec<Arc<str>>),
}

impl ConfigRepository for TopicConfigs {
    fn topic_config(&self, topic: Topic) -> &TopicConfig {
        self.get(topic).expect("the settings of a topic are read before its replicas get a role")
    }
}

/// A topic whose config has just been read from ZooKeeper.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct TopicRead {
    /// The topic whose config was read.
    pub topic: Topic,
    /// Whether the controller must be told that unclean leader election is enabled for this topic. True if the topic's
    /// own config enables it, and the broker read that config because of a config change notification.
    pub unclean_announced: bool,
}

impl TopicConfigs {
    /// Creates an empty cache. A topic without overrides gets `defaults`.
    pub fn new(era: &Arc<Era>, defaults: &TopicConfig) -> TopicConfigs {
        TopicConfigs {
            era: Arc::clone(era),
            defaults: defaults.clone(),
            known: SortedMap::new(),
            last_change: -1,
            pending_reads: SortedMap::new(),
            wanted: BTreeSet::new(),
            wanted_entities: BTreeSet::new(),
            read_entities: Vec::new(),
            brokers: SortedMap::new(),
            has_read_entities: false,
        }
    }

    /// Returns a topic's config, if it has been read.
    pub fn get(&self, topic: Topic) -> Option<&TopicConfig> {
        self.known.get(&topic)
    }

    /// Returns the broker's defaults for topics, including dynamic changes.
    pub(super) fn defaults(&self) -> &TopicConfig {
        &self.defaults
    }

    /// Replaces the broker's defaults for topics. If they change, the configs of all known topics are read again.
    pub(super) fn set_defaults(&mut self, defaults: TopicConfig, session: &mut Session, env: &mut Env<'_>) {
        if defaults != self.defaults {
            self.defaults = defaults;
            self.read(self.known.keys().copied().collect(), session, env);
        }
    }

    /// Removes a deleted topic from the cache, because a new topic of the same name may have a different config.
    pub fn forget(&mut self, topic: Topic) {
        self.known.remove(&topic);
    }

    /// Returns the operation that lists the topics under `/config/topics`. It is used at start-up.
    pub fn list_topics() -> Op {
        Op::GetChildren { path: TOPIC_CONFIGS.into(), watch: false }
    }

    /// Starts reading the configs of these topics from ZooKeeper.
    pub fn read(&mut self, topics: Vec<Topic>, session: &mut Session, env: &mut Env<'_>) {
        self.read_topics(topics, false, session, env);
    }

    fn read_topics(&mut self, topics: Vec<Topic>, announced: bool, session: &mut Session, env: &mut Env<'_>) {
        if topics.is_empty() {
            return;
        }
        self.wanted.extend(&topics);
        let ops = topics.iter().map(|topic| get(znode::topic_config_path(*topic))).collect();
        let ticket = session.submit(SessionUser::Broker, ops, env);
        self.pending_reads.insert(ticket, PendingRead::Topics { topics, announced });
    }

    /// Starts reading the configs of all entities in `wanted_entities`.
    fn read_wanted_entities(&mut self, session: &mut Session, env: &mut Env<'_>) {
        if self.wanted_entities.is_empty() {
            return;
        }
        let ops = self.wanted_entities.iter().map(|entity| get(format!("/config/{entity}").into())).collect();
        let ticket = session.submit(SessionUser::Broker, ops, env);
        self.pending_reads
            .insert(ticket, PendingRead::Entities(self.wanted_entities.iter().cloned().collect()));
    }

    /// Sets a watch on `/config/changes`, and processes the notifications that already exist.
    pub fn watch(&mut self, session: &mut Session, env: &mut Env<'_>) {
        let children = Op::GetChildren { path: CONFIG_CHANGES.into(), watch: true };
        let ticket = session.submit(SessionUser::Broker, vec![children], env);
        self.pending_reads.insert(ticket, PendingRead::Changes);
    }

    /// Handles a new session: sets the watch again, and repeats the reads that the old session did not complete.
    pub fn on_new_session(&mut self, session: &mut Session, env: &mut Env<'_>) {
        self.pending_reads.clear();
        self.watch(session, env);
        let wanted = std::mem::take(&mut self.wanted).into_iter().collect();
        self.read_topics(wanted, true, session, env);
        self.read_wanted_entities(session, env);
    }

    /// Handles a watch event if it is for `/config/changes`.
    pub fn on_watch(&mut self, event: &WatchEvent, session: &mut Session, env: &mut Env<'_>) {
        if &*event.path == CONFIG_CHANGES {
            self.watch(session, env);
        }
    }

    /// Returns whether `ticket` identifies one of this cache's pending ZooKeeper reads.
    pub fn awaits(&self, ticket: Ticket) -> bool {
        self.pending_reads.contains_key(&ticket)
    }

    /// Handles the result of a ZooKeeper read. Returns the topics whose configs were read.
    pub fn on_outcome(
        &mut self,
        ticket: Ticket,
        outcome: Outcome,
        session: &mut Session,
        env: &mut Env<'_>,
    ) -> Vec<TopicRead> {
        match self.pending_reads.remove(&ticket) {
            Some(PendingRead::Changes) => {
                if let Some(Ok(OpResult::Children(names))) = outcome.first() {
                    self.read_notifications(names, session, env);
                }
            }
            Some(PendingRead::Notifications(numbers)) => {
                let mut changed = SortedSet::new();
                for (number, result) in numbers.iter().zip(&outcome) {
                    // The ZooKeeper session has expired. The broker reads the remaining config change notifications in
                    // its next session.
                    if let Err(ZkError::SessionExpired) = result {
                        break;
                    }
                    self.last_change = self.last_change.max(*number);
                    if let Ok(OpResult::Data(ZnodeData::ConfigChange(entity), _)) = result {
                        match entity.strip_prefix("topics/") {
                            Some(topic) => changed.insert(Topic::new(topic)),
                            None => self.wanted_entities.insert(Arc::clone(entity)),
                        };
                    }
                }
                self.read_topics(changed.into_iter().collect(), true, session, env);
                self.read_wanted_entities(session, env);
            }
            Some(PendingRead::Entities(entities)) => {
                for (entity, result) in entities.into_iter().zip(outcome) {
                    let settings = match result {
                        Ok(OpResult::Data(ZnodeData::Config(settings), _)) => settings,
                        // The entity's config is read again in the next ZooKeeper session.
                        Err(ZkError::SessionExpired) => continue,
                        _ => Arc::default(),
                    };
                    self.wanted_entities.remove(&entity);
                    self.read_entities.push((entity, settings));
                }
            }
            Some(PendingRead::Topics { topics, announced }) => {
                return self.cache_configs(topics, announced, outcome, env);
            }
            None => {}
        }
        self.has_read_entities |=
            self.pending_reads.values().all(|read| matches!(read, PendingRead::Topics { .. }));
        Vec::new()
    }

    fn read_notifications(&mut self, names: &[String], session: &mut Session, env: &mut Env<'_>) {
        let numbered = names.iter().filter_map(|name| {
            let number: i64 = name.strip_prefix("config_change_")?.parse().ok()?;
            (number > self.last_change).then_some((number, name))
        });
        let newer: SortedMap<i64, &String> = numbered.collect_map();
        if newer.is_empty() {
            return;
        }
        let ops = newer.values().map(|name| get(format!("{CONFIG_CHANGES}/{name}").into())).collect();
        let ticket = session.submit(SessionUser::Broker, ops, env);
        self.pending_reads.insert(ticket, PendingRead::Notifications(newer.into_keys().collect()));
    }

    fn cache_configs(
        &mut self,
        topics: Vec<Topic>,
        announced: bool,
        outcome: Outcome,
        env: &mut Env<'_>,
    ) -> Vec<TopicRead> {
        let mut read = Vec::with_capacity(topics.len());
        for (topic, result) in topics.into_iter().zip(outcome) {
            let settings: Vec<(String, String)> = match result {
                Ok(OpResult::Data(ZnodeData::Config(settings), _)) => {
                    settings.iter().map(|(name, value)| (name.clone(), value.clone())).collect()
                }
                // The ZooKeeper session has expired. The topic's config is read again in the next session.
                Err(ZkError::SessionExpired) => continue,
                _ => Vec::new(),
            };
            let config = env.decide(self.era.rules.timestamp_limit, |rule| {
                self.defaults.for_topic(&self.era, rule, &settings)
            });
            let own = settings.iter().any(|(name, _)| name == "unclean.leader.election.enable");
            let unclean_announced = announced && own && config.unclean_leader_election;
            self.known.insert(topic, config);
            self.wanted.remove(&topic);
            read.push(TopicRead { topic, unclean_announced });
        }
        read
    }
}

fn get(path: Path) -> Op {
    Op::GetData { path, watch: false }
}

#[cfg(test)]
#[path = "topic_configs_tests.rs"]
mod tests;
