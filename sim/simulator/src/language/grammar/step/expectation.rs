//! What must become of the ids that a service gets: an entry of `expect`.

use crate::base::markers::feed_of;
use crate::base::part_name::PartName;
use crate::language::syntax::problem::near;
use kafka::coordinator::is_internal;
use kafka::ids::Topic;
use std::fmt;
use std::str::FromStr;

/// What a service promises about its output.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Guarantee {
    AtLeastOnce,
    ExactlyOnce,
    InOrder,
    SameAsWithoutFaults,
    AtLeastAsWithoutFaults,
    /// No id of the input reaches an output.
    Never,
}

impl Guarantee {
    const ALL: [Guarantee; 6] = [
        Guarantee::AtLeastOnce,
        Guarantee::ExactlyOnce,
        Guarantee::InOrder,
        Guarantee::SameAsWithoutFaults,
        Guarantee::AtLeastAsWithoutFaults,
        Guarantee::Never,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Guarantee::AtLeastOnce => "at-least-once",
            Guarantee::ExactlyOnce => "exactly-once",
            Guarantee::InOrder => "in-order",
            Guarantee::SameAsWithoutFaults => "same-as-without-faults",
            Guarantee::AtLeastAsWithoutFaults => "at-least-as-without-faults",
            Guarantee::Never => "never",
        }
    }

    /// Returns whether the output is compared with that of a run without faults, and not with the input.
    pub fn needs_baseline(self) -> bool {
        matches!(self, Guarantee::SameAsWithoutFaults | Guarantee::AtLeastAsWithoutFaults)
    }
}

/// Something in which ids can be found.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Dataset {
    Topic(Topic),
    /// The records that the feed of a system, which has this `number`, has written to its topic.
    Fed {
        feed: PartName,
        number: usize,
        topic: Topic,
    },
    /// The records of a topic that the selection of a system, which has this `number`, includes.
    Selected {
        name: PartName,
        number: usize,
        topic: Topic,
    },
    /// The ids for which the command of a feed was run.
    Calls(PartName),
    /// The lines that the command of a store prints, or the requests that a stub has got.
    Store(PartName),
}

/// The selections that include a record, with a bit for each.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct Selections(u128);

impl FromIterator<usize> for Selections {
    fn from_iter<I: IntoIterator<Item = usize>>(numbers: I) -> Selections {
        Selections(numbers.into_iter().fold(0, |bits, number| bits | 1 << number))
    }
}

impl Dataset {
    pub fn name(self) -> &'static str {
        match self {
            Dataset::Topic(topic) => topic.name(),
            Dataset::Fed { feed: name, .. }
            | Dataset::Selected { name, .. }
            | Dataset::Calls(name)
            | Dataset::Store(name) => name.text(),
        }
    }

    /// Returns the topic that has the ids, if they are in Kafka.
    pub fn topic(self) -> Option<Topic> {
        match self {
            Dataset::Topic(topic) | Dataset::Fed { topic, .. } | Dataset::Selected { topic, .. } => {
                Some(topic)
            }
            Dataset::Calls(_) | Dataset::Store(_) => None,
        }
    }

    /// Returns the dataset of which this one is a part, or else itself.
    pub fn whole(self) -> Dataset {
        self.topic().map_or(self, Dataset::Topic)
    }

    /// Returns whether something in [`Dataset::whole`] belongs to this dataset.
    pub fn includes(self, id: Option<&str>, selections: Selections) -> bool {
        match self {
            Dataset::Fed { number, .. } => id.and_then(feed_of) == Some(number),
            Dataset::Selected { number, .. } => selections.0 & 1 << number != 0,
            Dataset::Topic(_) | Dataset::Calls(_) | Dataset::Store(_) => true,
        }
    }
}

impl fmt::Display for Dataset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// A guarantee for the ids that go from one dataset to any of some others.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Expectation {
    pub input: Dataset,
    pub outputs: Vec<Dataset>,
    pub guarantee: Guarantee,
}

/// Returns the topic with this name, if clients may write to it.
pub fn topic_named(name: &str) -> Result<Topic, String> {
    match Topic::is_legal_name(name) {
        true if is_internal(name) => Err(format!("`{name}` is an internal topic of Kafka")),
        true => Ok(Topic::new(name)),
        false => {
            Err(format!("`{name}` is not a topic name: expected 1 to 249 letters, digits, `.`, `_` and `-`"))
        }
    }
}

impl Expectation {
    /// Returns the input and the outputs.
    pub fn datasets(&self) -> impl Iterator<Item = Dataset> {
        [self.input].into_iter().chain(self.outputs.iter().copied())
    }
}

/// Takes each name for that of a topic.
impl FromStr for Expectation {
    type Err = String;

    fn from_str(text: &str) -> Result<Expectation, String> {
        let [input, names, guarantee] = text.split(':').map(str::trim).collect::<Vec<_>>()[..] else {
            return Err("expected IN:OUT:GUARANTEE, as in orders:invoices:at-least-once".to_owned());
        };
        let known = Guarantee::ALL.map(Guarantee::name);
        let Some(guarantee) =
            Guarantee::ALL.into_iter().find(|known| known.name().eq_ignore_ascii_case(guarantee))
        else {
            let suggestion =
                near(guarantee, known).map_or(String::new(), |near| format!("did you mean `{near}`? "));
            return Err(format!(
                "there is no guarantee `{guarantee}`; {suggestion}expected one of {}",
                known.join(", ")
            ));
        };
        let input = Dataset::Topic(topic_named(input)?);
        let mut outputs = Vec::new();
        for name in names.split(',') {
            let output = Dataset::Topic(topic_named(name.trim())?);
            if output == input || outputs.contains(&output) {
                return Err(format!("`{output}` is named twice"));
            }
            outputs.push(output);
        }
        Ok(Expectation { input, outputs, guarantee })
    }
}

impl fmt::Display for Expectation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let outputs: Vec<&str> = self.outputs.iter().map(|output| output.name()).collect();
        write!(f, "{}:{}:{}", self.input, outputs.join(","), self.guarantee.name())
    }
}
