//! Checks all Markdown files of the repository, including `docs/reference/`: links and anchors resolve, the files that
//! they name exist, quoted timelines of runs match their snapshots, and the README's counts are true.

use crate::pages::{self, root};
use kafka::rules::Rules;
use kafka::safety::SafetyCheck;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// A Markdown file.
struct Document {
    /// The path of the file from the root of the repository.
    name: String,
    text: String,
}

fn walk(directory: &Path, found: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(directory).expect("the directory can be read") {
        let path = entry.expect("the entry can be read").path();
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        if path.is_dir() && !["target", ".git", "found", "node_modules"].contains(&name) {
            walk(&path, found);
        } else if name.ends_with(".md") {
            found.push(path);
        }
    }
}

fn documents() -> Vec<Document> {
    let mut found = Vec::new();
    walk(root(), &mut found);
    found.sort();
    let read = |path: PathBuf| {
        let name = path.strip_prefix(root()).expect("the file is below the root").display().to_string();
        Document { name, text: std::fs::read_to_string(&path).expect("the document can be read") }
    };
    let all: Vec<Document> = found.into_iter().map(read).collect();
    assert!(all.len() > 20, "only {} Markdown files were found", all.len());
    all
}

impl Document {
    /// Returns the lines outside code blocks.
    fn prose(&self) -> impl Iterator<Item = &str> {
        let mut is_code = false;
        self.text.lines().filter(move |line| {
            let is_fence = line.trim_start().starts_with("```");
            is_code ^= is_fence;
            !is_code && !is_fence
        })
    }

    /// Returns the anchors of the file's headings.
    fn anchors(&self) -> BTreeSet<String> {
        let headings = self.prose().filter(|line| line.starts_with('#'));
        headings.map(|line| pages::anchor(line.trim_start_matches('#'))).collect()
    }

    /// Returns the targets of the file's links, except for absolute URLs.
    fn links(&self) -> Vec<&str> {
        let targets = self.prose().flat_map(|line| line.split("](").skip(1));
        let targets = targets.filter_map(|rest| rest.split(')').next());
        targets.filter(|target| !target.contains("://")).collect()
    }

    fn directory(&self) -> PathBuf {
        root().join(&self.name).parent().expect("a file is inside a directory").to_owned()
    }
}

fn assert_none(found: Vec<String>, what: &str) {
    assert!(found.is_empty(), "{what}:\n  {}", found.join("\n  "));
}

#[test]
fn every_link_and_anchor_resolves() {
    let all = documents();
    let anchors: std::collections::BTreeMap<_, _> =
        all.iter().map(|one| (root().join(&one.name).canonicalize().unwrap(), one.anchors())).collect();
    let mut broken = Vec::new();
    for document in &all {
        for link in document.links() {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let path = match file {
                "" => root().join(&document.name),
                file => document.directory().join(file),
            };
            let Ok(path) = path.canonicalize() else {
                broken.push(format!("{}: {link}", document.name));
                continue;
            };
            if !anchor.is_empty() && !anchors.get(&path).is_some_and(|anchors| anchors.contains(anchor)) {
                broken.push(format!("{}: {link}: there is no such heading", document.name));
            }
        }
    }
    assert_none(broken, "broken links");
}

#[test]
fn every_file_that_is_named_exists() {
    // Some paths in the documentation are placeholders for files that the reader creates. Those files need not exist in
    // the repository.
    let is_example =
        |path: &str| ["/my-", "/our-", "…", "NAME", "*", "<"].iter().any(|part| path.contains(part));
    let mut missing = BTreeSet::new();
    for document in documents() {
        let parts = |c: char| {
            c.is_whitespace() || matches!(c, '`' | '(' | ')' | '"' | '\'' | ',' | ';' | '[' | ']' | '|')
        };
        // A path after `-o` in the documentation is a file that an example command creates. Do not require that file to
        // exist in the repository.
        let text = document.text.replace("-o scenarios/", "-o ");
        for word in text.split(parts) {
            let word = word.split('#').next().unwrap_or(word).trim_end_matches(['.', ':']);
            let is_ours = ["src/", "sim/", "docs/", "scenarios/", "snapshots/", ".ci/"];
            let is_file = word.rsplit('/').next().is_some_and(|name| name.is_empty() || name.contains('.'));
            if !is_file || is_example(word) || !is_ours.iter().any(|folder| word.starts_with(folder)) {
                continue;
            }
            if !root().join(word).exists() && !document.directory().join(word).exists() {
                missing.insert(format!("{}: {word}", document.name));
            }
        }
    }
    assert_none(missing.into_iter().collect(), "files that do not exist");
}

/// In the documentation, the comment `<!-- Cut from snapshots/x.snap -->` marks an excerpt of a run's printed timeline.
/// Each line of the code block after the comment must be in that snapshot.
#[test]
fn every_story_excerpt_matches_its_snapshot() {
    let mut outdated = Vec::new();
    let mut stories = 0;
    for document in documents() {
        for part in document.text.split("<!-- Cut from ").skip(1) {
            let (snapshot, rest) = part.split_once(" -->").expect("the comment ends");
            let full = std::fs::read_to_string(root().join(snapshot)).expect("the snapshot exists");
            let lines: BTreeSet<&str> = full.lines().map(str::trim_end).collect();
            let story = rest.split("```").nth(1).expect("a story follows").lines().skip(1);
            let is_current =
                |line: &&str| line.is_empty() || line.starts_with("$ ") || lines.contains(line.trim_end());
            outdated.extend(
                story.filter(|line| !is_current(line)).map(|line| format!("{}: {line}", document.name)),
            );
            stories += 1;
        }
    }
    assert!(stories > 0, "no story excerpts were found");
    assert_none(outdated, "lines that are not in their snapshot; copy them from it again");
}

#[test]
fn long_reference_documents_link_to_each_of_their_sections() {
    let mut unlisted = Vec::new();
    for document in documents() {
        let is_reference =
            ["docs/reference/", "sim/lab/"].iter().any(|folder| document.name.starts_with(folder));
        if !is_reference || document.text.lines().count() <= 100 {
            continue;
        }
        let links = document.links();
        for heading in document.prose().filter_map(|line| line.strip_prefix("## ")) {
            let link = format!("#{}", pages::anchor(heading));
            if !links.contains(&link.as_str()) {
                unlisted.push(format!("{}: {heading}", document.name));
            }
        }
    }
    assert_none(
        unlisted,
        "headings that are missing from the table of contents of a page with more than 100 lines",
    );
}

#[test]
fn the_readme_begins_with_two_commands_and_a_picture() {
    let readme = pages::read("README.md");
    for start in ["![", "cargo trial run ", "cargo test "] {
        let is_on_first_screen = readme.lines().take(25).any(|line| line.starts_with(start));
        assert!(is_on_first_screen, "none of the first 25 lines of README.md starts with `{start}`");
    }
}

#[test]
fn the_counts_in_the_readme_are_true() {
    let scenarios = crate::json_files::below(&root().join("scenarios")).len();
    let lessons = pages::read("docs/tour.md").lines().filter(|line| line.starts_with("| `tour/")).count();
    let nearest_hundred = |count: usize| (count + 50) / 100 * 100;
    let confirmed = pages::read("docs/reference/confirmed.md");
    let (_, confirmed) = confirmed.split_once("has confirmed ").expect("the page counts the confirmed runs");
    let (confirmed, _) = confirmed.split_once('.').expect("the sentence ends");
    let readme = pages::read("README.md");
    let mut claims = vec![
        format!("about {} scenarios", nearest_hundred(scenarios)),
        format!("and {} [checked properties]", simulator::checkers::PROPERTIES.len()),
        format!("About {} [rules]", nearest_hundred(Rules::list().len())),
        format!("of the {} safety checks that Trial models", SafetyCheck::all().count()),
        format!("(docs/tour.md) of {lessons} lessons"),
        format!("[{}]", confirmed.replace("of these", "of")),
    ];
    claims.retain(|claim| !readme.contains(claim));
    assert_none(claims, "README.md should say");
}

#[test]
fn the_index_of_the_manual_links_to_every_page() {
    let all = documents();
    let index = all.iter().find(|document| document.name == "docs/README.md").expect("the index exists");
    let mut unlisted = Vec::new();
    for document in &all {
        let Some(page) = document.name.strip_prefix("docs/") else { continue };
        let has_own_index =
            ["README.md", "flaws/", "reference/rules-"].iter().any(|start| page.starts_with(start));
        if !has_own_index && !index.links().contains(&page) {
            unlisted.push(page.to_owned());
        }
    }
    assert_none(unlisted, "pages that docs/README.md does not link to");
}

#[test]
fn the_reference_is_generated_except_for_the_methods_of_rust_tests() {
    let mut written = pages::reference_pages();
    written.retain(|page| !pages::read(page).starts_with("<!-- This page is generated"));
    assert_eq!(written, ["docs/reference/rust.md"]);
}
