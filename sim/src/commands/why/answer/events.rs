//! The lines of the report that quote events of the run.

use serde_json::{Value, json};
use simulator::base::layout::{PAGE, abbreviated, page, wrapped};
use simulator::causes::slice::{Part, SliceEvent};

/// Formats the events that led to a failure as lines of the report. A long text continues below its own start.
pub fn event_lines(selected: &[SliceEvent]) -> Vec<String> {
    let width = selected.iter().map(|one| one.who.chars().count()).max().unwrap_or(0);
    let digits = selected.iter().map(|one| one.at.millis().to_string().len()).fold(6, usize::max);
    selected.iter().flat_map(|one| lines(one, digits, width)).collect()
}

/// Formats one of the events that led to a failure as JSON.
pub fn event_data(selected: &SliceEvent) -> Value {
    json!({
        "ms": selected.at.millis(), "event": selected.event.map(|event| event.0), "who": selected.who, "text": selected.text,
        "rule": selected.decided.map(|rule| json!({ "name": rule.rule, "value": rule.value })),
    })
}

fn lines(event: &SliceEvent, digits: usize, width: usize) -> Vec<String> {
    let is_violation = event.part == Part::Claim && event.who.is_empty();
    let start = match &*event.who {
        "" if event.event.is_none() && !is_violation => format!("{:>digits$}  ── ", event.at.millis()),
        "" => format!("{:>digits$}  ", event.at.millis()),
        who => format!("{:>digits$}  {who:<width$}  ", event.at.millis()),
    };
    let text = if is_violation { event.text.as_str().into() } else { abbreviated(&event.text, 2 * PAGE) };
    let rule = event.decided.map_or(String::new(), |rule| format!("   rule {}: {}", rule.rule, rule.value));
    hanging(&start, &format!("{text}{rule}"))
}

/// Returns `start` followed by `text`, which is wrapped and continues below its own first word.
pub(super) fn hanging(start: &str, text: &str) -> Vec<String> {
    let indent = start.chars().count();
    let mut lines = Vec::new();
    for line in wrapped(text, page().saturating_sub(indent).max(page() / 3)) {
        lines.push(if lines.is_empty() { format!("{start}{line}") } else { format!("{:indent$}{line}", "") });
    }
    lines
}
