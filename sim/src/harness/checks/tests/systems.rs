//! Systems with the feeds `orders` (a topic) and `posts` (a command), the store `rows`, and a check.

use super::run::{ALL, AT_LEAST_ONCE, INSTANCE, Run, second};
use crate::harness::checks::failure::Kind;
use crate::harness::run_history::system::{CommandFailure, Reading};
use crate::harness::run_history::{Ending, Entry, Lane, Log, Position, State};
use simulator::base::real_programs::incident::What;
use simulator::base::real_programs::instance::Exit;
use simulator::base::real_programs::system::{Caller, Direction, ExchangeFault};
use simulator::language::grammar::step::expectation::Dataset;
use simulator::language::grammar::step::outline::{FeedOutline, Outline};
use std::sync::Arc;

pub fn posts() -> Dataset {
    Dataset::Calls("posts".parse().unwrap())
}

fn rows() -> Dataset {
    Dataset::Store("rows".parse().unwrap())
}

pub fn failure() -> CommandFailure {
    CommandFailure { message: "it failed".to_owned(), output: Vec::new() }
}

/// Returns a run in which `posts` has had `a` and `b` accepted, and has failed for `c`.
pub fn system(expectation: &str) -> Run {
    let outline = Outline {
        feeds: vec![FeedOutline { name: "posts".parse().unwrap(), rate: 1.0, numeric: false, records: None }],
        stores: vec!["rows".parse().unwrap()],
        ..Outline::default()
    };
    let mut run = Run::of(AT_LEAST_ONCE);
    run.service.plan.expectations = vec![outline.resolve(expectation.parse().unwrap())];
    run.observed().system.read.insert(outline.stores[0], Reading::default());
    run.observed().logs.insert(rows(), Log::default());
    run.service.plan.system = Some(Arc::new(outline));
    run.has(posts(), State::Committed, "a b").has(posts(), State::Unconfirmed, "c")
}

impl Run {
    /// Appends a line or a call for each word. `+` joins the ids of one line.
    pub fn has(mut self, dataset: Dataset, state: State, words: &str) -> Run {
        let log = self.observed().logs.entry(dataset).or_default();
        for word in words.split_whitespace() {
            let position = Position { lane: Lane::Whole(dataset), rank: log.entries.len() as i64 };
            for (place_in_item, id) in (0..).zip(word.split('+')) {
                let entry =
                    Entry::outside_kafka(Some(id.into()), position, state, second(position.rank as u64));
                log.entries.push(Entry { place_in_item, ..entry });
            }
        }
        self
    }

    pub fn stores(self, lines: &str) -> Run {
        self.has(rows(), State::Committed, lines)
    }

    pub fn checks(mut self, result: Option<Result<(), CommandFailure>>) -> Run {
        Arc::make_mut(self.service.plan.system.as_mut().unwrap()).checked = true;
        self.observed().system.check = result;
        self
    }

    pub fn kinds(&self) -> Vec<Kind> {
        self.verdict().failures.iter().map(|failure| failure.kind).collect()
    }
}

#[test]
fn a_correct_system_passes() {
    let cases = [
        ("stores each accepted id", system("posts:rows:exactly-once").stores("b a")),
        ("also stores an id whose command has failed", system("posts:rows:exactly-once").stores("a b c")),
        ("stores several ids in one line", system("orders:rows:exactly-once").stores("a+b c+d")),
        ("keeps the order", system("orders:rows:in-order").stores("a b+c d a")),
        ("announces each row", system("rows:invoices:at-least-once").stores("a b").writes("b a a")),
        ("keeps a feed out of a store", system("posts:rows:never")),
        ("passes its check", system("posts:rows:at-least-once").stores("a b").checks(Some(Ok(())))),
        (
            "lacks a row whose record Kafka has lost on the way",
            system("orders:rows:at-least-once").stores("a b c").loses("d", None),
        ),
    ];
    for (name, mut run) in cases {
        run.cluster.service = Some(run.service.clone());
        assert_eq!(run.kinds(), [], "a system that {name}: {:?}", run.verdict().findings());
    }
}

#[test]
fn a_wrong_system_fails() {
    let mut unread = system("posts:rows:never");
    unread.observed().system.read.clear();
    let mut refused = system("posts:rows:never");
    refused.observed().logs.get_mut(&posts()).unwrap().entries.drain(..2);
    let cases = [
        ("loses an accepted id", system("posts:rows:at-least-once").stores("a c"), Kind::Lost),
        ("books twice", system("orders:rows:exactly-once").stores("a b+c c d"), Kind::Duplicated),
        (
            "books an id twice whose command has failed",
            system("posts:rows:exactly-once").stores("a b c c"),
            Kind::Duplicated,
        ),
        ("stops for good", system("rows:invoices:at-least-once").stores("a b c d").writes("a"), Kind::Lost),
        ("changes the order", system("orders:rows:in-order").stores("b a c d"), Kind::OutOfOrder),
        (
            "does not announce a row",
            system("rows:invoices:at-least-once").stores("a b").writes("a"),
            Kind::Lost,
        ),
        ("stores an id that it has refused", system("posts:rows:never").stores("c"), Kind::Forbidden),
        (
            "fails its check",
            system("posts:rows:at-least-once").stores("a b").checks(Some(Err(failure()))),
            Kind::CheckFailed,
        ),
        ("has nothing in its input", system("rows:invoices:never"), Kind::NotJudged),
        ("has a feed whose command reaches nothing", refused, Kind::NotJudged),
        ("has a store that was never read", unread, Kind::NotJudged),
        (
            "has lost its server",
            system("orders:rows:at-least-once").ends(Ending::Broken(failure())),
            Kind::NotJudged,
        ),
    ];
    for (name, run, kind) in cases {
        assert_eq!(run.kinds(), [kind], "a system that {name}: {:?}", run.verdict().findings());
    }
}

#[test]
fn a_topic_that_nobody_reads_is_no_backlog() {
    let mut run = system("invoices:rows:at-least-once").writes("a b").stores("a");
    assert_eq!(run.kinds(), [Kind::Behind]);
    run.service.positions.unread.insert(kafka::ids::Topic::new("invoices"));
    assert_eq!(run.kinds(), [Kind::Lost]);
}

#[test]
fn a_check_alone_must_have_run() {
    for (result, kinds) in [(Some(Ok(())), &[][..]), (None, &[Kind::NotJudged])] {
        let mut run = system("posts:rows:never").checks(result);
        run.service.plan.expectations.clear();
        assert_eq!(run.kinds(), kinds);
    }
}

#[test]
fn an_exit_after_a_lost_reply_has_a_cause() {
    let lost = What::Disturbed {
        caller: Caller::Instance(INSTANCE),
        server: "db".parse().unwrap(),
        fault: ExchangeFault::Lose(Direction::Reply),
    };
    let run = || system("orders:rows:at-least-once").stores(ALL).fails_on("exit");
    let exit = || What::Exited(Exit::Code(1));
    assert_eq!(
        [run().sees(8, lost).sees(9, exit()), run().sees(9, exit())].map(|run| run.kinds().len()),
        [0, 1]
    );
}
