//! Finds out why retention or the log cleaner removed a record, by repeating the event on a copy of the cluster.

use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::{self, CleanerStep};
use simulator::simulation::World;
use simulator::story::entry::Entry;
use simulator::story::recorder::Recorder;

/// The removal of the record that `trial follow` traces from one replica's log.
pub(super) struct Removal {
    /// The index, in the traced record's history, of the event that reports the record's removal from the log.
    pub index: usize,
    /// The number of events that the simulator had handled just before the replica removed the traced record from its
    /// log.
    pub after_event: u64,
    pub node: NodeId,
    pub partition: TopicPartition,
    pub offset: Offset,
}

/// Finds out why the traced record was removed from a log (retention or compaction), while the scenario runs a second
/// time.
pub(super) struct Causes<'a> {
    /// The removals of the traced record from replicas' logs whose cause is still unknown, oldest first. The first run
    /// of the scenario found them, and the second run explains each one when it gets there.
    waiting: &'a [Removal],
    /// A copy of the simulated cluster, taken just before a replica removes the traced record from its log. The removal
    /// is repeated on this copy to find its cause.
    before: Option<World>,
    /// The reasons found for the removals of the traced record from replicas' logs. Each entry is the removal's index
    /// in the record's history, and the text of the reason.
    pub explained: Vec<(usize, String)>,
}

impl<'a> Causes<'a> {
    pub fn new(removals: &'a [Removal]) -> Causes<'a> {
        Causes { waiting: removals, before: None, explained: Vec::new() }
    }

    /// If the latest event removed the traced record from a replica's log, finds out why. Returns whether any later
    /// removals remain to be explained.
    pub fn observe(&mut self, world: &World) -> bool {
        if let Some(before) = self.before.take() {
            let due =
                self.waiting.iter().take_while(|removal| removal.after_event == before.events()).count();
            for removal in self.waiting.split_off(..due).unwrap_or_default() {
                let text =
                    by_retention(&before, world, removal).or_else(|| by_cleaner(&before, world, removal));
                self.explained.extend(text.map(|text| (removal.index, text)));
            }
        }
        if self.waiting.first().is_some_and(|removal| removal.after_event == world.events()) {
            self.before = Some(world.clone());
        }
        !self.waiting.is_empty()
    }
}

/// If retention deleted the traced record, returns the line of the story that reports the deletion. The original output
/// may lack that line, because repeated lines are omitted. So the deletion is simulated again on a copy of the cluster
/// whose output starts empty.
fn by_retention(before: &World, after: &World, removal: &Removal) -> Option<String> {
    let mut copy = before.clone();
    copy.recorder = Recorder::new(true);
    copy.recorder.step(before.now(), "");
    while copy.events() < after.events() && copy.step_unfollowed(after.now()).is_some() {}
    copy.recorder.entries().iter().find_map(|entry| {
        let Entry::Line(line) = entry else { return None };
        let fact = line.facts.first().filter(|fact| fact.partition == Some(removal.partition))?;
        let Some(kafka::note::value::Value::Number(to)) = fact.field("to") else { return None };
        let is_cause = line.is_of(&["DeletedByTime", "DeletedBySize"]) && removal.offset.0 < *to;
        (is_cause && line.node == removal.node).then(|| line.text())
    })
}

/// Finds out why the log cleaner removed a record, by repeating the compaction on a copy of the log. Returns a line of
/// text with the cleaner's reason.
fn by_cleaner(before: &World, after: &World, removal: &Removal) -> Option<String> {
    let mut log = before.nodes.broker(removal.node)?.replica(removal.partition)?.log.clone();
    let step = log.continue_cleaning(after.now(), &mut before.disk(removal.node).clone()).ok()??;
    let CleanerStep::Replaced { removed, .. } = step else { return None };
    let reason = match removed.iter().find(|record| record.offset == removal.offset)?.reason {
        log::Removal::ReplacedBy(newer_record_offset) => {
            format!("replaced by offset {newer_record_offset}, a newer record with the same key")
        }
        log::Removal::NoKey => "the record has no key".to_owned(),
        log::Removal::Aborted => "its transaction was aborted".to_owned(),
        log::Removal::ExpiredTombstone => {
            "the record is a tombstone, and delete.retention.ms has passed".to_owned()
        }
        log::Removal::ExpiredMarker => {
            "no records remain for this transaction marker, and delete.retention.ms has passed".to_owned()
        }
    };
    Some(format!("compaction REMOVES offset {offset}: {reason}", offset = removal.offset))
}
