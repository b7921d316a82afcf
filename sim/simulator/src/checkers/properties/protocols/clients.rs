//! Follows the requests of a producer or a consumer, and passes its messages and results to the properties.

use super::client_leader_epochs::LeaderEpochs;
use super::consumer_positions::Positions;
use super::in_flight::InFlight;
use super::member_protocol::MemberSeen;
use super::producer_sequences::Sequences;
use super::producer_transactions::Transactions;
use super::report::Report;
use crate::history::observation::steps::FinishedStep;
use kafka::consumer::Consumer;
use kafka::messages::Request;
use kafka::node::Effect;
use kafka::node::Input;
use kafka::producer::Producer;

/// What a producer has received and sent.
#[derive(Clone, Default)]
pub(super) struct ProducerSeen {
    in_flight: InFlight,
    epochs: LeaderEpochs,
    sequences: Sequences,
    transactions: Transactions,
}

impl ProducerSeen {
    pub fn before_step(&mut self, input: &Input, producer: &Producer) {
        match input {
            Input::Command(command) => self.transactions.on_command(command),
            input => {
                let Some((call, response)) = self.in_flight.on_input(input) else { return };
                self.epochs.on_response(response, producer.metadata());
                self.sequences.on_response(call.id, response, producer);
                self.transactions.on_response(response);
            }
        }
    }

    pub fn after_step(&mut self, step: &FinishedStep<'_>, producer: &Producer, report: &mut Report<'_>) {
        self.epochs.after_step(producer.metadata(), report);
        for effect in step.effects {
            match effect {
                Effect::Send { call, version, request, .. } => {
                    self.transactions.on_request(request, *version, &self.sequences, producer, report);
                    if let Request::Produce(produce) = request {
                        self.sequences.on_request(*call, produce, &self.in_flight.0, producer, report);
                    }
                }
                Effect::Deliver(delivery) => self.transactions.on_delivery(delivery, producer, report),
                _ => {}
            }
            self.in_flight.on_effect(effect);
        }
    }
}

/// What a consumer has received and sent.
#[derive(Clone, Default)]
pub(super) struct ConsumerSeen {
    in_flight: InFlight,
    epochs: LeaderEpochs,
    positions: Positions,
    member: MemberSeen,
}

impl ConsumerSeen {
    pub fn before_step(&mut self, input: &Input, consumer: &Consumer) {
        match input {
            Input::Command(command) => {
                self.positions.on_command(command, &self.in_flight.0);
                self.member.on_command();
            }
            input => {
                let Some((call, response)) = self.in_flight.on_input(input) else { return };
                self.epochs.on_response(response, consumer.metadata());
                self.positions.on_response(&call, response, &self.in_flight.0, consumer);
                self.member.on_response(&call.request, response);
            }
        }
    }

    pub fn after_step(&mut self, step: &FinishedStep<'_>, consumer: &Consumer, report: &mut Report<'_>) {
        self.epochs.after_step(consumer.metadata(), report);
        if consumer.share().is_none() {
            self.positions.after_step(step, &self.in_flight.0, consumer, report);
            self.member.after_step(step, consumer, report);
        }
        for effect in step.effects {
            self.in_flight.on_effect(effect);
        }
    }
}
