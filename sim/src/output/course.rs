//! Generates the course page, which lists the scenarios that teach Kafka (lessons) in reading order.
//!
//! The page is built from the scenario files, which the test suite verifies.

use super::chapters::{CHAPTERS, Chapter};
use super::questions::Question;
use kafka::collections::SharedSort;
use simulator::base::layout::{PAGE, wrapped};
use simulator::language::check::validate::ValidScenario;

/// Paragraphs for the course page that explain why some known Kafka bugs have no scenario. Each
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

/// Returns the chapter of the course that a scenario belongs to, or an empty string if it has none.
pub fn chapter_of(story: &str) -> &str {
    story.split_once('/').map_or("", |(chapter, _)| chapter)
}

/// Returns the names of the chapters, in reading order.
pub fn chapter_names() -> impl Iterator<Item = &'static str> {
    CHAPTERS.iter().map(|chapter| chapter.name)
}

/// Returns the lessons of other chapters that introduce the subject of a chapter.
#[cfg(any(feature = "stories", test))]
pub fn introductions(chapter: &str) -> &'static [&'static str] {
    match chapter {
        "replication" => &["tour/01-replicas", "tour/02-high-watermark", "tour/03-in-sync-replicas"],
        "failover" => &["tour/04-failover", "quorum/failover-zookeeper-and-kraft"],
        "truncation" => &["tour/07-high-watermark-truncation"],
        "isr" => &["tour/03-in-sync-replicas", "replication/isr-shrink-expand"],
        "election" => &["tour/04-failover", "tour/06-unclean-election"],
        "durability" => &["tour/05-acks"],
        "network" => {
            &["tour/15-kubernetes-roll", "clients/all-brokers-replaced", "operations/idle-connection"]
        }
        "log" => &["tour/12-retention"],
        "producer" => &["tour/05-acks", "tour/11-keys"],
        "groups" => &["tour/09-consumer-groups", "tour/10-rebalance-livelock"],
        "consumer-protocol" => &["tour/13-consumer-protocol"],
        "share-groups" => &["tour/14-share-groups"],
        "transactions" => &["tour/08-transactions"],
        _ => &[],
    }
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

/// Returns whether the course page lists the scenario whose path is `story`, such as
/// `durability/acks`. A scenario in a chapter's directory is listed only if `CHAPTERS` includes it. A scenario in any
/// other directory is always listed, and a path without a directory never is.
pub fn is_lesson(story: &str) -> bool {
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

/// Returns the Markdown page that lists the teaching scenarios in reading order.
pub fn page(all: &[ValidScenario], directory: &str) -> String {
    let mut sorted: Vec<(String, &ValidScenario)> =
        all.iter().map(|ready| (path_of(ready, directory), ready)).collect();
    sorted.retain(|(path, _)| is_lesson(path));
    sorted.shared_sort_by_key(|(path, _)| place(path));
    let mut text = INTRODUCTION.to_owned();
    text += "\n## Read these five scenarios first\n\n";
    for first in FIRST {
        let found = sorted.iter().find(|(path, _)| path == first);
        let title = found.map_or("", |(_, ready)| ready.scenario().title.as_str());
        let scenario_link = link(first, first, directory);
        text += &format!("1. {scenario_link}: {title}\n");
    }
    text += "\n## Start with a question\n\n| question | scenarios, or a command and its guide |\n|---|---|\n";
    for question in Question::all() {
        let links = question.stories().map(|path| link(path, path, directory));
        let command = question.command().map(|line| format!("`{line}`"));
        let guide = question.guide.map(|path| format!("[{path}](../../{path})"));
        let answers = Vec::from_iter(links.chain(command).chain(guide));
        text += &format!("| {} | {} |\n", question.text.replace("__", "\\_\\_"), answers.join(", "));
    }
    text += "\n## Chapters\n\n";
    for Chapter { name, about, order } in CHAPTERS {
        // A chapter without lessons has no section on this page.
        let target = if order.is_empty() { format!("../../{directory}/{name}") } else { format!("#{name}") };
        text += &format!("- [{name}]({target}): {about}\n");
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
    format!("[`{name}`](../../{directory}/{path}.json)")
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
a question (`?`) before the key event and answer it later (`!`): try to answer it yourself first. `trial course QUESTION`
searches this list.

- [How to read a story](../concepts/stories.md)
- [The scenario file format](../topics/scenarios.md), to write your own
- [What breaks where](matrix.md): every scenario in every release, including the tests of single bug fixes

[Read these five scenarios first](#read-these-five-scenarios-first), [start with a question](#start-with-a-question), or
choose one of the [chapters](#chapters).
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
        named.extend(FIRST.iter().map(|path| (*path).to_owned()));
        let scenarios = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../scenarios");
        named.retain(|path| !scenarios.join(path).with_extension("json").is_file());
        assert!(named.is_empty(), "{named:?}");
    }
}
