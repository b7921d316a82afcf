//! The table of results by scenario and Kafka release as JSON, for scripts and the web site. Each violated property is
//! abbreviated to a letter.

use super::matrix::{Cell, OVERRIDDEN, Row};
use kafka::collections::{Collect, SortedMap};
use kafka::era::Release;
use serde_json::{Value, json};
use simulator::checkers::PROPERTIES;

/// Returns the table of results by scenario and Kafka release as JSON. The JSON lists the releases, a one-letter
/// abbreviation for each violated correctness property, and the outcomes of each scenario. An outcome refers to its
/// release by the index in the list of releases.
pub fn matrix_json(rows: &[Row]) -> Value {
    let letters = letters(rows);
    let cells = rows.iter().flat_map(|(_, cells)| cells);
    let releases: Vec<Release> = cells.map(|(release, _)| *release).collect_set().into_iter().collect();
    let story = |(path, cells): &Row| {
        let cells = cells.iter().map(|(release, cell)| {
            let place = releases.iter().position(|known| known == release);
            json!([place, sign(cell, &letters), cell.text()])
        });
        json!({ "story": path.trim_end_matches(OVERRIDDEN), "cells": cells.collect::<Vec<_>>() })
    };
    json!({
        "releases": releases.iter().map(Release::to_string).collect::<Vec<_>>(),
        "letters": letters.iter().map(|(name, letter)| json!([letter, name])).collect::<Vec<_>>(),
        "stories": rows.iter().map(story).collect::<Vec<_>>(),
    })
}

/// Assigns a one-letter abbreviation to each correctness property that any scenario in the table of results violates.
/// Letters are assigned in the order in which [`PROPERTIES`] lists the properties.
fn letters(rows: &[Row]) -> SortedMap<&'static str, char> {
    let is_violated = |name: &str| {
        let cells = rows.iter().flat_map(|(_, cells)| cells);
        cells.into_iter().any(|(_, cell)| match cell {
            Cell::Came(verdict) => verdict.violates.iter().any(|violated| violated == name),
            Cell::NotReached => false,
        })
    };
    let names = PROPERTIES.iter().map(|property| property.name).filter(|name| is_violated(name));
    names.zip(('A'..='Z').chain('a'..='z')).collect_map()
}

/// Abbreviates the outcome of a scenario in one Kafka release. Each violated property is shown as one letter. If more
/// than two properties are violated, the result is the first property's letter followed by `+`.
fn sign(cell: &Cell, letters: &SortedMap<&str, char>) -> String {
    let Cell::Came(verdict) = cell else { return "?".to_owned() };
    let violated: Vec<char> =
        verdict.violates.iter().filter_map(|name| letters.get(name.as_str())).copied().collect();
    match violated[..] {
        [] if verdict.loses.is_empty() => "·".to_owned(),
        [] => "-".to_owned(),
        [one] => one.to_string(),
        [one, two] => format!("{one}{two}"),
        [one, ..] => format!("{one}+"),
    }
}
