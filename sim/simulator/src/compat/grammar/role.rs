//! The released `Role`, and the JSON that steps and conditions store in it.

use crate::compat::convert::Convert;
use crate::scenarios::syntax::json;
use crate::scenarios::words::Role as WorkingRole;
use kafka::ids::TopicPartition;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The first character of a stored value.
pub(super) const MARK: char = '\0';

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Role {
    Node(String),
    Leader(TopicPartition),
    Follower(TopicPartition, usize),
    Controller,
}

impl Role {
    #[inline]
    pub fn parse(text: &str) -> Result<Role, String> {
        WorkingRole::parse(text).map(Role::from_working)
    }

    /// Stores a step or a condition as the name of a node.
    #[inline]
    pub(super) fn storing(value: &impl Serialize) -> Role {
        let json = serde_json::to_string(value).expect("steps and conditions serialize to JSON");
        Role::Node(format!("{MARK}{json}"))
    }

    /// Returns the step or condition that [`Role::storing`] has stored. A value that no file may contain, such as too
    /// long a duration, is not returned. Validation then reports the stored text as an unknown node.
    #[inline]
    pub(super) fn stored<T: DeserializeOwned>(&self) -> Option<T> {
        let Role::Node(name) = self else { return None };
        json::from_str(name.strip_prefix(MARK)?).ok()
    }
}

/// Returns the rack, the list or the coordinator that the text in a `Role::Node` stands for.
#[inline]
fn newer(text: &str) -> Option<WorkingRole> {
    match text.contains(", ") {
        true => text
            .split(", ")
            .map(|entry| WorkingRole::parse(entry).ok())
            .collect::<Option<_>>()
            .map(WorkingRole::List),
        false if text.contains("coordinator of ") && !text.starts_with(MARK) => WorkingRole::parse(text).ok(),
        false => text.strip_prefix("rack ").map(|rack| WorkingRole::Rack(rack.to_owned())),
    }
}

impl Convert for Role {
    type Working = WorkingRole;

    #[inline]
    fn into_working(self) -> WorkingRole {
        match self {
            Role::Node(text) => newer(&text).unwrap_or(WorkingRole::Node(text)),
            Role::Leader(of) => WorkingRole::Leader(of),
            Role::Follower(of, index) => WorkingRole::Follower(of, index),
            Role::Controller => WorkingRole::Controller,
        }
    }

    #[inline]
    fn from_working(working: WorkingRole) -> Role {
        match working {
            WorkingRole::Node(name) => Role::Node(name),
            WorkingRole::Leader(of) => Role::Leader(of),
            WorkingRole::Follower(of, index) => Role::Follower(of, index),
            WorkingRole::Controller => Role::Controller,
            newer => Role::Node(newer.to_string()),
        }
    }
}

as_in_files!(Role);
displayed!(Role);
