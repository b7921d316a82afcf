//! Tests of `simulator::language::grammar::numbers`.

use simulator::language::grammar::numbers::expected;
use simulator::language::syntax::source::Path;

#[test]
fn a_number_is_expected_within_its_bounds() {
    let step = Path::default().key("steps").index(3);
    let count = step.key("produce").key("count");
    assert_eq!(expected(&count, "u64").unwrap(), "a whole number from 1 to 1000000");
    let nested = step.key("when").key("do").index(0).key("skew_clock").key("parts_per_million");
    assert_eq!(expected(&nested, "i64").unwrap(), "a whole number from -900000 to 1000000");
    let offset = step.key("expect").index(0).key("replica").key("log_end_offset");
    assert_eq!(expected(&offset, "i32").unwrap(), "a whole number from -2147483648 to 2147483647");
    assert_eq!(expected(&count, "a list"), None);
}
