//! Tests of `simulator::history::accounts::spans`.

use kafka::ids::Offset;
use simulator::history::accounts::spans::Spans;

#[test]
fn missing_offsets_lie_before_between_and_after_the_spans() {
    let mut set = Spans::default();
    set.add(Offset(2), Offset(4));
    set.add(Offset(6), Offset(9));
    let missing = |set: &Spans, start, end| -> Vec<_> {
        set.missing(Offset(start), Offset(end)).iter().map(|(from, to)| (from.0, to.0)).collect()
    };
    assert_eq!(missing(&set, 0, 10), [(0, 2), (4, 6), (9, 10)]);
    assert_eq!((missing(&set, 2, 4), missing(&set, 3, 7)), (vec![], vec![(4, 6)]));
    assert_eq!([1, 2, 4, 8].map(|offset| set.next_missing(Offset(offset)).0), [1, 4, 4, 9]);
    set.remove(Offset(3), Offset(7));
    assert_eq!(missing(&set, 0, 10), [(0, 2), (3, 7), (9, 10)]);
}
