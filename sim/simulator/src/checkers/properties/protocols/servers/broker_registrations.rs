//! `broker-registrations`: a KRaft controller registers, unfences, fences and releases a broker as KIP-631 says.

use super::step::{Received, ServerStep};
use crate::checkers::findings::{Breach, Part, Property, PropertyIndex, breach};
use crate::checkers::properties::protocols::report::Report;
use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::{BrokerId, Offset};
use kafka::messages::Request;
use kafka::messages::broker_heartbeat::BrokerHeartbeatRequest;
use kafka::messages::broker_registration::BrokerRegistrationRequest;
use kafka::metadata::image::MetadataImage;
use kafka::quorum::QuorumController;
use kafka::time::{Micros, Time};

pub(crate) const INFO: Property = Property {
    name: "broker-registrations",
    claim: "a KRaft controller registers a new incarnation of a broker only after the session of the previous \
         one has ended, and as fenced. After an unclean shutdown, that broker is no eligible leader replica. \
         The controller unfences a broker only after it has read its registration, and fences one that sends \
         no heartbeats, but no other unless that broker or a step asks for it. It lets a leader shut down only after \
         all active brokers know its successors. A session is measured from a heartbeat that the active controller \
         has itself received, or else from its activation",
    broken: "a controller trusts a broker that it must not trust",
    source: "KIP-631, KIP-966",
    scope: "Controllers before 3.9 are not checked.",
    ..Property::protocol(PropertyIndex::broker_registrations, Part::Controlling)
};

/// How often in `broker.session.timeout.ms` a controller looks for expired sessions.
const CHECKS_PER_SESSION: u64 = 8;

/// A check fences only one broker. The controller checks again after this time.
const NEXT_FENCING: Micros = Micros::from_millis(10);

/// The heartbeats that a controller has received since it became active.
#[derive(Clone, Default)]
pub(super) struct Heartbeats {
    latest: SortedMap<BrokerId, Heartbeat>,
    /// For each broker in a controlled shutdown, the offset of the records that have moved its leaderships.
    shutdowns: SortedMap<BrokerId, Offset>,
    session_timeout: Option<Micros>,
    /// The time of the latest request of each broker, or else the time at which it was first seen unfenced.
    renewed_at: SortedMap<BrokerId, Time>,
    /// The time at which the controller has last fenced a broker.
    fenced_at: Time,
    /// The fenced brokers on which the controller may have spent a check since their latest heartbeat.
    fenced_again: SortedSet<BrokerId>,
}

#[derive(Clone)]
struct Heartbeat {
    at: Time,
    metadata_offset: Offset,
    /// Whether the broker has asked neither to be fenced nor to shut down.
    wants_to_stay: bool,
}

impl Heartbeats {
    /// Called before `on_step` if the step has changed the metadata.
    pub fn on_change(
        &mut self,
        step: &ServerStep<'_>,
        before: &MetadataImage,
        controller: &QuorumController,
        report: &mut Report<'_>,
    ) {
        for (broker, _) in controller.applied().brokers.iter().filter(|(_, registration)| registration.fenced)
        {
            if before.brokers.get(broker).is_none_or(|registration| registration.fenced) {
                continue;
            }
            self.fenced_at = step.now;
            let is_requested =
                matches!(step.received, Received::Command) || step.sending_broker() == Some(*broker);
            if let Some(heartbeat) = self.latest.get(broker).filter(|heartbeat| heartbeat.wants_to_stay)
                && self.has_session(*broker, step.now)
                && !is_requested
            {
                let silence = step.now.since(heartbeat.at).millis();
                let deed = breach!({ broker: *broker },
                    "fences broker {broker}, which has been silent for only {silence} ms");
                report.add(&INFO, deed);
            }
        }
        let breach = match step.request() {
            Some(Request::BrokerRegistration(request)) => {
                self.on_registration(request, before, controller.applied(), step.now)
            }
            Some(Request::BrokerHeartbeat(request)) => {
                self.on_heartbeat(request, before, controller, step.now)
            }
            _ => None,
        };
        if let Some(breach) = breach {
            report.add(&INFO, breach);
        }
    }

    /// Remembers a heartbeat, and checks the sessions of the other brokers.
    pub fn on_step(&mut self, step: &ServerStep<'_>, controller: &QuorumController, report: &mut Report<'_>) {
        let now = step.now;
        let brokers = &controller.applied().brokers;
        // The registration of another process does not renew the session of the registered one.
        if let Some(Request::BrokerRegistration(request)) = step.request()
            && brokers.get(&request.broker).is_none_or(|known| known.incarnation == request.incarnation)
        {
            self.renewed_at.remove(&request.broker);
        }
        if let Some(Request::BrokerHeartbeat(request)) = step.request()
            && brokers.get(&request.broker).is_some_and(|registration| registration.epoch == request.epoch)
        {
            let wants_to_stay = !request.want_fence && !request.want_shut_down;
            self.latest.insert(
                request.broker,
                Heartbeat { at: now, metadata_offset: request.metadata_offset, wants_to_stay },
            );
            self.fenced_again.remove(&request.broker);
            self.renewed_at.remove(&request.broker);
        }
        let Some((.., timeout)) = controller.session_deadlines().next() else { return };
        self.session_timeout = Some(timeout);
        for (broker, _) in brokers.iter().filter(|(_, registration)| !registration.fenced) {
            let renewed_at = *self.renewed_at.entry(*broker).or_insert(now);
            let checked_by = (renewed_at + timeout).max(self.fenced_at)
                + Micros(timeout.0 / CHECKS_PER_SESSION)
                + NEXT_FENCING;
            // A paused or slow controller may handle requests before its overdue timers.
            if !matches!(step.received, Received::Wake) || now <= checked_by {
                continue;
            }
            // A check may choose a silent broker that is already fenced, which changes no metadata.
            if brokers
                .iter()
                .any(|(other, registration)| registration.fenced && self.fenced_again.insert(*other))
            {
                self.fenced_at = now;
            } else {
                let silence = now.since(renewed_at).millis();
                let deed = breach!({ broker: *broker },
                    "has not fenced broker {broker}, which has sent no heartbeat for {silence} ms");
                report.add(&INFO, deed);
            }
        }
    }

    fn has_session(&self, broker: BrokerId, now: Time) -> bool {
        let latest = self.latest.get(&broker).zip(self.session_timeout);
        latest.is_some_and(|(heartbeat, timeout)| now.since(heartbeat.at) < timeout)
    }

    fn on_registration(
        &mut self,
        request: &BrokerRegistrationRequest,
        before: &MetadataImage,
        after: &MetadataImage,
        now: Time,
    ) -> Option<Breach> {
        let broker = request.broker;
        let old = before.brokers.get(&broker);
        let new = after
            .brokers
            .get(&broker)
            .filter(|new| old.is_none_or(|old| old.incarnation != new.incarnation))?;
        self.shutdowns.remove(&broker);
        let has_session = self.has_session(broker, now);
        self.latest.remove(&broker);
        let was_clean = old.is_some_and(|old| request.previous_epoch == Some(old.epoch));
        let how = if has_session && old.is_some_and(|old| !old.fenced) {
            "while the previous one has a session"
        } else if !new.fenced {
            "without fencing it"
        } else if old.is_some_and(|old| new.epoch <= old.epoch) {
            "without a higher broker epoch"
        } else if !was_clean && after.partitions().any(|(.., state)| state.elr.contains(&broker)) {
            "after an unclean shutdown, and keeps it as an eligible leader replica"
        } else {
            return None;
        };
        Some(breach!({ broker }, "registers a new incarnation of broker {broker} {how}"))
    }

    fn on_heartbeat(
        &mut self,
        request: &BrokerHeartbeatRequest,
        before: &MetadataImage,
        controller: &QuorumController,
        now: Time,
    ) -> Option<Breach> {
        let broker = request.broker;
        let old = before.brokers.get(&broker)?;
        let new = controller.applied().brokers.get(&broker)?;
        if new.in_controlled_shutdown && !old.in_controlled_shutdown {
            self.shutdowns.insert(broker, controller.applied_to());
        }
        // A broker epoch is an offset in the batch that has the registration.
        if old.fenced && !new.fenced && request.metadata_offset < Offset(new.epoch.0) {
            return Some(breach!(
                { broker },
                "unfences broker {broker}, which has not read its own registration"
            ));
        }
        // The same step may have fenced the broker because its session has expired.
        let is_released = request.want_shut_down && !request.want_fence && self.has_session(broker, now);
        if old.fenced || !new.fenced || !is_released {
            return None;
        }
        if before.partitions().any(|(.., state)| state.leader == broker) {
            return Some(breach!(
                { broker },
                "lets broker {broker} shut down before its leaderships have moved"
            ));
        }
        let moved_at = self.shutdowns.remove(&broker)?;
        let mut active = self.latest.iter().filter(|(other, _)| before.is_active(**other));
        let (other, _) = active.find(|(_, heartbeat)| heartbeat.metadata_offset < moved_at)?;
        Some(breach!(
            { broker },
            "lets broker {broker} shut down before broker {other} knows the new leaders"
        ))
    }
}
