//! Tests of `simulator::base::record_name`.

use simulator::base::record_name::RecordName;

#[test]
fn a_name_is_short_text_in_any_script() {
    for (value, wanted) in [
        ("m1", "m1"),
        ("10 bytes", "10 bytes"),
        ("größte Überweisung €", "größte Überweisung €"),
        (
            "二十四个字的名字也是名字而且比二十四个字节长得多",
            "二十四个字的名字也是名字而且比二十四个字节长得多",
        ),
        ("two\nlines", "9 bytes"),
        ("\u{0}filler", "7 bytes"),
        ("", "0 bytes"),
        ("twenty-five characters ...", "26 bytes"),
    ] {
        assert_eq!(RecordName::of(Some(value.as_bytes())).to_string(), wanted);
    }
    assert_eq!(RecordName::of(Some(&[0xff, 0x41])), RecordName::Bytes(2));
    assert!(RecordName::of(Some(b"10 bytes")).is_named() && !RecordName::Bytes(10).is_named());
    assert!(RecordName::of(None).is_named());
}
