//! Tests of `simulator::base::numeric_markers`.

use simulator::base::markers::{feed_of, markers_in, number_of};
use simulator::base::numeric_markers::{NumericMarkers, marker};

fn of_feed_2() -> NumericMarkers {
    let mut markers = NumericMarkers::default();
    markers.add_feed(2, 100);
    markers
}

#[test]
fn a_number_is_found_in_the_forms_of_common_serializers() {
    let id = marker(2, 7);
    assert_eq!((id, feed_of("1209000007"), number_of("1209000007")), (1_209_000_007, Some(2), Some(7)));
    let within = |bytes: &[u8]| [b"\x01a", bytes, b"\x02"].concat();
    let forms = [
        br#"{"id":1209000007,"a":1}"#.to_vec(),
        b"\x0012090000070".to_vec(),
        id.to_be_bytes().to_vec(),
        within(&u64::from(id).to_be_bytes()),
        within(&u64::from(id).to_le_bytes()),
        // The varints of Protobuf and Avro.
        within(&[0xc7, 0xc0, 0xbf, 0xc0, 0x04]),
        within(&[0x8e, 0x81, 0xff, 0x80, 0x09]),
    ];
    for form in forms {
        assert_eq!(markers_in(&[&form], of_feed_2()), ["1209000007".into()], "{form:?}");
        assert!(markers_in(&[&form], NumericMarkers::default()).is_empty());
    }
}

#[test]
fn a_number_that_may_be_chance_is_no_id() {
    let four_bytes = [b"\x01a", &marker(2, 7).to_be_bytes()[..], b"\x02"].concat();
    for other in [b"at 1209000007123".as_slice(), b"1209000100", b"1208000007", &four_bytes] {
        assert!(markers_in(&[other], of_feed_2()).is_empty(), "{other:?}");
    }
    assert_eq!(markers_in(&[&four_bytes], of_feed_2().lenient()), ["1209000007".into()]);
}
