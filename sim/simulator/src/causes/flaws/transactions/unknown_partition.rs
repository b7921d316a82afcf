//! The known flaw `unknown-partition`: a transaction stays open.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "unknown-partition",
    source: "KAFKA-5202",
    about: "A broker that has just started can load its transactions before it has the metadata of all partitions. It \
        treats the unknown partitions as deleted and sends them no transaction marker, so read_committed consumers of \
        those partitions stop making progress.",
    end: End::KRaft,
    subject: Subject::Transactions,
    violates: &["stable-offset-arrives", "operations-finish", "committed-read", "whole-transaction"],
    evidence: Evidence::SWITCH,
    without: |case| with_transactions(case).and_then(|case| with_rule(case, "unknown-partition", "awaited")),
};

pub const DETAILS: Details = Details {
    consequence: "a transaction stays open",
    needs: "a restart during a controller change",
    clusters: "ZooKeeper",
    description: "A broker that has just started becomes a transaction coordinator before it has the metadata of all \
        partitions. It treats the unknown partitions of a decided transaction as deleted, and completes the \
        transaction without their markers. Consumers with `read_committed` stop there.",
    source: "`TransactionMarkerChannelManager.addTxnMarkersToBrokerQueue` skips a partition that is not in the \
        metadata cache. `KafkaController.onControllerFailover` sends an UpdateMetadata request without partitions \
        first, and `sendRequestsToBrokers` sends LeaderAndIsr before UpdateMetadata. With KRaft, \
        `BrokerMetadataPublisher` fills the cache before it elects a coordinator.",
    scenarios: &["transactions/coordinator-without-metadata"],
    prevention: "KRaft. `kafka-transactions.sh find-hanging` and `abort` release the consumers.",
    test: "`--rule unknown-partition=awaited`.",
    real_remark: None,
};
