//! The records of a topic that have certain headers or fields, as a dataset of their own.

use super::expectation::topic_named;
use crate::base::part_name::PartName;
use crate::history::accounts::external::RecordId;
use crate::language::grammar::words::Table;
use crate::language::syntax::strict::objects;
use kafka::ids::Topic;
use kafka::log::records::Record;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Some records of a topic.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Selection {
    /// The name that expectations use.
    pub name: PartName,
    /// The topic that has the records.
    pub topic: String,
    /// The text that each of these parts of a record must have: `key`, `value`, `header:NAME` or `json:FIELD`.
    #[serde(rename = "where")]
    pub conditions: Table<String>,
}

objects!(Selection);

impl Selection {
    pub fn topic(&self) -> Option<Topic> {
        topic_named(&self.topic).ok()
    }

    /// Returns the key whose value is wrong, and what is wrong with it.
    pub fn check(&self) -> Result<(), (&'static str, String)> {
        topic_named(&self.topic).map_err(|what| ("topic", what))?;
        if self.conditions.is_empty() {
            return Err(("where", "expected at least one condition, as in `header:type: Reply`".to_owned()));
        }
        for (part, _) in &self.conditions.0 {
            part.parse::<RecordId>().map_err(|what| ("where", what))?;
        }
        Ok(())
    }

    pub fn includes(&self, record: &Record) -> bool {
        self.conditions.0.iter().all(|(part, wanted)| {
            let text = part.parse::<RecordId>().ok().and_then(|part| part.text_in(record));
            text.is_some_and(|text| *text == **wanted)
        })
    }

    /// Returns the conditions in words, as in `header:type Reply`.
    pub fn described(&self) -> String {
        Vec::from_iter(self.conditions.0.iter().map(|(part, wanted)| format!("{part} `{wanted}`")))
            .join(" and ")
    }
}
