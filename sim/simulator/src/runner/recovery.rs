//! Ends a generated run as soon as its cluster has recovered. The last step of a plan waits long enough for the slowest
//! recovery, and most clusters are idle for nearly all of that time.

use super::quiet::fingerprint;
use super::{RunResult, Runner, Stop};
use crate::language::syntax::source::Path;
use kafka::time::{Micros, Time};

/// The time between two looks at the cluster.
const INTERVAL: Micros = Micros::from_millis(500);

/// How long no replica may have changed. The liveness properties do not judge more recent changes.
const UNCHANGED_FOR: Micros = Micros::from_millis(2_000);

/// Returns whether a run may end with this result.
pub(crate) type Passes<'a> = &'a dyn Fn(&RunResult) -> bool;

/// What a run needs to judge itself before its end.
#[derive(Copy, Clone)]
pub(super) struct EarlyEnd<'a> {
    pub seed: u64,
    pub passes: Passes<'a>,
}

impl Runner<'_> {
    /// Executes the wait of a `run_for` step. In a run that may end early, the last step waits only for recovery.
    pub(crate) fn wait_until(&mut self, end: Time, path: &Path) -> Result<(), Stop> {
        if self.played.is_some() {
            self.copy_during_wait(end, path)?;
        }
        let is_last = self.at_step + 1 == self.ready.scenario().steps.len();
        let Some(EarlyEnd { seed, passes }) = self.early_end.filter(|_| is_last) else {
            return self.advance(end, path, &|_| false).map(drop);
        };
        let mut state = fingerprint(&self.world);
        let (mut judge_at, mut backoff) = (self.world.now() + UNCHANGED_FOR, INTERVAL);
        while self.world.now() + INTERVAL < end {
            self.advance(self.world.now() + INTERVAL, path, &|_| false)?;
            let (now, before) = (self.world.now(), std::mem::replace(&mut state, fingerprint(&self.world)));
            if state != before {
                (judge_at, backoff) = (now + UNCHANGED_FOR, INTERVAL);
            } else if now >= judge_at && !self.has_pending_work() {
                if passes(&self.copy().finish(seed, None)) {
                    return Ok(());
                }
                (judge_at, backoff) = (now + backoff, Micros(2 * backoff.0));
            }
        }
        self.advance(end, path, &|_| false).map(drop)
    }

    /// Returns whether something is still due that could change the cluster: a step, a delayed message, or the
    /// detection of a failure.
    fn has_pending_work(&self) -> bool {
        self.triggers.next_due() != Time::NEVER
            || self.traffic.next().is_some()
            || self.applications.restarts.next() != Time::NEVER
            || !self.orders.is_empty()
            || self.world.has_delayed_packet(INTERVAL)
            || self.watch().due().is_some()
    }
}
