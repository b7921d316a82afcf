//! The user's programs as a cluster sees them, and the faults that hit them.
//!
//! Nothing here refers to simulated brokers. The simulated cluster and real Kafka both implement [`ServesPrograms`], so
//! such a fault has one meaning in both.

mod faults;
pub mod instances;
pub mod possible_errors;
pub mod request_faults;
pub mod system;

pub use faults::ServesPrograms;

use crate::base::facts::MessageRuleId;
use crate::base::real_programs::client_timeouts::ClientTimeouts;
use crate::base::real_programs::incident::Incident;
use crate::base::real_programs::system::Stage;
use crate::engine::net::rules::Effects;
use kafka::ids::ConnectionId;
use kafka::messages::Request;
use kafka::time::Time;

#[derive(Clone, Default, Debug)]
pub struct Programs {
    pub instances: instances::Instances,
    pub request_faults: request_faults::RequestFaults,
    pub system: system::System,
    pub client_timeouts: ClientTimeouts,
    /// What has happened to clients and instances, oldest first.
    pub incidents: Vec<Incident>,
    /// The places of the file's optional steps that could not be executed.
    pub missed_steps: Vec<String>,
}

impl Programs {
    /// Notes a request of a real client.
    pub fn on_request(&mut self, connection: ConnectionId, request: &Request, now: Time) {
        self.instances.on_request(connection, request, now);
        self.client_timeouts.on_request(request);
    }

    /// Notes that the system has started further.
    pub fn reach_stage(&mut self, stage: Stage, now: Time) {
        self.system.stage = stage;
        if stage == Stage::Listening && self.system.may_start_silently {
            self.instances.first_request.get_or_insert(now);
        }
    }

    /// Returns whether a fault has found its request or its exchange, even if it has ended since.
    pub fn has_applied(&self, rule: MessageRuleId) -> bool {
        self.request_faults.has_applied(rule) || self.system.has_applied(rule)
    }

    /// Returns what has become of all faults that wait for a message, including those of the network.
    pub fn effects(&self, of_network: Effects) -> Effects {
        let mut sum = of_network;
        for effects in [self.request_faults.effects(), self.system.effects()] {
            sum.added += effects.added;
            sum.applied += effects.applied;
            sum.waiting += effects.waiting;
            sum.messages += effects.messages;
        }
        sum
    }
}
