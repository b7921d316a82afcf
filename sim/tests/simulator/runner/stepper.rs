//! Tests of `simulator::runner::stepper`.

use simulator::language::syntax::source::Source;
use simulator::runner::Budget;
use simulator::runner::stepper::Stepper;
use simulator::runner::validation::validate;
use std::sync::Arc;
use trial::internal::parse::parse;

const SCENARIO: &str = r#"{
      "title": "Steps that refer to each other",
      "cluster": { "brokers": 1, "topics": { "t": { "partitions": 1, "replication-factor": 1 } } },
      "steps": [
        { "produce": { "to": "t-0", "value": "a" } },
        { "when": { "acked": "a", "do": [{ "produce": { "to": "t-0", "value": "b" } }] } },
        { "when": { "acked": "b", "do": [{ "produce": { "to": "t-0", "value": "c" } }] } },
        { "create_topic": { "topic": "u", "partitions": 1, "replication-factor": 1 } },
        { "produce": { "to": "u-0", "value": "d" } },
        { "run_for": "1s" }
      ],
      "verdicts": { "3.9": "holds" }
    }"#;

/// Executes the steps of [`SCENARIO`] with these indexes, and returns which of them were valid.
fn accepted<const N: usize>(indexes: [usize; N]) -> [bool; N] {
    let ready = parse(Source::of("stepper", SCENARIO)).and_then(|parsed| validate(parsed, None, &[]));
    let ready = ready.unwrap_or_else(|problem| panic!("{problem}"));
    let mut stepper = Stepper::boot(&ready, 1, Budget::default()).expect("the cluster starts");
    indexes.map(|index| stepper.execute(&Arc::new(ready.scenario().steps[index].clone())))
}

#[test]
fn a_step_may_refer_only_to_what_executed_steps_have_defined() {
    assert_eq!(accepted([0, 1, 2, 3, 4]), [true; 5]);
    assert_eq!(accepted([1, 2]), [false, false], "the rejected step does not produce `b`");
    assert_eq!(accepted([4, 3, 4]), [false, true, true], "the topic exists only after its step");
}
