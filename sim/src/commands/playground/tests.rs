//! Tests that the playground gives the same results as the command line, and reports bad input with its location.

use super::answer;
use serde_json::{Value, json};

fn ask(question: &Value) -> (Value, Vec<Value>) {
    let mut reported = Vec::new();
    let answer = answer(&question.to_string(), &mut |one| {
        reported.push(one.clone());
        true
    });
    (answer, reported)
}

fn story(name: &str) -> Value {
    let (answer, _) = ask(&json!({ "do": "story", "name": name }));
    json!({ "name": name, "text": answer["answer"] })
}

#[test]
fn a_problem_has_a_source_location() {
    let text = "{ \"title\": \"\u{1f600}\", \"clutser\": {} }";
    let (answer, _) = ask(&json!({ "do": "check", "subject": { "name": "mine.json", "text": text } }));
    let problem = &answer["problems"][0];
    assert_eq!(problem["what"], "there is no key `clutser`", "{answer}");
    let units: Vec<u16> = text.encode_utf16().collect();
    let (from, to) = (problem["from"].as_u64().unwrap() as usize, problem["to"].as_u64().unwrap() as usize);
    assert_eq!(String::from_utf16(&units[from..to]).unwrap(), "\"clutser\"");
    assert_eq!((&problem["line"], &problem["column"]), (&json!(1), &json!(17)));
    for bad in ["", "{}", "{\"do\":\"fly\"}", "{\"do\":\"story\",\"name\":\"truncation/high-watermrk\"}"] {
        assert!(super::answer(bad, &mut |_| true)["problems"][0]["what"].is_string(), "{bad}");
    }
}

#[test]
fn a_run_matches_the_command_line() {
    let subject = story("truncation/high-watermark");
    let (answer, _) = ask(&json!({ "do": "run", "subject": subject }));
    let answer = &answer["answer"];
    assert_eq!(answer["came"]["as_expected"], true);
    assert_eq!(answer["came"]["hash"], answer["trace"]["head"]["hash"]);
    let (_, releases) = ask(&json!({ "do": "releases", "subject": subject }));
    assert!(
        releases.iter().any(|one| one["hash"] == answer["came"]["hash"]),
        "one release has the story's hash"
    );
    assert!(releases.iter().any(|one| one["is_broken"] == false));
    let mut changed = subject;
    changed["set"] = json!(["replica.lag.time.max.ms"]);
    let (answer, _) = ask(&json!({ "do": "run", "subject": changed }));
    assert_eq!(
        answer["problems"][0]["what"],
        "`replica.lag.time.max.ms` is not a valid override of a Kafka setting or a release-specific behaviour"
    );
}

#[test]
fn a_second_run_can_be_compared_with_the_first() {
    let mut subject = story("truncation/high-watermark");
    let (alone, _) = ask(&json!({ "do": "run", "subject": subject }));
    assert_eq!(
        (&alone["answer"]["beside"], &alone["answer"]["trace"]["beside"]),
        (&json!(null), &json!(null))
    );
    let mut beside = |beside: &str| {
        subject["beside"] = beside.into();
        ask(&json!({ "do": "run", "subject": subject })).0
    };
    let both = beside(" 0.11.0 ");
    let both = &both["answer"];
    assert_eq!(both["came"]["hash"], alone["answer"]["came"]["hash"]);
    assert_eq!((&both["came"]["is_broken"], &both["beside"]["is_broken"]), (&json!(true), &json!(false)));
    assert_eq!(both["trace"]["beside"]["head"]["era"], "0.11.0.3");
    let both = beside("min.insync.replicas=2");
    let (first, second) = (&both["answer"]["trace"]["head"], &both["answer"]["trace"]["beside"]["head"]);
    assert_eq!((&second["era"], &second["set"]), (&first["era"], &json!(["min.insync.replicas=2"])));
    for (bad, said) in [("2.9", "2.9"), ("min.insync.replica=2", "min.insync.replica")] {
        let answer = beside(bad);
        let what = answer["problems"][0]["what"].as_str();
        assert!(what.is_some_and(|what| what.contains(said)), "{answer}");
    }
}

#[test]
fn a_search_reports_progress_and_can_be_cancelled() {
    let subject = story("truncation/high-watermark");
    let mut left = 3;
    let question = json!({ "do": "seeds", "subject": subject, "from": 1, "count": 100 });
    answer(&question.to_string(), &mut |_| {
        left -= 1;
        left > 0
    });
    assert_eq!(left, 0);
    let question =
        json!({ "do": "explore", "subject": subject, "profile": "elections", "from": 1, "count": 2 });
    let (answer, reported) = ask(&question);
    assert_eq!((answer, reported.len()), (json!({ "answer": null }), 3));
    assert_eq!((&reported[0]["profile"], &reported[1]["seed"]), (&json!("elections"), &json!(1)));
}

#[test]
fn an_invalid_profile_is_rejected_as_on_the_command_line() {
    let (about, _) = ask(&json!({ "do": "about" }));
    assert_eq!(about["answer"]["profiles"][0]["name"], "everything", "the default profile comes first");
    let subject = story("truncation/high-watermark");
    for (profile, what) in
        [("quorum", "has no KRaft controller quorum"), ("quorums", "there is no profile `quorums`")]
    {
        let question =
            json!({ "do": "explore", "subject": subject, "profile": profile, "from": 1, "count": 1 });
        let (answer, reported) = ask(&question);
        assert!(
            reported.is_empty() && answer["text"].as_str().is_some_and(|text| text.contains(what)),
            "{answer}"
        );
    }
}
