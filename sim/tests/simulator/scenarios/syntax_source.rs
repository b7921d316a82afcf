//! Tests of `simulator::scenarios::syntax::source`.

use simulator::scenarios::syntax::source::{Path, Positions, SESSION_MAGIC, Source};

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
    for mark in ["", "\u{feff}"] {
        let marked = format!("{mark}{text}");
        let units = |bytes: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
        for bytes in [marked.clone().into_bytes(), units(u16::to_le_bytes), units(u16::to_be_bytes)] {
            assert_eq!(read(&bytes).unwrap(), text);
        }
        let cut = units(u16::to_le_bytes);
        let problem = read(&cut[..cut.len() - 1]).unwrap_err().to_string();
        assert!(problem.contains("a UTF-16 file, but is not valid UTF-16"), "{problem}");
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
