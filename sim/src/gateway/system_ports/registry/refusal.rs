//! The errors of Confluent's REST API.

use std::fmt::Display;

/// An error code, whose first three digits are the HTTP status, with its message.
#[derive(Debug)]
pub(super) struct Refusal(pub u32, pub String);

impl Refusal {
    pub fn no_subject(subject: &str) -> Refusal {
        Refusal(40401, format!("Subject '{subject}' not found."))
    }

    pub fn no_version(version: i64) -> Refusal {
        Refusal(40402, format!("Version {version} not found."))
    }

    pub fn no_schema() -> Refusal {
        Refusal(40403, "Schema not found".to_owned())
    }

    pub fn invalid_schema(why: impl Display) -> Refusal {
        Refusal(42201, format!("Invalid schema: {why}"))
    }

    pub fn not_permitted(why: impl Display) -> Refusal {
        Refusal(42205, why.to_string())
    }
}
