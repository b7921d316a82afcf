//! Renders a run as a Mermaid sequence diagram: its main events, and the messages that caused them.

use super::model::ViewModel;
use super::story::Kind;
use kafka::collections::{SortedMap, SortedSet};
use simulator::base::facts::EventId;
use simulator::base::layout::{abbreviated, harmless};
use simulator::story::timeline::{Fate, Message};
use std::fmt::Write;

/// The first line of the Mermaid diagram: a comment that says which program wrote the diagram.
pub const MARK: &str = "%% written by trial view";
/// The maximum number of characters in a label of the Mermaid diagram. Longer labels are truncated.
const LONGEST: usize = 160;
/// The maximum length of a diagram that Mermaid draws by default (`maxTextSize`), in UTF-16 code units.
const MAX_TEXT_SIZE: usize = 50_000;

/// Returns a warning if Mermaid will not draw this diagram with its default configuration.
pub(crate) fn size_warning(diagram: &str) -> Option<String> {
    let size = diagram.encode_utf16().count();
    (size > MAX_TEXT_SIZE).then(|| {
        format!(
            "warning: the diagram has {size} characters, and Mermaid draws at most {MAX_TEXT_SIZE} by default. Raise \
             `maxTextSize` in Mermaid's configuration, shorten the scenario (`trial shrink`), or use `--format html`."
        )
    })
}

/// Renders a run as a Mermaid sequence diagram.
pub fn mermaid(model: &ViewModel<'_>) -> String {
    let ViewModel { head, world, moments, story, .. } = model;
    let facts: SortedSet<EventId> = story
        .iter()
        .filter(|story_line| story_line.node.is_some())
        .map(|story_line| story_line.event)
        .collect();
    let mut arrows: SortedMap<EventId, Vec<&Message>> = SortedMap::new();
    for message in &moments.messages.all {
        match message.fate {
            Fate::Arrived(event) if facts.contains(&event) && message.from != message.to => {
                arrows.entry(event).or_default().push(message);
            }
            Fate::Lost(event) if !message.is_idle => arrows.entry(event).or_default().push(message),
            _ => {}
        }
    }
    let mut seen: SortedSet<usize> = story.iter().filter_map(|story_line| story_line.node).collect();
    let ends = arrows.values().flatten().flat_map(|message| [message.from, message.to]);
    seen.extend(ends.map(|node| usize::from(node.0)));
    let mut text = format!("{MARK}\nsequenceDiagram\n");
    let mut line = |line: String| writeln!(text, "  {line}").expect("writing to a string cannot fail");
    for node_id in &seen {
        let node_name = plain(&world.nodes.slots[*node_id].name);
        line(format!("participant n{node_id} as {node_name}"));
    }
    let all_participants = match (seen.first(), seen.last()) {
        (Some(first), Some(last)) if first != last => format!("n{first},n{last}"),
        (Some(only), _) => format!("n{only}"),
        (None, _) => return text,
    };
    line(format!("Note over {all_participants}: {} ({})", plain(&head.title), head.era));
    for story_line in story {
        // Keep the sequence diagram in time order: first draw the arrows for all messages that arrived up to this
        // event, and then the event itself.
        let later = arrows.split_off(&EventId(story_line.event.0 + 1));
        for (event, messages) in std::mem::replace(&mut arrows, later) {
            for message in messages {
                let arrow = if message.fate == Fate::Lost(event) { "-x" } else { "->>" };
                let words = plain(&moments.messages.words[message.words]);
                line(format!("n{}{arrow}n{}: {words}", message.from.0, message.to.0));
            }
        }
        let event_text = plain(&story_line.text);
        let millis = story_line.at.millis();
        match (story_line.node, story_line.kind) {
            (Some(node_id), _) => line(format!("Note over n{node_id}: {millis} ms: {event_text}")),
            (None, Kind::Step) => line(format!("Note over {all_participants}: ── {event_text}")),
            (None, Kind::Violated) => line(format!("Note over {all_participants}: VIOLATED {event_text}")),
            (None, _) => line(format!("Note over {all_participants}: {event_text}")),
        }
    }
    text
}

/// Truncates a label and escapes the characters that are special in Mermaid.
fn plain(text: &str) -> String {
    let one = |c: char| match c {
        '#' => "#35;".to_owned(),
        ';' => "#59;".to_owned(),
        '<' => "#lt;".to_owned(),
        '>' => "#gt;".to_owned(),
        c if c.is_control() => " ".to_owned(),
        c => c.to_string(),
    };
    harmless(&abbreviated(text, LONGEST).chars().map(one).collect::<String>()).into_owned()
}
