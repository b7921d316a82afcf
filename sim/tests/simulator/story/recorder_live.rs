//! Tests of `simulator::story::recorder::live`.

use kafka::time::Time;
use simulator::base::layout::shortened;
use simulator::story::entry::Entry;
use simulator::story::recorder::Recorder;
use simulator::story::recorder::live::{MOST_ENTRIES, with_short_uuids};

#[test]
fn only_the_newest_entries_are_kept_and_the_others_are_counted() {
    let (mut recorder, steps) = (Recorder::for_real_clients(), 2 * MOST_ENTRIES + 7);
    (0..steps).for_each(|number| recorder.step(Time::ZERO, &number.to_string()));
    let [Entry::Words { text, .. }, Entry::Step { heading: first, .. }, ..] = recorder.entries() else {
        panic!("the story must begin with the number of entries that are left out");
    };
    assert_eq!(*text, format!("The first {first} entries of the story are left out."));
    assert_eq!(first.parse(), Ok(steps - (recorder.entries().len() - 1)));
    assert!(recorder.entries().len() <= MOST_ENTRIES);
}

#[test]
fn only_whole_uuids_are_abbreviated() {
    let text = "ä-bfa13bbb-39e7-4816-b2d2-0c98a8dc14d3-1, bfa13bbb-39e7-4816-b2d2-ä";
    assert_eq!(with_short_uuids(text), "ä-bfa13bbb…-1, bfa13bbb-39e7-4816-b2d2-ä");
}

#[test]
fn a_text_is_shortened_between_characters_and_has_no_control_characters() {
    assert_eq!(shortened("ä\x1bäää", 3), "ä\\u001bä…");
    assert_eq!(shortened("äää", 3), "äää");
}
