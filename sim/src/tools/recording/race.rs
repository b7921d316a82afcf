//! The races that can occur in a real cluster. To match a recording of that cluster, the simulator tries each outcome
//! of a race.
//!
//! The simulator forces an outcome only by changing the timing. It never overrides the decisions of the simulated
//! processes. It can:
//!
//! - delay the messages of one node;
//! - shift the start of a step relative to periodic timers, such as the leader's check for lagging followers;
//! - read the cluster state sooner.

use super::facts::{self, About};
use super::file::{Recording, Step};
use super::operation::Operation;
use super::{race_quorum, race_transactions};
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
/// The number of different start delays to try for a step that was recorded on a real cluster. Starting the step later
/// shifts it relative to periodic timers such as heartbeats.
const PHASES: u64 = 8;
/// The difference in start time between consecutive attempts to replay a recorded step. The simulator tries several
/// start times to match the timing of the real cluster.
pub(super) const PHASE: Micros = Micros::from_millis(270);

impl Race {
    fn is_free(&self) -> bool {
        *self == Race::default()
    }
}

impl Race {
    /// Describes the timing changes, such as a slow network link, with which a recorded step is replayed. Returns
    /// `None` if the step is replayed with the default timing.
    pub fn in_words(&self) -> Option<String> {
        (!self.is_free()).then(|| self.to_string())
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

/// Returns the timings with which to simulate a step that was recorded on a real cluster. The default timing comes
/// first. The simulator tries them in order until it matches the real cluster.
pub(super) fn of_step(step: &Step, recording: &Recording) -> Vec<Race> {
    if recording.coordinators.is_some() {
        return race_transactions::of_step(step, recording);
    }
    if !recording.controllers.is_empty() {
        return race_quorum::of_step(step, recording);
    }
    let plain = Race::default();
    let mut all = vec![plain.clone()];
    let operations = || step.operations.iter().map(|done| &done.operation);
    if step.operations.is_empty() {
        // In a step without operations, the script that recorded the real cluster only waited, for an unknown time. Try
        // these in order:
        // 1. Wait until the cluster is stable.
        // 2. Do not wait.
        // 3. Wait for delayed effects such as session expiry.
        let read_time = [ReadTime::Stable, ReadTime::AtOnce, ReadTime::Later];
        return read_time.map(|read_time| Race { read_time, ..plain.clone() }).to_vec();
    }
    let is_fault = operations().any(has_delayed_effects);
    if operations().any(|operation| matches!(operation, Operation::Produce { .. })) {
        all.push(Race { same_client: true, ..plain.clone() });
        // If a broker is paused, also try a replay in which the reused producer refreshes its metadata before it sends.
        // That producer still has open connections, so its Metadata request may go to the paused broker.
        let paused = step.then.as_ref().and_then(|then| then.facts.get(&About::Paused));
        if paused.is_some_and(|paused| *paused != facts::list([])) {
            all.push(Race { same_client: true, refresh_is_due: true, ..plain.clone() });
        }
    }
    if step.operations.len() > 1 {
        all.push(Race { pace: Pace::Other, ..plain.clone() });
    }
    if !is_fault {
        all.push(Race { read_time: ReadTime::AtOnce, ..plain });
        return all;
    }
    let brokers = &recording.brokers;
    let leaving = operations().flat_map(|operation| match operation {
        Operation::Shutdown(brokers) => brokers.clone(),
        _ => Vec::new(),
    });
    all.extend(leaving.map(|broker| Race { slow: Some(Slow::Leave(broker)), ..plain.clone() }));
    // If the recorded step restarts several brokers together, try every order of starting them. The order decides which
    // broker becomes the controller, and in which order followers rejoin.
    let together = operations().filter_map(|operation| match operation {
        Operation::Restart { brokers, .. } if (2..=4).contains(&brokers.len()) => Some(brokers),
        _ => None,
    });
    for start_order in together.flat_map(|brokers| permutations(brokers)) {
        let in_turn = Race { start_order, ..plain.clone() };
        let late = in_turn.start_order.clone().into_iter().map(Slow::Peers);
        all.push(in_turn.clone());
        all.extend(late.map(|slow| Race { slow: Some(slow), ..in_turn.clone() }));
    }
    let slow = || {
        let but = recorded_controller(step, brokers).into_iter().map(Slow::ZooKeeperBut);
        let zookeeper = brokers.iter().map(|broker| Slow::ZooKeeper(*broker));
        let peers = brokers.iter().map(|broker| Slow::Peers(*broker));
        but.chain(zookeeper).chain(peers).chain(brokers.iter().map(|broker| Slow::Cpu(*broker)))
    };
    all.extend(slow().map(|slow| Race { slow: Some(slow), ..plain.clone() }));
    all.push(Race { read_time: ReadTime::Soon, ..plain.clone() });
    let phases = || (1..PHASES).map(|phase| Micros(phase * PHASE.0));
    all.extend(phases().map(|later| Race { later, ..plain.clone() }));
    if step.operations.len() > 1 {
        all.extend(phases().map(|later| Race { later, pace: Pace::Other, ..plain.clone() }));
    }
    if operations().any(|operation| matches!(operation, Operation::Pause(_))) {
        // The time at which a paused broker's ZooKeeper session expires depends on the broker's last heartbeat.
        // Therefore try pausing the broker at each point of the heartbeat interval.
        let heartbeats = PHASES..recording.heartbeat.0 / PHASE.0;
        all.extend(heartbeats.map(|phase| Race { later: Micros(phase * PHASE.0), ..plain.clone() }));
    }
    all.extend(phases().map(|later| Race { later, read_time: ReadTime::Soon, ..plain.clone() }));
    let both = slow().flat_map(|slow| phases().map(move |later| (slow, later)));
    all.extend(both.map(|(slow, later)| Race { slow: Some(slow), later, ..plain.clone() }));
    all
}

/// Returns the broker that was the controller of the real cluster after a step.
fn recorded_controller(step: &Step, brokers: &[i32]) -> Option<i32> {
    let shown = step.then.as_ref()?.facts.get(&About::Controller)?;
    shown.parse().ok().filter(|id| brokers.contains(id))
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

/// Returns the timings to try when replaying the final shutdown of all brokers: stopping them in each order, stopping
/// them all at once, and slowing down network links.
pub(super) fn of_final_shutdown(running: &[i32]) -> Vec<Race> {
    let orders = match running.len() {
        0..=4 => permutations(running),
        _ => vec![running.to_vec(), running.iter().rev().copied().collect()],
    };
    let mut all: Vec<Race> =
        orders.into_iter().map(|stop_order| Race { stop_order, ..Race::default() }).collect();
    all.push(Race::default());
    let slow = running.iter().flat_map(|broker| [Slow::ZooKeeper(*broker), Slow::Peers(*broker)]);
    all.extend(slow.map(|slow| Race { slow: Some(slow), ..Race::default() }));
    all
}

fn permutations(of: &[i32]) -> Vec<Vec<i32>> {
    if of.is_empty() {
        return vec![Vec::new()];
    }
    let mut all = Vec::new();
    for (index, first) in of.iter().enumerate() {
        let rest: Vec<i32> =
            of.iter().enumerate().filter(|(other, _)| *other != index).map(|(_, id)| *id).collect();
        all.extend(permutations(&rest).into_iter().map(|tail| [vec![*first], tail].concat()));
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn three_brokers_can_be_stopped_in_six_orders() {
        let all = of_final_shutdown(&[1, 2, 3]);
        assert_eq!(all.iter().filter(|race| race.stop_order.len() == 3).count(), 6);
        assert_eq!(
            all[0].in_words().as_deref(),
            Some("the brokers are stopped in this order: broker-1, broker-2, broker-3")
        );
        assert_eq!(Race::default().in_words(), None);
    }
}
