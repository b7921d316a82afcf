//! Tests of `simulator::trials::figures`.

use simulator::trials::figures::SearchFigures;

#[test]
fn the_highest_value_wins_and_then_the_lowest_seed_in_any_order() {
    let trial = |seed, lag| SearchFigures {
        figures: vec![("lag".to_owned(), lag, seed), ("lost".to_owned(), 0, seed)],
        never_formed: (lag == 0).then(|| ("group g".to_owned(), (1, seed))).into_iter().collect(),
        ..SearchFigures::default()
    };
    let mut all = [trial(1, 0), trial(2, 9), trial(3, 9), trial(4, 0)];
    for _ in 0..2 {
        let mut worst = SearchFigures::default();
        all.iter().for_each(|trial| worst.add(trial));
        let text = worst.remarks() + &worst.client_table();
        assert!(text.contains("group g NEVER FORMED in 2 trials (first with seed 1)"), "{text}");
        assert!(text.trim_end().ends_with("seed 2") && !text.contains("lost"), "{text}");
        all.reverse();
    }
}
