//! Holds back the lines about timer tasks that move between buckets, until their time has come.
//!
//! A simulated broker does not wake up when a bucket expires. It reports all the buckets of a timer task when it adds
//! the task, and each move to a lower wheel is printed when the run reaches the time of that move. The moves of a task
//! end when the task is cancelled or the broker's process ends, but not while the process is paused.

use super::entry::Line;
use super::fact::Fact;
use super::repeats::Kind;
use crate::base::facts::LifeEvent;
use kafka::ids::NodeId;
use kafka::note::{BrokerNote, Note};
use kafka::time::{Micros, Time};

/// Identifies a timer task on one broker: its id, and the sender if it belongs to a Fetch request.
pub(super) type Task = (u32, Option<NodeId>);

/// The output line for a timer task's move to a lower timing wheel.
#[derive(Clone, Debug)]
pub(super) struct Move {
    pub task: Task,
    pub line: Line,
    pub kind: Option<Kind>,
}

/// The future moves of timer tasks to lower timing wheels, earliest first.
#[derive(Clone, Default, Debug)]
pub(super) struct PendingMoves(Vec<Move>);

impl PendingMoves {
    pub fn insert(&mut self, new: Move) {
        self.0.insert(self.0.partition_point(|known| known.line.at <= new.line.at), new);
    }

    /// Removes and returns the earliest move of a timer task to a lower timing wheel, if the move happens by `now`.
    #[inline]
    pub fn pop_due(&mut self, now: Time) -> Option<Move> {
        self.0.first().is_some_and(|first| first.line.at <= now).then(|| self.0.remove(0))
    }

    /// Discards the future timing wheel moves of a timer task that `node` has cancelled, or of all the tasks of `node`
    /// if its process has ended.
    #[inline]
    pub fn discard_after(&mut self, node: NodeId, fact: &Fact<'_>) {
        match fact {
            Fact::Note(Note::Broker(BrokerNote::TimerTaskCancelled { task, fetcher, .. })) => {
                self.0.retain(|known| (known.line.node, known.task) != (node, (*task, *fetcher)));
            }
            Fact::Life(LifeEvent::Ended | LifeEvent::LostPower, _) => {
                self.0.retain(|known| known.line.node != node)
            }
            _ => {}
        }
    }
}

/// If an event reports a new timer task, returns the task's moves to lower timing wheels. Each entry has the task's id,
/// the time until the move, and the event to print for the move.
pub(super) fn moves_of(fact: &Fact<'_>) -> Vec<(Task, Micros, Note)> {
    let Fact::Note(Note::Broker(BrokerNote::TimerTaskAdded { task, partitions, timeout, buckets, fetcher })) =
        fact
    else {
        return Vec::new();
    };
    let to_move = |pair: &[(u32, u32, Micros)]| {
        let ((_, _, after), (wheel, index, expires_after)) = (pair[0], pair[1]);
        let moved = BrokerNote::TimerTaskMoved {
            partitions: partitions.clone(),
            remaining: Micros(timeout.0 - after.0),
            bucket: (wheel, index, Micros(expires_after.0 - after.0)),
            fetcher: *fetcher,
        };
        ((*task, *fetcher), after, Note::Broker(moved))
    };
    buckets.windows(2).map(to_move).collect()
}
