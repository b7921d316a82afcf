//! The run that `trial why` and `trial shrink` examine, with its scenario file.
//!
//! The searches rerun a [`Case`], which skips the steps that a change has made impossible. What the user is told about
//! a change must hold for the file, however. So each such claim comes from a run of the file, as `trial run` makes it.

use kafka::era::Era;
use simulator::base::layout::abbreviated;
use simulator::causes::case::{Case, affects_run, era_of};
use simulator::causes::failure::Failure;
use simulator::history::unmet_steps::{StepProblem, UnmetStep};
use simulator::language::check::eras::Override;
use simulator::language::check::given::Given;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::step::Step;
use simulator::language::grammar::step_words::in_words;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Path;
use simulator::runner::{Aborted, Budget, RunResult, first_era, run_within};

/// A step is quoted with at most this many characters.
const LONGEST_STEP: usize = 64;

/// A scenario, a release and a seed, and how the scenario's steps have gone in that run.
#[derive(Clone, Debug)]
pub struct Subject {
    /// The test case with all steps of the file.
    pub file: Case,
    /// The line of each step. It is empty if the user has no file.
    lines: Vec<usize>,
    /// The steps that `trial run` would report.
    unmet: Vec<UnmetStep>,
    /// The index of the unmet step that the examined test case keeps, although it may only be an expectation.
    examined: Option<usize>,
}

impl Subject {
    /// Runs a scenario that the user has in a file. `rules` are those of `--rule`, and `settings` those of `--set`.
    ///
    /// # Errors
    /// If the scenario is not valid with these settings.
    pub fn of_file(
        ready: &ValidScenario,
        seed: u64,
        rules: &[Override],
        settings: &[Given],
    ) -> Result<Subject, Problem> {
        let parsed = &ready.parsed;
        let line_of = |index: usize| {
            let bytes = parsed.positions.exactly(&Path::default().key("steps").index(index))?;
            Some(parsed.source.line_and_column(bytes.start).0)
        };
        let lines: Option<Vec<usize>> = (0..ready.scenario().steps.len()).map(line_of).collect();
        let file = Case { rules: rules.to_vec(), ..Case::of_file(ready.scenario(), first_era(ready), seed) };
        Ok(Subject { lines: lines.unwrap_or_default(), ..Subject::of_case(file.with_settings(settings)?) })
    }

    /// Runs a scenario that Trial has generated.
    pub fn of_case(file: Case) -> Subject {
        let unmet = match run_as_file(&file, &[], Budget::default()) {
            Some(Ok(result)) => result.world.unmet_steps().to_vec(),
            Some(Err(aborted)) => aborted.world.unmet_steps().to_vec(),
            None => Vec::new(),
        };
        Subject { file, lines: Vec::new(), unmet, examined: None }
    }

    /// Returns the test case that runs to the end of the scenario, whatever becomes of its conditions.
    pub fn case(&self) -> Case {
        self.converted(Case::of)
    }

    /// Returns the test case in which to examine a failure.
    pub fn case_for(&self, failure: &Failure) -> Case {
        match self.unmet_step(failure) {
            Some(unmet) => self.converted(|plan, era, seed| Case::until_unmet(plan, era, seed, unmet)),
            None => self.case(),
        }
    }

    /// Returns the subject whose indexes of steps are those of [`Subject::case_for`].
    pub fn examining(&self, failure: &Failure) -> Subject {
        Subject { examined: self.unmet_step(failure).map(|unmet| unmet.index), ..self.clone() }
    }

    /// Describes the step at which a run of the user's file is aborted, if there is one.
    pub fn impossible_step(&self) -> Option<String> {
        let unmet =
            self.unmet.iter().find(|it| it.problem == StepProblem::Impossible && !self.lines.is_empty())?;
        Some(format!("{} cannot be executed, because {}", self.name_of_unmet(unmet), unmet.what))
    }

    /// Refuses a file whose run is aborted, unless `result`, in which that step is skipped, fails anyway.
    ///
    /// # Errors
    /// The step that cannot be executed.
    pub fn check_executed(&self, result: &RunResult) -> Result<(), Problem> {
        match self.impossible_step().filter(|_| Failure::in_verdict(result).is_empty()) {
            Some(step) => Err(Problem::new(step).help("`trial run` shows the run up to that step")),
            None => Ok(()),
        }
    }

    fn converted(&self, convert: impl Fn(&Scenario, &Era, u64) -> Case) -> Case {
        let Case { plan, release, rules, seed } = &self.file;
        Case { rules: rules.clone(), ..convert(plan, &Era::of(*release), *seed) }
    }

    /// Returns all failures, the most severe first. `result` is that of [`Subject::case`].
    pub fn failures(&self, result: &RunResult) -> Vec<Failure> {
        let mut all = Failure::in_verdict(result);
        all.extend(self.unmet.iter().find_map(Failure::of_step));
        all.extend(result.damage().into_iter().map(Failure::Damage));
        all
    }

    /// Returns the failure with the name `asked`, or else the most severe one.
    ///
    /// # Errors
    /// If the run does not have that failure, or has none.
    pub fn chosen(&self, asked: Option<&str>) -> Result<Failure, Problem> {
        let result = self.case().first(false)?.result;
        self.check_executed(&result)?;
        Failure::chosen(&self.failures(&result), asked)
    }

    /// Returns whether the unchanged file already has a step without effect.
    pub fn is_known(&self, unmet: &UnmetStep) -> bool {
        unmet.problem == StepProblem::NoEffect && self.unmet.iter().any(|known| known.step == unmet.step)
    }

    /// Returns the index in the file of the step at `index` of a test case.
    pub fn index_in_file(&self, index: usize) -> usize {
        let steps = self.file.plan.steps.iter().enumerate();
        let mut executed = steps.filter(|(index, step)| affects_run(step) || Some(*index) == self.examined);
        executed.nth(index).expect("the test case was made from the file").0
    }

    pub fn line(&self, index_in_file: usize) -> Option<usize> {
        self.lines.get(index_in_file).copied()
    }

    /// Says where a step of the file is, as in "line 12".
    pub fn place(&self, index_in_file: usize) -> String {
        self.line(index_in_file)
            .map_or_else(|| format!("step {}", index_in_file + 1), |line| format!("line {line}"))
    }

    /// Names a step of the file, as in "`kill broker-0` (line 12)".
    pub fn name(&self, index_in_file: usize) -> String {
        self.name_within(index_in_file, self.file.plan.steps[index_in_file].bare())
    }

    /// Names the step at an index of the file, or one within the `when` step there.
    pub fn name_within(&self, index_in_file: usize, step: &Step) -> String {
        format!("{} ({})", briefly(&in_words(step)), self.place(index_in_file))
    }

    /// Returns the index in the file of a step that a changed run has not met. A change may have moved the step, or
    /// have added it.
    pub fn find(&self, unmet: &UnmetStep) -> Option<usize> {
        let steps = self.file.plan.steps.iter().enumerate();
        let equal = steps.filter(|(_, step)| contains(step, &unmet.step)).map(|(index, _)| index);
        equal.min_by_key(|index| index.abs_diff(unmet.index))
    }

    /// Names a step that a run has not met.
    pub fn name_of_unmet(&self, unmet: &UnmetStep) -> String {
        let step = briefly(&unmet.step);
        self.find(unmet).map_or(step.clone(), |index| format!("{step} ({})", self.place(index)))
    }

    /// Describes a failure of the unchanged run.
    pub fn describe(&self, failure: &Failure) -> String {
        match (failure, self.unmet_step(failure)) {
            (Failure::Expects(_), Some(unmet)) => {
                format!("the expectation {} is false", self.name_of_unmet(unmet))
            }
            (_, Some(unmet)) => format!("the step {} is not met", self.name_of_unmet(unmet)),
            (_, None) => failure.to_string(),
        }
    }

    pub fn unmet_step(&self, failure: &Failure) -> Option<&UnmetStep> {
        self.unmet.iter().find(|unmet| Failure::of_step(unmet).as_ref() == Some(failure))
    }
}

/// Runs a test case as `trial run` runs its file, with these values of `--set`. Returns `None` if it is invalid.
pub fn run_as_file(
    case: &Case,
    settings: &[Given],
    budget: Budget,
) -> Option<Result<RunResult, Box<Aborted>>> {
    let ready = case.ready_with(settings).ok()?;
    Some(run_within(&ready, era_of(&ready), case.seed, false, budget))
}

/// Returns whether a step has these words, or is a `when` step that contains such a step.
fn contains(step: &Step, words: &str) -> bool {
    let is_nested =
        matches!(step.bare(), Step::When(when) if when.steps.iter().any(|step| contains(step, words)));
    is_nested || in_words(step.bare()) == words
}

/// Shortens a quoted step.
pub fn briefly(quoted: &str) -> String {
    format!("`{}`", abbreviated(quoted.trim_matches('`'), LONGEST_STEP))
}
