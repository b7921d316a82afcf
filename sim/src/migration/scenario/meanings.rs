//! Gives a scenario of an older format the steps, the key and the rule that have the old effect.
//!
//! | format | change |
//! |---|---|
//! | 2 | a `drop` step breaks the connection, which only went silent before |
//! | 3 | clients create missing topics, and from Kafka 2.4 on `reassign` uses the admin API with ZooKeeper too |
//! | 4 | TCP retransmits across a `cut`, which held the data like a proxy; `bootstrap.servers` takes effect |

use kafka::rules::Rule;
use kafka::rules::controller::reassignment_tool::ReassignmentTool;
use kafka::time::Micros;
use simulator::language::grammar::cluster::ControllerKind;
use simulator::language::grammar::file::{EventOrder, Scenario};
use simulator::language::grammar::step::calls::{Call, Method};
use simulator::language::grammar::step::{Delay, Step, each_step, has_step};
use simulator::language::grammar::words::{Setting, Span, Table};

/// The longest duration that a step could specify in format 1: 24 hours.
const LONGEST_SPAN_OF_FORMAT_1: Micros = Micros(24 * 3600 * 1_000_000);

/// What a conversion has added to a scenario, as far as it matters to the steps.
#[derive(Default)]
pub(super) struct Additions {
    pub(super) stops_topic_creation: bool,
    pub(super) reassignment_tool: Option<ReassignmentTool>,
    pub(super) has_proxy: bool,
}

/// Gives a scenario the meaning that it has in the format `number`.
pub(super) fn convert(scenario: &mut Scenario, number: u64) -> Additions {
    let mut added = Additions::default();
    if number < 2 {
        silence_drops(&mut scenario.steps);
    }
    if number < 3 {
        // The key is added even if no step deletes a topic, because a real client or a posted step can do that.
        if scenario.cluster.clients_create_topics.is_none() {
            scenario.cluster.clients_create_topics = Some(false);
            added.stops_topic_creation = scenario.depends_on_topic_creation();
        }
        // The releases in `verdicts` do not matter, because `--era` runs the file in any other.
        if leaves_reassignment_tool_open(scenario) {
            let tool = ReassignmentTool::with_znode(may_replace_reassignments(&scenario.steps));
            scenario.rules.put(ReassignmentTool::NAME, tool.to_string());
            added.reassignment_tool = Some(tool);
        }
    }
    if number < 4 {
        added.has_proxy = put_proxies(&mut scenario.steps);
        bootstrap_from_all_brokers(scenario);
    }
    added
}

/// Removes each client's `bootstrap.servers`, which had no effect before format 4.
fn bootstrap_from_all_brokers(scenario: &mut Scenario) {
    let remove = |settings: &mut Table<Setting>| settings.0.retain(|(name, _)| name != "bootstrap.servers");
    remove(&mut scenario.cluster.consumers.settings);
    scenario.cluster.clients.0.iter_mut().for_each(|(_, client)| remove(&mut client.settings));
    each_step(&mut scenario.steps, &mut |step| {
        if let Step::Call(Call { method: Method::Create(created), .. }) = step {
            remove(&mut created.settings);
        }
    });
}

/// Gives each `cut` the meaning that it had before format 4. Returns whether that has changed a step.
pub(in crate::migration) fn put_proxies(steps: &mut [Step]) -> bool {
    let mut has_changed = false;
    each_step(steps, &mut |step| {
        if let Step::Cut(cut) = step
            && cut.answer.is_none()
            && !cut.proxy
        {
            cut.proxy = true;
            has_changed = true;
        }
    });
    has_changed
}

/// Sets `allow_no_effect` in a plan that `trial explore` found before that key existed.
pub(super) fn allow_no_effect_in_found_plan(scenario: &mut Scenario) {
    let has_replay_line = scenario.about.first().is_some_and(|line| line.starts_with("trial replay era="));
    scenario.allow_no_effect |= has_replay_line && scenario.event_order == EventOrder::Drawn;
}

/// Replaces each `drop` step with one that loses messages without breaking the connection. That is a `hold`, unless a
/// `release` ends it: a `release` delivers held messages, so the step then becomes the longest `delay`.
fn silence_drops(steps: &mut [Step]) {
    let mut released = Vec::new();
    each_step(steps, &mut |step| {
        if let Step::Release(name) = step {
            released.push(name.clone());
        }
    });
    each_step(steps, &mut |step| {
        let Step::Drop(messages) = step else { return };
        let messages = messages.clone();
        *step = match released.iter().any(|name| name == "all" || messages.name.as_ref() == Some(name)) {
            true => Step::Delay(Delay::of(messages, Span(LONGEST_SPAN_OF_FORMAT_1))),
            false => Step::Hold(messages),
        };
    });
}

fn reassigns(step: &Step) -> bool {
    matches!(step, Step::Reassign(_) | Step::Throttle(_) | Step::MoveLeaders(_) | Step::DrainBroker(_))
}

/// Returns whether a scenario reassigns partitions with ZooKeeper, and has no rule that says with which tool.
pub(super) fn leaves_reassignment_tool_open(scenario: &Scenario) -> bool {
    has_step(&scenario.steps, reassigns)
        && scenario.cluster.controller == ControllerKind::ZooKeeper
        && !scenario.rules.names().any(|name| name.eq_ignore_ascii_case(ReassignmentTool::NAME))
}

/// Returns whether a `reassign` of a file before format 3 may replace a running reassignment.
///
/// Trial used to refuse that even in releases that accept it, which was wrong. A refusal of a plain `reassign` ended
/// the run, so the correction changes no run that completed. A run could go on after the refusal of any other step, so
/// a file with such a step keeps the refusal.
fn may_replace_reassignments(steps: &[Step]) -> bool {
    let mut plain_steps = 0;
    for step in steps {
        if matches!(step, Step::Reassign(_)) {
            plain_steps += 1;
        } else if has_step(std::slice::from_ref(step), reassigns) {
            return false;
        }
    }
    plain_steps > 1
}
