//! Tests of `simulator::engine::kernel::hash`.

use simulator::engine::kernel::hash::RunningHash;

#[test]
fn every_word_affects_the_hash_and_reading_it_does_not() {
    let run = |ask: bool, changed: Option<usize>| {
        let mut hash = RunningHash::default();
        for index in 0..1000 {
            hash.put(index as u64 + u64::from(changed == Some(index)));
            hash.put_bytes(&[index as u8; 3][..index % 4]);
            if ask {
                hash.value();
            }
        }
        hash.value()
    };
    let plain = run(false, None);
    assert_eq!(plain, run(true, None));
    for changed in [0, 1, 127, 128, 500, 999] {
        assert_ne!(plain, run(false, Some(changed)), "word {changed}");
    }
}

#[test]
fn length_prefixes_separate_adjacent_strings() {
    let of = |texts: [&str; 2]| {
        let mut hash = RunningHash::default();
        texts.iter().for_each(|text| hash.put_bytes(text.as_bytes()));
        hash.value()
    };
    assert_ne!(of(["ab", "c"]), of(["a", "bc"]));
    assert_ne!(of(["", "abc"]), of(["abc", ""]));
}
