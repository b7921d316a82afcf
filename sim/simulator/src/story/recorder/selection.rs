//! Selects the events that get a line in the timeline of a cluster with real clients. These are the events that an
//! application can notice. The steps of the replication and controller protocols that lead to them are left out.

use crate::base::facts::{Fact, MessageEvent};
use crate::base::layout::{offset_range, shortened};
use crate::story::fact::{is_noticeable, word};
use crate::story::wording::{LineContext, Wording, isr, plain};
use crate::story::{Zoom, group_lines, transaction_lines};
use kafka::collections::{Collect, SortedMap};
use kafka::coordinator::is_internal;
use kafka::ids::{BrokerId, LeaderEpoch, NodeId, Offset, Topic, TopicPartition};
use kafka::messages::ApiKey;
use kafka::note::{ControllerNote, GroupNote, Note, QuorumNote, ReplicaNote, TransactionNote, ZooKeeperNote};
use kafka::time::Time;
use kafka::transaction::records::TransactionState;

/// The number of lines that a series of similar events usually gets.
const MOST: u64 = 6;

/// The most lines for a series of similar events if each event can lose records.
const MOST_LOSSES: u64 = 50;

/// The most characters of a group id or a transactional id that are shown.
const LONGEST_NAME: usize = 100;

/// The kind of the events that create partitions.
const CREATED: &str = "Created";

/// An event that is selected for the timeline. It is printed unless too many similar events precede it.
pub(super) struct Selected {
    pub wording: Wording,
    /// The key that groups this event with similar ones to limit their lines. `None` if the event is always printed.
    pub similar: Option<Similar>,
}

/// The key by which the timeline groups similar events into a series.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Similar {
    kind: &'static str,
    /// What the events are about, such as a topic or a group.
    subject: String,
    /// The most lines that are printed for one series of these events.
    pub most: u64,
}

/// The leader and the ISR of each partition, as last reported.
#[derive(Clone, Default, Debug)]
pub(super) struct Leaders(SortedMap<TopicPartition, (BrokerId, Vec<BrokerId>)>);

impl Similar {
    pub fn new(kind: &'static str, subject: impl Into<String>, most: u64) -> Similar {
        Similar { kind, subject: subject.into(), most }
    }

    /// Events are similar if they are about the same topic. One line is enough for an internal topic.
    fn of_topic(kind: &'static str, partition: TopicPartition, most: u64) -> Similar {
        let topic = partition.topic.name();
        Similar::new(kind, topic, if is_internal(topic) { 1 } else { most })
    }

    /// Events that lose no records are similar across topics, if they have the same `detail`. All auxiliary topics
    /// together get one line, so that they cannot displace the lines of the application's own topics.
    fn across_topics(kind: &'static str, partition: TopicPartition, detail: &str, most: u64) -> Similar {
        match is_auxiliary(partition.topic) {
            true => Similar::new(kind, format!("auxiliary {detail}"), 1),
            false => Similar::new(kind, detail, most),
        }
    }

    /// Returns the suffix, such as `(and 3 similar events)`, for the last printed line of a series of `count` events.
    /// `until` is the time of the last event.
    pub fn summary(&self, count: u64, until: Option<Time>) -> String {
        let until = until.map_or(String::new(), |until| format!(", until {} ms", until.millis()));
        match count - self.most {
            _ if self.kind == CREATED => format!(" ({count} partitions)"),
            1 => format!(" (and 1 similar event{until})"),
            more => format!(" (and {more} similar events{until})"),
        }
    }
}

/// Returns whether a topic is internal to Kafka, or has the name of an internal topic of Kafka Streams.
pub(super) fn is_auxiliary(topic: Topic) -> bool {
    let name = topic.name();
    is_internal(name) || name.ends_with("-repartition") || name.ends_with("-changelog")
}

fn selected(text: String, similar: Similar) -> Option<Selected> {
    Some(Selected { wording: plain(Zoom::Story, text), similar: Some(similar) })
}

/// Selects an event with the same text as in a scenario's default timeline. Returns `None` if that timeline omits it.
fn as_usual(
    fact: &Fact<'_>,
    context: &LineContext<'_>,
    similar: impl FnOnce() -> Similar,
) -> Option<Selected> {
    let wording = word(fact, context).filter(|wording| wording.zoom == Zoom::Story)?;
    Some(Selected { wording, similar: Some(similar()) })
}

impl Leaders {
    /// Returns the line of an event, or `None` if the event gets no line.
    pub fn select(&mut self, fact: &Fact<'_>, context: &LineContext<'_>) -> Option<Selected> {
        let node = context.nodes.name(context.node);
        match *fact {
            Fact::Note(note) => self.of_note(note, context),
            Fact::Life(..) => Some(Selected { wording: word(fact, context)?, similar: None }),
            Fact::Request { to, request, event, .. } => {
                message((request.api(), "request"), to, event, context)
            }
            Fact::Response { to, response, event } => {
                message((response.api()?, "response"), to, event, context)
            }
            Fact::Delivery(delivery) => as_usual(fact, context, || Similar::new(delivery.name(), node, MOST)),
            Fact::Waits(_) => as_usual(fact, context, || Similar::new("Waits", node, 1)),
            Fact::Command(_) | Fact::Channel { .. } => None,
        }
    }

    fn of_note(&mut self, note: &Note, context: &LineContext<'_>) -> Option<Selected> {
        let (fact, kind) = (Fact::Note(note), note.name());
        match note {
            Note::Quorum(QuorumNote::PartitionChanged { partition, leader, leader_epoch, isr, .. }) => {
                self.change(*partition, (*leader, isr), Some(*leader_epoch), context)
            }
            Note::Controller(ControllerNote::LeaderAndIsrWritten {
                partition, leader, epoch, isr, ..
            }) => self.change(*partition, (*leader, isr), Some(*epoch), context),
            // With ZooKeeper, only the leader reports that it has changed the ISR.
            Note::Replica(
                partition,
                ReplicaNote::IsrShrunk { to, .. } | ReplicaNote::IsrExpanded { to, .. },
            ) => {
                let (leader, _) = self.0.get(partition).filter(|_| context.nodes.has_zookeeper())?;
                self.change(*partition, (*leader, to), None, context)
            }
            Note::Quorum(QuorumNote::TopicDeleted { topic }) => self.delete(topic.name()),
            Note::ZooKeeper(ZooKeeperNote::Deleted { path, .. }) => {
                self.delete(path.strip_prefix("/brokers/topics/").filter(|topic| !topic.contains('/'))?)
            }
            Note::Replica(partition, ReplicaNote::Truncated { from, to, dropped, .. }) => {
                let first = dropped.first()?.header.base_offset;
                let similar = match to > from {
                    // The follower drops only records that its leader has already deleted.
                    true => Similar::across_topics("Emptied", *partition, "", 2),
                    false => Similar::of_topic(kind, *partition, MOST_LOSSES),
                };
                selected(truncation(*partition, first, *from, *to), similar)
            }
            // Kafka Streams deletes the records of a repartition topic as soon as it has processed them.
            Note::Replica(partition, of_replica @ ReplicaNote::LogStartRaised { .. })
                if is_noticeable(of_replica) && is_auxiliary(partition.topic) =>
            {
                as_usual(&fact, context, || Similar::across_topics(kind, *partition, "", 1))
            }
            Note::Replica(partition, of_replica) if is_noticeable(of_replica) => {
                as_usual(&fact, context, || Similar::of_topic(kind, *partition, 3))
            }
            Note::Group(_, GroupNote::OffsetsPartitionRead { .. } | GroupNote::Unloaded) => None,
            Note::Group(group, of_group) => {
                let group = shortened(group, LONGEST_NAME);
                let (zoom, text) = group_lines::note(&group, of_group, context);
                let subject = if matches!(of_group, GroupNote::Loaded { .. }) { "" } else { &group };
                selected(text, Similar::new(kind, subject, MOST)).filter(|_| zoom == Zoom::Story)
            }
            Note::Transaction(id, of_transaction) => {
                let (subject, most) = transaction_series(of_transaction)?;
                let similar = Similar::new(kind, subject, most);
                let wording = transaction_lines::note(&shortened(id, LONGEST_NAME), of_transaction);
                Some(Selected { wording, similar: Some(similar) })
            }
            Note::Quorum(
                QuorumNote::SnapshotMade { .. }
                | QuorumNote::LogCut { .. }
                | QuorumNote::ReplicasPlaced { .. }
                | QuorumNote::BrokerRegistered { .. }
                | QuorumNote::TopicCreated { .. },
            )
            | Note::Controller(
                ControllerNote::Event { .. }
                | ControllerNote::Sent { .. }
                | ControllerNote::PartitionState { .. }
                | ControllerNote::ReplicaState { .. }
                | ControllerNote::Initialized { .. }
                | ControllerNote::BrokersChanged { .. }
                | ControllerNote::Imbalance { .. },
            )
            | Note::ZooKeeper(ZooKeeperNote::WatchFired { .. } | ZooKeeperNote::Refused { .. })
            | Note::Replica(..) => None,
            _ => as_usual(&fact, context, || Similar::new(kind, context.nodes.name(context.node), 2)),
        }
    }

    /// Stores the state of a partition, and describes how it has changed. `epoch` is `None` if the partition's leader
    /// reports the change.
    fn change(
        &mut self,
        partition: TopicPartition,
        (leader, members): (BrokerId, &[BrokerId]),
        epoch: Option<LeaderEpoch>,
        context: &LineContext<'_>,
    ) -> Option<Selected> {
        let of_topic = |kind, most| Similar::of_topic(kind, partition, most);
        let (text, similar) = match self.0.insert(partition, (leader, members.to_vec())) {
            None => {
                let what =
                    if partition.partition == 0 { "creates topic" } else { "creates partitions of topic" };
                (
                    format!("{what} {} with ISRs of size {}", partition.topic, members.len()),
                    of_topic(CREATED, 1),
                )
            }
            Some((old_leader, old_members)) => {
                let (old_isr, new_isr) = (isr(&old_members), isr(members));
                let is_same =
                    old_members.len() == members.len() && members.iter().all(|id| old_members.contains(id));
                let isr =
                    if is_same { format!("ISR {new_isr}") } else { format!("ISR {old_isr} → {new_isr}") };
                let name = |id| if id == BrokerId::NONE { "NONE".to_owned() } else { context.broker(id) };
                let epoch = epoch.map_or(String::new(), |epoch| format!(", epoch {epoch}"));
                let election =
                    format!("{partition}: leader {} → {}{epoch}, {isr}", name(old_leader), name(leader));
                match leader {
                    _ if leader == old_leader && is_same => return None,
                    _ if leader == old_leader => {
                        let kind =
                            if members.len() < old_members.len() { "IsrShrunk" } else { "IsrExpanded" };
                        // Each new ISR gets a line, so that a small one is not hidden behind larger ones.
                        let members = format!("{:?}", members.iter().collect_set());
                        (format!("{partition}: {isr}"), Similar::across_topics(kind, partition, &members, 1))
                    }
                    BrokerId::NONE => (election, of_topic("Offline", MOST)),
                    _ if old_members.contains(&leader) => {
                        let detail = format!("{old_leader} {}", members.len());
                        (election, Similar::across_topics("Elected", partition, &detail, MOST))
                    }
                    _ => (election + ": the new leader was not in the ISR", of_topic("OutsideIsr", MOST)),
                }
            }
        };
        let wording = Wording { controller: epoch.is_some(), ..plain(Zoom::Story, text) };
        Some(Selected { wording, similar: Some(similar) })
    }

    fn delete(&mut self, topic: &str) -> Option<Selected> {
        self.0.retain(|partition, _| partition.topic.name() != topic);
        selected(format!("deletes topic {topic}"), Similar::new("TopicDeleted", topic, 1))
    }
}

/// Describes a truncation of a log that ended at `from` and now ends at `to`. `first` is the first removed offset.
fn truncation(partition: TopicPartition, first: Offset, from: Offset, to: Offset) -> String {
    let offsets = offset_range(first.0, from.0 - 1);
    match to > from {
        true => format!("{partition}: EMPTIES its log to start at offset {to}: drops {offsets}"),
        false => format!("{partition}: TRUNCATES its log {from} → {to}: drops {offsets}"),
    }
}

/// Returns what similar events of a transaction coordinator have in common, and the most lines for a series of them.
/// Returns `None` for an event that gets no line.
fn transaction_series(note: &TransactionNote) -> Option<(&'static str, u64)> {
    use TransactionState::{Empty, Ongoing, PrepareAbort, PrepareCommit};
    match note {
        TransactionNote::StateChanged { state: Empty, .. } => Some((Empty.name(), 2)),
        TransactionNote::StateChanged { state: state @ PrepareAbort, .. }
        | TransactionNote::Loaded { state: state @ (Ongoing | PrepareCommit | PrepareAbort), .. } => {
            Some((state.name(), MOST))
        }
        TransactionNote::StateChanged { .. }
        | TransactionNote::Loaded { .. }
        | TransactionNote::StatePartitionRead { .. }
        | TransactionNote::Unloaded => None,
        _ => Some(("", MOST)),
    }
}

/// Selects the event if a fault holds a request or response, or drops one of a real client.
fn message(
    (api, side): (ApiKey, &str),
    to: NodeId,
    event: MessageEvent,
    context: &LineContext<'_>,
) -> Option<Selected> {
    let nodes = context.nodes;
    let fate = match event {
        MessageEvent::Held => "HELD",
        MessageEvent::Lost if nodes.is_external(to) || nodes.is_external(context.node) => "LOST",
        _ => return None,
    };
    let (api, from, to) = (api.name_in(context.era()), nodes.name(context.node), nodes.name(to));
    selected(format!("the {api} {side} from {from} to {to} is {fate}"), Similar::new(fate, api, 2))
}
