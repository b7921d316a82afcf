//! Tests that questions find their stories and commands.

use super::*;

static STORIES: LazyLock<Vec<Story>> = LazyLock::new(Story::all);

/// Returns the stories among the answers to a question.
fn find<'a>(all: &'a [Story], question: &str) -> Vec<&'a Story> {
    let story = |answer| if let Answer::Story(story) = answer { Some(story) } else { None };
    answers(all, question).into_iter().filter_map(story).collect()
}

#[test]
fn questions_in_plain_words_find_their_story() {
    for (question, wanted) in [
        ("rolling restart", "failover/controlled-shutdown"),
        ("acks=1", "durability/acks"),
        ("my consumers do nothing", "groups/idle-member"),
        ("Why do I get duplicates?", "clients/retry-duplicates"),
        ("what happens if a broker dies", "failover/broker-killed"),
        ("min.insync.replicas", "replication/min-isr"),
        ("NotEnoughReplicasException", "replication/min-isr"),
        ("KIP-101", "truncation/high-watermark"),
        ("KAFKA-13141", "truncation/diverging-fetch"),
        ("power failure", "durability/page-cache"),
        ("the group rebalances all the time", "groups/slow-record-rebalance-loop"),
        ("split brain", "failover/zombie-controller"),
        ("consumer lag", "consumer/lag"),
        ("dead letter queue", "patterns/retry-and-dead-letter"),
        ("we lost our offsets", "groups/offsets-expire"),
        ("can I read from a follower?", "replication/fetch-from-follower"),
        ("unclean.leader.election.enable=true", "election/unclean"),
        ("linger.ms", "producer/linger-and-batch"),
        ("rebalence storm", "groups/rebalance-storm"),
        ("split-brain", "failover/zombie-controller"),
        ("where do I start", "tour/01-replicas"),
        ("my records disappeared", "log/records-stamped-yesterday"),
        ("compaction", "log/compaction"),
        ("kubernetes", "tour/15-kubernetes-roll"),
        ("too many open files", "log/segment-for-each-append"),
    ] {
        let found: Vec<&str> = find(&STORIES, question).iter().map(|story| story.name).collect();
        assert!(found.iter().take(2).any(|name| *name == wanted), "{question}: {found:?}");
        assert!(found.len() <= MAX_RESULTS);
    }
    for question in ["tomato", "", "???", "what is it", "the weather in Prague"] {
        let found: Vec<&str> = find(&STORIES, question).iter().map(|story| story.name).collect();
        assert!(found.is_empty(), "{question}: {found:?}");
    }
}

#[test]
fn abbreviations_find_their_story() {
    for (question, wanted) in [
        ("HW truncation", "truncation/high-watermark"),
        ("HWM vs LEO", "replication/high-watermark-and-leo"),
        ("RF=2 min ISR", "replication/min-isr"),
        ("LSO stuck", "transactions/open-transaction-blocks-readers"),
        ("URPs", "replication/slow-follower"),
        ("ELR", "election/last-replica-standing"),
        ("EOS", "transactions/exactly-once-after-crash"),
        ("txn timeout", "transactions/transaction-timeout"),
        ("ZK vs KRaft", "quorum/failover-zookeeper-and-kraft"),
        ("DLQ", "patterns/retry-and-dead-letter"),
        ("ULE", "election/unclean"),
        ("GC pause", "producer/stuck-on-frozen-leader"),
        ("what happens if I add partitions to a topic", "producer/partitioner-and-key-order"),
    ] {
        let found: Vec<&str> = find(&STORIES, question).iter().map(|story| story.name).collect();
        assert!(found.iter().take(2).any(|name| *name == wanted), "{question}: {found:?}");
    }
}

#[test]
fn a_task_finds_its_guide_first() {
    for (task, wanted) in [
        ("replay a failing seed", "find-a-failure"),
        ("cargo test with seeds", "rust-tests"),
        ("write a scenario", "tutorial"),
        ("test my service", "test-your-service"),
        ("test my settings", "tutorial"),
        ("debug a failed test", "test-your-service"),
        ("GitHub Actions", "test-your-service"),
        ("replace Testcontainers", "test-suites"),
        ("report on my cluster", "report"),
        ("teach a failover", "teach-a-failover"),
        ("test an outbox", "guides/compose"),
        ("test with Postgres", "topics/systems"),
    ] {
        let first = answers(&STORIES, task).first().copied();
        let is_wanted =
            matches!(first, Some(Answer::Task { guide, .. }) if guide.ends_with(&format!("/{wanted}.md")));
        assert!(is_wanted, "{task}: {:?}", first.map(Answer::name));
    }
}

#[test]
fn every_guide_has_a_task_and_every_named_page_or_lesson_exists() {
    let root =
        std::path::Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().find(|it| it.join("docs").is_dir());
    let root = root.expect("the tests run in the repository");
    let guides = Question::all().filter_map(|question| Some(root.join(question.guide?))).collect_btree_set();
    assert_eq!(guides.iter().find(|guide| !guide.is_file()), None);
    for entry in std::fs::read_dir(root.join("docs/guides")).expect("the folder exists") {
        let path = entry.expect("the folder can be read").path();
        assert!(guides.contains(&path), "questions.tsv has no task for {}", path.display());
    }
    for lesson in STORIES.iter().flat_map(|story| crate::output::course::introductions(story.chapter())) {
        assert!(STORIES.iter().any(|story| story.name == *lesson), "{lesson} does not exist");
    }
}

#[test]
fn kip_and_issue_numbers_must_match_exactly() {
    for question in ["KIP-405", "kip 405", "what is KIP-405?", "KAFKA-13149"] {
        let found: Vec<&str> = find(&STORIES, question).iter().map(|story| story.name).collect();
        assert!(found.is_empty(), "{question}: {found:?}");
    }
    for question in ["KIP-101", "kip 101"] {
        let found = find(&STORIES, question);
        assert!(!found.is_empty(), "{question}");
        assert!(found.iter().all(|story| story.words().contains_key("kip-101")), "{question}");
    }
}

#[test]
fn consume_transform_produce_finds_transactions() {
    let found = find(&STORIES, "consume transform produce");
    let chapters: Vec<&str> = found.iter().take(3).map(|story| story.chapter()).collect();
    assert_eq!(chapters, ["transactions"; 3]);
}

#[test]
fn hanging_transaction_finds_its_story_first() {
    assert_eq!(find(&STORIES, "hanging transaction")[0].name, "transactions/abort-hanging-transaction");
}

#[test]
fn a_question_about_internals_or_about_a_tool_finds_its_answer_first() {
    for (question, wanted) in [
        ("reactor", "load/acceptor"),
        ("zero copy", "load/zero-copy"),
        ("why is Kafka fast", "load/zero-copy"),
        ("difference between share groups and consumer groups", "tour/14-share-groups"),
        ("how many partitions", "load/more-partitions"),
        ("trace one record", "trial follow"),
        ("perf test", "trial perf"),
    ] {
        let first = answers(&STORIES, question).first().map(|answer| answer.name());
        assert!(first.is_some_and(|name| name.starts_with(wanted)), "{question}: {first:?}");
    }
}

#[test]
fn every_common_question_names_existing_stories_and_finds_its_first_answer() {
    for question in Question::all() {
        for name in question.stories() {
            assert!(STORIES.iter().any(|story| story.name == name), "{name} does not exist");
        }
        let first = answers(&STORIES, question.text).first().map(|answer| answer.name());
        assert_eq!(first, question.command().or(question.stories().next()), "{}", question.text);
    }
}

/// Checks how many of 40 questions get a right first answer. Each row has a question, and its right answers or `none`.
fn assert_right_answers(table: &str, at_least: usize) {
    let rows = Vec::from_iter(table.lines().skip(1).filter_map(|line| line.split_once('\t')));
    let mut wrong = Vec::new();
    for (question, right) in &rows {
        let first = answers(&STORIES, question).first().map_or("none", |answer| answer.name());
        if !right.split(',').any(|name| first == name || first.starts_with(&format!("{name} "))) {
            wrong.push((question, first));
        }
    }
    assert_eq!(rows.len(), 40);
    assert!(rows.len() - wrong.len() >= at_least, "{wrong:#?}");
}

/// The ranking and the common questions were tuned with these questions.
#[test]
fn most_questions_from_forums_get_a_right_first_answer() {
    assert_right_answers(include_str!("forum.tsv"), 35);
}

/// Do not tune the ranking with these questions, so that they show how well it answers new ones.
#[test]
fn most_held_out_questions_get_a_right_first_answer() {
    assert_right_answers(include_str!("held-out.tsv"), 26);
}
