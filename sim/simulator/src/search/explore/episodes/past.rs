//! The past returns: a client or a node acts on its state long after that was replaced.
//!
//! 1. A request of the actor is held, or its response is, or the actor is paused or cut off.
//! 2. The state changes up to three times, while the applications work.
//! 3. The fault ends, usually while work is open.
//!
//! No message is invented or reordered on its connection. A held request is one that the actor has sent, and that TCP
//! delivers after the actor has given up on it.

use super::cast::{RIVALS, WRITER};
use super::script::{Script, by, node};
use crate::scenarios::step::{Consume, Cut, Link, Messages, StartWord, Step};
use crate::scenarios::words::{Many, Partition, Role};
use crate::search::explore::profile::Profile;
use crate::search::explore::transforms::INSTANCES;
use kafka::command::StartAt;
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::TopicPartition;
use kafka::messages::ApiKey;
use kafka::share::SHARE_STATE_TOPIC;
use kafka::transaction::TRANSACTION_STATE_TOPIC;

/// The part of Kafka whose state an episode replaces.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Subject {
    Partition,
    Quorum,
    Transaction,
    Group,
    Transform,
    Share,
}

/// The node that sends a request.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Sender {
    Writer,
    Reader,
    Transactor,
    /// A member of a consumer group or a share group.
    Member,
    /// The producer of a consume-transform-produce application.
    Transformer,
    Leader,
    Follower,
    /// The leader of a partition of this internal topic.
    Coordinator(&'static str),
    Controller,
    Operator,
}

/// How the actor is kept from the present.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Delay {
    Request,
    Response,
    /// The response is lost, so that the actor repeats a request that has had its effect.
    LostResponse,
    Pause,
    /// A broker cannot reach the controllers, a controller the other controllers, and a client the brokers.
    Cut,
}

/// The requests that change state, and those on whose responses a client bases its position, by subject. Of an
/// operator's requests, only those that the changes of an episode send are among them.
fn requests(subject: Subject) -> &'static [(ApiKey, Sender)] {
    use ApiKey::*;
    match subject {
        Subject::Partition => &[
            (Produce, Sender::Writer),
            (Produce, Sender::Writer),
            (Metadata, Sender::Writer),
            (Fetch, Sender::Follower),
            (Fetch, Sender::Follower),
            (Fetch, Sender::Reader),
            (ListOffsets, Sender::Reader),
            (OffsetsForLeaderEpoch, Sender::Reader),
            (AlterPartition, Sender::Leader),
            (AlterPartition, Sender::Leader),
            (AlterPartition, Sender::Leader),
            (BrokerHeartbeat, Sender::Leader),
            (BrokerRegistration, Sender::Follower),
            (AllocateProducerIds, Sender::Leader),
            (AssignReplicasToDirs, Sender::Follower),
            (DeleteRecords, Sender::Operator),
            (ElectLeaders, Sender::Operator),
            (AlterPartitionReassignments, Sender::Operator),
            (CreateTopics, Sender::Operator),
        ],
        Subject::Quorum => &[
            (Vote, Sender::Controller),
            (Vote, Sender::Controller),
            (BeginQuorumEpoch, Sender::Controller),
            (EndQuorumEpoch, Sender::Controller),
            (Fetch, Sender::Controller),
            (FetchSnapshot, Sender::Controller),
            (AlterPartition, Sender::Leader),
            (BrokerHeartbeat, Sender::Leader),
        ],
        Subject::Transaction => &[
            (InitProducerId, Sender::Transactor),
            (Produce, Sender::Transactor),
            (Produce, Sender::Transactor),
            (AddPartitionsToTxn, Sender::Leader),
            (AddPartitionsToTxn, Sender::Transactor),
            (AddOffsetsToTxn, Sender::Transactor),
            (TxnOffsetCommit, Sender::Transactor),
            (EndTxn, Sender::Transactor),
            (EndTxn, Sender::Transactor),
            (WriteTxnMarkers, Sender::Coordinator(TRANSACTION_STATE_TOPIC)),
            (WriteTxnMarkers, Sender::Coordinator(TRANSACTION_STATE_TOPIC)),
        ],
        Subject::Group => &[
            (JoinGroup, Sender::Member),
            (SyncGroup, Sender::Member),
            (Heartbeat, Sender::Member),
            (LeaveGroup, Sender::Member),
            (OffsetCommit, Sender::Member),
            (OffsetCommit, Sender::Member),
            (OffsetFetch, Sender::Member),
        ],
        Subject::Transform => &[
            (TxnOffsetCommit, Sender::Transformer),
            (TxnOffsetCommit, Sender::Transformer),
            (EndTxn, Sender::Transformer),
            (Produce, Sender::Transformer),
        ],
        Subject::Share => &[
            (ShareFetch, Sender::Member),
            (ShareAcknowledge, Sender::Member),
            (ShareGroupHeartbeat, Sender::Member),
            (WriteShareGroupState, Sender::Leader),
            (WriteShareGroupState, Sender::Leader),
            (ReadShareGroupState, Sender::Leader),
            (InitializeShareGroupState, Sender::Coordinator(OFFSETS_TOPIC)),
        ],
    }
}

/// The consumer of every generated cluster that reads all partitions.
const READER: &str = "consumer-1";

/// The choices of one episode.
struct Past {
    subject: Subject,
    api: ApiKey,
    sender: Sender,
    /// `None` for an operator, whose requests are held whichever node sends them.
    actor: Option<Role>,
}

impl Script<'_> {
    /// Adds an episode in which the past returns.
    pub fn let_the_past_return(&mut self) {
        let past = self.choose_past();
        self.work(past.subject);
        self.wait_one_of(&[20, 300]);
        let ending = self.detain(&past);
        for _ in 0..self.choose(&[1, 1, 2, 2, 3]) {
            self.change(&past);
            self.wait_for_change(past.subject);
            self.work(past.subject);
        }
        if self.one_in(4) {
            self.end_transaction();
        }
        self.wait_one_of(&[1, 5, 30, 300, 1_500]);
        self.add_all(ending);
        self.act_on_old_state(&past);
        self.wait_one_of(&[10, 300, 1_500]);
        self.work(past.subject);
        self.wait_one_of(&[10, 300]);
        self.end_transaction();
        if self.has_successor {
            self.wait_for_change(past.subject);
            self.restore_static_member();
        }
        self.wait(500);
        self.for_each_server(Step::Restart);
    }

    fn choose_past(&mut self) -> Past {
        let cast = self.cast;
        let weight_if = |condition: bool, weight: u32| if condition { weight } else { 0 };
        let subject = self.choose_weighted(&[
            (Subject::Partition, 6),
            (Subject::Quorum, if self.profile == Profile::Quorum { 12 } else { 1 }),
            (Subject::Transaction, weight_if(cast.has_transactions(), 40)),
            (Subject::Group, weight_if(!cast.shape.members.is_empty(), 60)),
            (Subject::Transform, weight_if(cast.has_transform, 80)),
            (Subject::Share, weight_if(!cast.share_members.is_empty(), 60)),
        ]);
        let (mut api, sender) = self.choose(requests(subject));
        let actor = self.actor(subject, sender);
        let is_classic_only =
            matches!(api, ApiKey::JoinGroup | ApiKey::SyncGroup | ApiKey::Heartbeat | ApiKey::LeaveGroup);
        if is_classic_only
            && matches!(&actor, Some(Role::Node(name)) if cast.shape.uses_consumer_protocol(name))
        {
            api = ApiKey::ConsumerGroupHeartbeat;
        }
        Past { subject, api, sender, actor }
    }

    fn actor(&mut self, subject: Subject, sender: Sender) -> Option<Role> {
        let cast = self.cast;
        Some(match sender {
            Sender::Writer => node(WRITER),
            Sender::Reader => node(READER),
            Sender::Transactor => node(RIVALS[0]),
            Sender::Member if subject == Subject::Share => node(&self.choose(&cast.share_members)),
            Sender::Member => node(&self.choose(&cast.shape.members).0),
            Sender::Transformer => node(self.choose(&INSTANCES).1),
            Sender::Leader => self.leader(self.focus),
            Sender::Follower => self.follower(self.focus),
            Sender::Coordinator(topic) => {
                let partition = self.partition_of(topic);
                self.leader(partition)
            }
            Sender::Controller => self.choose(&cast.controllers()),
            Sender::Operator => return None,
        })
    }

    /// Keeps the actor or its request from the present. Returns the steps that end this.
    fn detain(&mut self, past: &Past) -> Vec<Step> {
        let delay = self.choose_weighted(&[
            (Delay::Request, 9),
            (Delay::Response, 3),
            (Delay::LostResponse, 2),
            (Delay::Pause, 3),
            (Delay::Cut, 3),
        ]);
        match (delay, &past.actor) {
            (Delay::Pause | Delay::Cut, Some(actor)) => {
                self.provoke(past);
                self.wait_one_of(&[1, 2, 4, 8, 15, 40]);
                if delay == Delay::Pause { self.pause(actor) } else { self.cut_off(past, actor) }
            }
            _ => self.intercept(past, delay),
        }
    }

    fn intercept(&mut self, past: &Past, delay: Delay) -> Vec<Step> {
        let name = self.new_name();
        let messages = Messages {
            api: Some(past.api.name().to_owned()),
            from: past.actor.clone(),
            to: (past.api == ApiKey::Fetch && past.sender == Sender::Follower)
                .then(|| self.leader(self.focus)),
            response: matches!(delay, Delay::Response | Delay::LostResponse),
            count: Some(self.choose(&[1, 1, 1, 2])),
            name: Some(name.clone()),
        };
        self.add(if delay == Delay::LostResponse { Step::Drop(messages) } else { Step::Hold(messages) });
        self.provoke(past);
        self.wait_for_change(past.subject);
        // A response is lost with its connection, and a request that has been sent is not.
        if let Some(actor) = past.actor.as_ref().filter(|_| delay == Delay::Request)
            // A share session ends with its connection.
            && !self.one_in(if past.subject == Subject::Share { 2 } else { 4 })
        {
            self.reset_connections(actor);
        }
        vec![Step::Release(name)]
    }

    fn pause(&mut self, actor: &Role) -> Vec<Step> {
        let mut nodes = vec![actor.clone()];
        // The consumer and the producer of an instance are one process.
        nodes.extend(INSTANCES.iter().filter(|it| node(it.1) == *actor).map(|it| node(it.0)));
        for paused in &nodes {
            self.add(Step::Pause(paused.clone()));
        }
        nodes.into_iter().map(Step::Resume).collect()
    }

    fn cut_off(&mut self, past: &Past, actor: &Role) -> Vec<Step> {
        let is_server = matches!(
            past.sender,
            Sender::Leader | Sender::Follower | Sender::Coordinator(_) | Sender::Controller
        );
        let mut others = if is_server { self.cast.controllers() } else { self.cast.brokers() };
        if is_server && self.one_in(3) {
            others.extend(self.cast.brokers());
        }
        others.retain(|other| other != actor);
        if others.is_empty() {
            return self.pause(actor);
        }
        let from = Many(vec![actor.clone()]);
        let to = Many(others);
        self.add(Step::Cut(Cut { from: from.clone(), to: to.clone(), one_way: false }));
        vec![Step::Heal(Link { from, to })]
    }

    /// Makes the actor send the request.
    fn provoke(&mut self, past: &Past) {
        let actor = past.actor.as_ref();
        match (past.api, actor) {
            (ApiKey::InitProducerId, _) => self.start_transactor(RIVALS[0]),
            _ if past.subject == Subject::Transaction => self.whole_transaction(),
            _ if past.sender == Sender::Controller => self.change_controller(),
            (ApiKey::AlterPartition, _) => self.restart_follower(),
            (ApiKey::BrokerRegistration | ApiKey::AssignReplicasToDirs, Some(actor)) => {
                self.restart_broker(actor)
            }
            (ApiKey::AllocateProducerIds, _) => {
                self.restart_writer();
                self.write();
            }
            (ApiKey::ListOffsets, _) => self.seek_reader(),
            (ApiKey::DeleteRecords, _) => self.delete_records(),
            (ApiKey::CreateTopics, _) => self.recreate_topic(),
            (
                ApiKey::Metadata
                | ApiKey::OffsetsForLeaderEpoch
                | ApiKey::ElectLeaders
                | ApiKey::AlterPartitionReassignments
                | ApiKey::ReadShareGroupState,
                _,
            ) => {
                self.elect_next_replica(self.focus);
                self.write();
            }
            (
                ApiKey::JoinGroup | ApiKey::SyncGroup | ApiKey::OffsetFetch | ApiKey::LeaveGroup,
                Some(Role::Node(name)),
            ) => {
                let (any, _) = self.choose(&self.cast.shape.members);
                self.leave_and_join(if past.api == ApiKey::LeaveGroup { name } else { &any });
            }
            _ => self.work(past.subject),
        }
    }

    fn seek_reader(&mut self) {
        let from = Many(self.cast.shape.partitions.iter().map(|(of, _)| Partition(*of)).collect());
        let start = Some(StartWord(self.choose(&[StartAt::Earliest, StartAt::Latest])));
        self.add(Step::Consume(Consume { by: Some(READER.to_owned()), from, start }));
    }

    fn work(&mut self, subject: Subject) {
        match subject {
            Subject::Partition | Subject::Quorum | Subject::Share => self.write(),
            Subject::Transaction => self.next_transaction(),
            Subject::Group => self.write_everywhere(),
            Subject::Transform => self.write_input(),
        }
    }

    /// Waits about as long as the clients need to notice a change.
    fn wait_for_change(&mut self, subject: Subject) {
        match subject {
            Subject::Partition | Subject::Transaction => self.wait_one_of(&[30, 300, 700, 2_500]),
            Subject::Quorum | Subject::Share | Subject::Transform => {
                self.wait_one_of(&[100, 1_200, 2_500, 6_000])
            }
            Subject::Group => self.wait_one_of(&[300, 2_200, 3_500, 7_000]),
        }
    }

    fn change(&mut self, past: &Past) {
        if let (Some(actor), Sender::Leader | Sender::Follower | Sender::Coordinator(_)) =
            (&past.actor, past.sender)
            && self.one_in(3)
        {
            return if self.one_in(2) {
                self.add(Step::Fence(actor.clone()))
            } else {
                self.restart_broker(actor)
            };
        }
        match past.subject {
            Subject::Partition => self.change_partition(past),
            Subject::Quorum if self.one_in(4) => self.change_partition(past),
            Subject::Quorum => self.change_controller(),
            Subject::Transaction => self.change_transaction(past),
            Subject::Group | Subject::Transform | Subject::Share => self.change_group(past),
        }
    }

    fn change_partition(&mut self, past: &Past) {
        match self.choose(&[0, 0, 0, 0, 0, 1, 1, 2, 2, 3, 4, 5]) {
            0 => self.replace_leader(self.focus, past),
            1 => self.restart_follower(),
            2 => {
                let replicas = self.replicas(self.focus).clone();
                let id = self.choose(&replicas);
                self.tear_writes(id);
            }
            3 => self.recreate_topic(),
            4 if past.sender == Sender::Reader => self.seek_reader(),
            4 => self.delete_records(),
            _ => self.change_controller(),
        }
    }

    fn change_transaction(&mut self, past: &Past) {
        match self.choose(&[0, 0, 0, 1, 1, 2, 3, 3, 4, 5, 6]) {
            0 => self.replace_transactor(),
            1 => self.next_transaction(),
            2 => self.time_out_transaction(),
            3 => self.change_coordinator(TRANSACTION_STATE_TOPIC, past),
            4 => self.change_coordinator(OFFSETS_TOPIC, past),
            5 if self.expires_with_age() && past.api != ApiKey::Produce => {
                self.end_transaction();
                self.age();
                self.replace_transactor();
            }
            _ => self.change_partition(past),
        }
    }

    fn change_group(&mut self, past: &Past) {
        let cast = self.cast;
        let member = match (&past.actor, past.subject) {
            (Some(actor), Subject::Transform) => {
                node(INSTANCES.iter().find(|it| node(it.1) == *actor).expect("the actor is an instance").0)
            }
            (Some(actor), _) if past.sender == Sender::Member => actor.clone(),
            _ => node(&self.choose(&cast.share_members)),
        };
        match (self.choose(&[0, 0, 1, 2, 2, 3, 3, 4]), past.subject) {
            (0, _) | (1, Subject::Transform) => self.evict(&member),
            (1, _) => self.restart_client(&member),
            (2, Subject::Group) => {
                let names = cast.shape.members.iter().map(|(name, _)| name);
                let others: Vec<&String> = names.filter(|name| node(name) != member).collect();
                let other = if others.is_empty() { &cast.shape.members[0].0 } else { self.choose(&others) };
                self.leave_and_join(other);
            }
            (2, Subject::Transform) => {
                let (consumer, _) = self.choose(&INSTANCES);
                self.evict(&node(consumer));
            }
            (2, _) => self.replace_leader(self.focus, past),
            (3, Subject::Share) => self.change_coordinator(SHARE_STATE_TOPIC, past),
            (4, Subject::Group) => self.replace_static_member(),
            (4, Subject::Share) if self.one_in(2) => self.change_partition(past),
            _ => self.change_coordinator(OFFSETS_TOPIC, past),
        }
    }

    fn change_coordinator(&mut self, topic: &str, past: &Past) {
        let partition = self.partition_of(topic);
        self.replace_leader(partition, past);
    }

    /// Changes the leader of a partition, often while it has writes that it cannot commit. Some of those have timed
    /// out by then.
    fn replace_leader(&mut self, of: TopicPartition, past: &Past) {
        if self.one_in(2) {
            return self.change_leader(of);
        }
        let releases = self.stall_replication(of);
        self.work(past.subject);
        self.wait_one_of(&[20, 100, 100, 1_000, 6_000]);
        self.change_leader(of);
        self.wait_one_of(&[100, 600]);
        self.add_all(releases);
    }

    /// Lets a transactional producer that was replaced go on with its work.
    fn act_on_old_state(&mut self, past: &Past) {
        let is_replaced = self.transactor.is_some_and(|(name, _)| name != RIVALS[0]);
        if past.subject != Subject::Transaction || !is_replaced {
            return;
        }
        if self.one_in(2) {
            self.add(Step::Begin(by(RIVALS[0])));
            self.write_as(RIVALS[0], self.focus);
        }
        self.end_transaction_of(RIVALS[0]);
    }
}
