//! DNS, and the cache that each process has of it (`InetAddress`).
//!
//! The name of a node has the address of its machine, even while its process is down. The name of all brokers has
//! the addresses of those that run and are ready, as a headless Service does. Each change takes the same delay.
//!
//! A process keeps an answer for a fixed time from its lookup, and a failure for another. A lookup takes no time.

use crate::base::spec::AddressSpec;
use kafka::collections::SortedMap;
use kafka::endpoint::{Address, Host};
use kafka::ids::NodeId;
use kafka::time::{Micros, Time};
use std::ops::Range;
use std::sync::Arc;

/// The records of all names, and the caches of all processes.
#[derive(Clone)]
pub struct Dns {
    spec: AddressSpec,
    /// The records of each node. They rarely change, so clones share them.
    records: Arc<Vec<Records>>,
    caches: SortedMap<(NodeId, Host), Cached>,
    fails_until: Time,
    /// The beginning of the latest outage, until a process looks up a name.
    unnoticed_outage: Option<Time>,
    /// The time of the first lookup in each outage.
    noticed_outages: Vec<Time>,
}

#[derive(Clone)]
struct Records {
    /// The address under the node's own name.
    own: Record,
    /// The node's address under [`Host::AllBrokers`].
    among_brokers: Record,
}

/// An address in DNS, with the changes that are on their way.
#[derive(Clone)]
struct Record {
    first: Option<Address>,
    /// In the order of their times.
    changes: Vec<(Time, Option<Address>)>,
}

impl Record {
    fn new(first: Option<Address>) -> Record {
        Record { first, changes: Vec::new() }
    }

    fn at(&self, now: Time) -> Option<Address> {
        self.changes.iter().rfind(|(from, _)| *from <= now).map_or(self.first, |(_, address)| *address)
    }

    /// Gives the record another address from the time `from` on, in place of all changes that were to follow.
    fn set(&mut self, address: Option<Address>, from: Time, now: Time) {
        self.first = self.at(now);
        self.changes.retain(|(at, _)| now < *at && *at < from);
        self.changes.push((from, address));
    }
}

/// The result of a lookup, as a process remembers it.
#[derive(Clone)]
struct Cached {
    /// Empty if the lookup has failed.
    addresses: Arc<[Address]>,
    expires_at: Time,
}

impl Dns {
    pub(super) fn new(spec: AddressSpec) -> Dns {
        Dns {
            spec,
            records: Arc::default(),
            caches: SortedMap::new(),
            fails_until: Time::ZERO,
            unnoticed_outage: None,
            noticed_outages: Vec::new(),
        }
    }

    /// Adds the records of the next node. `address` is `None` if its name does not exist yet.
    pub(super) fn add_node(&mut self, address: Option<Address>, is_broker: bool) {
        let (own, among_brokers) = (Record::new(address), Record::new(address.filter(|_| is_broker)));
        Arc::make_mut(&mut self.records).push(Records { own, among_brokers });
    }

    /// Returns the time until DNS has a new address.
    pub fn delay(&self) -> Micros {
        self.spec.dns_delay
    }

    /// Returns the times after a change of DNS at which the last old answer, and the last failure, leave the caches.
    pub(crate) fn cache_times(&self) -> (Micros, Micros) {
        (self.spec.cache, self.spec.negative_cache)
    }

    /// Gives a node's name an address, after the delay.
    pub(super) fn publish(&mut self, node: NodeId, address: Address, now: Time) {
        let from = now + self.delay();
        self.records_mut(node).own.set(Some(address), from, now);
    }

    /// Puts a broker's address under the name of all brokers, or removes it, one delay after the time `since`.
    pub(super) fn list_broker(&mut self, node: NodeId, address: Option<Address>, since: Time, now: Time) {
        let from = since + self.delay();
        self.records_mut(node).among_brokers.set(address, from, now);
    }

    fn records_mut(&mut self, node: NodeId) -> &mut Records {
        &mut Arc::make_mut(&mut self.records)[usize::from(node.0)]
    }

    /// Makes all lookups fail for a time.
    pub(crate) fn fail(&mut self, span: Micros, now: Time) {
        self.fails_until = self.fails_until.max(now + span);
        self.unnoticed_outage = Some(now);
    }

    /// Returns the end of the latest outage.
    pub fn fails_until(&self) -> Time {
        self.fails_until
    }

    /// Returns whether a process has looked up a name during the outage with these times.
    pub(crate) fn was_needed(&self, outage: Range<Time>) -> bool {
        self.noticed_outages.iter().any(|at| outage.contains(at))
    }

    /// Empties the cache of a node, whose process has ended.
    pub(super) fn forget_lookups(&mut self, node: NodeId) {
        self.caches.retain(|(by, _), _| *by != node);
    }

    /// Looks a host up for the process of a node. The list is empty if that fails.
    pub(crate) fn look_up(&mut self, by: NodeId, host: Host, now: Time) -> Vec<Address> {
        if let Host::Address(address) = host {
            return vec![address];
        }
        if now < self.fails_until && self.unnoticed_outage.take().is_some() {
            self.noticed_outages.push(now);
        }
        if let Some(cached) = self.cached(by, host, now) {
            return cached.to_vec();
        }
        let addresses = self.answer(host, now);
        let kept_for = if addresses.is_empty() { self.spec.negative_cache } else { self.spec.cache };
        self.caches
            .insert((by, host), Cached { addresses: addresses[..].into(), expires_at: now + kept_for });
        addresses
    }

    /// Returns the first address that a lookup would give now. It leaves the cache as it is.
    pub fn peek(&self, by: NodeId, host: Host, now: Time) -> Option<Address> {
        match self.cached(by, host, now) {
            Some(cached) => cached.first().copied(),
            None => self.answer(host, now).first().copied(),
        }
    }

    /// Returns whether a process has an address in its cache that DNS no longer has for that host.
    pub fn is_stale(&self, by: NodeId, host: Host, address: Address, now: Time) -> bool {
        self.cached(by, host, now).is_some_and(|cached| cached.contains(&address))
            && !self.published(host, now).contains(&address)
    }

    /// Returns whether lookups work, and each name of a node has its final address, in DNS and in all caches.
    pub(super) fn is_settled(&self, now: Time) -> bool {
        let is_final = |records: &Records| records.own.changes.last().is_none_or(|(at, _)| *at <= now);
        let is_right = |((_, host), cached): (&(NodeId, Host), &Cached)| {
            cached.expires_at <= now
                || *host == Host::AllBrokers
                || *cached.addresses == *self.published(*host, now)
        };
        self.fails_until <= now && self.records.iter().all(is_final) && self.caches.iter().all(is_right)
    }

    fn cached(&self, by: NodeId, host: Host, now: Time) -> Option<&[Address]> {
        self.caches.get(&(by, host)).filter(|cached| now < cached.expires_at).map(|cached| &*cached.addresses)
    }

    fn answer(&self, host: Host, now: Time) -> Vec<Address> {
        match host {
            Host::Name(_) | Host::AllBrokers if now < self.fails_until => Vec::new(),
            _ => self.published(host, now),
        }
    }

    fn published(&self, host: Host, now: Time) -> Vec<Address> {
        match host {
            Host::Name(node) => Vec::from_iter(self.records[usize::from(node.0)].own.at(now)),
            Host::AllBrokers => self.records.iter().filter_map(|of| of.among_brokers.at(now)).collect(),
            Host::Address(address) => vec![address],
        }
    }
}
