//! How long a member waits before it asks its coordinator again, or asks who that is (KIP-580).
//!
//! 1. Within one `poll`, `commitSync` or `close` the wait doubles, up to `retry.backoff.max.ms`. It ends with that call.
//! 2. The wait after a failed heartbeat doubles until one gets through.
//! 3. Before 3.7 there is no such setting, and every wait is `retry.backoff.ms`.

use super::Consumer;
use super::application::Doing;
use crate::node::Env;
use crate::time::Time;

/// Failures in a row.
#[derive(Copy, Clone, Default, Debug)]
pub(super) struct Attempts {
    /// When the call of the application ends in which `in_call` were counted.
    call_ends: Time,
    in_call: [u32; 2],
    pub heartbeats: u32,
}

/// What has failed. Each is counted by itself.
#[derive(Copy, Clone, Debug)]
pub(super) enum Failed {
    /// The search for a coordinator.
    Search,
    /// A commit, or the question for committed offsets.
    Offsets,
}

impl Consumer {
    /// When it tries again.
    pub(super) fn retry_at(&mut self, failed: Failed, env: &mut Env<'_>) -> Time {
        let (retry, usual) = (self.retry, env.now + self.config.retry_backoff);
        let member = self.member_mut();
        let call_ends = match member.application.doing {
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

    /// The thread that polls asks nothing before it may try again.
    pub(super) fn back_off(&mut self, failed: Failed, env: &mut Env<'_>) {
        let until = self.retry_at(failed, env);
        self.member_mut().membership.wait_until(until);
    }

    /// A heartbeat has not reached the coordinator.
    pub(super) fn back_off_heartbeat(&mut self, env: &mut Env<'_>) {
        let retry = self.retry;
        let member = self.member_mut();
        member.membership.beat_at(env.now + retry.wait(member.attempts.heartbeats, env.entropy));
        member.attempts.heartbeats += 1;
    }
}
