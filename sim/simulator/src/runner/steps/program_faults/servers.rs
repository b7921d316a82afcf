//! Executes the steps that disturb the servers of a system, or the exchanges with them.

use super::ProgramFault;
use crate::base::real_programs::instance::{InstanceFault, RESTART_DELAY};
use crate::base::real_programs::system::{Direction, ExchangeFault, Hit, Stage};
use crate::language::check::verbs::servers::Kind;
use crate::language::grammar::step::servers::ServerStep;
use crate::language::grammar::step::{Step, verb};
use crate::programs::ServesPrograms;
use crate::programs::system::System;
use crate::runner::steps::Act;
use crate::runner::{At, Needs, Runner, Stop};

impl ServerStep {
    fn fault(&self, kind: Kind, system: &System) -> ProgramFault<'_> {
        let span = self.span.map_or(RESTART_DELAY, |span| span.0);
        let delayed = if self.reply { Direction::Reply } else { Direction::Request };
        let hit = match kind {
            Kind::LoseRequest => Hit::Exchange(ExchangeFault::Lose(Direction::Request)),
            Kind::LoseReply => Hit::Exchange(ExchangeFault::Lose(Direction::Reply)),
            Kind::Answer503 => Hit::Exchange(ExchangeFault::Answer503),
            Kind::DelayConnection => Hit::Exchange(ExchangeFault::Delay(delayed, span)),
            Kind::KillCaller => Hit::Caller(InstanceFault::Kill { down_for: span }),
            Kind::PauseCaller => Hit::Caller(InstanceFault::Pause { span, expires: self.expire }),
            Kind::RefuseConnections | Kind::KillServer if system.stage < Stage::Prepared => {
                return ProgramFault::Missed("the system has not started yet".to_owned());
            }
            Kind::RefuseConnections | Kind::KillServer => {
                return ProgramFault::Outage(
                    self.server,
                    kind.outage().expect("the kind is an outage"),
                    span,
                );
            }
        };
        ProgramFault::AtExchange(hit, self)
    }

    fn act(&self, kind: Kind, run: &mut Runner<'_>) {
        match self.fault(kind, &run.world.programs.system) {
            ProgramFault::AtExchange(hit, _) => self.wait(hit, run),
            ProgramFault::Outage(server, outage, span) => {
                run.world.kernel.hash.put_bytes(format!("{server} {outage:?} {}", span.0).as_bytes());
                run.world.begin_outage(server, outage, span);
            }
            _ => {}
        }
    }

    /// Lets a fault wait for its exchange.
    fn wait(&self, hit: Hit, run: &mut Runner<'_>) {
        let server = self.server;
        let what = match hit {
            Hit::Exchange(ExchangeFault::Lose(Direction::Request)) => "lose the request",
            Hit::Exchange(ExchangeFault::Lose(Direction::Reply)) => "lose the reply",
            Hit::Exchange(ExchangeFault::Answer503) => "answer with 503",
            Hit::Exchange(ExchangeFault::Delay(..)) => "delay the connection",
            Hit::Caller(InstanceFault::Pause { .. }) => "pause the caller",
            Hit::Caller(_) => "kill the caller",
        };
        let exchange = match self.after_id {
            None => format!("the next exchange with {server}"),
            Some(0) => format!("the next exchange with {server} that has an id"),
            Some(distance) => format!("exchange {distance} after the next one with {server} that has an id"),
        };
        run.heading(&format!("{what} at {exchange}"));
        let rule = run.world.add_exchange_fault(server, hit, self.after_id);
        run.message_rules.push((self.name.clone(), rule));
    }
}

/// Executes the verbs, which differ only in their [`Kind`].
macro_rules! hit_servers {
    ($($verb:ident),*) => {
        pub(super) fn fault_of<'a>(step: &'a Step, system: &System) -> Option<ProgramFault<'a>> {
            match step {
                $(Step::$verb(step) => Some(step.fault(Kind::$verb, system)),)*
                _ => None,
            }
        }

        $(impl Act<ServerStep> for verb::$verb {
            fn no_effect(step: &ServerStep, run: &Runner<'_>) -> Option<String> {
                match step.fault(Kind::$verb, &run.world.programs.system) {
                    ProgramFault::Missed(why) => Some(why),
                    _ => None,
                }
            }

            fn act(step: &ServerStep, run: &mut Runner<'_>, _: &At<'_>) -> Result<(), Stop> {
                step.act(Kind::$verb, run);
                Ok(())
            }

            fn needs(_: &ServerStep, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
                match Kind::$verb.outage() {
                    Some(_) => Some(Needs::Time),
                    None => run.message_rules.last().map(|(_, rule)| Needs::Message(*rule)),
                }
            }
        })*
    };
}

hit_servers!(
    LoseRequest,
    LoseReply,
    Answer503,
    DelayConnection,
    KillCaller,
    PauseCaller,
    RefuseConnections,
    KillServer
);
