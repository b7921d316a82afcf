//! The argument of the step that sets and removes client quotas.

use crate::language::grammar::words::{Setting, Table};
use crate::language::syntax::strict::objects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A change of client quotas.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct SetQuota {
    /// The `client.id` whose quotas change. A client without that setting uses its name, such as `producer-1`. Without
    /// it and `user`, the step changes the default quotas, which apply to each client id without a quota of its own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_id: Option<String>,
    /// The user whose quotas change.
    #[schemars(
        description = "The user whose quotas change. All clients of the user share them, unless `client_id` is given too."
    )]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The quotas to change: `producer_byte_rate` and `consumer_byte_rate` in bytes per second, and
    /// `request_percentage` in percent of one thread's time. `null` removes a quota.
    pub settings: Table<Option<Setting>>,
}

objects!(SetQuota);
