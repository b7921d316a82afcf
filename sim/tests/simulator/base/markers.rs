//! Tests of `simulator::base::markers`.

use simulator::base::markers::{LENGTHS, UUID_LENGTH, feed_of, marker};
use simulator::base::numeric_markers::NumericMarkers;

fn markers_in(pieces: &[&[u8]]) -> Vec<Box<str>> {
    simulator::base::markers::markers_in(pieces, NumericMarkers::default())
}

#[test]
fn a_marker_of_any_length_is_found_once_between_other_bytes() {
    for length in LENGTHS {
        let [one, other] = [(3, 7), (41, 4_999_999)].map(|(feed, number)| marker(feed, number, length));
        let bytes = [b"\xff12", other.as_bytes(), one.as_bytes(), b"34z", other.as_bytes()].concat();
        assert_eq!(markers_in(&[&bytes, one.as_bytes()]), [one.as_str().into(), other.as_str().into()]);
        assert_eq!((feed_of(&one), feed_of(&other)), (Some(3), Some(41)));
    }
}

#[test]
fn a_uuid_is_found_without_its_dashes_and_as_bytes() {
    let id = marker(12, 3456, UUID_LENGTH);
    let digits = id.replace('-', "");
    let bytes = u128::from_str_radix(&digits, 16).unwrap().to_be_bytes();
    for form in [digits.as_bytes(), &bytes] {
        assert_eq!(markers_in(&[form]), [id.as_str().into()]);
        assert!(markers_in(&[&form[..form.len() - 1]]).is_empty());
    }
}

#[test]
fn a_part_of_a_marker_is_none() {
    for length in [12, UUID_LENGTH] {
        let whole = marker(1, 2, length);
        for end in 0..length {
            let changed = format!("{}x{}", &whole[..end], &whole[end + 1..]);
            assert!(markers_in(&[&whole.as_bytes()[..end], changed.as_bytes()]).is_empty(), "{changed}");
        }
    }
    assert_eq!(feed_of("order-1"), None);
}
