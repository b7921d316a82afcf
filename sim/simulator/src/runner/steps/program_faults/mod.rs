//! The steps that disturb clients, instances and servers, in a form that does not depend on the kind of cluster.

mod instances;
mod requests;
mod servers;

use crate::base::part_name::PartName;
use crate::base::real_programs::instance::{InstanceFault, InstanceId};
use crate::base::real_programs::system::{Hit, Outage};
use crate::language::check::names::Names;
use crate::language::check::verbs::requests::Filter;
use crate::language::grammar::step::Step;
use crate::language::grammar::step::requests::Victim;
use crate::language::grammar::step::servers::ServerStep;
use crate::programs::Programs;
use crate::programs::request_faults::{Action, ClientFault};
use kafka::time::Micros;

/// What such a step does at this moment.
pub enum ProgramFault<'a> {
    AtRequest(AtRequest<'a>),
    OfInstance(InstanceId, InstanceFault),
    /// The fault hits the first member or producer that matches the step.
    OfClient(ClientFault, &'a Victim),
    AtExchange(Hit, &'a ServerStep),
    Outage(PartName, Outage, Micros),
    /// The step has no effect, for this reason.
    Missed(String),
}

/// A fault that waits for requests.
pub struct AtRequest<'a> {
    pub filter: Filter<'a>,
    pub action: Action,
    /// How many requests the fault applies to. `None` is all.
    pub count: Option<u32>,
    /// Whether only a request to which Kafka could give the error gets it.
    pub is_selective: bool,
}

impl<'a> AtRequest<'a> {
    pub(crate) fn once(filter: Filter<'a>, action: Action) -> AtRequest<'a> {
        AtRequest { filter, action, count: Some(1), is_selective: false }
    }
}

impl<'a> ProgramFault<'a> {
    /// Returns `None` for a step of another kind.
    pub fn of(step: &'a Step, names: &Names, programs: &Programs) -> Option<ProgramFault<'a>> {
        requests::fault_of(step.bare())
            .or_else(|| instances::fault_of(step.bare(), names, &programs.instances))
            .or_else(|| servers::fault_of(step.bare(), &programs.system))
    }
}
