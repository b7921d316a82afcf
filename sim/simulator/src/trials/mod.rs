//! Random testing (`trial explore`): generates clusters, settings, workloads and faults, and checks each run. A failure
//! is reported as a replay line and a scenario file.
//!
//! A generated scenario is called a [`plan`], and has the same form as a hand-written one. Its cluster and settings are
//! generated, or given by the user ([`base_cluster`]). It has a [`workload`], individual [`random_faults`], [`bursts`]
//! of related faults, optional [`extras`] and [`episodes`], and a final phase that heals the faults ([`heal`]). All
//! work on a [`draft`]. The [`profile`] selects the kinds of fault, [`budget`] limits how many machines may lose data,
//! and [`draw`] supplies all random numbers. The [`question`] has the parameters of a search.
//!
//! [`trial`] runs one generated scenario. [`search`] summarizes many runs, and [`coverage`] counts what occurred
//! in them. A process may run only one [`part`] of a search. For a failing run, [`mod@line`] provides the command line
//! that repeats it.
//!
//! The module `guided` searches with feedback instead of generating every scenario anew.
//!
//! Other modules minimize a failing scenario and explain its failure. They need only the scenario file.

pub mod base_cluster;
pub mod budget;
pub mod bursts;
mod clients;
mod consumer_protocol;
mod controllers;
pub mod coverage;
mod draft;
pub mod draw;
mod episodes;
mod extras;
pub mod figures;
mod final_checks;
pub mod for_tests;
mod groups;
#[cfg(feature = "cli")]
pub mod guided;
pub mod heal;
pub mod line;
pub mod log_life;
mod network;
mod overload;
mod question;
pub mod random_faults;
pub mod shape;
pub mod steps;

mod own_applications;
pub mod part;
pub mod plan;
pub mod profile;
pub mod progress;
mod quorum;
pub mod search;
pub mod settings;
mod share;
mod transactions;
mod transforms;
pub mod trial;
pub mod workload;

pub use episodes::late_apis;
