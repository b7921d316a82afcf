//! Reads environment variables, and adds a note for each line that is skipped or changed.

use crate::formats::properties::Property;
use crate::formats::variables::{self, Remarks, Values};
use crate::new::notes::Notes;
use simulator::scenarios::source::Source;

const SUBSTITUTED: &str =
    "${...} is replaced by its value in your files or by its default, not by its value in your shell";

fn noted<T>(notes: &mut Notes, read: impl FnOnce(&mut Remarks) -> T) -> T {
    let mut remarks = Remarks::default();
    let result = read(&mut remarks);
    for place in &remarks.skipped {
        notes.skip(place);
    }
    for (place, name) in &remarks.substituted {
        notes.list(place, SUBSTITUTED, name);
    }
    result
}

pub fn parse(source: &Source, outer: &Values, notes: &mut Notes) -> Vec<Property> {
    noted(notes, |remarks| variables::parse(source, outer, remarks))
}

pub fn substituted(variable: Property, known: &Values, notes: &mut Notes) -> Property {
    noted(notes, |remarks| variables::substituted(variable, known, remarks))
}
