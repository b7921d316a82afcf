//! The result of one check.

use serde::{Serialize, Serializer};

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Check {
    Passed,
    Failed,
    /// The run says nothing about the check, for this reason.
    NotJudged(String),
}

impl Check {
    pub fn why_not_judged(&self) -> Option<&str> {
        match self {
            Check::NotJudged(reason) => Some(reason),
            Check::Passed | Check::Failed => None,
        }
    }
}

/// Writes the result of a property or an expectation, without a reason.
impl Serialize for Check {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(match self {
            Check::Passed => "kept",
            Check::Failed => "violated",
            Check::NotJudged(_) => "not judged",
        })
    }
}
