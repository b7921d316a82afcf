//! Decides when each random fault of one cluster begins.

use super::application::{Circumstances, Usage};
use super::generator::Generator;
use super::steps::allowing_no_effect;
use crate::harness::cluster::Cluster;
use crate::harness::history::Fault;
use kafka::time::Time;
use simulator::scenarios::run::live::TIME_FOR_MESSAGES;
use simulator::scenarios::step::Step;
use simulator::simulation::system::Transfer;

/// The distance between the numbers of the first faults of two series.
const SERIES: u32 = 1 << 16;

pub(crate) struct Injector<'a> {
    generator: &'a Generator,
    /// The number of the cluster's first fault.
    first: u32,
    /// The faults that have begun.
    pub injected: Vec<Fault>,
    pub usage: Usage,
    /// `None` before the first pause, and during a fault.
    pause: Option<Pause>,
}

/// The time before a fault.
#[derive(Copy, Clone)]
struct Pause {
    began: Time,
    ends: Time,
}

impl<'a> Injector<'a> {
    /// Each value of `series` gives other faults.
    pub fn new(generator: &'a Generator, series: u32) -> Injector<'a> {
        Injector {
            generator,
            first: series.wrapping_mul(SERIES),
            injected: Vec::new(),
            usage: Usage::default(),
            pause: None,
        }
    }

    pub fn on_transfer(&mut self, transfer: &Transfer, now: Time) {
        self.usage.servers.add(transfer, &self.generator.instances, now);
    }

    /// Returns when the next fault begins, if that is known.
    pub fn due(&self) -> Time {
        self.pause.map_or(Time::NEVER, |pause| pause.ends)
    }

    /// Returns the steps of the next fault if it is due. The previous fault must have ended. The pause before the first
    /// one counts from `allowed_since`.
    pub fn next_fault(
        &mut self,
        cluster: &dyn Cluster,
        allowed_since: Time,
        is_stalled: bool,
    ) -> Option<Vec<Step>> {
        let now = cluster.now();
        let number = self.first.wrapping_add(self.injected.len() as u32);
        let is_first = self.injected.is_empty();
        let pause = self.pause.get_or_insert_with(|| {
            let began = if is_first { allowed_since } else { now };
            // A later series begins at a random moment of its first pause, so that a short test gets faults too.
            let span = if is_first && self.first > 0 {
                self.generator.rest_of_pause_before(number)
            } else {
                self.generator.pause_before(number)
            };
            Pause { began, ends: began + span }
        });
        if now < pause.ends {
            return None;
        }
        let circumstances =
            Circumstances::of(&self.usage, cluster, &self.generator.instances, &self.generator.single);
        let Some(steps) = self.generator.steps(number, &circumstances, is_stalled).map(allowing_no_effect)
        else {
            pause.ends = now + self.generator.pause_before(number);
            return None;
        };
        // A file has no wait at the end of each fault, as a posted list has, so its pause must include that time.
        self.injected.push(Fault {
            at: now,
            pause: now.since(pause.began) + TIME_FOR_MESSAGES,
            steps: steps.clone(),
        });
        self.pause = None;
        Some(steps)
    }
}
