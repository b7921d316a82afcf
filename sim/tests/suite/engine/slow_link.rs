//! Compares consumers on a link of 8,000 bytes per second with measurements of real consumers: how many records arrive
//! in 25 s, and when the first one arrives. A fetch that is larger than bandwidth times timeout never completes.

use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate;
use simulator::runner::{run, run_measured};
use std::path::Path;
use trial::internal::parse::parse;

/// One measurement of a real Kafka consumer on a slow link. The fields are:
///
/// 1. the consumer's Kafka release,
/// 2. its fetch size,
/// 3. its request timeout, if not the default,
/// 4. the number of 1,000-byte records per batch,
/// 5. optionally, the number of records read in 25 s,
/// 6. optionally, the milliseconds until the first record, including the consumer's start-up.
type Measured = (&'static str, u32, Option<u32>, u32, Option<u64>, Option<u64>);

const FLOWS: &[Measured] = &[
    ("3.9.1", 20_000, Some(5_000), 4, Some(153), Some(3_000)),
    ("3.9.1", 36_000, Some(5_000), 4, Some(160), Some(4_900)),
    ("3.9.1", 60_000, Some(8_000), 4, None, None),
    ("1.1.1", 60_000, None, 4, None, Some(7_800)),
];
const STANDS_STILL: &[Measured] = &[
    ("3.9.1", 60_000, Some(5_000), 4, None, None),
    ("2.0.1", 60_000, Some(5_000), 4, None, None),
    // A broker returns the first batch whole, even if the batch is larger than the consumer's fetch size.
    ("3.9.1", 20_000, Some(5_000), 60, None, None),
];

/// Builds a scenario in which a consumer reads from offset `start` over a slow link. The scenario ends with the steps
/// `then`.
fn scenario((release, fetch, timeout, records, ..): Measured, start: u32, then: &str) -> ValidScenario {
    let timeout = timeout.map_or(String::new(), |timeout| format!(r#", "request.timeout.ms": {timeout}"#));
    let line = release.rsplit_once('.').expect("a patch release").0;
    let text = format!(
        r#"{{
  "title": "t",
  "cluster": {{
    "brokers": 1,
    "topics": {{ "orders": {{ "assignment": [[0]] }} }},
    "clients": {{
      "producer-1": {{ "batch.size": 100000 }},
      "consumer-1": {{ "fetch.max.bytes": {fetch}, "max.partition.fetch.bytes": {fetch}{timeout} }}
    }}
  }},
  "also_check": ["fetch-progress"],
  "steps": [
    {{ "produce": {{ "to": "orders-0", "value": "m1" }} }},
    {{ "run_until": {{ "acked": "m1" }} }},
    {{ "workload": {{ "to": "orders-0", "every": "1ms", "records": {records}, "size": 1000, "count": 200 }} }},
    {{ "run_for": "5s" }},
    {{ "slow_link": {{ "from": "broker-0", "to": "consumer-1", "bandwidth": 8000, "one_way": true }} }},
    {{ "consume": {{ "from": "orders-0", "start": {start} }} }},
    {then}
  ],
  "verdicts": {{ "{line}": "holds" }}
}}"#
    );
    let parsed = parse(Source::of("slow.json", &text)).unwrap_or_else(|problem| panic!("{problem}"));
    let asked = simulator::language::check::eras::read(release).expect("a release");
    validate(parsed, Some(&asked), &[]).unwrap_or_else(|problem| panic!("{problem}"))
}

#[test]
fn a_fetch_that_fits_the_timeout_runs_at_the_speed_of_the_link() {
    for measured in FLOWS {
        let (.., read, first) = *measured;
        let ready = scenario(*measured, 0, r#"{ "run_for": "25s" }"#);
        let result = run_measured(&ready, ready.asked.as_ref().expect("a release was requested"), 0, false)
            .expect("the scenario runs");
        assert!(result.verdict.holds(), "{measured:?}: {}", result.verdict);
        let ours = result.world.metrics.story.read;
        assert!(
            ours > 0 && read.is_none_or(|read| ours.abs_diff(read) <= read / 8),
            "{measured:?}: the simulated consumer read {ours}"
        );
        let began = result.ended.0 - 25_000_000;
        let ready = scenario(*measured, 0, r#"{ "run_until": { "read": "m1" } }"#);
        let result = run(&ready, ready.asked.as_ref().expect("a release was requested"), 0, false)
            .expect("the scenario runs");
        let ours = (result.ended.0 - began) / 1000;
        assert!(
            first.is_none_or(|first| ours <= first && ours + 700 >= first),
            "{measured:?}: the simulated consumer got its first record after {ours} ms"
        );
    }
}

#[test]
fn a_fetch_that_exceeds_the_timeout_is_retried_forever() {
    for measured in STANDS_STILL {
        let ready = scenario(*measured, 1, r#"{ "run_for": "35s" }"#);
        let result = run_measured(&ready, ready.asked.as_ref().expect("a release was requested"), 0, false)
            .expect("the scenario runs");
        let story = &result.world.metrics.story;
        assert_eq!((story.read, result.verdict.violates.len()), (0, 1), "{measured:?}: {}", result.verdict);
        // Each fetch times out after 5 s, before the slow link has transferred the whole response. The consumer retries
        // without leaving the link idle, so there are 6 or 7 timeouts in 35 s.
        assert!((6..=7).contains(&story.timed_out), "{measured:?}: {} time-outs in 35 s", story.timed_out);
    }
}

#[test]
fn the_threshold_is_sharp_and_a_lost_connection_is_no_violation() {
    // Within the request timeout of 5 s, the slow link transfers 40,000 bytes, including headers. A fetch of 39,500
    // bytes therefore completes, and a fetch of 40,000 bytes times out.
    for (fetch, flows) in [(39_500, true), (40_000, false)] {
        let ready = scenario(("3.9.1", fetch, Some(5_000), 4, None, None), 0, r#"{ "run_for": "20s" }"#);
        let result = run_measured(&ready, ready.asked.as_ref().expect("a release was requested"), 0, false)
            .expect("the scenario runs");
        assert_eq!(result.verdict.holds(), flows, "{fetch}: {}", result.verdict);
        assert_eq!(result.world.metrics.story.read > 0, flows, "{fetch}");
    }
    // Reset the consumer's connection twice while a fetch is in flight. The consumer reads nothing, but a fetch that is
    // lost with its connection must not be reported as a property violation.
    let broken = r#"{ "run_for": "1s" }, { "reset": { "between": ["broker-0", "consumer-1"] } },
      { "run_for": "1s" }, { "reset": { "between": ["broker-0", "consumer-1"] } }, { "run_for": "1s" }"#;
    let ready = scenario(("3.9.1", 36_000, Some(5_000), 4, None, None), 0, broken);
    let result = run_measured(&ready, ready.asked.as_ref().expect("a release was requested"), 0, false)
        .expect("the scenario runs");
    assert_eq!((result.world.metrics.story.read, result.verdict.holds()), (0, true), "{}", result.verdict);
}

#[test]
fn a_sweep_shows_the_threshold() {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../scenarios/consumer/slow-link.json");
    let output = std::process::Command::new(env!("CARGO_BIN_EXE_trial"))
        .args(["sweep".as_ref(), file.as_os_str()])
        .args(["--set", "fetch.max.bytes=100000,240000,1000000"])
        .output()
        .expect("the run starts");
    let said = String::from_utf8(output.stdout).expect("the value is text");
    assert!(output.status.success(), "{said}");
    let row = |value: &str| {
        // A long verdict continues on indented lines.
        let mut lines = said.lines().skip_while(|line| !line.starts_with(value));
        let first = lines.next().expect("the value has a row");
        let rest = lines.take_while(|line| line.starts_with(' ')).map(str::trim);
        std::iter::once(first).chain(rest).collect::<Vec<_>>().join(" ")
    };
    assert!(row("100000 ").ends_with("no promise was broken"), "{said}");
    assert!(row("1000000 ").ends_with("VIOLATES fetch-progress"), "{said}");
    assert!(row("240000 ").ends_with("VIOLATES fetch-progress"), "240,000 bytes and their headers: {said}");
}
