//! Tests of `simulator::language::builtin`.

use simulator::language::builtin::{FILES, MUSEUM, below, locate, name_of, scenarios, text};
use std::path::Path;

#[test]
fn files_are_found_by_what_people_call_them() {
    let whole = "scenarios/truncation/high-watermark.json";
    let text = text(Path::new(whole)).expect("it is built in");
    assert!(text.starts_with('{') && scenarios().any(|(name, _)| name == "truncation/high-watermark"));
    for (given, meant) in [
        ("no-such-folder/truncation/high-watermark", None),
        ("/truncation/high-watermark", None),
        ("../truncation/high-watermark", None),
        ("", None),
        ("/", None),
        ("truncation/high-watermark", Some(whole)),
        ("./truncation/high-watermark.json", Some(whole)),
        ("scenarios/truncation/high-watermark", Some(whole)),
        ("truncation", Some("scenarios/truncation")),
    ] {
        let found = locate(Path::new(given));
        assert_eq!(name_of(&found), meant.map_or(name_of(Path::new(given)), |meant| Some(meant.to_owned())));
        assert_eq!(is_known(&found), meant.is_some(), "{given}");
    }
}

fn is_known(path: &Path) -> bool {
    text(path).is_some() || !below(path).is_empty()
}

#[test]
fn every_file_is_built_in_and_sorted() {
    assert!(FILES.is_sorted_by_key(|(name, _)| name), "`text` uses a binary search");
    assert!(scenarios().count() > 130 && below(Path::new("sim/vectors/clusters")).len() > 3);
    assert!(text(Path::new(MUSEUM)).is_some() && below(Path::new("scenarios/trunc")).is_empty());
}
