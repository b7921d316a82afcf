//! Decides when the stores of a system are read, and its check is run. A run ends only just after that.

use crate::harness::plan::ServicePlan;
use crate::harness::run_history::{Ending, Observations};
use crate::harness::system::Probe;
use kafka::time::{Micros, Time};

/// The shortest time between two rounds. Each costs processes, so they become rarer while nothing changes.
const INTERVAL: Micros = Micros(5_000_000);

/// The same during a warm-up, which ends as soon as a store has its first ids.
const EARLY_INTERVAL: Micros = Micros(1_000_000);

/// How long after its end a round still shows the state of the system.
const FRESH: Micros = Micros(600_000);

#[derive(Default)]
pub(super) struct Probing {
    /// The round that is running.
    running: Option<Probe>,
    /// The last round, and when it has ended.
    last: Option<(Probe, Time)>,
}

impl Probing {
    /// Notes that no round is running any more.
    pub fn on_idle(&mut self, now: Time) {
        if let Some(probe) = self.running.take() {
            self.last = Some((probe, now));
        }
    }

    /// Returns when the last round has ended.
    pub fn ended_at(&self) -> Option<Time> {
        self.last.map(|(_, ended)| ended)
    }

    /// Returns the round that is due while the services catch up. They have shown no progress for the time `quiet`.
    pub fn periodic(
        &mut self,
        service: &ServicePlan,
        observed: &Observations,
        quiet: Micros,
        now: Time,
    ) -> Option<Probe> {
        let last = self.last.filter(|(probe, _)| *probe != Probe::Early);
        let is_due = last.is_none_or(|(_, ended)| now >= ended + INTERVAL.max(Micros(quiet.0 / 2)));
        // A check that has failed may pass when the services have done more.
        let probe =
            if matches!(observed.system.check, Some(Err(_))) { Probe::StoresAndCheck } else { Probe::Stores };
        self.begin(probe, service, is_due)
    }

    /// Returns the round that is due in a warm-up that began at `began`.
    pub fn early(&mut self, service: &ServicePlan, began: Time, now: Time) -> Option<Probe> {
        let since = self.last.map_or(began, |(_, ended)| ended);
        let mut datasets = service.expectations.iter().flat_map(|expectation| expectation.datasets());
        let is_due = now >= since + EARLY_INTERVAL.max(Micros(now.since(began).0 / 4));
        self.begin(Probe::Early, service, is_due && datasets.any(|dataset| service.is_printed(dataset)))
    }

    /// Returns the round that must precede an ending, unless it has just run.
    pub fn before(&mut self, ending: &Ending, service: &ServicePlan, now: Time) -> Option<Probe> {
        let probe = match ending {
            Ending::Done | Ending::OutOfTime { .. } if service.has_check() => Probe::StoresAndCheck,
            Ending::Done | Ending::OutOfTime { .. } | Ending::Stuck { .. } | Ending::KeptCrashing { .. } => {
                Probe::Stores
            }
            _ => return None,
        };
        let is_fresh = self.last.is_some_and(|(last, ended)| {
            (last == probe || last == Probe::StoresAndCheck) && now <= ended + FRESH
        });
        self.begin(probe, service, !is_fresh)
    }

    fn begin(&mut self, probe: Probe, service: &ServicePlan, is_due: bool) -> Option<Probe> {
        self.running = (is_due && (service.has_stores() || probe == Probe::StoresAndCheck)).then_some(probe);
        self.running
    }
}
