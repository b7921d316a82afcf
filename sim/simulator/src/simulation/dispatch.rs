//! Calls a process, whatever its kind.

use crate::base::nodes::{Process, ProcessInput};
use kafka::node::{Env, Node};
use kafka::time::Time;

impl Process {
    /// Passes one input to the process, whatever its kind.
    #[inline]
    pub(super) fn step(&mut self, input: ProcessInput, env: &mut Env<'_>) {
        match self {
            Process::ZooKeeper(zookeeper) => input.pass_to(zookeeper, env),
            Process::Broker(broker) => input.pass_to(&mut **broker, env),
            Process::Controller(server) => input.pass_to(&mut **server, env),
            Process::Producer(producer) => input.pass_to(&mut **producer, env),
            Process::Consumer(consumer) => input.pass_to(&mut **consumer, env),
            Process::Operator(operator) => input.pass_to(&mut **operator, env),
            Process::Custom(custom) => input.pass_to(&mut **custom, env),
        }
    }

    /// Returns the time at which the process's next timer expires, if it has a timer.
    #[inline]
    pub(crate) fn deadline(&self) -> Option<Time> {
        match self {
            Process::ZooKeeper(zookeeper) => zookeeper.deadline(),
            Process::Broker(broker) => broker.deadline(),
            Process::Controller(server) => server.deadline(),
            Process::Producer(producer) => producer.deadline(),
            Process::Consumer(consumer) => consumer.deadline(),
            Process::Operator(operator) => operator.deadline(),
            Process::Custom(custom) => custom.deadline(),
        }
    }
}
