//! How a follower truncates its log after a leader change. If it truncates too much, it can lose committed records. If
//! it truncates too little, its log diverges from the leader's.
//!
//! 1. The replica becomes a follower ([`begin`]), and does one of three things. It truncates to its high watermark
//!    immediately. Or it asks the leader for the end offset of its newest epoch. Or it starts to fetch, and relies on
//!    the fetch response to report any divergence.
//! 2. The leader responds ([`decide`]). The follower truncates, and may then ask for the end offset of an older epoch.
//!
//! The tests in this file show where each truncation method fails. The method `to-high-watermark` can truncate
//! committed records, or keep records that the new leader has overwritten (KIP-101). The method `to-epoch-end` trusts
//! the returned end offset even if the leader never had the requested epoch (KIP-279).
//!
//! A scenario can select a truncation method that needs newer request versions than its Kafka release has. Both brokers
//! then use the versions that the method needs. The functions at the end of this file compute these versions.

use crate::era::{Era, Release};
use crate::ids::{LeaderEpoch, Offset};
use crate::log::leader_epochs::EpochEntry;
use crate::messages::ApiKey;
use crate::messages::offsets_for_leader_epoch::EpochEndOffset;
use crate::rules::replica::earliest_epoch::{EarliestEpoch, end_offset_for};
use crate::rules::replica::empty_epoch_cache::{self, EmptyEpochCache};
use crate::safety::ReplicaCheck;

rule! {
    /// Where a follower of a new leader truncates its log before it fetches.
    Truncation("truncation", Copying) {
        /// The follower truncates to its own high watermark, which lags one fetch behind the leader's.
        ToHighWatermark("to-high-watermark", "before KIP-101", [(Release::FIRST, Release::new_0(11, 0, 0))]),
        /// The follower truncates to the end offset that the leader returns for the follower's last epoch.
        ToEpochEnd("to-epoch-end", "KIP-101", [(Release::new_0(11, 0, 0), Release::new(2, 0, 0))]),
        /// The leader returns an end offset and the epoch that it belongs to. The follower truncates and repeats the
        /// request until it reaches an epoch that both replicas have.
        ToCommonEpoch("to-common-epoch", "KIP-279", [(Release::new(2, 0, 0), Release::new(2, 8, 0))]),
        /// The follower truncates when a fetch response reports a diverging epoch. The follower needs no
        /// OffsetsForLeaderEpoch request.
        OnFetch("on-fetch", "KIP-595", [(Release::new(2, 8, 0), Release::NEXT)]),
    }
}

/// What a replica does first when it becomes a follower.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Beginning {
    /// The new follower truncates its log to the high watermark, and then fetches.
    CutAtHighWatermark,
    /// The replica that has become a follower asks the leader for the end offset of the given leader epoch
    /// (OffsetsForLeaderEpoch).
    Ask(LeaderEpoch),
    /// The replica that has become a follower fetches from its log end offset, without truncating first.
    Fetch,
}

/// What a follower does when the leader has returned the end offset of an epoch.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Cut {
    /// The follower truncates its log to this offset, and then fetches.
    To(Offset),
    /// The follower truncates its log to this offset, and then sends another OffsetsForLeaderEpoch request for its
    /// newest remaining epoch. This is needed if the leader returned an epoch that the follower does not have.
    ToAndAskAgain(Offset),
}

/// The state of a follower's log that the truncation decision uses.
#[derive(Copy, Clone, Debug)]
pub struct FollowerLog<'a> {
    /// The replica's high watermark when it became a follower.
    pub high_watermark: Offset,
    /// The follower's log end offset.
    pub end: Offset,
    /// The entries of the follower's leader epoch cache, oldest first.
    pub epochs: &'a [EpochEntry],
}

/// Returns whether the become-follower transition itself truncates to the high watermark, before any request is sent.
pub fn cuts_on_becoming_follower(rule: Truncation) -> bool {
    match rule {
        Truncation::ToHighWatermark => true,
        Truncation::ToEpochEnd | Truncation::ToCommonEpoch | Truncation::OnFetch => false,
    }
}

/// Returns how a replica starts to truncate its log when it becomes a follower.
///
/// - `newest` is the newest epoch in the replica's leader epoch cache.
/// - `questions` is true if the leader supports OffsetsForLeaderEpoch.
/// - `diverging` is true if the leader can report a diverging epoch in a Fetch response.
pub fn begin(
    rule: Truncation,
    empty: EmptyEpochCache,
    newest: Option<LeaderEpoch>,
    questions: bool,
    diverging: bool,
) -> Beginning {
    match (rule, newest) {
        (Truncation::ToHighWatermark, _) => Beginning::Fetch,
        (Truncation::OnFetch, Some(_)) if diverging => Beginning::Fetch,
        _ if !questions => Beginning::CutAtHighWatermark,
        (_, Some(newest)) => Beginning::Ask(newest),
        (_, None) if empty_epoch_cache::asks(empty) => Beginning::Ask(LeaderEpoch::NONE),
        (_, None) => Beginning::CutAtHighWatermark,
    }
}

/// Returns where the follower truncates, given the epoch end offset that the leader has returned.
pub fn decide(
    rule: Truncation,
    earliest: EarliestEpoch,
    answer: EpochEndOffset,
    follower: FollowerLog<'_>,
) -> Cut {
    let leader_end = answer.end_offset;
    let leader_epoch = match rule {
        Truncation::ToHighWatermark => return Cut::To(follower.high_watermark.min(follower.end)),
        Truncation::ToEpochEnd => None,
        Truncation::ToCommonEpoch | Truncation::OnFetch => {
            answer.leader_epoch.filter(|epoch| *epoch != LeaderEpoch::NONE)
        }
    };
    if leader_end == Offset::NONE {
        return Cut::To(follower.high_watermark.min(follower.end));
    }
    // Before KIP-279, the OffsetsForLeaderEpoch response does not say which epoch its end offset belongs to. The
    // follower truncates to that offset without further checks.
    let Some(leader_epoch) = leader_epoch else {
        return Cut::To(leader_end.min(follower.end));
    };
    let own = end_offset_for(earliest, follower.epochs, follower.end, leader_epoch);
    let differs = own.is_some_and(|(epoch, end)| epoch != leader_epoch || end < leader_end);
    match own.filter(|_| ReplicaCheck::TruncateToCommonEpoch.decides(differs)) {
        Some((epoch, end)) if epoch != leader_epoch => Cut::ToAndAskAgain(end.min(follower.end)),
        Some((_, end)) => Cut::To(end.min(follower.end)),
        None => Cut::To(leader_end.min(follower.end)),
    }
}

/// Returns whether the follower starts to fetch after the truncation `cut`, instead of sending another
/// OffsetsForLeaderEpoch request. The follower can skip that request if the leader will report any remaining divergence
/// in its Fetch response.
pub fn fetches_after_cut(rule: Truncation, cut: Cut, diverging: bool) -> bool {
    match (rule, cut) {
        (_, Cut::To(_)) => true,
        (Truncation::OnFetch, Cut::ToAndAskAgain(_)) => diverging,
        (_, Cut::ToAndAskAgain(_)) => false,
    }
}

/// Returns whether a follower truncates its log when a fetch response reports a diverging epoch.
pub fn cuts_on_fetch(rule: Truncation) -> bool {
    match rule {
        Truncation::OnFetch => true,
        Truncation::ToHighWatermark | Truncation::ToEpochEnd | Truncation::ToCommonEpoch => false,
    }
}

/// Returns whether partition leaders write their leader epoch into record batches. They always do from Kafka 0.11 on.
/// In older releases they do so only if the scenario selects a log truncation method that needs leader epochs.
#[inline]
pub fn batches_carry_epochs(era: &Era) -> bool {
    epoch_api(era).is_some()
}

/// Returns the version of OffsetsForLeaderEpoch between two brokers, or `None` if either does not support the request.
pub fn questions_version(own: &Era, peer: &Era) -> Option<i16> {
    Some(epoch_api(own)?.min(epoch_api(peer)?))
}

/// Returns the version of Fetch that two brokers use with each other.
pub fn fetch_version(own: &Era, peer: &Era) -> i16 {
    fetch_api(own).min(fetch_api(peer))
}

/// Returns whether a Fetch request of this version has the last fetched epoch, which the leader uses to detect
/// divergence.
pub fn fetch_finds_divergence(version: i16) -> bool {
    version >= 12
}

fn epoch_api(era: &Era) -> Option<i16> {
    let needed = match era.rules.truncation {
        Truncation::ToHighWatermark => None,
        Truncation::ToEpochEnd => Some(0),
        Truncation::ToCommonEpoch | Truncation::OnFetch => Some(1),
    };
    ApiKey::OffsetsForLeaderEpoch.newest_version(era.release).max(needed)
}

fn fetch_api(era: &Era) -> i16 {
    let needed = match era.rules.truncation {
        Truncation::OnFetch => 12,
        Truncation::ToHighWatermark | Truncation::ToEpochEnd | Truncation::ToCommonEpoch => 0,
    };
    ApiKey::Fetch.newest_version(era.release).unwrap_or(0).max(needed)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    const RULES: [Truncation; 4] =
        [Truncation::ToHighWatermark, Truncation::ToEpochEnd, Truncation::ToCommonEpoch, Truncation::OnFetch];

    /// Builds a leader epoch cache for a test. `log` has the leader epoch of each record. If `elected` is set, the
    /// cache gets one more entry: the replica was elected leader in that epoch, but appended no records.
    fn cache(log: &[i32], elected: Option<i32>) -> Vec<EpochEntry> {
        let mut epochs: Vec<EpochEntry> = Vec::new();
        let end = log.len() as i64;
        let records = log.iter().enumerate().map(|(offset, epoch)| (*epoch, offset as i64));
        for (epoch, start) in records.chain(elected.map(|epoch| (epoch, end))) {
            if epochs.last().is_none_or(|last| last.epoch.0 < epoch) {
                epochs.push(EpochEntry { epoch: LeaderEpoch(epoch), start: Offset(start) });
            }
        }
        epochs
    }

    struct Replica<'a> {
        log: &'a [i32],
        elected: Option<i32>,
    }

    /// Runs the truncation protocol to completion. Returns how many records the follower keeps, and how many requests
    /// it needed.
    fn run_truncation(
        rule: Truncation,
        leader: &Replica<'_>,
        follower: &Replica<'_>,
        high_watermark: i64,
    ) -> (i64, u32) {
        let (empty, earliest) = (EmptyEpochCache::TruncatesToHighWatermark, EarliestEpoch::StartOfFirst);
        let leader_epochs = cache(leader.log, leader.elected);
        let leader_end = Offset(leader.log.len() as i64);
        let mut log = follower.log.to_vec();
        let mut elected = follower.elected;
        for requests in 0..9 {
            let epochs = cache(&log, elected);
            let state = FollowerLog {
                high_watermark: Offset(high_watermark),
                end: Offset(log.len() as i64),
                epochs: &epochs,
            };
            let newest = epochs.last().map(|entry| entry.epoch);
            let asked = match (rule, begin(rule, empty, newest, true, true)) {
                (Truncation::ToHighWatermark, _) | (_, Beginning::CutAtHighWatermark) => {
                    return (high_watermark.min(log.len() as i64), requests);
                }
                (_, Beginning::Ask(epoch)) => epoch,
                // The follower sends no OffsetsForLeaderEpoch request. Its Fetch request carries the epoch of its last
                // record, and the leader checks that epoch.
                (_, Beginning::Fetch) => newest.expect("the follower has an epoch"),
            };
            let found = end_offset_for(earliest, &leader_epochs, leader_end, asked);
            let (epoch, end_offset) = found.unwrap_or((LeaderEpoch::NONE, Offset::NONE));
            if rule == Truncation::OnFetch && epoch == asked && end_offset >= state.end {
                return (state.end.0, requests);
            }
            let answer = EpochEndOffset { leader_epoch: Some(epoch), end_offset };
            let cut = decide(rule, earliest, answer, state);
            let (Cut::To(to) | Cut::ToAndAskAgain(to)) = cut;
            log.truncate(to.0 as usize);
            elected = None;
            if matches!(cut, Cut::To(_)) && rule != Truncation::OnFetch {
                return (to.0, requests + 1);
            }
        }
        panic!("the truncation protocol does not terminate");
    }

    fn text(replica: &Replica<'_>) -> String {
        let mut text = replica.log.iter().map(i32::to_string).collect::<Vec<_>>().join(" ");
        if let Some(elected) = replica.elected {
            text += &format!(" ({elected})");
        }
        text
    }

    #[test]
    fn situations() {
        let situations: [(&str, Replica<'_>, Replica<'_>, i64); 6] = [
            (
                "follower has everything, knows less committed",
                Replica { log: &[0, 0], elected: Some(1) },
                Replica { log: &[0, 0], elected: None },
                1,
            ),
            (
                "both lost power; new leader wrote at offset 1",
                Replica { log: &[0, 1], elected: None },
                Replica { log: &[0, 0], elected: None },
                2,
            ),
            (
                "two quick elections; epochs the leader never saw",
                Replica { log: &[0, 1, 3], elected: None },
                Replica { log: &[0, 2, 2], elected: None },
                1,
            ),
            (
                "follower had led epoch 1 and written nothing",
                Replica { log: &[0, 0], elected: Some(2) },
                Replica { log: &[0, 0], elected: Some(1) },
                1,
            ),
            (
                "follower is simply behind",
                Replica { log: &[0, 0, 1], elected: None },
                Replica { log: &[0, 0], elected: None },
                1,
            ),
            (
                "follower is empty",
                Replica { log: &[0, 0], elected: None },
                Replica { log: &[], elected: None },
                0,
            ),
        ];
        let mut table = format!("{:<49} {:<9} {:<9} hw", "situation", "leader", "follower");
        for rule in RULES {
            table += &format!(" | {rule:<19}");
        }
        table = table.trim_end().to_owned() + "\n";
        for (situation, leader, follower, high_watermark) in &situations {
            let mut line =
                format!("{situation:<49} {:<9} {:<9} {high_watermark:>2}", text(leader), text(follower));
            for rule in RULES {
                let (kept, requests) = run_truncation(rule, leader, follower, *high_watermark);
                let common =
                    leader.log.iter().zip(follower.log).take_while(|(one, other)| one == other).count()
                        as i64;
                let verdict = match kept.cmp(&common) {
                    std::cmp::Ordering::Less => "overcut",
                    std::cmp::Ordering::Equal => "ok",
                    std::cmp::Ordering::Greater => "DIVERGED",
                };
                line += &format!(" | {:<19}", format!("{kept} {verdict}, {requests} asked"));
            }
            table += line.trim_end();
            table += "\n";
        }
        let expected = "\
situation                                         leader    follower  hw | to-high-watermark   | to-epoch-end        | to-common-epoch     | on-fetch
follower has everything, knows less committed     0 0 (1)   0 0        1 | 1 overcut, 0 asked  | 2 ok, 1 asked       | 2 ok, 1 asked       | 2 ok, 0 asked
both lost power; new leader wrote at offset 1     0 1       0 0        2 | 2 DIVERGED, 0 asked | 1 ok, 1 asked       | 1 ok, 1 asked       | 1 ok, 1 asked
two quick elections; epochs the leader never saw  0 1 3     0 2 2      1 | 1 ok, 0 asked       | 2 DIVERGED, 1 asked | 1 ok, 2 asked       | 1 ok, 1 asked
follower had led epoch 1 and written nothing      0 0 (2)   0 0 (1)    1 | 1 overcut, 0 asked  | 2 ok, 1 asked       | 2 ok, 1 asked       | 2 ok, 1 asked
follower is simply behind                         0 0 1     0 0        1 | 1 overcut, 0 asked  | 2 ok, 1 asked       | 2 ok, 1 asked       | 2 ok, 0 asked
follower is empty                                 0 0                  0 | 0 ok, 0 asked       | 0 ok, 0 asked       | 0 ok, 0 asked       | 0 ok, 0 asked
";
        assert_eq!(table, expected);
    }

    #[test]
    fn an_overridden_rule_raises_the_request_versions_that_it_needs() {
        let swapped = |release: &str, rule: Truncation| {
            let mut era = Era::parse(release).expect("a release");
            era.rules.truncation = rule;
            era
        };
        let old = Era::parse("0.10.2").expect("a release");
        assert_eq!(questions_version(&old, &old), None);
        assert!(!batches_carry_epochs(&old));
        let to_end = swapped("0.10.2", Truncation::ToEpochEnd);
        assert_eq!(questions_version(&to_end, &to_end), Some(0));
        assert!(batches_carry_epochs(&to_end));
        let common = swapped("1.1", Truncation::ToCommonEpoch);
        assert_eq!(questions_version(&common, &common), Some(1));
        let fetch = swapped("2.7", Truncation::OnFetch);
        assert!(fetch_finds_divergence(fetch_version(&fetch, &fetch)));
        assert_eq!(fetch_version(&fetch, &old), 3);
        let newest = Era::of(Release::new(3, 0, 2));
        assert_eq!(newest.rules.truncation.name(), "on-fetch");
        assert!(!fetch_finds_divergence(fetch_version(&newest, &Era::parse("2.6").expect("a release"))));
    }
}
