//! The ZooKeeper operations of the running controller event, and their results (`KafkaZkClient`, as the controller uses
//! it).
//!
//! 1. An event submits one or more operations, and names the step that handles the results. Reads are pipelined. Some
//!    Kafka releases fence old controllers (rule `controller-writes`): each write is then a separate multi that also
//!    checks the version of `/controller_epoch`.
//! 2. The event, and every event queued after it, waits until all results have arrived.
//! 3. A failed epoch check means that another controller has been elected, and aborts the event.
//! 4. Session expiry also aborts the event. Up to 1.0 it only delays the event, because `ZkClient` retries the
//!    interrupted operations in the new session.

use super::Step;
use crate::common::znode::ZnodeData;
use crate::messages::zookeeper::{Op, OpResult, Stat, ZkError};
use crate::node::Env;
use crate::zookeeper::session::{Outcome, Session, SessionUser, Ticket};

/// The controller's access to ZooKeeper: the broker's session, or an in-memory tree in tests.
pub(super) trait Submit {
    /// Submits ZooKeeper operations that succeed or fail independently.
    fn submit(&mut self, ops: Vec<Op>, env: &mut Env<'_>) -> Ticket;
    /// Submits ZooKeeper operations as one atomic multi request.
    fn submit_multi(&mut self, ops: Vec<Op>, env: &mut Env<'_>) -> Ticket;
}

impl Submit for Session {
    fn submit(&mut self, ops: Vec<Op>, env: &mut Env<'_>) -> Ticket {
        Session::submit(self, SessionUser::Controller, ops, env)
    }

    fn submit_multi(&mut self, ops: Vec<Op>, env: &mut Env<'_>) -> Ticket {
        Session::submit_multi(self, SessionUser::Controller, ops, env)
    }
}

/// What the controller needs in order to handle a request, a response or a timer: the ZooKeeper client, and the
/// interface to the simulator (`Env`).
pub(super) struct Work<'a, 'e> {
    /// The ZooKeeper client.
    pub zk: &'a mut dyn Submit,
    /// The node's interface to the simulator. It provides the current time, and collects the node's outputs, such as
    /// messages and diagnostic events.
    pub env: &'a mut Env<'e>,
}

/// How a group of the controller's operations is sent to ZooKeeper: separately, or as one atomic multi request.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Form {
    /// Separate ZooKeeper operations, each of which succeeds or fails independently of the others.
    OneByOne,
    /// An atomic ZooKeeper multi request with two operations: a check of the controller epoch, and one write. The
    /// controller gets only the result of the write.
    Guarded,
    /// One atomic ZooKeeper multi request. The controller gets the result of every operation in it.
    Together,
}

#[derive(Clone, Debug)]
struct Submission {
    form: Form,
    ops: Vec<Op>,
    ticket: Ticket,
    /// The operations in the latest request to ZooKeeper, as indexes into `ops`. The first request has all operations.
    /// A retry after a session expiry has only those that failed.
    asked: Vec<usize>,
    results: Vec<Option<Result<OpResult, ZkError>>>,
}

/// The ZooKeeper operations that the running controller event waits for, and the step that handles their results.
#[derive(Clone, Debug)]
pub(super) struct PendingCall {
    submissions: Vec<Submission>,
    then: Step,
}

/// The status of the ZooKeeper operations that the running controller event waits for.
#[derive(Clone, Debug)]
pub(super) enum Answers {
    /// Some results have not arrived from ZooKeeper yet.
    Open,
    /// The session expired before all operations completed.
    Expired,
    /// The version of `/controller_epoch` has changed, so another controller has been elected.
    Moved,
    /// All ZooKeeper operations completed. Holds the controller's next step, and one result per operation.
    All(Box<Step>, Outcome),
}

impl PendingCall {
    /// Submits ZooKeeper operations that succeed or fail independently.
    pub fn one_by_one(ops: Vec<Op>, then: Step, w: &mut Work<'_, '_>) -> PendingCall {
        PendingCall { submissions: vec![Submission::new(Form::OneByOne, ops, w)], then }
    }

    /// Submits ZooKeeper operations as one atomic multi.
    pub fn together(ops: Vec<Op>, then: Step, w: &mut Work<'_, '_>) -> PendingCall {
        PendingCall { submissions: vec![Submission::new(Form::Together, ops, w)], then }
    }

    /// Submits ZooKeeper writes. The optional argument `guard` is an operation that checks the controller epoch. If it
    /// is given, each write is sent together with that check in an atomic ZooKeeper multi request.
    pub fn writes(ops: Vec<Op>, guard: Option<Op>, then: Step, w: &mut Work<'_, '_>) -> PendingCall {
        let Some(guard) = guard else {
            return PendingCall::one_by_one(ops, then, w);
        };
        let submissions =
            ops.into_iter().map(|op| Submission::new(Form::Guarded, vec![guard.clone(), op], w)).collect();
        PendingCall { submissions, then }
    }

    /// Returns the controller's next step, which handles the results of the pending ZooKeeper operations.
    pub fn then(self) -> Step {
        self.then
    }

    /// Stores the results of submitted ZooKeeper operations. Results for aborted controller events are ignored.
    pub fn answer(&mut self, ticket: Ticket, outcome: Outcome) {
        let Some(submission) = self.submissions.iter_mut().find(|submission| submission.ticket == ticket)
        else {
            return;
        };
        assert_eq!(submission.asked.len(), outcome.len(), "ZooKeeper must return one result per operation");
        for (index, result) in submission.asked.drain(..).zip(outcome) {
            submission.results[index] = Some(result);
        }
    }

    /// Returns the status of the pending ZooKeeper operations, with their results if all have completed.
    pub fn answers(&self) -> Answers {
        // Check whether any ZooKeeper result is still missing. Starting with the last one is fastest, because ZooKeeper
        // responds in request order.
        let results = || self.submissions.iter().rev().flat_map(|submission| submission.results.iter().rev());
        if results().any(Option::is_none) {
            return Answers::Open;
        }
        if results().any(|result| *result == Some(Err(ZkError::SessionExpired))) {
            return Answers::Expired;
        }
        let mut outcome = Outcome::new();
        for submission in &self.submissions {
            let results = submission.results.iter().flatten();
            match submission.form {
                Form::OneByOne | Form::Together => outcome.extend(results.cloned()),
                Form::Guarded if submission.guard_failed() => return Answers::Moved,
                Form::Guarded => outcome.extend(results.skip(1).cloned()),
            }
        }
        Answers::All(Box::new(self.then.clone()), outcome)
    }

    /// Retries, in a new session, the operations that failed because the old session expired.
    pub fn repeat(&mut self, w: &mut Work<'_, '_>) {
        for submission in &mut self.submissions {
            submission.repeat(w);
        }
    }
}

impl Submission {
    fn new(form: Form, ops: Vec<Op>, w: &mut Work<'_, '_>) -> Submission {
        let ticket = match form {
            Form::OneByOne => w.zk.submit(ops.clone(), w.env),
            Form::Guarded | Form::Together => w.zk.submit_multi(ops.clone(), w.env),
        };
        Submission { form, ticket, asked: (0..ops.len()).collect(), results: vec![None; ops.len()], ops }
    }

    fn guard_failed(&self) -> bool {
        matches!(self.results.first(), Some(Some(Err(ZkError::BadVersion | ZkError::NoNode))))
    }

    fn repeat(&mut self, w: &mut Work<'_, '_>) {
        let lost = |result: &Option<_>| *result == Some(Err(ZkError::SessionExpired));
        if !self.results.iter().any(lost) {
            return;
        }
        match self.form {
            Form::OneByOne => {
                self.asked = (0..self.ops.len()).filter(|index| lost(&self.results[*index])).collect();
                let ops = self.asked.iter().map(|index| self.ops[*index].clone()).collect();
                self.ticket = w.zk.submit(ops, w.env);
            }
            Form::Guarded | Form::Together => {
                self.asked = (0..self.ops.len()).collect();
                self.ticket = w.zk.submit_multi(self.ops.clone(), w.env);
            }
        }
        for index in &self.asked {
            self.results[*index] = None;
        }
    }
}

/// Returns the data and stat from a GetData result, if the znode exists.
pub(super) fn data(result: &Result<OpResult, ZkError>) -> Option<(&ZnodeData, Stat)> {
    match result {
        Ok(OpResult::Data(data, stat)) => Some((data, *stat)),
        _ => None,
    }
}

/// Returns the names from a GetChildren result, or an empty list after an error.
pub(super) fn children(result: &Result<OpResult, ZkError>) -> &[String] {
    match result {
        Ok(OpResult::Children(names)) => names,
        _ => &[],
    }
}

/// Builds a ZooKeeper GetData operation.
pub(super) fn get(path: impl Into<std::sync::Arc<str>>, watch: bool) -> Op {
    Op::GetData { path: path.into(), watch }
}

/// Builds a ZooKeeper GetChildren operation that sets a watch.
pub(super) fn list(path: &str) -> Op {
    Op::GetChildren { path: path.into(), watch: true }
}

/// Builds a ZooKeeper Exists operation that sets a watch.
pub(super) fn exists(path: &str) -> Op {
    Op::Exists { path: path.into(), watch: true }
}

/// Builds a ZooKeeper Delete operation that matches any znode version.
pub(super) fn delete(path: impl Into<std::sync::Arc<str>>) -> Op {
    Op::Delete { path: path.into(), version: None }
}
