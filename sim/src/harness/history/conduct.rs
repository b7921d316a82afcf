//! What the instances of a service have done on their connections, and what has gone wrong there.

use kafka::error::ErrorCode;
use kafka::time::{Micros, Time};
use simulator::base::programs::instance::InstanceId;
use std::collections::BTreeMap;

/// The longest pause within one series of equal troubles.
const LONGEST_PAUSE: Micros = Micros(1_000_000);

#[derive(Clone, Default)]
pub(crate) struct Conduct {
    /// The instances that have sent a request.
    pub work: BTreeMap<InstanceId, Work>,
    /// The series of troubles, in the order in which they have begun.
    pub troubles: Vec<Series>,
    /// The number of responses with an error.
    pub errors: u64,
    /// The index of the latest series of each instance and trouble.
    latest: BTreeMap<(InstanceId, Trouble), usize>,
}

/// What all processes of one instance have done.
#[derive(Clone, Default, Debug)]
pub(crate) struct Work {
    /// Whether the instance has tried to join a group of consumers that commits offsets.
    pub is_member: bool,
    /// When it has received records for the first and for the last time.
    pub received: Option<(Time, Time)>,
    pub has_produced: bool,
    /// Whether it has tried to commit an offset.
    pub has_committed: bool,
}

/// Something that has kept a request of an instance from succeeding.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Trouble {
    /// A response with an error, for the API with this name.
    Error { api: &'static str, error: ErrorCode },
    /// The cluster or the network has closed a connection.
    Disconnected,
    /// A request that a broker answers at once has taken long.
    SlowResponse,
    /// The instance has given up on a request, or has exited, while the cluster could not serve it.
    Outage,
}

/// Equal troubles of one instance that have followed each other closely.
#[derive(Clone, Debug)]
pub(crate) struct Series {
    pub instance: InstanceId,
    pub trouble: Trouble,
    pub began: Time,
    pub ended: Time,
    pub count: u64,
}

impl Conduct {
    pub fn add_trouble(&mut self, instance: InstanceId, trouble: Trouble, now: Time) {
        self.errors += u64::from(matches!(trouble, Trouble::Error { .. }));
        if let Some(index) = self.latest.get(&(instance, trouble))
            && now <= self.troubles[*index].ended + LONGEST_PAUSE
        {
            let series = &mut self.troubles[*index];
            series.ended = now;
            series.count += 1;
            return;
        }
        self.latest.insert((instance, trouble), self.troubles.len());
        self.troubles.push(Series { instance, trouble, began: now, ended: now, count: 1 });
    }
}
