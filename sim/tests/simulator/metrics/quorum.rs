//! Tests of `simulator::metrics::quorum`.

use simulator::language::syntax::source::Source;
use simulator::runner::run;
use simulator::runner::validation::validate;
use trial::internal::parse::parse;

/// Returns a scenario step (`expect`) that checks a metric, given its node, name, minimum and maximum.
fn metric((at, name, least, most): (&str, &str, u64, u64)) -> String {
    format!(
        r#"{{ "expect": {{ "metric": {{ "at": "{at}", "name": "{name}", "at_least": {least}, "at_most": {most} }} }} }}"#
    )
}

#[test]
fn kraft_metrics_have_kafkas_names() {
    let before = [
        ("controller", "ActiveControllerCount", 1, 1),
        ("controller", "ActiveBrokerCount", 3, 3),
        ("controller", "FencedBrokerCount", 0, 0),
        ("controller", "GlobalPartitionCount", 2, 2),
        ("controller", "OfflinePartitionsCount", 0, 0),
        ("controller", "LastAppliedRecordOffset", 10, 1_000),
        // Expect an average commit latency of at most 20 ms. A metadata record is committed after a single fetch by
        // a follower.
        ("controller", "commit-latency-avg", 0, 20),
        ("controller-102", "current-leader", 101, 103),
        ("broker-1", "current-leader", 101, 103),
        ("broker-1", "current-epoch", 1, 9),
        ("broker-1", "last-applied-record-offset", 10, 1_000),
    ];
    let after = [
        ("controller", "FencedBrokerCount", 1, 1),
        ("controller", "ActiveBrokerCount", 2, 2),
        ("controller", "OfflinePartitionsCount", 1, 1),
        // The test expects a short election after the active controller is killed. The election starts only when a
        // follower's fetch times out, and the candidate then needs just one vote besides its own.
        ("controller", "election-latency-avg", 0, 3_000),
        ("controller", "current-epoch", 2, 20),
    ];
    let [before, after] = [before.to_vec(), after.to_vec()]
        .map(|all| all.into_iter().map(metric).collect::<Vec<_>>().join(",\n"));
    let text = format!(
        r#"{{
  "title": "measured",
  "cluster": {{ "brokers": 3, "topics": {{ "orders": {{ "assignment": [[0], [2]] }} }} }},
  "steps": [
    {{ "run_for": "2s" }}, {before},
    {{ "kill": "controller" }}, {{ "run_for": "6s" }},
    {{ "kill": "broker-2" }}, {{ "run_for": "12s" }}, {after}
  ],
  "verdicts": {{ "4.4": "holds", "4.0": "holds" }}
}}"#
    );
    let ready = parse(Source::of("measured.json", &text)).and_then(|parsed| validate(parsed, None, &[]));
    let ready = ready.unwrap_or_else(|problem| panic!("{}", problem.render(false)));
    for era in &ready.eras {
        let result = run(&ready, era, 0, false).unwrap_or_else(|aborted| panic!("{aborted}"));
        assert!(result.unmet.is_none(), "{era}: {:?}", result.unmet);
    }
}
