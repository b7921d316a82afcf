//! Tells the author of a scenario file what its format number means, or what the lack of one means.

use super::meanings::{Additions, leaves_reassignment_tool_open};
use kafka::rules::Rule;
use kafka::rules::controller::reassignment_tool::ReassignmentTool;
use simulator::language::check::eras;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::step::{Step, has_step};
use simulator::language::syntax::format::CURRENT;

/// Returns the note that a file has got a key or a rule that matters to its steps, because of its older format.
pub(super) fn on_additions(file_name: &str, number: u64, added: &Additions) -> Option<String> {
    let mut effects = Vec::new();
    if added.stops_topic_creation {
        effects.push(
            "no simulated client creates a missing topic (`\"clients_create_topics\": false`)".to_owned(),
        );
    }
    if let Some(tool) = added.reassignment_tool {
        let rule = format!("{}={tool}", ReassignmentTool::NAME);
        effects.push(format!("a reassignment with ZooKeeper writes the znode (the rule {rule})"));
    }
    if added.has_proxy {
        effects.push("a `cut` holds the data until the `heal` (`\"proxy\": true`)".to_owned());
    }
    if effects.is_empty() {
        return None;
    }
    Some(format!(
        "note: {file_name}: this file has format {number}, so {}. Write `\"format\": {CURRENT}` for Kafka's default.",
        effects.join(", and ")
    ))
}

/// Returns the advice for a file without a number, if one of its steps has another meaning in an older format.
pub(super) fn on_missing_number(scenario: &Scenario) -> Option<String> {
    let mut old_meanings = Vec::new();
    if has_step(&scenario.steps, |step| matches!(step, Step::Drop(_))) {
        old_meanings.push("With `\"format\": 1`, a `drop` loses messages without breaking the connection.");
    }
    if scenario.depends_on_topic_creation() && scenario.cluster.clients_create_topics.is_none() {
        old_meanings.push(
            "With `\"format\": 2`, no simulated client creates a topic that is missing before a `create_topic` or \
             after a `delete_topic`.",
        );
    }
    if leaves_reassignment_tool_open(scenario) && has_both_reassignment_tools(scenario) {
        old_meanings
            .push("With `\"format\": 2`, a reassignment with ZooKeeper writes the znode in every release.");
    }
    if has_step(&scenario.steps, |step| matches!(step, Step::Cut(cut) if cut.answer.is_none() && !cut.proxy))
    {
        old_meanings
            .push("With `\"format\": 3`, a `cut` holds the data, and the `heal` passes it on at once.");
    }
    if old_meanings.is_empty() {
        return None;
    }
    Some(format!(
        "this file has no format number, so it has format {CURRENT}, in which one of its steps has a new meaning. If \
         the file is older, add its number to keep the old meaning. {}",
        old_meanings.join(" ")
    ))
}

/// Returns whether a release in `verdicts` reassigns through the admin API although it uses ZooKeeper.
fn has_both_reassignment_tools(scenario: &Scenario) -> bool {
    let mut releases = scenario.verdicts.names().filter_map(|name| eras::read(name).ok());
    releases.any(|era| !eras::has_quorum(scenario, &era) && era.rules.reassignment_tool.uses_admin_api())
}
