//! Tests of `simulator::runner::budget`.

use simulator::language::syntax::source::Source;
use simulator::runner::budget::Budget;
use simulator::runner::validation::validate;
use simulator::runner::{first_era, run_within};
use trial::internal::parse::parse;

#[test]
fn a_run_ends_when_its_memory_is_spent() {
    let text = r#"{
            "title": "Records without end",
            "cluster": { "brokers": 2, "topics": { "orders": { "replication-factor": 2 } } },
            "steps": [{ "workload": { "to": "orders", "every": "1ms", "for": "1m" } }, { "run_for": "1m" }],
            "verdicts": { "3.9": "holds" }
        }"#;
    let ready =
        validate(parse(Source::of("a file", text)).expect("it is JSON"), None, &[]).expect("it is right");
    let run = |bytes, record| {
        let budget = Budget { bytes, events: 20_000, ..Budget::default() };
        let result = run_within(&ready, first_era(&ready), 0, record, budget).expect("it can be run");
        (result.unmet.expect("the run reaches a limit").what, result.events)
    };
    let memory = "the run has reached its limit of 1 MB of memory";
    let (what, events) = run(1 << 20, false);
    assert_eq!(what, memory);
    let (what, with_story) = run(1 << 20, true);
    assert_eq!(what, memory);
    assert!(with_story <= events, "a story counts, too: {with_story} of {events}");
    assert_eq!(run(1 << 30, false).0, "the run has reached its limit of 20000 events");
}
