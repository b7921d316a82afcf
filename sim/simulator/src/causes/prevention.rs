//! The changes to a test case that prevent several known flaws. A change for only one flaw is in that flaw's file.

use super::case::Case;
use super::change::{has_quorum, rules_of};
use crate::language::grammar::cluster::JournalWord;
use crate::language::grammar::file::Scenario;
use crate::language::grammar::step::{Application, DiskStep, Fault, Step, When};
use crate::language::grammar::words::{Role, Setting, Table};
use kafka::config::{ConfigKind, default_of};
use kafka::era::{Era, Release};

/// Values for `request.timeout.ms` and `delivery.timeout.ms` that are too long to expire during a run. The delivery
/// timeout must be longer than the request timeout.
pub(super) const LONG_TIMEOUTS: (&str, &str) = ("600000", "1200000");

/// Returns whether the test case's cluster uses eligible leader replicas (KIP-966), which is the default of KRaft
/// clusters from Kafka 4.1 on. The function recognizes those releases by a fix that came with 4.1: the controller
/// elects the last known leader only if that broker is unfenced (KAFKA-19522).
///
/// Returns `None` if only the run shows it: a step changes the feature, or its default may be that of another release.
pub(super) fn keeps_eligible(case: &Case) -> Option<bool> {
    const FEATURE: &str = "eligible.leader.replicas.version";
    let cluster = &case.plan.cluster;
    if !has_quorum(case) {
        return Some(false);
    }
    if without_steps(case, |step| matches!(step, Step::SetFeature(set) if set.feature == FEATURE)).is_some() {
        return None;
    }
    match cluster.features.get(FEATURE) {
        Some(Setting(level)) => Some(level != "0"),
        None if cluster.features.get("metadata.version").is_some() || !cluster.eras.is_empty() => None,
        None => Some(rules_of(case).values().contains(&("last-known-leader", "if-alive"))),
    }
}

/// Makes either the `controllers` of a quorum or the brokers flush their page caches before each power loss.
pub(super) fn written_back_by(case: &Case, controllers: bool) -> Option<Case> {
    let has_quorum = has_quorum(case);
    let mut count = 0;
    let steps = replace_steps(&case.plan.steps, &mut |step| match step {
        Step::PowerOff(off) if (has_quorum && is_controller(&off.node)) == controllers => {
            count += 1;
            let written = Step::Disk(DiskStep { at: off.node.clone(), fault: Fault::WrittenBack });
            vec![written, step.clone()]
        }
        step => vec![step.clone()],
    });
    (count > 0).then(|| Case { plan: Scenario { steps, ..case.plan.clone() }, ..case.clone() })
}

/// Returns a copy of the test case in which any flush makes all earlier file truncations durable. This change also
/// hides failures that depend on the loss of an unflushed directory entry.
pub(super) fn with_ordered_journal(case: &Case) -> Option<Case> {
    let mut plan = case.plan.clone();
    plan.cluster.disks.journal = JournalWord::InOrder;
    case.with_other_plan(plan)
}

/// Holds the responses of these APIs instead of their requests, if the plan resets connections. A sender repeats its
/// request after a reset, however long its timeouts are.
pub(super) fn with_responses_held(mut case: Case, apis: &[&str]) -> Case {
    if all_steps(&case.plan.steps).iter().any(|step| matches!(step, Step::Reset(_))) {
        case.plan.steps = replace_steps(&case.plan.steps, &mut |step| {
            let mut step = step.clone();
            if let Step::Hold(held) = &mut step {
                held.response |= held.api.as_deref().is_some_and(|api| apis.contains(&api));
            }
            vec![step]
        });
    }
    case
}

/// Removes the steps that set `max.message.bytes`, so that a coordinator can append all its records.
pub(super) fn without_size_limits(case: &Case) -> Option<Case> {
    without_steps(
        case,
        |step| matches!(step, Step::Set(set) if set.settings.get("max.message.bytes").is_some()),
    )
}

/// Removes the steps that make a log directory fail.
pub(super) fn without_directory_failures(case: &Case) -> Option<Case> {
    without_steps(case, |step| matches!(step, Step::LogDir(_)))
}

/// Gives all consumers the classic protocol, in which a member takes its assignment before it can join again.
pub(super) fn with_classic_protocol(case: &Case) -> Option<Case> {
    let mut plan = case.plan.clone();
    let clients = plan.cluster.clients.0.iter_mut().map(|(_, spec)| spec);
    for spec in clients.chain([&mut plan.cluster.consumers]) {
        spec.settings.0.retain(|(name, _)| name != "group.protocol" && name != "group.remote.assignor");
    }
    remove_application_options(&mut plan, |application| {
        application.matches_at_broker = None;
        application.revocation_takes = None;
    });
    case.with_other_plan(plan)
}

/// Applies `remove` to each `application` of a plan. One that has no option left would be invalid, and is dropped.
pub(super) fn remove_application_options(plan: &mut Scenario, remove: fn(&mut Application)) {
    let reduced = |application: &Application| {
        let mut application = application.clone();
        remove(&mut application);
        (!application.changes().is_empty()).then_some(application)
    };
    plan.cluster.application.0 = plan.cluster.application.0.iter().filter_map(reduced).collect();
    plan.steps = replace_steps(&plan.steps, &mut |step| match step {
        Step::Application(application) => Vec::from_iter(reduced(application).map(Step::Application)),
        _ => vec![step.clone()],
    });
}

pub(super) fn without_cleaner(case: &Case) -> Option<Case> {
    let mut plan = case.plan.clone();
    plan.cluster.settings.replace("log.cleaner.enable", "false");
    case.with_other_plan(plan)
}

/// Returns whether `role` names a controller in a KRaft cluster.
pub(super) fn is_controller(role: &Role) -> bool {
    match role {
        Role::Controller => true,
        Role::Node(name) => name.starts_with("controller-"),
        Role::List(entries) => entries.iter().any(is_controller),
        _ => false,
    }
}

/// Returns a copy of the test case with a known Kafka bug switched off, or `None` if the bug is already off. `rule` is
/// the name of the simulator's switch for the bug. `value` selects either a fix that no Kafka release has, or the
/// behaviour of an older release.
///
/// Switching the bug off can hide an unrelated failure only by shifting the timing of the run.
pub(super) fn with_rule(case: &Case, rule: &str, value: &str) -> Option<Case> {
    let before = rules_of(case);
    let mut rules = before;
    rules.set(rule, value).expect("the rule has this value");
    (rules != before).then(|| case.with(&[(rule.to_owned(), value.to_owned())]))
}

/// Returns a copy of the test case with a known KRaft bug switched off, or `None` for a ZooKeeper cluster. `rule` is
/// the name of the simulator's switch for the bug, and `value` is the setting that avoids the bug (see [`with_rule`]).
pub(super) fn with_quorum_rule(case: &Case, rule: &str, value: &str) -> Option<Case> {
    if has_quorum(case) { with_rule(case, rule, value) } else { None }
}

/// Returns a copy of the test case with a known bug of consumer groups switched off, or `None` before Kafka 4.0.
pub(super) fn with_group_rule(case: &Case, rule: &str, value: &str) -> Option<Case> {
    if rules_of(case).group_coordinator.is_new() { with_rule(case, rule, value) } else { None }
}

/// Returns the test case if it has share groups.
pub(super) fn with_share_groups(case: &Case) -> Option<&Case> {
    without_steps(case, |step| matches!(step, Step::ShareSubscribe(_))).map(|_| case)
}

/// Returns a copy of the test case with a known bug of share groups switched off, or `None` without share groups.
pub(super) fn with_share_rule(case: &Case, rule: &str, value: &str) -> Option<Case> {
    with_rule(with_share_groups(case)?, rule, value)
}

/// Returns a copy of the test case without the steps that match `is_removed`. Returns `None` if no step matches.
///
/// Callers remove steps to prevent a known Kafka bug. This also hides any other failure that needs those steps.
pub(super) fn without_steps(case: &Case, is_removed: impl Fn(&Step) -> bool) -> Option<Case> {
    let steps = replace_steps(&case.plan.steps, &mut |step| {
        Vec::from_iter((!is_removed(step)).then(|| step.clone()))
    });
    (steps != case.plan.steps).then(|| Case { plan: Scenario { steps, ..case.plan.clone() }, ..case.clone() })
}

/// Returns a copy of the test case without the steps that delete topics and create them again. This prevents a known
/// Kafka bug that needs a topic deletion, but also hides any other failure that a deletion causes.
pub(super) fn without_topic_deletion(case: &Case) -> Option<Case> {
    let mut deleted: Vec<String> = Vec::new();
    let steps = replace_steps(&case.plan.steps, &mut |step| match step {
        Step::DeleteTopic(delete) => {
            deleted.push(delete.topic.clone());
            Vec::new()
        }
        Step::CreateTopic(create) if deleted.contains(&create.topic) => Vec::new(),
        step => vec![step.clone()],
    });
    (!deleted.is_empty()).then(|| Case { plan: Scenario { steps, ..case.plan.clone() }, ..case.clone() })
}

/// Returns a copy of the test case with unclean leader elections disabled. This prevents a known Kafka bug that needs
/// an unclean election, but also hides any other failure that such an election causes.
pub(super) fn with_clean_elections(case: &Case) -> Option<Case> {
    const UNCLEAN: &str = "unclean.leader.election.enable";
    let mut plan = case.plan.clone();
    plan.cluster.set_on_all_servers(UNCLEAN, "false");
    for (_, topic) in &mut plan.cluster.topics.0 {
        topic.settings.0.retain(|(name, _)| name != UNCLEAN);
    }
    plan.steps = replace_steps(&plan.steps, &mut |step| match step {
        Step::ElectUnclean(_) => Vec::new(),
        Step::Set(set) if set.settings.get(UNCLEAN).is_some() => Vec::new(),
        step => vec![step.clone()],
    });
    let clean = case.with_other_plan(plan)?;
    // Where unclean elections are enabled, the election of an eligible replica without records counts as one.
    with_quorum_rule(&clean, "eligible-replicas", "assigned").or(Some(clean))
}

/// Returns `Some(case)` if the test case uses transactions, that is, if one of its clients has a `transactional.id`.
/// Otherwise returns `None`.
pub(super) fn with_transactions(case: &Case) -> Option<&Case> {
    let mut clients = case.plan.cluster.clients.0.iter();
    clients.any(|(_, client)| client.settings.get("transactional.id").is_some()).then_some(case)
}

/// Returns whether the test case is certain to bump the producer epoch for every transaction. This requires that all
/// nodes run Kafka 4.0 or later, and that the scenario does not set `transaction.version`.
pub(super) fn has_own_epochs(case: &Case) -> bool {
    let cluster = &case.plan.cluster;
    case.release.is_in(&[(Release::new(4, 0, 0), Release::NEXT)])
        && cluster.features.get("transaction.version").is_none()
        && cluster.eras.is_empty()
}

/// Returns whether a request can time out during a run with these settings. That is the case unless
/// `request.timeout.ms` is already set to the very long value in `LONG_TIMEOUTS`.
pub(super) fn can_time_out(settings: &Table<Setting>) -> bool {
    settings.get("request.timeout.ms").is_none_or(|Setting(value)| value != LONG_TIMEOUTS.0)
}

/// Gives transactional producers very long timeouts, so that they retry a request only if their connection breaks. As a
/// side effect, this prevents unrelated failures that depend on a producer timing out.
pub(super) fn with_long_producer_timeouts(case: &Case) -> Option<Case> {
    let mut plan = case.plan.clone();
    let has_delivery =
        default_of(ConfigKind::Producer, &Era::of(case.release), "delivery.timeout.ms").is_some();
    let mut count = 0;
    for (_, client) in &mut plan.cluster.clients.0 {
        let own = &mut client.settings;
        if own.get("transactional.id").is_some() && can_time_out(own) {
            own.replace("request.timeout.ms", LONG_TIMEOUTS.0);
            if has_delivery {
                own.replace("delivery.timeout.ms", LONG_TIMEOUTS.1);
            }
            count += 1;
        }
    }
    (count > 0).then(|| Case { plan, ..case.clone() })
}

/// Returns a copy of the test case in which a change of Kafka's behaviour is undone. The behaviour named `rule` is set
/// back from its newer value (`now`) to its older value (`before`). Returns `None` if the test case does not use the
/// newer value.
pub(super) fn with_rule_reverted(case: &Case, rule: &str, now: &str, before: &str) -> Option<Case> {
    with_rule(with_value(case, rule, now)?, rule, before)
}

/// Returns `Some(case)` if `rule` has this value in the test case.
pub(super) fn with_value<'a>(case: &'a Case, rule: &str, value: &str) -> Option<&'a Case> {
    rules_of(case).values().contains(&(rule, value)).then_some(case)
}

/// Replaces each step, including those nested in `when` steps, with the steps that the callback `with` returns for it.
pub(super) fn replace_steps(steps: &[Step], with: &mut dyn FnMut(&Step) -> Vec<Step>) -> Vec<Step> {
    let mut all = Vec::new();
    for step in steps {
        match step {
            Step::When(when) => {
                let steps = replace_steps(&when.steps, with);
                all.push(Step::When(When { steps, ..when.clone() }));
            }
            step => all.extend(with(step)),
        }
    }
    all
}

/// Returns all steps, with those nested in a `when` step in place of it.
pub(super) fn all_steps(steps: &[Step]) -> Vec<Step> {
    let mut all = Vec::new();
    replace_steps(steps, &mut |step| {
        all.push(step.clone());
        Vec::new()
    });
    all
}
