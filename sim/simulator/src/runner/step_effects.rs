//! Remembers which of the steps that were posted to a live run have had an effect.

use crate::base::facts::MessageRuleId;
use crate::simulation::World;
use kafka::collections::SortedMap;

/// A step of a posted list.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct StepPlace {
    /// The id of the list.
    pub list: u64,
    pub index: usize,
}

#[derive(Default)]
pub(super) struct StepEffects {
    /// The step that is being executed, if it was posted.
    pub current: Option<StepPlace>,
    /// The steps that were executed and have not failed, each with the rule that must find a message, if it has one.
    executed: SortedMap<StepPlace, Option<MessageRuleId>>,
}

impl StepEffects {
    /// Notes that the current step is about to do something.
    pub fn begin(&mut self) {
        self.executed.extend(self.current.map(|step| (step, None)));
    }

    /// Notes that the current step has an effect only if `rule` finds a message.
    pub fn await_message(&mut self, rule: MessageRuleId) {
        self.executed.extend(self.current.map(|step| (step, Some(rule))));
    }

    /// Notes that a step has done nothing after all.
    pub fn withdraw(&mut self, step: StepPlace) {
        self.executed.remove(&step);
    }

    pub fn has_taken_effect(&self, step: StepPlace, world: &World) -> bool {
        self.executed.get(&step).is_some_and(|rule| rule.is_none_or(|rule| world.has_applied(rule)))
    }
}
