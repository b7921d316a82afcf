//! Reads environment variables, and adds a note for each line that is skipped or changed.

use crate::commands::new::notes::Notes;
use crate::formats::properties::Property;
use crate::formats::variables::{self, Remarks};
use simulator::language::syntax::source::Source;

pub(super) const SUBSTITUTED: &str =
    "${...} is replaced by its value in your files or by its default, not by its value in your shell";

pub(super) fn parse(source: &Source, notes: &mut Notes) -> Vec<Property> {
    let mut remarks = Remarks::default();
    let all = variables::parse(source, &mut remarks);
    for place in &remarks.skipped {
        notes.skip(place);
    }
    for (place, name) in &remarks.substituted {
        notes.list(place, SUBSTITUTED, name);
    }
    all
}
