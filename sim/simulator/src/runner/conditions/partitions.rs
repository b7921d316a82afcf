//! Evaluates the conditions on a partition's metadata: its leader, ISR and eligible leader replicas.

use super::Evaluate;
use crate::base::layout::enumerated;
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::partitions::{ElrIs, IsrIs, LeaderIs, StateIs};
use crate::language::grammar::words::Role;
use crate::runner::watch::Watch;
use kafka::broker::replica::view::Role as ReplicaRole;
use kafka::collections::SharedSort;
use kafka::ids::{BrokerId, ControllerEpoch, LeaderEpoch, TopicPartition};

fn partition_in_words(of: TopicPartition, watch: &Watch<'_>) -> Vec<String> {
    let observed = watch.observed();
    let nodes = observed.assigned(of).iter().filter_map(|broker| watch.world.nodes.broker_node(*broker));
    let replicas = nodes.map(|node| observed.replica_in_words(node, of));
    std::iter::once(observed.state_in_words(of)).chain(replicas).collect()
}

/// Returns whether the expected brokers (`wanted`) are exactly the actual brokers (`has`), in any order. An expected
/// broker is given by its name or by a role such as `leader of orders-0`.
pub(super) fn same_brokers(has: &[BrokerId], wanted: &[Role], watch: &Watch<'_>) -> bool {
    let mut has = has.to_vec();
    has.shared_sort();
    let wanted: Option<Vec<BrokerId>> = wanted.iter().map(|role| watch.broker(role)).collect();
    wanted.is_some_and(|mut wanted| {
        wanted.shared_sort();
        wanted == has
    })
}

impl Evaluate<LeaderIs> for claim::Leader {
    fn holds(is: &LeaderIs, watch: &Watch<'_>) -> bool {
        let observed = watch.observed();
        let Some((state, _)) = observed.state(is.of.0) else { return false };
        let Some(node) = watch.world.nodes.broker_node(state.leader) else { return false };
        observed
            .replica(node, is.of.0)
            .is_some_and(|view| view.role == ReplicaRole::Leader && view.leader_epoch == state.leader_epoch)
            && is.is.as_ref().is_none_or(|role| watch.broker(role) == Some(state.leader))
            && is.epoch.is_none_or(|wanted| state.leader_epoch == LeaderEpoch(wanted))
    }

    fn what_is(is: &LeaderIs, watch: &Watch<'_>) -> Vec<String> {
        let (observed, partition) = (watch.observed(), is.of.0);
        let leader =
            observed.leader(partition).map_or("no broker".to_owned(), |leader| observed.name(leader));
        [vec![format!("{leader} leads {partition}")], partition_in_words(partition, watch)].concat()
    }
}

impl Evaluate<IsrIs> for claim::Isr {
    fn holds(is: &IsrIs, watch: &Watch<'_>) -> bool {
        watch.observed().state(is.of.0).is_some_and(|(state, _)| same_brokers(&state.isr, &is.is.0, watch))
    }

    fn what_is(is: &IsrIs, watch: &Watch<'_>) -> Vec<String> {
        let (observed, partition) = (watch.observed(), is.of.0);
        let Some((state, _)) = observed.state(partition) else {
            return vec![observed.state_in_words(partition)];
        };
        let names = Vec::from_iter(state.isr.iter().map(|broker| observed.name(*broker)));
        vec![match &names[..] {
            [] => format!("the ISR of {partition} is empty"),
            names if names.len() < observed.assigned(partition).len() => {
                format!("the ISR of {partition} has only {}", enumerated(names))
            }
            names => format!("the ISR of {partition} has {}", enumerated(names)),
        }]
    }
}

impl Evaluate<ElrIs> for claim::Elr {
    fn holds(is: &ElrIs, watch: &Watch<'_>) -> bool {
        watch.observed().state(is.of.0).is_some()
            && same_brokers(watch.world.nodes.control_plane().eligible(is.of.0), &is.is, watch)
    }

    fn what_is(is: &ElrIs, watch: &Watch<'_>) -> Vec<String> {
        let eligible = watch.world.nodes.control_plane().eligible(is.of.0);
        let names: Vec<String> = eligible.iter().map(|broker| watch.observed().name(*broker)).collect();
        let elr =
            format!("ELR of {partition} is {{{brokers}}}", partition = is.of, brokers = names.join(", "));
        vec![elr, watch.observed().state_in_words(is.of.0)]
    }
}

impl Evaluate<StateIs> for claim::State {
    fn holds(is: &StateIs, watch: &Watch<'_>) -> bool {
        let Some((state, version)) = watch.observed().state(is.of.0) else { return false };
        is.leader.is_none_or(|wanted| state.leader == BrokerId(wanted))
            && is.leader_epoch.is_none_or(|wanted| state.leader_epoch == LeaderEpoch(wanted))
            && is.controller_epoch.is_none_or(|wanted| state.controller_epoch == ControllerEpoch(wanted))
            && is.version.is_none_or(|wanted| version.0 == wanted)
            && is
                .isr
                .as_ref()
                .is_none_or(|wanted| state.isr.iter().map(|broker| broker.0).eq(wanted.iter().copied()))
    }

    fn what_is(is: &StateIs, watch: &Watch<'_>) -> Vec<String> {
        vec![watch.observed().state_in_words(is.of.0)]
    }
}
