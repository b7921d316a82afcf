//! The lines of the report that quote events of the run.

use serde_json::{Value, json};
use simulator::observers::trace::layout::{PAGE, harmless};
use simulator::search::causes::slice::{Part, SliceEvent};

/// Formats the events that led to a failure as lines of the report.
pub fn event_lines(selected: &[SliceEvent]) -> Vec<String> {
    let width = selected.iter().map(|one| one.who.chars().count()).max().unwrap_or(0);
    selected.iter().map(|one| harmless(&line(one, width)).into_owned()).collect()
}

/// Formats one of the events that led to a failure as JSON.
pub fn event_data(selected: &SliceEvent) -> Value {
    json!({
        "ms": selected.at.millis(), "event": selected.event.map(|event| event.0), "who": selected.who, "text": selected.text,
        "rule": selected.decided.map(|rule| json!({ "name": rule.rule, "value": rule.value })),
    })
}

/// Formats one of the events that led to the failure as a line of the report.
fn line(selected: &SliceEvent, width: usize) -> String {
    let deciding_behaviour = selected.decided.map_or(String::new(), |rule| {
        let (kafka_behaviour_name, value_in_this_run) = (rule.rule, rule.value);
        format!("   rule {kafka_behaviour_name}: {value_in_this_run}")
    });
    let (time_ms, node_name, event_text) = (selected.at.millis(), &selected.who, &selected.text);
    let is_violation = selected.part == Part::Claim && selected.who.is_empty();
    let text = match selected.who.is_empty() {
        true => {
            let dashes = if selected.event.is_none() && !is_violation { "── " } else { "" };
            format!("{time_ms:>6}  {dashes}{event_text}{deciding_behaviour}")
        }
        false => format!("{time_ms:>6}  {node_name:<width$}  {event_text}{deciding_behaviour}"),
    };
    match !is_violation && text.chars().count() > 2 * PAGE {
        true => text.chars().take(2 * PAGE).chain(['…']).collect(),
        false => text,
    }
}
