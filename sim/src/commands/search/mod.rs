//! The input and the output of `trial explore`. The simulator generates and runs the trials.
//!
//! [`cluster_file`] and [`line_reading`] read what the user gives. [`failing`] and `report` print the results, and
//! [`found`] saves failing trials. `parts` splits a search over machines, and `corpus_store` saves what a guided search
//! has learned.

pub mod cluster_file;
#[cfg(feature = "cli")]
pub mod corpus_store;
pub mod failing;
pub mod found;
pub mod line_reading;
#[cfg(feature = "cli")]
pub mod parts;
#[cfg(feature = "cli")]
pub mod report;
