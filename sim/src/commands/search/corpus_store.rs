//! Saves the corpus of a guided search in a directory, and restores it (`--corpus`).
//!
//! Each part of a search writes its own file, and reads the files of all parts when it starts. A file has the counts of
//! all states, and the runs of the rarest ones. A run is stored as its root's seed and its steps.

use super::parts::SplitSearch;
use crate::commands::search::found::write_whole;
use crate::commands::search::parts::file::checksum;
use crate::migration;
use fs4::{FileExt, TryLockError};
use kafka::collections::SharedSort;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use simulator::language::syntax::json;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::trials::guided::GuidedSearch;
use simulator::trials::guided::saved::{RootHashes, SavedCorpus, SavedPlan};
use simulator::trials::part::{BUILD, Part};
use simulator::trials::trial::Question;
use std::fs::File;
use std::path::{Path, PathBuf};

/// The format version of a corpus file.
const FORMAT: u64 = 3;

/// The file name extension. It is not `json`, so that `trial run DIRECTORY` does not read the files as scenarios.
const EXTENSION: &str = "corpus";

/// The maximum size of a file that is read, in bytes.
const LARGEST: u64 = 256 << 20;

/// A directory with the saved corpora of one search.
pub struct Store {
    directory: PathBuf,
    /// The file that this process writes.
    own: PathBuf,
    /// An open file whose lock keeps other processes from writing `own`.
    _lock: File,
}

/// A corpus file, as it is written.
#[derive(Serialize)]
struct SavedFile {
    format: u64,
    checksum: String,
    content: Saved,
}

/// The contents of a corpus file.
#[derive(Serialize, Deserialize)]
struct Saved {
    /// The build of Trial that wrote the file.
    build: String,
    /// The options that the runs depend on.
    search: SplitSearch,
    /// The number of the first trial that the search has not run. `u64::MAX` means that no number is left.
    next_trial: u64,
    /// Each state, with the numbers of trials that reached it and that continued from it.
    counts: Vec<(u64, u32, u32)>,
    plans: Vec<SavedPlan>,
}

impl Store {
    /// Creates the directory if it does not exist, and reserves the file of this part.
    ///
    /// # Errors
    /// If the directory cannot be written, or if a running search uses the same file.
    pub fn open(directory: &Path, part: Part) -> Result<Store, Problem> {
        let cannot = |error| {
            Problem::new(format!("cannot write to the directory {}: {error}", directory.display()))
                .help("`--corpus` takes a directory in which the search can save its runs")
        };
        std::fs::create_dir_all(directory).map_err(cannot)?;
        let lock = File::create(directory.join(format!(".part-{}.lock", part.number))).map_err(cannot)?;
        let own = directory.join(format!("part-{}.{EXTENSION}", part.number));
        // Other errors are ignored, because some network file systems have no locks.
        if let Err(TryLockError::WouldBlock) = FileExt::try_lock(&lock) {
            return Err(Problem::new(format!(
                "a running search already saves its corpus to {}",
                own.display()
            ))
            .help("give each search its own `--part`, or its own `--corpus` directory"));
        }
        Ok(Store { directory: directory.to_owned(), own, _lock: lock })
    }

    /// Adds all saved corpora to a search that has not started. Returns the number of saved runs that were left out,
    /// because this build generates other clusters from their seeds.
    ///
    /// # Errors
    /// If a file cannot be read, is damaged, belongs to a search with other options, or has no trial number left.
    pub fn restore(&self, search: &mut GuidedSearch<'_>) -> Result<usize, Problem> {
        let cannot = |error| Problem::new(format!("{} cannot be read: {error}", self.directory.display()));
        let entries = std::fs::read_dir(&self.directory).map_err(cannot)?;
        let mut files =
            entries.map(|entry| Ok(entry?.path())).collect::<Result<Vec<_>, _>>().map_err(cannot)?;
        files.retain(|file| file.extension().is_some_and(|extension| extension == EXTENSION));
        // macOS stores a file's attributes in a hidden file with the same extension.
        files.retain(|file| file.file_name().is_some_and(|name| !name.as_encoded_bytes().starts_with(b".")));
        files.shared_sort();
        let question = search.question();
        let mut left_out = 0;
        let mut roots = RootHashes::default();
        for file in files {
            let saved = read(&file, question)?;
            search.skip_to(saved.next_trial);
            let corpus = SavedCorpus { counts: saved.counts, plans: saved.plans };
            left_out += search.restore(corpus, saved.build == BUILD, &mut roots);
        }
        Ok(left_out)
    }

    /// Replaces this part's file with the corpus of a search.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn save(&self, search: &GuidedSearch<'_>) -> Result<(), Problem> {
        let SavedCorpus { counts, plans } = search.saved_corpus();
        let content = Saved {
            build: BUILD.to_owned(),
            search: options(search.question()),
            next_trial: search.next_trial(),
            counts,
            plans,
        };
        let file = SavedFile { format: FORMAT, checksum: checksum(&content), content };
        write_whole(&self.own, &(serde_json::to_string(&file).expect("all keys are strings") + "\n"))
    }
}

/// Returns the options that the runs of a corpus depend on.
fn options(question: &Question) -> SplitSearch {
    SplitSearch::new(&Question { properties: Vec::new(), ..question.clone() }, 0, None, None, 1)
}

fn read(path: &Path, question: &Question) -> Result<Saved, Problem> {
    let name = path.display();
    let damaged = || {
        Problem::new(format!("{name} is damaged, or is not a corpus of `trial explore`"))
            .help("delete the file; the search then continues without its runs")
    };
    let mut file: Value =
        json::value_of(&Source::read_as(path, "corpus", LARGEST)?.text).map_err(|_| damaged())?;
    let format = file["format"].as_u64().ok_or_else(damaged)?;
    if format > FORMAT {
        return Err(Problem::new(format!(
            "{name} has format version {format}, but this Trial reads formats up to {FORMAT}"
        ))
        .help("use the version of Trial that wrote the file, or another `--corpus` directory"));
    }
    let content = file["content"].take();
    if file["checksum"] != checksum(&content) {
        return Err(damaged());
    }
    let content = migration::corpus::to_current(content, format).ok_or_else(damaged)?;
    let saved: Saved = json::from_value(&content).map_err(|_| damaged())?;
    match options(question).difference(&saved.search) {
        None if saved.next_trial == u64::MAX => Err(Problem::new(format!(
            "{name} cannot be continued: its search has reached the largest trial number"
        ))
        .help("use a new `--corpus` directory, and a lower `--seed`")),
        None => Ok(saved),
        Some((own, other)) => Err(Problem::new(format!(
            "{name} is the corpus of a different search: it has {other}, but this search has {own}"
        ))
        .help("use a separate `--corpus` directory for each release, profile and cluster")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use simulator::causes::executor::Alone;

    #[test]
    fn a_corpus_that_has_used_the_largest_trial_number_is_not_continued() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let question = Question::read("3.9", &[], "elections", &[]).expect("the profile exists");
        let store = Store::open(directory.path(), Part::WHOLE).expect("the directory is writable");
        let new = || GuidedSearch::new(&question, u64::MAX, Part::WHOLE);
        let mut search = new();
        search.run_batches(1, &Alone, &|| false);
        store.save(&search).expect("the file can be written");
        let problem = store.restore(&mut new()).expect_err("no trial number is left");
        assert!(problem.to_string().contains("largest trial number"), "{problem}");
    }
}
