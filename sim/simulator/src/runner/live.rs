//! Runs a cluster for real clients. Such a run has no last step and no loop: the owner of a [`LiveRun`] handles its
//! events, and posts further lists of steps.
//!
//! The scenario's own steps are the first list. Lists run side by side: while one waits for a time, a condition or
//! the stages of a step, the others continue.

use super::feed::Feed;
use super::stages::Task;
use super::step_effects::{StepEffects, StepPlace};
use super::{At, Budget, RunResult, Runner, Stop, Unmet, any_condition, watch};
use crate::base::layout::abbreviated;
use crate::base::real_programs::system::Round;
use crate::engine::net::link::LOOPBACK_LATENCY;
use crate::language::check::plan::plan;
use crate::language::check::posted;
use crate::language::check::validate::ValidScenario;
use crate::language::grammar::step::Step;
use crate::language::grammar::step::program_faults::named_client_ids;
use crate::language::syntax::problem::Problem;
use crate::language::syntax::source::{Path, Segment};
use crate::simulation::World;
use crate::story::entry::Voice;
use kafka::collections::Collect;
use kafka::ids::{ConnectionId, NodeId};
use kafka::messages::{Request, Response};
use kafka::time::{Micros, Time};
use std::collections::VecDeque;
use std::sync::Arc;

pub use posted::{BEFORE, ParseList, Steps, in_list};

/// The first segment of the JSON path of a step that was posted to the run. The next segments are the id of the
/// step's list, the start of that list's text, and the step's index.
const POSTED: &str = "posted";

/// The most characters of a list of steps that a message quotes.
const QUOTED: usize = 160;

/// The wait after the last step of a list, before the list is reported as complete. It gives real clients time to see
/// the step's direct effects.
pub const TIME_FOR_MESSAGES: Micros = Micros(1000);

/// Something that happens inside a live run.
#[derive(Copy, Clone)]
pub enum Observed<'a> {
    /// The cluster has handled an event.
    Event,
    /// A real client sends a request.
    Request { connection: ConnectionId, client_id: &'a Arc<str>, request: &'a Request },
    /// A real client receives the response to the oldest unanswered request of a connection.
    Response { connection: ConnectionId, response: &'a Response },
    /// A real client has a new connection. An earlier one may have had the same id.
    Opened(ConnectionId),
    /// One of the two ends has closed the connection of a real client.
    Closed(ConnectionId),
    /// A step is about to be executed. Steps that only wait, and the steps inside `when`, are left out.
    Step(&'a Step),
    /// A step inside `when` is about to be executed.
    Triggered(&'a Step),
    /// A `skip` step begins.
    Skip { until: Time },
}

/// A callback that sees what happens in a live run, and cannot change it.
pub type Observer<'a> = &'a dyn Fn(&World, Observed<'_>);

/// Something on which the owner of a [`LiveRun`] must act.
pub enum Notice {
    /// A posted list has ended, with its warnings if it succeeded.
    ListDone { id: u64, outcome: Result<Vec<String>, ListError> },
    /// Virtual time must pass at once until `until`. The group members of `expire` send no heartbeats meanwhile.
    Skip { until: Time, expire: Vec<NodeId> },
    /// The connections that have had no request for this time must be closed. If there is none, the owner must call
    /// [`LiveRun::on_no_effect`] with the step.
    CloseIdle { idle_for: Micros, step: Option<StepPlace> },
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
    observer: Observer<'a>,
    notices: VecDeque<Notice>,
    pub feed: Option<Feed>,
    /// The steps that failed while no caller was waiting for them: those of the scenario file, and those in `when`.
    failures: Vec<Unmet>,
    /// The brokers that were restarted before their previous ZooKeeper session had expired, and are not up yet.
    restarted_early: Vec<NodeId>,
    /// The brokers that `lose_broker` has killed.
    lost_brokers: Vec<NodeId>,
    pub effects: StepEffects,
}

/// The time after which most clusters accept real clients.
pub const USUAL_START_UP: Micros = Micros(5_000_000);

/// How a live run begins.
pub struct Start<'a> {
    pub seed: u64,
    /// The date at which the cluster is up, in milliseconds since 1970.
    pub date_millis: i64,
    /// Called on the cluster before it starts.
    pub prepare: &'a dyn Fn(&mut World),
    /// The parser for the lists of steps that are posted as text. It belongs to the package `trial`.
    pub parse_list: ParseList,
}

/// A run whose owner handles the events. The owner repeats these calls:
///
/// 1. [`LiveRun::proceed`], which returns a time.
/// 2. `World::step_unfollowed`, at most up to that time.
/// 3. [`LiveRun::after_event`] if there was an event, and [`LiveRun::at_limit`] if that time was reached.
pub struct LiveRun<'a> {
    runner: Runner<'a>,
    seed: u64,
    lists: Vec<List>,
    /// The posted lists that have not begun yet, each with its id.
    posted: VecDeque<(u64, Steps)>,
    parse_list: ParseList,
    /// When a list or the feed continues at the latest. `None` if they must continue now.
    waits_until: Option<Time>,
    /// When the last step of the scenario file has ended.
    file_steps_ended: Option<Time>,
}

/// A list of steps that is being executed.
struct List {
    /// The id with which this list was posted, or `None` for the steps of the scenario file.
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

impl<'a> LiveRun<'a> {
    /// Starts the cluster of a scenario, in the release for which it was validated.
    ///
    /// # Errors
    /// If the cluster does not start.
    pub fn start(
        ready: &'a ValidScenario,
        start: &Start<'_>,
        observer: Observer<'a>,
    ) -> Result<LiveRun<'a>, Problem> {
        let era = ready.asked.as_ref().expect("a live run has one release");
        let boot = |takes: Time| {
            let mut plan = plan(ready, era);
            plan.spec.epoch_millis = start.date_millis - takes.millis() as i64;
            let mut runner = Runner::of_plan(ready, era, start.seed, true, &plan);
            runner.budget = Budget { events: u64::MAX, time: Micros(u64::MAX / 2), bytes: u64::MAX };
            runner.regardless = false;
            runner.world.accept_external_clients(&plan.spec, era);
            (start.prepare)(&mut runner.world);
            match runner.boot() {
                Err(stop) => Err(Problem::new(runner.failure(stop).to_string())),
                Ok(()) => Ok(runner),
            }
        };
        // The clocks are set in advance for the usual duration of start-up. If start-up takes a different time, start
        // the cluster again with the clocks set for that duration.
        let usual = Time::ZERO + USUAL_START_UP;
        let mut runner = boot(usual)?;
        if runner.world.now() != usual {
            runner = boot(runner.world.now())?;
        }
        runner.shorten_data_links();
        runner.reads_wanted = !ready.names.clients.is_empty();
        runner.heading("the cluster accepts real clients");
        runner.extended_names = Some(ready.names.clone());
        runner.live = Some(Live {
            observer,
            notices: VecDeque::new(),
            feed: None,
            failures: Vec::new(),
            restarted_early: Vec::new(),
            lost_brokers: Vec::new(),
            effects: StepEffects::default(),
        });
        let steps = ready.scenario().steps.clone();
        runner.add_named_clients(&steps);
        let path = Path::default().key("steps");
        let lists =
            vec![List { id: None, path, steps, index: 0, wait: None, task: None, warnings: Vec::new() }];
        Ok(LiveRun {
            runner,
            seed: start.seed,
            lists,
            posted: VecDeque::new(),
            parse_list: start.parse_list,
            waits_until: None,
            file_steps_ended: None,
        })
    }

    pub fn world(&self) -> &World {
        &self.runner.world
    }

    pub fn world_mut(&mut self) -> &mut World {
        &mut self.runner.world
    }

    fn live(&self) -> &Live<'a> {
        self.runner.live.as_ref().expect("the run is live")
    }

    /// Adds a list of steps, which the next [`LiveRun::proceed`] begins. This counts as an event.
    pub fn post(&mut self, id: u64, steps: Steps) {
        self.runner.world.hash_external(steps.text().as_bytes());
        self.posted.push_back((id, steps));
        self.waits_until = None;
        self.after_event();
    }

    /// Executes the steps that are due. Returns the time up to which the owner may handle the next event.
    pub fn proceed(&mut self) -> Time {
        loop {
            match self.waits_until {
                Some(until) if !self.can_continue() => return until.min(self.runner.next_timed_work()),
                _ => self.waits_until = Some(self.continue_lists()),
            }
        }
    }

    /// Lets the steps see the event that the owner has just handled.
    pub fn after_event(&mut self) {
        if let Err(stop) = self.runner.after_event() {
            self.runner.on_unattended_failure(stop);
            self.waits_until = None;
        }
    }

    /// Tells the run that the time of [`LiveRun::proceed`] was reached without an event.
    pub fn at_limit(&mut self) {
        match self.runner.do_timed_work() {
            Ok(true) => return,
            Ok(false) => {}
            Err(stop) => self.runner.on_unattended_failure(stop),
        }
        self.waits_until = None;
    }

    pub fn next_notice(&mut self) -> Option<Notice> {
        self.runner.live().notices.pop_front()
    }

    fn can_continue(&self) -> bool {
        self.live().restarted_early.iter().any(|node| !self.runner.awaits_session(*node))
            || self.lists.iter().any(|list| self.runner.is_condition_met(list))
    }

    /// Continues all lists and the feed until they must wait. Returns when the first of these waits ends.
    fn continue_lists(&mut self) -> Time {
        let runner = &mut self.runner;
        while let Some((id, steps)) = self.posted.pop_front() {
            match runner.accept(id, &steps, self.parse_list) {
                Ok(list) => self.lists.push(list),
                Err(problem) => {
                    let outcome = Err(ListError::Invalid(problem));
                    runner.live().notices.push_back(Notice::ListDone { id, outcome });
                }
            }
        }
        runner.repeat_early_restarts();
        self.lists.retain_mut(|list| runner.continue_list(list));
        if self.lists.iter().all(|list| list.id.is_some()) {
            self.file_steps_ended.get_or_insert(runner.world.now());
        }
        self.lists.iter().filter_map(|list| Some(list.wait?.1)).fold(runner.continue_feed(), Time::min)
    }

    /// Returns when the last step of the scenario file has ended, unless steps are left.
    pub fn file_steps_ended(&self) -> Option<Time> {
        self.file_steps_ended
    }

    /// Returns the feed of the `service` step, once it has begun.
    pub fn feed(&self) -> Option<&Feed> {
        self.live().feed.as_ref()
    }

    /// Ends the feed before its planned time. Returns how long it then lasts, if it has begun.
    pub fn end_feed(&mut self) -> Option<Micros> {
        let now = self.world().now();
        self.waits_until = None;
        Some(self.runner.live().feed.as_mut()?.end(now))
    }

    /// Begins a further round of the feed, if that has begun.
    pub fn begin_round(&mut self, round: Round) {
        self.waits_until = None;
        if let Some(service) = self.runner.ready.scenario().service() {
            service.begin_round(round, &mut self.runner);
        }
    }

    /// Returns the brokers that a step has killed for good.
    pub fn lost_brokers(&self) -> &[NodeId] {
        &self.live().lost_brokers
    }

    /// Returns whether a step of a posted list has been executed, and has had an effect so far.
    pub fn has_taken_effect(&self, step: StepPlace) -> bool {
        self.live().effects.has_taken_effect(step, self.world())
    }

    pub fn on_no_effect(&mut self, step: StepPlace) {
        self.runner.live().effects.withdraw(step);
    }

    /// Returns the result that the run would have if it ended now. The run itself is not changed.
    pub fn result(&self) -> RunResult {
        let mut copy = self.runner.copy();
        copy.tracker = self.runner.tracker.clone();
        copy.regardless = false;
        copy.conclude_live(self.seed, &self.live().failures)
    }

    pub fn finish(mut self) -> RunResult {
        let live = self.runner.live.take().expect("the run is live");
        self.runner.conclude_live(self.seed, &live.failures)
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

    pub(crate) fn feed(&self) -> Option<&Feed> {
        self.live.as_ref()?.feed.as_ref()
    }

    pub(crate) fn feed_mut(&mut self) -> &mut Option<Feed> {
        &mut self.live().feed
    }

    pub(crate) fn has_records_to_feed(&self) -> bool {
        self.feed().is_some_and(Feed::has_records)
    }

    pub(crate) fn pause_feed(&mut self, span: Micros) {
        let until = self.world.now() + span;
        if let Some(feed) = self.feed_mut() {
            feed.pause_until(until);
        }
    }

    pub(crate) fn lose_broker(&mut self, node: NodeId) {
        self.world.kill(node);
        self.live().lost_brokers.push(node);
    }

    pub(crate) fn close_idle(&mut self, idle_for: Micros) {
        let live = self.live();
        live.notices.push_back(Notice::CloseIdle { idle_for, step: live.effects.current });
    }

    /// Sends the records of the feed that are due. Returns when to call this again.
    fn continue_feed(&mut self) -> Time {
        let Some(mut feed) = self.live().feed.take() else { return Time::NEVER };
        let now = self.world.now();
        feed.proceed(now, self);
        self.live().feed.insert(feed).due(now)
    }

    /// Remembers a broker that is being restarted while its previous ZooKeeper session is alive. As in Kafka, it exits
    /// at once. In a live run it is started again when that session has expired, as a process supervisor would achieve.
    pub(crate) fn supervise_restart(&mut self, node: NodeId) {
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

    fn accept(&mut self, id: u64, posted: &Steps, parse_list: ParseList) -> Result<List, Problem> {
        let names = self.extended_names.as_mut().expect("a live run has its own names");
        names.message_rules =
            self.message_rules.iter().filter_map(|(name, _)| name.clone()).collect_btree_set();
        names.has_service = true;
        let metadata = self.world.nodes.control_plane();
        let posted::Posted { steps, unused } =
            posted::read(posted, parse_list, self.ready.scenario(), self.era, names, metadata)?;
        let text = posted.text().split_whitespace().collect::<Vec<_>>().join(" ");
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
        let warnings = unused.iter().map(|setting| format!("the new release ignores the setting {setting}"));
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

    /// Shows the observer of a live run what is about to happen.
    pub(super) fn show(&self, observed: Observed<'_>) {
        if let Some(live) = &self.live {
            (live.observer)(&self.world, observed);
        }
    }

    /// Adds the node of each real client that a step names, because the client may not have connected yet.
    fn add_named_clients(&mut self, steps: &[Step]) {
        for client_id in named_client_ids(steps) {
            self.world.external_node(client_id);
        }
    }

    /// Returns whether `list` is waiting for a condition that is now true, or for an admin command that has completed.
    fn is_condition_met(&self, list: &List) -> bool {
        match (list.wait, list.steps.get(list.index).map(Step::bare)) {
            (Some((began, _)), Some(Step::RunUntil(until))) => {
                self.watch_since(began).has_held(&until.condition, began)
            }
            _ => list.task.as_ref().is_some_and(|task| task.has_result(self)),
        }
    }

    /// Executes the steps of a list until one must wait. Returns whether the list is still running.
    fn continue_list(&mut self, list: &mut List) -> bool {
        let executed = self.execute(list);
        self.live().effects.current = None;
        let outcome = match executed {
            Ok(false) => return true,
            Ok(true) => Ok(std::mem::take(&mut list.warnings)),
            Err(stop) => Err(stop),
        };
        match (list.id, outcome) {
            (Some(id), outcome) => {
                let outcome = outcome.map_err(|stop| ListError::Failed(self.failure(stop)));
                self.live().notices.push_back(Notice::ListDone { id, outcome });
            }
            (None, Err(stop)) => self.on_unattended_failure(stop),
            (None, Ok(_)) => {}
        }
        false
    }

    /// Executes the steps of a list until one must wait. Returns whether the list is complete.
    fn execute(&mut self, list: &mut List) -> Result<bool, Stop> {
        loop {
            let now = self.world.now();
            let path = list.path.index(list.index);
            self.live().effects.current = list.id.map(|id| StepPlace { list: id, index: list.index });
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
            (Err(stop), Step::AllowNoEffect(_)) => {
                self.say_no_effect(&self.failure(stop).what, &list.path.index(list.index));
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
                self.show(Observed::Skip { until });
                self.live().notices.push_back(Notice::Skip { until, expire });
                Some(skip.span.0)
            }
            Step::RunFor(span) => {
                self.heading(&format!("run for {span}"));
                Some(span.0)
            }
            Step::RunUntil(until) => Some(until.begin(self)),
            _ => {
                let is_strict = self.tracker.is_some() && !matches!(step, Step::AllowNoEffect(_));
                match step.no_effect(self) {
                    Some(why) if is_strict => {
                        self.check_topics(step, path)?;
                        let what = format!("`{}` would have no effect: {why}", step.verb());
                        return Err(self.unmet(what, &[], path));
                    }
                    Some(_) => {}
                    None => self.live().effects.begin(),
                }
                let last_rule = |run: &Runner<'_>| run.message_rules.last().map(|(_, rule)| *rule);
                let earlier = last_rule(self);
                self.show(Observed::Step(step));
                self.attempt(step, path.clone(), false)?;
                if let Some(rule) = last_rule(self).filter(|rule| Some(*rule) > earlier) {
                    self.live().effects.await_message(rule);
                }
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
            Stop::Enough => unreachable!("a live run has no onlooker"),
        }
    }

    fn on_unattended_failure(&mut self, stop: Stop) {
        let failure = self.failure(stop);
        self.world.recorder.say(Voice::Says, &format!("A step failed: {}.", failure.what));
        self.live().failures.push(failure);
    }

    fn conclude_live(mut self, seed: u64, failures: &[Unmet]) -> RunResult {
        let stopped = self.conclude().err();
        let mut result = self.finish(seed, stopped);
        result.not_reached.splice(0..0, failures.iter().cloned());
        result.unmet = result.not_reached.first().cloned();
        result
    }
}
