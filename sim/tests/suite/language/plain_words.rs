//! Tests the old names of scenario keywords, which stored files have, and the two names of some rules. Each pair of
//! names means the same. The built-in files, the schema and the help have only the current keywords.

use crate::migration::file_formats::trial_in;
use kafka::rules::{Rules, plain_name};
use serde_json::Value;
use simulator::language::check::eras::read_override;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::file::Verdict;
use simulator::language::grammar::write::write;
use simulator::language::syntax::source::Source;
use simulator::runner::{first_era, run, seed_of};
use simulator::trials::plan;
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
fn both_names_give_the_same_run() {
    let expected = outcome(ORIGINAL);
    for (original, plain) in REPLACEMENTS {
        assert!(ORIGINAL.contains(original), "{original}");
        assert_eq!(outcome(&ORIGINAL.replace(original, plain)), expected, "{plain}");
    }
    assert_eq!(outcome(&all_plain()), expected);
    let upper_case = all_plain().replace("event_order", "EVENT_ORDER").replace("repaired", "Repaired");
    assert_eq!(outcome(&upper_case), expected);
    let upper_case = ORIGINAL.replace("ties", "TIES").replace("mended", "Mended").replace("steps", "Steps");
    assert_eq!(outcome(&upper_case), expected);
    assert_eq!(outcome(&ORIGINAL.replacen('{', r#"{ "format": 3,"#, 1)), expected);
    let allowed =
        |key: &str| outcome(&ORIGINAL.replace(r#""may_miss": false"#, &format!(r#""{key}": true"#)));
    assert_eq!(allowed("allow_no_effect"), allowed("may_miss"));
}

#[test]
fn every_keyword_is_written_with_its_current_name() {
    let (.., written) = outcome(&ORIGINAL.replace(r#""may_miss": false"#, r#""may_miss": true"#));
    let name = |excerpt: &'static str| excerpt.split('"').nth(1).expect("the excerpt starts with a name");
    for (original, plain) in REPLACEMENTS {
        assert!(
            written.contains(name(plain)) && !written.contains(&format!("\"{}\"", name(original))),
            "{written}"
        );
    }
}

#[test]
fn a_name_of_the_user_may_be_an_old_keyword() {
    let text = r#"{ "title": "mended", "verdicts": { "3.9": "holds" },
        "cluster": { "brokers": 1, "topics": { "told": {}, "sees": {} } },
        "steps": [{ "produce": { "to": "told-0", "value": "mended" } }, { "run_until": { "acked": "mended" } }] }"#;
    let (.., written) = outcome(text);
    assert_eq!(written.matches(r#""mended""#).count(), 3, "{written}");
    assert!(written.contains(r#""told": {}"#) && written.contains(r#""sees": {}"#), "{written}");
}

#[test]
fn the_built_in_files_and_the_examples_have_only_current_names() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let files =
        ["../scenarios", "examples/scenarios"].map(|folder| crate::json_files::below(&root.join(folder)));
    assert!(files.iter().all(|files| !files.is_empty()));
    let keywords =
        ["may_miss", "sees", "in_force", "not_since", "ties", "read_on"].map(|key| format!("\"{key}\":"));
    let others = ["\"told\": {", "\n  \"told\":", "\"fault\": \"mended\""].map(str::to_owned);
    let rules = Rules::list().into_iter().filter(|rule| plain_name(rule.name).is_some());
    let old_names =
        Vec::from_iter(rules.map(|rule| format!("\"{}\"", rule.name)).chain(keywords).chain(others));
    for path in files.concat() {
        let text = std::fs::read_to_string(&path).expect("the file can be read");
        assert_eq!(old_names.iter().find(|old| text.contains(*old)), None, "{}", path.display());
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
        (r#""seed": 7"#, r#""ties": "drawn""#, r#""ties""#, "appears twice"),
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
fn an_error_after_old_keywords_marks_the_text_of_the_file() {
    for (valid, invalid, marked) in [
        (r#""told": "2.8""#, r#""told": "2.7""#, r#""2.7""#),
        (r#""may_miss": false"#, r#""may_miss": 7"#, "7"),
        (r#""read_on": { "by": "consumer-1""#, r#""read_on": { "by": "consumer-9""#, r#""consumer-9""#),
        (r#""do": [{ "say""#, r#""do": [{ "sya""#, r#""sya""#),
        (r#""not_since": {"#, r#""not_since": ={"#, "="),
    ] {
        let text = format!("/* größer\r\n */ {}", ORIGINAL.replacen(valid, invalid, 1));
        let problem = read_text(Source::of("x.json", &text), None, &[], &[]).expect_err(invalid);
        let place = problem.place.as_ref().expect("the error has a position");
        assert_eq!(place.source.text, text);
        assert_eq!(&text[place.bytes.clone()], marked, "{problem}");
    }
}

#[test]
fn the_schema_has_only_the_current_names() {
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
        let has = |name: &str| part.contains(&format!("\"{name}\""));
        assert!(has(plain) && !has(original), "{pointer}: {plain}");
    }
}

#[test]
fn help_has_only_the_current_keywords_and_both_names_of_a_rule() {
    let all = verbs("").expect("there are verbs");
    for (original, plain) in [("read_on", "resume_reading"), ("told", "call_result")] {
        let entry = verbs(plain).expect("a search finds the name");
        assert!(entry.contains(&format!("\n  {plain} ")), "{entry}");
        assert!(!entry.contains(original), "{entry}");
    }
    assert!(all.contains("allow_no_effect") && all.contains("repaired") && !all.contains("mended"), "{all}");
    let (_, list, _) = trial_in(Path::new("."), &["eras", "--list", "rejoin-completion"]);
    assert!(list.contains("  joined-when (rejoin-completion): answered"), "{list}");
}
