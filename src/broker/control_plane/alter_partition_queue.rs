//! The queue of ISR changes that leaders send to the controller (`AlterIsrManager`, KIP-497).
//!
//! 1. A leader queues a change. A partition has at most one change in the queue, which stays until its response
//!    arrives.
//! 2. All queued changes are sent in one request. One request is in flight at a time.
//! 3. After a disconnect or NOT_CONTROLLER, the *same* request is resent to the current controller. The broker does not
//!    know whether the first attempt was applied.
//! 4. After any other top-level error, the queued changes are sent after 50 ms.
//! 5. A response removes the change that it responds to from the queue. In some releases (rule `isr-answer`) it removes
//!    whichever change of that partition is queued when the response arrives.
//! 6. The change of a deleted replica stays queued and is sent with its topic id. The response to it is ignored.
//!
//! Left out: 2.7 polls for changes to send every 50 ms. This queue sends immediately, as 2.8 does.

use crate::broker::replica::leader::IsrProposal;
use crate::collections::SortedMap;
use crate::error::ErrorCode;
use crate::ids::{BrokerEpoch, BrokerId, LeaderEpoch, TopicId, TopicPartition, ZkVersion};
use crate::messages::alter_partition::{
    AlterPartitionRequest, AlterPartitionResponse, AlteredPartition, IsrChange,
};
use crate::node::Disconnected;
use crate::rules::leader::isr_answer::IsrAnswer;
use crate::rules::quorum::isr_order::IsrOrder;
use crate::safety::ControllerCheck;
use crate::time::Micros;

/// A function that returns the broker epoch of each member of a partition's proposed ISR (KIP-903). For a follower,
/// this is the broker epoch that it sent in its last Fetch request.
pub type LivesOf<'a> = dyn Fn(TopicPartition, &[BrokerId]) -> Vec<Option<BrokerEpoch>> + 'a;

/// The backoff after a top-level error in an AlterPartition response.
pub const RETRY_BACKOFF: Micros = Micros::from_millis(50);

/// One broker's queue of ISR changes for the controller.
#[derive(Clone, Debug, Default)]
pub struct AlterPartitionQueue {
    queued: SortedMap<TopicPartition, QueuedChange>,
    in_flight: Option<InFlight>,
    backing_off: bool,
    count: u64,
}

/// An ISR change that is waiting for the controller's response.
#[derive(Clone, Debug)]
pub struct QueuedChange {
    /// The proposed ISR change.
    pub proposal: IsrProposal,
    leader_epoch: LeaderEpoch,
    zk_version: ZkVersion,
    number: u64,
    topic_id: Option<TopicId>,
    /// Whether the replica that proposed the change has been deleted.
    is_deleted: bool,
}

#[derive(Clone, Debug)]
struct InFlight {
    request: AlterPartitionRequest,
    changes: Vec<(TopicPartition, QueuedChange)>,
    /// Whether the AlterPartition request has been sent. A disconnect or NOT_CONTROLLER resets this to false, so that
    /// the request is sent again.
    sent: bool,
}

/// The controller's response to one ISR change: the partition, the proposed change, and the result.
pub type Answered = (TopicPartition, QueuedChange, Result<AlteredPartition, ErrorCode>);

impl AlterPartitionQueue {
    /// Returns whether this partition has an ISR change that is waiting for a response.
    pub fn has(&self, partition: TopicPartition) -> bool {
        self.queued.contains_key(&partition)
    }

    /// Queues an ISR change. Returns false if a partition with this name already has one queued, whatever its topic id.
    pub(in crate::broker) fn submit(
        &mut self,
        partition: TopicPartition,
        topic_id: Option<TopicId>,
        proposal: &IsrProposal,
        leader_epoch: LeaderEpoch,
        zk_version: ZkVersion,
    ) -> bool {
        if ControllerCheck::SecondIsrChange.decides(self.queued.contains_key(&partition)) {
            return false;
        }
        self.count += 1;
        let change = QueuedChange {
            proposal: proposal.clone(),
            leader_epoch,
            zk_version,
            number: self.count,
            topic_id,
            is_deleted: false,
        };
        self.queued.insert(partition, change);
        true
    }

    /// Handles a new leader and ISR that the controller has sent for a partition. Some Kafka releases then discard the
    /// partition's queued ISR change. `rule` says whether the simulated release does.
    pub fn on_leader_and_isr(&mut self, partition: TopicPartition, rule: IsrAnswer) {
        if rule.leader_and_isr_clears() {
            self.queued.remove(&partition);
        }
    }

    /// Marks the queued ISR changes of a replica as belonging to a deleted replica. The controller's response to those
    /// changes is then not applied to a new replica with the same name.
    pub(in crate::broker) fn on_replica_deleted(&mut self, partition: TopicPartition) {
        let sent = self.in_flight.iter_mut().flat_map(|in_flight| &mut in_flight.changes);
        let sent = sent.filter(|(of, _)| *of == partition).map(|(_, change)| change);
        sent.chain(self.queued.get_mut(&partition)).for_each(|change| change.is_deleted = true);
    }

    /// Returns the next AlterPartition request for the controller, if one should be sent now. `lives` is a function
    /// that looks up the broker epoch of each ISR member.
    #[inline]
    pub fn take_request(
        &mut self,
        broker: BrokerId,
        epoch: BrokerEpoch,
        order: IsrOrder,
        lives: &LivesOf<'_>,
    ) -> Option<AlterPartitionRequest> {
        if let Some(in_flight) = &mut self.in_flight {
            let again = !std::mem::replace(&mut in_flight.sent, true);
            return again.then(|| in_flight.request.clone());
        }
        if self.queued.is_empty() || self.backing_off {
            return None;
        }
        let changes: Vec<_> = self.queued.iter().map(|(tp, change)| (*tp, change.clone())).collect();
        let partitions = changes.iter().map(|(tp, change)| {
            let mut new_isr = change.proposal.to.clone();
            order.arrange(&mut new_isr);
            IsrChange {
                partition: *tp,
                topic_id: change.topic_id,
                leader_epoch: change.leader_epoch,
                lives: lives(*tp, &new_isr),
                new_isr,
                zk_version: change.zk_version,
            }
        });
        let request = AlterPartitionRequest { broker, broker_epoch: epoch, partitions: partitions.collect() };
        self.in_flight = Some(InFlight { request: request.clone(), changes, sent: true });
        Some(request)
    }

    /// Handles the response or disconnect for the AlterPartition request in flight. Returns the completed ISR changes,
    /// and whether to back off before the next request.
    pub fn on_answer(
        &mut self,
        answer: Result<AlterPartitionResponse, Disconnected>,
        rule: IsrAnswer,
    ) -> (Vec<Answered>, bool) {
        let Some(mut in_flight) = self.in_flight.take() else { return (Vec::new(), false) };
        match answer {
            Err(Disconnected) | Ok(AlterPartitionResponse { error: Some(ErrorCode::NOT_CONTROLLER), .. }) => {
                in_flight.sent = false;
                self.in_flight = Some(in_flight);
                (Vec::new(), false)
            }
            Ok(AlterPartitionResponse { error: Some(_), .. }) => {
                self.backing_off = true;
                (Vec::new(), true)
            }
            Ok(AlterPartitionResponse { error: None, partitions }) => {
                let mut answered = Vec::new();
                for (tp, change) in in_flight.changes {
                    // An ISR change that is missing from the AlterPartition response stays queued and is resent.
                    let Some((_, result)) = partitions.iter().find(|(answered, _)| *answered == tp) else {
                        continue;
                    };
                    let is_own = self.queued.get(&tp).is_some_and(|queued| queued.number == change.number);
                    if rule.answer_clears(is_own) {
                        self.queued.remove(&tp);
                    }
                    if !ControllerCheck::IsrResponseForDeletedReplica.decides(change.is_deleted) {
                        answered.push((tp, change, result.clone()));
                    }
                }
                (answered, false)
            }
        }
    }

    /// Ends the retry backoff, so that the queued ISR changes can be sent again.
    pub fn on_retry(&mut self) {
        self.backing_off = false;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RULE: IsrAnswer = IsrAnswer::ClearsItsOwnRequest;

    fn t0() -> TopicPartition {
        TopicPartition::new("t", 0)
    }

    fn take(queue: &mut AlterPartitionQueue) -> Option<Vec<BrokerId>> {
        let request =
            queue.take_request(BrokerId(1), BrokerEpoch(7), IsrOrder::NewestLast, &|_, _| Vec::new())?;
        Some(request.partitions[0].new_isr.clone())
    }

    fn submit(queue: &mut AlterPartitionQueue, epoch: i32, follower: i32) -> bool {
        let proposal = IsrProposal::expand(&[BrokerId(1)], BrokerId(follower));
        queue.submit(t0(), None, &proposal, LeaderEpoch(epoch), ZkVersion(3))
    }

    fn answer(error: Option<ErrorCode>) -> Result<AlterPartitionResponse, Disconnected> {
        Ok(AlterPartitionResponse { error, partitions: vec![(t0(), Err(ErrorCode::FENCED_LEADER_EPOCH))] })
    }

    #[test]
    fn the_same_request_is_resent_after_a_disconnect() {
        let mut queue = AlterPartitionQueue::default();
        assert!(submit(&mut queue, 1, 2));
        assert!(!submit(&mut queue, 1, 3), "one change per partition");
        assert_eq!(take(&mut queue), Some(vec![BrokerId(1), BrokerId(2)]));
        assert_eq!(take(&mut queue), None, "one request at a time");
        for lost in [Err(Disconnected), answer(Some(ErrorCode::NOT_CONTROLLER))] {
            assert!(queue.on_answer(lost, RULE).0.is_empty());
            assert_eq!(take(&mut queue), Some(vec![BrokerId(1), BrokerId(2)]));
        }
        let (answered, _) = queue.on_answer(answer(None), RULE);
        assert_eq!((answered.len(), take(&mut queue)), (1, None));
    }

    #[test]
    fn a_top_level_error_causes_a_backoff() {
        let mut queue = AlterPartitionQueue::default();
        submit(&mut queue, 1, 2);
        take(&mut queue);
        let (answered, back_off) = queue.on_answer(answer(Some(ErrorCode::STALE_BROKER_EPOCH)), RULE);
        assert!(answered.is_empty() && back_off && take(&mut queue).is_none());
        queue.on_retry();
        assert!(take(&mut queue).is_some());
    }

    #[test]
    fn a_response_after_a_leader_and_isr_may_drop_a_newer_change() {
        for (rule, accepted_meanwhile, sent_afterwards) in [
            (IsrAnswer::ClearsWhateverIsPending, true, false),
            (IsrAnswer::ClearsItsOwnRequest, false, false),
        ] {
            let mut queue = AlterPartitionQueue::default();
            submit(&mut queue, 1, 2);
            take(&mut queue);
            queue.on_leader_and_isr(t0(), rule);
            assert_eq!(submit(&mut queue, 2, 3), accepted_meanwhile, "{rule}");
            queue.on_answer(answer(None), rule);
            assert_eq!(
                take(&mut queue).is_some(),
                sent_afterwards,
                "{rule}: KAFKA-12686 drops the new change"
            );
            assert!(submit(&mut queue, 2, 3), "{rule}");
        }
    }
}
