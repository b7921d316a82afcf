//! The step `transform`. Its application runs in the consumer's driver. The producer is a process of its own, because a
//! fault can hit either, so its calls and their results are passed on here. As in the simulation, a transaction whose
//! offsets are sent ends even while its consumer is paused.

use super::player::{Awaits, Player, Stop, Transformer};
use super::traffic::Source;
use crate::harness::real::running::clients::{SendResult, Usage};
use crate::host::Signal;
use kafka::ids::NodeId;
use serde_json::json;
use simulator::language::grammar::condition::CallWord;
use simulator::language::grammar::step::Transform;

impl Player<'_> {
    pub(super) fn begin_transform(&mut self, step: &Transform) -> Result<(), Stop> {
        for (consumer, producer) in &step.by.0 {
            let consumer = self.client(consumer)?;
            self.transforms.retain(|earlier| earlier.consumer != consumer);
            self.transforms.push(Transformer {
                consumer,
                producer: self.client(producer)?,
                from: step.from.clone(),
                to: step.to.0,
                is_running: false,
                unflushed_from: 0,
                awaits: None,
            });
            self.start_transforms_of(consumer)?;
        }
        Ok(())
    }

    /// Starts the instances that have `node` from their beginning, if both of their clients run.
    pub(super) fn start_transforms_of(&mut self, node: NodeId) -> std::io::Result<()> {
        for index in 0..self.transforms.len() {
            let Transformer { consumer, producer, from, .. } = self.transforms[index].clone();
            if ![consumer, producer].contains(&node)
                || ![consumer, producer].iter().all(|it| self.cluster.is_running(*it))
            {
                continue;
            }
            // A producer can call `initTransactions` only once.
            if node != producer && !self.application(producer).calls.is_empty() {
                self.cluster.signal(producer, Signal::Kill);
                self.cluster.start(producer)?;
            }
            let is_transactional = self.client_setting(producer, "transactional.id").is_some();
            self.cluster.command(
                consumer,
                &json!({ "do": "transform", "topic": from, "is_transactional": is_transactional }),
            );
            let own = &mut self.transforms[index];
            own.is_running = true;
            own.unflushed_from = self.cluster.clients.sent.len();
            own.awaits = None;
        }
        Ok(())
    }

    pub(super) fn continue_transforms(&mut self) {
        for (consumer, usage) in std::mem::take(&mut self.cluster.clients.usages) {
            if let Some(index) =
                self.transforms.iter().position(|it| it.consumer == consumer && it.is_running)
            {
                self.transforms[index].awaits = self.pass_on(&self.transforms[index].clone(), usage);
            }
        }
        for index in 0..self.transforms.len() {
            let mut own = self.transforms[index].clone();
            if own.is_running && !self.cluster.is_running(own.producer) {
                own.is_running = false;
                self.cluster.command(own.consumer, &json!({ "do": "unsubscribe" }));
            }
            if own.is_running
                && let Some(outcome) = self.outcome_of_usage(&mut own)
            {
                own.awaits = None;
                self.cluster.command(own.consumer, &json!({ "do": "return", "outcome": outcome }));
            }
            self.transforms[index] = own;
        }
    }

    /// Continues what a consumer has asked of its producer. Returns the name of a `Transform.Outcome` when that is
    /// over.
    fn outcome_of_usage(&mut self, own: &mut Transformer) -> Option<&'static str> {
        if let Awaits::Send(id) = own.awaits? {
            return self.cluster.clients.returned.remove(&id).map(|_| "DONE");
        }
        let clients = &self.cluster.clients;
        let Awaits::Call(call, id) = own.awaits? else {
            let mut unflushed =
                clients.sent[own.unflushed_from..].iter().filter(|sent| sent.producer == own.producer);
            if unflushed.clone().any(|sent| sent.result == SendResult::Open) {
                return None;
            }
            own.unflushed_from = clients.sent.len();
            let has_failed = unflushed.any(|sent| matches!(sent.result, SendResult::Failed(_)));
            return Some(if has_failed { "FAILED" } else { "DONE" });
        };
        let next = match (call, clients.returned.get(&id)?.error.as_deref()) {
            (CallWord::SendOffsets, None) => CallWord::Commit,
            (CallWord::SendOffsets, Some(_)) => CallWord::Abort,
            (_, Some("TimeoutException")) => call,
            (CallWord::Commit, Some(_)) => CallWord::Abort,
            (CallWord::Abort, None) => return Some("ABORTED"),
            (_, None) => return Some("DONE"),
            (_, Some(_)) => return Some("FAILED"),
        };
        own.awaits = Some(Awaits::Call(next, self.begin_call(own.producer, next, json!({}))));
        None
    }

    fn pass_on(&mut self, own: &Transformer, usage: Usage) -> Option<Awaits> {
        let (call, arguments) = match usage {
            Usage::Send { key, value } => {
                let mut source = Source {
                    key,
                    names: [value].into(),
                    style: None,
                    ..self.source(own.producer, [own.to].into())
                };
                source.take_turn(&mut self.cluster, &mut self.generator);
                return Some(Awaits::Send(
                    self.begin_command(own.producer, json!({ "do": "confirm_return" })),
                ));
            }
            Usage::Flush => {
                self.cluster.command(own.producer, &json!({ "do": "flush" }));
                return Some(Awaits::Flush);
            }
            Usage::InitTransactions => (CallWord::Init, json!({})),
            Usage::BeginTransaction => (CallWord::Begin, json!({})),
            Usage::SendOffsetsToTransaction { arguments } => (CallWord::SendOffsets, arguments),
            Usage::AbortTransaction => (CallWord::Abort, json!({})),
        };
        Some(Awaits::Call(call, self.begin_call(own.producer, call, arguments)))
    }
}
