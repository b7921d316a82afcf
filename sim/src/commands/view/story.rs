//! The lines of the story on the HTML page. Each line refers to an event. When the line is selected, the page shows the
//! cluster's state after that event.

use kafka::time::Time;
use serde::Serialize;
use serde_json::Value;
use simulator::base::facts::EventId;
use simulator::base::nodes::Nodes;
use simulator::checkers::Violation;
use simulator::story::entry::{Entry, Voice};
use simulator::story::json;
use simulator::story::recorder::Recorder;
use simulator::story::timeline::Timeline;

/// The kind of a line in the story, such as a step heading or a reported event.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// The start of a scenario step.
    Step,
    /// Narration by the scenario's author.
    Says,
    /// A question from the author to the reader.
    Asks,
    /// The scenario author's answer to a question that the scenario asks the reader.
    Answers,
    /// An event that a node reported.
    Fact,
    /// A process ended, or its machine lost power or data.
    Fault,
    /// This line of the story reports the violation of a property.
    Violated,
}

/// One line of the story on the HTML page.
#[derive(Clone, Debug)]
pub struct StoryLine {
    /// The event that belongs to this line: the HTML page shows the cluster as it was after this event.
    pub event: EventId,
    /// The simulated time of this line in the story on the HTML page.
    pub at: Time,
    /// The kind of this line in the story, such as a step heading, a node's event or a violation.
    pub kind: Kind,
    /// The name of the node that this line of the story is about. A broker's controller appears under its own name, not
    /// under the broker's name.
    pub who: String,
    /// For a line of the story on the HTML page, the index of the node that reported the event, if any.
    pub node: Option<usize>,
    /// The text that the HTML page shows for this line of the story.
    pub text: String,
    /// If the event on this line depends on a rule: the name of that rule, and its value in this run.
    pub rule: Option<(&'static str, &'static str)>,
    /// The event that this line of the story describes, as structured JSON data instead of text.
    pub facts: Value,
}

/// Builds the lines of the story for the HTML page. Also returns a table that maps each entry in `recorder` to the
/// index of its line, if it has one.
pub(super) fn lines(
    recorder: &Recorder,
    nodes: &Nodes,
    timeline: &Timeline,
    violations: &[Violation],
) -> (Vec<StoryLine>, Vec<Option<usize>>) {
    let entries = recorder.entries();
    let mut story: Vec<StoryLine> = Vec::new();
    let mut places = Vec::new();
    // Selecting a line on the HTML page shows the cluster as it was after that line's event. Some lines, such as
    // remarks by the scenario's author, have no event of their own. They use the event of the preceding line.
    let mut now = timeline.first;
    for (index, entry) in entries.iter().enumerate() {
        let plain = |event: EventId, kind: Kind, text: String| StoryLine {
            event,
            at: timeline.time(event),
            kind,
            who: String::new(),
            node: None,
            text,
            rule: None,
            facts: Value::Null,
        };
        let story_line = match entry {
            Entry::Step { at, heading } => {
                now = before(&entries[index..], timeline).max(now);
                Some(StoryLine { at: *at, ..plain(now, Kind::Step, heading.clone()) })
            }
            Entry::Words { voice, text } => {
                let kind = match voice {
                    Voice::Says => Kind::Says,
                    Voice::Asks => Kind::Asks,
                    Voice::Answers => Kind::Answers,
                };
                now = before(&entries[index..], timeline).max(now);
                Some(plain(now, kind, text.clone()))
            }
            Entry::Line(line) => recorder.sentence(line).map(|text| {
                now = line.until.max(now);
                let is_fault = line.is_of(&["Killed", "Exited", "LostPower", "DiskDamaged"]);
                StoryLine {
                    event: now,
                    at: line.at,
                    kind: if is_fault { Kind::Fault } else { Kind::Fact },
                    who: line.who.clone(),
                    node: Some(usize::from(line.node.0)),
                    text,
                    rule: line
                        .decided
                        .filter(|it| recorder.presentation().names(it))
                        .map(|it| (it.rule, it.value)),
                    facts: json::line(line, nodes),
                }
            }),
            Entry::Violated { at, property, report } => {
                let is_it =
                    |one: &&Violation| one.at == *at && one.property == property && one.report == *report;
                let event = violations.iter().find(is_it).map_or(now, |found| found.event);
                now = event.min(timeline.last_until(Time::NEVER)).max(now);
                let text = format!("{property}\n{}", report.join("\n"));
                Some(StoryLine { at: *at, ..plain(now, Kind::Violated, text) })
            }
            // Skip the tables of replica logs that the text output has, because the HTML page draws the logs itself.
            Entry::Table { .. } => None,
        };
        places.push(story_line.as_ref().map(|_| story.len()));
        story.extend(story_line);
    }
    (story, places)
}

/// Chooses the event that the HTML page displays when the user selects a step heading or an author's remark. These
/// lines have no event of their own.
///
/// The result is the last event before the next scenario step or reported event in `entries`. A heading therefore shows
/// the cluster's state before its step takes effect. A remark shows the state after everything that precedes it.
fn before(entries: &[Entry], timeline: &Timeline) -> EventId {
    let last = timeline.last_until(Time::NEVER);
    let mut until = last;
    for entry in entries {
        match entry {
            Entry::Step { at, .. } => until = until.min(timeline.last_until(*at)),
            Entry::Violated { at, .. } => return until.min(timeline.last_until(*at)),
            Entry::Line(line) => return until.min(EventId(line.event.0.saturating_sub(1))),
            Entry::Words { .. } | Entry::Table { .. } => {}
        }
    }
    until
}
