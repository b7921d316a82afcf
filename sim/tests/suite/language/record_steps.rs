//! Tests the parts of a scenario file that deal with records and log segments: the steps `records` and `age`, producing
//! tombstones, and the conditions `segments` and `latest`.

use kafka::ids::TopicPartition;
use kafka::log::batch::{BatchHeader, RecordBatch};
use kafka::log::records::Record;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::step::Step;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate;
use simulator::runner::{RunResult, first_era, run};
use trial::internal::parse::parse;

fn scenario(steps: &str) -> Result<ValidScenario, Problem> {
    let text = format!(
        r#"{{ "title": "t", "verdicts": {{ "4.1": "holds" }}, "steps": [{steps}],
            "cluster": {{ "brokers": 3, "topics": {{ "t": {{ "assignment": [[0, 1]] }} }},
                "clients": {{ "producer-1": {{}}, "producer-2": {{ "transactional.id": "x" }} }} }} }}"#
    );
    validate(parse(Source::of("x.json", &text))?, None, &[])
}

fn result(steps: &str) -> RunResult {
    let ready = scenario(steps).unwrap_or_else(|problem| panic!("{}", problem.render(false)));
    run(&ready, first_era(&ready), 0, false).unwrap_or_else(|aborted| panic!("{aborted}"))
}

/// Runs scenario steps, and asserts that all of them succeed and that no correctness property is violated.
fn passes(steps: &str) -> RunResult {
    let result = result(steps);
    assert_eq!(result.unmet, None);
    assert!(result.verdict.holds(), "{}", result.verdict);
    result
}

/// Runs steps, and returns the records in the first segment of `t-0` on its leader.
fn records(steps: &str) -> Vec<Record> {
    let world = passes(&format!(r#"{steps}, {{ "run_for": "2s" }}"#)).world;
    let disk = world.disk(world.nodes.find("broker-0").expect("the broker exists"));
    let directory = format!("/{}/", TopicPartition::new("t", 0));
    let path = disk.paths().into_iter().find(|path| path.contains(&directory) && path.ends_with(".log"));
    let mut bytes = disk.read_path(&path.expect("the log has a segment")).expect("the segment is readable");
    let mut all = Vec::new();
    while let Some(header) = BatchHeader::decode(&bytes) {
        let batch = bytes.split_to(header.size() as usize).slice(header.length()..);
        all.extend(RecordBatch::new(header, batch).records().map(|record| record.expect("a valid record")));
    }
    all
}

#[test]
fn each_record_gets_the_timestamp_that_was_set_before_its_step() {
    let forms = [r#""now""#, r#""-24h""#, r#""+30m""#, r#""seconds""#, r#""none""#, "12345"];
    let steps = forms.map(|form| {
        format!(
            r#"{{ "records": {{ "timestamp": {form} }} }}, {{ "produce": {{ "to": "t-0", "count": 1 }} }}"#
        )
    });
    let all = records(&steps.join(","));
    let times: Vec<i64> = all.iter().map(|record| record.timestamp.0).collect();
    let now = times[1] + 86_400_000;
    assert!((now..now + 1000).contains(&times[0]), "{times:?}");
    assert_eq!(times[2..], [now + 1_800_000, now / 1000, -1, 12345]);
    assert!(all.iter().all(|record| record.headers.is_empty()));
}

#[test]
fn keys_and_tombstones_follow_their_distributions() {
    let of = |distribution: &str| {
        records(&format!(
            r#"{{ "records": {{ "keys": {{ "count": 4, "distribution": "{distribution}" }}, "tombstones": "20%" }} }},
               {{ "workload": {{ "to": "t", "every": "10ms", "records": 100, "count": 10, "size": 8 }} }}"#
        ))
    };
    for (distribution, expected, tolerance) in
        [("round-robin", [250; 4], 0), ("uniform", [250; 4], 50), ("zipf", [480, 240, 160, 120], 50)]
    {
        let all = of(distribution);
        for (number, expected) in expected.into_iter().enumerate() {
            let key = format!("key-{number}");
            let count = all.iter().filter(|record| record.key.as_deref() == Some(key.as_bytes())).count();
            assert!(count.abs_diff(expected) <= tolerance, "{distribution}: {count} records have {key}");
        }
        let tombstones = all.iter().filter(|record| record.value.is_none()).count();
        assert!(tombstones.abs_diff(200) < 50, "{tombstones} tombstones");
    }
}

#[test]
fn latest_sees_only_committed_transactions() {
    let is = |value: &str| {
        format!(
            r#"{{ "run_for": "1s" }}, {{ "expect": {{ "latest": {{ "of": "t-0", "key": "a", "is": {value} }} }} }}"#
        )
    };
    let send = |value: &str| {
        format!(
            r#"{{ "begin": "producer-2" }}, {{ "produce": {{ "to": "t-0", "key": "a", "value": {value}, "by": "producer-2" }} }}"#
        )
    };
    let (commit, abort) =
        (r#"{ "commit": "producer-2" }"#.to_owned(), r#"{ "abort": "producer-2" }"#.to_owned());
    let steps = [
        r#"{ "init": "producer-2" }, { "run_for": "5s" }"#.to_owned(),
        send(r#""a1""#),
        is("null"),
        commit.clone(),
        is(r#""a1""#),
        send(r#""a2""#),
        is(r#""a1""#),
        abort,
        is(r#""a1""#),
        send("null"),
        commit,
        is("null"),
    ];
    passes(&steps.join(","));
}

#[test]
fn unmet_conditions_describe_the_log() {
    let unmet = result(
        r#"{ "produce": { "to": "t-0", "key": "a", "value": "a1" } }, { "run_for": "1s" },
           { "expect": [{ "latest": { "of": "t-0", "key": "a", "is": null } },
                        { "not": { "segments": { "of": "t-0", "at": "broker-1", "count": 1 } } }] }"#,
    );
    let unmet = unmet.unmet.expect("both conditions are false");
    assert!(
        unmet.what.ends_with("key a has no value in t-0; not (log of t-0 on broker-1: 1 segment)"),
        "{}",
        unmet.what
    );
    assert!(unmet.instead[0].contains("ends with a1 for key a, at offset 0"), "{:?}", unmet.instead);
    assert!(unmet.instead[1].contains("on broker-1 has 1 segment with 71 bytes"), "{:?}", unmet.instead);
}

#[test]
fn age_moves_every_wall_clock_and_no_timer() {
    let (plain, aged) =
        (passes(r#"{ "run_for": "1s" }"#), passes(r#"{ "age": "400d" }, { "run_for": "1s" }"#));
    assert_eq!(plain.world.now(), aged.world.now());
    for name in ["broker-0", "broker-2", "producer-1"] {
        let node = plain.world.nodes.find(name).expect("the node exists");
        assert_eq!(aged.world.wall_clock(node).0 - plain.world.wall_clock(node).0, 400 * 86_400_000);
    }
}

#[test]
fn a_null_value_is_written_as_it_is_read() {
    for text in
        [r#"{"produce":{"to":"t-0","value":null,"key":"a"}}"#, r#"{"produce":{"to":"t-0","key":"a"}}"#]
    {
        let step: Step = serde_json::from_str(text).expect("a step");
        assert_eq!(serde_json::to_string(&step).expect("JSON"), text);
    }
}

#[test]
fn mistakes_are_explained() {
    let one = r#"{ "produce": { "to": "t-0", "key": "a", "value": "a1" } }"#;
    for (step, expected) in [
        (r#"{ "produce": { "to": "t-0", "key": "a" } }"#, "exactly one of `value`, `values` and `count`"),
        (r#"{ "produce": { "to": "t-0", "value": "b", "timestamp": 5 } }"#, "in a `records` step"),
        (r#"{ "record": {} }"#, "did you mean `records`?"),
        (r#"{ "records": { "timestamp": "yesterday" } }"#, "`yesterday` is not a timestamp"),
        (r#"{ "records": { "tombstones": "101%" } }"#, "is not a percentage"),
        (r#"{ "records": { "tombstones": "5%" } }"#, "`tombstones` has no effect"),
        (r#"{ "records": { "keys": { "count": 0 } } }"#, "the number of keys must be 1 to"),
        (r#"{ "records": { "keys": { "count": 5 } } }"#, "`keys` has no effect"),
        (r#"{ "records": { "by": "producer-2" } }"#, "`records` step has no effect"),
        (r#"{ "records": { "timestamp": 1 } }, { "records": {} }"#, "`records` step has no effect"),
        (r#"{ "age": "-1d" }"#, "only forward"),
        (r#"{ "expect": { "segments": { "of": "t-0" } } }"#, "checks nothing"),
        (r#"{ "expect": { "latest": { "of": "t-0", "key": "a" } } }"#, "`is` is missing"),
        (
            r#"{ "expect": { "latest": { "of": "t-0", "key": "b", "is": null } } }"#,
            "no record has the key `b`",
        ),
        (r#"{ "set": { "topic": "t", "settings": { "segment.bytes": 200 } } }"#, "`internal.segment.bytes`"),
    ] {
        let problem =
            scenario(&format!(r#"{step}, {one}, {{ "run_for": "1s" }}"#)).expect_err(step).to_string();
        assert!(problem.contains(expected), "{step}: {problem}");
    }
}
