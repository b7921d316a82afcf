//! Collects the [`Observations`] of a service during a session. A replay collects the same.

use super::system_observer::SystemObserver;
use super::tail::Tail;
use crate::harness::cluster::SystemEvent;
use crate::harness::history::baseline::{Baseline, add_part};
use crate::harness::history::conduct::Trouble;
use crate::harness::history::{Log, Observations};
use crate::harness::plan::ServicePlan;
use kafka::ids::Topic;
use kafka::messages::{Request, Response};
use kafka::time::{Micros, Time};
use simulator::base::programs::instance::InstanceId;
use simulator::base::programs::system::Hit;
use simulator::observers::checkers::external::ApplicationReport;
use simulator::simulation::World;
use std::collections::BTreeSet;
use std::sync::Arc;

pub(super) struct ServiceObserver {
    /// A history shares this for as long as it is needed.
    pub observed: Arc<Observations>,
    tail: Tail,
    system: SystemObserver,
    reported: BTreeSet<Box<str>>,
}

/// Returns the topics whose records are observed.
pub(super) fn topics_of(service: &ServicePlan) -> BTreeSet<Topic> {
    service.inputs().into_iter().chain(service.outputs()).collect()
}

impl ServiceObserver {
    pub fn new(service: &ServicePlan) -> ServiceObserver {
        let logs = service.observed().into_iter().map(|dataset| (dataset, Log::default())).collect();
        ServiceObserver {
            observed: Arc::new(Observations { logs, ..Observations::default() }),
            tail: Tail::new(service.clone()),
            system: SystemObserver::default(),
            reported: BTreeSet::new(),
        }
    }

    fn observed(&mut self) -> &mut Observations {
        Arc::make_mut(&mut self.observed)
    }

    /// Takes the changes of the logs. Call this after each event, while the consumers' positions are still those of
    /// the moment of the change.
    pub fn read_logs(&mut self, world: &mut World) {
        while let Some((at, partition, change)) = world.next_log_change() {
            self.tail.on_change(at, partition, change, &mut Arc::make_mut(&mut self.observed).logs, world);
        }
    }

    pub fn on_request(&mut self, instance: InstanceId, request: &Request) {
        let work = self.observed().conduct.work.entry(instance).or_default();
        match request {
            // The workers of Kafka Connect form a group that has no offsets.
            Request::JoinGroup(join) => work.is_member |= &*join.protocol_type == "consumer",
            Request::ConsumerGroupHeartbeat(_) => work.is_member = true,
            Request::OffsetCommit(_) | Request::TxnOffsetCommit(_) => work.has_committed = true,
            Request::Produce(_) => work.has_produced = true,
            _ => {}
        }
    }

    pub fn on_response(&mut self, instance: InstanceId, response: &Response, now: Time) {
        let has_records = match response {
            Response::Fetch(fetch) => fetch.partitions.iter().any(|one| !one.records.is_empty()),
            Response::ShareFetch(fetch) => {
                fetch.fetched.values().flatten().any(|one| !one.acquired.is_empty())
            }
            _ => false,
        };
        if has_records {
            let work = self.observed().conduct.work.entry(instance).or_default();
            let first = work.received.map_or(now, |(first, _)| first);
            work.received = Some((first, now));
        }
    }

    pub fn on_trouble(&mut self, instance: InstanceId, trouble: Trouble, now: Time) {
        self.observed().conduct.add_trouble(instance, trouble, now);
    }

    /// Notes a report that the checkers have accepted.
    pub fn on_report(&mut self, json: &str) {
        let report = ApplicationReport::parse(json).expect("the checkers have read the report");
        for id in report.processed.into_iter().flatten() {
            if self.reported.insert(id.clone()) {
                self.observed().reported.push(id);
            }
        }
    }

    pub fn on_baseline(&mut self, expectation: String, part: Baseline) {
        add_part(&mut self.observed().baselines, expectation, part);
    }

    /// `hit` is the fault that a transfer has got.
    pub fn on_system_event(&mut self, event: SystemEvent, hit: Option<Hit>, now: Time) {
        self.system.on_event(event, hit, now, Arc::make_mut(&mut self.observed));
    }

    pub fn on_shortened_feed(&mut self, span: Option<Micros>) {
        self.observed().shortened_feed = span;
    }

    pub fn on_memory_full(&mut self) {
        self.observed().was_memory_full = true;
    }
}
