//! A test harness for one client, in which the test supplies the cluster's responses.
//!
//! Connections succeed at once, unless the broker is down. Requests stay pending until the test responds to them.

use crate::command::{Delivery, NodeCommand};
use crate::disk::{Disk, DiskError, Extent, FileId};
use crate::endpoint::Endpoint;
use crate::era::Era;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, CallId, LeaderEpoch, NodeId, Topic, TopicPartition};
use crate::messages::metadata::{MetadataResponse, PartitionMetadata, TopicMetadata};
use crate::messages::{ApiKey, Message, Request, Response};
use crate::node::{Channel, ChannelEvent, Disconnected, Effect, Entropy, Env, Input, Node, Purpose};
use crate::note::{ClientNote, Note};
use crate::time::{Time, Timestamp};
use bytes::Bytes;
use std::collections::{BTreeSet, VecDeque};

/// A disk that panics on every access, because clients have no disk.
struct NoDisk;

macro_rules! no_disk {
    ($(fn $name:ident(&$($mutable:ident)? $(, $type:ty)*) -> $answer:ty;)*) => {
        $(#[allow(unused_mut, reason = "the macro generates both `&self` and `&mut self` methods")]
        fn $name(&$($mutable)? self $(, _: $type)*) -> $answer {
            unreachable!("a client has no disk")
        })*
    };
}

impl Disk for NoDisk {
    no_disk! {
        fn create_directory(&mut, &str) -> Result<(), DiskError>;
        fn list(&mut, &str) -> Result<Vec<String>, DiskError>;
        fn remove_directory(&mut, &str) -> Result<(), DiskError>;
        fn exists(&, &str) -> bool;
        fn open(&mut, &str, bool) -> Result<FileId, DiskError>;
        fn length(&, FileId) -> u64;
        fn append(&mut, FileId, Extent) -> Result<(), DiskError>;
        fn write_at(&mut, FileId, u64, &[u8]) -> Result<(), DiskError>;
        fn read(&mut, FileId, u64, usize) -> Result<Bytes, DiskError>;
        fn extent(&mut, FileId, u64) -> Result<Option<Extent>, DiskError>;
        fn truncate(&mut, FileId, u64) -> Result<(), DiskError>;
        fn flush(&mut, FileId) -> Result<(), DiskError>;
        fn rename(&mut, &str, &str) -> Result<(), DiskError>;
        fn delete(&mut, &str) -> Result<(), DiskError>;
        fn flush_directory(&mut, &str) -> Result<(), DiskError>;
    }
}

/// A source of random numbers that always returns zero.
struct ZeroEntropy;

impl Entropy for ZeroEntropy {
    fn draw(&mut self, _: Purpose) -> u64 {
        0
    }
}

/// A request that is waiting for its response.
#[derive(Clone, Debug)]
pub struct Sent {
    /// The node that the request was sent to.
    pub to: NodeId,
    /// The id of the request.
    pub call: CallId,
    /// The API version that the client chose.
    pub version: i16,
    /// The request body.
    pub request: Request,
}

/// A test harness that runs one client. It collects the client's requests, results for the application, and diagnostic
/// events.
pub struct Bench<N> {
    /// The client under test.
    pub node: N,
    /// The current simulated time.
    pub now: Time,
    /// The Kafka release that the mock brokers run.
    pub peer: Era,
    /// The `transaction.version` feature level that the brokers report.
    pub transaction_version: i16,
    /// The brokers to which connection attempts fail.
    pub down: BTreeSet<NodeId>,
    /// The requests that are waiting for a response, in the order in which they were sent.
    pub sent: VecDeque<Sent>,
    /// The records and results that the client has passed to its application and that the test has not examined yet.
    pub delivered: VecDeque<Delivery>,
    /// The diagnostic events that the client has emitted.
    pub notes: Vec<ClientNote>,
    /// The nodes that the client has tried to connect to, in order.
    pub connects: Vec<NodeId>,
    /// Connections closed by the client, in order.
    pub disconnects: Vec<NodeId>,
}

/// Returns the id of test broker `number`, and its listener.
pub fn broker(number: i32) -> (BrokerId, Endpoint) {
    (BrokerId(number), NodeId(number as u16).into())
}

/// Builds a Metadata response with these brokers, and a leader and leader epoch for each partition of `orders`.
pub fn metadata(brokers: &[i32], leaders: &[(Option<i32>, i32)]) -> MetadataResponse {
    let partition = |(number, (leader, epoch)): (usize, &(Option<i32>, i32))| PartitionMetadata {
        partition: number as i32,
        error: leader.is_none().then_some(ErrorCode::LEADER_NOT_AVAILABLE),
        leader: leader.map(BrokerId),
        leader_epoch: Some(LeaderEpoch(*epoch)),
        replicas: Vec::new(),
        isr: Vec::new(),
    };
    let partitions = Ok(leaders.iter().enumerate().map(partition).collect());
    MetadataResponse {
        details: None,
        racks: Vec::new(),
        brokers: brokers.iter().map(|number| broker(*number)).collect(),
        controller: None,
        topics: vec![TopicMetadata { topic: Topic::new("orders"), topic_id: None, partitions }],
    }
}

/// Returns a partition of the test topic `orders`.
pub fn orders(partition: i32) -> TopicPartition {
    TopicPartition::new("orders", partition)
}

impl<N: Node> Bench<N> {
    /// Starts the client under test. The mock brokers run the Kafka release `peer`.
    pub fn new(node: N, peer: Era) -> Bench<N> {
        let mut bench = Bench {
            node,
            now: Time(1_000_000),
            peer,
            transaction_version: 0,
            down: BTreeSet::new(),
            sent: VecDeque::new(),
            delivered: VecDeque::new(),
            notes: Vec::new(),
            connects: Vec::new(),
            disconnects: Vec::new(),
        };
        bench.input(Input::Start);
        bench
    }

    /// Passes an input to the client under test, and then the mock network's immediate reactions. For example, if the
    /// client opens a connection, it is told at once that the connection is established.
    pub fn input(&mut self, input: Input) {
        let mut inputs = VecDeque::from([input]);
        while let Some(input) = inputs.pop_front() {
            for effect in self.step(input) {
                self.carry_out(effect, &mut inputs);
            }
        }
    }

    fn step(&mut self, input: Input) -> Vec<Effect> {
        let (mut effects, mut marks) = (Vec::new(), Vec::new());
        self.node.step(
            input,
            &mut Env {
                now: self.now,
                wall: Timestamp((self.now.0 / 1000) as i64),
                disk: &mut NoDisk,
                entropy: &mut ZeroEntropy,
                hosts: &mut crate::endpoint::FixedHosts,
                effects: &mut effects,
                marks: &mut marks,
                notes_wanted: true,
            },
        );
        assert!(marks.is_empty(), "a client must not mark a replica as changed");
        if let Some(deadline) = self.node.deadline() {
            assert!(
                deadline > self.now,
                "the client's deadline must be after the current time {:?}: {deadline:?}",
                self.now
            );
        }
        effects
    }

    fn carry_out(&mut self, effect: Effect, inputs: &mut VecDeque<Input>) {
        match effect {
            Effect::Connect { to, channel, .. } => {
                self.connects.push(to);
                let event = if self.down.contains(&to) {
                    ChannelEvent::Failed
                } else {
                    ChannelEvent::Connected {
                        answered_by: to,
                        peer: self.peer.clone(),
                        transaction_version: self.transaction_version,
                    }
                };
                inputs.push_back(Input::Channel { to, channel, event });
            }
            Effect::Disconnect { to, .. } => {
                self.disconnects.push(to);
                inputs.extend(self.lose(to));
            }
            Effect::Send { to, call, version, expects_answer, request, .. } => {
                if expects_answer {
                    self.sent.push_back(Sent { to, call, version, request });
                }
            }
            Effect::Deliver(delivery) => self.delivered.push_back(delivery),
            Effect::Note(note) => match *note {
                Note::Client(note) => self.notes.push(note),
                Note::Ruled(_) => {}
                other => panic!("a client recorded a note that is not a client note: {other:?}"),
            },
            other => panic!("a client produced an unexpected effect: {other:?}"),
        }
    }

    /// Simulates a lost connection: drops the pending requests to a node, and returns a `Disconnected` error for each
    /// of them, to be passed to the client.
    fn lose(&mut self, node: NodeId) -> Vec<Input> {
        let (lost, kept) = self.sent.drain(..).partition(|sent| sent.to == node);
        self.sent = kept;
        let lost: VecDeque<Sent> = lost;
        lost.iter().map(|sent| Input::Answer { call: sent.call, answer: Err(Disconnected) }).collect()
    }

    /// Breaks the client's connection to a broker.
    pub fn break_connection(&mut self, node: NodeId) {
        for input in self.lose(node) {
            self.input(input);
        }
        self.input(Input::Channel { to: node, channel: Channel::Data, event: ChannelEvent::Disconnected });
    }

    /// Passes an application command to the client.
    pub fn command(&mut self, command: NodeCommand) {
        self.input(command.into());
    }

    /// Removes and returns the oldest request of type `api` that the test has not responded to yet.
    pub fn take(&mut self, api: ApiKey) -> Sent {
        let index = self.sent.iter().position(|sent| sent.request.api() == api);
        let index = index.unwrap_or_else(|| panic!("no {} among {:?}", api.name(), self.sent));
        self.sent.remove(index).expect("found")
    }

    /// Returns the number of requests of type `api` that the test has not responded to yet.
    pub fn waiting(&self, api: ApiKey) -> usize {
        self.sent.iter().filter(|sent| sent.request.api() == api).count()
    }

    /// Responds to a request.
    pub fn answer(&mut self, sent: &Sent, response: impl Into<Response>) {
        self.input(Input::Answer { call: sent.call, answer: Ok(response.into()) });
    }

    /// Responds to the oldest pending Metadata request.
    pub fn answer_metadata(&mut self, brokers: &[i32], leaders: &[(Option<i32>, i32)]) {
        let sent = self.take(ApiKey::Metadata);
        self.answer(&sent, metadata(brokers, leaders).for_version(sent.version));
    }

    /// Advances time by `millis`, and wakes the client at each of its deadlines.
    pub fn advance(&mut self, millis: u64) {
        let until = Time(self.now.0 + millis * 1000);
        while let Some(deadline) = self.node.deadline().filter(|deadline| *deadline <= until) {
            self.now = deadline;
            self.input(Input::Wake);
        }
        self.now = until;
    }
}
