//! Kinds of services that keep their guarantee, and that no check may fail.

use super::run::{ALL, AT_LEAST_AS, AT_LEAST_ONCE, EXACTLY_ONCE, IN_ORDER, Run, SAME};
use crate::harness::run_history::{Removal, State};
use simulator::base::real_programs::incident::What;
use simulator::base::real_programs::instance::Exit;

fn copiers() -> Vec<(&'static str, Run, u64)> {
    vec![
        ("copies each record once", Run::of(EXACTLY_ONCE).writes(ALL), 4),
        ("repeats records after a kill", Run::of(AT_LEAST_ONCE).writes("a b a b c d"), 4),
        ("works in parallel", Run::of(EXACTLY_ONCE).writes("c a d b"), 4),
        ("keeps its offsets elsewhere", Run::of(EXACTLY_ONCE).writes(ALL).commits(0), 4),
        (
            "repeats an aborted transaction",
            Run::of(EXACTLY_ONCE).appends(("invoices", 0), State::Aborted, "a b").writes(ALL),
            4,
        ),
        (
            "leaves a repeat in a transaction that never ends",
            Run::of(EXACTLY_ONCE).writes(ALL).appends(("invoices", 0), State::Open, "d"),
            4,
        ),
        (
            "skips aborted input",
            Run::of(EXACTLY_ONCE).appends(("orders", 0), State::Aborted, "e").commits(5).writes(ALL),
            4,
        ),
        (
            "copies an input that is there twice",
            Run::of(EXACTLY_ONCE)
                .appends(("orders", 0), State::Committed, "a")
                .commits(5)
                .writes("a b c d a"),
            4,
        ),
        (
            "sends some records to a dead-letter topic",
            Run::of("invoices,rejects:exactly-once").writes("a c d").appends(
                ("rejects", 0),
                State::Committed,
                "b",
            ),
            4,
        ),
        ("repeats records in their order", Run::of(IN_ORDER).writes("a b c b c d"), 4),
        (
            "keeps the order within each output partition",
            Run::of(IN_ORDER).appends(("invoices", 1), State::Committed, "b d").writes("a c"),
            4,
        ),
        (
            "never sees an input that compaction has replaced",
            Run::of(AT_LEAST_ONCE).removes(1, Removal::Compaction).writes("a c d"),
            3,
        ),
        (
            "is finished with an input that retention removes",
            Run::of(EXACTLY_ONCE).removes(0, Removal::Deletion).writes(ALL),
            4,
        ),
        ("has an output that Kafka loses", Run::of(AT_LEAST_ONCE).writes("a c d").loses("b", None), 3),
        (
            "exits when it is fenced",
            Run::of(EXACTLY_ONCE)
                .writes(ALL)
                .sees(2, What::Fenced { transactional_id: "billing".into() })
                .sees(3, What::Exited(Exit::Code(1)))
                .fails_on("exit"),
            4,
        ),
    ]
}

fn transformers() -> Vec<(&'static str, Run, u64)> {
    let stamped = |at: u32| format!(r#"a={{"n":1,"at":{at}}} c={{"n":3,"at":{at}}} d={{"n":4,"at":{at}}}"#);
    let fanned = "a=1 a=2 b=1 b=2 c=1 c=2 d=1 d=2";
    vec![
        ("filters", Run::of(SAME).beside(["a d"; 2]).writes("a d"), 4),
        (
            "filters, and never commits what it leaves out",
            Run::of(SAME).beside(["a c"; 2]).writes("a c").commits(3),
            4,
        ),
        ("filters, and repeats records", Run::of(AT_LEAST_AS).beside(["a d"; 2]).writes("a a d"), 4),
        ("fans out", Run::of(SAME).beside([fanned; 2]).writes("b=2 b=1 a=1 a=2 c=1 c=2 d=1 d=2"), 4),
        (
            "adds a timestamp to JSON",
            Run::of(SAME).beside([&stamped(10), &stamped(200)]).writes(&stamped(3000)),
            4,
        ),
        (
            "adds a token to text",
            Run::of(SAME).beside(["a=1;x d=4;y", "a=1;p d=4;q"]).writes("a=1;r d=4;s"),
            4,
        ),
        (
            "counts, and writes as often as its cache is flushed",
            Run::of(SAME).beside(["sum=1 sum=2 sum=4", "sum=3 sum=4"]).writes("sum=2 sum=4"),
            4,
        ),
    ]
}

#[test]
fn a_correct_service_passes() {
    for (name, run, judged) in copiers().into_iter().chain(transformers()) {
        let verdict = run.verdict();
        assert_eq!(verdict.findings(), [""; 0], "a service that {name}");
        let total = &verdict.totals()[0];
        assert!(total.contains(&format!("kept for {judged} records")), "a service that {name}: {total}");
    }
}

#[test]
fn what_is_not_compared_is_named() {
    let notes = |run: Run| run.verdict().notes().join("\n");
    let stamped = Run::of(SAME).beside([r#"d={"at":1}"#, r#"d={"at":2}"#]).writes(r#"d={"at":3}"#);
    assert!(notes(stamped).contains("varies even without faults: the field `at`"));
    let excused = Run::of(AT_LEAST_ONCE).writes("a c d").loses("b", None);
    assert!(notes(excused).contains("not judged: 1 record for which Kafka broke a guarantee"));
    assert_eq!(notes(Run::of(SAME).beside([ALL; 2]).writes(ALL)), "");
}
