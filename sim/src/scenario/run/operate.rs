//! What operators do: a tool runs until it is answered, as at a terminal. In a trigger no time passes: there he is told to do it
//! by the way, and his answer is looked at when it comes.

use super::{At, Runner, Stop, Unmet};
use crate::scenario::source::Path;
use crate::scenario::words::Span;
use kafka::command::{Command, OperatorError};
use kafka::time::Micros;

/// How long an operator waits for a tool; one that speaks to brokers gives up after two minutes.
const OPERATORS_PATIENCE: Micros = Micros(130_000_000);

/// What an operator was told to do and has not done yet.
#[derive(Clone, Debug)]
pub enum Order {
    /// Somebody waits for his answer.
    Awaited,
    /// Nobody waits, but it has to be as the step at this place says.
    ByTheWay {
        /// The step.
        path: Path,
        /// Its verb.
        verb: &'static str,
        /// Kafka's error with which he must be refused.
        refused: Option<String>,
        /// What he must be shown, if he lists something.
        lists: Option<Listing>,
    },
    /// Nobody wants to know any more.
    GivenUp,
}

/// What a tool has to list.
#[derive(Clone, Debug)]
pub struct Listing {
    /// That, in words.
    wanted: String,
    /// What it has listed last, likewise.
    listed: fn(&Runner<'_>) -> String,
}

impl Listing {
    fn difference(&self, runner: &Runner<'_>) -> Option<String> {
        let (wanted, is) = (&self.wanted, (self.listed)(runner));
        (is != *wanted).then(|| format!("the tool was to list {wanted}, and listed {is}"))
    }
}

impl Runner<'_> {
    /// An operator has a tool list something, which has to be `wanted`.
    pub fn order_list(
        &mut self,
        (text, command): (&str, Command),
        wanted: String,
        listed: fn(&Runner<'_>) -> String,
        at: &At<'_>,
    ) -> Result<(), Stop> {
        self.order(text, command, None, at)?;
        let listing = Listing { wanted, listed };
        if let Some(Order::ByTheWay { lists, .. }) = self.orders.back_mut().filter(|_| at.in_trigger) {
            *lists = Some(listing);
            return Ok(());
        }
        listing.difference(self).map_or(Ok(()), |what| Err(self.unmet(what, &[], at.step)))
    }

    /// An operator uses a tool, which has to do it, or to refuse it with this error.
    pub fn order(
        &mut self,
        text: &str,
        command: Command,
        refused: Option<&str>,
        at: &At<'_>,
    ) -> Result<(), Stop> {
        self.heading(text);
        if at.in_trigger {
            let (path, refused) = (at.step.clone(), refused.map(str::to_owned));
            self.orders.push_back(Order::ByTheWay { path, verb: at.verb, refused, lists: None });
            self.world.command(self.operator, command);
            return Ok(());
        }
        match refused {
            Some(error) => self.operate_in_vain(command, error, at.step),
            None => self.operate(command, at.step),
        }
    }

    /// Gives the operator a command and waits for its end.
    pub fn operate(&mut self, command: Command, path: &Path) -> Result<(), Stop> {
        match self.operator_is_told(command, path)? {
            Ok(()) => Ok(()),
            Err(refused) => {
                let error = refused.name(self.era);
                let what = format!("the operator's command was refused: {error}: {}", refused.message);
                Err(Stop::Unmet(Unmet { what, instead: Vec::new(), place: self.place(path) }))
            }
        }
    }

    /// Gives the operator a command that must be refused with this error.
    fn operate_in_vain(&mut self, command: Command, error: &str, path: &Path) -> Result<(), Stop> {
        let said = self.operator_is_told(command, path)?;
        let instead = match said {
            Err(refused) if refused.newest_name() == error => {
                self.heading(&format!("refused: {}: {}", refused.name(self.era), refused.message));
                return Ok(());
            }
            Err(refused) => format!("refused with {}: {}", refused.newest_name(), refused.message),
            Ok(()) => "it was done".to_owned(),
        };
        let what = format!("the operator's command was to be refused with {error}");
        Err(Stop::Unmet(Unmet { what, instead: vec![instead], place: self.place(path) }))
    }

    fn operator_is_told(&mut self, command: Command, path: &Path) -> Result<Result<(), OperatorError>, Stop> {
        self.operator_said = None;
        self.orders.push_back(Order::Awaited);
        self.world.command(self.operator, command);
        let until = self.world.now() + OPERATORS_PATIENCE;
        self.advance(until, path, &|runner| runner.operator_said.is_some())?;
        if let Some(said) = self.operator_said.take() {
            return Ok(said);
        }
        let awaited = self.orders.iter_mut().filter(|order| matches!(order, Order::Awaited));
        awaited.for_each(|order| *order = Order::GivenUp);
        let what = format!("the operator's command was not answered within {}", Span(OPERATORS_PATIENCE));
        Err(Stop::Unmet(Unmet { what, instead: Vec::new(), place: self.place(path) }))
    }

    /// An operator is answered. One after the other, as he was told.
    pub(in crate::scenario) fn on_operator(&mut self, outcome: &Result<(), OperatorError>) {
        match self.orders.pop_front() {
            Some(Order::Awaited) | None => self.operator_said = Some(outcome.clone()),
            Some(Order::GivenUp) => {}
            Some(Order::ByTheWay { path, verb, refused, lists }) => {
                let why = match (outcome, refused) {
                    (Ok(()), None) => match lists.and_then(|listing| listing.difference(self)) {
                        Some(why) => why,
                        None => return,
                    },
                    (Err(is), Some(error)) if is.newest_name() == error => return,
                    (Ok(()), Some(error)) => format!("it was to be refused with {error}, and was done"),
                    (Err(is), _) => format!("refused with {}: {}", is.newest_name(), is.message),
                };
                self.miss(&path, verb, &why);
            }
        }
    }
}
