//! The scenario steps that restart nodes with another release or other settings, one node or all in turn.

use super::shutdown::{Shutdown, check_grace_period, grace_period_in_words};
use super::{Verb, verb};
use crate::base::nodes::Status;
use crate::base::spec::NodeSpec;
use crate::observers::trace::outline::Headings;
use crate::observers::trace::outline::event::Item;
use crate::scenarios::check::deployments::{Change, Refused, Start};
use crate::scenarios::check::members::member;
use crate::scenarios::check::mentions::{NodeKinds, role};
use crate::scenarios::check::settings::SettingsCheck;
use crate::scenarios::eras::has_quorum;
use crate::scenarios::names::Names;
use crate::scenarios::plan::plan_with;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::{At, EffectTracker, Needs, Runner, Stop};
use crate::scenarios::source::{Found, Path};
use crate::scenarios::strict::objects;
use crate::scenarios::words::{Role, Setting, Span, Table};
use kafka::command::MemberCommand;
use kafka::consumer::application::Doing;
use kafka::group::metadata::GroupState;
use kafka::ids::{NodeId, Offset};
use kafka::node::ExitReason;
use kafka::time::{Micros, Time};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How long a node is down by default, which stands for the start of its JVM.
pub const DOWN_FOR: Micros = Micros(5_000_000);
/// How long a rolling restart waits by default for one node to stop or to catch up.
pub const WITHIN: Micros = Micros(600_000_000);

/// The argument of the scenario step `restart_with`, which starts a node with another release or other settings.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct RestartWith {
    /// The broker, controller or client, or a rack or a list of them.
    pub node: Role,
    /// The Kafka release that the node runs from now on.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub release: Option<String>,
    /// The settings that change. `null` restores the default.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub settings: Table<Option<Setting>>,
}

/// The argument of the scenario step `rolling_restart`, which restarts nodes one at a time.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[non_exhaustive]
pub struct RollingRestart {
    /// `brokers`, `controllers`, `consumers` (all group members), a rack, or a list of nodes.
    pub of: Role,
    /// How long each node is down. Default: 5 s.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub down_for: Option<Span>,
    /// A fixed time from one node's start until the next node is stopped. By default the step waits until a broker is
    /// in all its ISRs, a controller has caught up, or a consumer's group is stable.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wait: Option<Span>,
    /// How long one node may take to stop or to catch up. After that, the step fails. Default: 10 minutes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub within: Option<Span>,
    /// The time after which a node that has not exited is killed, like `terminationGracePeriodSeconds` in Kubernetes.
    /// Default: no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub grace_period: Option<Span>,
    /// The Kafka release that the nodes run from now on.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub release: Option<String>,
    /// The settings that change. `null` restores the default.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub settings: Table<Option<Setting>>,
}

objects!(RestartWith, RollingRestart);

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
            Role::Node(name) => check.deployment(name, change, path)?,
            _ => check.deployment(&start.names.brokers[0].name, change, path)?,
        }
    }
    Ok(())
}

impl Runner<'_> {
    /// Gives a node that is down another release or other settings.
    pub(super) fn deploy(&mut self, node: NodeId, change: Change<'_>, path: &Path) -> Result<(), Stop> {
        if change.is_empty() {
            return Ok(());
        }
        let (scenario, name) = (self.ready.scenario(), self.world.nodes.name(node));
        let names = self.extended_names.as_ref().unwrap_or(&self.ready.names);
        let start = Start { scenario, names, era: self.era };
        let deployed =
            self.deployments.apply(start, name, change, path).map_err(|refused| match refused {
                Refused::Setting(_, era, error) => {
                    let what = format!("{name} cannot start with Kafka {era}: {error}");
                    Stop::Bad((path.clone(), Problem::new(what)))
                }
                Refused::Other(found) => Stop::Bad(found),
            })?;
        let spec = self.initial_spec.get_or_insert_with(|| plan_with(scenario, names, self.era).spec);
        let index = usize::from(node.0);
        let changed = NodeSpec { era: deployed.era, kind: deployed.kind, ..spec.nodes[index].clone() };
        let initial = std::mem::replace(&mut spec.nodes[index], changed);
        self.world.deploy(node, spec, &scenario.also_check);
        spec.nodes[index] = initial;
        change.user().into_iter().for_each(|user| self.world.set_user(node, user));
        Ok(())
    }

    fn restart_with(&mut self, node: NodeId, change: Change<'_>, path: &Path) -> Result<(), Stop> {
        self.must_be(node, &[Status::Down], path)?;
        self.heading(&format!("restart {}{}", self.world.nodes.name(node), change.in_words()));
        self.deploy(node, change, path)?;
        self.start_again(node);
        Ok(())
    }
}

impl RestartWith {
    fn change(&self) -> Change<'_> {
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

    fn ends(restart: &RestartWith, run: &Runner<'_>, earlier: &mut EffectTracker) {
        verb::Restart::ends(&restart.node, run, earlier);
    }

    fn act(restart: &RestartWith, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, _) = run.find(&restart.node, &at.argument.key("node"))?;
        run.restart_with(node, restart.change(), &at.argument)
    }
}

impl RollingRestart {
    /// Returns the step with all its defaults.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn of(of: Role) -> RollingRestart {
        RollingRestart {
            of,
            down_for: None,
            wait: None,
            within: None,
            grace_period: None,
            release: None,
            settings: Table::default(),
        }
    }

    fn change(&self) -> Change<'_> {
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

    /// Returns the nodes to restart. A word such as `brokers` means only those that are running.
    fn nodes(&self, run: &Runner<'_>, path: &Path) -> Result<Vec<NodeId>, Stop> {
        let Some(all) = self.all_of_a_kind(run.names()) else {
            let each = run.each_node(&self.of).map_err(|problem| Stop::Bad((path.clone(), problem)))?;
            return each.iter().map(|role| Ok(run.process_in(role, &[Status::Up], path)?.0)).collect();
        };
        let is_active = |node: &NodeId| {
            let is_client = run.ready.names.client(run.world.nodes.name(*node)).is_some();
            run.observed().runs(*node) && (!is_client || run.applications.subscribed.contains_key(node))
        };
        Ok(all.iter().filter_map(|role| run.who(role)).filter(is_active).collect())
    }

    /// Restarts the next of the nodes `left`, and then the others. The active controller is restarted last.
    fn restart_next(
        self,
        mut left: Vec<NodeId>,
        is_first: bool,
        run: &mut Runner<'_>,
        at: &At<'_>,
    ) -> Result<(), Stop> {
        if left.is_empty() {
            return Ok(());
        }
        let controller = run.who(&Role::Controller);
        let node = left.remove(left.iter().position(|node| Some(*node) != controller).unwrap_or(0));
        // The outline has the steps of the first restart, and then one line for all others.
        let headings = if is_first { Headings::Shown } else { Headings::Hidden };
        if !is_first {
            let restart =
                Item::FurtherRestart { at: run.world.now(), node: run.world.nodes.name(node).into() };
            run.world.recorder.change_outline(|outline| outline.add(restart));
        }
        run.with_headings(headings.clone(), |run| self.stop(node, run, at))?;
        run.then_sleep(self.down_for.map_or(DOWN_FOR, |span| span.0));
        run.then(move |run, at| {
            run.with_headings(headings, |run| run.restart_with(node, self.change(), &at.argument))?;
            self.wait_for(node, run);
            run.then(move |run, at| self.restart_next(left, false, run, at));
            Ok(())
        });
        Ok(())
    }

    fn stop(&self, node: NodeId, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let name = run.world.nodes.name(node).to_owned();
        let (stopped, within) = (format!("{name} has stopped"), self.within.map_or(WITHIN, |span| span.0));
        if run.ready.names.client(&name).is_none() {
            let shutdown = Shutdown { node: Role::Node(name), grace_period: self.grace_period };
            verb::Shutdown::act(&shutdown, run, at)?;
            run.then_check_until(stopped, within, move |run| !run.observed().runs(node));
            return Ok(());
        }
        let limit = grace_period_in_words(self.grace_period);
        run.heading(&format!("stop {name} cleanly{limit}: it finishes its records, and closes the consumer"));
        if let Some(Span(grace_period)) = self.grace_period {
            run.world.begin_grace_period(node, grace_period);
        }
        run.applications.away.insert(node);
        run.command_member(node, MemberCommand::Poll(false));
        self.then_await_consumer(run, stopped.clone(), move |run| {
            let application = run.world.nodes.member(node).map(|member| &member.application);
            let is_idle = application.is_none_or(|it| {
                it.doing == Doing::Nothing && it.next_done_at() == Time::NEVER && !it.awaits_flush()
            });
            !run.observed().runs(node) || (is_idle && !run.is_in_transaction(node))
        });
        run.then(move |run, _| {
            run.command_member(node, MemberCommand::Close);
            Ok(())
        });
        self.then_await_consumer(run, stopped, move |run| {
            run.world.nodes.member(node).is_none_or(|it| it.is_closed())
        });
        run.then(move |run, _| {
            run.world.end(node, Some(ExitReason::ShutDown));
            Ok(())
        });
        Ok(())
    }

    /// Adds a wait for one stage of stopping a consumer. `is_done` must also hold once the consumer is killed.
    fn then_await_consumer(
        &self,
        run: &mut Runner<'_>,
        what: String,
        is_done: impl Fn(&Runner<'_>) -> bool + 'static,
    ) {
        let within = self.within.map_or(WITHIN, |span| span.0);
        match self.grace_period {
            Some(Span(grace_period)) if grace_period <= within => then_watch_closely(run, is_done),
            _ => run.then_check_until(what, within, is_done),
        }
    }

    fn wait_for(&self, node: NodeId, run: &mut Runner<'_>) {
        if let Some(Span(wait)) = self.wait {
            return run.then_sleep(wait);
        }
        let nodes = &run.world.nodes;
        let committed = nodes.agreed.as_ref().map_or(Offset::ZERO, |agreed| agreed.committed_to());
        let name = nodes.name(node).to_owned();
        let within = self.within.map_or(WITHIN, |span| span.0);
        let is_over =
            move |run: &Runner<'_>| !run.observed().runs(node) || has_caught_up(node, committed, run);
        run.then_check_until(format!("{name} has caught up"), within, is_over);
        run.then(move |run, at| match run.observed().runs(node) {
            true => Ok(()),
            false => Err(run.unmet(
                format!("the rolling restart cannot continue, because {name} has exited"),
                &[],
                at.step,
            )),
        });
    }
}

/// Adds a wait that checks `is_done` every millisecond. With the usual interval, the time until the next check would
/// use up a grace period although the process does not need it.
fn then_watch_closely(run: &mut Runner<'_>, is_done: impl Fn(&Runner<'_>) -> bool + 'static) {
    run.then(move |run, _| {
        if !is_done(run) {
            run.then_sleep(Micros::from_millis(1));
            then_watch_closely(run, is_done);
        }
        Ok(())
    });
}

/// Returns whether a restarted node does its work again. A controller must have the metadata up to `committed`.
fn has_caught_up(node: NodeId, committed: Offset, run: &Runner<'_>) -> bool {
    let (nodes, observed) = (&run.world.nodes, run.observed());
    if run.ready.names.client(nodes.name(node)).is_some() {
        return nodes.member(node).is_some_and(|member| {
            let group = observed.group_view(member.membership.group());
            member.membership.is_settled()
                && group.is_some_and(|(_, group)| group.state() == GroupState::Stable)
        });
    }
    let has_metadata = nodes.quorum_controller(node).is_none_or(|(controller, _)| {
        nodes.active_controller().is_some() && controller.committed_to() >= committed
    });
    let is_in_sync = nodes.broker(node).is_none_or(|broker| {
        let (id, mut partitions) = (broker.id(), nodes.control_plane().partitions().into_iter());
        let is_in_isr =
            |partition| observed.state(partition).is_some_and(|(state, _)| state.isr.contains(&id));
        broker.is_serving()
            && observed.is_registered(id)
            && partitions.all(|partition| !observed.assigned(partition).contains(&id) || is_in_isr(partition))
    });
    has_metadata && is_in_sync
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
        if roll.all_of_a_kind(names).is_some() {
            return Ok(());
        }
        let path = path.key("of");
        let each = names.each_node(&roll.of).map_err(|problem| (path.clone(), problem))?;
        each.iter().try_for_each(|node| match node {
            Role::Node(name) if names.client(name).is_some() => member(names, name, &path),
            _ => role(names, node, NodeKinds::Controllers, &path).map_err(|(path, problem)| {
                (path, problem.help("`of` can also be `brokers`, `controllers` or `consumers`"))
            }),
        })
    }

    fn settings(roll: &RollingRestart, check: &mut SettingsCheck<'_>, path: &Path) -> Result<(), Found> {
        let names = check.start.names;
        let nodes = roll.all_of_a_kind(names).map_or_else(|| names.each_node(&roll.of), Ok);
        check_change(&nodes.map_err(|problem| (path.key("of"), problem))?, roll.change(), check, path)
    }

    fn needs_time(_: &RollingRestart) -> bool {
        false
    }

    fn no_effect(roll: &RollingRestart, run: &Runner<'_>) -> Option<String> {
        let is_empty = roll.nodes(run, &Path::default()).is_ok_and(|nodes| nodes.is_empty());
        is_empty.then(|| match roll.of.to_string().as_str() {
            "controllers" => "the cluster has no separate controller that is running".to_owned(),
            "consumers" => "no running consumer, other than share consumers, has a subscription".to_owned(),
            _ => "no broker is running".to_owned(),
        })
    }

    fn act(roll: &RollingRestart, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        roll.clone().restart_next(roll.nodes(run, &at.argument.key("of"))?, true, run, at)
    }

    fn needs(_: &RollingRestart, _: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        None
    }
}
