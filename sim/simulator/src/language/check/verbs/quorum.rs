//! Checks the steps that change the feature levels or the voters of a KRaft quorum.

use super::Verb;
use super::operators::known_refusal;
use crate::language::check::mentions::{NodeKinds, role};
use crate::language::check::names::Names;
use crate::language::check::worlds::{self, Cluster, needs_quorum};
use crate::language::grammar::step::quorum::{ChangeVoter, SetFeature};
use crate::language::grammar::step::verb;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;

/// The hint in the error message for an `add_voter` or `remove_voter` step in a cluster that uses ZooKeeper.
const NO_VOTERS: &str = "set `\"controller\": \"kraft\"` in `cluster` to use KRaft (3.3.1 and later)";

impl Verb<SetFeature> for verb::SetFeature {
    fn check(set: &SetFeature, _: &Names, path: &Path) -> Result<(), Found> {
        known_refusal(set.refused.as_ref(), path)?;
        let level = worlds::level(&set.feature, &set.level.0);
        level.map(|_| ()).map_err(|problem| (path.key("level"), problem))
    }

    fn exists(_: &SetFeature, cluster: &Cluster<'_>) -> Result<(), Problem> {
        needs_quorum(
            cluster,
            "with ZooKeeper, set `inter.broker.protocol.version` and restart the brokers: {\"restart\": ...}",
        )
    }
}

impl ChangeVoter {
    fn check(&self, names: &Names, path: &Path) -> Result<(), Found> {
        known_refusal(self.refused.as_ref(), path)?;
        role(names, &self.controller, NodeKinds::Controllers, &path.key("controller"))
    }
}

impl Verb<ChangeVoter> for verb::AddVoter {
    fn check(change: &ChangeVoter, names: &Names, path: &Path) -> Result<(), Found> {
        change.check(names, path)
    }

    fn exists(_: &ChangeVoter, cluster: &Cluster<'_>) -> Result<(), Problem> {
        needs_quorum(cluster, NO_VOTERS)
    }
}

impl Verb<ChangeVoter> for verb::RemoveVoter {
    fn check(change: &ChangeVoter, names: &Names, path: &Path) -> Result<(), Found> {
        change.check(names, path)
    }

    fn exists(_: &ChangeVoter, cluster: &Cluster<'_>) -> Result<(), Problem> {
        needs_quorum(cluster, NO_VOTERS)
    }
}
