//! Kinds of services that break their guarantee, and runs that show nothing. None of them may pass.

use super::run::{ALL, AT_LEAST_AS, AT_LEAST_ONCE, EXACTLY_ONCE, IN_ORDER, INSTANCE, Run, SAME};
use crate::harness::checks::failure::Kind;
use crate::harness::run_history::{Ending, Removal, State};
use simulator::base::real_programs::incident::What;
use simulator::base::real_programs::instance::Exit;

/// A description, a run, and the kind and a part of the message of its only failure.
type Case = (&'static str, Run, Kind, &'static str);

fn assert_failures(cases: Vec<Case>) {
    for (name, run, kind, message) in cases {
        let verdict = run.verdict();
        let context = format!("a service that {name}: {:?}", verdict.findings());
        assert_eq!(Vec::from_iter(verdict.failures.iter().map(|failure| failure.kind)), [kind], "{context}");
        assert!(verdict.failures[0].message.contains(message), "{context}");
    }
}

#[test]
fn a_service_that_copies_wrongly_fails() {
    assert_failures(vec![
        ("commits before it writes", Run::of(AT_LEAST_ONCE).writes("a d"), Kind::Lost, "b never reached"),
        ("writes other ids", Run::of(AT_LEAST_ONCE).writes("w x y z"), Kind::Lost, "and 3 more records"),
        (
            "does not repeat an aborted transaction",
            Run::of(EXACTLY_ONCE).appends(("invoices", 0), State::Aborted, "a").writes("b c d"),
            Kind::Lost,
            "a never reached",
        ),
        (
            "skips a record that retention removes",
            Run::of(AT_LEAST_ONCE).removes(0, Removal::Deletion).writes("b c d"),
            Kind::Lost,
            "a never reached",
        ),
        (
            "writes with acks=1",
            Run::of(AT_LEAST_ONCE).writes("a c d").loses("b", Some("acks=1")),
            Kind::Lost,
            "b never reached",
        ),
        (
            "loses one record while Kafka loses another",
            Run::of(AT_LEAST_ONCE).writes("a d").loses("b", None),
            Kind::Lost,
            "c never reached",
        ),
        (
            "has no transactions",
            Run::of(EXACTLY_ONCE).writes("a b b c d"),
            Kind::Duplicated,
            "b reached invoices 2",
        ),
        (
            "both writes and rejects a record",
            Run::of("invoices,rejects:exactly-once").writes(ALL).appends(
                ("rejects", 0),
                State::Committed,
                "c",
            ),
            Kind::Duplicated,
            "c reached",
        ),
        (
            "reads uncommitted input",
            Run::of(AT_LEAST_ONCE).appends(("orders", 0), State::Aborted, "e").commits(5).writes("a b c d e"),
            Kind::AbortedInput,
            "its transaction was aborted",
        ),
        (
            "retries out of order",
            Run::of(IN_ORDER).writes("a c b d"),
            Kind::OutOfOrder,
            "c reached invoices-0 before b",
        ),
    ]);
}

#[test]
fn a_service_that_transforms_wrongly_fails() {
    let counts = ["sum=1 sum=2 sum=4", "sum=3 sum=4"];
    let stamped = [r#"d={"n":4,"at":1}"#, r#"d={"n":4,"at":2}"#];
    assert_failures(vec![
        (
            "filters, and loses a record",
            Run::of(AT_LEAST_AS).beside(["a d"; 2]).writes("d"),
            Kind::Lost,
            "a never",
        ),
        (
            "stops filtering after a restart",
            Run::of(AT_LEAST_AS).beside(["a d"; 2]).writes("a c d"),
            Kind::Differs,
            "c reached invoices, but has no output without faults",
        ),
        (
            "filters, and repeats a record",
            Run::of(SAME).beside(["a d"; 2]).writes("a d d"),
            Kind::Duplicated,
            "d has the same output 2 times",
        ),
        (
            "loses a part of a fan-out",
            Run::of(AT_LEAST_AS).beside(["d=1 d=2"; 2]).writes("d=1 d=1"),
            Kind::Lost,
            "d lacks some of the 2 outputs",
        ),
        (
            "enriches from a cache that a restart empties",
            Run::of(SAME).beside(stamped).writes(r#"d={"n":null,"at":3}"#),
            Kind::Differs,
            "the field `n` is null, and 4 without faults",
        ),
        (
            "gives its records other keys, and loses one",
            Run::of(SAME).beside(["x=a x=b x=c x=d"; 2]).writes("x=a x=c x=d"),
            Kind::Lost,
            "x lacks some of the 4 outputs",
        ),
        (
            "counts a record twice",
            Run::of(SAME).beside(counts).writes("sum=2 sum=5"),
            Kind::Differs,
            "sum ends differently in invoices",
        ),
        (
            "rejects a record because of a fault",
            Run::of("invoices,rejects:same-as-without-faults").beside(["a d"; 2]).writes("a").appends(
                ("rejects", 0),
                State::Committed,
                "d",
            ),
            Kind::Differs,
            "d reached rejects, and without faults invoices",
        ),
    ]);
}

#[test]
fn a_service_that_stops_working_fails() {
    let stuck =
        || Ending::Stuck { partition: "orders-0".to_owned(), offset: 2, waited_ms: 720_000, storm: None };
    let out_of_time = || Ending::OutOfTime { is_progressing: false, waited_ms: None };
    let crashed = || Run::of(AT_LEAST_ONCE).commits(0).sees(1, What::Exited(Exit::Code(3)));
    assert_failures(vec![
        (
            "hangs",
            Run::of(IN_ORDER).writes("a b").commits(2).ends(stuck()),
            Kind::Behind,
            "not advanced orders-0",
        ),
        (
            "is too slow",
            Run::of(AT_LEAST_ONCE).writes("a b").commits(2).ends(out_of_time()),
            Kind::Behind,
            "c has not reached invoices",
        ),
        (
            "never ends its last transaction",
            Run::of(EXACTLY_ONCE)
                .writes("a b c")
                .appends(("invoices", 0), State::Open, "d")
                .ends(out_of_time()),
            Kind::Behind,
            "d has not reached invoices",
        ),
        (
            "crashes at one record",
            crashed().ends(Ending::KeptCrashing { instance: INSTANCE, crashes: 5 }),
            Kind::KeepsCrashing,
            "last with code 3",
        ),
        ("cannot start", crashed().ends(Ending::NeverConnected), Kind::NeverConnected, "it keeps exiting"),
    ]);
}

#[test]
fn a_run_that_shows_nothing_is_not_judged() {
    let mut without_memory = Run::of(AT_LEAST_ONCE).writes("a b");
    without_memory.observed().was_memory_full = true;
    assert_failures(vec![
        (
            "writes nothing in order",
            Run::of(IN_ORDER),
            Kind::NotJudged,
            "no record of orders has reached invoices",
        ),
        (
            "counts an input that has expired",
            Run::of(SAME).beside(["sum=1 sum=4", "sum=4"]).removes(0, Removal::Deletion).writes("sum=3"),
            Kind::NotJudged,
            "could not read all that orders has",
        ),
        ("fills Trial's memory", without_memory, Kind::NotJudged, "raise `--memory`"),
        (
            "is slower than Trial can wait for",
            Run::of(AT_LEAST_ONCE).writes("a").commits(1).ends(Ending::AtLimit),
            Kind::NotJudged,
            "still catching up",
        ),
        (
            "samples its input at random",
            Run::of(SAME).beside(["a d", "b d"]).writes("a d"),
            Kind::NotJudged,
            "the output varies even without faults",
        ),
        ("has no run without faults", Run::of(SAME).writes(ALL), Kind::NotJudged, "runs without faults"),
    ]);
}
