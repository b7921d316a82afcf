//! The known flaw `late-end`: a transaction is not atomic.
//!
//! No node can mark it. A late request has the producer id and the epoch of the next transaction, so its receiver
//! cannot recognize it.

use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::transactions::Observer;
use crate::language::grammar::words::Setting;
use kafka::command::{Delivery, TransactionCall};
use kafka::ids::{NodeId, TopicPartition};
use kafka::messages::Request;
use kafka::time::Time;

pub const FLAW: Known = Known {
    name: "late-end",
    source: "KAFKA-17754",
    about: "A producer retries a request that has timed out. If the first copy of a Produce or EndTxn request arrives \
        during the producer's next transaction, it is applied to that transaction. transaction.version=2 prevents this \
        by giving each transaction its own producer epoch.",
    end: End::In(Release::new(4, 0, 0)),
    subject: Subject::Transactions,
    violates: &["whole-transaction", "committed-read"],
    evidence: Evidence::replayed(late_request).explaining(&["committed-read"]),
    without: |case| if has_own_epochs(case) { None } else { without_late_requests(case) },
};

pub const DETAILS: Details = Details {
    consequence: "a transaction is not atomic",
    needs: "a late request of a producer",
    clusters: "without `transaction.version` 2",
    description: "A producer repeats a request that has timed out, and goes on to its next transaction. If the first \
        copy of an EndTxn or Produce request arrives then, it counts for that transaction, because both have the same \
        producer id and epoch. KAFKA-17754 is the report of this flaw.",
    source: "in 3.9.2, `TransactionCoordinator.endTransaction` checks the producer id and the epoch, and then ends \
        whichever transaction is ongoing.",
    scenarios: &["transactions/late-end-txn"],
    prevention: "`transaction.version` 2 (KIP-890) with brokers and producers from 4.0 on, which gives each \
        transaction its own epoch.",
    test: "transactional producers have a `request.timeout.ms` of ten minutes. One of their requests must still have \
        been in the network when its transaction ended.",
    real_remark: None,
};

/// Keeps the request of a transactional producer from arriving after its repetition.
fn without_late_requests(case: &Case) -> Option<Case> {
    const APIS: &[&str] = &["Produce", "EndTxn", "AddPartitionsToTxn", "AddOffsetsToTxn", "TxnOffsetCommit"];
    Some(with_responses_held(with_long_producer_timeouts(case)?, APIS))
}

/// A request that was in flight when its transaction ended.
struct Late {
    transactional_id: String,
    /// When the transaction ended.
    at: Time,
    /// The partitions that the request writes to. Empty if it is for a coordinator.
    partitions: Vec<TopicPartition>,
    sentence: String,
}

/// Searches the failing run for a request of the failed record's producer that outlived its transaction.
fn late_request(run: &Run<'_>, violation: &Finding) -> Option<String> {
    let mut observer = Observer::new(violation);
    let mut all = Vec::new();
    let mut ends = Vec::new();
    run.watch(|world| {
        observer.observe(world);
        for (node, delivery) in world.deliveries() {
            let Delivery::Transaction {
                call: TransactionCall::Commit | TransactionCall::Abort,
                result: Ok(()),
            } = delivery
            else {
                continue;
            };
            let client = run.case.plan.cluster.clients.get(world.nodes.name(*node));
            if let Some(Setting(id)) = client.and_then(|client| client.settings.get("transactional.id")) {
                add_late_requests(world, *node, id, &mut all);
                ends.push((id, world.now()));
            }
        }
    })?;
    let is_evidence = |late: &Late| {
        // A request can affect the failed record only if it has outlived the last transaction before that record.
        let last_end =
            |before: Time| ends.iter().rfind(|(id, at)| **id == late.transactional_id && *at <= before);
        let is_timely = |producer| {
            observer.appended_at(producer).is_none_or(|it| last_end(it).is_some_and(|(_, at)| *at == late.at))
        };
        observer.opened.iter().any(|it| {
            observer.ids.get(&it.producer).is_some_and(|(id, _)| **id == late.transactional_id)
                && (late.partitions.is_empty() || late.partitions.contains(&it.partition))
                && observer.is_involved(it.producer, it.partition)
                && is_timely(it.producer)
        })
    };
    all.into_iter().find(is_evidence).map(|late| late.sentence)
}

fn add_late_requests(world: &World, producer: NodeId, transactional_id: &str, all: &mut Vec<Late>) {
    world.under_way(&mut |request| {
        let (id, partitions) = match request {
            Request::Produce(request) => {
                (request.transactional_id.as_deref(), request.partitions.iter().map(|it| it.0).collect())
            }
            Request::EndTxn(request) => (Some(&*request.transactional_id), Vec::new()),
            Request::AddPartitionsToTxn(request) => (Some(&*request.transactional_id), Vec::new()),
            Request::AddOffsetsToTxn(request) => (Some(&*request.transactional_id), Vec::new()),
            Request::TxnOffsetCommit(request) => (Some(&*request.transactional_id), Vec::new()),
            _ => return,
        };
        if id == Some(transactional_id) {
            let sentence = format!(
                "A transaction of {name} ended at {millis} ms while one of its {api} requests was still in the network.",
                name = world.nodes.name(producer),
                millis = world.now().millis(),
                api = request.api().name_in(&world.nodes.slot(producer).era)
            );
            all.push(Late { transactional_id: transactional_id.to_owned(), at: world.now(), partitions, sentence });
        }
    });
}
