//! Finds few faults that still make a program fail, by running the program again with fewer of them.
//!
//! A run is slow, and its result may vary unless it is in virtual time. So several lists of faults are tried at once,
//! and their number is limited:
//!
//! 1. The faults of each episode alone, the most suspicious first. Most bugs need only one episode.
//! 2. The remaining list without some of its parts, in ever smaller parts.
//! 3. If runs may vary, the remaining faults run a few more times. If one of those runs passes, the faults are repeated
//!    in the list.

/// The most episodes that are tried alone.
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
    /// The number of runs that check the result. It is 1 if a list always gives the same result.
    pub checks: usize,
    /// Returns whether a fault may be in a list several times.
    pub is_repeatable: fn(&F) -> bool,
    /// The lists that have run, each with whether it has failed.
    pub known: Vec<(Vec<F>, bool)>,
}

impl<F: Clone + PartialEq> Shrinker<'_, F> {
    /// Shrinks `faults`. `suspects` has the lists to try first, in that order. Returns `None` if the runner has given
    /// up, or if no run has failed.
    pub fn shrink(&mut self, faults: &[F], suspects: &[Vec<F>]) -> Option<Shrunk<F>> {
        let suspects = &suspects[..suspects.len().min(MOST_SINGLES)];
        // The first suspect is usually right, and a run beside it would only cost CPU time.
        let (first, others) = suspects.split_at(suspects.len().min(1));
        let mut failing = self.first_failing(first)?;
        if failing.is_none() {
            failing = self.first_failing(others)?;
        }
        let faults = self.remove_parts(failing.unwrap_or_else(|| faults.to_vec()))?;
        if self.checks == 1 && self.result_of(&faults) == Some(true) {
            return Some(Shrunk { faults, repetitions: 1, checks: 1, failures: 1 });
        }
        let mut best: Option<Shrunk<F>> = None;
        let is_repeatable = faults.iter().all(self.is_repeatable);
        let is_useful = |times: &usize| {
            *times == 1 || is_repeatable && (1..=MOST_REPEATED).contains(&(times * faults.len()))
        };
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

    fn result_of(&self, list: &[F]) -> Option<bool> {
        self.known.iter().find(|(known, _)| known == list).map(|(_, has_failed)| *has_failed)
    }

    fn first_failing(&mut self, lists: &[Vec<F>]) -> Option<Option<Vec<F>>> {
        let new: Vec<Vec<F>> = lists.iter().filter(|list| self.result_of(list).is_none()).cloned().collect();
        for some in new.chunks(self.jobs) {
            // The results after the first failure are not kept, so that the next lists do not depend on `jobs`.
            for (list, has_failed) in some.iter().zip((self.run)(some)?) {
                self.known.push((list.clone(), has_failed));
                if has_failed {
                    return Some(Some(list.clone()));
                }
            }
        }
        Some(None)
    }

    fn remove_parts(&mut self, mut faults: Vec<F>) -> Option<Vec<F>> {
        let mut size = faults.len().div_ceil(2);
        let runs_before = self.known.len();
        while !faults.is_empty() && self.known.len() < runs_before + MOST_REMOVALS {
            let without =
                |start: usize| [&faults[..start], &faults[faults.len().min(start + size)..]].concat();
            let left = runs_before + MOST_REMOVALS - self.known.len();
            let lists: Vec<Vec<F>> = (0..faults.len()).step_by(size).take(left).map(without).collect();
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
        let episodes: Vec<Vec<u8>> = faults.chunks(3).map(<[u8]>::to_vec).collect();
        Shrinker { run: &mut run, jobs: 4, checks: 4, is_repeatable: |fault| *fault != 0, known: Vec::new() }
            .shrink(&faults, &episodes)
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
        let fails = |faults: &[u8], run: usize| {
            faults.contains(&4) && (run < 7 || run.is_multiple_of(2) || faults.len() > 1)
        };
        assert_eq!(shrunk(fails), Some(Shrunk { faults: vec![4], repetitions: 3, checks: 4, failures: 4 }));
    }

    #[test]
    fn a_fault_that_lasts_is_never_repeated() {
        let fails = |faults: &[u8], run: usize| faults.contains(&0) && run.is_multiple_of(2);
        assert_eq!(shrunk(fails).unwrap().repetitions, 1);
    }

    #[test]
    fn a_right_first_suspect_needs_one_run_if_runs_repeat() {
        let mut runs = 0;
        let mut run = |lists: &[Vec<u8>]| {
            runs += lists.len();
            Some(lists.iter().map(|list| list.contains(&2)).collect())
        };
        let mut shrinker = Shrinker {
            run: &mut run,
            jobs: 4,
            checks: 1,
            is_repeatable: |_| true,
            known: vec![(Vec::new(), false)],
        };
        assert_eq!(shrinker.shrink(&[1, 2], &[vec![2], vec![1]]).unwrap().faults, [2]);
        assert_eq!(runs, 1);
    }

    #[test]
    fn a_failure_that_does_not_come_back_is_not_shrunk() {
        assert_eq!(shrunk(|_, _| false), None);
    }
}
