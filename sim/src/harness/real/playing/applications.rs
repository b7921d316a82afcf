//! The steps of producers and consumers, as commands for their drivers.

use super::player::{Application, Player, Stop};
use super::traffic::Source;
use crate::harness::real::layout::{NodeKind, all_steps};
use kafka::command::StartAt;
use kafka::ids::{NodeId, TopicPartition};
use kafka::time::Micros;
use serde_json::{Map, Value, json};
use simulator::language::grammar::cluster::ClientSpec;
use simulator::language::grammar::condition::CallWord;
use simulator::language::grammar::groups::CommitsWord;
use simulator::language::grammar::step::share::RESTART_DELAY;
use simulator::language::grammar::step::{
    self, Produce, SIZE, SendOffsets, ShareSubscribe, StartWord, Step, Workload,
};
use simulator::language::grammar::words::{Many, Partition, Role, Span};
use simulator::language::syntax::source::Path;
use simulator::runner::record_styles::Style;
use std::collections::VecDeque;
use std::io;

fn nanos(span: Span) -> u64 {
    span.0.0 * 1000
}

impl Player<'_> {
    pub(super) fn application(&mut self, node: NodeId) -> &mut Application {
        self.applications.entry(node).or_default()
    }

    pub(super) fn client(&self, name: &str) -> Result<NodeId, Stop> {
        self.running(&Role::Node(name.to_owned()))
    }

    fn clients(&self, names: &Many<String>) -> Result<Vec<NodeId>, Stop> {
        names.0.iter().map(|name| self.client(name)).collect()
    }

    fn tell(&mut self, names: &Many<String>, command: &Value) -> Result<(), Stop> {
        for node in self.clients(names)? {
            self.cluster.command(node, command);
        }
        Ok(())
    }

    /// Gives the consumers what their entries in `clients` say.
    pub(super) fn begin_applications(&mut self) -> Result<(), Stop> {
        for application in &self.ready.scenario().cluster.application.0 {
            self.set_behaviour(application)?;
        }
        for client in &self.ready.names.clients {
            let node = self.client(&client.name)?;
            if self.cluster.layout.kind(node) != NodeKind::Consumer {
                continue;
            }
            self.set_processing(node, client.spec.processing, client.spec.commits);
            if let Some(threads @ 1..) = client.spec.threads {
                self.add_behaviour(
                    node,
                    json!({ "do": "use_workers", "threads": threads, "pauses": client.spec.pauses }),
                );
            }
            self.read_as_declared(node, &client.spec);
        }
        Ok(())
    }

    fn read_as_declared(&mut self, consumer: NodeId, spec: &ClientSpec) {
        if let Some(topics) = &spec.subscribe {
            self.subscribe(consumer, json!({ "do": "subscribe", "topics": topics.0 }));
        }
        if let Some(partitions) = &spec.assign {
            self.assign(consumer, partitions, spec.from);
        }
    }

    /// Starts a process. A consumer reads what it has read before, or else what its entry in `clients` says.
    pub(super) fn start_again(&mut self, node: NodeId) -> io::Result<()> {
        self.cluster.start(node)?;
        if let Some(own) = self.applications.get_mut(&node) {
            own.subscription = own.subscription.take().or(own.closed_subscription.take());
            let reading = own.subscription.as_ref().or(own.assignment.as_ref());
            for command in own.processing.iter().chain(&own.behaviours).chain(reading) {
                self.cluster.command(node, command);
            }
            if reading.is_none()
                && self.cluster.layout.kind(node) == NodeKind::Consumer
                && let Some(client) = self.ready.names.client(self.cluster.layout.name(node))
            {
                self.read_as_declared(node, &client.spec);
            }
        }
        self.start_transforms_of(node)
    }

    /// Starts the consumers again whose process has ended by itself.
    pub(super) fn restart_dead_consumers(&mut self) -> io::Result<()> {
        while let Some(&(node, died)) = self.cluster.clients.deaths.front()
            && died + RESTART_DELAY <= self.cluster.now()
        {
            self.cluster.clients.deaths.pop_front();
            if !self.cluster.is_running(node) {
                self.start_again(node)?;
            }
        }
        Ok(())
    }

    pub(super) fn use_client(&mut self, step: &Step, path: &Path) -> Result<(), Stop> {
        let doer = || self.client(self.ready.names.doers.of(&path.key(step.verb())));
        match step {
            Step::Produce(produce) => self.produce(doer()?, produce),
            Step::Workload(workload) => self.begin_workload(doer()?, workload),
            Step::StopWorkload(by) => {
                let layout = self.cluster.layout;
                self.sources.retain(|source| {
                    !source.is_stoppable || by.0.iter().all(|name| name != layout.name(source.producer))
                });
            }
            Step::Records(records) => {
                let layout = self.cluster.layout;
                for node in layout.select(|kind| kind == NodeKind::Producer) {
                    let name = layout.name(node);
                    if records.applies_to(name) {
                        self.generator.styles.set(self.simulation.client_nodes[name], Style::of(records));
                    }
                }
            }
            Step::Init(by) => self.call_all(by, CallWord::Init)?,
            Step::Begin(by) => self.call_all(by, CallWord::Begin)?,
            Step::Commit(by) => self.call_all(by, CallWord::Commit)?,
            Step::Abort(by) => self.call_all(by, CallWord::Abort)?,
            Step::SendOffsets(sent) => self.send_offsets(sent)?,
            Step::Consume(consume) => self.assign(doer()?, &consume.from, consume.start),
            Step::Subscribe(subscribe) => {
                let topics = subscribe.to.as_ref().map(|topics| &topics.0);
                for node in self.clients(&subscribe.by)? {
                    self.subscribe(
                        node,
                        json!({ "do": "subscribe", "topics": topics, "pattern": subscribe.pattern }),
                    );
                }
            }
            Step::ShareSubscribe(share) => {
                for node in self.clients(&share.by)? {
                    self.subscribe(node, share_command(share));
                }
            }
            Step::Process(process) => {
                for node in self.clients(&process.by)? {
                    self.set_processing(node, process.each, process.commits);
                }
            }
            Step::Application(application) => self.set_behaviour(application)?,
            Step::Transform(transform) => self.begin_transform(transform)?,
            Step::StopPolling(by) => self.tell(by, &json!({ "do": "poll", "polls": false }))?,
            Step::PollAgain(by) => {
                for node in self.clients(by)? {
                    // An application that has closed its consumer after an exception needs a new one.
                    if self.cluster.clients.ended.remove(&node)
                        && let Some(subscription) = self.application(node).subscription.clone()
                    {
                        self.subscribe(node, subscription);
                    }
                }
                self.tell(by, &json!({ "do": "poll", "polls": true }))?;
            }
            Step::PauseReading(which) => {
                self.tell(&which.by, &json!({ "do": "pause", "partitions": which.of.0 }))?
            }
            Step::ResumeReading(which) => {
                self.tell(&which.by, &json!({ "do": "resume", "partitions": which.of.0 }))?
            }
            Step::Seek(seek) => {
                let start = self.position(self.client(&seek.by)?, seek.to.0);
                let command = json!({ "do": "seek", "partitions": [seek.of], "start": start });
                self.cluster.command(self.client(&seek.by)?, &command);
            }
            Step::Close(by) | Step::Unsubscribe(by) => {
                for node in self.clients(by)? {
                    let own = self.application(node);
                    own.closed_subscription =
                        own.subscription.take().filter(|_| matches!(step, Step::Close(_)));
                    own.assignment = None;
                    self.cluster.command(node, &json!({ "do": step.verb() }));
                }
            }
            _ => unreachable!("`{}` was refused before the run", step.verb()),
        }
        Ok(())
    }

    /// Returns a source that sends one generated record at once.
    pub(super) fn source(&self, producer: NodeId, destinations: VecDeque<TopicPartition>) -> Source {
        Source {
            producer,
            style: self.generator.styles.of(self.simulation.client_nodes[self.cluster.layout.name(producer)]),
            destinations,
            key: None,
            names: VecDeque::new(),
            size: SIZE,
            records_per_turn: 1,
            turns_left: 1,
            next: self.cluster.now(),
            every: Micros::ZERO,
            is_stoppable: false,
        }
    }

    fn produce(&mut self, producer: NodeId, produce: &Produce) {
        let names = VecDeque::from_iter(produce.named().cloned());
        let (count, size) = produce.nameless().unwrap_or((names.len() as u64, 0));
        let source =
            Source { key: produce.key.clone(), names, size, ..self.source(producer, [produce.to.0].into()) };
        // As in Trial, records at intervals begin when time passes, and so after those of the next steps.
        match produce.every {
            Some(every) => self.sources.push(Source { turns_left: count, every: every.0, ..source }),
            None => {
                Source { records_per_turn: count, ..source }.take_turn(&mut self.cluster, &mut self.generator)
            }
        }
    }

    fn begin_workload(&mut self, producer: NodeId, workload: &Workload) {
        let source = Source {
            size: workload.size.unwrap_or(SIZE),
            records_per_turn: workload.records.unwrap_or(1).into(),
            turns_left: workload.sends().0,
            every: workload.every.0,
            is_stoppable: workload.count.is_none(),
            ..self.source(producer, workload.to.0.iter().map(|to| to.0).collect())
        };
        self.sources.push(source);
    }

    fn call_all(&mut self, producers: &Many<String>, call: CallWord) -> Result<(), Stop> {
        for node in self.clients(producers)? {
            self.begin_call(node, call, json!({}));
        }
        Ok(())
    }

    /// Returns the id of the command.
    pub(super) fn begin_call(&mut self, producer: NodeId, call: CallWord, mut arguments: Value) -> u64 {
        let method = match call {
            CallWord::Init => "initTransactions",
            CallWord::Begin => "beginTransaction",
            CallWord::SendOffsets => "sendOffsetsToTransaction",
            CallWord::Commit => "commitTransaction",
            CallWord::Abort => "abortTransaction",
        };
        arguments["do"] = "call".into();
        arguments["method"] = method.into();
        let id = self.begin_command(producer, arguments);
        self.application(producer).calls.push((call, id));
        id
    }

    fn send_offsets(&mut self, sent: &SendOffsets) -> Result<(), Stop> {
        let arguments = match &sent.of {
            Some(consumer) => self.positions(self.client(consumer)?)?,
            None => json!({ "group": sent.group, "offsets": sent.offsets }),
        };
        self.begin_call(self.client(&sent.by)?, CallWord::SendOffsets, arguments);
        Ok(())
    }

    fn positions(&mut self, consumer: NodeId) -> Result<Value, Stop> {
        if self.cluster.is_paused(consumer) {
            return Ok(self.application(consumer).positions_at_pause.clone());
        }
        Ok(self.await_command(consumer, json!({ "do": "positions" }))?.result)
    }

    /// A paused consumer cannot answer, so it is asked before the pause if any step sends its offsets.
    pub(super) fn remember_positions(&mut self, node: NodeId) -> Result<(), Stop> {
        let name = self.cluster.layout.name(node);
        let needs_them =
            |step: &Step| matches!(step, Step::SendOffsets(sent) if sent.of.as_deref() == Some(name));
        if all_steps(self.ready).iter().any(|(_, step)| needs_them(step)) {
            self.application(node).positions_at_pause = self.positions(node)?;
        }
        Ok(())
    }

    fn subscribe(&mut self, consumer: NodeId, command: Value) {
        self.cluster.command(consumer, &command);
        self.cluster.clients.ended.remove(&consumer);
        self.application(consumer).subscription = Some(command);
    }

    fn assign(&mut self, consumer: NodeId, partitions: &Many<Partition>, start: Option<StartWord>) {
        let start = self.position(consumer, start.map_or(StartAt::Reset, |word| word.0));
        let mut command = json!({ "do": "assign", "partitions": partitions.0, "start": start });
        if self.client_setting(consumer, "group.id").is_some() {
            return self.subscribe(consumer, command);
        }
        // Before 2.2, a consumer without a position would ask for the offsets of the group with the empty name.
        if start.is_null() {
            command["start"] = self.client_setting(consumer, "auto.offset.reset").unwrap_or("latest").into();
        }
        self.cluster.command(consumer, &command);
        self.cluster.clients.ended.remove(&consumer);
        self.application(consumer).assignment = Some(command);
    }

    fn position(&self, consumer: NodeId, start: StartAt) -> Value {
        match start {
            StartAt::Reset => Value::Null,
            StartAt::Earliest => "earliest".into(),
            StartAt::Latest => "latest".into(),
            StartAt::Offset(offset) => offset.0.into(),
            StartAt::Ago(span) => {
                json!({ "timestamp": self.cluster.date_of(consumer) - span.millis() as i64 })
            }
        }
    }

    fn set_behaviour(&mut self, step: &step::Application) -> Result<(), Stop> {
        let command = json!({
            "do": "behave",
            "longest_nanos": step.processing_up_to.map(nanos),
            "throws_on": step.throws_on.as_ref().map(|values| &values.0),
            "throws_every": step.throws_every,
            "throws_times": step.throws_times,
            "after_exception": step.after_exception,
            "attempts": step.attempts,
            "commits_last_record": step.commits_last_record,
            "revocation_nanos": step.revocation_takes.map(nanos),
            "matches_at_broker": step.matches_at_broker,
        });
        for node in self.clients(&step.by)? {
            self.add_behaviour(node, command.clone());
        }
        Ok(())
    }

    fn add_behaviour(&mut self, consumer: NodeId, command: Value) {
        self.cluster.command(consumer, &command);
        self.application(consumer).behaviours.push(command);
    }

    /// What is not given stays as it is.
    fn set_processing(&mut self, consumer: NodeId, each: Option<Span>, commits: Option<CommitsWord>) {
        let application = self.applications.entry(consumer).or_default();
        let command = application
            .processing
            .get_or_insert_with(|| json!({ "do": "process", "nanos": 0, "commits": "never" }));
        if let Some(each) = each {
            command["nanos"] = nanos(each).into();
        }
        if let Some(commits) = commits {
            command["commits"] = json!(commits);
        }
        self.cluster.command(consumer, command);
    }
}

fn share_command(share: &ShareSubscribe) -> Value {
    let slow =
        share.slow.iter().flat_map(|table| &table.0).map(|(name, span)| (name.clone(), nanos(*span).into()));
    json!({
        "do": "subscribe",
        "topics": share.to.0,
        "nanos": share.processing.map_or(0, nanos),
        "slow": Map::from_iter(slow),
        "releases": share.releases.as_ref().map(|names| &names.0),
        "rejects": share.rejects.as_ref().map(|names| &names.0),
        "dies_on": share.dies_on.as_ref().map(|names| &names.0),
        "renews": share.renews,
        "commits": share.commits,
    })
}
