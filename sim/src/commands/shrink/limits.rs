//! Finds the limits on capacity that are still in force at the end of a scenario: slow broker hardware, client quotas,
//! replication throttles and dynamic connection limits.
//!
//! Such a limit can violate a liveness property just by making the cluster slow. The shrinker, which minimizes a
//! failing scenario, must therefore not remove the step that ends a limit while keeping the step that sets the limit.

use kafka::collections::Collect;
use kafka::config::{ThreadConfig, ThrottleSide};
use simulator::engine::load::MachineSpec;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::step::Step;
use simulator::language::grammar::words::{Setting, Table};
use simulator::simulation::World;
use std::collections::BTreeSet;

/// Returns the names of the capacity limits, such as quotas, that are in force in `world`, the simulated cluster at the
/// end of a run of the scenario `plan`.
pub(super) fn in_force(plan: &Scenario, world: &World) -> BTreeSet<String> {
    let mut limits = set_by(&plan.steps);
    let mut machines = world.nodes.broker_nodes().filter_map(|(_, node)| world.machine_spec(node));
    if machines.any(|machine| *machine != MachineSpec::default()) {
        limits.insert("machines".to_owned());
    }
    let metadata = world.nodes.control_plane();
    for partition in metadata.partitions() {
        let settings = metadata.topic_settings(partition.topic);
        let lists = ThrottleSide::ALL.map(ThrottleSide::replicas_setting).into_iter();
        let lists = lists.filter(|name| settings.get(*name).is_some_and(|list| !list.is_empty()));
        limits.extend(lists.map(str::to_owned));
    }
    limits
}

/// Returns the names of the quotas and connection limits that `steps` set and do not remove.
fn set_by(steps: &[Step]) -> BTreeSet<String> {
    let mut limits = BTreeSet::new();
    follow(steps, true, &mut limits);
    limits.into_iter().map(|(_, name)| name).collect_btree_set()
}

/// Updates `limits`, the quotas and connection limits in force, with the changes that `steps` make. Each entry is a
/// client or broker and a setting name. A step inside a conditional `when` step may never run (`is_certain` is false),
/// so the limits that such a step removes stay in `limits`.
fn follow(steps: &[Step], is_certain: bool, limits: &mut BTreeSet<(Option<String>, String)>) {
    for step in steps {
        let (whose, Table(changes)): (_, Table<Option<Setting>>) = match step.bare() {
            Step::SetQuota(set) => (set.client_id.clone(), set.settings.clone()),
            Step::SetBroker(set) => {
                let mut settings = set.settings.clone();
                settings.0.retain(|(name, _)| ThreadConfig::CONNECTION_LIMITS.contains(&name.as_str()));
                (set.broker.as_ref().map(ToString::to_string), settings)
            }
            Step::When(when) => {
                follow(&when.steps, false, limits);
                continue;
            }
            _ => continue,
        };
        for (name, value) in changes {
            if value.is_some() {
                limits.insert((whose.clone(), name));
            } else if is_certain {
                limits.remove(&(whose.clone(), name));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quota_is_in_force_until_it_is_removed_for_the_same_client() {
        let steps: Vec<Step> = serde_json::from_str(
            r#"[{ "set_quota": { "client_id": "producer-1", "settings": { "producer_byte_rate": 1000 } } },
                { "set_quota": { "settings": { "producer_byte_rate": null } } },
                { "set_quota": { "client_id": "producer-1", "settings": { "producer_byte_rate": null } } }]"#,
        )
        .expect("the steps are valid");
        assert_eq!(Vec::from_iter(set_by(&steps[..2])), ["producer_byte_rate"]);
        assert!(set_by(&steps).is_empty());
    }
}
