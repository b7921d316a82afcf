//! Consumer groups in a run: the instructions given to consumer applications, and queries about the state of a group.
//!
//! 1. A consumer with a `group.id` subscribes when the scenario starts, if its client entry says so, or in a step. A
//!    restarted application subscribes again, or assigns its partitions again, as a real program would.
//! 2. The state of a group is read from its coordinator: the leader of the group's partition of `__consumer_offsets`.

use super::observe::ClusterView;
use super::restarted::Restarts;
use super::transforms::Transform;
use super::{Runner, Stop};
use crate::base::groups::GroupView;
use crate::base::nodes::{Process, Status};
use crate::language::grammar::cluster::ClientSpec;
use crate::language::grammar::groups::{CommittedIs, GroupIs, OwnsIs, processing};
use crate::language::grammar::words::Partition;
use crate::language::syntax::source::Path;
use kafka::collections::{SortedMap, SortedSet};
use kafka::command::{MemberCommand, NodeCommand, StartAt};
use kafka::consumer::application::{AfterException, ApplicationBehaviour, Processing};
use kafka::era::Era;
use kafka::group::metadata::Group;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::messages::list_transactions::TransactionListing;
use kafka::messages::txn_offset_commit::ConsumerGroupMetadata;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The state of the consumer applications in groups, as scenario steps have set it: subscriptions, paused partitions,
/// and how records are processed.
#[derive(Clone, Default, Debug)]
pub struct Applications {
    /// The behaviour that each consumer's application was last given.
    behaviours: SortedMap<NodeId, Arc<ApplicationBehaviour>>,
    /// The subscription of each consumer.
    pub subscribed: SortedMap<NodeId, MemberCommand>,
    /// What each consumer was last told to read. It stays when the consumer is closed or killed.
    pub(super) intended: SortedMap<NodeId, Intended>,
    /// The subscription of each share consumer.
    pub(crate) shared: SortedMap<NodeId, kafka::share::ShareCommand>,
    /// For each consumer that uses manual assignment (`assign()`): its partitions, and the position at which it starts
    /// to read each one.
    pub assigned: SortedMap<NodeId, Vec<(TopicPartition, StartAt)>>,
    pub(super) restarts: Restarts,
    /// The consumers whose applications have stopped polling.
    pub away: BTreeSet<NodeId>,
    /// The partitions that each consumer's application has paused with `pause()`. A consumer's entries are removed when
    /// its process restarts.
    pub paused: SortedSet<(NodeId, TopicPartition)>,
    /// The simulated consume-transform-produce applications that the scenario's `transform` steps have set up.
    pub transforms: Vec<Transform>,
    /// The group metadata from each consumer's most recent join. `groupMetadata()` still returns it after the member is
    /// removed from the group.
    pub joined: SortedMap<NodeId, ConsumerGroupMetadata>,
    /// The transactional ids that the admin tool returned when a scenario step last listed the transactions.
    pub listed: Vec<TransactionListing>,
    /// The producers whose current process has resumed a prepared transaction.
    pub resumed: BTreeSet<NodeId>,
    /// For each transactional id: the producer id and epoch of its prepared transaction, and its number in the ledger.
    pub prepared: SortedMap<Arc<str>, ((i64, i16), usize)>,
}

/// The partitions that the application of a consumer has asked for.
#[derive(Clone, Debug)]
pub(super) enum Intended {
    Subscription(MemberCommand),
    Assignment(Vec<TopicPartition>),
}

impl Intended {
    pub fn includes(&self, partition: TopicPartition) -> bool {
        match self {
            Intended::Subscription(MemberCommand::Subscribe(topics)) => topics.contains(&partition.topic),
            Intended::Subscription(MemberCommand::SubscribeToPattern(pattern)) => {
                pattern.matches(partition.topic)
            }
            Intended::Subscription(other) => unreachable!("{other:?} is not a subscription"),
            Intended::Assignment(partitions) => partitions.contains(&partition),
        }
    }
}

impl Applications {
    /// Returns how a consumer's application processes records.
    pub fn does(&self, node: NodeId) -> Processing {
        self.behaviours.get(&node).map(|behaviour| behaviour.processing).unwrap_or_default()
    }

    /// Returns the whole behaviour of a consumer's application.
    pub(crate) fn behaviour(&self, node: NodeId) -> ApplicationBehaviour {
        self.behaviours.get(&node).map(Arc::as_ref).cloned().unwrap_or_default()
    }
}

impl ClientSpec {
    /// Returns how the client's application processes records at the start of a run.
    pub(crate) fn first_processing(&self) -> Processing {
        let first = Processing {
            threads: self.threads.unwrap_or_default(),
            pauses: self.pauses.unwrap_or_default(),
            once_per_key: self.once_per_key.unwrap_or_default(),
            ..Processing::default()
        };
        processing(self.processing, self.commits, first)
    }
}

impl Runner<'_> {
    /// Starts a client's application as its entry in the scenario file specifies. Called before the scenario's first
    /// step.
    pub(crate) fn begin_application(&mut self, node: NodeId, spec: &ClientSpec) {
        let wanted = spec.first_processing();
        if wanted != Processing::default() {
            self.process(node, wanted);
        }
        self.read_as_declared(node, spec);
    }

    /// Sets how a consumer's application processes records.
    pub fn process(&mut self, node: NodeId, wanted: Processing) {
        let mut behaviour = self.applications.behaviour(node);
        behaviour.processing = wanted;
        self.set_application(node, behaviour);
    }

    /// Sets the whole behaviour of a consumer's application. The consumer gets it again after each restart.
    pub(crate) fn set_application(&mut self, node: NodeId, behaviour: ApplicationBehaviour) {
        if behaviour.after_exception == AfterException::Restart {
            self.applications.restarts.supervised.entry(node).or_default();
        }
        let behaviour = Arc::new(behaviour);
        self.applications.behaviours.insert(node, Arc::clone(&behaviour));
        self.world.submit(node, NodeCommand::SetApplication(behaviour));
    }

    /// Makes the application on the consumer `node` subscribe to topics and start polling.
    pub fn subscribe(&mut self, node: NodeId, command: MemberCommand) {
        self.applications.away.remove(&node);
        self.applications.restarts.reopened.remove(&node);
        self.applications.subscribed.insert(node, command.clone());
        self.applications.intended.insert(node, Intended::Subscription(command.clone()));
        self.command_member(node, command);
    }

    /// Assigns partitions to a consumer manually.
    pub fn assign(&mut self, node: NodeId, partitions: Vec<(TopicPartition, StartAt)>) {
        let assignment = partitions.iter().map(|(partition, _)| *partition).collect();
        self.applications.intended.insert(node, Intended::Assignment(assignment));
        self.applications.away.remove(&node);
        self.applications.paused.retain(|(paused, _)| *paused != node);
        self.applications.assigned.insert(node, partitions.clone());
        self.world.submit(node, NodeCommand::Assign(partitions));
    }

    /// Returns whether a consumer's group or its application has assigned a partition to it.
    pub fn may_read(&self, node: NodeId, partition: TopicPartition) -> bool {
        let mut assigned = self.applications.assigned.get(&node).into_iter().flatten();
        self.observed().owned(node).contains(&partition) || assigned.any(|(of, _)| *of == partition)
    }

    /// Sends a command from an application to its consumer.
    pub fn command_member(&mut self, node: NodeId, command: MemberCommand) {
        self.world.submit(node, NodeCommand::Member(command));
    }

    /// Returns the node id of each producer or consumer named in `clients`. Fails if the process of one of them is
    /// down.
    pub fn running(&self, clients: &[String], path: &Path) -> Result<Vec<NodeId>, Stop> {
        let mut nodes = Vec::with_capacity(clients.len());
        for name in clients {
            let node = self.world.nodes.find(name).expect("clients are nodes");
            self.must_take_commands(node, path)?;
            nodes.push(node);
        }
        Ok(nodes)
    }

    /// Restores a consumer application's setup after its process has restarted: its subscription or manual partition
    /// assignment, and how it processes records.
    pub(crate) fn subscribe_again(&mut self, node: NodeId) {
        self.applications.joined.remove(&node);
        self.applications.away.remove(&node);
        self.applications.paused.retain(|(paused, _)| *paused != node);
        if let Some(behaviour) = self.applications.behaviours.get(&node) {
            self.world.submit(node, NodeCommand::SetApplication(Arc::clone(behaviour)));
        }
        self.read_after_restart(node);
        self.begin_transforms(node);
    }

    /// Returns what a consumer's application needs to commit offsets manually: the consumer's group metadata, and the
    /// offset up to which the application has processed each partition.
    pub fn to_commit(&self, node: NodeId) -> Option<(ConsumerGroupMetadata, Vec<(TopicPartition, Offset)>)> {
        let Process::Consumer(consumer) = &*self.world.nodes.slot(node).process else { return None };
        let member = consumer.member()?;
        let (id, generation) = member.membership.generation();
        let group = ConsumerGroupMetadata {
            group: member.membership.group().clone(),
            generation,
            member: id.clone(),
            instance: member.membership.instance().cloned(),
        };
        let group = self.applications.joined.get(&node).filter(|_| generation < 0).cloned().unwrap_or(group);
        let assigned = self.applications.assigned.get(&node).into_iter().flatten().map(|(of, _)| of);
        let up_to = |of: &TopicPartition| {
            let (position, undone) = (consumer.position(*of)?, member.application.commits_up_to(*of));
            Some((*of, undone.map_or(position, |undone| undone.min(position))))
        };
        Some((group, member.membership.assigned().iter().chain(assigned).filter_map(up_to).collect()))
    }
}

impl<'a> ClusterView<'a> {
    /// Returns the node that is the coordinator of a consumer group, and the group's state on that coordinator.
    pub fn group(self, name: &str) -> Option<(NodeId, &'a Group)> {
        self.group_view(name).map(|(node, group)| (node, group.stored))
    }

    /// Like [`ClusterView::group`], but with the members of a consumer group.
    pub fn group_view(self, name: &str) -> Option<(NodeId, GroupView<'a>)> {
        let nodes = &self.0.nodes;
        nodes.brokers().find_map(|(node, broker)| {
            let groups = broker.groups();
            let partition = TopicPartition { topic: groups.topic(), partition: groups.partition_of(name) };
            let leads = self.leader(partition) == Some(broker.id());
            Some((node, GroupView::of(groups, name).filter(|_| leads)?))
        })
    }

    pub(crate) fn is_group(self, is: &GroupIs) -> bool {
        let Some((_, group)) = self.group_view(&is.of) else {
            return is.members == Some(0) && is.state.is_none() && is.generation.is_none();
        };
        is.state.is_none_or(|state| state.value() == group.state())
            && is.members.is_none_or(|members| members == group.members().count())
            && is.generation.is_none_or(|generation| generation == group.generation())
            && is.generation_at_least.is_none_or(|least| group.generation() >= least)
    }

    /// Returns whether a consumer's application has stopped because `poll` threw an exception. A later scenario step
    /// can make it poll again.
    pub fn has_ended(self, node: NodeId) -> bool {
        match &*self.0.nodes.slot(node).process {
            Process::Consumer(consumer) => {
                consumer.has_ended() || consumer.member().is_none() && consumer.assigned().is_empty()
            }
            _ => false,
        }
    }

    /// Returns the partitions that a consumer believes it owns. Empty if the consumer is down, or if an exception has
    /// ended its application.
    pub fn owned(self, node: NodeId) -> &'a [TopicPartition] {
        let slot = self.0.nodes.slot(node);
        match (&*slot.process, slot.status) {
            (Process::Consumer(consumer), Status::Up | Status::Paused) => {
                let member = consumer.member().filter(|member| !member.application.has_ended());
                member.map_or(&[], |member| member.membership.assigned())
            }
            _ => &[],
        }
    }

    pub(crate) fn owns(self, owns: &OwnsIs) -> bool {
        let owned = self.0.nodes.find(&owns.by).map_or(&[][..], |node| self.owned(node));
        owns.count.is_none_or(|count| count == owned.len())
            && owns.is.as_ref().is_none_or(|is| {
                is.0.len() == owned.len() && is.0.iter().all(|Partition(of)| owned.contains(of))
            })
    }

    /// Returns a group's committed offset for a partition.
    pub fn committed(self, group: &str, of: TopicPartition) -> Option<Offset> {
        let (_, group) = self.group(group)?;
        group.offsets.get(&of).map(|record| record.committed.offset)
    }

    pub(crate) fn has_committed(self, is: &CommittedIs) -> bool {
        self.committed(&is.group, is.of.0).is_some_and(|offset| {
            is.is.is_none_or(|is| offset == Offset(is))
                && is.at_least.is_none_or(|least| offset >= Offset(least))
        })
    }

    pub(crate) fn group_in_words(self, name: &str, era: &Era) -> Vec<String> {
        let Some((node, group)) = self.group_view(name) else {
            return vec![format!("no coordinator knows group {name}")];
        };
        let members: Vec<&str> = group.members().map(|member| &**member.client).collect();
        let members = if members.is_empty() { "none".to_owned() } else { members.join(", ") };
        vec![format!(
            "group {name} on coordinator {coordinator} is in state {state}, {generation}, \
             members: {members}",
            coordinator = self.0.nodes.name(node),
            state = group.state_name(era),
            generation = group.generation_in_words()
        )]
    }

    pub(crate) fn owned_in_words(self, name: &str) -> String {
        let owned = self.0.nodes.find(name).map_or(&[][..], |node| self.owned(node));
        let names: Vec<String> = owned.iter().map(TopicPartition::to_string).collect();
        let partitions = if names.is_empty() { "nothing".to_owned() } else { names.join(", ") };
        format!("{consumer} owns {partitions}", consumer = name)
    }

    pub(crate) fn committed_in_words(self, group: &str, partition: TopicPartition) -> String {
        match self.committed(group, partition) {
            Some(offset) => format!("group {group} has committed offset {offset} for partition {partition}"),
            None => format!("group {group} has no committed offset for partition {partition}"),
        }
    }
}
