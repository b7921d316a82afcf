//! The step `transform`. Its application runs in the consumer's driver. The producer is a process of its own, because a
//! fault can hit either, so its calls and their results are passed on here.

use super::player::{Awaits, Player, Stop, Transformer};
use super::traffic::Source;
use crate::harness::real::layout::NodeId;
use crate::harness::real::running::clients::{SendResult, Usage};
use crate::host::Signal;
use serde_json::json;
use simulator::scenarios::condition::CallWord;
use simulator::scenarios::step::Transform;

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
    pub(super) fn start_transforms_of(&mut self, node: NodeId) -> Result<(), Stop> {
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
        for own in self.transforms.iter_mut().filter(|own| own.is_running) {
            if !self.cluster.is_running(own.producer) {
                own.is_running = false;
                self.cluster.command(own.consumer, &json!({ "do": "unsubscribe" }));
                continue;
            }
            let clients = &self.cluster.clients;
            let mut unflushed =
                clients.sent[own.unflushed_from..].iter().filter(|sent| sent.producer == own.producer);
            let error = match own.awaits {
                Some(Awaits::Call(id)) if clients.returned.contains_key(&id) => {
                    clients.returned[&id].error.clone()
                }
                Some(Awaits::Flush) if unflushed.clone().all(|sent| sent.result != SendResult::Open) => {
                    own.unflushed_from = clients.sent.len();
                    unflushed.find_map(|sent| {
                        if let SendResult::Failed(error) = &sent.result { Some(error.clone()) } else { None }
                    })
                }
                _ => continue,
            };
            own.awaits = None;
            self.cluster.command(own.consumer, &json!({ "do": "return", "error": error }));
        }
    }

    fn pass_on(&mut self, own: &Transformer, usage: Usage) -> Option<Awaits> {
        let (call, method, arguments) = match usage {
            Usage::Send { key, value } => {
                let mut source =
                    Source { key, names: [value].into(), ..self.source(own.producer, [own.to].into()) };
                source.take_turn(&mut self.cluster);
                return None;
            }
            Usage::Flush => {
                self.cluster.command(own.producer, &json!({ "do": "flush" }));
                return Some(Awaits::Flush);
            }
            Usage::InitTransactions => (CallWord::Init, "initTransactions", json!({})),
            Usage::BeginTransaction => (CallWord::Begin, "beginTransaction", json!({})),
            Usage::SendOffsetsToTransaction { arguments } => {
                (CallWord::SendOffsets, "sendOffsetsToTransaction", arguments)
            }
            Usage::CommitTransaction => (CallWord::Commit, "commitTransaction", json!({})),
            Usage::AbortTransaction => (CallWord::Abort, "abortTransaction", json!({})),
        };
        Some(Awaits::Call(self.begin_call(own.producer, call, method, arguments)))
    }
}
