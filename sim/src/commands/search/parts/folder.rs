//! Combines the results of trials that were split across processes (`trial explore --part`). Each process writes one
//! result file into a shared folder.

use super::file::{Finished, NAMED, path_of};
use super::search::SplitSearch;
use kafka::collections::{Collect, SharedSort};
use simulator::language::syntax::problem::Problem;
use simulator::trials::part::Part;
use simulator::trials::search::Summary;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The combined result of all processes of `trial explore --part` that have written a result file into one folder.
#[derive(Clone, Debug)]
pub struct Sum {
    /// The parameters of the `trial explore` run that the result files belong to.
    pub search: SplitSearch,
    /// The combined summary of the trials of all `trial explore --part` processes that have finished.
    pub summary: Summary,
    /// The total running time of all processes that shared the trials, in milliseconds.
    pub millis: u64,
    /// The running time of the slowest of the processes that shared the trials, in milliseconds.
    pub longest_millis: u64,
    /// The part numbers (K in `trial explore --part K/N`) that have no result file yet.
    pub missing: BTreeSet<u64>,
}

impl Sum {
    /// Combines the result files that the processes of `trial explore --part` wrote into one folder. A copy of a file
    /// is not counted again.
    ///
    /// # Errors
    /// If the folder has no result file, a file cannot be read, or the files belong to different `trial explore` runs.
    pub fn of(folder: &Path) -> Result<Sum, Problem> {
        let files = files_in(folder)?;
        let first = files.first().ok_or_else(|| {
            Problem::new(format!(
                "{folder} contains no finished part of a search (a result file of `trial explore --part`)",
                folder = folder.display()
            ))
            .help("`trial explore --part K/N --found DIRECTORY` writes the result of one part of a search")
        })?;
        let search = Finished::read(first)?.search;
        let missing = (1..=search.parts).collect_btree_set();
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
}

/// Formats the numbers of parts in the syntax of job schedulers: `3,7-9`.
pub fn as_ranges(numbers: &BTreeSet<u64>) -> String {
    let numbers: Vec<u64> = numbers.iter().copied().collect();
    let ranges = numbers.chunk_by(|one, next| one + 1 == *next).map(|range| match range {
        [first, .., last] => format!("{first}-{last}"),
        _ => range[0].to_string(),
    });
    ranges.collect::<Vec<_>>().join(",")
}

/// Returns whether the folder already has a result file for `part`, which is one process's share of the trials.
///
/// # Errors
/// If the folder has the results of a different `trial explore` run.
pub fn finished_before(folder: &Path, search: &SplitSearch, part: Part) -> Result<bool, Problem> {
    let files = files_in(folder)?;
    let path = path_of(folder, part);
    let own = files.iter().find(|file| **file == path);
    // Check that the folder belongs to this `trial explore` run. Read only one result file, because there may be
    // thousands. The other files are checked when the results are combined (`Sum::of`).
    if let Some(known) = own.or(files.first()) {
        part_of(search, "this part", known)?;
    }
    Ok(own.is_some())
}

/// Reads the result file at `path`, and checks that it was written by a `trial explore` run with the parameters
/// `search`. `search_name` describes the expected run in the error message.
fn part_of(search: &SplitSearch, search_name: &str, path: &Path) -> Result<Finished, Problem> {
    let part = Finished::read(path)?;
    let Some((own_option, other_option)) = search.difference(&part.search) else { return Ok(part) };
    let file = path.display();
    Err(Problem::new(format!(
        "{file} is the result of a different `trial explore` search: it has {other_option}, but \
         {search_name} has {own_option}"
    ))
    .help("use a separate `--found DIRECTORY` for each `trial explore` search"))
}

fn files_in(folder: &Path) -> Result<Vec<PathBuf>, Problem> {
    let cannot = |error| {
        Problem::new(format!("{folder} cannot be read: {error}", folder = folder.display()))
            .help("expected the directory that was passed to `trial explore --part` as `--found`")
    };
    let mut files = Vec::new();
    for entry in std::fs::read_dir(folder).map_err(cannot)? {
        let entry = entry.map_err(cannot)?;
        if entry.file_name().to_str().is_some_and(|name| name.starts_with(NAMED.0) && name.ends_with(NAMED.1))
        {
            files.push(entry.path());
        }
    }
    files.shared_sort();
    Ok(files)
}
