//! The fields `machines`, `application` and `acls` of the cluster. Each entry has the keys and the effect of a step,
//! and takes effect at the end of start-up.

use super::acls::needs_authorizer;
use super::{Step, Verb, verb};
use crate::scenarios::cluster::Cluster;
use crate::scenarios::names::Names;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::{At, Runner, Stop};
use crate::scenarios::source::{Found, Path};
use crate::scenarios::words::{Many, Role};
use kafka::command::NodeCommand;
use kafka::consumer::application::ApplicationBehaviour;

/// Returns the entries of the cluster's field `key`, each with its position in the file.
fn entries<'a, T>(key: &'a str, Many(all): &'a Many<T>) -> impl Iterator<Item = (&'a T, Path)> {
    all.iter()
        .enumerate()
        .map(move |(index, one)| (one, Path::default().key("cluster").key(key).index(index)))
}

impl Cluster {
    /// Adds the brokers that `machines` describes to `names`.
    pub(in crate::scenarios) fn name_machines(&self, names: &mut Names) -> Result<(), Found> {
        entries("machines", &self.machines)
            .try_for_each(|(one, path)| verb::Machines::names(one, names, &path))
    }

    /// Validates the fields `machines`, `application` and `acls`.
    pub(in crate::scenarios) fn check_initial(&self, names: &Names) -> Result<(), Found> {
        entries("acls", &self.acls).try_for_each(|(one, path)| one.check(names, &path))?;
        for (machines, path) in entries("machines", &self.machines) {
            verb::Machines::check(machines, names, &path)?;
            let is_broker = |role: &Role| names.all_brokers().any(|broker| broker.name == role.to_string());
            let mut roles = machines.of.iter().flat_map(|Many(roles)| roles).enumerate();
            if let Some((index, role)) = roles.find(|(_, role)| !is_broker(role)) {
                let problem = Problem::new(format!("`{role}` is not the name of a broker"))
                    .help("`cluster.machines` takes names such as `broker-0`, and a `machines` step also takes roles");
                return Err((path.key("of").index(index), problem));
            }
        }
        entries("application", &self.application)
            .try_for_each(|(one, path)| verb::Application::check(one, names, &path))?;
        for client in &names.clients {
            let mut behaviour = ApplicationBehaviour::default();
            behaviour.processing = client.spec.first_processing();
            entries("application", &self.application)
                .filter(|(one, _)| one.by.0.contains(&client.name))
                .try_for_each(|(one, path)| {
                    one.change(&mut behaviour, false).map_err(|problem| (path, problem))
                })?;
        }
        Ok(())
    }
}

impl Runner<'_> {
    /// Stores the ACLs of the cluster's field `acls`.
    pub(in crate::scenarios) fn store_initial_acls(&mut self) -> Result<(), Stop> {
        let (all, path) = (&self.ready.scenario().cluster.acls.0, Path::default().key("cluster").key("acls"));
        if all.is_empty() {
            return Ok(());
        }
        needs_authorizer(self, &path)?;
        self.operate(NodeCommand::CreateAcls(all.iter().flat_map(super::AclStep::acls).collect()), &path)
    }

    /// Applies the cluster's fields `machines` and `application`.
    pub(in crate::scenarios) fn apply_initial(&mut self) -> Result<(), Stop> {
        let cluster = &self.ready.scenario().cluster;
        let machines =
            entries("machines", &cluster.machines).map(|(one, path)| (Step::Machines(one.clone()), path));
        let applications = entries("application", &cluster.application)
            .map(|(one, path)| (Step::Application(one.clone()), path));
        for (step, path) in machines.chain(applications) {
            let at = At { step: &path, verb: step.verb(), argument: path.clone(), in_trigger: false };
            // `--set` can give two entries the same values, which is no mistake in the file.
            if self.ready.set.is_empty() {
                self.check_before_step(&step, &path);
            }
            step.act(self, &at)?;
        }
        Ok(())
    }
}
