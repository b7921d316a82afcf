//! A sampling profiler for `trial run --timings`: a second thread periodically reads what the simulation is doing.
//!
//! A simulation cannot time itself, because real clocks are frozen inside madsim, the deterministic runtime in which it
//! runs. It only publishes what kind of work it is doing now, which costs one atomic store.

use crate::base::nodes::Process;
use kafka::messages::ApiKey;
use kafka::node::Input;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};

/// A profiling category for the simulator's own work, as opposed to the work of the simulated nodes.
#[derive(Copy, Clone)]
pub enum Category {
    World,
    Kernel,
    Checks,
    /// Recording the timeline and the metrics of the run.
    Story,
    Scenario,
    /// Determining the final state of every record, and running the checks at the end of the run.
    Audit,
}

const CATEGORIES: [&str; 6] = [
    "making and dropping the world",
    "queue, network and hash",
    "checks",
    "recording the story",
    "steps, workloads and conditions",
    "the audit at the end",
];
const NODES: [&str; 7] =
    ["ZooKeeper", "brokers", "controllers", "producers", "consumers", "the operator", "other nodes"];
/// The profiler's names for the inputs of a process that are neither requests nor responses.
///
/// Each kind of node has one counter for each of these names. After those come two counters for each Kafka API: one for
/// requests and one for responses.
const PLAIN: [&str; 5] = ["starts", "timers", "commands", "watches", "connections"];
const INPUTS: usize = PLAIN.len() + 2 * ApiKey::ALL.len();

/// The state of the sampling profiler. It holds what the simulation is doing now, such as handling a broker's Fetch
/// request. For each such kind of work, it also counts the profiler samples and the simulated events.
pub struct Probe {
    now: AtomicUsize,
    /// The profiler's counters. Those for the simulator's own work come first. Then each pair of node type and input
    /// type has one counter, for example Fetch requests at brokers.
    counts: Vec<Counts>,
}

#[derive(Default)]
struct Counts {
    events: AtomicU64,
    looks: AtomicU64,
}

/// One row of the profiler's report (`--timings`): a kind of work, such as a broker handling one type of request, with
/// its numbers of simulation events and profiler samples.
#[derive(Clone, Debug)]
pub struct Activity {
    /// The component that a row of the profiler's report measures: a kind of node, such as a broker, or the simulator
    /// itself.
    pub who: &'static str,
    /// The work that a row of the profiler's report measures: one of the simulator's own tasks, or the kind of input
    /// that a node handled, such as a Fetch request.
    pub what: String,
    /// The number of simulation events in which a node did this kind of work. Always zero for the simulator's own work,
    /// such as checking properties.
    pub events: u64,
    /// The number of profiler samples that were taken while the simulation was doing this kind of work.
    pub looks: u64,
}

impl Default for Probe {
    fn default() -> Probe {
        let counts = (0..CATEGORIES.len() + NODES.len() * INPUTS).map(|_| Counts::default()).collect();
        Probe { now: AtomicUsize::new(Category::World as usize), counts }
    }
}

impl Probe {
    pub(crate) fn turns_to(&self, category: Category) {
        self.now.store(category as usize, Relaxed);
    }

    #[cold]
    pub(crate) fn steps(&self, process: &Process, input: &Input) {
        let node = match process {
            Process::ZooKeeper(_) => 0,
            Process::Broker(_) => 1,
            Process::Controller(_) => 2,
            Process::Producer(_) => 3,
            Process::Consumer(_) => 4,
            Process::Operator(_) => 5,
            Process::Admin(_) | Process::Custom(_) => 6,
        };
        let request_of = |api: ApiKey| PLAIN.len() + 2 * api as usize;
        let input = match input {
            Input::Start => 0,
            Input::Wake => 1,
            Input::Command(_) => 2,
            Input::Pushed { .. } => 3,
            Input::Request { request, .. } => request_of(request.api()),
            Input::Answer { answer: Ok(response), .. } => {
                request_of(response.api().expect("a delivered response belongs to an API")) + 1
            }
            Input::Channel { .. } | Input::PeerGone { .. } | Input::Answer { answer: Err(_), .. } => 4,
        };
        let place = CATEGORIES.len() + node * INPUTS + input;
        self.counts[place].events.fetch_add(1, Relaxed);
        self.now.store(place, Relaxed);
    }

    /// Takes one profiler sample: increments the sample count for the kind of work that the simulation is doing now,
    /// such as handling a Fetch request.
    pub fn look(&self) {
        self.counts[self.now.load(Relaxed)].looks.fetch_add(1, Relaxed);
    }

    /// Returns the rows of the profiler's report (`--timings`): one for each kind of work that has at least one
    /// simulation event or profiler sample.
    pub fn activities(&self) -> Vec<Activity> {
        let messages = ApiKey::ALL
            .iter()
            .flat_map(|api| ["requests", "answers"].map(|way| format!("{} {way}", api.name())));
        let inputs = PLAIN.into_iter().map(str::to_owned).chain(messages);
        let of_nodes = NODES.into_iter().flat_map(|who| inputs.clone().map(move |what| (who, what)));
        let names = CATEGORIES.into_iter().map(|what| ("Trial", what.to_owned())).chain(of_nodes);
        let all = names.zip(&self.counts).map(|((who, what), Counts { events, looks })| Activity {
            who,
            what,
            events: events.load(Relaxed),
            looks: looks.load(Relaxed),
        });
        all.filter(|activity| activity.events + activity.looks > 0).collect()
    }
}
