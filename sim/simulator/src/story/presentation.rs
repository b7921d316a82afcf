//! What a scenario's author has said about the presentation of its story, with the steps `show` and `introduce`.

use crate::base::facts::EventId;
use kafka::note::Decided;
use kafka::time::Time;

/// The view and the moment that show the point of a story.
#[derive(Clone, Debug)]
pub struct Point {
    pub view: &'static str,
    pub partition: Option<String>,
    pub at: Time,
    /// The last event before this moment. Later steps can cause further events at the same time.
    pub event: EventId,
    /// The number of remarks, questions and answers before this moment.
    pub remarks: usize,
}

#[derive(Clone, Default, Debug)]
pub struct Presentation {
    pub point: Option<Point>,
    /// The parts of the picture that a lesson introduces, each with the number of remarks before it does.
    pub introduced: Vec<(&'static str, usize)>,
    /// The only rules that the story names, or `None` if it names all that decided something.
    pub rules: Option<Vec<String>>,
}

impl Presentation {
    /// Returns whether the story names a rule that has decided something.
    pub fn names(&self, decided: &Decided) -> bool {
        self.rules.as_ref().is_none_or(|rules| rules.iter().any(|rule| rule == decided.rule))
    }
}
