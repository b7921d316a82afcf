//! Says what each instance has been doing while the service made no progress.

use super::shape::{Party, Shape};
use super::wording::{Actor, Event, answer, seconds};
use crate::harness::history::ClusterHistory;
use crate::harness::history::traffic::{Tally, Traffic};
use kafka::collections::Collect;
use kafka::messages::ApiKey;

/// The most instances that are described.
const MOST_INSTANCES: usize = 4;

/// The least number of equal answers that show a loop.
const REPEATED: u64 = 3;

/// Returns whether a client library sends the requests of an API even while its application does nothing.
fn is_routine(api: ApiKey) -> bool {
    use ApiKey::{
        ApiVersions, ConsumerGroupHeartbeat, FindCoordinator, Heartbeat, Metadata, ShareGroupHeartbeat,
    };
    let is_lookup = matches!(api, ApiVersions | Metadata | FindCoordinator);
    // A library leaves its group when the application has not polled for `max.poll.interval.ms`.
    let is_heartbeat =
        matches!(api, Heartbeat | ConsumerGroupHeartbeat | ShareGroupHeartbeat | ApiKey::LeaveGroup);
    is_lookup || is_heartbeat || matches!(api, ApiKey::Fetch | ApiKey::ShareFetch)
}

/// Returns for each instance its most frequent request, preferably one that keeps failing. If none does, also returns
/// its last request that was not routine.
pub(super) fn events(traffic: &Traffic, cluster: &ClusterHistory) -> Vec<Event> {
    let Some(since) = traffic.followed.counted.as_ref().map(|period| period.start) else { return Vec::new() };
    let mut events = Vec::new();
    let active = traffic
        .tallies
        .iter()
        .filter(|tally| tally.count > 0)
        .map(|tally| tally.instance)
        .collect_btree_set();
    let mut instances =
        Vec::from_iter(traffic.tallies.iter().map(|tally| tally.instance).collect_btree_set());
    instances.sort_by_key(|instance| !active.contains(instance));
    for instance in instances.into_iter().take(MOST_INSTANCES) {
        let own = || traffic.tallies.iter().filter(|tally| tally.instance == instance);
        let is_loop = |tally: &Tally| tally.count >= REPEATED && tally.result != Some(Ok(()));
        let frequent =
            own().filter(|tally| tally.count >= REPEATED).max_by_key(|tally| (is_loop(tally), tally.count));
        let mut add = |tally: &Tally, text: String, label: String| {
            let (at, broker) = tally.last.clone();
            let answer = answer(tally.result, cluster);
            let shape = Shape::arrow(Party::Instance(instance), Party::Broker(broker), label, answer);
            events.push(Event { shape, ..Event::by(Actor::Instance(instance), at, text) });
        };
        let got = |tally: &Tally| match tally.result {
            Some(Ok(())) => "no error",
            Some(Err(error)) => error.name(&cluster.era),
            None => "no response",
        };
        if !frequent.is_some_and(is_loop)
            && let Some(last) = own().filter(|tally| !is_routine(tally.api)).max_by_key(|tally| tally.last.0)
            && frequent.is_none_or(|frequent| frequent.api != last.api)
        {
            let api = last.api.name_in(&cluster.era);
            let text = format!(
                "sends {api} to {}, and gets {}; it is its last request besides fetches, heartbeats and lookups",
                last.last.1,
                got(last)
            );
            add(last, text, format!("{api}, the last besides fetches and heartbeats"));
        }
        if let Some(tally) = frequent {
            let api = tally.api.name_in(&cluster.era);
            let text = format!(
                "has sent {api} {} times since {}, and got {}",
                tally.count,
                seconds(since),
                got(tally)
            );
            add(tally, text, format!("{api}, {} times since {}", tally.count, seconds(since)));
        }
    }
    events
}
