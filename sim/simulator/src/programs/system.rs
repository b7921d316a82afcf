//! The user's system around its services, as the cluster sees it: how far it has started, and the faults of its
//! servers.
//!
//! The servers run outside the simulation. The harness reports each [`Transfer`] between a caller and a server, and
//! learns here which fault it gets. So these faults are steps, and a replay repeats them.

use crate::base::facts::MessageRuleId;
use crate::base::part_name::PartName;
use crate::base::real_programs::system::{
    Caller, Direction, ExchangeFault, Hit, Outage, Stage, SystemOrder, Transfer,
};
use crate::engine::net::rules::Effects;
use kafka::collections::SortedSet;
use kafka::time::{Micros, Time};
use std::collections::VecDeque;

/// How long a fault waits for the exchanges that follow one with an id. Then it waits for the next id instead, because
/// the caller may have ended, or may send nothing more.
const LONGEST_PURSUIT: Micros = Micros(2_000_000);

/// A fault that waits for an exchange with a server.
#[derive(Clone, Debug)]
pub struct Waiting {
    pub rule: MessageRuleId,
    pub server: PartName,
    pub hit: Hit,
    /// The number of the caller's exchanges from the next one with an id. `None` is the next exchange of any kind.
    pub after_id: Option<u8>,
    /// How far the fault has come towards its exchange, and since when.
    pub pursuit: Option<(Pursuit, Time)>,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Pursuit {
    /// The fault's exchange is this many exchanges of a caller ahead.
    Ahead(Caller, u8),
    /// It is the current one of this connection.
    At(u64),
}

impl Waiting {
    /// Returns whether the fault hits this transfer.
    pub fn reaches(&mut self, transfer: &Transfer, now: Time) -> bool {
        let here = Pursuit::At(transfer.connection);
        let earlier = self.pursuit.filter(|(_, since)| now <= *since + LONGEST_PURSUIT);
        let next = match (earlier.map(|(pursuit, _)| pursuit), self.after_id) {
            (Some(Pursuit::Ahead(caller, left)), _)
                if caller == transfer.caller && transfer.begins_exchange() =>
            {
                Some(if left == 1 { here } else { Pursuit::Ahead(caller, left - 1) })
            }
            (Some(_), _) => None,
            (None, None) => transfer.begins_exchange().then_some(here),
            (None, Some(_)) if transfer.ids.is_empty() => None,
            // The request of an exchange whose reply has the id is already gone.
            (None, Some(0))
                if transfer.direction == Direction::Reply && self.hit.direction() == Direction::Request =>
            {
                Some(Pursuit::Ahead(transfer.caller, 1))
            }
            (None, Some(0)) => Some(here),
            (None, Some(distance)) => Some(Pursuit::Ahead(transfer.caller, distance)),
        };
        self.pursuit = next.map(|pursuit| (pursuit, now)).or(earlier);
        let is_reached = self.pursuit.is_some_and(|(pursuit, _)| pursuit == here)
            && transfer.direction == self.hit.direction();
        if is_reached {
            self.pursuit = None;
        }
        is_reached
    }
}

/// Most runs have no system, and never change this.
#[derive(Clone, Default, Debug)]
pub struct System {
    pub stage: Stage,
    /// Whether the services may have nothing to send before the feed, because they wait for its commands.
    pub may_start_silently: bool,
    orders: VecDeque<SystemOrder>,
    /// The faults that can still apply, oldest first.
    waiting: Vec<Waiting>,
    applied: SortedSet<MessageRuleId>,
    /// The number of faults so far that wait for an exchange.
    added: usize,
    /// The time by which all outages and delays so far will have ended.
    pub faults_end: Time,
}

impl System {
    /// Returns whether the harness runs the other parts without the services.
    pub fn lacks_services(&self) -> bool {
        self.stage == Stage::WithoutServices
    }

    pub fn order(&mut self, order: SystemOrder) {
        self.orders.push_back(order);
    }

    /// Takes the oldest order that the harness has not seen.
    pub fn next_order(&mut self) -> Option<SystemOrder> {
        self.orders.pop_front()
    }

    /// Adds a fault that waits for an exchange.
    pub fn add(&mut self, rule: MessageRuleId, server: PartName, hit: Hit, after_id: Option<u8>) {
        self.waiting.push(Waiting { rule, server, hit, after_id, pursuit: None });
        self.added += 1;
    }

    pub(super) fn begin_outage(&mut self, server: PartName, outage: Outage, until: Time) {
        self.faults_end = self.faults_end.max(until);
        self.order(SystemOrder::Outage { server, outage, until });
    }

    /// Takes the first fault that waits for a transfer.
    pub(super) fn take(&mut self, transfer: &Transfer, is_caller_running: bool, now: Time) -> Option<Hit> {
        let concerns = |waiting: &Waiting| match waiting.hit {
            _ if waiting.server != transfer.server || !transfer.is_under_test() => false,
            Hit::Exchange(ExchangeFault::Answer503) => transfer.is_http,
            Hit::Exchange(_) => true,
            Hit::Caller(_) => is_caller_running,
        };
        let position = self
            .waiting
            .iter_mut()
            .position(|waiting| concerns(waiting) && waiting.reaches(transfer, now))?;
        let Waiting { rule, hit, .. } = self.waiting.remove(position);
        self.applied.insert(rule);
        if let Hit::Exchange(ExchangeFault::Delay(_, by)) = hit {
            self.faults_end = self.faults_end.max(now + by);
        }
        Some(hit)
    }

    pub fn has_applied(&self, rule: MessageRuleId) -> bool {
        self.applied.contains(&rule)
    }

    pub fn remove(&mut self, rule: MessageRuleId) {
        self.waiting.retain(|waiting| waiting.rule != rule);
    }

    pub fn effects(&self) -> Effects {
        let applied = self.applied.len();
        let waiting = self.waiting.len();
        Effects { added: self.added, applied, waiting, messages: applied as u64, delay: Micros::ZERO }
    }
}
