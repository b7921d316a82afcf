//! The past returns: a client or a node acts on its state long after that was replaced.
//!
//! 1. A request of the actor is held, or its response is, or the actor is paused or cut off.
//! 2. The state changes up to three times, while the applications work.
//! 3. The fault ends, usually while work is open. Most episodes also have an obstacle by then.
//! 4. The work continues, often with a new leader or coordinator, which knows only what was stored.
//!
//! No message is invented or reordered on its connection. A held request is one that the actor has sent, and that TCP
//! delivers after the actor has given up on it.

use super::cast::{PAIR, RIVALS, WRITER};
use super::requests::{Request, Sender, Subject};
use super::script::Script;
use crate::language::grammar::step::{Messages, Step};
use crate::language::grammar::words::Role;
use crate::trials::profile::Profile;
use crate::trials::random_faults::fault::Fault;
use crate::trials::shape::{READER, broker_role, millis, node};
use crate::trials::steps::{by, is_led_by, requests_of, when};
use crate::trials::transforms::INSTANCES;
use kafka::command::StartAt;
use kafka::ids::TopicPartition;
use kafka::messages::ApiKey;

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

/// When the obstacle of an episode starts.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Onset {
    Never,
    BeforeRequest,
    BeforeChanges,
    BeforeReturn,
}

/// The late request of an episode, and the nodes that its changes affect. The sender is one of them.
pub(super) struct Past {
    pub subject: Subject,
    pub request: Request,
    /// The API of the request, in the sender's group protocol.
    pub api: ApiKey,
    /// The log of the coordinator, or else the partition of the episode.
    pub log: TopicPartition,
    /// The leader of `log` at the start of the episode.
    first_leader: i32,
    pub broker: i32,
    pub follower: i32,
    pub controller: Role,
    /// A member of the subject's group, or else the reader.
    pub member: String,
}

impl Past {
    /// Returns the sender. A step can name neither an operator, nor the broker that an operator has chosen.
    fn actor(&self) -> Option<Role> {
        match self.request.sender {
            Sender::Writer => Some(node(WRITER)),
            Sender::Transactor => Some(node(RIVALS[0])),
            Sender::Reader | Sender::Member => Some(node(&self.member)),
            Sender::Transformer => INSTANCES.iter().find(|it| it.0 == self.member).map(|it| node(it.1)),
            Sender::Leader | Sender::Follower | Sender::Coordinator(_) => Some(broker_role(self.broker)),
            Sender::Controller => Some(self.controller.clone()),
            Sender::Forwarder | Sender::Operator => None,
        }
    }
}

impl Script<'_> {
    /// Adds an episode in which the past returns.
    pub fn let_the_past_return(&mut self) {
        let past = self.choose_past();
        let onset = self.random.weighed(&[
            (Onset::Never, 4),
            (Onset::BeforeRequest, 1),
            (Onset::BeforeChanges, 3),
            (Onset::BeforeReturn, 1),
        ]);
        let mut end_of_obstacle = Vec::new();
        self.start_work(&past);
        if onset == Onset::BeforeRequest {
            end_of_obstacle = self.obstruct(&past);
        }
        let ending = self.detain(&past);
        if onset == Onset::BeforeChanges {
            end_of_obstacle = self.obstruct(&past);
        }
        for number in 0..self.random.weighed(&[(0, 1), (1, 3), (2, 3), (3, 1)]) {
            if number > 0 {
                self.work(past.subject);
            }
            let change = self.choose_change(&past, number == 0);
            self.apply(change, &past);
            self.wait_for_change(&past);
        }
        if onset == Onset::BeforeReturn {
            end_of_obstacle = self.obstruct(&past);
        }
        self.work(past.subject);
        if self.random.one_in(4) {
            self.end_transaction();
        }
        self.wait_one_of(&[1, 5, 30, 300, 300, 1_500]);
        if self.random.one_in(4) {
            self.return_to_new_leader(&past, &ending);
        }
        self.add_all(ending);
        self.act_on_old_state(&past);
        self.wait_one_of(&[10, 300, 1_500]);
        self.add_all(end_of_obstacle);
        if past.api == ApiKey::DeleteTopics {
            // The late request may have deleted the new topic too.
            self.recreate_topic();
        }
        self.continue_work(&past);
        self.finish();
    }

    /// Returns how often a subject is chosen. The one that the profile is about gets most episodes.
    fn weight(&self, subject: Subject) -> u32 {
        let cast = self.cast;
        let (is_possible, profile, weight) = match subject {
            Subject::Partition => return 12,
            Subject::Operation => return 4,
            Subject::Quorum => (cast.controllers().len() > 1, Profile::Quorum, 40),
            Subject::Transaction => (cast.has_transactions(), Profile::Transactions, 100),
            Subject::Offsets => (cast.has_transactions(), Profile::Transactions, 30),
            Subject::Transform => (cast.has_transform, Profile::Transactions, 60),
            Subject::Group => (!cast.shape.members.is_empty(), Profile::Groups, 200),
            Subject::Share => (!cast.share_members.is_empty(), Profile::Share, 200),
        };
        match is_possible {
            true if self.profile == profile => weight,
            true => 5,
            false => 0,
        }
    }

    fn choose_past(&mut self) -> Past {
        let cast = self.cast;
        let subject = self.random.weighed(&Subject::ALL.map(|subject| (subject, self.weight(subject))));
        let mut requests = subject.requests();
        requests.retain(|request| self.allows(request.cause));
        let request = self.random.of(&requests);
        let member = match subject {
            // Only the first member has a successor.
            Subject::Group if self.random.one_in(3) => cast.shape.members[0].0.clone(),
            Subject::Group => self.random.of(&cast.shape.members).0,
            Subject::Share => self.random.of(&cast.share_members),
            Subject::Transform => self.random.of(&INSTANCES).0.to_owned(),
            Subject::Offsets => PAIR[0].to_owned(),
            _ => READER.to_owned(),
        };
        let api = in_protocol(request.api, cast.shape.uses_consumer_protocol(&member));
        let log = subject.internal_topic(api).map_or(self.focus, |topic| self.partition_of(topic));
        let replicas = self.replicas(self.focus).clone();
        let follower = self.random.of(&replicas[usize::from(replicas.len() > 1)..]);
        let broker = match request.sender {
            Sender::Leader => replicas[0],
            Sender::Follower => follower,
            Sender::Coordinator(topic) => {
                let partition = self.partition_of(topic);
                self.replicas(partition)[0]
            }
            _ => self.random.of(&replicas),
        };
        let controller = self.random.of(&cast.controllers());
        let first_leader = self.replicas(log)[0];
        Past { subject, request, api, log, first_leader, broker, follower, controller, member }
    }

    fn start_work(&mut self, past: &Past) {
        // Earlier faults may have elected other leaders than the script assumes.
        self.elect_first_replica(self.focus);
        if past.log != self.focus {
            self.elect_first_replica(past.log);
        }
        if past.subject == Subject::Offsets {
            self.toggle_guest(PAIR[0]);
            self.wait(1_200);
        }
        self.work(past.subject);
        self.wait_one_of(&[50, 300, 600]);
    }

    /// Keeps the actor or its request from the present. Returns the steps that end this.
    fn detain(&mut self, past: &Past) -> Vec<Step> {
        let delay = self.random.weighed(&[
            (Delay::Request, 10),
            (Delay::Response, 4),
            (Delay::LostResponse, 2),
            (Delay::Pause, 2),
            (Delay::Cut, 2),
        ]);
        match (delay, past.actor()) {
            (Delay::Pause | Delay::Cut, Some(actor)) => {
                self.apply(past.request.cause, past);
                self.wait_one_of(&[1, 2, 4, 8, 15, 40]);
                if delay == Delay::Pause { self.pause(&actor) } else { self.cut_off(past, &actor) }
            }
            (Delay::Pause | Delay::Cut, None) => self.detain_message(past, Delay::Request),
            _ => self.detain_message(past, delay),
        }
    }

    fn detain_message(&mut self, past: &Past, delay: Delay) -> Vec<Step> {
        let to = match (past.api, past.request.sender) {
            (_, Sender::Forwarder) => Some(Role::Controller),
            (ApiKey::Fetch, Sender::Follower | Sender::Reader) => Some(Role::Leader(self.focus)),
            (ApiKey::WriteTxnMarkers, _) if past.subject == Subject::Offsets => Some(Role::Leader(past.log)),
            _ => None,
        };
        // Without a count, the retries are late too, so that none of them takes effect before the changes.
        let count = self.random.of(&[Some(1), Some(1), Some(1), Some(2), None]);
        let messages =
            Messages { to, response: delay != Delay::Request, count, ..requests_of(past.api, past.actor()) };
        let release =
            self.intercept(messages, if delay == Delay::LostResponse { Fault::lose } else { Fault::hold });
        self.apply(past.request.cause, past);
        self.wait_for_change(past);
        // A response is lost with its connection, and a request that has been sent is not.
        if delay == Delay::Request && !self.random.one_in(3) {
            if let Some(actor) = past.actor() {
                self.reset_connections(&actor);
            } else if past.request.sender == Sender::Forwarder {
                for controller in self.cast.controllers() {
                    self.reset_connections(&controller);
                }
            }
            self.wait(200);
        }
        release
    }

    fn pause(&mut self, actor: &Role) -> Vec<Step> {
        let mut nodes = vec![actor.clone()];
        // The consumer and the producer of an instance are one process.
        nodes.extend(INSTANCES.iter().filter(|it| node(it.1) == *actor).map(|it| node(it.0)));
        self.start(Fault::all(nodes.iter().map(Fault::pause)))
    }

    fn cut_off(&mut self, past: &Past, actor: &Role) -> Vec<Step> {
        let is_server = matches!(
            past.request.sender,
            Sender::Leader | Sender::Follower | Sender::Coordinator(_) | Sender::Controller
        );
        let mut others = if is_server { self.cast.controllers() } else { self.cast.shape.broker_roles() };
        if is_server && self.random.one_in(3) {
            others.extend(self.cast.shape.broker_roles());
        }
        others.retain(|other| other != actor);
        if others.is_empty() {
            return self.pause(actor);
        }
        self.start(Fault::cut(vec![actor.clone()], others, false))
    }

    /// Ends the fault at the moment at which the first leader is elected again. A coordinator then still loads its log,
    /// and a leader has not yet heard from its followers.
    fn return_to_new_leader(&mut self, past: &Past, ending: &[Step]) {
        const ELECTION: u64 = 500;
        if self.replicas(past.log)[0] == past.first_leader {
            self.elect_next_replica(past.log);
            self.wait(ELECTION);
        }
        let is_elected = is_led_by(past.log, &broker_role(past.first_leader));
        self.add(when(is_elected, millis(ELECTION), ending.to_vec()));
        self.elect(past.log, past.first_leader);
        self.wait(ELECTION);
    }

    /// Lets the applications use the state that the late request may have damaged.
    fn continue_work(&mut self, past: &Past) {
        self.work(past.subject);
        self.wait_one_of(&[10, 300]);
        if self.random.one_in(2) {
            let log = self.random.of(&[past.log, self.focus]);
            self.elect_next_replica(log);
            self.wait(300);
            self.work(past.subject);
        }
        self.end_transaction();
        if self.random.one_in(4) {
            self.add(self.read_from(StartAt::Earliest));
        }
    }

    /// Ends the changes that last.
    fn finish(&mut self) {
        self.wait(300);
        self.dismiss_guests();
        if std::mem::take(&mut self.has_successor) {
            self.wait_one_of(&[300, 2_500]);
            self.restore_static_member();
        }
        let repairs = std::mem::take(&mut self.repairs);
        self.add_all(repairs);
        self.wait(200);
        self.for_each_server(Step::restart);
    }

    pub(super) fn work(&mut self, subject: Subject) {
        match subject {
            Subject::Partition | Subject::Operation | Subject::Quorum => self.write(),
            Subject::Transaction => self.next_transaction(),
            Subject::Offsets => {
                self.next_transaction();
                self.send_offsets();
            }
            Subject::Group | Subject::Share => self.write_everywhere(),
            Subject::Transform => self.write_input(),
        }
    }

    /// Waits about as long as the clients need to notice a change, or sometimes until a session or a write times out.
    fn wait_for_change(&mut self, past: &Past) {
        let is_for_controller =
            matches!(past.request.sender, Sender::Leader | Sender::Follower) && past.api != ApiKey::Fetch;
        match past.subject {
            // A broker needs a heartbeat or a registration first.
            Subject::Partition if is_for_controller => self.wait_one_of(&[300, 1_600, 1_600, 2_500]),
            Subject::Partition | Subject::Operation | Subject::Transaction => {
                self.wait_one_of(&[30, 300, 700, 2_500])
            }
            Subject::Offsets => self.wait_one_of(&[300, 1_200, 2_200]),
            Subject::Quorum | Subject::Share | Subject::Transform | Subject::Group => {
                self.wait_one_of(&[100, 700, 1_200, 1_200, 2_500, 2_500, 6_500])
            }
        }
    }

    /// Lets a transactional producer that was replaced go on with its work.
    fn act_on_old_state(&mut self, past: &Past) {
        let is_replaced = self.transactor.is_some_and(|(name, _)| name != RIVALS[0]);
        if past.subject != Subject::Transaction || !is_replaced {
            return;
        }
        if self.random.one_in(2) {
            self.add(Step::Begin(by(RIVALS[0])));
            self.write_as(RIVALS[0], self.focus);
        }
        self.end_transaction_of(RIVALS[0]);
    }
}

/// Returns the API with which a member of either group protocol does what `api` does.
fn in_protocol(api: ApiKey, uses_consumer_protocol: bool) -> ApiKey {
    use ApiKey::*;
    match api {
        JoinGroup | SyncGroup | Heartbeat | LeaveGroup if uses_consumer_protocol => ConsumerGroupHeartbeat,
        ConsumerGroupHeartbeat if !uses_consumer_protocol => SyncGroup,
        other => other,
    }
}
