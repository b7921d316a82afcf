//! Shortens the tests that search for a seed or a scenario with some property. `hints.tsv` stores what each search has
//! found, and the search tries that first. A hint that is missing or outdated only costs time.
//!
//! `TRIAL_BLESS=1 cargo test --workspace --all-features --test suite` updates the file.

use crate::pages;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::{LazyLock, Mutex};

const FILE: &str = "sim/tests/suite/support/hints.tsv";

/// The candidates that each search has found, separated by spaces, by the name of the search.
static HINTS: LazyLock<Mutex<BTreeMap<String, String>>> = LazyLock::new(|| {
    let text = pages::read(FILE);
    let rows = text.lines().filter_map(|line| line.split_once('\t'));
    Mutex::new(rows.map(|(search, found)| (search.to_owned(), found.to_owned())).collect())
});

/// Returns `count` of the `candidates` that satisfy `is_wanted`, or fewer if there are no more. `search` is a unique
/// name for the search. A candidate's text must have no spaces.
pub fn find<T: Display>(
    search: &str,
    candidates: impl IntoIterator<Item = T>,
    count: usize,
    is_wanted: impl FnMut(&T) -> bool,
) -> Vec<T> {
    let hints = || HINTS.lock().expect("no test panics while holding the lock");
    let stored = hints().get(search).cloned().unwrap_or_default();
    let is_stored = |candidate: &T| {
        let text = candidate.to_string();
        stored.split(' ').any(|hint| hint == text)
    };
    let (likely, others): (Vec<T>, Vec<T>) = candidates.into_iter().partition(is_stored);
    let found: Vec<T> = likely.into_iter().chain(others).filter(is_wanted).take(count).collect();
    let text = found.iter().map(T::to_string).collect::<Vec<_>>().join(" ");
    if text != stored && pages::are_written() {
        let mut hints = hints();
        hints.insert(search.to_owned(), text);
        let rows = hints.iter().filter(|(_, found)| !found.is_empty());
        let lines: Vec<String> = rows.map(|(search, found)| format!("{search}\t{found}\n")).collect();
        std::fs::write(pages::root().join(FILE), lines.concat()).expect("the hints can be written");
    }
    found
}

/// Returns one of the `candidates` that satisfies `is_wanted`, as [`find`] does.
pub fn find_one<T: Display>(
    search: &str,
    candidates: impl IntoIterator<Item = T>,
    is_wanted: impl FnMut(&T) -> bool,
) -> Option<T> {
    find(search, candidates, 1, is_wanted).pop()
}
