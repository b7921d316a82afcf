//! Ends all faults, and waits until the cluster has recovered.

use crate::harness::backend::Health;
use crate::harness::schedules::steps::{self, CLIENTS, node, seconds};
use simulator::base::nodes::Status;
use simulator::language::grammar::step::Step;

/// The seconds that the cluster has for its recovery.
const MOST_SECONDS: u64 = 120;

/// How time passes during a recovery.
#[derive(Copy, Clone)]
pub(crate) enum Wait {
    /// At once, because no client needs to take part.
    Skipped,
    /// At the pace of the host, while its programs run.
    Paced,
}

pub(crate) struct Recovery {
    wait: Wait,
    /// The seconds that the cluster has had so far.
    seconds: u64,
}

/// Whether a cluster has recovered.
pub(crate) enum Recovered {
    Yes,
    /// These steps must be executed before the cluster is examined again.
    After(Vec<Step>),
    /// The recovery is given up, with this warning.
    Never(String),
}

impl Recovery {
    pub fn new(wait: Wait) -> Recovery {
        Recovery { wait, seconds: 0 }
    }

    pub fn next(&mut self, health: &Health) -> Recovered {
        let mut steps = self.repairs(health);
        if steps.is_empty() && health.is_in_sync {
            return Recovered::Yes;
        }
        if self.seconds >= MOST_SECONDS {
            return Recovered::Never(format!(
                "the cluster has not recovered from its faults after {MOST_SECONDS} s: a broker is not running, or a \
                 partition lacks a leader or an in-sync replica"
            ));
        }
        let span = match self.wait {
            Wait::Skipped => 5,
            // Most faults have ended by themselves, so the first wait is short.
            Wait::Paced if self.seconds == 0 => 1,
            Wait::Paced => 3,
        };
        self.seconds += span;
        steps.push(match self.wait {
            Wait::Skipped => steps::skip(seconds(span)),
            Wait::Paced => steps::wait(seconds(span)),
        });
        Recovered::After(steps::allowing_no_effect(steps))
    }

    /// Returns the steps that end the faults of the cluster.
    fn repairs(&self, health: &Health) -> Vec<Step> {
        let mut all = Vec::new();
        if self.seconds == 0 {
            let servers: Vec<&str> = health.servers.iter().map(|server| server.name.as_str()).collect();
            all.push(steps::say("The server ends all faults, and waits until the cluster has recovered."));
            all.push(Step::Release("all".to_owned()));
            all.push(Step::Heal(steps::link(&servers, &[&servers[..], &[CLIENTS]].concat())));
        }
        for server in &health.servers {
            match server.status {
                Status::Down => all.extend(steps::restart(&server.name, server.has_zookeeper_session)),
                Status::Paused => all.push(Step::Resume(node(&server.name))),
                Status::Up => {}
            }
        }
        all
    }
}
