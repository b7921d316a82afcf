//! A group member's back-off before it retries a coordinator request or FindCoordinator (KIP-580).
//!
//! 1. Within one call to `poll`, `commitSync` or `close`, the back-off doubles up to `retry.backoff.max.ms`. The
//!    back-off ends when that call returns.
//! 2. The back-off after a failed heartbeat doubles until a heartbeat succeeds.
//! 3. With `group.protocol=consumer`, every back-off doubles until its request succeeds.
//! 4. Before 3.7 there is no `retry.backoff.max.ms`, and every back-off is `retry.backoff.ms`.

use super::Consumer;
use super::application::Doing;
use super::member::Member;
use crate::node::Env;
use crate::time::Time;

/// A group member's counts of consecutive failed requests, from which it computes its retry back-offs.
#[derive(Copy, Clone, Default, Debug)]
pub(super) struct Attempts {
    /// The deadline of the application's current call to `poll`, `commitSync` or `close`. Failures are counted per
    /// call, so the counts in `in_call` are reset when a different deadline shows that a new call has started.
    call_ends: Time,
    in_call: [u32; 2],
    pub heartbeats: u32,
}

/// The kind of coordinator request that has failed. The consumer computes a separate retry back-off for each kind.
#[derive(Copy, Clone, Debug)]
pub(super) enum Failed {
    /// A FindCoordinator request has failed, or the connection to the coordinator has failed.
    Search,
    /// An OffsetCommit or OffsetFetch request.
    Offsets,
}

impl Member {
    /// Ends the back-off of a member with `group.protocol=consumer`, after a request of this kind has succeeded.
    pub(super) fn on_success(&mut self, kind: Failed) {
        if !self.membership.is_classic() {
            self.attempts.in_call[kind as usize] = 0;
        }
    }
}

impl Consumer {
    /// Counts a failed coordinator request, and returns the time at which its back-off ends.
    pub(super) fn retry_at(&mut self, failed: Failed, env: &mut Env<'_>) -> Time {
        let (retry, usual) = (self.retry, env.now + self.config.retry_backoff);
        let member = self.member_mut();
        let call_ends = match member.application.doing {
            _ if !member.membership.is_classic() => Time::NEVER,
            Doing::Polls { until } => until,
            Doing::Commits { .. } | Doing::Closes => member.commit_until,
            Doing::Nothing | Doing::Works { .. } => return usual,
        };
        if std::mem::replace(&mut member.attempts.call_ends, call_ends) != call_ends {
            member.attempts.in_call = [0; 2];
        }
        let attempts = &mut member.attempts.in_call[failed as usize];
        let wait = retry.wait(*attempts, env.entropy);
        *attempts += 1;
        (env.now + wait).min(call_ends.max(usual))
    }

    /// Counts a failed request, and stops the polling thread from sending coordinator requests until the back-off ends.
    pub(super) fn back_off(&mut self, failed: Failed, env: &mut Env<'_>) {
        let until = self.retry_at(failed, env);
        self.member_mut().membership.wait_until(until);
    }

    /// Schedules the next heartbeat after a heartbeat has failed to reach the coordinator.
    pub(super) fn back_off_heartbeat(&mut self, env: &mut Env<'_>) {
        let retry = self.retry;
        let member = self.member_mut();
        let retry_at = env.now + retry.wait(member.attempts.heartbeats, env.entropy);
        match member.membership.is_classic() {
            true => member.membership.set_next_heartbeat(retry_at),
            false => member.membership.on_failed_heartbeat(retry_at),
        }
        member.attempts.heartbeats += 1;
    }
}
