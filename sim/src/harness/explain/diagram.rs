//! The sequence diagram of a failure, as the field `failure` of a trace. `docs/internals/trace.md` has the format.

use super::explanation::Explanation;
use super::shape::{Answer, Party, Shape};
use super::wording::Event;
use kafka::collections::SortedSet;
use kafka::time::{Micros, Time};
use serde_json::{Value, json};
use simulator::base::real_programs::instance::InstanceId;

/// How long before the first event, and after the last one, a line may have been printed to be shown.
const MARGIN: Micros = Micros(2_000_000);

/// The most lines of output that are shown from the beginning of that time, and from its end.
const LINES_AT_EACH_END: usize = 30;

/// A line that an instance has printed.
pub(crate) struct PrintedLine<'a> {
    pub at: Time,
    pub instance: InstanceId,
    pub text: &'a str,
}

pub(crate) struct Diagram<'a> {
    pub headline: &'a str,
    pub record: Option<&'a str>,
    pub explanation: &'a Explanation,
    /// All lines of the run, in the order of time.
    pub printed: Vec<PrintedLine<'a>>,
}

impl Diagram<'_> {
    /// Returns the time of the mistake, or else of the last event of the record. Returns `None` if there is no event.
    pub fn moment(&self) -> Option<Time> {
        let is_mistake = |event: &&Event| matches!(&event.shape, Shape::Arrow(arrow) if arrow.is_mistake);
        self.explanation.events.iter().find(is_mistake).map(|event| event.at).or(self.explanation.focus())
    }

    /// `event_at` returns the number of the trace's last event at a time.
    pub fn json(&self, event_at: &dyn Fn(Time) -> usize) -> Value {
        let events = &self.explanation.events;
        let mut parties: SortedSet<Party> =
            events.iter().flat_map(|event| event.shape.parties()).cloned().collect();
        // An empty lane shows that the record has never reached Kafka.
        if !parties.iter().any(|party| matches!(party, Party::Broker(_))) {
            parties.insert(Party::Broker("Kafka".into()));
        }
        let lane = |party: &Party| parties.iter().position(|own| own == party);
        let row = |event: &Event| {
            let mut row = match &event.shape {
                Shape::Arrow(arrow) => {
                    let (outcome, answer) = match &arrow.answer {
                        Answer::Success(answer) => ("ok", answer.as_ref()),
                        Answer::Error(error) => ("error", Some(error)),
                        Answer::None(answer) => ("unanswered", answer.as_ref()),
                    };
                    json!({
                        "kind": "request", "from": lane(&arrow.from), "to": lane(&arrow.to), "label": arrow.label,
                        "outcome": outcome, "answer": answer, "is_mistake": arrow.is_mistake, "tag": arrow.tag,
                    })
                }
                Shape::Fault(party) => json!({ "kind": "fault", "lane": party.as_ref().and_then(lane) }),
                Shape::Note(party) => json!({ "kind": "note", "lane": party.as_ref().and_then(lane) }),
            };
            row["at"] = event.at.0.into();
            row["event"] = event_at(event.at).into();
            row["text"] = event.to_string().into();
            row
        };
        let mut output = Vec::new();
        for line in self.printed.iter().filter(|line| self.is_near(line.at)) {
            if let Some(lane) = lane(&Party::Instance(line.instance)) {
                output.push(json!({ "at": line.at.0, "lane": lane, "text": line.text }));
            }
        }
        if output.len() > 2 * LINES_AT_EACH_END {
            output.drain(LINES_AT_EACH_END..output.len() - LINES_AT_EACH_END);
        }
        json!({
            "headline": self.headline,
            "record": self.record,
            "lanes": parties.iter().map(|party| json!({ "name": party.to_string(), "kind": kind(party) })).collect::<Value>(),
            "rows": events.iter().map(row).collect::<Value>(),
            "remark": self.explanation.remark,
            "mistake": self.explanation.mistake,
            "output": output,
        })
    }

    fn is_near(&self, at: Time) -> bool {
        let events = &self.explanation.events;
        events.first().is_some_and(|first| first.at <= at + MARGIN)
            && events.last().is_some_and(|last| at <= last.at + MARGIN)
    }
}

fn kind(party: &Party) -> &'static str {
    match party {
        Party::Feed(_) => "feed",
        Party::Instance(_) | Party::Client(_) => "instance",
        Party::Broker(_) => "broker",
        Party::Server(_) => "server",
    }
}
