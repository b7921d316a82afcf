//! Applies the fields `machines`, `application` and `acls` of the cluster. Each entry has the effect of a step, and
//! takes effect at the end of start-up.

use super::acls::needs_authorizer;
use crate::language::check::verbs::initial::entries;
use crate::language::grammar::acls::AclStep;
use crate::language::grammar::step::Step;
use crate::language::syntax::source::Path;
use crate::runner::{At, Runner, Stop};
use kafka::command::NodeCommand;

impl Runner<'_> {
    /// Stores the ACLs of the cluster's field `acls`.
    pub(crate) fn store_initial_acls(&mut self) -> Result<(), Stop> {
        let (all, path) = (&self.ready.scenario().cluster.acls.0, Path::default().key("cluster").key("acls"));
        if all.is_empty() {
            return Ok(());
        }
        needs_authorizer(self, &path)?;
        self.operate(NodeCommand::CreateAcls(all.iter().flat_map(AclStep::acls).collect()), &path)
    }

    /// Applies the cluster's fields `machines` and `application`.
    pub(crate) fn apply_initial(&mut self) -> Result<(), Stop> {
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
