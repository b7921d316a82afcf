//! `one-active-controller`: once a controller is elected, no earlier one changes a partition's state.
//!
//! A controller that was paused, or has lost its session, does not know that it has been deposed, and cannot: for a while
//! two brokers believe to be the controller. What must hold is that only the newer of them is heard. Brokers refuse the
//! older one by its epoch; ZooKeeper does so from 2.1 on, where every write is tied to `/controller_epoch` (KAFKA-6082).
//! Before, the older one could overwrite what the newer had decided.
//!
//! A controller is known by the leader epoch it raises: leaders that write their ISR leave both epochs as they are.

use super::history::{Ghost, History, StateChange};
use super::{Context, PropertyInfo, PropertyKind, own_orders};
use kafka::era::Release;
use kafka::ids::{ControllerEpoch, NodeId};
use std::sync::Arc;

pub(in crate::checkers) const INFO: PropertyInfo = PropertyInfo {
    number: super::Place::one_active_controller as usize,
    name: "one-active-controller",
    claim: "after a controller is elected, no earlier controller changes the leader or the leader epoch of a partition, and no broker that knows the new one obeys an earlier one",
    broken: "a deposed controller still changes partitions",
    also_called: "SingleController",
    kind: PropertyKind::Promise,
    since: Release::FIRST,
    source: "KAFKA-6082",
    excused: "never",
};

pub(in crate::checkers) fn on_state(change: &StateChange, ghost: &Ghost, context: &mut Context<'_>) {
    if !is_broken(change) {
        return;
    }
    let StateChange { partition, controller_epoch, newest_controller, .. } = change;
    context.find(&INFO, ghost, ghost.committed_end(), || {
        vec![format!(
            "{partition}: the controller of epoch {controller_epoch} has written the state; that of epoch {newest_controller} was elected before."
        )]
    });
}

/// Whom a broker has listened to.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
struct Listened {
    /// In which life of its own.
    life: u32,
    /// How often.
    count: u64,
    /// To the controller of which epoch.
    to: ControllerEpoch,
}

/// Whom each broker has listened to; by node.
#[derive(Clone, Default, Debug)]
pub(in crate::checkers) struct Obeyed(Arc<Vec<Listened>>);

impl Obeyed {
    /// Looks whether a broker has gone back to a controller that it knows to be deposed.
    pub(in crate::checkers) fn look(&mut self, history: &History, context: &mut Context<'_>) {
        for (index, slot) in context.nodes.slots.iter().enumerate() {
            let node = NodeId(index as u16);
            let Some(broker) = context.nodes.broker(node) else { continue };
            let (life, count) = (slot.life, broker.carried_out().count);
            let now = Listened { life, count, to: broker.obeyed_controller() };
            if self.0.get(index) == Some(&now) {
                continue;
            }
            let all = Arc::make_mut(&mut self.0);
            all.resize(all.len().max(index + 1), Listened::default());
            let before = std::mem::replace(&mut all[index], now);
            let partition = history.partitions().next();
            let Some(ghost) = partition.and_then(|partition| history.get(partition)) else { continue };
            if count > 0 {
                own_orders::on_order(node, broker, ghost, context);
            }
            if before.life == now.life && now.to < before.to {
                let name = context.nodes.name(node).to_owned();
                context.find(&INFO, ghost, ghost.committed_end(), || {
                    vec![format!(
                        "{name} obeys the controller of epoch {}, having listened to that of epoch {}.",
                        now.to, before.to
                    )]
                });
            }
        }
    }
}

/// Whether a deposed controller made this change.
pub(in crate::checkers) fn is_broken(change: &StateChange) -> bool {
    change.by_controller && change.controller_epoch < change.newest_controller
}
