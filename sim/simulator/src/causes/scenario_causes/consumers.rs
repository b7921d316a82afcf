//! The settings and applications with which consumers may skip records or make no progress.

use super::adjustment::Adjustment;
use super::defaults::{ChangedDefault, default_in};
use super::suspect::Suspect;
use crate::base::layout::{counted, enumerated};
use crate::base::nodes::Process;
use crate::causes::deciding_event::OF_GROUP_PROGRESS;
use crate::causes::failing_run::FailingRun;
use crate::causes::prevention::all_steps;
use crate::language::check::names::Client;
use crate::language::grammar::step::AfterExceptionWord::{self, Close, Retry, SkipRecord};
use crate::language::grammar::step::Step;
use crate::language::grammar::words::Span;
use crate::story::duration::brief;
use kafka::config::{ConfigKind, ConsumerConfig};
use kafka::consumer::Consumer;
use kafka::consumer::application::{Commits, Processing};
use kafka::ids::NodeId;
use kafka::time::Micros;

/// `consumer-progress` requires a commit at least this often.
const LONGEST_STALL: Micros = Micros::from_millis(30_000);

/// A value of `max.partition.fetch.bytes` for a slow link. It is the default size of a producer's batch.
const SMALL_FETCH: u32 = 16_384;

/// A consumer of the failing run.
struct Reader<'a> {
    node: NodeId,
    name: &'a str,
    consumer: &'a Consumer,
    config: &'a ConsumerConfig,
    processing: Processing,
    /// The longest time that the application needs for a record, at any point of the run.
    per_record: Micros,
    /// An upper bound for the records of one poll: `max.poll.records`, or all records that were read.
    largest_poll: u64,
}

impl Reader<'_> {
    /// Returns how long the application needs at most for the records of one poll.
    fn time_per_poll(&self) -> Micros {
        Micros(self.per_record.0.saturating_mul(self.largest_poll))
    }

    fn is_member(&self) -> bool {
        self.config.group.id.is_some()
    }

    fn set(&self, setting: &str, value: impl ToString) -> Adjustment {
        Adjustment::set(self.name, setting, value)
    }
}

pub(super) fn suspects(run: &FailingRun<'_>, property: &str) -> Vec<Suspect> {
    let suspects = match property {
        "at-least-once" => vec![
            by_commit_before_work(run),
            by_worker_threads(run),
            by_close_during_work(run),
            by_exception(run, "continues without having processed it", &[Retry, Close]),
            by_expired_offsets(run),
        ],
        "exactly-one-result" => vec![by_expired_offsets(run)],
        "fetch-progress" => vec![by_large_fetches(run)],
        "single-owner" => vec![by_own_assignor(run)],
        _ if OF_GROUP_PROGRESS.contains(&property) => vec![
            by_eviction(run).or_else(|| by_long_polls(run)),
            by_missing_commits(run),
            by_exception(run, "does not get past it", &[SkipRecord]),
        ],
        _ => Vec::new(),
    };
    suspects.into_iter().flatten().collect()
}

/// Returns the consumers that `is_wanted` accepts, or `None` if there is none.
fn readers<'a>(run: &'a FailingRun<'_>, is_wanted: &dyn Fn(&Reader<'_>) -> bool) -> Option<Vec<Reader<'a>>> {
    let mut readers = Vec::new();
    for (index, slot) in run.result().world.nodes.slots.iter().enumerate() {
        let Process::Consumer(consumer) = &*slot.process else { continue };
        let Some(client) = run.ready.names.clients.iter().find(|client| *client.name == *slot.name) else {
            continue;
        };
        // A step can change the application. A consumer that was killed has none.
        let current = consumer.member().map(|member| member.application.processing);
        let processing = current.unwrap_or_else(|| client.spec.first_processing());
        let node = NodeId(index as u16);
        let largest_poll =
            run.result().figures.read_once.min(consumer.config().group.max_poll_records.into());
        let reader = Reader {
            node,
            name: &slot.name,
            consumer,
            config: consumer.config(),
            processing,
            per_record: longest_processing(run, client),
            largest_poll,
        };
        if is_wanted(&reader) {
            readers.push(reader);
        }
    }
    (!readers.is_empty()).then_some(readers)
}

/// Returns the longest time for one record that the scenario gives a consumer.
fn longest_processing(run: &FailingRun<'_>, client: &Client) -> Micros {
    let plan = &run.case.plan;
    let mut steps = all_steps(&plan.steps);
    steps.extend(plan.cluster.application.0.iter().cloned().map(Step::Application));
    let later = steps.iter().filter_map(|step| match step {
        Step::Process(process) if process.by.0.contains(&client.name) => process.each,
        Step::Application(application) if application.by.0.contains(&client.name) => {
            application.processing_up_to
        }
        _ => None,
    });
    later.chain(client.spec.processing).map(|Span(time)| time).max().unwrap_or(Micros::ZERO)
}

fn names(readers: &[Reader<'_>]) -> String {
    enumerated(&Vec::from_iter(readers.iter().map(|reader| reader.name)))
}

/// Returns the change to so few records per poll that they take half of the time that a member has for them. The
/// change is empty if one record takes too long.
fn with_fewer_records(readers: &[Reader<'_>]) -> Vec<Adjustment> {
    let fewer = |reader: &Reader<'_>| {
        let available = reader.config.group.max_poll_interval.min(LONGEST_STALL);
        let records = (available.0 / 2 / reader.per_record.0).max(1);
        (reader.per_record < available).then(|| reader.set("max.poll.records", records))
    };
    readers.iter().map(fewer).collect::<Option<_>>().unwrap_or_default()
}

/// Suspects the members that have left their group because they needed too long for the records of one poll.
fn by_eviction(run: &FailingRun<'_>) -> Option<Suspect> {
    let slow = readers(run, &|reader| {
        reader.processing.threads == 0
            && reader.time_per_poll() >= reader.config.group.max_poll_interval
            && run.lines_of("PollTimedOut").any(|line| line.node == reader.node)
    })?;
    let first = &slow[0];
    let explanation = format!(
        "The setting max.poll.interval.ms={interval} of {names}: {first} needs up to {per_record} for a record, and so \
         up to {per_poll} for a poll of {polled} (max.poll.records={records}). A member that does not poll in time \
         leaves the group, and cannot commit what it has processed.",
        polled = counted(first.largest_poll, "record", "records"),
        interval = first.config.group.max_poll_interval.millis(),
        names = names(&slow),
        first = first.name,
        per_poll = brief(first.time_per_poll()),
        per_record = brief(first.per_record),
        records = first.config.group.max_poll_records,
    );
    let longer = slow.iter().map(|it| it.set("max.poll.interval.ms", 2 * it.time_per_poll().millis()));
    Some(Suspect::new(explanation, vec![with_fewer_records(&slow), longer.collect()]))
}

fn by_long_polls(run: &FailingRun<'_>) -> Option<Suspect> {
    let slow = readers(run, &|reader| reader.is_member() && reader.time_per_poll() >= LONGEST_STALL)?;
    let first = &slow[0];
    let explanation = format!(
        "The setting max.poll.records={records} of {names}: {first} needs up to {per_poll} for the records of one \
         poll, and commits only between polls.",
        records = first.config.group.max_poll_records,
        names = names(&slow),
        first = first.name,
        per_poll = brief(first.time_per_poll()),
    );
    Some(Suspect::new(explanation, vec![with_fewer_records(&slow)]))
}

/// Returns the change to an application that commits its offsets itself, after it has processed the records.
fn with_commits_after_work(readers: &[Reader<'_>]) -> Vec<Adjustment> {
    let mut change = Vec::new();
    for reader in readers {
        if reader.config.group.auto_commit {
            change.push(reader.set("enable.auto.commit", false));
        }
        change.push(reader.set("commits", "after-work"));
    }
    change
}

fn by_missing_commits(run: &FailingRun<'_>) -> Option<Suspect> {
    let commits_in_transaction = |step: &Step| matches!(step, Step::Transform(_) | Step::SendOffsets(_));
    if all_steps(&run.case.plan.steps).iter().any(commits_in_transaction) {
        return None;
    }
    let silent = readers(run, &|reader| {
        reader.is_member() && !reader.config.group.auto_commit && reader.processing.commits == Commits::Never
    })?;
    let explanation = format!(
        "The setting enable.auto.commit=false of {names}: the application does not commit offsets either.",
        names = names(&silent)
    );
    Some(Suspect::new(explanation, vec![with_commits_after_work(&silent)]))
}

/// Suspects the consumers that commit only now and then, so that their successors repeat what they have processed.
pub(super) fn by_late_commits(run: &FailingRun<'_>) -> Option<Suspect> {
    let periodic = readers(run, &|reader| reader.is_member() && reader.config.group.auto_commit)?;
    let explanation = format!(
        "The setting auto.commit.interval.ms={interval} of {names}: the next owner of a partition repeats what was \
         processed since the last commit. A commit after each poll makes that rarer, but not impossible.",
        interval = periodic[0].config.group.auto_commit_interval.millis(),
        names = names(&periodic)
    );
    Some(Suspect::new(explanation, vec![with_commits_after_work(&periodic)]))
}

fn by_commit_before_work(run: &FailingRun<'_>) -> Option<Suspect> {
    let early = readers(run, &|reader| reader.processing.commits == Commits::BeforeWork)?;
    let explanation = format!(
        "The application of {names} commits the offsets of records before it has processed them (commits: \
         before-work). If it stops in between, no member processes them.",
        names = names(&early)
    );
    Some(Suspect::new(explanation, vec![with_commits_after_work(&early)]))
}

fn by_worker_threads(run: &FailingRun<'_>) -> Option<Suspect> {
    let early = readers(run, &|reader| reader.config.group.auto_commit && reader.processing.threads > 0)?;
    let explanation = format!(
        "The setting enable.auto.commit=true of {names}: `poll` commits the offsets of records that worker threads \
         have not finished. If the application stops then, no member processes them.",
        names = names(&early)
    );
    Some(Suspect::new(explanation, vec![with_commits_after_work(&early)]))
}

fn by_close_during_work(run: &FailingRun<'_>) -> Option<Suspect> {
    let steps = all_steps(&run.case.plan.steps);
    let closes =
        |step: &Step, name: &str| matches!(step, Step::Close(by) if by.0.iter().any(|it| it == name));
    let early = readers(run, &|reader| {
        reader.config.group.auto_commit
            && reader.per_record > Micros::ZERO
            && steps.iter().any(|step| closes(step, reader.name))
    })?;
    let explanation = format!(
        "The setting enable.auto.commit=true of {names}: `close` commits the offsets of all records that `poll` has \
         returned. If the application stops before it has finished them, no member processes them.",
        names = names(&early)
    );
    Some(Suspect::new(explanation, vec![with_commits_after_work(&early)]))
}

fn by_exception(
    run: &FailingRun<'_>,
    consequence: &str,
    handlings: &[AfterExceptionWord],
) -> Option<Suspect> {
    let throwing = readers(run, &|reader| run.lines_of("RecordThrew").any(|line| line.node == reader.node))?;
    let explanation = format!(
        "The application of {names} throws an exception for a record, and then {consequence} (after_exception).",
        names = names(&throwing)
    );
    let changes = handlings.iter().map(|handling| vec![Adjustment::AfterException(*handling)]);
    Some(Suspect::new(explanation, changes.collect()))
}

fn by_expired_offsets(run: &FailingRun<'_>) -> Option<Suspect> {
    const RETENTION: &str = "offsets.retention.minutes";
    run.lines_of("OffsetsForgotten").next()?;
    let default = default_in(run.case.release, ConfigKind::Broker, RETENTION)?;
    let minutes = run.case.plan.cluster.settings.get(RETENTION).map_or(default, |given| &given.0);
    let longer = default.parse::<u64>().ok()?.max(minutes.parse::<u64>().ok()? * 10);
    let explanation = format!(
        "The setting {RETENTION}={minutes}: the group's committed offset expires, and auto.offset.reset then decides \
         where the group continues."
    );
    Some(Suspect::new(explanation, vec![vec![Adjustment::Set((RETENTION.to_owned(), longer.to_string()))]]))
}

fn by_own_assignor(run: &FailingRun<'_>) -> Option<Suspect> {
    run.ready.names.clients.iter().find(|client| client.spec.assignor.is_some())?;
    let explanation = "The scenario's own `assignor` gives a partition to several members. The coordinator does not \
        check an assignment.";
    Some(Suspect::new(explanation.to_owned(), vec![vec![Adjustment::WithoutOwnAssignor]]))
}

/// Suspects the consumers whose last fetches have failed.
fn by_large_fetches(run: &FailingRun<'_>) -> Option<Suspect> {
    const TIMEOUT: &str = "request.timeout.ms";
    let partitions = Vec::from_iter(run.result().world.checks.history.partitions());
    let stuck = readers(run, &|reader| {
        let mut failed = partitions.iter().filter_map(|partition| reader.consumer.lost_fetches(*partition));
        failed.any(|(_, fetches)| fetches > 1)
    })?;
    let timeout = stuck[0].config.request_timeout.millis();
    let explanation = format!(
        "The setting {TIMEOUT}={timeout} of {names}: a Fetch response takes longer than that to arrive, so the \
         consumer disconnects and sends the same request again.",
        names = names(&stuck)
    );
    let smaller = Vec::from_iter(stuck.iter().map(|it| it.set("max.partition.fetch.bytes", SMALL_FETCH)));
    let longer =
        Vec::from_iter(stuck.iter().map(|it| it.set(TIMEOUT, 10 * it.config.request_timeout.millis())));
    let both = [smaller.clone(), longer.clone()].concat();
    let changed_default = ChangedDefault::before(run.case.release, ConfigKind::Consumer, TIMEOUT);
    Some(Suspect {
        explanation,
        changed_default: changed_default.filter(|change| change.to == timeout.to_string()),
        changes: vec![smaller, longer, both],
    })
}
