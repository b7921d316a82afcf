//! Checks the steps that add a broker, move all replicas away from one, and unregister one.

use super::Verb;
use super::restarts::check_served;
use crate::language::check::deployments::Change;
use crate::language::check::mentions::{NodeKinds, role};
use crate::language::check::names::{BrokerName, Names};
use crate::language::check::settings::SettingsCheck;
use crate::language::check::worlds::{Cluster, needs_quorum};
use crate::language::grammar::cluster::broker_id;
use crate::language::grammar::step::membership::AddBroker;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Role, Setting, Table};
use crate::language::limits::{BROKER_ID, BROKERS};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;

impl AddBroker {
    pub(crate) fn change(&self) -> Change<'_> {
        Change { release: self.release.as_deref(), settings: &self.settings, is_new: true }
    }
}

impl Verb<AddBroker> for verb::AddBroker {
    fn names(new: &AddBroker, names: &mut Names, path: &Path) -> Result<(), Found> {
        let (name, refuse) = (&new.name, |what: String| Err((path.key("name"), Problem::new(what))));
        let Some(id) = broker_id(name).filter(|id| *id >= 0) else {
            return refuse(format!(
                "`{name}` is not a valid broker name; expected `broker-` and an id from 0 to {BROKER_ID}"
            ));
        };
        if names.all_brokers().any(|broker| broker.id == id)
            || names.controllers.contains(&format!("controller-{id}"))
        {
            return refuse(format!(
                "another node already has the id {id}; use `restart` to start a broker again"
            ));
        }
        if names.all_brokers().count() as u64 >= BROKERS {
            return refuse(format!("a cluster can have at most {BROKERS} brokers"));
        }
        let rack = new.settings.get("broker.rack").cloned().flatten();
        names.racks.extend(rack.map(|Setting(rack)| (name.clone(), rack.trim().to_owned())));
        names.added_nodes.push(name.clone());
        names.added_brokers.push(BrokerName { name: name.clone(), id });
        Ok(())
    }

    fn check(new: &AddBroker, names: &Names, path: &Path) -> Result<(), Found> {
        check_served(new.change(), names, path)
    }

    fn exists(new: &AddBroker, cluster: &Cluster<'_>) -> Result<(), Problem> {
        match new.wrong_cluster_id {
            true => {
                needs_quorum(&Cluster { word: "wrong_cluster_id", ..*cluster }, "set `controller` to `kraft`")
            }
            false => Ok(()),
        }
    }

    fn settings(new: &AddBroker, check: &mut SettingsCheck<'_>, path: &Path) -> Result<(), Found> {
        // The simulated machine is built before the run, from `cluster.settings` alone.
        check.deployment(
            &new.name,
            Change { release: None, settings: &Table::default(), is_new: true },
            path,
        )?;
        check.deployment(&new.name, new.change(), path)
    }
}

impl Verb<Role> for verb::DrainBroker {
    const WAITS: bool = true;

    fn check(broker: &Role, names: &Names, path: &Path) -> Result<(), Found> {
        role(names, broker, NodeKinds::Brokers, path)
    }

    fn needs_time(_: &Role) -> bool {
        false
    }
}

impl Verb<Role> for verb::UnregisterBroker {
    fn check(broker: &Role, names: &Names, path: &Path) -> Result<(), Found> {
        role(names, broker, NodeKinds::Brokers, path)
    }

    fn exists(_: &Role, cluster: &Cluster<'_>) -> Result<(), Problem> {
        needs_quorum(cluster, "with ZooKeeper, a broker's registration ends with its session")
    }
}
