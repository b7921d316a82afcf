//! The transactions of external clients, as their requests and responses show them.
//!
//! A transaction begins with a producer's first transactional batch or offset commit after an EndTxn request. It has
//! the batches that were acknowledged before the next EndTxn request. Its outcome is known only if that request
//! succeeds, and if the producer has not asked for the opposite outcome too.

use super::calls::Transactions;
use super::of_clients::{ExternalTransactions, Observed, TransactionKey};
use super::transaction::{Begun, End, Transaction};
use kafka::collections::{Collect, SortedSet};
use kafka::command::SendId;
use kafka::ids::{NodeId, Offset, ProducerIdAndEpoch, TopicPartition};
use std::sync::Arc;

impl Transactions {
    /// Returns the open transaction of an external producer, and begins one if there is none.
    pub(crate) fn open_external(&mut self, node: NodeId, producer: ProducerIdAndEpoch) -> TransactionKey {
        let external = &mut self.external;
        let is_open = |key: &&TransactionKey| external.all.get(key).is_some_and(|of| of.asked == [false; 2]);
        if let Some(key) = external.current.get(&producer).filter(is_open) {
            return *key;
        }
        self.now += 1;
        let transaction = Transaction { state: Begun::Yes, ..Transaction::new(node, self.now) };
        external
            .all
            .insert(self.now, Observed { transaction, asked: [false; 2], unconfirmed: SortedSet::new() });
        external.current.insert(producer, self.now);
        external.producer_ids.insert(producer.0);
        self.now
    }

    /// Adds an acknowledged batch to a transaction. Does nothing if the producer has already asked to end the
    /// transaction, because the batch may then have been appended after the transaction marker.
    pub(crate) fn add_external_batch(&mut self, key: TransactionKey, send: SendId) {
        if self.external.all.get(&key).is_some_and(|of| of.asked == [false; 2]) {
            self.external.of_send.insert(send, key);
        }
    }

    /// Stores that the producer of a batch sent it after `successor` had taken over its `transactional.id`.
    pub(crate) fn add_send_after_takeover(&mut self, send: SendId, successor: NodeId) {
        Arc::make_mut(&mut self.sends_after_takeover).insert(send, successor);
    }

    /// Stores an offset of a TxnOffsetCommit request.
    pub(crate) fn on_external_offset(
        &mut self,
        key: TransactionKey,
        of: (Arc<str>, TopicPartition),
        offset: Offset,
    ) {
        let Some(observed) = self.external.all.get_mut(&key) else { return };
        observed.unconfirmed.insert(of.clone());
        observed.transaction.offsets.insert(of.clone(), offset);
        self.external.with_offset.entry(of).or_default().insert(key);
    }

    /// Stores that the group coordinator has accepted an offset of a TxnOffsetCommit request.
    pub(crate) fn confirm_external_offset(&mut self, key: TransactionKey, of: &(Arc<str>, TopicPartition)) {
        if let Some(observed) = self.external.all.get_mut(&key) {
            observed.unconfirmed.remove(of);
        }
    }

    /// Handles an EndTxn request. Returns the transaction that it ends, unless that transaction is empty.
    pub(crate) fn on_end_request(
        &mut self,
        producer: ProducerIdAndEpoch,
        commits: bool,
    ) -> Option<TransactionKey> {
        let external = &mut self.external;
        let key = *external.current.get(&producer)?;
        let observed = external.all.get_mut(&key)?;
        observed.asked[usize::from(commits)] = true;
        observed.transaction.end =
            if observed.asked == [false, true] { End::Committing } else { End::Unknown };
        if commits {
            external.unjudged_groups.extend(observed.unconfirmed.iter().map(|(group, _)| Arc::clone(group)));
        }
        Some(key)
    }

    /// Handles a successful EndTxn response. Returns the outcome of the transaction, if it has just become known.
    pub(crate) fn on_end_response(
        &mut self,
        producer: ProducerIdAndEpoch,
        key: TransactionKey,
    ) -> Option<End> {
        self.now += 1;
        let external = &mut self.external;
        if external.current.get(&producer) == Some(&key) {
            external.current.remove(&producer);
        }
        let observed = external.all.get_mut(&key).filter(|of| of.transaction.ended.is_none())?;
        let end = match observed.asked {
            [false, true] => End::Committed,
            [true, false] => End::Aborted,
            _ => return None,
        };
        (observed.transaction.end, observed.transaction.ended) = (end, Some(self.now));
        if end == End::Committed && !observed.transaction.offsets.is_empty() {
            let (later, all) = (observed.transaction.clone(), &mut external.all);
            for of in later.offsets.keys() {
                external.with_offset.entry(of.clone()).or_default().retain(|key| {
                    let Some(Observed { transaction: earlier, .. }) = all.get_mut(key) else { return false };
                    let is_replaced = earlier.is_before(&later);
                    if is_replaced {
                        earlier.offsets.remove(of);
                    }
                    !is_replaced
                });
            }
        }
        Some(end)
    }

    /// Stores that a client commits or deletes offsets of `group` outside a transaction.
    pub(crate) fn on_plain_offsets(&mut self, group: &Arc<str>) {
        self.external.unjudged_groups.insert(Arc::clone(group));
    }

    /// Returns whether external clients have changed the committed offsets of `group` only in transactions that the
    /// checkers know.
    pub(crate) fn explains_offsets_of(&self, group: &str) -> bool {
        !self.external.unjudged_groups.contains(group)
    }

    /// Returns the transactions that may have set a group's committed offset, of simulated and external producers.
    pub(crate) fn with_offsets(&self) -> impl Iterator<Item = &Transaction> {
        let keys: SortedSet<&TransactionKey> = self.external.with_offset.values().flatten().collect_set();
        let external = keys.into_iter().filter_map(|key| self.external.all.get(key));
        self.all().chain(external.map(|observed| &observed.transaction))
    }

    /// Returns whether an external client has used this producer id in a transaction.
    pub(crate) fn is_external_producer(&self, producer_id: i64) -> bool {
        self.external.producer_ids.contains(&producer_id)
    }

    /// Returns whether an external client has begun a transaction.
    pub(crate) fn has_external(&self) -> bool {
        self.external.is_used()
    }

    /// Forgets the batches `gone`, and the transactions that have ended and have neither batches nor offsets left.
    pub(crate) fn forget_external(&mut self, gone: impl Iterator<Item = SendId>) {
        let ExternalTransactions { all, current, of_send, with_offset, .. } = &mut self.external;
        gone.for_each(|send| _ = of_send.remove(&send));
        let needed: SortedSet<&TransactionKey> =
            of_send.values().chain(current.values()).chain(with_offset.values().flatten()).collect_set();
        all.retain(|key, _| needed.contains(key));
    }
}
