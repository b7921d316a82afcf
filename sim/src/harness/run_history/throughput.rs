//! The bytes that the instances produce and fetch, counted as a quota counts them: for each client id and broker.

use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::NodeId;
use kafka::messages::ApiKey;
use kafka::time::Time;
use std::collections::VecDeque;
use std::sync::Arc;

/// The seconds over which a rate is measured. Kafka's default is the same.
const WINDOW: u64 = 10;

/// The most client ids and brokers whose bytes are counted.
const MOST_FLOWS: usize = 10_000;

#[derive(Clone, Default)]
pub(crate) struct Throughput {
    flows: SortedMap<(ApiKey, Arc<str>, NodeId), Flow>,
    /// The APIs of which a response has had a throttle time.
    pub throttled: SortedSet<ApiKey>,
}

/// The bytes of one API between one client id and one broker.
#[derive(Clone, Default)]
struct Flow {
    first_second: u64,
    /// The last seconds that have had bytes, each with their number.
    recent: VecDeque<(u64, u64)>,
    peak: u64,
}

/// The bytes per second of the busiest client id at its busiest broker.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) struct Demand {
    /// The mean of the last seconds.
    pub rate: u64,
    /// The most in any second of the run.
    pub peak: u64,
}

impl Throughput {
    pub fn add(&mut self, api: ApiKey, (client_id, broker): (&Arc<str>, NodeId), bytes: u64, now: Time) {
        let key = (api, Arc::clone(client_id), broker);
        if self.flows.len() >= MOST_FLOWS && !self.flows.contains_key(&key) {
            return;
        }
        let second = now.millis() / 1000;
        let flow = self.flows.entry(key).or_insert_with(|| Flow { first_second: second, ..Flow::default() });
        if flow.recent.back().is_none_or(|(last, _)| *last < second) {
            flow.recent.retain(|(earlier, _)| earlier + WINDOW >= second);
            flow.recent.push_back((second, 0));
        }
        let (_, sum) = flow.recent.back_mut().expect("the current second has an entry");
        *sum += bytes;
        flow.peak = flow.peak.max(*sum);
    }

    /// Returns `None` if an API has had no bytes in the last complete seconds.
    pub fn demand(&self, api: ApiKey, now: Time) -> Option<Demand> {
        let second = now.millis() / 1000;
        let mut demand = Demand { rate: 0, peak: 0 };
        for (_, flow) in self.flows.iter().filter(|((own, ..), _)| *own == api) {
            let window = flow.first_second.max(second.saturating_sub(WINDOW))..second;
            let recent = flow.recent.iter().filter(|(at, _)| window.contains(at));
            let sum: u64 = recent.map(|(_, bytes)| bytes).sum();
            demand.rate = demand.rate.max(sum.checked_div(window.end - window.start).unwrap_or(0));
            demand.peak = demand.peak.max(flow.peak);
        }
        (demand.rate > 0).then_some(demand)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_demand_is_that_of_the_busiest_client_in_the_last_seconds() {
        let at = |second: u64| Time(second * 1_000_000);
        let mut throughput = Throughput::default();
        throughput.add(ApiKey::Produce, (&"audit".into(), NodeId(1)), 5000, at(5));
        for second in 5..30 {
            for broker in [1, 2, 2] {
                throughput.add(ApiKey::Produce, (&"billing".into(), NodeId(broker)), 100, at(second));
            }
            if second == 7 {
                assert_eq!(throughput.demand(ApiKey::Produce, at(7)).unwrap().rate, 2500);
            }
        }
        assert_eq!(throughput.demand(ApiKey::Produce, at(29)), Some(Demand { rate: 200, peak: 5000 }));
        assert_eq!(throughput.demand(ApiKey::Produce, at(40)), None);
        assert_eq!(throughput.demand(ApiKey::Fetch, at(29)), None);
    }
}
