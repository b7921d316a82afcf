//! Finds the rules that have decided something on the way to a failure. Their changes are the likeliest fixes.
//!
//! Not every rule reports its decisions, so the other rules are not excluded. They are only tried later.

use super::failure::Failure;
use super::slice::Slice;
use super::trail::Trail;
use crate::runner::RunResult;

/// The names of the rules on the path of a failure.
#[derive(Default, Debug)]
pub struct RulesOnPath {
    /// The rule that has decided the event in which the failure came about, if the story names one.
    pub(super) deciding: Option<&'static str>,
    others: Vec<&'static str>,
}

impl RulesOnPath {
    /// Reads the rules from the trail of a failure, in a run that has recorded its story.
    pub(super) fn of(result: &RunResult, failure: &Failure, trail: &Trail) -> RulesOnPath {
        let deciding = Slice::of(result, failure, trail).deciding.and_then(|line| Some(line.decided?.rule));
        let others = trail.origins.iter().flat_map(|origin| &origin.rules).map(|decided| decided.rule);
        RulesOnPath { deciding, others: others.collect() }
    }

    /// Walks back from the failure with this name. A run that never ends, for example, has no path.
    pub(super) fn in_run(result: &RunResult, name: &str) -> RulesOnPath {
        match Failure::named(name).ok().filter(|failure| failure.is_in(result)) {
            Some(failure) => RulesOnPath::of(result, &failure, &Trail::of(result, &failure)),
            None => RulesOnPath::default(),
        }
    }

    pub(super) fn contains(&self, rule: &'static str) -> bool {
        self.deciding == Some(rule) || self.others.contains(&rule)
    }
}
