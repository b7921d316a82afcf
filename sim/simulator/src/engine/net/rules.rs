//! Message rules: injected faults that hold, delay or drop the messages that match a filter.
//!
//! When a message is sent, the rules are checked in the order they were added, and the first matching rule applies. A
//! rule can be limited to a number of messages. Rules never match the packets that open or close a connection, but
//! those packets still wait behind a held message. Dropping a message breaks its connection
//! ([`Network::lose`](super::Network)).

use crate::base::facts::{MessageFate, MessageMatch, MessageRuleId, Side};
use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::NodeId;
use kafka::messages::ApiKey;
use kafka::node::Channel;
use kafka::time::Micros;

/// The active message rules: injected faults that hold, delay or drop the messages that match.
#[derive(Clone, Default)]
pub struct MessageRules {
    rules: Vec<Rule>,
    next: u32,
    /// The totals of the rules that were removed.
    removed: Effects,
    /// The removed rules that had found a message.
    applied: SortedSet<MessageRuleId>,
    /// The nodes that are dedicated KRaft controllers. An injected fault can hold, delay or drop fetches of the
    /// metadata log only if its filter names one of these nodes. This applies to both requests and responses.
    pub(crate) controllers: Vec<NodeId>,
    /// The node `clients`, which matches every real client in a fault's filter. Nodes with higher ids are real clients.
    pub(crate) all_clients: Option<NodeId>,
    /// The further operators of `trial serve`, each with the node that stands for it in a fault's filter.
    pub(crate) aliases: SortedMap<NodeId, NodeId>,
}

/// What has become of the faults that wait for messages.
#[derive(Copy, Clone, Default, PartialEq, Eq, Debug)]
pub struct Effects {
    /// The number of faults so far.
    pub added: usize,
    /// The number of those that have found a message.
    pub applied: usize,
    /// The number of those that have found none, and still can.
    pub waiting: usize,
    /// The number of messages that all faults have found.
    pub messages: u64,
    /// The sum of the times by which the faults have delayed messages of Kafka.
    pub delay: Micros,
}

impl Effects {
    fn count(&mut self, rule: &Rule) {
        self.added += 1;
        self.applied += usize::from(rule.taken > 0);
        self.messages += u64::from(rule.taken);
        if let MessageFate::Delay(late) = rule.fate {
            self.delay = Micros(self.delay.0.saturating_add(late.0.saturating_mul(rule.taken.into())));
        }
    }
}

#[derive(Clone)]
struct Rule {
    id: MessageRuleId,
    matches: MessageMatch,
    fate: MessageFate,
    taken: u32,
}

/// What the injected message faults do with one message: send, delay, hold or drop it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// No injected fault matches the message, so it is sent normally.
    Send,
    /// The message is delayed by this duration.
    Late(Micros),
    /// The message is held until the injected fault with this id is removed.
    Hold(MessageRuleId),
    /// An injected fault drops the message, and the TCP connection that carries the message breaks.
    Lose,
}

impl MessageRules {
    /// Adds a message rule: an injected fault that holds, delays or drops matching messages. If several rules match a
    /// message, the rule that was added first applies.
    pub fn add(&mut self, matches: MessageMatch, fate: MessageFate) -> MessageRuleId {
        let id = self.new_id();
        self.rules.push(Rule { id, matches, fate, taken: 0 });
        id
    }

    /// Returns an id that no other rule has.
    pub(crate) fn new_id(&mut self) -> MessageRuleId {
        self.next += 1;
        MessageRuleId(self.next - 1)
    }

    /// Removes a rule that holds, delays or drops messages. Does nothing if the rule has already been removed.
    pub fn remove(&mut self, id: MessageRuleId) {
        if let Some(index) = self.rules.iter().position(|rule| rule.id == id) {
            let rule = self.rules.remove(index);
            self.removed.count(&rule);
            self.applied.extend((rule.taken > 0).then_some(id));
        }
    }

    /// Returns whether a rule has found a message, even if it was removed since.
    pub fn has_applied(&self, id: MessageRuleId) -> bool {
        self.taken(id) > 0 || self.applied.contains(&id)
    }

    pub(crate) fn effects(&self) -> Effects {
        let mut effects = self.removed;
        for rule in &self.rules {
            effects.count(rule);
            effects.waiting += usize::from(rule.taken == 0);
        }
        effects
    }

    /// Returns whether some message is being held.
    pub fn is_holding(&self) -> bool {
        self.rules.iter().any(|rule| rule.fate == MessageFate::Hold && rule.taken > 0)
    }

    /// Returns the number of messages that an active injected fault has held, delayed or dropped.
    pub fn taken(&self, id: MessageRuleId) -> u32 {
        self.rules.iter().find(|rule| rule.id == id).map_or(0, |rule| rule.taken)
    }

    /// Returns whether there is no active injected fault that holds, delays or drops messages.
    pub fn is_empty(&self) -> bool {
        self.rules.is_empty()
    }

    /// Returns whether a rule that holds messages of this kind is in force.
    #[cfg(feature = "cli")]
    pub(crate) fn holds(&self, message: &crate::engine::signals::Message) -> bool {
        self.rules.iter().any(|Rule { matches, fate, .. }| {
            *fate == MessageFate::Hold
                && (matches.side == Side::Response) == message.is_response
                && matches.api.is_none_or(|api| api == message.api)
                && matches.from.is_none_or(|from| from == message.client)
                && matches.to.is_none_or(|to| to == message.server)
        })
    }

    /// Decides whether to send, delay, hold or drop a request from `opener` to `acceptor`, or its response. If an
    /// injected fault matches the message, that fault's message count is incremented.
    #[inline]
    pub fn judge(
        &mut self,
        api: Option<ApiKey>,
        channel: Channel,
        side: Side,
        opener: NodeId,
        acceptor: NodeId,
    ) -> Verdict {
        if self.rules.is_empty() {
            return Verdict::Send;
        }
        let opener = self.aliases.get(&opener).copied().unwrap_or(opener);
        let of_quorum = api == Some(ApiKey::Fetch) && channel == Channel::Raft;
        let names_quorum = |wanted: &MessageMatch| {
            [wanted.from, wanted.to].into_iter().flatten().any(|node| self.controllers.contains(&node))
        };
        let takes = |rule: &&mut Rule| {
            let wanted = &rule.matches;
            if of_quorum && !names_quorum(wanted) {
                return false;
            }
            wanted.side == side
                && (wanted.api.is_none() || wanted.api == api)
                && wanted
                    .from
                    .is_none_or(|from| from == opener || Some(from) == self.all_clients && opener > from)
                && wanted.to.is_none_or(|to| to == acceptor)
                && wanted.count.is_none_or(|count| rule.taken < count)
        };
        let Some(rule) = self.rules.iter_mut().find(takes) else { return Verdict::Send };
        rule.taken += 1;
        match rule.fate {
            MessageFate::Hold => Verdict::Hold(rule.id),
            MessageFate::Delay(late) => Verdict::Late(late),
            MessageFate::Drop => Verdict::Lose,
        }
    }
}
