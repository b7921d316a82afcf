//! Tests of `simulator::language::grammar::words`.

use kafka::time::Micros;
use simulator::language::grammar::words::{Jump, Span, Table};

#[test]
fn spans_read_and_print() {
    for (text, micros) in [("250us", 250), ("500ms", 500_000), ("10s", 10_000_000), ("2m", 120_000_000)] {
        let span = Span::parse(text).unwrap();
        assert_eq!(span.0, Micros(micros));
        assert_eq!(span.to_string(), text);
    }
    for bad in ["", "10", "s", "1.s", "1,5s", "0.5us", "-1s", "1s1s", "1h30", "99999999999h", "29d25h", "１s"]
    {
        assert!(Span::parse(bad).is_err(), "{bad}");
    }
    assert_eq!(Jump::parse("-2m").unwrap().millis, -120_000);
    assert_eq!(Jump::parse("-2m").unwrap().to_string(), "-2m");
    assert!(Jump::parse("5us").is_err());
    assert_eq!(Span::parse("6 days 24h").unwrap().to_string(), "7d");
    assert_eq!(Span::parse("1d").unwrap().to_string(), "24h");
    assert_eq!(Jump::parse("-3650d").unwrap().to_string(), "-3650d");
    assert!(Jump::parse("3651d").unwrap_err().ends_with("at most 3650d"));
}

#[test]
fn a_table_rejects_duplicate_names() {
    let table: Table<i32> = serde_json::from_str(r#"{"b": 1, "a": 2}"#).unwrap();
    assert_eq!(table.names().collect::<Vec<_>>(), ["b", "a"]);
    let twice = serde_json::from_str::<Table<i32>>(r#"{"b": 1, "b": 2}"#).unwrap_err();
    assert!(twice.to_string().starts_with("`b` appears twice"));
}
