//! Tests of `simulator::history::accounts::external::record_id`.

use bytes::Bytes;
use kafka::command::ProducerRecord;
use kafka::ids::Topic;
use kafka::time::Timestamp;
use simulator::history::accounts::external::record_id::{RecordId, field_of};

#[test]
fn an_id_is_read_from_the_named_part_of_a_record() {
    let header = |value: &'static str| ("id".to_owned(), Some(Bytes::from(value)));
    let value = Some(Bytes::from_static(&[0xff, 1]));
    let record = ProducerRecord { key: None, value, headers: vec![header("old"), header("new")] };
    let batch = [kafka::log::records::build_at(Timestamp(0), &[record])];
    for (text, wanted) in
        [("key", None), ("value", Some("0xff01")), ("header:id", Some("new")), ("header:x", None)]
    {
        let part: RecordId = text.parse().expect("the text is valid");
        assert_eq!(
            (part.to_string().as_str(), part.read_all(Topic::new("orders"), &batch)[0].as_deref()),
            (text, wanted)
        );
    }
    assert!("header:".parse::<RecordId>().is_err_and(|error| error.contains("header:NAME")));
}

#[test]
fn a_field_is_a_string_or_a_number_as_written() {
    let json = br#"{"id": "a\u0062", "order": {"number": 123456789012345678901, "items": []}}"#;
    for (path, wanted) in [
        ("id", Some("ab")),
        ("order.number", Some("123456789012345678901")),
        ("order.items", None),
        ("id.more", None),
        ("missing", None),
    ] {
        assert_eq!(field_of(json, path).as_deref(), wanted, "{path}");
    }
    assert_eq!(field_of(b"id", "id"), None);
    assert!("json:order.".parse::<RecordId>().is_err());
}

#[test]
fn a_named_part_is_read_as_its_application_means_it() {
    let bytes = |own: &'static [u8]| Some(Bytes::from_static(own));
    let headers =
        [("long", bytes(&[0, 0, 0, 0, 0, 0, 1, 2])), ("text", bytes(b"1234")), ("json", bytes(b"\"Reply\""))];
    let headers = headers.map(|(name, value)| (name.to_owned(), value)).to_vec();
    let record = ProducerRecord { key: bytes(&[0, 0, 0, 7]), value: bytes(br#"{"done": true}"#), headers };
    let batch = kafka::log::records::build_at(Timestamp(0), &[record]);
    let record = batch.records().next().unwrap().unwrap();
    for (part, wanted) in [
        ("key", "7"),
        ("header:long", "258"),
        ("header:text", "1234"),
        ("header:json", "Reply"),
        ("json:done", "true"),
    ] {
        assert_eq!(part.parse::<RecordId>().unwrap().text_in(&record).as_deref(), Some(wanted), "{part}");
    }
}
