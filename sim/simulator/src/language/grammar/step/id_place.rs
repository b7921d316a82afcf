//! Where a dataset of a system has ids that are no markers, such as the serial numbers of a database.

use crate::history::accounts::external::{RecordId, field_of};
use std::str::FromStr;

/// The characters between the columns of a line. The first that a line has is its separator.
const SEPARATORS: [char; 3] = ['\t', '|', ','];

/// The place of an id in a text: the line of a store, the body of a request, or the output of a feed's command.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TextPlace {
    /// The first column is 1.
    Column(usize),
    /// Dots separate the names of nested fields.
    Field(String),
}

impl TextPlace {
    pub fn read(&self, text: &str) -> Option<Box<str>> {
        let id = match self {
            TextPlace::Field(path) => field_of(text.as_bytes(), path)?,
            TextPlace::Column(number) => {
                let column = match SEPARATORS.into_iter().find(|separator| text.contains(*separator)) {
                    Some(separator) => text.split(separator).nth(number - 1),
                    None => text.split_whitespace().nth(number - 1),
                };
                column?.trim().trim_matches('"').into()
            }
        };
        Some(id).filter(|id| !id.is_empty())
    }
}

impl FromStr for TextPlace {
    type Err = String;

    fn from_str(text: &str) -> Result<TextPlace, String> {
        if let Ok(RecordId::Field(path)) = text.parse() {
            return Ok(TextPlace::Field(path));
        }
        let number = text.strip_prefix("column:").and_then(|number| number.parse().ok());
        let column = number.filter(|number| *number > 0).map(TextPlace::Column);
        column.ok_or_else(|| {
            format!("{text:?} is not a part of a text; expected json:FIELD, or column:N from 1 on")
        })
    }
}
