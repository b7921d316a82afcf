//! The argument of the step `expect_clients`, which asserts that the cluster was available to its clients.

use crate::language::syntax::strict::words;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What the clients of a run must have experienced.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case", remote = "Self")]
pub enum ClientExpectation {
    /// Each of the other three for which the run has clients.
    Ok,
    /// Every `send()` call has succeeded, and every transaction has ended without an exception.
    NoSendFailed,
    /// No written record is lost or duplicated. Each group, and each consumer without a group, has processed every
    /// record of its partitions exactly once.
    ReadOnce,
    /// Each consumer group has committed past all records of its topics.
    GroupsProgress,
}

words!(ClientExpectation);

impl ClientExpectation {
    pub(crate) const PARTS: [ClientExpectation; 3] =
        [ClientExpectation::NoSendFailed, ClientExpectation::ReadOnce, ClientExpectation::GroupsProgress];

    /// Returns the expectations that a list asks for, with `ok` replaced by its parts.
    pub fn parts_of(expected: &[ClientExpectation]) -> Vec<ClientExpectation> {
        let mut parts = ClientExpectation::PARTS.to_vec();
        parts.retain(|part| expected.contains(part) || expected.contains(&ClientExpectation::Ok));
        parts
    }
}
