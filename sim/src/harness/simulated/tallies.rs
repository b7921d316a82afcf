//! Counts the requests of each instance by their API and their answer, during a replay.

use crate::harness::history::traffic::Tally;
use kafka::error::ErrorCode;
use kafka::messages::{ApiKey, Response};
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

/// Returns the first error in a response, also of a topic in Metadata or of a partition in ShareFetch.
pub(super) fn error_in(response: &Response) -> Option<ErrorCode> {
    let topics = match response {
        Response::Metadata(metadata) => &metadata.topics,
        Response::CompleteMetadata(complete) => &complete.metadata.topics,
        Response::ShareFetch(fetch) => {
            return fetch
                .session
                .error
                .or_else(|| fetch.fetched.values().find_map(|one| one.as_ref().err().copied()));
        }
        _ => return response.first_error(None),
    };
    let error = topics.iter().find_map(|topic| match &topic.partitions {
        Ok(partitions) => partitions.iter().find_map(|partition| partition.error),
        Err(error) => Some(*error),
    });
    error.map(ErrorCode::from)
}
