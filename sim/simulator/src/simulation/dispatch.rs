//! Calls a process, whatever its kind.

use crate::base::nodes::Process;
use kafka::node::{Env, Input, Node};
use kafka::time::Time;

impl Process {
    /// Passes one input to the process, whatever its kind.
    #[inline]
    pub(super) fn step(&mut self, input: Input, env: &mut Env<'_>) {
        match self {
            Process::ZooKeeper(zookeeper) => zookeeper.step(input, env),
            Process::Broker(broker) => broker.step(input, env),
            Process::Controller(server) => server.step(input, env),
            Process::Producer(producer) => producer.step(input, env),
            Process::Consumer(consumer) => consumer.step(input, env),
            Process::Operator(operator) => operator.step(input, env),
            Process::Admin(admin) => admin.step(input, env),
            Process::Custom(custom) => custom.step(input, env),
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
            Process::Admin(admin) => admin.deadline(),
            Process::Custom(custom) => custom.deadline(),
        }
    }
}
