//! The ways in which a simulation run can fail, ranked by severity. From most to least severe:
//!
//! 1. The violation of a property: lost records, then other guarantees to users, then internal invariants.
//! 2. A loss of records that the settings allow.
//! 3. The first step of the scenario whose expectation is false, or whose condition is not reached.
//! 4. Damage, such as failed sends.
//!
//! Only the first two are part of a run's verdict. A long wait is no failure, but `trial why` explains it before the
//! mildest kinds of damage, such as repeated records.
//!
//! One bug may violate several correctness properties in turn. For example, a replica in the ISR lacks a record. That
//! replica then becomes the leader, and the record's last copy is removed. These violations count as one failure, which
//! is named after the most severe violation.

use crate::base::damage::Damage;
use crate::checkers::findings::PropertyKind;
use crate::checkers::{PROPERTIES, Violation};
use crate::history::accounts::audit::AuditedRecord;
use crate::history::unmet_steps::{StepProblem, UnmetStep};
use crate::language::check::challenge::is_liveness;
use crate::language::grammar::file::DeclaredLoss;
use crate::language::limits::RUN_TIME;
use crate::language::syntax::problem::Problem;
use crate::runner::{Budget, RunResult};
use kafka::collections::SharedSort;
use kafka::log::partition_log::BatchInfo;
use std::fmt;
use std::sync::Arc;

/// The limits for one test run. A run whose cluster is still busy when it reaches these limits counts as never ending.
/// Each wait of a plan ends by itself, so its virtual time has only the limit of every run.
pub const BUDGET: Budget = Budget { events: 400_000, time: RUN_TIME, bytes: Budget::MEMORY };

/// The name of the failure that is reported when a test run reaches its limit on events, time or memory.
pub const NEVER_ENDS: &str = "never-ends";
/// The name of the failure that is reported when a run loses records unexpectedly. No setting or fault allows the loss,
/// and yet none of the correctness checks reported a violation.
pub const UNDECLARED_LOSS: &str = "undeclared-loss";

/// Says that a run has no failure.
pub const NO_FAILURE: &str = "it violates no property, loses no record, meets each step and has no damage";

/// One way in which a run fails.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Failure {
    /// The run violates the correctness property with this name.
    Violates(&'static str),
    /// The run loses records in a way that Kafka permits, for example with `acks=1` or after an unclean leader
    /// election.
    Loses(DeclaredLoss),
    /// The condition of this `expect` or `expect_clients` step is false. The text is [`UnmetStep::step`].
    Expects(Arc<str>),
    /// The condition that this step waits for stays false, or its command fails.
    NotReached(Arc<str>),
    /// The clients suffer in this way.
    Damage(Damage),
}

/// The name of a [`Failure::Expects`].
const EXPECTATION: &str = "expectation";
/// The name of a [`Failure::NotReached`].
const NOT_REACHED: &str = "not-reached";

impl Failure {
    /// Returns a name that some failure can have.
    ///
    /// # Errors
    /// If none can. `other_names` are suggested too.
    pub fn valid_name(name: &str, other_names: &[&'static str]) -> Result<&'static str, Problem> {
        let mut names = Vec::from_iter(Damage::ALL.map(Damage::name));
        names.extend([EXPECTATION, NOT_REACHED]);
        names.extend(other_names);
        match names.iter().find(|known| **known == name) {
            Some(known) => Ok(known),
            None => Ok(Failure::of_verdict(name, &names)?.name()),
        }
    }

    /// Looks up a failure of a verdict by name. `name` is a correctness property, or a setting or fault that allows
    /// records to be lost, such as `acks=1`.
    ///
    /// # Errors
    /// If `name` is unknown, or is `never-ends` or `undeclared-loss`. Test runs can fail in those two ways, but this
    /// type cannot represent them.
    pub fn named(name: &str) -> Result<Failure, Problem> {
        Failure::of_verdict(name, &[])
    }

    fn of_verdict(name: &str, other_names: &[&'static str]) -> Result<Failure, Problem> {
        if let Some(loss) = DeclaredLoss::parse(name) {
            return Ok(Failure::Loses(loss));
        }
        if let Some(property) = PROPERTIES.iter().find(|property| property.name == name) {
            return Ok(Failure::Violates(property.name));
        }
        let why = match name {
            UNDECLARED_LOSS => {
                "`undeclared-loss` means that a run lost records unexpectedly. No setting or injected fault \
                 explains the loss, and the correctness checks reported no violation"
            }
            NEVER_ENDS => {
                "`never-ends` means that a run was stopped at its limit on events, time or memory. The correctness \
                 checks reported no violation"
            }
            _ => {
                let losses = DeclaredLoss::ALL.map(DeclaredLoss::name);
                let known = PROPERTIES
                    .iter()
                    .map(|property| property.name)
                    .chain(losses)
                    .chain(other_names.iter().copied());
                return Err(Problem::new(format!("there is no property `{name}`")).near_or_list(name, known));
            }
        };
        Err(Problem::new(format!(
            "`trial shrink` and `trial why` do not support runs that fail with `{name}`"
        ))
        .help(why)
        .help("use `trial replay` to repeat the failing run and print its events"))
    }

    /// Returns the name of the violated property, or of the kind of loss, step or damage.
    pub fn name(&self) -> &'static str {
        match self {
            Failure::Violates(property) => property,
            Failure::Loses(loss) => loss.name(),
            Failure::Expects(_) => EXPECTATION,
            Failure::NotReached(_) => NOT_REACHED,
            Failure::Damage(damage) => damage.name(),
        }
    }

    /// Returns whether the failure is a violation or a loss.
    pub fn is_of_verdict(&self) -> bool {
        matches!(self, Failure::Violates(_) | Failure::Loses(_))
    }

    /// Returns all failures of a run, the most severe first.
    pub fn all(result: &RunResult) -> Vec<Failure> {
        let mut all = Failure::in_verdict(result);
        all.extend(result.world.unmet_steps().iter().find_map(Failure::of_step));
        all.extend(result.damage().into_iter().map(Failure::Damage));
        all
    }

    /// Returns the failure that an unmet step is. A step that is impossible or has no effect is a mistake in the file.
    pub fn of_step(unmet: &UnmetStep) -> Option<Failure> {
        match unmet.problem {
            StepProblem::FalseExpectation => Some(Failure::Expects(Arc::clone(&unmet.step))),
            StepProblem::NotReached => Some(Failure::NotReached(Arc::clone(&unmet.step))),
            StepProblem::NoEffect | StepProblem::Impossible => None,
        }
    }

    /// Returns the record of the step that this failure is about, if the run has the failure.
    pub fn unmet_step<'a>(&self, result: &'a RunResult) -> Option<&'a UnmetStep> {
        result.world.unmet_steps().iter().find(|unmet| Failure::of_step(unmet).as_ref() == Some(self))
    }

    /// Returns the violations of a run, the most severe first, and then the losses that a setting or fault allows.
    pub fn in_verdict(result: &RunResult) -> Vec<Failure> {
        let mut all = Vec::new();
        for violation in &result.violations {
            let failure = Failure::Violates(violation.property);
            if !all.contains(&failure) {
                all.push(failure);
            }
        }
        all.shared_sort_by_key(strength);
        for (_, declared) in result.audit.losses() {
            let loss = declared.and_then(DeclaredLoss::parse).map(Failure::Loses);
            if let Some(loss) = loss
                && !all.contains(&loss)
            {
                all.push(loss);
            }
        }
        all
    }

    /// Returns the failure with the name `asked` among `all` failures of a run, or else the most severe one.
    ///
    /// # Errors
    /// If the run does not have the failure in `asked`, or has none.
    pub fn chosen(all: &[Failure], asked: Option<&str>) -> Result<Failure, Problem> {
        if let Some(failure) = all.iter().find(|failure| asked.is_none_or(|asked| asked == failure.name())) {
            return Ok(failure.clone());
        }
        let Some(asked) = asked else {
            let help = "the scenario may fail in another Kafka release (`--era`) or with another seed (`--seed`). To \
                treat a long wait as a failure, expect `waited` for sends, or give `run_until` a shorter `within`";
            return Err(Problem::new(format!("this run does not fail: {NO_FAILURE}")).help(help));
        };
        let names: Vec<&str> = all.iter().map(Failure::name).collect();
        let help = if names.is_empty() {
            NO_FAILURE.to_owned()
        } else {
            format!("the run's failures are: {}", names.join(", "))
        };
        Err(Problem::new(format!("this run does not have the failure {asked}")).help(help))
    }

    /// Returns the first violation of this failure's property in a run.
    pub fn first_violation<'a>(&self, result: &'a RunResult) -> Option<&'a Violation> {
        result.violations.iter().find(|violation| *self == Failure::Violates(violation.property))
    }

    /// Returns whether the failure consists of something that has not happened when the run ends.
    pub fn is_of_liveness(&self) -> bool {
        match self {
            Failure::Violates(name) => is_liveness(name),
            Failure::Damage(damage) => damage.is_final_state(),
            Failure::Loses(_) | Failure::Expects(_) | Failure::NotReached(_) => false,
        }
    }

    /// Returns whether a run has this failure.
    pub fn is_in(&self, result: &RunResult) -> bool {
        match self {
            Failure::Violates(property) => {
                result.violations.iter().any(|violation| violation.property == *property)
            }
            Failure::Loses(loss) => result.audit.losses().any(|(_, declared)| declared == Some(loss.name())),
            Failure::Expects(_) | Failure::NotReached(_) => self.unmet_step(result).is_some(),
            Failure::Damage(damage) => result.damage().contains(damage),
        }
    }

    /// Returns a judge for the search for this failure's cause, which names the failures of a rerun.
    pub fn judge(&self) -> impl Fn(&RunResult) -> Vec<&'static str> {
        move |result| {
            let mut names = names_of(result);
            names.extend((!self.is_of_verdict() && self.is_in(result)).then(|| self.name()));
            names
        }
    }

    /// Describes what removed the last copy of the record batch involved in this failure, for example a power failure.
    /// Returns `None` if a broker still has a copy.
    pub fn last_copy(&self, result: &RunResult) -> Option<Arc<str>> {
        let history = &result.world.checks.history;
        let (partition, batch) = self.about(result)?;
        let committed_log = history.get(partition)?;
        let has_copy = |record: &AuditedRecord| record.batch == Some(batch) && !record.copies.is_empty();
        if result.audit.losses().any(|(record, _)| has_copy(record)) {
            return None;
        }
        if committed_log.down_with_data_loss(&batch).is_some()
            && result
                .audit
                .losses()
                .any(|(record, _)| record.batch == Some(batch) && record.copies.is_empty())
        {
            return Some("a power loss or disk damage".into());
        }
        committed_log.last_drop(&batch).map(|drop| Arc::clone(&drop.why))
    }

    /// Returns the batch that this failure is about, if it is about a batch that was removed or lost.
    pub fn about(&self, result: &RunResult) -> Option<(kafka::ids::TopicPartition, BatchInfo)> {
        let first_lost = |is_wanted: &dyn Fn(Option<&str>) -> bool| {
            let mut lost = result.audit.losses().filter(|(_, allowed_by)| is_wanted(*allowed_by));
            lost.find_map(|(record, _)| Some((record.partition, record.batch?)))
        };
        match self {
            Failure::Loses(loss) => first_lost(&|allowed_by| allowed_by == Some(loss.name())),
            Failure::Expects(_) | Failure::NotReached(_) | Failure::Damage(_) => None,
            // The offset of a liveness violation is a placeholder, or the position at which progress stopped.
            Failure::Violates(_) if self.is_of_liveness() => None,
            Failure::Violates(_) => {
                let violation = self.first_violation(result)?;
                let committed_log = result.world.checks.history.get(violation.partition)?;
                let covers = |batch: &BatchInfo| {
                    batch.base_offset <= violation.offset && violation.offset <= batch.last_offset
                };
                let dropped =
                    committed_log.drops.iter().find(|drop| covers(&drop.batch) && drop.at <= violation.at);
                let dropped = dropped.map(|drop| (violation.partition, drop.batch));
                dropped.or_else(|| first_lost(&|_| true).filter(|(_, batch)| covers(batch)))
            }
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Violates(property) => write!(f, "{property}"),
            Failure::Loses(loss @ DeclaredLoss::PowerLoss) => {
                write!(f, "the loss of records by a power failure or a lost disk ({})", loss.name())
            }
            Failure::Loses(loss) => write!(f, "the loss of records that {} allows", loss.name()),
            Failure::Expects(step) => write!(f, "the expectation {step} is false"),
            Failure::NotReached(step) => write!(f, "the step {step} is not met"),
            Failure::Damage(damage) => f.write_str(damage.in_words()),
        }
    }
}

/// Returns the names of the failures in a run's verdict.
pub fn names_of(result: &RunResult) -> Vec<&'static str> {
    let ends = result.unmet.is_none();
    Failure::in_verdict(result).iter().map(Failure::name).chain((!ends).then_some(NEVER_ENDS)).collect()
}

/// Returns a key that sorts failures by severity: lost records first, then other guarantees to users, then internal
/// invariants. Equally severe failures are sorted by the position of the violated property in `PROPERTIES`.
fn strength(failure: &Failure) -> (u8, usize) {
    let Failure::Violates(name) = failure else { return (4, 0) };
    let info = PROPERTIES
        .iter()
        .find(|property| property.name == *name)
        .expect("every violated property is in the list of properties");
    let class = match (info.name, info.kind) {
        ("acked-durable", _) => 0,
        ("log-matching" | "consistent-read" | "no-silent-gap", _) => 1,
        (_, PropertyKind::Promise) => 2,
        _ => 3,
    };
    (class, info.number)
}

/// Sorts the names of a test run's failures, the most severe first. `undeclared-loss` (a record loss that nothing
/// allows) sorts before all property names. Other names that are not properties, such as `never-ends`, sort last.
pub fn strongest_first(names: &[&'static str]) -> Vec<&'static str> {
    let mut names = names.to_vec();
    names.shared_sort_by_key(|name| match PROPERTIES.iter().any(|property| property.name == *name) {
        true => strength(&Failure::Violates(name)),
        false => (if *name == UNDECLARED_LOSS { 0 } else { 9 }, 0),
    });
    names
}
