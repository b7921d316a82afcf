//! Runs the admin commands of scenario steps. A step normally waits until the admin tool returns, as an operator at a
//! terminal would. A step that is nested in a `when` step cannot wait, because no virtual time may pass there. The
//! command of such a step runs in the background, and its result is checked when the command completes.
//!
//! An operator's node runs one command at a time. `trial serve` adds further such nodes when all are busy, so that the
//! command of one list of steps does not wait for that of another.

use super::stages::{AdminCommand, Awaited, Listing, Stage};
use super::{At, Runner, Stop, Unmet};
use crate::language::grammar::step::Step;
use crate::language::grammar::words::Span;
use crate::language::syntax::source::Path;
use kafka::command::{NodeCommand, OperatorError};
use kafka::common::calls::CallNumber;
use kafka::ids::{NodeId, Topic, TopicPartition};
use kafka::time::{Micros, Time};

/// How long a step waits for an admin tool. Tools that talk to brokers time out after two minutes.
const OPERATOR_TIMEOUT: Micros = Micros(130_000_000);

/// How long a step of a live run waits for the first leaders of new partitions. They get none while the controller
/// or all of their replicas are down, which a test may intend.
const FIRST_LEADERS_TIMEOUT: Micros = Micros(1_000_000);

/// How often a step checks whether new partitions have leaders.
const FIRST_LEADERS_INTERVAL: Micros = Micros(1000);

/// The most admin commands that run at the same time in `trial serve`.
const MOST_OPERATORS: usize = 256;

/// An admin command that has not completed yet.
#[derive(Clone, Debug)]
pub enum Order {
    /// The scenario step that started the admin command is blocked until the command returns its result.
    Awaited,
    /// The admin command runs in the background, because it was started from inside a `when` step, which cannot wait.
    /// When the command completes, its result must match what the scenario expects.
    Background {
        /// The location in the scenario file of the step that started the admin command, as a JSON path.
        path: Path,
        /// The keyword of the scenario step that started the admin command, such as `create_topic`.
        verb: &'static str,
        /// The Kafka error with which the scenario step expects the admin command to fail. `None` if the command must
        /// succeed.
        refused: Option<String>,
        /// The expected output of the admin command, if the command lists transactions or reassignments.
        lists: Option<Listing>,
    },
    /// The result of the admin command is ignored, because the scenario step has stopped waiting for it or is allowed
    /// to fail.
    Ignored,
    /// The code of a Rust test has made this call on its admin client, and gets the result.
    Called(CallNumber),
}

impl Listing {
    fn difference(&self, runner: &Runner<'_>) -> Option<String> {
        let (wanted, listed) = (&self.wanted, (self.listed)(runner));
        (*wanted != listed)
            .then(|| format!("expected the admin tool to list {wanted}, but it listed {listed}"))
    }
}

impl AdminCommand {
    /// Starts the command of the step at `path`. Also returns the time at which the step stops waiting.
    pub fn start(self, run: &mut Runner<'_>, path: &Path) -> Result<(Awaited, Time), Stop> {
        if !run.choose_idle_operator() {
            let what = format!("{MOST_OPERATORS} admin commands are already running");
            return Err(run.unmet(what, &[], path));
        }
        let AdminCommand { heading, command, refused, lists } = self;
        run.check_admin_command(&command, path)?;
        heading.iter().for_each(|text| run.heading(text));
        run.submit_order(Order::Awaited, command);
        Ok((Awaited { operator: run.operator, refused, lists }, run.world.now() + OPERATOR_TIMEOUT))
    }
}

impl Awaited {
    pub fn has_result(&self, run: &Runner<'_>) -> bool {
        run.operator_results.contains_key(&self.operator)
    }

    pub fn has_failed(&self, run: &Runner<'_>) -> bool {
        run.operator_results.get(&self.operator).is_some_and(Result::is_err)
    }

    /// Returns this command with the expectation that Kafka refuses it with `error`.
    pub fn expecting(self, error: String) -> Awaited {
        Awaited { refused: Some(error), lists: None, ..self }
    }

    /// Checks the result of the command of the step at `path`. Without a result, the step has timed out.
    pub fn finish(self, run: &mut Runner<'_>, path: &Path) -> Result<(), Stop> {
        let Some(outcome) = run.operator_results.remove(&self.operator) else {
            for (operator, order) in &mut run.orders {
                if *operator == self.operator && matches!(order, Order::Awaited) {
                    *order = Order::Ignored;
                }
            }
            let what = format!("the admin command got no response within {}", Span(OPERATOR_TIMEOUT));
            return Err(run.unmet(what, &[], path));
        };
        run.expect_outcome(outcome, self.refused.as_deref(), path)?;
        let difference = self.lists.and_then(|listing| listing.difference(run));
        difference.map_or(Ok(()), |what| Err(run.unmet(what, &[], path)))
    }
}

impl Runner<'_> {
    /// Runs an admin command that lists transactions or reassignments, and checks that its output equals `wanted`.
    pub fn order_list(
        &mut self,
        (text, command): (&str, NodeCommand),
        wanted: String,
        listed: fn(&Runner<'_>) -> String,
        at: &At<'_>,
    ) -> Result<(), Stop> {
        let (heading, lists) = (Some(text.to_owned()), Some(Listing { wanted, listed }));
        self.add_command(AdminCommand { heading, command, refused: None, lists }, at)
    }

    /// Runs an admin command. The command must succeed or, if `refused` is given, fail with that error.
    pub fn order(
        &mut self,
        text: &str,
        command: NodeCommand,
        refused: Option<&str>,
        at: &At<'_>,
    ) -> Result<(), Stop> {
        let (heading, refused) = (Some(text.to_owned()), refused.map(str::to_owned));
        self.add_command(AdminCommand { heading, command, refused, lists: None }, at)
    }

    /// Executes an admin step of which Kafka must refuse a command with `error`. In a `when` step, all commands start
    /// at once, and the last one must be refused.
    pub(crate) fn expect_refusal(&mut self, step: &Step, error: &str, at: &At<'_>) -> Result<(), Stop> {
        if !at.in_trigger {
            self.stages.push(Stage::ExpectRefusal(error.to_owned()));
            return step.act(self, at);
        }
        let earlier = self.orders.len();
        step.act(self, at)?;
        match self.orders.range_mut(earlier..).next_back() {
            Some((_, Order::Background { refused, .. })) => *refused = Some(error.to_owned()),
            _ => self.miss(
                at.step,
                at.verb,
                &format!("it has sent no command that could be refused with {error}"),
            ),
        }
        Ok(())
    }

    /// Runs an admin command that must succeed, for a step that has already printed its heading.
    pub fn order_without_heading(&mut self, command: NodeCommand, at: &At<'_>) -> Result<(), Stop> {
        self.add_command(AdminCommand { heading: None, command, refused: None, lists: None }, at)
    }

    /// In a live run, makes the step `at` wait until the controller has chosen the first leaders of a topic, so that
    /// the next step can name them. With ZooKeeper, that happens only after the admin tool has returned.
    pub(crate) fn then_await_leaders(&mut self, topic: Topic, partitions: i32, at: &At<'_>) {
        if self.live.is_some() && !at.in_trigger {
            self.then_poll_leaders(topic, partitions, self.world.now() + FIRST_LEADERS_TIMEOUT);
        }
    }

    fn then_poll_leaders(&mut self, topic: Topic, partitions: i32, deadline: Time) {
        self.then(move |run, _| {
            let metadata = run.world.nodes.control_plane();
            let is_new = |partition| metadata.partition_state(TopicPartition { topic, partition }).is_none();
            if run.world.now() < deadline && (0..partitions).any(is_new) {
                run.then_sleep(FIRST_LEADERS_INTERVAL);
                run.then_poll_leaders(topic, partitions, deadline);
            }
            Ok(())
        });
    }

    /// Adds a command to the stages of the step `at`, or starts it in the background if that step cannot wait.
    fn add_command(&mut self, command: AdminCommand, at: &At<'_>) -> Result<(), Stop> {
        if !at.in_trigger {
            self.stages.push(Stage::Admin(Box::new(command)));
            return Ok(());
        }
        let AdminCommand { heading, command, refused, lists } = command;
        self.check_admin_command(&command, at.step)?;
        heading.iter().for_each(|text| self.heading(text));
        self.submit_order(
            Order::Background { path: at.step.clone(), verb: at.verb, refused, lists },
            command,
        );
        Ok(())
    }

    pub(super) fn submit_order(&mut self, order: Order, command: NodeCommand) {
        self.orders.push_back((self.operator, order));
        self.world.submit(self.operator, command);
    }

    /// In `trial serve`, gives the next commands to an operator that has none. Returns false if there is no such
    /// operator, and no further one can be added.
    pub(super) fn choose_idle_operator(&mut self) -> bool {
        if self.live.is_none() {
            return true;
        }
        let is_idle = |operator: &&NodeId| {
            !self.operator_results.contains_key(operator)
                && self.orders.iter().all(|(busy, _)| busy != *operator)
        };
        let operators: Vec<NodeId> = self.world.nodes.operators().collect();
        self.operator = match operators.iter().find(is_idle) {
            Some(idle) => *idle,
            None if operators.len() == MOST_OPERATORS => return false,
            None => self.world.add_operator(),
        };
        true
    }

    /// Runs an admin command during start-up, and waits until it completes.
    pub fn operate(&mut self, command: NodeCommand, path: &Path) -> Result<(), Stop> {
        let command = AdminCommand { heading: None, command, refused: None, lists: None };
        let (awaited, deadline) = command.start(self, path)?;
        self.advance(deadline, path, &|run| awaited.has_result(run))?;
        awaited.finish(self, path)
    }

    /// Checks that an admin command has succeeded or, if `expected` is given, has failed with that Kafka error.
    pub(crate) fn expect_outcome(
        &mut self,
        outcome: Result<(), OperatorError>,
        expected: Option<&str>,
        path: &Path,
    ) -> Result<(), Stop> {
        let was_refused =
            |error: &str, message: &str| format!("the admin command was refused with {error}: {message}");
        let (what, instead) = match (outcome, expected) {
            (Ok(()), None) => return Ok(()),
            (Err(refused), None) => (was_refused(refused.name(self.era), &refused.message), Vec::new()),
            // A scenario may also name the closest `ErrorCode`.
            (Err(refused), Some(error))
                if [refused.newest_name(), refused.error.newest_name()].contains(&error) =>
            {
                self.heading(&format!(
                    "refused: {error_name}: {error_message}",
                    error_name = refused.name(self.era),
                    error_message = refused.message
                ));
                return Ok(());
            }
            (outcome, Some(error)) => {
                let instead = match outcome {
                    Err(refused) => was_refused(refused.newest_name(), &refused.message),
                    Ok(()) => "the admin command succeeded".to_owned(),
                };
                (format!("expected the admin command to be refused with {error}"), vec![instead])
            }
        };
        Err(Stop::Unmet(Unmet { what, instead, place: self.place(path) }))
    }

    /// Handles the result of an admin command. An operator's commands complete in the order in which they were started,
    /// so the result belongs to its oldest pending command.
    pub(crate) fn on_operator(&mut self, operator: NodeId, outcome: &Result<(), OperatorError>) {
        let oldest = self.orders.iter().position(|(own, _)| *own == operator);
        match oldest.and_then(|oldest| self.orders.remove(oldest)).map(|(_, order)| order) {
            Some(Order::Awaited) => _ = self.operator_results.insert(operator, outcome.clone()),
            Some(Order::Ignored) | None => {}
            Some(Order::Called(number)) => self.on_admin_result(number, outcome.clone()),
            Some(Order::Background { path, verb, refused, lists }) => {
                let why = match (outcome, refused) {
                    (Ok(()), None) => match lists.and_then(|listing| listing.difference(self)) {
                        Some(why) => why,
                        None => return,
                    },
                    (Err(is), Some(error)) if is.newest_name() == error => return,
                    (Ok(()), Some(error)) => {
                        format!("expected the admin command to be refused with {error}, but it succeeded")
                    }
                    (Err(refused), _) => format!(
                        "the admin command was refused with {error}: {message}",
                        error = refused.newest_name(),
                        message = refused.message
                    ),
                };
                self.miss(&path, verb, &why);
            }
        }
    }
}
