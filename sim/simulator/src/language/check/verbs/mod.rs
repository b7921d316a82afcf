//! Checks the steps of a scenario before a run. Each kind of step implements [`Verb`] in the submodule for its subject.

pub mod acls;
pub mod addresses;
pub mod admin;
pub mod application_options;
pub mod applications;
pub mod author;
pub mod calls;
pub mod capacity;
pub mod client_expectations;
pub mod client_quotas;
pub mod disks;
pub mod groups;
pub mod initial;
pub mod instances;
pub mod leaders;
pub mod links;
pub mod log_dirs;
pub mod machines;
pub mod membership;
pub mod messages;
pub mod operators;
pub mod picture;
pub mod prepared_transactions;
pub mod processes;
pub mod program_faults;
pub mod quorum;
pub mod real_clients;
pub mod records;
pub mod refusal;
pub mod requests;
pub mod restarts;
pub mod servers;
pub mod service;
pub mod share;
pub mod shutdown;
pub mod skip;
pub mod throttles;
pub mod time;
pub mod transaction_tools;
pub mod transactions;
pub mod users;

use super::effects::EffectContext;
use super::names::Names;
use super::settings::SettingsCheck;
use super::size::Size;
use super::worlds::Cluster;
use crate::language::grammar::condition::Condition;
use crate::language::grammar::step::refusal::Refused;
use crate::language::grammar::step::{Kind, Step, verb, with_verb};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;

/// Defines how one kind of scenario step, such as `kill`, is validated before the run.
///
/// An implementation must provide [`Verb::check`]. The other methods have defaults.
#[allow(unused_variables)]
pub(crate) trait Verb<Argument> {
    /// Adds to `names` the clients, topics and record values that this scenario step introduces, so that references to
    /// them can be validated. For a step such as `produce`, also stores which client will execute it.
    fn names(argument: &Argument, names: &mut Names, path: &Path) -> Result<(), Found> {
        Ok(())
    }

    /// Validates a scenario step: every node, topic or client that the step names must exist, and the step's numeric
    /// arguments must be within their limits.
    fn check(argument: &Argument, names: &Names, path: &Path) -> Result<(), Found>;

    /// Checks that this scenario step is possible with the cluster's Kafka release and metadata mode (ZooKeeper or
    /// KRaft). If the step is not possible, the error message suggests an alternative.
    fn exists(argument: &Argument, cluster: &Cluster<'_>) -> Result<(), Problem> {
        Ok(())
    }

    /// Returns the conditions that the scenario step waits for or asserts.
    fn conditions(argument: &Argument) -> &[Condition] {
        &[]
    }

    /// Whether the step advances virtual time until its work is done, although it is not of the kind [`Kind::Time`].
    const WAITS: bool = false;

    /// Adds the numbers of partitions, records and bytes that this step creates to the totals for the whole scenario.
    /// Fails if a total exceeds its limit.
    fn size(argument: &Argument, size: &mut Size, names: &Names, path: &Path) -> Result<(), Found> {
        Ok(())
    }

    /// Checks that the simulated Kafka release accepts the topic or broker settings that the scenario step sets.
    fn settings(argument: &Argument, topics: &mut SettingsCheck<'_>, path: &Path) -> Result<(), Found> {
        Ok(())
    }

    /// Rejects a scenario step that cannot have any effect. An example is a `heal` step in a scenario that never cuts a
    /// network link. Called before the run.
    fn effect(argument: &Argument, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        Ok(())
    }

    /// Returns whether virtual time must pass after this scenario step for the step to have an effect. For example,
    /// this is true for `cut`, which must last long enough to block a message, and false for `heal`.
    fn needs_time(argument: &Argument) -> bool {
        true
    }
}

/// These methods dispatch on the kind of scenario step, such as `kill`: each calls the method of the same name
/// in that kind's `Verb` implementation. For the `AllowNoEffect` wrapper, they dispatch on the step inside it.
impl Step {
    pub(crate) fn names(&self, names: &mut Names, path: &Path) -> Result<(), Found> {
        with_verb!(self, |V, argument| V::names(argument, names, &path.key(self.verb())))
    }

    pub(crate) fn check(&self, names: &Names, path: &Path) -> Result<(), Found> {
        with_verb!(self, |V, argument| V::check(argument, names, &path.key(self.verb())))
    }

    pub(crate) fn exists(&self, cluster: &Cluster<'_>) -> Result<(), Problem> {
        with_verb!(self, |V, argument| V::exists(argument, cluster))
    }

    pub(crate) fn size(&self, size: &mut Size, names: &Names, path: &Path) -> Result<(), Found> {
        with_verb!(self, |V, argument| V::size(argument, size, names, &path.key(self.verb())))
    }

    pub(crate) fn settings(&self, topics: &mut SettingsCheck<'_>, path: &Path) -> Result<(), Found> {
        with_verb!(self, |V, argument| V::settings(argument, topics, &path.key(self.verb())))
    }

    pub(crate) fn effect(&self, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        with_verb!(self, |V, argument| V::effect(argument, whole, &path.key(self.verb())))
    }

    pub(crate) fn needs_time(&self) -> bool {
        matches!(self.kind(), Kind::Application | Kind::Fault)
            && with_verb!(self, |V, argument| V::needs_time(argument))
    }

    pub(crate) fn conditions(&self) -> &[Condition] {
        with_verb!(self, |V, argument| V::conditions(argument))
    }

    /// Returns whether the step advances virtual time until its work is done.
    pub(crate) fn waits(&self) -> bool {
        with_verb!(self, |V, _| V::WAITS)
    }
}
