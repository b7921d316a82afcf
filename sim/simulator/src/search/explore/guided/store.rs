//! Saves the corpus of a guided search in a directory, and restores it (`--corpus`).
//!
//! Each part of a search writes its own file, and reads the files of all parts when it starts. A file has the counts of
//! all states, and the runs of the rarest ones. A run is stored as its root's seed and its steps.

use super::corpus::{Counts, Start};
use super::root::Root;
use super::run::{GuidedPlan, Timed};
use super::search::GuidedSearch;
use super::states::{Area, Moment};
use crate::engine::kernel::signals::Message;
use crate::scenarios::problem::Problem;
use crate::scenarios::source::Source;
use crate::scenarios::step::Step;
use crate::scenarios::text::json;
use crate::search::explore::extensions::Edition;
use crate::search::explore::found::write_whole;
use crate::search::explore::parts::{BUILD, Part, Search, checksum};
use crate::search::explore::trial::Question;
use fs4::{FileExt, TryLockError};
use kafka::collections::SharedSort;
use kafka::ids::NodeId;
use kafka::messages::ApiKey;
use kafka::time::Time;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The format version of a corpus file.
const FORMAT: u64 = 1;

/// The file name extension. It is not `json`, so that `trial run DIRECTORY` does not read the files as scenarios.
const EXTENSION: &str = "corpus";

/// The maximum number of runs in a file.
const MOST_SAVED_PLANS: usize = 2_000;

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
    search: Search,
    /// The number of the first trial that the search has not run. `u64::MAX` means that no number is left.
    next_trial: u64,
    /// Each state, with the numbers of trials that reached it and that continued from it.
    counts: Vec<(u64, u32, u32)>,
    plans: Vec<SavedPlan>,
}

#[derive(Serialize, Deserialize)]
struct SavedPlan {
    seed: u64,
    #[serde(default)]
    edition: Edition,
    /// The hash of the root, which shows whether another build generates the same root from the seed.
    root: u64,
    names: u32,
    /// Each step, with its time and the time of its action in microseconds.
    steps: Vec<(u64, Option<u64>, Step)>,
    starts: Vec<SavedStart>,
}

#[derive(Serialize, Deserialize)]
struct SavedStart {
    state: u64,
    area: Area,
    at: u64,
    node: u16,
    actions: usize,
    /// The API of the message to intercept, whether it is a response, its client and its server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    message: Option<(String, bool, u16, u16)>,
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
        let (question, mut left_out) = (search.question(), 0);
        let mut roots = RootHashes::default();
        for file in files {
            let saved = read(&file, question)?;
            search.skip_to(saved.next_trial);
            for (state, reached, continued) in saved.counts {
                search.corpus.restore_counts(state, Counts { reached, continued });
            }
            for plan in saved.plans {
                match saved.build == BUILD || roots.of(question, plan.edition, plan.seed) == plan.root {
                    true => plan.into_starts().for_each(|start| search.corpus.insert(start)),
                    false => left_out += 1,
                }
            }
            search.corpus.evict();
        }
        Ok(left_out)
    }

    /// Replaces this part's file with the corpus of a search.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn save(&self, search: &GuidedSearch<'_>) -> Result<(), Problem> {
        let question = search.question();
        let (mut plans, mut roots) = (Vec::<SavedPlan>::new(), RootHashes::default());
        let mut places: BTreeMap<*const GuidedPlan, usize> = BTreeMap::new();
        for start in search.corpus.rarest(MOST_SAVED_PLANS) {
            let place = *places.entry(Arc::as_ptr(&start.plan)).or_insert_with(|| {
                plans.push(SavedPlan::of(
                    &start.plan,
                    roots.of(question, start.plan.edition, start.plan.seed),
                ));
                plans.len() - 1
            });
            plans[place].starts.push(SavedStart::of(start));
        }
        let counts =
            search.corpus.counts().iter().map(|(state, counts)| (*state, counts.reached, counts.continued));
        let content = Saved {
            build: BUILD.to_owned(),
            search: options(question),
            next_trial: search.next_trial(),
            counts: counts.collect(),
            plans,
        };
        let file = SavedFile { format: FORMAT, checksum: checksum(&content), content };
        write_whole(&self.own, &(serde_json::to_string(&file).expect("all keys are strings") + "\n"))
    }
}

/// Returns the options that the runs of a corpus depend on.
fn options(question: &Question) -> Search {
    Search::new(&Question { properties: Vec::new(), ..question.clone() }, 0, None, None, 1)
}

fn read(path: &Path, question: &Question) -> Result<Saved, Problem> {
    let name = path.display();
    let damaged = || {
        Problem::new(format!("{name} is damaged, or is not a corpus of `trial explore`"))
            .help("delete the file; the search then continues without its runs")
    };
    let file: Value =
        serde_json::from_str(&Source::read_as(path, "corpus", LARGEST)?.text).map_err(|_| damaged())?;
    if let Some(format) = file["format"].as_u64().filter(|format| *format > FORMAT) {
        return Err(Problem::new(format!(
            "{name} has format version {format}, but this Trial reads only {FORMAT}"
        ))
        .help("use the version of Trial that wrote the file, or another `--corpus` directory"));
    }
    let content = Some(&file["content"]).filter(|content| file["checksum"] == checksum(content));
    let saved = content.and_then(|content| json::from_value::<Saved>(content).ok()).ok_or_else(damaged)?;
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

/// The hashes of the roots that have been generated, by edition and seed.
#[derive(Default)]
struct RootHashes(BTreeMap<(Edition, u64), u64>);

impl RootHashes {
    fn of(&mut self, question: &Question, edition: Edition, seed: u64) -> u64 {
        *self
            .0
            .entry((edition, seed))
            .or_insert_with(|| Root::of(&question.clone().of_edition(edition), seed).hash())
    }
}

impl SavedPlan {
    fn of(plan: &GuidedPlan, root: u64) -> SavedPlan {
        let step = |timed: &Timed| (timed.at.0, timed.chosen_at.map(|at| at.0), (*timed.step).clone());
        let steps = plan.steps.iter().map(step).collect();
        SavedPlan {
            seed: plan.seed,
            edition: plan.edition,
            root,
            names: plan.names,
            steps,
            starts: Vec::new(),
        }
    }

    fn into_starts(self) -> impl Iterator<Item = Start> {
        let timed = |(at, chosen_at, step): (u64, Option<u64>, Step)| Timed {
            at: Time(at),
            chosen_at: chosen_at.map(Time),
            step: Arc::new(step),
        };
        let steps = self.steps.into_iter().map(timed).collect();
        let plan = Arc::new(GuidedPlan { seed: self.seed, edition: self.edition, steps, names: self.names });
        self.starts.into_iter().map(move |SavedStart { state, area, at, node, actions, message }| {
            let message = message.and_then(|(api, is_response, client, server)| {
                Some(Message {
                    api: ApiKey::called(&api)?,
                    is_response,
                    client: NodeId(client),
                    server: NodeId(server),
                })
            });
            let moment = Moment { area, at: Time(at), node: NodeId(node), message };
            Start { state, plan: Arc::clone(&plan), moment, actions }
        })
    }
}

impl SavedStart {
    fn of(&Start { state, moment, actions, .. }: &Start) -> SavedStart {
        let message =
            moment.message.map(|it| (it.api.name().to_owned(), it.is_response, it.client.0, it.server.0));
        SavedStart { state, area: moment.area, at: moment.at.0, node: moment.node.0, actions, message }
    }
}
