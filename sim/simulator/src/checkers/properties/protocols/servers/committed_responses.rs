//! `committed-responses`: a KRaft controller confirms only committed metadata, and only to the current incarnation of a
//! broker.

use super::step::{Received, ServerStep};
use crate::checkers::findings::{Part, Property, PropertyIndex, breach};
use crate::checkers::properties::protocols::report::Report;
use kafka::ids::{BrokerEpoch, BrokerId, Offset};
use kafka::messages::{Request, Response};
use kafka::node::ReplyTo;
use kafka::quorum::QuorumController;

pub(crate) const INFO: Property = Property {
    name: "committed-responses",
    claim: "a KRaft controller answers a broker's request without an error only after all records that it had \
         written before are committed, as well as the broker epoch or the producer ids that it returns. It \
         refuses requests with a stale broker epoch",
    broken: "a controller confirms metadata that is not committed, or serves a former incarnation of a broker",
    source: "KIP-631, KIP-730, KIP-858",
    ..Property::protocol(PropertyIndex::committed_responses, Part::Controlling)
};

/// The requests of brokers that a controller has not answered.
#[derive(Clone, Default)]
pub(super) struct Responses {
    pending: Vec<Pending>,
    /// The offset of the last record that the controller had written after its previous step.
    written_to: Offset,
}

#[derive(Clone)]
struct Pending {
    reply_to: ReplyTo,
    /// The offset of the last record that the controller had written when the request arrived.
    written_to: Offset,
    is_from_former_incarnation: bool,
}

impl Responses {
    pub fn on_step(&mut self, step: &ServerStep<'_>, controller: &QuorumController, report: &mut Report<'_>) {
        let written_to = std::mem::replace(&mut self.written_to, controller.applied_to());
        if let Received::Request(reply_to, request) = step.received
            && let Some((broker, epoch)) = sender(request)
        {
            let registered = controller.applied().brokers.get(&broker).map(|registration| registration.epoch);
            self.pending.push(Pending {
                reply_to: *reply_to,
                written_to,
                is_from_former_incarnation: epoch.is_some() && epoch != registered,
            });
        }
        for (reply_to, response) in step.responses() {
            let Some(index) = self.pending.iter().position(|pending| pending.reply_to == reply_to) else {
                continue;
            };
            let pending = self.pending.remove(index);
            let Some(api) = response.api().filter(|_| is_success(response)) else { continue };
            let although = if pending.is_from_former_incarnation {
                "the broker has another epoch"
            } else if controller.committed_to() < pending.written_to || is_ahead(response, controller) {
                "its metadata is not committed"
            } else {
                continue;
            };
            report.add(&INFO, breach!("answers a {api:?} request without an error, although {although}"));
        }
    }
}

/// Returns the broker that has sent a request to the controller, and its epoch unless it is registering.
fn sender(request: &Request) -> Option<(BrokerId, Option<BrokerEpoch>)> {
    match request {
        Request::BrokerRegistration(it) => Some((it.broker, None)),
        Request::BrokerHeartbeat(it) => Some((it.broker, Some(it.epoch))),
        Request::AlterPartition(it) => Some((it.broker, Some(it.broker_epoch))),
        Request::AllocateProducerIds(it) => Some((it.broker, Some(it.epoch))),
        Request::AssignReplicasToDirs(it) => Some((it.broker, Some(it.epoch))),
        _ => None,
    }
}

/// Returns whether a response has a result that the committed metadata lacks.
fn is_ahead(response: &Response, controller: &QuorumController) -> bool {
    let image = controller.committed();
    match response {
        Response::BrokerRegistration(it) => it.epoch.is_ok_and(|epoch| epoch.0 > controller.committed_to().0),
        Response::AllocateProducerIds(it) => {
            it.block.as_ref().is_ok_and(|block| block.end > image.next_producer_id)
        }
        _ => false,
    }
}

fn is_success(response: &Response) -> bool {
    match response {
        Response::BrokerRegistration(it) => it.epoch.is_ok(),
        Response::BrokerHeartbeat(it) => it.state.is_ok(),
        Response::AlterPartition(it) => it.error.is_none(),
        Response::AllocateProducerIds(it) => it.block.is_ok(),
        Response::AssignReplicasToDirs(it) => it.partitions.is_ok(),
        _ => false,
    }
}
