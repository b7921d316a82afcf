//! Evaluates the conditions on whether records were acknowledged, failed or were read.

use super::Evaluate;
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::records::Reading;
use crate::language::grammar::words::Many;
use crate::runner::sends::SendResult;
use crate::runner::watch::Watch;

fn in_words(values: &Many<String>, watch: &Watch<'_>) -> Vec<String> {
    let (ledger, nodes) = (&watch.world.checks.ledger, &watch.world.nodes);
    values.0.iter().map(|value| watch.sends.in_words(value, ledger, nodes, watch.era)).collect()
}

impl Evaluate<Many<String>> for claim::Acked {
    fn holds(many: &Many<String>, watch: &Watch<'_>) -> bool {
        many.0.iter().all(|value| matches!(watch.result_of(value), Some(SendResult::Acked(_))))
    }

    fn what_is(many: &Many<String>, watch: &Watch<'_>) -> Vec<String> {
        in_words(many, watch)
    }
}

impl Evaluate<Many<String>> for claim::Failed {
    fn holds(many: &Many<String>, watch: &Watch<'_>) -> bool {
        many.0.iter().all(|value| matches!(watch.result_of(value), Some(SendResult::Failed(..))))
    }

    fn what_is(many: &Many<String>, watch: &Watch<'_>) -> Vec<String> {
        in_words(many, watch)
    }
}

impl Evaluate<Reading> for claim::Read {
    fn holds(reading: &Reading, watch: &Watch<'_>) -> bool {
        let by = reading.by.as_ref().map(|name| watch.world.nodes.find(name));
        reading.values.0.iter().all(|value| match by {
            None => watch.sends.is_read(value, None),
            Some(None) => false,
            Some(by) => watch.sends.is_read(value, by),
        })
    }

    fn what_is(reading: &Reading, watch: &Watch<'_>) -> Vec<String> {
        in_words(&reading.values, watch)
    }
}
