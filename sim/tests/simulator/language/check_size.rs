//! Tests of `simulator::language::check::size`.

use simulator::language::syntax::source::Source;
use simulator::runner::validation::validate;
use trial::internal::parse::parse;

fn refused(cluster: &str, steps: &str) -> String {
    let text = format!(
        r#"{{ "title": "t", "cluster": {{ "brokers": 3, {cluster} }}, "steps": [{steps}], "verdicts": {{ "3.9": "holds" }} }}"#
    );
    let checked = parse(Source::of("x.json", &text)).and_then(|parsed| validate(parsed, None, &[]));
    checked.err().map_or("nothing is wrong".to_owned(), |problem| problem.what)
}

#[test]
fn totals_over_the_limit_are_rejected() {
    let wait = r#"{ "run_for": "1s" }"#;
    let group = r#""consumer-1": { "group.id": "g", "subscribe": "t" }"#;
    for (cluster, steps, wanted) in [
        (
            r#""topics": { "t": { "partitions": 20000, "replication-factor": 3 } }"#.to_owned(),
            wait.to_owned(),
            "nothing is wrong",
        ),
        (
            r#""topics": { "t": { "partitions": 15000 }, "u": { "partitions": 5001 } }"#.to_owned(),
            wait.to_owned(),
            "this topic or step raises the scenario's total to 20001 partitions, which exceeds the limit of 20000",
        ),
        (
            format!(
                r#""settings": {{ "offsets.topic.num.partitions": 50000000 }}, "topics": {{ "t": {{}} }}, "clients": {{ {group} }}"#
            ),
            wait.to_owned(),
            "the scenario has 50000000 partitions, which exceeds the limit of 20000",
        ),
        (
            r#""topics": { "t": {} }"#.to_owned(),
            [r#"{ "produce": { "to": "t-0", "count": 1000000, "size": 10 } }"#; 6].join(", "),
            "this topic or step raises the scenario's total to 6000000 produced records, which exceeds the limit of 5000000",
        ),
    ] {
        assert_eq!(refused(&cluster, &steps), wanted);
    }
}
