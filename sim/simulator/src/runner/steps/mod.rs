//! Executes the steps of a scenario. Each kind of step implements [`Act`] in the submodule for its subject.

mod acls;
mod addresses;
mod admin;
mod application_options;
mod applications;
mod author;
mod calls;
mod capacity;
mod client_expectations;
mod client_quotas;
mod disks;
mod groups;
mod initial;
pub mod leaders;
mod links;
mod log_dirs;
mod machines;
pub mod membership;
mod messages;
mod operators;
mod picture;
mod prepared_transactions;
mod processes;
pub mod program_faults;
mod quorum;
mod real_clients;
mod records;
mod refusal;
mod restarts;
mod service;
mod share;
mod shutdown;
mod skip;
pub mod throttles;
mod time;
mod transaction_tools;
mod transactions;
mod users;

use super::{At, EffectTracker, Needs, Runner, Stop};
use crate::language::grammar::step::refusal::Refused;
use crate::language::grammar::step::{Step, verb, with_verb};

/// Defines how one kind of scenario step, such as `kill`, is executed.
///
/// An implementation must provide [`Act::act`]. The other methods have defaults.
#[allow(unused_variables)]
trait Act<Argument> {
    /// Checks whether the fault that this scenario step ends had any effect. For example, a `heal` step checks the
    /// network `cut` that it ends. A fault that had no effect is added to `earlier`. Called just before the step is
    /// executed.
    fn ends(argument: &Argument, run: &Runner<'_>, earlier: &mut EffectTracker) {}

    /// Detects a scenario step that would change nothing if executed now, for example because the cluster is already in
    /// the requested state. Returns the reason as a message, or `None` if the step would change something.
    fn no_effect(argument: &Argument, run: &Runner<'_>) -> Option<String> {
        None
    }

    /// Executes the step, and adds a heading that describes the step to the printed output of the run. Work that takes
    /// virtual time is added as stages, with [`Runner::then`] and the methods next to it.
    fn act(argument: &Argument, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop>;

    /// Returns what must happen after this scenario step for it to count as having an effect. For example, a message
    /// must match the filter of a `drop` step. By default, virtual time must pass. If that does not happen, Trial
    /// reports that the step had no effect.
    fn needs(argument: &Argument, run: &Runner<'_>, at: &At<'_>) -> Option<Needs> {
        Some(Needs::Time)
    }
}

/// Each method calls the method of the same name in the [`Act`] implementation for the kind of step.
impl Step {
    pub(crate) fn ends(&self, run: &Runner<'_>, earlier: &mut EffectTracker) {
        with_verb!(self, |V, argument| V::ends(argument, run, earlier))
    }

    pub(crate) fn no_effect(&self, run: &Runner<'_>) -> Option<String> {
        with_verb!(self, |V, argument| V::no_effect(argument, run))
    }

    pub(crate) fn act(&self, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        with_verb!(self, |V, argument| V::act(argument, run, at))
    }

    pub(crate) fn needs(&self, run: &Runner<'_>, at: &At<'_>) -> Option<Needs> {
        with_verb!(self, |V, argument| V::needs(argument, run, at))
    }
}
