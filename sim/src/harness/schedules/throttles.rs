//! The random faults in which a quota throttles the clients for a few seconds.
//!
//! A throttle time has no upper limit, and does not end when its quota is removed. So the quota follows from the bytes
//! that the clients have sent or received. A broker begins to count those only when it first has a quota of their kind.
//! Each kind is therefore set once in a run, when its effect is known.

use super::candidate::{Candidate, Setback, Use};
use super::circumstances::Circumstances;
use super::steps::{seconds, wait};
use super::theme::Theme;
use crate::harness::plan::{Quotas, ServicePlan};
use crate::harness::run_history::coverage::{Cell, Point, Target};
use crate::harness::run_history::throughput::Demand;
use kafka::broker::ClientQuota;
use kafka::messages::ApiKey;
use simulator::base::nodes::is_feeder;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::step::Step;

/// The verb of these faults.
pub(super) const KIND: &str = "set_quota";

/// The bytes per second that the feed may write meanwhile.
const UNLIMITED: u64 = 1_000_000_000;

/// The seconds for which a quota is set. At a third of its rate, a client uses up the allowance of Kafka's 10 s window
/// in 3.3 s, and is then throttled for up to 11 s.
const SECONDS: u64 = 7;

#[derive(Clone)]
pub(super) struct Throttles {
    /// The client ids of the feed's producers, which the default quota must not hit.
    feeders: Vec<String>,
}

/// Returns the bytes per second to which a client is limited. Its largest burst so far would be throttled for 30 s.
fn limit(Demand { rate, peak }: Demand) -> u64 {
    (rate / 3).max(peak / 40).max(1)
}

/// Returns the step that sets or removes a quota of one client id, or else the default quota.
fn set(client_id: Option<&str>, quota: ClientQuota, limit: Option<u64>) -> Step {
    let argument = serde_json::json!({ "client_id": client_id, "settings": { quota.name(): limit } });
    Step::SetQuota(serde_json::from_value(argument).expect("the argument has the fields of the step"))
}

impl Throttles {
    /// Returns `None` if the scenario has quotas or built-in clients of its own, which a default quota would disturb.
    pub fn new(service: &ServicePlan, ready: &ValidScenario) -> Option<Throttles> {
        let feeders = Vec::from_iter(ready.names.clients.iter().map(|client| client.name.clone()));
        let is_possible = service.quotas == Quotas::None && feeders.iter().all(|name| is_feeder(name));
        is_possible.then_some(Throttles { feeders })
    }

    /// The default quota is set, because a client id may differ between runs.
    pub fn candidates(&self, circumstances: &Circumstances<'_>) -> Vec<Candidate> {
        let mut all = Vec::new();
        if circumstances.usage.has(ApiKey::AlterClientQuotas) {
            return all;
        }
        for (api, demand) in &circumstances.demand {
            let quota = if *api == ApiKey::Produce { ClientQuota::Produce } else { ClientQuota::Fetch };
            let spared = self.feeders.iter().filter(|_| quota == ClientQuota::Produce);
            let mut steps = Vec::from_iter(spared.map(|name| set(Some(name), quota, Some(UNLIMITED))));
            steps.push(set(None, quota, Some(limit(*demand))));
            steps.extend([wait(seconds(SECONDS)), set(None, quota, None)]);
            all.push(Candidate {
                cell: Cell::at(KIND, Point::AtBroker, Target::Api(*api)),
                theme: Theme::Errors,
                weight: 1,
                usage: Use::Setback(Setback::Throttling),
                steps,
            });
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rare_burst_raises_the_quota() {
        assert_eq!(limit(Demand { rate: 900, peak: 2000 }), 300);
        assert_eq!(limit(Demand { rate: 2, peak: 80_000 }), 2000);
        assert_eq!(limit(Demand { rate: 2, peak: 20 }), 1);
    }
}
