//! The known flaw `late-marker`: a transaction is not atomic.
//!
//! No node can mark it. A late marker has the producer id and the epoch of the next transaction, so the leader cannot
//! recognize it.

use crate::causes::change::rules_of;
use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::transactions::Observer;
use kafka::collections::{SortedMap, SortedSet};
use kafka::messages::Request;

pub const FLAW: Known = Known {
    name: "late-marker",
    source: "KAFKA-19446",
    about: "A coordinator that gets no response resends a transaction marker. If the first copy arrives during the \
        producer's next transaction, it ends that transaction. Kafka 4.2 and later reject the late marker if \
        transaction.version is 2.",
    end: End::In(Release::new(4, 2, 0)),
    subject: Subject::Transactions,
    violates: &["whole-transaction", "committed-read"],
    evidence: Evidence::replayed(repeated_marker),
    without: |case| {
        let is_refused = rules_of(case).values().contains(&("late-marker", "refused"));
        if is_refused && has_own_epochs(case) { None } else { without_late_markers(case) }
    },
};

pub const DETAILS: Details = Details {
    consequence: "a transaction is not atomic",
    needs: "a late marker",
    clusters: "up to 4.1, or without `transaction.version` 2",
    description: "A coordinator repeats a WriteTxnMarkers request that has timed out. If the first copy arrives during \
        the producer's next transaction, it ends that one in this partition. KAFKA-19446 is the report of this flaw.",
    source: "`ProducerAppendInfo.checkProducerEpoch` accepts a marker of the current epoch, unless the marker has \
        `transaction.version` 2 (KIP-1228).",
    scenarios: &["transactions/late-marker-ends-next-transaction"],
    prevention: "`transaction.version` 2 with brokers from 4.2 on.",
    test: "brokers have a `request.timeout.ms` of ten minutes, and a plan that resets connections holds no marker. Two \
        markers for one producer and partition must have been in the network together.",
    real_remark: None,
};

/// Keeps a marker from arriving after its repetition.
fn without_late_markers(case: &Case) -> Option<Case> {
    Some(with_responses_held(with_long_broker_timeouts(case)?, &["WriteTxnMarkers"]))
}

/// Gives brokers a very long request timeout, so that coordinators do not resend transaction markers. As a side effect,
/// this prevents unrelated failures that depend on a broker or controller timing out.
fn with_long_broker_timeouts(case: &Case) -> Option<Case> {
    let mut plan = with_transactions(case)?.plan.clone();
    if !can_time_out(&plan.cluster.settings) {
        return None;
    }
    plan.cluster.settings.replace("request.timeout.ms", LONG_TIMEOUTS.0);
    Some(Case { plan, ..case.clone() })
}

/// Searches the failing run for two markers of the failed record's producer on their way to the same partition.
fn repeated_marker(run: &Run<'_>, violation: &Finding) -> Option<String> {
    let mut observer = Observer::new(violation);
    let mut repeated = SortedMap::new();
    // The markers that were in flight when the failed record was appended. Only those can end its transaction wrongly.
    let mut overtaken = None;
    run.watch(|world| {
        observer.observe(world);
        let mut seen = SortedSet::new();
        world.under_way(&mut |request| {
            let Request::WriteTxnMarkers(request) = request else { return };
            for marker in &request.markers {
                for partition in &marker.partitions {
                    if !seen.insert((marker.producer.0, *partition)) {
                        repeated.entry((marker.producer.0, *partition)).or_insert(world.now().millis());
                    }
                }
            }
        });
        if overtaken.is_none() && observer.is_about_record() && !observer.authors.is_empty() {
            overtaken = Some(seen);
        }
    })?;
    repeated.retain(|marker, _| overtaken.as_ref().is_none_or(|in_flight| in_flight.contains(marker)));
    let ((producer, partition), at) = repeated
        .into_iter()
        .find(|((producer, partition), _)| observer.is_involved(*producer, *partition))?;
    Some(format!(
        "At {at} ms two transaction markers of producer id {producer} were in flight to {partition} at the same time."
    ))
}
