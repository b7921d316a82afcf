//! The argument of the steps that add and remove ACLs, which is also an entry of the cluster's field `acls`.

use super::words::Many;
use crate::language::syntax::strict::{is_default, objects};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The ACLs of one user for one resource.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct AclStep {
    /// The user's name without `User:`, or `*` for all users.
    pub user: String,
    /// One or more operations as `kafka-acls.sh` names them, such as `Read`, `Write`, `Describe` or `All`.
    pub operations: Many<String>,
    /// A topic, or `*` for all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// A group, or `*` for all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// A `transactional.id`, or `*` for all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub transactional_id: Option<String>,
    /// Whether the resource is the cluster.
    #[serde(default, skip_serializing_if = "is_default")]
    pub cluster: bool,
    /// Whether the resource's name is a prefix. Requires 2.0 or later.
    #[serde(default, skip_serializing_if = "is_default")]
    pub prefixed: bool,
    /// Whether the ACLs deny the operations. They then override all ACLs that allow them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub deny: bool,
}

objects!(AclStep);
