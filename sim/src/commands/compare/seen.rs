//! The state that a recording shows after a step.

use super::facts::{self, About, Facts, NOTHING};
use super::reader::At;
use kafka::collections::SortedMap;
use kafka::ids::Topic;
use simulator::language::syntax::problem::Found;
use simulator::language::syntax::source::Path;

/// The state of a real cluster at one observation, and the location of each value in the recording file.
#[derive(Clone, Debug, Default)]
pub struct Seen {
    /// The state values that were recorded on the real cluster, such as leaders, ISRs and logs.
    pub facts: Facts,
    /// The JSON path of each value of `facts` in the file that holds the recording of the real cluster.
    pub places: SortedMap<About, Path>,
    /// The parts of the real cluster's state that were recorded completely, such as all replica logs of a topic. If the
    /// recording lacks an item in one of these parts, the real cluster lacked it too.
    pub whole: Vec<Whole>,
    /// The time in milliseconds from the start of a recorded step to its last event in the real cluster.
    pub after: i64,
}

/// A part of the real cluster's state that was recorded completely, such as the logs of all replicas of a topic.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Whole {
    /// The recording of the real cluster contains the state znode of every partition of the given topic.
    States(Topic),
    /// The recording of the real cluster contains the Metadata response for every partition of the given topic.
    Metadata(Topic),
    /// The recording of the real cluster contains the log of every replica of the given topic.
    Logs(Topic),
    /// The recording of the real cluster contains the given kind of state, such as replica logs, for all topics.
    All(Kind),
}

/// A kind of state that a recording of a real KRaft cluster contains either in full or not at all. For example, a
/// recording has the logs of all replicas or of none.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Kind {
    /// The recording of the real cluster contains the state of every partition according to the KRaft metadata log.
    Agreed,
    /// The recording of the real cluster contains the Metadata response for every partition.
    Metadata,
    /// The recording of the real cluster contains the log of every replica.
    Logs,
    /// The recording of the real cluster contains every record that was appended to the KRaft metadata log during the
    /// step.
    Appended,
}

impl Seen {
    /// Reads which brokers are running and which are paused, as every kind of recording has it.
    pub(super) fn of_processes(at: &At<'_>) -> Result<Seen, Found> {
        let mut seen = Seen::default();
        for (key, about) in [("alive", About::Alive), ("paused", About::Paused)] {
            if let Some(list) = at.get(key) {
                seen.add(about, sorted(&list)?, &list);
            }
        }
        Ok(seen)
    }

    pub(super) fn add(&mut self, about: About, is: String, at: &At<'_>) {
        self.places.insert(about.clone(), at.path.clone());
        self.facts.insert(about, is);
    }

    pub(super) fn whole(&mut self, section: Whole) {
        if !self.whole.contains(&section) {
            self.whole.push(section);
        }
    }
}

/// Parses and formats a partition of a recorded Metadata response.
pub(super) fn metadata(one: &At<'_>) -> Result<String, Found> {
    one.only(&["leader", "leaderEpoch", "replicas", "isr", "error"])?;
    if one.get("error").is_some() && one.get("replicas").is_none() {
        // A Metadata response with an error and no replicas means that the responding broker does not know the
        // partition.
        return Ok(NOTHING.to_owned());
    }
    let epoch = one.get("leaderEpoch").map(|epoch| epoch.id()).transpose()?;
    let leader = one.get("leader").map_or(Ok(-1), |leader| leader.id())?;
    let replicas = facts::list(one.need("replicas")?.ids()?);
    let isr = facts::list(one.need("isr")?.ids()?);
    let error = one.get("error").map(|code| code.integer()).transpose()?;
    Ok(facts::with_error(facts::metadata(leader, epoch, replicas, isr), error))
}

pub(super) fn sorted(at: &At<'_>) -> Result<String, Found> {
    let mut ids = at.ids()?;
    ids.sort_unstable();
    Ok(facts::list(ids))
}
