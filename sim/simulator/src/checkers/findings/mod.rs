//! What a property is, and how its checker reports a violation or applies an exception.

mod context;
pub mod exception;
mod finding;
pub(crate) mod index;
mod property;
pub(crate) mod wording;

pub use context::Context;
pub(crate) use exception::exceptions;
pub use exception::{ExceptionId, Exceptions};
pub use finding::{Finding, Findings};
pub(crate) use index::PropertyIndex;
pub use kafka::rules::Subject as Part;
pub use kafka::subject::Subject;
pub use property::{Property, PropertyClass, PropertyKind};
pub(crate) use wording::{Breach, breach, report};
