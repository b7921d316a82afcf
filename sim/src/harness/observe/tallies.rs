//! Counts the requests of each instance by their API and their answer.

use crate::harness::history::traffic::Tally;
use kafka::error::ErrorCode;
use kafka::messages::ApiKey;
use kafka::time::Time;
use simulator::base::programs::instance::InstanceId;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// A request of a real client.
#[derive(Clone)]
pub(super) struct Sent {
    pub at: Time,
    pub instance: Option<InstanceId>,
    pub api: ApiKey,
    pub broker: Arc<str>,
}

type Answer = Option<Result<(), ErrorCode>>;

pub(super) struct Tallies {
    /// `None` if nothing is counted.
    period: Option<Range<Time>>,
    all: BTreeMap<(InstanceId, ApiKey, Answer), Tally>,
}

impl Tallies {
    pub fn new(period: Option<Range<Time>>) -> Tallies {
        Tallies { period, all: BTreeMap::new() }
    }

    pub fn add(&mut self, sent: Sent, result: Answer) {
        let (Some(period), Some(instance)) = (&self.period, sent.instance) else { return };
        if sent.at >= period.end {
            return;
        }
        let last = (sent.at, sent.broker);
        let first = || Tally { instance, api: sent.api, result, count: 0, last: last.clone() };
        let tally = self.all.entry((instance, sent.api, result)).or_insert_with(first);
        tally.count += u64::from(sent.at >= period.start);
        if sent.at >= tally.last.0 {
            tally.last = last;
        }
    }

    pub fn into_all(self) -> Vec<Tally> {
        self.all.into_values().collect()
    }
}
