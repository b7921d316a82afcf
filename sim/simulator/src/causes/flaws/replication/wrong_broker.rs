//! The known flaw `wrong-broker`: a connection stays with another broker than the one that its node wants. That node
//! cannot tell, so the evidence is in the network.

use crate::causes::flaws::prelude::*;
use crate::engine::net::connection::OpenerEnd;
use crate::language::grammar::step::{NewAddress, Step, each_step};

pub const FLAW: Known = Known {
    name: "wrong-broker",
    source: "KIP-1242",
    about: "A follower connects to a former address of its leader, which another broker has taken. It keeps that \
        connection although each fetch fails, and stays out of the ISR.",
    end: End::Never,
    subject: Subject::Copying,
    violates: &["isr-refills", "high-watermark-arrives", "consumers-arrive", "writes-succeed"],
    evidence: Evidence::in_history(connection_to_another_node),
    without: with_unused_addresses,
};

pub const DETAILS: Details = Details {
    consequence: "a follower never catches up",
    needs: "a broker that takes another's address",
    clusters: "all",
    description: "A leader returns at a new address, and another broker at its former one. A follower still has that \
        address in its DNS cache. The other broker answers each fetch with an error for the partition, which is no \
        reason to close the connection, so the follower never resolves the name again.",
    source: "`NetworkClient` resolves a name only when it connects. From 4.4 a client names the broker that it expects \
        in ApiVersions, but the network client of a replica fetcher does not.",
    scenarios: &["network/follower-at-wrong-broker"],
    prevention: "advertise addresses that follow their brokers. A restart of the follower also ends it.",
    test: "each node returns at an unused address. The run must end with a connection to another node than intended.",
    real_remark: None,
};

fn connection_to_another_node(world: &World, _: &Finding) -> Option<String> {
    let mut open = world.kernel.network.connections.all().filter(|it| it.opener_end == OpenerEnd::Open);
    let wrong = open.find(|it| it.reaches().is_some_and(|node| node != it.wanted))?;
    let [opener, wanted, other] =
        [wrong.opener, wrong.wanted, wrong.acceptor].map(|node| world.nodes.name(node));
    Some(format!("{opener} is connected to {other}, which it takes for {wanted}."))
}

fn with_unused_addresses(case: &Case) -> Option<Case> {
    let mut changed = case.clone();
    each_step(&mut changed.plan.steps, &mut |step| {
        if let Step::Restart(restart) = step
            && restart.address.is_some()
        {
            restart.address = Some(NewAddress::New);
        }
    });
    (changed.plan != case.plan).then_some(changed)
}
