//! The application on top of a consumer in a group: it polls, works on what it is given, commits if it does so itself, and
//! polls again.
//!
//! ```text
//!            records               work is done
//!   Polls ------------> Works ------------------> Commits ---> Polls
//!     |  ^                          (if it commits itself)
//!     +--+ nothing, for a second
//! ```
//!
//! One thread does all this. While it works nothing of the consumer runs but the heartbeat thread. Or it hands the records to
//! threads of its own and polls on at once; then it can commit only what is done, and everything before it, or, as
//! `enable.auto.commit` does, what is not done yet.
//!
//! Left out: exceptions out of `poll` end the application's use of the consumer.

use super::work::{Portion, Work};
pub use crate::common::{Commits, Processing};
use crate::ids::{Offset, TopicPartition};
use crate::time::{Micros, Time};

/// How long `poll` waits for records (`poll(Duration)`).
pub const POLL_TIMEOUT: Micros = Micros(1_000_000);

/// What the application's thread does.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Doing {
    /// Nothing with this consumer.
    Nothing,
    /// It is inside `poll`, which returns at this time at the latest.
    Polls {
        /// When.
        until: Time,
    },
    /// It works on what it was given.
    Works {
        /// When it is done.
        until: Time,
    },
    /// It is inside `commitSync`.
    Commits {
        /// Whether it works on records afterwards.
        works_then: bool,
    },
    /// It is inside `close`, which commits first.
    Closes,
}

/// An application, as its consumer sees it.
#[derive(Clone, Debug)]
pub struct Application {
    /// What it does with records.
    pub processing: Processing,
    /// What its thread does.
    pub doing: Doing,
    /// How often it has called `poll`.
    pub polls: u64,
    /// What it has to work on.
    work: Work,
    /// It has worked on records that it will commit itself.
    owes_commit: bool,
    /// It is busy with something else, and will not poll.
    stays_away: bool,
    /// It has called `poll`, and nobody has looked since.
    has_called: bool,
}

impl Application {
    /// One that polls now for the first time.
    pub fn new(processing: Processing, now: Time) -> Application {
        let mut application = Application {
            processing,
            doing: Doing::Nothing,
            polls: 0,
            work: Work::default(),
            owes_commit: false,
            stays_away: false,
            has_called: false,
        };
        application.poll(now);
        application
    }

    /// It calls `poll`, if it does so at all.
    pub fn poll(&mut self, now: Time) {
        if self.stays_away {
            self.doing = Doing::Nothing;
            return;
        }
        self.polls += 1;
        self.has_called = true;
        self.doing = Doing::Polls { until: now + POLL_TIMEOUT };
    }

    /// Whether it has called `poll` since this was asked last.
    pub fn begins_to_poll(&mut self) -> bool {
        std::mem::take(&mut self.has_called)
    }

    /// Whether it has stopped at something that `poll` threw, and will not go on by itself.
    pub fn has_ended(&self) -> bool {
        self.doing == Doing::Nothing && !self.stays_away
    }

    /// Whether it has records of a partition that are not done.
    pub fn has_work_of(&self, partition: TopicPartition) -> bool {
        self.work.first_undone(partition).is_some()
    }

    /// It polls from now on, or does not.
    pub fn set_polling(&mut self, polls: bool, now: Time) {
        self.stays_away = !polls;
        match self.doing {
            Doing::Nothing if polls => self.poll(now),
            Doing::Polls { .. } if !polls => self.doing = Doing::Nothing,
            _ => {}
        }
    }

    /// `poll` returns these.
    pub fn take(&mut self, portion: Portion) {
        self.work.add(portion);
    }

    /// `poll` has returned what it was given. Says whether it commits first.
    pub fn on_records(&mut self, now: Time) -> bool {
        if self.processing.commits == Commits::BeforeWork {
            self.doing = Doing::Commits { works_then: true };
            return true;
        }
        self.begin(now);
        self.doing = Doing::Works { until: self.works_until(now) };
        false
    }

    /// Until when the thread that polls has work to do; those of its own do it without that one.
    fn works_until(&self, now: Time) -> Time {
        match self.processing.threads {
            0 => self.work.ends_at(now, self.processing.per_record),
            _ => now,
        }
    }

    /// It does something else with records from now on, and with those that it has not begun.
    pub fn change(&mut self, processing: Processing, now: Time) {
        self.processing = processing;
        if let Doing::Works { .. } = self.doing {
            self.doing = Doing::Works { until: self.works_until(now) };
        }
    }

    fn begin(&mut self, now: Time) {
        self.work.begin(now, self.processing.per_record, self.processing.threads.max(1) as usize);
    }

    /// What it has done since this was asked last.
    #[inline]
    pub fn done(&mut self, now: Time) -> Vec<Portion> {
        let threads = self.processing.threads.max(1) as usize;
        let done = self.work.done(now, self.processing.per_record, threads);
        self.owes_commit |= !done.is_empty() && self.commits_when_done();
        done
    }

    /// When it is done with the next record.
    #[inline]
    pub fn next_done_at(&self) -> Time {
        self.work.next_done_at()
    }

    fn commits_when_done(&self) -> bool {
        matches!(self.processing.commits, Commits::AfterWork | Commits::AfterWorkAsync)
    }

    /// Up to where it commits by itself, if that is less than `poll` has returned: the first record that is not done.
    pub fn commits_up_to(&self, partition: TopicPartition) -> Option<Offset> {
        self.work.first_undone(partition).filter(|_| self.commits_when_done())
    }

    /// It has done its work, or `poll` has returned nothing. Says whether it commits now; else it polls.
    pub fn on_work_done(&mut self, now: Time) -> Option<Commits> {
        if std::mem::take(&mut self.owes_commit) {
            self.doing = Doing::Commits { works_then: false };
            return Some(self.processing.commits);
        }
        self.poll(now);
        None
    }

    /// Its commit is done, or has failed: it goes on.
    pub fn on_committed(&mut self, now: Time) {
        self.begin(now);
        match self.doing {
            Doing::Commits { works_then: false } => self.poll(now),
            Doing::Commits { works_then: true } => self.doing = Doing::Works { until: self.works_until(now) },
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn portion(count: i64) -> Portion {
        Portion { partition: TopicPartition::new("t", 0), from: Offset(0), to: Offset(count) }
    }

    #[test]
    fn with_threads_of_its_own_it_polls_on_and_commits_what_is_done() {
        let commits = Commits::AfterWork;
        let processing = Processing { per_record: Micros(10), commits, threads: 2, ..Processing::default() };
        let mut application = Application::new(processing, Time(0));
        application.take(portion(3));
        assert!(!application.on_records(Time(0)));
        assert_eq!(application.doing, Doing::Works { until: Time(0) }, "it has handed them over");
        assert_eq!(application.on_work_done(Time(0)), None, "nothing is done yet");
        assert_eq!(application.done(Time(10)), [portion(2)]);
        assert_eq!(application.commits_up_to(TopicPartition::new("t", 0)), Some(Offset(2)));
        assert_eq!(application.on_work_done(Time(10)), Some(Commits::AfterWork));
    }

    #[test]
    fn it_works_on_each_record_and_commits_when_it_should() {
        for (commits, first, after) in [
            (Commits::Never, false, None),
            (Commits::BeforeWork, true, None),
            (Commits::AfterWork, false, Some(Commits::AfterWork)),
            (Commits::AfterWorkAsync, false, Some(Commits::AfterWorkAsync)),
        ] {
            let processing = Processing { per_record: Micros(10), commits, ..Processing::default() };
            let mut application = Application::new(processing, Time(100));
            application.take(portion(3));
            assert_eq!(application.on_records(Time(100)), first, "{commits:?}");
            if first {
                application.on_committed(Time(105));
            }
            let until = if first { Time(135) } else { Time(130) };
            assert_eq!(application.doing, Doing::Works { until }, "{commits:?}");
            assert_eq!(application.done(until), [portion(3)], "{commits:?}");
            assert_eq!(application.on_work_done(until), after, "{commits:?}");
            application.on_committed(until);
            assert_eq!(application.doing, Doing::Polls { until: until + POLL_TIMEOUT }, "{commits:?}");
            assert_eq!(application.polls, 2, "{commits:?}");
        }
    }

    #[test]
    fn what_it_has_not_begun_it_does_as_it_does_things_now() {
        let processing = Processing { per_record: Micros(1000), ..Processing::default() };
        let mut application = Application::new(processing, Time(0));
        application.take(portion(5));
        application.on_records(Time(0));
        assert_eq!(application.doing, Doing::Works { until: Time(5000) });
        application.change(Processing { per_record: Micros(10), ..processing }, Time(500));
        assert_eq!(application.doing, Doing::Works { until: Time(1040) });
        assert_eq!(application.done(Time(1040)), [portion(5)]);
    }

    #[test]
    fn one_that_stays_away_ends_its_work_first() {
        let processing = Processing { per_record: Micros(10), ..Processing::default() };
        let mut application = Application::new(processing, Time(0));
        application.take(portion(1));
        application.on_records(Time(0));
        application.set_polling(false, Time(5));
        assert_eq!(application.doing, Doing::Works { until: Time(10) });
        application.on_work_done(Time(10));
        assert_eq!(application.doing, Doing::Nothing);
        application.set_polling(true, Time(20));
        assert_eq!(application.doing, Doing::Polls { until: Time(20) + POLL_TIMEOUT });
    }
}
