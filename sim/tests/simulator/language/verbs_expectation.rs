//! Tests of `simulator::language::grammar::step::expectation`.

use simulator::language::grammar::step::expectation::Expectation;

#[test]
fn an_expectation_is_written_as_it_is_read() {
    let text = "orders:invoices,orders.dlt:exactly-once";
    assert_eq!(text.parse::<Expectation>().unwrap().to_string(), text);
    let wrong = [
        ("orders:invoices", "IN:OUT:GUARANTEE"),
        ("orders:invoices:at-least-one", "did you mean `at-least-once`"),
        ("orders:a,orders:in-order", "named twice"),
        ("orders::in-order", "not a topic name"),
        ("__consumer_offsets:a:in-order", "internal"),
    ];
    for (text, wanted) in wrong {
        assert!(text.parse::<Expectation>().unwrap_err().contains(wanted), "{text}");
    }
}
