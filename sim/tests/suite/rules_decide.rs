//! Every value of every rule decides something in some scenario: a rule that no story needs is a rule that nobody has
//! seen at work.
//!
//! A value is seen to decide in a scenario and an era if another value of the rule, and nothing else changed, makes
//! another run of it: another hash. So it is not enough that the code asks for the value.

use crate::json_files;
use kafka::era::Era;
use kafka::rules::{RuleInfo, Rules, quorum};
use std::collections::BTreeMap;
use std::sync::Mutex;
use trial::scenario::parse;
use trial::scenario::run::run;
use trial::scenario::validate::Ready;

const NO_GROUP: &str =
    "no scenario of a group hangs on it; `assignors` compares all values with Kafka's own assignments";

const NO_MEMBER: &str =
    "no scenario of a group comes to it; the tests of coordinator and members have a table of each";

const TOLD_ALONE: &str = "what an application is told changes no run: transactions/transaction-timeout shows it, and tests of producers have a table";

/// Values that no scenario shows: (rule, values, why).
const EXCEPTIONS: &[(&str, &[&str], &str)] = &[
    ("earlier-error", &["wrapped", "fenced", "stale", "sends-too"], TOLD_ALONE),
    ("failed-batch", &["last-error", "abortable"], TOLD_ALONE),
    (
        "offsets-of-members",
        &["anybody"],
        "requests of those releases do not say which member commits, so another value finds nothing to check",
    ),
    (
        "fencing",
        &["none"],
        "requests of those releases name no epoch, so another value finds nothing to compare",
    ),
    (
        "isr-answer-version",
        &["newer", "same-or-newer"],
        "while a leader epoch lasts only its leader changes the ISR, so an answer of that epoch is newer than what the leader had when it asked; only KRaft can tell it of its change before the answer",
    ),
    (
        "fenced-follower",
        &["stops"],
        "up to 2.4 a follower in a new epoch truncates first, and an answer to the fetch or the question of the old epoch is dropped before anybody looks at its error",
    ),
    (
        "follower-out-of-range",
        &["truncates"],
        "from 2.0.1 on a follower asks for the end of its epoch first and is never out of range in a story",
    ),
    (
        "overtaken-follower",
        &["goes-on"],
        "where the leader's log begins behind the follower's end both begin anew; the other case is told with the rule swapped",
    ),
    ("follower-reads", &["leader-only"], "consumers of those releases are never sent to a follower"),
    (
        "broker-epoch",
        &["none"],
        "control requests of those releases name no life of the broker, so another value finds nothing to compare",
    ),
    (
        "stop-replica",
        &["controller-epoch"],
        "StopReplica of those releases names no leader epoch, so another value finds nothing to compare",
    ),
    (
        "stop-replica-requests",
        &["grouped-unless-deleted"],
        "up to 1.0 a broker that shuts down is told of each partition in a batch of its own; several replicas of a broker stop together only when their topic is deleted",
    ),
    (
        "epoch-entries",
        &["keeps-first"],
        "a leader that contradicts its own cache is caught by the truncation of those releases first",
    ),
    (
        "index-entry",
        &["first-offset", "last-offset"],
        "decides bytes of .index files alone, which a test compares with real ones; batches are found in memory",
    ),
    (
        "high-watermark-before-cut",
        &["taken", "left"],
        "the cut follows in the same step, so that nobody reads or is told anything in between",
    ),
    (
        "unassigned-replica",
        &["refuses"],
        "with ZooKeeper an assignment raises the leader epoch: a leader that has not heard of the one refuses the other with the same error",
    ),
    (
        "preferred-replica",
        &["nobody"],
        "releases of that value know no replica.selector.class, so that nothing asks for it",
    ),
    (
        "own-isr-write",
        &["recognised"],
        "no release has it: isr/isr-write-retry-fails tells it with the rule swapped",
    ),
    (
        "unknown-partition",
        &["deleted", "awaited"],
        "every release has the first, and only random plans come to it: `why` asks what would be with the rule swapped",
    ),
    (
        "reelected-leader",
        &["forgets"],
        "no release has it: isr/reelected-leader-stale-offsets tells it with the rule swapped",
    ),
    (
        "leaving-members",
        &["awaited"],
        "no release has it: isr/reassignment-ignores-old-replicas tells it with the rule swapped",
    ),
    (
        "unheard-answer",
        &["begins-anew"],
        "no release has it: truncation/missed-high-watermark tells it with the rule swapped",
    ),
    (
        "static-rejoin",
        &["rebalances"],
        "no release has it: groups/static-restart-orphans-partition asks what would be with the rule swapped",
    ),
    (
        "silent-application",
        &["stays"],
        "no release has it: groups/stuck-member-blocks-rebalance asks what would be with the rule swapped",
    ),
    (
        "missing-member",
        &["awaited"],
        "no release has it: groups/stuck-member-blocks-rebalance asks what would be with the rule swapped",
    ),
    (
        "live-brokers",
        &["ever-told"],
        "no release has it: isr/stale-live-broker-list tells it with the rule swapped",
    ),
    (
        "position-validation",
        &["same-epoch"],
        "no release has it: truncation/unknown-consumer-epoch tells it with the rule swapped",
    ),
    (
        "missed-deletion",
        &["runs"],
        "up to 1.0 the moments are others, since who holds the znode raises the epoch afterwards; failover/missed-controller-deletion tells it with the rule swapped",
    ),
    (
        "remembered-batches",
        &["one"],
        "producers of those releases have one batch in flight; producer/five-in-flight tells it with a newer one",
    ),
    (
        "sticky-assignor",
        &[
            "as-claimed",
            "newest-generation",
            "unassigned-first",
            "equal-apart",
            "double-void",
            "quotas",
            "older-claims",
            "racks",
            "one-more",
            "by-number",
        ],
        NO_GROUP,
    ),
    ("range-assignor", &["plain", "racks"], NO_GROUP),
    ("member-order", &["member-id", "instance-first"], NO_GROUP),
    ("subscription-generation", &["nowhere"], NO_GROUP),
    ("new-member", &["at-once", "expires"], NO_MEMBER),
    (
        "failed-commit",
        &["means-out", "may-mean-rebalance", "tells-rebalance", "of-its-generation"],
        "what an application is told changes no run, and no story has a commit that comes while members join",
    ),
    ("heartbeat-while-syncing", &["refused"], NO_MEMBER),
    ("commit-while-syncing", &["state-first", "member-first"], NO_MEMBER),
    ("first-session", &["heard"], NO_MEMBER),
    ("heartbeat-generation", &["ignored", "checked"], NO_MEMBER),
    ("committed-partition", &["of-topic", "itself"], NO_MEMBER),
    ("simple-commit", &["taken", "as-member"], NO_MEMBER),
    ("rejoin-timeouts", &["kept", "taken"], NO_MEMBER),
    ("load-buffer", &["fixed", "grows"], NO_MEMBER),
    ("loading-group", &["not-coordinator", "in-progress"], NO_MEMBER),
    ("offsets-topic", &["as-many-as-alive", "enforced"], NO_MEMBER),
    ("lost-partitions", &["revoked", "lost", "lost-in-rebalance"], NO_MEMBER),
    (
        "unanswered-batch",
        &["network-error", "time-out"],
        "what an application is told changes no run: the stories of producer/timeout-reported-as-network-error show both",
    ),
    (
        "isr-from-log",
        &["kept"],
        "no release has it: quorum/pending-isr-change-lost comes out differently with the rule swapped",
    ),
    (
        "eligible-replicas",
        &["assigned"],
        "no release has it: quorum/empty-eligible-replica-elected comes out differently with the rule swapped",
    ),
    (
        "last-known-leader",
        &["alive-or-not"],
        "clusters that 4.0 has formatted keep eligible leader replicas only where an operator wants that, and no story does",
    ),
    (
        "lost-election",
        &["waits-for-its-timeout"],
        "from 4.0 on a controller asks first whether it would be elected, and then hardly ever loses",
    ),
    (
        "missing-producer-ids",
        &["nothing"],
        "brokers of those releases take producer ids from ZooKeeper, and never ask the controller",
    ),
    (
        "refused-producer-id",
        &["asks-again"],
        "brokers of those releases say that they are loading, after which any producer asks again",
    ),
    ("illegal-generation", &["forgets-id", "keeps-id"], NO_MEMBER),
    ("interrupted-sync", &["joins-again", "forgets-generation"], NO_MEMBER),
    ("refused-join", &["after-back-off", "at-once"], NO_MEMBER),
    (
        "producer-snapshot",
        &["flushed"],
        "in those releases a torn snapshot is passed over, and the log is read instead: nobody sees the difference but the disk",
    ),
    (
        "failed-recovery",
        &["no-mark", "clean-mark"],
        "the disk has to be full just while a broker recovers its logs",
    ),
    (
        "long-topic-name",
        &["fails", "shortened"],
        "a name of more than 215 letters is wider than the page of a story",
    ),
    (
        "lost-segments",
        &["at-zero", "at-start"],
        "offsets that were committed are used again below the start of the log, which the recount in tests takes for a mistake",
    ),
];

/// All scenarios; the long one is no story.
fn scenarios() -> Vec<Ready> {
    let mut files = json_files::scenarios();
    files.retain(|file| !file.ends_with("reference.json"));
    // Most rules are seen at work elsewhere.
    files.sort_by_key(|file| json_files::is_long(file));
    files.iter().map(|file| parse::read(file, None, &[]).expect("scenarios are right")).collect()
}

/// A run's hash; none if it was broken off.
fn hash(ready: &Ready, era: &Era) -> Option<u64> {
    run(ready, era, 0, false).ok().map(|result| result.hash)
}

/// What each scenario came to in each of its eras, for all tests here.
static HASHES: Mutex<BTreeMap<(usize, usize), Option<u64>>> = Mutex::new(BTreeMap::new());

/// The scenarios.
struct Seen {
    all: Vec<Ready>,
}

impl Seen {
    fn new() -> Seen {
        Seen { all: scenarios() }
    }

    fn hash(&self, scenario: usize, era: usize) -> Option<u64> {
        let known = HASHES.lock().expect("no test ends in between").get(&(scenario, era)).copied();
        known.unwrap_or_else(|| {
            let new = hash(&self.all[scenario], &self.all[scenario].eras[era]);
            HASHES.lock().expect("no test ends in between").insert((scenario, era), new);
            new
        })
    }

    /// Where a value decides: scenario and era. Looks at `likely` first.
    fn decides(&self, rule: &RuleInfo, value: &str, likely: Option<usize>) -> Option<(usize, Era)> {
        let tells = |index: &usize| self.all[*index].scenario().read.iter().any(|read| read == rule.name);
        let (tell, others): (Vec<usize>, Vec<usize>) = (0..self.all.len()).partition(tells);
        self.decides_in(likely.into_iter().chain(tell).chain(others), rule, value)
    }

    /// The same among the scenarios that name the rule, or what has changed it.
    fn decides_where_told(&self, rule: &RuleInfo, value: &str) -> Option<(usize, Era)> {
        let is_about = |read: &String| {
            let sources = rule.values.iter().flat_map(|value| value.source.split([' ', ',']));
            read == rule.name || sources.into_iter().any(|word| word == read)
        };
        let tells = |index: &usize| self.all[*index].scenario().read.iter().any(is_about);
        self.decides_in((0..self.all.len()).filter(tells), rule, value)
    }

    fn decides_in(
        &self,
        order: impl Iterator<Item = usize>,
        rule: &RuleInfo,
        value: &str,
    ) -> Option<(usize, Era)> {
        for scenario in order {
            for number in 0..self.all[scenario].eras.len() {
                let era = self.all[scenario].eras[number].clone();
                if !era.rules.values().contains(&(rule.name, value)) {
                    continue;
                }
                let base = self.hash(scenario, number);
                for other in rule.values.iter().filter(|other| other.name != value) {
                    let mut swapped = era.clone();
                    swapped.rules.set(rule.name, other.name).expect("a value of the rule");
                    if hash(&self.all[scenario], &swapped) != base {
                        return Some((scenario, era));
                    }
                }
            }
        }
        None
    }
}

fn is_exception(rule: &str, value: &str) -> bool {
    EXCEPTIONS.iter().any(|(known, values, _)| *known == rule && values.contains(&value))
}

#[test]
fn every_value_of_a_rule_is_seen_to_decide() {
    all_decide(0);
}

#[test]
fn every_value_of_the_other_rules_is_seen_to_decide() {
    all_decide(1);
}

/// Looks at every second rule: two tests share the work.
fn all_decide(half: usize) {
    let seen = Seen::new();
    let mut never = Vec::new();
    // What is planted is no release's: `planted.rs` shows each at work. The rules of a quorum have a test of their own.
    let left_out = [vec!["planted"], quorum::names()].concat();
    let rules = Rules::list().into_iter().filter(|rule| !left_out.contains(&rule.name));
    for rule in rules.skip(half).step_by(2) {
        let mut likely = None;
        for value in rule.values.iter().filter(|value| !is_exception(rule.name, value.name)) {
            match seen.decides(&rule, value.name, likely) {
                Some((scenario, _)) => likely = Some(scenario),
                None => never.push(format!("{}: {}", rule.name, value.name)),
            }
        }
    }
    assert!(
        never.is_empty(),
        "no scenario shows what these decide; write one, or say why not:\n  {}",
        never.join("\n  ")
    );
}

#[test]
fn every_value_of_a_rule_of_a_quorum_decides_where_it_is_told() {
    let seen = Seen::new();
    let mut never = Vec::new();
    // Controllers never rest: to look through all scenarios would take minutes.
    let own = |rule: &RuleInfo| quorum::names().contains(&rule.name) && rule.name != "planted-in-quorum";
    for rule in Rules::list().into_iter().filter(own) {
        for value in rule.values.iter().filter(|value| !is_exception(rule.name, value.name)) {
            if seen.decides_where_told(&rule, value.name).is_none() {
                never.push(format!("{}: {}", rule.name, value.name));
            }
        }
    }
    assert!(
        never.is_empty(),
        "no scenario that names them in `read` shows what these decide:\n  {}",
        never.join("\n  ")
    );
}

#[test]
fn exceptions_name_values_that_there_are_and_say_why() {
    let rules = Rules::list();
    for (rule, values, why) in EXCEPTIONS {
        let known = rules.iter().find(|known| known.name == *rule);
        let known = known.unwrap_or_else(|| panic!("there is no rule {rule}"));
        for value in *values {
            assert!(known.values.iter().any(|known| known.name == *value), "there is no {rule}: {value}");
        }
        assert!(why.len() > 20, "{rule} has no reason");
    }
}

#[test]
#[ignore = "looks at every scenario for each exception: slow"]
fn exceptions_are_still_needed() {
    let seen = Seen::new();
    let mut needless = Vec::new();
    for rule in Rules::list() {
        for value in rule.values.iter().filter(|value| is_exception(rule.name, value.name)) {
            if let Some((scenario, era)) = seen.decides(&rule, value.name, None) {
                let title = &seen.all[scenario].scenario().title;
                needless.push(format!("{}: {} in \"{title}\", {era}", rule.name, value.name));
            }
        }
    }
    assert!(needless.is_empty(), "these are seen to decide:\n  {}", needless.join("\n  "));
}
