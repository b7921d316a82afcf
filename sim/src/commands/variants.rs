//! Runs the variants of something in parallel, such as a scenario with each seed, release or value of a setting.
//!
//! The results arrive in the order of the variants, so a command prints the same with any number of threads.

use super::jobs::{Jobs, in_parallel};
use std::sync::atomic::AtomicBool;

/// The variants to run. A terminal shows their progress.
pub struct Variants<'a, V> {
    count: usize,
    variant_at: Box<dyn Fn(usize) -> V + Sync + 'a>,
    threads: Option<usize>,
    label: &'a str,
}

impl<'a, I: Sync> Variants<'a, &'a I> {
    /// Has each of `all` as a variant. `threads` is `None` for one thread per processor.
    pub fn new(all: &'a [I], threads: Option<usize>) -> Self {
        Variants::numbered(all.len(), threads, move |index| &all[index])
    }
}

impl<'a, V> Variants<'a, V> {
    /// Computes each variant from its index. A range of seeds can be too long for a list.
    pub fn numbered(
        count: usize,
        threads: Option<usize>,
        variant_at: impl Fn(usize) -> V + Sync + 'a,
    ) -> Self {
        Variants { count, variant_at: Box::new(variant_at), threads, label: "" }
    }

    /// Shows `label` beside the progress bar.
    pub fn labelled(self, label: &'a str) -> Self {
        Variants { label, ..self }
    }

    /// Passes each variant and its result to `take`, which may print, until that returns false.
    pub fn each_while<T: Send>(self, run: impl Fn(V) -> T + Sync, mut take: impl FnMut(V, T) -> bool) {
        let Variants { count, variant_at, threads, label } = self;
        let jobs = Jobs { count, threads, at_most: None, stop: &AtomicBool::new(false) };
        in_parallel(
            &jobs,
            |index| (index, run(variant_at(index))),
            |(index, result), bar| {
                bar.set_message(label.to_owned());
                bar.suspend(|| take(variant_at(index), result))
            },
        );
    }

    /// Passes each variant and its result to `take`, which may print.
    pub fn each<T: Send>(self, run: impl Fn(V) -> T + Sync, mut take: impl FnMut(V, T)) {
        self.each_while(run, |variant, result| {
            take(variant, result);
            true
        });
    }

    /// Like [`Variants::each`], but stops at the first variant that fails, and returns its error.
    pub fn try_each<T: Send, E: Send>(
        self,
        run: impl Fn(V) -> Result<T, E> + Sync,
        mut take: impl FnMut(V, T),
    ) -> Result<(), E> {
        let mut last = Ok(());
        self.each_while(run, |variant, result| {
            last = result.map(|result| take(variant, result));
            last.is_ok()
        });
        last
    }

    /// Returns the result of each variant.
    pub fn map<T: Send>(self, run: impl Fn(V) -> T + Sync) -> Vec<T> {
        let mut results = Vec::new();
        self.each(run, |_, result| results.push(result));
        results
    }

    /// Returns the result of each variant, or the error of the first one that fails.
    pub fn try_map<T: Send, E: Send>(self, run: impl Fn(V) -> Result<T, E> + Sync) -> Result<Vec<T>, E> {
        let mut results = Vec::new();
        self.try_each(run, |_, result| results.push(result))?;
        Ok(results)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_arrive_in_the_order_of_the_variants() {
        let numbers = Vec::from_iter(0..100);
        let doubled = Variants::new(&numbers, Some(4)).map(|number| number * 2);
        assert_eq!(doubled, Vec::from_iter((0..200).step_by(2)));
    }

    #[test]
    fn the_first_error_ends_the_runs() {
        let mut taken = Vec::new();
        let run = |number| if number < 3 { Ok(number * 2) } else { Err(number) };
        let endless = Variants::numbered(usize::MAX, Some(4), |index| index);
        let ended = endless.try_each(run, |number, twice| taken.push((number, twice)));
        assert_eq!((ended, taken), (Err(3), vec![(0, 0), (1, 2), (2, 4)]));
    }
}
