//! The description of one cluster for real clients.

use super::strictness::Strictness;
use crate::gateway::authentication::Protocol;
use crate::host::Date;
use kafka::era::Era;
use kafka::ids::BrokerId;
use kafka::wire::Address;
use simulator::history::accounts::external::{FailOn, RecordId};
use simulator::language::check::given::Given;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::parsed::Parsed;
use simulator::language::grammar::step::{Kind, Service, Step};
use simulator::language::syntax::problem::Problem;
use simulator::runner::validation::validate_served;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Everything that determines a session besides its inputs.
#[derive(Clone, Debug)]
pub(crate) struct Setup {
    /// The scenario with the cluster and its first steps.
    pub scenario: Parsed,
    pub era: Era,
    /// The settings that override those of the scenario.
    pub set: Vec<Given>,
    pub seed: u64,
    /// The date at which the cluster is up, in milliseconds since 1970.
    pub start_millis: i64,
    /// The address that each broker advertises.
    pub addresses: BTreeMap<BrokerId, Address>,
    pub record_id: Option<RecordId>,
    /// The number of resets before this cluster. It selects the cluster's producer ids and other identifiers.
    pub resets: u32,
    /// The findings about the application that fail the verdict in addition to losses.
    pub fail_on: BTreeSet<FailOn>,
    /// The users that have a password. If there is one, real clients must log in.
    pub users: BTreeSet<Arc<str>>,
    pub has_tls: bool,
}

impl Setup {
    /// Returns how the id of a record is found. A session file only says that it is a marker, and its scenario which.
    pub fn ids_of_records(&self) -> Option<RecordId> {
        match self.scenario.scenario.service().filter(|service| service.system.is_some()) {
            Some(service) => Some(service.record_id()),
            None => self.record_id.clone(),
        }
    }

    pub fn protocol(&self) -> Protocol {
        Protocol { has_sasl: !self.users.is_empty(), has_tls: self.has_tls }
    }

    /// Validates the scenario with the release and the settings of the session.
    pub fn validate(&self) -> Result<ValidScenario, Problem> {
        let ready = validate_served(self.scenario.clone(), Some(&self.era), &self.set)?;
        strictness_of(&ready)?;
        date_of(&ready)?;
        Ok(ready)
    }
}

/// Reads `date` of a scenario's `service` step.
pub(crate) fn date_of(ready: &ValidScenario) -> Result<Option<Date>, Problem> {
    let text = ready.scenario().service().and_then(|service| service.date.as_deref());
    let date = text.map(Date::of_start).transpose();
    date.map_err(|what| Problem::new(format!("`date` in the `service` step: {what}")))
}

/// Reads `fail_on` of a scenario's `service` step.
pub(crate) fn strictness_of(ready: &ValidScenario) -> Result<Strictness, Problem> {
    let words = ready.scenario().service().map_or(&[][..], |service| &service.fail_on.0);
    Strictness::read(words).map_err(|what| Problem::new(format!("`fail_on` in the `service` step: {what}")))
}

pub(crate) fn brokers_of(ready: &ValidScenario) -> Vec<BrokerId> {
    ready.names.brokers.iter().map(|broker| BrokerId(broker.id)).collect()
}

/// Returns a scenario with this `service` step. A new step follows the steps that set the cluster up, and precedes the
/// first fault or wait.
pub(crate) fn with_service(parsed: &Parsed, service: Service) -> Parsed {
    // An unchanged scenario keeps its text, so that errors show the user's own lines.
    if parsed.scenario.service() == Some(&service) {
        return parsed.clone();
    }
    let mut scenario = Scenario::clone(&parsed.scenario);
    let steps = &mut scenario.steps;
    let step = Step::Service(Box::new(service));
    match steps.iter().position(|step| matches!(step.bare(), Step::Service(_))) {
        Some(position) => steps[position] = step,
        None => {
            let sets_up = |step: &&Step| !matches!(step.kind(), Kind::Fault | Kind::Time | Kind::Trigger);
            steps.insert(steps.iter().take_while(sets_up).count(), step);
        }
    }
    let name = format!("{} with the options", parsed.source.name.trim_end_matches(" with the options"));
    parsed.changed(&name, scenario)
}
