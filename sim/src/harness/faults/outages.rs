//! The random faults that outlast the clients' default timeouts. They are used only in virtual time, where waiting
//! costs almost nothing.

use super::steps::{CLIENTS, Direction, cut, link, seconds, to_instance, wait};
use kafka::time::Micros;
use simulator::scenarios::step::{InstanceStep, Step};
use simulator::scenarios::words::Span;
use simulator::search::explore::draw::Draw;
use simulator::simulation::instances::InstanceId;

/// One fault in this many is an outage.
const ONE_IN: u64 = 12;

/// The durations in seconds. Each is just above a default: `request.timeout.ms`; `session.timeout.ms`;
/// `transaction.timeout.ms` and `max.block.ms`; `delivery.timeout.ms`; `max.poll.interval.ms`.
const SECONDS: [u64; 5] = [35, 50, 65, 125, 305];

/// Returns the steps of an outage of at most `longest`, if `draw` chooses one.
pub(super) fn steps(
    draw: Draw,
    longest: Micros,
    brokers: &[String],
    instances: &[InstanceId],
) -> Option<Vec<Step>> {
    let possible: Vec<u64> =
        SECONDS.into_iter().filter(|seconds| seconds * 1000 <= longest.millis()).collect();
    if possible.is_empty() || !draw.one_in(13, ONE_IN) {
        return None;
    }
    let span = seconds(draw.of(14, &possible));
    let brokers: Vec<&str> = brokers.iter().map(String::as_str).collect();
    Some(match draw.up_to(15, 3) {
        0 => cut(link(&[CLIENTS], &[draw.of(16, &brokers)]), Direction::Both, span),
        1 => {
            let pause = InstanceStep { span: Some(Span(span)), ..to_instance(draw.of(16, instances)) };
            vec![Step::PauseInstance(pause), wait(span)]
        }
        _ => cut(link(&[CLIENTS], &brokers), Direction::Both, span),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use simulator::search::explore::draw::{Draws, Purpose};
    use std::collections::BTreeSet;

    #[test]
    fn no_outage_is_longer_than_the_limit() {
        let spans = |seconds: i64| -> BTreeSet<String> {
            let draws = Draws::new(1);
            let longest = Micros::from_millis(seconds * 1000);
            let outage = |number| {
                steps(
                    draws.about(Purpose::Fault, number),
                    longest,
                    &["b".into()],
                    &[InstanceId::of_command(1)],
                )
            };
            (0..300)
                .filter_map(outage)
                .map(|steps| serde_json::json!(steps[1])["run_for"].as_str().unwrap().into())
                .collect()
        };
        assert!(spans(30).is_empty());
        assert_eq!(Vec::from_iter(spans(60)), ["35s", "50s"]);
    }
}
