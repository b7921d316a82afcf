//! The minimum, median and maximum of one statistic over many seeds, and the seeds of the extremes.

/// The distribution of one statistic over runs with many seeds.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Range {
    /// The minimum value of the statistic over the runs with different seeds.
    pub least: u64,
    /// The median value of the statistic over the runs with different seeds.
    pub median: u64,
    /// The maximum value of the statistic over the runs with different seeds.
    pub most: u64,
    /// The seed of the run in which the statistic had its minimum value. If several runs tie, the lowest seed.
    pub seed_of_least: u64,
    /// The seed of the run in which the statistic had its maximum value. If several runs tie, the lowest seed.
    pub seed_of_most: u64,
}

impl Range {
    /// Computes the minimum, median and maximum of a statistic over several runs. Each run is given as a `(seed,
    /// value)` pair. Returns `None` if there are no runs.
    pub fn of(runs: impl IntoIterator<Item = (u64, u64)>) -> Option<Range> {
        let mut runs: Vec<(u64, u64)> = runs.into_iter().map(|(seed, figure)| (figure, seed)).collect();
        runs.sort_unstable();
        let (least, seed_of_least) = *runs.first()?;
        let (median, _) = runs[runs.len() / 2];
        let (most, _) = *runs.last()?;
        let (_, seed_of_most) = *runs.iter().find(|(figure, _)| *figure == most)?;
        Some(Range { least, median, most, seed_of_least, seed_of_most })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_seed_of_the_worst_is_named() {
        let range = Range::of([(5, 30), (6, 10), (7, 30), (8, 10), (9, 20)]);
        let expected = Range { least: 10, median: 20, most: 30, seed_of_least: 6, seed_of_most: 5 };
        assert_eq!((range, Range::of([])), (Some(expected), None));
    }
}
