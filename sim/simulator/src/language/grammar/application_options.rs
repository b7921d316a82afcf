//! How a consumer's application behaves: the argument of the step `application`, and an entry of the cluster's field
//! `application`.

use super::words::{Many, Span};
use crate::language::syntax::json;
use crate::language::syntax::strict::{objects, words};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The argument of `application`. A later step changes only the keys that it has.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Application {
    /// The group members whose application changes. With only `after_exception`, it can be any consumers.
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
    /// What the application does after a record or `poll` throws. `skip-record` and `retry` poll again after an
    /// exception of `poll`.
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
pub enum AfterExceptionWord {
    /// The exception ends the poll loop, and the consumer is closed. This is the default.
    Close,
    /// The exception ends the process without `close`, and it starts again after 1 s.
    Restart,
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

    pub(crate) fn changes(&self) -> Vec<String> {
        let after = |word| match word {
            AfterExceptionWord::Close => "closes the consumer after an exception",
            AfterExceptionWord::Restart => "restarts after an exception",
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
}
