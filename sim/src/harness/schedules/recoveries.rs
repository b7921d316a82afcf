//! The random faults that interrupt a recovery: a request of it is held, and a second fault happens meanwhile.
//!
//! A fault makes a client send requests that it otherwise does not send. The code that waits for their responses is
//! rarely run, and even more rarely with another change in between.

use super::candidate::{Candidate, Recovery, Use};
use super::circumstances::{Circumstances, is_steady, recoveries_with};
use super::operators::Operators;
use super::processes;
use super::steps::{CLIENTS, node, requests, seconds, wait};
use super::theme::Theme;
use crate::harness::run_history::coverage::{Cell, Point, Target};
use kafka::messages::ApiKey;
use kafka::time::Micros;
use simulator::language::grammar::step::{Between, Messages, Step};

/// A fault that ends at once, and from which the clients must recover.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Cause {
    NewInstance,
    Eviction,
    InputLeaders,
    OutputLeaders,
    GroupCoordinator,
    TransactionCoordinator,
    /// All connections to brokers are reset.
    Reset,
}

impl Cause {
    const ALL: [Cause; 7] = [
        Cause::NewInstance,
        Cause::InputLeaders,
        Cause::GroupCoordinator,
        Cause::Eviction,
        Cause::OutputLeaders,
        Cause::TransactionCoordinator,
        Cause::Reset,
    ];

    fn changes_group(self) -> bool {
        matches!(self, Cause::NewInstance | Cause::Eviction)
    }

    /// Returns the time in which the clients notice the fault, and send the first requests of their recovery.
    fn time_to_notice(self) -> Micros {
        match self {
            // A member learns of those with its next heartbeat, by default within 3 s.
            Cause::NewInstance | Cause::Eviction | Cause::GroupCoordinator => seconds(4),
            _ => seconds(2),
        }
    }

    /// Returns the faults that can interrupt the recovery from this one.
    fn interruptions(self) -> Vec<Cause> {
        let mut all = vec![self];
        if self.changes_group() {
            all.extend([Cause::GroupCoordinator, Cause::InputLeaders]);
        }
        all.push(if self == Cause::Reset { Cause::InputLeaders } else { Cause::Reset });
        all
    }
}

/// Returns how many bugs of clients are expected in the wait for a response, compared with other APIs.
fn weight_of(api: ApiKey) -> u32 {
    match api {
        // The responses decide where a consumer continues.
        ApiKey::OffsetsForLeaderEpoch => 9,
        ApiKey::OffsetFetch => 6,
        ApiKey::SyncGroup | ApiKey::Metadata | ApiKey::FindCoordinator | ApiKey::Fetch => 4,
        ApiKey::InitProducerId => 3,
        // A group with offsets rarely sends ListOffsets, and a repeated JoinGroup makes it wait for a whole session.
        ApiKey::ListOffsets | ApiKey::JoinGroup | ApiKey::LeaveGroup => 1,
        _ => 2,
    }
}

pub(super) struct Recoveries<'a> {
    pub operators: &'a Operators<'a>,
    /// Whether the profile has the faults of brokers and of the network.
    pub reaches_cluster: bool,
}

impl Recoveries<'_> {
    fn circumstances(&self) -> &Circumstances<'_> {
        self.operators.circumstances
    }

    /// Returns the steps of a fault. It has none if the fault is not possible.
    fn steps(&self, cause: Cause) -> Vec<Step> {
        let Operators { draw, circumstances, machines, .. } = *self.operators;
        let step = match cause {
            Cause::NewInstance => processes::add_instance(draw, circumstances),
            Cause::Eviction => processes::eviction(draw, circumstances),
            _ if !self.reaches_cluster => None,
            Cause::InputLeaders => self.operators.move_inputs(),
            Cause::OutputLeaders => self.operators.move_outputs(),
            Cause::GroupCoordinator => self.operators.move_groups(),
            Cause::TransactionCoordinator => self.operators.move_transactions(),
            Cause::Reset => {
                let reset = |broker: &String| Step::Reset(Between { between: [node(CLIENTS), node(broker)] });
                return machines.brokers.iter().map(reset).collect();
            }
        };
        Vec::from_iter(step)
    }

    /// Returns whether the clients are known to send a request in the recovery from a fault, or usually do so.
    fn is_sent_after(&self, api: ApiKey, cause: Cause) -> bool {
        use ApiKey::{ApiVersions, FindCoordinator, JoinGroup, Metadata, OffsetFetch, SyncGroup};
        let usage = self.circumstances().usage;
        if !usage.expects(api) {
            return false;
        }
        // These are sent all the time, but only a recovery makes one of them out of date while it is in flight.
        match api {
            ApiKey::Fetch => return cause.changes_group() || cause == Cause::InputLeaders,
            _ if api == usage.counterpart(ApiKey::Heartbeat) => return cause == Cause::GroupCoordinator,
            _ if is_steady(api) => return false,
            _ => {}
        }
        let belongs_to =
            |recovery| recoveries_with(api).contains(&recovery) || usage.has_sent_in(recovery, api);
        match cause {
            // Whatever an instance has sent at its start, a new one will send too.
            Cause::NewInstance => recoveries_with(api).is_empty() || belongs_to(Recovery::Start),
            Cause::Eviction => matches!(api, JoinGroup | SyncGroup | OffsetFetch),
            Cause::InputLeaders => belongs_to(Recovery::Leaders),
            Cause::OutputLeaders => api == Metadata,
            Cause::GroupCoordinator | Cause::TransactionCoordinator => belongs_to(Recovery::Coordinator),
            Cause::Reset => matches!(api, ApiVersions | Metadata | FindCoordinator),
        }
    }

    pub fn candidates(&self) -> Vec<Candidate> {
        let mut all = Vec::new();
        for cause in Cause::ALL {
            for api in ApiKey::ALL.iter().copied().filter(|api| self.is_sent_after(*api, cause)) {
                for second in cause.interruptions() {
                    all.extend(self.candidate(cause, api, second));
                }
            }
        }
        all
    }

    fn candidate(&self, cause: Cause, api: ApiKey, second: Cause) -> Option<Candidate> {
        let first_steps = self.steps(cause);
        let second_steps = self.steps(second);
        if first_steps.is_empty() || second_steps.is_empty() {
            return None;
        }
        let cell = Cell::at(second_steps[0].verb(), Point::During, Target::Api(api));
        let name = self.operators.name.to_owned();
        // A held request meets the second change and gets an error. A held response is out of date when it arrives.
        let response = api == ApiKey::Fetch || second != cause && self.operators.draw.one_in(18, 2);
        let held = Messages { name: Some(name.clone()), response, ..requests(api, CLIENTS) };
        let mut steps = vec![Step::Hold(held)];
        steps.extend(first_steps);
        steps.push(wait(cause.time_to_notice()));
        steps.extend(second_steps);
        steps.extend([wait(seconds(1)), Step::Release(name)]);
        Some(Candidate {
            cell,
            theme: if cause.changes_group() { Theme::Starts } else { Theme::Cluster },
            weight: weight_of(api) * if second == cause { 3 } else { 2 },
            usage: Use::Interrupts,
            steps,
        })
    }
}
