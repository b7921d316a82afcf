//! Runs a cluster for `trial serve`. Such a run has no last step. A [`Driver`] handles its events, and brings further
//! lists of steps.
//!
//! The scenario's own steps are the first list. Lists run side by side: while one waits for a time, a condition or
//! the stages of a step, the others continue.

use super::feed::Feed;
use super::plan::plan;
use super::stages::Task;
use super::{At, Budget, RunResult, Runner, Stop, Unmet, any_condition, watch};
use crate::base::nodes::CLIENT_PREFIX;
use crate::engine::net::link::LOOPBACK_LATENCY;
use crate::observers::trace::entry::Voice;
use crate::observers::trace::layout::abbreviated;
use crate::scenarios::check::posted;
use crate::scenarios::problem::Problem;
use crate::scenarios::source::{Path, Segment};
use crate::scenarios::step::Step;
use crate::scenarios::validate::ValidScenario;
use crate::scenarios::words::Role;
use crate::simulation::World;
use kafka::collections::Collect;
use kafka::era::Era;
use kafka::ids::NodeId;
use kafka::time::{Micros, Time};

/// The first segment of the JSON path of a step that the [`Driver`] has supplied. The next segments are the id of the
/// step's list, the start of that list's text, and the step's index.
const POSTED: &str = "posted";

/// The most characters of a list of steps that a message quotes.
const QUOTED: usize = 160;

/// The wait after the last step of a list, before the list is reported as complete. It gives real clients time to see
/// the step's direct effects.
pub const TIME_FOR_MESSAGES: Micros = Micros(1000);

/// Handles the events of a live run, and connects it to the world outside.
pub trait Driver {
    /// Handles the next event at or before `until`.
    fn step(&mut self, world: &mut World, until: Time) -> Stepped;
    /// Lets the driver read the state of the run. Called after [`Driver::step`] has returned [`Stepped::Inspect`].
    fn inspect(&mut self, run: &Inspection<'_, '_>);
    /// Returns whether [`Driver::take_list`] has a list.
    fn has_list(&self) -> bool;
    /// Removes the next list of steps to execute from the driver's queue, and returns its id and JSON text.
    fn take_list(&mut self) -> Option<(u64, String)>;
    /// Tells the driver that `step` is about to be executed. Not called for steps that only wait.
    fn on_step(&mut self, world: &World, step: &Step);
    /// Tells the driver that `step`, which is inside `when`, is about to be executed.
    fn on_triggered_step(&mut self, world: &World, step: &Step);
    /// Tells the driver that the list of steps `id` has ended. A successful outcome contains the list's warnings.
    fn on_list_done(&mut self, id: u64, outcome: Result<Vec<String>, ListError>);
    /// Lets virtual time pass at once until `until`. The group members of the nodes `expire` send no heartbeats
    /// meanwhile.
    fn skip(&mut self, world: &World, until: Time, expire: Vec<NodeId>);
}

/// The outcome of [`Driver::step`].
pub enum Stepped {
    /// An event was handled.
    Event,
    /// Virtual time has reached `until`.
    Reached,
    /// The driver asks for a call of [`Driver::inspect`], to read the state of the run.
    Inspect,
    /// The driver asks to end the run.
    End,
}

/// The reason why a list of steps did not complete.
#[derive(Clone, Debug)]
pub enum ListError {
    /// The list is invalid, and none of its steps was executed.
    Invalid(Problem),
    /// A step could not be executed, had no effect, or its condition was not met. The steps before it were executed.
    Failed(Unmet),
}

/// The part of a [`Runner`] that only a live run has.
pub(super) struct Live<'a> {
    driver: &'a mut dyn Driver,
    pub progress: Progress,
    /// The brokers that were restarted before their previous ZooKeeper session had expired, and are not up yet.
    restarted_early: Vec<NodeId>,
    has_ended: bool,
}

/// The part of [`Live`] that its driver can inspect.
pub(super) struct Progress {
    /// The steps that failed while no caller was waiting for them: those of the scenario file, and those in `when`.
    failures: Vec<Unmet>,
    pub feed: Option<Feed>,
    /// When the last step of the scenario file has ended.
    file_steps_ended: Option<Time>,
    seed: u64,
}

/// Read-only access to a run of `trial serve`, between two simulation events.
pub struct Inspection<'a, 'run> {
    runner: &'a Runner<'run>,
    progress: &'a Progress,
}

/// A list of steps that is being executed.
struct List {
    /// The id that the [`Driver`] gave this list, or `None` for the steps of the scenario file.
    id: Option<u64>,
    path: Path,
    steps: Vec<Step>,
    /// The index of the step that is waiting, or of the next step.
    index: usize,
    /// When the current wait began, and when it ends.
    wait: Option<(Time, Time)>,
    /// The remaining work of the step at `index`, if that step has stages.
    task: Option<Task>,
    warnings: Vec<String>,
}

impl List {
    /// Makes the current step wait from `now` until `ends`. Without an end, the step is complete.
    fn wait_until(&mut self, now: Time, ends: Option<Time>) {
        self.wait = ends.map(|ends| (now, ends));
        if ends.is_none() {
            (self.index, self.task) = (self.index + 1, None);
        }
    }
}

/// Starts the cluster of a scenario so that its wall clocks show `start_millis` when it is up, and runs it until the
/// driver ends the run. `prepare` is called on the cluster before it starts.
///
/// # Errors
/// If the cluster does not start.
pub fn run_live(
    (ready, era, seed): (&ValidScenario, &Era, u64),
    start_millis: i64,
    prepare: &dyn Fn(&mut World),
    driver: &mut dyn Driver,
) -> Result<RunResult, Problem> {
    let boot = |takes: Time| {
        let mut plan = plan(ready, era);
        plan.spec.epoch_millis = start_millis - takes.millis() as i64;
        let mut runner = Runner::of_plan(ready, era, seed, true, &plan);
        runner.budget = Budget { events: u64::MAX, time: Micros(u64::MAX / 2), bytes: u64::MAX };
        runner.regardless = false;
        runner.world.accept_external_clients(&plan.spec, era);
        prepare(&mut runner.world);
        match runner.boot() {
            Err(stop) => Err(Problem::new(runner.failure(stop).to_string())),
            Ok(()) => Ok(runner),
        }
    };
    // The clocks are set in advance for the usual duration of start-up. If start-up takes a different time, start the
    // cluster again with the clocks set for that duration.
    let usual = Time(5_000_000);
    let mut runner = boot(usual)?;
    if runner.world.now() != usual {
        runner = boot(runner.world.now())?;
    }
    runner.shorten_data_links();
    runner.reads_wanted = !ready.names.clients.is_empty();
    runner.heading("the cluster accepts real clients");
    runner.extended_names = Some(ready.names.clone());
    let progress = Progress { failures: Vec::new(), feed: None, file_steps_ended: None, seed };
    runner.live = Some(Live { driver, progress, restarted_early: Vec::new(), has_ended: false });
    runner.serve();
    let failures = runner.live.take().map(|live| live.progress.failures).unwrap_or_default();
    Ok(runner.conclude_live(seed, &failures))
}

impl Inspection<'_, '_> {
    pub fn world(&self) -> &World {
        &self.runner.world
    }

    /// Returns the result that the run would have if it ended now. The run itself is not changed.
    pub fn result(&self) -> RunResult {
        let Runner { ready, era, tracker, .. } = self.runner;
        let mut copy = self.runner.fork().runner(ready, era);
        (copy.tracker, copy.regardless) = (tracker.clone(), false);
        copy.conclude_live(self.progress.seed, &self.progress.failures)
    }

    /// Returns when the last step of the scenario file has ended, unless steps are left.
    pub fn file_steps_ended(&self) -> Option<Time> {
        self.progress.file_steps_ended
    }

    /// Returns when the last record of the feed is sent, and whether all are written. `None` before the feed begins.
    pub fn feed(&self) -> Option<(Time, bool)> {
        self.progress.feed.as_ref().map(|feed| (feed.ends(), feed.is_done()))
    }
}

/// Describes which step of which list `path` refers to, for error messages. Returns `None` for a step of the scenario
/// file.
pub(super) fn place_of_posted(path: &Path) -> Option<String> {
    match path.segments() {
        [Segment::Key(key), Segment::Index(_), Segment::Key(list), Segment::Index(step), ..]
            if key == POSTED =>
        {
            Some(format!("step {} of {list}", step + 1))
        }
        _ => None,
    }
}

impl<'a> Runner<'a> {
    fn live(&mut self) -> &mut Live<'a> {
        self.live.as_mut().expect("the run is live")
    }

    /// Makes the links among brokers and real clients as fast as loopback, unless the scenario sets a latency. Links to
    /// controllers stay slower, because nodes that look for the quorum's leader ask again after each round trip.
    fn shorten_data_links(&mut self) {
        let (nodes, network) = (&self.world.nodes, &self.ready.scenario().cluster.network);
        let ends: Vec<NodeId> = nodes.broker_nodes().map(|(_, node)| node).chain(nodes.external()).collect();
        if network.latency.is_none() {
            let jitter = network.jitter.is_none().then_some(LOOPBACK_LATENCY);
            for (from, to) in ends.iter().flat_map(|from| ends.iter().map(move |to| (*from, *to))) {
                self.world.kernel.network.links.shape(from, to, Some(LOOPBACK_LATENCY), jitter, None);
            }
        }
    }

    /// Lets the driver handle the next event at or before `until`. Returns whether there was one.
    #[inline(never)]
    pub(super) fn step_live(&mut self, until: Time) -> Result<bool, Stop> {
        let mut live = self.live.take().expect("the run is live");
        let stepped = loop {
            match live.driver.step(&mut self.world, until) {
                Stepped::Event => break Ok(true),
                Stepped::Reached => break Ok(false),
                Stepped::End => break Err(Stop::Enough),
                Stepped::Inspect => {
                    live.driver.inspect(&Inspection { runner: self, progress: &live.progress });
                }
            }
        };
        live.has_ended = stepped.is_err();
        self.live = Some(live);
        stepped
    }

    fn serve(&mut self) {
        let (path, steps) = (Path::default().key("steps"), self.ready.scenario().steps.clone());
        self.add_named_clients(&steps);
        let mut lists =
            vec![List { id: None, path, steps, index: 0, wait: None, task: None, warnings: Vec::new() }];
        while !self.live().has_ended {
            while let Some((id, json)) = self.live().driver.take_list() {
                match self.accept(id, &json) {
                    Ok(list) => lists.push(list),
                    Err(problem) => self.live().driver.on_list_done(id, Err(ListError::Invalid(problem))),
                }
            }
            self.repeat_early_restarts();
            lists.retain_mut(|list| self.continue_list(list));
            if lists.iter().all(|list| list.id.is_some()) {
                let now = self.world.now();
                self.live().progress.file_steps_ended.get_or_insert(now);
            }
            let until =
                lists.iter().filter_map(|list| Some(list.wait?.1)).fold(self.continue_feed(), Time::min);
            let can_continue = |run: &Runner<'_>| {
                run.live.as_ref().is_none_or(|live| {
                    live.has_ended
                        || live.driver.has_list()
                        || live.restarted_early.iter().any(|node| !run.awaits_session(*node))
                }) || lists.iter().any(|list| run.is_condition_met(list))
            };
            if let Err(stop @ (Stop::Bad(_) | Stop::Unmet(_))) =
                self.advance(until, &Path::default(), &can_continue)
            {
                self.on_unattended_failure(stop);
            }
        }
    }

    pub(in crate::scenarios) fn start_feed(&mut self, feed: Feed) {
        self.live().progress.feed = Some(feed);
    }

    /// Sends the records of the feed that are due. Returns when to call this again.
    fn continue_feed(&mut self) -> Time {
        let Some(mut feed) = self.live().progress.feed.take() else { return Time::NEVER };
        feed.proceed(self);
        let now = self.world.now();
        self.live().progress.feed.insert(feed).due(now)
    }

    /// Remembers a broker that is being restarted while its previous ZooKeeper session is alive. As in Kafka, it exits
    /// at once. In a live run it is started again when that session has expired, as a process supervisor would achieve.
    pub(in crate::scenarios) fn supervise_restart(&mut self, node: NodeId) {
        let is_early = self.world.nodes.has_zookeeper() && self.awaits_session(node);
        if let Some(live) =
            self.live.as_mut().filter(|live| is_early && !live.restarted_early.contains(&node))
        {
            live.restarted_early.push(node);
        }
    }

    /// Returns whether a broker is still starting, or is down while it is still registered.
    fn awaits_session(&self, node: NodeId) -> bool {
        match self.world.nodes.broker(node) {
            Some(broker) => !broker.is_serving(),
            None => {
                self.observed().broker_id(node).is_some_and(|broker| self.observed().is_registered(broker))
            }
        }
    }

    fn repeat_early_restarts(&mut self) {
        for node in std::mem::take(&mut self.live().restarted_early) {
            if self.awaits_session(node) {
                self.live().restarted_early.push(node);
            } else if !self.observed().runs(node) {
                let broker = self.world.nodes.name(node);
                self.heading(&format!("restart {broker} again, because its previous session has expired"));
                self.world.restart(node);
            }
        }
    }

    fn accept(&mut self, id: u64, json: &str) -> Result<List, Problem> {
        let names = self.extended_names.as_mut().expect("a live run has its own names");
        names.message_rules = self.message_rules.iter().filter_map(|(name, _)| name.clone()).collect_set();
        names.has_service = true;
        let metadata = self.world.nodes.control_plane();
        let posted::Posted { steps, unused } =
            posted::read(json, (self.ready.scenario(), self.era), names, metadata)?;
        let text = json.split_whitespace().collect::<Vec<_>>().join(" ");
        let path = Path::default().key(POSTED).index(id as usize).key(&abbreviated(&text, QUOTED));
        names.steps(&steps, &path).map_err(|(_, problem)| problem)?;
        if any_condition(&steps, &watch::asks_for_quiet) {
            self.quiet.get_or_insert_default();
        }
        if any_condition(&steps, &watch::asks_for_metrics) && !self.world.metrics.is_on() {
            self.world.measure();
            self.world.metrics.begin(self.world.nodes.now);
        }
        self.add_named_clients(&steps);
        let warnings = unused.iter().map(|setting| format!("the setting {setting} has no effect in Trial"));
        Ok(List { id: Some(id), path, steps, index: 0, wait: None, task: None, warnings: warnings.collect() })
    }

    /// In a live run, returns the error of a step that names a topic which does not exist.
    fn missing_topic(&self, step: &Step) -> Option<Problem> {
        let names = self.extended_names.as_ref().filter(|_| self.live.is_some())?;
        posted::missing_topic(step, names, self.world.nodes.control_plane())
    }

    /// Checks that the topics of a step that is due exist by now. The steps inside `when` are checked when it fires.
    pub(super) fn check_topics(&self, step: &Step, path: &Path) -> Result<(), Stop> {
        match step {
            Step::When(_) => Ok(()),
            _ => self.missing_topic(step).map_or(Ok(()), |problem| Err(Stop::Bad((path.clone(), problem)))),
        }
    }

    /// Tells the driver of a live run about a step inside `when`.
    pub(super) fn on_triggered_step(&mut self, step: &Step) {
        if let Some(live) = &mut self.live {
            live.driver.on_triggered_step(&self.world, step);
        }
    }

    /// Adds the node of each real client that a step names, because the client may not have connected yet.
    fn add_named_clients(&mut self, steps: &[Step]) {
        for step in steps {
            let ends: Vec<&Role> = match step.bare() {
                Step::Skip(skip) => skip.expire.0.iter().collect(),
                Step::Cut(cut) => cut.from.0.iter().chain(&cut.to.0).collect(),
                Step::Heal(link) => link.from.0.iter().chain(&link.to.0).collect(),
                Step::SlowLink(link) => link.from.0.iter().chain(&link.to.0).collect(),
                Step::Reset(reset) => reset.between.iter().collect(),
                Step::Hold(which) | Step::Drop(which) => which.from.iter().chain(&which.to).collect(),
                Step::Delay(which) => which.from.iter().chain(&which.to).collect(),
                Step::Respond(respond) => respond.from.iter().collect(),
                Step::Evict(victim) | Step::FenceProducer(victim) | Step::TimeOutTransaction(victim) => {
                    victim.from.iter().collect()
                }
                Step::When(when) => {
                    self.add_named_clients(&when.steps);
                    continue;
                }
                _ => continue,
            };
            for end in ends.into_iter().flat_map(Role::entries) {
                if let Role::Node(name) = end
                    && let Some(client_id) = name.strip_prefix(CLIENT_PREFIX)
                {
                    self.world.external_node(client_id);
                }
            }
        }
    }

    /// Returns whether `list` is waiting for a condition that is now true, or for an admin command that has completed.
    fn is_condition_met(&self, list: &List) -> bool {
        match (list.wait, list.steps.get(list.index).map(Step::bare)) {
            (Some((began, _)), Some(Step::RunUntil(until))) => {
                self.watch_since(began).holds(&until.condition)
            }
            _ => list.task.as_ref().is_some_and(|task| task.has_result(self)),
        }
    }

    /// Executes the steps of a list until one must wait. Returns whether the list is still running.
    fn continue_list(&mut self, list: &mut List) -> bool {
        let outcome = match self.execute(list) {
            Ok(false) | Err(Stop::Enough) => return true,
            Ok(true) => Ok(std::mem::take(&mut list.warnings)),
            Err(stop) => Err(stop),
        };
        match (list.id, outcome) {
            (Some(id), outcome) => {
                let outcome = outcome.map_err(|stop| ListError::Failed(self.failure(stop)));
                self.live().driver.on_list_done(id, outcome);
            }
            (None, Err(stop)) => self.on_unattended_failure(stop),
            (None, Ok(_)) => {}
        }
        false
    }

    /// Executes the steps of a list until one must wait. Returns whether the list is complete.
    fn execute(&mut self, list: &mut List) -> Result<bool, Stop> {
        loop {
            let (now, path) = (self.world.now(), list.path.index(list.index));
            if self.live().has_ended {
                return Err(Stop::Enough);
            }
            let Some((_, ends)) = list.wait else {
                let ends = match list.steps.get(list.index) {
                    Some(step) => {
                        let span = self.begin_step(step, &path)?;
                        list.task = self.take_task(&path, step.verb());
                        span.map(|span| now + span).or(self.continue_task(list)?)
                    }
                    None => Some(now + TIME_FOR_MESSAGES),
                };
                list.wait_until(now, ends);
                continue;
            };
            let is_met = self.is_condition_met(list);
            if !is_met && now < ends {
                return Ok(false);
            }
            match list.steps.get(list.index) {
                None => return Ok(true),
                Some(step @ Step::RunUntil(until)) if !is_met => {
                    self.check_topics(step, &path)?;
                    return Err(until.timed_out(self, &path));
                }
                Some(step) => {
                    if let Step::RunUntil(_) = step.bare()
                        && let Some(problem) = self.missing_topic(step)
                    {
                        list.warnings.push(format!("step {} has ended, but {problem}", list.index + 1));
                    }
                    let ends = self.continue_task(list)?;
                    list.wait_until(now, ends);
                }
            }
        }
    }

    /// Continues the stages of a list's current step. Returns the end of their next wait, if they are not complete.
    fn continue_task(&mut self, list: &mut List) -> Result<Option<Time>, Stop> {
        let Some(task) = &mut list.task else { return Ok(None) };
        match (task.proceed(self), &list.steps[list.index]) {
            (Err(stop), Step::MayMiss(_)) => {
                self.say_no_effect(&self.failure(stop).what);
                Ok(None)
            }
            (result, _) => result,
        }
    }

    /// Executes a step, or begins its wait and returns the longest time that it waits.
    fn begin_step(&mut self, step: &Step, path: &Path) -> Result<Option<Micros>, Stop> {
        Ok(match step.bare() {
            Step::Skip(skip) => {
                let expire = skip.begin(self, &At::new(step, path, false))?;
                let until = self.world.now() + skip.span.0;
                self.live.as_mut().expect("the run is live").driver.skip(&self.world, until, expire);
                Some(skip.span.0)
            }
            Step::RunFor(span) => {
                self.heading(&format!("run for {span}"));
                Some(span.0)
            }
            Step::RunUntil(until) => Some(until.begin(self)),
            _ => {
                let is_strict = self.tracker.is_some() && !matches!(step, Step::MayMiss(_));
                if let Some(why) = step.no_effect(self).filter(|_| is_strict) {
                    self.check_topics(step, path)?;
                    return Err(self.unmet(
                        format!("`{}` would have no effect: {why}", step.verb()),
                        &[],
                        path,
                    ));
                }
                self.live.as_mut().expect("the run is live").driver.on_step(&self.world, step);
                self.attempt(step, path.clone(), false)?;
                None
            }
        })
    }

    fn failure(&self, stop: Stop) -> Unmet {
        match stop {
            Stop::Unmet(unmet) => unmet,
            Stop::Bad((path, problem)) => {
                Unmet { what: problem.what, instead: problem.help, place: self.place(&path) }
            }
            Stop::Enough => unreachable!("the end of a live run is not a failure"),
        }
    }

    fn on_unattended_failure(&mut self, stop: Stop) {
        let failure = self.failure(stop);
        self.world.recorder.say(Voice::Says, &format!("A step failed: {}.", failure.what));
        self.live().progress.failures.push(failure);
    }

    fn conclude_live(mut self, seed: u64, failures: &[Unmet]) -> RunResult {
        let stopped = self.conclude().err();
        let mut result = self.finish(seed, stopped);
        result.not_reached.splice(0..0, failures.iter().cloned());
        result.unmet = result.not_reached.first().cloned();
        result
    }
}
