//! One scenario with its release and its seed: checks it, runs it on both sides, and compares the results.

use super::comparison::{Row, compare, has_workload};
use super::java::installation::Installation;
use super::java::jars::Build;
use super::java::launcher::Launcher;
use super::layout::Layout;
use super::play::player::Player;
use super::real::cluster::RealCluster;
use super::real::network::Network;
use super::support;
use crate::harness::history::facts::Facts;
use crate::harness::processes::{Program, RunDirectory};
use crate::harness::simulated::facts::Simulation;
use crate::host::{Concern, Date, VirtualTime, supervised};
use crate::scenarios::text::parse::parse;
use kafka::era::{Era, Release};
use kafka::time::{Micros, Time};
use simulator::scenarios::plan::plan;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::run::Unmet;
use simulator::scenarios::source::Source;
use simulator::scenarios::step::Step;
use simulator::scenarios::validate::{ValidScenario, validate};
use simulator::scenarios::words::Span;
use std::io;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

/// Both runs continue this long after the last step, so that a message in flight decides nothing.
const SETTLING: Micros = Micros(200_000);

/// An idle cluster costs about a CPU minute for five virtual ones.
const LONGEST_RUN: Time = Time(30 * 60 * 1_000_000);

const DAY_MILLIS: i64 = 86_400_000;

/// A scenario that real Kafka can play, with Trial's result.
pub(crate) struct ConfirmedCase {
    pub ready: ValidScenario,
    pub era: Era,
    pub seed: u64,
    layout: Layout,
    simulation: Simulation,
}

pub(crate) struct RealRun {
    pub facts: Facts,
    pub conditions_met: u64,
    /// Why the run may not repeat.
    pub doubts: Vec<String>,
    /// The steps that may have no effect, and have had none.
    tolerated: Vec<Unmet>,
    loaded_classes: String,
}

/// Makes a release ready to run. The first time, that takes a download and a short run.
pub(crate) fn prepare(
    release: Release,
    build: Option<&Build>,
    progress: &dyn Fn(&str),
    is_cancelled: &dyn Fn() -> bool,
) -> Result<Installation, Problem> {
    supervised::check()
        .map_err(|error| Problem::new(format!("real Kafka cannot run in virtual time here: {error}")))?;
    let installation = Installation::open(release, build, progress)?;
    installation.ensure_archive(|| {
        progress(&format!("making a class archive for Kafka {release}, once"));
        let era = Era::of(release);
        let training =
            validate(parse(Source::of("training.json", include_str!("training.json")))?, Some(&era), &[])?;
        Ok(ConfirmedCase::new(training, era, 0)?.run(&installation, None, is_cancelled)?.loaded_classes)
    })?;
    Ok(installation)
}

impl ConfirmedCase {
    /// Runs the scenario on Trial, and starts no process.
    ///
    /// # Errors
    /// If a part of the scenario has no real counterpart.
    pub fn new(mut ready: ValidScenario, era: Era, seed: u64) -> Result<ConfirmedCase, Problem> {
        let layout = Layout::of(&ready, &era);
        support::check(&ready, &era, &layout).map_err(|found| ready.place(found))?;
        Arc::make_mut(&mut ready.parsed.scenario).steps.push(Step::RunFor(Span(SETTLING)));
        let simulation = Simulation::run(&ready, &era, seed, LONGEST_RUN)?;
        if simulation.facts.ended > LONGEST_RUN {
            let problem = Problem::new(format!("{} lasts too long for real Kafka", ready.parsed.source.name));
            return Err(
                problem.help(format!("a real run can last {} of virtual time", Span(Micros(LONGEST_RUN.0))))
            );
        }
        Ok(ConfirmedCase { ready, era, seed, layout, simulation })
    }

    pub fn simulated(&self) -> &Facts {
        &self.simulation.facts
    }

    /// Plays the scenario on real Kafka. The directory `keep` gets the files of all nodes, also if the run fails.
    pub fn run(
        &self,
        installation: &Installation,
        keep: Option<&Path>,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<RealRun, Problem> {
        let failed = |error: io::Error| Problem::new(format!("the real run cannot start: {error}"));
        let directory = RunDirectory::create(self.seed).map_err(failed)?;
        let root = directory.path().join(RunDirectory::SHARED);
        let launcher = Launcher::new(installation, &self.ready, &self.era, &self.layout, root)?;
        let spec = plan(&self.ready, &self.era).spec;
        let options = VirtualTime {
            seed: self.seed,
            has_stalls: false,
            // The run begins at midnight, so that the logs of the nodes show its virtual time.
            date: Date::from_millis(spec.epoch_millis - spec.epoch_millis % DAY_MILLIS),
            is_isolated: true,
            directory: directory.path().to_owned(),
            alias: directory.usual_name(),
            hidden_prefix: Program::PREFIX,
            trace: None,
            warn: Arc::new(|_| unreachable!("an isolated run reaches no server outside it")),
            is_cancelled,
        };
        let host = supervised::start(options).map_err(failed)?;
        let seen_root = host.alias_of_directory().unwrap_or(directory.path()).join(RunDirectory::SHARED);
        let network = Network::new(spec.network, self.seed);
        let cluster = RealCluster::new(host, &launcher, seen_root, network, &spec.disks).map_err(failed)?;
        let mut player = Player::new(cluster, &self.ready, &self.era, &self.simulation);
        let run = player.play().map(|not_reached| {
            let caveats = player.cluster.host.caveats().into_iter();
            RealRun {
                facts: Facts { not_reached, ..player.facts() },
                conditions_met: player.conditions_met,
                doubts: caveats
                    .filter(|caveat| caveat.concern == Concern::Repeat)
                    .map(|caveat| caveat.text)
                    .collect(),
                tolerated: std::mem::take(&mut player.tolerated),
                loaded_classes: launcher.loaded_classes(),
            }
        });
        let journal = std::mem::take(&mut player.cluster.journal);
        // This ends the supervisor, beside which the thread cannot have another child process.
        drop(player);
        if let Some(keep) = keep {
            save(&launcher.root, &journal, keep)
                .map_err(|error| Problem::new(format!("{} cannot be written: {error}", keep.display())))?;
        }
        run
    }

    pub fn compare(&self, real: &RealRun) -> Vec<Row> {
        compare(&self.ready, self.simulated(), &real.facts)
    }

    /// Returns what a confirmation of this case does not establish.
    pub fn limits(&self, real: &RealRun) -> Vec<String> {
        let mut limits = Vec::new();
        for Unmet { place, what, .. } in &real.tolerated {
            limits.push(format!("the optional step at {place} had no effect on real Kafka: {what}"));
        }
        if !self.simulated().violated.is_empty() {
            limits.push(format!(
                "violated in Trial, and not checked on real Kafka: {}",
                self.simulated().violated.join(", ")
            ));
        }
        if has_workload(&self.ready) {
            limits.push(
                "the counts of a workload depend on timing, so they must only both be zero or both not"
                    .to_owned(),
            );
        }
        if self.layout.has_fewer_controllers {
            limits.push(
                "real Kafka had one controller, because the scenario does not set `controllers`".to_owned(),
            );
        }
        limits
    }
}

fn save(root: &Path, journal: &str, destination: &Path) -> io::Result<()> {
    std::fs::write(destination.join("events.log"), journal)?;
    remove_preallocated_indexes(root)?;
    let copied = Command::new("cp").args(["-a", "--"]).arg(root.join(".")).arg(destination).output()?;
    if copied.status.success() {
        Ok(())
    } else {
        Err(io::Error::other(String::from_utf8_lossy(&copied.stderr)))
    }
}

/// The indexes of each active segment have 20 MB of zeros, which an archive for a bug report would contain. A broker
/// rebuilds them.
fn remove_preallocated_indexes(directory: &Path) -> io::Result<()> {
    const PREALLOCATED: u64 = 1 << 20;
    for entry in std::fs::read_dir(directory)? {
        let path = entry?.path();
        let metadata = path.symlink_metadata()?;
        let is_index =
            path.extension().is_some_and(|extension| extension == "index" || extension == "timeindex");
        if metadata.is_dir() {
            remove_preallocated_indexes(&path)?;
        } else if is_index && metadata.len() > PREALLOCATED {
            std::fs::remove_file(path)?;
        }
    }
    Ok(())
}
