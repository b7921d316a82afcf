//! The faults of plans.
//!
//! - A [`fault`] has the steps that start it and the steps that end it. Blind plans, bursts, extras, episodes and
//!   guided actions all use these definitions, and differ in how they choose the target and the times.
//! - The [`table`] has a row for each kind of fault: its name, its weight in each profile, what it needs, and the
//!   function that chooses its targets at random.
//! - Those functions are in [`brokers`], [`network`], [`addresses`], [`applications`] and [`controllers`], and use a
//!   [`builder`].
//! - [`individual`] schedules the faults that are not part of a burst.

mod addresses;
pub(super) mod applications;
mod brokers;
pub mod builder;
mod controllers;
pub(super) mod fault;
pub mod individual;
mod network;
pub mod table;
