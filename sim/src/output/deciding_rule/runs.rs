//! The runs of a scenario that are used to compare Kafka releases. Results are cached, and all runs share one limit on
//! the number of simulated events.

use kafka::era::Era;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::file::Verdict;
use simulator::runner::{Budget, RunResult, run_regardless_within};
use std::cell::{Cell, RefCell};

/// The error that is returned when the runs which compare Kafka releases have together reached their limit of simulated
/// events.
pub struct Spent;

/// Runs one scenario in different releases and with different seeds, and caches the results.
pub struct Runs<'a> {
    /// The validated scenario that is run in each of the Kafka releases being compared.
    pub ready: &'a ValidScenario,
    seed: u64,
    /// An estimate of the number of events in one run of the scenario. It is the highest event count among the
    /// completed runs that were passed to [`Runs::new`].
    usual: u64,
    /// The runs that compare Kafka releases share one limit on simulated events. This is the number of events that
    /// remain, or `None` if there is no limit.
    left: Cell<Option<u64>>,
    known: RefCell<Vec<(Era, u64, Option<Verdict>)>>,
}

/// The limit on simulated events for each run that compares Kafka releases, as `(multiplier, constant)`. If a typical
/// run of the scenario has `n` events, the limit is `multiplier * n + constant`. It applies only if the runs have no
/// limit on their total number of events.
const PATIENCE: (u64, u64) = (4, 200_000);

impl<'a> Runs<'a> {
    /// Creates a cache for the results of running a scenario in different Kafka releases. The cache starts with the
    /// finished runs in `known`, which all used `seed`. `most` is the maximum number of events that all later runs
    /// together may simulate.
    pub fn new(ready: &'a ValidScenario, seed: u64, most: Option<u64>, known: &[RunResult]) -> Runs<'a> {
        let usual = known.iter().map(|result| result.events).max().unwrap_or(0);
        let known = known.iter().filter(|result| result.unmet.is_none());
        let known = known.map(|result| (result.era.clone(), seed, Some(result.verdict.clone())));
        Runs { ready, seed, usual, left: Cell::new(most), known: RefCell::new(known.collect()) }
    }

    /// Runs the scenario in the Kafka release `era`, and returns the violated properties and lost records. The run's
    /// seed is the original seed plus `more`. The result is cached.
    pub fn plain(&self, era: &Era, more: u64) -> Result<Option<Verdict>, Spent> {
        let seed = self.seed.wrapping_add(more);
        let is_it = |(known, from, _): &&(Era, u64, Option<Verdict>)| known == era && *from == seed;
        if let Some((.., verdict)) = self.known.borrow().iter().find(is_it) {
            return Ok(verdict.clone());
        }
        let verdict = self.run(era, seed)?;
        self.known.borrow_mut().push((era.clone(), seed, verdict.clone()));
        Ok(verdict)
    }

    /// Runs the scenario with a mix of two Kafka releases, and returns the result. The run uses the release `era`, but
    /// takes some behaviours from the release `other`. `taken` holds the indexes of those behaviours in
    /// `other.rules.values()`.
    pub fn with(&self, era: &Era, other: &Era, taken: &[usize], more: u64) -> Result<Option<Verdict>, Spent> {
        let (values, mut era) = (other.rules.values(), era.clone());
        for index in taken {
            let (rule, value) = values[*index];
            era.rules.set(rule, value).expect("the rule value comes from another release, so it is valid");
        }
        self.plain(&era, more)
    }

    /// Returns whether the runs share a limit on simulated events.
    pub fn is_limited(&self) -> bool {
        self.left.get().is_some()
    }

    fn run(&self, era: &Era, seed: u64) -> Result<Option<Verdict>, Spent> {
        let events = match self.left.get() {
            Some(left) if left < self.usual => return Err(Spent),
            // With a different seed, the scenario may need slightly more events to finish. So allow at least 25% more
            // events than a typical run, even if that exceeds the shared budget.
            Some(left) => left.max(self.usual + self.usual / 4),
            None => self.usual * PATIENCE.0 + PATIENCE.1,
        };
        let result = run_regardless_within(self.ready, era, seed, Budget { events, ..Budget::default() });
        let spent = result.as_ref().map_or(self.usual, |result| result.events);
        self.left.set(self.left.get().map(|left| left.saturating_sub(spent)));
        Ok(result.filter(|result| result.unmet.is_none()).map(|result| result.verdict))
    }
}
