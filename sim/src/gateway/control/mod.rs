//! The control API: HTTP routes, which become calls for the owner of the cluster. `openapi.json` describes them.

mod access;
mod call;
mod connections;
mod routes;

pub(crate) use access::Access;
pub(super) use access::is_equal_in_constant_time;
pub(crate) use call::{Answer, Call, Caller, Query};
pub(super) use connections::Control;
