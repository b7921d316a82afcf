//! A scenario together with its control. Real Kafka confirms a flaw only if it agrees with Trial in both runs.

use super::case::ConfirmedCase;
use crate::input::control::control_of;
use simulator::language::check::eras::Override;
use simulator::language::check::given::Given;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::condition::Condition;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Path;
use simulator::runner::{first_era, seed_of};

pub(crate) struct Experiment {
    pub case: ConfirmedCase,
    /// The settings of `--set`, each as `name=value`.
    pub set: Vec<String>,
    /// Is `None` if the file has no control, or if the control is not meant for the requested release.
    pub control: Option<ControlCase>,
}

pub(crate) struct ControlCase {
    pub case: ConfirmedCase,
    /// How the control differs from the scenario.
    pub difference: String,
    /// The settings that the control overrides, each as `name=value`.
    pub set: Vec<String>,
    /// What is true in the scenario and false in its control, in words.
    pub symptom: String,
}

impl Experiment {
    /// Runs the scenario and its control on Trial. `ready` was validated with `overrides` and `given`.
    ///
    /// # Errors
    /// If the control is invalid or fails in Trial, or if a part of either run has no real counterpart.
    pub fn new(
        mut ready: ValidScenario,
        overrides: &[Override],
        given: &[Given],
        seed: Option<u64>,
    ) -> Result<Experiment, Problem> {
        // `trial run --set` continues after a false condition. A confirmation must not, because the condition may be
        // the one that shows a flaw.
        let set = std::mem::take(&mut ready.set);
        ready.is_changed = !overrides.is_empty();
        let era = first_era(&ready).clone();
        let seed = seed_of(&ready, seed);
        let is_default_release = era.release == ready.eras[0].release;
        let control = control_of(&ready, overrides, given)?;
        let case = ConfirmedCase::new(ready, era.clone(), seed)?;
        let Some(control) = control else { return Ok(Experiment { case, set, control: None }) };
        let symptom = Condition::All(Condition::All(control.symptoms).in_era(&era)).to_string();
        let control = ControlCase {
            case: ConfirmedCase::new(control.ready, era, seed)?,
            difference: control.difference,
            set: control.set,
            symptom,
        };
        match &control.case.simulated().not_reached {
            // A scenario can also show that another release does not have its flaw.
            Some(_) if !is_default_release => Ok(Experiment { case, set, control: None }),
            Some(unmet) if case.simulated().not_reached.is_none() => {
                let problem =
                    Problem::new(format!("in Trial, the control does not run as written: {}", unmet.what));
                let help = "`trial run FILE --control` prints its run, in which the last `expect` step must be false";
                Err(case.ready.place((Path::default().name("control"), problem.help(help))))
            }
            _ => Ok(Experiment { case, set, control: Some(control) }),
        }
    }

    /// Returns whether the file has a control that is not played.
    pub fn omits_control(&self) -> bool {
        self.control.is_none() && self.case.ready.scenario().control.is_some()
    }
}
