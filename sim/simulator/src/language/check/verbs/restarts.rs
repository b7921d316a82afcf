//! Checks the steps that restart nodes with another release or other settings.

use super::Verb;
use super::addresses::check_readiness;
use super::shutdown::check_grace_period;
use crate::language::check::deployments::Change;
use crate::language::check::eras::has_quorum;
use crate::language::check::members::member;
use crate::language::check::mentions::{NodeKinds, role};
use crate::language::check::names::Names;
use crate::language::check::settings::SettingsCheck;
use crate::language::grammar::step::addresses::NewAddress;
use crate::language::grammar::step::restarts::{RestartWith, RollingRestart};
use crate::language::grammar::step::verb;
use crate::language::grammar::words::Role;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;

/// Rejects a new release in `trial serve`, whose ports answer as one release.
pub(super) fn check_served(change: Change<'_>, names: &Names, path: &Path) -> Result<(), Found> {
    match names.has_real_clients && (change.release.is_some() || change.is_new) {
        true => {
            Err((path.clone(), Problem::new("`trial serve` cannot add a broker or change a node's release")))
        }
        false => Ok(()),
    }
}

/// Checks a change for each of the nodes. A role such as `controller` is checked as if it were the first broker.
fn check_change(
    nodes: &[Role],
    change: Change<'_>,
    check: &mut SettingsCheck<'_>,
    path: &Path,
) -> Result<(), Found> {
    let start = check.start;
    for node in nodes.iter().filter(|_| !change.is_empty()) {
        match node {
            Role::Node(name) if name.starts_with("controller-") && !has_quorum(start.scenario, start.era) => {
            }
            Role::Node(name) if start.names.admin_clients.contains(name) => {
                let problem = Problem::new(format!(
                    "{name} is an admin client, which has no release or settings of its own"
                ));
                return Err((path.clone(), problem.help("to start it as it was, use `restart`")));
            }
            Role::Node(name) => check.deployment(name, change, path)?,
            _ => check.deployment(&start.names.brokers[0].name, change, path)?,
        }
    }
    Ok(())
}

impl RestartWith {
    pub(crate) fn change(&self) -> Change<'_> {
        Change { release: self.release.as_deref(), settings: &self.settings, is_new: false }
    }
}

impl Verb<RestartWith> for verb::RestartWith {
    fn names(restart: &RestartWith, names: &mut Names, _: &Path) -> Result<(), Found> {
        names.later_users.extend(restart.change().user().flatten().map(str::to_owned));
        Ok(())
    }

    fn check(restart: &RestartWith, names: &Names, path: &Path) -> Result<(), Found> {
        if restart.change().is_empty() {
            let problem = Problem::new("this step changes nothing: it needs the key `release` or `settings`");
            return Err((path.clone(), problem.help("to start a node as it was, use `restart`")));
        }
        check_served(restart.change(), names, path)?;
        role(names, &restart.node, NodeKinds::Processes, &path.key("node"))
    }

    fn settings(restart: &RestartWith, check: &mut SettingsCheck<'_>, path: &Path) -> Result<(), Found> {
        let nodes =
            check.start.names.each_node(&restart.node).map_err(|problem| (path.key("node"), problem))?;
        check_change(&nodes, restart.change(), check, path)
    }
}

impl RollingRestart {
    pub(crate) fn change(&self) -> Change<'_> {
        Change { release: self.release.as_deref(), settings: &self.settings, is_new: false }
    }

    /// Returns the nodes that `of` can mean, if it is a word for all nodes of one kind.
    pub fn all_of_a_kind(&self, names: &Names) -> Option<Vec<Role>> {
        let in_group = names.clients.iter().filter(|client| client.spec.settings.get("group.id").is_some());
        let all: Vec<&String> = match self.of.to_string().as_str() {
            "brokers" => names.all_brokers().map(|broker| &broker.name).collect(),
            "controllers" => names.controllers.iter().collect(),
            "consumers" => in_group.map(|client| &client.name).collect(),
            _ => return None,
        };
        Some(all.into_iter().cloned().map(Role::Node).collect())
    }

    /// Returns the nodes of a rack or a list in `of`, which must be servers or group members.
    fn listed(&self, names: &Names, path: &Path) -> Result<Vec<Role>, Found> {
        let each = names.each_node(&self.of).map_err(|problem| (path.clone(), problem))?;
        each.iter().try_for_each(|node| match node {
            Role::Node(name) if names.client(name).is_some() => member(names, name, path),
            _ => role(names, node, NodeKinds::Controllers, path).map_err(|(path, problem)| {
                (path, problem.help("`of` can also be `brokers`, `controllers` or `consumers`"))
            }),
        })?;
        Ok(each)
    }
}

impl Verb<RollingRestart> for verb::RollingRestart {
    const WAITS: bool = true;

    fn names(roll: &RollingRestart, names: &mut Names, _: &Path) -> Result<(), Found> {
        names.later_users.extend(roll.change().user().flatten().map(str::to_owned));
        Ok(())
    }

    fn check(roll: &RollingRestart, names: &Names, path: &Path) -> Result<(), Found> {
        check_served(roll.change(), names, path)?;
        check_grace_period(roll.grace_period, path)?;
        if matches!(roll.address, Some(NewAddress::FormerOf(_))) {
            let problem = Problem::new("the nodes of a roll cannot all take the same address");
            return Err((path.key("address"), problem.help("expected `new`; or use `restart` for one node")));
        }
        let each = roll.all_of_a_kind(names).map_or_else(|| roll.listed(names, &path.key("of")), Ok)?;
        match roll.ready_after {
            Some(_) => each.iter().try_for_each(|node| check_readiness(names, node, path)),
            None => Ok(()),
        }
    }

    fn settings(roll: &RollingRestart, check: &mut SettingsCheck<'_>, path: &Path) -> Result<(), Found> {
        let names = check.start.names;
        let nodes = roll.all_of_a_kind(names).map_or_else(|| names.each_node(&roll.of), Ok);
        check_change(&nodes.map_err(|problem| (path.key("of"), problem))?, roll.change(), check, path)
    }

    fn needs_time(_: &RollingRestart) -> bool {
        false
    }
}
