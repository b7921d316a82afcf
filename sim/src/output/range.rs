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

/// A [`Range`] as the cells of a table.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cells {
    pub least: String,
    pub median: String,
    pub most: String,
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

    /// Returns the seed of the worst value. That is the least one if the statistic is a gain, such as records read.
    pub fn seed_of_worst(&self, is_gain: bool) -> u64 {
        if is_gain { self.seed_of_least } else { self.seed_of_most }
    }

    /// Formats the values with `text`. Unless they all read the same, the worst one is followed by its seed in
    /// brackets, so that the user can repeat that run.
    pub fn cells(&self, is_gain: bool, text: impl Fn(u64) -> String) -> Cells {
        let mut cells = Cells { least: text(self.least), median: text(self.median), most: text(self.most) };
        if cells.least != cells.most {
            let worst = if is_gain { &mut cells.least } else { &mut cells.most };
            *worst += &format!(" ({})", self.seed_of_worst(is_gain));
        }
        cells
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
        let cells = |is_gain, unit: u64| {
            let Cells { least, median, most } = expected.cells(is_gain, |value| (value / unit).to_string());
            [least, median, most]
        };
        assert_eq!(cells(false, 1), ["10", "20", "30 (5)"]);
        assert_eq!(cells(true, 1), ["10 (6)", "20", "30"]);
        assert_eq!(cells(false, 100), ["0", "0", "0"]);
    }
}
