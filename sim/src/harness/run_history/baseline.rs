//! The outputs that a service writes without faults. A session file has them, so that its replay has the same verdict.

use serde::{Deserialize, Serialize};
use simulator::base::markers::{feed_of, number_of};
use std::collections::{BTreeMap, BTreeSet};

/// The size of the outputs, in bytes, from which another part of a baseline begins.
const PART_BYTES: usize = 1 << 20;

/// The baseline of each expectation that needs one, by the text of the expectation.
pub(crate) type Baselines = BTreeMap<String, Baseline>;

#[derive(Clone, PartialEq, Eq, Default, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Baseline {
    /// Why nothing can be compared with the runs without faults. The other fields are empty then.
    pub unusable: Option<String>,
    /// The number of different ids that are committed in the input.
    pub inputs: u64,
    /// For each output topic, the parts of its records that differ even without faults.
    pub varying: BTreeMap<String, BTreeSet<Part>>,
    /// Whether some ids name results that later input updates.
    pub has_updates: bool,
    /// For the number of each feed that is a command: how many ids it has sent in both runs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub calls: Vec<(usize, u64)>,
    /// The ids that have an output.
    pub by_id: BTreeMap<Box<str>, Expected>,
}

/// The outputs of one id.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Expected {
    /// The id has all of these.
    All(Vec<Output>),
    /// The id names a result that later input updates, such as a count. How often it is written depends on timing, so
    /// only its last output in each topic is compared.
    Last(Vec<Output>),
}

/// An output record without its varying parts.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Deserialize, Serialize)]
pub(crate) struct Output {
    pub topic: String,
    /// The name and the text of each part that is compared.
    pub parts: Vec<(String, String)>,
}

/// A part of a record.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Part {
    Key,
    /// The whole value.
    Value,
    /// A field of a JSON value, such as `items[].price`.
    Field(String),
    /// The word of a text at this index.
    Word(usize),
    /// The byte of a binary value at this index.
    Byte(usize),
}

impl Baseline {
    pub fn unusable(reason: String) -> Baseline {
        Baseline { unusable: Some(reason), ..Baseline::default() }
    }

    /// Returns whether the runs without faults have ended before this id. A command is repeated until it is accepted.
    pub fn is_beyond(&self, id: &str) -> bool {
        self.calls.iter().any(|(feed, count)| feed_of(id) == Some(*feed) && number_of(id) >= Some(*count))
    }

    /// Divides the baseline into parts that each fit into an entry of a session file. There is at least one.
    pub fn parts(&self) -> Vec<Baseline> {
        let mut parts = vec![Baseline {
            unusable: self.unusable.clone(),
            inputs: self.inputs,
            has_updates: self.has_updates,
            varying: self.varying.clone(),
            calls: self.calls.clone(),
            by_id: BTreeMap::new(),
        }];
        let mut size = 0;
        for (id, expected) in &self.by_id {
            if size > PART_BYTES {
                parts.push(Baseline::default());
                size = 0;
            }
            let (Expected::All(outputs) | Expected::Last(outputs)) = expected;
            let texts = outputs.iter().flat_map(|output| &output.parts);
            size += id.len() + texts.map(|(name, text)| name.len() + text.len()).sum::<usize>();
            parts.last_mut().expect("there is a part").by_id.insert(id.clone(), expected.clone());
        }
        parts
    }
}

/// Adds the next part of the baseline of an expectation.
pub(crate) fn add_part(baselines: &mut Baselines, expectation: String, part: Baseline) {
    match baselines.get_mut(&expectation) {
        Some(baseline) => baseline.by_id.extend(part.by_id),
        None => _ = baselines.insert(expectation, part),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_baseline_is_joined_from_its_parts() {
        let output =
            Output { topic: "out".to_owned(), parts: vec![("value".to_owned(), "x".repeat(400_000))] };
        let by_id = (0..7).map(|id| (id.to_string().into(), Expected::All(vec![output.clone()]))).collect();
        let baseline = Baseline { inputs: 7, by_id, ..Baseline::default() };
        let mut joined = Baselines::new();
        assert_eq!(baseline.parts().len(), 3);
        for part in baseline.parts() {
            add_part(&mut joined, "in:out".to_owned(), part);
        }
        assert!(joined["in:out"] == baseline);
    }
}
