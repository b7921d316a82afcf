//! Tests the keys, words and settings of scenario files.

pub mod cluster_fields;
pub mod plain_words;
pub mod record_steps;
pub mod settings;
pub mod written;
