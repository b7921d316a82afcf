//! The faults of a run: their schedule, and the random ones of `--chaos`. A fault is a list of scenario steps.

mod application;
mod chaos;
mod generator;
mod injector;
mod outages;
mod profile;
mod schedule;
mod servers;
mod settings;
pub(super) mod steps;

pub(crate) use chaos::Chaos;
pub(crate) use generator::Generator;
pub(super) use injector::Injector;
pub(crate) use profile::Profile;
pub(crate) use schedule::{Feed, Schedule, Timing};
