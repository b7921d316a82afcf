//! Generates the course page (`docs/course.md`), which lists the scenarios that teach Kafka (lessons) in reading order.
//!
//! The page is built from the scenario files, which the test suite verifies.
//!
//! This file defines the chapters of the course and the lessons in each chapter. The other scenarios each test one
//! Kafka bug fix or one detail, and the course page omits them. `docs/matrix.md` and the scenario search list them
//! after the lessons of their chapter.

use crate::observers::trace::layout::{PAGE, wrapped};
use crate::scenarios::validate::ValidScenario;

/// A chapter of the course (the list of scenarios that teach Kafka). A chapter is a directory of scenarios on one
/// subject.
struct Chapter {
    name: &'static str,
    about: &'static str,
    order: &'static [&'static str],
}

const CHAPTERS: &[Chapter] = &[
    Chapter {
        name: "tour",
        about: "ten lessons for readers who are new to Kafka",
        order: &[
            "01-replicas",
            "02-high-watermark",
            "03-in-sync-replicas",
            "04-failover",
            "05-acks",
            "06-unclean-election",
            "07-high-watermark-truncation",
            "08-transactions",
            "09-consumer-groups",
            "10-rebalance-livelock",
        ],
    },
    Chapter {
        name: "replication",
        about: "how records are replicated, when they are committed, and which replicas are in sync",
        order: &[
            "high-watermark-and-leo",
            "isr-shrink-expand",
            "slow-follower",
            "new-replica",
            "returning-replica",
            "min-isr",
            "fetch-from-follower",
            "stale-leader",
            "deleted-records",
            "oversized-batch",
        ],
    },
    Chapter {
        name: "failover",
        about: "what the controller does when brokers fail and restart",
        order: &[
            "broker-killed",
            "controller-killed",
            "missed-controller-deletion",
            "zombie-controller",
            "zombie-controller-in-session",
            "controlled-shutdown",
            "late-shutdown-request",
            "preferred-leader",
            "broker-bounce",
            "restarted-too-soon",
            "stop-replica-late",
            "topic-deletion-blocked",
            "request-for-old-broker-epoch",
        ],
    },
    Chapter {
        name: "quorum",
        about: "KRaft clusters: how controllers elect a leader, and how brokers learn of metadata changes",
        order: &[
            "failover-zookeeper-and-kraft",
            "quick-restart-after-kill",
            "clean-restart-waits-for-session",
            "writes-without-quorum",
            "restart-without-quorum",
            "broker-waits-for-metadata-commit",
            "fenced-leader-accepts-writes",
            "eligible-leader-replica",
            "both-replicas-stop-uncleanly",
            "empty-eligible-replica-elected",
            "shutdown-waits-for-paused-broker",
            "enable-unclean-election",
            "reassignment-with-dead-replica",
            "isolated-leader-keeps-leading",
            "read-below-min-isr",
            "isolated-voter-rejoins",
            "controller-shutdown-and-kill",
            "split-vote",
            "failover-resets-sessions",
            "combined-node-failover",
            "single-node-restart",
            "leader-registers-before-fencing",
            "last-leader-loses-records",
            "empty-disk-in-the-isr",
            "fetch-from-before-restart",
            "stale-fetch-response",
            "controller-fetches-snapshot",
            "unflushed-metadata-snapshot",
            "metadata-version-not-raised",
            "one-old-broker",
            "static-voter-loses-its-disk",
            "dynamic-voter-loses-its-disk",
            "replace-controller",
            "fenced-leader-steps-down",
            "auto-join-after-removal",
            "cancel-reassignment",
            "delayed-begin-quorum-epoch",
            "dynamic-broker-config",
            "empty-broker-loads-metadata",
            "metadata-directory-lost",
            "missed-election",
            "one-old-controller",
            "only-replica-loses-its-disk",
            "oversized-topic-creation",
            "pending-isr-change-lost",
            "preferred-leader-check-interval",
            "reassign-back-without-cancel",
            "request-to-starting-broker",
            "settings-of-a-deleted-topic",
            "topic-recreated-while-broker-down",
            "upgrade-kraft-version",
        ],
    },
    Chapter {
        name: "truncation",
        about: "the offset to which a follower truncates its log before it follows a new leader",
        order: &[
            "high-watermark",
            "high-watermark-two-brokers",
            "divergence",
            "two-quick-elections",
            "leader-without-writes",
            "stale-epoch-fetch",
            "fetch-session-stale-epoch",
            "missed-high-watermark",
            "same-leader-again",
            "truncation-never-ends",
            "epoch-start-offset-lost",
            "diverging-fetch",
            "stale-fetch-response",
            "end-offset-goes-back",
            "follower-halts",
            "follower-wipes-its-log",
            "consumer-skips-records",
            "unknown-consumer-epoch",
            "stale-epoch-end-response",
        ],
    },
    Chapter {
        name: "isr",
        about: "how replicas join and leave the ISR",
        order: &[
            "admitted-below-epoch-start",
            "stale-isr-reply",
            "isr-write-retry-fails",
            "high-watermark-stuck-after-shrink",
            "maximal-isr",
            "reelected-leader-stale-offsets",
            "reassignment-ignores-old-replicas",
            "stale-live-broker-list",
            "zkversion-not-equal",
            "idle-follower",
            "dead-broker-added-to-isr",
            "stopped-follower",
        ],
    },
    Chapter {
        name: "election",
        about: "which replicas may become the leader, and which records an unclean election loses",
        order: &[
            "isr-of-one",
            "unclean",
            "unclean-diverges",
            "last-replica-standing",
            "enable-unclean-while-offline",
            "rebalance-during-reassignment",
            "unclean-by-command",
        ],
    },
    Chapter {
        name: "durability",
        about: "whether acknowledged records survive when machines fail",
        order: &["acks", "page-cache", "flush-interval", "checkpoint-lost"],
    },
    Chapter {
        name: "log",
        about: "how a broker stores a partition, deletes and compacts its records, and recovers it after a crash",
        order: &[
            "retention-by-size",
            "records-stamped-yesterday",
            "timestamps-in-seconds",
            "timestamp-blocks-retention",
            "retention-overtakes-consumer",
            "state-topic-not-compacted",
            "quiet-producer-forgotten",
            "compaction",
            "compaction-needs-new-records",
            "slow-reader-misses-tombstone",
            "segment-for-each-append",
            "torn-write",
            "corrupt-segment",
            "recovered-not-flushed",
            "directory-not-synced",
            "truncation-undone-by-power-loss",
            "stale-clean-shutdown-file",
            "leader-disk-fails",
            "deleted-records-after-crash",
            "power-loss-during-compaction",
            "quiet-group-starts-over",
            "cleaner-died-long-ago",
            "consumer-stuck-at-gap",
            "replicas-differ-deleted-key-returns",
            "replicas-differ-aborted-record-commits",
            "replicas-differ-committed-record-aborts",
            "replicas-differ-transaction-never-ends",
            "disk-full-despite-retention-bytes",
            "one-disk-fills",
            "log-directory-fails",
            "restart-with-failed-directory",
            "failed-directory-not-reported",
            "failed-directory-report-times-out",
            "move-fills-target-directory",
            "crash-during-move",
            "retention-lost-by-dynamic-change",
            "partition-metadata-missing",
            "expired-segments-wait-for-next-check",
            "deleted-records-stay-on-disk",
            "retention-above-high-watermark",
            "compacted-above-high-watermark",
            "tombstone-removed-early",
            "compaction-loses-end-offset",
            "acked-record-never-readable",
            "aborted-record-survives-partial-round",
            "commit-marker-removed-before-records",
            "record-key-replaces-abort-marker",
        ],
    },
    Chapter {
        name: "clients",
        about: "how failures affect producers and consumers",
        order: &["retry-duplicates", "reorder-in-flight", "stale-metadata-response", "all-brokers-replaced"],
    },
    Chapter {
        name: "producer",
        about: "how a producer writes each record once, and in order",
        order: &[
            "pipeline",
            "buffer-full",
            "idempotent-retry",
            "default-idempotence-not-applied",
            "partitioner-and-key-order",
            "linger-and-batch",
            "compression",
            "record-without-a-key",
            "five-in-flight",
            "unknown-producer",
            "recreated-topic-not-found",
            "stuck-on-frozen-leader",
            "retry-at-new-leader",
            "batch-too-large",
            "producer-id-needs-controller",
            "timestamp-in-the-future",
            "duplicate-in-a-new-epoch",
            "first-batch-overtaken",
            "idle-producer-in-outage",
            "split-batch-overtaken",
        ],
    },
    Chapter {
        name: "consumer",
        about: "how a consumer tracks its position in a partition, and how that position can become wrong",
        order: &[
            "auto-commit",
            "commit-before-work",
            "work-before-commit",
            "dedup-by-key",
            "worker-threads",
            "unsubscribe-repeats",
            "lag",
            "offset-out-of-range",
            "offsets-for-times",
            "slow-link",
            "slow-link-threshold",
            "read-replica-unreachable",
            "position-in-a-deleted-topic",
        ],
    },
    Chapter {
        name: "groups",
        about: "consumer groups: partition assignment, rebalances and committed offsets",
        order: &[
            "join",
            "idle-member",
            "eager",
            "cooperative",
            "stuck-member-blocks-rebalance",
            "cooperative-livelock",
            "coordinator-killed",
            "double-ownership",
            "zombie-commit",
            "slow-record-rebalance-loop",
            "rebalance-storm",
            "static-membership",
            "static-member-forgotten",
            "static-restart-orphans-partition",
            "join-retries-add-members",
            "dead-member-removed-twice",
            "never-rejoins",
            "stuck-in-completing",
            "leader-rejoin-loop",
            "topic-found-late",
            "broadcast",
            "commit-around-revocation",
            "offsets-expire",
            "offsets-expire-while-joining",
            "offsets-expire-too-early",
            "coordinator-misses-last-commit",
            "stale-offsets-after-failover",
            "new-topic-matches-pattern",
            "deleted-topic-blocks-rebalance",
            "coordinator-clock-corrected",
            "largest-poll-interval",
        ],
    },
    Chapter {
        name: "consumer-protocol",
        about: "the group coordinator of Kafka 4.0, and groups with group.protocol=consumer (KIP-848)",
        order: &[
            "joined-with-nothing",
            "slow-member",
            "livelock-three-ways",
            "stuck-in-listener",
            "zombie-reads-on",
            "coordinator-moves-in-rebalance",
            "commit-crosses-heartbeat",
            "offset-fetch-crosses-heartbeat",
            "two-lost-responses",
            "lost-leave-request",
            "static-member-returns-too-soon",
            "pattern-matches-nothing",
            "there-and-back",
            "conversion-refused",
            "slower-since-4-0",
            "coordinator-never-loads",
        ],
    },
    Chapter {
        name: "transactions",
        about: "atomic writes to several partitions: commits, aborts, markers and fencing",
        order: &[
            "commit-and-abort",
            "consumer-skips-aborted",
            "open-transaction-blocks-readers",
            "blocked-consumer-reports-no-lag",
            "partitions-visible-one-by-one",
            "commit-returns-before-markers",
            "transaction-timeout",
            "last-epoch",
            "close-with-open-transaction",
            "coordinator-dies",
            "commit-times-out-and-succeeds",
            "exactly-once-after-crash",
            "abort-does-not-rewind",
            "zombie",
            "fenced-by-transactional-id",
            "expired-batch-is-fatal",
            "zombie-commits-offsets",
            "zombie-duplicates-result",
            "late-produce-hangs",
            "abort-hanging-transaction",
            "abort-ongoing-transaction",
            "late-produce-in-next-transaction",
            "late-end-txn",
            "late-marker-ends-next-transaction",
            "marker-before-leader-and-isr",
            "fenced-epoch-expires",
            "stuck-in-prepare-commit",
            "offsets-of-a-deleted-topic",
            "poll-skips-aborted-records",
            "commit-after-failed-send",
            "init-times-out",
            "commit-times-out",
            "marker-without-a-leader",
            "coordinator-clock-set-back",
            "coordinator-without-metadata",
            "marker-lost-in-an-election",
            "send-empty-offsets",
        ],
    },
    Chapter {
        name: "load",
        about: "why a broker becomes slow, and how quotas and throttles limit its load",
        order: &[
            "request-path",
            "timing-wheel",
            "handler-threads",
            "slow-disk-blocks-handlers",
            "cold-read-blocks-network-thread",
            "controller-request-waits",
            "control-plane-listener",
            "retry-storm",
            "long-request-timeout",
            "listen-backlog-overflows",
            "larger-listen-backlog",
            "idle-connection-closed",
            "producer-ids-fill-the-heap",
            "recovery-after-kill",
            "quota-sample-expiry",
            "quota-shared-by-client-id",
            "quota-request-percentage",
            "quota-static-default",
            "quota-causes-retries",
            "quota-client-keeps-sending",
            "quota-in-flight-timeout",
            "quota-smaller-than-fetch",
            "reassignment-starves-consumer",
            "throttle-protects-consumer",
            "throttle-below-inflow",
            "throttle-for-all-brokers",
            "forgotten-throttle",
        ],
    },
    Chapter {
        name: "operations",
        about: "restarts, upgrades, deployments and changes to the cluster, and what they cost the clients",
        order: &[
            "rolling-upgrade",
            "roll-without-waiting",
            "restart-with-settings",
            "consumer-deployment",
            "rack-loss",
            "replace-broker",
            "wrong-cluster-id",
            "idle-connection",
        ],
    },
    Chapter {
        name: "patterns",
        about: "patterns that applications build on Kafka, and what the applications must handle themselves",
        order: &[
            "write-ahead-table",
            "retry-and-dead-letter",
            "delay-queue",
            "retry-in-place",
            "poll-after-exception",
            "at-least-once-transform",
            "lag-never-zero",
            "commit-from-new-process",
        ],
    },
];

/// Paragraphs for the course page (`docs/course.md`) that explain why some known Kafka bugs have no scenario. Each
/// entry is a chapter name and the paragraph for that chapter.
const NOT_COVERED: &[(&str, &str)] = &[(
    "transactions",
    "\
Two Kafka bugs have no scenario, because a simulated node is single-threaded. Up to 2.4, a leader read its high
watermark twice for one response. If the value changed in between, the leader could return a record of an open
transaction (KAFKA-9807). From 2.0 to 3.9.0, a stalled thread in the group coordinator could complete offsets with the
outcome of the previous transaction. The offsets were then committed in memory, but aborted in the log (KAFKA-17507).
",
)];

/// The scenarios that a new user should read first. They show a broker failure, how a record is committed, what an
/// acknowledgement guarantees, and a rebalance loop.
pub const FIRST: &[&str] = &[
    "failover/broker-killed",
    "replication/high-watermark-and-leo",
    "durability/acks",
    "replication/min-isr",
    "groups/slow-record-rebalance-loop",
];

/// Common questions about a cluster, each with the scenarios that answer it.
const QUESTIONS: &[(&str, &[&str])] = &[
    ("What can we lose with `acks=1`?", &["durability/acks", "replication/stale-leader"]),
    ("What does `min.insync.replicas` protect?", &["replication/min-isr", "election/isr-of-one"]),
    (
        "What happens if all machines lose power?",
        &["durability/page-cache", "durability/flush-interval", "election/last-replica-standing"],
    ),
    (
        "What happens if the KRaft controllers are down, or get new disks?",
        &[
            "quorum/writes-without-quorum",
            "quorum/restart-without-quorum",
            "quorum/static-voter-loses-its-disk",
        ],
    ),
    ("Should we allow unclean leader election?", &["election/unclean", "election/unclean-diverges"]),
    (
        "How does a rolling restart affect clients?",
        &["failover/controlled-shutdown", "failover/preferred-leader", "groups/static-membership"],
    ),
    (
        "Why does a follower stay out of the ISR?",
        &["replication/slow-follower", "isr/isr-write-retry-fails", "isr/stale-live-broker-list"],
    ),
    (
        "Why was a record written twice?",
        &[
            "clients/retry-duplicates",
            "producer/idempotent-retry",
            "producer/default-idempotence-not-applied",
        ],
    ),
    ("Why are records out of order?", &["clients/reorder-in-flight", "producer/partitioner-and-key-order"]),
    ("Why does `send()` block?", &["producer/buffer-full"]),
    (
        "Why does a consumer read nothing?",
        &["groups/idle-member", "groups/static-restart-orphans-partition", "consumer/slow-link"],
    ),
    (
        "What does exactly-once guarantee, and to which clients?",
        &[
            "transactions/commit-and-abort",
            "transactions/fenced-by-transactional-id",
            "transactions/zombie-commits-offsets",
        ],
    ),
    (
        "Why does our group rebalance all the time?",
        &["groups/slow-record-rebalance-loop", "groups/rebalance-storm", "groups/cooperative-livelock"],
    ),
    (
        "What changes with `group.protocol=consumer`?",
        &[
            "consumer-protocol/slow-member",
            "consumer-protocol/livelock-three-ways",
            "consumer-protocol/there-and-back",
        ],
    ),
    (
        "Why were records processed twice, or never?",
        &["consumer/work-before-commit", "consumer/commit-before-work", "consumer/auto-commit"],
    ),
    (
        "Why has a consumer skipped records?",
        &["consumer/offset-out-of-range", "groups/offsets-expire", "groups/topic-found-late"],
    ),
    (
        "Where did my records go?",
        &["log/records-stamped-yesterday", "log/state-topic-not-compacted", "log/compaction"],
    ),
    (
        "Why are old records not deleted?",
        &["log/retention-by-size", "log/timestamp-blocks-retention", "log/compaction-needs-new-records"],
    ),
    (
        "Why is a broker slow?",
        &["load/slow-disk-blocks-handlers", "load/cold-read-blocks-network-thread", "load/retry-storm"],
    ),
];

/// Returns the chapter of the Kafka course (`docs/course.md`) that a scenario belongs to, or an empty string if it has
/// none.
pub fn chapter_of(story: &str) -> &str {
    story.split_once('/').map_or("", |(chapter, _)| chapter)
}

/// Returns the description of a chapter of the course, or an empty string for an unknown chapter.
pub fn about(chapter: &str) -> &'static str {
    CHAPTERS.iter().find(|known| known.name == chapter).map_or("", |known| known.about)
}

/// Returns the sort key of a scenario in the course: the chapter, the position in the chapter, and the path.
pub fn place(path: &str) -> (usize, usize, String) {
    let (chapter, name) = path.split_once('/').unwrap_or(("", path));
    let known = CHAPTERS.iter().position(|known| known.name == chapter);
    let order = known.map_or(&[][..], |index| CHAPTERS[index].order);
    let among = order.iter().position(|known| *known == name);
    (known.unwrap_or(CHAPTERS.len()), among.unwrap_or(order.len()), path.to_owned())
}

/// Returns whether the course page (`docs/course.md`) lists the scenario whose path is `story`, such as
/// `durability/acks`. A scenario in a chapter's directory is listed only if `CHAPTERS` includes it. A scenario in any
/// other directory is always listed, and a path without a directory never is.
pub(crate) fn is_lesson(story: &str) -> bool {
    let Some((chapter, name)) = story.split_once('/') else { return false };
    CHAPTERS.iter().find(|known| known.name == chapter).is_none_or(|known| known.order.contains(&name))
}

/// Returns a scenario's path relative to `directory`, without the extension: `truncation/high-watermark`.
pub(super) fn path_of(ready: &ValidScenario, directory: &str) -> String {
    let name = ready.parsed.source.name.as_str();
    let directory = directory.trim_end_matches('/');
    let below = name.strip_prefix(directory).map_or(name, |below| below.trim_start_matches('/'));
    below.trim_end_matches(".json").to_owned()
}

/// Returns the Markdown page that lists the teaching scenarios in reading order (`docs/course.md`).
pub fn page(all: &[ValidScenario], directory: &str) -> String {
    let mut sorted: Vec<(String, &ValidScenario)> =
        all.iter().map(|ready| (path_of(ready, directory), ready)).collect();
    sorted.retain(|(path, _)| is_lesson(path));
    sorted.sort_by_key(|(path, _)| place(path));
    let mut text = INTRODUCTION.to_owned();
    text += "\n## Read these five scenarios first\n\n";
    for first in FIRST {
        let found = sorted.iter().find(|(path, _)| path == first);
        let title = found.map_or("", |(_, ready)| ready.scenario().title.as_str());
        let scenario_link = link(first, first, directory);
        text += &format!("1. {scenario_link}: {title}\n");
    }
    text += "\n## Start with a question\n\n| question | scenarios |\n|---|---|\n";
    for (question, paths) in QUESTIONS {
        let links: Vec<String> = paths.iter().map(|path| link(path, path, directory)).collect();
        text += &format!("| {question} | {scenario_links} |\n", scenario_links = links.join(", "));
    }
    text += "\n## Chapters\n\n";
    for Chapter { name: chapter_name, about: description, .. } in CHAPTERS {
        text += &format!("- [{chapter_name}](#{chapter_name}): {description}\n");
    }
    let mut chapter = "";
    for (path, ready) in &sorted {
        let own = chapter_of(path);
        let name = path.strip_prefix(own).unwrap_or(path).trim_start_matches('/');
        if own != chapter {
            text += &format!("\n## {own}\n\n");
            if let Some((_, why)) = NOT_COVERED.iter().find(|(name, _)| *name == own) {
                text += &format!("{why}\n");
            }
            chapter = own;
        }
        text += &entry(name, path, ready, directory);
    }
    text
}

pub(super) fn link(name: &str, path: &str, directory: &str) -> String {
    format!("[`{name}`](../{directory}/{path}.json)")
}

/// Returns a scenario's entry on the course page: a link, the title, and the sentence that says what the scenario
/// teaches (`lesson`).
fn entry(name: &str, path: &str, ready: &ValidScenario, directory: &str) -> String {
    let scenario = ready.scenario();
    let mut text = format!("{}: *{}*.", link(name, path, directory), scenario.title.trim_end_matches('.'));
    text.extend(scenario.lesson.iter().map(|lesson| format!(" {lesson}")));
    let lines = wrapped(&text, PAGE - 2);
    let marks = std::iter::once("- ").chain(std::iter::repeat("  "));
    lines.iter().zip(marks).map(|(line, mark)| format!("{mark}{line}\n")).collect()
}

const INTRODUCTION: &str = "\
# The course

A scenario is one JSON file: a cluster, what happens to it, and the expected verdict for each Kafka release. Run a
scenario by name, as in `trial run durability/acks`, to print a timeline of its events, called a story. Most stories ask
a question (`?`) before the key event and answer it later (`!`): try to answer it yourself first. `trial course` prints
this list.

- [How to read a story](stories.md)
- [The scenario file format](scenarios.md), to write your own
- [What breaks where](matrix.md): every scenario in every release, including the tests of single bug fixes
";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reading_order_comes_first_and_strangers_last() {
        let mut paths =
            ["zoo/a", "truncation/aaa", "truncation/divergence", "truncation/high-watermark", "reference"];
        paths.sort_by_key(|path| place(path));
        assert_eq!(
            paths,
            ["truncation/high-watermark", "truncation/divergence", "truncation/aaa", "reference", "zoo/a"]
        );
    }

    #[test]
    fn every_scenario_that_is_named_here_exists() {
        let of_chapter =
            |chapter: &Chapter| chapter.order.iter().map(|name| format!("{}/{name}", chapter.name)).collect();
        let mut named: Vec<String> =
            CHAPTERS.iter().flat_map(|chapter| -> Vec<_> { of_chapter(chapter) }).collect();
        let asked = QUESTIONS.iter().flat_map(|(_, paths)| paths.iter());
        named.extend(FIRST.iter().chain(asked).map(|path| (*path).to_owned()));
        let scenarios = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../scenarios");
        named.retain(|path| !scenarios.join(path).with_extension("json").is_file());
        assert!(named.is_empty(), "{named:?}");
    }
}
