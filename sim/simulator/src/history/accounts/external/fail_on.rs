//! The findings about an application that fail the verdict only if the user asks for it (`--fail-on`).

use serde::{Deserialize, Serialize};

/// A finding about the user's application that `--fail-on` makes a failure.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
#[serde(rename_all = "lowercase")]
pub enum FailOn {
    /// A record is in one topic more than once.
    Duplicated,
    /// A record is reported as processed more than once.
    Repeated,
    /// A record is not reported as processed.
    Pending,
}

impl FailOn {
    /// Returns the word on the command line and in JSON.
    pub fn name(self) -> &'static str {
        match self {
            FailOn::Duplicated => "duplicated",
            FailOn::Repeated => "repeated",
            FailOn::Pending => "pending",
        }
    }
}
