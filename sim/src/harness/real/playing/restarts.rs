//! The steps that restart a node or end its session: `restart_with`, `rolling_restart`, `fence` and `expire_session`.
//! Also the grace period of a shutdown.

use super::player::{Player, Stop, not_reached};
use crate::harness::real::layout::NodeKind;
use crate::harness::real::running::network::{Fate, Rule};
use crate::host::Signal;
use kafka::ids::NodeId;
use kafka::messages::ApiKey;
use kafka::time::Time;
use simulator::language::check::eras;
use simulator::language::grammar::step::RollingRestart;
use simulator::language::grammar::step::restarts::{DOWN_FOR, WITHIN};
use simulator::language::grammar::words::{Role, Setting, Span, Table};

const WAITS_FOR_SESSION: &str = "Trial ends a broker's session at once; on real Kafka, its heartbeats were held \
    until the session had timed out";

impl Player<'_> {
    /// Holds the heartbeats of a broker until ZooKeeper or the controller has ended its session.
    pub(super) fn end_session(&mut self, role: &Role) -> Result<(), Stop> {
        let node = self.node(role)?;
        let id = self.id(role).map_err(not_reached)?;
        let layout = self.cluster.layout;
        if layout.has_quorum {
            self.node(&Role::Controller)?;
        }
        let rule = self.cluster.network.add_rule(Rule {
            api: layout.has_quorum.then_some(ApiKey::BrokerHeartbeat),
            clients: Some(vec![node]),
            server: layout.select(|kind| kind == NodeKind::ZooKeeper).pop(),
            is_for_responses: false,
            left: u32::MAX,
            fate: Fate::Hold,
        });
        self.deviations.insert(WAITS_FOR_SESSION);
        let what = format!("the session of {} ends", layout.name(node));
        self.service.ending_sessions += 1;
        // The wait cannot fail, so that the heartbeats are always released.
        let deadline = self.cluster.now() + WITHIN;
        self.then_wait_until(&what, WITHIN, move |player| {
            !player.cluster.metadata.is_registered(id) || player.cluster.now() >= deadline
        });
        self.then(move |player| {
            player.service.ending_sessions -= 1;
            player.cluster.network.release(rule, player.cluster.now());
            if player.cluster.metadata.is_registered(id) {
                return Err(not_reached(format!("timed out waiting until {what}")));
            }
            Ok(())
        });
        Ok(())
    }

    pub(super) fn begin_grace_period(&mut self, node: NodeId, grace_period: Option<Span>) {
        if let Some(Span(length)) = grace_period {
            self.grace_periods.entry(node).or_insert(self.cluster.now() + length);
        }
    }

    /// Kills the processes that have not exited within their grace period.
    pub(super) fn end_grace_periods(&mut self) {
        for (node, end) in std::mem::take(&mut self.grace_periods) {
            if end > self.cluster.now() {
                self.grace_periods.insert(node, end);
            } else if self.cluster.is_running(node) {
                let name = self.cluster.layout.name(node);
                self.cluster.log(format_args!("── kill {name}: its grace period has ended"));
                self.cluster.signal(node, Signal::Kill);
                self.killed_late.insert(name.to_owned());
            }
        }
    }

    pub(super) fn restart_with(
        &mut self,
        node: NodeId,
        release: Option<&str>,
        settings: &Table<Option<Setting>>,
    ) -> Result<(), Stop> {
        self.end_closed_consumer(node);
        if !self.cluster.is_running(node) {
            self.cluster.launcher.deploy(
                node,
                release.map(eras::read).transpose()?.map(|era| era.release),
                settings,
            )?;
        }
        self.restart(node)
    }

    pub(super) fn begin_rolling_restart(&mut self, roll: &RollingRestart) -> Result<(), Stop> {
        let is_active = |node: &NodeId| match self.cluster.layout.kind(*node) {
            NodeKind::Consumer => {
                self.applications.get(node).is_some_and(|it| it.subscription.is_some())
                    || self.transforms.iter().any(|it| it.consumer == *node)
            }
            kind => kind.id().is_some(),
        };
        let nodes = match roll.all_of_a_kind(&self.ready.names) {
            Some(all) => all.iter().filter_map(|role| self.running(role).ok()).filter(is_active).collect(),
            None => {
                self.each_node(&roll.of)?.iter().map(|role| self.running(role)).collect::<Result<_, _>>()?
            }
        };
        self.restart_next(roll.clone(), nodes);
        Ok(())
    }

    /// Restarts the nodes in turn, the controller last.
    fn restart_next(&mut self, roll: RollingRestart, mut left: Vec<NodeId>) {
        if left.is_empty() {
            return;
        }
        let controller = self.cluster.controller();
        let node = left.remove(left.iter().position(|node| Some(*node) != controller).unwrap_or(0));
        let name = self.cluster.layout.name(node);
        let within = roll.within.map_or(WITHIN, |span| span.0);
        if self.cluster.layout.kind(node).is_client() {
            self.cluster.command(node, &serde_json::json!({ "do": "exit" }));
        } else {
            self.cluster.signal(node, Signal::Terminate);
        }
        self.begin_grace_period(node, roll.grace_period);
        self.then_wait_until(&format!("{name} has stopped"), within, move |player| {
            !player.cluster.is_running(node)
        });
        self.then_sleep(roll.down_for.map_or(DOWN_FOR, |span| span.0));
        self.then(move |player| {
            player.restart_with(node, roll.release.as_deref(), &roll.settings)?;
            let since = player.cluster.now();
            let what = format!("{} has caught up", player.cluster.layout.name(node));
            match roll.wait {
                Some(span) => player.then_sleep(span.0),
                None => player.then_wait_until(&what, within, move |player| player.is_back(node, since)),
            }
            player.then(move |player| {
                player.restart_next(roll, left);
                Ok(())
            });
            Ok(())
        });
    }

    /// Returns whether a node that was restarted at the time `since` has taken up its work again.
    fn is_back(&mut self, node: NodeId, since: Time) -> bool {
        let kind = self.cluster.layout.kind(node);
        let Some(id) = kind.id() else {
            let is_assigned =
                self.cluster.clients.consumers.get(&node).is_some_and(|it| it.assigned_at >= Some(since));
            let group = self.client_setting(node, "group.id").unwrap_or_default();
            return is_assigned
                && self.cluster.describe_group(group).is_some_and(|group| group.state == "Stable");
        };
        let metadata = &self.cluster.metadata;
        if !kind.is_broker() {
            return self.cluster.is_listening(node)
                && self.cluster.controller().is_some()
                && metadata.is_complete_at(id);
        }
        let mut states = metadata.partitions().into_iter().filter_map(|partition| metadata.state(partition));
        self.cluster.is_serving(node)
            && states.all(|state| !state.replicas.contains(&id) || state.isr.contains(&id))
    }
}
