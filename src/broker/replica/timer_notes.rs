//! Reports events about the timer tasks of delayed Produce requests. A broker reports these events only if the
//! simulator has asked for them, because almost every request with `acks=all` has a timer task.

use super::purgatory::{Delayed, OperationId};
use super::replica_manager::ReplicaManager;
use crate::ids::TopicPartition;
use crate::node::Env;
use crate::note::{BrokerNote, Note};

impl ReplicaManager {
    /// Reports that a Produce request has entered the purgatory, with the buckets that its timer task will be in.
    #[inline]
    pub(super) fn note_timer_task_added(&self, id: OperationId, env: &mut Env<'_>) {
        if self.produces.reports_timer_tasks {
            let (task, now) = (id.task(), env.now);
            env.note(|| {
                let (deadline, buckets) = self.produces.timer().schedule_of(task);
                let buckets =
                    buckets.iter().map(|it| (it.wheel, it.index, it.expiration.since(now))).collect();
                let partitions = self.produces.get(id).watched().collect();
                let timeout = deadline.since(now);
                Note::Broker(BrokerNote::TimerTaskAdded { task, partitions, timeout, buckets })
            });
        }
    }

    /// Reports that a Produce request is about to complete before its timeout.
    #[inline]
    pub(super) fn note_timer_task_cancelled(&self, id: OperationId, env: &mut Env<'_>) {
        if self.produces.reports_timer_tasks {
            let partitions = || self.produces.get(id).watched().collect::<Vec<TopicPartition>>();
            env.note(|| {
                Note::Broker(BrokerNote::TimerTaskCancelled { task: id.task(), partitions: partitions() })
            });
        }
    }

    /// Reports that a Produce request has reached its timeout.
    pub(super) fn note_timer_task_expired(&self, produce: &impl Delayed, env: &mut Env<'_>) {
        if self.produces.reports_timer_tasks {
            env.note(|| {
                Note::Broker(BrokerNote::TimerTaskExpired { partitions: produce.watched().collect() })
            });
        }
    }
}
