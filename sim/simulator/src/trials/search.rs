//! Summarizes the outcomes of many trials. The calling command decides how many runs there are, and on how many
//! threads.

use super::coverage::Coverage;
use super::figures::SearchFigures;
use super::question::Question;
use super::trial::Outcome;
use crate::causes::fixing_changes::Cause;
use crate::history::accounts::transactions::Count;
use crate::language::grammar::file::executed_steps;
use crate::simulation::World;
use kafka::collections::Collect;
use std::collections::BTreeMap;
use std::fmt;

/// The default seed of the first trial. Seed 0 is not used, because it disables network jitter.
pub const FIRST_SEED: u64 = 1;

/// The number of trials that have one kind of failure, and the lowest seed among them.
#[derive(Clone, Debug)]
pub struct Kind {
    /// The number of trials that failed in the same way.
    pub trials: u64,
    /// The lowest seed whose trial has this kind of failure.
    pub first: u64,
}

/// Identifies a kind of failure by the names of the violated properties and by the causes that were found.
pub type Way = (Vec<&'static str>, Vec<Cause>);

/// The shortest generated scenario among the trials that have one kind of failure. If several are equally short, the
/// one with the lowest seed is kept.
#[derive(Clone, Debug)]
pub struct Shortest {
    /// The number of trials that violated the same properties for the same causes.
    pub trials: u64,
    /// The number of steps in the generated scenario, including those nested in `when` steps.
    pub steps: u64,
    /// The seed of the shortest generated scenario among the trials that failed in the same way.
    pub seed: u64,
    /// The name of the file that holds the generated scenario, once it has been written.
    pub file: Option<String>,
}

/// The combined outcome of a set of trials. It does not depend on the order of the trials.
#[derive(Clone, Default, Debug)]
pub struct Summary {
    /// The number of trials.
    pub trials: u64,
    /// The number of failing trials.
    pub failing: u64,
    /// The total number of simulation events.
    pub events: u64,
    /// A hash that combines the seed and the simulation events of every trial. The same trials give the same hash on
    /// every machine.
    pub hash: u64,
    /// The failing trials for each violated property. A run that violates several properties is counted under each.
    pub properties: BTreeMap<&'static str, Kind>,
    /// The failing trials, grouped by the list of properties that they violate. Each list is in the order in which the
    /// properties were first violated.
    pub kinds: BTreeMap<Vec<&'static str>, Kind>,
    /// For each kind of failure, the shortest generated scenario that has it.
    pub shortest: BTreeMap<Way, Shortest>,
    /// Record losses that are expected with the chosen settings, grouped by reason (such as `acks=1`). Each value is
    /// the number of lost records and the number of trials that lost records.
    pub declared: BTreeMap<&'static str, (u64, u64)>,
    /// The number of records that applications tried to send, and the number that were written.
    pub records: (u64, u64),
    /// The number of trials in which applications tried to send records but none was written.
    pub silent: u64,
    /// The number of trials in which a partition had a valid reason not to recover. For example, its whole ISR was down
    /// at the end of the run.
    pub excused: u64,
    /// How often KRaft controllers went down, and the number of quorum elections.
    pub quorum: (u64, u64),
    /// The numbers of started, committed and aborted transactions, summed over all trials.
    pub transactions: Count,
    /// The failing trials for each cause of failure. A run with several causes is counted under each.
    pub causes: BTreeMap<Cause, Kind>,
    /// The number of failing trials that were analysed to find the cause.
    pub attributed: u64,
    /// The number of failing trials whose cause is unknown.
    pub unattributed: u64,
    /// The number of trials with a failure whose cause is based on a single run: the run itself shows the cause, or the
    /// failure did not recur with other seeds or timing.
    pub alone: u64,
    /// Counts of what occurred in the trials: protocol events, uses of rules, injected faults, and changes of partition
    /// leaders and ISRs.
    pub coverage: Coverage,
    /// The worst client figures of a blind search, or the progress of a guided one.
    pub figures: SearchFigures,
}

impl Summary {
    /// Adds a trial to the summary. Returns how many earlier trials violated the same properties.
    pub fn take(&mut self, outcome: &Outcome) -> u64 {
        let before = self.kinds.get(&outcome.fails_by).map_or(0, |kind| kind.trials);
        self.add(&Summary::of(outcome));
        before
    }

    /// Returns the summary of a single trial.
    fn of(outcome: &Outcome) -> Summary {
        let Outcome { seed, events, records, quorum, transactions, .. } = *outcome;
        let mut one = Summary {
            trials: 1,
            events,
            hash: xxhash_rust::xxh3::xxh3_64_with_seed(&outcome.hash.to_le_bytes(), seed),
            declared: outcome.declared.iter().map(|(by, records)| (*by, (*records, 1))).collect_btree_map(),
            records,
            silent: u64::from(records.0 > 0 && records.1 == 0),
            excused: u64::from(!outcome.excuses.is_empty()),
            quorum,
            transactions,
            coverage: outcome.coverage.clone(),
            figures: outcome.figures.clone().unwrap_or_default(),
            ..Summary::default()
        };
        let kind = Kind { trials: 1, first: seed };
        if outcome.fails() {
            one.failing = 1;
            one.properties =
                outcome.fails_by.iter().map(|property| (*property, kind.clone())).collect_btree_map();
            one.kinds.insert(outcome.fails_by.clone(), kind.clone());
        }
        let Some(failure) = &outcome.failure else { return one };
        if let Some(attribution) = &failure.attribution {
            one.causes = attribution
                .causes()
                .into_iter()
                .map(|cause| (cause.clone(), kind.clone()))
                .collect_btree_map();
            one.attributed = 1;
            one.unattributed = u64::from(!attribution.is_complete());
            one.alone = u64::from(attribution.0.iter().any(|explained| explained.alike == 0));
        }
        // The summary groups failing trials by their causes. List no causes for a run if any of its failures has an
        // unknown cause. This separates it from the runs whose causes are all known.
        let causes = one.causes.keys().filter(|_| one.unattributed == 0).cloned().collect();
        let plan = Shortest { trials: 1, steps: executed_steps(&failure.scenario) as u64, seed, file: None };
        one.shortest.insert((one.properties.keys().copied().collect(), causes), plan);
        one
    }

    /// Adds the trials of another summary to this one.
    pub fn add(&mut self, other: &Summary) {
        let both = |own: &mut (u64, u64), other: &(u64, u64)| *own = (own.0 + other.0, own.1 + other.1);
        let kinds = |own: &mut Kind, other: &Kind| {
            *own = Kind { trials: own.trials + other.trials, first: own.first.min(other.first) };
        };
        self.trials += other.trials;
        self.failing += other.failing;
        self.events += other.events;
        self.hash = self.hash.wrapping_add(other.hash);
        self.silent += other.silent;
        self.excused += other.excused;
        self.transactions += other.transactions;
        self.attributed += other.attributed;
        self.unattributed += other.unattributed;
        self.alone += other.alone;
        self.coverage.add(&other.coverage);
        self.figures.add(&other.figures);
        both(&mut self.records, &other.records);
        both(&mut self.quorum, &other.quorum);
        merge(&mut self.declared, &other.declared, both);
        merge(&mut self.properties, &other.properties, kinds);
        merge(&mut self.kinds, &other.kinds, kinds);
        merge(&mut self.causes, &other.causes, kinds);
        merge(&mut self.shortest, &other.shortest, |own, other| {
            let shorter = if (other.steps, other.seed) < (own.steps, own.seed) { other } else { &*own };
            *own = Shortest { trials: own.trials + other.trials, ..shorter.clone() };
        });
    }
}

fn merge<K: Ord + Clone, V: Clone>(
    own: &mut BTreeMap<K, V>,
    other: &BTreeMap<K, V>,
    add: impl Fn(&mut V, &V),
) {
    for (key, value) in other {
        own.entry(key.clone()).and_modify(|own| add(own, value)).or_insert_with(|| value.clone());
    }
}

/// A determinism failure: two runs of the same generated scenario with the same seed differ.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Mismatch {
    /// The seed of the trial.
    pub seed: u64,
    /// A description of the first difference between two runs that had the same seed, and so should have been
    /// identical.
    pub what: String,
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Mismatch { seed, what: difference_between_runs } = self;
        write!(f, "seed {seed}: {difference_between_runs}")
    }
}

/// Runs the trial of a seed twice to check determinism. If the results differ, runs it twice more while recording the
/// hash after every event, to find the first event that differs.
///
/// # Errors
/// If the two runs differ.
pub fn twice(question: &Question, seed: u64) -> Result<Outcome, Mismatch> {
    let (one, other) = (question.trial(seed), question.trial(seed));
    let same = (one.hash, one.events, &one.fails_by, &one.declared, &one.excuses)
        == (other.hash, other.events, &other.fails_by, &other.declared, &other.excuses)
        && one.failure.as_ref().map(|failure| (&failure.scenario, &failure.violations))
            == other.failure.as_ref().map(|failure| (&failure.scenario, &failure.violations));
    if same {
        return Ok(one);
    }
    let (first, second) = (trail(question, seed), trail(question, seed));
    let what = match (0..first.len().max(second.len())).find(|index| first.get(*index) != second.get(*index))
    {
        Some(index) => {
            let describe = |trail: &[(u64, u64)]| {
                trail.get(index).map_or("the run ended before this event".to_owned(), |(micros, hash)| {
                    format!("at {micros} us of simulated time, the events so far have hash {hash:016x}")
                })
            };
            let (event_number, first_run, second_run) = (index + 1, describe(&first), describe(&second));
            format!(
                "two runs with the same seed differ at simulation event {event_number} (first run: \
                 {first_run}; second run: {second_run})"
            )
        }
        None => format!(
            "two runs with the same seed differ: the first has hash {first_hash:016x} and {first_count} \
             events, the second has hash {second_hash:016x} and {second_count} events; the difference did not \
             recur in two further runs",
            first_hash = one.hash,
            first_count = one.events,
            second_hash = other.hash,
            second_count = other.events
        ),
    };
    Err(Mismatch { seed, what })
}

/// Runs the trial of a seed, and returns one entry per observed simulation event: the virtual time, and the hash of all
/// events so far. Comparing two of these lists shows where two runs diverge.
fn trail(question: &Question, seed: u64) -> Vec<(u64, u64)> {
    let mut trail = Vec::new();
    question.trial_watched(
        seed,
        Some(&mut |world: &World| {
            trail.push((world.now().0, world.hash()));
            true
        }),
    );
    trail
}
