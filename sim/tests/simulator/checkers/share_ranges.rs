//! Tests of `simulator::history::observation::ranges`.

use simulator::history::observation::ranges::Ranges;

#[test]
fn ranges_agree_with_a_value_for_each_offset() {
    let (mut ranges, mut each) = (Ranges::default(), [None; 24]);
    for step in 0..500usize {
        let (start, length, value) = (step * 7 % 17, step * 5 % 7, step * 11 % 4);
        let new = |before: Option<&usize>| Some((before.unwrap_or(&0) + value) % 3).filter(|it| *it > 0);
        ranges.update(start as i64..(start + length) as i64, new);
        each[start..start + length].iter_mut().for_each(|own| *own = new(own.as_ref()));
        let parts = ranges.within(0..24);
        assert!(parts.windows(2).all(|pair| pair[0].1 != pair[1].1), "{parts:?}");
        assert_eq!(
            Vec::from_iter(parts.into_iter().flat_map(|(part, value)| part.map(move |_| value.copied()))),
            each
        );
    }
}
