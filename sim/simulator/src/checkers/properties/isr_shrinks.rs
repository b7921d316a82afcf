//! `isr-shrinks`: a follower that lags for longer than `replica.lag.time.max.ms` is removed from the ISR.
//!
//! The leader checks for lagging followers every `replica.lag.time.max.ms / 2`. Suppose that a follower has not reached
//! the log end offset that the leader had at time T. Then the follower was last caught up before T. So the leader's
//! first lag check after T + `replica.lag.time.max.ms` must propose an ISR without the follower. Whenever the follower
//! reaches the recorded offset, the checker records a new T and a new log end offset. The checker allows the leader one
//! extra lag check.

use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::behind::Behind;
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::history::Change;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::era::Release;
use kafka::ids::NodeId;
use kafka::time::Micros;
use std::collections::BTreeSet;

pub(crate) const INFO: Property = Property {
    name: "isr-shrinks",
    claim: "a leader requests the removal of a member of the ISR that has lagged for longer than \
         replica.lag.time.max.ms",
    broken: "a lagging replica stays in the ISR",
    source: "KIP-497; before Kafka 2.7 the leader blocks on ZooKeeper while it shrinks the ISR",
    exceptions: Exception::ALL,
    ..Property::mechanism(PropertyIndex::isr_shrinks, Release::new(2, 7, 0))
};

exceptions! {
    /// A leader measures lag with its wall clock, and this leader's clock was changed.
    ChangedClock,
    /// A leader cannot propose a change of the ISR while another is pending. The lag of a member is measured again from
    /// the end of that change.
    PendingChange,
}

/// The nodes whose wall clock was changed.
pub type Moved = BTreeSet<NodeId>;

pub(crate) fn on_change(
    change: &Change,
    view: &ReplicaView<'_>,
    moved: &Moved,
    committed_log: &mut CommittedLog,
    context: &mut Context<'_>,
) {
    if view.role != Role::Leader || !context.in_force(&INFO) {
        return;
    }
    let leader = change.node;
    let Some(broker) = context.nodes.broker(leader) else { return };
    let Some((checked_at, most)) = broker.lag_check(committed_log.partition) else {
        for behind in committed_log.behind.extract_if(.., |behind| behind.leader == leader) {
            if !behind.reached {
                context.count(Exception::PendingChange);
            }
        }
        return;
    };
    let incarnation = context.nodes.slot(leader).life;
    let epoch = view.leader_epoch;
    let end = view.log.end_offset();
    committed_log.behind.retain(|behind| {
        behind.leader != leader
            || (behind.incarnation, behind.epoch) == (incarnation, epoch) && view.isr.contains(&behind.member)
    });
    for remote in view.followers.iter().filter(|remote| view.isr.contains(&remote.broker)) {
        let reached = remote.log_end >= end;
        let now =
            Behind { leader, member: remote.broker, incarnation, epoch, end, since: context.at, reached };
        let is_of_member = |behind: &&mut Behind| (behind.leader, behind.member) == (leader, remote.broker);
        let Some(known) = committed_log.behind.iter_mut().find(is_of_member) else {
            committed_log.behind.push(now);
            continue;
        };
        let since = known.since;
        if known.reached || remote.log_end >= known.end {
            *known = now;
        } else if checked_at > since + allowed(most) {
            *known = now;
            if !context.excuses(Exception::ChangedClock, moved.contains(&leader)) {
                let partition = committed_log.partition;
                let place = (partition, committed_log.committed_end());
                report!(context, &INFO, { partition, node: remote.broker, peer: leader, place },
                    "{partition}: follower {node} still lacks records that leader {peer} had at {since} ms. The \
                     leader checked for lagging followers at {checked_at} ms, but kept the follower in the \
                     ISR.",
                    since = since.millis(), checked_at = checked_at.millis());
            }
        }
    }
}

/// Returns the time within which a leader must detect a lagging follower: `replica.lag.time.max.ms`, plus one interval
/// between the leader's lag checks, plus a margin for rounding to milliseconds.
pub(crate) fn allowed(most: Micros) -> Micros {
    Micros(most.0 + most.0 / 2 + 2_000)
}
