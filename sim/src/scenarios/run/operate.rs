//! Runs the admin commands of scenario steps. A step normally waits until the admin tool returns, as an operator at a
//! terminal would. A step that is nested in a `when` step cannot wait, because no virtual time may pass there. The
//! command of such a step runs in the background, and its result is checked when the command completes.

use super::{At, Runner, Stop, Unmet};
use crate::scenarios::source::Path;
use crate::scenarios::words::Span;
use kafka::command::{NodeCommand, OperatorError};
use kafka::time::Micros;

/// How long a step waits for an admin tool. Tools that talk to brokers time out after two minutes.
const OPERATOR_TIMEOUT: Micros = Micros(130_000_000);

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
}

/// The expected output of an admin command that lists transactions or reassignments.
#[derive(Clone, Debug)]
pub struct Listing {
    /// The expected output of the admin command, as text.
    wanted: String,
    /// A function that returns the transactions or reassignments that the admin command actually listed. The text has
    /// the same format as `wanted`.
    listed: fn(&Runner<'_>) -> String,
}

impl Listing {
    fn difference(&self, runner: &Runner<'_>) -> Option<String> {
        let (wanted, listed) = (&self.wanted, (self.listed)(runner));
        (*wanted != listed)
            .then(|| format!("expected the admin tool to list {wanted}, but it listed {listed}"))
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
        self.order(text, command, None, at)?;
        let listing = Listing { wanted, listed };
        if let Some(Order::Background { lists, .. }) = self.orders.back_mut().filter(|_| at.in_trigger) {
            *lists = Some(listing);
            return Ok(());
        }
        listing.difference(self).map_or(Ok(()), |what| Err(self.unmet(what, &[], at.step)))
    }

    /// Runs an admin command. The command must succeed or, if `refused` is given, fail with that error.
    pub fn order(
        &mut self,
        text: &str,
        command: NodeCommand,
        refused: Option<&str>,
        at: &At<'_>,
    ) -> Result<(), Stop> {
        self.heading(text);
        self.order_without_heading(command, refused, at)
    }

    /// Runs an admin command like [`Runner::order`], for a step that has already printed its heading.
    pub fn order_without_heading(
        &mut self,
        command: NodeCommand,
        refused: Option<&str>,
        at: &At<'_>,
    ) -> Result<(), Stop> {
        if at.in_trigger {
            let (path, refused) = (at.step.clone(), refused.map(str::to_owned));
            self.orders.push_back(Order::Background { path, verb: at.verb, refused, lists: None });
            self.world.submit(self.operator, command);
            return Ok(());
        }
        let outcome = self.run_operator_command(command, at.step)?;
        self.expect_outcome(outcome, refused, at.step)
    }

    /// Runs an admin command and waits until it completes.
    pub fn operate(&mut self, command: NodeCommand, path: &Path) -> Result<(), Stop> {
        let outcome = self.run_operator_command(command, path)?;
        self.expect_outcome(outcome, None, path)
    }

    /// Checks that an admin command has succeeded or, if `expected` is given, has failed with that Kafka error.
    pub(in crate::scenarios) fn expect_outcome(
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
            // A scenario may also name the closest `KafkaError`.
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

    fn run_operator_command(
        &mut self,
        command: NodeCommand,
        path: &Path,
    ) -> Result<Result<(), OperatorError>, Stop> {
        self.operator_result = None;
        self.orders.push_back(Order::Awaited);
        self.world.submit(self.operator, command);
        let until = self.world.now() + OPERATOR_TIMEOUT;
        self.advance(until, path, &|runner| runner.operator_result.is_some())?;
        if let Some(said) = self.operator_result.take() {
            return Ok(said);
        }
        let awaited = self.orders.iter_mut().filter(|order| matches!(order, Order::Awaited));
        awaited.for_each(|order| *order = Order::Ignored);
        let timeout = Span(OPERATOR_TIMEOUT);
        let what = format!("the admin command got no response within {timeout}");
        Err(Stop::Unmet(Unmet { what, instead: Vec::new(), place: self.place(path) }))
    }

    /// Handles the result of an admin command. Admin commands complete in the order in which they were started, so the
    /// result belongs to the oldest pending command.
    pub(in crate::scenarios) fn on_operator(&mut self, outcome: &Result<(), OperatorError>) {
        match self.orders.pop_front() {
            Some(Order::Awaited) | None => self.operator_result = Some(outcome.clone()),
            Some(Order::Ignored) => {}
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
