//! Plays the call scripts of `sim/vectors/calls/` with `trial::clients`, and compares each result with that of Kafka's
//! Java client. The README there describes the scripts.

mod admin;
mod consumer;
mod producer;
mod releases;
mod run;
mod script;
mod share_consumer;
mod words;

use run::Run;
use script::Script;
use std::fs;

/// Cargo runs a test in the folder of its package.
const FOLDER: &str = "vectors/calls";

/// Returns the lines of a script whose results differ, and the reason if the run has ended early.
fn differences(cluster: &str, script: &Script, protocol: &str) -> Vec<String> {
    let found = tempfile::tempdir().expect("a directory");
    let mut check = trial::cluster().era("4.4").with(cluster).allow_no_effect().shrink(0).found(found.path());
    for (setting, value) in script.settings() {
        check = check.set(setting, value);
    }
    let mut differences = Vec::new();
    let ended = check.try_check(|cluster| {
        differences.clear();
        let mut run = Run::new(cluster.kafka(), script, protocol);
        for line in &script.lines {
            let Some(result) = run.play(cluster, line) else { continue };
            let recorded = line.result(protocol);
            if !words::agree(&result, recorded) {
                differences
                    .push(format!("{}\n        Java:  {recorded}\n        Trial: {result}", line.text));
            }
        }
    });
    differences
        .extend(ended.err().map(|failed| failed.to_string().lines().take(4).collect::<Vec<_>>().join(" ")));
    differences
}

#[test]
fn each_call_has_the_result_of_the_java_client() {
    let file = fs::read_to_string(format!("{FOLDER}/cluster.json")).expect("the cluster exists");
    let cluster =
        serde_json::from_str::<serde_json::Value>(&file).expect("the file is JSON")["cluster"].to_string();
    let mut paths: Vec<_> =
        fs::read_dir(FOLDER).expect("a folder").map(|entry| entry.unwrap().path()).collect();
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "calls"));
    paths.sort();
    let only = std::env::var("TRIAL_CALLS").unwrap_or_default();
    let (mut runs, mut failures) = (0, Vec::new());
    for path in paths {
        for script in script::parse(&fs::read_to_string(&path).expect("a file of scripts")) {
            for protocol in script.protocols.iter().filter(|_| script.name.contains(&only)) {
                runs += 1;
                let differences = differences(&cluster, &script, protocol);
                if !differences.is_empty() {
                    failures.push(format!("{} {protocol}\n    {}", script.name, differences.join("\n    ")));
                }
            }
        }
    }
    assert!(runs > 0, "no script has `{only}` in its name");
    assert!(failures.is_empty(), "{} of {runs} runs differ:\n{}", failures.len(), failures.join("\n"));
}
