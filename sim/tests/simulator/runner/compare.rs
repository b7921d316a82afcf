//! Tests of `simulator::runner::compare`.

use simulator::language::grammar::file::{Batches, Verdict};
use simulator::runner::compare::fits;

fn loses(entries: &[&str]) -> Verdict {
    Verdict { loses: entries.iter().map(|entry| (*entry).to_owned()).collect(), ..Verdict::default() }
}

#[test]
fn losses_fit_in_any_order_and_batches_by_number() {
    for (expected, is, wanted) in [
        (&["m1", "m2"][..], &["m2", "m1"][..], true),
        (&["m1"], &["m1", "m2"], false),
        (&["19 batches"], &["19 batches"], true),
        (&["19 batches"], &["20 batches"], false),
        (&["batches"], &["1 batch"], true),
        (&["batches", "m1"], &["m1", "7 batches"], true),
        (&["batches"], &["m1"], false),
        (&["batches"], &[], false),
    ] {
        assert_eq!(fits(&loses(expected), &loses(is)), wanted, "{expected:?} {is:?}");
    }
    for name in ["m1", "0 batches", "+1 batches", "x batches", "batch", "2 batches more"] {
        assert_eq!(Batches::parse(name), None, "{name}");
    }
}
