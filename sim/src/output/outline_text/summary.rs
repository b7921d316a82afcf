//! The summary at the end of an outline. It gives each figure once. `--summary` has the further ones.

use crate::output::run_report::{self, BUT_DAMAGE};
use simulator::base::layout::counted;
use simulator::history::consumption::ReaderFigures;
use simulator::runner::RunResult;
use simulator::simulation::figures::{Experience, Figures};
use simulator::story::duration::latency;
use simulator::story::share_lines;

/// The most groups that get a line.
const MOST_GROUPS: usize = 4;

/// Percentiles say something only about this many records or more.
const ENOUGH_FOR_PERCENTILES: u64 = 20;

/// Returns the lines of the summary. The verdict is the last, except for the reasons why a run has ended early.
pub(super) fn lines(result: &RunResult) -> Vec<String> {
    let experience = result.experience();
    let mut lines = run_report::damage_lines(result, &experience);
    lines.push(of_clients(result, &experience));
    let groups: Vec<&ReaderFigures> = experience.readers.iter().filter(|reader| reader.is_group).collect();
    lines.extend(groups.iter().take(MOST_GROUPS).map(|group| of_group(group)));
    if groups.len() > MOST_GROUPS {
        let others = counted((groups.len() - MOST_GROUPS) as u64, "more group", "more groups");
        lines.push(format!("{others}: `--format json` has the figures of all"));
    }
    lines.extend(share_lines::totals(&result.audit.shares));
    let has_only_damage = run_report::damage_despite(result, &experience).is_some();
    lines.extend(run_report::verdict_lines(result, has_only_damage.then_some(BUT_DAMAGE)));
    lines
}

fn of_clients(result: &RunResult, experience: &Experience) -> String {
    // The lines about damage have the lost records, and those that a reader has processed again.
    let is_repetition_damage = experience.readers.iter().any(|reader| reader.processed_again_unasked > 0);
    let read_again = if is_repetition_damage { 0 } else { result.figures.read_again };
    let figures = Figures { lost: 0, read_again, ..result.figures.clone() };
    let mut line = format!("clients: {}", figures.in_words(Vec::new()));
    let sends = &experience.send_latency;
    if sends.count >= ENOUGH_FOR_PERCENTILES
        && let Some(median) = sends.quantile(500)
        && let Some(p99) = sends.quantile(990)
    {
        line += &format!("; send() to result median {}, p99 {}", latency(median), latency(p99));
    }
    line
}

fn of_group(group: &ReaderFigures) -> String {
    let mut parts = vec![format!("{} processed", counted(group.processed, "record", "records"))];
    if group.unprocessed > 0 {
        parts[0] += &format!(", {} waiting", group.unprocessed);
    }
    if let Some(longest) = group.latency.max() {
        parts.push(format!("ack to processing max {}", latency(longest)));
    }
    match group.rebalances.count {
        0 => {}
        1 => parts.push(format!("1 rebalance of {}", latency(group.rebalances.longest))),
        count => parts.push(format!("{count} rebalances, total {}", latency(group.rebalances.total))),
    }
    if group.has_never_formed {
        parts.push("the group NEVER FORMED".to_owned());
    }
    format!("{}: {}", group.name, parts.join("; "))
}
