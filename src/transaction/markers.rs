//! Tells partitions how a transaction has ended (`TransactionMarkerChannelManager`).
//!
//! 1. For each partition of the transaction a marker waits until its leader is known. Brokers are sent all markers that wait for them,
//!    one request at a time.
//! 2. A partition that does not exist any more needs none. What a leader cannot write now is sent again, to whoever leads by then.
//!    A lost request is, too: the first copy may still arrive.
//! 3. A leader that knows of a newer producer, or coordinator, is right: the transaction stays as it is until its coordinator moves.
//! 4. When all partitions have theirs, the transaction is complete.

use crate::error::KafkaError;
use crate::ids::{NodeId, ProducerIdAndEpoch, TopicPartition};
use crate::messages::write_txn_markers::{TxnMarker, WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use crate::rules::marker_answer::MarkerAnswer;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Who leads a partition, as far as a coordinator knows.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Leads {
    /// The broker there.
    At(NodeId),
    /// Nobody at present.
    Nobody,
    /// There is no such partition.
    Gone,
}

/// The end of a transaction, as its partitions are told.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EndOfTransaction {
    /// Whose.
    pub producer: ProducerIdAndEpoch,
    /// Whether it is committed.
    pub committed: bool,
    /// In which epoch its coordinator has decided it.
    pub coordinator_epoch: i32,
    /// The `transaction.version` of the transaction.
    pub transaction_version: i16,
}

/// A transaction of which some partitions do not know yet that it has ended.
#[derive(Clone, Debug)]
struct Telling {
    end: EndOfTransaction,
    /// Partitions that have not acknowledged it.
    left: BTreeSet<TopicPartition>,
    /// Those of them to which no request is under way.
    queued: BTreeSet<TopicPartition>,
}

/// All markers of a coordinator.
#[derive(Clone, Default, Debug)]
pub struct Markers {
    telling: BTreeMap<Arc<str>, Telling>,
}

/// What a request has told, in its order: which id, in which epoch of the coordinator.
pub type Told = Vec<(Arc<str>, i32)>;

impl Markers {
    /// The transaction of an id has ended, and these partitions are to know.
    pub fn add(&mut self, id: &Arc<str>, end: EndOfTransaction, partitions: &BTreeSet<TopicPartition>) {
        let telling = Telling { end, left: partitions.clone(), queued: partitions.clone() };
        self.telling.insert(id.clone(), telling);
    }

    /// Forgets an id: its coordinator is another one, or its transaction has no end any more.
    pub fn remove(&mut self, id: &str) {
        self.telling.remove(id);
    }

    /// The partitions that still have to be told of an id's transaction.
    pub fn left_of(&self, id: &str) -> impl Iterator<Item = TopicPartition> {
        self.telling.get(id).into_iter().flat_map(|telling| telling.left.iter().copied())
    }

    /// Whether any marker waits to be sent, or a transaction is complete that had none to send.
    pub fn is_waiting(&self) -> bool {
        self.telling.values().any(|telling| !telling.queued.is_empty() || telling.left.is_empty())
    }

    /// Where markers are to go, and the ids that are complete since nothing is left of what they had to tell.
    pub fn look(&mut self, leads: impl Fn(TopicPartition) -> Leads) -> (BTreeSet<NodeId>, Told) {
        let mut nodes = BTreeSet::new();
        for telling in self.telling.values_mut().filter(|telling| !telling.queued.is_empty()) {
            let gone = |partition: &TopicPartition| leads(*partition) == Leads::Gone;
            let gone: Vec<TopicPartition> = telling.queued.iter().copied().filter(gone).collect();
            for partition in gone {
                telling.queued.remove(&partition);
                telling.left.remove(&partition);
            }
            nodes.extend(telling.queued.iter().filter_map(|partition| match leads(*partition) {
                Leads::At(node) => Some(node),
                Leads::Nobody | Leads::Gone => None,
            }));
        }
        (nodes, self.take_complete())
    }

    /// All markers for the partitions of one broker.
    pub fn take_for(
        &mut self,
        node: NodeId,
        leads: impl Fn(TopicPartition) -> Leads,
    ) -> (WriteTxnMarkersRequest, Told) {
        let (mut markers, mut told) = (Vec::new(), Vec::new());
        for (id, telling) in &mut self.telling {
            let here = |partition: &TopicPartition| leads(*partition) == Leads::At(node);
            let partitions: Vec<TopicPartition> = telling.queued.iter().copied().filter(here).collect();
            if partitions.is_empty() {
                continue;
            }
            partitions.iter().for_each(|partition| _ = telling.queued.remove(partition));
            let EndOfTransaction { producer, committed, coordinator_epoch, transaction_version } =
                telling.end;
            markers.push(TxnMarker {
                producer,
                committed,
                coordinator_epoch,
                transaction_version,
                partitions,
            });
            told.push((id.clone(), coordinator_epoch));
        }
        (WriteTxnMarkersRequest { markers }, told)
    }

    /// A request was answered; `None`: its connection was lost. Returns the ids that are complete now, each with the epoch in which
    /// its coordinator has decided the end.
    pub fn on_answer(
        &mut self,
        request: &WriteTxnMarkersRequest,
        told: &Told,
        answer: Option<&WriteTxnMarkersResponse>,
        rule: MarkerAnswer,
    ) -> Told {
        for (place, ((id, epoch), marker)) in told.iter().zip(&request.markers).enumerate() {
            let Some(telling) = self.telling.get_mut(id) else { continue };
            if telling.end.coordinator_epoch != *epoch {
                // The partition of this id was lost, and is back.
                if rule.forgets(telling.end.coordinator_epoch, *epoch) {
                    self.telling.remove(id);
                }
                continue;
            }
            let Some(answer) = answer else {
                telling.queued.extend(&marker.partitions);
                continue;
            };
            for (partition, error) in &answer.markers[place].1 {
                match error {
                    None => _ = telling.left.remove(partition),
                    Some(KafkaError::InvalidProducerEpoch | KafkaError::TransactionCoordinatorFenced) => {
                        self.telling.remove(id);
                        break;
                    }
                    Some(_) => _ = telling.queued.insert(*partition),
                }
            }
        }
        self.take_complete()
    }

    fn take_complete(&mut self) -> Told {
        let is_complete = |(_, telling): &(&Arc<str>, &Telling)| telling.left.is_empty();
        let complete = self.telling.iter().filter(is_complete);
        let complete: Told =
            complete.map(|(id, telling)| (id.clone(), telling.end.coordinator_epoch)).collect();
        complete.iter().for_each(|(id, _)| _ = self.telling.remove(id));
        complete
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transaction_of_which_nobody_is_to_be_told_is_complete() {
        let end = EndOfTransaction {
            producer: (7, 1),
            committed: false,
            coordinator_epoch: 3,
            transaction_version: 2,
        };
        let mut markers = Markers::default();
        assert!(!markers.is_waiting());
        markers.add(&"a".into(), end, &BTreeSet::new());
        assert!(markers.is_waiting(), "somebody has to look");
        let (nodes, complete) = markers.look(|_| Leads::Nobody);
        assert!(nodes.is_empty() && complete == [("a".into(), 3)]);
        assert!(!markers.is_waiting());
    }
}
