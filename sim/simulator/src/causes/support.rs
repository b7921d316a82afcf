//! The timings under which a candidate fix is tested, and the results of those tests.

use kafka::time::Time;

/// A way to vary the timing in the reruns of a failing test case. The reruns check that a candidate fix does not just
/// hide the failure.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Timing {
    /// The rerun uses different network latencies from the point where the candidate fix first has an effect. Before
    /// that point, it matches the failing run. This keeps the conditions that led to the failure, so even a rare race
    /// is likely to occur again.
    Latencies,
    /// Tests a candidate fix by rerunning the failing test case with much more network jitter. The jitter starts
    /// shortly before the fix first has an effect. If the fix only makes a race less likely, the jitter makes the
    /// failure occur despite the fix.
    Delays,
    /// Tests a candidate fix by rerunning the failing test case from its start with another seed.
    Seed,
}

/// A candidate fix is tested with pairs of reruns, one with the fix and one without. This type describes how the timing
/// of one such pair differs from that of the original failing run.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Variation {
    pub timing: Timing,
    pub round: u64,
    /// The number of simulation events for which the rerun is identical to the failing run, before its timing is
    /// changed. `None` if the timing is changed from the start.
    pub after: Option<u64>,
}

/// The evidence that a candidate fix prevents a test case's failure, from comparing reruns with and without the fix.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Support {
    /// The simulated time at which a candidate fix first has an effect. Up to this time, the failing run and its rerun
    /// with the fix are identical.
    pub same_until: Time,
    /// The number of pairs of reruns with which a candidate fix was tested. In each pair, the failing test case runs
    /// once with the fix and once without.
    pub pairs: usize,
    /// The number of reruns that reproduced the test case's failure when the candidate fix was not applied.
    pub without_fix: usize,
    /// How many of the pairs had more jitter than the scenario's network.
    pub jittered_pairs: usize,
    /// How many of the reruns in `without_fix` had more jitter.
    pub jittered_without_fix: usize,
    /// The number of reruns with the candidate fix in which the failure still occurred.
    pub with_fix: usize,
    /// The evidence that known Kafka bugs were triggered in the failing run. There is one sentence for each bug that
    /// the candidate fix prevents. A bug that the simulator can switch off directly needs no evidence, and has no
    /// sentence.
    pub evidence: Vec<String>,
}

/// The times of a simulation run's events, used to find where two runs diverge. There is one element for each event:
/// (simulated time, number of events so far).
pub(super) type Schedule = Vec<(Time, u64)>;
