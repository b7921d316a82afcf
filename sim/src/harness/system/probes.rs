//! Runs the commands of the stores, and then the check.

use super::turn::{Halt, Turn};
use crate::harness::checks::accepted;
use crate::harness::cluster::SystemEvent;
use crate::harness::history::system::{CommandFailure, Item};
use crate::harness::plan::system::{Script, System};
use crate::harness::processes::{Job, Role};
use kafka::time::{Micros, Time};
use simulator::base::markers::markers_in;
use simulator::base::part_name::PartName;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::verbs::expectation::Dataset;
use std::collections::{BTreeMap, VecDeque};
use std::io::Read;

/// The entries of the run's directory with the accepted ids, and with what a store has printed.
const ACCEPTED: &str = "accepted";
const PRINTED: &str = "store";

/// The most bytes and lines that a store may print.
const MOST_BYTES: u64 = 32 << 20;
const MOST_LINES: usize = 1_000_000;

/// How often the command of a store may fail in a row, and the time between its attempts.
const MOST_ATTEMPTS: u32 = 3;
const RETRY_DELAY: Micros = Micros(1_000_000);

/// What one round of commands is for.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Probe {
    /// No store may have an id before the feed. Its table need not exist yet.
    BeforeFeed,
    Stores,
    StoresAndCheck,
}

pub(super) struct Probes<'a> {
    system: &'a System,
    probe: Probe,
    /// The commands of the current round that have not succeeded yet.
    left: VecDeque<(Role, &'a Script)>,
    job: Option<Job>,
    failed_attempts: u32,
    next_attempt: Time,
    last_lines: BTreeMap<PartName, Vec<Item>>,
}

/// Returns a script whose standard output goes to a file, apart from its errors.
fn redirected(script: &Script) -> Script {
    let Script::Shell { text, environment } = script else { unreachable!("a store is in a system file") };
    Script::Shell { text: format!("exec >\"$TRIAL_STORE\"; {text}"), environment: environment.clone() }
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
            failed_attempts: 0,
            next_attempt: Time::ZERO,
            last_lines: BTreeMap::new(),
        }
    }

    pub fn is_busy(&self) -> bool {
        !self.left.is_empty()
    }

    pub fn begin(&mut self, probe: Probe) {
        assert!(!self.is_busy(), "one round runs at a time");
        self.probe = probe;
        self.left.extend(self.system.stores.iter().map(|(name, script)| (Role::Store(*name), script)));
        let check = self.system.check.as_ref().filter(|_| probe == Probe::StoresAndCheck);
        self.left.extend(check.map(|script| (Role::Check, script)));
    }

    pub fn proceed(&mut self, turn: &mut Turn<'_, '_>) -> Result<(), Halt> {
        while let Some(&(role, script)) = self.left.front() {
            let Some(job) = &self.job else {
                if turn.has_reached(self.next_attempt) {
                    self.job = Some(Probes::start(role, script, turn)?);
                }
                return Ok(());
            };
            let Some(result) = turn.result(job) else { return Ok(()) };
            let job = self.job.take().expect("a job has ended");
            match (role, result) {
                (Role::Store(store), Ok(())) => self.on_read(store, &job, turn)?,
                (Role::Store(_), Err(_)) if self.probe == Probe::BeforeFeed => {}
                (Role::Store(_), Err(failure)) => {
                    self.failed_attempts += 1;
                    if self.failed_attempts == MOST_ATTEMPTS {
                        self.left.clear();
                        return Err(failure.into());
                    }
                    self.next_attempt = turn.now + RETRY_DELAY;
                    continue;
                }
                (_, result) => turn.events.push(SystemEvent::Checked { failure: result.err() }),
            }
            self.failed_attempts = 0;
            self.left.pop_front();
        }
        Ok(())
    }

    fn start(role: Role, script: &Script, turn: &mut Turn<'_, '_>) -> Result<Job, Problem> {
        let program = turn.jobs.program;
        let ids: String =
            accepted(turn.plan, &turn.observed.logs).into_iter().flat_map(|id| [id, "\n"]).collect();
        std::fs::write(program.data().path().join(ACCEPTED), ids).map_err(cannot_use(ACCEPTED))?;
        let mut values = vec![("{accepted}", program.seen_path(ACCEPTED, turn.gateway.host))];
        let limit = Some(turn.plan.catch_up);
        if role == Role::Check {
            return turn.start(role, script, values, limit);
        }
        values.push(("{store}", program.seen_path(PRINTED, turn.gateway.host)));
        turn.start(role, &redirected(script), values, limit)
    }

    fn on_read(&mut self, store: PartName, job: &Job, turn: &mut Turn<'_, '_>) -> Result<(), Halt> {
        let broken = |predicate: String| CommandFailure {
            message: format!("the store {store} {predicate}"),
            output: Vec::new(),
        };
        let mut bytes = Vec::new();
        let file = std::fs::File::open(turn.jobs.program.data().path().join(PRINTED));
        file.and_then(|file| file.take(MOST_BYTES + 1).read_to_end(&mut bytes))
            .map_err(cannot_use(PRINTED))?;
        let lines =
            bytes.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end).filter(|line| !line.is_empty());
        if bytes.len() as u64 > MOST_BYTES || lines.clone().count() > MOST_LINES {
            return Err(broken(format!(
                "has printed more than {} MiB or {MOST_LINES} lines",
                MOST_BYTES >> 20
            ))
            .into());
        }
        let is_compared = turn.plan.compares_values_in(Dataset::Store(store));
        let text = |line| turn.gateway.security.users.hidden_in(&String::from_utf8_lossy(line)).into_owned();
        let lines: Vec<Item> = lines
            .map(|line| Item { ids: markers_in(&[line]), text: is_compared.then(|| text(line)) })
            .collect();
        if self.probe == Probe::BeforeFeed {
            if lines.iter().all(|line| line.ids.is_empty()) {
                return Ok(());
            }
            return Err(broken(
                "has ids before the feed has begun, so it has another run's data; keep it in {dir}"
                    .to_owned(),
            )
            .into());
        }
        if self.last_lines.get(&store) != Some(&lines) {
            // A pipeline succeeds although its first command has failed.
            if let Some(error) = turn.jobs.output(job, turn.gateway).pop().filter(|_| lines.is_empty()) {
                turn.warnings.push(format!(
                    "the store {store} has succeeded without a line, but with this error: {error}"
                ));
            }
            self.last_lines.insert(store, lines.clone());
            turn.events.push(SystemEvent::Stored { store, lines });
        }
        Ok(())
    }
}
