//! The advertised listeners and the blocked ones with which nodes cannot reach a working broker.

use super::adjustment::Adjustment;
use super::suspect::Suspect;
use crate::base::layout::enumerated;
use crate::causes::failing_run::FailingRun;
use crate::causes::prevention::all_steps;
use crate::history::ways::listener_in_words;
use crate::language::grammar::step::{HostWord, ListenerWord, Step};
use crate::language::grammar::step_words::in_words;
use kafka::endpoint::{Address, Host};

pub(super) fn suspects(run: &FailingRun<'_>) -> Vec<Suspect> {
    let listeners = [ListenerWord::Clients, ListenerWord::Brokers].into_iter();
    let of_hosts =
        listeners.filter_map(|listener| by_localhost(run, listener).or_else(|| by_address(run, listener)));
    of_hosts.chain(all_steps(&run.case.plan.steps).into_iter().filter_map(by_blocked_listener)).collect()
}

/// Returns the names of the brokers that have moved if `must_have_moved` is true, and whose host satisfies `is`.
fn advertising(
    run: &FailingRun<'_>,
    listener: ListenerWord,
    is: fn(Host) -> bool,
    must_have_moved: bool,
) -> Option<String> {
    let world = &run.result().world;
    let addresses = &world.kernel.network.addresses;
    let brokers = world.nodes.broker_nodes().map(|(_, node)| node).filter(|node| {
        is(addresses.known_hosts(*node).on(listener.into()))
            && (!must_have_moved || addresses.former_of(*node).is_some())
    });
    let names = Vec::from_iter(brokers.map(|node| world.nodes.name(node)));
    (!names.is_empty()).then(|| enumerated(&names))
}

fn with_names(explanation: String, listener: ListenerWord) -> Suspect {
    Suspect::new(explanation, vec![vec![Adjustment::Advertise(listener, HostWord::Name)]])
}

fn by_localhost(run: &FailingRun<'_>, listener: ListenerWord) -> Option<Suspect> {
    let brokers = advertising(run, listener, |host| host == Host::Address(Address::Loopback), false)?;
    let explanation = format!(
        "The {} of {brokers} is advertised as localhost (advertised.listeners): a node that learns this host from \
         the metadata connects to its own machine.",
        listener_in_words(listener.into())
    );
    Some(with_names(explanation, listener))
}

fn by_address(run: &FailingRun<'_>, listener: ListenerWord) -> Option<Suspect> {
    let brokers =
        advertising(run, listener, |host| matches!(host, Host::Address(Address::Machine(_))), true)?;
    let explanation = format!(
        "The {} of {brokers} is advertised with an IP address that has changed (advertised.listeners): a node learns \
         the new one only from a broker that it still reaches.",
        listener_in_words(listener.into())
    );
    Some(with_names(explanation, listener))
}

fn by_blocked_listener(step: Step) -> Option<Suspect> {
    let Step::Cut(cut) = &step else { return None };
    let explanation = format!(
        "The step {} blocks the {}. Kafka does not notice that while the broker's other listeners work.",
        in_words(&step),
        listener_in_words(cut.listener.filter(|listener| *listener != ListenerWord::Controllers)?.into())
    );
    Some(Suspect::new(explanation, vec![vec![Adjustment::WithoutStep(step)]]))
}
