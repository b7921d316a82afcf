//! A scenario that has passed validation.

use crate::language::check::names::Names;
use crate::language::grammar::parsed::Parsed;
use crate::language::syntax::problem::Problem;
use kafka::era::Era;

/// A validated scenario that is ready to run.
#[derive(Clone, Debug)]
pub struct ValidScenario {
    /// The parsed scenario with its source text and positions.
    pub parsed: Parsed,
    /// The names of the nodes, topics and records that the scenario defines.
    pub names: Names,
    /// The Kafka releases that have an expected result in the scenario file (`verdicts`), in order. Each `Era` value
    /// describes how its release behaves, and already includes any overrides of that behaviour.
    pub eras: Vec<Era>,
    /// The Kafka release that was requested for the run, if any. The `Era` value describes how that release behaves. It
    /// already includes the behaviour overrides from the scenario file and from the `overrides` argument of
    /// `validate`.
    pub asked: Option<Era>,
    /// The settings that were overridden on the command line with `--set`, each as `name=value`. If any setting is
    /// overridden, the expected results in the scenario file do not apply to the run.
    pub set: Vec<String>,
    /// The names of the rules that were overridden from outside the scenario file.
    pub(crate) overridden_rules: Vec<String>,
    /// Whether a Kafka setting or a release-dependent behaviour is overridden from outside the scenario file, for
    /// example with `--set`. An override can leave a scenario step with nothing to do, so a step without effect is then
    /// not an error.
    pub is_changed: bool,
    /// Valid Kafka settings in the file that have no effect in the simulation.
    pub unused: Vec<String>,
    /// Why the runs of a stored file are not judged: its first setting that Trial does not model.
    pub unmodelled: Option<Problem>,
}
