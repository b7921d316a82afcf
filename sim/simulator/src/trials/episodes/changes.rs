//! The changes that make the state of a client or a node outdated, such as a new leader, incarnation or generation.
//!
//! Each change ends by itself or with its episode, so that a script may combine any of them.

use super::cast::{GUEST, PAIR, RIVALS, STRANGER, SUCCESSOR, WRITER, setting};
use super::past::Past;
use super::requests::{Change, Subject};
use super::script::Script;
use super::work::SHORT_DELIVERY;
use crate::language::grammar::step::Step;
use crate::trials::random_faults::fault::Fault;
use crate::trials::shape::{broker_role, node};
use crate::trials::steps::eviction;
use crate::trials::transforms::INSTANCES;
use kafka::ids::TopicPartition;
use kafka::messages::ApiKey;

/// Returns the changes of a subject, with their weights.
fn changes(subject: Subject) -> &'static [(Change, u32)] {
    use Change::*;
    match subject {
        Subject::Partition | Subject::Operation => &[
            (NewLeader, 10),
            (ReelectedLeader, 2),
            (LaggingFollower, 2),
            (FollowerRestart, 3),
            (BrokerRestart, 2),
            (BrokerFencing, 2),
            (CancelledReassignment, 2),
            (TornWrites, 5),
            (DamagedSegment, 6),
            (DamagedSnapshot, 2),
            (MovedReplica, 4),
            (FailedDirectory, 4),
            (RecreatedTopic, 2),
            (DeletedRecords, 2),
            (TopicSetting, 1),
            (BrokerSetting, 1),
            (NewController, 2),
            (ExpiredBatch, 2),
            (Seek, 1),
        ],
        Subject::Quorum => &[
            (NewController, 6),
            (ControllerRestart, 2),
            (NewVoters, 6),
            (NewControllerDisk, 4),
            (NewLeader, 2),
            (LaggingFollower, 1),
            (Feature, 1),
        ],
        Subject::Transaction => &[
            (NewTransactor, 5),
            (Work, 2),
            (TransactionTimeout, 3),
            (NewCoordinator, 4),
            (ReelectedCoordinator, 1),
            (NewLeader, 4),
            (Expiry, 2),
            (ExpiredBatch, 2),
            (FailedSend, 1),
            (Feature, 1),
            (RecreatedTopic, 1),
            (TornWrites, 1),
            (DeletedRecords, 1),
        ],
        Subject::Offsets => &[
            (NewGeneration, 4),
            (Eviction, 1),
            (NewCoordinator, 2),
            (NewTransactor, 1),
            (TransactionTimeout, 1),
            (Expiry, 1),
        ],
        Subject::Group => &[
            (NewGeneration, 5),
            (Rejoin, 2),
            (Eviction, 4),
            (MemberRestart, 3),
            (Successor, 3),
            (Stranger, 1),
            (NewSubscription, 3),
            (Seek, 1),
            (NewCoordinator, 4),
            (ReelectedCoordinator, 1),
            (NewLeader, 1),
            (AddedPartition, 1),
            (RecreatedTopic, 1),
        ],
        Subject::Transform => &[(Eviction, 3), (NewGeneration, 2), (NewCoordinator, 2)],
        Subject::Share => &[
            (NewGeneration, 2),
            (Eviction, 2),
            (MemberRestart, 2),
            (Stranger, 1),
            (ExpiredLocks, 4),
            (NewLeader, 4),
            (ReelectedLeader, 2),
            (NewCoordinator, 4),
            (AddedPartition, 1),
            (DeletedRecords, 1),
            (RecreatedTopic, 1),
        ],
    }
}

impl Script<'_> {
    /// Returns whether the plan has what a change needs.
    pub(super) fn allows(&self, change: Change) -> bool {
        use Change::*;
        let cast = self.cast;
        match change {
            // The step that deletes a checkpoint would find only that of one log directory.
            DamagedSegment => cast.cluster.brokers.0.0.iter().all(|(_, it)| it.get("log.dirs").is_none()),
            DamagedSnapshot | Unregistration => cast.permissions.adapts_plan,
            MovedReplica | FailedDirectory => cast.has_log_directories(),
            RecreatedTopic => cast.permissions.deletes_topics,
            AddedPartition => cast.permissions.adds_partitions,
            NewVoters => cast.permissions.changes_voters,
            NewControllerDisk => cast.permissions.replaced_controller.is_some(),
            MissedMetadata => {
                cast.controllers().len() > 1
                    && setting(cast.cluster, "metadata.max.retention.bytes").is_some()
            }
            ExpiredBatch => {
                cast.client_setting(WRITER, "delivery.timeout.ms") == Some(&SHORT_DELIVERY.to_string())
            }
            Expiry => self.expires_with_age(),
            Successor => cast.has_client(SUCCESSOR),
            Stranger => cast.permissions.adapts_plan && cast.has_client(STRANGER),
            NewSubscription => cast.shape.topics().0.len() > 1,
            _ => true,
        }
    }

    /// Chooses one of the changes that outdate the late request, or any change of its subject.
    pub(super) fn choose_change(&mut self, past: &Past, is_first: bool) -> Change {
        // Kafka cannot recognize a batch that is older than its producer's expired state.
        let fits = |change| self.allows(change) && (change != Change::Expiry || past.api != ApiKey::Produce);
        let specific: Vec<Change> = past.request.outdated_by.iter().copied().filter(|it| fits(*it)).collect();
        let general: Vec<(Change, u32)> =
            changes(past.subject).iter().copied().filter(|(it, _)| fits(*it)).collect();
        if specific.is_empty() || self.random.one_in(if is_first { 4 } else { 2 }) {
            self.random.weighed(&general)
        } else {
            self.random.of(&specific)
        }
    }

    pub(super) fn apply(&mut self, change: Change, past: &Past) {
        use Change::*;
        let broker = &broker_role(past.broker);
        match change {
            Work => self.work(past.subject),

            NewLeader => self.replace_leader(self.focus, past),
            Election => {
                self.elect_next_replica(self.focus);
                self.write();
            }
            ReelectedLeader => self.reelect_leader(self.focus),
            NewCoordinator => self.replace_leader(past.log, past),
            ReelectedCoordinator => self.reelect_leader(past.log),
            LaggingFollower => self.shrink_and_expand_isr(&broker_role(past.follower)),
            FollowerRestart => self.stop_and_start(past.follower),
            BrokerRestart => self.stop_and_start(past.broker),
            BrokerFencing => self.add(Step::Fence(broker.clone())),
            CancelledReassignment => self.cancel_reassignment(),

            TornWrites => self.tear_writes(past.broker),
            DamagedSegment => self.damage_segment(past.follower),
            DamagedSnapshot => self.damage_snapshot(past.broker),
            MovedReplica => self.move_replica(broker),
            FailedDirectory => self.fail_directory(broker),

            RecreatedTopic => self.recreate_topic(),
            AddedPartition => self.add_partition(),
            DeletedRecords => self.delete_records(),
            TopicSetting => self.change_topic_setting(),
            BrokerSetting => self.change_broker_setting(broker),
            Quota => self.change_quota(),
            Feature => self.change_feature(),
            Unregistration => self.unregister_broker(broker),

            NewController => self.change_controller(),
            ControllerRestart => self.inject(Fault::kill(&past.controller), &[20, 1_000]),
            NewVoters => self.change_voters(),
            NewControllerDisk => self.replace_controller_disk(),
            MissedMetadata => self.miss_metadata(&past.controller),

            WriterRestart => {
                self.restart_producer(WRITER);
                self.write();
            }
            ExpiredBatch => self.let_batch_expire(),
            FailedSend => self.fail_send(),
            TransactorRestart => self.start_transactor(RIVALS[0]),
            NewTransactor => self.replace_transactor(),
            WholeTransaction => self.whole_transaction(),
            EndedTransaction => self.end_transaction(),
            SentOffsets => self.send_offsets(),
            TransactionTimeout => self.time_out_transaction(),
            Expiry => self.expire_idle_state(),
            Seek if past.subject == Subject::Group => self.rewind_member(&past.member),
            Seek => self.seek_reader(),
            SeekBeyondEnd => self.seek_beyond_end(),

            NewGeneration => self.change_generation(past),
            Rejoin => self.leave_and_join(&past.member),
            Eviction => self.add(eviction(Some(node(&past.member)))),
            MemberRestart => self.restart_client(&past.member),
            Successor => self.replace_static_member(),
            Stranger => self.send_stranger(),
            NewSubscription => self.narrow_subscription(&past.member),
            ExpiredLocks => self.outlast_locks(),
        }
    }

    fn change_generation(&mut self, past: &Past) {
        match past.subject {
            Subject::Offsets => self.toggle_guest(PAIR[1]),
            // A guest would read the input without transforming it.
            Subject::Transform => {
                for (other, _) in INSTANCES.into_iter().filter(|(consumer, _)| *consumer != past.member) {
                    self.add(eviction(Some(node(other))));
                }
            }
            _ => self.toggle_guest(GUEST),
        }
    }

    /// Changes the leader of a partition, often while it has writes that it cannot commit. Some of those have timed
    /// out by then.
    fn replace_leader(&mut self, of: TopicPartition, past: &Past) {
        if self.random.one_in(2) {
            return self.change_leader(of);
        }
        let releases = self.stall_replication(of);
        for _ in 0..self.random.of(&[1, 1, 3]) {
            self.work(past.subject);
        }
        self.wait_one_of(&[20, 100, 100, 1_000, 6_000]);
        self.change_leader(of);
        self.wait_one_of(&[100, 600]);
        self.add_all(releases);
    }
}
