//! The list of flaws.
//!
//! A line here has a scenario and the rule that mends it; the rest follows: the numbers from the rule, the sentence and the
//! steps from the scenario, the releases from the rule's ranges. A test sees that the rule is what makes the difference
//! in the scenario, and that no scenario is forgotten.

use super::book::Book;
use super::wing::Wing;
use crate::builtin;
use crate::scenario::file::Scenario;
use crate::scenario::parse::parse;
use crate::scenario::source::Source;
use crate::scenario::step::{Kind, Step};
use crate::why::change::value_of;
use crate::why::cure::Cause;
use crate::why::known::{End, Known};
use kafka::era::Release;
use std::path::Path;

/// A flaw.
#[derive(Copy, Clone, Debug)]
pub struct Flaw {
    /// The scenario that tells of it: its path below `scenarios/`, without `.json`.
    pub scenario: &'static str,
    /// What mends it.
    pub mended_by: Mender,
    /// Why exploring does not find it, if it does not, and what would have to change.
    pub unfound: &'static str,
}

/// What mends a flaw.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Mender {
    /// A rule, with this value.
    Rule(&'static str, &'static str),
    /// No rule of its wing: it is a known flaw.
    Never(&'static str),
}

macro_rules! flaw {
    ($scenario:literal, $mender:expr) => {
        flaw!($scenario, $mender, "")
    };
    ($scenario:literal, $mender:expr, $unfound:literal) => {
        Flaw { scenario: $scenario, mended_by: $mender, unfound: $unfound }
    };
}

use Mender::{Never, Rule};

/// Every flaw, in the order of the course.
pub const FLAWS: &[Flaw] = &[
    flaw!("truncation/high-watermark", Rule("truncation", "to-epoch-end")),
    flaw!("truncation/two-quick-elections", Rule("truncation", "to-common-epoch")),
    flaw!("truncation/leader-that-wrote-nothing", Rule("epoch-cache", "on-election")),
    flaw!("truncation/stale-epoch-fetch", Rule("fencing", "leader-epoch")),
    flaw!("truncation/fence-with-a-gap", Rule("session-epochs", "kept")),
    flaw!("truncation/same-leader-again", Rule("same-leader", "skips-adjacent-epochs")),
    flaw!("truncation/truncation-never-ends", Rule("truncate-at-log-end", "trims-epochs")),
    flaw!("truncation/diverging-fetch", Rule("diverging-fetch", "ignored")),
    flaw!("truncation/answer-from-before", Rule("stale-fetch-answer", "dropped")),
    flaw!("truncation/told-once", Never("unheard-answer")),
    flaw!("truncation/end-offset-goes-back", Rule("end-offset", "waits-for-epoch-start")),
    flaw!(
        "truncation/consumer-skips",
        Rule("position-validation", "end-offset"),
        "Unclean election is on in one plan of five, and then it must fall between two fetches of a consumer, whose \
         position the new leader must outgrow before the next: more plans would have to allow it."
    ),
    flaw!(
        "rules/nearer-replica-gone",
        Rule("preferred-replica", "in-sync-at-once"),
        "No consumer of a plan stands in a rack."
    ),
    flaw!(
        "fixes/snapshot-ahead-of-its-log",
        Rule("rolled-producers", "as-the-log"),
        "A leader must lose the first batch of a segment, and lead again before its producer has retried."
    ),
    flaw!("truncation/epoch-that-is-gone", Never("position-validation")),
    flaw!(
        "rules/stale-epoch-answer",
        Rule("stale-epoch-answer", "dropped"),
        "An answer about epochs must be on its way while the leader changes there and back, on a connection \
         that another partition keeps open, and come before the follower asks again: more plans would need \
         two partitions on the same brokers."
    ),
    flaw!("rules/epoch-zero", Rule("recovered-epochs", "newer")),
    flaw!("isr/admitted-below-epoch-start", Rule("isr-admission", "at-epoch-start")),
    flaw!("isr/stale-isr-reply", Rule("isr-answer", "clears-its-own-request")),
    flaw!("isr/high-watermark-forgotten", Rule("high-watermark-after-shrink", "rechecked")),
    flaw!("isr/own-write-refused", Never("own-isr-write")),
    flaw!(
        "isr/fall-unnoticed",
        Never("reelected-leader"),
        "A leader must miss another's whole reign: cut off from a controller that is elected leader itself and dies before the \
         first has heard of it. One plan in 20,000 of earlier draws came to it. Plans would have to cut a leader off from the \
         controller alone, and to make the controller's broker the next leader."
    ),
    flaw!("isr/forgotten-members", Never("leaving-members")),
    flaw!("isr/old-list-of-brokers", Never("live-brokers")),
    flaw!("isr/stopped-follower", Never("stopped-follower")),
    flaw!("election/last-replica-standing", Never("page-cache")),
    flaw!("failover/zombie-controller", Rule("controller-session", "drops-events")),
    flaw!("failover/zombie-controller-in-session", Rule("controller-writes", "fenced-by-epoch")),
    flaw!(
        "failover/controller-gone-unseen",
        Never("missed-deletion"),
        "Somebody must delete the controller's znode in the milliseconds between the news that there is a new \
         controller and the watch that every other broker sets again, and a leader must go afterwards: \
         ZooKeeper would have to be slow for all brokers in more plans."
    ),
    flaw!("failover/late-shutdown", Rule("broker-epoch", "exact")),
    flaw!("failover/broker-bounce", Rule("broker-bounce", "detected")),
    flaw!("failover/stop-replica-late", Rule("stop-replica", "leader-epoch")),
    flaw!("replication/deleted-records", Rule("batch-below-start", "starts-at-batch")),
    flaw!("durability/recovered-not-flushed", Rule("recovered-point", "checkpointed")),
    flaw!(
        "durability/marker-lies",
        Rule("clean-marker", "goes-before-loading"),
        "A broker must stop in order, fail while it loads its logs at the next start, and have damage in a \
         log that nobody checks then: plans would need a disk that cannot read one file for a while and gives \
         it back with other bits."
    ),
    flaw!(
        "producer/defaults-that-were-not-on",
        Rule("default-idempotence", "on"),
        "A record that stands twice fails no trial whose producer is not idempotent."
    ),
    flaw!("producer/unknown-producer", Rule("producer-memory", "by-time")),
    flaw!(
        "groups/double-ownership",
        Rule("join-prepare", "once-put-out"),
        "A member must be put out while what it has sent to join is on its way, and that must arrive when \
         somebody else has its partitions: plans would have to keep back JoinGroup alone, for longer than a \
         session."
    ),
    flaw!("groups/member-that-never-revokes", Rule("poll-while-joining", "until-answer")),
    flaw!(
        "fixes/spin-without-a-coordinator",
        Rule("poll-without-coordinator", "waits"),
        "The loop spins only while `poll` waits for a heartbeat, so the later fix of that wait mends it as well, and gets the credit."
    ),
    flaw!(
        "groups/never-rejoins",
        Rule("rejoin-request", "until-joined"),
        "A member must ask for other topics than before, not be heard, and be the only one that wants them: one plan of groups \
         in a thousand comes to it."
    ),
    flaw!(
        "groups/stuck-in-completing",
        Rule("sync-timeout", "rebalance-timeout"),
        "The leader of a group must hang between being asked to deal out and having done so, and its \
         heartbeats must go on for longer than plans last: there everybody polls again in the end."
    ),
    flaw!("groups/static-member-forgotten", Rule("static-rejoin", "persists")),
    flaw!("groups/partition-of-nobody", Never("static-rejoin")),
    flaw!(
        "groups/offsets-expire",
        Rule("offset-expiry", "after-members"),
        "An offset must lie idle for its retention, a minute at least, and then somebody must be restarted \
         who goes to the end of the log where he finds none: members of plans begin at the start."
    ),
    flaw!(
        "groups/offsets-expire-while-joining",
        Rule("offset-expiry", "unsubscribed-when-stable"),
        "As before, and all that while a group forms."
    ),
    flaw!("groups/stale-offsets-after-failover", Rule("loaded-groups", "at-the-end")),
    flaw!("quorum/voter-that-forgot", Never("forgotten-vote")),
    flaw!("quorum/who-remembers-must-follow", Never("last-leader")),
    flaw!("quorum/back-with-an-empty-log", Never("eligible-replicas")),
    flaw!("quorum/read-and-gone", Rule("high-watermark", "maximal-isr-above-minimum")),
    flaw!("quorum/same-epoch-fewer-records", Rule("former-life", "is-removed-first")),
    flaw!("quorum/answer-from-another-age", Rule("stale-fetch-answer", "dropped")),
    flaw!("quorum/forgotten-proposal", Never("isr-from-log")),
    flaw!("transactions/clock-decides", Rule("timed-out-transaction", "next-epoch")),
    flaw!("transactions/last-epoch", Rule("last-epoch", "new-id")),
    flaw!("transactions/two-results", Rule("offsets-of-members", "members")),
    flaw!("transactions/another-place", Rule("transaction-verification", "records")),
    flaw!("transactions/yesterdays-decision", Never("late-end")),
    flaw!("transactions/second-marker", Rule("late-marker", "refused")),
    flaw!("transactions/lost-in-the-restart", Rule("unhosted-marker", "refused")),
    flaw!(
        "transactions/fence-that-fades",
        Rule("marker-memory", "time"),
        "A record has to be ten minutes late, and no plan holds a message for so long."
    ),
];

impl Flaw {
    /// Its scenario.
    ///
    /// # Panics
    /// If it is none: a test reads all of them.
    pub fn read(&self) -> std::sync::Arc<Scenario> {
        let path = Path::new(builtin::SCENARIOS).join(self.scenario).with_extension("json");
        let text = builtin::text(&path).unwrap_or_else(|| panic!("{}: no such scenario", self.scenario));
        let parsed = parse(Source::of(self.scenario, text));
        parsed.unwrap_or_else(|problem| panic!("{problem}")).scenario
    }

    /// How many steps its scenario has, words and expectations left out.
    pub fn steps(&self) -> usize {
        let told = |step: &&Step| step.kind() != Kind::Words;
        self.read().steps.iter().filter(told).count()
    }

    /// The number by which Kafka knows what mends it.
    pub fn source(&self) -> &'static str {
        match self.mended_by {
            Rule(rule, value) => value_of(rule, value).source,
            Never(name) => Known::named(name).expect("it is listed").source,
        }
    }

    /// What it is, in a sentence.
    pub fn sentence(&self) -> String {
        self.read().title.clone()
    }

    /// Whether this is what makes a trial fail.
    pub fn is(&self, cause: &Cause) -> bool {
        key_of(cause) == self.key()
    }

    /// Its name in the book.
    pub fn key(&self) -> String {
        match self.mended_by {
            Rule(rule, value) => format!("{rule}={value}"),
            Never(name) => name.to_owned(),
        }
    }

    /// In which wing it is looked for.
    pub fn wing(&self) -> Wing {
        match self.mended_by {
            _ if self.scenario.starts_with("quorum/") => Wing::Quorum,
            _ if self.scenario.starts_with("transactions/") => Wing::Transactions,
            Rule(rule, _) => Wing::of(rule),
            Never(_) if self.scenario.starts_with("groups/") => Wing::Clients,
            _ => Wing::Replication,
        }
    }

    /// Where it ends that no release of its wing mends.
    pub fn end(&self) -> End {
        match self.mended_by {
            Rule(..) => End::Never,
            Never(name) => Known::named(name).expect("it is listed").end,
        }
    }

    /// The newest release that has it, and the first after that without; none if no release mends it.
    pub fn releases(&self) -> (Release, Option<Release>) {
        self.mended()[0]
    }

    /// The same, where exploring has found it: a flaw that several lines of releases have mended may be another's twin in the
    /// newest of them.
    pub fn seen_in(&self, book: &Book) -> (Release, Option<Release>) {
        let is_seen =
            |with: Release| book.rung(self.wing(), with).is_some_and(|rung| rung.find(&self.key()).is_some());
        let mended = self.mended();
        mended.iter().find(|(with, _)| is_seen(*with)).copied().unwrap_or(mended[0])
    }

    /// Every release that has it before one that does not, the newest first.
    fn mended(&self) -> Vec<(Release, Option<Release>)> {
        let can_run = self.wing().releases();
        let Rule(rule, value) = self.mended_by else {
            // What a feature mends has no rule, and may end within its wing all the same.
            let ends = |pair: &&[Release]| self.end() == End::In(pair[1]);
            let last = can_run.windows(2).find(ends).map(|pair| (pair[0], Some(pair[1])));
            return vec![last.unwrap_or((can_run[can_run.len() - 1], None))];
        };
        let has = |release: &Release| release.is_in(value_of(rule, value).ranges);
        let pairs = can_run.windows(2).rev().filter(|pair| !has(&pair[0]) && has(&pair[1]));
        let mended: Vec<_> = pairs.map(|pair| (pair[0], Some(pair[1]))).collect();
        assert!(!mended.is_empty(), "a release brought {rule}={value}");
        mended
    }
}

/// The name of a cause in the book.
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
        for flaw in FLAWS {
            let (with, without) = flaw.releases();
            let wing = flaw.wing();
            assert_eq!(wing.rung_of(with), Some(with), "{}: the last of its rung", flaw.scenario);
            assert!(without.is_none_or(|without| wing.rung_of(without) != Some(with)), "{}", flaw.scenario);
            assert!(flaw.steps() > 2 && !flaw.sentence().is_empty());
            let is_it = |other: &&Flaw| (other.wing(), other.key()) == (wing, flaw.key());
            assert_eq!(FLAWS.iter().filter(is_it).count(), 1, "{}", flaw.key());
        }
        let releases = |scenario: &str| {
            let flaw = FLAWS.iter().find(|flaw| flaw.scenario == scenario).expect("it is listed");
            let (with, without) = flaw.releases();
            (with.to_string(), without.map(|release| release.to_string()).unwrap_or_default())
        };
        let as_text = |(with, without): (&str, &str)| (with.to_owned(), without.to_owned());
        assert_eq!(releases("truncation/diverging-fetch"), as_text(("2.8.0", "2.8.1")));
        assert_eq!(releases("truncation/high-watermark"), as_text(("0.10.2.2", "0.11.0.0")));
        assert_eq!(releases("election/last-replica-standing"), as_text(("3.9.2", "")));
        assert_eq!(releases("quorum/answer-from-another-age"), as_text(("4.0.0", "4.0.1")));
    }
}
