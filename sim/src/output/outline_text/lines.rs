//! Divides the entries of an outline into lines. Events share a line only if no step, remark or violation is printed
//! between them.

use super::likeness;
use super::wording;
use kafka::collections::SortedMap;
use kafka::coordinator::is_internal;
use kafka::ids::TopicPartition;
use kafka::time::Time;
use simulator::base::layout::{enumerated, page};
use simulator::simulation::World;
use simulator::story::entry::Voice;
use simulator::story::outline::event::{Event, Item};

/// The room that the time and the mark of a step need, with the margin of the page.
const BESIDE_STEPS: usize = 12;

/// One line of an outline, before it is wrapped.
pub(super) enum Line<'a> {
    Step {
        at: Time,
        text: String,
    },
    Words {
        voice: Voice,
        text: &'a str,
    },
    Table {
        partition: TopicPartition,
        rows: &'a [[String; 4]],
    },
    /// The first violation of a property, with the number of `further` ones.
    Violated {
        at: Time,
        property: &'a str,
        report: &'a [String],
        further: usize,
    },
    Events {
        at: Time,
        subject: String,
        text: String,
    },
    /// The number of lesser events for which the preceding lines had no room.
    Omitted {
        events: u64,
    },
}

#[derive(Default)]
struct Builder<'a> {
    has_several_partitions: bool,
    lines: Vec<Line<'a>>,
    /// The events since the last line.
    events: Vec<&'a Event>,
    /// The index of the line of each violated property.
    violated: SortedMap<&'a str, usize>,
    /// The nodes that a rolling restart has restarted since the last line, each with the time at which it began.
    further_restarts: Vec<(&'a str, Time)>,
}

/// Returns whether the cluster has more than one partition, apart from those of internal topics.
pub(super) fn has_several_partitions(world: &World) -> bool {
    let partitions = world.nodes.control_plane().partitions();
    partitions.iter().filter(|partition| !is_internal(partition.topic.name())).count() != 1
}

/// Returns the lines of the outline of a run.
pub(super) fn of(world: &World) -> Vec<Line<'_>> {
    let mut builder = Builder { has_several_partitions: has_several_partitions(world), ..Builder::default() };
    for item in world.recorder.outline().items() {
        builder.add(item);
    }
    builder.write_events();
    builder.lines
}

impl<'a> Builder<'a> {
    fn add(&mut self, item: &'a Item) {
        match item {
            Item::Event(event) => self.events.push(event),
            Item::Step { at, heading, also_for } if also_for.is_empty() => {
                self.add_step(*at, heading.clone())
            }
            Item::Step { at, heading, also_for } => {
                self.add_step(*at, format!("{heading} (also {})", enumerated(also_for)));
            }
            Item::FurtherRestart { at, node } => {
                if self.further_restarts.is_empty() {
                    self.write_events();
                }
                self.further_restarts.push((node, *at));
            }
            Item::Words { voice, text } => self.add_line(Line::Words { voice: *voice, text }),
            Item::Table { partition, rows } => self.add_line(Line::Table { partition: *partition, rows }),
            Item::Violated { at, property, report } => self.add_violation(*at, property, report),
        }
    }

    fn add_line(&mut self, line: Line<'a>) {
        self.write_events();
        self.lines.push(line);
    }

    /// Adds a step. Steps at the same time share a line, if they fit.
    fn add_step(&mut self, at: Time, text: String) {
        self.write_events();
        if let Some(Line::Step { at: known_at, text: known }) = self.lines.last_mut() {
            let joined = format!("{known} ── {text}");
            if known_at.millis() == at.millis() && joined.chars().count() + BESIDE_STEPS <= page() {
                *known = joined;
                return;
            }
        }
        self.lines.push(Line::Step { at, text });
    }

    fn add_violation(&mut self, at: Time, property: &'a str, report: &'a [String]) {
        if let Some(index) = self.violated.get(property) {
            let Line::Violated { further, .. } = &mut self.lines[*index] else {
                unreachable!("the index is that of a violation")
            };
            *further += 1;
            return;
        }
        // A violation can be a few microseconds older than the event that has revealed it.
        let at = self.events.last().map_or(at, |event| event.at.max(at));
        self.add_line(Line::Violated { at, property, report, further: 0 });
        self.violated.insert(property, self.lines.len() - 1);
    }

    /// Writes the lines for the events since the last line.
    fn write_events(&mut self) {
        let events = std::mem::take(&mut self.events);
        let restarts = std::mem::take(&mut self.further_restarts);
        if let Some((_, at)) = restarts.first() {
            let nodes: Vec<&str> = restarts.iter().map(|(node, _)| *node).collect();
            let order = if nodes.len() > 1 { ", one after the other" } else { "" };
            let text = format!("restart {} in the same way{order}", enumerated(&nodes));
            self.lines.push(Line::Step { at: *at, text });
        }
        let mut groups =
            if restarts.is_empty() { likeness::groups(&events) } else { likeness::by_kind(&events) };
        let omitted = likeness::shorten(&mut groups);
        for alike in groups {
            let wording::Worded { subject, text } = wording::of(&alike, self.has_several_partitions);
            self.lines.push(Line::Events { at: alike[0].at, subject, text });
        }
        if omitted > 0 {
            self.lines.push(Line::Omitted { events: omitted });
        }
    }
}
