//! The deterministic part of `trial serve`: a cluster that receives frames and steps from outside.
//!
//! A [`Setup`] and a sequence of [`Input`]s, each at its virtual time, determine a session and its hash. An [`Outside`]
//! provides the inputs and decides how fast virtual time passes. The server does that with sockets and the wall clock.
//!
//! An input is applied only when no event is due at or before the current time. The session therefore does not depend
//! on the sizes of the steps in which time has passed.

pub(crate) mod failure;
pub(crate) mod file;
mod front;
#[cfg(test)]
mod fuzz_tests;
mod heartbeats;
pub(crate) mod journal;
pub(crate) mod lift;
mod logins;
pub(crate) mod record;
pub(crate) mod replay;
pub(crate) mod service;
pub(crate) mod shrink;
pub(crate) mod state;
pub(crate) mod story;
pub(crate) mod verdict;
pub(crate) mod why;

pub(crate) use logins::{Login, Protocol};
pub(crate) use simulator::scenarios::run::live::{Inspection, ListError};
pub(crate) use verdict::{FailOn, RecordId};

use bytes::Bytes;
use kafka::era::Era;
use kafka::ids::{BrokerId, ConnectionId};
use kafka::messages::api_error::ApiError;
use kafka::messages::sasl_authenticate::Progress;
use kafka::messages::{Request, Response};
use kafka::time::{Micros, Time};
use kafka::wire::Address;
use simulator::scenarios::given::Given;
use simulator::scenarios::parse::parse;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::run::RunResult;
use simulator::scenarios::run::live::run_live;
use simulator::scenarios::source::Source;
use simulator::scenarios::step::Step;
use simulator::scenarios::validate::{ValidScenario, validate_served};
use simulator::simulation::World;
use simulator::simulation::instances::{InstanceId, Order};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Everything that determines a session besides its inputs.
#[derive(Clone, Debug)]
pub(crate) struct Setup {
    /// The scenario with the cluster and its first steps.
    pub scenario: Arc<Source>,
    pub era: Era,
    /// The settings that override those of the scenario.
    pub set: Vec<Given>,
    pub seed: u64,
    /// The date at which the cluster is up, in milliseconds since 1970.
    pub start_millis: i64,
    /// The address that each broker advertises.
    pub addresses: BTreeMap<BrokerId, Address>,
    pub record_id: Option<RecordId>,
    /// The number of resets before this cluster. It selects the cluster's producer ids and other identifiers.
    pub resets: u32,
    /// The findings about the application that fail the verdict in addition to losses.
    pub fail_on: BTreeSet<FailOn>,
    /// The users that have a password. If there is one, real clients must log in.
    pub users: BTreeSet<Arc<str>>,
    pub has_tls: bool,
}

/// Something that reaches a session from outside.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Input {
    /// A request frame without its size. The first frame opens the connection. No frame may follow an
    /// [`Input::Closed`] or an [`Output::Close`] of its connection.
    Frame {
        connection: u64,
        broker: BrokerId,
        frame: Bytes,
    },
    /// A SASL token. It counts as a frame, and its response is an [`Output::Login`].
    Login {
        connection: u64,
        broker: BrokerId,
        login: Login,
    },
    /// The client of a connection whose first frame is about to arrive has a certificate for this user.
    Certified {
        connection: u64,
        user: Arc<str>,
    },
    /// The client has closed a connection.
    Closed {
        connection: u64,
    },
    /// A list of scenario steps. Its outcome is an [`Output::StepsDone`] with the same id.
    Steps {
        id: u64,
        json: String,
    },
    /// What an application reports about its records. Its outcome is an [`Output::Reported`].
    Report {
        json: String,
    },
    /// Whether the process has reached its memory limit.
    MemoryFull(bool),
    /// The server has fallen behind the wall clock by this time, and virtual time does not catch up.
    Slipped(Micros),
    Service(service::ServiceEvent),
}

/// Something that a session reports to its server.
#[derive(Clone, Debug)]
pub(crate) enum Output {
    /// The response to the oldest unanswered frame of a connection, in pieces. It has no pieces for `acks=0`.
    Response { connection: u64, pieces: Vec<Bytes> },
    /// The broker's answer to the oldest unanswered frame of a connection, which is an [`Input::Login`].
    Login { connection: u64, outcome: Result<Progress, ApiError> },
    /// The server must close a connection. `refusal` says why its frame was refused, and is `None` after a fault.
    Close { connection: u64, refusal: Option<String> },
    /// Whether a broker's port accepts connections from now on.
    Listening { broker: BrokerId, accepts: bool },
    /// A `skip` step has begun. Virtual time must pass at once until `until`.
    Skipping { until: Time },
    /// A list of steps has ended, with warnings if it succeeded.
    StepsDone { id: u64, outcome: Result<Vec<String>, ListError> },
    /// An application's report was accepted, or was invalid.
    Reported(Result<(), String>),
    /// The server must start or signal an instance of the user's service.
    Order(InstanceId, Order),
    /// Something that the user must know, such as that a client uses the wrong protocol.
    Warning(String),
    /// The session is no longer recorded, as this warning says.
    RecordingStopped(String),
}

/// Something that happens inside a session.
#[derive(Copy, Clone)]
pub(crate) enum Observed<'a> {
    /// The cluster has handled an event.
    Event,
    /// A real client sends a request.
    Request { connection: ConnectionId, client_id: &'a Arc<str>, request: &'a Request },
    /// A real client receives the response to the oldest unanswered request of a connection.
    Response { connection: ConnectionId, response: &'a Response },
    /// A real client has a new connection. An earlier one may have had the same id.
    Opened(ConnectionId),
    /// A step is about to be executed. Steps that only wait, and the steps inside `when`, are left out.
    Step(&'a Step),
    /// A step inside `when` is about to be executed.
    Triggered(&'a Step),
    /// A `skip` step begins.
    Skip { until: Time },
}

/// The next action of a session, as [`Outside::next`] chooses it.
pub(crate) enum Next {
    /// Handle the events up to this time.
    RunTo(Time),
    /// Apply this input at the current time.
    Input(Input),
    /// Call [`Outside::inspect`] with the current state of the run.
    Inspect,
    End,
}

/// The source of a session's inputs, and the receiver of its outputs.
pub(crate) trait Outside {
    /// Called when all events up to `now` are handled. The next event is at `due`. `now` can be later than the last
    /// [`Next::RunTo`], because start-up lets time pass by itself.
    fn next(&mut self, now: Time, due: Time) -> Next;
    fn output(&mut self, output: Output);
    /// Reads the current state of the session without changing it. Called in response to [`Next::Inspect`].
    fn inspect(&mut self, ready: &ValidScenario, run: &Inspection<'_, '_>);
    /// The callback for each event, request and step of the session. It cannot change the session.
    fn observe(&mut self, _: &World, _: Observed<'_>) {}
}

/// The scenario of a session, and the result that the session would have if it ended now.
pub(crate) struct Snapshot {
    pub ready: ValidScenario,
    pub result: RunResult,
}

impl Snapshot {
    pub fn of(ready: &ValidScenario, run: &Inspection<'_, '_>) -> Snapshot {
        Snapshot { ready: ready.clone(), result: run.result() }
    }
}

impl Setup {
    pub fn protocol(&self) -> Protocol {
        Protocol { has_sasl: !self.users.is_empty(), has_tls: self.has_tls }
    }

    /// Validates the scenario with the release and the settings of the session.
    pub fn validate(&self) -> Result<ValidScenario, Problem> {
        validate_served(parse(Arc::clone(&self.scenario))?, Some(&self.era), &self.set)
    }
}

/// Runs a session until `outside` ends it. `prepare` is called on the cluster before it starts, and must not change
/// its hash.
///
/// # Errors
/// If the scenario is invalid, or its cluster does not start.
pub(crate) fn run(
    setup: &Setup,
    prepare: &dyn Fn(&mut World),
    outside: &mut dyn Outside,
) -> Result<Snapshot, Problem> {
    let ready = setup.validate()?;
    let era = ready.asked.as_ref().expect("the session has a release");
    let prepare = |world: &mut World| {
        setup.record_id.iter().for_each(|record_id| world.set_record_id(record_id.clone()));
        world.set_resets(setup.resets);
        world.change_accounts(|accounts| accounts.users = Arc::new(setup.users.clone()));
        world.checks.set_fail_on(setup.fail_on.clone());
        prepare(world);
    };
    let mut front = front::Front::new(setup, &ready, outside);
    let result = run_live((&ready, era, setup.seed), setup.start_millis, &prepare, &mut front)?;
    Ok(Snapshot { ready, result })
}
