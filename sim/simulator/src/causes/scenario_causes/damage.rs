//! The settings and applications that lead to damage. Most damage is the harm of a property that the scenario does not
//! check, and has the same suspects.

use super::adjustment::Adjustment;
use super::suspect::Suspect;
use super::{consumers, producers};
use crate::base::damage::Damage;
use crate::base::nodes::Process;
use crate::causes::failing_run::FailingRun;
use crate::causes::prevention::all_steps;
use crate::history::accounts::ledger::Outcome;
use crate::history::consumption::SkipCause;
use crate::language::check::names::ClientKind;
use crate::language::grammar::step::{DiskStep, Fault, LogDirFault, LogDirStep, Step};
use crate::story::entry::Line;
use kafka::command::ClientError;
use kafka::coordinator::is_internal;
use kafka::error::ErrorCode;
use kafka::note::value::Value;

/// A limit on the size of batches that is well below the default of `buffer.memory`, and above that of most records.
const LARGE_BATCH: u64 = 16 << 20;

pub(super) fn suspects(run: &FailingRun<'_>, damage: Damage) -> Vec<Suspect> {
    match damage {
        Damage::Duplicated => producers::suspects(run, "exactly-once-append"),
        Damage::OutOfOrder => producers::suspects(run, "producer-order"),
        Damage::Skipped => {
            let mut suspects = consumers::suspects(run, "at-least-once");
            suspects.extend(by_reset_to_latest(run));
            suspects
        }
        Damage::NoProgress | Damage::FailedCommits => consumers::suspects(run, "consumer-progress"),
        Damage::ProcessedAgain => {
            let mut suspects = consumers::suspects(run, "consumer-progress");
            suspects.extend(consumers::by_late_commits(run));
            suspects
        }
        Damage::FailedSends => Vec::from_iter(
            by_full_disk(run).into_iter().chain(by_size_limit(run).or_else(|| by_short_timeout(run))),
        ),
        Damage::Halted | Damage::Leaderless | Damage::Unanswered => Vec::from_iter(by_full_disk(run)),
        _ => Vec::new(),
    }
}

fn by_reset_to_latest(run: &FailingRun<'_>) -> Option<Suspect> {
    const RESET: &str = "auto.offset.reset";
    let readers = run.result().experience().readers;
    let mut causes = readers.iter().flat_map(|reader| reader.skips.counts.keys());
    causes.find(|(cause, _)| matches!(cause, SkipCause::NoOffset | SkipCause::OutOfRange))?;
    let consumers = run.ready.names.clients.iter().filter(|client| client.kind == ClientKind::Consumer);
    let change = consumers.map(|client| Adjustment::set(&client.name, RESET, "earliest")).collect();
    let explanation = format!(
        "The setting {RESET}=latest: a consumer without a valid position moves to the end of the log."
    );
    Some(Suspect::new(explanation, vec![change]))
}

fn by_full_disk(run: &FailingRun<'_>) -> Option<Suspect> {
    let is_full =
        |line: &&Line| line.facts.iter().any(|fact| fact.field("is_full") == Some(&Value::Flag(true)));
    // A controller halts without that line.
    let halted = run.result().world.halted().next().map(|halt| halt.node);
    let node = run.lines_of("DirectoryError").find(is_full).map(|line| &*line.who).or(halted)?;
    let mut smallest = None;
    let mut without_limits = Vec::new();
    for step in all_steps(&run.case.plan.steps) {
        match &step {
            Step::LogDir(LogDirStep { fault: LogDirFault::Capacity(bytes), .. }) => {
                smallest = Some(smallest.map_or(*bytes, |known: u64| known.min(*bytes)));
            }
            Step::LogDir(LogDirStep { fault: LogDirFault::Full, .. })
            | Step::Disk(DiskStep { fault: Fault::Full, .. }) => {}
            _ => continue,
        }
        without_limits.push(Adjustment::WithoutStep(step));
    }
    without_limits.first()?;
    let mut explanation =
        format!("A disk is full, and {node} gives up a log directory after any failed write.");
    let mut changes = Vec::new();
    if let Some(capacity) = smallest {
        explanation +=
            " `retention.bytes` applies to each partition, and a partition can exceed it by a segment.";
        let logs = run.result().world.checks.history.committed_logs();
        let partitions = logs.filter(|log| !is_internal(log.partition.topic.name())).count().max(1) as u64;
        // Half of the disk remains for the internal topics, and for the growth between two checks.
        let bytes = capacity / (4 * partitions);
        changes.push(
            ["retention.bytes", "segment.bytes"]
                .map(|name| Adjustment::Set((name.to_owned(), bytes.to_string())))
                .into(),
        );
    }
    changes.push(without_limits);
    Some(Suspect::new(explanation, changes))
}

/// Suspects the limits on the size of a batch, if one has rejected a record.
fn by_size_limit(run: &FailingRun<'_>) -> Option<Suspect> {
    let world = &run.result().world;
    let too_large = ClientError::Kafka(ErrorCode::MESSAGE_TOO_LARGE);
    let send = world
        .checks
        .ledger
        .sends()
        .find(|it| matches!(it.outcome, Outcome::Failed(_, error, _) if error == too_large))?;
    let producer = world.nodes.name(send.producer);
    let topic = send.partition.topic.name();
    let of_topic = Adjustment::set(topic, "max.message.bytes", LARGE_BATCH);
    let of_producer = Adjustment::set(producer, "max.request.size", LARGE_BATCH);
    let explanation = format!(
        "A batch is larger than max.message.bytes of {topic}, or than max.request.size of {producer}."
    );
    Some(Suspect::new(
        explanation,
        vec![vec![of_topic.clone()], vec![of_producer.clone()], vec![of_topic, of_producer]],
    ))
}

/// Suspects the settings with which the producer of the first failed record gives up before the cluster has recovered.
fn by_short_timeout(run: &FailingRun<'_>) -> Option<Suspect> {
    let result = run.result();
    let (send, error) = result.world.checks.ledger.sends().find_map(|send| match send.outcome {
        Outcome::Failed(_, error, _) => Some((send, error)),
        _ => None,
    })?;
    let slot = result.world.nodes.slot(send.producer);
    let Process::Producer(producer) = &*slot.process else { return None };
    let config = producer.config();
    let name = &*slot.name;
    // No record of the run can wait for this long, which is rounded up to whole minutes.
    let whole_run = result.ended.millis().next_multiple_of(60_000);
    let waited = send.waited(result.ended);
    let (setting, value, longer) = match config.delivery_timeout {
        _ if error == ClientError::TimedOut && waited == config.max_block => {
            ("max.block.ms", config.max_block.millis(), whole_run)
        }
        Some(timeout) if waited + config.linger >= timeout => {
            ("delivery.timeout.ms", timeout.millis(), whole_run)
        }
        None if error == ClientError::TimedOut && waited >= config.request_timeout && config.retries > 0 => {
            ("request.timeout.ms", config.request_timeout.millis(), whole_run)
        }
        _ if config.retries < i32::MAX as u32 => ("retries", u64::from(config.retries), i32::MAX as u64),
        _ => return None,
    };
    let explanation = format!(
        "The setting {setting}={value} of {name}: the producer gives up before the cluster has recovered."
    );
    Some(Suspect::new(explanation, vec![vec![Adjustment::set(name, setting, longer)]]))
}
