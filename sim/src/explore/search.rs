//! Many trials: what they came to between them. Who runs them side by side, and how long, is the command's business.

use super::coverage::Coverage;
use super::trial::{Outcome, Question};
use crate::checkers::transactions::Count;
use crate::scenario::step::Step;
use crate::why::cure::Cause;
use crate::world::World;
use std::collections::BTreeMap;
use std::fmt;

/// The seed of the first trial, unless somebody asks for another. Not 0, which is calm: without jitter.
pub const FIRST_SEED: u64 = 1;

/// What is known of one way to fail.
#[derive(Clone, Debug)]
pub struct Kind {
    /// How many trials failed so.
    pub trials: u64,
    /// The seed of the first of them.
    pub first: u64,
}

/// A kind of failure: the properties that break, by name, and why they do.
pub type Way = (Vec<&'static str>, Vec<Cause>);

/// The shortest plan of those that fail in one way; of equally short ones that of the lowest seed.
#[derive(Clone, Debug)]
pub struct Shortest {
    /// How many trials failed so.
    pub trials: u64,
    /// How many steps it has, those of triggers among them.
    pub steps: u64,
    /// Its seed.
    pub seed: u64,
    /// The name of its file, once that is written.
    pub file: Option<String>,
}

/// What trials came to, so far. Nothing in it depends on their order.
#[derive(Clone, Default, Debug)]
pub struct Summary {
    /// How many trials.
    pub trials: u64,
    /// How many of them fail.
    pub failing: u64,
    /// How many events.
    pub events: u64,
    /// Over the hashes of all trials, each with its seed: the same on any machine.
    pub hash: u64,
    /// By property: a trial that violates several counts for each.
    pub properties: BTreeMap<&'static str, Kind>,
    /// By all properties that one trial fails by, in order.
    pub kinds: BTreeMap<Vec<&'static str>, Kind>,
    /// The shortest plan of each kind of failure.
    pub shortest: BTreeMap<Way, Shortest>,
    /// Declared losses: by what, how many records, in how many trials.
    pub declared: BTreeMap<&'static str, (u64, u64)>,
    /// How many records applications wanted to send, and how many were written.
    pub records: (u64, u64),
    /// Trials in which applications wanted to send records, and not one was written.
    pub silent: u64,
    /// Trials in which some partition had an excuse for not having come to rest.
    pub excused: u64,
    /// How often controllers of a quorum have died, and how many elections there were.
    pub quorum: (u64, u64),
    /// How many transactions there were.
    pub transactions: Count,
    /// What makes trials fail: a trial that has several causes counts for each.
    pub causes: BTreeMap<Cause, Kind>,
    /// Failing trials of which somebody has asked for the cause.
    pub attributed: u64,
    /// Failing trials whose cause is not known.
    pub unattributed: u64,
    /// Failing trials of which no other seed fails alike: their cause rests on one run.
    pub alone: u64,
    /// What was seen.
    pub coverage: Coverage,
}

impl Summary {
    /// Takes in a trial. Says how many failed in the same way before.
    pub fn take(&mut self, outcome: &Outcome) -> u64 {
        let before = self.kinds.get(&outcome.fails_by).map_or(0, |kind| kind.trials);
        self.add(&Summary::of(outcome));
        before
    }

    /// Of one trial.
    fn of(outcome: &Outcome) -> Summary {
        let Outcome { seed, events, records, quorum, transactions, .. } = *outcome;
        let mut one = Summary {
            trials: 1,
            events,
            hash: xxhash_rust::xxh3::xxh3_64_with_seed(&outcome.hash.to_le_bytes(), seed),
            declared: outcome.declared.iter().map(|(by, records)| (*by, (*records, 1))).collect(),
            records,
            silent: u64::from(records.0 > 0 && records.1 == 0),
            excused: u64::from(!outcome.excuses.is_empty()),
            quorum,
            transactions,
            coverage: outcome.coverage.clone(),
            ..Summary::default()
        };
        let kind = Kind { trials: 1, first: seed };
        if outcome.fails() {
            one.failing = 1;
            one.properties = outcome.fails_by.iter().map(|property| (*property, kind.clone())).collect();
            one.kinds.insert(outcome.fails_by.clone(), kind.clone());
        }
        let Some(failure) = &outcome.failure else { return one };
        if let Some(attribution) = &failure.attribution {
            one.causes =
                attribution.causes().into_iter().map(|cause| (cause.clone(), kind.clone())).collect();
            one.attributed = 1;
            one.unattributed = u64::from(!attribution.is_complete());
            one.alone = u64::from(attribution.0.iter().any(|explained| explained.alike == 0));
        }
        // A failure of which a part is not explained must not hide among those that are.
        let causes = one.causes.keys().filter(|_| one.unattributed == 0).cloned().collect();
        let plan = Shortest { trials: 1, steps: length(&failure.scenario.steps), seed, file: None };
        one.shortest.insert((one.properties.keys().copied().collect(), causes), plan);
        one
    }

    /// Takes in other trials.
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

fn length(steps: &[Step]) -> u64 {
    let within = |step: &Step| if let Step::When(when) = step.bare() { length(&when.steps) } else { 0 };
    steps.iter().map(|step| 1 + within(step)).sum()
}

/// Two runs of one trial that are not the same.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Mismatch {
    /// The seed.
    pub seed: u64,
    /// What differs first.
    pub what: String,
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "seed {}: {}", self.seed, self.what)
    }
}

/// Runs a trial twice. Only if the two come to different ends are they run again, with the hash of every event kept, to
/// find the first that differs.
///
/// # Errors
/// If they are not the same.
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
            let of = |trail: &[(u64, u64)]| {
                trail
                    .get(index)
                    .map_or("no such event".to_owned(), |(at, hash)| format!("{hash:016x} at {at} us"))
            };
            format!("event {} differs: {} and {}", index + 1, of(&first), of(&second))
        }
        None => format!(
            "hashes {:016x} and {:016x}, {} and {} events; two more runs were alike",
            one.hash, other.hash, one.events, other.events
        ),
    };
    Err(Mismatch { seed, what })
}

/// The moment and the hash after every event that the story is told of.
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
