//! Checks the steps that add and remove ACLs, and the cluster's field `acls`.

use super::Verb;
use crate::language::check::names::Names;
use crate::language::check::security::known_user;
use crate::language::check::worlds::Cluster;
use crate::language::grammar::acls::AclStep;
use crate::language::grammar::step::verb;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::security::{Acl, CLUSTER_NAME, Operation, PatternType, Permission, ResourceType, WILDCARD};

fn operation(kind: ResourceType, name: &str) -> Result<Operation, Problem> {
    let all = || kind.operations().iter().copied().chain([Operation::All]);
    all().find(|operation| operation.name().eq_ignore_ascii_case(&name.replace('_', ""))).ok_or_else(|| {
        Problem::new(format!("the resource type `{}` has no operation `{name}`", kind.name()))
            .near_or_list(name, all().map(Operation::name))
    })
}

impl AclStep {
    fn resources(&self) -> impl Iterator<Item = (ResourceType, &str)> {
        let all = [
            (ResourceType::Topic, self.topic.as_deref()),
            (ResourceType::Group, self.group.as_deref()),
            (ResourceType::TransactionalId, self.transactional_id.as_deref()),
            (ResourceType::Cluster, self.cluster.then_some(CLUSTER_NAME)),
        ];
        all.into_iter().filter_map(|(kind, name)| Some((kind, name?)))
    }

    /// Returns the ACLs of a valid step.
    pub(crate) fn acls(&self) -> Vec<Acl> {
        let (resource_type, name) = self.resources().next().expect("the step has a resource");
        let acl = |operation: &String| Acl {
            resource_type,
            pattern: if self.prefixed { PatternType::Prefixed } else { PatternType::Literal },
            name: name.into(),
            principal: format!("User:{}", self.user).into(),
            host: WILDCARD.into(),
            operation: self::operation(resource_type, operation).expect("the operations were checked"),
            permission: if self.deny { Permission::Deny } else { Permission::Allow },
        };
        self.operations.0.iter().map(acl).collect()
    }

    pub(super) fn check(&self, names: &Names, path: &Path) -> Result<(), Found> {
        if self.user != WILDCARD {
            known_user(names, &self.user).map_err(|problem| (path.key("user"), problem))?;
        }
        let fail = |path: Path, what: &str| Err((path, Problem::new(what)));
        let [(kind, name)] = Vec::from_iter(self.resources())[..] else {
            return fail(
                path.clone(),
                "an ACL needs exactly one of `topic`, `group`, `transactional_id` and `cluster`",
            );
        };
        if name.is_empty() {
            return fail(path.clone(), "the name of the resource is empty; `*` stands for all");
        }
        let is_declared = names.has_real_clients
            || self.prefixed
            || name == WILDCARD
            || names.partition_count(name).is_some();
        if kind == ResourceType::Topic && !is_declared {
            let problem = Problem::new(format!("there is no topic `{name}`"));
            return Err((path.key("topic"), problem.near_or_list(name, names.topic_names())));
        }
        if self.prefixed && (self.cluster || name.ends_with(WILDCARD)) {
            return fail(path.name("prefixed"), "`prefixed` needs the beginning of a name, without `*`");
        }
        if self.operations.0.is_empty() {
            return fail(
                path.key("operations"),
                "`operations` is empty; expected an operation such as `Read`",
            );
        }
        self.operations.0.iter().enumerate().try_for_each(|(index, name)| {
            operation(kind, name).map(drop).map_err(|problem| (path.key("operations").index(index), problem))
        })
    }

    pub(crate) fn exists(&self, cluster: &Cluster<'_>) -> Result<(), Problem> {
        let release = cluster.era.release;
        let missing = |acl: &Acl| {
            let parts = [
                (acl.resource_type.exists_in(release), "resource type", acl.resource_type.name()),
                (acl.pattern.exists_in(release), "pattern type", acl.pattern.name()),
                (acl.operation.exists_in(release), "operation", acl.operation.name()),
            ];
            parts.into_iter().find(|(exists, ..)| !exists)
        };
        self.acls().iter().find_map(missing).map_or(Ok(()), |(_, what, name)| {
            Err(Problem::new(format!("the ACLs of release {release} have no {what} `{name}`")))
        })
    }
}

impl Verb<AclStep> for verb::GrantAcl {
    fn check(step: &AclStep, names: &Names, path: &Path) -> Result<(), Found> {
        step.check(names, path)
    }

    fn exists(step: &AclStep, cluster: &Cluster<'_>) -> Result<(), Problem> {
        step.exists(cluster)
    }
}

impl Verb<AclStep> for verb::RevokeAcl {
    fn check(step: &AclStep, names: &Names, path: &Path) -> Result<(), Found> {
        step.check(names, path)
    }

    fn exists(step: &AclStep, cluster: &Cluster<'_>) -> Result<(), Problem> {
        step.exists(cluster)
    }
}
