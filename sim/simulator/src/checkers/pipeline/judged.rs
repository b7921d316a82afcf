//! Decides for every property whether a run with external clients has kept it, has violated it, or could not judge it.
//! A property whose checker had nothing to examine is not judged.

use super::state::Checks;
use crate::base::nodes::Nodes;
use crate::checkers::findings::{Property, PropertyKind};
use crate::checkers::properties::list::PROPERTIES;
use crate::history::accounts::audit::Audit;
use crate::history::observation::cleanup::CleanupHistory;
use crate::history::observation::committed_log::Seen;
use kafka::era::Release;
use kafka::ids::Offset;

/// The result of checking one property.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Judgement {
    Kept,
    Violated,
    /// The run says nothing about the property, for this reason.
    NotJudged(&'static str),
}

/// The properties whose checkers read the state of a simulated client, or what it tells its application.
const INSIDE_CLIENTS: &[&str] = &[
    "bounded-poll-rate",
    "client-leader-epochs",
    "committed-offset-owner",
    "consumer-positions",
    "consumer-progress",
    "consumers-arrive",
    "definite-error",
    "exactly-one-result",
    "fetch-progress",
    "group-converges",
    "lost-heartbeat",
    "member-protocol",
    "no-silent-gap",
    "one-member-per-instance",
    "producer-sequences",
    "producer-transactions",
    "reset-for-cause",
    "sends-are-answered",
    "single-owner",
    "start-is-told",
];

impl Checks {
    /// Returns the judgement of every property, in the order of [`PROPERTIES`].
    pub fn judgements(&self, audit: &Audit, nodes: &Nodes) -> Vec<(&'static str, Judgement)> {
        let judge = |info: &Property| match self.violations().iter().any(|one| one.property == info.name) {
            true => (info.name, Judgement::Violated),
            false => (
                info.name,
                self.why_not_judged(info, audit, nodes).map_or(Judgement::Kept, Judgement::NotJudged),
            ),
        };
        PROPERTIES.iter().map(judge).collect()
    }

    fn why_not_judged(&self, info: &Property, audit: &Audit, nodes: &Nodes) -> Option<&'static str> {
        if !self.on {
            return Some("checking is switched off");
        }
        if INSIDE_CLIENTS.contains(&info.name) {
            return Some("the check needs a client's internal state, which real clients do not show");
        }
        if !self.judge.force[info.number] && info.name != "exactly-once-append" {
            let is_protocol = info.judges.is_some() && info.since == Release::NEXT;
            if info.kind == PropertyKind::Liveness || is_protocol {
                return Some("the scenario file does not list this property in also_check");
            }
            return Some("this release of Kafka does not guarantee it");
        }
        let (has_seen, otherwise) =
            self.client_evidence(info.name, audit).unwrap_or_else(|| self.cluster_evidence(info.name, nodes));
        (!has_seen).then_some(otherwise)
    }

    /// Returns whether the checker of a property about clients had anything to examine, and the reason to print if it
    /// had not. Returns `None` for other properties.
    fn client_evidence(&self, property: &str, audit: &Audit) -> Option<(bool, &'static str)> {
        let counts = &self.external.counts;
        Some(match property {
            "acked-durable" => (counts.acknowledged_by_all > 0, "no record was acknowledged with acks=all"),
            "producer-order" => {
                (counts.ordered > 0, "no producer had two batches acknowledged in one partition")
            }
            "appended-once" => {
                (counts.recognized > 0, "no acknowledged batch was stored with the bytes that were sent")
            }
            "exactly-once-append" => (
                counts.idempotent > 0,
                "no batch of an idempotent producer was stored with the bytes that were sent",
            ),
            "consistent-read" | "offset-unique" | "read-below-high-watermark" => {
                (counts.fetched > 0, "no client has fetched a record")
            }
            _ if property.starts_with("share-") => {
                let has_delivered =
                    audit.shares.iter().any(|account| account.count(|it| it.deliveries > 0) > 0);
                (has_delivered, "no share group has received a record")
            }
            "end-offset-monotone" => (counts.end_offsets > 0, "no client has received an end offset"),
            "whole-transaction" => {
                (counts.committed_transactions > 0, "no client has committed a transaction")
            }
            "committed-read" => (
                counts.fetched_in_transactions > 0,
                "no read_committed consumer has fetched a transactional record",
            ),
            "fenced-producer" => (counts.takeovers > 0, "no producer has taken over a transactional.id"),
            "at-least-once" => match audit.application.as_ref().filter(|account| account.processed.is_some())
            {
                Some(account) if account.has_unknown_names() => {
                    (false, "a report names a group or a topic that has never existed")
                }
                Some(account) if !account.undecided.is_empty() => {
                    (false, "several groups consume a partition, and no report names the application's group")
                }
                Some(account) => {
                    (account.passed > 0, "no group has committed past a record that --record-id identifies")
                }
                None => (false, "no test has reported the processed records (--record-id and POST /report)"),
            },
            "stable-offset-arrives" if self.ledger.transactions.has_external() => {
                (false, "Trial cannot tell whether a real client will end its open transaction")
            }
            "stable-offset-arrives" | "stable-offset-monotone" => {
                (self.ledger.transactions.are_possible(), "no client has used a transaction")
            }
            _ => return None,
        })
    }

    /// For a property of the cluster, returns whether its checker has examined anything, and the reason to give if not.
    fn cluster_evidence(&self, property: &str, nodes: &Nodes) -> (bool, &'static str) {
        let history = &self.history;
        let any_replica = |is_it: fn(&Seen) -> bool| {
            history.committed_logs().flat_map(|committed_log| &committed_log.replicas).any(is_it)
        };
        let any_log = |is_it: fn(&CleanupHistory) -> bool| {
            history.partitions().filter_map(|of| history.cleanups.get(of)).any(is_it)
        };
        match property {
            "one-quorum-leader"
            | "committed-metadata"
            | "quorum-high-watermark"
            | "unfenced-isr"
            | "metadata-arrives" => (!nodes.has_zookeeper(), "the cluster has no KRaft quorum"),
            "own-orders" | "stopped-in-turn" if !nodes.has_zookeeper() => {
                (false, "the cluster has no ZooKeeper")
            }
            "retention-allows" => {
                (any_log(|cleanup| !cleanup.expired.is_empty()), "retention deleted no records")
            }
            "compaction-keeps-latest" => {
                (any_log(|cleanup| cleanup.was_compaction_checked), "compaction removed no records")
            }
            "compacted-replicas-agree" => {
                (any_log(|cleanup| cleanup.were_replicas_compared), "no compacted replicas were compared")
            }
            "start-as-ordered" | "log-start-arrives" => {
                (any_replica(|seen| seen.start > Offset::ZERO), "no log start offset has advanced")
            }
            "restart-keeps" => (any_replica(|seen| seen.life > 1), "no broker with a replica has restarted"),
            "complete-target" | "group-epoch-monotone" | "needed-revocation" => {
                (self.groups.has_seen_consumer_group, "no client has used the consumer protocol (KIP-848)")
            }
            "committed-group-state" => (self.groups.all().next().is_some(), "no coordinator has had a group"),
            "coordinator-loads" => {
                (self.groups.has_moved_offsets, "no group with committed offsets has changed its coordinator")
            }
            _ => (
                history.committed_logs().any(|committed_log| !committed_log.committed.is_empty()),
                "no record was committed",
            ),
        }
    }
}
