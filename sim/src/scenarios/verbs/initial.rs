//! The fields `machines` and `application` of the cluster. Each entry has the keys and the effect of the step of the
//! same name, and takes effect when start-up is complete.

use super::{Step, Verb, verb};
use crate::scenarios::cluster::Cluster;
use crate::scenarios::names::Names;
use crate::scenarios::run::{At, Runner, Stop};
use crate::scenarios::source::{Found, Path};
use crate::scenarios::words::Many;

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

    /// Validates the fields `machines` and `application`.
    pub(in crate::scenarios) fn check_initial(&self, names: &Names) -> Result<(), Found> {
        entries("machines", &self.machines)
            .try_for_each(|(one, path)| verb::Machines::check(one, names, &path))?;
        entries("application", &self.application)
            .try_for_each(|(one, path)| verb::Application::check(one, names, &path))
    }
}

impl Runner<'_> {
    /// Applies the cluster's fields `machines` and `application`.
    pub(in crate::scenarios) fn apply_initial(&mut self) -> Result<(), Stop> {
        let cluster = &self.ready.scenario().cluster;
        let machines =
            entries("machines", &cluster.machines).map(|(one, path)| (Step::Machines(one.clone()), path));
        let applications = entries("application", &cluster.application)
            .map(|(one, path)| (Step::Application(one.clone()), path));
        for (step, path) in machines.chain(applications) {
            let at = At { step: &path, verb: step.verb(), argument: path.clone(), in_trigger: false };
            let acts = self.check_before_step(&step, &path);
            step.act(self, &at)?;
            if acts {
                self.track_after_step(&step, &at);
            }
        }
        Ok(())
    }
}
