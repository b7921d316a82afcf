//! The moments in an application's loop at which a crash or a pause is most likely to show a bug.

use crate::library::clients::Error;
use kafka::common::calls::Returned;
use simulator::language::grammar::step::calls::Method;
use simulator::runner::own_clients::Value;
use std::fmt;

/// A moment at which a fault stops an application. Those of a consumer follow a `poll` that has returned records.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Moment {
    AfterPoll,
    BeforeCommit,
    AfterCommit,
    /// With `enable.auto.commit`, the next `poll` is the commit.
    BeforeNextPoll,
    AfterSend,
    BeforeEndOfTransaction,
    AfterEndOfTransaction,
}

impl fmt::Display for Moment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Moment::AfterPoll => "as `poll` returns records",
            Moment::BeforeCommit => "just before it commits offsets",
            Moment::AfterCommit => "just after it has committed offsets",
            Moment::BeforeNextPoll => "just before it polls again",
            Moment::AfterSend => "just after a record of it was written",
            Moment::BeforeEndOfTransaction => "just before it commits a transaction",
            Moment::AfterEndOfTransaction => "just after it has committed a transaction",
        })
    }
}

/// What a call is, as far as the moments depend on that.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum CallKind {
    Poll,
    CommitOffsets,
    Send,
    CommitTransaction,
    Other,
}

impl CallKind {
    pub fn of(method: &Method) -> CallKind {
        match method {
            Method::Poll(_) => CallKind::Poll,
            Method::CommitSync
            | Method::CommitAsync
            | Method::CommitOffsetsSync(_)
            | Method::CommitOffsetsAsync(_)
            | Method::SendOffsetsToTransaction(_) => CallKind::CommitOffsets,
            Method::Send(_) => CallKind::Send,
            Method::CommitTransaction => CallKind::CommitTransaction,
            _ => CallKind::Other,
        }
    }
}

/// Follows the calls of one application, and stops it at the moment that a fault waits for.
#[derive(Default)]
pub struct Watch {
    /// The moment that a fault waits for.
    awaited: Option<Moment>,
    /// The moment at which the application stands still, until the test's thread has applied the fault.
    stopped_at: Option<Moment>,
    /// Whether the last `poll` has returned records.
    has_records: bool,
    /// Whether it has, and the next `poll` has not begun.
    pub(super) is_working: bool,
    /// The moments that the application has passed so far, in all its processes.
    pub(super) seen: Vec<Moment>,
}

impl Watch {
    pub fn wait_for(&mut self, moment: Moment) {
        self.awaited = Some(moment);
    }

    pub fn has_stopped(&self) -> bool {
        self.stopped_at.is_some()
    }

    /// Stops waiting, and lets the application go on. Returns the moment at which it has stopped, if that has come.
    pub fn release(&mut self) -> Option<Moment> {
        self.awaited = None;
        self.stopped_at.take()
    }

    pub(super) fn on_end(&mut self) {
        self.has_records = false;
        self.is_working = false;
        self.stopped_at = None;
    }

    /// Returns whether the application must not make a call now.
    pub(super) fn stops_before(&mut self, call: CallKind) -> bool {
        match call {
            CallKind::CommitOffsets if self.has_records => self.pass(Moment::BeforeCommit),
            CallKind::Poll if self.has_records => self.pass(Moment::BeforeNextPoll),
            CallKind::CommitTransaction => self.pass(Moment::BeforeEndOfTransaction),
            _ => {}
        }
        if call == CallKind::Poll && !self.has_stopped() {
            self.is_working = false;
        }
        self.has_stopped()
    }

    pub(super) fn on_result(&mut self, call: CallKind, result: &Result<Value, Error>) {
        let Ok(value) = result else { return };
        // A call that has invoked the rebalance listener returns its records under another number.
        if let Value::OfClient(Returned::Records(records)) = value {
            self.has_records = !records.is_empty();
            self.is_working = self.has_records;
            if self.has_records {
                self.pass(Moment::AfterPoll);
            }
        }
        match call {
            CallKind::CommitOffsets if self.has_records => self.pass(Moment::AfterCommit),
            CallKind::Send => self.pass(Moment::AfterSend),
            CallKind::CommitTransaction => self.pass(Moment::AfterEndOfTransaction),
            _ => {}
        }
    }

    fn pass(&mut self, moment: Moment) {
        if !self.seen.contains(&moment) {
            self.seen.push(moment);
        }
        if self.awaited == Some(moment) {
            self.stopped_at = Some(moment);
        }
    }
}
