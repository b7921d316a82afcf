//! The random faults that outlast the clients' default timeouts. They are used only in virtual time, where waiting
//! costs almost nothing.

use super::candidate::Candidate;
use super::steps::{CLIENTS, Direction, cut, kind_of_cut, link, seconds, to_instance, wait};
use super::theme::Theme;
use crate::harness::run_history::coverage::Length;
use kafka::time::Micros;
use simulator::base::real_programs::instance::InstanceId;
use simulator::language::grammar::step::{InstanceStep, Step};
use simulator::language::grammar::words::Span;
use simulator::trials::draw::Draw;

/// The durations in seconds. Each is just above a default: `request.timeout.ms`; `session.timeout.ms`;
/// `transaction.timeout.ms` and `max.block.ms`; `delivery.timeout.ms`; `max.poll.interval.ms`.
const SECONDS: [u64; 5] = [35, 50, 65, 125, 305];

/// Returns the outages that last at most `longest`.
pub(super) fn candidates(
    draw: Draw,
    longest: Micros,
    brokers: &[String],
    instances: &[InstanceId],
) -> Vec<Candidate> {
    let possible: Vec<Micros> = SECONDS.into_iter().map(seconds).filter(|span| *span <= longest).collect();
    if possible.is_empty() {
        return Vec::new();
    }
    let span = draw.of(15, &possible);
    let mut brokers: Vec<&str> = brokers.iter().map(String::as_str).collect();
    if draw.one_in(17, 3) {
        brokers = vec![draw.of(16, &brokers)];
    }
    let pause = InstanceStep { span: Some(Span(span)), ..to_instance(draw.of(16, instances)) };
    let mut all = vec![
        Candidate::at_any_time(
            Theme::Cluster,
            6,
            cut(link(&[CLIENTS], &brokers), Direction::Both, kind_of_cut(draw), span),
        ),
        Candidate::at_any_time(Theme::Cluster, 2, vec![Step::PauseInstance(pause), wait(span)]),
    ];
    for candidate in &mut all {
        candidate.cell.length = Length::BeyondTimeouts;
    }
    all
}
