//! The order in which an assignor sorts a group's members decides which partitions each member gets. A consumer restart
//! that changes the order therefore moves partitions.

use crate::collections::SharedSort;
use crate::era::Release;

rule! {
    /// In which order the range and round robin assignors handle the members.
    MemberOrder("member-order", Members) {
        /// The assignors sort members by member id, which changes when a consumer restarts.
        MemberId("member-id", "before KIP-345", [(Release::FIRST, Release::new(2, 4, 0))]),
        /// The assignors sort static members first, by `group.instance.id`, which survives a restart. The other members
        /// follow, by member id.
        InstanceFirst("instance-first", "KAFKA-8355, KAFKA-8356", [(Release::new(2, 4, 0), Release::NEXT)]),
    }
}

impl MemberOrder {
    /// Sorts member ids in the assignors' order. `instance` returns a member's `group.instance.id`. The sort is stable.
    pub fn sort<I: Ord>(self, members: &mut [&str], instance: impl Fn(&str) -> Option<I>) {
        match self {
            MemberOrder::MemberId => members.shared_sort(),
            MemberOrder::InstanceFirst => {
                members.shared_sort_by(|one, other| match (instance(one), instance(other)) {
                    (Some(one), Some(other)) => one.cmp(&other),
                    (None, None) => one.cmp(other),
                    (Some(_), None) => std::cmp::Ordering::Less,
                    (None, Some(_)) => std::cmp::Ordering::Greater,
                })
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let instance = |member: &str| match member {
            "d" => Some("1"),
            "b" => Some("2"),
            _ => None,
        };
        let sorted = |rule: MemberOrder| {
            let mut members = ["c", "b", "d", "a"];
            rule.sort(&mut members, instance);
            members.concat()
        };
        assert_eq!(sorted(MemberOrder::MemberId), "abcd");
        assert_eq!(sorted(MemberOrder::InstanceFirst), "dbac");
    }
}
