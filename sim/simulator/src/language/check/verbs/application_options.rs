//! Checks the step `application`, which makes a consumer's application behave as real ones do.

use super::Verb;
use crate::language::check::members::{any_consumer, members};
use crate::language::check::mentions::value;
use crate::language::check::names::Names;
use crate::language::grammar::application_options::{AfterExceptionWord, Application};
use crate::language::grammar::step::verb;
use crate::language::grammar::words::Many;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::consumer::application::{AfterException, ApplicationBehaviour, Commits};

/// How often Spring's `DefaultErrorHandler` tries a record.
const ATTEMPTS: u32 = 10;

impl Application {
    fn apply_to(&self, behaviour: &mut ApplicationBehaviour) {
        behaviour.longest_processing =
            self.processing_up_to.map(|span| span.0).or(behaviour.longest_processing);
        if let Some(Many(values)) = &self.throws_on {
            behaviour.throws_on = values.iter().map(|value| value.clone().into()).collect();
        }
        behaviour.throws_every = self.throws_every.or(behaviour.throws_every).filter(|every| *every > 0);
        behaviour.throws_times = self.throws_times.or(behaviour.throws_times);
        behaviour.after_exception = match self.after_exception {
            None => behaviour.after_exception,
            Some(AfterExceptionWord::Close) => AfterException::Close,
            Some(AfterExceptionWord::Restart) => AfterException::Restart,
            Some(AfterExceptionWord::PollAgain) => AfterException::PollAgain,
            Some(AfterExceptionWord::SkipRecord) => AfterException::SkipRecord,
            Some(AfterExceptionWord::Retry) => AfterException::Retry,
        };
        behaviour.attempts =
            self.attempts.or(Some(behaviour.attempts).filter(|it| *it > 0)).unwrap_or(ATTEMPTS);
        behaviour.commits_last_record = self.commits_last_record.unwrap_or(behaviour.commits_last_record);
        behaviour.revocation_time = self.revocation_takes.map_or(behaviour.revocation_time, |span| span.0);
        behaviour.matches_at_broker = self.matches_at_broker.unwrap_or(behaviour.matches_at_broker);
    }

    /// Applies the keys to `behaviour`. `in_transactions` says whether a transactional `transform` uses the consumer.
    ///
    /// # Errors
    /// If the application cannot behave in that way.
    pub(crate) fn change(
        &self,
        behaviour: &mut ApplicationBehaviour,
        in_transactions: bool,
    ) -> Result<(), Problem> {
        self.apply_to(behaviour);
        let does = behaviour.processing;
        let throws = !behaviour.throws_on.is_empty() || behaviour.throws_every.is_some();
        let commits_after = matches!(does.commits, Commits::AfterWork | Commits::AfterWorkAsync);
        [
            (
                throws && does.threads > 0,
                "Trial cannot inject processing exceptions into an application with `threads`",
            ),
            (
                throws && in_transactions,
                "Trial cannot inject processing exceptions into a transactional `transform`",
            ),
            (
                self.commits_leader_epoch.is_some() && !in_transactions,
                "`commits_leader_epoch` requires an earlier `transform` with a transactional producer",
            ),
            (
                behaviour.commits_last_record && !commits_after,
                "`commits_last_record` requires `\"commits\": \"after-work\"`",
            ),
            (
                self.processing_up_to.is_some_and(|span| span.0 < does.per_record),
                "the longest processing time (`processing_up_to`) is below the shortest (the consumer's `processing`)",
            ),
            (
                self.attempts.is_some() && behaviour.after_exception != AfterException::Retry,
                "`attempts` requires `\"after_exception\": \"retry\"`",
            ),
            (self.throws_times.is_some() && !throws, "`throws_times` requires `throws_on` or `throws_every`"),
        ]
        .into_iter()
        .try_for_each(|(applies, why)| if applies { Err(Problem::new(why)) } else { Ok(()) })
    }
}

impl Verb<Application> for verb::Application {
    fn check(application: &Application, names: &Names, path: &Path) -> Result<(), Found> {
        let by = path.key("by");
        if application.after_exception.is_some() && application.changes().len() == 1 {
            let mut all = application.by.0.iter().enumerate();
            return all.try_for_each(|(index, name)| any_consumer(names, name, &by.index(index)));
        }
        members(names, &application.by, &by)?;
        if application.changes().is_empty() {
            let problem = Problem::new("this `application` changes nothing");
            let help = "add a key such as `processing_up_to`, `throws_on`, `after_exception` or `commits_last_record`";
            return Err((path.clone(), problem.help(help)));
        }
        if application.attempts == Some(0) {
            return Err((path.key("attempts"), Problem::new("`attempts` must be at least 1")));
        }
        let mut values = application.throws_on.iter().flat_map(|Many(values)| values).enumerate();
        values.try_for_each(|(index, name)| value(names, name, &path.key("throws_on").index(index)))
    }
}
