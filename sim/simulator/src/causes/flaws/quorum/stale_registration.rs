//! The known flaw `stale-registration`: a broker stays fenced.

use crate::causes::flaws::prelude::*;
use crate::causes::scope::Scope;

pub const FLAW: Known = Known {
    name: "stale-registration",
    source: "KIP-631",
    about: "A delayed registration of a broker's previous process replaces that of the running process. The broker \
        does not register again, and stays fenced until it restarts.",
    end: End::Never,
    subject: Subject::Controlling,
    violates: &["isr-refills"],
    evidence: Evidence::marked(
        &[],
        "At {millis} ms {node} got STALE_BROKER_EPOCH, and did not register again.",
    )
    .only_if(is_replaced),
    without: |case| with_quorum_rule(case, "stale-registration", "registers-again"),
};

pub const DETAILS: Details = Details {
    consequence: "a broker stays fenced",
    needs: "a late request of its previous process",
    clusters: "KRaft",
    description: "A delayed BrokerRegistration request of a broker's previous process arrives while the current \
        process has no valid session. The controller replaces the registration and assigns a new broker epoch. Every \
        heartbeat then fails with STALE_BROKER_EPOCH.",
    source: "`ClusterControlManager.registerBroker` accepts any other incarnation id if there is no valid session. \
        `BrokerLifecycleManager` logs a heartbeat error and retries, but does not register again.",
    scenarios: &["quorum/late-broker-registration"],
    prevention: "no setting. A restart of the broker registers it again.",
    test: "`--rule stale-registration=registers-again`.",
    real_remark: None,
};

/// Returns whether the controller has a later registration of the marking broker than the running process. A violation
/// between replicas must be in a partition of that broker.
fn is_replaced(mark: &Mark, violation: &Finding, world: &World) -> bool {
    let nodes = &world.nodes;
    let Some(broker) = nodes.broker(mark.node) else { return false };
    let Some(own_epoch) = broker.registered_epoch() else { return false };
    let mut controllers = nodes.controllers().filter_map(|(node, _)| nodes.quorum_controller(node));
    let is_related = Scope::of(violation.property) != Scope::Replication
        || nodes.control_plane().assigned(violation.partition()).contains(&broker.id());
    is_related
        && controllers.any(|(controller, _)| {
            controller
                .applied()
                .brokers
                .get(&broker.id())
                .is_some_and(|registered| registered.epoch > own_epoch)
        })
}
