//! Tests the execution of steps and the evaluation of conditions.

pub mod budget;
pub mod calls;
pub mod compare;
pub mod conditions;
pub mod copies;
pub mod exceptions;
pub mod stepper;
pub mod traffic;
pub mod without_effect;
