//! The step `service`, its feed through Kafka's own producer, and the steps that disturb the user's programs.

use super::player::{AnyRule, MessageStep, Origin, Player, Stop, not_reached};
use crate::harness::real::running::clients::{SendResult, Sent};
use crate::host::Signal;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use kafka::command::{ProducerRecord, TransactionCall, TransactionCommand};
use kafka::ids::{NodeId, Offset, Topic, TopicPartition};
use kafka::time::{Micros, Time, Timestamp};
use serde_json::json;
use simulator::base::facts::MessageRuleId;
use simulator::base::real_programs::system::{Round, Stage, SystemOrder};
use simulator::language::grammar::step::Service;
use simulator::programs::ServesPrograms;
use simulator::runner::feed::{Feed, Producers};
use simulator::runner::steps::program_faults::ProgramFault;

/// The harness ends a run whose service never starts.
const WITHOUT_LIMIT: Micros = Micros(u64::MAX / 4);

const PROLONGS_FAULT: &str =
    "another fault was active during the wait for a timeout, so it lasted longer than in Trial";

impl<'a> Player<'a> {
    fn service_step(&self) -> &'a Service {
        self.ready.scenario().service().expect("the scenario has a service")
    }

    pub(super) fn start_service(&mut self, service: &Service) {
        service.prepare(&mut self.service.programs);
        if service.system.is_some() {
            self.then_wait_until("the servers are ready", WITHOUT_LIMIT, |player| {
                player.service.programs.system.stage >= Stage::Prepared
            });
        }
        self.then(|player| {
            player.start_instances(player.service_step().instance_ids());
            Ok(())
        });
        self.then_wait_until("the service has connected", WITHOUT_LIMIT, |player| {
            let unshared = || player.unshared_partitions();
            player.service_step().has_connected(&player.service.programs, &unshared, player.cluster.now())
        });
        if !service.is_fed() {
            return;
        }
        self.then(|player| {
            let find = |name: &str| player.cluster.layout.find(name);
            let feed =
                Feed::new(player.service_step(), &player.service.programs, &find, player.cluster.now());
            player.announce(feed.round());
            player.service.feed = Some(feed);
            Ok(())
        });
        self.then_wait_until("the service works", WITHOUT_LIMIT, |player| {
            player.service.feed.as_ref().is_some_and(|feed| feed.round() != Round::WarmUp)
        });
    }

    /// Returns the start offset of each share-partition.
    pub fn shared_partitions(&self) -> Vec<(TopicPartition, Offset)> {
        let metadata = &self.cluster.metadata;
        let mut all = Vec::new();
        for ((_, topic, number), shared) in &self.cluster.shares {
            let is_own =
                |one: &TopicPartition| one.partition == *number && metadata.topic_id(*one) == Some(*topic);
            all.extend(metadata.partitions().into_iter().find(is_own).map(|one| (one, Offset(shared.start))));
        }
        all
    }

    fn unshared_partitions(&self) -> Vec<TopicPartition> {
        let shared = self.shared_partitions();
        let mut partitions = self.cluster.metadata.partitions();
        partitions.retain(|partition| shared.iter().all(|(other, _)| other != partition));
        partitions
    }

    /// Tells the commands of a system's feeds that a round begins.
    fn announce(&mut self, round: Round) {
        if self.service_step().system.is_some() {
            self.service.programs.system.order(SystemOrder::Feed(round));
        }
    }

    /// Begins a further round of the feed, if that has begun.
    pub fn begin_round(&mut self, round: Round) {
        if let Some(feed) = &mut self.service.feed {
            feed.begin(round, self.cluster.now());
            self.announce(round);
        }
    }

    pub(super) fn pause_feed(&mut self, span: Micros) -> Result<(), Stop> {
        let feed = self.service.feed.as_mut().filter(|feed| feed.has_records());
        feed.ok_or_else(|| not_reached("no topic is being fed".to_owned()))?
            .pause_until(self.cluster.now() + span);
        Ok(())
    }

    /// Sends the records of the feed that are due. Returns when to call this again.
    pub fn continue_feed(&mut self) -> Time {
        let Some(mut feed) = self.service.feed.take() else { return Time::NEVER };
        let clients = &self.cluster.clients;
        for id in self.service.open_records.extract_if(.., |id| clients.sent[*id].waited_until.is_some()) {
            feed.on_result_of_record(clients.sent[id].producer);
        }
        if let Some((producer, call, id)) =
            self.service.open_call.take_if(|(.., id)| clients.returned.contains_key(id))
        {
            feed.on_result_of_call(producer, call, clients.returned[&id].error.is_none());
        }
        let now = self.cluster.now();
        feed.proceed(now, self);
        self.service.feed.insert(feed).due(now)
    }

    /// Makes the waits of all steps, the ends of injected errors and outages, and the rest of the feeds later.
    pub fn postpone(&mut self, span: Micros) {
        let of_triggers =
            self.triggers.iter_mut().flat_map(|trigger| [&mut trigger.due, &mut trigger.expires]);
        let of_lists = self.lists.iter_mut().filter_map(|list| list.wait_ends.as_mut());
        for time in of_lists.chain(of_triggers).filter(|time| **time != Time::NEVER) {
            *time += span;
        }
        self.service.programs.request_faults.prolong_errors(span);
        self.postpone_feed(span);
        let has_outage = self.service.programs.system.faults_end > self.cluster.now();
        if has_outage {
            self.service.programs.system.faults_end += span;
        }
        if self.service_step().system.is_some() && span > Micros::ZERO {
            self.service.programs.system.order(SystemOrder::Postpone(span));
        }
        let cluster = &self.cluster;
        let is_away = |node| !cluster.is_running(node) || cluster.is_paused(node);
        let has_errors = self.service.programs.request_faults.lasting_errors_end() > cluster.now();
        if has_outage
            || has_errors
            || cluster.network.is_blocked()
            || cluster.layout.processes().into_iter().any(is_away)
        {
            self.deviations.insert(PROLONGS_FAULT);
        }
    }

    pub fn postpone_feed(&mut self, span: Micros) {
        if let Some(feed) = &mut self.service.feed {
            feed.postpone(span);
        }
    }

    pub(super) fn disturb_program(&mut self, fault: ProgramFault<'_>, origin: &Origin) -> Result<(), Stop> {
        match fault {
            ProgramFault::AtRequest(waiting) => {
                let from = waiting.filter.from.map(|role| self.node(role)).transpose()?;
                let rule = self.new_rule(waiting.filter.name.cloned(), origin);
                let faults = &mut self.service.programs.request_faults;
                faults.add(rule, waiting.fault(from));
                if waiting.is_selective {
                    faults.make_selective(rule);
                }
            }
            ProgramFault::AtExchange(hit, step) => {
                let rule = self.new_rule(step.name.clone(), origin);
                self.service.programs.system.add(rule, step.server, hit, step.after_id);
            }
            ProgramFault::OfInstance(instance, fault) => self.hit_instance(instance, fault, None),
            ProgramFault::OfClient(fault, victim) => self.hit_first_client(fault, victim)?,
            ProgramFault::Outage(server, outage, span) => self.begin_outage(server, outage, span),
            ProgramFault::Missed(why) => return Err(not_reached(why)),
        }
        Ok(())
    }

    fn new_rule(&mut self, name: Option<String>, origin: &Origin) -> MessageRuleId {
        let rule = MessageRuleId(self.message_steps.len() as u32);
        self.message_steps.push(MessageStep {
            name,
            rule: AnyRule::OfPrograms(rule),
            origin: origin.clone(),
        });
        rule
    }
}

impl Producers for Player<'_> {
    fn date(&self, _: NodeId) -> Timestamp {
        Timestamp(self.cluster.host.date())
    }

    fn send_record(&mut self, producer: NodeId, topic: Topic, record: ProducerRecord) {
        let id = self.cluster.clients.add(Sent {
            producer,
            partition: TopicPartition::any_of(topic.name()),
            name: None,
            prefix: None,
            has_key: record.key.is_some(),
            at: self.cluster.now(),
            result: SendResult::Open,
            waited_until: None,
            is_deleted: false,
        });
        self.service.open_records.push(id);
        let encoded = |bytes: &Option<Bytes>| bytes.as_ref().map(|bytes| BASE64_STANDARD.encode(bytes));
        let record = json!({
            "id": id,
            "key": encoded(&record.key),
            "prefix": encoded(&record.value),
            "size": record.value.as_ref().map_or(0, Bytes::len),
            "headers": Vec::from_iter(record.headers.iter().map(|(name, value)| (name, encoded(value)))),
        });
        self.cluster.command(producer, &json!({ "do": "send", "topic": topic.name(), "records": [record] }));
    }

    fn call(&mut self, producer: NodeId, command: TransactionCommand) {
        let (call, method) = match command {
            TransactionCommand::Init => (TransactionCall::Init, "initTransactions"),
            TransactionCommand::Begin => (TransactionCall::Begin, "beginTransaction"),
            TransactionCommand::Abort => (TransactionCall::Abort, "abortTransaction"),
            other => unreachable!("a feed does not call {other:?}"),
        };
        let id = self.begin_command(producer, json!({ "do": "call", "method": method }));
        self.service.open_call = Some((producer, call, id));
    }

    fn replace(&mut self, producer: NodeId) {
        self.cluster.signal(producer, Signal::Kill);
        if let Err(error) = self.cluster.start(producer) {
            self.cluster.fail(format!("the producer of the feed cannot start again: {error}"));
        }
    }
}
