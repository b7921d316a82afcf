//! Checks the fields `machines`, `application` and `acls` of the cluster. Each entry has the keys of a step.

use super::Verb;
use crate::language::check::names::Names;
use crate::language::grammar::cluster::Cluster;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Many, Role};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::consumer::application::ApplicationBehaviour;

/// Returns the entries of the cluster's field `key`, each with its position in the file.
pub(crate) fn entries<'a, T>(key: &'a str, Many(all): &'a Many<T>) -> impl Iterator<Item = (&'a T, Path)> {
    all.iter()
        .enumerate()
        .map(move |(index, one)| (one, Path::default().key("cluster").key(key).index(index)))
}

impl Cluster {
    /// Adds the brokers that `machines` describes to `names`.
    pub(crate) fn name_machines(&self, names: &mut Names) -> Result<(), Found> {
        entries("machines", &self.machines)
            .try_for_each(|(one, path)| verb::Machines::names(one, names, &path))
    }

    /// Validates the fields `machines`, `application` and `acls`.
    pub(crate) fn check_initial(&self, names: &Names) -> Result<(), Found> {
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
            let mut behaviour =
                ApplicationBehaviour { processing: client.spec.first_processing(), ..Default::default() };
            entries("application", &self.application)
                .filter(|(one, _)| one.by.0.contains(&client.name))
                .try_for_each(|(one, path)| {
                    one.change(&mut behaviour, false).map_err(|problem| (path, problem))
                })?;
        }
        Ok(())
    }
}
