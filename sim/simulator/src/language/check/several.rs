//! Faults that name several nodes, by rack, in a list, or with a word such as `controllers`. Such a step stands for one
//! step for each node, all at the same instant.

use super::names::Names;
use super::node_lists::no_controllers;
use crate::language::grammar::step::{Kind, Step};
use crate::language::grammar::words::Role;
use crate::language::grammar::words::role::ALL_CONTROLLERS;
use crate::language::syntax::problem::Problem;
use kafka::collections::Collect;
use std::collections::BTreeSet;

impl Names {
    /// Returns one reference for each node of a rack, a list or a word such as `brokers`. Any other reference is
    /// returned as it is.
    ///
    /// # Errors
    /// If no broker is in the rack, or no node is of the kind.
    pub fn each_node(&self, role: &Role) -> Result<Vec<Role>, Problem> {
        if let Role::List(entries) = role {
            let mut all = Vec::new();
            for entry in entries {
                let new = self.each_node(entry)?.into_iter().filter(|node| !all.contains(node));
                all.extend(new.collect::<Vec<_>>());
            }
            return Ok(all);
        }
        if let Role::Node(word) = role
            && let Some(all) = self.all_of_kind(word)
        {
            if word == ALL_CONTROLLERS && !self.has_quorum {
                return Err(no_controllers());
            }
            if all.is_empty() {
                return Err(Problem::new(format!("the scenario has no {word}")));
            }
            return Ok(all.into_iter().map(Role::Node).collect());
        }
        let Role::Rack(rack) = role else { return Ok(vec![role.clone()]) };
        let brokers = self.racks.iter().filter(|(_, own)| own == rack);
        let brokers: Vec<Role> = brokers.map(|(broker, _)| Role::Node(broker.clone())).collect();
        if !brokers.is_empty() {
            return Ok(brokers);
        }
        let problem = Problem::new(format!("no broker is in rack `{rack}`"));
        let known: BTreeSet<&str> = self.racks.iter().map(|(_, rack)| rack.as_str()).collect_btree_set();
        Err(match known.is_empty() {
            true => problem.help("set `broker.rack` for each broker in `cluster.brokers`"),
            false => problem.near_or_list(rack, known),
        })
    }
}

/// Returns a copy of a fault, with `change` applied to each of its keys that takes one node, a rack or a list.
fn with_targets(step: &Step, change: &mut dyn FnMut(&mut Role)) -> Step {
    let mut step = step.clone();
    match step.bare_mut() {
        Step::Kill(node)
        | Step::Pause(node)
        | Step::Resume(node)
        | Step::Fence(node)
        | Step::ExpireSession(node)
        | Step::SyncClock(node) => change(node),
        Step::Restart(restart) => change(&mut restart.node),
        Step::Advertise(advertise) => change(&mut advertise.node),
        Step::Shutdown(shutdown) => change(&mut shutdown.node),
        Step::PowerOff(fault) => change(&mut fault.node),
        Step::SlowCpu(fault) => change(&mut fault.node),
        Step::StepClock(fault) => change(&mut fault.node),
        Step::SkewClock(fault) => change(&mut fault.node),
        Step::Disk(fault) => change(&mut fault.at),
        Step::LogDir(fault) => change(&mut fault.at),
        Step::RestartWith(restart) => change(&mut restart.node),
        Step::Reset(fault) => fault.between.iter_mut().for_each(change),
        Step::Hold(fault) | Step::Drop(fault) => fault.from.iter_mut().chain(&mut fault.to).for_each(change),
        Step::Delay(fault) => fault.from.iter_mut().chain(&mut fault.to).for_each(change),
        _ => {}
    }
    step
}

/// Returns the words with which a fault names its nodes.
pub(crate) fn targets(step: &Step) -> Vec<String> {
    let mut targets = Vec::new();
    with_targets(step, &mut |role| targets.push(role.to_string()));
    targets
}

/// Returns one step for each node that a fault names, or `None` if it names no rack and no list. `each_node` lists the
/// nodes of a rack or a list.
pub fn one_for_each_node(
    step: &Step,
    each_node: &dyn Fn(&Role) -> Result<Vec<Role>, Problem>,
) -> Result<Option<Vec<Step>>, Problem> {
    let mut several = None;
    if step.kind() == Kind::Fault {
        with_targets(step, &mut |role| {
            several = several.take().or_else(|| role.is_several().then(|| role.clone()))
        });
    }
    let Some(several) = several else { return Ok(None) };
    let mut steps = Vec::new();
    for node in each_node(&several)? {
        let mut node = Some(node);
        let one = with_targets(step, &mut |role| {
            if let Some(node) = node.take_if(|_| *role == several) {
                *role = node;
            }
        });
        steps.extend(one_for_each_node(&one, each_node)?.unwrap_or_else(|| vec![one]));
    }
    Ok(Some(steps))
}
