//! The folder into which all parts of a search write, and what they add up to.

use super::file::{Finished, NAMED, path_of};
use super::place::Part;
use super::search::Search;
use crate::explore::search::Summary;
use crate::scenario::problem::Problem;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The parts of a folder, added up.
#[derive(Clone, Debug)]
pub struct Sum {
    /// What they are parts of.
    pub search: Search,
    /// What their trials came to.
    pub summary: Summary,
    /// How long they took, one after the other.
    pub millis: u64,
    /// How long the slowest took.
    pub longest_millis: u64,
    /// The parts that have not finished.
    pub missing: BTreeSet<u64>,
}

impl Sum {
    /// Adds up the parts in a folder. A copy of a file is not counted again.
    ///
    /// # Errors
    /// If there is none, if one cannot be read, or if they are not all of one search.
    pub fn of(folder: &Path) -> Result<Sum, Problem> {
        let files = files_in(folder)?;
        let first = files.first().ok_or_else(|| {
            Problem::new(format!("{} has no part of a search that has finished", folder.display()))
                .help("`trial explore --part K/N --found DIRECTORY` writes them")
        })?;
        let search = Finished::read(first)?.search;
        let missing = (1..=search.parts).collect();
        let mut sum = Sum { search, summary: Summary::default(), millis: 0, longest_millis: 0, missing };
        for path in &files {
            let part = part_of(&sum.search, &first.display().to_string(), path)?;
            if sum.missing.remove(&part.number) {
                sum.summary.add(&part.summary);
                sum.millis += part.millis;
                sum.longest_millis = sum.longest_millis.max(part.millis);
            }
        }
        Ok(sum)
    }

    /// The parts that are missing, as schedulers take them: `3,7-9`.
    pub fn missing_in_words(&self) -> String {
        let missing: Vec<u64> = self.missing.iter().copied().collect();
        let ranges = missing.chunk_by(|one, next| one + 1 == *next).map(|range| match range {
            [first, .., last] => format!("{first}-{last}"),
            _ => range[0].to_string(),
        });
        ranges.collect::<Vec<_>>().join(",")
    }
}

/// Whether a part that is about to begin has finished before.
///
/// # Errors
/// If the folder belongs to another search.
pub fn finished_before(folder: &Path, search: &Search, part: Part) -> Result<bool, Problem> {
    let files = files_in(folder)?;
    let path = path_of(folder, part);
    let own = files.iter().find(|file| **file == path);
    // One stands for all, since there may be thousands. The sum looks at each.
    if let Some(known) = own.or(files.first()) {
        part_of(search, "this part", known)?;
    }
    Ok(own.is_some())
}

/// Reads a file that must belong to the search of `whom`.
fn part_of(search: &Search, whom: &str, path: &Path) -> Result<Finished, Problem> {
    let part = Finished::read(path)?;
    let Some((own, other)) = search.difference(&part.search) else { return Ok(part) };
    let name = path.display();
    Err(Problem::new(format!("{name} is of another search: it has {other}, and {whom} has {own}"))
        .help("each search needs a directory of its own: `--found DIRECTORY`"))
}

fn files_in(folder: &Path) -> Result<Vec<PathBuf>, Problem> {
    let cannot = |error| {
        Problem::new(format!("{} cannot be read: {error}", folder.display()))
            .help("expected the directory that the parts were given with `--found`")
    };
    let mut files = Vec::new();
    for entry in std::fs::read_dir(folder).map_err(cannot)? {
        let entry = entry.map_err(cannot)?;
        if entry.file_name().to_str().is_some_and(|name| name.starts_with(NAMED.0) && name.ends_with(NAMED.1))
        {
            files.push(entry.path());
        }
    }
    files.sort();
    Ok(files)
}
