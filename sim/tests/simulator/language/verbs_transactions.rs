//! Tests of `simulator::language::grammar::step::transactions`.

use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate;
use trial::internal::parse::parse;

/// Validates a test scenario that has the given steps and a transactional producer. Returns the error message, or
/// an empty string if the scenario is valid.
fn refused(steps: &str) -> String {
    let text = format!(
        r#"{{ "title": "t", "steps": [{steps}, {{ "run_for": "1s" }}], "verdicts": {{ "2.8": "holds" }}, "cluster": {{
                "brokers": 3, "topics": {{ "orders": {{}} }}, "consumers": {{ "group.id": "g" }},
                "clients": {{ "producer-1": {{ "transactional.id": "a" }}, "producer-2": {{}}, "consumer-1": {{}} }} }} }}"#
    );
    let parsed = parse(Source::of("x.json", &text)).expect("it can be read");
    validate(parsed, None, &[]).err().map_or(String::new(), |problem| problem.render(false))
}

#[test]
fn records_of_a_transactional_producer_belong_to_a_transaction() {
    const INIT: &str = r#"{ "init": "producer-1" }"#;
    const BEGIN: &str = r#"{ "begin": "producer-1" }"#;
    const COMMIT: &str = r#"{ "commit": "producer-1" }"#;
    let produce = |value: &str| format!(r#"{{ "produce": {{ "to": "orders-0", "value": "{value}" }} }}"#);
    let (m1, m2) = (produce("m1"), produce("m2"));
    let refused = |steps: &[&str]| refused(&steps.join(", "));
    assert_eq!(refused(&[INIT, BEGIN, &m1, &m2, COMMIT]), "");
    for steps in [&[&*m1][..], &[INIT, &m1, BEGIN], &[INIT, BEGIN, &m1, COMMIT, &m2], &[INIT, COMMIT]] {
        let problem = refused(steps);
        assert!(
            problem.contains("not in a transaction at this step") && problem.contains("`begin`"),
            "{problem}"
        );
    }
    assert_eq!(
        refused(&[INIT, BEGIN, &m1, COMMIT, r#"{ "abort": "producer-1" }"#]),
        "",
        "the commit may throw"
    );
    assert!(refused(&[BEGIN]).contains("before its `init`"));
    let perhaps = format!(r#"{{ "when": {{ "acked": "m2", "do": [{BEGIN}] }} }}"#);
    let other = m2.replace("\"to\"", "\"by\": \"producer-2\", \"to\"");
    assert_eq!(refused(&[INIT, &perhaps, &other, &m1]), "", "a trigger may begin a transaction at any time");
    let meant = m1.replace(" } }", " }, \"allow_no_effect\": true }");
    assert_eq!(refused(&[&meant]), "");
}

#[test]
fn transaction_steps_validate_their_arguments() {
    let in_transaction = |offsets: &str| {
        refused(&format!(
            r#"{{ "init": "producer-1" }}, {{ "begin": "producer-1" }}, {{ "send_offsets": {{ "by": "producer-1"{offsets} }} }}"#
        ))
    };
    assert!(refused(r#"{ "init": "producer-2" }"#).contains("producer-2 has no `transactional.id`"));
    assert_eq!(in_transaction(r#", "of": "consumer-1""#), "");
    assert_eq!(in_transaction(r#", "group": "other", "offsets": { "orders-0": 5 }"#), "");
    assert!(in_transaction("").contains("give either `of`"));
    assert!(in_transaction(r#", "of": "consumer-1", "group": "g""#).contains("give either `of`"));
    assert!(in_transaction(r#", "group": "g", "offsets": { "orders-7": 5 }"#).contains("orders-7"));
    let told = |error: &str| {
        refused(&format!(
            r#"{{ "run_until": {{ "call_result": {{ "by": "producer-1", "error": "{error}" }} }} }}"#
        ))
    };
    assert_eq!(told("ProducerFencedException"), "");
    assert!(told("ProducerFenced").contains("ProducerFencedException"));
}
