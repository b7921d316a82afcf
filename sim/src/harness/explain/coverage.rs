//! Says which random faults have taken effect, and which were never tried.

use crate::harness::history::coverage::{Cell, Coverage, Point};
use simulator::observers::trace::layout::{counted, few};
use std::collections::{BTreeMap, BTreeSet};

/// Returns the moments of some cells of one kind, as in `before Produce, Fetch; at any time`.
fn moments(cells: &[&Cell]) -> String {
    let mut targets: BTreeMap<Point, BTreeSet<String>> = BTreeMap::new();
    for (point, target) in cells.iter().filter_map(|cell| cell.moment) {
        targets.entry(point).or_default().insert(target.to_string());
    }
    let mut clauses: Vec<String> = targets
        .into_iter()
        .map(|(point, all)| format!("{point} {}", few(&Vec::from_iter(all), ", ")))
        .collect();
    if cells.iter().any(|cell| cell.moment.is_none()) {
        clauses.push("at any time".to_owned());
    }
    clauses.join("; ")
}

/// Leaves out the pairs of faults.
fn by_kind<'a>(cells: impl Iterator<Item = &'a Cell>) -> BTreeMap<&'static str, Vec<&'a Cell>> {
    let mut kinds: BTreeMap<&str, Vec<&Cell>> = BTreeMap::new();
    for cell in cells.filter(|cell| cell.with.is_none()) {
        kinds.entry(cell.kind).or_default().push(cell);
    }
    kinds
}

/// Returns the names of the pairs of faults among some cells, as in `evict with leader_down`.
fn pairs<'a>(cells: impl Iterator<Item = &'a Cell>) -> Vec<String> {
    cells.filter_map(|cell| Some(format!("{} with {}", cell.kind, cell.with?))).collect()
}

/// Returns the few lines that sum a search up. It has none if no random fault was possible.
pub(crate) fn summary(coverage: &Coverage) -> Vec<String> {
    if coverage.possible.is_empty() {
        return Vec::new();
    }
    let hit_pairs = pairs(coverage.hit.keys());
    let untried_pairs = pairs(coverage.untried()).len();
    let mut lines = vec![format!(
        "{} took effect, in {} of the {} possible combinations of kind and moment",
        counted(coverage.hit.values().sum(), "random fault", "random faults"),
        coverage.hit.len() - hit_pairs.len(),
        coverage.possible.len() - hit_pairs.len() - untried_pairs
    )];
    let hit = by_kind(coverage.hit.keys());
    let mut at_any_time = Vec::new();
    for (kind, cells) in &hit {
        let count: u64 = cells.iter().map(|cell| coverage.hit[cell]).sum();
        if cells.iter().all(|cell| cell.moment.is_none()) {
            at_any_time.push(format!("{count} {kind}"));
        } else {
            lines.push(format!("  {count} {kind}: {}", moments(cells)));
        }
    }
    if !at_any_time.is_empty() {
        lines.push(format!("  at any time: {}", at_any_time.join(", ")));
    }
    if !hit_pairs.is_empty() {
        lines.push(format!("  in pairs: {}", few(&hit_pairs, ", ")));
    }
    let untried = by_kind(coverage.untried());
    let (partly, never): (Vec<&str>, Vec<&str>) =
        untried.keys().partition(|kind| coverage.verbs.contains(*kind));
    let only_as_parts = Vec::from_iter(partly.iter().copied().filter(|kind| !hit.contains_key(kind)));
    if !only_as_parts.is_empty() {
        lines.push(format!("  only as parts of those: {}", only_as_parts.join(", ")));
    }
    let mut clauses = Vec::new();
    if !never.is_empty() {
        clauses.push(never.join(", "));
    }
    if !partly.is_empty() {
        let counts: Vec<String> =
            partly.iter().map(|kind| format!("{} of {kind}", untried[kind].len())).collect();
        clauses.push(format!("further combinations: {}", counts.join(", ")));
    }
    if untried_pairs > 0 {
        clauses.push(counted(untried_pairs as u64, "pair of faults", "pairs of faults"));
    }
    if !clauses.is_empty() {
        lines.push(format!("never tried: {}", clauses.join("; ")));
    }
    lines
}

/// Returns a line for each cell that has taken effect.
pub(crate) fn effects(coverage: &Coverage) -> Vec<String> {
    coverage.hit.iter().map(|(cell, count)| format!("took effect: {count} {cell}")).collect()
}

/// Returns a line for each cell that has not.
pub(crate) fn omissions(coverage: &Coverage) -> Vec<String> {
    coverage.untried().map(|cell| format!("never tried: {cell}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::harness::history::coverage::Target;
    use kafka::messages::ApiKey;

    #[test]
    fn the_summary_names_what_took_effect_and_what_was_never_tried() {
        let kill = |point, api| Cell::at("kill_instance", point, Target::Api(api));
        let pair = |with| Cell { with: Some(with), ..Cell::at_any_time("evict") };
        let hit = [
            (kill(Point::After, ApiKey::OffsetCommit), 2),
            (Cell::at_any_time("cut"), 1),
            (pair("leader_cut_off"), 1),
        ];
        let untried = [
            kill(Point::Before, ApiKey::Produce),
            Cell::at_any_time("reassign"),
            Cell::at_any_time("hold"),
            pair("throttling"),
        ];
        let possible = hit.iter().map(|(cell, _)| *cell).chain(untried).collect();
        assert_eq!(
            summary(&Coverage {
                possible,
                hit: hit.into(),
                verbs: ["kill_instance", "cut", "hold"].into(),
                ..Coverage::default()
            }),
            [
                "4 random faults took effect, in 2 of the 5 possible combinations of kind and moment",
                "  2 kill_instance: after OffsetCommit",
                "  at any time: 1 cut",
                "  in pairs: evict with leader_cut_off",
                "  only as parts of those: hold",
                "never tried: reassign; further combinations: 1 of hold, 1 of kill_instance; 1 pair of faults",
            ]
        );
        assert!(summary(&Coverage::default()).is_empty());
    }
}
