//! The cluster of `trial serve` and `trial test`: from a file and options to the set-up of a session.

use super::out::Out;
use crate::harness::plan::{Setup, strictness_of};
use crate::input::parse::{parse, with_defaults_of_serve};
use kafka::era::Era;
use kafka::messages::ApiKey;
use serde_json::json;
use simulator::language::builtin;
use simulator::language::check::eras;
use simulator::language::check::given::{self, Given};
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::parsed::Parsed;
use simulator::language::grammar::step::Service;
use simulator::language::limits::SERVED_FILE_BYTES;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::runner::first_era;
use simulator::runner::validation::validate_served;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

pub(super) const DATE_IN_REAL_TIME: &str = "warning: `date` in the `service` step has no effect in real time";

/// The help for a `--set` argument that would apply to nothing.
const ONLY_BROKERS: &str = "`--set` does not reach real clients or later topics. Use the brokers' name of a topic \
    setting, such as `log.retention.ms`, or name a broker, as in `broker-0.NAME`";

/// The options that describe a cluster.
pub struct ClusterOptions<'a> {
    pub file: Option<&'a Path>,
    pub era: Option<&'a str>,
    pub brokers: Option<u64>,
    pub set: &'a [Given],
}

impl ClusterOptions<'_> {
    /// Returns the scenario of the file, or else that of a cluster without topics.
    pub fn read(&self) -> Result<Parsed, Problem> {
        let asked = self.era.map(eras::read).transpose()?;
        let scenario = match self.file {
            Some(file) => Source::read_as(&builtin::locate(file), "scenario", SERVED_FILE_BYTES)
                .map_err(|problem| problem.help("to run a command, put `--` before it"))?,
            None => default_scenario(self.brokers.unwrap_or(3)),
        };
        Ok(parse(with_defaults_of_serve(scenario, asked.as_ref()))?.for_playing())
    }

    /// Returns the session for a scenario, without seed, addresses, date and users, and prints its warnings.
    pub fn setup(&self, scenario: Parsed, out: &Out) -> Result<(Setup, ValidScenario), Problem> {
        let asked = self.era.map(eras::read).transpose()?;
        let as_written = validate_served(scenario.clone(), asked.as_ref(), &[])?;
        let era = asked.unwrap_or_else(|| Era::of(first_era(&as_written).release));
        let lowered = lowered_factors(&as_written, &era, self.set);
        let service = as_written.scenario().service();
        let setup = Setup {
            scenario,
            era,
            set: lowered.into_iter().chain(self.set.iter().cloned()).collect(),
            seed: 0,
            start_millis: 0,
            addresses: BTreeMap::new(),
            record_id: service.map(Service::record_id),
            fail_on: strictness_of(&as_written)?.of_application,
            resets: 0,
            users: BTreeSet::new(),
            has_tls: false,
        };
        let ready = setup.validate()?;
        for (name, _) in self.set {
            given::belongs_to_somebody(&ready.names, name, &setup.era)
                .map_err(|problem| problem.help(ONLY_BROKERS))?;
        }
        out.warnings(&ready.warnings());
        out.warnings(too_many_replicas(&ready).as_slice());
        out.notes(&ready);
        Ok((setup, ready))
    }
}

/// Returns a warning if the cluster has too few brokers to create a topic with its default replication factor.
fn too_many_replicas(ready: &ValidScenario) -> Option<String> {
    let factor = &ready.scenario().cluster.settings.get("default.replication.factor")?.0;
    (factor.parse::<usize>().ok()? > ready.names.brokers.len()).then(|| {
        format!(
            "warning: `default.replication.factor={factor}` exceeds the number of brokers, so no topic can be \
             created automatically"
        )
    })
}

/// Returns a cluster without topics.
fn default_scenario(brokers: u64) -> Arc<Source> {
    let scenario = json!({ "format": 4, "cluster": { "brokers": brokers } });
    Source::of("trial serve", &scenario.to_string())
}

/// Returns the settings without which a cluster of one or two brokers has no groups and no transactions, unless the
/// user has set them.
fn lowered_factors(ready: &ValidScenario, era: &Era, set: &[Given]) -> Vec<Given> {
    let brokers = ready.names.brokers.len();
    let defaults = [
        ("offsets.topic.replication.factor", 3, ApiKey::FindCoordinator),
        ("transaction.state.log.replication.factor", 3, ApiKey::InitProducerId),
        ("transaction.state.log.min.isr", 2, ApiKey::InitProducerId),
    ];
    let is_set = |name: &str| {
        ready.scenario().cluster.settings.get(name).is_some()
            || set.iter().any(|(given, _)| given.ends_with(name))
    };
    let needed = defaults.into_iter().filter(|(name, default, api)| {
        brokers < *default && api.newest_version(era.release).is_some() && !is_set(name)
    });
    needed.map(|(name, ..)| (name.to_owned(), brokers.to_string())).collect()
}
