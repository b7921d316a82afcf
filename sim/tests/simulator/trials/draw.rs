//! Tests of `simulator::trials::draw`.

use simulator::trials::draw::{Draws, Purpose, Random, WORDS};

#[test]
fn a_draw_depends_on_its_address_alone() {
    let draws = Draws::new(5);
    let one = draws.about(Purpose::Fault, 3);
    draws.about(Purpose::Fault, 2);
    let again = Draws::new(5).about(Purpose::Fault, 3);
    for place in 0..WORDS {
        assert_eq!(one.up_to(place, u64::MAX), again.up_to(place, u64::MAX));
    }
    for other in [
        draws.about(Purpose::Fault, 4),
        draws.about(Purpose::Focus, 3),
        Draws::new(6).about(Purpose::Fault, 3),
    ] {
        assert_ne!(one.up_to(0, u64::MAX), other.up_to(0, u64::MAX));
    }
}

#[test]
fn draws_follow_their_ranges_and_weights() {
    let mut seen = [0; 3];
    let mut weighed = [0; 2];
    for ordinal in 0..600 {
        let draw = Draws::new(1).about(Purpose::Burst, ordinal);
        seen[draw.between(0, 5, 7) as usize - 5] += 1;
        weighed[draw.weighed(1, &[(0usize, 3), (1, 1), (7, 0)])] += 1;
        let mut order = Random::starting_from(draw).shuffled(&[1, 2, 3, 4]);
        order.sort_unstable();
        assert_eq!(order, [1, 2, 3, 4]);
    }
    assert!(seen.iter().all(|count| (150..250).contains(count)), "{seen:?}");
    assert!((400..500).contains(&weighed[0]), "{weighed:?}");
}
