//! What a real cluster leaves open, and a recording therefore decides.
//!
//! A race is forced by what decides it in reality: messages of one node take longer, a step begins at another phase of
//! timers that run by themselves (session expiry, the leader's check for laggards), somebody looks sooner. No process is
//! told how to decide.

use super::facts::{self, About};
use super::file::{Recording, Step};
use super::operation::Operation;
use super::{race_quorum, race_transactions};
use kafka::time::Micros;
use std::fmt;

/// How one step's races are decided.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Race {
    /// The step begins so much later.
    pub later: Micros,
    /// The same in a cluster with controllers: heartbeats and news of commits are at another phase then.
    pub phase: Micros,
    /// Messages of this broker take longer while the step lasts.
    pub slow: Option<Slow>,
    /// When the recorder looked.
    pub looked: Looked,
    /// The client of an earlier step went on, with the metadata it had.
    pub same_client: bool,
    /// The periodic metadata refresh of that client is due when it sends.
    pub refresh_is_due: bool,
    /// How long a restarted process takes to start.
    pub startup: Micros,
    /// How operations of a step follow each other.
    pub pace: Pace,
    /// The order in which brokers start that are restarted together; all at once if empty.
    pub start_order: Vec<i32>,
    /// The order in which brokers are stopped in the end; all at once if empty.
    pub stop_order: Vec<i32>,
    /// What is left to chance is drawn anew: time-outs of the quorum, where the replicas of a new topic begin.
    pub draw: Option<(u64, Drawn)>,
}

/// How operations of a step follow each other.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(super) enum Pace {
    /// As recorders usually do it.
    #[default]
    Usual,
    /// After a fault, the next one comes as soon as the controllers know who is alive.
    Known,
    /// At once where they usually wait for each other, and the other way round.
    Other,
}

/// What is drawn anew.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Drawn {
    /// Who wins the elections of the quorum, if anybody did in the recording.
    Election(Option<i32>),
    /// Where the replicas of a new topic begin.
    Placement,
}

/// When the recorder looked at the cluster after a step.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(super) enum Looked {
    /// When whatever can happen by itself had had time to happen.
    #[default]
    Settled,
    /// As soon as nothing had changed for a second.
    Soon,
    /// A while after the last thing that the recorder saw.
    Later,
    /// When the controller had looked for partitions without a leader, which it does every so often.
    AfterScan,
    /// At once: nothing that the recorder watches had changed for a second already.
    AtOnce,
}

/// Whose messages take longer.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Slow {
    /// Between ZooKeeper and all brokers but this one.
    ZooKeeperBut(i32),
    /// Between ZooKeeper and this broker.
    ZooKeeper(i32),
    /// Between this broker and the others.
    Peers(i32),
    /// None, but every step of this broker takes longer.
    Cpu(i32),
    /// The answers to this broker's ControlledShutdown: a process that has been told to end lives on for a while.
    Leave(i32),
}

/// As much longer they take.
pub(super) const SLOWER: Micros = Micros::from_millis(150);
/// So many times as much a step of a busy broker takes.
pub(super) const BUSIER: u32 = 2000;
/// Phases of timers that are tried.
const PHASES: u64 = 8;
/// How far they are apart.
pub(super) const PHASE: Micros = Micros::from_millis(270);

impl Race {
    fn is_free(&self) -> bool {
        *self == Race::default()
    }
}

/// What was forced, in words; `None` if nothing.
impl Race {
    pub fn in_words(&self) -> Option<String> {
        (!self.is_free()).then(|| self.to_string())
    }
}

impl fmt::Display for Race {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = Vec::new();
        if self.later > Micros::ZERO {
            parts.push(format!("begun {} ms later", self.later.0 / 1000));
        }
        if self.phase > Micros::ZERO {
            let millis = self.phase.0 / 1000;
            parts.push(format!("heartbeats and news of commits are {millis} ms further when it begins"));
        }
        match self.slow {
            Some(Slow::ZooKeeperBut(broker)) => {
                parts.push(format!("ZooKeeper is far from all but broker-{broker}"));
            }
            Some(Slow::ZooKeeper(broker)) => parts.push(format!("ZooKeeper is far from broker-{broker}")),
            Some(Slow::Leave(broker)) => parts.push(format!("broker-{broker} takes its time to end")),
            Some(Slow::Cpu(broker)) => parts.push(format!("broker-{broker} is busy")),
            Some(Slow::Peers(broker)) => parts.push(format!("broker-{broker} is far from the others")),
            None => {}
        }
        match self.looked {
            Looked::Settled => {}
            Looked::Soon => parts.push("looked at as soon as it was quiet for a second".to_owned()),
            Looked::Later => parts.push("looked at a few seconds later".to_owned()),
            Looked::AfterScan => parts.push("looked at after the next scan for unclean elections".to_owned()),
            Looked::AtOnce => parts.push("looked at at once".to_owned()),
        }
        if self.same_client {
            parts.push("by the client of an earlier step".to_owned());
        }
        if self.refresh_is_due {
            parts.push("its periodic metadata refresh is due while a broker is paused".to_owned());
        }
        if self.startup > Micros::ZERO {
            parts.push(format!("the restarted process takes {} ms to start", self.startup.millis()));
        }
        match self.pace {
            Pace::Usual => {}
            Pace::Known => {
                parts.push("gone on with as soon as the controllers knew who was alive".to_owned())
            }
            Pace::Other => parts.push("another pace of operations".to_owned()),
        }
        match self.draw {
            None => {}
            Some((_, Drawn::Election(Some(winner)))) => {
                parts.push(format!("the quorum's elections end with controller {winner} as the leader"));
            }
            Some((_, Drawn::Election(None))) => {
                parts.push("the quorum's elections go another way".to_owned())
            }
            Some((_, Drawn::Placement)) => {
                parts.push("the replicas of a new topic begin at another broker".to_owned());
            }
        }
        for (done, order) in [("started", &self.start_order), ("stopped", &self.stop_order)] {
            if !order.is_empty() {
                let order: Vec<String> = order.iter().map(|id| format!("broker-{id}")).collect();
                parts.push(format!("{done} in the order {}", order.join(", ")));
            }
        }
        f.write_str(&parts.join("; "))
    }
}

/// The ways in which a step can go, the plain one first.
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
        // The recorder waited: until all was quiet, for what it saw at once, or for whatever else may come.
        let looked = [Looked::Settled, Looked::AtOnce, Looked::Later];
        return looked.map(|looked| Race { looked, ..plain.clone() }).to_vec();
    }
    let is_fault = operations().any(leaves_aftermath);
    if operations().any(|operation| matches!(operation, Operation::Produce { .. })) {
        all.push(Race { same_client: true, ..plain.clone() });
        // A producer sends its refresh on the connection that it has, and that may lead to the paused broker.
        let paused = step.then.as_ref().and_then(|then| then.facts.get(&About::Paused));
        if paused.is_some_and(|paused| *paused != facts::list([])) {
            all.push(Race { same_client: true, refresh_is_due: true, ..plain.clone() });
        }
    }
    if step.operations.len() > 1 {
        all.push(Race { pace: Pace::Other, ..plain.clone() });
    }
    if !is_fault {
        all.push(Race { looked: Looked::AtOnce, ..plain });
        return all;
    }
    let brokers = &recording.brokers;
    let leaving = operations().flat_map(|operation| match operation {
        Operation::Shutdown(brokers) => brokers.clone(),
        _ => Vec::new(),
    });
    all.extend(leaving.map(|broker| Race { slow: Some(Slow::Leave(broker)), ..plain.clone() }));
    // Who registers first, and so who is controller and in which order followers return.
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
    all.push(Race { looked: Looked::Soon, ..plain.clone() });
    let phases = || (1..PHASES).map(|phase| Micros(phase * PHASE.0));
    all.extend(phases().map(|later| Race { later, ..plain.clone() }));
    if step.operations.len() > 1 {
        all.extend(phases().map(|later| Race { later, pace: Pace::Other, ..plain.clone() }));
    }
    if operations().any(|operation| matches!(operation, Operation::Pause(_))) {
        // A paused broker lives on in ZooKeeper for as long as its last heartbeat says.
        let heartbeats = PHASES..recording.heartbeat.0 / PHASE.0;
        all.extend(heartbeats.map(|phase| Race { later: Micros(phase * PHASE.0), ..plain.clone() }));
    }
    all.extend(phases().map(|later| Race { later, looked: Looked::Soon, ..plain.clone() }));
    let both = slow().flat_map(|slow| phases().map(move |later| (slow, later)));
    all.extend(both.map(|(slow, later)| Race { slow: Some(slow), later, ..plain.clone() }));
    all
}

/// The controller that the recording shows after a step.
fn recorded_controller(step: &Step, brokers: &[i32]) -> Option<i32> {
    let shown = step.then.as_ref()?.facts.get(&About::Controller)?;
    shown.parse().ok().filter(|id| brokers.contains(id))
}

/// Whether more comes of an operation by itself.
pub(super) fn leaves_aftermath(operation: &Operation) -> bool {
    !matches!(
        operation,
        Operation::Produce { .. }
            | Operation::EpochEnds(..)
            | Operation::ReadAll(..)
            | Operation::CreateTopic { .. }
            | Operation::Transaction(_)
    )
}

/// The ways in which brokers can be stopped: one after another, in each order; all at once.
pub(super) fn of_the_end(running: &[i32]) -> Vec<Race> {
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
        let all = of_the_end(&[1, 2, 3]);
        assert_eq!(all.iter().filter(|race| race.stop_order.len() == 3).count(), 6);
        assert_eq!(all[0].in_words().as_deref(), Some("stopped in the order broker-1, broker-2, broker-3"));
        assert_eq!(Race::default().in_words(), None);
    }
}
