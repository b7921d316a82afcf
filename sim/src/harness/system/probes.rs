//! Runs the commands of the stores, and then the check.

use super::store_output::{MOST_BYTES, MOST_LINES, StoreOutput};
use super::turn::{Halt, Turn};
use crate::harness::backend::SystemEvent;
use crate::harness::checks::{accepted, sent};
use crate::harness::plan::system::{Script, System};
use crate::harness::processes::{Job, Particulars, Role};
use crate::harness::run_history::system::{CommandFailure, Item, Reading};
use crate::host::{Capture, Stream};
use kafka::collections::{SortedMap, SortedSet};
use kafka::time::{Micros, Time};
use simulator::base::part_name::PartName;
use simulator::language::grammar::step::expectation::Dataset;
use simulator::language::syntax::problem::Problem;
use std::collections::VecDeque;
use std::io::Read;

/// The entries of the run's directory with the accepted ids, with what a store has printed, and with what the check has
/// written to standard error.
const ACCEPTED: &str = "accepted";
const PRINTED: &str = "store";
const ERRORS: &str = "errors";

/// How often the command of a store may fail in a row, and the time between its attempts.
const MOST_ATTEMPTS: u32 = 3;
const RETRY_DELAY: Micros = Micros(1_000_000);

/// What one round of commands is for.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Probe {
    /// No store may have an id before the feed. Its table need not exist yet.
    BeforeFeed,
    /// A warm-up waits for the first ids. The table still need not exist.
    Early,
    Stores,
    StoresAndCheck,
    /// The run has no services, which may be what creates a table.
    WithoutServices,
}

pub(super) struct Probes<'a> {
    system: &'a System,
    probe: Probe,
    /// The commands of the current round that have not succeeded yet.
    left: VecDeque<(Role, &'a Script)>,
    job: Option<Job>,
    job_began: Time,
    failed_attempts: u32,
    next_attempt: Time,
    /// The number of lines that each store has printed before the feed, and what it has printed last.
    lines_before_feed: SortedMap<PartName, usize>,
    last_output: SortedMap<PartName, (Vec<Item>, Reading)>,
    /// What a store that `ids` names had in that place before the feed: a heading, or the rows of a set-up.
    ids_before_feed: SortedMap<PartName, SortedSet<Box<str>>>,
    /// When the last command of each store that has succeeded was started.
    read_at: SortedMap<PartName, Time>,
}

fn cannot_use(entry: &str) -> impl FnOnce(std::io::Error) -> Problem {
    move |error| {
        Problem::new(format!("the file `{entry}` in the temporary directory cannot be used: {error}"))
    }
}

impl<'a> Probes<'a> {
    pub fn new(system: &'a System) -> Probes<'a> {
        Probes {
            system,
            probe: Probe::BeforeFeed,
            left: VecDeque::new(),
            job: None,
            job_began: Time::ZERO,
            failed_attempts: 0,
            next_attempt: Time::ZERO,
            lines_before_feed: SortedMap::new(),
            last_output: SortedMap::new(),
            ids_before_feed: SortedMap::new(),
            read_at: SortedMap::new(),
        }
    }

    pub fn is_busy(&self) -> bool {
        !self.left.is_empty()
    }

    pub fn begin(&mut self, probe: Probe) {
        assert!(!self.is_busy(), "one round runs at a time");
        self.probe = probe;
        self.left.extend(self.system.stores.iter().map(|(name, script)| (Role::Store(*name), script)));
        let check = self
            .system
            .check
            .as_ref()
            .filter(|_| matches!(probe, Probe::StoresAndCheck | Probe::WithoutServices));
        self.left.extend(check.map(|script| (Role::Check, script)));
    }

    pub fn proceed(&mut self, turn: &mut Turn<'_, '_>) -> Result<(), Halt> {
        while let Some(&(role, script)) = self.left.front() {
            let Some(job) = &self.job else {
                if turn.has_reached(self.next_attempt) {
                    self.job = Some(self.start(role, script, turn)?);
                    self.job_began = turn.now;
                }
                return Ok(());
            };
            let Some(result) = turn.result(job) else { return Ok(()) };
            let job = self.job.take().expect("a job has ended");
            match (role, result) {
                (Role::Store(store), Ok(())) => self.on_read(store, script, &job, turn)?,
                (Role::Store(store), Err(failure)) => {
                    // The limit on the size of its output ends a command with a signal.
                    Probes::output_of(store, turn)?;
                    if !matches!(self.probe, Probe::Stores | Probe::StoresAndCheck) {
                        self.left.pop_front();
                        continue;
                    }
                    self.failed_attempts += 1;
                    if self.failed_attempts == MOST_ATTEMPTS {
                        self.left.clear();
                        return Err(failure.into());
                    }
                    self.next_attempt = turn.now + RETRY_DELAY;
                    continue;
                }
                (_, result) => Probes::on_checked(result, &job, turn)?,
            }
            self.failed_attempts = 0;
            self.left.pop_front();
        }
        Ok(())
    }

    fn start(&self, role: Role, script: &Script, turn: &mut Turn<'_, '_>) -> Result<Job, Problem> {
        let program = turn.jobs.program;
        // Without the services, an API accepts no id, and any comparison with an empty list would pass.
        let listed = if self.probe == Probe::WithoutServices { sent } else { accepted };
        let ids: String =
            listed(turn.plan, &turn.observed.logs).into_iter().flat_map(|id| [id, "\n"]).collect();
        std::fs::write(program.data().path().join(ACCEPTED), ids).map_err(cannot_use(ACCEPTED))?;
        let (stream, entry, most_bytes) = if role == Role::Check {
            (Stream::Errors, ERRORS, None)
        } else {
            // In virtual time, a command that prints without end would not even reach its time limit.
            (Stream::Output, PRINTED, Some(MOST_BYTES + 1))
        };
        // A shell that cannot parse its first line does not create the file.
        std::fs::write(program.data().path().join(entry), "").map_err(cannot_use(entry))?;
        let particulars = Particulars {
            entries: vec![("{accepted}", ACCEPTED.to_owned())],
            capture: Some(Capture { stream, entry: entry.to_owned(), most_bytes }),
            ..Particulars::default()
        };
        turn.start(role, script, particulars, Some(turn.plan.catch_up))
    }

    fn on_checked(
        result: Result<(), CommandFailure>,
        job: &Job,
        turn: &mut Turn<'_, '_>,
    ) -> Result<(), Problem> {
        let path = turn.jobs.program.data().path().join(ERRORS);
        let error = turn.jobs.add_output(job, &path, turn.gateway).map_err(cannot_use(ERRORS))?;
        turn.events.push(match result {
            Ok(()) => SystemEvent::Checked { failure: None, error },
            Err(failure) => {
                let failure = CommandFailure { output: turn.jobs.output(job, turn.gateway), ..failure };
                SystemEvent::Checked { failure: Some(failure), error: None }
            }
        });
        Ok(())
    }

    fn output_of(store: PartName, turn: &Turn<'_, '_>) -> Result<StoreOutput, Halt> {
        let mut bytes = Vec::new();
        let file = std::fs::File::open(turn.jobs.program.data().path().join(PRINTED));
        file.and_then(|file| file.take(MOST_BYTES + 1).read_to_end(&mut bytes))
            .map_err(cannot_use(PRINTED))?;
        StoreOutput::of(bytes, turn.plan.numeric_markers()).ok_or_else(|| {
            broken(store, &format!("has printed more than {} MiB or {MOST_LINES} lines", MOST_BYTES >> 20))
        })
    }

    fn on_read(
        &mut self,
        store: PartName,
        script: &Script,
        job: &Job,
        turn: &mut Turn<'_, '_>,
    ) -> Result<(), Halt> {
        let output = Probes::output_of(store, turn)?;
        let users = &turn.gateway.security.users;
        let place = turn.plan.place_of_ids(store);
        let mut lines =
            output.items(place.as_ref(), turn.plan.compares_values_in(Dataset::Store(store)), users);
        if self.probe == Probe::BeforeFeed {
            if place.is_some() {
                self.ids_before_feed.insert(store, lines.iter().flat_map(|line| line.ids.clone()).collect());
            } else if lines.iter().any(|line| !line.ids.is_empty()) {
                let predicate =
                    "has ids before the feed has begun, so it has another run's data; keep it in {dir}";
                return Err(broken(store, predicate));
            }
            self.lines_before_feed.insert(store, lines.len());
            return Ok(());
        }
        if let Some(earlier) = self.ids_before_feed.get(&store) {
            for line in &mut lines {
                line.ids.retain(|id| !earlier.contains(id));
            }
        }
        let lines_before_feed = self.lines_before_feed.get(&store).copied().unwrap_or(0);
        let reading =
            output.reading(&script.text(), turn.jobs.output(job, turn.gateway), lines_before_feed, users);
        let printed = (lines, reading);
        let unchanged_at = self.read_at.insert(store, self.job_began).unwrap_or(Time::ZERO);
        if self.last_output.get(&store) != Some(&printed) {
            self.last_output.insert(store, printed.clone());
            let (lines, reading) = printed;
            let unchanged_at_ms = unchanged_at.since(Time::ZERO).millis();
            turn.events.push(SystemEvent::Stored { store, lines, reading, unchanged_at_ms });
        }
        Ok(())
    }
}

fn broken(store: PartName, predicate: &str) -> Halt {
    CommandFailure { message: format!("the store {store} {predicate}"), output: Vec::new() }.into()
}
