//! Checks the conditions of a scenario before a run, and describes them. Each kind of condition implements [`Claim`] in
//! the submodule for its subject.

pub mod cluster;
pub mod groups;
pub mod latest;
pub mod log_dirs;
pub mod made_of;
pub mod measured;
pub mod partitions;
pub mod records;
pub mod replicas;
pub mod segments;
pub mod share;
pub mod transactions;

use super::eras::own;
use super::names::Names;
use super::worlds::Cluster;
use crate::language::grammar::condition::{Condition, claim, with_claim};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::era::Era;
use std::fmt;

/// Validates and describes one kind of scenario condition, such as `leader` or `isr`. A condition is a
/// statement about the cluster that a scenario can wait for or assert.
pub(crate) trait Claim<Argument> {
    /// Checks that the scenario defines every name (such as a node, topic or record) that a condition refers to.
    fn check(argument: &Argument, names: &Names, path: &Path) -> Result<(), Found>;

    /// Checks that the Kafka release and the cluster type (ZooKeeper or KRaft) support the condition. If they do not,
    /// the error message suggests what to use instead.
    fn exists(_: &Argument, _: &Cluster<'_>) -> Result<(), Problem> {
        Ok(())
    }

    /// Formats a scenario condition as text for the user.
    fn say(argument: &Argument, f: &mut fmt::Formatter<'_>) -> fmt::Result;
}

impl Condition {
    /// Checks that everything the condition refers to exists.
    pub(crate) fn check(&self, names: &Names, path: &Path) -> Result<(), Found> {
        with_claim!(self, |C, is| C::check(is, names, &path.key(self.word())))
    }

    fn exists_itself(&self, cluster: &Cluster<'_>) -> Result<(), Problem> {
        with_claim!(self, |C, is| C::exists(is, cluster))
    }

    /// Returns this scenario condition as it applies to the Kafka release `era`. A scenario file can list different
    /// conditions for each release under the key `in_era`. Each such entry is replaced by its conditions for `era`.
    pub fn in_era(&self, era: &Era) -> Vec<Condition> {
        let every = |all: &[Condition]| all.iter().flat_map(|one| one.in_era(era)).collect::<Vec<_>>();
        // This closure replaces the release-dependent conditions (`in_era`) inside one operand of `any` or `not`. An
        // operand must be a single condition, so if the replacement yields none or several, they are wrapped in `all`.
        let one = |one: &Condition| match <[Condition; 1]>::try_from(one.in_era(era)) {
            Ok([own]) => own,
            Err(all) => Condition::All(all),
        };
        match self {
            Condition::InEra(table) => own(table, era).map_or(Vec::new(), |all| every(&all.0)),
            Condition::All(all) => vec![Condition::All(every(all))],
            Condition::Any(any) => vec![Condition::Any(any.iter().map(one).collect())],
            Condition::Not(not) => vec![Condition::Not(Box::new(one(not)))],
            other => vec![other.clone()],
        }
    }

    /// Checks that the cluster supports this scenario condition. Nested conditions that apply only to other Kafka
    /// releases (`in_era`) are not checked.
    ///
    /// # Errors
    /// The first condition that the cluster does not support.
    pub(crate) fn exists(&self, cluster: &Cluster<'_>, path: &Path) -> Result<(), Found> {
        let path = path.key(self.word());
        let each = |all: &[Condition], path: &Path| {
            all.iter().enumerate().try_for_each(|(index, one)| one.exists(cluster, &path.index(index)))
        };
        match self {
            Condition::All(all) | Condition::Any(all) => each(all, &path),
            Condition::Not(one) => one.exists(cluster, &path),
            Condition::InEra(table) => own(table, cluster.era).map_or(Ok(()), |all| each(&all.0, &path)),
            _ => {
                let cluster = Cluster { word: self.word(), ..*cluster };
                self.exists_itself(&cluster).map_err(|problem| (path, problem))
            }
        }
    }
}

impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        with_claim!(self, |C, is| C::say(is, f))
    }
}
