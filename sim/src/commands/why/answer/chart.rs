//! The chart of a failure's probability over time.

use crate::commands::why::analysis::Why;
use crate::commands::why::chances::{Chance, jump};
use simulator::base::layout::{PAGE, page, wrapped};

/// The maximum number of columns in the probability plot.
const COLUMNS: usize = 72;
/// The characters for the bars of the probability plot, from empty to full height.
const BLOCKS: [char; 9] = [' ', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
/// The height of the probability plot, in lines.
const ROWS: usize = 4;

/// Returns the height of each column of the chart, in percent: the mean probability of the points that share it.
fn columns(chances: &[Chance]) -> Vec<u32> {
    let mean = |points: &[Chance]| points.iter().map(Chance::percent).sum::<u32>() / points.len() as u32;
    chances.chunks(chances.len().div_ceil(COLUMNS.min(page() - 9)).max(1)).map(mean).collect()
}

/// Plots the probability of the failure as a bar chart, with one column per point in time.
pub(super) fn plot(why: &Why) -> Vec<String> {
    let chances = &why.chances;
    let seed_count = chances[0].futures;
    let mut lines = vec![format!(
        "Probability of the failure (resumed from {point_count} points, spaced by events and not by time, with \
         {seed_count} seeds each)",
        point_count = chances.len()
    )];
    let columns = columns(chances);
    // If the failure probability is 100 % at every point, the chart needs only one row.
    let is_flat = columns.iter().all(|percent| *percent == 100);
    let rows = if is_flat { 1 } else { ROWS };
    for row in (0..rows).rev() {
        let label = match row {
            row if row == rows - 1 => "100 %".to_owned(),
            0 => "  0 %".to_owned(),
            _ => "     ".to_owned(),
        };
        let block = |percent: &u32| {
            let eighths = (percent * (rows * 8) as u32).div_ceil(100) as usize;
            BLOCKS[eighths.saturating_sub(row * 8).min(8)]
        };
        let blocks: String = columns.iter().map(block).collect();
        lines.push(format!("  {label} │{}", blocks.trim_end()));
    }
    let (first, last) = (chances[0].at.millis(), chances[chances.len() - 1].at.millis());
    lines.push(format!("        └{}", "─".repeat(columns.len())));
    let (first, last) = (format!("{first} ms"), format!("{last} ms"));
    let gap = columns.len().saturating_sub(first.len() + last.len()).max(1);
    lines.push(format!("         {first}{}{last}", " ".repeat(gap)));
    lines.push(match jump(chances) {
        Some((place, from, to)) => {
            let subject = &why.overview.subject;
            let name =
                |step| (step < why.case.plan.steps.len()).then(|| subject.name(subject.index_in_file(step)));
            let when = interval(&chances[place - 1], &chances[place], &name);
            format!(
                "  The failure became much more likely {when}. Its probability rose from {from} % to {to} %."
            )
        }
        None if chances.iter().all(|chance| chance.failed == chance.futures) => all_failed(why),
        None => {
            "  The probability of the failure never rises sharply (by 25 percentage points or more at once)."
                .to_owned()
        }
    });
    lines
        .into_iter()
        .flat_map(|line| if line.chars().count() > page() { wrapped(&line, PAGE) } else { vec![line] })
        .collect()
}

/// Says that all reruns of the chart have failed, and why some reruns in the test of the fix have not.
fn all_failed(why: &Why) -> String {
    let reruns: u32 = why.chances.iter().map(|chance| chance.futures).sum();
    let support = why.findings.first().and_then(|finding| finding.fix.as_ref()?.support.as_ref());
    let difference = if support.is_some_and(|support| support.without_fix < support.pairs) {
        " They keep the cluster's start and its network, which the test of the fix also varies."
    } else {
        ""
    };
    format!("  All {reruns} reruns of this chart failed.{difference}")
}

/// Describes the time and the scenario steps between two estimates of a failure's probability.
fn interval(before: &Chance, after: &Chance, name: &dyn Fn(usize) -> Option<String>) -> String {
    let (start, end) = (before.at.millis(), after.at.millis());
    let time = if start == end { format!("at {end} ms") } else { format!("between {start} and {end} ms") };
    match name(before.step).zip(name(after.step)) {
        Some((_, last)) if before.step == after.step => format!("{time}, in {last}"),
        Some((first, last)) => format!("{time}, from {first} to {last}"),
        None => time,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka::time::Time;

    #[test]
    fn the_chart_shows_a_rise_within_its_first_column() {
        let chance =
            |index| Chance { at: Time(0), events: 0, step: 0, failed: u32::from(index > 0), futures: 1 };
        assert_eq!(columns(&Vec::from_iter((0..2 * COLUMNS).map(chance)))[..2], [50, 100]);
    }

    #[test]
    fn a_rise_is_attributed_to_one_step_only_if_it_lies_within_that_step() {
        let chance = |at, step| Chance { at: Time(at), events: 0, step, failed: 0, futures: 1 };
        let name = |step: usize| Some(format!("line {step}"));
        let from_line_0 = |at, step| interval(&chance(5_000, 0), &chance(at, step), &name);
        assert_eq!(from_line_0(9_000, 2), "between 5 and 9 ms, from line 0 to line 2");
        assert_eq!(from_line_0(5_400, 0), "at 5 ms, in line 0");
    }
}
