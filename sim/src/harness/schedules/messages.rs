//! The random faults that lose or delay the requests of one API, or their responses.

use super::candidate::{Candidate, Use};
use super::circumstances::{Circumstances, recoveries_with};
use super::errors::add_for;
use super::steps::{CLIENTS, requests, seconds, wait};
use super::theme::Theme;
use crate::harness::run_history::coverage::{Cell, Length, Point, Target};
use kafka::messages::ApiKey;
use kafka::time::Micros;
use simulator::language::grammar::step::{Delay, Messages, Step};
use simulator::language::grammar::words::Span;
use simulator::trials::draw::Draw;

/// The seconds of a delay. They are above the usual timeouts of `poll`, and below those of requests.
const DELAYS: [u64; 3] = [2, 3, 6];

/// A delay above the default `request.timeout.ms`, so that the request arrives after its own retry.
const BEYOND_TIMEOUT: Micros = Micros(35_000_000);

/// Returns the APIs whose requests the clients have sent, or will send in a recovery.
fn apis(circumstances: &Circumstances<'_>) -> Vec<ApiKey> {
    let is_regular = |api: &ApiKey| kafka::messages::error_response::REFUSABLE.contains(api);
    let mut apis: Vec<ApiKey> =
        ApiKey::ALL.iter().copied().filter(|api| circumstances.usage.expects(*api)).collect();
    apis.retain(|api| is_regular(api) || !recoveries_with(*api).is_empty());
    apis
}

pub(super) fn candidates(draw: Draw, circumstances: &Circumstances<'_>) -> Vec<Candidate> {
    let mut all = Vec::new();
    for api in apis(circumstances) {
        let messages = |response, count| Messages { response, count: Some(count), ..requests(api, CLIENTS) };
        let mut add = |point, weight, step: Step| {
            let cell = Cell::at(step.verb(), point, Target::Api(api));
            let steps = vec![step, wait(seconds(1))];
            add_for(api, Candidate { cell, theme: Theme::Errors, weight, usage: Use::Mild, steps }, &mut all);
        };
        let by = Span(seconds(draw.of(10, &DELAYS)));
        // A slow response is the most common trouble of a start, and every instance of a group should get one.
        let weight = match api {
            ApiKey::OffsetFetch => 8,
            _ if recoveries_with(api).is_empty() => 1,
            _ => 3,
        };
        add(
            Point::WithoutResponse,
            weight,
            Step::Delay(Delay::of(messages(true, draw.between(11, 2, 4) as u32), by)),
        );
        // Without the response to JoinGroup, a new member joins twice, and its group waits for a whole session.
        let weight = match api {
            ApiKey::Produce => 5,
            ApiKey::JoinGroup => 1,
            _ => 2,
        };
        add(Point::WithoutResponse, weight, Step::Drop(messages(true, 1)));
        // Only a request that changes something differs from its response in what its loss or delay does.
        if matches!(api, ApiKey::Produce | ApiKey::OffsetCommit | ApiKey::EndTxn | ApiKey::ShareAcknowledge) {
            add(Point::Before, 1, Step::Delay(Delay::of(messages(false, 1), by)));
            add(Point::Before, 1, Step::Drop(messages(false, 1)));
            let late = Step::Delay(Delay::of(messages(false, 1), Span(BEYOND_TIMEOUT)));
            all.push(Candidate {
                cell: Cell {
                    length: Length::BeyondTimeouts,
                    ..Cell::at(late.verb(), Point::Before, Target::Api(api))
                },
                theme: Theme::Errors,
                weight: 3,
                usage: Use::Last,
                steps: vec![late, wait(BEYOND_TIMEOUT + seconds(5))],
            });
        }
    }
    all
}

/// Returns the faults that hold the commits of a group while a new member joins, so that they have an old generation or
/// member epoch when they arrive.
pub(super) fn overtaken_commits(
    name: &str,
    join: Option<Step>,
    circumstances: &Circumstances<'_>,
) -> Vec<Candidate> {
    let Some(join) = join else { return Vec::new() };
    let mut all = Vec::new();
    for api in [ApiKey::OffsetCommit, ApiKey::TxnOffsetCommit] {
        if !circumstances.usage.expects(api) {
            continue;
        }
        let hold = Step::Hold(Messages { name: Some(name.to_owned()), ..requests(api, CLIENTS) });
        all.push(Candidate {
            cell: Cell::at(join.verb(), Point::Before, Target::Api(api)),
            theme: Theme::Starts,
            weight: 3,
            usage: Use::Alone,
            steps: vec![
                hold,
                join.clone(),
                wait(seconds(4)),
                Step::Release(name.to_owned()),
                wait(seconds(1)),
            ],
        });
    }
    all
}
