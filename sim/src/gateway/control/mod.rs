//! The control API: HTTP routes, which become calls for the owner of the cluster. `openapi.json` describes them.

mod access;
mod call;
mod connections;
mod routes;

pub(super) use access::{Access, is_equal_in_constant_time};
pub(crate) use call::{Answer, Call, Caller, Query};
pub(super) use connections::Control;
