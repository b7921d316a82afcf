//! `eligible-isr`: no broker joins the ISR while the controller knows that it is down or shutting down.
//!
//! A leader expands the ISR based on a follower's fetches. The leader may not know that the follower's session has
//! expired or that the follower is shutting down. Up to Kafka 3.2 such a follower rejoins the ISR, and may be elected
//! just as it stops. Since 3.3 the controller rejects the ISR change (KIP-841).
//!
//! The checker uses what the controller knows when the partition state is written. It does not check whether a follower
//! has restarted since its fetch. The broker epochs of KIP-903 are checked only in KRaft mode.

use crate::checkers::findings::{Context, Property, PropertyIndex, report};
use crate::history::observation::committed_log::{CommittedLog, StateChange};
use kafka::era::Release;
use kafka::ids::BrokerId;

pub(crate) const INFO: Property = Property {
    name: "eligible-isr",
    claim: "no broker enters the ISR if the controller knows that it is down or shutting down",
    broken: "a broker that is down or shutting down joins the ISR",
    also_called: "EligibleIsr",
    source: "KIP-841",
    ..Property::mechanism(PropertyIndex::eligible_isr, Release::new(3, 3, 0))
};

pub(crate) fn on_state(change: &StateChange, committed_log: &CommittedLog, context: &mut Context<'_>) {
    if change.entered.is_empty() || !context.in_force(&INFO) {
        return;
    }
    // Find the broker that is the controller in the latest controller epoch. Skip the check if that broker is not
    // running or does not yet know that it was elected.
    let newest = Some(change.newest_controller);
    let mut brokers = context.nodes.brokers().map(|(_, broker)| broker);
    let Some(controller) = brokers.find(|broker| broker.controller_epoch() == newest) else { return };
    let Some(member) = ineligible(&change.entered, |member| controller.controller_knows(member)) else {
        return;
    };
    let partition = committed_log.partition;
    report!(context, &INFO, { partition, node: member, place: (partition, committed_log.committed_end()) },
        "{partition}: {node} joins the ISR although the controller knows that it is down or shutting down.");
}

/// Returns the first broker in `entered` that is down or shutting down. `entered` lists the brokers that have just
/// joined the ISR.
pub fn ineligible(entered: &[BrokerId], is_live: impl Fn(BrokerId) -> bool) -> Option<BrokerId> {
    entered.iter().copied().find(|member| !is_live(*member))
}
