//! Counts the runs of a scenario with many seeds by their verdict.

/// The runs that have the same verdict.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Alike {
    pub verdict: String,
    pub runs: usize,
    pub first_seed: u64,
}

/// The verdicts of runs, in the order in which each one first occurs.
#[derive(Default)]
pub struct Tally(pub Vec<Alike>);

impl Tally {
    pub fn add(&mut self, seed: u64, verdict: &str) {
        match self.0.iter_mut().find(|alike| alike.verdict == verdict) {
            Some(alike) => alike.runs += 1,
            None => self.0.push(Alike { verdict: verdict.to_owned(), runs: 1, first_seed: seed }),
        }
    }
}
