//! Tests the checks with histories of services that are written by hand.

mod controls;
mod correct;
mod remarks;
mod run;
mod systems;
mod wrong;
