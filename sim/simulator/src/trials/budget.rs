//! The fault budget: a limit on how many machines may lose data in a plan, so that Kafka's durability guarantee still
//! applies.
//!
//! Kafka guarantees that a record acknowledged by the whole ISR survives the failure of fewer than
//! `min.insync.replicas` machines. Killing and restarting a process does not count as such a failure. Losing the page
//! cache or damaging the disk does. The machine then counts as failed for the whole run, because the scenario generator
//! cannot know when it will have caught up.
//!
//! A run therefore damages fewer machines than the smallest `min.insync.replicas`, unless its profile allows more. If
//! more machines are damaged, lost records are reported as an allowed loss caused by power loss.

use super::shape::Shape;
use crate::language::grammar::step::{Fault as DiskFault, Step};
use crate::language::grammar::words::Role;
use kafka::collections::SortedSet;
use std::collections::BTreeSet;

/// Tracks how many more machines may lose their page cache or have their disk damaged in a run.
#[derive(Clone, Debug)]
pub struct Budget {
    most: usize,
    spent: SortedSet<u32>,
    /// The KRaft controllers that lose their disks.
    replaced: BTreeSet<String>,
}

impl Budget {
    /// Creates the limit on how many machines may lose data through faults in one run: `min.insync.replicas` minus one.
    /// If `beyond` is true, the limit is the number of brokers instead, which exceeds Kafka's durability guarantee.
    pub(crate) fn of(shape: &Shape, beyond: bool) -> Budget {
        let most = if beyond { shape.brokers } else { shape.min_isr - 1 };
        Budget { most: most as usize, spent: SortedSet::new(), replaced: BTreeSet::new() }
    }

    /// Returns whether a fault may make this broker lose unflushed data. Only a limited number of brokers may do so in
    /// one run. If the result is true, the broker counts towards that limit.
    pub fn may_damage(&mut self, broker: u32) -> bool {
        if self.spent.contains(&broker) {
            return true;
        }
        let may = self.spent.len() < self.most;
        if may {
            self.spent.insert(broker);
        }
        may
    }

    /// Like [`Budget::may_damage`], for the disk of a KRaft controller. A majority of the `voters` must keep theirs.
    pub(crate) fn may_replace_disk(&mut self, controller: &str, voters: usize) -> bool {
        let may = self.replaced.iter().filter(|other| *other != controller).count() < (voters - 1) / 2;
        if may {
            self.replaced.insert(controller.to_owned());
        }
        may
    }

    /// Counts the machines that a run damages. A controller that only loses power counts as if it lost its disk.
    #[cfg(feature = "cli")]
    pub(super) fn spend(&mut self, damaged: &BTreeSet<String>, shape: &Shape, controllers: &[String]) {
        for id in (0..shape.brokers).filter(|id| damaged.contains(&super::shape::broker(*id))) {
            self.may_damage(id);
        }
        self.replaced.extend(controllers.iter().filter(|name| damaged.contains(*name)).cloned());
    }
}

/// Returns the names of the machines that lose their page cache or have their disk damaged in these steps.
pub fn damaged<'a>(steps: impl IntoIterator<Item = &'a Step>) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for step in steps {
        let role = match step {
            Step::PowerOff(off) => &off.node,
            Step::Disk(disk) => match disk.fault {
                DiskFault::Rot(_) | DiskFault::Lose(_) | DiskFault::Wipe => &disk.at,
                _ => continue,
            },
            Step::When(when) => {
                names.extend(damaged(&when.steps));
                continue;
            }
            _ => continue,
        };
        match role {
            Role::Node(name) => names.insert(name.clone()),
            cluster_role => names.insert(format!("the node that is {cluster_role}")),
        };
    }
    names
}
