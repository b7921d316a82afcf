//! Replaces parts of a text, and finds the original position of each byte of the result.

use std::ops::Range;

/// Byte ranges that do not overlap, each with its new text, in the order of their positions.
#[derive(Default)]
pub(super) struct Replacements(Vec<Replacement>);

struct Replacement {
    original: Range<usize>,
    text: String,
    /// Where `text` is in the result. [`Replacements::apply`] sets it.
    result: Range<usize>,
}

impl Replacements {
    pub(super) fn add(&mut self, original: Range<usize>, text: String) {
        let index = self.0.partition_point(|other| other.original.start < original.start);
        self.0.insert(index, Replacement { original, text, result: 0..0 });
    }

    /// Returns `original` with all replacements.
    pub(super) fn apply(&mut self, original: &str) -> String {
        let mut result = String::with_capacity(original.len());
        let mut copied = 0;
        for replacement in &mut self.0 {
            result += &original[copied..replacement.original.start];
            replacement.result = result.len()..result.len() + replacement.text.len();
            result += &replacement.text;
            copied = replacement.original.end;
        }
        result + &original[copied..]
    }

    /// Returns the position in the original text of a position in the result of [`Replacements::apply`]. A position
    /// inside a replacement becomes the start of what was replaced.
    pub(super) fn original_position(&self, position: usize) -> usize {
        let begun = self.0.partition_point(|replacement| replacement.result.start <= position);
        match self.0[..begun].last() {
            None => position,
            Some(last) if position < last.result.end => last.original.start,
            Some(last) => last.original.end + (position - last.result.end),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_survive_longer_and_shorter_replacements() {
        let mut replacements = Replacements::default();
        replacements.add(6..9, "Y".to_owned());
        replacements.add(2..3, "ZZZ".to_owned());
        assert_eq!(replacements.apply("a x b yyy c"), "a ZZZ b Y c");
        let positions = Vec::from_iter((0..=11).map(|position| replacements.original_position(position)));
        assert_eq!(positions, [0, 1, 2, 2, 2, 3, 4, 5, 6, 9, 10, 11]);
    }
}
