//! The grammar of scenario files. These types only deserialize, serialize and provide the JSON Schema.

pub mod challenge;
pub mod cluster;
pub mod control;
mod controllers;
pub mod file;
pub(in crate::scenarios) mod forms;
pub mod groups;
pub mod missing_topics;
pub mod own_assignor;
pub(in crate::scenarios) mod short_forms;
pub mod step;
pub mod words;
