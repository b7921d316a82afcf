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

This page has the text of `trial --help`, and of `trial COMMAND --help` for each command.
";

#[test]
fn the_page_of_commands_has_their_help() {
    let help = output(&["--help"]);
    let (list, _) = help.split_once("\nOptions:\n").expect("the options follow the commands");
    let lines = list.lines().filter(|line| line.starts_with("  "));
    let names = Vec::from_iter(lines.filter_map(|line| line.split_whitespace().next()));
    assert!(names.len() > 10, "too few commands were found: {names:?}");
    let mut body = format!("\n## trial\n\n```text\n{help}```\n");
    for name in names {
        body += &format!("\n## trial {name}\n\n```text\n{}```\n", output(&[name, "--help"]));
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
    let api: Value = serde_json::from_str(include_str!("../../src/gateway/control/openapi.json"))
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
