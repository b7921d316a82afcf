//! Checks the steps that cut, heal or slow down network links, or reset their connections.

use super::Verb;
use crate::base::nodes::ALL_CLIENTS;
use crate::language::check::effects::{ALLOW, EffectContext};
use crate::language::check::mentions::link_end;
use crate::language::check::names::Names;
use crate::language::grammar::step::links::{Between, Cut, DropIdle, Link, SlowLink};
use crate::language::grammar::step::{Step, verb};
use crate::language::grammar::words::{Many, Role};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;

/// Checks that the cluster has every node that a network fault step names in its `from` and `to` keys.
fn both_sides(names: &Names, from: &Many<Role>, to: &Many<Role>, path: &Path) -> Result<(), Found> {
    for (key, many) in [("from", from), ("to", to)] {
        for (index, end) in many.0.iter().enumerate() {
            link_end(names, end, &path.key(key).index(index))?;
        }
    }
    Ok(())
}

impl Verb<Cut> for verb::Cut {
    fn check(cut: &Cut, names: &Names, path: &Path) -> Result<(), Found> {
        both_sides(names, &cut.from, &cut.to, path)?;
        if cut.proxy && cut.answer.is_some() {
            let problem = Problem::new("a proxy accepts every packet, so this cut has no `answer`");
            return Err((path.key("answer"), problem.help("remove `answer` or `proxy`")));
        }
        // Reject a `cut` step between a node and itself, because a node can always reach itself.
        match (&cut.from.0[..], &cut.to.0[..]) {
            ([node], [other]) if node == other && !node.is_several() => {
                let problem = Problem::new(format!("cannot cut the network link between {node} and itself"));
                Err((path.key("to"), problem))
            }
            _ => Ok(()),
        }
    }
}

/// Returns whether two lists of nodes from scenario steps might have a node in common. A role such as `leader of
/// orders-0` is assumed to match any node, because its node is not known until the run. With KRaft, `zookeeper` stands
/// for all controllers.
fn may_overlap(one: &Many<Role>, other: &Many<Role>) -> bool {
    let is_role = |role: &Role| role.is_several() || !matches!(role, Role::Node(name) if name != ALL_CLIENTS);
    let includes = |all: &Role, part: &Role| matches!((all, part), (Role::Node(all), Role::Node(part)) if all == "zookeeper" && part.starts_with("controller-"));
    let may_match = |one: &Role, other: &Role| {
        is_role(other) || one == other || includes(one, other) || includes(other, one)
    };
    one.0.iter().any(|one| is_role(one) || other.0.iter().any(|other| may_match(one, other)))
}

impl Verb<Link> for verb::Heal {
    fn check(link: &Link, names: &Names, path: &Path) -> Result<(), Found> {
        both_sides(names, &link.from, &link.to, path)
    }

    fn effect(link: &Link, whole: &EffectContext<'_>, path: &Path) -> Result<(), Found> {
        let cuts = whole.steps.iter().filter_map(|(step, _)| match step.bare() {
            Step::Cut(cut) => Some(cut),
            _ => None,
        });
        let cuts: Vec<&Cut> = cuts.collect();
        let overlaps = |cut: &&Cut| {
            (may_overlap(&cut.from, &link.from) && may_overlap(&cut.to, &link.to))
                || (may_overlap(&cut.from, &link.to) && may_overlap(&cut.to, &link.from))
        };
        if cuts.iter().any(overlaps) {
            return Ok(());
        }
        let text = |many: &Many<Role>| many.0.iter().map(Role::to_string).collect::<Vec<_>>().join(", ");
        let (from, to) = (text(&link.from), text(&link.to));
        let problem = Problem::new(format!(
            "no step cuts the link between {from} and {to}, so there is nothing to heal"
        ));
        let cut = cuts.iter().map(|cut| {
            let (from_nodes, to_nodes) = (text(&cut.from), text(&cut.to));
            format!("the link between {from_nodes} and {to_nodes}")
        });
        let cut: Vec<String> = cut.collect();
        let problem = match &cut[..] {
            [] => problem.help("the scenario has no `cut` step"),
            cut => problem.help(format!("the scenario only cuts {links}", links = cut.join("; "))),
        };
        Err((path.clone(), problem.help(ALLOW)))
    }

    fn needs_time(_: &Link) -> bool {
        false
    }
}

impl Verb<Between> for verb::Reset {
    fn check(reset: &Between, names: &Names, path: &Path) -> Result<(), Found> {
        let mut ends = reset.between.iter().enumerate();
        ends.try_for_each(|(index, end)| link_end(names, end, &path.key("between").index(index)))
    }
}

impl Verb<SlowLink> for verb::SlowLink {
    fn check(link: &SlowLink, names: &Names, path: &Path) -> Result<(), Found> {
        if link.latency.is_none() && link.jitter.is_none() && link.bandwidth.is_none() && link.loss.is_none()
        {
            let problem = Problem::new(
                "this step changes nothing: it needs the key `latency`, `jitter`, `bandwidth` or `loss`",
            );
            return Err((path.clone(), problem));
        }
        if link.bandwidth == Some(0) {
            return Err((
                path.key("bandwidth"),
                Problem::new("`bandwidth` must be at least 1 byte per second"),
            ));
        }
        both_sides(names, &link.from, &link.to, path)
    }
}

impl Verb<DropIdle> for verb::DropIdle {
    fn check(link: &DropIdle, names: &Names, path: &Path) -> Result<(), Found> {
        if link.after.0.millis() == 0 {
            return Err((path.key("after"), Problem::new("`after` must be at least 1ms")));
        }
        both_sides(names, &link.from, &link.to, path)
    }
}
