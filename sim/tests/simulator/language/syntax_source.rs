//! Tests of `simulator::language::syntax::source`.

use simulator::language::syntax::source::{Path, Positions, SESSION_MAGIC, Source};

#[test]
fn every_value_has_its_position() {
    let text = "{\n  \"a\": [1, {\"b\\\"c\": \"d\"}],\n  \"e\": {}\n}";
    let positions = Positions::of(text);
    let inner = Path::default().key("a").index(1).key("b\"c");
    let its_key = Path::default().key("a").index(1).name("b\"c");
    assert_eq!(&text[positions.find(&inner)], "\"d\"");
    assert_eq!(&text[positions.find(&its_key)], "\"b\\\"c\"");
    assert_eq!(&text[positions.find(&Path::default().key("a").index(0))], "1");
    assert_eq!(&text[positions.find(&Path::default().key("e").key("nowhere"))], "{}");
    assert_eq!(inner.to_string(), "a[1].b\"c");
    let source = Source::of("x", text);
    assert_eq!(source.line_and_column(positions.find(&its_key).start), (2, 13));
    assert_eq!(source.byte_of(2, 8), 10);
}

#[test]
fn a_text_is_the_same_in_every_encoding() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("x.json");
    let text = "{ \"title\": \"größte Überweisung € 🦀\" }\r\n";
    let read = |bytes: &[u8]| {
        std::fs::write(&path, bytes).unwrap();
        Source::read(&path).map(|source| source.text.clone())
    };
    let utf_16 =
        |text: &str, bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
    let marked = format!("\u{feff}{text}");
    let little_endian = utf_16(&marked, u16::to_le_bytes);
    for bytes in [text.as_bytes(), marked.as_bytes(), &little_endian, &utf_16(&marked, u16::to_be_bytes)] {
        assert_eq!(read(bytes).unwrap(), text);
    }
    for (bytes, expected) in [
        (&little_endian[..little_endian.len() - 1], "not a valid character of a UTF-16 text"),
        (&utf_16("{}", u16::to_le_bytes)[..], "x.json:1:2: this is not a valid character of a UTF-8 text"),
        (&b"{\n\"gr\xf6"[..], "x.json:2:4: this is not a valid character of a UTF-8 text"),
    ] {
        let problem = read(bytes).unwrap_err().to_string();
        assert!(problem.contains(expected) && problem.contains("with a byte order mark"), "{problem}");
    }
}

#[test]
fn a_session_file_is_recognized_whatever_its_size() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("x.session");
    std::fs::write(&path, format!("{SESSION_MAGIC}1 0.1.2\n{}", "x".repeat(200))).unwrap();
    for largest in [100, 1000] {
        assert!(Source::read_as(&path, "scenario", largest).unwrap_err().what.contains("is a session file"));
    }
}

#[test]
fn scanning_invalid_json_terminates() {
    let deep = "[".repeat(100_000);
    for text in [&*deep, "", "{", "[", "[1,", "{\"a", "{\"a\":", "}", "]]", "{]", "[}", "\"\\", "{\"a\" 1}"] {
        let _ = Positions::of(text);
    }
}
