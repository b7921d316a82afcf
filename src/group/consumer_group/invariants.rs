//! Compares the indexes of a consumer group with its members.

use super::state::ConsumerGroup;
use crate::collections::SortedMap;
use crate::invariant::{Checked, require, require_equal};
use crate::rules::Rules;

impl ConsumerGroup {
    pub(in crate::group) fn check_indexes(&self, rules: &Rules) -> Checked {
        let (mut instances, mut patterns, mut owners) =
            (SortedMap::new(), SortedMap::new(), SortedMap::new());
        for (id, member) in &self.members {
            let (subscription, assignment) = (&member.subscription, &member.assignment);
            instances.extend(subscription.instance.iter().map(|instance| (instance.clone(), id.clone())));
            subscription.pattern.iter().for_each(|it| *patterns.entry(it.clone()).or_insert(0) += 1);
            owners.extend(assignment.taken().map(|partition| (*partition, assignment.epoch)));
            require!(
                assignment.epoch <= self.assignment_epoch,
                "member {id} is ahead of the target assignment"
            );
        }
        if rules.changed_instance.is_released() {
            require_equal!(self.instances, instances, "the list of static members");
        }
        require_equal!(self.patterns, patterns, "the list of regular expressions");
        require!(
            self.owners.keys().eq(owners.keys()),
            "the list of owned partitions differs from the assignments"
        );
        require!(self.assignment_epoch <= self.epoch, "the target assignment is ahead of the group epoch");
        let stranger = self.targets.keys().find(|id| !self.members.contains_key(*id));
        require!(stranger.is_none(), "{stranger:?} has a target assignment, but is not a member");
        let unused = self.matches.keys().find(|pattern| !self.patterns.contains_key(*pattern));
        require!(unused.is_none(), "no member subscribes to {unused:?}, whose topics are still stored");
        Ok(())
    }
}
