//! The violations and losses that a Rust test expects, and their comparison with a run.

use simulator::base::layout::few;
use simulator::causes::failure::Failure;
use simulator::checkers::Violation;
use simulator::history::accounts::audit::RecordFate;
use simulator::language::grammar::file::Batches;
use simulator::runner::RunResult;
use std::collections::BTreeSet;

/// The most lost records whose loss a message explains one by one.
const MOST_EXPLAINED: usize = 3;

/// What a run must violate and lose. Nothing else may be violated or lost.
#[derive(Clone, Default, Debug)]
pub struct Expected {
    pub violations: BTreeSet<&'static str>,
    /// The values of records, or a number of generated batches, as in the key `loses` of a verdict.
    pub losses: BTreeSet<String>,
    /// Whether the run may also lose any record whose loss Kafka permits.
    pub allows_permitted_loss: bool,
}

impl Expected {
    /// Returns whether the test expects something to go wrong.
    pub fn has_failure(&self) -> bool {
        !self.violations.is_empty() || !self.losses.is_empty()
    }

    /// Returns the first of these violations that the test does not expect.
    pub fn first_unexpected<'a>(&self, violations: &'a [Violation]) -> Option<&'a Violation> {
        violations.iter().find(|violation| !self.violations.contains(violation.property))
    }

    /// Returns the failures of a run that the test does not expect, the most severe first.
    pub fn unexpected_failures(&self, result: &RunResult) -> Vec<Failure> {
        let has_unexpected_loss = !self.unexpected_losses(result).is_empty();
        let mut failures = Failure::all(result);
        failures.retain(|failure| match failure {
            Failure::Violates(property) => !self.violations.contains(property),
            Failure::Loses(_) => has_unexpected_loss,
            Failure::Expects(_) | Failure::NotReached(_) => true,
            // Damage fails a test only through an expectation.
            Failure::Damage(_) => false,
        });
        failures
    }

    /// Returns the first property that a run violates, and `loss` if it loses records, unless the test expects that.
    pub fn unexpected_harms(&self, result: &RunResult) -> Vec<&'static str> {
        let violated = self.first_unexpected(&result.violations).map(|violation| violation.property);
        let lost = (!self.unexpected_losses(result).is_empty()).then_some("loss");
        violated.into_iter().chain(lost).collect()
    }

    /// Returns a line for each way in which the end of a run differs from what the test expects.
    pub fn differences(&self, result: &RunResult) -> Vec<String> {
        let mut lines = Vec::new();
        if let Some(violation) = self.first_unexpected(&result.violations) {
            lines.push(describe(violation));
        }
        let lost = self.unexpected_losses(result);
        if !lost.is_empty() {
            lines.push(describe_loss(&lost, result));
        }
        for property in &self.violations {
            if !result.verdict.violates.iter().any(|violated| violated == property) {
                lines.push(format!(
                    "{property} was expected to be violated, but no violation was found\n  a property that Kafka \
                     does not promise is checked only with `.also_check(\"{property}\")`"
                ));
            }
        }
        for expected in &self.losses {
            if !result.verdict.loses.iter().any(|lost| is_same_loss(expected, lost)) {
                lines.push(format!("{expected} was expected to be lost, but was not lost"));
            }
        }
        lines
    }

    /// Returns the entries of the run's verdict for lost records that the test neither expects nor allows.
    fn unexpected_losses<'a>(&self, result: &'a RunResult) -> Vec<&'a str> {
        let is_permitted = result.audit.losses().all(|(_, permitted_by)| permitted_by.is_some());
        if self.allows_permitted_loss && is_permitted {
            return Vec::new();
        }
        let is_expected = |lost: &str| self.losses.iter().any(|expected| is_same_loss(expected, lost));
        result.verdict.loses.iter().map(String::as_str).filter(|lost| !is_expected(lost)).collect()
    }
}

/// Returns whether an expected loss matches an entry of a run's verdict. `batches` matches any number of batches.
fn is_same_loss(expected: &str, lost: &str) -> bool {
    match (Batches::parse(expected), Batches::parse(lost)) {
        (Some(expected), Some(Batches::Count(count))) => expected.fits(count),
        _ => expected == lost,
    }
}

/// Describes a violation that the test does not expect.
pub fn describe(violation: &Violation) -> String {
    let mut text = format!("{} is VIOLATED at {} ms", violation.property, violation.at.millis());
    for line in &violation.report {
        text += &format!("\n  {line}");
    }
    text
}

fn describe_loss(lost: &[&str], result: &RunResult) -> String {
    let mut text = format!("the run LOSES {}", few(lost, ", "));
    let is_listed = |name: &str, is_named: bool| !is_named || lost.contains(&name);
    let listed = result.audit.losses().filter(|(record, _)| is_listed(&record.name, record.is_named));
    for (record, permitted_by) in listed.take(MOST_EXPLAINED) {
        if let RecordFate::Lost { how, .. } = &record.fate {
            text += &format!("\n  {}: {how}", record.name);
        }
        if let Some(cause) = permitted_by {
            text += &format!(" (Kafka permits this with {cause})");
        }
    }
    text + "\n  to accept a loss, call `expect_loss` or `allow_permitted_loss`"
}
