//! The result of one entry of `expect`.

use super::clues::store_error;
use super::flow::Flow;
use crate::harness::run_history::{Check, ServiceHistory};
use kafka::collections::SortedMap;
use serde::{Serialize, Serializer};
use simulator::base::layout::{counted, few};
use simulator::language::grammar::step::expectation::{Dataset, Guarantee};

/// Why an expectation says nothing about the services, if it does not need them.
pub(super) const KEPT_WITHOUT_SERVICES: &str =
    "it is kept even without the services, so something else puts the ids into its output";

#[derive(Clone, Debug)]
pub(super) struct Checked {
    pub expectation: String,
    pub result: Check,
    /// The number of committed input records, and of those with a committed output: in all, and in each topic.
    pub records: u64,
    pub arrived: u64,
    pub arrived_in: SortedMap<Dataset, u64>,
    /// The number of records that the result is about.
    pub judged: u64,
    /// The number of records whose output is wrong, possibly because Kafka has broken a guarantee.
    pub excused: u64,
    /// Under `never`: a clause for each output that has no id at all.
    pub silent_outputs: Vec<String>,
}

impl Serialize for Checked {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let arrived_in: serde_json::Map<_, _> =
            self.arrived_in.iter().map(|(topic, count)| (topic.to_string(), (*count).into())).collect();
        let fields = serde_json::json!({
            "expectation": self.expectation,
            "result": self.result,
            "records": self.records,
            "arrived": self.arrived,
            "not_judged": self.result.why_not_judged(),
            "arrived_in": arrived_in,
            "excused": self.excused,
        });
        fields.serialize(serializer)
    }
}

impl Checked {
    pub fn clause(&self) -> String {
        match &self.result {
            Check::NotJudged(reason) => format!("{} not judged: {reason}", self.expectation),
            Check::Failed => format!("{} VIOLATED", self.expectation),
            Check::Passed => {
                let mut details = self.silent_outputs.clone();
                if self.arrived > 0 && (self.arrived_in.len() > 1 || self.arrived < self.judged) {
                    details
                        .extend(self.arrived_in.iter().map(|(topic, count)| format!("{count} in {topic}")));
                }
                let mut clause =
                    format!("{} kept for {}", self.expectation, counted(self.judged, "record", "records"));
                if !details.is_empty() {
                    clause += &format!(" ({})", few(&details, ", "));
                }
                clause
            }
        }
    }
}

/// Returns the result of an expectation that no record has violated. `pending` records may still arrive.
pub(super) fn without_violation(flow: &Flow, excused: u64, pending: u64, service: &ServiceHistory) -> Check {
    let guarantee = flow.expectation.guarantee;
    if let Some(reason) = &flow.unreadable {
        Check::NotJudged(reason.clone())
    } else if flow.records == 0 {
        Check::NotJudged(match flow.expectation.input {
            Dataset::Calls(feed) => format!("the command of {feed} has never succeeded"),
            input @ Dataset::Store(store) => {
                store_error(input, service).unwrap_or_else(|| format!("{store} has no id"))
            }
            input => format!("{input} has no committed record with an id"),
        })
    } else if flow.lacks_input {
        Check::NotJudged(match flow.expectation.input {
            input if input.topic().is_some() => {
                format!("the service could not read all that {input} has without faults")
            }
            input => format!(
                "{input} has other ids than without faults, so a result without an id cannot be compared"
            ),
        })
    } else if excused >= flow.records {
        Check::NotJudged("Kafka has broken a guarantee for every record".to_owned())
    } else if flow.arrived == 0 && flow.derived == 0 && guarantee != Guarantee::Never {
        Check::NotJudged(format!("no record has reached {}", flow.outputs()))
    } else if pending > 0 {
        Check::NotJudged(format!("{} not arrived yet", counted(pending, "record has", "records have")))
    } else if service.observed.controls.without_services.kept.contains(&flow.expectation.to_string()) {
        Check::NotJudged(KEPT_WITHOUT_SERVICES.to_owned())
    } else if let Some(reason) =
        flow.order.as_ref().and_then(|order| order.why_blind(&flow.expectation, service))
    {
        Check::NotJudged(reason)
    } else {
        Check::Passed
    }
}
