//! Generates the course page (`docs/course.md`): every scenario in reading order, with its lesson.
//!
//! The page is built from the scenario files, which every test run verifies.
//!
//! This file defines the chapters and the order within them. Unlisted scenarios come last in their chapter, sorted by
//! name, and unlisted chapters come last.

use crate::scenario::validate::Ready;
use crate::trace::layout::{PAGE, wrapped};

pub use super::matrix::{Cell, Row, demanded, matrix, matrix_page, rows};
pub use super::matrix_data::matrix_json;

/// A directory of scenarios.
struct Chapter {
    name: &'static str,
    about: &'static str,
    order: &'static [&'static str],
}

const CHAPTERS: &[Chapter] = &[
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
            "why-not-read-from-followers",
            "stale-leader",
            "deleted-records",
        ],
    },
    Chapter {
        name: "failover",
        about: "what the controller does when brokers fail and restart",
        order: &[
            "broker-killed",
            "controller-killed",
            "controller-gone-unseen",
            "zombie-controller",
            "zombie-controller-in-session",
            "controlled-shutdown",
            "late-shutdown",
            "preferred-leader",
            "broker-bounce",
            "restarted-too-soon",
            "stop-replica-late",
            "topic-deletion-blocked",
        ],
    },
    Chapter {
        name: "quorum",
        about: "KRaft clusters: how controllers elect a leader, and how brokers learn of metadata changes",
        order: &[
            "failover-then-and-now",
            "quick-is-not-quicker",
            "restart-that-waits",
            "business-as-usual",
            "no-way-in-no-way-out",
            "elected-and-not-told",
            "fenced-and-serving",
            "last-one-standing",
            "who-remembers-must-follow",
            "back-with-an-empty-log",
            "one-asleep-another-cannot-leave",
            "switch-without-a-wire",
            "move-that-waits-for-the-dead",
            "king-of-an-island",
            "read-and-gone",
            "prodigal-voter",
            "controller-that-says-goodbye",
            "after-you",
            "dead-for-another-session",
            "one-machine-two-roles",
            "alone-and-slow",
            "same-epoch-fewer-records",
            "unclean-although-forbidden",
            "empty-disk-in-the-isr",
            "answer-from-another-age",
            "slept-through-the-log",
            "snapshot-of-length-zero",
            "upgraded-by-half",
            "one-old-broker",
            "voter-that-forgot",
            "new-disk-no-vote",
            "fourth-controller",
        ],
    },
    Chapter {
        name: "truncation",
        about: "where a follower truncates its log before it follows a new leader",
        order: &[
            "high-watermark",
            "high-watermark-two-brokers",
            "divergence",
            "two-quick-elections",
            "leader-that-wrote-nothing",
            "stale-epoch-fetch",
            "fence-with-a-gap",
            "told-once",
            "same-leader-again",
            "truncation-never-ends",
            "epoch-cache-forgets",
            "diverging-fetch",
            "answer-from-before",
            "end-offset-goes-back",
            "follower-halts",
            "follower-wipes-its-log",
            "consumer-skips",
            "epoch-that-is-gone",
        ],
    },
    Chapter {
        name: "isr",
        about: "how replicas join and leave the ISR",
        order: &[
            "admitted-below-epoch-start",
            "stale-isr-reply",
            "own-write-refused",
            "high-watermark-forgotten",
            "maximal-isr",
            "fall-unnoticed",
            "forgotten-members",
            "old-list-of-brokers",
            "zkversion-not-equal",
        ],
    },
    Chapter {
        name: "election",
        about: "which replicas may become the leader, and what an unclean election loses",
        order: &["isr-of-one", "unclean", "unclean-diverges", "last-replica-standing"],
    },
    Chapter {
        name: "durability",
        about: "whether acknowledged records survive when machines fail",
        order: &[
            "acks",
            "page-cache",
            "flush-interval",
            "torn-write",
            "corrupt-segment",
            "checkpoint-lost",
            "recovered-not-flushed",
            "directory-not-synced",
            "cut-comes-back",
            "marker-lies",
        ],
    },
    Chapter {
        name: "clients",
        about: "what a failure means for producers and consumers",
        order: &["retry-duplicates", "reorder-in-flight"],
    },
    Chapter {
        name: "producer",
        about: "how a producer writes each record once, and in order",
        order: &[
            "pipeline",
            "buffer-full",
            "idempotent-retry",
            "defaults-that-were-not-on",
            "partitioner-and-key-order",
            "linger-and-batch",
            "compression",
            "record-without-a-key",
            "five-in-flight",
            "unknown-producer",
        ],
    },
    Chapter {
        name: "consumer",
        about: "how a consumer keeps its position, and how it loses it",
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
            "member-that-never-revokes",
            "cooperative-livelock",
            "coordinator-killed",
            "double-ownership",
            "zombie-commit",
            "kick-out-loop",
            "rebalance-storm",
            "static-membership",
            "static-member-forgotten",
            "partition-of-nobody",
            "ghost-members",
            "late-member",
            "never-rejoins",
            "stuck-in-completing",
            "leader-rejoin-loop",
            "topic-found-late",
            "broadcast",
            "commit-around-revocation",
            "offsets-expire",
            "offsets-expire-while-joining",
            "offsets-expire-too-early",
            "commit-not-read",
            "stale-offsets-after-failover",
        ],
    },
    Chapter {
        name: "transactions",
        about: "atomic writes to several partitions: commits, aborts, markers and fencing",
        order: &[
            "commit-and-abort",
            "never-happened",
            "slow-neighbour",
            "no-lag",
            "all-or-nothing",
            "done-but-not-yet",
            "clock-decides",
            "last-epoch",
            "closed-in-the-middle",
            "coordinator-dies",
            "failed-and-committed",
            "one-result-each",
            "nobody-rewinds",
            // Zombie fencing: each scenario shows a failure that the protection in the previous one still allows.
            "zombie",
            "who-are-you",
            "cannot-go-on",
            "exactly-twice",
            "two-results",
            "late-letter",
            "ended-by-hand",
            "not-hanging",
            "another-place",
            "yesterdays-decision",
            "second-marker",
            // Other transaction bugs.
            "lost-in-the-restart",
            "fence-that-fades",
            "away-and-back",
            "offsets-of-a-deleted-topic",
        ],
    },
    Chapter {
        name: "patterns",
        about: "what applications build on top of Kafka, and what they must do themselves",
        order: &["write-ahead-table", "retry-and-dead-letter", "delay-queue"],
    },
    Chapter {
        name: "rules",
        about: "small differences between releases, one at a time",
        order: &[
            "idle-follower",
            "member-that-left",
            "preferred-again",
            "leaders-go-home",
            "elected-twice",
            "unclean-at-once",
            "nobody-told",
            "stop-requests",
            "left-waiting",
            "expired-controller",
            "home-while-moving",
            "too-large-by-now",
            "epoch-zero",
            "life-before",
            "stale-epoch-answer",
            "disk-fails",
            "metadata-of-yesterday",
            "matching-topics",
            "nearer-replica-gone",
            "passed-over",
            "sent-beyond",
            "marker-alone",
            "too-large-and-committed",
            "fenced-in-vain",
            "init-again",
            "commit-that-waits",
        ],
    },
    Chapter {
        name: "fixes",
        about: "client and broker bugs that a release fixed, and what an upgrade changes",
        order: &[
            "topic-made-later",
            "topic-deleted-under-its-group",
            "topic-made-anew",
            "one-more-topic",
            "other-topics-by-now",
            "one-partition-stops-all",
            "reader-of-a-moving-partition",
            "commits-on-its-own",
            "ghost-of-a-lost-connection",
            "assignment-that-never-came",
            "rebalance-longer-than-a-request",
            "claim-out-of-date",
            "partition-just-added",
            "send-that-never-returns",
            "one-epoch-after-the-other",
            "frozen-leader",
            "asks-a-dead-broker",
            "retries-in-reverse",
            "no-answer-in-time",
            "straight-to-the-new-leader",
            "batch-too-large",
            "refused-batch",
            "partition-passed-over",
            "two-batches-one-number",
            "overslept-connection",
            "answer-to-an-old-question",
            "new-consumer-old-broker",
            "paused-and-fetched-again",
            "one-question-at-a-time",
            "fetch-behind-a-question",
            "asks-every-leader",
            "commit-to-a-frozen-coordinator",
            "poll-that-does-not-return",
            "spin-without-a-coordinator",
            "static-member-not-stored",
            "replicas-change-racks",
            "leaves-during-a-rebalance",
            "no-controller-no-new-producer",
            "done-for-before-it-began",
            "linger-forgotten",
            "only-a-marker-left",
            "clock-set-back",
            "id-that-cannot-expire",
            "coordinator-without-a-log",
            "coordinator-reads-again",
            "offsets-while-loading",
            "old-producer-new-broker",
            "verification-cut-off",
            "coordinator-not-upgraded",
            "fenced-while-verified",
            "second-batch-first",
            "all-brokers-replaced",
            "waits-for-a-fenced-follower",
            "middle-of-a-producer",
            "copy-left-behind",
            "half-stopped",
            "diverged-below-the-start",
            "elected-with-an-emptied-log",
            "told-one-fetch-earlier",
            "one-refused-fetch",
            "member-without-a-replica",
            "order-carried-out-by-half",
            "segment-that-exists-already",
            "record-from-the-future",
            "period-in-a-deleted-topic",
            "deleted-directory-without-segments",
            "half-a-producer-snapshot",
            "half-an-epoch-file",
            "snapshot-ahead-of-its-log",
            "half-a-topic",
            "partition-of-a-dying-topic",
            "move-that-comes-back",
            "coordinator-refused-by-its-log",
            "static-member-at-a-new-coordinator",
            "leader-that-does-not-leave",
            "goal-that-moves-on",
            "name-that-stays-taken",
            "one-lost-heartbeat",
            "controller-that-never-registers",
            "older-than-remembered",
        ],
    },
    Chapter {
        name: "regressions",
        about: "failures found by random runs, and suspected Kafka bugs",
        order: &[
            "deleted-and-back",
            "last-words",
            "moved-away-and-back",
            "move-that-nobody-reads",
            "leader-of-nothing",
            "producer-of-yesterday",
            "marker-without-a-leader",
            "vote-without-room",
        ],
    },
];

/// For each chapter, a paragraph on the known Kafka bugs that have no scenario, and why.
const NOT_COVERED: &[(&str, &str)] = &[(
    "transactions",
    "\
Two Kafka bugs have no story here, because a simulated node is single-threaded. Up to 2.4, a leader read its high
watermark twice for one response, and could return a record of an open transaction if the value changed in between
(KAFKA-9807). From 2.0 to 3.9.0, a stalled thread in the group coordinator could complete offsets with the outcome of
the previous transaction: committed in memory, but aborted in the log (KAFKA-17507).
",
)];

/// The stories to read first: a broker failure, how a record is committed, what an acknowledgement guarantees, and a
/// rebalance loop.
pub const FIRST: &[&str] = &[
    "failover/broker-killed",
    "replication/high-watermark-and-leo",
    "durability/acks",
    "replication/min-isr",
    "groups/kick-out-loop",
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
        "What happens if the controllers of a quorum are gone, or get new disks?",
        &["quorum/business-as-usual", "quorum/no-way-in-no-way-out", "quorum/voter-that-forgot"],
    ),
    ("Should we allow unclean leader election?", &["election/unclean", "election/unclean-diverges"]),
    (
        "What does a rolling restart cost?",
        &["failover/controlled-shutdown", "failover/preferred-leader", "groups/static-membership"],
    ),
    (
        "Why does a follower stay out of the ISR?",
        &["replication/slow-follower", "isr/own-write-refused", "isr/old-list-of-brokers"],
    ),
    (
        "Why was a record written twice?",
        &["clients/retry-duplicates", "producer/idempotent-retry", "producer/defaults-that-were-not-on"],
    ),
    ("Why are records out of order?", &["clients/reorder-in-flight", "producer/partitioner-and-key-order"]),
    ("Why does `send()` block?", &["producer/buffer-full"]),
    (
        "Why does a consumer read nothing?",
        &["groups/idle-member", "groups/partition-of-nobody", "consumer/slow-link"],
    ),
    (
        "What does exactly once mean, and for whom?",
        &["transactions/commit-and-abort", "transactions/who-are-you", "transactions/exactly-twice"],
    ),
    (
        "Why does our group rebalance all the time?",
        &["groups/kick-out-loop", "groups/rebalance-storm", "groups/cooperative-livelock"],
    ),
    (
        "Why were records processed twice, or never?",
        &["consumer/work-before-commit", "consumer/commit-before-work", "consumer/auto-commit"],
    ),
    (
        "Why has a consumer skipped records?",
        &["consumer/offset-out-of-range", "groups/offsets-expire", "groups/topic-found-late"],
    ),
];

/// The chapter of a story; empty if it has none.
pub fn chapter_of(story: &str) -> &str {
    story.split_once('/').map_or("", |(chapter, _)| chapter)
}

/// Returns the description of a chapter, or an empty string for an unknown chapter.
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

/// Returns a scenario's path relative to `directory`, without the extension: `truncation/high-watermark`.
pub(super) fn path_of(ready: &Ready, directory: &str) -> String {
    let name = ready.parsed.source.name.as_str();
    let directory = directory.trim_end_matches('/');
    let below = name.strip_prefix(directory).map_or(name, |below| below.trim_start_matches('/'));
    below.trim_end_matches(".json").to_owned()
}

/// Returns the course page as Markdown.
pub fn page(all: &[Ready], directory: &str) -> String {
    let mut sorted: Vec<(String, &Ready)> =
        all.iter().map(|ready| (path_of(ready, directory), ready)).collect();
    sorted.sort_by_key(|(path, _)| place(path));
    let mut text = INTRODUCTION.to_owned();
    text += "\n## Read these five first\n\n";
    for first in FIRST {
        let found = sorted.iter().find(|(path, _)| path == first);
        let title = found.map_or("", |(_, ready)| ready.scenario().title.as_str());
        text += &format!("1. {}: {title}\n", link(first, first, directory));
    }
    text += "\n## Start with a question\n\n| question | scenarios |\n|---|---|\n";
    for (question, paths) in QUESTIONS {
        let links: Vec<String> = paths.iter().map(|path| link(path, path, directory)).collect();
        text += &format!("| {question} | {} |\n", links.join(", "));
    }
    let mut chapter = "";
    for (path, ready) in &sorted {
        let own = chapter_of(path);
        let name = path.strip_prefix(own).unwrap_or(path).trim_start_matches('/');
        if own != chapter {
            text += &match (own, about(own)) {
                ("", _) => "\n## Benchmarks\n\n".to_owned(),
                (own, "") => format!("\n## {own}\n\n"),
                (own, about) => format!("\n## {own}: {about}\n\n"),
            };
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

/// Returns a scenario's entry on the course page: its link, title and lesson.
fn entry(name: &str, path: &str, ready: &Ready, directory: &str) -> String {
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
scenario by name to read it as a story: `trial run durability/acks`. Most stories ask a question (`?`) before the key
event and answer it later (`!`): try to answer it yourself first. `trial course` prints this list.

- [How to read a story](stories.md)
- [The scenario file format](scenarios.md), to write your own
- [What breaks where](matrix.md): every scenario in every release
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
