//! Finds the kinds of messages that arrive during each step of a run. Comparing two runs then shows which messages came
//! in another order relative to the steps.

use super::case::{Case, era_of};
use crate::engine::signals::Signals;
use crate::language::grammar::step::Messages;
use crate::language::grammar::words::Role;
use crate::runner::{Budget, Going, Keep, go_prepared};
use crate::simulation::World;
use kafka::messages::ApiKey;
use std::collections::BTreeSet;

/// The messages that one `hold` step can select.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct MessageKind {
    api: ApiKey,
    is_response: bool,
    /// The node that sends the request.
    client: String,
    /// The node that handles the request, or `None` for any.
    server: Option<String>,
}

impl MessageKind {
    pub fn is_request(&self) -> bool {
        !self.is_response
    }

    pub fn with_any_server(&self) -> MessageKind {
        MessageKind { server: None, ..self.clone() }
    }

    /// Returns the argument of a `hold` step with this name.
    pub fn filter(&self, name: &str) -> Messages {
        Messages {
            api: Some(self.api.name().to_owned()),
            from: Some(Role::Node(self.client.clone())),
            to: self.server.clone().map(Role::Node),
            response: self.is_response,
            count: None,
            name: Some(name.to_owned()),
        }
    }
}

/// Returns one set for each step of the case, or `None` if the case is invalid or does not reach its end.
pub fn arrivals_by_step(case: &Case, budget: Budget) -> Option<Vec<BTreeSet<MessageKind>>> {
    let ready = case.ready().ok()?;
    let going = Going { budget, forgiving: true, keep: Keep::Steps, ..Going::default() };
    let prepare = |world: &mut World| world.kernel.signals = Some(Box::new(Signals::of_arrivals()));
    let gone = go_prepared(&ready, era_of(&ready), case.seed, going, &prepare);
    if gone.forks.len() != case.plan.steps.len() + 1 {
        return None;
    }
    let mut by_step = Vec::new();
    for pair in gone.forks.windows(2) {
        let before = pair[0].world.kernel.signals.as_ref()?.arrivals();
        let after = pair[1].world.kernel.signals.as_ref()?.arrivals();
        let nodes = &pair[1].world.nodes;
        let mut kinds = BTreeSet::new();
        for message in &after[before.len()..] {
            kinds.insert(MessageKind {
                api: message.api,
                is_response: message.is_response,
                client: nodes.name(message.client).to_owned(),
                server: Some(nodes.name(message.server).to_owned()),
            });
        }
        by_step.push(kinds);
    }
    Some(by_step)
}
