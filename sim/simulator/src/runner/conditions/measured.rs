//! Evaluates the conditions on measurements: acknowledgement latency, metrics, and inactivity.

use super::Evaluate;
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::measured::{MetricIs, WaitIs};
use crate::language::grammar::words::Span;
use crate::metrics::Value;
use crate::runner::watch::Watch;

impl Evaluate<WaitIs> for claim::Waited {
    fn holds(is: &WaitIs, watch: &Watch<'_>) -> bool {
        let world = watch.world;
        let Some(longest) = world.checks.ledger.longest_wait_for(is.of.0, &world.nodes) else { return false };
        is.at_least.is_none_or(|least| longest >= least.0) && is.at_most.is_none_or(|most| longest <= most.0)
    }

    fn what_is(is: &WaitIs, watch: &Watch<'_>) -> Vec<String> {
        let (world, partition) = (watch.world, is.of.0);
        vec![match world.checks.ledger.longest_wait_for(partition, &world.nodes) {
            Some(longest) => {
                format!("a write to {partition} has waited {} ms, and none longer", longest.millis())
            }
            None => watch.longest_wait_in_words(partition),
        }]
    }
}

impl MetricIs {
    /// Returns whether the metric is within the bounds. `unit` converts a bound to thousandths, the metric's scale.
    fn holds(&self, unit: u64, watch: &Watch<'_>) -> bool {
        let Some(measured) = watch.metric(self) else { return false };
        let Value(Some(value)) = measured else {
            return measured.is_below_zero(&self.name) && self.at_least.is_none();
        };
        self.at_least.is_none_or(|least| value >= least.saturating_mul(unit))
            && self.at_most.is_none_or(|most| value <= most.saturating_mul(unit))
    }
}

impl Evaluate<MetricIs> for claim::Metric {
    fn holds(is: &MetricIs, watch: &Watch<'_>) -> bool {
        is.holds(1000, watch)
    }

    fn what_is(is: &MetricIs, watch: &Watch<'_>) -> Vec<String> {
        vec![watch.metric_in_words(is)]
    }
}

impl Evaluate<MetricIs> for claim::MetricPercent {
    fn holds(is: &MetricIs, watch: &Watch<'_>) -> bool {
        is.holds(10, watch)
    }

    fn what_is(is: &MetricIs, watch: &Watch<'_>) -> Vec<String> {
        vec![watch.metric_in_words(is)]
    }
}

impl Evaluate<Span> for claim::Quiet {
    fn holds(span: &Span, watch: &Watch<'_>) -> bool {
        watch.is_quiet(span.0)
    }

    fn what_is(_: &Span, watch: &Watch<'_>) -> Vec<String> {
        watch.unrest_in_words()
    }
}
