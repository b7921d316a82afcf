//! The settings that some seeds give a cluster, because some errors are injected only where Kafka could give them.

use super::theme::{Share, Theme};
use crate::harness::plan::{TestPlan, WrittenFaults};
use kafka::era::Era;
use kafka::messages::ApiKey;
use simulator::language::check::eras::has_quorum;
use simulator::language::check::given::Given;
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;

const MIN_ISR: &str = "min.insync.replicas";
const AUTHORIZER: &str = "authorizer.class.name";
const ALLOW_EVERYONE: &str = "allow.everyone.if.no.acl.found";

/// Returns the settings for a seed with random faults. None of them changes what a correct service sees without faults.
///
/// # Errors
/// If the scenario is invalid.
pub(super) fn of_seed(plan: &TestPlan, seed: u64) -> Result<Vec<Given>, Problem> {
    // Written faults keep their meaning, and a test may assert on the cluster's settings.
    if !plan.service.is_fed() || plan.service.written_faults != WrittenFaults::None {
        return Ok(Vec::new());
    }
    if Share::of(seed).theme != Theme::Errors {
        return Ok(Vec::new());
    }
    let ready = plan.setup.validate()?;
    let is_set = |name: &str| {
        plan.setup.scenario.source.text.contains(name)
            || plan.setup.set.iter().any(|(given, _)| given.ends_with(name))
    };
    let mut settings = Vec::new();
    if !is_set(MIN_ISR) {
        // A setting of the brokers would also apply to the topics that the service creates with one replica.
        for topic in plan.service.outputs() {
            let setting = (format!("{topic}.{MIN_ISR}"), "2".to_owned());
            if replicas(topic.name(), &ready) >= 3 && !settings.contains(&setting) {
                settings.push(setting);
            }
        }
    }
    if !is_set(AUTHORIZER) && !is_set(ALLOW_EVERYONE) {
        settings.push((AUTHORIZER.to_owned(), authorizer(&ready, &plan.setup.era).to_owned()));
        settings.push((ALLOW_EVERYONE.to_owned(), "true".to_owned()));
    }
    Ok(settings)
}

/// Returns the lowest number of replicas that a declared topic is known to have in a partition.
fn replicas(topic: &str, ready: &ValidScenario) -> usize {
    let Some(spec) = ready.scenario().cluster.topics.get(topic) else { return 0 };
    let assigned = spec.assignment.iter().flatten().map(Vec::len).min();
    assigned.or(spec.replication_factor.map(|factor| factor as usize)).unwrap_or(0)
}

/// Returns the class of Kafka's own authorizer for a cluster.
fn authorizer(ready: &ValidScenario, era: &Era) -> &'static str {
    if has_quorum(ready.scenario(), era) {
        "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    } else if ApiKey::OffsetDelete.newest_version(era.release).is_some() {
        // This class (KIP-504) came with the same release as that API.
        "kafka.security.authorizer.AclAuthorizer"
    } else {
        "kafka.security.auth.SimpleAclAuthorizer"
    }
}
