//! Finds the single setting that would help most, by running it.
//!
//! Each candidate runs against the two most harmful incidents, with their worst seeds. The best candidate then runs
//! against all incidents and seeds. It is advised only if it still reduces the harm in total.

use super::costs::{self, Cost, Harm, Row, measured};
use super::incidents::{Incident, Subject};
use crate::scenarios::given::{Given, belongs_to_somebody};
use crate::scenarios::validate::ValidScenario;
use std::cmp::Reverse;
use std::ops::Range;

/// How many incidents each candidate is tried on.
const TRIED_ON: usize = 2;
/// By how many percent a setting must reduce a harm, to count as a help.
const LEAST_GAIN: u64 = 10;

/// A setting that operators change against outages.
pub(super) struct Candidate {
    name: &'static str,
    value: &'static str,
    /// What the setting costs, which the incidents do not show.
    pub price: &'static str,
    /// Returns whether the setting can reduce a harm that these runs have.
    may_help: fn(&Cost) -> bool,
}

fn loses(cost: &Cost) -> bool {
    cost.records_lost + cost.records_skipped > 0 || !cost.violated.is_empty()
}

fn fails(cost: &Cost) -> bool {
    cost.records_failed > 0
}

fn waits(cost: &Cost) -> bool {
    cost.longest_send().max(cost.longest_processing()) > 1_000_000
}

fn consumers_wait(cost: &Cost) -> bool {
    cost.longest_processing() > 1_000_000
}

const fn candidate(
    name: &'static str,
    value: &'static str,
    may_help: fn(&Cost) -> bool,
    price: &'static str,
) -> Candidate {
    Candidate { name, value, price, may_help }
}

const SOONER_DEAD: &str =
    "A broker that pauses for this long, for example in a garbage collection, loses its leaderships.";

static CANDIDATES: [Candidate; 12] = [
    candidate("acks", "all", loses, "Every send waits for the followers."),
    candidate(
        "min.insync.replicas",
        "2",
        |cost| loses(cost) || fails(cost) || cost.longest_send() > 40_000_000,
        "Writes with acks=all fail while a partition has one replica in sync.",
    ),
    candidate(
        "unclean.leader.election.enable",
        "false",
        loses,
        "A partition stays offline until an in-sync replica returns.",
    ),
    candidate(
        "delivery.timeout.ms",
        "300000",
        fails,
        "An application learns of a failed record only after five minutes.",
    ),
    candidate(
        "retries",
        "2147483647",
        fails,
        "Without idempotence, retries can duplicate and reorder records.",
    ),
    candidate("controlled.shutdown.enable", "true", waits, "A broker takes longer to stop."),
    candidate(
        "request.timeout.ms",
        "5000",
        waits,
        "A request that takes over 5 s is sent again, which adds load and, without idempotence, can duplicate records.",
    ),
    candidate("broker.session.timeout.ms", "4500", waits, SOONER_DEAD),
    candidate("zookeeper.session.timeout.ms", "6000", waits, SOONER_DEAD),
    candidate("replica.lag.time.max.ms", "10000", waits, "Followers leave the ISR more often under load."),
    candidate(
        "session.timeout.ms",
        "10000",
        consumers_wait,
        "A consumer whose process stands still for 10 s causes a rebalance.",
    ),
    candidate("max.poll.records", "50", consumers_wait, "Consumers poll and commit more often."),
];

impl Candidate {
    pub fn setting(&self) -> Given {
        (self.name.to_owned(), self.value.to_owned())
    }
}

/// The result of trying the candidates.
pub(super) struct Advice {
    /// The settings that were run.
    pub tried: Vec<Given>,
    /// The setting that helps most, and all incidents with it.
    pub best: Option<(&'static Candidate, Vec<Row>)>,
}

/// Returns the user's settings with one more, which replaces a setting of the same name.
pub(super) fn with(set: &[Given], also: Option<&Given>) -> Vec<Given> {
    let others = set.iter().filter(|(name, _)| also.is_none_or(|also| also.0 != *name));
    others.chain(also).cloned().collect()
}

fn total<'a>(costs: impl Iterator<Item = &'a Cost>) -> Harm {
    costs.fold(Harm::default(), |sum, cost| std::array::from_fn(|kind| sum[kind] + cost.harm()[kind]))
}

/// Returns whether the most severe kind of harm that clearly differs is lower in `after`.
pub(super) fn is_better(after: Harm, before: Harm) -> bool {
    let is_clearly_below = |low: u64, high: u64| low * 100 < high * (100 - LEAST_GAIN);
    let mut kinds = after.into_iter().zip(before);
    kinds
        .find(|(after, before)| is_clearly_below(*after.min(before), *after.max(before)))
        .is_some_and(|(after, before)| after < before)
}

pub(super) fn advice(subject: &Subject, rows: &[Row], set: &[Given], seeds: &Range<u64>) -> Advice {
    let mut worst: Vec<_> =
        rows.iter().filter_map(|row| Some((row.incident, row.runs.as_ref().ok()?))).collect();
    worst.sort_by_key(|(_, runs)| Reverse(runs.of_seed.harm()));
    worst.truncate(TRIED_ON);
    let scenarios = |candidate: &'static Candidate| {
        belongs_to_somebody(&subject.cluster.names, candidate.name, &subject.era).ok()?;
        let set = with(set, Some(&candidate.setting()));
        let all: Vec<ValidScenario> =
            worst.iter().map(|(it, _)| subject.scenario(*it, &set).ok()).collect::<Option<_>>()?;
        let has_effect =
            |ready: &ValidScenario| !ready.unused.iter().any(|name| name.starts_with(candidate.name));
        all.iter().all(has_effect).then_some((candidate, all))
    };
    let may_help = |candidate: &&Candidate| worst.iter().any(|(_, runs)| (candidate.may_help)(&runs.worst));
    let tried: Vec<_> = CANDIDATES.iter().filter(may_help).filter_map(scenarios).collect();
    let runs =
        tried.iter().flat_map(|(_, all)| all.iter().zip(&worst).map(|(ready, (_, runs))| (ready, runs.seed)));
    let costs = costs::run_all(&runs.collect::<Vec<_>>(), "single settings");
    let before = total(worst.iter().map(|(_, runs)| &runs.of_seed));
    let harms =
        tried.iter().zip(costs.chunks(worst.len().max(1))).map(|((it, _), costs)| (*it, total(costs.iter())));
    let best = harms.filter(|(_, harm)| is_better(*harm, before)).reduce(|best, other| {
        if is_better(other.1, best.1) || !is_better(best.1, other.1) && other.1 < best.1 {
            other
        } else {
            best
        }
    });
    let confirmed = best.map(|(candidate, _)| {
        let set = with(set, Some(&candidate.setting()));
        (candidate, costs::rows(subject, &Incident::STANDARD, &set, seeds, "the best setting"))
    });
    let harm = |rows: &[Row]| total(measured(rows).map(|(_, cost)| cost));
    Advice {
        tried: tried.iter().map(|(candidate, _)| candidate.setting()).collect(),
        best: confirmed.filter(|(_, after)| is_better(harm(after), harm(rows))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shorter_wait_does_not_make_up_for_a_lost_record_and_noise_is_no_gain() {
        assert!(is_better([0, 0, 9, 0, 0, 900], [1, 0, 0, 0, 0, 10]));
        assert!(!is_better([1, 0, 0, 0, 0, 10], [0, 0, 0, 0, 0, 900]));
        assert!(is_better([0, 0, 101, 0, 0, 500], [0, 0, 100, 0, 0, 900]));
        assert!(!is_better([0, 0, 0, 0, 0, 850], [0, 0, 0, 0, 0, 900]));
    }
}
