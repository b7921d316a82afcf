//! Executes the steps `share_subscribe` and `set_group`.

use super::Act;
use super::admin::committed;
use crate::language::check::internal_topics::Uses;
use crate::language::check::verbs::share::values;
use crate::language::grammar::step::share::{RESTART_DELAY, SetGroup, ShareSubscribe};
use crate::language::grammar::step::verb;
use crate::runner::{At, Runner, Stop};
use kafka::collections::{Collect, SharedSort};
use kafka::command::NodeCommand;
use kafka::ids::Topic;
use kafka::share::{AcknowledgeType, ShareBehaviour, ShareCommand};
use std::sync::Arc;

impl ShareSubscribe {
    fn command(&self) -> ShareCommand {
        let mut behaviour = ShareBehaviour::default();
        let bytes = |value: &String| value.clone().into();
        behaviour.processing = self.processing.map(|span| span.0).unwrap_or_default();
        behaviour.slow =
            self.slow.iter().flat_map(|slow| &slow.0).map(|(value, span)| (bytes(value), span.0)).collect();
        // The list is part of the run's hash, which must not depend on the order of a file's keys.
        behaviour.slow.shared_sort();
        for (list, kind) in
            [(&self.releases, AcknowledgeType::Release), (&self.rejects, AcknowledgeType::Reject)]
        {
            behaviour.refused.extend(values(list).map(|value| (bytes(value), kind)));
        }
        (behaviour.fatal, behaviour.restart_delay) =
            (values(&self.dies_on).map(bytes).collect(), RESTART_DELAY);
        (behaviour.renews, behaviour.commits) = (self.renews == Some(true), self.commits == Some(true));
        ShareCommand::Subscribe(
            self.to.0.iter().map(|name| Topic::new(name)).collect(),
            Some(Arc::new(behaviour)),
        )
    }
}

impl Act<ShareSubscribe> for verb::ShareSubscribe {
    fn no_effect(step: &ShareSubscribe, run: &Runner<'_>) -> Option<String> {
        let is_unchanged = |name: &String| {
            run.world.nodes.find(name).is_some_and(|node| {
                run.applications.shared.get(&node) == Some(&step.command())
                    && !run.applications.restarts.reopened.contains(&node)
                    && run.has_close_returned(node).is_none()
            })
        };
        step.by
            .0
            .iter()
            .all(is_unchanged)
            .then(|| format!("{} already has this subscription", step.by.0.join(", ")))
    }

    fn act(step: &ShareSubscribe, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let nodes = run.running(&step.by.0, &at.argument)?;
        let verb = if nodes.len() == 1 { "shares" } else { "share" };
        run.heading(&format!("{} {verb} {}", step.by.0.join(", "), step.to.0.join(", ")));
        if step.late_state_topic == Some(true) {
            run.create_small_internal_topics(Uses { groups: false, transactions: false, shares: true });
        }
        for node in nodes {
            run.applications.restarts.reopened.remove(&node);
            run.applications.shared.insert(node, step.command());
            run.world.submit(node, NodeCommand::Share(step.command()));
        }
        Ok(())
    }
}

impl SetGroup {
    fn changes(&self) -> impl Iterator<Item = (&String, Option<&String>)> {
        self.settings.0.iter().map(|(name, value)| (name, value.as_ref().map(|value| &value.0)))
    }
}

impl Act<SetGroup> for verb::SetGroup {
    fn no_effect(step: &SetGroup, run: &Runner<'_>) -> Option<String> {
        let stored = committed(run)?.group_settings().remove(&*step.group).unwrap_or_default();
        step.changes()
            .all(|(name, value)| stored.get(name) == value)
            .then(|| format!("group {} already has these settings", step.group))
    }

    fn act(step: &SetGroup, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let words = step.changes().map(|(name, value)| {
            value.map_or(format!("remove {name}"), |value| format!("set {name}={value}"))
        });
        let text = format!("{} for group {}", words.collect::<Vec<_>>().join(", "), step.group);
        let settings = step.changes().map(|(name, value)| (name.clone(), value.cloned())).collect_btree_map();
        run.order(
            &text,
            NodeCommand::AlterGroupConfig { group: step.group.as_str().into(), settings },
            None,
            at,
        )
    }
}
