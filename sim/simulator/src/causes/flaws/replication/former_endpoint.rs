//! The known flaw `former-endpoint`: a follower keeps the IP address that its leader has left. The follower cannot
//! tell, so the evidence is in the network.

use crate::causes::flaws::prelude::*;
use crate::engine::net::reach::Obstacle;
use crate::language::grammar::network::HostWord;
use kafka::endpoint::Listener;

pub const FLAW: Known = Known {
    name: "former-endpoint",
    source: "KIP-380",
    about: "With ZooKeeper, a leader can return at another advertised address without a new leader epoch. Its \
        followers ignore the LeaderAndIsr request that has the new address, and stay out of the ISR.",
    end: End::KRaft,
    subject: Subject::Copying,
    violates: &["isr-refills", "high-watermark-arrives", "consumers-arrive", "writes-succeed"],
    evidence: Evidence::in_history(attempts_at_former_address).explaining(&["isr-refills"]),
    without: with_names_between_brokers,
};

pub const DETAILS: Details = Details {
    consequence: "a follower never catches up",
    needs: "brokers that advertise IP addresses, a leader's restart during a controller failover",
    clusters: "ZooKeeper",
    description: "A leader restarts at a new address while no controller is active. The next controller finds it \
        registered, so it elects nobody, and sends the leader epoch that the followers already have. They keep their \
        fetchers, which try the former address for ever.",
    source: "`ReplicaManager.becomeLeaderOrFollower` starts a new fetcher only for a higher leader epoch.",
    scenarios: &["network/leader-moves-in-its-epoch"],
    prevention: "advertise names or stable addresses to other brokers. A leader election or a restart of the follower \
        also ends it.",
    test: "the brokers advertise their names to each other. In the failing run, a follower's last attempt must have \
        gone to an address that no machine has, although a new one would reach the leader.",
    real_remark: None,
};

fn attempts_at_former_address(world: &World, violation: &Finding) -> Option<String> {
    let committed_log = world.checks.history.get(violation.subject.partition?)?;
    let leader = committed_log.leader().filter(|_| world.nodes.has_zookeeper())?.node;
    let (network, now) = (&world.kernel.network, world.now());
    let follower =
        committed_log.replicas.iter().filter(|seen| seen.alive).map(|seen| seen.node).find(|node| {
            network.obstacle(*node, leader, Listener::Brokers, now).is_none()
                && network.obstacle_of_last_attempt(*node, leader, Listener::Brokers, now)
                    == Some(Obstacle::Vacant)
        })?;
    let [follower, leader] = [follower, leader].map(|node| world.nodes.name(node));
    Some(format!("{follower} still connects to an address that {leader} has left."))
}

fn with_names_between_brokers(case: &Case) -> Option<Case> {
    let mut changed = case.clone();
    let host = &mut changed.plan.cluster.advertise.brokers;
    (host.replace(HostWord::Name) == Some(HostWord::Address)).then_some(changed)
}
