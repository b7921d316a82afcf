//! Decides when a call invokes the `ConsumerRebalanceListener` of a test's own code.
//!
//! The listener may call the consumer. So that it can commit the positions of revoked partitions, it is told of a
//! revocation before the consumer applies it. It is told of an assignment afterwards, so that it can seek.
//!
//! From 2.4 on, a listener's exception leaves the call that has invoked it, with these effects:
//!
//! | failed method          | classic protocol                           | consumer protocol                      |
//! |------------------------|--------------------------------------------|----------------------------------------|
//! | assigned               | each `poll` invokes it without partitions  | the same                               |
//! | revoked, in `poll`     | the partitions are given up                | they stay, and `poll` invokes it again |
//! | in `unsubscribe`       | the member stays, without partitions       | the member leaves                      |
//! | in `close`             | the member ends without LeaveGroup         | the member leaves                      |
//!
//! Left out: `onPartitionsLost` may run after the consumer has dropped the partitions.

use crate::consumer::Consumer;
use crate::consumer::membership::{Phase, RebalanceEvent};
use crate::ids::TopicPartition;
use crate::time::Time;
use std::collections::VecDeque;

#[derive(Clone, Default, Debug)]
pub(in crate::consumer) struct Listener {
    /// Whether the application has subscribed with a listener.
    pub(super) exists: bool,
    /// The invocations that are due, oldest first.
    pub(super) due: VecDeque<RebalanceEvent>,
    /// The partitions whose revocation is due or was told, and that the consumer still has.
    announced: Vec<TopicPartition>,
    /// Whether the member gives up partitions for a rejoin as soon as the listener has returned.
    pub(super) precedes_join: bool,
    /// Whether the current call must throw the listener's exception.
    pub(super) has_thrown: bool,
    /// Whether the next `poll` completes the last assignment again.
    repeats_assignment: bool,
}

impl Listener {
    /// Makes the invocation for a coming revocation due, unless the listener knows of it. Returns whether it did.
    pub(in crate::consumer) fn announces(&mut self, event: RebalanceEvent) -> bool {
        let Some(event) = self.without_announced(&event) else { return false };
        self.announced.extend(event.partitions());
        self.due.push_back(event);
        true
    }

    /// Handles an event that the consumer has applied.
    pub(in crate::consumer) fn on_event(&mut self, event: &RebalanceEvent) {
        match event {
            RebalanceEvent::Assigned(_) if self.exists => self.due.push_back(event.clone()),
            RebalanceEvent::Revoked(partitions) | RebalanceEvent::Lost(partitions) => {
                self.due.extend(self.without_announced(event));
                self.announced.retain(|announced| !partitions.contains(announced));
            }
            _ => {}
        }
    }

    /// Returns the part of a revocation or a loss that the listener has yet to be told.
    fn without_announced(&self, event: &RebalanceEvent) -> Option<RebalanceEvent> {
        let mut partitions = event.partitions().to_vec();
        partitions.retain(|partition| !self.announced.contains(partition));
        match event {
            _ if !self.exists || partitions.is_empty() => None,
            RebalanceEvent::Revoked(_) => Some(RebalanceEvent::Revoked(partitions)),
            RebalanceEvent::Lost(_) => Some(RebalanceEvent::Lost(partitions)),
            _ => None,
        }
    }
}

impl Consumer {
    /// Returns whether a classic member must invoke its listener before it gives up partitions to rejoin.
    #[inline]
    pub(in crate::consumer) fn revokes_in_listener_before_join(&mut self, now: Time) -> bool {
        let (Some(caller), Some(member)) = (&mut self.caller, &self.member) else { return false };
        if !caller.listener.exists || !member.membership.is_about_to_join(now) {
            return false;
        }
        let revocation = member.membership.revocation_before_join();
        caller.listener.precedes_join = revocation.is_some_and(|event| caller.listener.announces(event));
        caller.listener.precedes_join
    }

    /// Returns whether the member's events must wait until the listener has handled the revocation among them. A
    /// cooperative member learns of a revocation only with its new assignment.
    pub(in crate::consumer) fn defers_rebalance_events(&mut self) -> bool {
        let (Some(caller), Some(member)) = (&mut self.caller, &self.member) else { return false };
        let Some(event @ RebalanceEvent::Revoked(_)) = member.membership.events().first() else {
            return false;
        };
        if member.is_closed() {
            return false;
        }
        caller.listener.announces(event.clone());
        !caller.listener.due.is_empty() || caller.suspended.is_some()
    }

    /// Handles the exception of the listener for an event.
    pub(super) fn on_listener_exception(&mut self, event: &RebalanceEvent, is_in_poll: bool) {
        if !self.era.rules.listener_exception.is_rethrown() {
            return;
        }
        let is_classic = self.member_mut().membership.is_classic();
        let listener = &mut self.caller_mut().listener;
        listener.has_thrown = true;
        match event {
            RebalanceEvent::Assigned(_) => listener.repeats_assignment = true,
            RebalanceEvent::Revoked(partitions) if is_in_poll && !is_classic => {
                listener.announced.retain(|announced| !partitions.contains(announced));
            }
            // A cooperative member revokes while it completes an assignment.
            RebalanceEvent::Revoked(_) if is_in_poll && !listener.precedes_join => {
                listener.repeats_assignment = true
            }
            _ => {}
        }
    }

    /// Makes `onPartitionsAssigned` due again after it has failed, unless the member has lost its generation since.
    pub(super) fn repeat_failed_assignment(&mut self, now: Time) {
        let (Some(caller), Some(member)) = (&mut self.caller, &mut self.member) else { return };
        let listener = &mut caller.listener;
        if std::mem::take(&mut listener.repeats_assignment)
            && listener.exists
            && member.membership.phase() == Phase::Stable
        {
            member.membership.restart_poll_interval(now);
            listener.due.push_front(RebalanceEvent::Assigned(Vec::new()));
        }
    }

    /// Makes the listener's invocation due before the member leaves its group. Kafka does so from 2.4 on.
    pub(super) fn announce_leaving(&mut self) {
        let (Some(caller), Some(member)) = (&mut self.caller, &self.member) else { return };
        if self.era.rules.lost_partitions.are_told_apart()
            && let Some(event) = member.membership.revocation_before_leaving()
        {
            caller.listener.announces(event);
        }
    }
}
