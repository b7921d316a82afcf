//! The world outside the cluster: the clock, the connections of real programs, and their processes.
//!
//! A [`super::server::Server`] decides what a session does, and reaches all of these only through a [`Host`].

use super::control::{Answer, Call};
use super::session::service::ServiceEvent;
use bytes::Bytes;
use kafka::ids::BrokerId;
use kafka::time::{Micros, Time};
use simulator::scenarios::problem::Problem;
use simulator::simulation::instances::{Ending, Exit, InstanceId, Order};
use std::process::ExitStatus;
use std::sync::Arc;
use tokio::sync::oneshot;

/// Something that a program or the user has done.
pub(super) enum Message {
    /// A client has connected, to the port of an instance if it has one.
    Opened {
        connection: u64,
        broker: BrokerId,
        instance: Option<InstanceId>,
    },
    /// The TLS client of a connection has shown a certificate for this user.
    Certified {
        connection: u64,
        user: Arc<str>,
    },
    Frame {
        connection: u64,
        frame: Bytes,
    },
    /// A connection has ended, with the reason if the host refused what the client sent.
    Closed {
        connection: u64,
        refusal: Option<String>,
    },
    Control(Call, oneshot::Sender<Answer>),
    /// The process of an instance has exited without [`Order::Kill`]. Its child processes are killed.
    Exited(InstanceId, Exit),
    /// An instance has printed a line or is late.
    #[allow(dead_code, reason = "only virtual time reports this")]
    Noticed(ServiceEvent),
    /// The command of `trial serve`, which is not an instance, has ended or could not be started.
    CommandEnded(Result<ExitStatus, Problem>),
    /// The session must end, because of a signal or because its result is no longer needed.
    Stop,
}

impl Message {
    /// Returns whether the message is about a connection to a broker or the process that has it.
    pub fn is_of_client(&self) -> bool {
        matches!(
            self,
            Message::Opened { .. }
                | Message::Certified { .. }
                | Message::Frame { .. }
                | Message::Closed { .. }
                | Message::Exited(..)
        )
    }
}

/// A difference between the programs' clock and the cluster's that a session must be told about.
pub(super) enum Lag {
    /// The cluster has fallen behind by this time, and does not catch up.
    Slipped(Micros),
    /// The cluster's date is behind by this many milliseconds.
    Date(i64),
}

pub(super) trait Host {
    /// Prepares for a new cluster: closes all connections, and opens all ports. Returns the date at which the cluster
    /// is up, in milliseconds since 1970.
    fn begin(&mut self) -> i64;

    /// Returns `bootstrap.servers` for clients that are not instances, and the URL of the control API.
    fn addresses(&self) -> (&str, &str);

    /// Starts the foreground command of `trial serve`, if there is one and it has not been started.
    fn start_foreground(&mut self) {}

    /// Aligns the programs' clock with a cluster whose time is `now` and whose next event is at `due`.
    fn align(&mut self, now: Time, due: Time) -> Option<Lag>;

    /// Lets the programs run until there is a message, at most until `due`. Returns the time that they have reached.
    fn wait(&mut self, now: Time, due: Time) -> (Time, Option<Message>);

    /// Returns a message if there is one, without letting time pass.
    fn poll(&mut self) -> Option<Message>;

    /// Sends a response, which has no pieces for `acks=0`.
    fn respond(&mut self, connection: u64, pieces: Vec<Bytes>);

    fn close(&mut self, connection: u64);

    /// Lifts the limits of a connection that has not logged in: one small frame at a time.
    fn set_logged_in(&mut self, connection: u64);

    /// Sets whether a broker's ports accept connections.
    fn set_listening(&mut self, broker: BrokerId, accepts: bool);

    /// Starts or signals an instance. [`Order::Start`] does nothing if the instance is running.
    ///
    /// # Errors
    /// If the command cannot be started.
    fn execute(&mut self, instance: InstanceId, order: Order) -> Result<(), Problem>;

    /// Returns the port that an instance which was started uses for each broker.
    fn ports_of(&self, instance: InstanceId) -> Vec<u16>;

    /// Returns the memory that this process uses, in bytes, if a measurement is due or `is_urgent`. Above `threshold`,
    /// unused memory is released first.
    fn memory(&mut self, threshold: u64, is_urgent: bool) -> Option<u64>;

    /// Returns whether the programs run in virtual time, so that they must not notice how long anything takes here.
    fn is_virtual(&self) -> bool {
        false
    }

    /// Returns why a test is given up, if it is. With `has_steps`, it may be waiting for its list of steps.
    fn endless(&self, _has_steps: bool) -> Option<Ending> {
        None
    }
}
