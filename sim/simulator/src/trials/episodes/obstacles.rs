//! Obstacles keep work from finishing, so that changes and late requests meet states that otherwise last milliseconds.

use super::past::Past;
use super::requests::Subject;
use super::script::{Script, eventually};
use crate::language::grammar::step::{Messages, Step};
use crate::language::grammar::words::Role;
use crate::trials::random_faults::fault::Fault;
use crate::trials::shape::broker_role;
use crate::trials::steps::{processing, requests_of, subscription, topic_setting};
use kafka::group::OFFSETS_TOPIC;
use kafka::messages::ApiKey;

/// A `max.message.bytes` below the size of every batch.
const NO_BATCH: u64 = 64;

#[derive(Copy, Clone)]
enum Obstacle {
    /// The leader or the coordinator cannot commit.
    StalledReplication,
    /// Its ISR is also below `min.insync.replicas`.
    TooFewReplicas,
    /// A follower is down, so it finds the changes when it starts.
    AbsentFollower,
    /// The coordinator cannot append.
    RefusedWrites,
    /// The partition's leader learns of each change late.
    LaggingMetadata,
    /// The quorum can elect a leader, which some or all voters cannot fetch from.
    StalledQuorum,
    /// The active controller reaches only the brokers.
    IsolatedController,
    /// All requests or responses of one of the subject's APIs are held.
    HeldApi,
    /// A member has buffered records, because it processes slowly or has paused its partitions.
    SlowMember,
    PausedPartitions,
}

impl Script<'_> {
    /// Starts an obstacle. Returns the steps that end it.
    pub(super) fn obstruct(&mut self, past: &Past) -> Vec<Step> {
        use Obstacle::*;
        let is_quorum = u32::from(past.subject == Subject::Quorum && self.cast.controllers().len() > 1);
        let is_group = u32::from(past.subject == Subject::Group);
        // Nobody subscribes a share consumer again after the error that its heartbeat would get.
        let may_refuse = self.cast.permissions.refuses_writes
            && past.log != self.focus
            && (self.cast.share_members.is_empty() || past.log.topic.name() != OFFSETS_TOPIC);
        match self.random.weighed(&[
            (StalledReplication, 3),
            (TooFewReplicas, 2),
            (AbsentFollower, if past.log == self.focus { 3 } else { 1 }),
            (RefusedWrites, 5 * u32::from(may_refuse)),
            (LaggingMetadata, if past.log == self.focus { 5 } else { 2 }),
            (StalledQuorum, 20 * is_quorum),
            (IsolatedController, 12 * is_quorum),
            (HeldApi, 3),
            (SlowMember, 3 * is_group),
            (PausedPartitions, is_group),
        ]) {
            StalledReplication => self.stall_replication(past.log),
            TooFewReplicas => {
                let releases = self.stall_replication(past.log);
                self.fence_followers(past.log);
                releases
            }
            AbsentFollower => self.start(Fault::kill_and_fence(&broker_role(past.follower))),
            RefusedWrites => self.refuse_writes(past),
            LaggingMetadata => self.delay_metadata(),
            StalledQuorum if self.random.one_in(3) => self.stall_voters(vec![past.controller.clone()]),
            StalledQuorum => self.stall_voters(self.cast.controllers()),
            IsolatedController => self.isolate_controller(),
            HeldApi => {
                let api = self.random.of(&past.subject.requests()).api;
                let response = self.random.one_in(2);
                self.hold(Messages { response, ..requests_of(api, None) })
            }
            SlowMember => {
                self.start(Fault::slow_member(&past.member, 200));
                self.write_everywhere();
                vec![processing(&past.member, 1)]
            }
            PausedPartitions => {
                self.start(Fault::pause_partitions(&past.member, self.cast.shape.all_partitions()))
            }
        }
    }

    fn delay_metadata(&mut self) -> Vec<Step> {
        let fetches = requests_of(ApiKey::Fetch, Some(Role::Leader(self.focus)));
        let responses = Messages { to: Some(Role::Controller), response: true, ..fetches };
        if self.random.one_in(2) {
            return self.hold(responses);
        }
        // The delay is below `controller.quorum.request.timeout.ms`, so the broker still makes progress.
        self.intercept(responses, |messages| Fault::delay(messages, 1_400))
    }

    /// Lowers the `max.message.bytes` of an internal topic, between two writes of the open transaction if there is one.
    fn refuse_writes(&mut self, past: &Past) -> Vec<Step> {
        let log = past.log;
        let limit = |bytes| topic_setting(log, "max.message.bytes", bytes);
        if past.subject == Subject::Transaction {
            self.write_in_transaction();
            self.wait(300);
        }
        let markers = self.hold(requests_of(ApiKey::WriteTxnMarkers, None));
        self.end_transaction();
        self.wait(200);
        self.operate(limit(Some(NO_BATCH)));
        self.wait(200);
        self.add_all(markers);
        self.wait(100);
        self.work(past.subject);
        // A transaction coordinator does not repeat such a write until it loads its log again.
        self.repairs.push(Step::Fence(Role::Leader(log)));
        // The error ends the applications of members.
        for (member, topics) in &self.cast.shape.members {
            self.repairs.push(subscription(member, topics.clone()));
        }
        vec![eventually(vec![limit(None)])]
    }
}
