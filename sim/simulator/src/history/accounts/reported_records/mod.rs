//! Compares the records that the user's application has reported with the logs and the committed offsets.

mod comparison;
mod processing;
mod whereabouts;
