//! Checks that the scenarios cover every behaviour that differs between Kafka releases. The simulator has a switch,
//! called a rule, that selects the variant of each behaviour. Every variant must affect at least one scenario.
//!
//! A variant affects ("decides") a scenario if selecting another variant, and changing nothing else, changes the hash
//! of the run's events. It is not enough that the code reads the switch.

use crate::support::hints;
use crate::{json_files, pages};
use kafka::era::Era;
use kafka::rules::{RuleInfo, Rules, Subject, is_minor, quorum};
use simulator::language::check::validate::ValidScenario;
use simulator::runner::run;
use std::fmt;
use std::path::Path;
use std::sync::{LazyLock, OnceLock};
use trial::internal::parse;

const NO_GROUP: &str =
    "no group scenario depends on it; `assignors` compares all values with Kafka's own assignments";

const NO_MEMBER: &str =
    "no group scenario reaches it; table tests of the coordinator and the members cover each value";

const IN_GROUP_CASES: &str = "the recorded cases of `group_cases.rs` show each value";

const IN_GROUP_TESTS: &str =
    "no story reaches it; the coordinator's tests in `tests/consumer_groups.rs` show each value";

const IN_SHARE_TESTS: &str = "no story reaches it; `cluster_tests/share_groups.rs` shows each value";

const IN_WHAT_IF: &str =
    "no release has it: the `what_if` of a story in `share-groups` has a different result with it";

const PREVENTS_A_FLAW: &str = "no release has it: `why.rs` checks that it prevents a known flaw";

const OF_ADMIN_REQUESTS: &str =
    "the values differ only for admin requests that are invalid or unusual, which the stories do not send";

const OF_OWN_CLIENTS: &str =
    "only the clients of a Rust test reach it; the tests of the library show each value";

const OF_PERMISSIONS: &str = "no story has a client with only the permission in which the values differ";

const OF_FILES: &str = "the values differ in the contents of a file, which are not part of a run's hash";

const IN_NO_STORY: &str = "no story is known to depend on it; the rule's own test shows each value";

const TOLD_ALONE: &str = "the error that an application receives does not change the run; transactions/transaction-timeout \
     shows it, and the producer has table tests";

/// Behaviours of particular Kafka releases that need not affect any scenario. Each entry has the name of a rule that
/// differs between releases, the rule's exempt values, and the reason.
const EXCEPTIONS: &[(&str, &[&str], &str)] = &[
    ("earlier-error", &["wrapped", "fenced", "stale", "sends-too"], TOLD_ALONE),
    (
        "log-size",
        &["32-bits", "64-bits"],
        "the values differ from 2 GiB on, which is above the size limit of a scenario",
    ),
    (
        "isr-broker-epoch",
        &["ignored"],
        "before 3.5, AlterPartition has no broker epochs that the other value could check",
    ),
    ("reassignment-tool", &["znode-then-api"], "only older files get it, and file_formats.rs tests those"),
    ("session-release", &["up-to-other-member", "all"], IN_SHARE_TESTS),
    ("lag-after-reset", &["unknown", "known"], IN_SHARE_TESTS),
    ("stored-start", &["last-write", "highest"], IN_SHARE_TESTS),
    (
        "lost-share-session",
        &["unreported", "not-leader", "network-error"],
        "the error that an application receives does not change the run",
    ),
    (
        "suspect-records",
        &["together"],
        "in 4.1, the delivery count of share-groups/poison-record never rises",
    ),
    (
        "new-share-session",
        &["acknowledges", "fails-them"],
        "the simulated application holds no records of a broker while its session with that broker is reset",
    ),
    ("listed-leader", &["awaited", "kept"], IN_NO_STORY),
    ("cleanable-start", &["first-segment"], "no story of those releases reaches it; `false_alarms.rs` does"),
    ("wrapped-sequence", &["in-order"], PREVENTS_A_FLAW),
    ("batch-fails-in-commit", &["new-epoch"], PREVENTS_A_FLAW),
    ("replaced-pending-offset", &["after-append"], PREVENTS_A_FLAW),
    ("repeated-connection", &["bypassed"], PREVENTS_A_FLAW),
    ("start-inside-batch", &["empties-log"], PREVENTS_A_FLAW),
    ("restored-records", &["at-once"], PREVENTS_A_FLAW),
    ("deleted-high-watermark", &["removed"], PREVENTS_A_FLAW),
    ("rebootstrap-epoch", &["kept"], PREVENTS_A_FLAW),
    ("uncommitted-transaction-state", &["awaited"], PREVENTS_A_FLAW),
    ("stale-registration", &["registers-again"], PREVENTS_A_FLAW),
    ("late-fetch", &["discarded"], PREVENTS_A_FLAW),
    ("abandoned-reassignment", &["refuses"], PREVENTS_A_FLAW),
    ("renumbered-batch", &["failed"], PREVENTS_A_FLAW),
    ("reused-sequence", &["reserved"], PREVENTS_A_FLAW),
    ("first-start", &["at-once"], IN_WHAT_IF),
    ("aborted-window", &["at-once"], IN_WHAT_IF),
    ("removed-gap", &["skipped"], IN_WHAT_IF),
    ("share-leader-epoch", &["current"], IN_WHAT_IF),
    ("repeated-initialization", &["ignored"], IN_WHAT_IF),
    ("failed-batch", &["last-error", "abortable"], TOLD_ALONE),
    (
        "offsets-of-members",
        &["anybody"],
        "requests of those releases do not identify the committing member, so another value has nothing to check",
    ),
    (
        "fencing",
        &["none"],
        "requests of those releases carry no epoch, so another value has nothing to compare",
    ),
    (
        "isr-answer-version",
        &["newer", "same-or-newer"],
        "within a leader epoch only the leader changes the ISR, so a response is always newer than \
             the leader's state; only KRaft can publish the change before the response",
    ),
    (
        "fenced-follower",
        &["stops"],
        "up to 2.4 a follower in a new epoch truncates first, and a response from the old epoch is \
             dropped before its error is read",
    ),
    (
        "follower-out-of-range",
        &["truncates"],
        "from 2.0.1 on a follower first requests the end offset of its epoch, and is never out of range in a story",
    ),
    (
        "overtaken-follower",
        &["goes-on"],
        "if the leader's log starts after the follower's log end, both values restart the log; the \
             other case is shown with the rule overridden",
    ),
    ("follower-reads", &["leader-only"], "consumers of those releases are never sent to a follower"),
    (
        "broker-epoch",
        &["none"],
        "control requests of those releases carry no broker epoch, so another value has nothing to compare",
    ),
    (
        "stop-replica",
        &["controller-epoch"],
        "StopReplica of those releases carries no leader epoch, so another value has nothing to compare",
    ),
    (
        "stop-replica-requests",
        &["grouped-unless-deleted"],
        "up to 1.0 a stopping broker gets one request per partition; several replicas of a broker \
             stop together only when their topic is deleted",
    ),
    (
        "epoch-entries",
        &["keeps-first"],
        "in those releases, truncation happens before a leader can contradict its own epoch cache",
    ),
    (
        "index-entry",
        &["first-offset", "last-offset"],
        "it affects only the bytes of .index files, which a test compares with real files; batches \
             are looked up in memory",
    ),
    (
        "high-watermark-before-cut",
        &["taken", "left"],
        "the truncation follows in the same step, so nothing observes the high watermark in between",
    ),
    (
        "unassigned-replica",
        &["refuses"],
        "with ZooKeeper an assignment bumps the leader epoch, so a leader that has not seen the \
             assignment rejects the fetch with the same error",
    ),
    (
        "preferred-replica",
        &["nobody"],
        "releases with that value have no replica.selector.class, so the rule is never used",
    ),
    (
        "own-isr-write",
        &["recognised"],
        "no release has it: isr/isr-write-retry-fails shows it with the rule overridden",
    ),
    (
        "unknown-partition",
        &["deleted", "awaited"],
        "every release has the first value, and only random plans reach it; `why` tries the other value",
    ),
    (
        "reelected-leader",
        &["forgets"],
        "no release has it: isr/reelected-leader-stale-offsets shows it with the rule overridden",
    ),
    (
        "leaving-members",
        &["awaited"],
        "no release has it: isr/reassignment-ignores-old-replicas shows it with the rule overridden",
    ),
    (
        "unheard-answer",
        &["begins-anew"],
        "no release has it: truncation/missed-high-watermark shows it with the rule overridden",
    ),
    (
        "static-rejoin",
        &["rebalances"],
        "no release has it: groups/static-restart-orphans-partition tries it in a what-if",
    ),
    (
        "empty-group-expiry",
        &["after-members"],
        "no release has it: consumer-protocol/idle-offset-expires tries it in a what-if",
    ),
    (
        "downgraded-group",
        &["next-generation"],
        "no release has it: consumer-protocol/downgrade-loses-rebalance tries it in a what-if",
    ),
    (
        "silent-application",
        &["stays"],
        "no release has it: groups/stuck-member-blocks-rebalance tries it in a what-if",
    ),
    (
        "missing-member",
        &["awaited"],
        "no release has it: groups/stuck-member-blocks-rebalance tries it in a what-if",
    ),
    (
        "live-brokers",
        &["ever-told"],
        "no release has it: isr/stale-live-broker-list shows it with the rule overridden",
    ),
    (
        "position-validation",
        &["same-epoch"],
        "no release has it: truncation/unknown-consumer-epoch shows it with the rule overridden",
    ),
    (
        "missed-deletion",
        &["runs"],
        "up to 1.0 the timing differs, because the controller bumps the epoch after it creates the \
             znode; failover/missed-controller-deletion shows it with the rule overridden",
    ),
    (
        "remembered-batches",
        &["one"],
        "producers of those releases have one batch in flight; producer/five-in-flight shows it with a newer producer",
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
    ("returned-partition", &["next-heartbeat", "at-once"], IN_GROUP_TESTS),
    ("replaced-pattern", &["inherited", "dropped"], IN_GROUP_TESTS),
    ("converted-metadata", &["missing"], IN_GROUP_TESTS),
    ("replacement-downgrade", &["never", "on-subscription", "on-stale-target"], IN_GROUP_TESTS),
    ("disabled-migration", &["admitted", "refused"], IN_GROUP_TESTS),
    ("pattern-refresh", &["on-change", "periodic"], IN_GROUP_TESTS),
    ("transactional-group", &["deleted", "kept"], IN_GROUP_TESTS),
    ("open-batch", &["unloads", "throws"], IN_GROUP_TESTS),
    ("second-revocation", &["next-epoch", "same-epoch"], IN_GROUP_CASES),
    ("dropped-pattern", &["same-epoch", "new-epoch"], IN_GROUP_CASES),
    ("unsubscribed-topics", &["at-once"], IN_GROUP_CASES),
    ("classic-rejoin", &["group-epoch", "assignment-epoch"], IN_GROUP_CASES),
    ("described-revocation", &["omitted", "listed"], IN_GROUP_CASES),
    ("full-group", &["refuses", "admits"], IN_GROUP_CASES),
    ("changed-assignor", &["same-epoch", "new-epoch"], IN_GROUP_CASES),
    ("emptied-group", &["behind", "raised"], IN_GROUP_CASES),
    ("changed-instance", &["occupied", "released"], IN_GROUP_CASES),
    (
        "uniform-quota",
        &["first-members", "owners"],
        "the assignor's own tests and Kafka's recorded assignments show both values",
    ),
    ("new-member", &["at-once", "expires"], NO_MEMBER),
    (
        "failed-commit",
        &["means-out", "may-mean-rebalance", "tells-rebalance", "of-its-generation"],
        "the error that an application receives does not change the run, and no story commits while members join",
    ),
    ("heartbeat-while-syncing", &["refused"], NO_MEMBER),
    ("commit-while-syncing", &["state-first", "member-first"], NO_MEMBER),
    ("first-session", &["heard"], NO_MEMBER),
    ("heartbeat-generation", &["ignored", "checked"], NO_MEMBER),
    ("committed-partition", &["of-topic", "itself"], NO_MEMBER),
    ("simple-commit", &["taken", "as-member"], NO_MEMBER),
    ("unknown-instance", &["ignored", "refused"], NO_MEMBER),
    ("unknown-group", &["illegal-generation", "not-found"], NO_MEMBER),
    ("unused-group", &["removed-with-topics", "kept"], NO_MEMBER),
    ("join-checks", &["coordinator-first", "timeout-first"], NO_MEMBER),
    ("initial-delay", &["new-groups", "empty-groups"], NO_MEMBER),
    ("leave-rebalance", &["per-member", "per-request"], NO_MEMBER),
    ("described-assignment", &["when-stable", "always"], NO_MEMBER),
    ("rejoin-timeouts", &["kept", "taken"], NO_MEMBER),
    ("load-buffer", &["fixed", "grows"], NO_MEMBER),
    ("loading-group", &["not-coordinator", "in-progress"], NO_MEMBER),
    ("offsets-topic", &["as-many-as-alive", "enforced"], NO_MEMBER),
    ("lost-partitions", &["revoked", "lost", "lost-in-rebalance"], NO_MEMBER),
    (
        "unanswered-batch",
        &["network-error", "time-out"],
        "the error that an application receives does not change the run; \
             producer/timeout-reported-as-network-error shows both values",
    ),
    (
        "isr-from-log",
        &["kept"],
        "no release has it: quorum/pending-isr-change-lost has a different result with the rule overridden",
    ),
    (
        "eligible-replicas",
        &["assigned"],
        "no release has it: quorum/empty-eligible-replica-elected has a different result with the rule overridden",
    ),
    (
        "last-known-leader",
        &["alive-or-not"],
        "clusters formatted by 4.0 have eligible leader replicas only if an operator enables them, and no story does",
    ),
    (
        "lost-election",
        &["waits-for-its-timeout"],
        "from 4.0 on a controller runs a pre-vote first, and then rarely loses an election",
    ),
    (
        "missing-producer-ids",
        &["nothing"],
        "brokers of those releases get producer ids from ZooKeeper, and never from the controller",
    ),
    (
        "refused-producer-id",
        &["asks-again"],
        "brokers of those releases respond that they are loading, after which every producer retries",
    ),
    ("illegal-generation", &["forgets-id", "keeps-id"], NO_MEMBER),
    ("interrupted-sync", &["joins-again", "forgets-generation"], NO_MEMBER),
    ("refused-join", &["after-back-off", "at-once"], NO_MEMBER),
    (
        "producer-snapshot",
        &["flushed"],
        "those releases skip a torn snapshot and read the log instead, so only the disk contents differ",
    ),
    (
        "failed-recovery",
        &["no-mark", "clean-mark"],
        "the disk must be full exactly while a broker recovers its logs",
    ),
    (
        "long-topic-name",
        &["fails", "shortened"],
        "a name of more than 215 characters does not fit the width of a story",
    ),
    (
        "lost-segments",
        &["at-zero", "at-start"],
        "committed offsets below the log start are reused, which the checkers' recomputation in \
             tests treats as an error",
    ),
    ("invalid-topic", &["waits", "throws"], OF_OWN_CLIENTS),
    ("listener-exception", &["logged", "rethrown"], OF_OWN_CLIENTS),
    ("described-topic", &["defaults", "unknown-topic"], OF_ADMIN_REQUESTS),
    ("list-operations", &["keep-repeats", "skip-repeats"], OF_ADMIN_REQUESTS),
    ("invalid-config-error", &["invalid-request", "invalid-config"], OF_ADMIN_REQUESTS),
    ("altered-topic", &["unknown-error", "unknown-topic"], OF_ADMIN_REQUESTS),
    ("metadata-topic-name", &["allowed", "unauthorized", "invalid-request"], OF_ADMIN_REQUESTS),
    ("default-counts", &["invalid", "broker-defaults"], OF_ADMIN_REQUESTS),
    ("add-partitions-errors", &["unspecific", "specific"], OF_ADMIN_REQUESTS),
    ("marked-topic", &["unchecked", "refused"], OF_ADMIN_REQUESTS),
    ("creation-checks", &["settings-first", "replicas-first"], OF_ADMIN_REQUESTS),
    ("partition-numbers", &["any", "consecutive"], OF_ADMIN_REQUESTS),
    ("disabled-tiered-storage", &["accepted", "rejected"], OF_ADMIN_REQUESTS),
    ("disabled-deletion", &["times-out", "rejected"], OF_ADMIN_REQUESTS),
    ("feature-updates", &["separate", "atomic"], OF_ADMIN_REQUESTS),
    ("state-filter", &["exact", "any-case"], OF_ADMIN_REQUESTS),
    ("creation-acl", &["cluster", "cluster-or-topic"], OF_PERMISSIONS),
    ("epoch-query-acl", &["cluster-action", "describe-topic"], OF_PERMISSIONS),
    ("list-groups-acl", &["cluster", "own-groups"], OF_PERMISSIONS),
    ("marker-acl", &["cluster-action", "alter"], OF_PERMISSIONS),
    ("offset-fetch-acl", &["read", "describe"], OF_PERMISSIONS),
    ("cleaner-index", &["per-buffer", "per-batch"], OF_FILES),
    ("time-index-entry", &["exact-record", "last-offset"], OF_FILES),
    ("snapshot-order", &["scala-2-12", "scala-2-13", "java"], OF_FILES),
    ("deletion-checkpoint", &["later", "at-once"], OF_FILES),
    ("clean-shutdown-epoch", &["omitted"], OF_FILES),
    ("index-loading", &["at-startup", "on-first-use"], IN_NO_STORY),
    ("zstd-fetch", &["refused", "served"], IN_NO_STORY),
    ("invalid-timestamp", &["without-log-start"], IN_NO_STORY),
    ("assignor-tie", &["scala-2-12", "scala-2-13", "java"], IN_NO_STORY),
    ("topic-grouping", &["put", "compute-if-absent"], IN_NO_STORY),
    ("subscription-order", &["hash-maps", "sorted", "as-assigned"], IN_NO_STORY),
    ("unknown-records", &["fails", "skipped"], IN_NO_STORY),
    ("transaction-log-order", &["scala-2-12", "scala-2-13", "java"], IN_NO_STORY),
    ("offsets-marker-timeout", &["request-timeout", "commit-timeout"], IN_NO_STORY),
    ("verified-epoch", &["ignored", "compared"], IN_NO_STORY),
    ("last-start-time", &["kept", "cleared"], IN_NO_STORY),
    ("adjacent-producer-ids", &["omitted", "stored"], IN_NO_STORY),
    ("pending-transition", &["checked-last", "checked-first"], IN_NO_STORY),
];

/// A scenario of the repository.
struct Candidate {
    /// The path below `scenarios/`, without the extension.
    name: String,
    ready: ValidScenario,
    /// The hash of the scenario's run in each of its releases, once it is known.
    hashes: Vec<OnceLock<Option<u64>>>,
}

/// All scenarios except the benchmark `reference.json`.
static SCENARIOS: LazyLock<Vec<Candidate>> = LazyLock::new(|| {
    let mut files = json_files::scenarios();
    files.retain(|file| !file.ends_with("reference.json"));
    // Sort the long-running scenarios last to save time. A test needs only one scenario that depends on the Kafka
    // behaviour under test, and it usually finds one among the short scenarios.
    files.sort_by_key(|file| json_files::is_long(file));
    files.iter().map(|file| Candidate::read(file)).collect()
});

impl Candidate {
    fn read(file: &Path) -> Candidate {
        let ready = parse::read(file, None, &[]).expect("the scenarios are valid");
        let name = file.strip_prefix(pages::root().join("scenarios")).expect("the file is in that folder");
        let hashes = vec![OnceLock::new(); ready.eras.len()];
        Candidate { name: name.with_extension("").display().to_string(), ready, hashes }
    }

    /// Returns a run's hash, or `None` if the run was aborted.
    fn hash(&self, era: &Era) -> Option<u64> {
        run(&self.ready, era, 0, false).ok().map(|result| result.hash)
    }

    /// Returns whether a run in one of the scenario's releases changes when `rule` is switched from `value` to another
    /// value.
    fn depends_on(&self, rule: &RuleInfo, value: &str) -> bool {
        let eras = self.ready.eras.iter().zip(&self.hashes);
        eras.filter(|(era, _)| era.rules.values().contains(&(rule.name, value))).any(|(era, hash)| {
            let base = *hash.get_or_init(|| self.hash(era));
            rule.values.iter().filter(|other| other.name != value).any(|other| {
                let mut swapped = era.clone();
                swapped.rules.set(rule.name, other.name).expect("a value of the rule");
                self.hash(&swapped) != base
            })
        })
    }

    /// Returns whether the scenario's `read` list names the rule itself, or a KIP or Kafka issue that changed it.
    fn mentions(&self, rule: &RuleInfo) -> bool {
        self.ready.scenario().read.iter().any(|read| {
            let mut sources = rule.values.iter().flat_map(|value| value.source.split([' ', ',']));
            read == rule.name || sources.any(|word| word == read)
        })
    }
}

impl fmt::Display for Candidate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

/// Returns the values of `rule` that are no exceptions, and on which none of the `scenarios` depends.
fn without_effect(rule: &RuleInfo, mut scenarios: Vec<&Candidate>) -> Vec<String> {
    let mut never = Vec::new();
    for value in rule.values.iter().filter(|value| !is_exception(rule, value.name)) {
        let search = format!("rule {}={}", rule.name, value.name);
        let depends = |scenario: &&Candidate| scenario.depends_on(rule, value.name);
        match hints::find_one(&search, scenarios.iter().copied(), depends) {
            // A scenario that depends on one value is likely to depend on the others, so it is tried first.
            Some(found) => scenarios.sort_by_key(|scenario| scenario.name != found.name),
            None => never.push(format!("{}: {}", rule.name, value.name)),
        }
    }
    never
}

fn is_exception(rule: &RuleInfo, value: &str) -> bool {
    // A scenario has only simulated clients.
    rule.subject == Subject::RealClients
        || EXCEPTIONS.iter().any(|(known, values, _)| *known == rule.name && values.contains(&value))
}

#[test]
fn every_rule_value_decides_a_scenario() {
    let mut never = Vec::new();
    // Skip the rules that have their own tests. The rule `planted` adds deliberate bugs that no Kafka release has, and
    // is tested in `planted.rs`. The rules of the KRaft quorum are also tested separately, except for the minor ones,
    // which no scenario names.
    let left_out =
        [vec!["planted", "planted-in-groups", "planted-in-share-groups"], quorum::names()].concat();
    let rules =
        Rules::list().into_iter().filter(|rule| !left_out.contains(&rule.name) || is_minor(rule.name));
    for rule in rules {
        let (mentioning, others): (Vec<_>, Vec<_>) = SCENARIOS.iter().partition(|one| one.mentions(&rule));
        never.extend(without_effect(&rule, [mentioning, others].concat()));
    }
    assert!(
        never.is_empty(),
        "no scenario depends on these values; write one, or add the reason to EXCEPTIONS:\n  {}",
        never.join("\n  ")
    );
}

#[test]
fn every_quorum_rule_value_decides_a_scenario_that_names_it() {
    let mut never = Vec::new();
    // For each KRaft behaviour that differs between Kafka releases, look for a scenario whose run it affects. Try only
    // the scenarios that mention the behaviour. Trying all would take minutes, because simulated KRaft controllers are
    // never idle.
    let own = |rule: &RuleInfo| quorum::names().contains(&rule.name) && rule.name != "planted-in-quorum";
    for rule in Rules::list().into_iter().filter(|rule| own(rule) && !is_minor(rule.name)) {
        never.extend(without_effect(&rule, SCENARIOS.iter().filter(|one| one.mentions(&rule)).collect()));
    }
    assert!(
        never.is_empty(),
        "no scenario that names these rules in `read` depends on these values:\n  {}",
        never.join("\n  ")
    );
}

#[test]
fn exceptions_name_existing_values_and_give_a_reason() {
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
#[ignore = "slow: runs every scenario for each exception"]
fn exceptions_are_still_needed() {
    let mut needless = Vec::new();
    for rule in Rules::list() {
        for value in rule.values.iter().filter(|value| is_exception(&rule, value.name)) {
            if let Some(scenario) = SCENARIOS.iter().find(|one| one.depends_on(&rule, value.name)) {
                needless.push(format!("{}: {} in {scenario}", rule.name, value.name));
            }
        }
    }
    assert!(
        needless.is_empty(),
        "these values decide a scenario, so remove them from EXCEPTIONS:\n  {}",
        needless.join("\n  ")
    );
}
