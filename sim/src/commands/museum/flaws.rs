//! The list of Kafka bugs in the bug catalogue (`trial museum`).
//!
//! Each entry names a scenario file that reproduces the bug, and the rule change that fixes the bug. The definition of
//! that change supplies the KIP or KAFKA number and the affected releases. The scenario file supplies the bug's
//! description and steps.
//!
//! Tests check that each listed fix changes the result of its scenario, and that every fix that a scenario demonstrates
//! is listed.

use super::category::BugCategory;
use super::results_file::ResultsFile;
use crate::input::parse::parse;
use kafka::era::Release;
use simulator::causes::change::value_of;
use simulator::causes::fixing_changes::Cause;
use simulator::causes::known::{End, Known};
use simulator::language::builtin;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::step::{Kind, Step};
use simulator::language::syntax::source::Source;
use std::path::Path;

/// A Kafka bug in the catalogue.
#[derive(Copy, Clone, Debug)]
pub struct Flaw {
    /// The scenario that shows the bug: its path below `scenarios/`, without `.json`.
    pub scenario: &'static str,
    /// Which change to Kafka fixes the bug, or that no release fixes it directly.
    pub mended_by: FixedBy,
    /// Why trials do not find the bug, and what would have to change. Empty if they find it.
    pub unfound: &'static str,
}

/// Whether a Kafka release fixes a bug of the bug catalogue, and if so, by which rule change.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum FixedBy {
    /// A Kafka release fixes the bug by changing a rule. The fields are the rule and its fixed value, such as
    /// `truncation` and `to-epoch-end`.
    Rule(&'static str, &'static str),
    /// No Kafka release fixes the bug directly, although a new feature such as KRaft may avoid it. The value is the
    /// bug's name in Trial's list of known Kafka bugs.
    Never(&'static str),
}

macro_rules! flaw {
    ($scenario:literal, $fixed_by:expr) => {
        flaw!($scenario, $fixed_by, "")
    };
    ($scenario:literal, $fixed_by:expr, $unfound:expr) => {
        Flaw { scenario: $scenario, mended_by: $fixed_by, unfound: $unfound }
    };
}

use FixedBy::{Never, Rule};

/// The printed explanation of why the bug catalogue's trials cannot find a bug. It applies to bugs in retention,
/// compaction and log directory handling.
const NEEDS_LOG_PROFILE: &str = "To trigger the bug, a scenario needs retention, compaction or several log \
     directories. The random scenarios of `trial museum` use none of these, but those of \
     `trial explore --profile log` do.";

/// Why the bug catalogue's trials cannot find a bug of the group coordinator of Kafka 4.0, or of share groups.
const NEEDS_NEW_COORDINATOR: &str = "To trigger the bug, a scenario needs a group in Kafka 4.0 or 4.1. The \
     random scenarios of `trial museum` have groups only in releases with ZooKeeper.";

/// All Kafka bugs in the catalogue. New bugs are appended, because `tools/time-to-find.py` groups bugs by position.
pub const FLAWS: &[Flaw] = &[
    flaw!("truncation/high-watermark", Rule("truncation", "to-epoch-end")),
    flaw!("truncation/two-quick-elections", Rule("truncation", "to-common-epoch")),
    flaw!("truncation/leader-without-writes", Rule("epoch-cache", "on-election")),
    flaw!("truncation/stale-epoch-fetch", Rule("fencing", "leader-epoch")),
    flaw!("truncation/fetch-session-stale-epoch", Rule("session-epochs", "kept")),
    flaw!("truncation/same-leader-again", Rule("same-leader", "skips-adjacent-epochs")),
    flaw!("truncation/truncation-never-ends", Rule("truncate-at-log-end", "trims-epochs")),
    flaw!("truncation/diverging-fetch", Rule("diverging-fetch", "ignored")),
    flaw!("truncation/stale-fetch-response", Rule("stale-fetch-answer", "dropped")),
    flaw!("truncation/missed-high-watermark", Never("unheard-answer")),
    flaw!("truncation/end-offset-goes-back", Rule("end-offset", "waits-for-epoch-start")),
    flaw!(
        "truncation/consumer-skips-records",
        Rule("position-validation", "end-offset"),
        "To trigger the bug, an unclean leader election must happen between two fetches of a \
             consumer. Before the second fetch, the new leader's log must grow past the consumer's \
             position. Only one generated scenario in five allows unclean leader election."
    ),
    flaw!(
        "consumer/read-replica-unreachable",
        Rule("preferred-replica", "in-sync-at-once"),
        "To trigger the bug, a consumer must set `client.rack`. No consumer in a generated scenario sets it."
    ),
    flaw!(
        "log/producer-snapshot-ahead-of-log",
        Rule("rolled-producers", "as-the-log"),
        "To trigger the bug, a leader must lose the first batch of a segment. It must then become \
             leader again before the producer retries that batch."
    ),
    flaw!("truncation/unknown-consumer-epoch", Never("position-validation")),
    flaw!(
        "truncation/stale-epoch-end-response",
        Rule("stale-epoch-answer", "dropped"),
        "To trigger the bug, leadership must move to another broker and back while an \
             OffsetsForLeaderEpoch response is in flight. Another partition must keep the follower's \
             connection open during that time. The response must then arrive before the follower sends a \
             new request."
    ),
    flaw!("log/recovery-skips-epoch-zero", Rule("recovered-epochs", "newer")),
    flaw!("isr/admitted-below-epoch-start", Rule("isr-admission", "at-epoch-start")),
    flaw!("isr/stale-isr-reply", Rule("isr-answer", "clears-its-own-request")),
    flaw!("isr/high-watermark-stuck-after-shrink", Rule("high-watermark-after-shrink", "rechecked")),
    flaw!("isr/isr-write-retry-fails", Never("own-isr-write")),
    flaw!(
        "isr/reelected-leader-stale-offsets",
        Never("reelected-leader"),
        "To trigger the bug, a leader must miss a whole leader epoch while it is disconnected from \
             the controller. During that time, the broker that hosts the controller must become the \
             partition's leader and then die. Generated scenarios would have to disconnect a leader from \
             the controller only, and make the controller's broker the next leader."
    ),
    flaw!("isr/reassignment-ignores-old-replicas", Never("leaving-members")),
    flaw!("isr/stale-live-broker-list", Never("live-brokers")),
    flaw!("isr/stopped-follower", Never("stopped-follower")),
    flaw!("election/last-replica-standing", Never("page-cache")),
    flaw!("failover/zombie-controller", Rule("controller-session", "drops-events")),
    flaw!("failover/zombie-controller-in-session", Rule("controller-writes", "fenced-by-epoch")),
    flaw!(
        "failover/missed-controller-deletion",
        Never("missed-deletion"),
        "To trigger the bug, the `/controller` znode must be deleted just after the brokers are \
             notified of a new controller. The deletion must come before they set their watches again, a \
             few milliseconds later. A leader must fail afterwards."
    ),
    flaw!("failover/late-shutdown-request", Rule("broker-epoch", "exact")),
    flaw!("failover/broker-bounce", Rule("broker-bounce", "detected")),
    flaw!("failover/stop-replica-late", Rule("stop-replica", "leader-epoch")),
    flaw!("replication/deleted-records", Rule("batch-below-start", "starts-at-batch")),
    flaw!("log/acked-record-never-readable", Rule("retention-bound", "high-watermark"), NEEDS_LOG_PROFILE),
    flaw!(
        "log/compacted-above-high-watermark",
        Rule("cleanable-end", "last-stable-offset"),
        NEEDS_LOG_PROFILE
    ),
    flaw!(
        "log/commit-marker-removed-before-records",
        Rule("cleaned-transactions", "for-the-round"),
        NEEDS_LOG_PROFILE
    ),
    flaw!(
        "log/aborted-record-survives-partial-round",
        Rule("cleaned-aborts", "until-end-of-segment"),
        NEEDS_LOG_PROFILE
    ),
    flaw!("log/record-key-replaces-abort-marker", Rule("marker-key", "is-ignored"), NEEDS_LOG_PROFILE),
    flaw!("log/restart-with-failed-directory", Rule("offline-replica", "stays-offline"), NEEDS_LOG_PROFILE),
    flaw!("log/recovered-not-flushed", Rule("recovered-point", "checkpointed")),
    flaw!(
        "log/stale-clean-shutdown-file",
        Rule("clean-marker", "goes-before-loading"),
        "To trigger the bug, a broker must shut down cleanly, and then fail while it loads its logs \
             at the next start. One of its logs must also be corrupt; the broker then does not check \
             that log. Generated scenarios would need a disk that cannot read one file for a while, and \
             later returns corrupt data for that file."
    ),
    flaw!(
        "producer/default-idempotence-not-applied",
        Rule("default-idempotence", "on"),
        "Random runs cannot find this bug, because a duplicate record is not counted as a failure \
             if the producer is not idempotent."
    ),
    flaw!("producer/unknown-producer", Rule("producer-memory", "by-time")),
    flaw!(
        "groups/double-ownership",
        Rule("join-prepare", "once-put-out"),
        "To trigger the bug, a consumer must be removed from its group while its JoinGroup request \
             is in flight. The request must arrive after the consumer's partitions were assigned to \
             another member. Generated scenarios would have to delay only JoinGroup requests, for longer \
             than the session timeout."
    ),
    flaw!("groups/stuck-member-blocks-rebalance", Rule("poll-while-joining", "until-answer")),
    flaw!(
        "consumer/spin-without-a-coordinator",
        Rule("poll-without-coordinator", "waits"),
        "The bug is a busy loop in the consumer while `poll` waits for a heartbeat. A later Kafka \
             release changes that wait, which also prevents the loop. Random runs that hit the loop are \
             therefore counted for that later change, and not for this bug."
    ),
    flaw!(
        "groups/never-rejoins",
        Rule("rejoin-request", "until-joined"),
        "To trigger the bug, a group member must change its subscription, and its request must be \
             lost. No other member may subscribe to the new topics. This happens in about one in a \
             thousand generated scenarios of the `groups` profile."
    ),
    flaw!(
        "groups/stuck-in-completing",
        Rule("sync-timeout", "rebalance-timeout"),
        "To trigger the bug, the group leader must hang before it sends the assignment. It must then \
             keep sending heartbeats for longer than a generated scenario lasts. In generated scenarios \
             every consumer eventually polls again."
    ),
    flaw!("groups/static-member-forgotten", Rule("static-rejoin", "persists")),
    flaw!("groups/static-restart-orphans-partition", Never("static-rejoin")),
    flaw!(
        "groups/offsets-expire",
        Rule("offset-expiry", "after-members"),
        "To trigger the bug, a committed offset must stay unchanged for its retention time, which is \
             at least a minute. Then a consumer with `auto.offset.reset=latest` must restart. Consumers \
             in generated scenarios start at the earliest offset."
    ),
    flaw!(
        "groups/offsets-expire-while-joining",
        Rule("offset-expiry", "unsubscribed-when-stable"),
        "To trigger the bug, a committed offset must expire while the group is rebalancing, and then a consumer with \
             `auto.offset.reset=latest` must restart. Consumers in generated scenarios start at the \
             earliest offset."
    ),
    flaw!("groups/stale-offsets-after-failover", Rule("loaded-groups", "at-the-end")),
    flaw!("quorum/static-voter-loses-its-disk", Never("forgotten-vote")),
    flaw!("quorum/both-replicas-stop-uncleanly", Never("last-leader")),
    flaw!("quorum/empty-eligible-replica-elected", Never("eligible-replicas")),
    flaw!("quorum/read-below-min-isr", Rule("high-watermark", "maximal-isr-above-minimum")),
    flaw!("quorum/leader-registers-before-fencing", Rule("former-life", "is-removed-first")),
    flaw!("quorum/stale-fetch-response", Rule("stale-fetch-answer", "dropped")),
    flaw!("quorum/pending-isr-change-lost", Never("isr-from-log")),
    flaw!("transactions/transaction-timeout", Rule("timed-out-transaction", "next-epoch")),
    flaw!("transactions/last-epoch", Rule("last-epoch", "new-id")),
    flaw!("transactions/zombie-duplicates-result", Rule("offsets-of-members", "members")),
    flaw!("transactions/late-produce-in-next-transaction", Rule("transaction-verification", "records")),
    flaw!("transactions/late-end-txn", Never("late-end")),
    flaw!("transactions/late-marker-ends-next-transaction", Rule("late-marker", "refused")),
    flaw!("transactions/marker-before-leader-and-isr", Rule("unhosted-marker", "refused")),
    flaw!(
        "transactions/fenced-epoch-expires",
        Rule("marker-memory", "time"),
        "To trigger the bug, a record must arrive ten minutes late. No generated scenario delays a message that long."
    ),
    flaw!("quorum/fetch-from-before-restart", Rule("stale-fetch-epoch", "rejected")),
    flaw!("consumer-protocol/lost-leave-request", Rule("known-joiner", "accepted"), NEEDS_NEW_COORDINATOR),
    flaw!(
        "consumer-protocol/coordinator-never-loads",
        Rule("loaded-owners", "newer-wins"),
        NEEDS_NEW_COORDINATOR
    ),
    flaw!("share-groups/one-slow-record", Rule("lock-limit", "within-fetch"), NEEDS_NEW_COORDINATOR),
    flaw!(
        "share-groups/start-inside-a-batch",
        Rule("start-within-batch", "from-start"),
        NEEDS_NEW_COORDINATOR
    ),
];

impl Flaw {
    /// Returns the scenario that shows the bug.
    ///
    /// # Panics
    /// If the scenario is missing or invalid. A test reads the scenarios of all bugs.
    pub(crate) fn parsed(&self) -> std::sync::Arc<Scenario> {
        let path = Path::new(builtin::SCENARIOS).join(self.scenario).with_extension("json");
        let text = builtin::text(&path).unwrap_or_else(|| panic!("{}: no such scenario", self.scenario));
        let parsed = parse(Source::of(self.scenario, text));
        parsed.unwrap_or_else(|problem| panic!("{problem}")).scenario
    }

    /// Returns the number of steps in the scenario that reproduces the bug. Steps that only print text or assert a
    /// condition are not counted.
    pub fn steps(&self) -> usize {
        let is_executed = |step: &&Step| step.kind() != Kind::Words;
        self.parsed().steps.iter().filter(is_executed).count()
    }

    /// Returns the number of the KIP or KAFKA issue that documents this Kafka bug or its fix.
    pub fn source(&self) -> &'static str {
        match self.mended_by {
            Rule(rule, value) => value_of(rule, value).source,
            Never(name) => Known::named(name).expect("the known flaw is listed").source,
        }
    }

    /// Returns a one-sentence description of the bug: the title of its scenario.
    pub fn sentence(&self) -> String {
        self.parsed().title.clone()
    }

    /// Returns whether `cause`, the cause found for a failing trial, is this bug.
    pub fn is(&self, cause: &Cause) -> bool {
        key_of(cause) == self.key()
    }

    /// Returns the key under which the results for this bug are stored in the bug catalogue's results file.
    pub fn key(&self) -> String {
        match self.mended_by {
            Rule(rule, value) => format!("{rule}={value}"),
            Never(name) => name.to_owned(),
        }
    }

    /// Returns the category whose trials look for this bug.
    pub fn category(&self) -> BugCategory {
        match self.mended_by {
            _ if ["quorum/", "consumer-protocol/", "share-groups/"]
                .iter()
                .any(|it| self.scenario.starts_with(it)) =>
            {
                BugCategory::Quorum
            }
            _ if self.scenario.starts_with("transactions/") => BugCategory::Transactions,
            Rule(rule, _) => BugCategory::of(rule),
            Never(_) if self.scenario.starts_with("groups/") => BugCategory::Clients,
            _ => BugCategory::Replication,
        }
    }

    /// Returns which clusters avoid this bug through a newer feature, for example all KRaft clusters. Returns
    /// `End::Never` if no cluster avoids it that way, or if a Kafka release fixes the bug directly.
    pub fn end(&self) -> End {
        match self.mended_by {
            Rule(..) => End::Never,
            Never(name) => Known::named(name).expect("the known flaw is listed").end,
        }
    }

    /// Returns a Kafka release that has the bug, and the next release, which fixes it.
    ///
    /// A backported fix gives several such pairs. This method picks the newest pair in which trials found the bug. If
    /// they never found it, it picks the newest pair of all.
    ///
    /// In contrast, [`Flaw::releases`] always picks the newest pair. In that pair, another bug may hide this one from
    /// the trials.
    pub fn seen_in(&self, stored: &ResultsFile) -> (Release, Option<Release>) {
        let is_seen = |with: Release| {
            stored.results(self.category(), with).is_some_and(|results| results.find(&self.key()).is_some())
        };
        let fix_boundaries = self.fix_boundaries();
        fix_boundaries.iter().find(|(with, _)| is_seen(*with)).copied().unwrap_or(fix_boundaries[0])
    }

    /// Returns each pair of consecutive Kafka releases in which the first has the bug and the second does not, newest
    /// first. A backported fix gives several pairs. If no release fixes the bug, the only pair is the newest release
    /// and `None`.
    pub fn fix_boundaries(&self) -> Vec<(Release, Option<Release>)> {
        let can_run = self.category().releases();
        let Rule(rule, value) = self.mended_by else {
            // Kafka never fixed this bug directly, but KRaft clusters that are created with a later release may not
            // have it. Look for the first such release.
            let ends = |pair: &&[Release]| self.end() == End::In(pair[1]);
            let last = can_run.windows(2).find(ends).map(|pair| (pair[0], Some(pair[1])));
            return vec![last.unwrap_or((can_run[can_run.len() - 1], None))];
        };
        let has = |release: &Release| release.is_in(value_of(rule, value).ranges);
        let pairs = can_run.windows(2).rev().filter(|pair| !has(&pair[0]) && has(&pair[1]));
        let fix_boundaries: Vec<_> = pairs.map(|pair| (pair[0], Some(pair[1]))).collect();
        assert!(
            !fix_boundaries.is_empty(),
            "some Kafka release must introduce the rule value {rule}={value}"
        );
        fix_boundaries
    }
}

/// Returns the key under which the bug catalogue's results file counts the trials that failed because of `cause`.
pub fn key_of(cause: &Cause) -> String {
    match cause {
        Cause::Rule(change) => format!("{}={}", change.rule, change.to),
        Cause::Release(release) => release.to_string(),
        Cause::Known(name) => (*name).to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flaw_has_a_release_with_it_and_one_without() {
        for flaw in FLAWS.iter().filter(|flaw| flaw.unfound != NEEDS_NEW_COORDINATOR) {
            let (with, without) = flaw.fix_boundaries()[0];
            let category = flaw.category();
            assert_eq!(
                category.tested_release_of(with),
                Some(with),
                "{}: must be the last of the releases with the same rules",
                flaw.scenario
            );
            assert!(
                without.is_none_or(|without| category.tested_release_of(without) != Some(with)),
                "{}",
                flaw.scenario
            );
            assert!(flaw.steps() > 2 && !flaw.sentence().is_empty());
            let is_it = |other: &&Flaw| (other.category(), other.key()) == (category, flaw.key());
            assert_eq!(FLAWS.iter().filter(is_it).count(), 1, "{}", flaw.key());
        }
        let releases = |scenario: &str| {
            let flaw = FLAWS.iter().find(|flaw| flaw.scenario == scenario).expect("the bug is listed");
            let (with, without) = flaw.fix_boundaries()[0];
            (with.to_string(), without.map(|release| release.to_string()).unwrap_or_default())
        };
        let as_text = |(with, without): (&str, &str)| (with.to_owned(), without.to_owned());
        assert_eq!(releases("truncation/diverging-fetch"), as_text(("2.8.0", "2.8.1")));
        assert_eq!(releases("truncation/high-watermark"), as_text(("0.10.2.2", "0.11.0.0")));
        assert_eq!(releases("election/last-replica-standing"), as_text(("3.9.2", "")));
        assert_eq!(releases("quorum/stale-fetch-response"), as_text(("4.0.0", "4.0.1")));
    }
}
