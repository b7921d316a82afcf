//! The controller of clusters without ZooKeeper (`QuorumController`, KIP-631).
//!
//! 1. Each member of the quorum has one, and takes in what is committed. That of the leader is active.
//! 2. A write is decided on what the active one has in memory, uncommitted changes included; its records are taken in at once
//!    and handed to the quorum as one batch; whoever asked is answered when they are committed.
//! 3. One that leads no more forgets what was not committed, and refuses whoever still waits.
//!
//! | file                  | what                                                                        |
//! |-----------------------|-----------------------------------------------------------------------------|
//! | `cluster_control`     | brokers: registration, heartbeats, fencing                                  |
//! | `replication_control` | topics and partitions: elections, ISRs                                      |
//! | `directories`         | in which log directory each replica is                                      |
//! | `topic_control`       | what operators want of topics                                               |
//! | `configuration_control` | settings of topics and brokers                                            |
//! | `feature_control`     | levels of features, and what a cluster begins with                          |
//! | `registration`        | which controllers there are, and what they support                          |
//! | [`partition_change`]  | one partition from one state to the next                                    |
//! | [`placement`]         | where replicas go                                                           |
//! | [`server`]            | the process of a member that is nothing else                                |
//!
//! Left out: quotas, policies, ACLs, directories that fail.

mod cluster_control;
mod configuration_control;
mod directories;
mod feature_control;
pub mod partition_change;
pub mod placement;
mod recent_changes;
mod registration;
mod replication_control;
pub mod server;
mod topic_control;

use crate::config::BrokerConfig;
use crate::era::Era;
use crate::error::KafkaError;
use crate::ids::{BrokerId, LeaderEpoch, NodeId, Offset, Topic};
use crate::log::batch::RecordBatch;
use crate::log::records::CONTROL;
use crate::messages::{ApiKey, Request, Response};
use crate::metadata::image::{BrokerRegistration, Change, MetadataImage};
use crate::metadata::records::{MetadataRecord, NoOpRecord};
use crate::metadata::snapshot::SnapshotGenerator;
use crate::node::{Env, ReplyTo};
use crate::note::{Note, QuorumNote};
use crate::raft::client::{RaftClient, RaftEvent};
/// What releases decide differently; a controller asks for some of it.
pub use crate::rules::Rules as ControllerRules;
use crate::rules::quorum::oversized_change::{MAX_RECORDS, OversizedChange};
use crate::time::{Micros, Time, Timers};
use cluster_control::Contacts;
use feature_control::first_records;
use recent_changes::RecentChanges;
use registration::Registration;
use replication_control::MAX_ELECTIONS;
use std::collections::VecDeque;
use std::sync::Arc;

/// How soon elections go on where one batch was not enough for them.
const NEXT_ELECTIONS: Micros = Micros::from_millis(10);

/// Periodic work of the active controller.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Task {
    FenceStaleBrokers,
    WriteNoOp,
    ElectPreferred,
    ElectUnclean,
}

/// An answer that waits for a commit.
#[derive(Clone, Debug)]
struct Waiting {
    /// The offset that must be committed.
    until: Offset,
    reply_to: ReplyTo,
    response: Response,
}

/// One member's controller.
#[derive(Clone, Debug)]
pub struct QuorumController {
    own: BrokerId,
    era: Arc<Era>,
    config: Arc<BrokerConfig>,
    committed: MetadataImage,
    committed_to: Offset,
    /// Up to where it last said something new.
    changed_at: Offset,
    recent_changes: RecentChanges,
    snapshots: SnapshotGenerator,
    /// What was committed and not looked at by them.
    read_bytes: u64,
    /// The epoch in which it is active.
    active: Option<LeaderEpoch>,
    /// While it is active: with all that was written, committed or not.
    state: MetadataImage,
    written_to: Offset,
    contacts: Contacts,
    waiting: VecDeque<Waiting>,
    tasks: Timers<Task>,
    registration: Registration,
    /// Deleted topics with which new names still collide (rule `deleted-name`).
    deleted_names: Vec<Topic>,
}

/// What is decided: records to write, and what to answer once they are committed.
struct Decision {
    records: Vec<MetadataRecord>,
    response: Response,
}

impl QuorumController {
    /// Of a process that has not started.
    pub fn new(own: BrokerId, config: &Arc<BrokerConfig>, era: &Arc<Era>) -> QuorumController {
        QuorumController {
            own,
            era: Arc::clone(era),
            config: Arc::clone(config),
            committed: MetadataImage::default(),
            committed_to: Offset::NONE,
            changed_at: Offset::NONE,
            recent_changes: RecentChanges::default(),
            snapshots: SnapshotGenerator::new(config),
            read_bytes: 0,
            active: None,
            state: MetadataImage::default(),
            written_to: Offset::NONE,
            contacts: Contacts::default(),
            waiting: VecDeque::new(),
            tasks: Timers::default(),
            registration: Registration::default(),
            deleted_names: Vec::new(),
        }
    }

    /// The cluster as it is committed, as far as this member knows.
    pub fn committed(&self) -> &MetadataImage {
        &self.committed
    }

    /// The last offset of what it knows to be committed.
    pub fn committed_to(&self) -> Offset {
        self.committed_to
    }

    /// The last offset of what it has taken in: while it is active, uncommitted changes too.
    pub fn applied_to(&self) -> Offset {
        if self.active.is_some() { self.written_to } else { self.committed_to }
    }

    /// The offset up to which that last changed: who has the same here has read the same.
    pub fn changed_at(&self) -> Offset {
        self.changed_at
    }

    /// What the records committed after this offset have changed, and perhaps some earlier changes. `None` if that is not known:
    /// only the changes of the latest point in time are kept.
    pub fn committed_changes_since(&self, offset: Offset) -> Option<&[Change]> {
        self.recent_changes.since(offset)
    }

    /// The epoch in which it is active, if it is.
    pub fn active_epoch(&self) -> Option<LeaderEpoch> {
        self.active
    }

    /// When it next wants to be woken.
    pub fn deadline(&self) -> Option<Time> {
        self.tasks.deadline()
    }

    /// The quorum has something to tell. A failure is its owner's affair.
    pub fn on_event(&mut self, event: &RaftEvent, raft: &mut RaftClient, env: &mut Env<'_>) {
        match event {
            RaftEvent::Committed(batch) => self.on_committed(batch, env),
            RaftEvent::Snapshot { last, batches } => {
                self.committed = image_of(batches);
                self.deleted_names.clear();
                self.recent_changes.forget(env.now);
                self.see_registration();
                (self.committed_to, self.changed_at) = (*last, *last);
                self.snapshots.on_loaded(env.now);
            }
            RaftEvent::Leader { leader, epoch } if *leader == Some(self.own) => {
                self.activate(*epoch, raft, env)
            }
            RaftEvent::Leader { .. } => self.renounce(env),
            RaftEvent::Failed(_) => {}
        }
    }

    fn on_committed(&mut self, batch: &RecordBatch, env: &mut Env<'_>) {
        // Where the quorum has lost what was committed, a batch of the new history need not begin where the last one ended.
        assert!(batch.header.last_offset() > self.committed_to, "each batch is committed once, in order");
        self.recent_changes.begin_batch(self.committed_to, env.now);
        self.committed_to = batch.header.last_offset();
        for record in decode(batch) {
            let change = self.committed.replay(&record);
            if let Change::TopicRemoved(topic, _) = change
                && env.decide(self.era.rules.deleted_name, |rule| rule.stays(topic.name()))
            {
                self.deleted_names.push(topic);
            }
            if change != Change::Nothing {
                self.changed_at = self.committed_to;
            }
            self.recent_changes.add(&record, change);
            if matches!(record, MetadataRecord::RegisterController(_)) {
                self.see_registration();
            }
        }
        self.read_bytes += batch.size();
        while self.waiting.front().is_some_and(|waiting| waiting.until <= self.committed_to) {
            let Some(done) = self.waiting.pop_front() else { return };
            env.reply(done.reply_to, done.response);
        }
    }

    /// After all that was committed at once is taken in: registers, and writes the cluster down, if that is due.
    pub fn take_snapshot(&mut self, raft: &mut RaftClient, env: &mut Env<'_>) {
        let bytes = std::mem::take(&mut self.read_bytes);
        if bytes > 0 && self.snapshots.on_committed(bytes, env.now) {
            raft.create_snapshot(&self.committed.to_bytes(), env);
        }
        self.register(raft, env);
    }

    fn activate(&mut self, epoch: LeaderEpoch, raft: &mut RaftClient, env: &mut Env<'_>) {
        self.active = Some(epoch);
        if self.state.features.is_empty() || !self.era.rules.planted_in_quorum.keeps_its_memory() {
            self.state = self.committed.clone();
        }
        self.written_to = self.committed_to;
        self.contacts = Contacts::of(&self.state, self.era.rules.valid_session, env.now);
        env.note(|| Note::Quorum(QuorumNote::BecameController { epoch }));
        if self.state.features.is_empty() {
            let min_isr = self.config.topic_defaults.min_insync_replicas;
            self.write(first_records(self.era.release, &raft.config().features, min_isr), raft, env);
        }
        self.tasks = Timers::default();
        if self.config.metadata_max_idle_interval > Micros::ZERO {
            self.tasks.set(Task::WriteNoOp, env.now + self.config.metadata_max_idle_interval);
        }
        self.expect_elections(self.are_leaders_elsewhere(), self.are_leaders_missing(), env.now);
        self.look_for_stale_brokers(false, env.now);
    }

    /// It is active no more: what was not committed has never been.
    fn renounce(&mut self, env: &mut Env<'_>) {
        if self.active.take().is_some() {
            env.note(|| Note::Quorum(QuorumNote::Resigned));
            self.tasks = Timers::default();
            for Waiting { reply_to, response, .. } in std::mem::take(&mut self.waiting) {
                let request = response.api().expect("an answer to a request");
                env.reply(reply_to, request.not_controller());
            }
        }
    }

    /// Carries out a request. Replies, now or later.
    pub fn on_request(
        &mut self,
        reply_to: ReplyTo,
        request: Request,
        raft: &mut RaftClient,
        env: &mut Env<'_>,
    ) {
        let api = request.api();
        if api.newest_version(self.era.release).is_none() {
            return env.reply(reply_to, unsupported(api));
        }
        if self.active.is_none() {
            return env.reply(reply_to, api.not_controller());
        }
        if !self.is_enabled(api) {
            return env.reply(reply_to, unsupported(api));
        }
        // The number of partitions is checked before any is placed. A new topic takes one more record for itself.
        let is_oversized = match &request {
            Request::CreateTopics(request) => request.placement.partitions() >= MAX_RECORDS,
            Request::CreatePartitions(request) => self.adds_too_many(request),
            _ => false,
        };
        if is_oversized {
            return self.on_oversized(reply_to, api, raft, env);
        }
        let decision = match request {
            Request::ControllerRegistration(request) => {
                let answer = self.on_registration(request, raft, env);
                return env.reply(reply_to, answer.into());
            }
            Request::BrokerRegistration(request) => self.register_broker(&request, env),
            Request::BrokerHeartbeat(request) => self.process_heartbeat(&request, env),
            Request::AlterPartition(request) => self.alter_partition(&request),
            Request::AllocateProducerIds(request) => self.allocate_producer_ids(&request),
            Request::AssignReplicasToDirs(request) => self.assign_directories(&request),
            Request::CreateTopics(request) => self.create_topic(request, env),
            Request::DeleteTopics(request) => self.delete_topic(&request),
            Request::CreatePartitions(request) => self.create_partitions(request, env),
            Request::IncrementalAlterConfigs(request) => self.alter_configs(&request),
            Request::ElectLeaders(request) => self.elect_leaders(&request),
            Request::UpdateFeatures(request) => self.update_features(&request, raft, env),
            Request::AlterPartitionReassignments(request) => self.alter_reassignments(&request),
            Request::ListPartitionReassignments(_) => self.list_reassignments(),
            other => unreachable!("{:?} is not for a controller", other.api()),
        };
        if decision.records.len() > MAX_RECORDS && self.era.rules.oversized_change.bounds(api) {
            return self.on_oversized(reply_to, api, raft, env);
        }
        if !self.write(decision.records, raft, env) {
            return env.reply(reply_to, api.not_controller());
        }
        // Also what changes nothing is answered when all before it is committed.
        let until = self.written_to;
        if until <= self.committed_to || self.era.rules.planted_in_quorum.answers_at_once() {
            env.reply(reply_to, decision.response);
        } else {
            self.waiting.push_back(Waiting { until, reply_to, response: decision.response });
        }
    }

    /// Whether the cluster's `metadata.version` has the records that a request of this API writes.
    fn is_enabled(&self, api: ApiKey) -> bool {
        match api {
            ApiKey::ControllerRegistration => {
                self.state.metadata_version().is_controller_registration_supported()
            }
            ApiKey::AssignReplicasToDirs => self.state.metadata_version().is_directory_assignment_supported(),
            _ => true,
        }
    }

    /// A change has more records than a batch can have.
    fn on_oversized(&mut self, reply_to: ReplyTo, api: ApiKey, raft: &mut RaftClient, env: &mut Env<'_>) {
        let (error, message) = env.decide(self.era.rules.oversized_change, OversizedChange::refusal);
        env.reply(reply_to, api.refused(error, message));
        if self.era.rules.oversized_change.resigns() {
            raft.resign(env);
            self.renounce(env);
        }
    }

    /// Time has passed.
    pub fn on_wake(&mut self, raft: &mut RaftClient, env: &mut Env<'_>) {
        while let Some(task) = self.tasks.pop_due(env.now) {
            let records = match task {
                Task::WriteNoOp => {
                    self.tasks.set(task, env.now + self.config.metadata_max_idle_interval);
                    let can_be = self.state.metadata_version().is_no_op_record_supported();
                    if can_be { vec![NoOpRecord {}.into()] } else { Vec::new() }
                }
                Task::FenceStaleBrokers => self.fence_stale_brokers(env),
                Task::ElectPreferred => {
                    let elected = match self.config.auto_leader_rebalance {
                        true => self.elect_preferred_leaders(),
                        false => Vec::new(),
                    };
                    self.elect_again(task, elected.len(), env.now);
                    elected
                }
                Task::ElectUnclean => {
                    let elected = self.elect_unclean_leaders();
                    self.elect_again(task, elected.len(), env.now);
                    elected
                }
            };
            self.write(records, raft, env);
            if matches!(task, Task::ElectPreferred | Task::ElectUnclean) {
                self.expect_elections(self.are_leaders_elsewhere(), self.are_leaders_missing(), env.now);
            }
        }
    }

    /// After a full batch of elections the next one follows soon.
    fn elect_again(&mut self, task: Task, elected: usize, now: Time) {
        if elected == MAX_ELECTIONS {
            self.tasks.set(task, now + NEXT_ELECTIONS);
        }
    }

    /// Arms the periodic elections that are not, where their time runs now (rule `periodic-elections`): whether somebody leads who
    /// is not the first replica, and whether a partition has no leader.
    fn expect_elections(&mut self, elsewhere: bool, missing: bool, now: Time) {
        let rule = self.era.rules.periodic_elections;
        let preferred = (Task::ElectPreferred, self.config.leader_imbalance_check_interval);
        if self.tasks.get(preferred.0).is_none() && rule.counts(elsewhere) {
            self.tasks.set(preferred.0, now + preferred.1);
        }
        let unclean = (Task::ElectUnclean, self.config.unclean_leader_election_interval);
        if self.tasks.get(unclean.0).is_none() && rule.counts(missing) {
            self.tasks.set(unclean.0, now + unclean.1);
        }
    }

    /// The broker there is taken for dead, as if nobody had heard of it for a whole session.
    pub(crate) fn give_up(&mut self, node: NodeId, raft: &mut RaftClient, env: &mut Env<'_>) {
        let is_there = |(_, broker): &(&BrokerId, &BrokerRegistration)| broker.node == node && !broker.fenced;
        if let Some((broker, _)) = self.state.brokers.iter().find(is_there)
            && self.active.is_some()
        {
            let mut records = Vec::new();
            self.fence(*broker, &mut records);
            self.write(records, raft, env);
        }
    }

    /// Takes records in, and hands them to the quorum, in several batches if there are many. False if that is led by another by
    /// now: then nothing is decided.
    fn write(&mut self, records: Vec<MetadataRecord>, raft: &mut RaftClient, env: &mut Env<'_>) -> bool {
        records.chunks(MAX_RECORDS).all(|batch| self.write_batch(batch, raft, env))
    }

    fn write_batch(&mut self, records: &[MetadataRecord], raft: &mut RaftClient, env: &mut Env<'_>) -> bool {
        // Without any level the least one counts: the first records of a cluster are alike at all levels.
        let version = self.state.metadata_version();
        let values = records.iter().map(|record| record.encode(version.record_version(record))).collect();
        // Whoever is active without leading hears of it in this very step.
        let Ok(last) = raft.append(values, env) else { return false };
        // Only what has changed is looked at: a large cluster changes one partition at a time.
        let (mut moves_leaders, mut elsewhere, mut missing) = (false, false, false);
        for (at, record) in ((self.written_to + 1).0..).zip(records) {
            let change = self.state.replay(record);
            if let Change::Partition(partition) = &change {
                let state = self.state.partition(*partition);
                moves_leaders = true;
                elsewhere |= state.is_some_and(|state| !state.has_preferred_leader());
                missing |= state.is_some_and(|state| !state.has_leader());
            }
            if env.notes_wanted
                && let Some(note) = QuorumNote::of(record, &change, &self.state, Offset(at))
            {
                env.note(|| Note::Quorum(note));
            }
        }
        self.written_to = last;
        if moves_leaders {
            self.expect_elections(elsewhere, missing, env.now);
        }
        true
    }
}

/// The records of a batch; none if the quorum itself has written it.
pub fn decode(batch: &RecordBatch) -> Vec<MetadataRecord> {
    if batch.header.attributes & CONTROL != 0 {
        return Vec::new();
    }
    let value = |record: Result<crate::log::records::Record, _>| {
        let value = record.ok()?.value?;
        MetadataRecord::decode(&value).ok()
    };
    batch.records().filter_map(value).map(|(record, _)| record).collect()
}

/// The cluster that a snapshot describes.
pub(crate) fn image_of(snapshot: &[RecordBatch]) -> MetadataImage {
    let mut image = MetadataImage::default();
    for record in snapshot.iter().flat_map(decode) {
        image.replay(&record);
    }
    image
}

/// The answer to a request of an API that the controller's release, or the cluster's `metadata.version`, does not have.
fn unsupported(api: ApiKey) -> Response {
    api.refused(KafkaError::UnsupportedVersion, &format!("The node does not support {}", api.name()))
}
