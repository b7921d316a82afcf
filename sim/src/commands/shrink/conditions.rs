//! Shrinker pass that replaces a wait for a duration with a wait for a condition.
//!
//! The candidates are conditions that are true at the end of the wait but not at its start. Examples: a record is
//! acknowledged, a broker is the leader, the ISR has changed, a session has expired, a log has grown. With the
//! condition, the scenario must still fail in the same way, and for at least as many seeds. The condition with which
//! the scenario fails for the most seeds is chosen. In a tie, the most readable condition is chosen.

use super::bench::Bench;
use super::edits::{wait_for, with_step};
use super::waits::best;
use kafka::broker::replica::view::Role as ReplicaRole;
use kafka::coordinator::is_internal;
use kafka::ids::TopicPartition;
use simulator::causes::case::era_of;
use simulator::causes::executor::Executor;
use simulator::language::check::names::Names;
use simulator::language::grammar::condition::{
    Condition, ControllerIs, IsrIs, LeaderIs, Presence, ReplicaIs, SessionIs, StateIs, TransactionIs,
    TransactionStateWord,
};
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::groups::{CommittedIs, GroupIs, OwnsIs, StateWord};
use simulator::language::grammar::step::{RunUntil, Step, When};
use simulator::language::grammar::words::{Many, Partition, Role, Setting};
use simulator::language::syntax::json;
use simulator::language::syntax::ordered::Ordered;
use simulator::runner::Fork;
use simulator::runner::observe::ClusterView;

/// Tries to replace each scenario step that waits for a fixed duration (`run_for`) with a step that waits for a
/// condition (`run_until`).
pub fn all<C: Executor>(bench: &mut Bench<'_, C>) {
    let mut index = 0;
    while index < bench.plan().steps.len() && !bench.stopped {
        match &bench.plan().steps[index] {
            Step::RunFor(_) => wait(bench, index),
            Step::RunUntil(until) if counts(&until.condition) => acknowledged(bench, index),
            _ => {}
        }
        index += 1;
    }
}

/// Returns copies of a scenario in which one step waits for a simpler condition. For example, a compound condition
/// loses a part, or a condition on a replica or partition checks one field fewer.
pub fn plainer(plan: &Scenario) -> Vec<Scenario> {
    let mut candidates = Vec::new();
    for (index, step) in plan.steps.iter().enumerate() {
        let mut with = |step: Step| candidates.push(with_step(plan, index, step));
        match step {
            Step::RunUntil(until) => {
                for condition in less(&until.condition) {
                    with(Step::RunUntil(RunUntil { condition, within: until.within }));
                }
            }
            Step::When(when) => {
                for condition in less(&when.condition) {
                    with(Step::When(When { condition, ..when.clone() }));
                }
            }
            _ => {}
        }
    }
    candidates
}

fn less(condition: &Condition) -> Vec<Condition> {
    match condition {
        Condition::All(all) => {
            let mut fewer: Vec<Condition> = all.clone();
            for index in (0..all.len()).filter(|_| all.len() > 2) {
                let mut left = all.clone();
                left.remove(index);
                fewer.push(Condition::All(left));
            }
            for (index, one) in all.iter().enumerate() {
                for one in less(one) {
                    let mut plain = all.clone();
                    plain[index] = one;
                    fewer.push(Condition::All(plain));
                }
            }
            fewer
        }
        Condition::Any(any) => any.clone(),
        Condition::InEra(table) => table.0.iter().flat_map(|(_, own)| own.0.clone()).collect(),
        // Make simpler copies of the condition that a step waits for. Each copy omits one key of the condition's JSON
        // form. Skip any copy that does not parse as a condition.
        Condition::Replica(_) | Condition::State(_) | Condition::Leader(_) | Condition::Controller(_) => {
            let value = serde_json::to_value(condition).expect("a condition serializes to JSON");
            let Ordered::Object(entries) = Ordered::of(condition) else {
                unreachable!("a claim is an object")
            };
            let (claim, Ordered::Object(keys)) = &entries[0] else { return Vec::new() };
            let keys: Vec<&String> = keys.iter().map(|(key, _)| key).collect();
            let without = |key: &&String| {
                let mut value = value.clone();
                value[claim].as_object_mut()?.remove(key.as_str());
                json::from_value(&value).ok()
            };
            let claims = keys.iter().filter(|key| !matches!(key.as_str(), "at" | "of")).count();
            keys.iter().filter(|_| claims > 1).filter_map(without).collect()
        }
        Condition::Acked(values) if values.0.len() > 1 => {
            values.0.iter().map(|value| Condition::Acked(Many(vec![value.clone()]))).collect()
        }
        _ => Vec::new(),
    }
}

fn wait<C: Executor>(bench: &mut Bench<'_, C>, index: usize) {
    let mut conditions = newly_true(bench, index, &|after| conditions(&bench.ready().names.values, after));
    let single = plans(bench.plan(), index, conditions.iter().cloned());
    if best(bench, "conditions", &single, false) {
        return;
    }
    // The shrinker found no single wait condition that can replace this fixed-duration wait (`run_for`). Try waiting
    // for two conditions at once.
    conditions.truncate(6);
    let pairs = conditions.iter().enumerate().flat_map(|(place, one)| {
        conditions[place + 1..].iter().map(move |other| Condition::All(vec![one.clone(), other.clone()]))
    });
    let pairs = plans(bench.plan(), index, pairs);
    best(bench, "conditions", &pairs, false);
}

/// Returns the conditions on the cluster, its groups and its transactions that are true after the step at `index`, and
/// not before it.
pub(super) fn becoming_true<C: Executor>(bench: &Bench<'_, C>, index: usize) -> Vec<Condition> {
    let names = &bench.ready().names;
    newly_true(bench, index, &|after| [conditions(&names.values, after), of_clients(names, after)].concat())
}

/// Returns those of the `candidates` for the state after the step at `index` that are true then, and not before it.
fn newly_true<C: Executor>(
    bench: &Bench<'_, C>,
    index: usize,
    candidates: &dyn Fn(&Fork) -> Vec<Condition>,
) -> Vec<Condition> {
    let Some((before, after)) = bench.fork_before(index).zip(bench.fork_before(index + 1)) else {
        return Vec::new();
    };
    let era = era_of(bench.ready());
    let mut all = candidates(after);
    all.retain(|condition| after.meets(era, condition) && !before.meets(era, condition));
    if bench.unwanted.is_some() {
        all.retain(|condition| !counts_internal_records(condition));
    }
    all
}

/// Returns conditions on the groups and the transactions of a scenario, of which some are true in the state `now`.
fn of_clients(names: &Names, now: &Fork) -> Vec<Condition> {
    use TransactionStateWord::{CompleteAbort, CompleteCommit, Empty, Ongoing, PrepareAbort, PrepareCommit};
    let partitions = now.world.nodes.control_plane().partitions();
    let mut all = Vec::new();
    for client in &names.clients {
        if let Some(Setting(id)) = client.spec.settings.get("transactional.id") {
            let states = [Empty, Ongoing, PrepareCommit, PrepareAbort, CompleteCommit, CompleteAbort];
            all.extend(states.map(|is| Condition::Transaction(TransactionIs { id: id.clone(), is })));
        }
        let Some(Setting(group)) = client.spec.settings.get("group.id") else { continue };
        if names.share_consumers.contains(&client.name) {
            continue;
        }
        let node = now.world.nodes.find(&client.name).expect("a client is a node");
        let count = Some(ClusterView(&now.world).owned(node).len());
        all.push(Condition::Owns(OwnsIs { by: client.name.clone(), is: None, count }));
        let any = GroupIs {
            of: group.clone(),
            state: None,
            members: None,
            generation: None,
            generation_at_least: None,
        };
        for members in 0..=names.clients.len() {
            all.push(Condition::Group(GroupIs { members: Some(members), ..any.clone() }));
        }
        for state in [StateWord::PreparingRebalance, StateWord::CompletingRebalance, StateWord::Stable] {
            all.push(Condition::Group(GroupIs { state: Some(state), ..any.clone() }));
        }
        for partition in &partitions {
            let Some(offset) = now.world.checks.accounts().committed_offset(group, *partition) else {
                continue;
            };
            let of = Partition(*partition);
            all.push(Condition::Committed(CommittedIs {
                group: group.clone(),
                of,
                is: None,
                at_least: Some(offset.0),
            }));
        }
    }
    all
}

/// Returns whether a condition depends on how many records a coordinator has written, which varies on real Kafka.
fn counts_internal_records(condition: &Condition) -> bool {
    counts(condition) && matches!(condition, Condition::Replica(is) if is_internal(is.of.0.topic.name()))
}

/// Returns whether a wait condition depends on how many records are produced, as a condition on the log end offset
/// does. Such a condition might never be met after the shrinker removes records.
fn counts(condition: &Condition) -> bool {
    match condition {
        Condition::Replica(is) => {
            is.log_end_offset.is_some()
                || is.high_watermark.is_some()
                || is.log.is_some()
                || is.epochs.is_some()
        }
        Condition::All(all) => all.iter().any(counts),
        _ => false,
    }
}

/// Tries to make the scenario step at `index` wait until one particular record is acknowledged. This replaces a wait
/// condition that depends on the number of records, such as a condition on the log end offset.
fn acknowledged<C: Executor>(bench: &mut Bench<'_, C>, index: usize) {
    let acked = |value: &String| Condition::Acked(Many(vec![value.clone()]));
    let news = newly_true(bench, index, &|_| bench.ready().names.values.iter().rev().map(acked).collect());
    let candidates = plans(bench.plan(), index, news.into_iter());
    best(bench, "conditions", &candidates, false);
}

/// Returns one copy of the scenario for each of `conditions`. In each copy, the step at `index` is replaced with a
/// `run_until` step that waits for that condition.
fn plans(plan: &Scenario, index: usize, conditions: impl Iterator<Item = Condition>) -> Vec<Scenario> {
    conditions.map(|condition| with_step(plan, index, wait_for(condition))).collect()
}

/// Returns conditions that a scenario step could wait for instead of a fixed duration, such as "a record is
/// acknowledged". All are true in the saved simulation state `now`. The most readable conditions come first.
fn conditions<'a>(values: impl IntoIterator<Item = &'a String>, now: &Fork) -> Vec<Condition> {
    let observed = ClusterView(&now.world);
    let nodes = &now.world.nodes;
    let values: Vec<&String> = values.into_iter().collect();
    let mut all = Vec::new();
    all.extend(values.iter().map(|value| Condition::Acked(Many(vec![(*value).clone()]))));
    let partitions: Vec<TopicPartition> = nodes.control_plane().partitions();
    let name = |node| Role::Node(nodes.name(node).to_owned());
    for partition in &partitions {
        let of = Partition(*partition);
        let Some((state, _)) = observed.state(*partition) else { continue };
        let leader = nodes.broker_node(state.leader).map(name);
        if let Some(leader) = leader {
            all.push(Condition::Leader(LeaderIs { of, is: Some(leader), epoch: None }));
        }
        let isr: Option<Vec<Role>> =
            state.isr.iter().map(|broker| nodes.broker_node(*broker).map(name)).collect();
        // A scenario file cannot have an empty list in an `isr` condition.
        all.extend(isr.filter(|isr| !isr.is_empty()).map(|isr| Condition::Isr(IsrIs { of, is: Many(isr) })));
        let bare = StateIs {
            of,
            leader: Some(state.leader.0),
            leader_epoch: None,
            isr: None,
            controller_epoch: None,
            version: None,
        };
        all.push(Condition::State(bare.clone()));
        all.push(Condition::State(StateIs { leader_epoch: Some(state.leader_epoch.0), ..bare }));
    }
    for (broker, node) in nodes.broker_nodes() {
        let is = if observed.is_registered(broker) { Presence::There } else { Presence::Gone };
        all.push(Condition::SessionOf(SessionIs { node: name(node), is }));
    }
    for partition in &partitions {
        let of = Partition(*partition);
        for broker in observed.assigned(*partition) {
            let Some(node) = nodes.broker_node(*broker) else { continue };
            let Some(view) = observed.replica(node, *partition) else { continue };
            let bare = ReplicaIs::any(name(node), of);
            let replica = |change: &dyn Fn(&mut ReplicaIs)| {
                let mut is = bare.clone();
                change(&mut is);
                Condition::Replica(is)
            };
            match view.role {
                ReplicaRole::Leader => all.push(replica(&|is| is.leads = Some(true))),
                ReplicaRole::Follower(leader) => {
                    if let Some(leader) = nodes.broker_node(leader) {
                        all.push(replica(&|is| is.follows = Some(name(leader))));
                    }
                }
                ReplicaRole::Idle => {}
            }
            all.push(replica(&|is| is.log_end_offset = Some(view.log.end_offset().0)));
            all.push(replica(&|is| is.high_watermark = Some(view.high_watermark.0)));
            all.push(replica(&|is| is.leader_epoch = Some(view.leader_epoch.0)));
        }
    }
    if let (Some(broker), Some(epoch)) = observed.controller() {
        let is = nodes.broker_node(broker).map(name);
        all.push(Condition::Controller(ControllerIs { is, epoch: None }));
        all.push(Condition::Controller(ControllerIs { is: None, epoch: Some(epoch.0) }));
    }
    all.extend(nodes.broker_nodes().map(|(_, node)| Condition::Alive(name(node))));
    all.extend(nodes.broker_nodes().map(|(_, node)| Condition::Not(Box::new(Condition::Alive(name(node))))));
    all.extend(values.iter().map(|value| Condition::Failed(Many(vec![(*value).clone()]))));
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka::era::Era;
    use simulator::causes::case::Case;
    use simulator::runner::{Going, Keep};

    #[test]
    fn the_conditions_of_a_partition_with_an_empty_isr_can_be_written_and_read() {
        let text = r#"{ "title": "t", "verdicts": { "4.4": "holds" },
            "cluster": { "brokers": 1, "controllers": 1, "topics": { "t": { "assignment": [[0]] } } },
            "steps": [{ "kill": "broker-0" }, { "run_for": "12s" }] }"#;
        let case = Case::of(&serde_json::from_str(text).unwrap(), &Era::parse("4.4").unwrap(), 0);
        let gone = case.run(Going { keep: Keep::Steps, ..Going::default() }).unwrap();
        let end = gone.forks.last().unwrap();
        assert!(ClusterView(&end.world).state(TopicPartition::new("t", 0)).unwrap().0.isr.is_empty());
        let all = conditions([], end);
        let written = serde_json::to_string(&all).unwrap();
        assert_eq!(serde_json::from_str::<Vec<Condition>>(&written).unwrap(), all);
    }
}
