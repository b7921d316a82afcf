//! The callbacks of a consumer's asynchronous commits, which run inside its later calls.

use super::{Error, Pending};
use std::cell::RefCell;
use std::collections::VecDeque;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

type Callback = Box<dyn FnOnce(Result<(), Error>)>;

/// The commits whose callbacks have not run, oldest first.
#[derive(Default)]
pub(super) struct Callbacks(RefCell<VecDeque<(Pending<()>, Callback)>>);

impl Callbacks {
    pub fn add(&self, commit: Pending<()>, callback: Callback) {
        self.0.borrow_mut().push_back((commit, callback));
    }

    /// Runs the callbacks of the commits that have their results (`invokeCompletedOffsetCommitCallbacks`).
    pub fn run(&self) {
        while let Some((result, callback)) = self.take_completed() {
            callback(result);
        }
    }

    fn take_completed(&self) -> Option<(Result<(), Error>, Callback)> {
        let mut all = self.0.borrow_mut();
        let (commit, _) = all.front_mut()?;
        let Poll::Ready(result) = Pin::new(commit).poll(&mut Context::from_waker(Waker::noop())) else {
            return None;
        };
        all.pop_front().map(|(_, callback)| (result, callback))
    }
}
