//! Finds the readers that make no progress when the run ends, and the partitions that have no owner, with the reason.
//!
//! A reason rests on a lasting state, such as a cut link, or on the errors that the consumers keep receiving. What a
//! consumer happens to know in the last instant, such as its coordinator, proves nothing: it changes with each retry.

use super::backlog::{Backlog, Owner, ReaderAtEnd, RunEnd};
use crate::base::nodes::{Nodes, Process, Status};
use crate::history::accounts::consumed::Reader;
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::groups_seen::offsets_partition;
use crate::history::observation::history::History;
use crate::history::observation::present::last_stable;
use kafka::collections::{Collect, SortedMap};
use kafka::consumer::Consumer;
use kafka::consumer::application::Doing;
use kafka::consumer::member::Member;
use kafka::consumer::membership::MemberState;
use kafka::consumer::subscription_state::FetchState;
use kafka::group::consumer_group::ConsumerGroupState;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::time::{Micros, Time};
use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::sync::Arc;

/// How long a reader must have been stuck when the run ends, for the summary to say so.
pub(super) const SHORTEST_STALL: Micros = Micros(30_000_000);

/// Partitions in which a reader is stuck for the same reason when the run ends.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Stall {
    pub partitions: Vec<TopicPartition>,
    /// The longest time for which the reader has been stuck in one of the partitions.
    pub lasted: Micros,
    /// The number of records that wait to be processed. It can be zero if the partitions have no owner.
    pub records: u64,
    pub reason: String,
}

/// The state of the simulated world, beyond that of the checkers, that explains why a reader makes no progress.
pub struct Observations<'a> {
    pub nodes: &'a Nodes,
    /// Returns whether the network keeps a client from a broker.
    pub cannot_reach: &'a dyn Fn(NodeId, NodeId) -> bool,
    /// Returns since when no member of a group has been reading a partition that was assigned before.
    pub unread_since: &'a dyn Fn(&Arc<str>, TopicPartition) -> Option<Time>,
    /// Describes an error that these clients keep receiving from a coordinator or for a partition, with its cause.
    pub persistent_error: &'a dyn Fn(Clients<'_>, Option<TopicPartition>) -> Option<String>,
    /// Describes the last error of these clients with its cause, if a retry cannot overcome it.
    pub fatal_error: &'a dyn Fn(Clients<'_>) -> Option<String>,
    /// Says why a partition that has no leader does not get one.
    pub why_leaderless: &'a dyn Fn(TopicPartition) -> Option<String>,
}

type Clients<'a> = &'a [NodeId];

/// The inputs for explaining why a reader is stuck.
struct Diagnosis<'a> {
    reader: &'a ReaderAtEnd<'a>,
    history: &'a History,
    seen: &'a Observations<'a>,
    /// The consumers that have recently processed a new record.
    advancing: BTreeSet<NodeId>,
    exceptions: &'a SortedMap<(NodeId, TopicPartition), String>,
    /// Whether the reader is the input of a `transform`.
    is_transform: bool,
    why_no_owner: OnceCell<String>,
}

/// Returns the stalls of a reader, one for each reason.
pub(super) fn stalls(reader: &ReaderAtEnd<'_>, end: &RunEnd<'_>, seen: &Observations<'_>) -> Vec<Stall> {
    let partitions = reader.measurements.partitions.iter();
    let advancing =
        partitions.filter(|(_, progress)| seen.nodes.now.since(progress.advanced_at) < SHORTEST_STALL);
    let diagnosis = Diagnosis {
        reader,
        history: end.accounts.history,
        seen,
        advancing: advancing
            .filter_map(|(partition, _)| Some(reader.owners.get(partition)?.node))
            .collect_btree_set(),
        exceptions: &end.state.exceptions,
        is_transform: end.is_transform(&reader.reader),
        why_no_owner: OnceCell::new(),
    };
    let mut stalls: Vec<Stall> = Vec::new();
    for (partition, backlog) in &diagnosis.reader.backlogs {
        let Some(since) = diagnosis.since(*partition, backlog) else { continue };
        let lasted = diagnosis.seen.nodes.now.since(since);
        let Some(log) = diagnosis.history.get(*partition).filter(|_| lasted >= SHORTEST_STALL) else {
            continue;
        };
        let Some(reason) = diagnosis.reason(log, backlog, since) else { continue };
        match stalls.iter_mut().find(|stall| stall.reason == reason) {
            Some(stall) => {
                stall.partitions.push(*partition);
                (stall.lasted, stall.records) = (stall.lasted.max(lasted), stall.records + backlog.records);
            }
            None => {
                stalls.push(Stall { partitions: vec![*partition], lasted, records: backlog.records, reason })
            }
        }
    }
    stalls
}

/// Returns a statement, followed by a separator and a detail if there is one.
fn joined(statement: &str, separator: &str, detail: Option<String>) -> String {
    detail.map_or(statement.to_owned(), |detail| format!("{statement}{separator}{detail}"))
}

impl Diagnosis<'_> {
    /// Returns since when records have been waiting without any new record of the partition being processed. If no
    /// record waits, returns since when the partition has had no owner among the running members.
    pub(super) fn since(&self, partition: TopicPartition, backlog: &Backlog) -> Option<Time> {
        match (backlog.oldest, &self.reader.reader) {
            (Some((_, acknowledged_at)), _) => {
                Some(acknowledged_at.max(self.reader.measurements.partitions.get(&partition)?.advanced_at))
            }
            (None, Reader::Group(group)) if !self.reader.consumers.is_empty() => {
                let subscribers = self.members().filter(|(_, member)| !member.membership.is_alone());
                let subscribed_at = subscribers.map(|(_, member)| member.subscribed_at()).min();
                let has_formed = self.reader.measurements.rebalances.has_any();
                (self.seen.unread_since)(group, partition)
                    .or(subscribed_at.filter(|_| !has_formed))
                    .filter(|_| !self.reader.owners.contains_key(&partition))
            }
            (None, _) => None,
        }
    }

    fn members(&self) -> impl Iterator<Item = (NodeId, &Member)> {
        self.reader.consumers.iter().filter_map(|(node, consumer)| Some((*node, consumer.member()?)))
    }

    fn consumers(&self) -> Vec<NodeId> {
        self.reader.consumers.iter().map(|(node, _)| *node).collect()
    }

    /// Adds the reason why a partition gets no leader to a statement that it has none.
    fn with_why_leaderless(&self, statement: &str, partition: TopicPartition) -> String {
        joined(statement, ": ", (self.seen.why_leaderless)(partition))
    }

    /// Adds the error that has ended the applications of these consumers to a statement that they have ended.
    fn with_fatal_error(&self, statement: &str, consumers: &[NodeId]) -> String {
        joined(statement, ". The last error was ", (self.seen.fatal_error)(consumers))
    }

    /// Adds the error that the transactional producers keep receiving to a statement about a `transform`.
    fn with_transaction_error(&self, statement: &str) -> String {
        let slots = self.seen.nodes.slots.iter().zip(0..);
        let transactional = slots.filter(
            |(slot, _)| matches!(&*slot.process, Process::Producer(it) if it.transactional_id().is_some()),
        );
        let producers: Vec<NodeId> = transactional.map(|(_, index)| NodeId(index)).collect();
        joined(
            statement,
            ". A transactional producer keeps receiving ",
            (self.seen.persistent_error)(&producers, None),
        )
    }

    /// Says why the reader is stuck in a partition. Returns `None` if its owner is only busy with other partitions.
    fn reason(&self, log: &CommittedLog, backlog: &Backlog, since: Time) -> Option<String> {
        if self.reader.consumers.is_empty() {
            return Some(match self.reader.reader {
                Reader::Group(_) => "it has no running member".to_owned(),
                Reader::Alone(_) => "it is not running".to_owned(),
            });
        }
        let progress = self.reader.measurements.partitions.get(&log.partition);
        let recently = |at: Time| {
            self.seen.nodes.now.since(at) < self.reader.measurements.longest_processing + SHORTEST_STALL
        };
        if progress.and_then(|progress| progress.repeated_at).is_some_and(|at| at > since && recently(at)) {
            return Some(self.why_it_repeats(since));
        }
        match (self.reader.owners.get(&log.partition), backlog.oldest) {
            (Some(owner), Some((first, _))) => self.why_the_owner_waits(owner, log, first),
            _ => Some(format!(
                "the partition has no owner, because {}",
                self.why_no_owner.get_or_init(|| self.why_no_owner())
            )),
        }
    }

    fn why_it_repeats(&self, since: Time) -> String {
        let measurements = &self.reader.measurements;
        let mut reason = "it is processing earlier records again".to_owned();
        if let Some((_, exception)) = measurements.last_failed_commit.as_ref().filter(|(at, _)| *at >= since)
        {
            reason += &format!(", because its offset commits fail with {exception}");
        }
        reason =
            joined(&reason, ". It keeps receiving ", (self.seen.persistent_error)(&self.consumers(), None));
        let has_no_workers =
            |it: &Consumer| it.member().is_some_and(|it| it.application.processing.threads == 0);
        let polling = self.reader.consumers.iter().filter(|(_, consumer)| has_no_workers(consumer));
        let limit = polling.map(|(_, consumer)| consumer.config().group.max_poll_interval).min();
        if let Some(limit) = limit.filter(|limit| *limit < measurements.longest_processing) {
            reason += &format!(
                ". Processing the records of one poll takes up to {} ms, but max.poll.interval.ms is {}",
                measurements.longest_processing.millis(),
                limit.millis()
            );
        }
        reason
    }

    /// Says why the members cannot use their group coordinator, if the state of the coordinator or the network does.
    fn why_no_coordinator(&self) -> Option<String> {
        const NONE: &str = "the group has no coordinator";
        let (nodes, Reader::Group(group)) = (self.seen.nodes, &self.reader.reader) else { return None };
        let Some(log) = offsets_partition(self.history, nodes, group) else {
            let error = (self.seen.persistent_error)(&self.consumers(), None);
            return Some(joined(NONE, ". Its members keep receiving ", error));
        };
        let Some(coordinator) = log.leader().map(|leader| leader.node) else {
            return Some(self.with_why_leaderless(NONE, log.partition));
        };
        if nodes.slot(coordinator).status == Status::Paused {
            let paused = format!("the group coordinator, {}, is paused", nodes.name(coordinator));
            return Some(self.with_why_leaderless(&paused, log.partition));
        }
        let is_cut_off = self.members().all(|(node, _)| (self.seen.cannot_reach)(node, coordinator));
        is_cut_off.then(|| "no member can reach the group coordinator".to_owned())
    }

    /// Names a member that still reconciles its assignment, although its coordinator describes the group as stable.
    fn why_stable_group_waits(&self) -> Option<String> {
        let nodes = self.seen.nodes;
        let Reader::Group(name) = &self.reader.reader else { return None };
        let log = offsets_partition(self.history, nodes, name)?;
        let coordinator = nodes.broker(log.leader()?.node)?;
        if coordinator.groups().consumer_group(name)?.state() != ConsumerGroupState::Stable {
            return None;
        }
        let (node, _) =
            self.members().find(|(_, it)| it.membership.member_state() == Some(MemberState::Reconciling))?;
        Some(format!(
            "{} has not applied its whole assignment, although the group is stable",
            nodes.name(node)
        ))
    }

    fn why_no_owner(&self) -> String {
        let nodes = self.seen.nodes;
        if matches!(self.reader.reader, Reader::Alone(_)) {
            return "it is not assigned".to_owned();
        }
        let all = |test: &dyn Fn(NodeId, &Member) -> bool| self.members().all(|(node, it)| test(node, it));
        let why = if all(&|_, member| member.application.has_ended()) {
            return self.with_fatal_error(
                "every member has stopped after `poll` threw an exception",
                &self.consumers(),
            );
        } else if all(&|_, member| member.application.is_held_by_send()) {
            "every member is blocked in `send()`"
        } else if all(&|node, member| {
            nodes.slot(node).status == Status::Paused || member.application.doing == Doing::Nothing
        }) {
            return self.with_transaction_error("no member calls `poll`");
        } else if let Some(why) = self.why_no_coordinator() {
            return why;
        } else if let Some(error) = (self.seen.persistent_error)(&self.consumers(), None) {
            return format!("the members keep receiving {error}");
        } else if let Some((began, _)) =
            self.members().filter_map(|(_, it)| it.membership.join_requests()).min()
        {
            let lasted = nodes.now.since(began);
            if lasted < SHORTEST_STALL {
                return format!("no member rejoined the group until {} s ago", lasted.millis() / 1000);
            }
            if let Some(why) = self.why_stable_group_waits() {
                return why;
            }
            "the group is still rebalancing"
        } else if self.members().any(|(_, member)| matches!(member.application.doing, Doing::Works { .. })) {
            "a member is still processing records, and has not rejoined the group"
        } else {
            "the group has not assigned it to a running member"
        };
        why.to_owned()
    }

    fn why_the_owner_waits(
        &self,
        &Owner { node, consumer, has_paused, .. }: &Owner<'_>,
        log: &CommittedLog,
        first: Offset,
    ) -> Option<String> {
        let (nodes, name) = (self.seen.nodes, self.seen.nodes.name(node));
        let application = consumer.member().map(|member| &member.application);
        let leader = log.leader();
        if nodes.slot(node).status == Status::Paused {
            return Some(format!("the process of {name} is paused"));
        }
        match application {
            _ if consumer.stuck_at_unreadable_batch().is_some() && !consumer.has_ended() => {
                let partition = consumer.stuck_at_unreadable_batch()?;
                return Some(format!(
                    "each `poll` of {name} throws on a batch of {partition} that is corrupt or has an unknown \
                     compression type, and it cannot continue without a seek"
                ));
            }
            _ if consumer.stuck_without_offset().is_some() && !consumer.has_ended() => {
                let partition = consumer.stuck_without_offset()?;
                return Some(format!(
                    "each `poll` of {name} throws NoOffsetForPartitionException for {partition}, and it cannot \
                     continue without a seek"
                ));
            }
            Some(it) if it.in_send_since().is_some() => {
                return Some(format!("{name} is blocked in `send()`"));
            }
            _ if consumer.has_ended() => {
                let stopped = format!("{name} has stopped after `poll` threw an exception");
                return Some(self.with_fatal_error(&stopped, &[node]));
            }
            Some(it) if it.doing == Doing::Nothing && self.is_transform => {
                return Some(self.with_transaction_error(&format!(
                    "{name} is not calling `poll`; a `transform` polls only after its last transaction has ended"
                )));
            }
            _ if consumer.has_stopped_polling()
                || application.is_some_and(|it| it.doing == Doing::Nothing) =>
            {
                return Some(format!("{name} has stopped calling `poll`"));
            }
            _ => {}
        }
        let mut assigned = consumer.assigned().iter();
        if assigned.any(|it| it.partition == log.partition && it.state == FetchState::Stopped)
            && let Some(thrown) = self.exceptions.get(&(node, log.partition))
        {
            return Some(format!("`poll` has thrown {thrown}, and {name} cannot continue without a seek"));
        }
        let (is_busy, advances) = (self.reader.busy.contains(&node), self.advancing.contains(&node));
        let Some(leader) = leader.filter(|leader| nodes.slot(leader.node).status == Status::Up) else {
            return Some(self.with_why_leaderless("the partition has no leader", log.partition));
        };
        Some(if (self.seen.cannot_reach)(node, leader.node) {
            format!("{name} cannot reach the leader, {}", nodes.name(leader.node))
        } else if is_busy && advances {
            return None;
        } else if is_busy {
            format!("{name} is still processing the records of an earlier poll")
        } else if has_paused {
            format!("{name} has paused the partition")
        } else if first >= leader.high_watermark {
            let view = nodes.broker(leader.node).and_then(|broker| broker.replica(log.partition));
            let small_isr = view.filter(|it| it.isr.len() < it.min_insync_replicas).map(|it| {
                format!("min.insync.replicas is {}, but the ISR has {}", it.min_insync_replicas, it.isr.len())
            });
            joined("the records are not replicated, so the high watermark is below them", ": ", small_isr)
        } else if consumer.reads_committed() && last_stable(log, nodes).is_some_and(|stable| stable <= first)
        {
            self.with_transaction_error("an open transaction holds back the last stable offset")
        } else if let Some(error) = (self.seen.persistent_error)(&[node], Some(log.partition)) {
            format!("{name} keeps receiving {error}")
        } else if application.is_some_and(|it| matches!(it.doing, Doing::Commits { .. })) {
            joined(&format!("{name} waits for an offset commit"), ", and ", self.why_no_coordinator())
        } else if consumer.metadata().doubts(log.partition) {
            format!("{name} ignores the partition's leader, because it has seen a higher leader epoch")
        } else {
            format!("`poll` returns none of the records to {name}")
        })
    }
}
