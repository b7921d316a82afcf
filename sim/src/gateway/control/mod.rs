//! The control API: HTTP routes, which become calls for the owner of the cluster. `openapi.json` describes them.

mod call;
mod connections;
mod routes;

pub(crate) use call::{Answer, Call, Caller, Query};
pub(super) use connections::Control;
