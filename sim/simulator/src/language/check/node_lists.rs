//! The words for all nodes of one kind, such as `controllers`, and the keys that take a list of clients or replicas. In
//! such a list, validation replaces a word or a rack with the names of its nodes.

use crate::language::check::names::{ClientKind, Names};
use crate::language::grammar::condition::Condition;
use crate::language::grammar::file::Scenario;
use crate::language::grammar::step::Step;
use crate::language::grammar::words::Role;
use crate::language::grammar::words::role::{ALL_BROKERS, ALL_CONSUMERS, ALL_CONTROLLERS, ALL_PRODUCERS};
use crate::language::syntax::problem::Problem;

/// Returns the error for the word `controllers` in a cluster with ZooKeeper.
pub(crate) fn no_controllers() -> Problem {
    Problem::new("`controllers` means the KRaft controllers, but the cluster uses ZooKeeper").help(
        "`controller` is the broker that is the controller. In a link, `zookeeper` is the ensemble, or with KRaft \
         all controllers",
    )
}

impl Names {
    /// Returns the names that a word such as `brokers` stands for, or `None` for any other word.
    pub(super) fn all_of_kind(&self, word: &str) -> Option<Vec<String>> {
        let clients = |kind: ClientKind| {
            self.clients
                .iter()
                .filter(|client| client.kind == kind)
                .map(|client| client.name.clone())
                .collect()
        };
        match word {
            ALL_BROKERS => Some(self.all_brokers().map(|broker| broker.name.clone()).collect()),
            ALL_CONTROLLERS => Some([&self.controllers[..], &self.combined_brokers].concat()),
            ALL_PRODUCERS => Some(clients(ClientKind::Producer)),
            ALL_CONSUMERS => Some(clients(ClientKind::Consumer)),
            _ => None,
        }
    }
}

/// Replaces `producers` and `consumers` in a list of clients with their names. Returns whether the list has changed.
fn spell_out_clients(clients: &mut Vec<String>, names: &Names) -> bool {
    if !clients.iter().any(|word| word == ALL_PRODUCERS || word == ALL_CONSUMERS) {
        return false;
    }
    let mut all = Vec::new();
    for word in clients.drain(..) {
        let meant = names.all_of_kind(&word).filter(|meant| !meant.is_empty());
        for name in meant.unwrap_or_else(|| vec![word]) {
            if !all.contains(&name) {
                all.push(name);
            }
        }
    }
    *clients = all;
    true
}

/// Replaces each reference to several nodes in a list with their names. Returns whether the list has changed. A
/// reference without any node stays, so that validation reports it.
fn spell_out_nodes(nodes: &mut Vec<Role>, names: &Names) -> bool {
    if !nodes.iter().any(Role::is_several) {
        return false;
    }
    let Ok(each) = names.each_node(&Role::List(nodes.clone())) else { return false };
    *nodes = each;
    true
}

fn spell_out_condition(condition: &mut Condition, names: &Names) {
    match condition {
        Condition::Isr(isr) => _ = spell_out_nodes(&mut isr.is.0, names),
        Condition::Elr(elr) => _ = spell_out_nodes(&mut elr.is, names),
        Condition::Quorum(quorum) => {
            if let Some(voters) = &mut quorum.voters {
                spell_out_nodes(&mut voters.0, names);
            }
        }
        Condition::All(parts) | Condition::Any(parts) => {
            parts.iter_mut().for_each(|part| spell_out_condition(part, names));
        }
        Condition::Not(part) => spell_out_condition(part, names),
        Condition::InEra(table) => {
            let parts = table.0.iter_mut().flat_map(|(_, parts)| &mut parts.0);
            parts.for_each(|part| spell_out_condition(part, names));
        }
        _ => {}
    }
}

/// Returns the key of a step that lists clients by name.
fn listed_clients(step: &mut Step) -> Option<&mut Vec<String>> {
    let clients = match step {
        Step::StopPolling(clients)
        | Step::PollAgain(clients)
        | Step::Jstack(clients)
        | Step::Close(clients)
        | Step::Unsubscribe(clients)
        | Step::Init(clients)
        | Step::Begin(clients)
        | Step::Commit(clients)
        | Step::Abort(clients)
        | Step::StopWorkload(clients) => clients,
        Step::PauseReading(step) | Step::ResumeReading(step) => &mut step.by,
        Step::Subscribe(step) => &mut step.by,
        Step::ShareSubscribe(step) => &mut step.by,
        Step::Process(step) => &mut step.by,
        Step::Application(step) => &mut step.by,
        Step::Records(step) => step.by.as_mut()?,
        _ => return None,
    };
    Some(&mut clients.0)
}

/// Replaces the references to several nodes in the lists of steps and of their conditions. Returns whether a step has
/// changed in a way that can define other names.
pub(super) fn spell_out(steps: &mut [Step], names: &Names) -> bool {
    let mut has_changed = false;
    for step in steps {
        match step.bare_mut() {
            Step::Machines(machines) => {
                has_changed |= machines.of.as_mut().is_some_and(|of| spell_out_nodes(&mut of.0, names));
            }
            Step::Expect(conditions) => {
                conditions.0.iter_mut().for_each(|condition| spell_out_condition(condition, names));
            }
            Step::RunUntil(until) => spell_out_condition(&mut until.condition, names),
            Step::When(when) => {
                spell_out_condition(&mut when.condition, names);
                has_changed |= spell_out(&mut when.steps, names);
            }
            other => {
                has_changed |= listed_clients(other).is_some_and(|clients| spell_out_clients(clients, names))
            }
        }
    }
    has_changed
}

/// Like [`spell_out`], for the steps and the cluster of a scenario.
pub(super) fn spell_out_scenario(scenario: &mut Scenario, names: &Names) -> bool {
    let mut has_changed = spell_out(&mut scenario.steps, names);
    for of in scenario.cluster.machines.0.iter_mut().filter_map(|machines| machines.of.as_mut()) {
        has_changed |= spell_out_nodes(&mut of.0, names);
    }
    for application in &mut scenario.cluster.application.0 {
        has_changed |= spell_out_clients(&mut application.by.0, names);
    }
    has_changed
}
