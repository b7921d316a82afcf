//! The scenario step `application`, which makes a consumer's application behave as real ones do: records take varying
//! times, some throw, and a framework decides what is committed.

use super::{Verb, verb};
use crate::base::nodes::Process;
use crate::scenarios::check::members::members;
use crate::scenarios::check::mentions::value;
use crate::scenarios::names::Names;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::{At, Needs, Runner, Stop};
use crate::scenarios::source::{Found, Path};
use crate::scenarios::strict::{objects, words};
use crate::scenarios::syntax::json;
use crate::scenarios::words::{Many, Span};
use kafka::consumer::application::{AfterException, ApplicationBehaviour, Commits};
use kafka::node::Purpose;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How often Spring's `DefaultErrorHandler` tries a record.
const ATTEMPTS: u32 = 10;

/// The argument of `application`. A later step changes only the keys that it has.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[non_exhaustive]
pub struct Application {
    /// The group members whose application changes.
    pub by: Many<String>,
    /// The longest processing time of a record. Times are spread evenly from the consumer's `processing` up to this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub processing_up_to: Option<Span>,
    /// The values of the records whose processing throws an exception.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub throws_on: Option<Many<String>>,
    /// With the value N, processing throws for every Nth offset of each partition. 0 ends this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub throws_every: Option<u32>,
    /// How often such a record throws in one process before it succeeds. By default it always throws.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub throws_times: Option<u32>,
    /// What the application does after a record throws. With any value but `close`, it also polls again after a
    /// failed rebalance.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after_exception: Option<AfterExceptionWord>,
    /// With `retry`, how often a record is tried before it is skipped. Default: 10, as in Spring.
    #[schemars(range(min = 1))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub attempts: Option<u32>,
    /// Whether the application commits the offset after its last processed record instead of the consumer's position,
    /// as Spring does. Requires commits after the work.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commits_last_record: Option<bool>,
    /// Whether a transactional `transform` commits each offset with its leader epoch.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    #[schemars(
        description = "Whether a transactional `transform` commits each offset with the leader epoch of its last \
                       record, as `ConsumerRecords.nextOffsets` returns it. The step must follow the `transform`."
    )]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commits_leader_epoch: Option<bool>,
    /// How long `onPartitionsRevoked` takes in a rebalance. Requires `group.protocol=consumer`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revocation_takes: Option<Span>,
    /// Whether a later `subscribe` lets the coordinator match its `pattern` (`SubscriptionPattern`). Requires
    /// `group.protocol=consumer`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub matches_at_broker: Option<bool>,
}

/// What an application does after an exception.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case", remote = "Self")]
#[non_exhaustive]
pub enum AfterExceptionWord {
    /// The exception ends the poll loop, and the consumer is closed. This is the default.
    Close,
    /// The application drops the rest of the polled records, and polls again.
    PollAgain,
    /// The application continues with the next record.
    SkipRecord,
    /// The application seeks back to the record, and polls it again.
    Retry,
}

objects!(Application);
words!(AfterExceptionWord);

impl Application {
    /// Returns the argument that changes nothing about one consumer's application.
    pub(crate) fn of(consumer: &str) -> Application {
        json::from_value(&serde_json::json!({ "by": consumer })).expect("every other key is optional")
    }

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

    pub(crate) fn changes(&self) -> Vec<String> {
        let after = |word| match word {
            AfterExceptionWord::Close => "closes the consumer after an exception",
            AfterExceptionWord::PollAgain => "polls again after an exception",
            AfterExceptionWord::SkipRecord => "skips a record that throws",
            AfterExceptionWord::Retry => "retries a record that throws",
        };
        let commits = |is_last| {
            if is_last { "commits the offset after its last record" } else { "commits its position" }
        };
        let every = |every| match every {
            0 => "no longer throws an exception for every Nth record".to_owned(),
            _ => format!("throws an exception for one record in {every}"),
        };
        let changes = [
            self.processing_up_to.map(|span| format!("takes up to {span} for a record")),
            self.throws_on.as_ref().map(|Many(values)| {
                format!("throws an exception for {records}", records = values.join(", "))
            }),
            self.throws_every.map(every),
            self.throws_times.map(|times| {
                format!("processes such a record at attempt {attempt}", attempt = u64::from(times) + 1)
            }),
            self.after_exception.map(|word| after(word).to_owned()),
            self.attempts.map(|attempts| format!("gives up after {attempts} attempts")),
            self.commits_last_record.map(|is_last| commits(is_last).to_owned()),
            self.commits_leader_epoch.map(|has_epoch| {
                format!("commits offsets {} their leader epochs", if has_epoch { "with" } else { "without" })
            }),
            self.revocation_takes.map(|span| format!("takes {span} to revoke partitions")),
            self.matches_at_broker.map(|is_remote| {
                format!(
                    "lets {} match its pattern",
                    if is_remote { "the coordinator" } else { "the consumer" }
                )
            }),
        ];
        changes.into_iter().flatten().collect()
    }

    /// Applies the keys to `behaviour`. `in_transactions` says whether a transactional `transform` uses the consumer.
    ///
    /// # Errors
    /// If the application cannot behave in that way.
    pub(super) fn change(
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
        members(names, &application.by, &path.key("by"))?;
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

    fn act(application: &Application, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let nodes = run.running(&application.by.0, &at.argument)?;
        let each = if nodes.len() == 1 { "" } else { "each of " };
        run.heading(&format!(
            "{each}{consumers} now {new_behaviour}",
            consumers = application.by.0.join(", "),
            new_behaviour = application.changes().join(", ")
        ));
        for node in nodes {
            let is_classic = matches!(&*run.world.nodes.slot(node).process, Process::Consumer(it) if !it.config().group.has_consumer_protocol);
            if is_classic
                && (application.revocation_takes.is_some() || application.matches_at_broker.is_some())
            {
                let problem =
                    Problem::new(format!("{} uses the classic group protocol", run.world.nodes.name(node)));
                let help = "`revocation_takes` and `matches_at_broker` require `group.protocol=consumer`";
                return Err(Stop::Bad((at.argument.clone(), problem.help(help))));
            }
            // No process has the life 0, so this value is used for nothing else.
            let seed = run.world.kernel.scheduler.entropy.of_node(node, 0, Purpose::Identifier, 0);
            let mut behaviour = run.applications.behaviour(node);
            application
                .change(&mut behaviour, run.has_transactional_transform(node))
                .map_err(|problem| Stop::Bad((at.argument.clone(), problem)))?;
            behaviour.seed = seed;
            run.set_application(node, behaviour);
            if let Some(has_epoch) = application.commits_leader_epoch {
                for transform in run.applications.transforms.iter_mut().filter(|it| it.consumer == node) {
                    transform.commits_leader_epoch = has_epoch;
                }
            }
        }
        Ok(())
    }

    fn needs(application: &Application, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        let nodes = application.by.0.iter().filter_map(|name| run.world.nodes.find(name));
        // These keys also act in a rebalance, which needs no record.
        let Application { after_exception, revocation_takes, matches_at_broker, .. } = application;
        Some(if after_exception.is_some() || revocation_takes.is_some() || matches_at_broker.is_some() {
            Needs::Time
        } else {
            Needs::Input(nodes.collect())
        })
    }
}
