//! `--chaos`: gives a session one random fault after another, as lists of steps. Before the session ends, it ends all
//! faults and lets the cluster recover.

mod faults;

pub(crate) use faults::{Faults, profile};

use crate::base::nodes::Status;
use crate::scenarios::observe::ClusterView;
use crate::serve::session::{Input, ListError, Next};
use crate::simulation::World;
use kafka::ids::{BrokerId, TopicPartition};
use kafka::time::Time;
use serde_json::{Value, json};

/// After the last fault, the cluster has at most this many waits of [`PERIOD`] to recover.
const MOST_PERIODS: u32 = 24;
const PERIOD: &str = "5s";

/// The random faults of one session.
pub(super) struct Chaos<'a> {
    faults: &'a Faults,
    /// The number of faults that have begun.
    pub injected: u32,
    /// When the next fault begins. `None` from the start of a fault until [`Chaos::next_fault`] schedules the next one.
    due: Option<Time>,
    /// The id of the list of steps that executes the current fault.
    fault: Option<u64>,
    /// The id of the list of steps that waits for the current fault to end, or for the cluster to recover.
    recovery: Option<u64>,
    /// How many waits of [`PERIOD`] the cluster has had for its recovery so far.
    periods: u32,
    /// Whether the cluster had recovered at the last [`Chaos::inspect`]. `None` if it must be inspected again.
    found: Option<Found>,
}

enum Found {
    Recovered,
    /// The cluster has not recovered. These steps start or resume the nodes that are not running.
    Impaired(Vec<Value>),
}

/// The state of a session that is about to end.
pub(super) enum Ending {
    /// The session cannot end yet, and must first perform this action.
    Continue(Next),
    Recovered,
    /// The cluster has not recovered in time. This is the warning for the user.
    TimedOut(String),
}

impl<'a> Chaos<'a> {
    pub fn new(faults: &'a Faults) -> Chaos<'a> {
        Chaos { faults, injected: 0, due: None, fault: None, recovery: None, periods: 0, found: None }
    }

    /// Returns when the next fault begins, if that is known.
    pub fn due(&self) -> Time {
        self.due.unwrap_or(Time::NEVER)
    }

    /// Returns the next fault if it is due. `last_list` is the id of the session's last list of steps.
    pub fn next_fault(&mut self, now: Time, last_list: &mut u64) -> Option<Input> {
        if self.fault.is_some() {
            return None;
        }
        if now < *self.due.get_or_insert_with(|| now + self.faults.pause_before(self.injected)) {
            return None;
        }
        let input = list(self.faults.steps(self.injected), last_list);
        (self.injected, self.due, self.fault) = (self.injected + 1, None, Some(*last_list));
        Some(input)
    }

    /// Returns whether `--chaos` created the list of steps `id`, for a fault or for the recovery.
    pub fn owns(&self, id: u64) -> bool {
        [self.fault, self.recovery].contains(&Some(id))
    }

    /// Handles the end of a list of steps that `--chaos` created. Returns a warning if the list has failed.
    pub fn on_list_done(&mut self, id: u64, outcome: Result<Vec<String>, ListError>) -> Option<String> {
        self.recovery.take_if(|own| *own == id);
        let was_fault = self.fault.take_if(|own| *own == id).is_some();
        let reason = match outcome.err()? {
            ListError::Invalid(problem) => problem.to_string(),
            ListError::Failed(unmet) => unmet.to_string(),
        };
        let what = if was_fault { format!("fault {}", self.injected) } else { "the recovery".to_owned() };
        Some(format!("{what} of `--chaos` was not completed: {reason}"))
    }

    /// Returns the next action that lets the cluster recover before the session ends, or the result of the recovery.
    /// `due` is the time of the next event.
    pub fn end(&mut self, due: Time, last_list: &mut u64) -> Ending {
        if self.recovery.is_some() {
            return Ending::Continue(Next::RunTo(due));
        }
        let mut steps = Vec::new();
        if self.fault.is_none() {
            let restarts = match self.found.take() {
                None => return Ending::Continue(Next::Inspect),
                Some(Found::Recovered) if self.periods > 0 => return Ending::Recovered,
                Some(Found::Impaired(_)) if self.periods == MOST_PERIODS => {
                    return Ending::TimedOut(format!(
                        "the cluster has not recovered from its faults after {MOST_PERIODS} × {PERIOD}: a broker is \
                         not running, or a partition lacks a leader or an in-sync replica"
                    ));
                }
                Some(Found::Recovered) => Vec::new(),
                Some(Found::Impaired(restarts)) => restarts,
            };
            if self.periods == 0 {
                let servers: Vec<&str> = self.faults.servers().collect();
                let all = [&servers[..], &["clients"]].concat();
                steps.push(json!({ "say": "The server ends all faults, and waits until the cluster has recovered." }));
                steps
                    .extend([json!({ "release": "all" }), json!({ "heal": { "from": servers, "to": all } })]);
            }
            steps.extend(restarts);
            self.periods += 1;
        }
        steps.push(json!({ "skip": PERIOD }));
        let input = list(steps, last_list);
        self.recovery = Some(*last_list);
        Ending::Continue(Next::Input(input))
    }

    /// Checks whether the cluster has recovered. Call this after [`Chaos::end`] has returned [`Next::Inspect`].
    pub fn inspect(&mut self, world: &World) {
        let (nodes, observed) = (&world.nodes, ClusterView(world));
        let start = |name: &str| match nodes.find(name).map(|node| nodes.slot(node).status) {
            Some(Status::Down) => self.faults.restart(name),
            Some(Status::Paused) => vec![json!({ "resume": name })],
            _ => Vec::new(),
        };
        let restarts: Vec<Value> = self.faults.servers().flat_map(start).collect();
        let is_complete = |partition: &TopicPartition| {
            let is_in_sync = |broker: &BrokerId| {
                let replica = nodes.broker_node(*broker).and_then(|node| observed.replica(node, *partition));
                replica.is_some()
                    && observed.state(*partition).is_some_and(|(state, _)| state.isr.contains(broker))
            };
            observed.leader(*partition).is_some() && observed.assigned(*partition).iter().all(is_in_sync)
        };
        let has_recovered = restarts.is_empty()
            && nodes.active_controller().is_some()
            && nodes.brokers().all(|(_, broker)| broker.is_serving())
            && nodes.control_plane().partitions().iter().all(is_complete);
        self.found = Some(if has_recovered { Found::Recovered } else { Found::Impaired(restarts) });
    }
}

/// Returns `steps` as an input with the next list id. Each fault is allowed to have no effect, because faults are
/// chosen without regard to what clients do.
fn list(mut steps: Vec<Value>, last_list: &mut u64) -> Input {
    let is_fault = |step: &&mut Value| ["run_for", "skip", "say"].iter().all(|verb| step.get(verb).is_none());
    steps.iter_mut().filter(is_fault).for_each(|step| step["allow_no_effect"] = true.into());
    *last_list += 1;
    Input::Steps { id: *last_list, json: Value::from(steps).to_string() }
}
