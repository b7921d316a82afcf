//! The ways in which a simulation run can fail, ranked by severity. From most to least severe:
//!
//! 1. Lost records.
//! 2. Other broken guarantees to users.
//! 3. Broken internal invariants of the protocol.
//!
//! One bug may violate several correctness properties in turn. For example, a replica in the ISR lacks a record. That
//! replica then becomes the leader, and the record's last copy is removed. These violations count as one failure, which
//! is named after the most severe violation.

use crate::observers::checkers::findings::PropertyKind;
use crate::observers::checkers::{PROPERTIES, Violation};
use crate::scenarios::file::DeclaredLoss;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::{Budget, RunResult};
use kafka::collections::SharedSort;
use kafka::log::partition_log::BatchInfo;
use kafka::time::Micros;
use std::fmt;
use std::sync::Arc;

/// The limits for one test run. A run whose cluster is still busy when it reaches these limits counts as never ending.
pub const BUDGET: Budget = Budget { events: 400_000, time: Micros(900_000_000), bytes: Budget::MEMORY };

/// The name of the failure that is reported when a test run reaches its limit on events, time or memory.
pub const NEVER_ENDS: &str = "never-ends";
/// The name of the failure that is reported when a run loses records unexpectedly. No setting or fault allows the loss,
/// and yet none of the correctness checks reported a violation.
pub const UNDECLARED_LOSS: &str = "undeclared-loss";

/// One way in which a run fails.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Failure {
    /// The run violates the correctness property with this name.
    Violates(&'static str),
    /// The run loses records in a way that Kafka permits, for example with `acks=1` or after an unclean leader
    /// election.
    Loses(DeclaredLoss),
}

impl Failure {
    /// Looks up a failure by name. `name` is a correctness property, or a setting or fault that allows records to be
    /// lost, such as `acks=1`.
    ///
    /// # Errors
    /// If `name` is unknown, or is `never-ends` or `undeclared-loss`. Test runs can fail in those two ways, but this
    /// type cannot represent them.
    pub fn named(name: &str) -> Result<Failure, Problem> {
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
                let known = PROPERTIES.iter().map(|property| property.name).chain(losses);
                return Err(Problem::new(format!("there is no property `{name}`")).near_or_list(name, known));
            }
        };
        Err(Problem::new(format!(
            "`trial shrink` and `trial why` do not support runs that fail with `{name}`"
        ))
        .help(why)
        .help("use `trial replay` to repeat the failing run and print its events"))
    }

    /// Returns the name of the violated property or of the allowed kind of record loss.
    pub fn name(&self) -> &'static str {
        match self {
            Failure::Violates(property) => property,
            Failure::Loses(loss) => loss.name(),
        }
    }

    /// Returns all failures of a run: the property violations, most severe first, and then the record losses that a
    /// setting or fault allows.
    pub fn all(result: &RunResult) -> Vec<Failure> {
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

    /// Returns the failure of a run that is to be explained or shrunk: `asked`, or else the most severe one.
    ///
    /// # Errors
    /// If the run does not have the failure in `asked`, or has none.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn chosen(result: &RunResult, asked: Option<&Failure>) -> Result<Failure, Problem> {
        let all = Failure::all(result);
        match asked {
            Some(asked) if asked.is_in(result) => Ok(asked.clone()),
            Some(asked) => {
                let names: Vec<&str> = all.iter().map(Failure::name).collect();
                let help = if names.is_empty() {
                    "no property is violated and no record is lost".to_owned()
                } else {
                    format!("the run's failures are: {}", names.join(", "))
                };
                Err(Problem::new(format!("this run does not have the failure {asked}")).help(help))
            }
            None => all.first().cloned().ok_or_else(|| does_not_fail(result)),
        }
    }

    /// Returns the first violation of this failure's property in a run.
    pub(super) fn first_violation<'a>(&self, result: &'a RunResult) -> Option<&'a Violation> {
        result.violations.iter().find(|violation| *self == Failure::Violates(violation.property))
    }

    /// Returns whether the failure is the violation of a liveness property.
    pub fn is_of_liveness(&self) -> bool {
        let Failure::Violates(name) = self else { return false };
        PROPERTIES.iter().any(|property| property.name == *name && property.kind == PropertyKind::Liveness)
    }

    /// Returns whether this failure (a violated property or a loss of records) occurred in the given simulation run.
    pub fn is_in(&self, result: &RunResult) -> bool {
        match self {
            Failure::Violates(property) => {
                result.violations.iter().any(|violation| violation.property == *property)
            }
            Failure::Loses(loss) => result.audit.losses().any(|(_, declared)| declared == Some(loss.name())),
        }
    }

    /// Describes what removed the last copy of the record batch involved in this failure, for example a power failure.
    /// Returns `None` if no copy was removed.
    pub fn last_copy(&self, result: &RunResult) -> Option<Arc<str>> {
        let history = &result.world.checks.history;
        let (partition, batch) = self.about(result)?;
        let committed_log = history.get(partition)?;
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
            Failure::Loses(loss) => write!(f, "the loss of records that {} allows", loss.name()),
        }
    }
}

/// Returns the names of a run's failures.
pub fn names_of(result: &RunResult) -> Vec<&'static str> {
    let ends = result.unmet.is_none();
    Failure::all(result).iter().map(Failure::name).chain((!ends).then_some(NEVER_ENDS)).collect()
}

/// Returns the error for a run without a failure, with a hint how to get one.
fn does_not_fail(result: &RunResult) -> Problem {
    if let Some(unmet) = &result.unmet {
        let problem =
            Problem::new("this run violates no property and loses no record, and only those can be analysed");
        let help = format!("the run stopped before the end of the scenario: {}", unmet.what);
        return problem.help(help).help("`trial run` and `trial view` show what happened until then");
    }
    let help = if let Some(stall) = result.experience().stalls_in_words().first() {
        format!(
            "{stall}. To treat a group without progress as a failure, add `\"also_check\": \
             [\"consumer-progress\"]` to the file"
        )
    } else {
        "the scenario may fail in another Kafka release (`--era`) or with another seed (`--seed`). A lack of progress \
         is a failure only if `also_check` lists a property such as `consumer-progress`"
            .to_owned()
    };
    Problem::new("this run does not fail: no property is violated and no record is lost").help(help)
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
