//! Tests the plain-English aliases for scenario keywords and for the names of release-dependent Kafka behaviours. Each
//! alias means the same as the original name. The built-in files have the aliases.

use crate::file_formats::trial_in;
use kafka::rules::{Rules, plain_name};
use serde_json::Value;
use simulator::scenarios::eras::read_override;
use simulator::scenarios::file::Verdict;
use simulator::scenarios::run::{first_era, run, seed_of};
use simulator::scenarios::source::Source;
use simulator::scenarios::syntax::ordered::Ordered;
use simulator::scenarios::validate::ValidScenario;
use simulator::scenarios::write::write;
use simulator::search::explore::plan;
use std::path::Path;
use trial::internal::line_reading;
use trial::internal::parse::read_text;
use trial::internal::reference::verbs;
use trial::internal::schema::schema;

/// A scenario that uses the original name of every keyword that has a plain-English alias.
const ORIGINAL: &str = r#"{
  "title": "Every word that has a plain name",
  "read": ["commit-news"],
  "cluster": {
    "brokers": 1,
    "topics": {
      "orders": { "assignment": [[0]] },
      "__consumer_offsets": { "assignment": [[0]], "cleanup.policy": "compact" },
      "__transaction_state": { "assignment": [[0]], "cleanup.policy": "compact", "min.insync.replicas": 1 }
    },
    "clients": {
      "producer-1": { "transactional.id": "payments" },
      "consumer-1": { "group.id": "billing", "subscribe": "orders" }
    }
  },
  "seed": 7,
  "ties": "drawn",
  "may_miss": true,
  "rules": { "joined-when": "assigned" },
  "in_force": ["exactly-once-append"],
  "steps": [
    { "init": "producer-1" },
    { "run_until": { "told": { "by": "producer-1", "call": "init" } } },
    { "expect": { "not": { "not": { "told": { "by": "producer-1", "call": "init" } } } } },
    { "when": { "told": { "by": "producer-1", "call": "init" }, "do": [{ "say": "ValidScenario." }] } },
    { "run_until": { "owns": { "by": "consumer-1", "count": 1 } } },
    { "pause_reading": { "by": "consumer-1", "of": ["orders-0"] } },
    { "run_for": "1s" },
    { "read_on": { "by": "consumer-1", "of": ["orders-0"] } },
    { "disk": { "at": "broker-0", "fault": "mended" }, "may_miss": false },
    { "run_for": "1s" }
  ],
  "what_if": [{ "say": "another rule", "rules": { "passed-over": "returns" } }],
  "sees": ["BecameLeader"],
  "told": "2.8",
  "verdicts": { "2.8": "holds", "3.9": "holds" },
  "not_since": { "4.0": "There is no ZooKeeper." }
}"#;

/// Excerpts of the scenario [`ORIGINAL`], each paired with the same text in which a keyword is replaced by its
/// plain-English alias.
const REPLACEMENTS: [(&str, &str); 13] = [
    (r#""told": "2.8""#, r#""story_release": "2.8""#),
    (r#""may_miss": true"#, r#""allow_no_effect": true"#),
    (r#""sees""#, r#""expect_notes""#),
    (r#""in_force""#, r#""also_check""#),
    (r#""not_since""#, r#""impossible_since""#),
    (r#""ties""#, r#""event_order""#),
    (r#""may_miss": false"#, r#""allow_no_effect": false"#),
    (r#""read_on""#, r#""resume_reading""#),
    (r#""told": {"#, r#""call_result": {"#),
    (r#""mended""#, r#""repaired""#),
    (r#""commit-news""#, r#""metadata-high-watermark-propagation""#),
    (r#""joined-when""#, r#""rejoin-completion""#),
    (r#""passed-over""#, r#""empty-poll-after-aborted-records""#),
];

/// Returns the text of the test scenario [`ORIGINAL`], with every scenario keyword replaced by its alternative name in
/// plain English.
fn all_plain() -> String {
    REPLACEMENTS.iter().fold(ORIGINAL.to_owned(), |text, (original, plain)| text.replace(original, plain))
}

fn ready(text: &str) -> ValidScenario {
    read_text(Source::of("x.json", text), None, &[], &[])
        .unwrap_or_else(|problem| panic!("{problem}\n{text}"))
}

/// Runs a scenario. Returns the run's hash, its result, and the scenario file as Trial writes it back.
fn outcome(text: &str) -> (u64, Verdict, String) {
    let ready = ready(text);
    let result = run(&ready, first_era(&ready), seed_of(&ready, None), false).expect("the scenario runs");
    assert_eq!(result.unmet, None, "{text}");
    (result.hash, result.verdict, write(ready.scenario()))
}

#[test]
fn a_plain_word_gives_the_same_run_and_the_released_library_writes_the_original() {
    let expected = outcome(ORIGINAL);
    for (original, plain) in REPLACEMENTS {
        assert!(ORIGINAL.contains(original), "{original}");
        assert_eq!(outcome(&ORIGINAL.replace(original, plain)), expected, "{plain}");
    }
    assert_eq!(outcome(&all_plain()), expected);
    let upper_case = all_plain().replace("event_order", "EVENT_ORDER").replace("repaired", "Repaired");
    assert_eq!(outcome(&upper_case), expected);
    let allowed =
        |key: &str| outcome(&ORIGINAL.replace(r#""may_miss": false"#, &format!(r#""{key}": true"#)));
    assert_eq!(allowed("allow_no_effect"), allowed("may_miss"));
}

/// Returns the JSON of a scenario file with each original name replaced by its alias.
fn with_plain_names(file: &Value) -> Value {
    let Ordered::Object(mut entries) = Ordered::of(file) else { panic!("a scenario is an object") };
    simulator::scenarios::syntax::aliases::use_plain_names(&mut entries);
    Ordered::Object(entries).to_string().parse().unwrap()
}

#[test]
fn every_keyword_is_written_with_its_plain_name_but_no_name_of_the_user_is() {
    let json = |text: &str| serde_json::from_str::<Value>(text).expect("the text is JSON");
    assert_eq!(with_plain_names(&json(ORIGINAL)), json(&all_plain()));
    let own_names = json(
        r#"{ "cluster": { "topics": { "told": {}, "sees": {} } },
             "steps": [{ "produce": { "to": "told", "value": "mended" } }, { "list_transactions": { "told": "Empty" } }] }"#,
    );
    assert_eq!(with_plain_names(&own_names), own_names);
}

#[test]
fn the_built_in_files_and_the_examples_have_only_plain_names() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let files =
        ["../scenarios", "examples/scenarios"].map(|folder| crate::json_files::below(&root.join(folder)));
    assert!(files.iter().all(|files| !files.is_empty()));
    for path in files.concat() {
        let text = std::fs::read_to_string(&path).expect("the file can be read");
        let lines: Vec<&str> = text.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
        let file: Value = serde_json::from_str(&lines.concat()).expect("the file is JSON");
        assert!(
            with_plain_names(&file) == file,
            "{} has the older name of a keyword or a rule",
            path.display()
        );
    }
}

#[test]
fn a_plain_rule_name_works_in_files_options_replay_lines_and_the_library() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let path = folder.path().join("x.json");
    std::fs::write(&path, ORIGINAL).expect("the file is written");
    for rule in Rules::list() {
        let Some(plain) = plain_name(rule.name) else { continue };
        let value = rule.values[0].name;
        let with_name = |name: &str| {
            let text = ORIGINAL.replace(r#""joined-when": "assigned""#, &format!(r#""{name}": "{value}""#));
            let replay = format!("era=2.8.0 profile=elections seed=1 rule={name}={value}");
            let (drawn, _) = line_reading::read(&[replay]).expect("the replay line is valid").generate();
            let runs = trial::scenario(&path).era("2.8").rule(name, value).run().expect("the rule exists");
            let option = read_override(&format!("{name}={value}"));
            (outcome(&text), option, plan::hash(&drawn.scenario), runs[0].result.hash)
        };
        assert_eq!(with_name(plain), with_name(rule.name), "{plain}");
    }
}

#[test]
fn an_error_marks_the_right_text_when_a_plain_word_is_used() {
    // Each row introduces one mistake into a valid scenario file. The columns are:
    //
    // 1. the text to replace,
    // 2. its invalid replacement,
    // 3. the text that the error must point to,
    // 4. a part of the expected error message.
    for (valid, invalid, marked, message) in [
        (r#""story_release": "2.8""#, r#""story_release": "2.7""#, r#""2.7""#, "has no expected result"),
        ("BecameLeader", "BecameLeeder", r#""BecameLeeder""#, "is not the name of an event"),
        ("exactly-once-append", "exactly-twice", r#""exactly-twice""#, "there is no property"),
        (r#""There is no ZooKeeper.""#, r#"" ""#, r#"" ""#, "the reason is empty"),
        (r#""drawn""#, r#""drwan""#, r#""drwan""#, "did you mean `drawn`?"),
        ("event_order", "event_ordr", r#""event_ordr""#, "did you mean `event_order`?"),
        ("repaired", "repared", r#""repared""#, "did you mean `repaired`?"),
        (r#""assigned""#, r#""asigned""#, r#""asigned""#, "not a value of rule `rejoin-completion`"),
        (
            r#""resume_reading": { "by": "consumer-1""#,
            r#""resume_reading": { "by": "consumer-9""#,
            r#""consumer-9""#,
            "consumer-9",
        ),
        (
            r#""call_result": { "by": "producer-1""#,
            r#""call_result": { "by": "consumer-9""#,
            r#""consumer-9""#,
            "consumer-9",
        ),
        (r#""seed": 7"#, r#""ties": "drawn""#, r#""event_order""#, "appears twice"),
        (
            r#""allow_no_effect": false"#,
            r#""allow_no_effect": false, "may_miss": false"#,
            r#""may_miss""#,
            "appears twice",
        ),
        (r#""do": ["#, r#""told": {}, "do": ["#, r#""told""#, "appears twice"),
        (r#""assigned""#, r#""assigned", "joined-when": "answered""#, r#""answered""#, "is set twice"),
    ] {
        let text = all_plain().replacen(valid, invalid, 1);
        let problem = read_text(Source::of("x.json", &text), None, &[], &[]).expect_err(invalid);
        let place = problem.place.as_ref().expect("the error has a position");
        assert_eq!(&text[place.bytes.clone()], marked, "{problem}");
        assert!(problem.to_string().contains(message), "{problem}");
    }
}

#[test]
fn the_schema_lists_both_names() {
    let schema: Value = serde_json::from_str(&schema()).expect("the schema is JSON");
    for (pointer, original, plain) in [
        ("/properties", "told", "story_release"),
        ("/properties", "may_miss", "allow_no_effect"),
        ("/properties", "sees", "expect_notes"),
        ("/properties", "in_force", "also_check"),
        ("/properties", "not_since", "impossible_since"),
        ("/properties", "ties", "event_order"),
        ("/$defs/Step/oneOf/0", "may_miss", "allow_no_effect"),
        ("/$defs/Step/oneOf", "read_on", "resume_reading"),
        ("/$defs/Condition", "told", "call_result"),
        ("/$defs/RunUntil", "told", "call_result"),
        ("/$defs/When", "told", "call_result"),
        ("/$defs/Fault", "mended", "repaired"),
    ] {
        let part = schema.pointer(pointer).expect(pointer).to_string();
        let position = |name: &str| part.find(&format!("\"{name}\"")).expect(name);
        assert!(position(plain) < position(original), "{pointer}: {plain}");
    }
}

#[test]
fn help_shows_the_plain_name_and_mentions_the_original_once() {
    let all = verbs("").expect("there are verbs");
    for (original, plain) in [("read_on", "resume_reading"), ("told", "call_result")] {
        let entry = verbs(original).expect("a search finds the original name");
        assert_eq!(Some(&entry), verbs(plain).as_ref());
        assert!(entry.contains(&format!("\n  {plain} ")), "{entry}");
        assert_eq!(entry.matches(original).count(), 1, "{entry}");
    }
    assert!(all.contains("allow_no_effect") && all.contains("repaired") && !all.contains("mended"), "{all}");
    let (_, list, _) = trial_in(Path::new("."), &["eras", "--list", "rejoin-completion"]);
    assert!(list.contains("  joined-when (rejoin-completion): answered"), "{list}");
}
