//! Generates the reference pages about the `trial` command from its own output: commands, settings, metrics and the
//! control API.

use crate::pages;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

fn assert_current(page: &str, text: &str) {
    pages::whole(&format!("docs/reference/{page}"), text, "suite page").unwrap_or_else(|why| panic!("{why}"));
}

/// Returns what `trial` prints with these arguments, without spaces at the ends of lines.
fn output(arguments: &[&str]) -> String {
    let mut trial = Command::new(env!("CARGO_BIN_EXE_trial"));
    let output =
        trial.args(arguments).env("NO_COLOR", "1").env_remove("COLUMNS").output().expect("trial starts");
    assert!(output.status.success(), "trial {arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).expect("the output is UTF-8");
    text.lines().map(|line| format!("{}\n", line.trim_end())).collect()
}

const COMMANDS_INTRODUCTION: &str = "\
# Commands

This page has the text of `trial --help`, and of `trial COMMAND --help` for each command. An option that has the same text
in several commands is described once, under [Common options](#common-options).
";

/// An option is common if at least so many commands have it.
const COMMON: usize = 3;

/// Splits a help into paragraphs. The lines that describe an option stay with it.
fn paragraphs(help: &str) -> Vec<String> {
    let mut all: Vec<String> = Vec::new();
    for line in help.split_inclusive('\n') {
        let belongs_to_option = line == "\n" || line.starts_with("          ");
        match all.last_mut() {
            Some(last) if belongs_to_option => *last += line,
            _ => all.push(line.to_owned()),
        }
    }
    all
}

/// Returns the long name of the option that a paragraph of a help describes.
fn option_in(paragraph: &str) -> Option<&str> {
    let head = paragraph.lines().next()?;
    let is_option = head.starts_with("      --") || head.starts_with("  -");
    head.split_whitespace().find(|word| word.starts_with("--")).filter(|_| is_option)
}

/// Returns the section of a command, in which the `common` options are only named.
fn section(title: &str, help: &str, common: &[String]) -> String {
    let mut kept: Vec<String> = Vec::new();
    let mut named = Vec::new();
    for paragraph in paragraphs(help) {
        match option_in(&paragraph) {
            Some(option) if common.iter().any(|text| text == paragraph.trim_end()) => {
                named.push(format!("`{option}`"))
            }
            _ => kept.push(paragraph),
        }
    }
    let mut text = String::new();
    for (index, paragraph) in kept.iter().enumerate() {
        let is_heading = ["Options:\n", "Debugging Trial:\n"].contains(&paragraph.as_str());
        if !is_heading || kept.get(index + 1).is_some_and(|next| option_in(next).is_some()) {
            text += paragraph;
        }
    }
    let others =
        if named.is_empty() { String::new() } else { format!("\nCommon options: {}.\n", named.join(", ")) };
    format!("\n## {title}\n\n```text\n{}\n```\n{others}", text.trim_end())
}

#[test]
fn the_page_of_commands_has_their_help() {
    let help = output(&["--help"]);
    let (list, _) = help.split_once("\nOptions:\n").expect("the options follow the commands");
    let lines = list.lines().filter(|line| line.starts_with("  "));
    let names = Vec::from_iter(lines.filter_map(|line| line.split_whitespace().next()));
    assert!(names.len() > 10, "too few commands were found: {names:?}");
    let helps = Vec::from_iter(names.iter().map(|name| output(&[name, "--help"])));
    let mut counts = BTreeMap::new();
    for paragraph in helps.iter().flat_map(|help| paragraphs(help)) {
        if let Some(option) = option_in(&paragraph) {
            *counts.entry((option.to_owned(), paragraph.trim_end().to_owned())).or_insert(0) += 1;
        }
    }
    // A name that is common with two texts would be ambiguous, so only its most frequent text counts.
    let mut most_frequent = BTreeMap::new();
    for ((option, text), count) in counts.into_iter().filter(|(_, count)| *count >= COMMON) {
        let best = most_frequent.entry(option).or_insert((0, String::new()));
        *best = (count, text).max(best.clone());
    }
    let common = Vec::from_iter(most_frequent.into_values().map(|(_, text)| text));
    let mut body = section("trial", &help, &common);
    body += &format!("\n## Common options\n\n```text\n{}\n```\n", common.join("\n\n"));
    for (name, help) in names.iter().zip(&helps) {
        body += &section(&format!("trial {name}"), help, &common);
    }
    assert_current("commands.md", &format!("{COMMANDS_INTRODUCTION}\n{}", pages::with_contents(&body)));
}

#[test]
fn the_page_of_settings_has_their_help() {
    let text = output(&["help", "settings"]);
    assert_current(
        "settings.md",
        &format!("# Settings\n\n`trial help settings` prints:\n\n```text\n{text}```\n"),
    );
}

const METRICS_INTRODUCTION: &str = "\
# Metrics

`trial run FILE --metrics` prints these [metrics](../topics/load.md#metrics), and the condition `metric` tests one. A
name consists of Kafka's `name`, the value of its tag if it has one, and the JMX attribute, as in
`TotalTimeMs.Produce.99thPercentile`. A process counts from zero when it restarts, and `NaN` means that there was nothing
to measure.
";

/// Each kind of process, with a scenario and a node of that kind. A metric is listed under the first kind that has it.
const PROCESSES: [(&str, &str, &str); 5] = [
    ("Brokers", "durability/acks", "broker-0"),
    ("Brokers with `machines`", "load/acceptor", "broker-0"),
    ("KRaft controllers", "durability/acks", "controller-101"),
    ("Producers", "durability/acks", "producer-1"),
    ("Consumers", "tour/09-consumer-groups", "consumer-1"),
];

#[test]
fn the_page_of_metrics_lists_those_of_each_kind_of_process() {
    let (mut body, mut of_brokers) = (String::new(), BTreeSet::new());
    for (heading, scenario, node) in PROCESSES {
        let printed = output(&["run", scenario, "--era", "4.4", "--metrics", "--format", "json"]);
        let run: Value =
            serde_json::from_str(printed.lines().next().expect("a line")).expect("the line is JSON");
        let names = run["metrics"][node].as_object().expect("the node has metrics").keys();
        let mut suffixes: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for name in names.filter(|name| !node.starts_with("broker") || of_brokers.insert((*name).clone())) {
            let (metric, suffix) = name.rsplit_once('.').unwrap_or((name, ""));
            suffixes.entry(metric).or_default().extend((!suffix.is_empty()).then(|| format!(" `.{suffix}`")));
        }
        body += &format!("\n## {heading}\n\n");
        body.extend(suffixes.iter().map(|(metric, own)| format!("- `{metric}`{}\n", own.join(","))));
    }
    assert_current("metrics.md", &format!("{METRICS_INTRODUCTION}\n{}", pages::with_contents(&body)));
}

/// Returns a list item with a name, and the description of that part of the OpenAPI document.
fn item(name: &str, part: &Value) -> String {
    let target =
        part["$ref"].as_str().or(part["items"]["$ref"].as_str()).and_then(|path| path.rsplit('/').next());
    let link = target.map(|name| format!(" ([{name}](#{}))", pages::anchor(name))).unwrap_or_default();
    let about = part["description"].as_str().map(|text| format!(": {text}")).unwrap_or_default();
    format!("- `{name}`{link}{about}\n")
}

/// Returns the members of a JSON object, or nothing for any other value.
fn members(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

#[test]
fn the_page_of_the_control_api_matches_its_openapi_document() {
    let api: Value = serde_json::from_str(include_str!("../../../src/gateway/control/openapi.json"))
        .expect("the file is JSON");
    let text_of =
        |part: &Value| part["description"].as_str().map(|text| format!("{text}\n\n")).unwrap_or_default();
    let mut body = String::from("\n## Routes\n");
    for (path, methods) in members(&api["paths"]) {
        for (method, route) in members(methods) {
            let summary = route["summary"].as_str().expect("a route has a summary");
            body += &format!("\n### {} {path}\n\n{summary}.\n\n{}", method.to_uppercase(), text_of(route));
            let responses = members(&route["responses"]).filter(|(_, response)| response["$ref"].is_null());
            body.extend(responses.map(|(status, response)| item(status, response)));
        }
    }
    body += "\n## Objects\n";
    for (name, object) in members(&api["components"]["schemas"]) {
        body += &format!("\n### {name}\n\n{}", text_of(object));
        body.extend(members(&object["properties"]).map(|(key, part)| item(key, part)));
    }
    let introduction =
        "`GET /openapi.json` of [`trial serve`](../topics/serve.md#control-api) has the full schemas.";
    let contents = pages::with_contents(&body.replace("\n\n\n", "\n\n"));
    assert_current(
        "control-api.md",
        &format!("# The control API\n\n{}{introduction}\n\n{contents}", text_of(&api["info"])),
    );
}
