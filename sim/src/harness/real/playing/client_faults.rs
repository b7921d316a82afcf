//! Lets real coordinators evict a member, time a transaction out, and fence a producer.
//!
//! A session or a transaction ends because time passes: the victim's instance is paused until then. A producer is
//! fenced by the InitProducerId request of another one.

use super::player::{Player, Stop, not_reached};
use super::service_state::Awaited;
use crate::harness::real::running::network::with_size;
use crate::harness::real::running::probes::fields;
use kafka::messages::ApiKey;
use kafka::time::{Micros, Time};
use kafka::transaction::records::TransactionState;
use kafka::wire::peer::write_request;
use simulator::base::real_programs::incident::{Incident, Moment};
use simulator::base::real_programs::instance::InstanceFault;
use simulator::language::grammar::step::Victim;
use simulator::language::grammar::words::{Role, Span};
use simulator::programs::request_faults::{ClientFault, Identity};
use simulator::programs::{Programs, ServesPrograms};

/// A broker's defaults allow no session above 30 minutes, and no transaction above 15.
const LONGEST_TIMEOUT: Span = Span(Micros(31 * 60_000_000));

/// A pause that the cluster prolongs for as long as it is needed.
const PAUSE: InstanceFault = InstanceFault::Pause { span: Micros(1000), expires: false };

/// The `transaction.timeout.ms` of the producer that fences another, which never begins a transaction.
const TIMEOUT_OF_RIVAL: i32 = 1000;

const WAITS_FOR_TIMEOUT: &str = "Trial ends a session or a transaction at once; on real Kafka, its instance stayed \
    away until the timeout, while the feed and the steps waited";

const PAUSES_PROCESS: &str = "a pause stood for an eviction or a transaction timeout, and is a stronger fault: the other \
    timeouts of that process may have expired too";

impl Player<'_> {
    /// Returns whether a coordinator has a member or an open transaction, or `None` if it does not answer.
    fn is_active(&mut self, identity: &Identity) -> Option<bool> {
        match identity {
            Identity::Member { group, member } => {
                let coordinator = self.find(&Role::GroupCoordinator(group.to_string())).ok()?;
                if !self.cluster.is_listening(coordinator) || self.cluster.is_paused(coordinator) {
                    return None;
                }
                let known = self.answered(|player| player.cluster.describe_group(group)).ok()?;
                Some(known.is_some_and(|group| group.members.contains(member)))
            }
            Identity::Producer(id) => Some(
                self.cluster.transaction(id).ok()?.is_some_and(|it| it.state == TransactionState::Ongoing),
            ),
        }
    }

    /// Returns the producer id and the epoch of a transactional id.
    fn producer_of(&mut self, identity: &Identity) -> Option<(i64, i16)> {
        let Identity::Producer(id) = identity else { return None };
        self.cluster.transaction(id).ok()?.map(|known| known.producer)
    }

    /// Sends InitProducerId as another producer would. Nothing reads the response.
    fn send_init_of_rival(&mut self, id: &str) -> Option<()> {
        let coordinator = self.find(&Role::TransactionCoordinator(id.to_owned())).ok()?;
        let body =
            fields([("TransactionalId", id.into()), ("TransactionTimeoutMs", TIMEOUT_OF_RIVAL.into())]);
        let frame = write_request(ApiKey::InitProducerId, 0, "trial-rival", &body).ok()?;
        let connection = self.cluster.connect_directly(coordinator)?;
        self.cluster.host.send(connection, with_size(frame));
        Some(())
    }

    pub(super) fn hit_first_client(&mut self, fault: ClientFault, step: &Victim) -> Result<(), Stop> {
        let from = step.from.as_ref().map(|role| self.node(role)).transpose()?;
        for (identity, client) in self.service.identities.clone() {
            let is_meant = step.of.as_deref().is_none_or(|of| of == &**identity.name())
                && from.is_none_or(|from| self.cluster.layout.meant_by(from).contains(&client));
            if is_meant && self.hit_client(fault, &identity, "", None) {
                return Ok(());
            }
        }
        Err(not_reached("no coordinator has a matching member or transaction".to_owned()))
    }

    /// Asks the coordinators about the faults that they have yet to cause.
    pub fn follow_client_faults(&mut self) {
        for mut awaited in std::mem::take(&mut self.service.awaited) {
            let is_active = self.is_active(&awaited.victim);
            // The next process of an instance may have begun a transaction with the same id already.
            let has_new_epoch = is_active.is_some() && self.producer_of(&awaited.victim) != awaited.producer;
            if has_new_epoch || awaited.fault != ClientFault::Fence && is_active == Some(false) {
                self.on_caused(&awaited);
                continue;
            }
            if self.cluster.now() > awaited.began + LONGEST_TIMEOUT.0 {
                let instance = awaited.instance;
                self.cluster.fail(format!(
                    "a session or a transaction of {instance} has not ended in {LONGEST_TIMEOUT}"
                ));
            }
            // A coordinator refuses the request while it changes the transaction.
            if awaited.fault == ClientFault::Fence {
                self.send_init_of_rival(awaited.victim.name());
            }
            awaited.has_coordinator = is_active.is_some();
            self.service.awaited.push(awaited);
        }
        self.forget_expired_orphans();
    }

    fn on_caused(&mut self, awaited: &Awaited) {
        self.service.last_timeouts.insert(awaited.instance, self.cluster.now());
        // The timeout of a process that has ended is no fault of its own.
        let mut since = self.service.programs.incidents.iter().rev().take_while(|it| it.at >= awaited.began);
        if !since.any(|it| it.instance == Some(awaited.instance) && it.what.is_ending()) {
            self.add_incident(
                (Some(awaited.instance), ""),
                awaited.fault.incident(&awaited.victim),
                awaited.moment,
            );
        }
    }
}

impl ServesPrograms for Player<'_> {
    fn programs(&mut self) -> &mut Programs {
        &mut self.service.programs
    }

    fn time(&self) -> Time {
        self.cluster.now()
    }

    fn hit_client(&mut self, fault: ClientFault, victim: &Identity, _: &str, moment: Option<Moment>) -> bool {
        let Some(instance) = self.service.programs.instances.owner(victim) else { return false };
        let last = self.service.programs.incidents.iter().rfind(|it| it.instance == Some(instance));
        // Probes take time, so the end of a process can be a little older than this call.
        let began = last.filter(|it| it.what.is_ending()).map_or(self.cluster.now(), |it| it.at);
        let producer = self.producer_of(victim);
        if fault == ClientFault::Fence {
            if producer.is_none() || self.send_init_of_rival(victim.name()).is_none() {
                return false;
            }
        } else {
            if fault != victim.timeout() || self.is_active(victim) != Some(true) {
                return false;
            }
            self.deviations.insert(WAITS_FOR_TIMEOUT);
            if self.service.programs.instances.running().any(|running| running == instance) {
                self.deviations.insert(PAUSES_PROCESS);
                self.hit_instance(instance, PAUSE, moment);
            }
        }
        let victim = victim.clone();
        self.service.awaited.push(Awaited {
            fault,
            victim,
            instance,
            moment,
            producer,
            began,
            has_coordinator: true,
        });
        true
    }

    fn can_time_out(&mut self, identity: &Identity) -> bool {
        self.is_active(identity) != Some(false)
    }

    fn tell(&mut self, incident: &Incident, client: &str) {
        self.cluster.log(format_args!("── {}", incident.text(client, self.era)));
    }
}
