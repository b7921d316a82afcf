//! The recorder: collects what a story is told from. Records nothing unless asked.
//!
//! Facts become lines at once, because their words need the state as it is now (names of records, roles for the lanes).
//! Until the first [`Recorder::step`] it only learns names: the making of the cluster is no part of the story.
//! A table of replicas is drawn when roles change, at truncations and at `expect`; changes of one moment share one.
//! What nobody will look at so closely gets no words and no place.

pub use super::entry::{Entry, Line, Voice};
pub use super::fact::{Fact, MessageEvent};

use super::columns::is_told;
use super::fact::word;
use super::kept::{Kept, Source};
use super::lanes::Lanes;
use super::lines::{Scene, Wording};
use super::names::Names;
use super::news::News;
use super::repeats::{Kind, Others, Repeats};
use super::replicas::{self, Replicas};
use super::tables::Tables;
use super::waits::Waits;
use super::{SAME_MOMENT, Zoom};
use crate::checkers::ledger::Ledger;
use crate::net::Network;
use crate::world::facts::{EventId, LifeEvent, Wait};
use crate::world::nodes::Nodes;
use kafka::command::Delivery;
use kafka::ids::{BrokerId, NodeId, Offset, TopicPartition};
use kafka::note::{ClientNote, ControllerNote, Decided, GroupNote, Note, ReplicaNote};
use kafka::time::Time;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Collects what happened, in order.
#[derive(Clone, Default, Debug)]
pub struct Recorder {
    on: bool,
    counts: bool,
    telling: bool,
    closest: Zoom,
    entries: Arc<Vec<Entry>>,
    /// What ZooKeeper noted last, if nothing was recorded since and it has no place among the entries.
    aside: Option<Line>,
    names: Names,
    news: News,
    replicas: Replicas,
    lanes: Lanes,
    repeats: Repeats,
    tables: Tables,
    decided: BTreeSet<Decided>,
    noted: BTreeSet<&'static str>,
    /// Those of them that were counted, in the order in which they came.
    counted: Vec<&'static str>,
    controller: Option<BrokerId>,
    waits: Waits,
    refused: BTreeMap<Arc<str>, String>,
}

/// What facts are put into words by: who is there, and what became of what was sent.
#[derive(Copy, Clone)]
pub struct Known<'a> {
    /// The processes.
    pub nodes: &'a Nodes,
    /// The sends.
    pub ledger: &'a Ledger,
}

/// When something happened: at which time, after which event, and what caused that.
#[derive(Copy, Clone)]
struct Moment {
    at: Time,
    event: EventId,
    cause: EventId,
}

impl Recorder {
    /// A recorder that records (`wanted`), or one that ignores everything.
    pub fn new(wanted: bool) -> Recorder {
        Recorder { on: wanted, closest: Zoom::closest(), ..Recorder::default() }
    }

    /// From now on names of notes, and the rules that decided, are kept although nothing is told: for coverage.
    pub fn count_notes(&mut self) {
        self.counts = true;
    }

    /// Whether nodes should make notes.
    pub fn wants_notes(&self) -> bool {
        self.on || self.counts
    }

    /// A note, which a recorder that only counts may want.
    #[inline]
    pub fn count(&mut self, note: &Note) {
        if self.counts {
            self.decided.extend(note.decided());
            // Nearly every note is of a kind that was counted before, and then its name is at the same address.
            let name = note.name();
            if !matches!(note, Note::Ruled(_)) && !self.counted.iter().any(|known| std::ptr::eq(*known, name))
            {
                self.counted.push(name);
                self.noted.insert(name);
            }
        }
    }

    /// Whether it records: else nobody needs to build facts.
    pub fn is_on(&self) -> bool {
        self.on
    }

    /// What was recorded.
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// The cases like a line that have none of their own.
    pub(super) fn others(&self, line: &Line) -> Others {
        self.repeats.beside(line).cloned().unwrap_or_default()
    }

    /// A line as a story tells it: with the cases like it that have none of their own. None if it is such a case, or is told only to
    /// whoever looks closer.
    pub fn sentence(&self, line: &Line) -> Option<String> {
        is_told(line, Zoom::Story).then(|| line.text_beside(self.others(line)))
    }

    /// The rules that decided something in the part that is told.
    pub fn decided(&self) -> &BTreeSet<Decided> {
        &self.decided
    }

    /// The names of all notes that were made in the part that is told.
    pub fn noted(&self) -> &BTreeSet<&'static str> {
        &self.noted
    }

    /// Records' names.
    pub fn names(&self) -> &Names {
        &self.names
    }

    /// Takes a fact. `cause` is the event that caused `event`.
    #[inline]
    pub fn record(
        &mut self,
        event: EventId,
        cause: EventId,
        at: Time,
        node: NodeId,
        fact: Fact<'_>,
        known: Known<'_>,
    ) {
        // Most facts are messages, and few look at them so closely.
        if fact.zoom_of_message().is_some_and(|zoom| zoom > self.closest) {
            self.aside = None;
        } else if self.on {
            self.take(event, cause, at, node, fact, known);
        }
    }

    #[inline(never)]
    fn take(
        &mut self,
        event: EventId,
        cause: EventId,
        at: Time,
        node: NodeId,
        fact: Fact<'_>,
        known: Known<'_>,
    ) {
        let nodes = known.nodes;
        let is_news = self.learn(event, at, node, &fact, known);
        // That a process starts it says itself.
        if !self.telling || matches!(fact, Fact::Life(LifeEvent::Started, _)) {
            return;
        }
        if let Fact::Note(note) = fact {
            self.decided.extend(note.decided());
            if matches!(note, Note::Ruled(_)) {
                return;
            }
            self.noted.insert(note.name());
        }
        if self.tables.are_due(at) {
            self.draw();
        }
        // A table that waits shows what came of the moment, and so what is told before it is drawn.
        let mut table = fact.changed_replica().filter(|changed| self.tables.awaits(*changed));
        self.aside = None;
        if is_news || self.closest > Zoom::Story {
            let moment = Moment { at, event, cause };
            table = self.tell(moment, node, &fact, is_news, known).or(table);
        }
        if let Some(partition) = table {
            self.ask_for_table(at, partition, nodes);
        }
        // A process that ends changes its row in every table that waits.
        if matches!(fact, Fact::Life(..)) {
            for partition in self.tables.waiting() {
                self.ask_for_table(at, partition, nodes);
            }
        }
    }

    /// A batch on a machine's disk is damaged: its bytes are not those of its CRC any more.
    pub fn damaged(&mut self, node: NodeId, partition: TopicPartition, offset: Offset) {
        if self.on {
            self.replicas.damaged(node, partition, offset);
        }
    }

    /// Whether it is time to ask clients what they wait for.
    #[inline]
    pub fn asks_for_waits(&self, now: Time) -> bool {
        self.on && self.telling && self.waits.are_due(now)
    }

    /// Who has waited so long that it is worth a line, and for what.
    pub fn long_waits(&mut self, nodes: &Nodes, network: &Network) -> Vec<(NodeId, Wait)> {
        self.waits.look(nodes, network)
    }

    /// The cluster is up, with this controller: the story may begin.
    pub fn begin(&mut self, controller: Option<BrokerId>) {
        self.controller = controller;
    }

    /// With what a record was refused last, so that its producer tried again, and when.
    pub fn refused(&self, name: &str) -> Option<&str> {
        self.refused.get(name).map(String::as_str)
    }

    /// Who was the controller when the story began.
    pub fn first_controller(&self) -> Option<BrokerId> {
        self.controller
    }

    /// The scenario begins a step: a heading of the story.
    pub fn step(&mut self, at: Time, heading: &str) {
        if self.on {
            self.telling = true;
            self.repeats.begin_step();
            self.draw();
            self.push(Entry::Step { at, heading: heading.to_owned() });
        }
    }

    /// The author speaks.
    pub fn say(&mut self, voice: Voice, text: &str) {
        if self.on {
            self.repeats.begin_step();
            self.draw();
            self.push(Entry::Words { voice, text: text.to_owned() });
        }
    }

    /// Draws a partition's replicas as they are now; with what the leader remembers of the others if `remembered`.
    pub fn table(&mut self, partition: TopicPartition, remembered: bool, nodes: &Nodes) {
        if self.on && self.telling {
            self.draw();
            let mut rows = self.replicas.table(partition, &self.names, nodes);
            if remembered {
                replicas::add_remembered(partition, nodes, &mut rows);
            }
            if self.tables.is_new(partition, &rows) {
                self.push(Entry::Table { partition, rows });
            }
        }
    }

    /// A checker has found a violation: its report, to stand where it happened.
    pub fn violated(&mut self, at: Time, property: &str, report: &[String]) {
        if self.on {
            self.telling = true;
            self.tell_cause(at);
            self.draw();
            self.push(Entry::Violated { at, property: property.to_owned(), report: report.to_vec() });
        }
    }

    /// What was just found follows from the last fact: a change of a znode, which is told before its writer hears of it.
    fn tell_cause(&mut self, at: Time) {
        if let Some(line) = self.aside.take() {
            if line.at == at {
                self.push(Entry::Line(Line { zoom: Zoom::Story, ..line }));
            }
            return;
        }
        let last = self.entries.iter().rposition(|entry| matches!(entry, Entry::Line(_)));
        if let Some(place) = last
            && let Some(Entry::Line(line)) = Arc::make_mut(&mut self.entries).get_mut(place)
            && line.at == at
            && line.node == NodeId::ZOOKEEPER
            && line.facts.iter().all(|fact| fact.source == Source::Note)
        {
            line.zoom = Zoom::Story;
        }
    }

    /// The run is over: what waits is drawn.
    pub fn finish(&mut self) {
        self.draw();
    }

    fn push(&mut self, entry: Entry) {
        Arc::make_mut(&mut self.entries).push(entry);
    }

    /// Names, logs, and who was told what: learnt also while nothing is told. Says whether the fact may be news: the
    /// controller names leaders again and again, and consumers commit what they have committed.
    fn learn(&mut self, event: EventId, at: Time, node: NodeId, fact: &Fact<'_>, known: Known<'_>) -> bool {
        let Known { nodes, ledger } = known;
        if let Fact::Note(note) = fact {
            self.lanes.hear(event, node, note);
        }
        match fact {
            Fact::Note(Note::Controller(ControllerNote::Sent { api, to, partitions })) => {
                return self.news.leaders_told(node, *api, *to, partitions);
            }
            Fact::Note(Note::Group(group, GroupNote::Committed { offsets })) => {
                return self.news.committed(group, offsets);
            }
            Fact::Life(LifeEvent::Started, _) => {
                if let Some(broker) = nodes.broker(node) {
                    self.news.forgets(broker.id());
                }
            }
            Fact::Note(Note::Client(ClientNote::Retries { send, error, .. })) => {
                if let Some(name) = ledger.own_name(*send) {
                    let error = error.name(&nodes.slot(node).era);
                    self.refused.insert(name, format!("{error} at {} ms", at.millis()));
                }
            }
            Fact::Note(Note::Group(_, GroupNote::MemberJoined { member })) => {
                if let Some(node) = nodes.find(super::group_lines::member(member)) {
                    self.news.joined(member, nodes.slot(node).life);
                }
            }
            Fact::Delivery(Delivery::Worked(portion)) => {
                let member = super::group_lines::member_on(node, nodes);
                member.into_iter().for_each(|member| self.names.on_work(member.membership.group(), portion));
            }
            Fact::Note(Note::Replica(partition, note)) => {
                if let ReplicaNote::AppendedAsLeader { records, .. } = note {
                    records.entries().iter().for_each(|batch| self.names.on_append(*partition, batch));
                }
                if matches!(note, ReplicaNote::Truncated { .. } | ReplicaNote::Recovered { .. }) {
                    self.replicas.cut(node, *partition, nodes);
                }
                self.replicas.look(node, *partition, nodes);
            }
            Fact::Life(LifeEvent::LostPower | LifeEvent::DiskDamaged, _) => self.replicas.lose(node),
            _ => {}
        }
        true
    }

    /// Puts a fact into words, if anybody will look so closely. Returns the partition whose table should follow.
    fn tell(
        &mut self,
        moment: Moment,
        node: NodeId,
        fact: &Fact<'_>,
        is_news: bool,
        Known { nodes, ledger }: Known<'_>,
    ) -> Option<TopicPartition> {
        // What the processes were before the step is what the event before has left.
        let before = EventId(moment.event.0.saturating_sub(1));
        let as_of = if fact.is_before_step() { before } else { moment.event };
        let many = self.lanes.many(as_of, nodes);
        // What ZooKeeper notes may be the cause of what is found next.
        let is_cause = matches!(fact, Fact::Note(Note::ZooKeeper(_)));
        let closest = if is_cause { Zoom::Effects } else { self.closest };
        let scene = Scene { node, nodes, names: &self.names, ledger, news: &self.news, many, closest };
        let mut wording = word(fact, &scene)?;
        if !is_news {
            wording.zoom = wording.zoom.max(Zoom::Messages);
        }
        if wording.zoom > self.closest && !is_cause {
            return None;
        }
        let table = wording.table;
        let kept = Kept::of(fact, &scene);
        let lanes = self.lanes.draw(as_of, nodes);
        let line = line(moment, kept, wording, lanes, &scene);
        if line.zoom > self.closest {
            self.aside = Some(line);
        } else {
            self.add(line, Kind::of(fact));
        }
        table
    }

    fn add(&mut self, mut line: Line, kind: Option<Kind>) {
        let entries = Arc::make_mut(&mut self.entries);
        // Facts of one kind, side by side at their zoom, are told as one line.
        let closer = |entry: &&mut Entry| !matches!(entry, Entry::Line(other) if other.zoom > line.zoom);
        if !line.items.is_empty()
            && !line.once
            && let Some(Entry::Line(last)) = entries.iter_mut().rev().find(closer)
            && !last.items.is_empty()
            && last.zoom == line.zoom
            && last.is_like(&line)
            && line.at.since(last.at) <= SAME_MOMENT
        {
            last.items.append(&mut line.items);
            last.facts.append(&mut line.facts);
            last.lanes = line.lanes;
            last.until = line.event;
            return;
        }
        if line.gathers
            && let Some(place) = gathered(entries, &line)
            && let Entry::Line(earlier) = entries.remove(place)
        {
            line.items.splice(0..0, earlier.items);
            line.facts.splice(0..0, earlier.facts);
            (line.others, line.is_counted) = (earlier.others, earlier.is_counted);
            entries.push(Entry::Line(line));
            return;
        }
        // Whoever looks closer sees them all.
        let has_place =
            kind.filter(|_| line.zoom == Zoom::Story).is_none_or(|kind| self.repeats.judge(kind, &mut line));
        if has_place || self.closest > Zoom::Story {
            entries.push(Entry::Line(line));
        }
    }

    fn ask_for_table(&mut self, at: Time, partition: TopicPartition, nodes: &Nodes) {
        let rows = self.replicas.table(partition, &self.names, nodes);
        self.tables.ask(at, partition, rows);
    }

    /// Draws the tables that wait.
    fn draw(&mut self) {
        for (partition, rows) in self.tables.take() {
            self.push(Entry::Table { partition, rows });
        }
    }
}

/// A fact as a line.
fn line(moment: Moment, kept: Kept, wording: Wording, lanes: Arc<str>, scene: &Scene<'_>) -> Line {
    let Scene { node, nodes, .. } = *scene;
    let Moment { at, event, cause } = moment;
    let Wording { zoom, of, before, item, after, several, records, decided, gathers, once, .. } = wording;
    // Every broker has a controller, and two may hold themselves for the active one.
    let id = || nodes.broker_nodes().find(|(_, known)| *known == node).map(|(id, _)| id);
    let who = match wording.controller.then(id).flatten() {
        Some(id) => format!("controller@{id}"),
        None => nodes.name(node).to_owned(),
    };
    let items = item.into_iter().collect();
    Line {
        at,
        event,
        cause,
        until: event,
        zoom,
        lanes,
        node,
        who,
        facts: vec![kept],
        of,
        before,
        items,
        after,
        several,
        records,
        decided,
        once,
        gathers,
        others: None,
        is_counted: false,
    }
}

/// The line of the same node and moment that is told together with a new one, if nobody else spoke since.
fn gathered(entries: &[Entry], new: &Line) -> Option<usize> {
    for (place, entry) in entries.iter().enumerate().rev() {
        match entry {
            Entry::Line(line) if line.zoom > new.zoom => continue,
            Entry::Line(line) if line.who != new.who || new.at.since(line.at) > SAME_MOMENT => return None,
            Entry::Line(line) if line.is_like(new) => return Some(place),
            Entry::Line(_) => continue,
            _ => return None,
        }
    }
    None
}
