//! Finds few faults that still make a program fail, by running the program again with fewer of them.
//!
//! A run is slow, and its result may vary unless it is in virtual time. So several lists of faults are tried at once,
//! and their number is limited:
//!
//! 1. No fault, and each fault alone, the most suspicious first. Most bugs need only one.
//! 2. Otherwise, the list without some of its parts, in ever smaller parts.
//! 3. The remaining faults run a few more times. If one of those runs passes, the faults are repeated in the list.

/// The most faults that are tried alone.
const MOST_SINGLES: usize = 16;

/// The most runs that try to remove parts of the list.
const MOST_REMOVALS: usize = 24;

/// How often the remaining faults may be repeated.
const REPETITIONS: [usize; 3] = [1, 3, 9];

/// The most faults in a list that repeats them.
const MOST_REPEATED: usize = 18;

/// Runs the program with each list of faults, and returns for each whether it has failed. Returns `None` to give up.
pub type Runner<'a, F> = &'a mut dyn FnMut(&[Vec<F>]) -> Option<Vec<bool>>;

/// A smaller list of faults.
#[derive(PartialEq, Eq, Debug)]
pub struct Shrunk<F> {
    pub faults: Vec<F>,
    /// How often the faults follow each other in the list that has failed most reliably.
    pub repetitions: usize,
    /// The number of runs that have checked that list, and of those that have failed.
    pub checks: usize,
    pub failures: usize,
}

pub struct Shrinker<'a, F> {
    pub run: Runner<'a, F>,
    /// The number of runs that take place at once.
    pub jobs: usize,
    /// The number of runs that check the result.
    pub checks: usize,
}

impl<F: Clone> Shrinker<'_, F> {
    /// Shrinks `faults`. `suspects` has the faults to try alone, in that order. Returns `None` if the runner has given
    /// up, or if no run has failed.
    pub fn shrink(&mut self, faults: &[F], suspects: &[F]) -> Option<Shrunk<F>> {
        let mut singles: Vec<Vec<F>> =
            suspects.iter().take(MOST_SINGLES).map(|fault| vec![fault.clone()]).collect();
        singles.insert(0, Vec::new());
        let faults = match self.first_failing(&singles)? {
            Some(single) => single,
            None => self.remove_parts(faults.to_vec())?,
        };
        let mut best: Option<Shrunk<F>> = None;
        let is_useful = |times: &usize| *times == 1 || (1..=MOST_REPEATED).contains(&(times * faults.len()));
        for repetitions in REPETITIONS.into_iter().filter(is_useful) {
            let lists = vec![repeated(&faults, repetitions); self.checks];
            let failures = (self.run)(&lists)?.into_iter().filter(|has_failed| *has_failed).count();
            if best.as_ref().is_none_or(|best| failures >= best.failures) {
                best = Some(Shrunk { faults: faults.clone(), repetitions, checks: self.checks, failures });
            }
            if failures == self.checks {
                break;
            }
        }
        best.filter(|best| best.failures > 0)
    }

    fn first_failing(&mut self, lists: &[Vec<F>]) -> Option<Option<Vec<F>>> {
        for some in lists.chunks(self.jobs) {
            if let Some(position) = (self.run)(some)?.into_iter().position(|has_failed| has_failed) {
                return Some(Some(some[position].clone()));
            }
        }
        Some(None)
    }

    fn remove_parts(&mut self, mut faults: Vec<F>) -> Option<Vec<F>> {
        let mut size = faults.len().div_ceil(2);
        let mut runs = 0;
        while faults.len() > 2 && runs < MOST_REMOVALS {
            let without =
                |start: usize| [&faults[..start], &faults[faults.len().min(start + size)..]].concat();
            let lists: Vec<Vec<F>> =
                (0..faults.len()).step_by(size).rev().take(MOST_REMOVALS - runs).map(without).collect();
            runs += lists.len();
            match self.first_failing(&lists)? {
                Some(smaller) => {
                    size = size.min(smaller.len().div_ceil(2));
                    faults = smaller;
                }
                None if size == 1 => break,
                None => size = size.div_ceil(2),
            }
        }
        Some(faults)
    }
}

pub fn repeated<F: Clone>(faults: &[F], times: usize) -> Vec<F> {
    std::iter::repeat_n(faults, times).flatten().cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Shrinks the faults 0 to 8. `fails` also gets the number of the run.
    fn shrunk(fails: impl Fn(&[u8], usize) -> bool) -> Option<Shrunk<u8>> {
        let faults = Vec::from_iter(0..9);
        let mut runs = 0..;
        let mut run = |lists: &[Vec<u8>]| {
            Some(lists.iter().zip(&mut runs).map(|(list, run)| fails(list, run)).collect())
        };
        Shrinker { run: &mut run, jobs: 4, checks: 4 }.shrink(&faults, &faults)
    }

    #[test]
    fn only_the_faults_that_a_failure_needs_remain() {
        let reliable = |faults| Some(Shrunk { faults, repetitions: 1, checks: 4, failures: 4 });
        assert_eq!(shrunk(|_, _| true), reliable(vec![]));
        assert_eq!(shrunk(|faults, _| faults.contains(&6)), reliable(vec![6]));
        assert_eq!(shrunk(|faults, _| faults.contains(&2) && faults.contains(&7)), reliable(vec![2, 7]));
    }

    #[test]
    fn a_fault_that_fails_only_sometimes_is_repeated() {
        let fails =
            |faults: &[u8], run: usize| faults.contains(&1) && (run.is_multiple_of(2) || faults.len() > 1);
        assert_eq!(shrunk(fails), Some(Shrunk { faults: vec![1], repetitions: 3, checks: 4, failures: 4 }));
    }

    #[test]
    fn a_failure_that_does_not_come_back_is_not_shrunk() {
        assert_eq!(shrunk(|_, _| false), None);
    }
}
