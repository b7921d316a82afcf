//! The story of a cluster that serves real clients. Such a run has no end, and its traffic is not limited.
//!
//! - [`selection`](super::selection) decides which events get a line. Records are counted, and never decoded.
//! - Of a series of similar events, the first few get a line. The last of these lines counts the others.
//! - Only the newest [`MOST_ENTRIES`] entries are kept, and each has a limited size.

use super::selection::{Leaders, Selected, Similar};
use super::traffic::Traffic;
use super::{Known, Origin, Recorder, line};
use crate::base::facts::{EventId, Fact, MessageEvent};
use crate::base::layout::shortened;
use crate::base::nodes::{ALL_CLIENTS, Nodes, Process, is_feeder};
use crate::story::entry::{Entry, Line, Voice};
use crate::story::kept::{Kept, Source};
use crate::story::wording::{LineContext, plain};
use crate::story::{Zoom, lanes};
use kafka::collections::SortedMap;
use kafka::command::Delivery;
use kafka::error::ErrorCode;
use kafka::ids::NodeId;
use kafka::messages::{ApiKey, Response};
use kafka::note::value::Value;
use kafka::note::{GroupNote, Note, ReplicaNote, TransactionNote};
use kafka::time::{Micros, Time};
use kafka::transaction::records::TransactionState;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The most entries that are kept. When there are more, the oldest tenth is removed.
pub const MOST_ENTRIES: usize = 10_000;

/// The most characters in the text of an entry.
const LONGEST_TEXT: usize = 600;

/// The most different remarks about the requests of clients.
const MOST_REMARKS: usize = 100;

/// A series of similar events ends after a gap of this length, or at the next step.
const LONGEST_GAP: Micros = Micros(5_000_000);

/// A summary of the client traffic is added before an event's line only if it covers at least this much time. Before a
/// step's heading, the summary is always added.
const TRAFFIC_INTERVAL: Micros = Micros(1_000_000);

/// The part of a [`Recorder`] that only a cluster with real clients has.
#[derive(Clone, Default, Debug)]
pub(super) struct Live {
    leaders: Leaders,
    series: SortedMap<Similar, Series>,
    traffic: Traffic,
    /// The next traffic summary line, still without text. It has the time of the latest line or the latest traffic.
    traffic_line: Option<Line>,
    /// The number of entries that were removed.
    left_out: usize,
    /// The remarks that [`Recorder::say_once`] has added.
    remarks: BTreeSet<String>,
}

/// Similar events that are close in time.
#[derive(Clone, Debug)]
struct Series {
    /// The number of events, with or without a line.
    count: u64,
    last: Time,
    /// The index in the story's entries of the last line that was added for this series.
    place: usize,
}

impl Recorder {
    /// Creates the recorder of a cluster that serves real clients.
    pub fn for_real_clients() -> Recorder {
        Recorder { on: true, closest: Zoom::Story, live: Some(Box::default()), ..Recorder::default() }
    }

    /// Returns whether the story is that of a cluster with real clients.
    pub(crate) fn is_live(&self) -> bool {
        self.live.is_some()
    }

    fn live(&mut self) -> &mut Live {
        self.live.as_mut().expect("the cluster serves real clients")
    }

    /// Adds a remark about a client's request, unless the story has it already. Returns whether the remark was added.
    pub fn say_once(&mut self, text: &str) -> bool {
        // The replay of a session with more detail has an ordinary story, which has every remark.
        let is_new = self.live.as_mut().is_none_or(|live| {
            live.remarks.len() < MOST_REMARKS && live.remarks.insert(shortened(text, LONGEST_TEXT))
        });
        if is_new {
            self.say(Voice::Says, text);
        }
        is_new
    }

    /// Reports a message that `from` has sent, and that has arrived on a closed connection. No step has dropped it.
    pub(crate) fn on_undelivered(&mut self, event: EventId, from: NodeId, fact: &Fact<'_>, known: Known<'_>) {
        let (api, side, to) = match *fact {
            Fact::Request { to, request, .. } => (Some(request.api()), "request", to),
            Fact::Response { to, response, .. } => (response.api(), "response", to),
            _ => unreachable!("only requests and responses are sent on connections"),
        };
        // Almost every consumer that closes has a Fetch request waiting, whose loss changes nothing.
        let Some(api) = api.filter(|api| *api != ApiKey::Fetch) else { return };
        let (nodes, origin) = (known.nodes, Origin { at: known.nodes.now, event, cause: event });
        let broker = match (nodes.is_external(from), nodes.is_external(to)) {
            (false, false) => return,
            (true, _) => to,
            (_, true) => from,
        };
        let api = api.name_in(&nodes.slot(broker).era);
        let similar = Similar::new("Undelivered", api, 1);
        if !self.extend_series(&similar, origin.at) {
            let (from, to) = (nodes.name(from), nodes.name(to));
            let text =
                format!("the {api} {side} from {from} to {to} arrives after its connection was closed");
            let line = self.live_line(origin, broker, text, known);
            self.add_to_series(Some(similar), line);
        }
    }

    /// Adds a line with a text that may be a program's own. `event` is the last event.
    pub(crate) fn on_remark(&mut self, event: EventId, node: NodeId, text: &str, known: Known<'_>) {
        if self.on {
            let origin = Origin { at: known.nodes.now, event, cause: event };
            let line = self.live_line(origin, node, shortened(text, LONGEST_TEXT), known);
            self.push(Entry::Line(line));
        }
    }

    /// Counts the records that a response gives to a real client. `event` is the last event.
    pub fn on_client_response(&mut self, event: EventId, response: &Response, known: Known<'_>) {
        if let (Response::Fetch(fetch), true) = (response, self.is_live()) {
            for fetched in fetch.partitions.iter().filter(|fetched| !fetched.records.is_empty()) {
                let origin = Origin { at: known.nodes.now, event, cause: event };
                self.traffic(origin, known).on_fetch(fetched.partition.topic, &fetched.records);
            }
        }
    }

    /// Reports an error code in the response of `broker` to a request of a real client. `event` is the last event.
    pub fn on_client_error(
        &mut self,
        event: EventId,
        (client, broker): (NodeId, NodeId),
        (api, error): (&'static str, ErrorCode),
        known: Known<'_>,
    ) {
        // Clients get these two errors in the normal course of joining a group and of negotiating versions.
        if !self.is_live() || error == ErrorCode::MEMBER_ID_REQUIRED || api == "ApiVersions" {
            return;
        }
        let nodes = known.nodes;
        let similar = Similar::new(api, format!("{} {}", error.code(), broker.0), 1);
        let origin = Origin { at: nodes.now, event, cause: event };
        if self.extend_series(&similar, origin.at) {
            return;
        }
        let era = &nodes.slot(broker).era;
        let name = if error.is_defined() { error.name(era).to_owned() } else { format!("{error:?}") };
        let text = format!("answers {api} from {} with {name}", nodes.name(client));
        let line = self.live_line(origin, broker, text, known);
        self.add_to_series(Some(similar), line);
    }

    #[inline(never)]
    pub(super) fn record_live(&mut self, origin: Origin, node: NodeId, fact: Fact<'_>, known: Known<'_>) {
        match fact {
            Fact::Delivery(Delivery::Failed { .. }) => {}
            // The records that feed a service are only counted.
            Fact::Delivery(_) | Fact::Note(_) if is_feeder(known.nodes.name(node)) => return,
            Fact::Note(Note::Transaction(id, _)) if is_feeder(id) => return,
            Fact::Note(note) => {
                self.noted.insert(note.name());
                if let Note::Group(
                    group,
                    GroupNote::MemberJoined { member } | GroupNote::MemberReplaced { member, .. },
                ) = note
                {
                    self.name_member(node, (group, member), known.nodes);
                }
                if self.count_traffic(origin, note, known) {
                    return;
                }
            }
            Fact::Request { event: MessageEvent::Sent | MessageEvent::Arrived, .. }
            | Fact::Response { event: MessageEvent::Sent | MessageEvent::Arrived, .. } => return,
            _ => {}
        }
        let Recorder { live: Some(live), names, news, .. } = self else { return };
        let Known { nodes, ledger } = known;
        let context = LineContext { node, nodes, names, ledger, news, many: true, closest: Zoom::Story };
        let Some(Selected { wording, similar }) = live.leaders.select(&fact, &context) else { return };
        if !self.has_begun || similar.as_ref().is_some_and(|similar| self.extend_series(similar, origin.at)) {
            return;
        }
        let context = self.live_context(node, known);
        let mut kept = Kept::of(&fact, &context);
        kept.fields.retain(|(_, value)| is_small(value));
        let mut line = line(origin, kept, wording, broker_states(nodes), &context);
        line.before = shortened(&line.text(), LONGEST_TEXT);
        (line.of, line.items, line.after, line.several, line.decided) =
            (None, Vec::new(), String::new(), None, None);
        if nodes.is_external(node) {
            line.who = ALL_CLIENTS.to_owned();
        }
        self.add_to_series(similar, line);
    }

    /// Counts an event that is part of ordinary traffic. Returns whether the event needs no line.
    fn count_traffic(&mut self, origin: Origin, note: &Note, known: Known<'_>) -> bool {
        match note {
            Note::Replica(partition, ReplicaNote::AppendedAsLeader { records, from }) => {
                if known.nodes.is_external(*from) || is_feeder(known.nodes.name(*from)) {
                    self.traffic(origin, known).on_append(partition.topic, records.count());
                } else if matches!(*known.nodes.slot(*from).process, Process::Producer(_)) {
                    // The steps of built-in producers give their records names, which the story shows.
                    records.entries().iter().for_each(|batch| self.names.on_append(*partition, batch));
                    return false;
                }
            }
            Note::Replica(
                _,
                ReplicaNote::AppendedAsFollower { .. } | ReplicaNote::HighWatermarkAdvanced { .. },
            ) => {}
            Note::Group(_, GroupNote::Committed { .. }) => self.traffic(origin, known).offset_commits += 1,
            Note::Transaction(
                _,
                TransactionNote::StateChanged { state: TransactionState::CompleteCommit, .. },
            ) => self.traffic(origin, known).transactions += 1,
            // A higher epoch gets a line, because it fences the previous producer of the transactional id.
            Note::Transaction(
                _,
                TransactionNote::StateChanged { state: TransactionState::Empty, producer: (_, 0), .. },
            ) => self.traffic(origin, known).transactional_ids += 1,
            _ => return false,
        }
        true
    }

    /// Returns the counters for the next traffic summary line, and sets that line's time to `origin`.
    fn traffic(&mut self, origin: Origin, known: Known<'_>) -> &mut Traffic {
        if self.live().traffic_line.is_none() {
            let clients = known.nodes.all_clients.expect("the cluster serves real clients");
            self.live().traffic_line = Some(self.live_line(origin, clients, String::new(), known));
            self.live().traffic = Traffic::starting_at(origin.at);
        }
        let Live { traffic, traffic_line, .. } = self.live();
        if let Some(line) = traffic_line {
            (line.at, line.event, line.until) = (origin.at, origin.event, origin.event);
        }
        traffic.last = origin.at;
        traffic
    }

    fn live_context<'a>(&'a self, node: NodeId, Known { nodes, ledger }: Known<'a>) -> LineContext<'a> {
        LineContext {
            node,
            nodes,
            names: &self.names,
            ledger,
            news: &self.news,
            many: true,
            closest: Zoom::Story,
        }
    }

    /// Returns a line about the messages of real clients.
    fn live_line(&self, origin: Origin, node: NodeId, text: String, known: Known<'_>) -> Line {
        let (records, fields) = (Vec::new(), Vec::new());
        let kept = Kept { source: Source::Message, kind: "Arrived", partition: None, records, fields };
        line(
            origin,
            kept,
            plain(Zoom::Story, text),
            broker_states(known.nodes),
            &self.live_context(node, known),
        )
    }

    /// If a series of similar events has reached its limit of lines, counts the new event in the series' last line and
    /// returns true.
    fn extend_series(&mut self, similar: &Similar, at: Time) -> bool {
        let Some(series) = self.live().series.get_mut(similar) else { return false };
        if series.count < similar.most || at.since(series.last) > LONGEST_GAP {
            return false;
        }
        (series.count, series.last) = (series.count + 1, at);
        let Series { count, place, .. } = *series;
        if let Some(Entry::Line(line)) = Arc::make_mut(&mut self.entries).get_mut(place) {
            line.after = similar.summary(count, (at.millis() > line.at.millis()).then_some(at));
        }
        true
    }

    fn add_to_series(&mut self, similar: Option<Similar>, mut line: Line) {
        line.before = with_short_uuids(&line.before);
        let at = line.at;
        self.push_live(Entry::Line(line));
        let Some(similar) = similar else { return };
        let place = self.entries.len() - 1;
        let series = self.live().series.entry(similar).or_insert(Series { count: 0, last: at, place });
        let count = if at.since(series.last) > LONGEST_GAP { 1 } else { series.count + 1 };
        *series = Series { count, last: at, place };
    }

    /// Adds an entry, after the line about the traffic that precedes it.
    pub(super) fn push_live(&mut self, mut entry: Entry) {
        let Live { traffic, traffic_line, series, .. } = self.live();
        match &mut entry {
            Entry::Line(line) if line.at.since(traffic.first) < TRAFFIC_INTERVAL => {
                if let Some(next) = traffic_line {
                    (next.at, next.event, next.until) = (line.at, line.until, line.until);
                    next.lanes = Arc::clone(&line.lanes);
                }
            }
            Entry::Step { heading: text, .. } | Entry::Words { text, .. } => {
                *text = shortened(text, LONGEST_TEXT);
                series.clear();
                self.report_traffic();
            }
            _ => self.report_traffic(),
        }
        if self.entries.len() >= MOST_ENTRIES {
            self.remove_oldest();
        }
        Arc::make_mut(&mut self.entries).push(entry);
    }

    /// Adds a line that summarizes the client traffic since the previous summary, if there was any traffic.
    pub(super) fn report_traffic(&mut self) {
        let Some(Live { traffic, traffic_line, .. }) = self.live.as_deref_mut() else { return };
        if let Some((line, text)) = traffic_line.take().zip(traffic.in_words()) {
            Arc::make_mut(&mut self.entries).push(Entry::Line(Line { before: text, ..line }));
        }
    }

    /// Replaces the oldest entries by one that says how many are left out.
    fn remove_oldest(&mut self) {
        let (removed, live) = (MOST_ENTRIES / 10, self.live());
        live.left_out += removed - usize::from(live.left_out > 0);
        live.series.clear();
        let text = format!("The first {} entries of the story are left out.", live.left_out);
        Arc::make_mut(&mut self.entries).splice(..removed, [Entry::Words { voice: Voice::Says, text }]);
    }
}

/// Returns one character for each broker, which says whether it is running, paused or down.
fn broker_states(nodes: &Nodes) -> Arc<str> {
    lanes::symbols(&[], nodes, |_, _| 0).into()
}

/// Abbreviates each UUID in a text to its first eight digits. Kafka Streams puts a UUID into its client ids.
pub fn with_short_uuids(text: &str) -> String {
    const SHAPE: &[u8] = b"xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
    let fits =
        |(byte, shape): (&u8, &u8)| if *shape == b'x' { byte.is_ascii_hexdigit() } else { byte == shape };
    let (mut short, mut rest) = (String::new(), text);
    while let Some(start) =
        rest.as_bytes().windows(SHAPE.len()).position(|part| part.iter().zip(SHAPE).all(fits))
    {
        short.extend([&rest[..start + 8], "…"]);
        rest = &rest[start + SHAPE.len()..];
    }
    short + rest
}

/// Returns whether a field of an event is small enough to be kept with the text that describes the event.
fn is_small(value: &Value) -> bool {
    match value {
        Value::Text(text) => text.len() <= 256,
        Value::List(values) => values.len() <= 16 && values.iter().all(is_small),
        Value::Fields(fields) => fields.iter().all(|(_, value)| is_small(value)),
        _ => true,
    }
}
