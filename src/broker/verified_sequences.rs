//! The lowest sequence number with which a producer has tried to start a transaction in a partition
//! (`VerificationStateEntry`, KAFKA-14920).
//!
//! A batch whose verification fails is retried, so a later batch of the same producer must not be appended before it.
//! The leader therefore rejects every batch with a higher sequence number, until it has appended a transactional batch
//! or a marker of that producer. As in Kafka, this also applies if the rejected batch is never retried, such as a late
//! batch of an earlier transaction. The producer must then abort.

use crate::broker::replica::partition::Partition;
use crate::collections::SortedMap;
use crate::ids::{LeaderEpoch, Offset, TopicPartition};
use crate::log::batch::BatchHeader;
use crate::node::Env;
use crate::rules::transaction::verified_sequence::VerifiedSequence;

/// A producer's attempts to start a transaction in a partition.
#[derive(Copy, Clone, Debug)]
struct Attempts {
    /// The newest producer epoch of the attempts.
    epoch: i16,
    /// The lowest sequence number in that epoch.
    lowest: i32,
    /// Whether the first attempt used `transaction.version` 2.
    has_own_epoch: bool,
    /// The leader epoch at the first attempt.
    leader_epoch: LeaderEpoch,
    /// The log end offset at the first attempt.
    log_end: Offset,
}

/// The attempts to start a transaction, by partition and producer id.
#[derive(Clone, Default, Debug)]
pub(super) struct VerifiedSequences(SortedMap<(TopicPartition, i64), Attempts>);

impl VerifiedSequences {
    /// Records a batch whose verification starts. `has_own_epoch` is true with `transaction.version` 2.
    pub fn on_verification(&mut self, replica: &Partition, batch: &BatchHeader, has_own_epoch: bool) {
        let (epoch, lowest) = (batch.producer_epoch, batch.base_sequence);
        if replica.log.producers().known().get(&batch.producer_id).is_some_and(|known| epoch < known.epoch) {
            return;
        }
        let (leader_epoch, log_end) = (replica.leader_epoch, replica.log.end_offset());
        let first = Attempts { epoch, lowest, has_own_epoch, leader_epoch, log_end };
        let mut attempts = self.current(replica, batch.producer_id).unwrap_or(first);
        if epoch > attempts.epoch || epoch == attempts.epoch && lowest < attempts.lowest {
            (attempts.epoch, attempts.lowest) = (epoch, lowest);
        }
        self.0.insert((replica.tp, batch.producer_id), attempts);
    }

    /// Forgets a producer's attempts in a partition, because a marker has ended its transaction.
    pub fn on_marker(&mut self, partition: TopicPartition, producer_id: i64) {
        self.0.remove(&(partition, producer_id));
    }

    /// Forgets the attempts in a deleted replica.
    pub fn on_replica_deleted(&mut self, partition: TopicPartition) {
        self.0.retain(|(of, _), _| *of != partition);
    }

    /// Returns whether the leader must reject a batch with OUT_OF_ORDER_SEQUENCE_NUMBER because of earlier attempts. A
    /// duplicate, or a batch with a stale epoch, is left to the log, which checks for those first.
    pub fn refuses(
        &self,
        replica: &Partition,
        batch: &BatchHeader,
        rule: VerifiedSequence,
        env: &mut Env<'_>,
    ) -> bool {
        let Some(attempts) = self.current(replica, batch.producer_id) else { return false };
        let known = replica.log.producers().known().get(&batch.producer_id);
        if known.is_some_and(|known| batch.producer_epoch < known.epoch || known.original_of(batch).is_some())
        {
            return false;
        }
        let has_own_epoch = attempts.has_own_epoch && known.is_none();
        !env.decide(rule, |rule| rule.accepts(batch.base_sequence, attempts.lowest, has_own_epoch))
    }

    /// Returns a producer's attempts, unless its transaction has started since. After a change of the leader epoch, the
    /// replica may have replicated a whole transaction, so the attempts of a known producer no longer count either.
    fn current(&self, replica: &Partition, producer_id: i64) -> Option<Attempts> {
        let attempts = *self.0.get(&(replica.tp, producer_id))?;
        let Some(known) = replica.log.producers().known().get(&producer_id) else { return Some(attempts) };
        let has_appended = known.batches.back().is_some_and(|last| last.last_offset >= attempts.log_end);
        let has_started = has_appended && known.transaction.is_some();
        (!has_started && replica.leader_epoch == attempts.leader_epoch).then_some(attempts)
    }
}
