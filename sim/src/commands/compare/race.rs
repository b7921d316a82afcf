//! The races that can occur in a real cluster. To match a recording of that cluster, the simulator tries each outcome
//! of a race.
//!
//! The simulator forces an outcome only by changing the timing. It never overrides the decisions of the simulated
//! processes. It can:
//!
//! - delay the messages of one node;
//! - shift the start of a step relative to periodic timers, such as the leader's check for lagging followers;
//! - read the cluster state sooner.

use super::operation::Operation;
use kafka::time::Micros;
use std::fmt;

/// The timing of one attempt to replay a step that was recorded on a real cluster. For example, an attempt may start
/// the step later or slow down a network link.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Race {
    /// How long the simulator waits before it starts a step that was recorded on a real cluster.
    pub later: Micros,
    /// A delay before a recorded step is replayed. It changes when the step happens relative to periodic timers such as
    /// heartbeats. Used only for recordings of KRaft clusters and recordings of transactions.
    pub phase: Micros,
    /// The broker or the network links that the simulator slows down while it replays a step of a real cluster's
    /// recording.
    pub slow: Option<Slow>,
    /// How long the simulator waits after a step before it reads the simulated cluster's state. This is a guess at when
    /// the real cluster's state was read.
    pub read_time: ReadTime,
    /// Whether the simulator reuses the producer of an earlier step, with its cached metadata, instead of starting a
    /// new producer.
    pub same_client: bool,
    /// Whether an existing producer refreshes its metadata before it sends the records of a recorded step. In the real
    /// cluster, the producer's periodic refresh may have happened at any time since its previous send.
    pub refresh_is_due: bool,
    /// How long a simulated process takes to start when a restart from a real cluster's recording is replayed.
    pub startup: Micros,
    /// Whether the simulator waits between the operations of one step, such as killing a broker and restarting it.
    pub pace: Pace,
    /// The start order of brokers that are restarted together. If empty, they all start at the same time.
    pub start_order: Vec<i32>,
    /// The order in which the simulator stops the brokers when it replays the final shutdown of a recorded real
    /// cluster. If the list is empty, all brokers stop at the same time.
    pub stop_order: Vec<i32>,
    /// A new random seed for replaying the step, and the outcome that the seed should change: the winner of a KRaft
    /// quorum election, or the replica placement of a new topic. Seeds are tried until the outcome matches the real
    /// cluster.
    pub draw: Option<(u64, RandomChoice)>,
}

/// Whether the simulator waits between the operations of a step that was recorded on a real cluster. For example, it
/// may wait between killing a broker and restarting it.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(super) enum Pace {
    /// The simulator waits between operations only where the scripts that record real clusters usually wait.
    #[default]
    Usual,
    /// After a fault, such as killing a broker, the simulator waits for the KRaft controller to react. The next
    /// operation starts once the unfenced brokers are exactly the running brokers.
    Known,
    /// The simulator waits for a stable cluster after operations such as killing or pausing a broker. In a ZooKeeper
    /// cluster, it also skips the waits of [`Pace::Usual`].
    Other,
}

/// A random outcome in a recording of a real cluster, such as the winner of a KRaft quorum election. The simulator
/// tries different seeds until it reproduces that outcome.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum RandomChoice {
    /// The winner of a KRaft quorum election, which depends on random timeouts. The value is the id of the controller
    /// that won in the real cluster, or `None` if no winner was recorded.
    Election(Option<i32>),
    /// When Kafka places the replicas of a new topic, it chooses at random the broker at which the placement starts.
    Placement,
}

/// How long the simulator waits after a step before it compares its state with a recording of a real cluster. Each
/// value is a guess at when the real cluster's state was read.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(super) enum ReadTime {
    /// The simulator reads the cluster's state after all delayed effects of the step, such as session expiry.
    #[default]
    Stable,
    /// The simulator reads the cluster's state as soon as it has been unchanged for a second. It does not wait for
    /// delayed effects such as session expiry.
    Soon,
    /// The simulator waits a few extra seconds before it reads the cluster's state.
    Later,
    /// The simulator reads the cluster's state after the KRaft controller's next periodic check for leaderless
    /// partitions.
    AfterScan,
    /// The simulator reads the cluster's state immediately after the step. The script that recorded the real cluster
    /// did so if the state had already been unchanged for a second.
    AtOnce,
}

/// The broker or network links that the simulator slows down to match the timing of a real cluster.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Slow {
    /// The simulator adds network latency between ZooKeeper and every broker except the broker with the given id.
    ZooKeeperBut(i32),
    /// The simulator adds network latency between ZooKeeper and the broker with the given id.
    ZooKeeper(i32),
    /// The simulator adds network latency between the broker with the given id and the other brokers.
    Peers(i32),
    /// The simulator slows down the CPU of the broker with the given id.
    Cpu(i32),
    /// The simulator delays the ControlledShutdown responses to the broker with the given id, so that the broker takes
    /// longer to shut down.
    Leave(i32),
}

/// The latency that the simulator adds to a network link to reproduce the timing of a recorded real cluster.
pub(super) const SLOWER: Micros = Micros::from_millis(150);
/// The factor by which the CPU of a slowed broker is slower.
pub(super) const BUSIER: u32 = 2000;
/// The difference in start time between consecutive attempts to replay a recorded step. The simulator tries several
/// start times to match the timing of the real cluster.
pub(super) const PHASE: Micros = Micros::from_millis(270);

impl Race {
    /// Describes the timing changes, such as a slow network link, with which a recorded step is replayed. Returns
    /// `None` if the step is replayed with the default timing.
    pub fn in_words(&self) -> Option<String> {
        (*self != Race::default()).then(|| self.to_string())
    }
}

impl fmt::Display for Race {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = Vec::new();
        if self.later > Micros::ZERO {
            let millis = self.later.0 / 1000;
            parts.push(format!("the simulator waits {millis} ms before it runs the recorded step"));
        }
        if self.phase > Micros::ZERO {
            let millis = self.phase.0 / 1000;
            parts.push(format!(
                "the simulator starts the recorded step {millis} ms later relative to periodic heartbeats"
            ));
        }
        match self.slow {
            Some(Slow::ZooKeeperBut(broker)) => {
                parts.push(format!(
                    "the network links from ZooKeeper to all brokers except broker-{broker} are slow"
                ));
            }
            Some(Slow::ZooKeeper(broker)) => {
                parts.push(format!("the network link between ZooKeeper and broker-{broker} is slow"))
            }
            Some(Slow::Leave(broker)) => parts.push(format!("broker-{broker} shuts down slowly")),
            Some(Slow::Cpu(broker)) => parts.push(format!("broker-{broker} has a slow CPU")),
            Some(Slow::Peers(broker)) => parts
                .push(format!("the network links between broker-{broker} and the other brokers are slow")),
            None => {}
        }
        match self.read_time {
            ReadTime::Stable => {}
            ReadTime::Soon => parts
                .push("the simulator reads the cluster state once it is stable for one second".to_owned()),
            ReadTime::Later => parts
                .push("the simulator waits a few extra seconds before it reads the cluster state".to_owned()),
            ReadTime::AfterScan => parts.push(
                "the simulator waits for the KRaft controller's next periodic check for partitions \
                    without a leader, and then reads the cluster state"
                    .to_owned(),
            ),
            ReadTime::AtOnce => {
                parts.push("the simulator reads the cluster state right after the recorded step".to_owned())
            }
        }
        if self.same_client {
            parts.push("the producer from an earlier step is reused, with its cached metadata".to_owned());
        }
        if self.refresh_is_due {
            parts.push("the producer refreshes its metadata while a broker process is paused".to_owned());
        }
        if self.startup > Micros::ZERO {
            parts.push(format!("the restarted process takes {} ms to start", self.startup.millis()));
        }
        match self.pace {
            Pace::Usual => {}
            Pace::Known => parts.push(
                "after a fault, the simulator waits until the KRaft controllers know which brokers are running"
                    .to_owned(),
            ),
            Pace::Other => parts.push(
                "the simulator changes how long it waits between the operations of the recorded step".to_owned(),
            ),
        }
        match self.draw {
            None => {}
            Some((_, RandomChoice::Election(Some(winner)))) => {
                parts.push(format!("controller {winner} wins the KRaft quorum election"));
            }
            Some((_, RandomChoice::Election(None))) => {
                parts.push("the KRaft quorum elections are repeated with a different random seed".to_owned())
            }
            Some((_, RandomChoice::Placement)) => {
                parts.push("the new topic's replicas are placed starting from a different broker".to_owned());
            }
        }
        for (started_or_stopped, order) in [("started", &self.start_order), ("stopped", &self.stop_order)] {
            if !order.is_empty() {
                let order: Vec<String> = order.iter().map(|id| format!("broker-{id}")).collect();
                let broker_names = order.join(", ");
                parts.push(format!("the brokers are {started_or_stopped} in this order: {broker_names}"));
            }
        }
        f.write_str(&parts.join("; "))
    }
}

/// Returns whether an operation from a real cluster's recording has delayed effects. For example, the session of a
/// killed broker expires only later.
pub(super) fn has_delayed_effects(operation: &Operation) -> bool {
    !matches!(
        operation,
        Operation::Produce { .. }
            | Operation::EpochEnds(..)
            | Operation::ReadAll(..)
            | Operation::CreateTopic { .. }
            | Operation::Transaction(_)
    )
}
