//! Tests how commands write their output: to symbolic links and pipes, and with control characters in the user's text.

use crate::migration::file_formats::trial_in;
use crate::size;
use std::fs;
use std::os::unix::fs::{FileTypeExt, symlink};
use std::process::Command;

/// A test scenario that violates a correctness property. The placeholder `TEXT` stands wherever a user may write free
/// text, such as in the title.
const SCENARIO: &str = r#"{ "title": "TEXT", "lesson": "TEXT", "about": ["TEXT"], "read": ["TEXT"],
  "cluster": { "brokers": 1, "topics": { "t": {} }, "clients": { "producer-1": { "client.id": "TEXT" } } },
  "steps": [
    { "say": "TEXT" }, { "ask": "TEXT" }, { "drop": { "api": "Produce", "response": true, "count": 1, "as": "TEXT" } },
    { "produce": { "to": "t-0", "value": "m1" } }, { "run_until": { "acked": "m1" } }, { "answer": "TEXT" } ],
  "what_if": [{ "say": "TEXT", "era": "2.7" }],
  "format": 2, "also_check": ["exactly-once-append"],
  "verdicts": { "2.8": { "violates": ["exactly-once-append"] } } }"#;

fn words(call: &str) -> Vec<&str> {
    call.split(' ').collect()
}

#[test]
fn no_output_has_control_characters_or_bidirectional_overrides() {
    let folder = tempfile::tempdir().expect("a folder");
    let text = r"a\u001b[2J\u0007\r\u007f\u009b\u061c\u200f\u202e\u2066z";
    fs::write(folder.path().join("x.json"), SCENARIO.replace("TEXT", text)).expect("the file is written");
    for call in [
        "run x.json --zoom messages",
        "run x.json --format json --zoom story",
        "run x.json --seeds 0..2",
        "eras x.json",
        "replay x.json",
        "view x.json -o -",
        "view x.json --format trace",
        "view x.json --format perfetto",
        "view x.json --format mermaid",
        "sweep x.json --set linger.ms=0,1",
        "sweep x.json --set linger.ms=0,1 --format json",
        "sweep x.json --set linger.ms=0,1 --format html -o -",
        "why x.json --futures 0",
        "why x.json --futures 0 --format json",
        "shrink x.json --tries 1 -o shrunk.json",
    ] {
        let (code, output, errors) = trial_in(folder.path(), &words(call));
        assert!(code <= 1 && !output.is_empty(), "{call}: {errors}");
        let file = fs::read_to_string(folder.path().join("shrunk.json")).unwrap_or_default();
        let is_bad = |c: &char| {
            c.is_control() && !"\n\t".contains(*c) || "\u{61c}\u{200f}\u{202e}\u{2066}".contains(*c)
        };
        assert_eq!([output.as_str(), &errors, &file].concat().chars().find(is_bad), None, "{call}");
        if ["json", "trace", "perfetto"].iter().any(|format| call.contains(&format!("--format {format}"))) {
            for line in output.lines() {
                serde_json::from_str::<serde_json::Value>(line)
                    .unwrap_or_else(|error| panic!("{call}: {error}"));
            }
        }
    }
}

#[test]
fn a_range_of_releases_is_followed_by_the_releases_that_were_run() {
    let folder = tempfile::tempdir().expect("a folder");
    let eras = |verdicts: &str| {
        let text = r#"{ "title": "t", "cluster": { "brokers": 1 }, "steps": [{ "run_for": "1s" }],
          "verdicts": { VERDICTS } }"#;
        fs::write(folder.path().join("x.json"), text.replace("VERDICTS", verdicts))
            .expect("the file is written");
        let (code, output, errors) = trial_in(folder.path(), &["eras", "x.json"]);
        assert_eq!(code, 0, "{errors}");
        output
    };
    let range = eras(r#""2.7.2": "holds", "2.8.1": "holds""#);
    for wanted in ["2.7.2 – 2.8.1", "were run: 2.7.2, 2.8.1.", "were not run", "trial run x.json --era"] {
        assert!(range.contains(wanted), "{wanted}: {range}");
    }
    let single = eras(r#""2.8.1": "holds""#);
    assert!(!single.contains("were not run"), "{single}");
}

/// Every command that writes to a file named by the user, with the text that the written file must start with.
const WRITERS: [(&str, &str); 5] = [
    ("view x.json -o out.json", "<!doctype html>"),
    ("sweep x.json --set linger.ms=0,1 --format html -o out.json", "<!doctype html>"),
    ("shrink x.json --tries 1 -o out.json", "{\n  \"format\": 4,"),
    ("new out.json", "{\n  \"format\": 4,"),
    ("museum --wing replication --era 3.9 --trials 1 --file out.json", "{\n  \"grammar\": 1,"),
];

/// Only the full tests run `trial shrink` and `trial museum`, which take seconds and write with the same code.
fn writers() -> impl Iterator<Item = (&'static str, &'static str)> {
    let is_slow = |call: &str| call.starts_with("shrink") || call.starts_with("museum");
    WRITERS.into_iter().filter(move |(call, _)| size::is_full() || !is_slow(call))
}

#[test]
fn output_follows_a_link() {
    for (call, starts) in writers() {
        let folder = tempfile::tempdir().expect("a folder");
        let at = |name: &str| folder.path().join(name);
        fs::write(at("x.json"), SCENARIO).expect("the file is written");
        fs::create_dir(at("inner")).expect("a folder");
        symlink("inner/link", at("out.json")).expect("a link");
        symlink("target", at("inner/link")).expect("a link");
        // The output path is a symbolic link whose target does not exist yet. Run `trial view` twice, so that the test
        // also covers overwriting a target that exists.
        for _ in 0..if call.starts_with("view") { 2 } else { 1 } {
            let (code, _, errors) = trial_in(folder.path(), &words(call));
            assert_eq!(code, 0, "{call}: {errors}");
            assert!(at("out.json").is_symlink() && at("inner/link").is_symlink(), "{call}");
            assert!(
                fs::read_to_string(at("inner/target")).expect("the target").starts_with(starts),
                "{call}"
            );
        }
    }
}

#[test]
fn output_goes_into_a_pipe() {
    for (call, starts) in writers() {
        let folder = tempfile::tempdir().expect("a folder");
        let pipe = folder.path().join("out.json");
        fs::write(folder.path().join("x.json"), SCENARIO).expect("the file is written");
        assert!(Command::new("mkfifo").arg(&pipe).status().expect("mkfifo starts").success());
        let copy = fs::File::create(folder.path().join("copy")).expect("a file");
        let mut reader = Command::new("cat").arg(&pipe).stdout(copy).spawn().expect("cat starts");
        let (code, _, errors) = trial_in(folder.path(), &words(call));
        let is_written = code == 0 && pipe.metadata().is_ok_and(|pipe| pipe.file_type().is_fifo());
        if !is_written {
            reader.kill().expect("the reader can be ended");
        }
        reader.wait().expect("the reader ends");
        assert!(is_written, "{call}: {errors}");
        assert!(
            fs::read_to_string(folder.path().join("copy")).expect("the copy").starts_with(starts),
            "{call}"
        );
    }
}

#[test]
fn a_loop_of_links_is_an_error() {
    let folder = tempfile::tempdir().expect("a folder");
    let link = folder.path().join("out.html");
    symlink("out.html", &link).expect("a link");
    let (code, _, errors) = trial_in(folder.path(), &words("view replication/min-isr -o out.html"));
    assert!(code == 2 && errors.contains("out.html cannot be written") && link.is_symlink(), "{errors}");
}

#[test]
fn a_diagram_that_is_too_long_for_mermaid_gets_a_warning() {
    let folder = tempfile::tempdir().expect("a folder");
    for (sentences, is_too_long) in [(1, false), (400, true)] {
        let say = format!(r#"{{ "say": "{}" }},"#, "word ".repeat(30)).repeat(sentences);
        fs::write(folder.path().join("x.json"), SCENARIO.replace(r#"{ "say": "TEXT" },"#, &say))
            .expect("the file is written");
        let (code, diagram, errors) = trial_in(folder.path(), &words("view x.json --format mermaid"));
        assert_eq!(
            (code, diagram.len() > 50_000, errors.contains("maxTextSize")),
            (0, is_too_long, is_too_long)
        );
    }
}

#[test]
fn a_misspelt_range_of_releases_gets_a_suggestion() {
    let folder = tempfile::tempdir().expect("a folder");
    let newest = format!("2.8..{}", kafka::era::RELEASES.last().expect("there are releases").line());
    for (given, meant) in [
        ("2.8 3.9", "2.8..3.9"),
        ("2.8-3.9", "2.8..3.9"),
        ("..3.9", "2.8..3.9"),
        ("2.8..", &newest),
        ("2.8..latest", &newest),
    ] {
        let (code, _, errors) = trial_in(folder.path(), &words(&format!("eras {given}")));
        assert!(code == 2 && errors.contains(&format!("as in `{meant}`")), "{given}: {errors}");
    }
}

#[test]
fn counting_one_release_again_keeps_the_counts_of_the_others() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("m.json");
    let mut book = trial::internal::museum::ResultsFile::default();
    let wing = trial::internal::museum::BugCategory::Replication;
    let no_rung =
        wing.releases().into_iter().find(|release| wing.tested_release_of(*release) != Some(*release));
    let no_rung = no_rung.expect("some release changes no rule");
    book.continued(wing, no_rung, "stale").0.trials = 7;
    book.write(&file).expect("the file is written");
    let (code, _, errors) = trial_in(
        folder.path(),
        &words("museum --wing replication --era 3.9 --trials 1 --anew --file m.json"),
    );
    assert_eq!(code, 0, "{errors}");
    let book = trial::internal::museum::ResultsFile::read(&file).expect("the results file can be read");
    assert_eq!(book.results(wing, no_rung).map(|rung| rung.trials), Some(7));
}
