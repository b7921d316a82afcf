//! Summarizes repeated lines in the story: the first few are printed in full, and the last printed line shows how many
//! more there were.
//!
//! 1. Two lines are repetitions if they describe the same type of event in the same topic, even if their partitions,
//!    records or offsets differ.
//! 2. An ongoing condition, such as a producer whose requests keep failing or a consumer whose commits keep failing, is
//!    printed once. Its line gives the end time, the number of occurrences and the affected items. If the condition
//!    stops and later recurs, it is printed again only if the gap was long enough. Within one scenario step, the gap
//!    must exceed both 10 s and twice the longest earlier gap. Across scenario steps, it must exceed 1 s.
//! 3. For every other kind of event, only the first [`MOST`] lines of a scenario step are printed. For example, a
//!    reader does not need a thousand lines when a thousand partitions get a leader.
//!
//! Lines are summarized only at the default level of detail. The higher levels print every line.

use super::entry::Line;
use super::fact::{Fact, MessageEvent};
use super::repeat_summary::RepeatSummary;
use kafka::collections::SortedMap;
use kafka::ids::{BrokerId, Topic, TopicPartition};
use kafka::note::{BrokerNote, ClientNote, ControllerNote, Note, QuorumNote, ReplicaNote};
use kafka::time::{Micros, Time};

/// Limits the length of the story: during one scenario step, at most this many lines are printed about the same kind of
/// event. Further lines are only counted.
const MOST: u32 = 12;
/// Limits the output about the controller's event queue. At most this many lines are printed per scenario step for each
/// event type, such as `BrokerChange`.
const MOST_ROUTINE: u32 = 2;

/// An output line that repeats within this time is counted instead of printed. This applies even if a new scenario step
/// has started.
const REPEAT_WINDOW: Micros = Micros(1_000_000);
/// If a line is repeated within this time and in the same scenario step, the repetition is counted instead of printed.
const REPEAT_WINDOW_IN_STEP: Micros = Micros(10_000_000);

/// The maximum number of repeated lines that are kept in memory after being omitted from the story. They are kept so
/// that the `trial why` command can search them for the causes of a failure.
const KEPT: usize = 10_000;

/// The category of an event in the story. Lines about events of one category are counted together when the output omits
/// repeated lines.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Kind {
    name: &'static str,
    detail: &'static str,
    /// The topic of the event's partition. An event is never counted in a line about another topic.
    topic: Option<Topic>,
    most: u32,
}

impl Kind {
    /// Classifies an event so that repeated events of the same kind can be summarized in the story. Returns `None` for
    /// an event that must be printed every time.
    pub fn of(fact: &Fact<'_>, partition: Option<TopicPartition>) -> Option<Kind> {
        let topic = partition.or_else(|| partition_in_text(fact)).map(|partition| partition.topic);
        let kind = |name, detail| Some(Kind { name, detail, topic, most: MOST });
        match fact {
            Fact::Note(Note::Controller(ControllerNote::Event { name, .. })) => {
                Some(Kind { name: "Event", detail: name, topic, most: MOST_ROUTINE })
            }
            Fact::Note(note) => kind(note.name(), detail(note)),
            Fact::Delivery(delivery) => kind(delivery.name(), ""),
            Fact::Request { request, event: MessageEvent::Held, .. } => kind("Held", request.api().name()),
            Fact::Request { request, event: MessageEvent::Released, .. } => {
                kind("Released", request.api().name())
            }
            Fact::Waits(_) => kind("Waits", ""),
            _ => None,
        }
    }
}

/// Returns the partition of a note whose data in the story has it only as a field.
fn partition_in_text(fact: &Fact<'_>) -> Option<TopicPartition> {
    match fact {
        Fact::Note(
            Note::Quorum(
                QuorumNote::PartitionChanged { partition, .. } | QuorumNote::ReplicasPlaced { partition },
            )
            | Note::Client(
                ClientNote::BatchSplit { partition, .. }
                | ClientNote::BatchForgotten { partition }
                | ClientNote::FetchedInVain { partition, .. }
                | ClientNote::RecordThrew { partition, .. },
            ),
        ) => Some(*partition),
        _ => None,
    }
}

/// Returns the subtype of a note, such as "unclean" for an unclean leader election. The output limits repeated lines
/// separately for each subtype, so that many clean elections do not hide an unclean one.
fn detail(note: &Note) -> &'static str {
    match note {
        Note::Replica(_, ReplicaNote::Truncated { dropped, .. }) if !dropped.is_empty() => "drops",
        Note::Controller(ControllerNote::LeaderAndIsrWritten { unclean: true, .. }) => "unclean",
        Note::Controller(ControllerNote::LeaderAndIsrWritten { leader: BrokerId::NONE, .. }) => "nobody",
        Note::Controller(ControllerNote::LeaderAndIsrWritten { reason, .. }) => reason.name(),
        Note::Broker(BrokerNote::Saturated { resource }) => resource,
        Note::Controller(ControllerNote::PartitionState { to, .. }) => to.name(),
        Note::Controller(ControllerNote::ReplicaState { to, .. }) => to.name(),
        _ => "",
    }
}

/// Identifies an output line that keeps repeating. Two lines with the same key are repetitions of each other. The key
/// holds the kind of event, the node name, and the text before and after the line's items.
type OngoingKey = (Kind, [String; 3]);

/// Tracks an output line that keeps repeating because its cause persists, such as a producer whose requests keep
/// failing.
#[derive(Clone, Debug)]
struct Ongoing {
    step: u32,
    last: Time,
    /// The longest time so far between two consecutive occurrences of an output line that keeps repeating.
    pause: Micros,
    /// The index, in [`Repeats::others`], of the summary that counts the omitted repetitions of this output line.
    others: usize,
}

/// Counts the output lines about one kind of event in the current scenario step, so that their number can be limited.
#[derive(Clone, Debug)]
struct Printed {
    step: u32,
    /// How many lines about this kind of event were printed in the scenario step `step`, not counting omitted
    /// repetitions.
    cases: u32,
    /// Once a scenario step has printed its maximum number of lines for this kind of event, further lines are only
    /// counted. This is the index, in [`Repeats::others`], of the summary that counts them.
    others: usize,
}

/// Tracks the repeated lines in the story.
#[derive(Clone, Default, Debug)]
pub(super) struct Repeats {
    ongoing_by_key: SortedMap<OngoingKey, Ongoing>,
    printed: SortedMap<Kind, Printed>,
    others: Vec<RepeatSummary>,
    step: u32,
    kept: usize,
}

impl Repeats {
    /// Restarts the counts that limit how many lines are printed for each kind of event. Called at the start of each
    /// scenario step, and whenever text by the scenario's author is printed.
    pub fn begin_step(&mut self) {
        self.step += 1;
    }

    /// If `line` was repeated and the repetitions were not printed, returns a summary of those repetitions.
    pub fn beside(&self, line: &Line) -> Option<&RepeatSummary> {
        self.others.get(line.others?).filter(|others| others.count + others.records > 0)
    }

    /// Decides whether to print an output line or only count it as a repetition of an earlier line, and marks `line`
    /// accordingly. Returns `false` if the line can be discarded: it is not printed, and the limit on stored
    /// repetitions (`KEPT`) has been reached.
    pub fn judge(&mut self, kind: Kind, line: &mut Line) -> bool {
        let key = line.once.then(|| (kind, [line.who.clone(), line.before.clone(), line.after.clone()]));
        let ongoing = key.as_ref().and_then(|key| self.ongoing_by_key.get(key));
        let going_on = ongoing
            .filter(|ongoing| ongoing.is_continued_by(line.at, self.step))
            .map(|ongoing| ongoing.others);
        let place =
            going_on.or_else(|| self.too_many(kind)).unwrap_or_else(|| self.print_in_full(kind, line));
        let others = &mut self.others[place];
        others.records += line.records;
        // An ongoing condition, such as a request that keeps failing, is printed as one line. That line lists the
        // affected partitions and items, such as record names. The first occurrence always adds to those lists. A
        // repetition adds to them only while all earlier occurrences were on one node.
        if line.once && (line.others.is_some() || going_on.is_some() && !others.elsewhere) {
            line.of.iter().for_each(|of| others.partitions.add(of));
            line.items.iter().for_each(|item| others.items.add(item));
        }
        if line.others.is_none() {
            (others.count, others.until) = (others.count + 1, line.at);
            others.elsewhere |= *others.by != *line.who;
            others.are_similar |= going_on.is_none();
            line.is_counted = true;
            self.kept += 1;
        }
        if let Some(key) = key {
            let before = self.ongoing_by_key.get(&key);
            let pause = before.map_or(Micros::ZERO, |ongoing| ongoing.pause.max(line.at.since(ongoing.last)));
            let step = if going_on.is_some() { self.ongoing_by_key[&key].step } else { self.step };
            self.ongoing_by_key.insert(key, Ongoing { step, last: line.at, pause, others: place });
        }
        !line.is_counted || self.kept <= KEPT
    }

    /// Checks whether the current scenario step has already printed the maximum number of lines for this `kind` of
    /// event. If so, returns the index of the summary that counts the omitted lines. Otherwise returns `None`.
    fn too_many(&self, kind: Kind) -> Option<usize> {
        let printed = self.printed.get(&kind)?;
        (printed.step == self.step && printed.cases >= kind.most).then_some(printed.others)
    }

    /// Marks `line` as printed, and counts it towards the scenario step's limit for this kind of event. Returns the
    /// index of a new summary that will count the line's repetitions.
    fn print_in_full(&mut self, kind: Kind, line: &mut Line) -> usize {
        let (step, others) = (self.step, self.others.len());
        let cases =
            self.printed.get(&kind).filter(|printed| printed.step == step).map_or(0, |printed| printed.cases);
        self.printed.insert(kind, Printed { step, cases: cases + 1, others });
        self.others.push(RepeatSummary {
            until: line.at,
            by: line.who.as_str().into(),
            ..RepeatSummary::default()
        });
        line.others = Some(others);
        others
    }
}

impl Ongoing {
    /// Returns whether a repetition of an output line follows the previous repetition soon enough to be counted instead
    /// of printed. `at` is the time of the new repetition, and `step` is its scenario step.
    fn is_continued_by(&self, at: Time, step: u32) -> bool {
        let pause = at.since(self.last);
        match self.step == step {
            true => pause <= REPEAT_WINDOW_IN_STEP.max(Micros(self.pause.0 * 2)),
            false => pause <= REPEAT_WINDOW,
        }
    }
}
