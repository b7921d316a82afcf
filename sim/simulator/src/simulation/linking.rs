//! Passes to the [`Links`] what the nodes and the world do. Nothing here runs unless the story is recorded.

use super::World;
use super::faults::Code;
use crate::base::facts::{EventId, LifeEvent, MessageRuleId};
use crate::base::nodes::{Process, Status};
use crate::engine::net::reach::Obstacle;
use crate::engine::net::rules::Verdict;
use crate::engine::packet::Direction;
use crate::history::links::{Denial, LinkedStep, Links, StepChange, Trigger, Trouble};
use crate::history::walk::{Concern, Walk};
use crate::story::fact::Fact;
use kafka::collections::SortedMap;
use kafka::command::NodeCommand;
use kafka::config::{ConfigKind, Definition};
use kafka::consumer::Consumer;
use kafka::consumer::member::Member;
use kafka::ids::{ConnectionId, NodeId};
use kafka::link::{self, Key, Link, Listed};
use kafka::messages::{Request, Response};
use kafka::node::{Env, Input, ReplyTo};
use kafka::note::{BrokerNote, Note};
use kafka::time::{Micros, Time};

/// About how long one piece of work takes a processor and a disk that are not slow.
const LAG_OF_CPU: Micros = Micros(100);
const LAG_OF_DISK: Micros = Micros::from_millis(1);

/// About how long a message waits on a link that loses packets, or that is too narrow.
const LAG_OF_BACKLOG: Micros = Micros::from_millis(1_000);

/// The links so far, and what is needed to find the cause of a trouble when a message meets it.
#[derive(Clone, Default)]
pub(super) struct Linking {
    pub links: Links,
    faults: Vec<(EventId, Code, NodeId)>,
    /// The fault that has added each rule for messages, and the number of messages that the rule has taken.
    rules: SortedMap<MessageRuleId, (EventId, u32)>,
    /// The command with which each running process was told to shut down.
    shutdowns: SortedMap<NodeId, EventId>,
    /// The last event of each consumer that a step has commanded.
    last_commands: SortedMap<NodeId, EventId>,
    /// Empty between two events. It is kept for its memory.
    listed: Listed,
}

impl Linking {
    /// Lets a process handle an input, and takes the links that it reports and the timers that it has afterwards.
    #[cold]
    pub fn step(
        &mut self,
        id: EventId,
        node: NodeId,
        process: &mut Process,
        input: Input,
        env: &mut Env<'_>,
    ) {
        self.on_input(id, node, &input, env.now);
        self.on_links(id, node, || process.step(input, env));
        if let Process::Consumer(consumer) = &*process {
            self.note_close(id, node, consumer, env.now);
        }
        process.deadlines(&mut self.listed);
        self.links.timers.on_step(id, node, env.now, &mut self.listed);
    }

    /// Takes the links that a node reports during a call.
    pub fn on_links(&mut self, id: EventId, node: NodeId, call: impl FnOnce()) {
        link::collect(call).into_iter().for_each(|link| self.links.state.on_link(id, node, link));
    }

    /// A member that commits first is closed some events after the step that has asked for that.
    fn note_close(&mut self, id: EventId, node: NodeId, consumer: &Consumer, now: Time) {
        if self.links.events.step_of(id).is_some() {
            self.last_commands.insert(node, id);
        }
        let Some(command) = self.last_commands.get(&node) else { return };
        let is_closed =
            consumer.member().is_some_and(Member::is_closed) && !consumer.has_ended_by_exception();
        self.links.troubles.set(Trouble::Closed(node), is_closed, if is_closed { *command } else { id }, now);
    }

    fn on_input(&mut self, id: EventId, node: NodeId, input: &Input, now: Time) {
        self.links.events.on_input(id, input);
        match input {
            Input::Start => {
                self.links.state.on_start(id, node);
                for ended in [Trouble::Down(node), Trouble::Closed(node)] {
                    self.links.troubles.set(ended, false, id, now);
                }
            }
            Input::Command(command) if matches!(**command, NodeCommand::ShutDown) => {
                self.shutdowns.entry(node).or_insert(id);
            }
            _ => {}
        }
    }

    pub fn on_fact(&mut self, id: EventId, node: NodeId, fact: &Fact<'_>, now: Time) {
        // A disk with a capacity becomes full without a fault.
        if let Fact::Note(Note::Broker(BrokerNote::DirectoryError { .. })) = fact
            && let Some(cause) = self.last_fault(Code::Volume, node).max(self.last_fault(Code::Disk, node))
        {
            self.links.troubles.set(Trouble::FailingDisk(node), true, cause, now);
        }
        let Links { events, records, state, troubles, .. } = &mut self.links;
        match fact {
            Fact::Note(Note::Broker(BrokerNote::ConnectionClosed { client, setting })) => {
                troubles.on_message(Trouble::ClosedConnection(*client, node, setting), None, now, now);
            }
            // What a broker's threads report between two events is no part of either.
            _ if events.get(id).node != node => {}
            Fact::Note(note) => {
                note.links().into_iter().for_each(|link| state.on_link(id, node, link));
                if let Some(decided) = note.decided() {
                    state.on_rule(id, decided);
                }
                if let Note::Broker(BrokerNote::Denied { user, operation, resource_type, name, .. }) = note {
                    let (user, name) = (user.clone(), name.clone());
                    state.on_denial(id, Denial { user, operation, resource_type: *resource_type, name });
                }
                records.on_note(id, note);
            }
            Fact::Delivery(delivery) => records.on_delivery(id, delivery),
            Fact::Life(LifeEvent::LostPower, _) => troubles.on_blow(Trouble::LostPower(node), id, now),
            Fact::Life(LifeEvent::DiskDamaged, _) => troubles.on_blow(Trouble::DamagedDisk(node), id, now),
            _ => {}
        }
    }

    /// Notes the end of a process. If it was shutting down, the command for that is the cause, however it has ended.
    #[cold]
    pub fn on_end(&mut self, id: EventId, node: NodeId, now: Time) {
        let is_of_step = self.links.events.step_of(id).is_some();
        let shutdown = self.shutdowns.remove(&node).filter(|_| !is_of_step);
        self.links.troubles.set(Trouble::Paused(node), false, id, now);
        self.links.troubles.set(Trouble::Down(node), true, shutdown.unwrap_or(id), now);
        self.links.timers.on_step(id, node, now, &mut self.listed);
    }

    pub fn on_fault(&mut self, id: EventId, code: Code, node: NodeId) {
        self.faults.push((id, code, node));
    }

    pub fn on_rule_added(&mut self, id: EventId, rule: MessageRuleId) {
        self.rules.insert(rule, (id, 0));
    }

    pub fn on_rule_removed(&mut self, id: EventId, rule: MessageRuleId, now: Time) {
        if let Some((added, _)) = self.rules.remove(&rule) {
            self.links.troubles.repair_all_of(added, id, now);
        }
    }

    pub fn step_of_rule(&self, rule: MessageRuleId) -> Option<LinkedStep> {
        self.links.events.step_of(self.rules.get(&rule)?.0).cloned()
    }

    /// Notes that a fault gives the request of an event an error.
    pub fn on_injected(&mut self, id: EventId, rule: MessageRuleId) {
        if let Some((added, _)) = self.rules.get(&rule) {
            self.links.events.on_injected(id, *added);
        }
    }

    /// Notes the new latency of a link, and whether a step has limited its bandwidth.
    pub fn on_link_shaped(
        &mut self,
        id: EventId,
        (from, to): (NodeId, NodeId),
        (latency, is_narrow): (Micros, bool),
        now: Time,
    ) {
        let lag = if is_narrow { latency.max(LAG_OF_BACKLOG) } else { latency };
        self.links.troubles.set_lag(Trouble::ShapedLink(from, to), Some(lag), id, now);
    }

    fn last_fault(&self, wanted: Code, of: NodeId) -> Option<EventId> {
        let mut faults = self.faults.iter().rev();
        faults.find(|(_, code, node)| (*code, *node) == (wanted, of)).map(|(id, ..)| *id)
    }

    fn cause_of(&self, obstacle: Obstacle, from: NodeId, to: NodeId) -> Option<EventId> {
        match obstacle {
            Obstacle::Cut => unreachable!("a cut is a trouble of its own"),
            Obstacle::ListenerBlocked => self.last_fault(Code::CutListener, from),
            Obstacle::StaleCache { .. } | Obstacle::Vacant | Obstacle::OtherNode(_) => {
                self.last_fault(Code::Move, to)
            }
            Obstacle::WrongHost => self.last_fault(Code::Advertise, to),
            Obstacle::DnsOutage => self.last_fault(Code::DnsOutage, NodeId::ZOOKEEPER),
            Obstacle::NotReady => self.last_fault(Code::DelayReadiness, to),
        }
    }
}

impl World {
    /// Makes this run record why each event happens from now on. That does not change the run.
    pub fn record_links(&mut self) {
        if self.linking.is_some() {
            return;
        }
        let mut linking = Box::<Linking>::default();
        if self.events() > 0 {
            linking.links.events.skip(self.events(), self.nodes.now);
            self.nodes.ids().for_each(|node| linking.links.state.on_start(EventId(0), node));
        }
        self.linking = Some(linking);
    }

    /// Makes this run record no links, even if it records its story. That does not change the run.
    pub(crate) fn omit_links(&mut self) {
        self.linking = None;
    }

    /// Takes the links of a run with the same events.
    pub(crate) fn take_links(&mut self, same: World) {
        assert!(self.hash() == same.hash(), "a run must repeat");
        self.linking = same.linking;
    }

    /// Returns the links as a symptom sees them, if the run records them.
    pub fn walk<'a>(&'a self, concern: &'a Concern) -> Option<Walk<'a>> {
        Some(Walk { links: &self.linking.as_ref()?.links, nodes: &self.nodes, concern })
    }

    /// Adds the heading of the current step to the story.
    pub(crate) fn add_heading(&mut self, text: &str) {
        self.recorder.step(self.nodes.now, text);
        if let Some(linking) = self.linking.as_mut().filter(|_| self.recorder.is_on()) {
            linking.links.events.on_heading(self.nodes.now, self.recorder.entries().len() - 1);
        }
    }

    /// Makes the commands and faults from now on those of a step, or of none. Returns the former step.
    pub(crate) fn replace_linked_step(
        &mut self,
        step: impl FnOnce() -> Option<LinkedStep>,
    ) -> Option<LinkedStep> {
        self.linking.as_mut()?.links.events.replace_step(step())
    }

    /// Changes a process between two events, and links what that changes to the current step.
    pub(super) fn change_process(&mut self, node: NodeId, change: impl FnOnce(&mut Process)) {
        if self.linking.is_none() {
            return change(self.process_mut(node));
        }
        let reported = link::collect(|| change(self.process_mut(node)));
        let keys = reported
            .into_iter()
            .filter_map(|link| if let Link::Changed(key) = link { Some(key) } else { None });
        self.link_to_step(node, keys);
    }

    /// Links the settings with which the current step restarts a node to that step.
    pub(crate) fn link_settings<'a>(&mut self, node: NodeId, names: impl Iterator<Item = &'a str>) {
        let kinds = [ConfigKind::Broker, ConfigKind::Producer, ConfigKind::Consumer];
        let known = names.filter_map(|name| kinds.into_iter().find_map(|kind| Definition::find(kind, name)));
        self.link_to_step(node, known.map(|setting| Key::Setting(setting.name)));
    }

    /// Links the time that a consumer's application needs for a record to the current step.
    pub(crate) fn link_processing(&mut self, node: NodeId) {
        self.link_to_step(node, std::iter::once(Key::Setting("processing")));
    }

    fn link_to_step(&mut self, node: NodeId, keys: impl Iterator<Item = Key>) {
        let (after, at) = (EventId(self.events().saturating_sub(1)), self.now());
        let Some(Linking { links, .. }) = self.linking.as_deref_mut() else { return };
        let Some(step) = links.events.current_step().cloned() else { return };
        keys.for_each(|key| {
            links.state.on_step_change(StepChange { node, key, after, at, step: step.clone() })
        });
    }

    /// Looks at the node of a fault that is complete, and at its links.
    #[cold]
    pub(super) fn link_fault(&mut self, id: EventId) {
        let Some(linking) = &mut self.linking else { return };
        let event = linking.links.events.get(id);
        if event.trigger != Trigger::Fault {
            return;
        }
        let node = event.node;
        let mut set = |trouble, holds| linking.links.troubles.set(trouble, holds, id, event.at);
        let machine = &self.kernel.machines[usize::from(node.0)];
        set(Trouble::Paused(node), self.nodes.slot(node).status == Status::Paused);
        set(Trouble::FailingDisk(node), machine.disk.is_failing());
        let network = &self.kernel.network.links;
        for other in self.nodes.ids().filter(|other| *other != node) {
            for (from, to) in [(node, other), (other, node)] {
                set(Trouble::Cut(from, to), network.is_cut(from, to));
            }
        }
        let mut set = |trouble, lag| linking.links.troubles.set_lag(trouble, lag, id, event.at);
        let slowed = |lag: Micros, factor: u64| (factor > 1).then(|| Micros(lag.0.saturating_mul(factor)));
        set(Trouble::SlowCpu(node), slowed(LAG_OF_CPU, machine.slow.into()));
        set(Trouble::SlowDisk(node), slowed(LAG_OF_DISK, machine.disk.slowness()));
        for other in self.nodes.ids().filter(|other| *other != node) {
            for (from, to) in [(node, other), (other, node)] {
                set(Trouble::PacketLoss(from, to), (network.loss(from, to) > 0).then_some(LAG_OF_BACKLOG));
            }
        }
    }

    #[cold]
    pub(super) fn link_arrived_request(
        &mut self,
        arrival: (EventId, ReplyTo),
        from: NodeId,
        request: &Request,
    ) {
        let Some(linking) = &mut self.linking else { return };
        let is_client = self.nodes.slot(from).process.is_client() || self.nodes.is_external(from);
        linking.links.state.on_request(arrival, from, is_client, request);
    }

    #[cold]
    pub(super) fn link_sent_request(&mut self, id: EventId, (from, to): (NodeId, NodeId), request: &Request) {
        let Some(linking) = &mut self.linking else { return };
        let is_client = self.nodes.slot(from).process.is_client();
        linking.links.events.on_request(id, to, &if is_client { request.partitions() } else { Vec::new() });
    }

    #[cold]
    pub(super) fn link_response(
        &mut self,
        id: EventId,
        ends: (NodeId, NodeId),
        to: ReplyTo,
        response: &Response,
    ) {
        if let Some(linking) = &mut self.linking {
            linking.links.state.on_response(id, ends, to, response);
        }
    }

    /// Notes the troubles that a packet has met which was just sent on a connection.
    #[cold]
    pub(super) fn link_packet(&mut self, connection: ConnectionId, direction: Direction, verdict: Verdict) {
        let (network, now) = (&self.kernel.network, self.nodes.now);
        let Some(linking) = &mut self.linking else { return };
        let Some(connection) = network.connections.all().find(|it| it.id == connection) else { return };
        let (opener, wanted) = (connection.opener, connection.wanted);
        if let Some(obstacle) = network.obstacle_on(connection, now).filter(|it| *it != Obstacle::Cut) {
            let listener = network.addresses.listener_of(connection.channel);
            let (trouble, cause) = (
                Trouble::Unreached(opener, wanted, listener, obstacle),
                linking.cause_of(obstacle, opener, wanted),
            );
            linking.links.troubles.on_message(trouble, cause, now, now);
        }
        if network.idle.is_dropped(connection.id) {
            let cause = linking.last_fault(Code::DropIdle, opener);
            linking.links.troubles.on_message(Trouble::DroppedConnection(opener, wanted), cause, now, now);
        }
        let (from, to) = connection.ends(direction);
        if network.links.is_narrow(from, to) {
            linking.links.troubles.on_described(Trouble::ShapedLink(from, to), LAG_OF_BACKLOG);
        }
        let (trouble, until) = match verdict {
            Verdict::Send => return,
            Verdict::Hold(_) => (Trouble::HeldMessage(from, to), Time::NEVER),
            Verdict::Late(late) => (Trouble::DelayedMessage(from, to), now + late),
            Verdict::Lose => (Trouble::LostMessage(from, to), now),
        };
        // A message on a broken connection is also lost, but then no rule has taken it.
        let mut rules = linking.rules.iter_mut();
        if let Some((_, (added, taken))) =
            rules.find(|(rule, (_, taken))| network.rules.taken(**rule) > *taken)
        {
            *taken += 1;
            linking.links.troubles.on_message(trouble, Some(*added), now, until);
        }
    }
}
