//! The grammar of scenario files: the types that they are read into, with their JSON forms and their JSON Schema.
//!
//! The code that deserializes is generic, and nothing here calls it for a whole scenario. So it is compiled in the
//! package `trial`, which has the parser.
//!
//! - [`mod@file`] has the whole scenario, [`step`] its steps, and [`condition`] their conditions. [`parsed`] is a
//!   scenario with its source.
//! - [`numbers`] finds the valid range of an integer for an error message.
//! - `serialize` and [`mod@write`] write a scenario. A failing trial needs that text for its replay line.
//! - [`step_words`] names a step in a sentence.
//! - [`fingerprint`] identifies a scenario by a hash that is the same in all versions of Trial.

pub mod acls;
pub mod application_options;
pub mod capacity;
pub mod challenge;
pub mod cluster;
pub mod condition;
pub mod control;
mod controller_settings;
mod controllers;
pub mod exceptions;
pub mod file;
pub mod fingerprint;
pub(crate) mod forms;
pub mod groups;
pub mod missing_topics;
pub mod network;
pub mod numbers;
pub mod own_assignor;
pub mod parsed;
mod serialize;
pub(crate) mod short_forms;
pub mod step;
pub mod step_words;
pub mod variations;
pub mod words;
pub mod write;
