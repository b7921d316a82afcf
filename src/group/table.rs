//! The groups of a coordinator, with an index of their timers, so that the work per request does not grow with the
//! number of groups.

use super::Name;
use super::metadata::Group;
use crate::time::Time;
use std::collections::{BTreeMap, BTreeSet};

/// The groups of a coordinator, by group id.
#[derive(Clone, Default, Debug)]
pub(super) struct GroupTable {
    groups: BTreeMap<Name, Group>,
    /// The next deadline of each group that has one, except for the group `unindexed`.
    deadlines: BTreeSet<(Time, Name)>,
    /// The group that was last borrowed mutably. Its deadline may change until another group is borrowed.
    unindexed: Option<Name>,
}

impl GroupTable {
    pub fn get(&self, name: &str) -> Option<&Group> {
        self.groups.get(name)
    }

    pub fn get_mut(&mut self, name: &str) -> Option<&mut Group> {
        if self.unindexed.as_deref() != Some(name) {
            let group = self.groups.get(name)?;
            if let Some(deadline) = group.deadline() {
                self.deadlines.remove(&(deadline, group.name.clone()));
            }
            self.deadlines.extend(self.unindexed_deadline());
            self.unindexed = Some(group.name.clone());
        }
        self.groups.get_mut(name)
    }

    pub fn contains(&self, name: &str) -> bool {
        self.groups.contains_key(name)
    }

    pub fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    /// Returns all groups, sorted by group id.
    pub fn iter(&self) -> impl Iterator<Item = &Group> {
        self.groups.values()
    }

    /// Returns all group ids, sorted.
    pub fn names(&self) -> impl Iterator<Item = &Name> {
        self.groups.keys()
    }

    /// Adds a group.
    ///
    /// # Panics
    /// If the table has a group with the same id.
    pub fn insert(&mut self, group: Group) {
        assert!(!self.contains(&group.name), "the coordinator already has group {}", group.name);
        self.deadlines.extend(group.deadline().map(|deadline| (deadline, group.name.clone())));
        self.groups.insert(group.name.clone(), group);
    }

    pub fn remove(&mut self, name: &str) {
        if self.get_mut(name).is_some() {
            self.unindexed = None;
            self.groups.remove(name);
        }
    }

    /// Returns the time at which the next timer of any group fires.
    pub fn deadline(&self) -> Option<Time> {
        let indexed = self.deadlines.first().map(|(deadline, _)| *deadline);
        indexed.into_iter().chain(self.unindexed_deadline().map(|(deadline, _)| deadline)).min()
    }

    /// Returns the ids of the groups that have a timer that is due, sorted.
    pub fn due(&self, now: Time) -> BTreeSet<Name> {
        let is_due = |(deadline, _): &(Time, Name)| *deadline <= now;
        let indexed = self.deadlines.iter().cloned().take_while(is_due);
        indexed.chain(self.unindexed_deadline().filter(is_due)).map(|(_, name)| name).collect()
    }

    fn unindexed_deadline(&self) -> Option<(Time, Name)> {
        let name = self.unindexed.as_ref()?;
        Some((self.groups[name].deadline()?, name.clone()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::Timestamp;

    #[test]
    fn the_index_follows_every_change_of_a_deadline() {
        let mut table = GroupTable::default();
        for step in 0..500_u64 {
            let name: Name = format!("g{}", step * step % 7).into();
            let deadline = (step % 5 != 0).then_some(Time(step * 37 % 101));
            match table.get_mut(&name) {
                None => table.insert(Group { sync_expires_at: deadline, ..Group::new(name, Timestamp(0)) }),
                Some(_) if step % 11 == 0 => table.remove(&name),
                Some(group) => group.sync_expires_at = deadline,
            }
            assert_eq!(table.deadline(), table.iter().filter_map(Group::deadline).min());
            let due = table.iter().filter(|group| group.deadline().is_some_and(|at| at <= Time(50)));
            assert_eq!(table.due(Time(50)), due.map(|group| group.name.clone()).collect());
        }
    }
}
