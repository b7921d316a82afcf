//! Leader election algorithms as pure functions (`Election`, `PartitionLeaderElectionAlgorithms`,
//! `PartitionLeaderSelector`).
//!
//! Each strategy chooses the new leader and the new ISR of a partition:
//!
//! - *Offline*: the leader is the first assigned replica that is live and in the ISR. The new ISR is the live members
//!   of the old ISR. If there is no such replica and unclean election is allowed, the first live replica becomes the
//!   leader and the only ISR member.
//! - *Preferred*: the leader is the first assigned replica, if it is live and in the ISR. The ISR is unchanged.
//! - *Reassignment*: the leader is the first target replica that is live and in the ISR. The ISR is unchanged.
//! - *Unclean*: works like the offline strategy, but unclean election is always allowed.
//! - *Controlled shutdown*: the leader is the first assigned replica that is live, in the ISR and not shutting down.
//!   Brokers that are shutting down are removed from the ISR.
//!
//! Left out: leader recovery state (KIP-704).

use crate::ids::BrokerId;
use crate::note::controller::LeadershipReason;
use crate::rules::Rules;

/// The leader election strategy (`PartitionLeaderElectionStrategy`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Strategy {
    /// Elect a leader because the current leader is offline, or the partition has never had one.
    Offline,
    /// Elect a leader for an offline partition because an admin client has requested an unclean election (KIP-460). The
    /// leader may come from outside the ISR.
    Unclean,
    /// Elect a leader from the target replicas of a partition reassignment.
    Reassignment,
    /// Move the leadership back to the preferred (first assigned) replica.
    Preferred,
    /// Elect another leader because the current leader's broker is in controlled shutdown.
    ControlledShutdown,
}

/// The inputs of a leader election for one partition.
#[derive(Clone, Debug)]
pub(super) struct ElectionInput<'a> {
    /// Assigned replicas, preferred leader first.
    pub assignment: &'a [BrokerId],
    /// The target replicas of a reassignment, or the assignment if there is no reassignment.
    pub target: &'a [BrokerId],
    /// The current leader.
    pub leader: BrokerId,
    /// The current ISR.
    pub isr: &'a [BrokerId],
    /// The replicas that are online and not shutting down.
    pub online: &'a [BrokerId],
    /// The replicas whose broker is shutting down.
    pub leaving: &'a [BrokerId],
    /// Whether a replica outside the ISR may lead.
    pub unclean_allowed: bool,
}

/// The outcome of an election.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Elected {
    /// A leader was elected.
    Leader {
        /// The new leader.
        leader: BrokerId,
        /// The new ISR.
        isr: Vec<BrokerId>,
        /// The brokers that are sent LeaderAndIsr.
        recipients: Vec<BrokerId>,
        /// Whether the leader is from outside the ISR.
        unclean: bool,
    },
    /// No election is needed, because the preferred replica is already the leader. Nothing is written to ZooKeeper.
    NotNeeded,
    /// No leader could be elected, for this reason.
    Failed(&'static str),
}

impl Strategy {
    /// Returns the reason that diagnostic events show for a leader change by this election strategy.
    pub fn reason(self) -> LeadershipReason {
        match self {
            Strategy::Offline => LeadershipReason::Offline,
            Strategy::Unclean => LeadershipReason::Unclean,
            Strategy::Reassignment => LeadershipReason::Reassignment,
            Strategy::Preferred => LeadershipReason::Preferred,
            Strategy::ControlledShutdown => LeadershipReason::ControlledShutdown,
        }
    }

    /// Returns whether the result of the election depends on the topic's `unclean.leader.election.enable`. The setting
    /// can matter only when no ISR member is online.
    pub fn asks_for_unclean_setting(self, isr: &[BrokerId], online: &[BrokerId]) -> bool {
        self == Strategy::Offline && !isr.iter().any(|member| online.contains(member))
    }

    /// Elects a leader with this strategy.
    pub fn elect(self, on: &ElectionInput<'_>, rules: &Rules) -> Elected {
        let in_sync = |replica: &&BrokerId| on.online.contains(replica) && on.isr.contains(replica);
        match self {
            Strategy::Offline => offline(on, rules),
            Strategy::Unclean => offline(&ElectionInput { unclean_allowed: true, ..on.clone() }, rules),
            Strategy::Reassignment => match on.target.iter().find(in_sync) {
                Some(leader) => keep_isr(on, *leader, on.target),
                None => Elected::Failed("no target replica is online and in the ISR"),
            },
            Strategy::Preferred => match on.assignment.first() {
                Some(preferred)
                    if *preferred == on.leader && !rules.preferred_election.elects_the_leader_again() =>
                {
                    Elected::NotNeeded
                }
                Some(preferred)
                    if in_sync(&preferred)
                        || rules.planted.prefers_outsiders() && on.online.contains(preferred) =>
                {
                    keep_isr(on, *preferred, on.assignment)
                }
                _ => Elected::Failed("the preferred replica is not online or not in the ISR"),
            },
            Strategy::ControlledShutdown => controlled_shutdown(on, rules),
        }
    }
}

fn keep_isr(on: &ElectionInput<'_>, leader: BrokerId, recipients: &[BrokerId]) -> Elected {
    Elected::Leader { leader, isr: on.isr.to_vec(), recipients: recipients.to_vec(), unclean: false }
}

fn offline(on: &ElectionInput<'_>, rules: &Rules) -> Elected {
    let planted = rules.planted;
    let recipients = on.online.to_vec();
    let live_isr: Vec<BrokerId> = on
        .isr
        .iter()
        .copied()
        .filter(|member| on.online.contains(member) || planted.elects_the_dead())
        .collect();
    let is_online = |replica: &&BrokerId| on.online.contains(replica);
    // The election looks for a leader among the assigned replicas. An ISR member that is no longer an assigned replica
    // is therefore never elected.
    if let Some(leader) = on
        .assignment
        .iter()
        .find(|replica| live_isr.contains(replica) || planted.elects_outsiders() && is_online(replica))
    {
        return Elected::Leader { leader: *leader, isr: live_isr, recipients, unclean: false };
    }
    match on.assignment.iter().find(is_online) {
        Some(leader) if on.unclean_allowed || planted.elects_uncleanly() => {
            Elected::Leader { leader: *leader, isr: vec![*leader], recipients, unclean: true }
        }
        Some(_) => Elected::Failed("no replica in the ISR is online, and unclean election is off"),
        None => Elected::Failed("no replica is online"),
    }
}

fn controlled_shutdown(on: &ElectionInput<'_>, rules: &Rules) -> Elected {
    let stays = |replica: &&BrokerId| on.online.contains(replica) && on.isr.contains(replica);
    let Some(leader) = on.assignment.iter().find(stays) else {
        return Elected::Failed("no other replica in the ISR is online");
    };
    let includes_leaving = rules.leaving_leader.is_told();
    let is_told =
        |replica: &BrokerId| on.online.contains(replica) || includes_leaving && on.leaving.contains(replica);
    Elected::Leader {
        leader: *leader,
        isr: on.isr.iter().copied().filter(|member| !on.leaving.contains(member)).collect(),
        recipients: on.assignment.iter().copied().filter(is_told).collect(),
        unclean: false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::era::Era;

    fn ids(ids: &[i32]) -> Vec<BrokerId> {
        ids.iter().map(|id| BrokerId(*id)).collect()
    }

    /// Formats an election result for test assertions: the leader, the ISR and the brokers that are sent LeaderAndIsr,
    /// or the reason why no leader was elected.
    fn shown(elected: Elected) -> String {
        let list = |ids: Vec<BrokerId>| -> Vec<i32> { ids.into_iter().map(|id| id.0).collect() };
        match elected {
            Elected::Leader { leader, isr, recipients, unclean } => {
                let unclean = if unclean { " UNCLEAN" } else { "" };
                format!("{leader} {:?} to {:?}{unclean}", list(isr), list(recipients))
            }
            Elected::NotNeeded => "not needed".to_owned(),
            Elected::Failed(why) => why.to_owned(),
        }
    }

    #[allow(clippy::too_many_arguments, reason = "one argument for each input of an election")]
    fn elect(
        era: &str,
        strategy: Strategy,
        assignment: &[i32],
        target: &[i32],
        leader: i32,
        isr: &[i32],
        online: &[i32],
        leaving: &[i32],
        unclean_allowed: bool,
    ) -> String {
        let on = ElectionInput {
            assignment: &ids(assignment),
            target: &ids(target),
            leader: BrokerId(leader),
            isr: &ids(isr),
            online: &ids(online),
            leaving: &ids(leaving),
            unclean_allowed,
        };
        shown(strategy.elect(&on, &Era::parse(era).expect("a release").rules))
    }

    #[test]
    fn offline_filters_the_isr_and_goes_by_the_assignment() {
        let no_isr = "no replica in the ISR is online, and unclean election is off";
        for (isr, online, unclean, expected) in [
            (vec![1, 2, 3], vec![2, 3], false, "2 [2, 3] to [2, 3]"),
            (vec![1, 3, 2], vec![2, 3], false, "2 [3, 2] to [2, 3]"),
            (vec![1], vec![2, 3], false, no_isr),
            (vec![1], vec![2, 3], true, "2 [2] to [2, 3] UNCLEAN"),
            (vec![1, 3], vec![2, 3], true, "3 [3] to [2, 3]"),
            (vec![], vec![3], true, "3 [3] to [3] UNCLEAN"),
            (vec![1], vec![], true, "no replica is online"),
        ] {
            for era in ["0.10.2", "1.1", "2.8"] {
                let strategy = Strategy::Offline;
                let elected = elect(era, strategy, &[1, 2, 3], &[1, 2, 3], 1, &isr, &online, &[], unclean);
                assert_eq!(elected, expected, "{era}: ISR {isr:?}, online {online:?}");
            }
        }
        let commanded = elect("2.8", Strategy::Unclean, &[1, 2], &[1, 2], -1, &[1], &[2], &[], false);
        assert_eq!(commanded, "2 [2] to [2] UNCLEAN");
        assert!(Strategy::Offline.asks_for_unclean_setting(&ids(&[1]), &ids(&[2])));
        assert!(!Strategy::Offline.asks_for_unclean_setting(&ids(&[1, 2]), &ids(&[2])));
        assert!(!Strategy::Preferred.asks_for_unclean_setting(&ids(&[1]), &ids(&[2])));
    }

    #[test]
    fn preferred_keeps_the_isr() {
        let strategy = Strategy::Preferred;
        for (era, leader, isr, online, expected) in [
            ("2.8", 2, vec![2, 1, 3], vec![1, 2], "1 [2, 1, 3] to [1, 2, 3]"),
            ("2.8", 2, vec![2, 3], vec![1, 2, 3], "the preferred replica is not online or not in the ISR"),
            ("2.8", 2, vec![1, 2], vec![2, 3], "the preferred replica is not online or not in the ISR"),
            ("0.10.2", 1, vec![1, 2], vec![1, 2], "not needed"),
            ("1.1", 1, vec![1, 2], vec![1, 2], "1 [1, 2] to [1, 2, 3]"),
            ("2.8", 1, vec![1, 2], vec![1, 2], "1 [1, 2] to [1, 2, 3]"), // the caller filters this case out
        ] {
            let elected = elect(era, strategy, &[1, 2, 3], &[1, 2, 3], leader, &isr, &online, &[], true);
            assert_eq!(elected, expected, "{era}: leader {leader}, ISR {isr:?}, online {online:?}");
        }
    }

    #[test]
    fn reassignment_keeps_the_isr_and_notifies_the_target_replicas() {
        let strategy = Strategy::Reassignment;
        let elected = elect("2.8", strategy, &[2, 3, 1], &[2, 3], 1, &[1, 2, 3], &[1, 2, 3], &[], false);
        assert_eq!(elected, "2 [1, 2, 3] to [2, 3]");
        let elected = elect("2.8", strategy, &[2, 3, 1], &[2, 3], 1, &[1], &[1, 2, 3], &[], true);
        assert_eq!(elected, "no target replica is online and in the ISR");
    }

    #[test]
    fn a_controlled_shutdown_removes_the_broker_from_the_isr() {
        let strategy = Strategy::ControlledShutdown;
        for (era, isr, online, expected) in [
            ("1.0", vec![1, 2, 3], vec![2, 3], "2 [2, 3] to [1, 2, 3]"),
            ("1.1", vec![1, 2, 3], vec![2, 3], "2 [2, 3] to [2, 3]"),
            ("2.1", vec![1, 2, 3], vec![2, 3], "2 [2, 3] to [1, 2, 3]"),
            ("2.1", vec![1, 3], vec![2, 3], "3 [3] to [1, 2, 3]"),
            ("2.1", vec![1, 2, 3], vec![3], "3 [2, 3] to [1, 3]"),
            ("2.1", vec![1], vec![2, 3], "no other replica in the ISR is online"),
        ] {
            let elected = elect(era, strategy, &[1, 2, 3], &[1, 2, 3], 1, &isr, &online, &[1], true);
            assert_eq!(elected, expected, "{era}: ISR {isr:?}, online {online:?}");
        }
    }
}
